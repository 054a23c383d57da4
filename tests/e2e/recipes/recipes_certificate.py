"""examples/recipes/certificate, set up by the commands of examples/recipes/README.md, with nginx, lego and Pebble.

web1 has the only node, and web2 and web3 only mount. The host "ca" has joined too, but is no proxy. It runs Pebble and the visitors.
For Pebble, the domains lead to web2, so web2 answers every challenge.
"""

import json
import re
from contextlib import contextmanager

from harness import check, equal, limit, wait_for
from recipe_site import blocks_in, booted_site
from synced import grep_for

SHARED = "/mnt/raft/certificate"
RENEW = "systemctl start certificate-renew"
SERIAL = "openssl x509 -noout -serial"
SELF_SIGNED = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=test "
               "-keyout /run/test.key -out /run/test.crt -addext subjectAltName=")
PEBBLE = {"listenAddress": ":14000", "managementListenAddress": ":15000", "certificate": "/run/test.crt", "privateKey": "/run/test.key",
          "httpPort": 80, "tlsPort": 443}


def start_pebble(site):
    ca = site["ca"]
    (ca.root / "srv/pebble.json").write_text(json.dumps({"pebble": PEBBLE}))
    ca.must(f"echo {site['web2'].address} site.test www.site.test xn--bcher-kva.test >>/etc/hosts; {SELF_SIGNED}DNS:ca; "
            "systemd-run -u pebble "
            "-E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_AUTHZREUSE=0 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config /srv/pebble.json")
    ca.eventually("curl -sSf --cacert /run/test.crt https://ca:15000/roots/0 >/srv/root.pem")
    return ca.must("cat /run/test.crt")


def override(host, unit, text):
    folder = host.root / f"etc/systemd/system/{unit}.d"
    folder.mkdir(exist_ok=True)
    (folder / "test.conf").write_text(text)


def configure_nginx(host, lines):
    (host.root / "etc/nginx/sites-available/default").write_text(f"server {{\nlisten 80;\n{lines}location / {{ return 200; }}\n}}\n")
    host.must("systemctl enable nginx; systemctl reload-or-restart nginx")


@contextmanager
def proxies_with_a_certificate(env):
    on_a_node, on_each_proxy, for_http, first_renewal, for_https = blocks_in("One certificate for all proxies")
    with booted_site(env, ["web1"], {"web2": None, "web3": None, "ca": None}) as site:
        proxies = site.hosts[:3]
        trusted = start_pebble(site)
        site["web1"].must("cp -r /recipes/certificate /root; cd /root/certificate; "
                          f"sed -i 's/example.com/site.test/g; s|^SERVER=.*|SERVER=https://ca:14000/dir|' settings\n{on_a_node}")

        def set_up(host):
            (host.root / "srv/ca.pem").write_text(trusted + "\n")
            override(host, "certificate-renew.service",
                     "[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironment=LEGO_CA_CERTIFICATES=/srv/ca.pem\n")
            override(host, "certificate-renew.timer", "[Timer]\nOnCalendar=\nOnActiveSec=1d\n")  # never by chance during a test
            host.must(f"cd /recipes/certificate\n{on_each_proxy}")
            configure_nginx(host, for_http)
        site.each(set_up, proxies)
        site["web3"].must(first_renewal)
        for host in proxies:
            host.eventually("test -e /var/lib/raftfs-certificate/live/site.pem")
            configure_nginx(host, for_http + for_https)
        wait_until_served(proxies)
        yield site, proxies


def served_by(host):
    return host.site["ca"].run(f"openssl s_client -connect {host.name}:443 | {SERIAL}").stdout.strip()


def wait_until_served(proxies):
    """Wait until these proxies serve the shared certificate, and return its serial number."""
    serial = proxies[0].must(f"raftctl get certificate/site.pem | {SERIAL}")
    wait_for(lambda: all(served_by(host) == serial for host in proxies), 40, f"all proxies to serve {serial}", every=0.1)
    return serial


