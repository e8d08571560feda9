#!/bin/sh
# Send mail when a cron job fails, does not run at all (a dead man's switch), or succeeds again.
#
#	watch-cron.sh monitor STATE-DIR [OPTION...]		on the monitor's host
#	watch-cron.sh job NAME [OPTION...] -- COMMAND [ARG...]	in a crontab, for example:
#
#	0 2 * * * watch-cron.sh job backup -- /usr/local/bin/backup
#
# Declare each job in the monitor's hbmon.conf; see hbmon-jobs(5):
#
#	[job backup]
#	schedule = 0 2 * * *
#
# Environment:
#	MONITOR		the monitor's address (default: 127.0.0.1:7788)
#	KEY_FILE	the monitor's or the job's key (see hbmon key); optional on loopback
#	MAILTO		the recipient of the monitor's mail (default: root)
set -eu

monitor=${MONITOR:-127.0.0.1:7788}

# The body is the end of the job's output. Status 75 makes the monitor retry the hook.
# shellcheck disable=SC2016 # expanded by the hook's shell
hook='printf "%s\n" "$HBMON_OUTPUT" |
	mail -s "$HBMON_NAME is $HBMON_STATE ($HBMON_CAUSE)" "${MAILTO:-root}" || exit 75'

if [ $# -ge 2 ] && [ "$1" = monitor ]; then
	state=$2
	shift 2
	# Without --state, a restarted monitor would forget when each job is due.
	exec hbmon watch --listen "$monitor" ${KEY_FILE:+--key-file "$KEY_FILE"} \
		--state "$state" --hook "$hook" "$@"
elif [ $# -ge 3 ] && [ "$1" = job ]; then
	name=$2
	shift 2
	exec hbmon run --name "$name" --to "$monitor" ${KEY_FILE:+--key-file "$KEY_FILE"} "$@"
fi
echo "usage: ${0##*/} monitor STATE-DIR [OPTION...] | job NAME [OPTION...] -- COMMAND [ARG...]" >&2
exit 64
