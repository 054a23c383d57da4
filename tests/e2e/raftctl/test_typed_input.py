"""Input as people type and save it: quotes, encodings, durations and times; and questions before history or limits are lost."""

import json
import os
import time

from harness import Mount, check, equal, errno_of, program, run, text_of, wait_for
from questions import asks, is_silent, on_terminal, says

BERLIN = {"TZ": "CET-1CEST,M3.5.0,M10.5.0/3"}


def history(cluster):
    return json.loads(cluster.ctl("history", "--json").stdout)


def test_scripts_and_transactions_keep_backslashes_and_name_their_encoding(env, shared):
    c, key = shared.cluster, shared.fresh()[0].name + "/key"
    for command in ("txn", "shell"):
        for word in (r'"^\d+\.\w$"', r'"C:\Users\me"', r'"\$a \`b\` \\ \" \u00e9"', r"'C:\temp\new'", r"a\ b\d"):
            c.ctl(command, data=f"\ufeffset {key} {word}\r\n\ufeff# a second file\r\n\r\n".encode())
            equal(c.ctl("get", key).stdout, run(["sh", "-c", f"printf %s {word}"], env.dir).stdout, f"{word} in {command}")
        c.ctl(command, data=rf'set {key} "a\tb\x41\r\n"'.encode())
        for text, cause in ((rf'set {key} "C:\temp\new"', "single quotes"), (f"set {key} \\\r\nvalue\r\n", "cannot be continued"),
                            (f"# comment\rset {key} 1\r", "LF or CRLF")):
            says(c.ctl(command, data=text.encode(), code=2), cause)
        code = 1 if command == "txn" else 2
        for encoding in ("utf-16", "utf-16-be"):
            says(c.ctl(command, data=f"set {key} 1\r\n".encode(encoding), code=code), "UTF-16")
        says(c.ctl(command, data=f"set {key} cut\0off\n".encode(), code=code), "NUL")
        equal(c.ctl("get", key).stdout, b"a\tbA\r\n", f"the value after the refusals of {command}")


def test_every_option_for_seconds_takes_a_duration(env):
    with env.cluster(1, more="[debug]\nallow_suspend = true\n") as c:
        c.ctl("--timeout", "1.5m", "hold", "--session-timeout", "1m", "key", "value", "--", "true")
        took = json.loads(c.ctl("bench", "get", "--keys", 1, "--concurrency", 1, "--seconds", "50ms", "--json").stdout)["seconds"]
        check(0.05 <= took < 10, f"bench --seconds 50ms took {took} s")
        c.mount(options="ro,read=available,timeout=1m,patience=500ms")
        c.ctl("set", "secret", "x")
        c.ctl("destroy", "secret", "--wait", "5m", "--yes")
        c.ctl("suspend", 1, "10ms")


def test_times_are_read_as_date_prints_them_and_never_guessed(env):
    with env.cluster(1) as c:
        def ctl(*args):
            return run([*c.inside("control"), program("raftctl"), "--cluster", c.toml, *args], env.dir, env=BERLIN)

        c.ctl("set", "key", "old")
        exact = [run(["date", form], env.dir, env={"TZ": "NST3:30"}).stdout.decode().strip()
                 for form in ("-Ins", "--rfc-3339=ns", "+@%s.%N")]
        c.ctl("set", "key", "new")
        second = run(["date", "-Iseconds"], env.dir, env=BERLIN).stdout.decode().strip()
        equal([text_of(ctl("get", "key", "--at", at)) for at in (*exact, second)], ["old"] * 3 + ["new"], "the versions")
        for line, code in (("get key --at", 0), ("diff --from", 0), ("log --since", 0), ("revert key --to", 2)):
            says(c.ctl(*line.split(), "2099-01-01", code=code), "is in the future")
            for at in ("2025-10-26T02:30", "2025-03-30T02:30"):
                done = ctl(*line.split(), at)
                equal(done.returncode, 2, f"exit code of {line} {at}")
                says(done, f"{at}:00+01:00", f"{at}:00+02:00")
        says(run([program("raftfs"), env.dir / "none", "--cluster", c.toml, "-o", "at=2025-10-26T02:30"], env.dir, env=BERLIN),
             "occurs twice", "02:30:00+02:00")
        c.mount(options="at=2099-01-01")
        check("is in the future" in c.mounts["a"].proc.said(), "-o at= does not warn")
        check("key" in text_of(c.ctl("log", "--since", "6mo")), "log --since 6mo")


