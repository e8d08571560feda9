#!/bin/sh
# A short demonstration of holdfast on one host.
#
#	quickstart.sh [TREE]
#
# - Start a three-member store and kill its leader while a job runs and clients update a counter.
#   The job still runs exactly once, and no update is lost.
# - Checksum a directory tree, corrupt a copy of one file, and detect the corruption.
# - Map the tree's paths to five nodes and remove one node. Only that node's keys move.
set -eu

tree=${1:-/usr/share/doc}
here=$(cd "$(dirname "$0")/.." && pwd)
PATH=${HOLDFAST_BIN:-$here/build/bin}:$PATH
work=$(mktemp -d "${TMPDIR:-/tmp}/holdfast-quickstart.XXXXXX")
started= # IDs of the background processes; the first is the cluster
finish() {
	for pid in $started; do
		kill "$pid" 2>/dev/null || true
	done
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
trap 'exit 141' PIPE # stop the cluster even if the reader of our output exits

exec 3>&1 # lets run() show a command whose output is redirected

say() {
	if [ -t 1 ]; then
		printf '\n\033[1m%s\033[0m\n' "$*"
	else
		printf '\n%s\n' "$*"
	fi
}

run() {
	printf '  $ %s\n' "$*" >&3
	"$@"
}

fail() {
	echo "quickstart: $*" >&2
	exit 1
}

if [ ! -d "$tree" ]; then
	echo "quickstart: $tree: not a directory" >&2
	exit 66
fi

say "1. Start a replicated store with three members on this host"
echo '  $ paxosd --dev 3 &'
TMPDIR=$work paxosd --dev 3 >"$work/members" 2>"$work/log" &
cluster=$!
started=$cluster
until [ -s "$work/members" ]; do
	kill -0 "$cluster" 2>/dev/null || fail "cannot start the cluster: $(tail -n 1 "$work/log")"
	sleep 0.05
done
sed 's/^/    /' "$work/members"
HOLDFAST_STORE=$(cut -f 2 "$work/members" | paste -s -d , -)
export HOLDFAST_STORE

say "2. Three hosts start the same job, five clients count to 10, and the leader dies"
echo '  $ once -q --wait 2m report -- dlock disk -- sh -c "..." &  # three times'
for host in a b c; do
	once -q --timeout 30s --lost-after 1m --wait 2m report -- dlock --ttl 1m disk -- \
		sh -c "echo >>'$work/runs'; sleep 2; echo report written" >"$work/answer.$host" &
	started="$started $!"
done
# With an idempotency key, a client can retry until it succeeds and is counted only once.
echo '  $ until dcount incr --id NAME hits; do sleep 0.1; done &    # fifty times'
for client in 1 2 3 4 5; do
	for i in $(seq 1 10); do
		until dcount incr --id "$client.$i" hits >/dev/null 2>>"$work/log"; do
			sleep 0.1
		done
	done &
	started="$started $!"
done
until [ -s "$work/runs" ]; do
	kill -0 "$cluster" 2>/dev/null || fail "the cluster exited: $(tail -n 1 "$work/log")"
	sleep 0.05
done
leader=
until [ -n "$leader" ]; do
	leader=$(paxosctl status | awk '$2 == "leader" { print $1; exit }')
done
run kill -KILL "$(awk -v url="$leader" '$2 == url { print $3 }' "$work/members")"
for pid in ${started#"$cluster"}; do
	wait "$pid" || fail "a client failed (status $?)"
done
started=$cluster
answers=$(cat "$work"/answer.* | grep -c '^report written$')
runs=$(grep -c '' "$work/runs")
echo "  the job ran $runs time; hosts that have its result: $answers"
hits=$(run dcount get hits)
echo "  $hits"
[ "$answers $runs $hits" = "3 1 50" ] || fail "an update was lost or duplicated"
kill "$cluster"
wait "$cluster" || fail "the cluster did not shut down cleanly (status $?)"
started=

say "3. Checksum every file under $tree"
run ckcheck sum -r -o "$work/SHA256SUMS" "$tree"
files=$(wc -l <"$work/SHA256SUMS")
echo "  $files files; the first two lines of the manifest:"
head -n 2 "$work/SHA256SUMS" | cut -c 1-100 | sed 's/^/    /'
run ckcheck check -q "$work/SHA256SUMS" >&3 || fail "an untouched tree must be OK"
echo "  every file is OK"

say "4. Change one byte in a copy of a file"
victim=$(find "$tree" -type f -size +0c | LC_ALL=C sort | head -n 1)
[ -n "$victim" ] || fail "every file under $tree is empty"
cp "$victim" "$work/copy"
cp "$victim" "$work/intact"
(cd "$work" && ckcheck sum copy intact >COPIES)
printf '\377' | dd of="$work/copy" bs=1 conv=notrunc 2>/dev/null
if cmp -s "$work/copy" "$work/intact"; then # the first byte already had that value
	printf '\376' | dd of="$work/copy" bs=1 conv=notrunc 2>/dev/null
fi
code=0
(cd "$work" && run ckcheck check COPIES) >"$work/verdicts" 2>"$work/summary" || code=$?
sed 's/^/  /' "$work/verdicts"
if [ "$code" != 1 ] || [ "$(cat "$work/verdicts")" != 'FAILED	copy
OK	intact' ]; then
	fail "the corruption was not detected (status $code)"
fi
echo "  only the corrupt file is reported, and the exit status is 1"

say "5. Map every path to one of five nodes"
ckcheck sum -r -z -a crc32c "$tree" | cut -z -c 11- >"$work/paths"
run hashring map -0 -N n1,n2,n3,n4,n5 <"$work/paths" >"$work/five"
tr '\n\0' ' \n' <"$work/five" | awk -F '\t' '{ count[$NF]++; all++ }
	END {
		for (n in count)
			printf "    %s  %6d keys  %4.1f %%\n", n, count[n], 100 * count[n] / all
	}' | sort

say "6. Remove node n3"
run hashring map -0 -N n1,n2,n4,n5 <"$work/paths" >"$work/four"
paste -z "$work/five" "$work/four" | tr '\n\0' ' \n' | awk -F '\t' '
	{ old = $(NF / 2); new = $NF; all++ }
	old != new { moved++; if (old != "n3") wrong++ }
	old == "n3" { share++ }
	END {
		printf "  %d of %d keys moved; n3 had %d; ", moved, all, share
		printf "keys that moved between other nodes: %d\n", wrong
		exit moved != share || wrong > 0
	}' || fail "a key moved unnecessarily"

say "Next: man $here/man/holdfast.7, man $here/man/paxosd.1, $here/examples"
