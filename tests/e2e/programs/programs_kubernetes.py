"""kube-apiserver runs on raftfs, with the settings of docs/guide/etcd.md. Part of `make test-programs`."""

import base64
import os

from harness import check, equal, limit, wait_for
from kube_apiserver import MAPS, SECRETS, ApiServer, names_of, version_of
from programs_site import new_site, wait_until


def start_apiserver(site, settings, *options):
    site.shell(f"cd {site.dir}; test -e accounts.key || openssl genrsa -out accounts.key")
    return ApiServer(site, "127.0.0.1", *settings.split(), "--advertise-address=10.0.0.5", "--cert-dir=kube", "--authorization-mode=RBAC",
                     "--service-cluster-ip-range=10.96.0.0/24", "--service-account-key-file=accounts.key",
                     "--service-account-signing-key-file=accounts.key", "--service-account-issuer=https://kubernetes.test",
                     *options).wait_ready()


def check_objects(kube):
    first = kube.create(MAPS, "color", data={"color": "blue"})
    kube.call("PUT", f"{MAPS}/color", {**first, "data": {"color": "green"}})
    equal(kube.send("PUT", f"{MAPS}/color", {**first, "data": {"color": "red"}})[0], 409, "the status of an update of an old version")

    data = {"k" * 200: "x" * (2**20 - 200)}  # the largest that Kubernetes allows; stored, it has more than 1,048,777 bytes
    kube.create(MAPS, "large", data=data)
    equal(kube.call("GET", f"{MAPS}/large")["data"], data, "the largest ConfigMap")

    roles, name = "/apis/rbac.authorization.k8s.io/v1/clusterroles", "n" * 300
    kube.create(roles, name)
    check(name in names_of(kube.call("GET", roles)), "the list lacks the name of 300 bytes")
    kube.call("DELETE", f"{roles}/{name}")
    equal(kube.send("GET", f"{roles}/{name}")[0], 404, "the status of the deleted role")


def check_pages_and_old_versions(kube):
    for n in range(25):
        kube.create(MAPS, f"page-{n:02}", data={"n": "old"})
    before = kube.call("GET", MAPS)
    page = kube.call("GET", MAPS, limit=5)
    items = page["items"]
    while token := page["metadata"].get("continue"):
        kube.call("DELETE", f"{MAPS}/page-{25 - len(items) // 5}")
        kube.call("PUT", f"{MAPS}/page-15", {"metadata": {"name": "page-15"}, "data": {"n": str(len(items))}})
        kube.create(MAPS, f"page-new-{len(items)}")
        page = kube.call("GET", MAPS, limit=5, **{"continue": token})
        items += page["items"]
    equal(items, before["items"], "the pages of a list that changes meanwhile")
    old = kube.call("GET", MAPS, resourceVersion=version_of(before), resourceVersionMatch="Exact")
    equal(old["items"], before["items"], "the list at an old version")


def check_files(site, kube):
    directory = site / "registry/configmaps/default"
    names = names_of(kube.call("GET", MAPS))
    equal(sorted(os.listdir(directory)), names, "the files of the ConfigMaps")
    equal(site.shell(f"grep -rl green {directory}"), f"{directory}/color\n", "the result of grep")
    check((directory / "large").stat().st_size >= 1048777, "the large ConfigMap is smaller than intended")
    site.check_author("registry/configmaps/default/color", "kube")
    kube.create(SECRETS, "password", stringData={"password": "swordfish"})
    check(b"swordfish" in (site / "registry/secrets/default/password").read_bytes(), "root does not find the Secret in its file")
    site.check_private(site / "registry/secrets/default/password")

    for stray in directory / "notes.txt", directory.parent / "notes.txt":
        stray.write_text("not an object")
    equal(names_of(kube.call("GET", MAPS)), names, "the ConfigMaps beside a stray file")
    check("color" in names_of(kube.call("GET", "/api/v1/configmaps")), "the list of all namespaces lacks a ConfigMap")


def check_failover(site, kube):
    before = kube.call("GET", MAPS)
    events = kube.watch(version_of(before))
    count = site.write_while_leaders_die(lambda n: kube.create_with_retries(f"write-{n:06}"))
    names = [f"write-{n:06}" for n in range(count)]
    equal(names_of(kube.call("GET", MAPS)), names_of(before) + names, "the ConfigMaps after the failures")
    wait_for(lambda: len(events) >= count or any(kind != "ADDED" for kind, _ in events), 60, "all events")
    equal(events, [("ADDED", name) for name in names], "the events")


def check_everything(site, kube):
    check_objects(kube)
    check_pages_and_old_versions(kube)
    check_files(site, kube)
    check_failover(site, kube)


@limit(600)
def test_with_the_watch_cache_and_70_mb_of_secrets(env):
    with new_site(env) as site:
        settings = site.admit("Kubernetes")
        kube = start_apiserver(site, settings)
        check_everything(site, kube)

        secrets = {f"large-{n:02}": {"v": base64.b64encode(os.urandom(10**6)).decode()} for n in range(70)}
        for name, data in secrets.items():
            kube.create(SECRETS, name, data=data)
        kube.proc.kill()
        kube = start_apiserver(site, settings)  # reads all Secrets in one answer
        found = {item["metadata"]["name"]: item["data"] for item in kube.call("GET", SECRETS)["items"]}
        equal([name for name in secrets if found.get(name) != secrets[name]], [], "the Secrets that differ after a restart")


@limit(600)
def test_without_the_watch_cache(env):
    with new_site(env) as site:
        check_everything(site, start_apiserver(site, site.admit("Kubernetes"), "--watch-cache=false"))


@limit(600)
def test_moves_in_from_etcd_and_compacts(env):
    with new_site(env) as site:
        settings = site.admit("Kubernetes")
        site.start_etcd()
        kube = start_apiserver(site, site.on_etcd(settings))
        secret = kube.create(SECRETS, "password", stringData={"password": "swordfish"})
        kube.proc.kill()

        [copy] = site.examples("Moving in and out")
        site.shell(copy.replace("/vault/", "/registry/").replace("vault.d", "kubernetes"))
        site.check_private(site / "registry/secrets/default/password")
        site.host.ctl("access", "grant", "kube", "write", "/")
        kube = start_apiserver(site, settings, "--etcd-compaction-interval=2s")
        moved = kube.call("GET", f"{SECRETS}/password")
        equal((moved["metadata"]["uid"], moved["data"]), (secret["metadata"]["uid"], secret["data"]), "the Secret after the move")
        kube.call("PUT", f"{SECRETS}/password", {**moved, "stringData": {"password": "new"}})
        wait_until(kube.proc, lambda: kube.send("GET", SECRETS, resourceVersion=version_of(moved), resourceVersionMatch="Exact")[0] == 410,
                   "the compaction of the old version")
