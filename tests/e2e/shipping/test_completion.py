"""Completion in zsh and fish. The tests press Tab on a terminal, with the files that `make install` has installed."""

import shutil
from contextlib import contextmanager
from pathlib import Path

from completion import complete
from harness import TREE, Skipped, check, equal, limit, program, run, text_of, wait_for
from terminals import Terminal

PROGRAMS = ("raftctl", "raftd", "raftfs")

# Completion runs the real program. When the completed line is run, this one only records its arguments.
RECORDER = """#!/bin/sh
case $1 in __complete | --help) exec {real} "$@" ;; esac
printf '%s\\0' "$@" >{record}.new && mv {record}.new {record}
"""

ODD_NAMES = ["$(touch ran)", "`touch ran`", "(touch ran)", "*", "?", "~", "{a,b}", "two words", "it's", 'say "hi"', "a;b", "$HOME",
             "back\\slash", "!!", "#x", "a:b", "a=b", "%s", "[x]", "<a>|&", "blank ", "größe", "-n"]


class Shell:
    def __init__(self, env, name, toml):
        if shutil.which(name) is None:
            raise Skipped(f"no {name} here")
        self.name, self.home, self.record = name, env.dir / "home", env.dir / "arguments"
        share = self.install(env)
        self.env = {"PATH": f"{self.home}/bin:/usr/bin:/bin", "RAFTFS_CLUSTER": str(toml), "HOME": str(self.home),
                    "XDG_DATA_DIRS": str(share), "XDG_CONFIG_HOME": f"{self.home}/.config", "XDG_DATA_HOME": f"{self.home}/.data",
                    "ZDOTDIR": str(self.home)}
        (self.home / ".zshrc").write_text(f"fpath=({share}/zsh/site-functions $fpath); autoload -U compinit; compinit -u -D\n"
                                          "bindkey -e; setopt no_list_ambiguous no_auto_menu; PS1='ready> '; cd\n")
        (self.home / ".data/fish/generated_completions").mkdir(parents=True)  # otherwise fish starts to read all manuals
        (self.home / ".config/fish").mkdir(parents=True)
        (self.home / ".config/fish/config.fish").write_text("function fish_prompt; echo -n 'ready> '; end\n"
                                                            "set fish_autosuggestion_enabled 0; cd\n")
        self.terminal = Terminal(env.dir, "-i", env=self.env, command=name)

    def install(self, env):
        done = run(["env", "-u", "MAKEFLAGS", "make", "-sC", TREE, "install-files", f"DESTDIR={env.dir}/root", "PREFIX=/usr",
                    f"PROGRAMS={program('raftd')}", f"--old-file={program('raftd')}"], env.dir, 60)
        equal(done.returncode, 0, f"exit code of make install-files: {text_of(done)}")
        (self.home / "bin").mkdir(parents=True)
        for name in PROGRAMS:
            (self.home / "bin" / name).write_text(RECORDER.format(real=program(name), record=self.record))
            (self.home / "bin" / name).chmod(0o755)
        return env.dir / "root/usr/share"

    def run_line(self, keys):
        """Type `keys` and Enter. Returns the arguments that the program gets."""
        def has_run():
            self.terminal.pump()
            return self.record.exists()
        self.terminal.expect("ready> ", 30)
        self.terminal.type(keys + "\r")
        wait_for(has_run, 20, f"{self.name} to run {keys!r}")
        arguments = self.record.read_text().split("\0")[:-1]
        self.record.unlink()
        # A prompt before this mark may only have been redrawn.
        self.terminal.type("printf 'do%s\\n' ne\r")
        self.terminal.expect("done")
        return arguments

    def check_lines(self, lines):
        got = {keys: self.run_line(keys) for keys in lines}
        equal({keys: got[keys] for keys in lines if got[keys] != lines[keys]}, {}, f"wrong arguments in {self.name}")


@contextmanager
def shell_with_cluster(env, name):
    with env.cluster(n=1) as cluster:
        shell = Shell(env, name, cluster.toml)
        try:
            yield shell, cluster
        finally:
            shell.terminal.popen.kill()
            shell.terminal.end()


