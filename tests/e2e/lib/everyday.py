"""A tree of 250 small files, and a counter for the round trips of shell commands in a mount."""

import random
import sys

from caches import Counter, wait_cached
from harness import check, equal, run, text_of

ATTEMPTS = 4


class Everyday:
    """Commands get $LOCAL with `tree`, the repository `repo` of the same files, and the file `large` of 20 MB."""

    def __init__(self, env, cluster):
        self.env, self.cluster, self.local, self.directories = env, cluster, env.dir / "local", 0
        rng = random.Random(1)
        for n in range(250):
            (self.local / f"tree/d{n % 10}").mkdir(parents=True, exist_ok=True)
            lines = (f"value{k} = '{rng.getrandbits(96):024x}'\n" for k in range(int(5 * 40 ** rng.random())))
            (self.local / f"tree/d{n % 10}/f{n}.py").write_text("".join(lines))
        (self.local / "large").write_bytes(rng.randbytes(20_000_000))
        self.shell("git config --global user.name a; git config --global user.email a@example.org;"
                   "cp -a tree repo; cd repo; git init -qb main; git add .; git commit -qm first; git gc -q", self.local)
        self.mount = cluster.mount()

    def shell(self, command, directory):
        variables = {"LOCAL": str(self.local), "HOME": str(self.local), "PYTHON": sys.executable, "GIT_CONFIG_NOSYSTEM": "1",
                     "LC_ALL": "C"}
        done = run(["bash", "-ec", f"cd {directory}; {command}"], self.env.dir, env=variables)
        equal(done.returncode, 0, f"exit code of {command}: {text_of(done)}")

    def prepare(self, command):
        """Run the command in a new directory, and return the directory's name."""
        self.directories += 1
        (self.mount / str(self.directories)).mkdir()
        self.shell(command, self.mount / str(self.directories))
        return str(self.directories)

    def count(self, command, mount, directory):
        wait_cached(mount, mount.path.stat)
        return Counter(mount).during(lambda: self.shell(command, mount / directory))

    def check_attempts(self, command, budget, attempt):
        """A busy machine can make a cache lease end, which only raises a count. So the lowest one counts."""
        seen = []
        while len(seen) < ATTEMPTS and not any(sum(sent.values()) <= budget for sent in seen):
            seen.append(attempt())
        self.env.note(f"{command}: {seen[-1]}")
        check(sum(seen[-1].values()) <= budget, f"`{command}` needs more than {budget} round trips: {seen}")

    def check(self, command, budget, prepare=":"):
        self.check_attempts(command, budget, lambda: self.count(command, self.mount, self.prepare(prepare)))

    def check_cold(self, command, budget, directory):
        """Run the command in a new mount."""
        def attempt():
            mount = self.cluster.mount("cold")
            self.wait_grantable(mount)
            sent = self.count(command, mount, directory)
            mount.stop()
            return sent

        self.check_attempts(command, budget, attempt)

    def wait_grantable(self, mount):
        """The leader grants no object that another mount has changed within a second."""
        (self.mount / "last").write_text("x")
        wait_cached(mount, (mount / "last").stat)
