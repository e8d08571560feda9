#!/bin/bash
# Keep two copies of every file in the manifest ./SUMS on the nodes that are alive now.
#
#	two-copies.sh NODE...
#	dlock copies -- two-copies.sh /mnt/{1,2,3,4}/node
#
# A node is an existing directory, and its path is the name of an hbmon subject.
# Paths in SUMS are relative to a node. ./tpc holds the log of tpc-coord.
#
# Status 0 means that every file has two verified copies, and that NODE/ring lists the live nodes.
# The script deletes no copy, and is safe to kill and to repeat. It does not use `set -e`, so that
# one failure stops no other copy. See docs/guide/howto/keep-two-copies.md.
[ $# != 0 ] || { echo "usage: ${0##*/} NODE..." >&2; exit 64; }
[ -s SUMS ] || { echo "${0##*/}: cannot use $PWD/SUMS: it is missing or empty" >&2; exit 66; }
tmp=$(mktemp -d run.XXXXXX) || exit
# Keep only the subdirectories, in which ckcheck saves the corrupt versions that it replaces.
trap 'find "$tmp" -maxdepth 1 "(" -type f -o -empty ")" -delete' EXIT
# Wait for the commands, so that `timeout -k` kills one that hangs.
trap 'kill $(jobs -rp) 2>/dev/null; wait; exit 143' INT TERM
cp SUMS "$tmp" || exit
# NODE/ring is overwritten below, and two spellings of one path could overwrite each other.
if LC_ALL=C grep -aE '^[^ #]+ [ *(]((\./)?ring(\) = .*)?$|.*/\.?/)' "$tmp/SUMS" >&2; then
	echo "${0##*/}: cannot use SUMS: a path is 'ring', or contains '//' or '/./'" >&2
	exit 65
fi
ring=$tmp/ring status=0 pids=()

hbmon live "$@" >"$ring" || exit
mapfile -t nodes <"$ring"
for node in "${nodes[@]}"; do
	share=$(mktemp -p "$tmp") || exit
	hashring grep --ring "$ring" --replicas 2 --manifest "$node" <"$tmp/SUMS" >"$share"
	case $? in 0) ;; 1) continue ;; *) exit 1 ;; esac # 1: no file belongs on this node
	ckcheck scrub -q --restore . "${nodes[@]/#/--from=}" -C "$node" "$share" & pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid" || status=1; done
find -H "${nodes[@]}" -printf '%D:%i ./%P\0' 2>/dev/null | LC_ALL=C sort -z >"$tmp/inodes" || exit
read -rd '' _ path < <(LC_ALL=C uniq -zd "$tmp/inodes") &&
	{ echo "${0##*/}: two nodes share ${path@Q} through a link or a mount" >&2; exit 1; }
printf '%s\n' "node@$ring file:{}" "  put ring $ring" | tpc-coord run --log tpc - ||
	{ status=$?; tpc-coord recover --log tpc --timeout 5s; } # release a killed run's locks
exit $status
