"""A real terminal, from which tests read the screen."""

import re
import shutil
import subprocess
import tempfile

from harness import Failure, sanitizer_env, text_of, wait_for


class Tmux:
    """A terminal of a given size that runs one program. Each has its own tmux server."""

    def __init__(self, directory, columns, lines, argv, locale="C.UTF-8", term=""):
        self.place = tempfile.mkdtemp(prefix="tmux-")  # the path of a socket must be short
        self.socket = self.place + "/s"
        self.lines = lines
        self.env = sanitizer_env(directory, {"LC_ALL": locale, "TERM": "screen-256color"})
        self.env.pop("TMUX", None)
        # When the program has ended, the shell prints its exit code and stays.
        self.run("-f", "/dev/null", "new-session", "-d", "-x", str(columns), "-y", str(lines), "--", "sh", "-c",
                 'trap : INT; TERM=${1:-$TERM}; shift; "$@"; echo "ended with $?"; exec sleep 60', "sh", term, *map(str, argv))

    def run(self, *args):
        done = subprocess.run(["tmux", "-u", "-S", self.socket, *args], env=self.env, capture_output=True, timeout=20)
        if done.returncode != 0:
            raise Failure(f"tmux {args[0]}: {text_of(done)}")
        return done.stdout.decode(errors="replace")

    def screen(self):
        return self.run("capture-pane", "-p").rstrip("\n").split("\n")

    def resize(self, columns, lines):
        self.run("resize-window", "-x", str(columns), "-y", str(lines))
        self.lines = lines

    def expect(self, pattern, seconds=10, foot=None):
        """Wait until a line of the screen matches; return all lines.

        Programs draw from the top. To get a whole screen, give the text that the terminal's last line must have as `foot`.
        """
        last = []

        def seen():
            last[:] = self.screen()
            is_whole = foot is None or (len(last) == self.lines and foot in last[-1])
            return is_whole and any(re.search(pattern, line) for line in last) and list(last)
        try:
            return wait_for(seen, seconds, f"a line with {pattern!r}" + (f" above {foot!r}" if foot else ""), every=0.05)
        except Failure as e:
            raise Failure("\n".join([str(e), *last]))

    def keys(self, *keys):
        self.run("send-keys", *keys)

    def ended(self, code):
        self.expect(f"ended with {code}$")

    def close(self):
        subprocess.run(["tmux", "-S", self.socket, "kill-server"], env=self.env, capture_output=True)
        shutil.rmtree(self.place, ignore_errors=True)
