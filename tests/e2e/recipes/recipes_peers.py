"""The recipes examples/recipes/nightly and backends, with real systemd, HAProxy and nginx. Part of `make test-recipes`."""

import shlex
from datetime import datetime, timedelta, timezone

from harness import check, equal, limit, slow, wait_for
from recipe_site import blocks_in, booted_site

# The commands of examples/recipes/README.md.
NIGHTLY = """cd /recipes/nightly
install nightly /usr/local/bin/
cp nightly@.service nightly@.timer /etc/systemd/system/
cp nightly.env /etc/default/nightly-backup
"""
START_TIMER = "systemctl enable --now nightly@backup.timer"
SERVER = r"""cd /recipes/backends
cp register@.service /etc/systemd/system/
printf 'BACKEND=web\nADDRESS=10.0.0.5:80\n' >/etc/default/register-nginx
systemctl enable --now register@nginx
"""
PROXY = "cd /recipes/backends\n" + blocks_in("HAProxy finds its servers")[1]

# ---- nightly ----

JOB = "echo $NIGHT >>/srv/runs; until [ -s /srv/exit ]; do sleep 0.1; done; (exit $(cat /srv/exit)) | cat"


class Nights:
    """Hosts with the nightly job, which runs until end_jobs(). In the timer's zone it is about noon, so the date stays the same."""

    def __init__(self, site):
        self.site, self.hosts = site, site.clients
        self.offset = 12 - datetime.now(timezone.utc).hour
        self.today, self.yesterday = str(self.now().date()), str(self.now().date() - timedelta(days=1))
        for host, zone in zip(self.hosts, ["Pacific/Kiritimati", "Pacific/Pago_Pago", "UTC"]):  # the first two never share a date
            host.must(f"ln -sf /usr/share/zoneinfo/{zone} /etc/localtime; touch /srv/runs; {NIGHTLY}")
            with open(host.root / "etc/default/nightly-backup", "a") as settings:
                settings.write(f"JOB='{JOB}'\nTAKE_OVER_AFTER={slow(5):.0f}\n")

    def now(self):
        return datetime.now(timezone.utc) + timedelta(hours=self.offset)

    def start_timer(self, host, hour):
        host.must(f"sed -i 's|^OnCalendar=.*|OnCalendar={hour:%T} Etc/GMT{-self.offset:+d}|' /etc/systemd/system/nightly@.timer\n"
                  + START_TIMER)

    def runs(self):
        return sorted((night, host.name) for host in self.hosts for night in (host.root / "srv/runs").read_text().split())

    def next_runner(self, before):
        wait_for(lambda: len(self.runs()) > len(before), 40, "a host to start the job")
        return next(host for host in self.hosts if sum(name == host.name for _, name in self.runs()) >
                    sum(name == host.name for _, name in before))

    def end_jobs(self, code):
        for host in self.hosts:
            (host.root / "srv/exit").write_text(str(code))

    def wait_for_result(self, result, hosts):
        for host in hosts:
            host.eventually(f"journalctl -u nightly@backup | grep 'nightly/backup/{result}'", 40)
            host.eventually("! systemctl -q is-active nightly@backup")


@limit(120)
def test_the_job_runs_once_for_each_night(env):
    with booted_site(env, clients={"a": None, "b": None, "c": None}) as site:
        nights = Nights(site)
        a, b, c = site.clients
        # Containers share a clock. A timer that is set later acts like a clock that is behind.
        hour = nights.now() + timedelta(seconds=slow(6))
        nights.start_timer(a, hour)
        nights.start_timer(b, hour + timedelta(seconds=4))
        first = nights.next_runner([])
        wait_for(lambda: nights.now() > hour, 10, "the next night to begin while the job runs")
        nights.end_jobs(0)
        nights.wait_for_result(f"{nights.today}: done", [a, b])
        nights.start_timer(c, hour)
        nights.wait_for_result(f"{nights.today}: done", [c])
        equal([night for night, _ in nights.runs()], [nights.yesterday, nights.today], "the nights for which the job has run")
        equal(a.must(f"raftctl get nightly/backup/{nights.yesterday}"), f"done on {first.name}", "last night's result")
        equal([host.must("systemctl show -P Result nightly@backup") for host in (a, b, c)], ["success"] * 3, "the results of the services")

        # The page's way to repeat a job. 76 is also the exit code for a lost lock, which is repeated.
        nights.end_jobs(76)
        a.must(f"raftctl delete nightly/backup/{nights.today}")
        for host in (b, c):
            host.must("systemctl start nightly@backup")
            nights.wait_for_result(f"{nights.today}: failed with exit code 76 on b", [host])
            host.eventually("systemctl is-failed nightly@backup", 5)
        equal(len(nights.runs()), 3, "the number of runs")

        a.must("sed -i 's/^OnCalendar=.*/OnCalendar=03:00/' /etc/systemd/system/nightly@.timer; systemctl daemon-reload\n"
               "systemctl start nightly@backup")
        a.eventually("systemctl is-failed nightly@backup; journalctl -u nightly@backup | grep 'one hour with a zone'")


