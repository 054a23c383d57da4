"""undo says so if it covers only a part of a command or script."""

import json
import os
import subprocess

from clusters import with_history
from harness import check, equal, limit
from questions import says


def in_script(mount, line):
    subprocess.run(["bash", "-ec", line], cwd=mount / ".", check=True, start_new_session=True)


def number_of(cluster, key):
    return json.loads(cluster.ctl("log", key, "--json").stdout)[0]["index"]


def test_undo_warns_if_another_command_wrote_in_between(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        ctl("set file old")
        with open(mount / "file", "ab", buffering=0) as f:
            f.write(b"1")
            os.fsync(f.fileno())
            in_script(mount, "echo 2 >> file")
            f.write(b"3")
        warnings = ctl.json("undo file --dry-run")["warnings"]
        check("covers only the changes after" in str(warnings), f"the warnings are {warnings}")


def test_undo_warns_if_a_new_file_has_moved(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        in_script(mount, "touch stays moves vanishes")
        number = number_of(c, "stays")
        in_script(mount, "mv moves moved; rm vanishes")
        warnings = ctl.json(f"undo {number} --yes")["warnings"]
        check("has moved (1), such as the former moves" in str(warnings), f"the warnings are {warnings}")


def test_undo_of_a_job_names_the_rest_of_its_script(env):
    with env.cluster(1) as c:
        ctl, mount = with_history(c), c.mount()
        in_script(mount, "touch first; sleep 2.5; touch second")
        for own, other in ("first", "second"), ("second", "first"):
            says(c.ctl("undo", "--job", number_of(c, own), "--dry-run"), f"changed {other} at", "raftctl undo --job")
        in_script(mount, "sleep 2.5; touch alone; sleep 2.5")
        check(b"Another job" not in c.ctl("undo", "--job", number_of(c, "alone"), "--dry-run").stderr, "undo names an unrelated job")
        in_script(mount, "touch before; setsid --wait touch inner; touch after")
        says(c.ctl("undo", "--job", number_of(c, "after")), "changed inner at")
        in_script(mount, "sleep 2.5")
        ctl(f"undo --job {number_of(c, 'inner')}")
        equal([name for name in ("before", "inner", "after") if (mount / name).exists()], [], "the files of the script")
        in_script(mount, "touch next")
        check(b"Another job" not in c.ctl("undo", "--job", number_of(c, "next"), "--dry-run").stderr, "undo names the earlier undo")


@limit(180)
def test_revert_warns_if_it_cannot_lock_all_files(env):
    with env.cluster(1) as c:
        ctl = with_history(c)
        for value in "old", "newer":
            for first in range(0, 33000, 1000):
                ctl("txn -", data="".join(f"set d/{first}/{i} {value}\n" for i in range(1000)).encode())
            ctl(f"snapshot create {value}")
        says(c.ctl("revert", "d", "--to", "old", "--dry-run"), "can lock only 32000 of the 33000 files")
