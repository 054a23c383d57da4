"""Run clang-tidy, or repeat its answer if nothing that it has read for this file has changed.

The cache has two entries for a file. The first is named after clang-tidy, its settings, and the file's path and contents. It lists
the headers that clang-tidy has read. The second is also named after the contents of these headers, and has the answer.
"""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import time
from functools import cache
from pathlib import Path

HEADER_LINE = re.compile(r"^\.+ (.+)\n", re.M)  # what the compiler's option -H prints for each header


@cache
def hash_of_file(path: str) -> str:
    try:
        return hashlib.sha256(Path(path).read_bytes()).hexdigest()
    except OSError as error:
        return str(error.errno)


def hash_of_words(*words: str) -> str:
    return hashlib.sha256(os.fsencode("\0".join(words))).hexdigest()


class TidyCache:
    """The current directory must be the top of the repository. Threads may share an instance."""

    def __init__(self, folder: Path, program: str) -> None:
        self.folder = folder
        self.began_ns = time.time_ns()
        self.tools = [hash_of_file(path) for path in (shutil.which(program) or "", ".clang-tidy", __file__)]

    def run(self, command: list[str], source: str) -> "subprocess.CompletedProcess[str]":
        """`command` must end with the compiler's flags. The output has paths relative to the repository."""
        key = hash_of_words(*self.tools, *command, hash_of_file(source))
        listed = self.read(key)
        answer = None if listed is None else self.read(self.key_of_answer(key, listed.splitlines()))
        if answer is not None:
            return subprocess.CompletedProcess(command, 0, answer, "")

        done = subprocess.run([*command, "-H"], stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
        top = os.getcwd() + "/"
        headers = sorted({path.removeprefix(top) for path in HEADER_LINE.findall(done.stderr)})
        done.stdout, done.stderr = done.stdout.replace(top, ""), HEADER_LINE.sub("", done.stderr)
        if done.returncode == 0 and all(self.is_unchanged(path) for path in (source, ".clang-tidy", *headers)):
            self.write(self.key_of_answer(key, headers), done.stdout)
            self.write(key, "\n".join(headers))
        return done

    @staticmethod
    def key_of_answer(key: str, headers: list[str]) -> str:
        return hash_of_words(key, *headers, *map(hash_of_file, headers))

    def is_unchanged(self, path: str) -> bool:
        """If a file is saved while the linters run, its hash may belong to other contents than clang-tidy has read."""
        return os.path.exists(path) and os.stat(path).st_ctime_ns < self.began_ns

    def read(self, key: str) -> str | None:
        try:
            os.utime(self.folder / key)  # cache.sh deletes entries by their age
            return (self.folder / key).read_text()
        except FileNotFoundError:
            return None

    def write(self, key: str, text: str) -> None:
        with tempfile.NamedTemporaryFile("w", dir=self.folder, delete=False) as file:
            file.write(text)
        os.replace(file.name, self.folder / key)