@limit(150)
def test_an_interrupted_job_starts_again(env):
    with booted_site(env, clients={"a": None, "b": None, "c": None}) as site:
        nights = Nights(site)
        site.each(lambda host: nights.start_timer(host, nights.now() - timedelta(hours=1)), site.clients)
        stopped = nights.next_runner([])
        before = nights.runs()
        stopped.must("systemctl stop nightly@backup")
        dead = nights.next_runner(before)
        before = nights.runs()
        dead.power_off()
        last = nights.next_runner(before)
        equal(nights.runs(), [(nights.today, name) for name in "abc"], "the runs")

        # An outage stops the job. The only host that is left to run it boots during the outage.
        site["n1"].cut_off()
        last.eventually("! pgrep -f '/srv/[e]xit'")
        last.power_off()
        nights.end_jobs(0)
        dead.boot()
        dead.eventually("[ $(systemctl show -P SubState nightly@backup) = auto-restart ]")
        equal(len(nights.runs()), 3, "the number of runs in the outage")
        site["n1"].reconnect()
        nights.wait_for_result(f"{nights.today}: done on {dead.name}", [dead])
        last.boot()
        nights.wait_for_result(f"{nights.today}: done on {dead.name}", [last])
        equal(len(nights.runs()), 4, "the number of runs")


# ---- backends ----

# Prints the status of each request. Each curl uses its connection for several requests.
LOAD = "until [ -e /run/enough ]; do curl -s -m 20 -o /dev/null -w '%{http_code}\\n' 'http://localhost/?[1-20]' || true; done >/srv/load"
BAD_VALUES = ["", "nowhere.invalid:80", "10.0.0.1", "10.0.0.256:80", "10.0.0.010:80", "10.0.0.1:0", "10.0.0.1:65536", "10.0.0.1:80 backup",
              "10.0.0.1:80\nlisten evil\n bind :81", "x\nsvc/web/evil: 10.0.0.1:80", "unix@/run/haproxy/admin.sock", "127.0.0.1:80",
              "0.0.0.0:80", "169.254.0.1:80", "$(touch /srv/evil)", "1" * 2000]
BAD_NAMES = ["a b", "a#", "a\nlisten evil", "a: 10.0.0.1:80", "sub/dir", ".hidden", "${HOME}", "ä", "n" * 200]


def set_up_backends(site):
    site["n1"].must("raftctl access grant web write svc/web; raftctl access grant proxy read svc/web; raftctl access revoke everyone /")
    proxy, servers = site["proxy"], [site["web1"], site["web2"]]
    proxy.must(PROXY)
    proxy.eventually("[ $(curl -s -o /dev/null -w '%{http_code}' http://localhost/) = 503 ]")
    site.each(lambda host: host.must("hostname >/var/www/html/index.html; systemctl enable --now nginx\n"
                                     + SERVER.replace("10.0.0.5", host.address)), servers)
    wait_for_servers(proxy, "web1-nginx", "web2-nginx")
    return site["n1"], proxy, *servers


def loaded_servers(proxy):
    """Ask the running HAProxy, not its files."""
    table = proxy.run("echo 'show servers state web' | curl -s -m 5 --unix-socket /run/haproxy/admin.sock telnet://localhost").stdout
    return sorted(line.split()[3] for line in table.splitlines()[2:] if line)


def wait_for_servers(proxy, *names):
    wait_for(lambda: loaded_servers(proxy) == sorted(names), 50, f"HAProxy to have the servers {names}", every=0.2)


def wait_for_message(proxy, text):
    proxy.eventually(f"journalctl -b -u raftfs-sync@backends-web | grep -E {shlex.quote(text)}")


