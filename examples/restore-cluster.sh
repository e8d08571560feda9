#!/bin/sh
# Rebuild a paxosd cluster that has permanently lost its quorum.
#
#	restore-cluster.sh SOURCE NAME=ADDRESS,... COMMAND [OPTION...]
#	restore-cluster.sh /backup/store db1=db1:2380,db2=db2:2380,db3=db3:2380 \
#		'scp -r "$2" "$1":/var/lib/paxosd && ssh "$1" systemctl start paxosd'
#
# First stop the remaining members and move their data directories aside. SOURCE is a snapshot or
# one of those directories. COMMAND installs the directory $2 for the member $1 and starts it.
# Options such as --raise are passed to `paxosctl restore`; see paxosctl-cluster(1).
set -eu

if [ $# -lt 3 ]; then
	echo "usage: ${0##*/} SOURCE NAME=ADDRESS,... COMMAND [OPTION...]" >&2
	exit 64
fi

source=$1 members=$2 install=$3
shift 3

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

# All directories must come from one restore, because each restore creates a different cluster.
paxosctl restore --cluster "$members" "$@" "$source" "$work/new"
for directory in "$work"/new/*; do
	sh -c "$install" sh "${directory##*/}" "$directory"
done
