"""Uses the programs as scripts do, and describes what a script can rely on as lines of text, such as

    json leader: .id is int
    metric raftfs_role gauge

Each function yields such lines for one kind of interface. The functions must also work with the programs of the last
release: if the programs lack something, its lines are missing. So add rows to the tables, but never change or remove one."""

import fcntl
import json
import os
import re
import socket
import urllib.error
import urllib.request

from etcd_api import Api, api_address, tls_of
from etcd_grpc import Grpc, GrpcError
from harness import Cluster, errno_of, free_ports, program, run, slow, wait_for
from managed import ManagedCluster
from sample_backups import new_key
from sample_sites import rejoin, start_old_site
from sites import join_standbys, standbys_of, wait_applied
from witnesses import add_witness, wait_settled

MOUNT_OPTIONS = """
    subdir=a subdir=/ uid=0 uid=4294967294 gid=0 umask=777 read=linearizable read=local read=available commit=write commit=close
    read=available,patience=0.1 read=available,saved=/saved read=available,saved_max=4000 cache=off cache=64M id=1 timeout=0.001
    timeout=3600 logfile=/log ca=ca.pem,cert=cert.pem,key=key.pem notify acl noacl debug allow_other default_permissions ro rw exec
    noexec suid nosuid dev nodev atime noatime sync async dirsync defaults auto noauto nofail _netdev user nouser users nousers owner
    noowner group nogroup relatime norelatime strictatime diratime nodiratime lazytime nolazytime nostrictatime silent loud
    x-systemd.automount comment=x at=now history=owner history=all history=off hard nohard
    nosymfollow context=c fscontext=c defcontext=c rootcontext=c
    idmap noidmap compat32 mmap=*.db mmap=a,mmap=b symfollow user=name X-mount.mkdir helper=x uhelper=x iversion noiversion nomand seclabel
""".split()

# For each table of the cluster file: settings, with the lowest and the highest value. Commas separate settings that need each other.
SETTINGS = {
    "cluster": "data_directory='d' protocol_version_max=9 protocol_version_max=10 quota_bytes=1 quota_bytes=9223372036854775807 "
               "memory_bytes=8388608 memory_bytes=1099511627776 check_interval_s=0 check_interval_s=31536000",
    "raft": "heartbeat_interval_ms=149 election_timeout_ms.min=2,election_timeout_ms.max=2,heartbeat_interval_ms=1 "
            "election_timeout_ms.min=60000,election_timeout_ms.max=60000,heartbeat_interval_ms=59999",
    "client": "session_timeout_ms=1000 session_timeout_ms=3600000",
    "log": "keep_bytes=1048576 keep_bytes=1099511627776 keep_entries=1 keep_entries=1000000000",
    "api": "key_mode='0600' key_mode='666' key_uid=0 key_uid=4294967294 key_gid=0 key_gid=4294967294 "
           "events_bytes=8388608 events_bytes=4294967296",
    "debug": "allow_suspend=true core_dumps=true",
    "tls": "ca='a' ca='a',mode='optional' ca='a',mode='required' ca='a',cert='{id}',key='{id}' ca='a',client_cert='c',client_key='k'",
    "node": "metrics_port=65535 metrics_port=2,metrics_host='0.0.0.0' api_port=65535 api_port=2,api_host='0.0.0.0' witness=false "
            "advertise='192.0.2.7' advertise='[fd00::7]:7005'",
}

