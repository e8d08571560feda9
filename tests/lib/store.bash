# shellcheck shell=bash
# Starts API servers for tests. Load it after common: `load ../../lib/store`.
#
#	stores                         print the kinds that are available: paxosd, etcd
#	start_store KIND [OPTION...]   start a server; sets store_url and store_pid
#	restart_store                  kill the last server and start it again
#	stop_store PID
# shellcheck disable=SC2034 # store_url and store_pid are read by the caller

stores()
{
	echo paxosd
	# Under sanitizers, etcd adds no coverage and only slows the tests down.
	if [ "$HOLDFAST_MODE" = release ] && command -v etcd >/dev/null 2>&1; then
		echo etcd
	fi
}

# Start one server on free ports, in its own directory. Retry if another process takes a port first.
start_store()
{
	local kind=$1 dir peer try
	local -a options=("${@:2}")

	for try in 1 2 3 4 5; do
		dir=$(mktemp -d "${BATS_FILE_TMPDIR:-$BATS_TEST_TMPDIR}/store.XXXXXX")
		store_url=http://127.0.0.1:$(free_port)
		peer=http://127.0.0.1:$(free_port)
		if [ "$kind" = paxosd ]; then
			set -- paxosd --new -d "$dir/data" -l "${store_url#http://}" \
				"${options[@]}"
		else
			set -- etcd --name "store$try" --data-dir "$dir/data" \
				--listen-client-urls "$store_url" \
				--advertise-client-urls "$store_url" --listen-peer-urls "$peer" \
				--initial-advertise-peer-urls "$peer" \
				--initial-cluster "store$try=$peer"
		fi
		"$@" >"$dir/log" 2>&1 3>&- 4>&- &
		store_pid=$!
		wait_until 60 store_answers_or_ended && kill -0 "$store_pid" 2>/dev/null && return 0
		grep -q 'address already in use' "$dir/log" || break
	done
	cat "$dir/log"
	fail "$kind does not start"
}

restart_store()
{
	local -a command

	mapfile -d '' -t command <"/proc/$store_pid/cmdline"
	stop_store "$store_pid"
	"${command[@]}" >/dev/null 2>&1 3>&- 4>&- &
	store_pid=$!
	wait_until 60 paxosctl health -s "$store_url" --store-timeout 1s
}

store_answers_or_ended()
{
	! kill -0 "$store_pid" 2>/dev/null || paxosctl health -s "$store_url" --store-timeout 1s
}

stop_store()
{
	kill -KILL "$1" 2>/dev/null
	wait "$1" 2>/dev/null || true
}
