#!/bin/sh
# Migrate keys between Redis caches after servers were added or removed. Only the keys whose node
# differs between the rings move, and a key is deleted only after its new server has it.
#
#	move-redis-keys.sh OLD_RING NEW_RING <keys
#
# The nodes of the rings are Unix sockets of Redis servers. Clients must already use the new ring.
# They must read a missing key from its old server, and delete a key from the old server before
# writing it to the new one. If the two servers hold different values for a key, the script keeps
# both and exits with a nonzero status. A key is only as durable as its new server makes it, so for
# data that is more than a cache, set appendfsync always there.
set -eu

fail() {
	printf '%s\n' "$1" >&2
	exit 1
}

server_id() {
	redis-cli -s "$1" info server | grep '^run_id:'
}

value_sum() {
	redis-cli -s "$1" --raw dump "$2" | sha256sum
}

# move_key KEY FROM TO: move one key, preserving its TTL.
move_key() {
	life=$(redis-cli -s "$2" pttl "$1")
	case $life in
	-2 | 0) return ;; # it has expired
	-1) life=0 ;;
	esac
	answer=$(redis-cli -s "$2" --raw dump "$1" | head -c -1 |
		redis-cli -s "$3" -x restore "$1" "$life")
	case $answer in
	OK) ;;
	*BUSYKEY*)
		from_id=$(server_id "$2")
		to_id=$(server_id "$3")
		[ "$from_id" != "$to_id" ] || return 0 # one server with two names
		answer="$2 and $3 have different values: delete the wrong one, and run this again"
		[ "$(value_sum "$2" "$1")" != "$(value_sum "$3" "$1")" ] || answer=OK
		;;
	esac
	if [ "$answer" = OK ]; then
		answer=$(redis-cli -s "$2" del "$1")
	fi
	# A key that a client has deleted in the meantime is not a failure.
	[ "$(redis-cli -s "$2" exists "$1")" = 0 ] || fail "$1: $answer"
}

if [ "${1:-}" = --one ]; then
	move_key "$2" "$3" "$4"
	exit
fi

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} OLD_RING NEW_RING <keys" >&2
	exit 64
fi
moves=$(mktemp "${TMPDIR:-/tmp}/move-redis.XXXXXX")
trap 'rm -f "$moves"' EXIT
trap 'exit 130' HUP INT TERM

# Compute the whole plan first, so that no key moves if planning fails.
hashring plan --moves "$1" "$2" >"$moves"
cut -f 1-3 "$moves" | tr '\t' '\n' | xargs -r -d '\n' -n 3 -P 4 "$0" --one
