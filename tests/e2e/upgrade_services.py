"""Rights, groups, services and a new authority in a cluster with hosts of the release 908e144. `make test-upgrade` runs this file."""

import shutil

from harness import check, equal, free_ports, limit, wait_for
from managed import ManagedCluster
from releases import release
from test_raftctl_rights import User, certified
from test_services import etcd_health, listed


@limit(60)
def test_groups_and_services_are_refused_while_an_old_node_leads_or_could_lead(env):
    with ManagedCluster(env.dir, quick_end=True) as cluster:
        with release("908e144"):
            old = cluster.host("old").init()
        port = free_ports(1)[0]
        new = cluster.host("new").join(old.invitation, "--api-port", port)
        for leader in (old, new):
            new.ctl("transfer", leader.id)
            tokens = new.ctl("token", "list")
            for command in (["token", "create", "--group", "web"], ["cert", "create", "pg", "--out", env.dir / "pg"]):
                check("protocol version 3" in new.ctl(*command, code=1), f"{command} does not name the cause")
            equal((new.ctl("token", "list"), list(listed(new)), (env.dir / "pg").exists()), (tokens, ["old", "new"], False), "what is left")

        # Old hosts understand a roster with a chain, and find the authority in that chain.
        with release("908e144"):
            web = cluster.host("web").join(old.invite(), "--mount-only")
        copied = shutil.copytree(web.tls, env.dir / "copied")
        new.ctl("member", "remove", old.id)
        wait_for(lambda: (web.tls / "ca.pem").read_text() == (new.tls / "ca.pem").read_text() != (old.tls / "ca.pem").read_text(),
                 20, "the new authority on an old host")
        invitation = new.invite()
        check(etcd_health(copied, port), "a client that trusts only the authority of the old release is locked out")
        with release("908e144"):
            web.ctl("set", "color", "blue")
            cluster.host("late").join(invitation, "--mount-only")


def test_with_an_older_node_clients_work_as_before_and_rules_are_refused(env):
    with env.cluster(1, start=False) as cluster:
        with release("908e144"):
            certified(cluster)
        admin, web = User(cluster), User(cluster, "client", "web")
        web("set a 1")
        equal(web("show"), "a: 1\n", "output of show")
        web("watch --from 1 --count 1", "create a")
        equal(web("whoami").split(), "name web role client groups - write /".split(), "whoami")
        for line in ("access grant web read a", "group add g web"):
            admin(line, "protocol version has no rights yet", code=1)
