"""Short jobs that fill the history cost another directory no version, although the same program writes both."""

import json
import os

from harness import check, equal, limit, program, run, text_of, wait_for

REPORT_BYTES = 200_000
WRITERS = {"raftctl": 'exec "${@:4}" set "$2" --file "$1"', "cp": 'cp "$1" "$3/$2"', "echo": 'echo "$(<"$1")" > "$3/$2"'}


def check_undo_beside_jobs(env, writer):
    with env.cluster(1) as cluster:
        m = cluster.mount()

        def write_in_new_job(key, text):
            (env.dir / "source").write_text(text + "\n")
            command = ["setsid", "--wait", "bash", "-c", WRITERS[writer], "-", env.dir / "source", key, m / ".",
                       program("raftctl"), "--cluster", cluster.toml]
            equal(run(command, env.dir).returncode, 0, f"the exit code of {writer}")

        def is_trimmed():
            history = json.loads(cluster.ctl("history", "--json").stdout)
            return history["bytes"] <= history["bytes_max"]

        cluster.ctl("history", "set", "--bytes", "4M")
        os.mkdir(m / "app")
        os.mkdir(m / "reports")
        for version, reports in ("first", 140), ("good", 5), ("wrong", 40):  # after 128, the report is a busy file
            write_in_new_job("app/db.conf", version)
            for _ in range(reports):
                write_in_new_job("reports/last", os.urandom(REPORT_BYTES // 2).hex())
        wait_for(is_trimmed, 30, "the history to get below its limit")
        log = text_of(cluster.ctl("log", "app/db.conf"))
        check(len(log.splitlines()) == 3, f"the log must have three versions: {log}")
        cluster.ctl("undo", "app", "--yes")
        equal((m / "app/db.conf").read_text(), "good\n", "the file after the undo")


@limit(180)
def test_undo_beside_jobs_of_raftctl(env):
    check_undo_beside_jobs(env, "raftctl")


@limit(180)
def test_undo_beside_jobs_of_cp(env):
    check_undo_beside_jobs(env, "cp")


@limit(180)
def test_undo_beside_jobs_of_echo(env):
    check_undo_beside_jobs(env, "echo")


def test_nothing_is_promised_beyond_a_share(env):
    with env.cluster(1) as cluster:
        source = env.dir / "source"
        source.mkdir()
        cluster.ctl("history", "set", "--bytes", "1M")
        for i in range(12):
            cluster.ctl("set", f"jobs{i % 2}/report", "-", data=os.urandom(REPORT_BYTES))
            cluster.ctl("set", "calm", i)  # keeps the points

        def deploy(size):
            (source / "file").write_bytes(os.urandom(size))
            return text_of(cluster.ctl("deploy", source, "app", "--yes"))

        deploy(200_000)
        check("undo with" in deploy(900_000), "a file within the share must come back")
        said = deploy(1)
        check("their share of the history" in said and "undo with" not in said, said)
        number = json.loads(cluster.ctl("log", "jobs0/report", "--json").stdout)[-2]["index"]
        wait_for(lambda: cluster.ctl("get", "jobs0/report", "--at", number, code=None).returncode != 0, 30, "the loss of old reports")
        said = text_of(cluster.ctl("undo", number, code=1))
        check("not kept" in said and "raftctl revert" not in said, said)
