"""Runs `raftctl doctor`, and checks its findings. on_call.py also follows its advice."""

import json
import re

from harness import check, equal, program, run, slow, text_of, wait_for


def line_of(step):
    return "{bare_command}  # {explanation}".format(**step) if step["bare_command"] and step["explanation"] else step["command"]


class Doctor:
    """Runs `raftctl doctor` for a cluster file. `inside`: a command prefix."""

    def __init__(self, env, toml, inside=(), raftctl=None):
        self.dir, self.argv = env.dir, [*inside, raftctl or program("raftctl"), "--cluster", toml, "doctor"]

    def findings(self, timeout):
        """One line for each finding: "RESULT CHECK: TEXT -> NEXT => LATER STEP"."""
        done = run([*self.argv, "--json", "--timeout", f"{timeout:.2f}"], self.dir, 60)
        check(done.stdout, f"doctor printed no report: {text_of(done)}")
        found = json.loads(done.stdout)["findings"]
        equal(done.returncode, int(any(f["result"] == "problem" for f in found)), f"exit code for {found}")
        for f in found:
            equal(bool(f["next"]), f["result"] in ("problem", "warning"), f"whether {f} has a next command")
        return ["{result} {check}: {text} -> ".format(**f) + (" => ".join(map(line_of, f["steps"])) or "None") for f in found]

    def healthy(self):
        """The first run must find no problem. Returns the text of the report."""
        done = run([*self.argv, "--timeout", slow(10)], self.dir, 60)
        equal(done.returncode, 0, f"exit code on a healthy host: {text_of(done)}")
        return done.stdout.decode()

    def finds(self, *patterns, others=None):
        """Wait for a report that has a finding for each pattern. Each other problem must match `others`. Returns the
        next command of the first pattern. Doctor waits its whole timeout for some faults, so the timeout is short at
        first, and grows in case the machine is too busy for it."""
        timeout = 0.15

        def report_matches():
            nonlocal timeout
            lines, timeout = self.findings(timeout), min(timeout * 1.5, slow(3))
            (self.dir / "doctor.log").write_text("\n".join(lines) + "\n")
            wanted = [next((line for line in lines if re.match(p, line)), None) for p in patterns]
            more = [line for line in lines if line.startswith("problem") and line not in wanted]
            return all(wanted) and all(others and re.search(others, line) for line in more) and wanted
        return wait_for(report_matches, 20, f"the findings {patterns}")[0].split(" -> ")[1].split(" => ")[0]

    def solves(self, *patterns):
        """Run the command that doctor prints for a problem. Afterwards the host must be healthy."""
        command = self.finds(*patterns)
        equal(run(["sh", "-c", command], self.dir).returncode, 0, f"exit code of {command}")
        self.healthy()
