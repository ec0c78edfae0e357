#!/bin/sh
# Builds the etcd that Synod is compared with into the folder $1: etcd, etcdctl and etcdutl, of the release that test/support/peer/go.mod pins.
# It needs the Go that this file names. The first build takes a few minutes, and Go keeps its parts for the next.
set -eu
mkdir -p "$1"
folder=$(cd "$1" && pwd)
cd "$(dirname "$0")/../test/support/peer"
go build -o "$folder/etcd" go.etcd.io/etcd/server/v3
go build -o "$folder" go.etcd.io/etcd/etcdctl/v3 go.etcd.io/etcd/etcdutl/v3
