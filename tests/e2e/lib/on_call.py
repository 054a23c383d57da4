"""An administrator who runs `raftctl doctor`, and types the commands that it prints.

A *place* is where commands run: a ManagedHost, or a Machine for a cluster that was set up by hand.
"""

import os
import re
import shlex
from dataclasses import dataclass, field

from harness import BIN, TREE, Failure, Proc, check, equal, run, slow, text_of, wait_for
from managed import JOIN_COMMAND
from terminals import on_terminal

DESTRUCTIVE = re.compile(r"raftctl (rebuild|recover|leave|member remove)|--rebuild|--replace|--restore")
CONFIRMATION = re.compile(r"add (--yes-\S+)")
NEEDS_PERSON = "this needs confirmation"


def patterns_in(cell):
    """A regular expression for each piece of code in a cell of the table, where "…" stands for any text."""
    return [".*".join(re.escape(part.strip()) for part in code.split("…")) for code in re.findall("`(.*?)`", cell)]


@dataclass
class Row:
    says: str
    commands: list


def read_table():
    """{cause: Row} of docs/reference/alerts.md, with regular expressions."""
    _, section = (TREE / "docs/reference/alerts.md").read_text().split("\n## Causes that doctor finds\n")
    lines = [line for line in section.split("\n## ")[0].splitlines() if line.startswith("| ")]
    cells = [line[2:-2].split(" | ") for line in lines[1:]]
    return {cause: Row(patterns_in(says)[0], patterns_in(to_type)) for cause, _, says, to_type in cells}


@dataclass
class Finding:
    result: str
    text: str
    steps: list = field(default_factory=list)  # (condition or None, "COMMAND  # EXPLANATION")


def parse_report(text):
    findings, condition, comments = [], None, []
    for line in text.splitlines()[:-1]:
        if not line.startswith(" "):
            findings.append(Finding(line.split()[0], line))
            condition = None
        elif line.strip().startswith("only if "):
            condition = line.strip()
        elif line.strip().startswith("# "):
            comments.append(line.strip()[2:])
        else:
            command = re.fullmatch(r" *(?:next|then): (.*)", line)[1]
            check(" # " not in command, f"zsh would take this comment for arguments: {command}")
            findings[-1].steps.append((condition, f"{command}  # {'; '.join(comments)}" if comments else command))
            comments = []
    return findings


def is_alternative(line):
    """Whether the step is a comment that states its own condition."""
    return re.match("# if .* instead of the next steps", line)


class Machine:
    """The host of a cluster that was set up by hand. `daemons` are the programs that the administrator has started."""

    def __init__(self, cluster):
        self.toml, self.directory, self.inside, self.daemons = cluster.toml, cluster.directory, [], []


