"""Nodes with a wrong date, through libfaketime."""

import glob

from harness import Proc, check, program, sanitizer_env


def faketime_env(directory):
    libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    check(libraries, "libfaketime is not installed")
    return {"LD_PRELOAD": libraries[0], "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "ASAN_OPTIONS": sanitizer_env(directory)["ASAN_OPTIONS"] + ":verify_asan_link_order=0"}


def faked_date(directory, offset):
    """The arguments of env(1) for a program whose date is off by `offset`, such as "+0.5" seconds."""
    return [f"{name}={value}" for name, value in {**faketime_env(directory), "FAKETIME": offset}.items()]


def start_with_date(cluster, id, offset_file):
    """Start a node whose date is off by the seconds in `offset_file`. The node reads that file for each date."""
    fake = {**faketime_env(cluster.directory), "FAKETIME_TIMESTAMP_FILE": str(offset_file), "FAKETIME_NO_CACHE": "1"}
    argv = [program("raftd"), "--cluster", cluster.toml, "--id", id]
    cluster.nodes[id] = Proc(f"raftd {id}", argv, cluster.log(id), env=fake)


def set_offset(offset_file, seconds):
    new = offset_file.with_suffix(".new")
    new.write_text(f"{seconds:+}\n")
    new.rename(offset_file)
