#!/usr/bin/python3
"""Tests of scripts/check_docs.py, and of how `make bench` writes into the documentation. `make lint` runs them."""

import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path.insert(0, str(ROOT / "tests/bench"))

import report  # noqa: E402
from report import Row, Target  # noqa: E402
from slices import Figure, in_turn, side_by_side  # noqa: E402


class Tree(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftfs-docs-")))
        (self.root / "docs/reference").mkdir(parents=True)


class CheckDocs(Tree):
    def check(self, name, text):
        """The exit code and the first line of the check, in a small tree that also has this file."""
        (self.root / "src").mkdir(exist_ok=True)
        (self.root / "src/a.c").write_text("/* replaces old_name() */\nint wal_open(void);\n")
        (self.root / "docs/mount.md").write_text("# Mount\n\n## With `read=local`, and more\n")
        (self.root / name).write_text(text)
        subprocess.run(["git", "init", "--quiet", self.root], check=True)
        done = subprocess.run([ROOT / "scripts/check_docs.py"], cwd=self.root, capture_output=True, text=True)
        return done.returncode, done.stdout.split("\n")[0]

    def test_what_exists_passes(self):
        text = "# Top\n[a](mount.md#with-readlocal-and-more) [b](#top) [c](../src/a.c) [d](https://x.invalid/y)\n"
        text += "`src/*.c` `wal_open()` src/a.c."
        self.assertEqual(self.check("docs/page.md", text), (0, "docs: 2 pages, 0 faults"))

    def test_each_kind_of_fault_in_a_page_is_named(self):
        for text, fault in (("[a](docs/mount.md)", "the link to docs/mount.md leads nowhere"),
                            ("[a](mount.md#locks)", "mount.md has no heading for #locks"),
                            ("[a](#mount)", "page.md has no heading for #mount"),
                            ("see `src/b.c`.", "src/b.c does not exist"),
                            ("`old_name()`", "the code has no function old_name()")):
            with self.subTest(text):
                self.assertEqual(self.check("docs/page.md", f"# Top\n{text}\n"), (1, f"docs/page.md:2: {fault}"))

    def test_a_comment_must_not_name_a_missing_page(self):
        self.assertEqual(self.check("src/b.c", "/* docs/mount.md, docs/gone.md. */\n"), (1, "src/b.c:1: docs/gone.md does not exist"))


class Report(Tree):
    def test_a_run_replaces_the_tables_of_the_real_pages_and_nothing_else(self):
        names = "docs/reference/performance.md", "README.md"
        for name in names:
            shutil.copy(ROOT / name, self.root / name)
        report.write_pages(self.root, [Row("earlier", "/s", 1, headline=True)])
        report.write_pages(self.root, [Row("put", "/s", 3000, "etcd", 1500, headline=True), Row("get", "µs", 7)])
        page, readme = ((self.root / name).read_text() for name in names)
        for name, text in zip(names, (page, readme)):
            old = (ROOT / name).read_text()
            self.assertEqual(text.split(report.BEGIN)[0], old.split(report.BEGIN)[0])
            self.assertEqual(text.split(report.BEGIN)[1].partition(report.END)[2], old.split(report.BEGIN)[1].partition(report.END)[2])
            self.assertIn("| put | 3,000 /s | etcd: 1,500 /s | 2.00 |", text)
            self.assertNotIn("| earlier |", text)
        self.assertIn("| get | 7 µs |  |  |", page)
        self.assertNotIn("| get |", readme)

    def test_a_run_of_one_group_keeps_the_other_rows(self):
        def rows(value):
            return [Row("mount: stat", "/s", value), Row("one `raftctl set`", "µs", value, "`etcdctl put`", 1),
                    Row("put", "/s", value, "etcd", 1), Row("memory", "MiB", value)]
        for name in "docs/reference/performance.md", "README.md":
            shutil.copy(ROOT / name, self.root / name)
        report.write_pages(self.root, rows(1))
        report.write_pages(self.root, rows(2)[:2], "mount")
        report.write_pages(self.root, rows(3)[2:3], "etcd")
        wanted = report.table(row.markdown() for row in [*rows(2)[:2], rows(3)[2], rows(1)[3]])
        self.assertIn(f"{wanted}\n\n{report.END}", (self.root / "docs/reference/performance.md").read_text())

    def test_the_ratio_is_above_1_if_raftfs_is_faster(self):
        self.assertEqual(Row("put", "/s", 300, "etcd", 100).markdown(), "| put | 300 /s | etcd: 100 /s | 3.00 |")
        self.assertEqual(Row("list", "ms", 100, "etcd", 400).markdown(), "| list | 100 ms | etcd: 400 ms | 4.00 |")

    def test_a_row_that_compares_no_speeds_has_a_factor_and_no_ratio(self):
        row = Row("memory", "MiB", 60, "fewer files", 40, compares_speed=False)
        self.assertEqual(row.markdown(), "| memory | 60 MiB | fewer files: 40 MiB (factor 1.50) |  |")

    def test_a_row_shows_its_comparison_and_no_target(self):
        row = Row("stat", "/s", 30, "ext4", 6000, target=Target(least=3))
        self.assertEqual(row.markdown(), "| stat | 30 /s | ext4: 6,000 /s | 0.005 |")
        self.assertEqual(row._replace(theirs=None).markdown(), "| stat | 30 /s | ext4: not measured |  |")

    def test_a_target_is_reached_only_by_a_measured_factor_within_it(self):
        for ours, theirs, target, verdict in ((300, 100, Target(least=3), "reached"), (299, 100, Target(least=3), "MISSED"),
                                              (50, 100, Target(most=0.5), "reached"), (51, 100, Target(most=0.5), "MISSED"),
                                              (1, None, Target(most=4), "not measured")):
            rows = [Row("x", "ms", ours, "old", theirs, target=target), Row("without a target", "ms", 1, "old", 1)]
            self.assertRegex(report.verdicts(rows), rf"\A{verdict} +x: .*{target}.*\n\Z")

    def test_a_lower_rate_and_a_longer_time_are_worse(self):
        for unit, new, verdict in (("/s", 90, "10.0% worse"), ("MB/s", 110, "10.0% better"), ("µs", 110, "10.0% worse")):
            self.assertIn(verdict, report.change(Row("x", unit, 100), Row("x", unit, new)))

    def test_a_ratio_ignores_a_change_of_the_machines_speed(self):
        ours, theirs = Figure([20, 20, 20, 10, 10]), Figure([10, 10, 5, 5, 5])
        self.assertEqual(Row("x", "/s", ours, "old", theirs).markdown(), "| x | 20 /s | old: 5 /s | 2.00 |")

    def test_a_figure_of_an_earlier_row_is_left_out(self):
        ours, floor = Figure([6]), Figure([3])
        above = [Row("first", "µs", ours, "floor", floor)]
        self.assertEqual(Row("x", "µs", Figure([6]), "floor", floor).markdown(above), "| x | 6 µs | floor | 0.50 |")
        self.assertEqual(Row("x", "µs", ours, "other", Figure([3])).markdown(above), "| x |  | other: 3 µs | 0.50 |")

    def test_two_builds_take_turns_after_each_round(self):
        def build():
            return in_turn(lambda: {"at": time.monotonic_ns()}, rounds=5)[0]["at"].slices
        first, second = side_by_side(build, build)
        times = [at for pair in zip(first, second, strict=True) for at in pair]
        self.assertEqual(times, sorted(times))


if __name__ == "__main__":
    unittest.main()
