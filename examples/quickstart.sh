#!/bin/sh
# A short demonstration of holdfast on one host.
#
#	quickstart.sh [TREE]
#
# - Kill a release script halfway, and resume it. No finished step runs again.
# - Start a three-member store and kill its leader while a job runs and clients update a counter.
#   The job still runs exactly once, and no update is lost.
# - Checksum a directory tree, corrupt a copy of one file, and detect the corruption.
# - Map the tree's paths to five nodes and remove one node. Only that node's keys move.
set -eu

tree=${1:-/usr/share/doc}
here=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d "$(realpath "${TMPDIR:-/tmp}")/holdfast-quickstart.XXXXXX")
started= # IDs of the background processes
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

indent() {
	sed 's/^/    /'
}

fail() {
	echo "quickstart: $*" >&2
	exit 1
}

if [ ! -d "$tree" ]; then
	echo "quickstart: $tree: not a directory" >&2
	exit 66
fi
tree=$(realpath "$tree")
cd "$work"

say "1. Kill a release script halfway, as if its host had died, and resume it"
cat >release <<'END'
once step migrate -- ./migrate
once step build --on-crash rerun -- ./build
once step deploy -- ./deploy
END
# Each command logs its name, and the first attempt to build never ends.
for step in migrate build deploy; do
	echo "echo $step >>ran; [ $step.\$ONCE_ATTEMPT != build.1 ] || sleep 1h" >"$step"
	chmod +x "$step"
done
export HOLDFAST_STORE="local:$work/store.db"
run cat release | indent
echo '  $ once release-812 -- sh -e release &'
once release-812 -- sh -e release 2>log &
started=$!
until grep -qs build ran; do
	kill -0 "$started" 2>/dev/null || fail "the release ended early: $(tail -n 1 log)"
	sleep 0.05
done
run kill -KILL "$started"
started=
run once --wait 2m release-812 -- sh -e release 2>log || fail "cannot resume: $(cat log)"
indent <log
echo "  the commands ran in this order: $(paste -s -d ' ' ran)"
[ "$(paste -s -d ' ' ran)" = 'migrate build build deploy' ] || fail "a step was lost or repeated"

say "2. Start a replicated store with three members on this host"
echo '  $ paxosd --dev 3 &'
TMPDIR=$work paxosd --dev 3 >members 2>log &
cluster=$!
started=$cluster
until [ -s members ]; do
	kill -0 "$cluster" 2>/dev/null || fail "cannot start the cluster: $(tail -n 1 log)"
	sleep 0.05
done
indent <members
HOLDFAST_STORE=$(cut -f 2 members | paste -s -d , -)

say "3. Three hosts start the same job, five clients count to 10, and the leader dies"
echo '  $ once -q --wait 2m report -- dlock disk -- sh -c "..." &  # three times'
for host in a b c; do
	once -q --timeout 30s --lost-after 1m --wait 2m report -- dlock --ttl 1m disk -- \
		sh -c 'echo >>runs; until [ -e killed ]; do sleep 0.1; done; echo report written' \
		>"answer.$host" &
	started="$started $!"
done
# With an idempotency key, a client can retry until it succeeds and is counted only once.
echo '  $ until dcount incr --id NAME hits; do sleep 0.1; done &    # fifty times'
for client in 1 2 3 4 5; do
	for i in $(seq 1 10); do
		until dcount incr --id "$client.$i" hits >/dev/null 2>>log; do
			sleep 0.1
		done
	done &
	started="$started $!"
done
until [ -s runs ]; do
	kill -0 "$cluster" 2>/dev/null || fail "the cluster exited: $(tail -n 1 log)"
	sleep 0.05
done
leader=
until [ -n "$leader" ]; do
	leader=$(paxosctl status | awk '$2 == "leader" { print $1; exit }')
done
run kill -KILL "$(awk -v url="$leader" '$2 == url { print $3 }' members)"
touch killed
for pid in ${started#"$cluster"}; do
	wait "$pid" || fail "a client failed (status $?)"
done
started=$cluster
answers=$(cat answer.* | grep -c '^report written$')
runs=$(grep -c '' runs)
echo "  the job ran $runs time; hosts that have its result: $answers"
hits=$(run dcount get hits)
echo "  $hits"
[ "$answers $runs $hits" = "3 1 50" ] || fail "an update was lost or duplicated"
kill "$cluster"
wait "$cluster" || fail "the cluster did not shut down cleanly (status $?)"
started=

say "4. Checksum every file under $tree, then change one byte in a copy"
run ckcheck sum -r -o SHA256SUMS "$tree"
run ckcheck check -q SHA256SUMS >&3 || fail "an untouched tree must be OK"
echo "  all $(wc -l <SHA256SUMS) files are OK"
victim=$(find "$tree" -type f -size +0c | LC_ALL=C sort | head -n 1)
[ -n "$victim" ] || fail "every file under $tree is empty"
cp "$victim" copy
cp "$victim" intact
ckcheck sum copy intact >COPIES
printf '\377' | dd of=copy bs=1 conv=notrunc 2>/dev/null
if cmp -s copy intact; then # the first byte already had that value
	printf '\376' | dd of=copy bs=1 conv=notrunc 2>/dev/null
fi
code=0
run ckcheck check COPIES >verdicts 2>summary || code=$?
sed 's/^/  /' verdicts
if [ "$code" != 1 ] || [ "$(cat verdicts)" != 'FAILED	copy
OK	intact' ]; then
	fail "the corruption was not detected (status $code)"
fi

say "5. Map every path to one of five nodes, then remove the node n3"
ckcheck sum -r -z -a crc32c "$tree" | cut -z -c 11- >paths
run hashring map -0 -N n1,n2,n3,n4,n5 <paths >five
run hashring map -0 -N n1,n2,n4,n5 <paths >four
paste -z five four | tr '\n\0' ' \n' | awk -F '\t' '
	{ old = $(NF / 2); new = $NF; all++ }
	old != new { moved++; if (old != "n3") wrong++ }
	old == "n3" { share++ }
	END {
		printf "  %d of %d keys moved; n3 had %d; ", moved, all, share
		printf "keys that moved between other nodes: %d\n", wrong
		exit moved != share || wrong > 0
	}' || fail "a key moved unnecessarily"

say "Next, follow the tutorial, which takes ten minutes: $here/docs/guide/tutorial.md"
