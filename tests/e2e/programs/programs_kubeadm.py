"""A control plane that kubeadm has configured runs on raftfs, and the recipes of docs/guide/etcd.md restore deleted objects.
Part of `make test-programs`. No kubelet runs: the tests start the commands of kubeadm's manifests, and Nodes are only objects."""

import contextlib
import datetime
import re

from harness import check, equal, limit, run, text_of, wait_for
from kube_apiserver import MAPS, SECRETS, ApiServer, names_of, version_of
from programs_site import PROGRAMS, new_site

ADDRESSES = "10.0.0.1", "10.0.0.2"
CONTROLLERS, SCHEDULER = "kube-controller-manager", "kube-scheduler"
NAMESPACES = "/api/v1/namespaces"
PAGE_TIME = "2026-12-24T18:00"

# What the test adds to the page's kubeadm.yaml. With a version, kubeadm does not ask for the newest one.
OWN_SETTINGS = f"""\
  certSANs: [{ADDRESSES[1]}]
kubernetesVersion: v1.34.3
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: {ADDRESSES[0]}}}
nodeRegistration: {{name: localhost, criSocket: "unix:///no-runtime.sock"}}
"""
# These checks are about the host of a kubelet.
HOST_CHECKS = "NumCPU,Mem,SystemVerification,KubeletVersion,FileContent--proc-sys-net-ipv4-ip_forward," + ",".join(
    f"FileExisting-{name}" for name in ("losetup", "mount", "cp"))


class Kubeadm:
    """kubeadm changes its root to the test's directory, so it finds the page's paths and nothing of this machine."""

    def __init__(self, site):
        self.site = site
        site.admit("Kubernetes")
        [settings] = site.examples("kubeadm")
        (site.dir / "kubeadm.yaml").write_text(settings.replace(str(site.dir), "") + OWN_SETTINGS)
        (site.dir / "etc/hosts").write_text("127.0.0.1 localhost\n")

    def phase(self, *args):
        return run([PROGRAMS / "kubeadm", "--rootfs", self.site.dir, "init", "phase", *args, "--config", "/kubeadm.yaml"],
                   self.site.dir, 180)

    def preflight(self):
        return self.phase("preflight", "--dry-run", "--ignore-preflight-errors", HOST_CHECKS)  # a dry run pulls no images

    def write_manifests(self):
        for name in "certs", "kubeconfig", "control-plane":
            done = self.phase(name, "all")
            equal(done.returncode, 0, f"the exit code of kubeadm's phase {name}, which printed {text_of(done)}")

    def options_of(self, name):
        manifest = (self.site.dir / f"etc/kubernetes/manifests/{name}.yaml").read_text()
        return re.findall(r"(?m)^    - (--.*)$", manifest.replace("=/etc/", f"={self.site.dir}/etc/"))


class ControlPlane:
    def __init__(self, site, addresses):
        self.site, self.kubeadm = site, Kubeadm(site)
        self.kubeadm.write_manifests()
        options = self.kubeadm.options_of("kube-apiserver")
        self.servers = [ApiServer(site, address, *options, f"--advertise-address={address}").wait_ready() for address in addresses]
        self.kube = self.servers[0]
        for name in "one", "two":
            self.kube.create("/api/v1/nodes", name, status={"capacity": {"cpu": "4", "memory": "8Gi", "pods": "100"}})

    def start(self, name, server):
        """Start kube-controller-manager or kube-scheduler as a client of this kube-apiserver."""
        config = self.site.dir / f"{name}-{server.address}.conf"
        config.write_text((self.site.dir / f"etc/kubernetes/{name[5:]}.conf").read_text().replace(ADDRESSES[0], server.address))
        own = [f"--flex-volume-plugin-dir={self.site.dir}/plugins"] if name == CONTROLLERS else []
        return self.site.start(PROGRAMS / name, *self.kubeadm.options_of(name), f"--kubeconfig={config}", "--secure-port=0", *own)

    def lease(self, name):
        status, lease = self.kube.send("GET", f"/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{name}")
        return lease["spec"] if status == 200 else {}

    def wait_renewed(self, name):
        """Returns the holder of the lease."""
        old = self.lease(name).get("renewTime")
        return wait_for(lambda: (new := self.lease(name)).get("renewTime") not in (None, old) and new["holderIdentity"], 180,
                        f"{name} to renew its lease", every=0.5)

    def deploy(self, namespace, replicas):
        """Without a kubelet, a Node is never ready, and only a Pod without a grace period can be deleted."""
        pod = {"containers": [{"name": "web", "image": "none"}], "tolerations": [{"operator": "Exists"}],
               "terminationGracePeriodSeconds": 0}
        self.kube.create(f"/apis/apps/v1/namespaces/{namespace}/deployments", "web", spec={
            "replicas": replicas, "selector": {"matchLabels": {"app": "web"}},
            "template": {"metadata": {"labels": {"app": "web"}}, "spec": pod}})
        self.wait_pods(namespace, replicas)

    def scale(self, namespace, replicas):
        path = f"/apis/apps/v1/namespaces/{namespace}/deployments/web"
        wait_for(lambda: self.kube.send("PATCH", path, {"spec": {"replicas": replicas}})[0] == 200, 60, "the new scale", every=0.2)
        self.wait_pods(namespace, replicas)

    def wait_pods(self, namespace, count):
        def scheduled():
            status, pods = self.kube.send("GET", f"{NAMESPACES}/{namespace}/pods")
            return status == 200 and ["nodeName" in pod["spec"] for pod in pods["items"]] == [True] * count and pods["items"]
        pods = wait_for(scheduled, 180, f"{count} scheduled Pods in {namespace}", every=0.5)
        [replica_set] = self.kube.call("GET", f"/apis/apps/v1/namespaces/{namespace}/replicasets")["items"]
        equal({pod["metadata"]["ownerReferences"][0]["uid"] for pod in pods}, {replica_set["metadata"]["uid"]}, "the owners of the Pods")

    def delete(self, path):
        self.kube.call("DELETE", path)
        wait_for(lambda: self.kube.send("GET", path)[0] == 404, 180, f"the removal of {path}", every=0.5)


