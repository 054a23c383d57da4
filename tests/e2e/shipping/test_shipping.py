"""Everything that is installed with the programs: manuals, systemd units and shell completion. Also `make install`, and the messages
that raftd sends to systemd."""

import os
import re
import shutil
import socket
from pathlib import Path

from completion import complete
from harness import Skipped, TREE, check, cluster_toml, equal, free_ports, program, run, text_of, wait_for

MANUALS = TREE / "docs" / "man"


def manual(name):
    """The text of a manual page without roff's requests, escapes and font changes."""
    text = (MANUALS / name).read_text()
    text = re.sub(r"\\f[BIRP]|\\\"|\"", "", text.replace("\\-", "-"))
    return re.sub(r"^\.[A-Z]+ ?", "", text, flags=re.M)


def help_of(env, name, *command):
    done = run([program(name), *command, "--help"], env.dir)
    equal(done.returncode, 0, f"exit code of {name} {' '.join(command)} --help")
    return done.stdout.decode()


def options_in(text):
    return set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", text))


def test_every_option_is_in_the_manual(env):
    for name, page in (("raftd", "raftd.1"), ("raftfs", "raftfs.1"), ("raftctl", "raftctl.1")):
        lines = [l for l in help_of(env, name).splitlines() if l.lstrip().startswith("-")]
        options = options_in(" ".join(re.split(r"\s{2,}", l.strip())[0] for l in lines))
        missing = options - options_in(manual(page))
        equal(missing, set(), f"options of {name} --help that {page} does not have")


def test_the_manuals_and_the_completion_have_every_mount_option(env):
    rows = re.findall(r"\{WORDS\(([^)]*)\)", (TREE / "fuse" / "option_list.c").read_text())
    words = re.findall(r'"([^"]+)"', "".join(rows))
    check(len(words) > 80, f"only these mount options were found: {words}")
    options = {re.sub(r"(?<==)[A-Z]+|\*", "", word) for word in words}
    equal(complete(env.dir, "raftfs /mnt -o "), options, "the completion of mount options")
    text = manual("raftfs.1")
    equal([o for o in options if not re.search(rf"(?<!\w){o}(?![a-z_])", text)], [], "mount options that raftfs.1 lacks")


def test_every_command_of_raftctl_and_its_options_are_in_the_manual(env):
    text = manual("raftctl.1")
    commands = re.findall(r"^  ([a-z][a-z-]*)", help_of(env, "raftctl").split("commands:")[1].split("\noptions")[0], flags=re.M)
    check(len(commands) > 5, f"only these commands were found: {commands}")
    for command in set(commands):
        check(re.search(rf"^(.*, )?{command}\b", text, flags=re.M), f"raftctl.1 does not have the command {command}")
        own = help_of(env, "raftctl", command).split("\noptions:\n")[-1]
        missing = options_in(" ".join(re.split(r"\s{2,}", l.strip())[0] for l in own.splitlines())) - options_in(text)
        equal(missing, set(), f"options of raftctl {command} that raftctl.1 does not have")


def test_the_manual_of_raftctl_is_up_to_date(env):
    page = env.dir / "raftctl.1"
    present = (MANUALS / page.name).read_text()
    generated = present[present.index('\n.SH "COMMANDS: '):present.index("\n.SH QUESTIONS")]
    page.write_text(present.replace(generated, generated.replace("\n.SS ", "\n.SS outdated ")))
    done = run([TREE / "scripts" / "raftctl_man.py", program("raftctl"), page], env.dir, 60)
    equal(done.returncode, 0, f"exit code of raftctl_man.py: {text_of(done)}")
    check(page.read_text() == present, "docs/man/raftctl.1 differs from the --help texts. Type: make man")


def test_every_key_of_the_cluster_file_is_in_its_manual():
    source = (TREE / "src" / "config" / "config.c").read_text()
    keys = re.findall(r'^\t(?:TEXT|PATH|INTEGER|SIZE|MILLISECONDS|SECONDS|SWITCH)\("\w+\.(\w+)', source, flags=re.M)
    check(len(keys) > 20, f"only these keys were found: {keys}")
    text = manual("cluster.toml.5")
    for key in keys:
        check(re.search(rf"\b{key}\b", text), f"cluster.toml.5 does not have {key}")


def test_the_manuals_are_well_formed(env):
    if shutil.which("man") is None:
        raise Skipped("no man(1) here")
    for page in sorted(MANUALS.iterdir()):
        done = run(["man", "--warnings", "-E", "UTF-8", "-l", page], env.dir, env={"MANWIDTH": "100", "MAN_KEEP_STDERR": "1"})
        equal((done.returncode, done.stderr.decode()), (0, ""), f"warnings of man for {page.name}")


