# shellcheck shell=bash
# shellcheck disable=SC2034 # the caller reads status
# Runs single paxosd members on free ports. Load it after common: `load ../../lib/member`.
#
#	start --data d     start a member and wait for it; sets pid and HOLDFAST_STORE
#	finish             send SIGTERM and assert exit status 0
#	kill_all           for teardown; safe to call at any time
#
# All members log to the file `log`.

start()
{
	start_joined --new -l 127.0.0.1:0 "$@"
}

# start_joined OPTION...: like start, but without --new and without a default address.
start_joined()
{
	mkfifo ready 2>/dev/null || true
	paxosd --ready-fd 9 "$@" 9>ready 2>>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	# The read also returns if the daemon exits.
	read -r -t 60 <ready || fail "it does not start" "$(cat log)" || return 1
	HOLDFAST_STORE=http://$(sed -n 's/.* ready .*clients=\([^ ]*\).*/\1/p' log | tail -n 1)
	export HOLDFAST_STORE
}

finish()
{
	kill -TERM "$pid"
	status=0
	wait "$pid" || status=$?
	assert_status 0
}

kill_all()
{
	[ ! -e pids ] || xargs kill -KILL <pids 2>/dev/null || true
}
