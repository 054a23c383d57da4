"""Tables with every command of raftctl: its output as text and as JSON, its exit codes, and wrong arguments. A test fails if a
command is in the help but not in these tables. Commands that need a special setup are in COMMANDS of quick.py."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

import quick
from harness import check, equal, free_ports, limit, program, run, text_of

ENTRY = r"-rw-r--r-- +1 +\d+ +\d+ +\d+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d +\d+ \w+\n"
ID = r"\d+ 127\.0\.0\.1:\d+"
COUNTS = r": \d+ files, \d+ directories, \d+ links, \d+ others, .*\n"

# (arguments, a regular expression for the whole output, the keys of the object that --json prints). None instead of the keys: the
# command prints no JSON even with --json, because its output is data or empty. The commands run in this order on a cluster of one
# node. {dir} is a folder.
WORKS = [
    ("set color blue", "", "key index"),
    ("set deep/er/key --file {dir}/value", "", "key index"),
    ("setval number 100", "", "key index"),
    ("get color", "blue", "key value size version"),
    ("get color --out {dir}/out", "", "key file size version"),
    ("getval number", "100\n", "key value"),
    ("getval absent", "None\n", "key value"),
    ("show", r"color: blue\ndeep/er/key: a value\nnumber: 100\n", []),
    ("show --keys deep", "deep/er/key\n", []),
    ("ls", r"color\ndeep/\nnumber\n", []),
    ("ls -l deep/er", ENTRY, []),
    ("watch --from 1 --count 2", r"\d+ create color v\d+\n\d+ modify color v\d+\n", "index kind key version inode"),
    ("txn {dir}/txn", r"done at index \d+: 2 changes\n", "done index changes"),
    ("destroy absent --yes --force", r"(?s)absent: no such key in the current tree or in the history.* have scrubbed .* backups.*",
     "key complete index files nodes beyond_reach"),
    ("log color -n 1", r" *\d+  .*  changed  color\n", []),
    ("diff number --from now", "", []),
    ("snapshot list", "", "snapshots"),
    ("history", r"mode +on\noldest .*\nsize .*\nlimits +30d, 256.* MiB\n(.*\n)+", "mode oldest bytes bytes_max keep_seconds points directories usage"),
    ("history set --keep 30d", "", "key index"),
    ("lock run number -- true", "", None),
    ("lock list", "", []),
    ("rollout", r"no host reports that it syncs a directory\n", "directories"),
    ("quota set deep --bytes 1M", "", "key index"),
    ("quota get deep", r"/deep  bytes \d+ of 1048576  inodes \d+\n", "key bytes bytes_max inodes"),
    ("quota list", r"/deep .*\n", []),
    ("quota remove deep", "", "key index"),
    ("access grant everyone write /", r"everyone may read and write /\n", "who kind right directory changed warnings"),
    ("access reset /", r"directory +who +right\n/ +everyone +write\n", "changed rules warnings"),
    ("access list", r"directory +who +right\n/ +everyone +write\n", "rules"),
    ("access check web color", r"web may read and write /color: the rule for everyone in / says write\n", "who kind right key allowed role rule"),
    ("group add web web1 web2", r"group +members\nweb +web1 web2\n", "name members changed warnings"),
    ("group list", r"group +members\nweb +web1 web2\n", "groups"),
    ("group remove web web2", r"group +members\nweb +web1\n", "name members changed warnings"),
    ("whoami", r"name +- \(no TLS\)\nrole +admin\ngroups +-\nwrite +/\n", "name role groups rights"),
    ("leader", ID + "\n", "id address term"),
    ("getleader", ID + "\n", "id address term"),
    ("status", r"id +address .*\n1 +127\.0\.0\.1:\d+ +leader .* yes\n\nhost +node .*\n\S+ +1 .*\n\nhistory: .*\n"
     r"last successful store check: node 1: (less than 1|\d) min ago\nbackup: none recorded; daily backups are off\n"
     r"the cluster survives no more failures: .*\n",
     "history cluster leader survives_failures nodes mounts takes_writes verdict warnings"),
    ("member list", ID + " voter leader\n", "members confirmed index joint"),
    ("member add 7 127.0.0.1:1 --learner", r"node 7 at 127\.0\.0\.1:1 added as a learner.*\n", "done text"),
    ("member remove 7", r"node 7 .*removed.*\n", "done text"),
    ("transfer 1", "node 1 leads already\n", "done text"),
    ("monitor --once", r"cluster e2e: 1 of 1 nodes respond.*\nid +address .*\n1 +127\.0\.0\.1:\d+ +leader .*\n"
     r"writes .*\nthe cluster survives .*\n", "cluster leader term nodes writes_per_second change_p99_us"),
    ("connect 127.0.0.1 {port}", r"connected to node 1 at 127\.0\.0\.1:\d+.*\n", "id address cluster role"),
    ("shell", r"blue.*", "key value size version"),
    ("cluster status", r"(.*\n)+1 +127\.0\.0\.1:\d+ +.* leader\n", "cluster data_directory nodes supervisor"),
    ("config check", r"cluster e2e\ndata_directory .*\nnode 1 127\.0\.0\.1:\d+\n", "file cluster data_directory nodes"),
    ("config import {dir}/foreign", r"# From foreign(.*\n)+id = 1\n(.*\n)+", "file nodes toml"),
    ("set color blue", "", "key index"),  # proves to merge that both sides have the destroy
    ("backup {dir}/backup", r".*: state of index \d+, digest [0-9a-f]{16}, \d+ inodes, .*\n", "file index term digest inodes bytes chunks ms"),
    ("check {dir}/backup", r"(.+\n)+", "path kind index term digest inodes"),
    ("extract {dir}/backup --to {dir}/extracted", r".*/extracted" + COUNTS, "path files directories links others bytes skipped"),
    ("merge {dir}/backup --after 1", r"nothing to change\n", "copy remove conflicts"),
    ("restore {dir}/backup --id 1 --data-dir {dir}/restored", r"(.*\n)+", "data_dir cluster id index digest inodes"),
    ("check {dir}/restored", r"(.*\n)*.*log: good(.*\n)+", "path kind cluster id term applied digest log_first log_last"),
    ("export {dir}/tree", r".*/tree" + COUNTS, "path files directories links others bytes skipped"),
    ("export -", r"(.|\n)*color(.|\n)*", None),
    ("import {dir}/tree again", r".*/tree" + COUNTS, "path files directories links others bytes skipped"),
    ("deploy {dir}/tree again", r"nothing to change\n", "differs done changed created removed changes"),
    ("delete color", "", "key index"),
    ("delete --recursive again", "", "key index"),
    ("suspend 1 0.05", "node 1 is suspended for 50 ms\n", "done text"),
]

# Wrong arguments, for which raftctl exits with 2, and a part of the error message.
WRONG = """
init x | too many
join a | too few
leave x | too many
rebuild x | too many
reconfigure x | too many
move --listen | needs a value
upgrade x | too many
mount frob | frob
mount add | PATH
mount list -o ro | only 'mount add'
drill a b | too many
drill -- true | specify DIR
switchover | too few
switchover nobody | The members are
takeover x | too many
rejoin a | too few
split open | unknown action
prefer 1 --none | not both
set | too few
set a | VALUE
set a b c | too many
set a//b x | 'a//b'
set a b --if-version x | --if-version x
set a b --create --if-version 3 | --create
setval a | VALUE
get | too few
get a b | too many
get ../a | '../a'
getval | too few
getval a b | too many
delete | too few
delete a b | too many
delete a --if-version -1 | --if-version -1
undo | too few
undo a b | too many
undo a//b | 'a//b'
revert a | --to POINT
revert a b --to 1 | too many
revert a --to now | in the past
revert a --to 1x | '1x'
destroy | too few
destroy a//b | a//b
destroy -r / | top directory
destroy a --wait x | --wait
show a b | too many
show a --prefix b | --prefix
ls a b | too many
watch a b | too many
watch --from x | --from x
watch --count 0 | --count 0
hold a | too few
hold a b c | too many
hold .raft/a b | reserved
hold a b --session-timeout 0 | --session-timeout 0
txn a b | too many
log a b | too many
log -n 0 | -n 0: must be
log --since 2x | '2x'
diff | --from
diff --from 2026-02-30 | '2026-02-30'
diff --from now --stat --name-status | cannot be combined
get a --at 2h | '2h'
snapshot | too few
snapshot frob | frob
snapshot create 1207 | '1207'
snapshot create yesterday | 'yesterday'
snapshot delete | missing NAME
history frob | frob
history set | --keep
history set --keep 0d | 0d
history set --bytes 1K | 1K
history on --keep 1d | only work with 'history set'
history inherit | DIR
history off .raft/a | reserved
lock | too few
lock run a | COMMAND
lock run a true | too many
lock run a --wait x -- true | --wait x
lock run a --wait 1 --no-wait -- true | either
lock run .raft/a -- true | reserved
lock list --shared | only for
lock frob | lock list
lock break | missing KEY
quota | too few
quota frob | frob
quota set a | --bytes
quota set a --bytes 1X | 1X
quota get a --bytes 1 | only work with 'quota set'
access | too few
access frob | frob
access grant web app | access grant WHO read|write DIR
access grant web all app | not all
access grant a/b read app | 'a/b'
access grant web read a//b | 'a//b'
access grant web read .raft/a | reserved
access grant web read app --recursive | only works with 'access revoke'
access revoke web | access revoke
access reset | access reset DIR
access list a b | access list [DIR]
access check web | access check NAME KEY
access check web a all | not all
group | too few
group frob | frob
group add web | group add GROUP NAME...
group add everyone web1 | is not a group
group add web everyone | all certificates
group add web a,b | 'a,b'
group remove | group remove GROUP
group list a b | group list [GROUP]
whoami x | too many
leader x | too many
getleader x | too many
status x | too many
bench run | the workload must be
bench put --size 2M | --size 2M: must be
bench put --keys 0 | --keys 0: must be
doctor x | too many
member | too few
member frob | frob
member add 9 | too few
member add 9 nowhere | nowhere
member add x 127.0.0.1:1 | not x
member remove 1 --learner | --learner
transfer x | not x
transfer 1 2 | too many
recover | too few
recover a b | too many
suspend | too few
suspend x | not x
suspend 1 -5 | not -5
suspend 1 100000 | 3600
monitor x | too many
monitor | terminal
top x | too many
top --sort size | --sort must be
cluster | too few
cluster frob | frob
cluster restart | ID of the node
cluster restart 9 | '9'
cluster start --nodes 9 | '9'
cluster stop x | 'x'
demo x | too many
backup | too few
backup a b | too many
backup a --encrypt-to nothing | nothing
backups frob | frob
backups off --backup-keep 3 | only 'backups on'
merge | too few
merge a | --after
extract | too few
extract a | KEY
extract a --list --to b | either
restore | too few
restore a --id x | x
check | too few
check {dir}/none | none
export | too few
export a b c | too many
sync a | too few
sync a b --at-a-time 0 | --at-a-time
sync / b | reports
rollout retry | too few
rollout rerty a | rerty
deploy a | too few
deploy a ../b | '../b'
import | too few
import a ../b | '../b'
token frob | create, list or revoke
token create --role king | king
token create --ttl 5y | 5y
cert create a | --out
cert renew | cert renew DIR
token create --group a/b | a/b
cert list x | cert list
cert revoke a/b | a/b
cert | too few
cert frob x | frob
cert init {dir}/none extra | cert init [DIR]
cert init --name a/b {dir}/none | a/b
cert init --days 0 {dir}/none | --days
cert node {dir}/none | cert node DIR ID
cert node {dir}/none x | not 'x'
cert client {dir}/none a/b | a/b
cert reader {dir}/none | cert reader DIR NAME
cert admin {dir}/none a --days x | --days
cert show a b | cert show FILE
config | too few
config frob | frob
config check {dir}/none | none
config check {dir}/value | value:1
config import | which FILE
config import {dir}/value | line 1
connect | too few
connect x | HOST PORT
connect 127.0.0.1 0 | HOST PORT
shell x | too many
"""

# Commands that exist only in the shell: the line, the exit code, and a regular expression for the output or a part of the error.
SHELL = [
    ("help", 0, r"usage: raftctl (.|\n)*commands:(.|\n)*help \[COMMAND\], quit(.|\n)*"),
    ("help help", 0, r"usage: raftctl (.|\n)*commands:(.|\n)*"),
    ("help get", 0, r"usage: raftctl .* get KEY\n(.|\n)*"),
    ("help quit", 0, r"usage: quit\n(.|\n)*"),
    ("quit --help", 0, r"usage: quit\n(.|\n)*"),
    ("quit", 0, ""),
    ("exit", 0, ""),
    ("help frob", 2, "unknown command frob"),
    ("help get set", 2, "too many"),
    ("help quit x", 2, "quit"),
    ("help --frob", 2, "--frob"),
    ("quit x", 2, "usage: quit"),
    ("quit --json", 2, "usage: quit"),
    ("exit 0", 2, "usage: exit"),
]

NO_CLUSTER = ("check", "cert", "config", "cluster", "restore", "extract", "demo", "recover", "connect", "shell") # commands that need no running node, or that do not use --endpoint


def commands(env):
    """{command: its subcommands}, read from `raftctl --help`."""
    text = run([program("raftctl"), "--help"], env.dir).stdout.decode()
    found = {}
    for line in text.split("commands:\n")[1].split("\noptions")[0].splitlines():
        m = re.match(r"  ([a-z][a-z-]*)(?: (.*?))?(?:  .*)?$", line)
        if m:
            found[m[1]] = set(re.findall(r"(?:^|\| ?)([a-z]+)\b", m[2] or "")) if m[1] in ("lock", "quota", "member", "cluster", "config", "cert", "access", "group") else set()
    return found


def covered(row, command, verb):
    words = row.split()
    return words[:1] == [command] and (not verb or words[1:2] == [verb])


def prepared(env):
    """Start a cluster of one node, and create the files that the tables use. Returns the cluster, and a function that turns a row
    of a table into arguments."""
    cluster = env.cluster(n=1, more="[debug]\nallow_suspend = true\n")
    (env.dir / "value").write_text("a value")
    (env.dir / "txn").write_text("compare color exists\nset a 1\nset b 2\n")
    (env.dir / "foreign").write_text("1 127.0.0.1 7001\n")
    return cluster, lambda row: [w.format(dir=env.dir, port=cluster.ports[1]) for w in row.split()]


def test_no_command_of_the_help_is_missing_here(env):
    wrong = [line.split(" | ")[0] for line in WRONG.strip().splitlines()]
    elsewhere = list(quick.COMMANDS)
    known = commands(env)
    check(len(known) >= 28, f"only these commands were found in the help: {sorted(known)}")
    for command, verbs in known.items():
        check(any(covered(row, command, "") for row in wrong), f"{command} has no wrong arguments in WRONG")
        for verb in verbs or {""}:
            check(any(covered(row, command, verb) for row in [w[0] for w in WORKS] + elsewhere), f"'{command} {verb}' is not in WORKS")
    for row in [w[0] for w in WORKS] + wrong + elsewhere:
        check(row.split()[0] in known, f"{row}: no such command in the help")


@limit(120)
def test_what_each_command_prints_and_its_json(env):
    cluster, fill = prepared(env)
    with cluster:
        script = b"get color\n"
        for row, text, keys in WORKS:
            for flag in ([], ["--json"]):
                for made in ("out", "backup", "extracted", "restored", "tree"): # the same command without --json has made these
                    if flag and row.startswith(("restore ", "export ", "extract ")) and f"/{made}" in row.split()[1 if row.startswith("export ") else -1]:
                        run(["rm", "-rf", env.dir / made], env.dir)
                if flag and row.startswith(("delete", "member remove", "quota remove")): # the same command without --json has removed it
                    name = row.split()[-1]
                    again = {"member": ["member", "add", name, "127.0.0.1:1", "--learner"], "quota": ["quota", "set", name, "--inodes", "9"]}
                    cluster.ctl(*again.get(row.split()[0], ["set", name, "x"]))
                if flag and row.startswith("group remove"):
                    cluster.ctl("group", "add", *row.split()[2:])
                done = cluster.ctl(*fill(row), *flag, data=script if row == "shell" else None, code=None)
                complaints = re.sub(r"^raftctl: note: nothing changed.*\n", "", done.stderr.decode()) # changes of rights say that
                equal((done.returncode, complaints), (0, ""), f"exit code and complaints of raftctl {row} {' '.join(flag)}")
                if not flag or keys is None:
                    said = done.stdout.decode(errors="replace")
                    check(re.fullmatch(text, said), f"raftctl {row} printed {said[:500]!r}, wanted {text!r}")
                elif isinstance(keys, list):
                    check(isinstance(json.loads(done.stdout), list), f"raftctl {row} --json is no array")
                else:
                    facts = [json.loads(line) for line in done.stdout.splitlines()] if row.startswith("watch") else [json.loads(done.stdout)]
                    missing = set(keys.split()) - set(facts[0])
                    equal(missing, set(), f"keys that the output of raftctl {row} --json lacks")


@limit(120)
def test_wrong_arguments_are_refused_with_2_and_named(env):
    cluster, fill = prepared(env)
    rows = [line.split(" | ") for line in WRONG.strip().splitlines()]
    rows += [(f"{c} --frobnicate", "--frobnicate") for c in commands(env)] # an unknown option
    rows += [(f"{c} {' '.join('x' * 300)}", "too many") for c in commands(env)]
    rows += [("help frob", "frob"), ("member lsit", "Did you mean 'raftctl member list'?"),
             ("help get set", "too many"), ("help --frob", "--frob"), ("quit", "quit"), ("frob", "frob")]
    rows += [(f"{option} leader", option) for option in ("--timeout 0", "--timeout x", "--endpoint x", "--endpoint 127.0.0.1:0", "--frobnicate")]
    with cluster:
        def try_one(row):
            args, word = row
            done = cluster.ctl(*fill(args), code=None, alone="--endpoint" in args)
            equal(done.returncode, 2, f"exit code of raftctl {args}: {text_of(done)}")
            equal(done.stdout, b"", f"standard output of raftctl {args}")
            check(word in text_of(done), f"raftctl {args} does not name {word!r}: {text_of(done)}")
            check(text_of(done).startswith("raftctl: "), f"raftctl {args} does not begin its message with its name: {text_of(done)}")
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(try_one, rows))


def test_commands_that_exist_only_in_the_shell(env):
    for line, code, text in SHELL:
        done = run([program("raftctl"), "--endpoint", "127.0.0.1:1"], env.dir, data=f"{line}\nhelp set\n".encode()) # no node listens there
        out, err = done.stdout.decode(), done.stderr.decode()
        equal(done.returncode, code, f"exit code of '{line}': {text_of(done)}")
        if code == 0:
            went_on = out.endswith(run([program("raftctl"), "help", "set"], env.dir).stdout.decode())
            equal(went_on, line not in ("quit", "exit"), f"whether the shell continued after '{line}'")
            check(re.fullmatch(text, out) and not err, f"'{line}' said {out!r} {err!r}")
        else:
            equal(out, "", f"standard output of '{line}'")
            check(err.startswith("raftctl: line 1: ") and text in err, f"'{line}' said {err!r}")


@limit(120)
def test_without_a_running_node_each_command_exits_with_3_in_time(env):
    port = free_ports(1)[0]
    rows = [row for row, _, _ in WORKS if row.split()[0] not in NO_CLUSTER] + ["watch", "transfer", "import {dir}/tree", "connect 127.0.0.1 {port}"]
    folder = env.dir / "here"
    (folder / "tree").mkdir(parents=True)
    for name, text in (("value", "a"), ("txn", "set a 1\n"), ("tree/a", "x")):
        (folder / name).write_text(text)

    def try_one(row):
        args = [w.format(dir=folder, port=port) for w in row.split()]
        done = run([program("raftctl"), "--endpoint", f"127.0.0.1:{port}", "--timeout", "0.5", *args], env.dir, 10)
        equal(done.returncode, 3, f"exit code of raftctl {row} with a dead endpoint: {text_of(done)}")
        check(row == "status" or done.stdout == b"", f"raftctl {row} with a dead endpoint printed {done.stdout!r}")
        check("raftctl status" in text_of(done) or "Are they running" in text_of(done), f"raftctl {row} does not say what to do: {text_of(done)}")
        missing = run([program("raftctl"), "--cluster", env.dir / "none.toml", *args], env.dir)
        if row.split()[0] != "connect":
            equal(missing.returncode, 2, f"exit code of raftctl {row} without its cluster file: {text_of(missing)}")
            check("none.toml" in text_of(missing), f"raftctl {row}: {text_of(missing)}")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(try_one, rows))
    equal(sorted(p.name for p in folder.iterdir()), ["tree", "txn", "value"], "files in the folder afterwards")


@limit(120)
def test_each_command_fails_when_its_output_cannot_be_written(env):
    cluster, fill = prepared(env)
    with cluster:
        cluster.ctl("set", "color", "blue")
        for i in range(10): # more than fits into the buffers of a pipe and of stdio
            cluster.ctl("txn", data=b"".join(b"set many/%d/%d %s\n" % (i, k, b"x" * 200) for k in range(100)))
        cluster.ctl("set", "zzz", "-", data=b"z" * 1_000_000)
        for row in ("show", "show --json", "ls -l many/1", "show --keys", "show zzz"): # head closes the pipe after one byte
            done = run(["sh", "-c", f'"$@" 2>{env.dir}/said | head -c 1', "sh", program("raftctl"), "--cluster", cluster.toml, *fill(row)], env.dir)
            equal((env.dir / "said").read_text(), "", f"error messages of raftctl {row} when its output goes to a closed pipe")
        rows = ["get color", "getval color", "show", "ls", "leader", "status", "member list", "quota list --json", "monitor --once", "config check",
                "cluster status", "watch --from 1 --count 1", "backup -", "export -", "--help", "--version", "show --help", "set a b --json"]
        for row in rows:
            done = run(["sh", "-c", 'exec "$@" >/dev/full', "sh", program("raftctl"), "--cluster", cluster.toml, *fill(row)], env.dir)
            equal(done.returncode, 1, f"exit code of raftctl {row} into a full disk: {text_of(done)}")
            check("No space left" in text_of(done), f"raftctl {row} into a full disk: {text_of(done)}")
