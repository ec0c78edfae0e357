#!/bin/sh
# Searches all states of synod.pml, and prints a counterexample if there is one. Needs spin and gcc.
#
#   sh spec/check.sh [NAME=VALUE ...]     with the names at the head of synod.pml, and MEMORY_MB
#
# Exit status: 0 the search ended without a violation; 1 a violation; 2 it did not end, or could not begin.
set -eu
settings="SERVERS=3 OBSERVERS=0 BALLOTS=3 SLOTS=2 WINDOW=2 CHANGES=1 CRASHES=1 LOSSES=0 SYNCED=0 QUORUM=shrinking MIN_VOTERS=1 MISTAKE=none TOUR=0 MEMORY_MB=4000"
spec=$(cd "$(dirname "$0")" && pwd)
fail() { printf 'Error: %s\n' "$1" >&2 && exit 2; }

mistakes=$(sed -n '/^#define none /,/^$/s/^#define \([a-z_]*\) .*/\1/p' "$spec/synod.pml" | paste -sd '|' -)
valid="(SERVERS|MIN_VOTERS)=[1-4]|BALLOTS=[1-5]|(SLOTS|WINDOW|CHANGES)=[1-9]|(OBSERVERS|CRASHES|LOSSES|SYNCED|TOUR)=[01]|QUORUM=(shrinking|majority)|MISTAKE=($mistakes)|MEMORY_MB=[0-9]+"
for word in $settings "$@"; do
  printf '%s\n' "$word" | grep -Eqx "$valid" || fail "$word is none of $valid"
  export "${word?}"
done
command -v spin >/dev/null && command -v gcc >/dev/null || fail "spin or gcc is missing. On Debian: apt install spin gcc"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 2' INT TERM
cd "$scratch"
cp "$spec"/*.pml .
for word in $settings; do echo "#define ${word%=*} $(printenv "${word%=*}")"; done >bounded.pml
echo '#include "synod.pml"' >>bounded.pml
spin -o2 -a bounded.pml >&2 || fail "spin refused the model"
gcc -O1 -w -DSAFETY -DNOREDUCE -DNOFAIR "-DMEMLIM=$MEMORY_MB" -o pan pan.c || fail "gcc refused the verifier"
./pan -n -w25 >report || true

if grep -q 'assertion violated' report; then
  spin -o2 -t -T bounded.pml | grep '^n[0-9]'
  sed -n 's/.*assertion violated \(.*\) (at depth.*/violated: \1/p' report
  exit 1
fi
grep -E 'states, stored|total actual memory|elapsed time' report || true
grep -q 'errors: 0' report && ! grep -E 'not completed|too small|MEMLIM|out of memory' report || fail "the search is partial"
echo "no violation"