# Arguments of raftctl, run in this order in the test's directory. After "=", the text on standard output is data that scripts parse.
COMMANDS = """
    = set color blue
    = set --create once 1
    = set color red --if-version 99999
    = set deep/er/key --file value
    = set binary --file binary
    = setval number 100
    = get color
    = get color --out out
    = get binary
    = get absent
    = get deep
    = get color/below
    = getval number
    = getval absent
    = getval color/below
    = show
    = show --keys --prefix deep
    = ls
    = ls -l /deep/er/
    = ls absent
    = watch --from 1 --count 5
    = txn holds
    = txn fails
    = lock list
    = lock list /locked
      lock break locked
      lock break color
    = quota set deep --bytes 1M --inodes 100
    = quota get deep
    = quota list
    = quota remove deep
    = quota get deep
    = leader
    = getleader
      member add 7 {nobody} --learner
      member promote 8
    = member list
    = status
      status --raft
      monitor --once
      top --once
      transfer 1
      transfer 8
      connect {address}
      cluster status
      cluster stop
    = config check
    = config check value
      config import foreign
    = config import foreign --out imported{run}.toml
      cert init authority{run} --name other
      cert node authority{run} 5 --days 10
      cert client authority{run} app
      cert reader authority{run} app
      cert admin authority{run} app
      cert show authority{run}/node-5.pem
      backup backup
      check backup
      restore backup --id 1 --data-dir restored{run}
      check restored{run}
      check cluster/data/1
      export tree{run}
      export tree.tar deep
      import tree.tar again
    = delete --recursive again
    = delete deep
    = delete absent
      get ../wrong
      frobnicate
    = --cert cluster/tls/reader-r.pem --key cluster/tls/reader-r.key set color green
    = --timeout 5 quota get /
      set private 1 --mode 600 --owner 1:1
      snapshot create then{run}
      snapshot list
      set color black
      log color
      diff color --from then{run}
    = get color --at then{run}
      undo color
      revert --to then{run} --dry-run
      snapshot delete then{run}
      history
      whoami
      group add web app
      group list
      access grant web read web
      access list
      access check app web/page
      access check app web/page write
      access revoke web web
      access reset web
      group remove web
      suspend 1 0.001
"""

# The same for a host of `raftctl init`. These rows run once, with --json, and their exit codes count too.
HOST_COMMANDS = """
    set app/conf one
    set app/old old --mode 600 --owner 1:1
    snapshot create then
    snapshot create then
    set app/conf two
    delete app/old
    txn holds --mode 600 --owner 1:1
    hold held value -- true
    log app -p --all --since then --until now --by a -n 5
    log absent
    diff app --from then --to now
    diff app --from then --stat
    diff app --from then --name-status
    diff app --from absent
    get app/old --at then
    get app/old --at absent
    ls -l app --at then
    show app --at then
    export then app --at then
    undo app/old --dry-run
    undo app/old --force --skip-missing
    undo absent
    revert app --to then --force --skip-missing
    snapshot list
    history set --keep 90d --bytes 1G
    history metadata app --yes
    history
    history off app --yes
    history on app
    history inherit app
    cert create service --group db --role client --out service
    cert create service --out again
    cert renew service
    cert list
    token create --group web --role reader --ttl 15m
    token list
    token revoke 00000000
    group add web service
    group list web
    access grant db write db
    access grant cert:service read app
    access revoke everyone /
    access list app
    access check service db/key write
    access check service app/conf write
    --cluster service/cluster.toml whoami
    --cluster service/cluster.toml set db/key value
    --cluster service/cluster.toml set app/conf value
    --cluster service/cluster.toml get closed
    --cluster service/cluster.toml snapshot create mine
    access revoke --recursive db /
    access reset app
    group remove web service
    group remove absent
    cert revoke service
    cert revoke absent
    backups on --backup-keep 3
    backups now
    backups
    backup full --with-history
    backup lonely --without-majority
    extract full --list
    extract full app --to extracted
    extract full absent
    merge full --after 1 --dry-run
    check latest
    status --mounts
    leave --dry-run
    backups off
    history forget app/conf --yes
    destroy app/old --yes --wait 60
    destroy -r app --yes
    snapshot delete then
    snapshot delete then
    history off --yes
    log
"""

# The same on another host. {number} is the number of the newest command in the log, and {key} a public key of age.
# A slow command ends a job, so the command before `undo --job` creates a key that never existed.
JOB_COMMANDS = """
    deploy source app --dry-run
    deploy source app --exclude *.pid --exclude /cache --owner 1:1 --yes
    deploy source app --exclude *.pid --exclude /cache --owner 1:1 --dry-run
    deploy absent app
    set app/conf changed
    set app/more more
    log app --by root
    log app --by uid:0 --since 1h30m
    export app.txz app
    deploy source app --dry-run
    deploy source app
    undo {number}
    revert app --before {number}
    revert app --before 999999999
    deploy app.txz copy
    import app.txz copy --yes
    get ./hosts/mnt-a/app/conf
    watch --from {number} --count 1
    delete -r copy --yes
    set fresh value
    undo --job {number} --dry-run
    undo --job 999999999
    history set --keep 6mo --yes
    quota set app --bytes 1M --yes
    group add web a
    group remove web --yes
    access grant web read app --yes
    access reset app --yes
    token create --uses 50 --ephemeral 1h
    token create --like a
    token create --uses 2 --role node
    token list
    backups on --for-cluster
    backups on --for-cluster --encrypt-to {key} --backup-keep 3 --yes
    backups on --follow-cluster --no-copy --yes
    backups on --copy-to far:copies --rclone-config rclone.conf
    backups now
    status
    check latest
    check latest --identity key
    check latest --identity wrong-key
    check far:copies --identity key --rclone-config rclone.conf
    extract far:copies --list --identity key --rclone-config rclone.conf
    backups on --for-cluster --no-encryption --copy-unencrypted --yes
    reconfigure
    leave --clone
"""

