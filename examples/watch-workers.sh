#!/bin/sh
# Runbook: hear within a moment that a worker has died, and start it again. Each worker runs under
# `hbmon send`, one `hbmon watch` hears all of them, and its hook does what is needed. Here two
# workers run on this host, and one of them is killed.
#
#	watch-workers.sh [PORT]
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH
monitor=127.0.0.1:${1:-7788}
work=$(mktemp -d "${TMPDIR:-/tmp}/watch-workers.XXXXXX")
pids=
stop()
{
	for pid in $pids; do
		kill "$pid" 2>/dev/null || :
	done
	wait
	rm -rf "$work"
}
trap stop EXIT
trap 'exit 130' INT TERM
mkfifo "$work/ready" "$work/hooks"
exec 3<>"$work/hooks"

# In production, use --restart 'systemctl restart "$HBMON_NAME"' instead of this hook. A hook also
# runs for `up`, and may run after the worker has recovered; --restart runs only while it is down.
hbmon watch --listen "$monitor" --ready-fd 4 4>"$work/ready" \
	--hook "echo \"\$HBMON_NAME \$HBMON_STATE \$HBMON_CAUSE\" >'$work/hooks'" >"$work/log" &
pids=$!
read -r _ <"$work/ready" || { echo "there is no monitor at $monitor" >&2; exit 1; }

hbmon send --name worker-1 "$monitor" &
pids="$pids $!"
read -r event <&3
echo "$event"
hbmon send --name worker-2 "$monitor" &
dying=$!
read -r event <&3
echo "$event"
kill -KILL "$dying"
read -r event <&3
echo "$event"