def change_setting(host, name, value):
    host.must(f"sed -i 's/^{name}=.*/{name}={value}/' {SHARED}/settings")


def issued(site):
    return site["ca"].must("journalctl --sync; journalctl -u pebble").count("Issued certificate serial")


def files_with(host, text, folders="/etc /run /tmp /var"):
    return host.run(f"{grep_for(text)} {folders}").stdout.split()


def line_of_the_key(host):
    return host.must(f"grep -A1 'BEGIN.*PRIVATE KEY' {SHARED}/site.pem | tail -1")


@limit(120)
def test_one_of_three_timers_renews_and_only_root_on_a_proxy_has_the_key(env):
    with proxies_with_a_certificate(env) as (site, proxies):
        web1, web2, web3 = proxies
        web2.must("grep 'acme-challenge/.* 200 ' /var/log/nginx/access.log")  # web3 has renewed
        old_key, point = line_of_the_key(web1), re.findall(r"\d+", web1.must("raftctl log certificate/site.pem"))[0]

        web1.must(f"{SELF_SIGNED}DNS:site.test,DNS:www.site.test; cat /run/test.crt /run/test.key | raftctl set certificate/site.pem -")
        expiring = wait_until_served(proxies)
        moment = web1.must("date -d '4 seconds' '+%F %T'")
        for host in proxies:
            override(host, "certificate-renew.timer", f"[Timer]\nOnCalendar=\nOnCalendar={moment}\nRandomizedDelaySec=0\nAccuracySec=1ms\n")
        site.each(lambda host: host.must("systemctl daemon-reload; systemctl restart certificate-renew.timer"), proxies)
        wait_for(lambda: sum(host.journal().count("is valid for more than 30 days") for host in proxies) == 2, 30,
                 "two hosts to find the work done", every=0.3)
        check(wait_until_served(proxies) != expiring, "the certificate is not renewed")
        equal(issued(site), 2, "issued certificates")
        equal(site["ca"].journal("-u", "pebble").count("accounts in memory"), 1, "registered accounts")

        key = line_of_the_key(web1)
        for host in proxies:
            host.eventually(f"! {grep_for(old_key)} /var/lib/raftfs-certificate && [ ! -e /run/certificate-renew ]")
            copies = files_with(host, key, f"/etc /run /tmp /var {SHARED}")
            check(len(copies) >= 2, f"the search finds too few copies of the key: {copies}")
            for command in [*(f"cat {path}" for path in [*copies, f"{SHARED}/account.tar"]), "raftctl get certificate/site.pem"]:
                check(host.run(f"setpriv --reuid www-data --regid www-data --clear-groups {command}").returncode != 0,
                      f"www-data on {host.name} may {command}")
        equal(site["ca"].run("raftctl get certificate/site.pem").returncode, 4, "the exit code on a host that is no proxy")
        equal(files_with(site["ca"], key, "/var /mnt/raft"), [], "copies on a host that is no proxy")

        check("site.pem" in web1.must("raftctl log certificate"), "the history lacks the changes")
        check(web1.run(f"raftctl get certificate/site.pem --at {point}").returncode != 0, "the history has the old key")
        web1.must("raftctl history forget certificate/site.pem --yes")
        wait_for(lambda: not any(files_with(host, old_key) for host in site.hosts), 20, "the old key to vanish from all disks", every=0.5)

        before = served_by(web2)
        web1.must("raftctl delete certificate/site.pem")
        equal(served_by(web2), before, "the certificate after its removal")
        web3.must(RENEW)
        check(wait_until_served(proxies) != before and line_of_the_key(web1) != key, "the key is not replaced")


