"""Damage in the log of one node: the node names the file and the offset, and exits. The other nodes continue. With a good copy
of the file, the node starts again."""

import os
import re
import shutil

from clusters import make_leader
from harness import check, equal, limit, wait_for

SEGMENT_BYTES = 16 << 20
NEEDLES = 40


def needle(i):
    return b"needle-%04d-" % i + b"n" * 500


def fill(cluster, segments):
    """Write values that are easy to find, until the log has at least `segments` segments."""
    m = cluster.mount()
    ballast = os.urandom(1 << 20)
    for i in range(NEEDLES):
        (m / f"needle{i}").write_bytes(needle(i))
    if segments > 1:
        for i in range(SEGMENT_BYTES // len(ballast) * (segments - 1) + 2):
            with open(m / "ballast", "r+b" if i else "wb", buffering=0) as f:
                f.write(ballast)
    for i in range(NEEDLES, 2 * NEEDLES):
        (m / f"needle{i}").write_bytes(needle(i))
    cluster.wait_agreed()
    return m


def files_with(directory, data):
    """[(path, offset)] of `data` in the files of a log."""
    found = []
    for name in sorted(os.listdir(directory)):
        path = directory / name
        at = path.read_bytes().find(data)
        if at >= 0:
            found.append((path, at))
    return found


def flip(path, at):
    with open(path, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 0x10]))


def victim_of(cluster):
    leader = cluster.wait_leader()
    return next(id for id in cluster.ids if id != leader)


def refuses(cluster, id, path, at):
    """Start the node. It must exit with an error that names the file and an offset near `at`, and must not crash."""
    before = len(cluster.log(id).read_bytes())
    cluster.start(id)
    code = cluster.nodes[id].wait(10, "its refusal to start")
    said = cluster.log(id).read_bytes()[before:].decode(errors="replace")
    check(0 < code < 99, f"exit code {code}: {said}")
    error = " ".join(line for line in said.splitlines() if " E " in line)
    check(path.name in error, f"{path.name} is not named: {said}")
    numbers = [int(n) for n in re.findall(r"\d+", error.split(path.name, 1)[1])]
    check(numbers, f"no offset is named: {said}")
    if at is not None:
        check(any(at - 4096 <= n <= at + 4096 for n in numbers), f"no number near offset {at} is named: {said}")
    return error


def others_go_on(cluster, m, id, text):
    (m / "meanwhile").write_text(text)
    equal((m / "meanwhile").read_text(), text, "content with two nodes")
    check(id not in cluster.status(), f"the damaged node {id} answers")
    for i in range(2 * NEEDLES):
        equal((m / f"needle{i}").read_bytes(), needle(i), f"needle {i}")


