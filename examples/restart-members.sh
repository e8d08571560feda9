#!/bin/sh
# Restart the members of a paxosd cluster one at a time, for example after an upgrade, while the
# cluster keeps serving clients.
#
#	restart-members.sh COMMAND HOST...	with all members in HOLDFAST_STORE
#	restart-members.sh 'ssh "$1" systemctl restart paxosd' db3 db2 db1
#
# COMMAND restarts the member on the host $1. List the hosts in the reverse order of HOLDFAST_STORE:
# clients fail over to the next URL, which is then not the next member to restart.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

if [ $# -lt 2 ]; then
	echo "usage: ${0##*/} COMMAND HOST..." >&2
	exit 64
fi

restart=$1
shift

# A cluster of three can spare only one member, so continue only when all are healthy.
wait_for_all_members() {
	until paxosctl health >/dev/null; do
		sleep 0.2
	done
}

wait_for_all_members
for host; do
	sh -c "$restart" sh "$host"
	wait_for_all_members
	echo "restarted $host"
done