@limit(120)
def test_handshakes_succeed_during_renewals_and_bad_files(env):
    with proxies_with_a_certificate(env) as (site, proxies):
        web1, web2, _ = proxies
        visitors = site["ca"].start("until [ -e /run/stop ]; do for host in web1 web2 web3; do "
                                    "curl -sSf --cacert /srv/root.pem --connect-to ::$host: https://www.site.test/; echo >>/srv/visits; "
                                    "done; sleep 0.05; done")
        change_setting(web1, "DAYS", 9999)
        change_setting(web1, "DOMAINS", "www.site.test")  # lego waits some seconds for each domain
        site.each(lambda host: host.must(RENEW, 60), proxies)
        equal(issued(site), 4, "issued certificates")
        good = wait_until_served(proxies)

        change_setting(web1, "DAYS", 30)
        change_setting(web1, "DOMAINS", "unknown.test")
        check(web1.run(RENEW).returncode != 0, "a failed challenge counts as success")
        equal(wait_until_served(proxies), good, "the certificate after a failed renewal")

        # nginx itself would accept this pair, because the key is of another type.
        web1.must(f"(openssl x509 -in {SHARED}/site.pem; openssl genrsa) >/run/bad; raftctl set certificate/site.pem --file /run/bad")
        for host in proxies:
            host.eventually("journalctl -u raftfs-sync@certificate -n 3 | grep 'the check exited'")
            equal(served_by(host), good, "the certificate after a bad file")
        change_setting(web1, "DOMAINS", "www.site.test")
        web2.must(RENEW)
        check(wait_until_served(proxies) != good, "the bad file is not replaced")

        site["ca"].must("touch /run/stop")
        equal(visitors.wait(10), 0, f"the visitors' exit code ({visitors.said()})")
        visits = int(site["ca"].must("wc -l </srv/visits"))
        check(visits > 30, f"only {visits} handshakes")
        env.note(f"{visits} handshakes")
        site.each(lambda host: host.must("! grep emerg /var/log/nginx/error.log"), proxies)


@limit(150)
def test_another_host_finishes_for_a_dead_one_which_catches_up_after_an_outage(env):
    with proxies_with_a_certificate(env) as (site, proxies):
        web1, web2, web3 = proxies
        old = served_by(web3)
        change_setting(web1, "DOMAINS", "site.test WWW.site.test Bücher.test")
        web2.must("systemctl kill -s STOP nginx")  # the challenge hangs
        web3.must(f"{RENEW} --no-block")
        web1.eventually(f"ls {SHARED}/challenges/.well-known/acme-challenge | grep .")
        web3.power_off()
        web2.must("systemctl kill -s CONT nginx")
        equal(wait_until_served([web1, web2]), old, "the certificate after an interrupted renewal")
        web1.must(RENEW, 60)
        check(wait_until_served([web1, web2]) != old, "the certificate is not renewed")
        site["ca"].must("curl -sSf --cacert /srv/root.pem https://xn--bcher-kva.test/")
        web2.must(f"{RENEW}; journalctl --sync; journalctl -u certificate-renew | grep 'is valid for more'")

        web3.boot(connected=False)
        equal(web3.must(f"openssl s_client -connect localhost:443 | {SERIAL}"), old, "the certificate of a host that boots alone")
        web3.reconnect()
        wait_until_served(proxies)


@limit(200)
def test_a_failed_reload_is_shown_and_repeated_after_the_repair(env):
    with proxies_with_a_certificate(env) as (_, proxies):
        web1 = proxies[0]
        web1.must("systemd-run --socket-property ListenStream=0.0.0.0:8081 true; echo 'server { listen 8081; }' >/etc/nginx/conf.d/a.conf\n"
                  f"{SELF_SIGNED}DNS:site.test; cat /run/test.crt /run/test.key | raftctl set certificate/site.pem -")
        web1.eventually("raftctl rollout status certificate | grep 'web1.*failed'", 60)
        web1.must("rm /etc/nginx/conf.d/a.conf")
        web1.eventually(f"cmp {SHARED}/site.pem /var/lib/raftfs-certificate/live/site.pem", 90)
        wait_until_served(proxies)
