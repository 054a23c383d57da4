"""Find the files that were added after a commit. A file that has only moved is not new."""

import os
import shutil
import subprocess
import tempfile
from collections import Counter
from pathlib import Path
from typing import Iterator, NamedTuple

# -B: also see a move whose old path got another file in the same commit. -l0: no limit on the number of moves.
CHANGES = ["--name-status", "-z", "-B90%/90%", "-M50%", "-l0"]


class NoHistory(Exception):
    """Git cannot show what has happened since the commit."""


class Change(NamedTuple):
    before: str  # empty if the file was added
    after: str  # empty if the file was deleted


def git(*arguments: str, index: Path | None = None) -> str:
    environment = {**os.environ, "GIT_INDEX_FILE": str(index)} if index else None
    done = subprocess.run(["git", *arguments], env=environment, capture_output=True)
    if done.returncode != 0:
        raise NoHistory(f"git {arguments[0]}: {os.fsdecode(done.stderr).strip() or 'the commit is no ancestor of HEAD'}")
    return os.fsdecode(done.stdout)


def split_paths(output: str) -> list[str]:
    return output.split("\0")[:-1]


def parse_changes(output: str) -> Iterator[Change]:
    """The files that a diff adds, deletes or moves."""
    words = iter(split_paths(output))
    for status in words:
        path = next(words)
        if status[0] in "RC":  # with -B, git calls a move a copy if the old path is in use again
            yield Change(path, next(words))
        elif status[0] == "A":
            yield Change("", path)
        elif status[0] == "D":
            yield Change(path, "")


def follow(paths: set[str], diff: str) -> set[str]:
    """Where the files of `paths` are after the diff."""
    changes = list(parse_changes(diff))
    moved = {c.after for c in changes if c.after and c.before in paths}
    # Git misses a move that also changes half of the file. It still counts if the name is unambiguous.
    deleted = Counter(Path(c.before).name for c in changes if not c.after and c.before in paths)
    added = Counter(Path(c.after).name for c in changes if not c.before)
    moved |= {c.after for c in changes if not c.before and deleted[Path(c.after).name] == added[Path(c.after).name] == 1}
    return paths - {c.before for c in changes} | moved


def new_files(since: str) -> list[str]:
    """The regular files of the working tree, tracked or not, that commit `since` has under no name.

    The current directory must be the top of the repository. Raises NoHistory.
    """
    if git("rev-parse", "--show-prefix").strip():
        raise NoHistory("this directory is not the top of a git repository")
    git("merge-base", "--is-ancestor", since, "HEAD")
    original = set(split_paths(git("ls-tree", "-r", "-z", "--name-only", since)))

    # Go commit by commit: after many edits, a moved file no longer resembles the original.
    old = {git("rev-parse", f"{since}^{{commit}}").strip(): original}
    for line in git("rev-list", "--reverse", "--topo-order", "--ancestry-path", "--parents", f"{since}..HEAD").splitlines():
        commit, *parents = line.split()
        old[commit] = {path for parent in parents if parent in old
                       for path in follow(old[parent], git("diff-tree", "-r", *CHANGES, parent, commit))}

    # A copy of the index lets git compare untracked files, too.
    with tempfile.TemporaryDirectory() as directory:
        index = Path(directory, "index")
        shutil.copy2(git("rev-parse", "--git-path", "index").strip(), index)
        git("add", "--all", "--intent-to-add", index=index)
        present = set(split_paths(git("ls-files", "-z", index=index)))
        exempt = follow(old[git("rev-parse", "HEAD").strip()], git("diff", *CHANGES, "HEAD", "--", index=index))
        # A file may also be deleted in one commit, and return in a later one, at another path or at the same.
        exempt |= {c.after for c in parse_changes(git("diff", *CHANGES, since, "--", index=index)) if c.before}
        exempt |= original - set(split_paths(git("diff", "--name-only", "-z", "--no-renames", since, "--", index=index)))
    return sorted(path for path in present - exempt if os.path.isfile(path) and not os.path.islink(path))
