# shellcheck shell=bash
# Controls tests/lib/servers/late_proxy.py, which explains the faults and the patterns. Load it
# after common, and call end_jobs in teardown.
#
#	start_late_proxy STORE-URL [OPTION...]   sets late_url; the log is the file $late_log
#	late_rule FAULT PATTERN [SKIP [COUNT]]   FAULT is hold, lose, refuse or stall
#	late_await_stall [N]                     wait until N responses have stalled (default: 1)
#	late_resume                              let one stalled response pass
#	late_deliver                             deliver the held requests; fail if none was held
#	late_reset                               remove all rules

start_late_proxy()
{
	late_log=$(mktemp "$BATS_TEST_TMPDIR/late-proxy.XXXXXX")
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/late_proxy.py" "$@" >"$late_log" 3>&- 4>&- &
	wait_until 60 grep -q '^http' "$late_log"
	late_url=$(head -n 1 "$late_log")
}

# late_control VERB [BODY]
late_control()
{
	curl -fsS --noproxy '*' --data-raw "${2:-}" "$late_url/proxy/$1"
}

late_rule()
{
	late_control "$1?skip=${3:-0}&count=${4:-1}" "$2"
}

late_deliver()
{
	grep -q '^hold ' "$late_log" || fail 'the proxy has held no request' || return 1
	late_control deliver
}

late_has_stalled()
{
	assert_compare "$(grep -c '^stalled ' "$late_log")" -ge "$1"
}

late_await_stall()
{
	wait_until 60 late_has_stalled "${1:-1}"
}

late_resume()
{
	late_control resume
}

late_reset()
{
	late_control reset
}
