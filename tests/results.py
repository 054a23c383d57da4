"""The result of a test of any kind, and the list of failures that ends a run."""

import json
from dataclasses import asdict, dataclass

MESSAGE_LINES, LINE_LENGTH = 20, 400


@dataclass
class Result:
    name: str
    verdict: str  # ok, FAIL or skip
    seconds: float = 0
    message: str = ""  # why the test has failed or was skipped
    repeat: str = ""  # the command that runs it again
    logs: str = ""  # of the programs in a failed test
    notes: str = ""  # what the test has measured
    cpu_seconds: float = 0  # without those of a shared cluster

    def to_json(self):
        return json.dumps(asdict(self))


def print_failures(results):
    """scripts/stages.sh finds a failure by its first and its last line."""
    for result in results:
        if result.verdict != "FAIL":
            continue
        lines = result.message.strip("\n").splitlines()
        if len(lines) > MESSAGE_LINES:
            half = MESSAGE_LINES // 2
            lines[half:-half] = [f"({len(lines) - MESSAGE_LINES} more lines are printed above)"]
        print(f"\nFAILED {result.name}")
        for line in lines:
            print(f"    {line[:LINE_LENGTH]}{'…' if len(line) > LINE_LENGTH else ''}")
        print(f"    repeat: {result.repeat}")