# The same on the first of two servers. Node 3 is their witness.
SERVER_COMMANDS = """
    member list
    cert list
    transfer 3
    token create --role witness
    token list
    cert init authority --name other
    cert witness authority 3
    cert show authority/node-3.pem
    config check witness.toml
    deploy source app
    set app/more more
    set app/own.pid 1
    deploy source app --exclude-from patterns --dry-run --names-only
    deploy source app --exclude-from absent
    deploy source app --max-remove 1
    deploy source app --max-remove 10%
    deploy source app --exclude-from patterns --max-remove 1 --yes
    undo {number}
    history
    backups on --with-history --copy-to far:copies --rclone-config rclone.conf --copy-unencrypted --write-once
    backups now
    backups on --no-history
    status
"""

# The same on the witness.
WITNESS_COMMANDS = """
    status
    get app/conf
    set app/conf changed
    backups on
    leave --dry-run
"""

# The same on a single host.
LOCK_COMMANDS = """
    lock run job -- true
    lock run job -- false
    lock run job -- ./absent
    lock run job --shared -- true
    set conf one
    snapshot create then
    set conf two
    diff conf
    log -n3
    undo conf -n
    undo conf --touch -y
    set conf three
    revert conf --to then --touch -y
"""

# The same on the standby d of the voter a.
STANDBY_COMMANDS = """
    member list
    token create --role standby
    prefer a
    prefer
    prefer --none
    drill
    takeover --yes-i-may-lose-data
    switchover d --yes
    switchover a --yes
"""

# The same after the voter is lost.
TAKEOVER_COMMANDS = """
    takeover
    takeover --yes-i-may-lose-data
    set conflict new
    member list
"""
WITHOUT_JSON = ("lock run", "backups", "leave", "extract full absent", "reconfigure", "drill")

# Requests of etcd's API, sent in this order: the route of JSON below /v3/, the method of gRPC, and the fields.
API_REQUESTS = (
    ("lease/grant", "Lease/LeaseGrant", {"TTL": 600, "ID": 7}),
    ("kv/put", "KV/Put", {"key": b"/api/key", "value": b"1", "lease": 7}),
    ("kv/put", "KV/Put", {"key": b"/api/key", "value": b"2", "lease": 7, "prev_kv": True}),
    ("kv/range", "KV/Range", {"key": b"/api/key"}),
    ("kv/txn", "KV/Txn", {"success": [{"request_put": {"key": b"/api/other"}}]}),
    ("kv/deleterange", "KV/DeleteRange", {"key": b"/api/other", "prev_kv": True}),
    ("kv/compaction", "KV/Compact", {"revision": 1 << 62}),
    ("lease/timetolive", "Lease/LeaseTimeToLive", {"ID": 7, "keys": True}),
    ("lease/leases", "Lease/LeaseLeases", {}),
    ("lease/revoke", "Lease/LeaseRevoke", {"ID": 7}),
    ("kv/lease/timetolive", None, {"ID": 7}),
    ("kv/lease/leases", None, {}),
    ("kv/lease/revoke", "Lease/LeaseRevoke", {"ID": 8}),
    ("maintenance/status", "Maintenance/Status", {}),
    ("maintenance/alarm", "Maintenance/Alarm", {}),
    ("maintenance/hash", "Maintenance/Hash", {}),
    ("maintenance/hashkv", "Maintenance/HashKV", {}),
    ("maintenance/defragment", "Maintenance/Defragment", {}),
    ("cluster/member/list", "Cluster/MemberList", {}),
    ("auth/authenticate", "Auth/Authenticate", {"name": "a", "password": "b"}),
)

WRONG = ("config check value", "get ../wrong", "frobnicate")  # for other rows, the exit code 2 means that a release lacks the command

