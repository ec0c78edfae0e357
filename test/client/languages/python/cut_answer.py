"""Reads RangeStream, pauses until its input ends, reads on, and prints the code with which the stream fails."""

import sys

import grpc

KEYS_FROM_K_TO_L = b"\x0a\x01k\x12\x01l"

with grpc.insecure_channel(sys.argv[1], options=[("grpc.enable_http_proxy", 0)]) as channel:
    stream = channel.unary_stream("/etcdserverpb.KV/RangeStream")(KEYS_FROM_K_TO_L)
    next(stream)
    print("paused", flush=True)
    sys.stdin.read()
    try:
        for _ in stream:
            pass
    except grpc.RpcError as error:
        print("code", error.code().value[0])
