#!/bin/sh
# Detect a crashed worker within milliseconds, and restart it.
#
#	watch-workers.sh monitor [OPTION...]		once
#	watch-workers.sh worker NAME COMMAND [ARG...]	as the ExecStart of the systemd unit NAME
#
# Environment:
#	MONITOR		the monitor's address (default: 127.0.0.1:7788)
#
# The monitor and the workers run on one host. For workers on other hosts, add keys (see hbmon key)
# and restart them remotely, for example with systemctl --host.
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH
monitor=${MONITOR:-127.0.0.1:7788}

if [ $# -ge 1 ] && [ "$1" = monitor ]; then
	shift
	# Use --restart rather than --hook: a hook also runs for `up`, and may run after the worker
	# has recovered. --restart runs only while the worker is down, with exponential backoff.
	# shellcheck disable=SC2016 # expanded by the command's shell
	exec hbmon watch --listen "$monitor" --restart 'systemctl restart "$HBMON_NAME"' "$@"
elif [ $# -ge 3 ] && [ "$1" = worker ]; then
	name=$2
	shift 2
	exec hbmon send --name "$name" "$monitor" -- "$@"
fi
echo "usage: ${0##*/} monitor [OPTION...] | worker NAME COMMAND [ARG...]" >&2
exit 64
