#!/bin/sh
# Move a paxosd cluster to another consensus protocol. Members with different protocols cannot
# communicate, so a snapshot of the old cluster becomes the data of a new one.
#
#	change-protocol.sh PROTOCOL DIR COMMAND [OPTION...]	with the cluster in HOLDFAST_STORE
#	change-protocol.sh raft /var/lib/paxosd.raft 'systemctl stop paxosd'
#
# Stop all writers first, because writes after the snapshot are lost. COMMAND stops the old cluster.
# Then start paxosd on DIR, which records the protocol. For several members, add the option
# `--cluster NAME=ADDRESS,...` and copy DIR/NAME to each host.
set -eu

if [ $# -lt 3 ]; then
	echo "usage: ${0##*/} PROTOCOL DIR COMMAND [OPTION...]" >&2
	exit 64
fi

protocol=$1 directory=$2 stop=$3
shift 3

# The snapshot is kept as a backup.
paxosctl snapshot -t 1m "$directory.snapshot"
sh -c "$stop"
paxosctl restore --protocol "$protocol" "$@" "$directory.snapshot" "$directory"
