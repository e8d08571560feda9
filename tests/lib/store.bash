# shellcheck shell=bash
# Servers of the store's API for tests: `load ../../lib/store` behind common. A test asks for a kind
# and skips where it is not there.
#
#	stores                         the kinds that can be started here: paxosd, etcd
#	start_store KIND [OPTION...]   sets store_url and store_pid; has a folder of its own
#	restart_store                  the last one, with a crash in between
#	stop_store PID
# shellcheck disable=SC2034 # store_url and store_pid are read by the caller

stores()
{
	if command -v paxosd >/dev/null 2>&1; then
		echo paxosd
	fi
	# Sanitizers see nothing more of our tools with it, and make every call slow.
	if [ "$HOLDFAST_MODE" = release ] && command -v etcd >/dev/null 2>&1; then
		echo etcd
	fi
}

# One server on free ports; a port that was taken in the meantime ends it, and another is tried.
start_store()
{
	local kind=$1 folder peer try
	local -a options=("${@:2}")

	for try in 1 2 3 4 5; do
		folder=$(mktemp -d "${BATS_FILE_TMPDIR:-$BATS_TEST_TMPDIR}/store.XXXXXX")
		store_url=http://127.0.0.1:$(free_port)
		peer=http://127.0.0.1:$(free_port)
		if [ "$kind" = paxosd ]; then
			set -- paxosd --new -d "$folder/data" -l "${store_url#http://}" \
				"${options[@]}"
		else
			set -- etcd --name "store$try" --data-dir "$folder/data" \
				--listen-client-urls "$store_url" \
				--advertise-client-urls "$store_url" --listen-peer-urls "$peer" \
				--initial-advertise-peer-urls "$peer" \
				--initial-cluster "store$try=$peer"
		fi
		"$@" >"$folder/log" 2>&1 3>&- 4>&- &
		store_pid=$!
		wait_until 60 store_answers_or_ended && kill -0 "$store_pid" 2>/dev/null && return 0
	done
	cat "$folder/log"
	fail "$kind does not start"
}

restart_store()
{
	local -a command

	mapfile -d '' -t command <"/proc/$store_pid/cmdline"
	stop_store "$store_pid"
	"${command[@]}" >/dev/null 2>&1 3>&- 4>&- &
	store_pid=$!
	wait_until 60 paxosctl health -s "$store_url" -t 1s
}

store_answers_or_ended()
{
	! kill -0 "$store_pid" 2>/dev/null || paxosctl health -s "$store_url" -t 1s
}

stop_store()
{
	kill -KILL "$1" 2>/dev/null
	wait "$1" 2>/dev/null || true
}
