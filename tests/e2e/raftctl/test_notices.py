"""Commands for rights, certificates and hosts print a notice and ask before they open or delete more than they name."""

import json
import os
import re

from harness import Proc, check, equal, limit, program, run, text_of, wait_for
from managed import ManagedCluster
from terminals import on_terminal


def said_by(host, line, *parts, code=0):
    """Run raftctl as a script does, and return its standard error. That must contain all `parts`."""
    done = run([program("raftctl"), "--data-dir", host.data, *line.split()], host.directory)
    errors = done.stderr.decode()
    check(done.returncode == code and all(part in errors for part in parts),
          f"{line}: wanted exit code {code} and {parts}, got {done.returncode}: {text_of(done)}")
    return errors


def check_question(host, line, notice):
    """Neither the answer no nor a script without --yes may change anything."""
    def state():
        return [json.loads(host.ctl(kind, "list", "--json")) for kind in ("access", "group", "cert", "token")]

    before = state()
    code, said = on_terminal(host, [program("raftctl"), "--data-dir", host.data, *line.split()], b"n")
    check(code == 1 and notice in said and "[y/N]" in said and said.count("nothing was changed") == 1, f"{line}: exit code {code}: {said}")
    check("add --yes" in host.ctl(*line.split(), code=1), f"{line} in a script does not name --yes")
    equal(state(), before, f"the rules, groups, certificates and tokens after {line} was declined")