def test_the_mount_says_why_a_time_is_no_point(env):
    with env.cluster(1) as c:
        c.ctl("set", "key", "1")
        mount = c.mounts["berlin"] = Mount(c.directory, "berlin", ["--cluster", c.toml], env=BERLIN, inside=c.inside("client"))
        for name, reason in (("2025-10-26T02:30", "02:30:00+02:00 or 2025-10-26T02:30:00+01:00"), ("2025-03-30T02:30", "does not exist")):
            equal(errno_of(os.stat, mount / ".raft/history" / name), "ENOENT", f"stat of {name}")
            said = (mount / ".raft/last_error").read_text()
            check(name in said and reason in said, said)
        second = run(["date", "-Iseconds"], env.dir).stdout.decode().strip()
        equal((mount / ".raft/history" / second / "key").read_text(), "1", "the file at the output of date")


def test_history_set_asks_before_it_deletes_versions(env):
    with env.cluster(1) as c:
        for _ in range(3):
            c.ctl("set", "key", "-", data=os.urandom(100_000))
        written = time.time()
        is_silent(c, "history set --keep 1y --bytes 10M", "history set --keep 6mo")
        asks(c, "history set --keep 6m", "from 180 days to 6 minutes", "6mo")
        asks(c, "history set --bytes 64K", "permanently deleted")
        wait_for(lambda: time.time() > written + 1.1, 5, "the versions to be a second old")
        asks(c, "history set --keep 1s", "The old versions from 20")
        equal((history(c)["keep_seconds"], history(c)["bytes_max"]), (180 * 86400, 10 << 20), "the limits after no")
        equal(on_terminal(c, b"y", "history set --keep 3h")[0], 0, "exit code after yes")
        equal(on_terminal(c, b"n", "history set --keep 2h --yes")[0], 0, "exit code with --yes")
        says(c.ctl("history", "set", "--keep", "6m", "--yes"), "from 2 hours to 6 minutes")
        equal(history(c)["keep_seconds"], 360, "the limit that a script has set")
        is_silent(c, "history set --keep 6m", "history set --keep 7m")


def test_a_mode_asks_before_snapshots_lose_contents(env):
    with env.cluster(1) as c:
        c.ctl("set", "app/sub/key", "1")
        is_silent(c, "history metadata", "history on", "snapshot create before")
        for line in ("history metadata", "history metadata app", "history off app"):
            asks(c, line, "lost from the existing snapshots")
        is_silent(c, "history on app/sub", "history inherit app/sub", "history on app/sub")
        says(c.ctl("history", "metadata", "app", "--yes"), "lost from the existing snapshots")
        asks(c, "history inherit app/sub", "lost from the existing snapshots")
        equal(on_terminal(c, b"n", "history off app")[0], 0, "exit code where no contents are kept already")


def test_quota_set_asks_before_it_removes_the_other_limit(env, shared):
    c, key = shared.cluster, shared.fresh()[0].name
    is_silent(c, f"quota set {key} --bytes 1M", f"quota set {key} --bytes 2M", f"quota set {key} --bytes 1M --inodes 50")
    asks(c, f"quota set {key} --bytes 2M", "add --inodes 50")
    says(c.ctl("quota", "set", f"/{key}", "--inodes", 60, "--yes"), "removes the limit of 1048576 bytes")
    check("bytes_max" not in json.loads(c.ctl("quota", "get", key, "--json").stdout), "the notice is wrong")
    is_silent(c, f"quota remove {key}")
