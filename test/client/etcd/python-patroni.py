"""Patroni logs in at the server at the port that is given, writes and reads. Ends with status 0 if that works."""
import os
import sys

from patroni.dcs import get_dcs

port, username, password, *options = sys.argv[1:]
ann = get_dcs({
    "etcd3": {"hosts": ["127.0.0.1:" + port], "username": username, "password": password, "use_proxies": "use_proxies" in options},
    "scope": "demo", "name": "ann", "ttl": 30, "loop_wait": 1, "retry_timeout": 10,
})
assert ann.attempt_to_acquire_leader()
while ann.get_cluster().is_unlocked():
    ann.event.wait(1)
    ann.event.clear()
assert ann.get_cluster().leader.name == "ann"
os._exit(0)  # its thread watches on
