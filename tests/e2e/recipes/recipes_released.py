"""Installed copies of the recipes of release 1.0.0 work with the current programs, and can be replaced. Part of `make test-recipes`."""

from harness import TREE, Skipped, limit, run
from recipe_site import blocks_in, booted_site

RELEASE = "91023c3a"
CERTIFICATE = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout - | "
               "raftctl set certificate/site.pem -")


@limit(150)
def test_the_released_recipes_work_and_can_be_replaced(env):
    archive = run(["git", "-C", TREE, "archive", RELEASE, "examples/recipes", "docs"], env.dir)
    if archive.returncode != 0:
        raise Skipped(f"this tree lacks the commit {RELEASE}")
    with booted_site(env, ["web1"]) as site:
        host = site["web1"]
        run(["tar", "-xC", host.root / "opt"], env.dir, data=archive.stdout)
        page = (host.root / "opt/docs/use/recipes.md").read_text()
        host.must("rm /etc/nginx/sites-enabled/default; systemctl start nginx")
        for folder, title in (("rollout", "A safe rollout"), ("certificate", "One certificate for all proxies"),
                              ("secrets", "Secrets for a service"), ("backends", "HAProxy finds its servers")):
            script = "".join(blocks_in(title, page)[:2])
            for old, new in ((" web2 web3", ""), (" web4 web5", ""), ("{web1,web2,web3,web4,web5}", "web1"), ("app1 app2", "web1"),
                             (" certificate-renew.timer", ""), ("10.0.0.5:80", f"{host.address}:8080")):
                script = script.replace(old, new)
            host.must(f"cd /opt/examples/recipes/{folder}\n{script}")
        host.must(f"nginx-rollout /opt/examples/recipes/rollout/conf; {CERTIFICATE}; raftctl set secrets/demo/password abc")
        host.eventually("curl -fsS http://localhost/ | grep 'version 1'; test -e /var/lib/certificate/nginx.conf\n"
                        "journalctl -u demo | grep 'password has 3 '")

        host.must("systemctl disable --now nginx-rollout; rm /etc/nginx/conf.d/rollout.conf; systemctl stop raftfs-secrets@demo\n"
                  "cp -r /recipes /root; cd /root/recipes/rollout; sed -i 's|^key = nginx|&/conf|' nginx.conf\n"
                  f"{blocks_in('A safe rollout')[1]}cd ../secrets\n{blocks_in('Secrets for a service')[1]}"
                  "sed -i 's/version 1/version 2/' /mnt/raft/nginx/conf/site.conf; raftctl set secrets/demo/password abcd")
        host.eventually("curl -fsS http://localhost/ | grep 'version 2'; journalctl -u demo | grep 'password has 4 '")
