#!/bin/bash
# Make the live nginx balancers route only to the backends that are alive now.
#
#	route-live.sh BACKENDS BALANCERS
#	dlock route -- route-live.sh backends balancers
#
# Both files list hbmon subjects, one per line. A backend's name is its ADDRESS:PORT. A balancer's
# name is that of an rpc server with the methods nginx-files and nginx-reload. The script overwrites
# ./live-*, and ./tpc holds the log of tpc-coord, so always use the same directory and lock.
#
# Status 0 means that every live balancer has the new upstream.conf, and has been told to reload.
# The script is safe to kill and to repeat. See docs/guide/howto/route-to-live-backends.md.
[ $# = 2 ] || { echo "usage: ${0##*/} BACKENDS BALANCERS" >&2; exit 64; }
status=0

hbmon live - <"$1" >live-backends || exit
hbmon live - <"$2" >live-balancers || exit
hashring export -l nginx-consistent --section live live-backends >live-upstream || exit
tpc-coord run --log tpc --timeout 15s - <<PLAN || status=$?
lb@live-balancers remote-file:rpc call --timeout 5s {} nginx-files
  put upstream.conf live-upstream mode=644
PLAN
# Always reload: an earlier run may have died between its commit and its reload.
rpc fleet --no-input --timeout 15s live-balancers nginx-reload || exit
exit $status
