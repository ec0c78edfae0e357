#!/bin/sh
# Unpacks the etcd of Debian sid into the folder $1, for the tests that need 3.5: etcd is then $1/usr/bin/etcd.
# It needs no root and installs nothing. apt takes the machine's own mirror, and checks the signatures with Debian's keyring.
set -eu
. /etc/os-release
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $VERSION_CODENAME" | head -n 1)
[ "$ID" = debian ] && [ -n "$mirror" ] || { echo "apt knows no mirror of Debian here" >&2; exit 1; }
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
mkdir -p "$1" "$state/lists/partial"
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" >"$state/sid.list"
sid() {
  apt-get -qq -o Dir::Etc::SourceList="$state/sid.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$state/lists" \
    -o Dir::Cache="$state" -o APT::Sandbox::User="$(id -un)" -o APT::Update::Error-Mode=any "$@"
}
sid update
(cd "$state" && sid download etcd-server etcd-client)
for package in "$state"/*.deb; do
  dpkg-deb -x "$package" "$1"
done
