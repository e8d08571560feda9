#!/bin/sh
# Run a service on one of several nodes, and move it to another node if it crashes, hangs or is
# stopped.
#
#	fail-over.sh monitor NAME ADDRESS [OPTION...]	on each of three monitor hosts
#	fail-over.sh node NAME COMMAND [ARG...]		on each node, restarted by a supervisor
#
# Environment:
#	HOLDFAST_STORE	the store, which nodes and monitors share
#	MONITORS	the addresses of all monitors: HOST:PORT,...
#	KEY_FILE	the monitor's or the node's key (see hbmon key); optional on
#			loopback, but without it any local user can force a failover
#	TTL		time until the lock of a lost node expires (default: 15s)
#	WATCHDOG_USEC	microseconds without WATCHDOG=1 that count as a hang (default: 10000000)
#
# A lock decides which node runs the service. After a crash, dlock releases the lock by itself.
# After a hang, the monitors break it. If the whole node is frozen or lost, the lock expires.
# If `hbmon send` itself hangs, a majority of the monitors must be running to break the lock.
#
# COMMAND must send READY=1 and then WATCHDOG=1 regularly, as a systemd service does (see
# sd_notify(3)). It should write its data through `dlock guard FILE "$DLOCK_TOKEN"`, which refuses
# a former holder that wakes up.
set -eu

# Break the lock of the holder that failed, and of no other: its successor may be running already.
# Status 1 means that the failed holder is gone, so every monitor can safely run this hook. After
# any other failure, status 75 makes the monitor try again.
# shellcheck disable=SC2016 # expanded by the hook's shell
hook='
	[ "$HBMON_STATE" = down ] && [ "$HBMON_TOKEN" != 0 ] || exit 0
	dlock break --if-token "$HBMON_TOKEN" service || [ $? = 1 ] || exit 75'

if [ $# -ge 3 ] && [ "$1" = monitor ]; then
	name=$2 address=$3
	shift 3
	# Flap suppression is off, because it would delay a failover.
	exec hbmon watch --name "$name" --listen "$address" --observers "$MONITORS" \
		${KEY_FILE:+--key-file "$KEY_FILE"} --flap-half-life 0 --hook "$hook" "$@"
elif [ $# -ge 3 ] && [ "$1" = node ]; then
	name=$2
	shift 2
	exec dlock --ttl "${TTL:-15s}" service -- \
		hbmon send --name "$name" ${KEY_FILE:+--key-file "$KEY_FILE"} --sd-notify \
		"$MONITORS" -- "$@"
fi
echo "usage: ${0##*/} monitor NAME ADDRESS [OPTION...] | node NAME COMMAND [ARG...]" >&2
exit 64
