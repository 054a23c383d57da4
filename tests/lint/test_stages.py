#!/usr/bin/python3
"""Tests of scripts/stages.sh and .ci/run, each in a small repository of its own. `make lint` runs them."""

import sys
import unittest

sys.dont_write_bytecode = True

from test_lint import Repository  # noqa: E402


class Ci(Repository):
    def test_the_last_line_and_the_status_hide_no_failure(self):
        for lint, test, expected in [
            ("true", "echo 5 passed, 0 failed", (0, "6 passed, 0 failed")),
            ("false", "echo 5 passed, 0 failed", (1, "5 passed, 1 failed")),
            ("true", "echo 3 passed, 2 failed; false", (1, "4 passed, 2 failed")),
            ("true", "echo 5 passed, 0 failed; false", (1, "6 passed, 1 failed")),
            ("false", "false", (1, "0 passed, 2 failed")),
        ]:
            self.write("Makefile", f"lint:\n\t@{lint}\ntest:\n\t@{test}\n")
            status, output = self.call("scripts/stages.sh", "lint", "test")
            self.assertEqual((status, output.splitlines()[-1]), expected, output)

    def test_a_stage_that_repeats_tests_counts_once_and_a_failed_one_stops_no_other(self):
        self.write("Makefile", "a:\n\t@echo 7 passed, 2 failed\nb:\n\t@echo skip x: why; echo $(N) passed, 0 failed\n")
        status, output = self.call("scripts/stages.sh", "a", "b N=9")
        self.assertEqual(status, 1, output)
        self.assertRegex(output, r"\nFAILED .* a +7 passed, 2 failed\nok .* b N=9 +9 passed, 0 failed, 1 skipped\n")
        self.assertEqual(output.splitlines()[-1], "1 passed, 1 failed")

    def test_background_stages_run_beside_earlier_ones_and_end_before_later_ones(self):
        self.write("Makefile", "a:\n\t@timeout 60 sh -c 'until [ -e began ]; do sleep 0.1; done'\n"
                               "b:\n\t@touch began; echo the cause; false\nc:\n\t@sleep 1; touch $(F)\nd:\n\t@test -e ended\n")
        status, output = self.call("scripts/stages.sh", "a", "b &", "c F=ended &", "d")
        self.assertEqual((status, output.splitlines()[-1]), (1, "3 passed, 1 failed"), output)
        self.assertRegex(output, r"(?s)==== make b &\nthe cause\n.*\nFAILED +[0-9:]+ +[0-9:]+  b &")
        self.assertIn("==== make b & has failed; its output is in ", output)

    def test_background_stages_begin_after_the_stages_before_two_hyphens(self):
        self.write("Makefile", "a:\n\t@sleep 1; touch ended\nb:\n\t@test -e ended\n")
        status, output = self.call("scripts/stages.sh", "a", "--", "b &")
        self.assertEqual((status, output.splitlines()[-1]), (0, "2 passed, 0 failed"), output)

    def test_the_end_repeats_each_failure_with_its_message_and_command(self):
        self.write("Makefile", "a:\n\t@printf 'FAILED t\\n    why\\n    repeat: run t\\n'; seq 99; false\n"
                               "b:\n\t@echo the cause; false\n")
        _, output = self.call("scripts/stages.sh", "a", "b N=1")
        self.assertRegex(output, r"\nFAILED t\n    why\n    repeat: run t\n\n"
                                 r"FAILED make b N=1\n    the cause\n.*\n    repeat: make b N=1\n")

    def test_ci_fails_if_only_lint_or_only_test_fails(self):
        for failing in ("lint", "test", "test-rest", "nothing"):
            self.write("Makefile", f"{failing}:\n\t@false\n%:\n\t@echo 5 passed, 0 failed\n")
            status, output = self.call(".ci/run")
            self.assertEqual(status, int(failing != "nothing"), output)


