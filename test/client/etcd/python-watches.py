"""Watches the key k by gRPC and by JSON. Neither client opens a watch again, so each gets the event only if its stream has stayed."""
import os
import sys

import etcd3
import etcd3gw

port = int(sys.argv[1])
by_grpc, _ = etcd3.client("127.0.0.1", port).watch("k")
by_json, _ = etcd3gw.Etcd3Client("127.0.0.1", port, api_path="/v3/").watch("k")
print("watching", flush=True)
print(next(by_grpc).value.decode(), next(by_json)["kv"]["value"].decode(), flush=True)
os._exit(0)
