#!/bin/sh
# Edit a value in $EDITOR, and save it only if no other client has changed it in the meantime.
#
#	edit-key.sh KEY		with the store in HOLDFAST_STORE
set -eu

if [ $# -ne 1 ]; then
	echo "usage: ${0##*/} KEY" >&2
	exit 64
fi

file=$(mktemp)
trap 'rm -f "$file"' EXIT
trap 'exit 130' INT TERM

status=0
line=$(paxosctl get --long "$1") || status=$?
case $status in
0)
	revision=$(printf '%s\n' "$line" | cut -f 3)
	paxosctl get --revision "$revision" "$1" >"$file"
	;;
1) revision=0 ;; # the key does not exist yet
*) exit "$status" ;;
esac

${EDITOR:-vi} "$file"
[ -s "$file" ] || echo >"$file" # an empty value is an empty line
if ! paxosctl put --if-rev "$revision" "$1" <"$file" >/dev/null; then
	echo "edit-key: $1 was changed in the meantime, or the store is unavailable" >&2
	exit 75
fi