@limit(60)
def test_a_flipped_bit_before_the_tail_is_refused_with_file_and_offset_and_a_good_copy_puts_it_right(env):
    with env.cluster() as cluster:
        m = fill(cluster, 1)
        id = victim_of(cluster)
        cluster.stop(id)
        data = cluster.data(id)
        good = env.dir / "good"
        shutil.copytree(data, good)
        path, at = files_with(data / "wal", needle(NEEDLES // 2))[0]
        for place in (at + 20, at + 480): # in the payload, at its beginning and at its end
            flip(path, place)
            damaged = path.read_bytes()
            refuses(cluster, id, path, at)
            others_go_on(cluster, m, id, f"while {place} is damaged")
            check(path.read_bytes() == damaged, "the refused node changed the damaged file")
            flip(path, place)
        flip(path, at + 20)
        shutil.rmtree(data)
        shutil.copytree(good, data)
        cluster.start(id)
        cluster.wait_agreed()
        others = [i for i in cluster.ids if i != id]
        cluster.kill(others[0]) # now the repaired node counts for the majority
        (m / "after").write_text("works")
        equal((m / "after").read_text(), "works", "content with the repaired node in the majority")


@limit(90)
def test_a_truncated_segment_in_the_middle_is_refused(env):
    with env.cluster() as cluster:
        m = fill(cluster, 2)
        id = victim_of(cluster)
        cluster.stop(id)
        path, at = files_with(cluster.data(id) / "wal", needle(NEEDLES // 2))[0]
        whole = path.read_bytes()
        for size in (at + 100, at - 200, 10, 0):
            os.truncate(path, size)
            refuses(cluster, id, path, None)
            others_go_on(cluster, m, id, f"while only {size} bytes are left")
            equal(path.stat().st_size, size, "size of the truncated file after the refusal")
            path.write_bytes(whole)
        cluster.start(id)
        cluster.wait_agreed()


@limit(60)
def test_a_missing_newest_segment_is_refused(env):
    with env.cluster() as cluster:
        m = fill(cluster, 2)
        id = victim_of(cluster)
        cluster.stop(id)
        path, _ = files_with(cluster.data(id) / "wal", needle(2 * NEEDLES - 1))[0]
        gone = env.dir / "gone"
        os.rename(path, gone)
        before = len(cluster.log(id).read_bytes())
        cluster.start(id)
        code = cluster.nodes[id].wait(10, "its refusal to start")
        said = cluster.log(id).read_bytes()[before:].decode(errors="replace")
        check(0 < code < 99 and path.name in said, f"exit code {code} with {path.name} missing: {said}")
        others_go_on(cluster, m, id, "while a segment is missing")
        os.rename(gone, path)
        cluster.start(id)
        cluster.wait_agreed()


@limit(60)
def test_a_newest_segment_truncated_below_what_was_applied_is_refused(env):
    """A crash could have truncated the log there, but the node's state already contains later entries."""
    with env.cluster() as cluster:
        m = fill(cluster, 1)
        id = victim_of(cluster)
        cluster.stop(id)
        path, at = files_with(cluster.data(id) / "wal", needle(NEEDLES // 2))[0]
        whole = path.read_bytes()
        os.truncate(path, at + 100)
        before = len(cluster.log(id).read_bytes())
        cluster.start(id)
        code = cluster.nodes[id].wait(10, "its refusal to start")
        check(0 < code < 99, f"exit code {code}: {cluster.log(id).read_bytes()[before:]!r}")
        others_go_on(cluster, m, id, "while the tail is missing")
        path.write_bytes(whole)
        cluster.start(id)
        cluster.wait_agreed()


@limit(60)
def test_a_torn_tail_is_cut_off_and_the_rest_is_kept(env):
    """The log ends with a part of a record, as after a power loss during a write. It was never acknowledged, so nothing is lost."""
    with env.cluster() as cluster:
        m = fill(cluster, 1)
        id = victim_of(cluster)
        cluster.kill(id)
        newest = max(files_with(cluster.data(id) / "wal", needle(2 * NEEDLES - 1)), key=lambda found: found[0].name)
        path, at = newest
        raw = path.read_bytes()
        end = len(raw.rstrip(b"\0"))
        check(at < end, "the last value is after the end of the log")
        with open(path, "r+b") as f:
            f.seek((end + 63) // 64 * 64)
            f.write(os.urandom(300))
        before = len(cluster.log(id).read_bytes())
        cluster.start(id)
        wait_for(lambda: id in cluster.status() or not cluster.nodes[id].running(), 10, "the node to start or to refuse")
        said = cluster.log(id).read_bytes()[before:].decode(errors="replace")
        if cluster.nodes[id].running():
            cluster.wait_agreed()
        else: # the node may also refuse to start, if it names the file
            check(path.name in said, f"{path.name} is not named: {said}")
            path.write_bytes(raw)
            cluster.start(id)
            cluster.wait_agreed()
        for i in range(2 * NEEDLES):
            equal((m / f"needle{i}").read_bytes(), needle(i), f"needle {i}")


@limit(60)
def test_a_damaged_hard_state_or_identity_is_refused_and_named(env):
    """Damages each small file of the log's directory. The node must refuse to start: without its old vote, it could vote twice."""
    with env.cluster() as cluster:
        m = fill(cluster, 1)
        id = victim_of(cluster)
        cluster.stop(id)
        wal = cluster.data(id) / "wal"
        small = [wal / name for name in sorted(os.listdir(wal)) if (wal / name).stat().st_size < 1 << 20]
        small.remove(wal / "probe")
        (wal / "probe").write_bytes(b"x")  # has no data, so the last start must succeed
        check(small, f"no small file in {wal}: {os.listdir(wal)}")
        for path in small:
            whole = path.read_bytes()
            for damaged in (os.urandom(len(whole)), b""):
                path.write_bytes(damaged)
                before = len(cluster.log(id).read_bytes())
                cluster.start(id)
                code = cluster.nodes[id].wait(10, f"its refusal with a damaged {path.name}")
                said = cluster.log(id).read_bytes()[before:].decode(errors="replace")
                check(0 < code < 99, f"exit code {code} with a damaged {path.name}: {said}")
                check(path.name in said, f"{path.name} is not named: {said}")
            path.write_bytes(whole)
        others_go_on(cluster, m, id, "meanwhile")
        cluster.start(id)
        cluster.wait_agreed()


@limit(60)
def test_a_damaged_store_is_refused_or_rebuilt_but_never_served(env):
    with env.cluster() as cluster:
        m = fill(cluster, 1)
        id = victim_of(cluster)
        cluster.stop(id)
        store = cluster.data(id) / "store"
        tables = [p for p in sorted(store.iterdir()) if p.suffix == ".sst"]
        check(tables, f"no table in {store}: {os.listdir(store)}")
        for path in tables:
            raw = bytearray(path.read_bytes())
            for at in range(0, len(raw), 256):
                raw[at] ^= 0x55
            path.write_bytes(raw)
        cluster.start(id)
        wait_for(lambda: not cluster.nodes[id].running() or cluster.agreed(), 15, "the node to refuse or to catch up")
        (m / "meanwhile").write_text("text")
        for i in range(2 * NEEDLES):
            equal((m / f"needle{i}").read_bytes(), needle(i), f"needle {i}")


@limit(60)
def test_rethinkdb_5289_a_node_that_lost_its_data_cannot_vote_under_its_old_id(env):
    """Nodes 1 and 2 have an acknowledged value. Node 1 loses its disk while node 2 is down. Nodes 1 and 3 must not form a
    quorum, because neither has the value. Once node 2 is back, the value is there."""
    with env.cluster(n=3) as cluster:
        cluster.wait_agreed()
        leader = cluster.wait_leader()
        lost, away = [id for id in cluster.ids if id != leader]
        cluster.kill(away)
        cluster.ctl("set", "durable", "yes")
        cluster.kill(leader, lost)
        shutil.rmtree(cluster.data(lost))
        cluster.start(lost, away)
        for id in (lost, away):
            wait_for(lambda: f"node {lost} has lost its data" in cluster.log(id).read_text(), 10,
                     f"node {id} says that node {lost} lost its data")
        cluster.ctl("--timeout", "1", "get", "durable", code=3)
        cluster.start(leader)
        cluster.wait_leader(among=[leader, away], seconds=10)
        equal(cluster.ctl("get", "durable").stdout.decode(), "yes", "the acknowledged value")


@limit(60)
def test_a_founder_that_lost_its_data_is_refused_by_a_founder_that_never_met_it(env):
    with env.cluster(start=False) as cluster:
        cluster.start(1, 2)
        cluster.wait_leader(among=[1, 2], seconds=10)
        cluster.kill(2)
        cluster.start(3)
        cluster.ctl("--timeout", "20", "set", "durable", "yes")
        cluster.kill(1, 3)
        shutil.rmtree(cluster.data(2))
        cluster.start(2, 3)
        wait_for(lambda: "node 2 has lost its data" in cluster.log(3).read_text(), 10, "node 3 to refuse node 2")
        cluster.ctl("--timeout", "1", "get", "durable", code=3)
        cluster.start(1)
        cluster.wait_leader(among=[1, 3], seconds=10)
        equal(cluster.ctl("get", "durable").stdout.decode(), "yes", "the acknowledged value")


@limit(90)
def test_empty_founders_that_hear_a_node_with_data_create_no_second_cluster(env):
    with env.cluster() as cluster:
        cluster.kill(1, 2, 3)
        cluster.start()  # a leader of term 1 would take the old entries for its own, and notice a rollback
        cluster.ctl("--timeout", "20", "set", "durable", "yes")
        cluster.wait_agreed()
        cluster.kill(2, 3)
        for id in 2, 3:
            shutil.rmtree(cluster.data(id))
        wait_for(lambda: cluster.status()[1]["role"] == "pre-candidate", 10, "node 1 to miss the others")
        cluster.start(2, 3)
        cluster.ctl("--timeout", "5", "--endpoint", cluster.address(2), "set", "second", "cluster", code=3)
        for id in 2, 3:
            check("node 1 has data" in cluster.log(id).read_text(), f"node {id} does not say why it waits")

        cluster.kill(1, 2, 3)  # without the old node, this is a first start
        cluster.start(2, 3)
        cluster.ctl("--timeout", "20", "--endpoint", cluster.address(2), "set", "second", "cluster")


@limit(90)
def test_empty_founders_that_a_leader_refuses_create_no_second_cluster(env):
    with env.cluster() as cluster:
        make_leader(cluster, 1)
        cluster.ctl("set", "durable", "yes")
        cluster.wait_agreed()
        cluster.kill(2, 3)
        for id in 2, 3:
            shutil.rmtree(cluster.data(id))
        cluster.start(2, 3)  # node 1 still leads, so it refuses them
        cluster.ctl("--timeout", "5", "--endpoint", cluster.address(2), "set", "second", "cluster", code=3)
        for id in 2, 3:
            check("-> leader" not in cluster.log(id).read_text().rpartition("new data directory")[2], f"node {id} was elected")


@limit(60)
def test_damage_found_while_running_ends_the_node_and_the_others_go_on(env):
    with env.cluster() as cluster:
        m = cluster.mount()
        leader = cluster.wait_leader()
        away = next(id for id in cluster.ids if id != leader)
        cluster.kill(away)
        for i in range(NEEDLES):
            (m / f"needle{i}").write_bytes(needle(i))
        rest = [id for id in cluster.ids if id != away]
        cluster.stop(*rest) # after a restart, no part of the log is in the node's memory
        cluster.start(*rest)
        leader = cluster.wait_leader(among=rest)
        path, at = files_with(cluster.data(leader) / "wal", needle(7))[0]
        flip(path, at)
        cluster.start(away) # this node lacks the entries, so the leader must read them from its damaged log
        code = cluster.nodes[leader].wait(10, "its end")
        check(0 < code < 99, f"exit code {code}")
        said = cluster.log(leader).read_text(errors="replace")
        check(path.name in said and "has changed since it was written" in said, f"{path.name} is not named: {said[-800:]}")
        for i in range(NEEDLES):
            equal((m / f"needle{i}").read_bytes(), needle(i), f"needle {i}")
        refuses(cluster, leader, path, at) # the node does not start again either
        flip(path, at)
        cluster.start(leader)
        cluster.wait_agreed()
