#!/bin/sh
# Investigate leader changes in the traces that `paxosd --trace` recorded. No server is needed.
#
#	read-trace.sh TRACE...
set -eu

if [ $# -eq 0 ]; then
	echo "usage: ${0##*/} TRACE..." >&2
	exit 64
fi

# Check that this version behaves as the members did. For a trace that differs, this prints the
# first differing event and fails.
paxosctl replay "$@"

# Print each leader change with the event that caused it.
for trace; do
	paxosctl replay --show "$trace" | awk -F '\t' -v trace="$trace" '
		$3 == "in" { cause = $4 }
		$3 == "out" && $4 ~ / leads in epoch / {
			printf "%s: at %d ms, %s (after %s)\n", trace, $2, $4, cause
		}'
done
