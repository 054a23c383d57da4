"""The jobs, deployments and sorted directories that 0.3.0 added, for the stored samples and for the tests of upgrades.

sample_features.py calls these functions. `f` is its Features, and `name` is a directory at the root."""

import io
import multiprocessing
import os
import subprocess
import tarfile

from etcd_api import prefix
from harness import check, equal, slow
from samples import SORTED_NAMES

# Three commands of one job. The program of a redirection could be the shell or its child, so the script has none.
SCRIPT = "cp template conf && mv old renamed && rm doomed"
BEFORE_SCRIPT = {name: name.encode() for name in ("template", "conf", "old", "doomed")}

# Two deployments, as {path: (mode, contents)}. A text is the target of a symbolic link.
FIRST = {"same": (0o644, b"same"), "conf": (0o644, b"first"), "mode": (0o644, b"mode"), "gone/file": (0o644, b"gone"),
         "link": (0o777, "same")}
SECOND = {"same": (0o644, b"same"), "conf": (0o644, b"second"), "mode": (0o600, b"mode"), "new/chunks": (0o755, b"deployed " * 5000),
          "link": (0o777, "conf")}

NUMBERS = [str(n) for n in range(SORTED_NAMES + 20)]  # names in /sorted; many are the beginning of others
SORTED_IN_A_STEP = 512
RANGES = ((b"1", b"11"), (b"205", b"206"), (b"40", b"42"), (b"999", b"~"))


def create(f, name):
    create_job(f, name)
    deploy(f, FIRST, f"{name}/deployed")
    deploy(f, SECOND, f"{name}/deployed")
    if f.address:
        create_sorted(f, name)


def use(f, name, has_history):
    """These checks need no manifest."""
    if has_history:
        use_job(f, name)
    use_deployment(f, name, has_history)
    if f.address:
        use_sorted(f, name)


# Jobs

def as_own_job(function, *args):
    """Call `function` in a new process session. A long job, such as the test itself, loses versions that it has replaced."""
    def call():
        os.setsid()
        function(*args)
    child = multiprocessing.get_context("fork").Process(target=call)
    child.start()
    child.join()
    equal(child.exitcode, 0, f"exit code of the process for {function.__name__}()")


def create_job(f, name):
    for file, contents in BEFORE_SCRIPT.items():
        f.ctl("set", f"{name}/job/{file}", contents.decode())
    subprocess.run(["sh", "-c", SCRIPT], cwd=f.root / name / "job", start_new_session=True, check=True, timeout=slow(30))


def use_job(f, name):
    key, d = f"{name}/job", f.root / name / "job"
    *script, before = f.json("log", key)[:4]
    equal([(c["program"], c["user"], c["action"], c["key"]) for c in script],
          [("rm", "root", "removed", f"{key}/doomed"), ("mv", "root", "renamed", f"{key}/renamed"),
           ("cp", "root", "changed", f"{key}/conf")], "the commands of an old job")
    equal(len({c["index"] for c in script}), 3, "the number of commands of an old job")
    equal([c["job"] == script[0]["job"] for c in (*script, before)], [True, True, True, False], "which old commands belong to the job")
    f.ctl("undo", "--job", script[1]["index"], "--yes")
    equal({path.name: path.read_bytes() for path in d.iterdir()}, BEFORE_SCRIPT, "the files after the undo of an old job")


# Deployments

def deploy(f, files, key, *options, **more):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for path, (mode, contents) in files.items():
            member = tarfile.TarInfo(path)
            member.mode = mode
            if isinstance(contents, str):
                member.type, member.linkname, contents = tarfile.SYMTYPE, contents, b""
            member.size = len(contents)
            tar.addfile(member, io.BytesIO(contents))
    f.ctl("deploy", "-", key, *options, "--yes", data=archive.getvalue(), **more)


def deployed_files(d):
    return {str(path.relative_to(d)): (path.lstat().st_mode & 0o7777, os.readlink(path) if path.is_symlink() else path.read_bytes())
            for path in d.rglob("*") if not path.is_dir()}


def use_deployment(f, name, has_history):
    key, d = f"{name}/deployed", f.root / name / "deployed"
    equal(deployed_files(d), SECOND, "the files of an old deployment")
    deploy(f, SECOND, key, "--dry-run")  # exits with 5 if something differs
    if has_history:
        numbers = sorted({change["index"] for change in f.json("log", "--all", key)})
        equal(len(numbers), 2, "the number of commands in the log of two old deployments")
        f.ctl("undo", numbers[1], "--yes")
    else:
        deploy(f, FIRST, key)
    equal(deployed_files(d), FIRST, "the files after the return to the first deployment")


# Sorted directories. All calls of create() share one, because it is large.

def create_sorted(f, name):
    with f.etcd() as etcd:
        if not (f.root / "sorted").exists():
            deploy(f, dict.fromkeys(NUMBERS, (0o644, b"")), "sorted")
            before = etcd.put(b"/sorted/begin")
            for _ in range(2):  # the first change with a range begins to sort, and the second one waits for the end
                etcd.call("KV/DeleteRange", **prefix(b"/sorted/begin"))
            check(etcd.put(b"/sorted/end") - before > SORTED_NAMES // SORTED_IN_A_STEP, "too few log entries to have sorted the directory")
        for ending in ("-kept", "-deleted-1", "-deleted-2", "/below"):
            etcd.put(f"/sorted/{name}{ending}".encode())
        equal(etcd.call("KV/DeleteRange", **prefix(f"/sorted/{name}-deleted".encode()))["deleted"], 2, "keys deleted by a range")


def names_in(etcd, first, end):
    """The names in a range of the sorted directory. A transaction that may change keys reads the sorted names, and no listing."""
    search = {"request_range": {"key": b"/sorted/" + first, "range_end": b"/sorted/" + end, "keys_only": True}}
    answer = etcd.call("KV/Txn", success=[search], failure=[{"request_put": {"key": b"/never"}}])
    return [kv["key"].decode().removeprefix("/sorted/") for kv in answer["responses"][0]["response_range"].get("kvs", [])]


def describe_sorted(f):
    if not (f.root / "sorted").exists():
        return None
    with f.etcd() as etcd:
        return [names_in(etcd, *span) for span in RANGES]


def use_sorted(f, name):
    own = name.encode(), name.encode() + b"0"
    with f.etcd() as etcd:
        for first, end in RANGES[:-1]:
            equal(names_in(etcd, first, end), sorted(n for n in NUMBERS if first <= n.encode() < end), "a range of old sorted names")
        equal(names_in(etcd, *own), [f"{name}-kept", f"{name}/below"], "the keys that were put into the sorted directory")
        (f.root / f"sorted/{name}-kept").rename(f.root / f"sorted/{name}-renamed")
        equal(etcd.call("KV/DeleteRange", **prefix(f"/sorted/{name}/".encode()))["deleted"], 1, "old keys deleted by a range")
        equal(names_in(etcd, *own), [f"{name}-renamed"], "those keys after a rename and a removal")
