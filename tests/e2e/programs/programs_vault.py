"""Vault runs on raftfs with high availability, with the settings of docs/guide/etcd.md. Part of `make test-programs`."""

import os

from harness import check, equal, free_ports, limit
from programs_site import ETCD, PROGRAMS, http_to, new_site, request, wait_until

ACTIVE, STANDBY = 200, 429  # statuses of sys/health


class Vault:
    def __init__(self, site, storage, keys=None):
        """Start and unseal an instance. Without `keys`, it initializes the storage."""
        self.port, cluster_port = free_ports(2)
        config = site.dir / f"vault-{self.port}.hcl"
        config.write_text(f"""{storage}
            disable_mlock = true
            api_addr = "http://127.0.0.1:{self.port}"
            cluster_addr = "https://127.0.0.1:{cluster_port}"
            listener "tcp" {{
              address = "127.0.0.1:{self.port}"
              cluster_address = "127.0.0.1:{cluster_port}"
              tls_disable = true
            }}""")
        self.proc, self.keys = site.start(PROGRAMS / "vault", "server", "-config", config), keys
        wait_until(self.proc, self.health, "Vault to start")
        self.keys = keys or self.call("PUT", "sys/init", {"secret_shares": 1, "secret_threshold": 1})
        self.call("PUT", "sys/unseal", {"key": self.keys["keys"][0]})
        if not keys:
            self.wait_health(ACTIVE).call("POST", "sys/mounts/kv", {"type": "kv"})

    def send(self, method, path, body=None):
        return request(http_to(self.port), method, f"/v1/{path}", body, self.keys and {"X-Vault-Token": self.keys["root_token"]})

    def call(self, method, path, body=None):
        status, answer = self.send(method, path, body)
        check(status in (200, 204), f"{method} {path} has failed with {status}: {answer}")
        return answer

    def health(self):
        return self.send("GET", "sys/health")[0]

    def wait_health(self, status):
        wait_until(self.proc, lambda: self.health() == status, f"Vault to report the status {status}")
        return self

    def put(self, name, value):
        self.call("PUT", f"kv/{name}", {"value": value})

    def get(self, name):
        return self.call("GET", f"kv/{name}")["data"]["value"]

    def list(self, folder):
        return self.call("LIST", f"kv/{folder}")["data"]["keys"]


@limit(400)
def test_keeps_its_secrets_and_its_lock_and_fails_over(env):
    with new_site(env) as site:
        storage = site.admit("Vault")
        active = Vault(site, storage)
        standby = Vault(site, storage, active.keys).wait_health(STANDBY)
        secrets = {"app": "also a folder", "app/db": "below a secret", "n" * 411: "a long name"}
        for name, value in secrets.items():
            active.put(name, value)
        equal(active.list(""), ["app", "app/", "n" * 411], "the list of secrets")
        check({"core", "logical", "sys"} <= set(os.listdir(site / "vault")), "the mount lacks directories of Vault")
        site.check_private(site / "vault/core/keyring")
        site.check_author("vault/core/keyring", "vault")

        def write(n):
            secrets[f"many/{n}"] = str(n)
            wait_until(active.proc, lambda: active.send("PUT", f"kv/many/{n}", {"value": str(n)})[0] == 204, "a write")
        count = site.write_while_leaders_die(write)
        equal((active.health(), standby.health()), (ACTIVE, STANDBY), "the roles after the failures of raftfs's leaders")
        check("leadership lost" not in active.proc.said(), "Vault has lost its lock")

        active.proc.kill()
        standby.wait_health(ACTIVE)
        equal({name: standby.get(name) for name in secrets}, secrets, "the secrets in the other instance")
        equal(len(standby.list("many/")), count, "the number of listed secrets")


@limit(400)
def test_moves_in_from_etcd_and_back(env):
    """Each Vault is killed, so its lock is copied too. The next one becomes active only if that lock expires."""
    with new_site(env) as site:
        storage = site.admit("Vault")
        [copy_in] = site.examples("Moving in and out")
        swaps = {ETCD: "10.0.0.1:2379", "--source-tls": "--dest-tls"}
        swaps |= {b: a for a, b in swaps.items()}
        copy_out = " ".join(swaps.get(word, word) for word in copy_in.split() if word != "\\") + " --replace"
        site.start_etcd()
        vault = Vault(site, site.on_etcd(storage))
        vault.put("app", "from etcd")
        vault.put("app/old", "from etcd")
        vault.proc.kill()

        site.shell(copy_in)
        vault = Vault(site, storage, vault.keys).wait_health(ACTIVE)
        equal((vault.get("app"), vault.get("app/old")), ("from etcd", "from etcd"), "the secrets in raftfs")
        vault.call("DELETE", "kv/app/old")
        vault.put("app/new", "from raftfs")
        vault.proc.kill()

        site.shell(copy_out)
        vault = Vault(site, site.on_etcd(storage), vault.keys).wait_health(ACTIVE)
        equal((vault.get("app"), vault.list("app/"), vault.get("app/new")), ("from etcd", ["new"], "from raftfs"), "the secrets in etcd")