class Resuming(Repository):
    def setUp(self):
        super().setUp()
        self.write("Makefile", "Makefile: ;\n%:\n\t@echo $@ >>../ran; echo 5 passed, 0 failed; [ ! -e ../$@.sh ] || . ../$@.sh\n")
        self.write("README.md", "Words.\n\n    make up\n")
        self.write("CHANGELOG.md", "## 1.0.0\n")
        self.commit()

    def ran(self, *stages, command=("scripts/stages.sh",)):
        """The targets that a call really makes."""
        (self.base / "ran").write_text("")
        self.status, self.output = self.call(*command, *stages)
        return sorted((self.base / "ran").read_text().split())

    def test_a_second_call_runs_only_what_has_failed_and_marks_the_rest(self):
        (self.base / "b.sh").write_text("echo 4 passed, 1 failed")
        self.assertEqual(self.ran("test", "b", "c &"), ["b", "c", "test"])
        (self.base / "b.sh").unlink()
        self.assertEqual(self.ran("test", "b", "c &"), ["b"])
        self.assertRegex(self.output, r"\nreused .* test +5 passed, 0 failed\nok .* b .*\nreused .* c & .*\n.*\n7 passed, 0 failed\n$")
        self.assertEqual((self.root / "build/stages/test.log").read_text(), "5 passed, 0 failed\n")

    def test_a_killed_call_continues_where_it_stopped(self):
        (self.base / "b.sh").write_text("rm ../b.sh; kill -9 0")
        self.assertEqual(self.ran("a", "b", "c", command=("setsid", "-w", "scripts/stages.sh")), ["a", "b"])
        self.assertEqual((self.ran("a", "b", "c"), self.status), (["b", "c"], 0))

    def test_sigterm_keeps_the_result_of_the_running_stage(self):
        (self.base / "a.sh").write_text("kill $(cat ../pid)")
        self.assertEqual((self.ran(command=("sh", "-c", "echo $$ >../pid; exec scripts/stages.sh a b")), self.status), (["a"], 143))
        self.assertEqual(self.ran("a", "b"), ["b"])

    def test_a_changed_file_repeats_the_stages_that_read_it(self):
        stages = ["lint", "sim-fresh", "test", "test-archive"]
        self.ran(*stages)
        for path, text, wanted in [
            ("src/base/old.c", "int changed;\n", stages),
            ("src/base/new.c", "int uncommitted;\n", stages),
            ("tests/e2e/test_new.py", "", ["lint", "test", "test-archive"]),
            ("docs/guide/page.md", "Words.\n", ["lint", "test-archive"]),
            ("docs/guide/page.md", "Other words.\n", ["lint"]),
            ("README.md", "Other words.\n\n    make up\n", ["lint"]),
            ("README.md", "Other words.\n\n    make down\n", ["lint", "test-archive"]),
            ("CHANGELOG.md", "## 1.0.0\n\n- Words.\n", ["lint"]),
            ("CHANGELOG.md", "## 1.1.0\n", stages),
        ]:
            self.write(path, text)
            self.assertEqual(self.ran(*stages), wanted, f"{path}: {text}")
        (self.root / "src/base/old.c").unlink()
        self.assertEqual(self.ran(*stages), stages)

    def test_a_commit_repeats_only_the_stages_that_clone_it(self):
        self.write("src/base/old.c", "int changed;\n")
        self.ran("test", "test-readme")
        self.commit()
        self.assertEqual(self.ran("test", "test-readme"), ["test-readme"])

    def test_a_pass_does_not_count_for_other_variables_or_after_an_edit_during_the_stage(self):
        self.ran("a N=1", "b", command=("env", "E2E_ONLY=one", "scripts/stages.sh"))
        self.assertEqual(self.ran("a N=1", "b"), ["a", "b"])
        self.assertEqual(self.ran("a N=2", "b"), ["a"])
        (self.base / "c.sh").write_text("touch src/edit.c")
        self.ran("c")
        (self.root / "src/edit.c").unlink()
        self.assertEqual(self.ran("c"), ["c"])

    def test_ci_reuses_nothing_and_its_failure_cancels_an_earlier_pass(self):
        stages = self.ran(command=[".ci/run"])
        (self.base / "test.sh").write_text("false")
        self.assertEqual(self.ran(command=[".ci/run"]), stages)
        self.assertEqual(self.ran("test", "lint"), ["test"])


if __name__ == "__main__":
    unittest.main()
