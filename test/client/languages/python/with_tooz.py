"""What OpenStack's services do with tooz, on the members whose addresses are given. Ends with status 0 if all of it holds."""
import sys
import threading
import time

from tooz import coordination

ENDPOINTS = sys.argv[1].split(",")
# "etcd3" is gRPC, which only older releases of tooz have.
DRIVER = sys.argv[2] if len(sys.argv) > 2 else "etcd3+http"


def start(name, endpoint):
    """A program that coordinates with others as `name`. Its membership ends five seconds after its last heartbeat."""
    one = coordination.get_coordinator("%s://%s?timeout=30&membership_timeout=5" % (DRIVER, endpoint), name)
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
        time.sleep(0.1)
    ann.run_watchers()
    assert left == [b"bob"] and ann.get_members(b"office").get() == {b"ann"}
    assert refuses(coordination.GroupNotEmpty, ann.delete_group(b"office"))
    ann.leave_group(b"office").get()
    ann.delete_group(b"office").get()
    assert refuses(coordination.GroupNotCreated, ann.get_members(b"office"))


def locks(ann, bob):
    held, wanted = ann.get_lock(b"hall"), bob.get_lock(b"hall")
    assert held.acquire() and not wanted.acquire(blocking=False)
    ann.heartbeat()
    assert held.acquired and held.release()
    assert wanted.acquire(blocking=False) and not held.acquired and wanted.release()


def waiting(ann, bob):
    held, wanted = ann.get_lock(b"room"), bob.get_lock(b"room")
    assert held.acquire()
    waiter = threading.Thread(target=wanted.acquire)
    waiter.start()
    ann.heartbeat()
    assert not wanted.acquired and held.release()
    waiter.join()
    assert wanted.acquired and not held.acquire(blocking=False) and wanted.release()


pair = start(b"ann", ENDPOINTS[0]), start(b"bob", ENDPOINTS[-1])
groups(*pair)
locks(*pair)
# By gRPC, waiting for a lock ends in a TypeError with Debian's tenacity, whatever server is asked.
if DRIVER != "etcd3":
    waiting(*pair)
pair[0].stop()