class OnCall:
    def __init__(self, directory):
        self.directory, self.row, self.typed, self.invitation = directory, None, [], None
        self.path = f"{BIN}:{os.environ['PATH']}"

    def environment(self, place):
        """On a real host, raftctl finds the cluster file in /etc."""
        return {"PATH": self.path, **({"RAFTFS_CLUSTER": str(place.toml)} if place.toml.exists() else {})}

    def shell(self, place, line):
        return run([*place.inside, "sh", "-c", line], self.directory, 60, self.environment(place))

    # reading

    def examine(self, place, timeout):
        done = self.shell(place, f"raftctl doctor --timeout {timeout:.2f}")
        (self.directory / "doctor.log").write_text(text_of(done))
        findings = parse_report(done.stdout.decode())
        equal(done.returncode, int(any(f.result == "problem" for f in findings)), f"exit code of doctor, which printed {text_of(done)}")
        for condition, line in (step for f in findings for step in f.steps):
            check("raftctl status" not in line, f"doctor advises {line}, which advises doctor")
            is_in_table = any(re.search(command, line) for command in self.row.commands)
            check(condition or is_alternative(line) or is_in_table or not DESTRUCTIVE.search(line), f"doctor advises {line}")
        return findings

    def wait_for_report(self, place, judge, what):
        """Doctor waits its whole timeout for a fault to pass. So the timeout is short at first, and grows for a busy machine."""
        timeout = 0.6

        def attempt():
            nonlocal timeout
            findings, timeout = self.examine(place, timeout), min(timeout * 1.3, slow(3))
            return judge(findings)
        try:
            return wait_for(attempt, 30, f"doctor to say {what}")
        except Failure as failure:
            lines = (self.directory / "doctor.log").read_text().splitlines()
            complaints = [line for line in lines if not line.startswith("ok")]
            raise Failure("\n".join([f"{failure}. Its last report, on {place.toml}:", *complaints])) from None

    def find(self, place, says=None, at_once=True, result="problem", true=None):
        """Wait for a report whose only problem, or only warning, has the text of the row, and return that finding. `at_once`: no report
        before it may be free of problems. `true`: see follow()."""
        # On a busy machine, doctor may miss the answers of other nodes, and then advises something else.
        command, says = ("", says) if says else (self.row.commands[0], self.row.says)

        def judge(findings):
            found = [f for f in findings if f.result in ("problem", result)]
            check(found or not at_once, f"doctor finds no problem, instead of: {says}")
            if len(found) == 1 and re.search(says, found[0].text) and any(re.search(command, line) for _, line in found[0].steps):
                return (true is None or any(re.search(true, condition or "") for condition, _ in found[0].steps)) and found[0]
        return self.wait_for_report(place, judge, says)

    def wait_healthy(self, place, warnings="$^"):
        self.wait_for_report(place, lambda findings: all(f.result in ("ok", "skipped") or re.search(warnings, f.text) for f in findings),
                             "that everything is ok")

    # typing

    def follow(self, place, finding, true=None, hands=None, words=None, working=None):
        """Type the steps of a finding.

        true     matches the condition that is true; other conditional steps are omitted
        hands    {pattern: function}: what the administrator does for a step. For a command that shows something, the function gets its
                 output. For a comment, an editor, or a command for another host that is not `working`, it gets the step.
        words    {placeholder: value}
        working  a host whose node works
        """
        for condition, line in finding.steps:
            if condition and not (true and re.search(true, condition)):
                continue
            if is_alternative(line):
                continue
            self.typed.append(line)
            command, _, comment = (" " + line).partition(" # ")
            values = {**dict(zip(("ADDRESS", "TOKEN"), self.invitation or ())), **(words or {})}
            command = re.sub(r"\b[A-Z]+\b", lambda m: str(values.get(m[0], m[0])), command.strip())
            hand = next((f for pattern, f in (hands or {}).items() if re.search(pattern, line)), None)
            if comment.startswith("on a host whose node works"):
                self.type(working, command)
            elif not command or command.startswith("editor ") or comment.startswith("on "):
                check(hand, f"the test does not know what to do for: {line}")
                hand(f"{command}  # {comment}")
            else:
                output = self.type(place, command)
                if hand:
                    hand(output)

    def type(self, place, command):
        if "--foreground" in command:
            return self.start_host(place, command)
        if re.search(r"(^|-- )raftd ", command):
            place.daemons.append(Proc("raftd", ["sh", "-c", f"exec {command}"], self.directory / "raftd.log", self.environment(place)))
            return ""
        done = self.shell(place, command)
        if confirmation := CONFIRMATION.search(text_of(done)):
            done = self.shell(place, f"{command} {confirmation[1]}")
        code, said = done.returncode, text_of(done)
        if NEEDS_PERSON in said:
            code, said = on_terminal(self, command, b"y", place.inside, self.environment(place))
            said = said.replace("\r\n", "\n")
        check(code == 0 or command == "raftctl doctor", f"{command} has failed: {said}")
        if invitation := JOIN_COMMAND.search(said):
            self.invitation = invitation.groups()
        return said

    def start_host(self, host, command):
        if host.proc.running():
            host.proc.wait(30, "the end of the earlier raftctl --foreground")
        host.said_before = len(host.proc.said())
        words = shlex.split(command) + (["--yes"] if "--replace" in command else [])  # the host's process has no terminal
        host.proc = Proc(f"host {host.name}", [*host.inside, *words], host.log, {"PATH": self.path})
        return host.wait_said("ready: |already belongs(?s:.*)is mounted at")[0]

    # the rows of the table

    def begin(self, row):
        self.row, self.typed = row, []

    def check_typed(self):
        for command in self.row.commands:
            check(any(re.search(command, line) for line in self.typed), f"the table has {command}, but doctor has advised {self.typed}")
