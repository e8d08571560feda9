#!/bin/sh
# Check whether the clients of a shared object observed linearizable behavior, and optionally draw
# the violation as SVG.
#
#	check-history.sh HISTORY [MODEL [DRAWING]]
#
# To record HISTORY, have each client append a line before each call and another after it returns.
# Use a single write per line, so that the order of the lines is the real-time order:
#
#	printf '%s\tinvoke\twrite\t%s\t%s\n' "$client" "$key" "$value" >>history
#	... perform the write ...
#	printf '%s\tok\twrite\t%s\n' "$client" "$key" >>history
set -eu

if [ $# -lt 1 ] || [ $# -gt 3 ]; then
	echo "usage: ${0##*/} HISTORY [MODEL [DRAWING]]" >&2
	exit 64
fi
status=0
lincheck --model "${2:-register}" ${3:+--svg "$3"} "$1" || status=$?
if [ "$status" -eq 1 ] && [ -n "${3:-}" ]; then
	echo "the operations that cannot be ordered are drawn in $3" >&2
fi
exit "$status"
