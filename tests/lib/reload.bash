# Starts and reloads any daemon. The test sets `daemon` (the command, as an array), `log`, and
# `metrics` (the URL of its --metrics).
# shellcheck disable=SC2154 # set by the test

# launch [OPTION...]
launch()
{
	"${daemon[@]}" "$@" >/dev/null 2>"$log" 3>&- 4>&- &
	pid=$!
	wait_until 60 curl -sf "$metrics/livez" || fail "$(cat "$log")"
}

has_reloads()
{
	(($(grep -cE 'config: reload' "$log") > $1))
}

# reload PATTERN: reload the daemon, and assert that the result in its log matches.
reload()
{
	local count

	count=$(grep -cE 'config: reload' "$log") || :
	kill -HUP "$pid"
	wait_until 60 has_reloads "$count"
	grep 'config: reload' "$log" | tail -n 1 | grep -E "$1" || fail "$(cat "$log")"
}