# Lines whose wording may change.
SENTENCES = re.compile("survives|^(backup|history|warning): |^to find the cause|^last successful store check|^$")

# JSON fields whose values are words from a fixed set.
WORD_FIELDS = ("kind", "role", "type", "mode", "state", "action", "right", "fallback", "past_mode", "workload", "seen")


def shape_of(line):
    """A line of output without the numbers, which differ from run to run, and without the padding of columns."""
    return " ".join(re.sub(r"\b[0-9a-f]{16}\b|(?<![a-uw-z])\d+", "N", line).split())


def fields_of(value, path=""):
    """The path and the type of each field in a JSON value."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from fields_of(inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields_of(inner, f"{path}[]")
    elif isinstance(value, str) and path.rsplit(".", 1)[-1] in WORD_FIELDS:
        yield f"{path} is {value!r}"
    else:
        yield f"{path} is {'null' if value is None else type(value).__name__}"


def json_values(text):
    """The JSON values that follow each other in `text`."""
    while text := text.lstrip():
        value, end = json.JSONDecoder().raw_decode(text)
        yield value
        text = text[end:]


def commands_and_options(env):
    def help_of(*words):
        return run([program(words[0]), *words[1:], "--help"], env.dir).stdout.decode()
    commands = re.findall(r"^  ([a-z]+)", help_of("raftctl").split("commands:")[1].split("\noptions")[0], re.M)
    for words in [["raftd"], ["raftfs"], ["raftctl"]] + [["raftctl", command] for command in commands]:
        yield f"command {' '.join(words)}"
        options = re.findall(r"^  (--?[a-z][a-z-]*)", help_of(*words), re.M)
        if len(words) == 2 and "--yes" not in options and help_of(*words, "--yes"):  # accepted, although the command asks nothing
            options.append("--yes")
        for option in options:
            if len(words) == 1 or option not in ("--cluster", "--endpoint", "--cert", "--timeout", "--json"):
                yield f"option {' '.join(words)} {option}"


def mount_options_and_settings(env):
    file = env.dir / "settings.toml"

    def write(table="cluster", settings=""):
        tables = {"cluster": "name='c'\n", "node": "id=1\nhost='127.0.0.1'\nport=1\n"}
        tables[table] = tables.get(table, "") + settings.replace(",", "\n") + "\n"
        file.write_text("".join(("[[node]]\n" if name == "node" else f"[{name}]\n") + text for name, text in tables.items()))
    write()
    for option in MOUNT_OPTIONS:
        if run([program("mount.raftfs"), file, env.dir, "-f", "-o", option], env.dir).returncode == 0:
            yield f"mount option {option}"
    for table, rows in SETTINGS.items():
        for settings in rows.split():
            write(table, settings)
            if run([program("raftctl"), "config", "check", file], env.dir).returncode == 0:
                yield f"setting [{table}] {settings}"


def make_targets_and_installed_files(env, tree):
    makefiles = "".join(path.read_text() for path in [tree / "Makefile", *tree.glob("scripts/make/*.mk")])
    for targets in re.findall(r"^([a-z][a-z -]*):(?!=)", makefiles, re.M):
        yield from (f"make {target}" for target in targets.split())
    programs, root = [program(name) for name in ("raftd", "raftfs", "raftctl")], env.dir / "root"
    run(["make", "-C", tree, *(f"--old-file={p}" for p in programs), "install-files", f"DESTDIR={root}", f"PROGRAMS={' '.join(programs)}"],
        env.dir)
    for folder, _, names in os.walk(root):
        yield from (f"installed {folder[len(str(root)):]}/{name}" for name in names if not name.endswith(".md"))


def command_results(env, cluster):
    """Runs each of COMMANDS twice: for its text, and for its JSON."""
    for name, content in (("value", b"a value\n"), ("binary", b"\xff\n"), ("foreign", b"1 127.0.0.1 7001\n"),
                          ("holds", b"compare color exists\nset a 1\n"), ("fails", b"compare color absent\ndelete a\n")):
        (env.dir / name).write_bytes(content)
    cluster.certificate("reader", "r")
    mount, nobody = cluster.mounts["a"], f"127.0.0.1:{free_ports(1)[0]}"
    known = set(run([program("raftctl"), "--help"], env.dir).stdout.decode().split()) | {"frobnicate"}
    os.symlink("color", mount / "link")
    os.mkfifo(mount / "fifo")
    os.rename(mount / "fifo", mount / "pipe")
    for flags in ([], ["--json"]):
        with open(mount / "locked", "w") as locked:
            fcntl.lockf(locked, fcntl.LOCK_EX, 10)
            for line in COMMANDS.strip("\n").splitlines():
                row, is_data = line.strip(" ="), "=" in line
                words = row.format(run=len(flags), address=cluster.address(1), nobody=nobody).split()
                if words[0] not in known:
                    continue
                done = run([program("raftctl"), "--cluster", cluster.toml, *flags, *words], env.dir, cwd=env.dir)
                output = done.stdout.decode(errors="backslashreplace").replace(str(env.dir), "DIR")
                output = re.sub(rf"(?m)^{re.escape(socket.gethostname())}(?= +\d+ +-)", "HOST", output)
                if flags:
                    yield from (f"json {row}: {field}" for value in json_values(output) for field in fields_of(value))
                elif is_data:
                    yield from (f"text {row}: {shape_of(text)}" for text in output.splitlines() if not SENTENCES.search(text))
                if not flags and (done.returncode != 2 or row in WRONG):
                    yield f"exit {row}: {done.returncode}"
            errno_of(locked.close)  # may fail, because its lock was broken

    def find_calm_status(row):
        """The nodes show a lost lock until the mount's next keep-alive."""
        status = json.loads(cluster.ctl(*row.split(), "--json", code=None).stdout)
        return not any(shown.get("open_lost_locks") for shown in status.get("mounts", [])) and status
    for row in ("status", "status --raft"):
        status = wait_for(lambda: find_calm_status(row), 30, "a status without the broken lock", 0.2)
        yield from (f"json {row}: {field}" for field in fields_of(status))