def completes_commands_options_keys_and_files(env, name):
    with shell_with_cluster(env, name) as (shell, cluster):
        cluster.ctl("set", "app/db/url", "x")
        (shell.home / "local file").touch()
        (shell.home / "location").mkdir()
        (shell.home / "empty.toml").touch()
        shell.check_lines({
            "raftctl doc\tx": ["doctor", "x"],
            "raftctl member prom\t": ["member", "promote"],
            "raftctl delete --recu\t": ["delete", "--recursive"],
            "raftctl get ap\t\t\tx": ["get", "app/db/url", "x"],
            "raftctl get \t": ["get", "app/"],
            "raftctl --timeout 5 get app/d\t": ["--timeout", "5", "get", "app/db/"],
            "raftctl cert create x --role=adm\t": ["cert", "create", "x", "--role=admin"],
            "raftctl set '' --file local\t": ["set", "", "--file", "local file"],
            "raftctl set k --file=local\t": ["set", "k", "--file=local file"],
            "raftctl config check ~/emp\t": ["config", "check", f"{shell.home}/empty.toml"],
            "raftctl set k local\t": ["set", "k", "local"],
            "~/bin/raftctl doc\t": ["doctor"],
            "raftd --reb\t": ["--rebuild"],
            "raftd --log-level w\t": ["--log-level", "warn"],
            "raftd --log-level=w\t": ["--log-level=warn"],
            "raftd --cert local\t": ["--cert", "local file"],
            "raftd --data-dir=local\t": ["--data-dir=local file"],
            "raftd --id \t": ["--id"],
            "raftfs --take\t": ["--take-over"],
            "raftfs --cluster emp\t": ["--cluster", "empty.toml"],
            "raftfs locat\tx": ["location/x"],
            "raftfs m -o ro,subd\tx": ["m", "-o", "ro,subdir=x"],
            "raftfs m -o read=av\t": ["m", "-o", "read=available"],
        })


def inserts_keys_as_text(env, name):
    with shell_with_cluster(env, name) as (shell, cluster):
        lines = {}
        for number, odd in enumerate(ODD_NAMES):
            cluster.ctl("set", "--", f"d{number}/{odd}/{odd}", "x")
            lines[f"raftctl get d{number}/\t\t"] = ["get", f"d{number}/{odd}/{odd}"]
        for key in "two words", "it's $HOME `touch ran` (touch ran)", "~root", "hidden/\x1b[2J", "hidden/new\nline":
            cluster.ctl("set", key, "x")
        for typed in "tw", "two\\ w", "'two w", '"two w':
            lines[f"raftctl get {typed}\t"] = ["get", "two words"]
        for typed in "it", "'it", '"it', "it\\'s":
            lines[f"raftctl get {typed}\t"] = ["get", "it's $HOME `touch ran` (touch ran)"]
        for number in map(ODD_NAMES.index, ("!!", "$(touch ran)", "it's", 'say "hi"', "back\\slash")):
            for quote in "'\"":
                cluster.ctl("set", f"q{number}/{ODD_NAMES[number]}", "x")
                lines[f"raftctl get {quote}q{number}/\t"] = ["get", f"q{number}/{ODD_NAMES[number]}"]
        lines["raftctl get \\~r\t"] = ["get", "~root"]
        lines["raftctl get hidden/\t"] = ["get", "hidden/"]
        shell.check_lines(lines)
        for key in {arguments[1].split("/")[0] for arguments in lines.values()}:
            cluster.ctl("delete", "--recursive", "--yes", key)
        for key in "~root", "%self", "=ls", "#x", "!!":  # these are special at the start of a word
            cluster.ctl("set", key, "x")
            is_left_out = name == "fish" and key[0] in "~%"
            shell.check_lines({"raftctl get \t": ["get"] if is_left_out else ["get", key]})
            cluster.ctl("delete", key)
        check(not (shell.home / "ran").exists(), "the name of a key was executed")


@limit(180)
def test_zsh_completes_commands_options_keys_and_files(env):
    completes_commands_options_keys_and_files(env, "zsh")


@limit(180)
def test_fish_completes_commands_options_keys_and_files(env):
    completes_commands_options_keys_and_files(env, "fish")


@limit(180)
def test_zsh_inserts_keys_as_text(env):
    inserts_keys_as_text(env, "zsh")


@limit(180)
def test_fish_inserts_keys_as_text(env):
    inserts_keys_as_text(env, "fish")


def test_fish_offers_the_same_words_as_bash(env):
    if shutil.which("fish") is None:
        raise Skipped("no fish here")
    for line in "raftctl ", "raftctl deploy -", "raftd -", "raftfs -", "raftfs m -o ":
        done = run(["fish", "--no-config", "-c", "source $argv[1]; complete -C $argv[2]", TREE / "contrib/completion/raftfs.fish", line],
                   env.dir, env={"PATH": f"{Path(program('raftd')).parent}:/usr/bin:/bin", "HOME": str(env.dir)}, cwd=env.dir)
        equal(set(text_of(done).splitlines()), complete(env.dir, line), f"the words for {line!r}")