@limit(300)
def test_preflight_accepts_raftfs_as_external_etcd(env):
    with new_site(env) as site:
        kubeadm = Kubeadm(site)
        done = kubeadm.preflight()
        check(done.returncode == 0 and "ExternalEtcd" not in text_of(done), f"kubeadm's preflight prints: {text_of(done)}")
        site.hosts[0].kill()
        done = kubeadm.preflight()
        check(done.returncode != 0 and "ERROR ExternalEtcdVersion" in text_of(done), f"without a node, it prints: {text_of(done)}")


@limit(1200)
def test_two_control_planes_go_through_a_rolling_restart(env):
    with new_site(env) as site:
        plane = ControlPlane(site, ADDRESSES)
        first, second = plane.servers
        active = {CONTROLLERS: plane.start(CONTROLLERS, first), SCHEDULER: plane.start(SCHEDULER, second)}
        holders = {name: plane.wait_renewed(name) for name in active}
        plane.start(CONTROLLERS, second)
        plane.start(SCHEDULER, first)
        plane.deploy("default", 2)
        wait_for(lambda: names_of(first.call("GET", MAPS)) == ["kube-root-ca.crt"], 60, "the namespace's own ConfigMap", every=0.5)
        busy, quiet = ([kube.watch(version_of(kube.call("GET", path)), path) for kube in plane.servers] for path in (MAPS, SECRETS))

        @contextlib.contextmanager
        def restarted(host):
            host.stop()
            plane.scale("default", 4 + 2 * site.hosts.index(host))
            yield
            host.start()
        count = site.write_during(restarted, lambda n: plane.servers[n % 2].create_with_retries(f"write-{n:06}"))

        names = [f"write-{n:06}" for n in range(count)]
        first.create(SECRETS, "late")
        for kube in plane.servers:
            equal(names_of(kube.call("GET", MAPS)), ["kube-root-ca.crt", *names], f"the ConfigMaps at {kube.address}")
        for watches, wanted in (busy, names), (quiet, ["late"]):
            for events in watches:
                wait_for(lambda: len(events) >= len(wanted) or any(kind != "ADDED" for kind, _ in events), 60, "all events")
                equal(events, [("ADDED", name) for name in wanted], "the events")
        equal({name: plane.wait_renewed(name) for name in active}, holders, "the leaders after the restart")
        equal([proc.name for proc in site.procs if not proc.running()], [], "the programs that have ended")

        for proc in active.values():
            proc.kill()
        plane.scale("default", 10)
        equal([name for name in active if plane.wait_renewed(name) == holders[name]], [], "the leases that killed programs hold")


# ---- bringing back what was deleted ----

# registry/example.test/shop is a kind, and registry/example.test/shops/shop is the namespace.
CUSTOM_KINDS = {"shop": "Cluster", "shops": "Namespaced"}
SHOP_KINDS = {"/api/v1": "configmaps secrets serviceaccounts services endpoints pods persistentvolumeclaims",
              "/apis/apps/v1": "deployments replicasets", "/apis/discovery.k8s.io/v1": "endpointslices",
              "/apis/rbac.authorization.k8s.io/v1": "roles", "/apis/example.test/v1": "shops"}
SHOP = f"{NAMESPACES}/shop"


def create_custom(kube, path, name):
    body = {"apiVersion": "example.test/v1", "kind": f"A{path.split('/')[-1]}", "metadata": {"name": name}}
    wait_for(lambda: kube.send("POST", f"/apis/example.test/v1/{path}", body)[0] == 201, 60, f"the creation of {name}", every=0.5)


