"""How two Patroni agree on a leader, without their PostgreSQL, on the members whose addresses are given.

A user and a password may follow the addresses. Ends with status 0 if all of it holds.
"""
import json
import os
import sys

from patroni.dcs import get_dcs

TTL = 5
LOGIN = dict(zip(["username", "password"], sys.argv[2:]))


def start(name):
    return get_dcs({
        "etcd3": {"hosts": sys.argv[1].split(","), **LOGIN},
        "scope": "demo", "name": name, "ttl": TTL, "loop_wait": 1, "retry_timeout": 10,
    })


def wait(one, holds):
    """Sleeps as Patroni does until its watch tells of a change."""
    while not holds(one.get_cluster()):
        one.event.wait(1)
        one.event.clear()


ann, bob = start("ann"), start("bob")
assert ann.initialize(create_new=True) and not bob.initialize(create_new=True)
assert ann.set_config_value(json.dumps({"ttl": TTL}))
for one in [ann, bob]:
    one.get_cluster()
    assert one.touch_member({"role": "replica", "name": "café"})
assert ann.attempt_to_acquire_leader() and not bob.attempt_to_acquire_leader()
wait(bob, lambda seen: seen.leader and seen.leader.name == "ann" and len(seen.members) == 2)

wait(ann, lambda seen: seen.leader)
config = bob.get_cluster().config
assert bob.set_config_value("{}", config.version) and not ann.set_config_value("{}", config.version)
assert ann.update_leader(ann.get_cluster(), 4711)
wait(bob, lambda seen: seen.status.last_lsn == 4711)

# Ann's heart stops: her keys end with her lease, and Bob, whose heart goes on, takes over.
wait(bob, lambda seen: bob.touch_member({"role": "replica"}) and seen.is_unlocked())
assert bob.attempt_to_acquire_leader() and not ann.attempt_to_acquire_leader()
assert ann.delete_cluster()
wait(bob, lambda seen: not seen.members and not seen.initialize)
sys.stdout.flush()
os._exit(0)  # threads of both watch on
