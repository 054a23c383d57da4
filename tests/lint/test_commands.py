#!/usr/bin/python3
"""Tests of scripts/check_commands.py. `make lint` runs them."""

import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
REFUSED = [
    'report_task(r, "restart this host\'s node");',
    r'printf("To delete it: raftctl delete --recursive %s\n", key);',
    'printf("raftctl "\n"undo %" PRIu64, n);',
    'printf("%sraftd --cluster %s", prefix, path);',
    'printf("run: raftctl%s%s status", option, path);',
    'printf("journalctl -u \'%s\'", unit);',
    'printf("rm -r " HOST_ETC_DIR "/%s", name);',
    'printf("then type: frobnicate %s", name);',
    'printf("run: raftfs %s --take-over", path);',
    '#define REMOVE "rm -r"\nprintf(REMOVE " %s", path);',
    'const char *text = "To list it: raftctl ls ";',
    'buf_printf(&command, " --mount %s", path);',
    'puts("rm -r old  # deletes the store");',
    r'rfs_err_set(err, code, "%s\n" CTL_CERT_ADVICE, why);',
]
ACCEPTED = [
    'report_task(r, "read the output of \'raftctl status\'");',
    'ctl_offer(ctl, 1, SHELL_LINE("raftctl", "ls", key).text, "%s is a directory", key);',
    'printf("\'raftctl status\' shows %s", what);',
    'printf("another raftctl is changing %s", dir);',
    'printf("cannot mount -o at=%s", at);',
    'printf("usage: raftctl %s", name);',
    'puts("  raftctl backup raftfs-$(date +%F)");',
    '/* printf("rm %s") */ char quote = \'"\';',
]


class CheckCommands(unittest.TestCase):
    def test_it_refuses_only_commands_that_strings_build(self):
        top = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="raftfs-commands-")))
        files = {top / f"{i}.c": code for i, code in enumerate(REFUSED + ACCEPTED)}
        for path, code in files.items():
            path.write_text(code + "\n")
        done = subprocess.run([ROOT / "scripts/check_commands.py", *files], capture_output=True, text=True)
        self.assertEqual([code for path, code in files.items() if f"{path}:" in done.stdout], REFUSED)
        self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    unittest.main()