def test_make_install_puts_everything_in_its_place(env):
    root = env.dir / "root"
    done = run(["make", "-C", TREE, "-o", program("raftd"), "install-files", f"DESTDIR={root}", "PREFIX=/usr", f"PROGRAMS={program('raftd')} {program('raftfs')} {program('raftctl')}"], env.dir, 30)
    equal(done.returncode, 0, f"exit code of make install-files: {text_of(done)}")
    for path, mode in (("usr/bin/raftd", 0o755), ("usr/bin/raftfs", 0o755), ("usr/bin/raftctl", 0o755), ("usr/lib/systemd/system/raftd@.service", 0o644),
                       ("usr/lib/systemd/system/raftfs@.service", 0o644), ("usr/share/raftfs/etcd-copy", 0o755),
                       ("usr/lib/systemd/system/raftfs-sync@.service", 0o644), ("usr/lib/systemd/system/raftfs-sync-prepare@.service", 0o644),
                       ("usr/lib/sysusers.d/raftfs.conf", 0o644), ("usr/lib/tmpfiles.d/raftfs.conf", 0o644), ("usr/share/man/man8/mount.raftfs.8", 0o644),
                       ("usr/share/man/man5/cluster.toml.5", 0o644), ("usr/share/bash-completion/completions/raftctl", 0o644),
                       ("usr/share/zsh/site-functions/_raftd", 0o644), ("usr/share/fish/vendor_completions.d/raftfs.fish", 0o644),
                       ("usr/share/doc/raftfs/internals/leases.md", 0o644), ("usr/share/raftfs/prometheus/raftfs.rules.yml", 0o644),
                       ("usr/share/doc/raftfs/guide/hosts.md", 0o644), ("usr/share/doc/raftfs/examples/three-hosts.toml", 0o644)):
        check((root / path).is_file(), f"{path} is not installed")
        equal((root / path).stat().st_mode & 0o777, mode, f"mode of {path}")
    equal((root / "usr/sbin/mount.raftfs").resolve(), (root / "usr/bin/raftfs").resolve(), "what mount.raftfs is")
    equal(run([root / "usr/sbin/mount.raftfs", "--version"], env.dir).returncode, 0, "exit code of mount.raftfs --version")
    check("ExecStart=/usr/bin/raftd " in (root / "usr/lib/systemd/system/raftd@.service").read_text(), "the unit does not run the installed raftd")


def test_the_packages_have_every_document():
    for package in ("raftd", "raftfs"):
        patterns = (TREE / "debian" / f"{package}.docs").read_text().split()
        packaged = {path for pattern in patterns for path in TREE.glob(pattern)}
        renamed = re.findall(rf"install .* (docs/\S+) debian/{package}/usr/share/doc/", (TREE / "debian/rules").read_text())
        packaged |= {TREE / path for path in renamed}
        equal(set((TREE / "docs").iterdir()) - packaged, {MANUALS}, f"what {package}.docs lacks of docs/")


def test_the_units_pass_systemd_analyze_verify(env):
    if shutil.which("systemd-analyze") is None:
        raise Skipped("no systemd-analyze here")
    for unit in ("raftd@.service", "raftfs@.service", "raftfs-sync@.service", "raftfs-sync-prepare@.service"):
        (env.dir / unit).write_text((TREE / "contrib/systemd" / unit).read_text().replace("@bindir@", str(Path(program("raftd")).parent)))
    mount = env.dir / "mnt-raft.mount"
    shutil.copy(TREE / "contrib/systemd/mnt-raft.mount", mount)
    manuals = env.dir / "man"
    for page in MANUALS.iterdir():
        (manuals / f"man{page.suffix[1:]}").mkdir(parents=True, exist_ok=True)
        shutil.copy(page, manuals / f"man{page.suffix[1:]}")
    done = run(["systemd-analyze", "verify", "--recursive-errors=no", env.dir / "raftd@1.service", env.dir / "raftfs@mnt-raft.service", mount,
                env.dir / "raftfs-sync@app.service", env.dir / "raftfs-sync-prepare@app.service"], env.dir, 60,
               env={"MANPATH": str(manuals), "SYSTEMD_UNIT_PATH": f"{env.dir}:"})
    equal((done.returncode, text_of(done)), (0, ""), "output of systemd-analyze verify")


def test_no_unit_gives_up_restarting(env):
    units = {path.name: path.read_text() for top in ("contrib", "examples") for path in (TREE / top).rglob("*.service")}
    restarting = {name: text for name, text in units.items() if "\nRestart=" in text}
    check("raftd@.service" in restarting, f"the units that restart: {list(restarting)}")
    equal([name for name, text in restarting.items() if "\nStartLimitIntervalSec=0\n" not in text.split("[Service]")[0]], [],
          "units with systemd's limit on restarts")


def test_the_examples_are_good_cluster_files(env):
    for path in [TREE / "cluster.toml", *sorted((TREE / "examples").glob("*.toml"))]:
        done = run([program("raftctl"), "config", "check", path], env.dir)
        equal(done.returncode, 0, f"raftctl config check {path.name}: {text_of(done)}")


