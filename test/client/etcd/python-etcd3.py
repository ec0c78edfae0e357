"""What programs do with python-etcd3, unchanged, against the server at the port that is given. Ends with status 0 if all of it holds."""
import sys
import threading

import etcd3

PORT = int(sys.argv[1])
LOGIN = dict(zip(["user", "password", "ca_cert"], sys.argv[2:]))


def connect():
    return etcd3.client(host="127.0.0.1", port=PORT, timeout=20, **LOGIN)


def keys_and_prefixes(client):
    client.put("a/1", b"one")
    client.put("a/2", b"\x00\xff")
    client.put("a/3", "")
    client.put("b", "other")
    value, meta = client.get("a/1")
    assert (value, meta.key, meta.version) == (b"one", b"a/1", 1), (value, meta.key, meta.version)
    assert client.get("missing") == (None, None)
    assert [value for value, _ in client.get_prefix("a/")] == [b"one", b"\x00\xff", b""]
    newest = client.get_prefix("a/", sort_order="descend", sort_target="mod")
    assert [meta.key for _, meta in newest] == [b"a/3", b"a/2", b"a/1"]
    assert len(list(client.get_all())) >= 4
    assert client.put_if_not_exists("b", "again") is False
    assert client.replace("b", "other", "new") is True
    assert client.put("b", "newer", prev_kv=True).prev_kv.value == b"new"
    assert client.delete("b") is True and client.delete("b") is False
    assert client.delete_prefix("a/").deleted == 3


def transactions(client):
    on = client.transactions
    put_and_get = [on.put("t", "1"), on.get("t")]
    done, answers = client.transaction(compare=[on.create("t") == 0, on.version("t") < 1], success=put_and_get, failure=[])
    assert done and answers[1][0][0] == b"1", answers
    done, answers = client.transaction(compare=[on.value("t") == "2"], success=[on.delete("t")], failure=[on.get("t")])
    assert not done and answers[0][0][0] == b"1", answers
    revision = client.get("t")[1].mod_revision
    done, _ = client.transaction(compare=[on.mod("t") == revision], success=[on.txn([on.value("t") > "0"], [on.delete("t")], [])], failure=[])
    assert done and client.get("t") == (None, None)


def watches(client):
    start = client.get_response("w").header.revision + 1
    client.put("w/1", "past")
    events, cancel = client.watch_prefix("w/", start_revision=start, prev_kv=True)
    assert next(events).value == b"past"
    client.put("w/1", "live")
    event = next(events)
    assert (event.value, event.prev_value) == (b"live", b"past")
    client.delete("w/1")
    event = next(events)
    assert isinstance(event, etcd3.events.DeleteEvent) and event.key == b"w/1" and event.prev_value == b"live"
    cancel()
    client.compact(client.get_response("w").header.revision)
    compacted = threading.Event()
    client.add_watch_callback("w/1", lambda told: isinstance(told, etcd3.exceptions.RevisionCompactedError) and compacted.set(), start_revision=start)
    assert compacted.wait(20), "a watch of what was compacted fails"


def leases(client):
    events, cancel = client.watch("leased")
    kept = client.lease(60)
    client.put("kept", "1", lease=kept)
    assert kept.refresh()[0].TTL == 60 and kept.granted_ttl == 60 and 0 < kept.remaining_ttl <= 60
    assert kept.keys == [b"kept"]
    client.put("leased", "1", lease=client.lease(1))
    assert isinstance(next(events), etcd3.events.PutEvent)
    assert isinstance(next(events), etcd3.events.DeleteEvent), "the lease ends, and its key with it"
    cancel()
    kept.revoke()
    assert client.get("kept") == (None, None)


def locks(client):
    # Nobody waits for a lock here: that ends in a TypeError with Debian's tenacity, whatever server is asked.
    held, wanted = client.lock("hall", ttl=20), connect().lock("hall", ttl=20)
    assert held.acquire() and held.is_acquired()
    assert wanted.acquire(timeout=0) is False and wanted.release() is False
    assert held.refresh()[0].TTL == 20
    assert held.release() and not held.is_acquired()
    assert wanted.acquire(timeout=0) and wanted.is_acquired() and wanted.release()


def members(client):
    assert client.status().version and client.status().leader is not None
    assert [list(member.client_urls) for member in client.members] == [["%s://127.0.0.1:%d" % ("https" if LOGIN else "http", PORT)]]
    assert list(client.list_alarms()) == []


for part in [keys_and_prefixes, transactions, watches, leases, locks, members]:
    print(part.__name__, flush=True)
    part(connect())
