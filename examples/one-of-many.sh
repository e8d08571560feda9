#!/bin/sh
# Run an hourly job on only one of the hosts that have it in their crontab. The other hosts print
# its output. The job runs once per hour even if the hosts' clocks differ by minutes.
#
#	one-of-many.sh NAME COMMAND [ARG...]
#
# Environment:
#	HOLDFAST_STORE	the store that the hosts share
#	ON_CRASH	what to do if a host crashed during the job; see once(1) (default: refuse)
set -eu

if [ $# -lt 2 ]; then
	echo "usage: ${0##*/} NAME COMMAND [ARG...]" >&2
	exit 64
fi

name=$1
shift
exec once -q --slot 1h --wait 10m --on-crash "${ON_CRASH:-refuse}" "$name" -- "$@"
