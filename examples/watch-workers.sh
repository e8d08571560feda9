#!/bin/sh
# Detect a crashed worker within milliseconds, and restart it.
#
#	watch-workers.sh monitor [OPTION...]		once
#	watch-workers.sh worker NAME COMMAND [ARG...]	as the ExecStart of the unit worker@NAME
#
# Environment:
#	MONITOR		the monitor's address (default: 127.0.0.1:7788)
#
# The monitor and the workers run on one host. For workers on other hosts, add keys (see hbmon key)
# and restart them remotely, for example with systemctl --host.
set -eu

monitor=${MONITOR:-127.0.0.1:7788}

# Without keys, any local user can send under any name, so a name selects only among the workers.
# Status 75 makes the monitor retry with backoff, as when systemd's start limit refuses a restart.
# With --hook-newest, the retries end when the worker is up again.
# shellcheck disable=SC2016 # expanded by the hook's shell
hook='[ "$HBMON_STATE" != down ] || systemctl restart "worker@$HBMON_NAME.service" || exit 75'

if [ $# -ge 1 ] && [ "$1" = monitor ]; then
	shift
	# Flap suppression is off, because it would delay a restart.
	exec hbmon watch --listen "$monitor" --flap-half-life 0 --hook-newest --hook "$hook" "$@"
elif [ $# -ge 3 ] && [ "$1" = worker ]; then
	name=$2
	shift 2
	exec hbmon send --name "$name" "$monitor" -- "$@"
fi
echo "usage: ${0##*/} monitor [OPTION...] | worker NAME COMMAND [ARG...]" >&2
exit 64