@limit(60)
def test_a_change_of_rights_says_what_else_it_opens_or_deletes(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        cluster.host("web1").join(a.invite("--role", "client"), "--mount-only").stop()
        a.ctl("group", "add", "web", "web1")
        for key in ("app/conf/port", "app/secret/key", "db/password"):
            a.ctl("set", key, "x")
        equal(said_by(a, "access reset /").count("more access"), 0, "notices of a reset that opens nothing")
        a.ctl(*"access revoke everyone /".split())
        check_question(a, "access reset /", "everyone may read and write /")

        a.ctl(*"access grant web read app/conf".split())
        check_question(a, "access grant web write app", "deletes rules for web in subdirectories: read in /app/conf")
        code, said = on_terminal(a, [program("raftctl"), "--data-dir", a.data, *"access grant web write app --yes".split()], b"n")
        check(code == 0 and "deletes rules" in said and "[y/N]" not in said, f"grant with --yes: exit code {code}: {said}")
        a.ctl(*"access grant web read app/conf".split())
        check("deletes" not in said_by(a, "access grant web write app"), "a grant that keeps the rules below says otherwise")
        check_question(a, "access reset app/conf", "web may read and write /app/conf")

        # Everyone's rule hides the gain in app/conf itself, but not further down.
        a.ctl(*"access grant everyone write app".split())
        equal(said_by(a, "access revoke everyone app/conf/sub").count("there is no directory"), 1, "notices of a script")
        check_question(a, "access reset app/conf", "web may read and write /app/conf/sub")
        check_question(a, "group remove web", "deletes its rules: write in /app, read in /app/conf")
        a.ctl(*"access grant web1 read db".split())
        check_question(a, "cert revoke web1", "deletes its rules: read in /db")
        said_by(a, "access revoke --recursive web1 /", "cert:web1 still has write access through the rule for web in /app\n", code=1)
        equal(said_by(a, "cert revoke web1"), "", "notices for a certificate without rules")
        code, said = on_terminal(a, [program("raftctl"), "--data-dir", a.data, "access", "reset", "/"], b"y")
        equal(code, 0, f"exit code of a confirmed reset, which printed {said}")
        a.ctl(*"access check everyone db write".split())


@limit(60)
def test_a_removal_says_when_it_finds_nothing_and_refuses_links(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a = cluster.host("a").init()
        a.ctl("set", "app/conf/port", "1")
        (a / "link").symlink_to("app")
        a.ctl(*"access grant web read app/conf".split())
        for path in ("link", "link/", "link/conf", "link/conf/absent"):
            for command in ("revoke web", "reset", "grant web read", "list", "check web"):
                said_by(a, f"access {command} {path}", "/link is a symbolic link to app", code=1)
        for command in ("revoke web", "reset"):
            said_by(a, f"access {command} aap", "nothing changed: there is no directory /aap")
            said_by(a, f"access {command} app", "nothing changed")
        equal(sorted(os.listdir(a.mount)), ["app", "link"], "the names in the top directory")
        said_by(a, "group remove wbe", "there is no group wbe", code=1)
        said_by(a, "cert revoke wbe", "there is no host or service named wbe", code=1)
        said_by(a, "token revoke 00000000", "there is no token", code=1)
        a.invite("--group", "new")
        said_by(a, "group remove new", "nothing changed: the group had no members and no rules")


@limit(60)
def test_join_follows_its_token_and_unlimited_roles_get_a_warning(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, web = cluster.host("a").init(), cluster.host("web")
        said_by(a, "token create --group web", "has no access yet", "raftctl access grant web write DIRECTORY")
        for words in "grant web read www", "revoke everyone /":
            a.ctl("access", *words.split())
        equal(said_by(a, "token create --group web"), "", "warnings for a token of a group")
        for line in ("token create --group web --role node", "token create --group web --role admin", "group add web a",
                     f"cert create alice --group web --role admin --out {env.dir}/alice", "access grant cert:a read app",
                     "access grant web read app", "access revoke web app"):
            check(re.search("access rules do not (limit|apply)", said_by(a, line)), f"{line} does not warn")
        for ttl in ("90", "15m", "2w"):
            a.ctl("token", "create", "--ttl", ttl)
        for ttl in ("0", "0s", "54w", "1x"):
            said_by(a, f"token create --ttl {ttl}", ttl, code=2)
        a.ctl("cert", "init", "--name", "other", env.dir / "ca")
        a.ctl("cert", "client", "--days", "2w", env.dir / "ca", "x")
        check("in 13 days" in (shown := a.ctl("cert", "show", env.dir / "ca/client-x.pem")) or "in 14 days" in shown, shown)
        said_by(a, f"cert client --days 6m {env.dir}/ca y", "whole days", code=2)

        address, token = a.invite("--group", "web")
        said = web.fail("join", address, token, code=4)
        check("--listen needs a token for a node" in said, f"join with --listen: {said}")
        argv = [arg for arg in web.argv("join", address, "-", "--mount-only", "--api-port", "0") if arg != "--mount-only"]
        (env.dir / "token").write_text(token)
        for done in ("ready: ", "is mounted at"):  # the second time, the host is set up already
            web.said_before = len(web.proc.said()) if web.proc else 0
            web.proc = Proc("join", ["sh", "-c", 'exec "$@" <"$0"', env.dir / "token", *argv], web.log)
            web.wait_said(done)
            check(json.loads(web.ctl("whoami", "--json"))["role"] == "client" and not (web.tls / "ca.key").exists(), "web is no client")
            web.stop()
        equal(a.members(), {1: "voter"}, "the members")
        said_by(a, f"token revoke {token}", "host web has already joined with this token", "raftctl cert revoke web")


@limit(90)
def test_the_removal_of_a_node_names_its_host_and_the_tokens(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        a, b, c = cluster.grow("a", "b", "c")
        check_question(a, "member remove c", "also locks out host c and its mounts, and invalidates 1 unused token")
        check_question(b, "leave", "unused join tokens become invalid")
        c.kill()
        wait_for(lambda: "survives no more" in a.ctl("status", code=None), 15, "the leader to notice that c is down")
        new = cluster.host("new")
        code, said = on_terminal(new, new.argv("join", *a.invite(), "--replace", "c"), b"n")
        check(code == 1 and "also locks out host c" in said and "[y/N]" in said, f"join --replace: exit code {code}: {said}")
        equal(len(a.members()), 3, "the number of members")
        said_by(a, "member remove c --yes", "also locks out host c")
        equal(len(a.members()), 2, "the number of members")
