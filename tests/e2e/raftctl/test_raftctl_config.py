"""raftctl config import: converts the cluster files of other Raft systems."""

import json

from harness import check, equal, program, run, text_of

NODE = {"id": 1, "host": "h", "port": 1}

# (the content of a file, a part of the error message)
WRONG = [
    ("1 h 1\n2 h\n", "line 2"),
    ("1 h 1\n1 h 2\n", "line 2: the id 1"),
    ("1 h 1\n2 H 1\n", "already used by node 1"),
    ("1\u00a0h 1\n", "line 1: the line contains a no-break space"),
    ("x h 1\n", "line 1: the id"),
    ("0 h 1\n2147483647 h 2\n", "line 2: the id"),
    ("1 h 70000\n", "line 1: the port"),
    ("1 0.0.0.0 1\n", "0.0.0.0"),
    ("1 \033[31m 1\n", r"\x1b[31m"),
    (f"1 {'h' * 256} 1\n", "line 1"),
    ("1 h 1 x\n", "unexpected text after"),
    ("\n".join(f"{i} h {i}" for i in range(1, 17)), "line 16"),
    ("", "none found"),
    ("1 h 1\n\0", "NUL"),
    ("1 h 1" + "\n" * (1 << 20), "larger than 1048576 bytes"),
    ('{\n"nodes": [}', "line 2"),
    ([], "must be an object"),
    ({}, 'must have "nodes"'),
    ({"nodes": []}, "none found"),
    ({"nodes": [5]}, "nodes[0]"),
    ({"nodes": [NODE, {**NODE, "id": 2}]}, "nodes[1]"),
    ({"nodes": [{**NODE, "prot": 1}]}, 'unknown key "prot"'),
    ({"nodes": [{**NODE, "address": "h:1"}]}, "nodes[0]"),
    ({"nodes": [{"id": 1, "address": "h"}]}, "nodes[0]"),
    ({"nodes": [NODE], "heartbeat_interval_ms": 500}, "heartbeat_interval_ms"),
    ({"nodes": [NODE], "election_timeout_ms": 1}, "heartbeat_interval_ms"),
    ({"nodes": [NODE], "election_timeout_ms": 30001}, "election_timeout_ms"),
    ({"nodes": [NODE], "election_timeout_ms": [5]}, "election_timeout_ms"),
    ({"nodes": [NODE], "election_timeout_ms": [9, 5]}, "min (9)"),
    ({"nodes": [NODE], "election_timeout": 5}, 'unknown key "election_timeout"'),
    ({"nodes": [NODE], "name": "a b"}, "name"),
    ({"nodes": [NODE], "data_directory": 'a"\n[tls]'}, "data_directory"),
    ({"nodes": [NODE], "data_directory": "a\x01"}, "data_directory"),
]


def config(env, *args, code=0):
    done = run([program("raftctl"), "config", *args], env.dir, cwd=env.dir)
    equal(done.returncode, code, f"exit code of raftctl config {args}: {text_of(done)}")
    return text_of(done)


def foreign_file(env, content, name="their.conf"):
    (env.dir / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return env.dir / name


def imported(env, content, name="their.conf"):
    """Import a file. Returns what `config check --json` says about the result, and the result."""
    toml = config(env, "import", foreign_file(env, content, name))
    (env.dir / "ours.toml").write_text(toml)
    done = run([program("raftctl"), "config", "check", "ours.toml", "--json"], env.dir, cwd=env.dir)
    equal(done.returncode, 0, f"exit code of raftctl config check: {text_of(done)}")
    return json.loads(done.stdout), toml


def nodes_of(facts):
    return [(n["id"], n["address"]) for n in facts["nodes"]]


def test_lines_of_id_host_and_port_are_imported(env):
    facts, toml = imported(env, "0 127.0.0.1 50000\n1,127.0.0.1;50001 # the second\n\n# more\n2\tdb3.example.com\t50002")
    equal(nodes_of(facts), [(1, "127.0.0.1:50000"), (2, "127.0.0.1:50001"), (3, "db3.example.com:50002")], "nodes")
    equal((facts["cluster"], facts["data_directory"]), ("imported", str(env.dir / "data")), "name and data directory")
    check("one higher" in toml, f"no comment says that the ids were raised: {toml}")
    check("{ min = 150, max = 300 }\nheartbeat_interval_ms = 50\n" in toml, f"the default timeouts: {toml}")
    facts, _ = imported(env, "\ufeff7 10.0.0.1:1\r\n9 [::1]:2\r\n", name="a name\nof two lines")
    equal(nodes_of(facts), [(7, "10.0.0.1:1"), (9, "[::1]:2")], "nodes with HOST:PORT")


def test_json_is_imported_with_each_form_of_the_timeouts(env):
    facts, toml = imported(env, {"nodes": [{"id": 1, "host": "127.0.0.1", "port": 7001}, {"id": "2", "address": "127.0.0.1:7002"}],
                                 "election_timeout_ms": {"min": 200, "max": 500}, "heartbeat_interval_ms": 40,
                                 "data_directory": "/srv/raft", "name": "theirs"})
    equal((facts["cluster"], facts["data_directory"]), ("theirs", "/srv/raft"), "name and data directory")
    equal(nodes_of(facts), [(1, "127.0.0.1:7001"), (2, "127.0.0.1:7002")], "nodes")
    check("{ min = 200, max = 500 }\nheartbeat_interval_ms = 40\n" in toml, f"timeouts: {toml}")
    for election, low, high, heartbeat in ((300, 300, 600, 50), ([100.5, 400], 100, 400, 50), (30, 30, 60, 10)):
        _, toml = imported(env, {"nodes": [NODE], "election_timeout_ms": election})
        check(f"{{ min = {low}, max = {high} }}\nheartbeat_interval_ms = {heartbeat}\n" in toml, f"timeout {election}: {toml}")


def test_an_error_of_an_imported_file_names_its_place(env):
    for content, part in WRONG:
        said = config(env, "import", foreign_file(env, content), code=2)
        check(part in said and "their.conf" in said, f"{str(content)[:200]!r}: {said}")
    check("No such file" in config(env, "import", "none", code=2), "the error for a missing file")
    check("Is a directory" in config(env, "import", ".", code=2), "the error for a directory")


def test_import_creates_the_file_of_out_and_never_replaces_one(env):
    their, ours = foreign_file(env, "1 127.0.0.1 7001\n"), env.dir / "ours.toml"
    equal(json.loads(config(env, "import", their, "--out", ours, "--json")), {"file": str(ours), "nodes": 1}, "the JSON")
    equal(ours.read_text(), config(env, "import", their), "the file")
    ours.write_text("in use")
    check("there already" in config(env, "import", their, "--out", ours, code=1), "the error for an existing file")
    equal(ours.read_text(), "in use", "the existing file")
    config(env, "import", their, "--out", "no/where", code=1)
    limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 0; exec "$@"', "sh", program("raftctl")]
    done = run([*limited, "config", "import", their, "--out", env.dir / "cut.toml"], env.dir)
    equal((done.returncode, (env.dir / "cut.toml").exists()), (1, False), f"exit code and file after a failed write: {text_of(done)}")