def mount_files(mount, node_runs=True):
    def read(name):
        """The mount waits only briefly for the node, so on a busy machine it may show a running node as unreachable."""
        def attempt():
            text = (mount / ".raft" / name).read_text()
            shows_no_leader = re.search(r"^(leader: )?none$|voter unreachable", text, re.M)
            return not (node_runs and shows_no_leader) and text.splitlines()
        return wait_for(attempt, 10, f".raft/{name} to show the node")
    yield from (f"file .raft/{name}" for name in os.listdir(mount / ".raft"))
    for line in read("status"):
        key, value = line.split(":", 1)
        is_parsed = key.startswith("node ") or key in ("reads", "commits", "leader", "reachable", "connected", "timeout_ms")
        yield f"file .raft/status: {shape_of(line if is_parsed else key)}"
        if key == "notify":
            yield f"file .raft/status: notify has numbers as words {[i for i, w in enumerate(value.split()[:6]) if w[0].isdigit()]}"
    for name in ("leader", "members", "version"):
        yield from (f"file .raft/{name}: {shape_of(line)}" for line in read(name))


def status_with_lost_lock(cluster, mount):
    with open(mount / "locked", "r+") as locked:
        fcntl.lockf(locked, fcntl.LOCK_EX)
        cluster.ctl("lock", "break", "locked")
        errno_of(os.write, locked.fileno(), b"x")
        yield from mount_files(mount)
        errno_of(locked.close)


def events_and_attributes(mount):
    yield from (f"file .raft/events: {shape_of(line)}" for line in (mount / ".raft/events").read_text().splitlines()[:5])
    yield f"attribute user.raft.version: {shape_of(os.getxattr(mount / 'color', 'user.raft.version').decode())}"
    with open(mount / "attributes", "w") as f:
        for name, value in (("user.a", b"1"), ("trusted.a", b"1"), ("security.a", b"1"), ("user.raft.ttl", b"100")):
            if errno_of(os.setxattr, f.fileno(), name, value) == "ok":
                yield f"attribute {name} can be set"


def http_routes(port):
    def get(path):
        try:
            answer = urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=slow(5))
        except urllib.error.HTTPError as e:
            answer = e
        with answer:
            return f"{answer.status} {answer.headers.get_content_type()}", answer.read().decode()
    for path in ("/", "/metrics", "/health", "/ready", "/api/status?since=1&events=1", "/absent"):
        yield f"route {path}: {get(path)[0]}"
    yield from (f"route {path}: {get(path)[1].strip()}" for path in ("/health", "/ready"))

    def complete_status():
        status = json.loads(get("/api/status")[1])
        return status if status["history"] and "overview" in status else None
    status = wait_for(complete_status, 10, "the first sample of the history, and the first survey of all nodes")
    yield from (f"route /api/status: {field}" for field in fields_of(status))
    for line in get("/metrics")[1].splitlines():
        if line.startswith("# TYPE "):
            yield f"metric {line[len('# TYPE '):]}"
        elif not line.startswith("#") and "{" in line:
            yield "metric " + re.sub(r'\b(version|le)="[^"]*"', r"\1", line.rsplit(" ", 1)[0])


