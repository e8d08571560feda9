# shellcheck shell=bash
# shellcheck disable=SC2034 # status is for the caller
# Single members of paxosd on free ports: `load ../../lib/member` behind common.
#
#	start --data d     ready for clients; sets pid and HOLDFAST_STORE
#	finish             SIGTERM, and its exit status is 0
#	kill_all           for the teardown; fine at any time
#
# All their lines are in `log`.

start()
{
	mkfifo ready 2>/dev/null || true
	paxosd --new -l 127.0.0.1:0 --ready-fd 9 "$@" 9>ready 2>>log 3>&- 4>&- &
	pid=$!
	echo "$pid" >>pids
	# The end of the daemon ends the wait, too.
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
