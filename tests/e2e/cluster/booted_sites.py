"""Runs the commands of docs/guide/sites.md on hosts with real systemd, while a writer records its acknowledged writes."""

import re
import time

from harness import check, limit, wait_for
from recipe_site import booted_site

WRITER = ('for ((n = 1; ; n++)); do if echo $n 2>/dev/null >/mnt/raft/written/$n; then echo "$n $(date +%s.%N)" >>/srv/acknowledged; fi; '
          "sleep 0.05; done")


class Writer:
    def __init__(self, host):
        self.journal = host.root / "srv/acknowledged"
        host.must("mkdir /mnt/raft/written; touch /srv/acknowledged")
        host.start(WRITER)

    def acknowledged(self):
        """Returns {file name: time of the acknowledgement}."""
        return {name: float(date) for name, date in re.findall(r"(\d+) ([\d.]+)\n", self.journal.read_text())}

    def wait_for_more(self):
        count = len(self.acknowledged())
        wait_for(lambda: len(self.acknowledged()) > count + 10, 60, "more acknowledged writes")

    def find_missing(self, host):
        acknowledged = self.acknowledged()
        present = set(host.must("raftctl ls written").split())
        return {name: date for name, date in acknowledged.items() if name not in present}


@limit(600)
def test_drill_switchover_takeover_and_return(env):
    with booted_site(env, nodes=["a", "b", "c"], clients={"web": None}, others=["d", "e", "f"]) as site:
        main, standbys, a, d = site.nodes, [site[name] for name in "def"], site["a"], site["d"]
        for host in standbys:
            site.join(host, "--role standby")
        writer = Writer(site["web"])
        writer.wait_for_more()
        d.eventually("raftctl drill /mnt/drill -- sh -c 'test -e /mnt/drill/written/1 && rm -r /mnt/drill/written'")
        for target in "d", "a":
            a.must(f"raftctl switchover {target} --yes")
            writer.wait_for_more()
        check(not writer.find_missing(d), f"a switchover or the drill has lost {writer.find_missing(d)}")

        for host in main:
            site.network.cut(host.name, "d", "e", "f")
        writer.wait_for_more()
        site.each(lambda host: host.power_off(), main)
        began = time.time()
        said = d.must("raftctl takeover --yes-i-may-lose-data", 120)
        safe_date = time.mktime(time.strptime(re.search(r"acknowledged before (.*)\.", said)[1], "%Y-%m-%d %H:%M:%S"))
        writer.wait_for_more()
        env.note(f"the writer continues {time.time() - began:.0f} s after the command began")
        lost = writer.find_missing(d)
        check(lost and min(lost.values()) >= safe_date, f"the takeover has promised all before {safe_date}, and has lost {lost}")

        site.network.heal()
        site.each(lambda host: host.boot(), main)
        address, token = d.must("raftctl token create --role standby --uses 3").split()[2:]
        answers = [host.must(f"raftctl rejoin {address} {token}", 120) for host in main]
        counts = [int(count[1]) if (count := re.search(r"(\d+) changes? w\w+ made only at the old site", said)) else 0 for said in answers]
        most = counts.index(max(counts))
        main[most].must(re.search(r"(?m)^ *(raftctl merge .*)$", answers[most])[1] + " --yes")
        d.must("raftctl switchover a --yes")
        writer.wait_for_more()
        check(not writer.find_missing(a), f"after the merge, these writes are missing: {writer.find_missing(a)}")
        for host in main:
            host.eventually("raftctl doctor; test -e /mnt/raft/written/1")
