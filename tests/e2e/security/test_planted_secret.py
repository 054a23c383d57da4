"""Root plants a secret with default settings. Another user, another host and a service then try every way to get it."""

import base64
import os
import shlex
import shutil
from pathlib import Path

from harness import Mount, check, equal, limit, program, run, text_of, wait_for
from hosts import HostCluster
from managed import ManagedCluster
from users import NOBODY

SECRET = "hunter2-is-the-password"
AS_NOBODY = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
ALL_KEYS = """-d '{"key": "AA==", "range_end": "AA=="}'"""

# $CTL is raftctl with the options of a certificate. $CA, $CERT and $KEY are its files.
WAYS_OF_A_CERTIFICATE = {
    "get": "$CTL get secrets/db/password",
    "the history": "$CTL log -p; $CTL log -p secrets",
    "sync": "$CTL sync secrets/db copy --once; grep -r '' copy",
    "an export": "$CTL export -",
    "a backup": "$CTL backup saved && raftctl extract ./saved secrets/db/password",
    "JSON": f"curl -s --noproxy '*' --cacert $CA --cert $CERT --key $KEY https://$NODE:2379/v3/kv/range {ALL_KEYS}",
    "gRPC": "etcdctl --endpoints $NODE:2379 --cacert $CA --cert $CERT --key $KEY get --from-key ''",
}
# These must never show the secret, even to root.
PUBLIC_WAYS = {
    "top": "$CTL top --once",
    "doctor": "$CTL doctor; $CTL status --json",
    "the page": "curl -sSf --noproxy '*' http://$PAGE/ http://$PAGE/api/status http://$PAGE/metrics",
}
# $OUT has the copies that root has made.
WAYS_OF_A_USER = {
    "the mount": "grep -r '' $MOUNT/secrets; cat $MOUNT/secrets/db/password",
    "the history of the mount": "cat $MOUNT/.raft/history/*/secrets/db/password",
    "a key of JSON": "cat $MOUNT/json",
    "a key of gRPC": "cat $MOUNT/grpc",
    "the copy of sync": "cat $OUT/synced/password",
    "an exported directory": "cat $OUT/exported/password",
    "an exported tar file": "cat $OUT/exported.tar",
    "a backup file": "raftctl extract $OUT/backup secrets/db/password",
    "an extracted directory": "cat $OUT/extracted/password",
    "the data of the node": "grep -rah hunter2 $DATA",
}


def has_secret(output):
    return any(form in output for form in (SECRET.encode(), base64.b64encode(SECRET.encode())))


def certificate_in(directory, name="host"):
    return {"CA": directory / "ca.pem", "CERT": directory / f"{name}.pem", "KEY": directory / f"{name}.key"}


class Shell:
    """Runs lines of sh on one host, each in a new directory that all users may write."""

    def __init__(self, env, inside, **variables):
        self.env, self.inside, self.variables = env, inside, variables

    def changed(self, inside=None, **variables):
        return Shell(self.env, inside or self.inside, **self.variables | variables)

    def run(self, line):
        directory = self.env.dir / f"try-{len(os.listdir(self.env.dir))}"
        directory.mkdir()
        directory.chmod(0o777)
        variables = {name: str(value) for name, value in self.variables.items()}
        variables["PATH"] = f"{self.env.dir}/bin:{os.environ['PATH']}"
        return run([*self.inside, "sh", "-c", line], self.env.dir, 40, variables, cwd=directory)

    def must(self, *lines):
        for line in lines:
            done = self.run(line)
            equal(done.returncode, 0, f"exit code of {line}: {text_of(done)}")

    def ways_to_secret(self, ways):
        outputs = {name: self.run(line) for name, line in ways.items()}
        return [name for name, done in outputs.items() if has_secret(done.stdout + done.stderr)]


def open_to_all_users(env):
    """Only raftfs itself may keep the other user out."""
    os.umask(0o022)
    for directory in env.dir.parent, env.dir:
        directory.chmod(0o755)
    for name in "bin", "out":
        (env.dir / name).mkdir()
    for name in "raftctl", "raftfs", "raftd":
        shutil.copy(program(name), env.dir / "bin")


def plant(root):
    encoded = base64.b64encode(SECRET.encode()).decode()
    put = shlex.quote(f'{{"key": "L2pzb24=", "value": "{encoded}"}}')
    root.must("mkdir -m 700 $MOUNT/secrets && mkdir $MOUNT/secrets/db", f"printf {SECRET} >$MOUNT/secrets/db/password",
              f"curl -sSf --noproxy '*' --cacert $CA --cert $CERT --key $KEY https://$NODE:2379/v3/kv/put -d {put}",
              f"etcdctl --endpoints $NODE:2379 --cacert $CA --cert $CERT --key $KEY put /grpc {SECRET}",
              "$CTL snapshot create planted", "$CTL sync secrets/db $OUT/synced --once", "$CTL export $OUT/exported secrets/db",
              "$CTL export $OUT/exported.tar secrets/db", "$CTL backup $OUT/backup",
              "raftctl extract $OUT/backup secrets/db --to $OUT/extracted",
              # The others get these two directories, in which the secret has been before.
              f"$CTL set web/old {SECRET} && $CTL set app/old {SECRET} && $CTL snapshot create old",
              "$CTL delete web/old && $CTL delete app/old && $CTL set web/own mine && $CTL set app/own mine")