def fill_shop(plane):
    kube = plane.kube
    for plural, scope in CUSTOM_KINDS.items():
        kube.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", f"{plural}.example.test", spec={
            "group": "example.test", "scope": scope, "names": {"plural": plural, "kind": f"A{plural}"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]})
    kube.create(NAMESPACES, "shop")
    create_custom(kube, "shop", "old")
    create_custom(kube, "namespaces/shop/shops", "corner")
    kube.create(f"{SHOP}/configmaps", "prices", data={"tea": "3"})
    kube.create(f"{SHOP}/secrets", "password", stringData={"password": "swordfish"})
    kube.create(f"{SHOP}/services", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    kube.create(f"{SHOP}/persistentvolumeclaims", "data",
                spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
    for name in "clerk", "n" * 300:  # the second key is no path
        kube.create("/apis/rbac.authorization.k8s.io/v1/namespaces/shop/roles", name)
    plane.deploy("shop", 3)
    wait_for(lambda: len({path for path, _ in shop_objects(kube)}) == len(" ".join(SHOP_KINDS.values()).split()), 120,
             "an object of each kind", every=1)


def essence_of(item):
    """What controllers do not change."""
    return item["metadata"]["uid"], item["metadata"].get("deletionTimestamp"), item.get("spec"), item.get("data")


def shop_objects(kube):
    return {(kind, item["metadata"]["name"]): essence_of(item) for group, kinds in SHOP_KINDS.items() for kind in kinds.split()
            for item in kube.call("GET", f"{group}/namespaces/shop/{kind}")["items"]}


def now():
    return datetime.datetime.now().astimezone().isoformat()


def check_object_recipes(site, plane):
    undo, revert = site.examples("Bringing back a deleted object")
    before, time = shop_objects(plane.kube), now()
    plane.delete(f"{SHOP}/configmaps/prices")
    plane.delete(f"{SHOP}/persistentvolumeclaims/data")
    plane.delete(f"{SHOP}/secrets/password")  # its directory vanishes too
    site.shell(undo)
    site.shell(undo.replace("configmaps/shop/prices", "secrets/shop/password"))
    site.shell(revert.replace(PAGE_TIME, time))
    equal(shop_objects(plane.kube), before, "the objects after undo and revert")

    time = now()
    plane.delete(f"{SHOP}/configmaps/prices")
    site.shell(f"cp -a {site / '.raft/history' / time}/registry/configmaps/shop/prices {site / 'registry/configmaps/shop'}")
    equal(plane.kube.send("GET", f"{SHOP}/configmaps/prices")[0], 404, "the status of a copy from the history")
    site.shell(f"rm {site / 'registry/configmaps/shop/prices'}; raftctl revert registry/configmaps/shop/prices --to {time}")
    equal(shop_objects(plane.kube), before, "the objects after the copy was replaced")


def check_namespace_recipe(site, plane, controllers):
    kube = plane.kube
    [script] = site.examples("Bringing back a deleted namespace")
    before, time = shop_objects(kube), now()
    kube.call("DELETE", SHOP)
    too_late = now()
    wait_for(lambda: kube.send("GET", SHOP)[0] == 404, 180, "the removal of the namespace", every=0.5)
    create_custom(kube, "shop", "new")
    kube.create(MAPS, "shop")
    controllers.kill()

    check("was not active" in site.shell(script.replace(PAGE_TIME, too_late), code=1), "the script accepts a time during the deletion")
    equal(shop_objects(kube), {}, "the objects after the script has refused")
    for _ in range(2):
        site.shell(script.replace(PAGE_TIME, time))
        equal(shop_objects(kube), before, "the objects after the script")
    site.check_private(site / "registry/secrets/shop/password")
    (site / "registry/pods/shop/notes.txt").write_text("not an object")
    check("notes.txt" not in site.etcdctl()("get", "--prefix", "--keys-only", "/registry/pods/"), "a stray file has become a key")
    equal(names_of(kube.call("GET", "/apis/example.test/v1/shop")), ["new", "old"], "the objects of the kind with the namespace's name")
    kube.call("GET", f"{MAPS}/shop")

    # Once the garbage collector has removed this orphan, it has also seen the restored objects.
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "0"}
    kube.call("POST", f"{SHOP}/configmaps", {"metadata": {"name": "orphan", "ownerReferences": [owner]}})
    plane.start(CONTROLLERS, kube)
    wait_for(lambda: kube.send("GET", f"{SHOP}/configmaps/orphan")[0] == 404, 240, "the garbage collector", every=0.5)
    plane.scale("shop", 4)
    after = shop_objects(kube)
    equal([key for key in before if after.get(key, ())[:2] != before[key][:2]], [], "the objects that the controllers have deleted")
    equal(kube.call("GET", SHOP)["status"]["phase"], "Active", "the phase of the namespace")
    address = kube.call("GET", f"{SHOP}/services/web")["spec"]["clusterIP"]
    wait_for(lambda: kube.send("GET", f"/apis/networking.k8s.io/v1/ipaddresses/{address}")[0] == 200, 240,
             "kube-apiserver to reserve the Service's address again", every=0.5)


@limit(1200)
def test_recipes_bring_back_objects_and_a_namespace(env):
    with new_site(env) as site:
        plane = ControlPlane(site, ADDRESSES[:1])
        controllers = plane.start(CONTROLLERS, plane.kube)
        plane.start(SCHEDULER, plane.kube)
        fill_shop(plane)
        check_object_recipes(site, plane)
        check_namespace_recipe(site, plane, controllers)
