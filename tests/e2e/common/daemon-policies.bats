#!/usr/bin/env bats
# Rules that all daemons share: the directory lock, the log limit, and the forms of request targets.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

teardown()
{
	end_jobs
}

# choose DAEMON: set its command and its HTTP address. Two such commands share only the directory.
choose()
{
	address=127.0.0.1:$(free_port)
	case $1 in
	paxosd) daemon=(paxosd --new -l "$address" --data "$1") ;;
	rpc) daemon=(rpc serve -l "$address" --insecure -m a=true --state-dir "$1") ;;
	hbmon) daemon=(hbmon watch -l 127.0.0.1:0 --http "$address" --state "$1"
		--control "socket-${address#*:}") ;;
	tpc-coord) daemon=(tpc-coord serve --metrics "$address" --log "$1") ;;
	esac
	daemon+=(--config /dev/null)
}

# launch DAEMON: start it, and wait until it is ready.
launch()
{
	echo "$1"
	choose "$1"
	[ -d "$1" ] || mkdir -m 700 "$1"
	rm -f ready
	mkfifo ready
	"${daemon[@]}" --ready-fd 9 9>ready 2>log 3>&- 4>&- &
	pid=$!
	read -r _ <ready || fail "$(cat log)"
}

# bats test_tags=slow,ci
@test "a second daemon is refused a directory until the first has died" {
	local rows=(
		'paxosd 75 in use by another process'
		'rpc 75 another server is using it'
		'hbmon 75 in use by another monitor'
		'tpc-coord 74 socket: address already in use'
	)

	for row in "${rows[@]}"; do
		read -r name expected message <<<"$row"
		launch "$name"
		choose "$name"
		if [ "$name" = hbmon ]; then # it first waits for a minute
			run_tool with_clock instant_sleep "${daemon[@]}"
		else
			run_tool timeout 60 "${daemon[@]}"
		fi
		assert_status "$expected"
		assert_stderr_has "$message"
		kill -KILL "$pid"
		wait "$pid" || :
		launch "$name"
	done
}

# tpc-coord has no row, because it refuses only at its limits of transactions and connections.
@test "a flood of refusals is counted, and only some of them are logged" {
	needs_program curl
	for name in paxosd rpc hbmon; do
		launch "$name"
		curl -s -H 'Origin: http://bad.example' "http://$address/livez?[1-100]" >/dev/null
		kill "$pid"
		wait "$pid"
		logged=$(grep -c 'origin not allowed address=' log)
		suppressed=$(awk -F 'suppressed=' '{ sum += $2 } END { print sum }' log)
		((suppressed > 0 && logged + suppressed == 100)) || fail "$(cat log)"
	done
}

@test "every refused peer of paxosd is counted" {
	local peer

	needs_program curl
	peer=127.0.0.1:$(free_port)
	choose paxosd
	"${daemon[@]}" -n a -c "a=$peer" 2>log 3>&- 4>&- &
	wait_until 60 curl -fs "http://$address/readyz"
	for _ in {1..30}; do
		curl -s "http://$peer/" || :
	done
	run -0 curl -fs "http://$address/metrics"
	assert_output_has 'paxosd_auth_failures_total 30'
	(($(grep -c 'peer refused address=' log) < 30)) || fail "$(cat log)"
}

@test "a request target may be an absolute URL" {
	needs_program curl
	for name in paxosd rpc hbmon tpc-coord; do
		launch "$name"
		for target in http://localhost/metrics 'HTTP://localhost:1/metrics?a=/b' \
			'/metrics?a=http://localhost/missing'; do
			curl -s -o body --request-target "$target" "$address"
			grep -q '^# TYPE' body || fail "$target" "$(cat body)"
		done
		# A slash in the query does not start the path.
		curl -s -o body --request-target 'http://localhost?/metrics' "$address"
		run -1 grep '^# TYPE' body
	done
}
