#!/usr/bin/python3
"""Tests of scripts/lint.py and scripts/layers.sh, each in a small repository of its own. `make lint` runs them."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = [".ci/run", ".clang-format", ".clang-tidy", ".flake8", ".gitignore", "scripts/calls.awk", "scripts/layers.sh",
         "scripts/cache.sh", "scripts/lint.py", "scripts/new_files.py", "scripts/stages.sh", "scripts/stage-inputs.sh",
         "scripts/tidy_cache.py"]
ENVIRONMENT = {**{name: value for name, value in os.environ.items() if not name.startswith(("GIT_", "MAKE"))},
               "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_SYSTEM": os.devnull}

UNUSED_PARAMETER = "int first(int a, int b)\n{\n\treturn a + 1;\n}\n"
REDUNDANT = "static inline int zero(int a)\n{\n\treturn a - a;\n}\n"
DIVIDE = "static inline int divide(int a, int b)\n{\n\treturn a / b;\n}\n"
UNQUOTED = "#!/usr/bin/env bash\nrm $1\n"
UNTYPED = "def same(x):\n    return x\n"


def badly_formatted(names):
    return "".join(f"int   variable_{name}  =  {name};\n" for name in names)


def function(head, statement):
    return f"{head}\n{{\n\t{statement}\n}}\n"


class Repository(unittest.TestCase):
    def setUp(self):
        self.base = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftfs-lint-")))
        self.root = self.base / "repository"
        for tool in TOOLS:
            (self.root / tool).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / tool, self.root / tool)
        self.write("src/base/old.c", badly_formatted(range(100)))
        self.write("src/base/old.h", REDUNDANT + DIVIDE)
        self.git("init", "--initial-branch=main")
        self.since = self.commit()

    def call(self, *command):
        environment = {**ENVIRONMENT, "XDG_CACHE_HOME": str(self.base / "cache"), "PATH": f"{self.base}/bin:{os.environ['PATH']}"}
        done = subprocess.run(command, cwd=self.root, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout

    def git(self, *arguments):
        status, output = self.call("git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments)
        self.assertEqual(status, 0, output)
        return output.strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")
        return self.git("rev-parse", "HEAD")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def move(self, source, target):
        os.renames(self.root / source, self.root / target)

    def lint(self, *options):
        return self.call("scripts/lint.py", "--since", self.since, *options)

    def expect_new(self, *paths):
        self.assertEqual(self.lint("--list"), (0, "".join(f"{path}\n" for path in paths)))


class Linters(Repository):
    def test_each_linter_rejects_a_new_file_with_a_fault(self):
        faults = {
            ("clang-format-22", "tests/unit/format.c"): badly_formatted([1]),
            ("clang-tidy-22", "src/base/deep/er/tidy.c"): UNUSED_PARAMETER,
            ("clang-tidy-22", "src/base/not_included.h"): REDUNDANT,
            ("clang-tidy-22", "src/base/no_compile.c"): '#include "missing.h"\n',
            ("clang-tidy-22", "vendor/x/tidy.cc"): UNUSED_PARAMETER,
            ("flake8", "tests/e2e/unused.py"): "import os\n",
            ("flake8", "tests/no_suffix"): "#!/usr/bin/python3\nimport os\n",
            ("mypy", "scripts/untyped.py"): UNTYPED,
            ("shellcheck", "scripts/with space.sh"): UNQUOTED,
            ("shellcheck", "debian/no_suffix"): UNQUOTED,
        }
        for number, ((_, path), text) in enumerate(faults.items()):
            self.write(path, text)
            if number == 4:  # the other half stays untracked
                self.commit()
        status, output = self.lint()
        self.assertEqual((status, set(re.findall(r"^lint: (\S+) rejects (.+):$", output, re.M))), (1, set(faults)), output)

    def test_format_changes_only_new_files(self):
        self.write("src/base/new.c", badly_formatted("a"))
        self.assertEqual(self.lint("--format"), (0, ""))
        self.assertEqual((self.root / "src/base/new.c").read_text(), "int variable_a = a;\n")
        self.assertEqual((self.root / "src/base/old.c").read_text(), badly_formatted(range(100)))

    def test_faults_of_old_files_do_not_count(self):
        self.move("src/base/old.c", "src/store/moved.c")
        self.write("src/store/new.c", '#include "../base/old.h"\n\nint crash(void)\n{\n\treturn divide(1, 0);\n}\n')
        self.write("tests/untyped.py", UNTYPED)
        self.assertEqual(self.lint("--analyzer"), (0, "lint: 2 new files, 0 with faults\n"))

    def test_the_analyzer_runs_only_on_request_and_takes_no_answer_of_a_run_without_it(self):
        self.write("src/store/new.c", function("int crash(int a)", "return a / 0;"))
        self.assertEqual(self.lint(), (0, "lint: 1 new files, 0 with faults\n"))
        status, output = self.lint("--analyzer")
        self.assertEqual((status, "clang-analyzer-core.DivideZero" in output), (1, True), output)


class WarmCache(Repository):
    def setUp(self):
        super().setUp()
        self.write("../bin/clang-tidy-22", f'#!/bin/sh\necho >>{self.base}/runs\nexec {shutil.which("clang-tidy-22")} "$@"\n')
        (self.base / "bin/clang-tidy-22").chmod(0o755)
        self.write("src/base/old.h", "#define DIVISOR 1\n")
        self.write("src/store/new.h", '#include "../base/old.h"\n')
        self.write("src/store/new.c", '#include "new.h"\n\n' + function("int share(int a)", "return a / DIVISOR;"))
        self.commit()
        self.expect(0, runs=2)

    def expect(self, status, runs):
        """`runs`: how often clang-tidy runs."""
        self.write("../runs", "")
        found, output = self.lint("--analyzer")
        self.assertEqual((found, len((self.base / "runs").read_text())), (status, runs), output)

    def test_another_clone_gets_the_same_answers_without_clang_tidy(self):
        self.write("src/store/bad.c", UNUSED_PARAMETER)
        self.commit()
        self.expect(1, runs=1)
        self.git("clone", ".", str(self.base / "clone"))
        shutil.rmtree(self.root)
        self.root = self.base / "clone"
        self.expect(1, runs=0)
        (self.root / "src/store/bad.c").unlink()
        self.expect(0, runs=0)

    def test_a_changed_file_is_checked_again(self):
        self.write("src/store/new.c", UNUSED_PARAMETER)
        self.expect(1, runs=1)

    def test_a_changed_header_is_noticed_in_the_files_that_include_it(self):
        for text, status, runs in [("#define DIVISOR 0\n", 1, 2), ("#define DIVISOR 1\n", 0, 0), ("#error\n", 1, 2)]:
            self.write("src/base/old.h", text)
            self.expect(status, runs)

    def test_other_settings_or_another_clang_tidy_check_all_files_again(self):
        for path in (self.root / ".clang-tidy", self.base / "bin/clang-tidy-22"):
            path.write_text(path.read_text() + "# changed\n")
            self.expect(0, runs=2)

    def test_the_answer_for_a_file_that_is_saved_during_the_check_is_not_kept(self):
        wrapper = self.base / "bin/clang-tidy-22"
        wrapper.write_text(wrapper.read_text().replace("exec", "touch src/base/old.h; exec"))
        self.expect(0, runs=2)
        self.expect(0, runs=2)


class NewFiles(Repository):
    def test_a_file_stays_old_through_moves_and_edits_on_a_merged_branch(self):
        self.git("switch", "--create", "side")
        path = "src/base/old.c"
        for step in range(1, 6):  # in the end, no line of the original is left
            self.move(path, path := f"src/step{step}/name{step}.c")
            self.write(path, badly_formatted(range(step * 20, step * 20 + 100)))
            self.commit()
        self.git("switch", "main")
        self.write("new.c", "")
        self.commit()
        self.git("merge", "--no-edit", "side")
        self.expect_new("new.c")

    def test_a_file_that_is_moved_and_rewritten_at_once_stays_old_if_it_keeps_its_name(self):
        self.move("src/base/old.c", "src/store/old.c")
        self.write("src/store/old.c", UNUSED_PARAMETER)
        self.expect_new()

    def test_a_deleted_file_that_returns_stays_old(self):
        self.git("rm", "src/base/old.c", "src/base/old.h")
        self.commit()
        self.git("checkout", self.since, "src")
        self.move("src/base/old.c", "src/store/back.c")
        self.expect_new()

    def test_a_copy_is_new(self):
        self.write("src/store/old.c", badly_formatted(range(100)))
        self.expect_new("src/store/old.c")

    def test_another_file_at_the_path_of_a_moved_one_is_new(self):
        self.move("src/base/old.c", "src/store/moved.c")
        self.write("src/base/old.c", UNUSED_PARAMETER * 20)
        self.expect_new("src/base/old.c")
        self.commit()
        self.expect_new("src/base/old.c")

    def test_without_history_lint_fails_and_says_why(self):
        self.write("new.c", "")
        self.commit()
        self.git("clone", "--depth=1", self.root.as_uri(), str(self.base / "shallow"))
        shutil.copytree(self.root, self.base / "tarball", ignore=shutil.ignore_patterns(".git"))
        shutil.copytree(self.base / "tarball", self.root / "build/tarball")
        for self.root in (self.base / "shallow", self.base / "tarball", self.root / "build/tarball"):
            status, output = self.lint()
            self.assertEqual(status, 2, output)
            self.assertIn("needs a git clone with its history", output)


class Layers(Repository):
    def setUp(self):
        super().setUp()
        for path in ("src/raft/raft.h", "src/replica/replica.h", "src/client/client.h", "src/sync/agent.h",
                     "src/legacy/legacy.h", "src/raftctl/keys/call.h", "fuse/mount.h", "fuse/core/core.h",
                     "src/store/store.h", "src/store/ops/op.h"):
            self.write(path, "#pragma once\n")
        self.write("src/store/ops/op.c", '#include "../store.h"\n' + function("void op(void)", ""))
        self.write("src/replica/turn.c", '#include "../store/store.h"\n')

    def test_each_breach_of_the_layers_fails(self):
        self.write("src/node/deep/er/node.c", '#include "../../../legacy/legacy.h"\n')
        self.write("fuse/handle.h", '#pragma once\n#include "mount.h"\n')
        self.write("src/roster/low.h", "#pragma once\n")
        self.write("src/roster/deep/high.h", '#pragma once\n#include "../low.h"\n')
        self.write("src/roster/deep/high.c", function("void high(void)", "low();"))
        self.assertEqual(self.call("scripts/layers.sh")[0], 0)
        for path, text, message in [
            ("src/wal/deep/er/a.c", '#include "../../../legacy/legacy.h"\n', "src/wal/deep/er/a.c includes src/legacy/legacy.h"),
            ("src/store/inodes/a.c", '#include "../ops/op.h"\n', "src/store/inodes/a.c includes src/store/ops/op.h"),
            ("src/store/a.h", '#include "ops/op.h"\n', "src/store/a.h includes src/store/ops/op.h"),
            ("src/replica/a.c", '#include "../store/ops/op.h"\n', "src/replica/a.c includes src/store/ops/op.h"),
            ("src/store/inodes/a.c", function("void a(void)", "op();"), "src/store/inodes/a.c calls src/store/ops/op.c"),
            ("src/store/unknown/a.c", "", "belong to no layer"),
            ("src/base/a.h", '#include "../raft/raft.h"\n', "src/base/a.h includes src/raft/raft.h"),
            ("src/raftctl/core/a.c", '#include "../keys/call.h"\n', "src/raftctl/core/a.c includes src/raftctl/keys/call.h"),
            ("src/unknown/a.c", "", "belong to no layer"),
            ("src/raftctl/unknown/a.c", "", "belong to no layer"),
            ("src/base/a.c", '#include "missing.h"\n', "could not follow the includes"),
            ("src/raft/deep/a.c", "#include <stdio.h>\n", "must stay pure"),
            ("src/replica/a.c", "#include <time.h>\n", "must not know the machine"),
            ("src/client/a.c", "#include <uv.h>\n", "must not know the machine"),
            ("src/sync/a.c", "#include <uv.h>\n", "must not know the machine"),
            ("src/cluster/a.c", "#include <uv.h>\n", "must not know the machine"),
            ("src/history/a.c", '#include "../raftctl/keys/call.h"\n', "src/history/a.c includes src/raftctl/keys/call.h"),
            ("src/host/state/a.h", "struct ctl;\n", "only src/raftctl/ may know struct ctl"),
            ("src/deploy/a.c", function("void a(void)", 'text_print(stderr, "a");'), "must not print"),
            ("src/node/a.c", "/*\n#include <rocksdb/c.h>\n*/\n", "only src/engine/ may use RocksDB"),
            ("src/raftctl/core/a.c", function("int a(void)", "return fork();"), "may start processes"),
            ("fuse/a.c", function("void a(void)", '(void)system("true");'), "may start processes"),
            ("fuse/core/a.c", "#include <uv.h>\n", "must not know the machine"),
            ("fuse/core/a.c", '#include "../mount.h"\n', "fuse/core/a.c includes fuse/mount.h"),
            ("src/raftctl/keys/calls/a.c", '#include "../call.h"\n', "src/raftctl/keys/calls/a.c includes src/raftctl/keys/call.h"),
            ("fuse/mount.c", '#include "handle.h"\n', "include each other in a circle"),
            ("src/roster/low.c", '#include "deep/high.h"\n', "include each other in a circle"),
            ("src/roster/more.c", function("void low(void)", "high();"), "call each other in a circle"),
        ]:
            with self.subTest(path):
                self.write(path, text)
                status, output = self.call("scripts/layers.sh")
                (self.root / path).unlink()
                self.assertEqual(status, 1, output)
                self.assertIn(message, output)

    def test_only_raft_may_have_a_circle_of_calls(self):
        self.write("src/roster/low.h", "#pragma once\n")
        for folder, status in [("raft", 0), ("net", 1), ("node", 1), ("tls", 1), ("wal", 1)]:
            with self.subTest(folder):
                self.write(f"src/{folder}/a.c", function(f"void {folder}_a(void)", f"{folder}_b();"))
                self.write(f"src/{folder}/b.c", function(f"void {folder}_b(void)", f"{folder}_a();"))
                found, output = self.call("scripts/layers.sh")
                (self.root / f"src/{folder}/b.c").unlink()
                self.assertEqual(found, status, output)

    def test_only_real_calls_count(self):
        self.write("src/roster/high.c", function("void high(int a,\n          int b)", "low();"))
        for text, status in [
            (function("void low(void)", "/* high(1, 2)\n\t * high(3, 4) */"), 0),
            (function("void low(void)", 'puts("\\" high(1, 2)");'), 0),
            (function("void low(void)", "p->high(1, 2), s.high(3, 4);"), 0),
            (function("static void high(void)", "") + function("void low(void)", "high();"), 0),
            (function("__attribute__((cold)) static void low(void)", "high(1, 2);"), 0),
            (function("void low(void)", 'puts("/*"), putchar(\'"\'), /* */ high(1, 2), puts("");'), 1),
        ]:
            with self.subTest(text):
                self.write("src/roster/low.c", text)
                self.assertEqual(self.call("scripts/layers.sh")[0], status)


if __name__ == "__main__":
    unittest.main()
