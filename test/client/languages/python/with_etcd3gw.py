"""What programs do with etcd3gw, on the members whose addresses are given. Ends with status 0 if all of it holds."""
import queue
import sys
from concurrent.futures import ThreadPoolExecutor

import etcd3gw
from etcd3gw.watch import Watcher

ENDPOINTS = sys.argv[1].split(",")
PATIENCE_SECONDS = 20


def connect(index):
    host, port = ENDPOINTS[index % len(ENDPOINTS)].split(":")
    return etcd3gw.client(host=host, port=int(port))


def keys(db, other):
    assert db.create("colour", b"\0green") and not other.create("colour", "red")
    assert other.get("colour") == [b"\0green"]
    assert db.replace("colour", b"\0green", "blue") and not other.replace("colour", b"\0green", "red")
    assert other.delete("colour") and db.get("colour") == []
    assert len(db.members()) == len(ENDPOINTS)


def leases(db, other):
    lease = db.lease(60)
    db.put("worker", "up", lease=lease)
    assert lease.refresh() == 60 and lease.keys() == [b"worker"]
    assert lease.revoke() and other.get("worker") == []
    with db.lock("hall") as held:
        assert held.is_acquired() and not other.lock("hall").acquire()
    assert other.lock("hall").acquire()


def watch_amid_writers(db, _):
    """The client parses each HTTP chunk as one message. If two share a chunk, its thread ends and tells nobody."""
    names = ["busy/%03d" % number for number in range(200)]
    events = queue.Queue()
    revision = int(db.status()["header"]["revision"])
    watcher = Watcher(db, "busy/", events.put, range_end="busy0", start_revision=revision + 1)
    with ThreadPoolExecutor(8) as threads:
        assert all(threads.map(lambda index: connect(index).put(names[index], "x"), range(len(names))))
    seen = []
    try:
        while len(seen) < len(names):
            seen.append(events.get(timeout=PATIENCE_SECONDS)["kv"])
    except queue.Empty:
        raise AssertionError("the watch fell silent after %d events" % len(seen)) from None
    finally:
        watcher.stop()
    assert sorted(pair["key"].decode() for pair in seen) == names
    revisions = [int(pair["mod_revision"]) for pair in seen]
    assert revisions == sorted(revisions)


for part in [keys, leases, watch_amid_writers]:
    part(connect(0), connect(1))
