"""Turns the measurements of compare.py into tables, and writes them into the pages that show them."""

import math
import os
import platform
import re
import subprocess
import tempfile
import time
from typing import NamedTuple

from slices import Figure, ratio

BEGIN, END = "<!-- `make bench` writes from here -->", "<!-- to here -->"
FLEET_BEGIN = "<!-- `make bench-scale` writes from here -->"
GROUPS = {"mount": re.compile(r"^\| (mount|one `raftctl)"), "trees": re.compile(r"^\| `raftctl (?!sync)"),
          "sync": re.compile(r"^\| `raftctl sync"),
          "distance": re.compile(r"^\| [\d.]+ ms apart"), "gluster": re.compile(r"^\| beside GlusterFS"),
          "everyday": re.compile(r"^\| everyday"), "neighbours": re.compile(r"^\| [\d,]+ files: "),
          "etcd": re.compile(r"^\| (put(?!.*percentile)|linearizable|list)")}  # finds their lines in a table


class Target(NamedTuple):
    """The limit for the factor of a row. Set one of the two."""
    least: float = 0
    most: float = math.inf

    def __str__(self):
        return f"at least {self.least:g}" if self.least else f"at most {self.most:g}"


class Row(NamedTuple):
    name: str
    unit: str
    ours: float
    other: str = ""  # what `ours` is compared with
    theirs: float | None = None  # None: not measured
    headline: bool = False  # the README shows this row, too
    target: Target | None = None  # the pages do not show it
    compares_speed: bool = True  # False: the figures are sizes or costs, or are for different amounts of work

    def amount(self, value):
        return f"{value:,.{1 if self.unit == 'ms' and value < 100 else 0}f} {self.unit}"

    def factor(self):
        """Our figure divided by theirs."""
        return ratio(self.ours, self.theirs)

    def speed_ratio(self):
        """Above 1 if raftfs is faster, whether the unit is a rate or a time."""
        return self.factor() if self.unit.endswith("/s") else 1 / self.factor()

    def markdown(self, above=()):
        """Leaves out the figures that the rows `above` show."""
        def is_new(value):
            return not (isinstance(value, Figure) and any(value is row.ours or value is row.theirs for row in above))
        ours = self.amount(self.ours) if is_new(self.ours) else ""
        if not self.theirs:
            return line(self.name, ours, self.other and f"{self.other}: not measured", "")
        other = f"{self.other}: {self.amount(self.theirs)}" if is_new(self.theirs) else self.other
        if not self.compares_speed:
            return line(self.name, ours, f"{other} (factor {rounded(self.factor())})", "")
        return line(self.name, ours, other, rounded(self.speed_ratio()))

    def verdict(self):
        if not self.theirs:
            return f"not measured  {self.name}: the target is {self.target} × {self.other}"
        word = "reached" if self.target.least <= self.factor() <= self.target.most else "MISSED"
        return f"{word:12}  {self.name}: {rounded(self.factor())} × {self.other}; the target is {self.target}"


def rounded(quotient):
    return f"{quotient:.{3 if quotient < 0.1 else 2}f}"


def verdicts(rows):
    """A line for each row that has a target."""
    return "".join(f"{row.verdict()}\n" for row in rows if row.target)


def line(*cells):
    return "| " + " | ".join(cells) + " |"


def table(lines):
    return "\n".join([line("", "raftfs", "compared with", "ratio"), "|---|---|---|---|", *lines])


def worsening(old, new):
    """By which part a row is worse on the new build. It is negative if that build is better."""
    growth = ratio(new.ours, old.ours) - 1
    return -growth if new.unit.endswith("/s") else growth


def change(old, new):
    """A line that compares one row on two builds."""
    worse = worsening(old, new)
    return line(new.name, old.amount(old.ours), new.amount(new.ours), f"{abs(worse):.1%} {'worse' if worse > 0 else 'better'}")


def file_system():
    """The type of the file system that has the data of the nodes."""
    return subprocess.check_output(["df", "--output=fstype", tempfile.gettempdir()], text=True).split()[-1]


def this_machine():
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2 ** 30
    return f"{os.cpu_count()} cores, {gib:.0f} GiB of memory, {file_system()}, {platform.freedesktop_os_release()['PRETTY_NAME']}"


def replace_marked(page, text, begin=BEGIN):
    """Replace what the page has between `begin` and END."""
    new, count = re.subn(f"{re.escape(begin)}.*?{re.escape(END)}", lambda _: f"{begin}\n\n{text}\n\n{END}", page.read_text(), flags=re.S)
    if count != 1:
        raise ValueError(f"{page} must have the lines {begin} and {END} once")
    page.write_text(new)


def with_other_rows(page, lines, group):
    """The rows of the page's table, with `lines` in place of those of the group."""
    old = [text for text in page.read_text().split(BEGIN)[1].split(END)[0].splitlines() if text.startswith("|")][2:]
    first = next((i for i, text in enumerate(old) if GROUPS[group].search(text)), len(old))
    return old[:first] + lines + [text for text in old[first:] if not GROUPS[group].search(text)]


def write_fleet(tree, text):
    """Write the table of fleets into docs/reference/performance.md."""
    replace_marked(tree / "docs/reference/performance.md", text, FLEET_BEGIN)


def write_pages(tree, rows, group=None, skipped=()):
    """Write all rows into docs/reference/performance.md, and the headlines into README.md. With a `group`, the other rows stay.

    The rows of the `skipped` groups stay, too."""
    def merged(page, lines):
        kept = [text for text in page.read_text().splitlines() if any(GROUPS[name].search(text) for name in skipped)]
        return with_other_rows(page, lines, group) if group else lines + kept
    machine, page, readme = this_machine(), tree / "docs/reference/performance.md", tree / "README.md"
    lines = merged(page, [row.markdown(rows[:i]) for i, row in enumerate(rows)])
    headlines = merged(readme, [row.markdown() for row in rows if row.headline])
    replace_marked(page, f"Measured on {time.strftime('%F')} with {machine}.\n\n{table(lines)}")
    replace_marked(readme, f"{table(headlines)}\n\nThe machine: {machine}.")