def running_cluster(env):
    """Uses one node, so that no election changes the results, and a learner that never answers."""
    port = free_ports(1)[0]
    cluster = Cluster(env.dir / "cluster", 1, start=False, more=f"metrics_port = {port}\n[debug]\nallow_suspend = true\n")
    cluster.certify()
    cluster.start()
    cluster.wait_ready()
    with cluster:
        mount = cluster.mount("a")
        yield from command_results(env, cluster)
        yield from events_and_attributes(mount)
        yield from mount_files(mount)
        yield from http_routes(port)
        yield from status_with_lost_lock(cluster, mount)
        row = "bench put --seconds 1 --keys 1 --concurrency 1"  # not earlier: its changes push the others out of .raft/events
        done = cluster.ctl(*row.split(), "--json", code=None)
        if done.returncode == 0:
            yield f"exit {row}: 0"
            yield from (f"json {row}: {field}" for field in fields_of(json.loads(done.stdout)))
        other = cluster.mount("b", "ro,notify,subdir=deep,read=local")
        yield from mount_files(other)
        mount.stop()
        cluster.stop()
        wait_for(lambda: re.search(r"(?s)connected: no.*error: ", (other / ".raft/status").read_text()), 10, "the mount to lose the node")
        yield from mount_files(other, node_runs=False)
        for row in ("get color", "set color blue", "leader", "status", "member list"):
            yield f"exit {row}, without nodes: {cluster.ctl('--timeout', '0.1', *row.split(), code=None).returncode}"
        for row in ("recover", "recover --yes-i-may-lose-data"):
            done = cluster.ctl(*row.split(), cluster.data(1), "--json", code=None)
            yield f"exit {row}: {done.returncode}"
            yield from (f"json {row}: {field}" for field in fields_of(json.loads(done.stdout)))


def host_command_results(env, host, rows, key=None, place="a host"):
    def raftctl(row):
        where = [] if row.startswith("--cluster") else ["--data-dir", host.data]
        flags = [] if row.startswith(WITHOUT_JSON) else ["--json"]
        number = "{number}" in row and json.loads(raftctl("log -n 1").stdout)[0]["index"]
        return run([program("raftctl"), *where, *flags, *row.format(number=number, key=key).split()], env.dir, 60, cwd=env.dir)
    (env.dir / "holds").write_text("set a 1\n")
    for row in map(str.strip, rows.strip().splitlines()):
        done = raftctl(row)
        yield f"exit {row}, on {place}: {done.returncode}"
        if done.stdout.startswith((b"{", b"[")):
            yield from (f"json {row}, on {place}: {field}" for value in json_values(done.stdout.decode()) for field in fields_of(value))
    for finding in json.loads(raftctl("doctor").stdout)["findings"]:  # their results depend on the machine
        yield f"json doctor: check {finding['check']}"
        yield from (f"json doctor: .findings[].{name} is {type(finding[name]).__name__}" for name in ("check", "result", "steps"))


def api_routes(host):
    address, port = api_address(host)
    api = Api(port, tls_of(host.tls), address)
    for path in ("/version", "/health"):
        status, answer = api.send(path, verb="GET")
        yield from (f"api {path}: {fact}" for fact in (status, *fields_of(answer)))
    yield from (f"api {prefix}kv/range: {api.send(f'{prefix}kv/range', {'key': b'a'})[0]}" for prefix in ("/v3beta/", "/v3alpha/"))
    for path, _, fields in API_REQUESTS:
        status, answer = api.send(path, fields)
        yield from (f"api /v3/{path}: {fact}" for fact in (status, *fields_of(answer)))
    with Grpc(f"{address}:{port}", host.tls) as etcd:
        for _, method, fields in (request for request in API_REQUESTS if request[1]):
            try:
                yield from (f"grpc {method}: {field}" for field in fields_of(etcd.call(method, **fields)))
            except GrpcError as error:
                yield f"grpc {method}: {error.code}"
        for method, fields in (("Watch/Watch", {"create_request": {"key": b"/a"}}), ("Lease/LeaseKeepAlive", {"ID": 7}),
                               ("Maintenance/Snapshot", {})):
            stream = etcd.stream(method)
            stream.send(**fields)
            if method == "Maintenance/Snapshot":
                stream.close_send()
            yield from (f"grpc {method}: .{name}" for name in stream.receive().keys() & {"header", "created", "ID", "blob"})
        for key in (b"/slash", b"bare", b"/table/"):
            etcd.put(key, b"value")


