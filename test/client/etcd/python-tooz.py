"""What OpenStack's services do with tooz over gRPC, against the server at the port that is given. Ends with status 0 if all of it holds."""
import sys

from tooz import coordination


def start(name):
    """A program that coordinates with others as `name`; its membership ends two seconds after its last heartbeat."""
    url = "etcd3://127.0.0.1:%s?timeout=20&membership_timeout=2" % sys.argv[1]
    one = coordination.get_coordinator(url, name)
    one.start()
    return one


def refuses(error, future):
    try:
        future.get()
    except error:
        return True
    return False


def groups(ann, bob):
    ann.create_group(b"office").get()
    assert refuses(coordination.GroupAlreadyExist, bob.create_group(b"office"))
    assert refuses(coordination.GroupNotCreated, ann.join_group(b"nowhere"))
    joined, left = [], []
    ann.watch_join_group(b"office", lambda event: joined.append(event.member_id))
    ann.watch_leave_group(b"office", lambda event: left.append(event.member_id))
    ann.join_group(b"office", {"floor": 1}).get()
    bob.join_group(b"office", b"").get()
    assert refuses(coordination.MemberAlreadyExist, bob.join_group(b"office"))
    ann.run_watchers()
    assert sorted(joined) == [b"ann", b"bob"], joined
    assert ann.get_members(b"office").get() == {b"ann", b"bob"}
    assert bob.get_member_capabilities(b"office", b"ann").get() == {"floor": 1}
    ann.update_capabilities(b"office", {"floor": 2}).get()
    assert bob.get_member_capabilities(b"office", b"ann").get() == {"floor": 2}
    # Bob's heart stops: he is a member until his lease has ended. Ann's goes on beating.
    while b"bob" in ann.get_members(b"office").get():
        ann.heartbeat()
    ann.run_watchers()
    assert left == [b"bob"] and ann.get_members(b"office").get() == {b"ann"}
    assert refuses(coordination.GroupNotEmpty, ann.delete_group(b"office"))
    ann.leave_group(b"office").get()
    ann.delete_group(b"office").get()
    assert refuses(coordination.GroupNotCreated, ann.get_members(b"office"))


def locks(ann, bob):
    # Nobody waits for a lock here: that ends in a TypeError with Debian's tenacity, whatever server is asked.
    held, wanted = ann.get_lock(b"hall"), bob.get_lock(b"hall")
    assert held.acquire() and not wanted.acquire(blocking=False)
    ann.heartbeat()
    assert held.acquired and held.release()
    assert wanted.acquire(blocking=False) and not held.acquired and wanted.release()


pair = start(b"ann"), start(b"bob")
for part in [groups, locks]:
    print(part.__name__, flush=True)
    part(*pair)
pair[0].stop()