def test_raftd_tells_systemd_that_it_is_ready_only_once_it_has_a_leader(env):
    with env.cluster(start=False) as cluster:
        name = f"raftfs-e2e-{os.getpid()}" # an abstract address, because the test's path is too long for a socket
        s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        s.bind("\0" + name)
        s.setblocking(False)
        said = []

        def heard(word):
            while True:
                try:
                    said.append(s.recv(4096).decode())
                except BlockingIOError:
                    return word in said

        os.environ["NOTIFY_SOCKET"] = "@" + name
        try:
            cluster.start(1)
        finally:
            del os.environ["NOTIFY_SOCKET"]
        wait_for(lambda: heard("STATUS=waits for a majority"), 5, "the node to say that it waits")
        check("READY=1" not in said, f"ready without a leader: {said}")
        cluster.start(2)
        wait_for(lambda: heard("READY=1"), 5, "READY=1")
        check(said.index("READY=1") > 0 and ("STATUS=leads" in said or "STATUS=follows node 2" in said), f"output: {said}")
        cluster.stop(1)
        wait_for(lambda: heard("STOPPING=1"), 5, "the node to say that it stops")
        equal(said.count("READY=1"), 1, "times it said that it is ready")


def test_bash_completes_commands_options_and_keys(env):
    with env.cluster(n=1) as cluster:
        cluster.ctl("set", "app/db/url", "x")
        cluster.ctl("set", "apple", "x")
        toml = cluster.toml
        check({"status", "set", "show"} <= complete(env.dir, "raftctl s", toml), "commands of raftctl")
        equal(complete(env.dir, "raftctl doc", toml), {"doctor"}, "commands that begin with doc")
        check({"--recursive", "--json"} <= complete(env.dir, "raftctl delete --", toml), "options of a command")
        equal(complete(env.dir, "raftctl get ap", toml), {"app/", "apple"}, "keys")
        equal(complete(env.dir, "raftctl --timeout 5 get app/d", toml), {"app/db/"}, "keys in a directory")
        check({"list", "add", "remove"} <= complete(env.dir, "raftctl member ", toml), "what member can do")
        cluster.ctl("group", "add", "web", "web1")
        for line, words in (("access re", {"revoke", "reset"}), ("access grant ", {"everyone", "web"}), ("access grant web ", {"read", "write"}),
                            ("access grant web read app/", {"app/db/"}), ("group remove ", {"web"})):
            equal(complete(env.dir, f"raftctl {line}", toml), words, f"words for {line}")
        equal(complete(env.dir, "raftctl cluster st", toml), {"start", "stop", "status"}, "what cluster can do")
        equal(complete(env.dir, "raftctl set --if-version 7 ap", toml), {"app/", "apple"}, "keys after an option of the command")
        equal(complete(env.dir, "raftctl set --if-version ", toml), set(), "the value of an option")
        equal(complete(env.dir, "raftctl set apple ", toml), set(), "the value of a key")
        for line in ("raftctl --key", "raftctl set apple --file", "raftctl restore", "raftctl config check"):
            equal(complete(env.dir, f"{line} {toml}", toml), {str(toml)}, f"files after {line}")
        check({"--id", "--data-dir"} <= complete(env.dir, "raftd --", toml), "options of raftd")
        check("ro,subdir=" in complete(env.dir, "raftfs /mnt -o ro,su", toml), "mount options")
        equal(complete(env.dir, "raftd --log-level w", toml), {"warn"}, "levels")
        cluster.ctl("snapshot", "create", "before")
        for line, words in (("token --role ", {"node", "admin", "client", "reader"}), ("cert create x --role=", {"admin", "client", "reader"}),
                            ("cert ad", {"admin"}), ("member promote ", {"1", socket.gethostname()}), ("--endpoint ", {cluster.address(1)}), ("help tra", {"transfer"}),
                            ("snapshot delete ", {"before"}), ("get a --at b", {"before"}), ("init --j", set()), ("frob ", set()), ("get 'app", {"app/", "apple"})):
            equal(complete(env.dir, f"raftctl {line}", toml), words, f"words for {line}")

        names = ["$(touch ran)", "`touch ran`", "*", "~", "{a,b}", "two words", "it's", "a;b", "$HOME"]
        for name in [*names, "new\nline", "\x1b[2J"]:
            cluster.ctl("set", f"odd/{name}", "x")
        offered = complete(env.dir, "raftctl get odd/", toml)
        read_by_bash = run(["bash", "-c", "printf '%s\\n' " + " ".join(offered)], env.dir).stdout.decode().splitlines()
        equal(sorted(read_by_bash), sorted(f"odd/{name}" for name in names), "the arguments that the offered words become")
        equal(complete(env.dir, 'raftctl get "odd/', toml), {f"odd/{n}" for n in names if not set(n) & set("$`'")}, "keys within a quotation")
        check(not (env.dir / "ran").exists(), "the name of a key was executed")
