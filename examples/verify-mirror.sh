#!/bin/sh
# Compare a mirror with its origin, and print the files that must be copied again, one per line.
#
#	verify-mirror.sh ORIGIN MIRROR
#
# The exit status is 0 if the mirror has an intact copy of every file, and 1 if files must be
# copied. Any other status means that the comparison failed.
set -eu

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} ORIGIN MIRROR" >&2
	exit 64
fi
work=$(mktemp -d "${TMPDIR:-/tmp}/verify-mirror.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# The names in the manifest are relative to the origin, so they apply to the mirror too.
ckcheck sum -r -z -C "$1" -o "$work/SUMS" .
status=0
ckcheck check -q -z -C "$2" "$work/SUMS" >"$work/verdicts" 2>"$work/errors" || status=$?
case $status in
0 | 1) cut -z -f 2- "$work/verdicts" | tr '\0' '\n' ;;
*) cat "$work/errors" >&2 ;;
esac
exit "$status"