@limit(150)
def test_haproxy_follows_the_servers_and_fails_no_request(env):
    with booted_site(env, clients={"proxy": "proxy", "web1": "web", "web2": "web"}) as site:
        n1, proxy, web1, web2 = set_up_backends(site)
        equal(set(proxy.must("curl -s 'http://localhost/?[1-4]'").split()), {"web1", "web2"}, "the servers that answer")
        load = proxy.start(LOAD)
        for _ in range(3):
            web1.must("systemctl stop nginx")
            wait_for_servers(proxy, "web2-nginx")
            web1.must("systemctl start nginx")
            wait_for_servers(proxy, "web1-nginx", "web2-nginx")
        proxy.must("touch /run/enough")
        load.wait(30)
        equal(set((proxy.root / "srv/load").read_text().split()), {"200"}, "the statuses")

        web1.must("systemctl kill -s KILL nginx")
        wait_for_servers(proxy, "web2-nginx")
        web1.must("cd /etc/systemd/system; mkdir nginx.service.d; printf '[Service]\\nRestart=always\\n' >nginx.service.d/restart.conf\n"
                  "systemctl daemon-reload; systemctl start nginx")
        wait_for_servers(proxy, "web1-nginx", "web2-nginx")
        # A service that systemd restarts after a crash registers again.
        holder = web1.must("systemctl show -P MainPID register@nginx; systemctl kill -s KILL nginx")
        web1.eventually(f"systemctl show -P MainPID register@nginx | grep -vx -e 0 -e {holder}")
        wait_for_servers(proxy, "web1-nginx", "web2-nginx")

        bad = [(f"bad{i}", value) for i, value in enumerate(BAD_VALUES)] + [(name, f"{web1.address}:80") for name in BAD_NAMES]
        web1.must("\n".join(shlex.join(["raftctl", "set", f"svc/web/{name}", value]) for name, value in bad))
        web1.must(f"cd /mnt/raft/svc/web; mkfifo fifo; ln -s {web1.address}:80 link; echo {web1.address}:80 >zz")
        wait_for_servers(proxy, "web1-nginx", "web2-nginx", "zz")
        equal(proxy.must("backends-load web 2>&1 | grep -c ^ignored"), str(len(bad) + 1), "the number of ignored registrations")
        proxy.must("! grep evil /etc/haproxy/svc-web.cfg && [ ! -e /srv/evil ]")

        web2.power_off()
        equal(proxy.must("curl -s 'http://localhost/?[1-3]'").split(), ["web1"] * 3, "the answers with a dead server")
        wait_for_servers(proxy, "web1-nginx", "zz")


@limit(180)
def test_a_proxy_keeps_its_list_and_catches_up(env):
    with booted_site(env, clients={"proxy": "proxy", "web1": "web", "web2": "web"}) as site:
        n1, proxy, web1, web2 = set_up_backends(site)
        proxy.eventually("journalctl -u raftfs-sync@backends-web -n 1 | grep 'has passed'")
        proxy.power_off()
        web2.must("systemctl stop nginx")
        n1.cut_off()
        proxy.boot()
        web1.must("systemctl restart nginx")
        wait_for_message(proxy, "no majority|no node responded")
        equal(loaded_servers(proxy), ["web1-nginx", "web2-nginx"], "the servers in the outage")
        equal(proxy.must("curl -s http://localhost/"), "web1", "the answer in the outage")
        n1.reconnect()
        wait_for_servers(proxy, "web1-nginx")

        web1.must("systemctl stop register@nginx")
        wait_for_message(proxy, "no server is registered")
        equal(proxy.must("curl -s http://localhost/"), "web1", "the answer without a registration")

        n1.must("raftctl access revoke proxy svc/web")
        web2.must("systemctl start nginx")
        wait_for_message(proxy, "does not have read access")
        equal(loaded_servers(proxy), ["web1-nginx"], "the servers without the right")
        n1.must("raftctl access grant proxy read svc/web")
        wait_for_servers(proxy, "web2-nginx")

        # A mistake in the local file does not reach HAProxy either.
        proxy.must("echo nonsense >>/etc/haproxy/svc-web.head; backends-load web 2>&1 | grep 'unknown keyword .nonsense'")
        check("nonsense" not in (proxy.root / "etc/haproxy/svc-web.cfg").read_text(), "the wrong file is installed")
        equal(proxy.must("systemctl restart haproxy; curl -s http://localhost/"), "web2", "the answer after a restart")
        # HAProxy's check accepts an address that the host does not have.
        proxy.must("sed 's/bind :80/bind 10.0.0.99:80/' /recipes/backends/svc-web.head >/etc/haproxy/svc-web.head")
        check("has not loaded" in proxy.run("backends-load web", 60).stderr, "the message after a failed reload")
        equal(proxy.must("systemctl restart haproxy; curl -s http://localhost/"), "web2", "the answer after a failed reload and a restart")