def hidden_files_and_attributes(env, host):
    host.ctl("snapshot", "create", "files")
    past = host / ".raft/history"
    yield from (f"file .raft/keys/{name}" for name in os.listdir(host / ".raft/keys"))
    yield from (f"file .raft/history/{name}" for name in {shape_of(name) for name in os.listdir(past)})
    yield f"file .raft/history/now: a link to {shape_of(os.readlink(past / 'now'))}"
    for name, mode in (("files/bare", "r"), ("files/bare", "a"), ("absent/bare", "r")):
        yield f"file .raft/history/{name}, opened with {mode}: {errno_of(lambda: open(past / name, mode).close())}"
    for name, attribute in (("slash", "spelling"), ("bare", "spelling"), ("bare", "author"), (".raft/keys/%2Ftable%2F", "key")):
        yield f"attribute user.raft.{attribute} of {name}: {shape_of(os.getxattr(host / name, f'user.raft.{attribute}').decode())}"
    yield from (f"file .raft/status, on a host: {line.split(':')[0]}" for line in (host / ".raft/status").read_text().splitlines()
                if line.startswith(("reads", "patience")))
    for name, path in (("a mount", host.mount), ("no mount", env.dir)):
        yield f"exit raftfs --take-over --check, of {name}: {run([program('raftfs'), path, '--take-over', '--check'], env.dir).returncode}"


def running_host(env):
    """etcd's API, the history and access rules, on a host of `raftctl init`."""
    with ManagedCluster(env.dir / "hosts", quick_end=True) as cluster:
        host = cluster.host("a").init("--cluster-name", "e2e")
        yield from api_routes(host)
        yield from hidden_files_and_attributes(env, host)
        yield from host_command_results(env, host, HOST_COMMANDS)


def create_source_and_remote(env):
    (env.dir / "source").mkdir()
    (env.dir / "source/conf").write_text("deployed\n")
    (env.dir / "source/link").symlink_to("conf")
    (env.dir / "rclone.conf").touch(0o600)
    (env.dir / "rclone.conf").write_text(f"[far]\ntype = alias\nremote = {env.dir}/far\n")


def host_with_jobs(env):
    """Jobs, deployments and settings for backups, on a host of `raftctl init`."""
    create_source_and_remote(env)
    new_key(env.dir / "wrong-key")
    with ManagedCluster(env.dir / "hosts", quick_end=True) as cluster:
        host = cluster.host("a").init("--cluster-name", "e2e")
        yield from host_command_results(env, host, JOB_COMMANDS, new_key(env.dir / "key"))
        yield f"attribute user.raft.mount: {shape_of(os.getxattr(host.mount, 'user.raft.mount').decode())}"
        with open(host / "locked", "w") as locked:
            fcntl.lockf(locked, fcntl.LOCK_EX)
            yield from (f"json lock list, on a host: {field}" for field in fields_of(json.loads(host.ctl("lock", "list", "--json"))))


def probes_and_leader_moves(leader):
    address, port = api_address(leader)
    api = Api(port, tls_of(leader.tls), address)
    for path in ("/livez", "/readyz", "/livez?verbose", "/readyz?verbose&exclude=data_corruption"):
        status, answer = api.send(path, verb="GET")
        yield from (f"api {path}: {fact}" for fact in (status, *answer.decode().splitlines()))
    for target in (99, leader.id):
        status, answer = api.send("maintenance/transfer-leadership", {"targetID": target})
        yield from (f"api /v3/maintenance/transfer-leadership to {target}: {fact}" for fact in (status, *fields_of(answer)))


