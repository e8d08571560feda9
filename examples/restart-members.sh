#!/bin/sh
# Restart the members of a paxosd cluster one at a time, for example after an upgrade, while the
# cluster keeps serving clients.
#
#	restart-members.sh COMMAND MEMBER...	with all members in HOLDFAST_STORE
#	restart-members.sh 'ssh "$1" systemctl restart paxosd' db3 db2 db1
#
# COMMAND restarts the member named $1. List the members in the reverse order of HOLDFAST_STORE:
# clients fail over to the next URL, which is then not the next member to restart.
set -eu

if [ $# -lt 2 ]; then
	echo "usage: ${0##*/} COMMAND MEMBER..." >&2
	exit 64
fi

restart=$1
shift

wait_for_health() {
	until paxosctl health "$@" >/dev/null; do
		sleep 0.2
	done
}

for member; do
	wait_for_health --without "$member"
	sh -c "$restart" sh "$member"
	wait_for_health
	echo "restarted $member"
done
