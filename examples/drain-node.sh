#!/bin/sh
# List the keys that would move if a cache node were drained, so that their new nodes can be warmed
# up first. RING is not modified; apply the change with `hashring node drain NODE --ring RING`.
#
#	drain-node.sh RING NODE <keys
#
# Prints KEY, FROM and TO, separated by tabs, for each key that moves.
set -eu

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} RING NODE <keys" >&2
	exit 64
fi
work=$(mktemp -d "${TMPDIR:-/tmp}/drain-node.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# Drain the node in a copy of the ring, and show the messages only if that fails.
cp "$1" "$work/after"
hashring node drain "$2" --ring "$work/after" >"$work/log" 2>&1 || {
	status=$?
	cat "$work/log" >&2
	exit "$status"
}
hashring plan --moves "$1" "$work/after"
