#!/usr/bin/env python3
"""Compares a mount with the local disk and GlusterFS, and the nodes with etcd. This is `make bench`.

The systems run at once, and take turns after each short slice (slices.py). The machine should be idle.
The program `etcd` is the first one in PATH.
Without arguments, this program writes the table into docs/reference/performance.md and README.md, and draws docs/latency.svg.
With the single argument "mount", "trees", "sync", "etcd", "distance", "gluster", "everyday" or "neighbours", it measures and
replaces only that group of rows.
With other arguments, it only prints. If a measurement fails, it prints the others, and exits with 1.
The groups "distance", "gluster" and "everyday" need root, and are skipped without it.

To measure another link, or another build:
  RAFTFS_BIN=DIR compare.py distant_writes --round-trip 100 --congestion bbr

To profile a mount, keep it running:
  compare.py --serve /tmp/hosts &          prints the mounts and the id of each process
  compare.py --use /tmp/hosts stat         measures there"""

import argparse
import os
import shutil
import signal
import sys
from functools import partial
from pathlib import Path

import distance_rows
import everyday_rows
import gluster_rows
import key_rows
import mount_rows
import neighbour_rows
import plot
import report
import sync_rows
import tree_rows
from distance_rows import Link
from kit import FAILURES, harness
from slices import Effort, side_by_side
from systems import Systems

# A part is a function that takes Systems and yields rows of the table.
PARTS = {part.__name__: part for part in (*mount_rows.PARTS, *tree_rows.PARTS, *sync_rows.PARTS, *key_rows.PARTS,
                                          *distance_rows.PARTS, *gluster_rows.PARTS, *everyday_rows.PARTS, *neighbour_rows.PARTS)}
GROUPS = {"mount": [part.__name__ for part in mount_rows.PARTS], "etcd": [part.__name__ for part in key_rows.WITH_ETCD],
          "trees": [part.__name__ for part in tree_rows.PARTS], "sync": [part.__name__ for part in sync_rows.PARTS],
          "distance": [part.__name__ for part in distance_rows.PARTS], "gluster": [part.__name__ for part in gluster_rows.PARTS],
          "everyday": [part.__name__ for part in everyday_rows.PARTS], "neighbours": ["neighbours"]}
NEED_ROOT = "distance", "gluster", "everyday"
TOLERANCE = 0.25


def measure_parts(names, systems):
    """Print the rows of these parts, and return them. A part that fails is added to `systems.problems`."""
    rows = []
    for name in names:
        try:
            for row in PARTS[name](systems):
                print(row.markdown(rows), flush=True)
                rows.append(row)
        except FAILURES as error:
            systems.problems.append(f"{name}: {error}")
    return rows


def rows_of_build(programs, name):
    harness.BIN = programs
    return list(PARTS[name](Systems(rivals=False)))


def compare_builds(names, old):
    """Run each part at once with the programs in `old` and with today's, without the other systems.

    Returns 1 if a row is worse than noise explains."""
    builds, worse = (old, harness.BIN), []
    print(report.line("", *map(str, builds), "the second is") + "\n|---|---|---|---|", flush=True)
    for name in names:
        old_rows, new_rows = side_by_side(*(partial(rows_of_build, build, name) for build in builds))
        before = {row.name: row for row in old_rows if row.ours}
        for row in (row for row in new_rows if row.name in before):
            print(report.change(before[row.name], row), flush=True)
            if report.worsening(before[row.name], row) > TOLERANCE:
                worse.append(row.name)
    print("".join(f"More than {TOLERANCE:.0%} worse: {name}\n" for name in worse), end="")
    return 1 if worse else 0


def serve(directory, systems):
    directory.mkdir()
    try:
        systems.serve(directory)
    finally:
        shutil.rmtree(directory)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", metavar="PART", nargs="*", help="measure only these: " + ", ".join([*GROUPS, *PARTS]))
    parser.add_argument("--quick", action="store_true", help="very short runs, which show only that the measurements work")
    parser.add_argument("--rounds", metavar="N", type=int, help="give each system N slices for a row (default: 3 to 40)")
    parser.add_argument("--longer", metavar="N", type=float, default=1, help="give each system N times as many slices")
    parser.add_argument("--alone", action="store_true", help="do not measure etcd, GlusterFS, or system calls on the local disk")
    parser.add_argument("--round-trip", metavar="MS", type=float, help=f"the round trip between distant hosts (default: {Link.round_trip_ms})")
    parser.add_argument("--congestion", choices=("cubic", "bbr"), help=f"TCP's congestion control between them (default: {Link.congestion})")
    where = parser.add_mutually_exclusive_group()
    where.add_argument("--serve", metavar="DIR", type=Path, help="measure nothing; run the hosts in the new directory DIR until SIGTERM")
    where.add_argument("--use", metavar="DIR", type=Path, help="measure the mounts of --serve DIR instead of new ones")
    where.add_argument("--against", metavar="DIR", type=Path, help="compare the programs in bin/ (or RAFTFS_BIN) with those in DIR")
    args = parser.parse_args()
    if unknown := set(args.parts) - {*GROUPS, *PARTS}:
        parser.error(f"no such part: {', '.join(sorted(unknown))}")
    if args.longer <= 0 or (args.rounds is not None and args.rounds < 1):
        parser.error("--rounds must be at least 1, and --longer above 0")
    if args.round_trip is not None and not 0 < args.round_trip <= 250:
        parser.error("--round-trip must be above 0, and at most 250")
    if args.serve and args.serve.exists():
        parser.error(f"{args.serve} exists; --serve needs a new directory, and removes it at the end")
    return args


def main():
    args = parse_arguments()
    for number in signal.SIGINT, signal.SIGTERM:  # unwind, so that no node and no mount is left
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    names = [name for word in args.parts for name in GROUPS.get(word, [word])] or list(PARTS)
    Effort.rounds, Effort.scale = (args.rounds or 2, 0.1) if args.quick else (args.rounds, 1)
    Effort.longer = args.longer
    Link.round_trip_ms, Link.congestion = args.round_trip or Link.round_trip_ms, args.congestion or Link.congestion
    systems = Systems(args.use and args.use.resolve(), rivals=not args.alone)
    if args.serve:
        return serve(args.serve.resolve(), systems)
    skipped = [group for group in NEED_ROOT if os.geteuid() != 0 and set(GROUPS[group]) & set(names)]
    for group in skipped:
        print(f'Skipped: the rows of the group "{group}" need root, to create network namespaces.', flush=True)
        names = [name for name in names if name not in GROUPS[group]]
    if not names:
        return 1
    if args.against:
        return compare_builds(names, args.against.resolve())
    rows = measure_parts(names, systems)
    print(report.verdicts(rows), end="")
    has_options = args.quick or args.rounds or args.alone or args.use or args.longer != 1 or args.round_trip or args.congestion
    if systems.problems:
        print("".join(f"Not measured: {problem}\n" for problem in sorted(set(systems.problems))) + "The documentation was not changed.")
    elif args.parts in ([], *([g] for g in GROUPS)) and not has_options:
        report.write_pages(harness.TREE, rows, *args.parts, skipped=skipped)
        if key_rows.curves:
            (harness.TREE / "docs/latency.svg").write_text(plot.svg(key_rows.curves))
        print("The table is in docs/reference/performance.md")
    return 0 if rows and not systems.problems else 1


if __name__ == "__main__":
    sys.exit(main())
