#!/bin/sh
# Runs a server and the usual commands once, which leaves their compiled code in the packages.
# Only the packages' owner may write it, so the Dockerfile runs this before it changes the user.
set -eu

folder=$(mktemp -d)
cd "$folder"
export HOME="$folder"

# A socket in this folder and a free port: the build may share its network with a real server.
export ETCDCTL_ENDPOINTS=unix://socket
synod server \
  --listen-client-urls "$ETCDCTL_ENDPOINTS" \
  --listen-peer-urls http://127.0.0.1:0 \
  --log-level error &
server=$!
trap 'kill $server; wait $server; rm -r "$folder"' EXIT

until [ -S socket ]; do
  kill -0 $server
  sleep 0.1
done

export ETCDCTL_COMMAND_TIMEOUT=60s
for command in "put key value" "get key" "del key" "endpoint health" "member list"; do
  synod $command
  synodctl --as-etcdctl $command
done
synod status
