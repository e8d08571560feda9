#!/bin/sh
# Runbook: how is a member replaced that died for good? Usage: replace-member.sh [PROTOCOL]: starts
# three members of paxosd on this host, kills one, puts another in its place while the cluster
# serves, and reads from the new one what was written before it was there.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH
protocol=${1:-raft}
work=$(mktemp -d "${TMPDIR:-/tmp}/replace-member.XXXXXX")
members=
finish() {
	[ $? = 0 ] || tail -n 20 "$work/log" >&2 # why it did not work
	# shellcheck disable=SC2086 # processes, with blanks between them
	[ -z "$members" ] || kill $members 2>/dev/null || true
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM

# Each member has an address of its own on the loopback, as if it were another host.
net=127.$(($$ / 250 % 250 + 1)).$(($$ % 250 + 1))
member() {
	name=$1 host=$net.$2
	shift 2
	paxosd -n "$name" -d "$work/$name" -l "$host:2379" --listen-peer "$host:2380" \
		--protocol "$protocol" \
		"$@" 2>>"$work/log" &
	members="$members $!"
}

list=a=$net.1:2380,b=$net.2:2380,c=$net.3:2380
member a 1 --cluster "$list"
member b 2 --cluster "$list"
member c 3 --cluster "$list"
lost=$!
export HOLDFAST_STORE="http://$net.1:2379,http://$net.2:2379"
until paxosctl put -t 1m before 1 >/dev/null 2>>"$work/log"; do
	kill -0 "$lost" 2>/dev/null || exit 1
	sleep 0.1
done
kill -KILL "$lost"
wait "$lost" || true
echo "lost c, one of three"

# The row of the new one comes when it may join; the command ends when it votes.
paxosctl member replace -t 2m c d "http://$net.4:2380" >"$work/row" 2>>"$work/log" &
replacing=$!
until [ -s "$work/row" ]; do
	kill -0 "$replacing"
	sleep 0.1
done
member d 4 --join "$HOLDFAST_STORE"
wait "$replacing"
echo "before, from d: $(paxosctl get -t 1m -s "http://$net.4:2379" before)"