def check_secret_stays_closed(env, root, others):
    """`others`: {the directory that it may read: its Shell}"""
    everything = WAYS_OF_A_CERTIFICATE | WAYS_OF_A_USER
    equal(root.ways_to_secret(everything | PUBLIC_WAYS), list(everything), "the ways of root")
    root.must(PUBLIC_WAYS["the page"])
    equal(root.changed([*root.inside, *AS_NOBODY]).ways_to_secret(everything), [], "the ways of another user")
    for own, other in others.items():
        root.must(f"$CTL access grant {own} write {own}")
        equal(other.run(f"$CTL get {own}/own").stdout.strip(), b"mine", f"a file in {own}")
        ways = WAYS_OF_A_CERTIFICATE | PUBLIC_WAYS | {"an old version": f"$CTL log -p {own}; $CTL get --at old {own}/old"}
        equal(other.ways_to_secret(ways), [], f"the ways of {own}")
        mount = Mount(env.dir, f"of-{own}", ["--cluster", other.variables["TOML"]], inside=other.inside)
        equal((mount / own / "own").read_text(), "mine", f"a file in the mount of {own}")
        equal(other.ways_to_secret({"mount": f"grep -r '' {mount.path}/* {mount.path}/.raft/history/old"}), [], f"the mount of {own}")
        mount.stop()
    logs = [path for path in env.dir.rglob("*.log") if "mnt-" not in str(path.parent)]
    check(logs, "the programs have written no logs")
    equal([path.name for path in logs if has_secret(path.read_bytes())], [], "logs with the secret")


def new_service(root, name, inside):
    directory = Path(root.env.dir, name)
    root.must(f"$CTL cert create {name}1 --group {name} --out {directory}")
    toml = directory / "cluster.toml"
    return root.changed(inside, CTL=f"raftctl --cluster {toml}", TOML=toml, **certificate_in(directory))


@limit(120)
def test_in_a_cluster_of_init(env):
    open_to_all_users(env)
    with ManagedCluster(env.dir, namespaces=["a", "web", "app"], quick_end=True) as cluster:
        a = cluster.host("a").init()
        root = Shell(env, a.inside, CTL=f"raftctl --data-dir {a.data}", MOUNT=a.mount, DATA=a.data, OUT=env.dir / "out",
                     NODE=cluster.network.address("a"), PAGE="127.0.0.1:17001", **certificate_in(a.tls))
        plant(root)
        web = cluster.host("web").join(a.invite("--group", "web"), "--mount-only")
        host = root.changed(web.inside, CTL=f"raftctl --data-dir {web.data}", TOML=web.toml, **certificate_in(web.tls))
        check_secret_stays_closed(env, root, {"web": host, "app": new_service(root, "app", cluster.network.inside("app"))})


@limit(120)
def test_in_a_cluster_of_a_written_file(env):
    open_to_all_users(env)
    with HostCluster(env.dir / "cluster", n=1, clients=("control", "web", "app"), start=False) as cluster:
        node, tls = cluster.host(1), cluster.directory / "tls"
        cluster.toml.write_text(f'[cluster]\nname = "own"\ndata_directory = "data"\n[[node]]\nid = 1\nhost = "{node}"\nport = 7001\n'
                                f'api_host = "{node}"\napi_port = 2379\nmetrics_port = 9001\n')
        cluster.ctl("cert", "init")
        cluster.start()
        wait_for(lambda: cluster.leader_now(), 10, "a leader")
        mount = cluster.mount(options="allow_other", host=1)
        root = Shell(env, cluster.inside(1), MOUNT=mount.path, DATA=cluster.data(1), OUT=env.dir / "out", NODE=node, PAGE="127.0.0.1:9001",
                     CTL=f"raftctl --cluster {cluster.toml} --cert {tls}/admin-main.pem --key {tls}/admin-main.key",
                     **certificate_in(tls, "admin-main"))
        plant(root)
        stranger = root.changed(cluster.inside("control"), CTL=f"raftctl --timeout 1 --endpoint {node}:7001")
        equal(stranger.ways_to_secret({"get": WAYS_OF_A_CERTIFICATE["get"],
                                       "JSON": f"curl -sk --noproxy '*' https://$NODE:2379/v3/kv/range {ALL_KEYS}",
                                       "plain JSON": f"curl -s --noproxy '*' http://$NODE:2379/v3/kv/range {ALL_KEYS}"}),
              [], "the ways of a host without a certificate")
        check_secret_stays_closed(env, root, {name: new_service(root, name, cluster.inside(name)) for name in ("web", "app")})