def servers_with_witness(env):
    create_source_and_remote(env)
    (env.dir / "patterns").write_text("*.pid\n/unmatched\n")
    nodes = "".join(f"[[node]]\nid={id}\nhost='127.0.0.1'\nport={id}\n" for id in (1, 2, 3))
    (env.dir / "witness.toml").write_text(f"[cluster]\nname='c'\n{nodes}witness=true\n")
    with ManagedCluster(env.dir / "hosts", quick_end=True) as cluster:
        a = cluster.host("a").init("--cluster-name", "e2e")
        yield from probes_and_leader_moves(a)
        cluster.host("b").join(a.invitation)
        witness = add_witness(cluster, a)
        yield from host_command_results(env, a, SERVER_COMMANDS, place="a server")
        wait_settled(witness.ctl)
        yield from host_command_results(env, witness, WITNESS_COMMANDS, place="a witness")
        yield from (f"text member list, on a server: {shape_of(line)}" for line in a.ctl("member", "list").splitlines())


def host_with_lock_run(env):
    with ManagedCluster(env.dir / "hosts", quick_end=True) as cluster:
        yield from host_command_results(env, cluster.host("a").init("--cluster-name", "e2e"), LOCK_COMMANDS)


def standby_and_takeover(env):
    with ManagedCluster(env.dir / "hosts", quick_end=True) as cluster:
        a = cluster.host("a").init("--cluster-name", "e2e")
        d, = join_standbys(cluster, a, "d")
        wait_for(lambda: standbys_of(a)[d.id] is not None, 20, "the age of the standby")
        for node in json.loads(a.ctl("status", "--json"))["nodes"]:
            yield from (f"json status: {name} of node {node['id']} is {node[name]!r}" for name in ("role", "standby", "preferred"))
            yield f"json status: behind_seconds of node {node['id']} is {type(node['behind_seconds']).__name__}"
        yield from host_command_results(env, d, STANDBY_COMMANDS, place="a standby")
        wait_applied(d, a)
        d.kill()
        for key in ("left", "conflict"):
            a.ctl("set", key, "old")
        a.kill()
        d.start()
        yield from host_command_results(env, d, TAKEOVER_COMMANDS, place="a standby without the main site")
        start_old_site(a)
        merge = rejoin(a, d)
        for flags in (["--dry-run"], []):
            row, done = " ".join(["merge", *flags]), run([program("raftctl"), *merge, *flags, "--json"], env.dir, 60)
            yield f"exit {row}: {done.returncode}"
            yield from (f"json {row}: {field}" for value in json_values(done.stdout.decode()) for field in fields_of(value))


def roles_outside_the_cluster(env):
    """The role of a node before it is added, and after it is removed."""
    def role():
        done = cluster.ctl("connect", cluster.address(2), "--json", code=None)
        return done.returncode == 0 and json.loads(done.stdout)["role"]
    with env.cluster(1) as cluster:
        cluster.join(2)
        yield f"json connect, before member add: .role is {wait_for(role, 10, 'node 2 to answer')!r}"
        cluster.ctl("member", "add", 2, cluster.address(2), "--learner")
        wait_for(lambda: role() == "follower", 10, "node 2 to follow")
        cluster.ctl("member", "remove", 2)
        wait_for(lambda: role() != "follower", 10, "node 2 to learn of its removal")
        yield f"json connect, after member remove: .role is {role()!r}"


def without_cluster(env, tree):
    """`tree` is the source tree of the programs."""
    yield from commands_and_options(env)
    yield from mount_options_and_settings(env)
    yield from make_targets_and_installed_files(env, tree)


def documented(lines, tree):
    """The lines that the manual in `tree` promises. It promises all of raftctl's JSON and all metrics. Of the make targets,
    the examples, the lines of .raft/status and the fields of /api/status, it promises only those that it names."""
    pages = [tree / "README.md", *(page for part in ("guide", "reference", "man") for page in (tree / "docs" / part).iterdir())]
    manual = re.sub(r"\\f[BIRP]|\\(?=-)", "", "\n".join(page.read_text() for page in pages))  # without the markup of man pages

    def needed_names(line):
        if match := re.match(r"route /api/status: (\.\S+) is ", line):
            return re.findall(r"\w+", match[1])
        match = re.search(r"^(make .*)|^installed .*/share/doc/.*/(.*)|\.raft/status[^:]*: (\w+)", line)
        return filter(None, match.groups()) if match else []
    return [line for line in lines if all(re.search(rf"(?<![\w-]){re.escape(name)}(?![\w-])", manual) for name in needed_names(line))]
