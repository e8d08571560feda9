#!/bin/sh
# Make several hosts agree on one answer, such as which of them becomes the primary.
#
#	agree.sh QUESTION PROPOSAL	on each host, with the shared store in HOLDFAST_STORE
#
# Every host prints the same answer: the first proposal that reached the store.
set -eu

if [ $# -ne 2 ]; then
	echo "usage: ${0##*/} QUESTION PROPOSAL" >&2
	exit 64
fi

# Proposing is idempotent, so retry if the store is unavailable (69) or the outcome unknown (120).
status=69
while [ "$status" -eq 69 ] || [ "$status" -eq 120 ]; do
	status=0
	paxosctl decide "$1" "$2" || status=$?
done
exit "$status"
