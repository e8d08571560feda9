#!/bin/sh
# Runbook: change the servers of a group of redis caches, and take the keys along. What moves is
# what the rings say, and nothing else; a key is deleted only when its new server has it.
#
#	move-redis-keys.sh OLD_RING NEW_RING <keys
#
# Nodes of the rings are the unix sockets of redis. Clients must know the new ring already. They
# read a missing key from its old server, and delete a key there before they write it to the new
# one. So if both servers have a key with different values, nobody knows which is right: both stay,
# and the status is not 0. Without arguments this shows itself: one server joins, another leaves.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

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

# One line of the plan: KEY, FROM and TO.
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
	# A key that a client has deleted meanwhile is no failure.
	[ "$(redis-cli -s "$2" exists "$1")" = 0 ] || fail "$1: $answer"
}

if [ "${1:-}" = --one ]; then
	move_key "$2" "$3" "$4"
	exit
fi

# No key moves before the plan is whole.
move() {
	hashring plan --moves "$1" "$2" >"$work/moves"
	cut -f 1-3 "$work/moves" | tr '\t' '\n' | xargs -r -d '\n' -n 3 -P 4 "$0" --one
}

work=$(mktemp -d "${TMPDIR:-/tmp}/move-redis.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
if [ $# -eq 2 ]; then
	move "$1" "$2"
	exit
fi
[ $# -eq 0 ] || fail "usage: $0 OLD_RING NEW_RING <keys"

stop() {
	for name in a b c d; do
		redis-cli -s "$work/$name" shutdown nosave >/dev/null 2>&1 || :
	done
	wait
	rm -rf "$work"
}
trap stop EXIT
for name in a b c d; do
	redis-server --port 0 --unixsocket "$work/$name" --save '' --dir "$work" >"$work/log" &
	until redis-cli -s "$work/$name" ping >/dev/null 2>&1; do
		kill -0 "$!" # or it did not start
	done
done

ring() {
	echo 'hashring 1'
	printf 'node %s\n' "$@"
}
ring "$work/a" "$work/b" "$work/c" >"$work/old"
ring "$work/b" "$work/c" "$work/d" >"$work/new"
seq -f 'user:%g' 60 >"$work/keys"
hashring map --ring "$work/old" <"$work/keys" >"$work/placed"
for name in a b c; do
	sed -n "s|\(.*\)	$work/$name\$|set \1 \1|p" "$work/placed" |
		redis-cli -s "$work/$name"
done >/dev/null

# A client writes while keys move.
head -n 20 "$work/placed" | hashring map -k 1 --ring "$work/new" >"$work/written"
while IFS='	' read -r key old new; do
	redis-cli -s "$old" del "$key"
	redis-cli -s "$new" set "$key" new
done <"$work/written" >/dev/null &
writer=$!
move "$work/old" "$work/new" <"$work/keys"
wait "$writer"

hashring map --ring "$work/new" <"$work/keys" >"$work/placed"
for name in b c d; do
	sed -n "s|\(.*\)	$work/$name\$|get \1|p" "$work/placed" | redis-cli -s "$work/$name"
done | sort >"$work/found"
sed '1,20s/.*/new/' "$work/keys" | sort | cmp - "$work/found"
echo "keys on a, which left: $(redis-cli -s "$work/a" dbsize)"
echo "keys at their new places: $(wc -l <"$work/found") of 60"
