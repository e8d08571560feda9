#!/bin/sh
# Runbook: notice that a cron job has failed, or did not run at all. In earnest a line of crontab is
#
#	0 2 * * * hbmon run -n backup --to monitor:7788 -k backup.key --every 24h -- backup
#
# Here the job is due each second. It runs well, then it fails, then cron forgets it.
#
#	watch-cron.sh [PORT]
set -eu

PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH
monitor=127.0.0.1:${1:-7788}
work=$(mktemp -d "${TMPDIR:-/tmp}/watch-cron.XXXXXX")
watcher=
finish()
{
	[ -z "$watcher" ] || kill "$watcher" 2>/dev/null || :
	wait
	rm -rf "$work"
}
trap finish EXIT
trap 'exit 130' INT TERM
mkfifo "$work/ready" "$work/hooks"
exec 3<>"$work/hooks"

# In earnest the hook would write a mail, or --webhook would call somebody.
hbmon watch --listen "$monitor" --state "$work" --ready-fd 4 4>"$work/ready" \
	--hook "echo \$HBMON_NAME \$HBMON_STATE \$HBMON_CAUSE \$HBMON_OUTPUT >'$work/hooks'" \
	>"$work/log" &
watcher=$!
read -r _ <"$work/ready" || { echo "there is no monitor at $monitor" >&2; exit 1; }

job()
{
	hbmon run -n backup --to "$monitor" --every 1s --max-late 1s --spool "$work" -- "$@"
}

job true
read -r event <&3
echo "$event"
job sh -c 'echo the disk is full; exit 3' >"$work/output" || echo "the job ended with status $?"
read -r event <&3
echo "$event"
read -r event <&3
echo "$event"
