"""The sample "takeover": what each site changes while the other one is down, and the result of merging these changes."""

import re
import shlex

from harness import check, equal, program, run, text_of, wait_for
from synced import files_in

CONFIRM = "--yes-i-may-lose-data"
COMMON = {name: f"{name} before the takeover" for name in ("untouched", "changed", "removed", "renamed", "conflict", "changed-at-new")}
AT_OLD_SITE = {"changed": "by the old site", "conflict": "by the old site", "new/large": "by the old site\n" * 5000}
AT_NEW_SITE = {"changed-at-new": "by the new site", "conflict": "by the new site", "created-at-new": "by the new site"}
MERGED = {"untouched": COMMON["untouched"], "new/name": COMMON["renamed"], **AT_OLD_SITE, **AT_NEW_SITE}


def write_files(host, files):
    for name, text in files.items():
        host.ctl("set", f"site/{name}", "-", data=text.encode())


def change_old_site(host):
    write_files(host, AT_OLD_SITE)
    (host / "site/removed").unlink()
    (host / "site/renamed").rename(host / "site/new/name")
    (host / "site/new/large").chmod(0o600)


def start_old_site(*hosts):
    """Starts hosts that a takeover excluded, and waits until they learn of the takeover."""
    for host in hosts:
        host.launch()
    for host in hosts:
        wait_for(lambda ctl=host.ctl: "raftctl rejoin" in ctl("doctor", code=None), 60, f"the advice to rejoin {host.name}", every=0.5)


def rejoin(old, new):
    """Makes the host `old` a standby. Returns the arguments of the merge that `raftctl rejoin` prints."""
    said = old.ctl("rejoin", *new.invite("--role", "standby"))
    printed = re.search(r"^ *raftctl (merge .*)$", said, re.M)
    check(printed, f"rejoin printed no merge command: {said}")
    return shlex.split(printed[1])


def merge(args, host):
    """Runs a printed merge, and checks the result in the mount of `host`."""
    equal(run([program("raftctl"), *args, "--dry-run"], host.directory, 40).returncode, 0, "exit code of a dry run")
    equal(files_in(host / "site"), {**COMMON, **AT_NEW_SITE}, "the files before the merge")
    for attempt in ("the merge", "a repeated merge"):
        done = run([program("raftctl"), *args, "--yes"], host.directory, 40)
        check(done.returncode == 1 and "site/conflict" in text_of(done), f"{attempt} did not report the conflict: {text_of(done)}")
        equal(files_in(host / "site"), MERGED, f"the files after {attempt}")
    equal((host / "site/new/large").stat().st_mode & 0o777, 0o600, "the mode of a merged file")
    equal(host.ctl("extract", args[1], "site/conflict"), AT_OLD_SITE["conflict"], "the old site's side of the conflict")
