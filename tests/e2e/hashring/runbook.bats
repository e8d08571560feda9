# examples/move-redis-keys.sh where something is wrong: it loses no key, and its status tells.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup() {
	setup_folder
	command -v redis-server >/dev/null || skip 'redis-server is not installed'
	started=()
	for name in a b; do
		redis-server --port 0 --unixsocket "$name" --save '' </dev/null >>log 3>&- &
		started+=("$!")
		wait_until 60 redis-cli -s "$name" ping
		echo "$name" >"on-$name"
	done
	redis-cli -s a set key right
	move=$HOLDFAST_SOURCE/examples/move-redis-keys.sh
}

teardown() {
	end_jobs "${started[@]}"
}

@test "move-redis-keys.sh: a server with two names keeps its keys" {
	echo ./a >on-same
	run -0 "$move" on-a on-same <<<key
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: two different values both stay, and an equal copy counts as moved" {
	redis-cli -s b set key stale
	run -123 "$move" on-a on-b <<<key
	assert_output_has 'key: a and b have different values'
	[ "$(redis-cli -s a get key) $(redis-cli -s b get key)" = 'right stale' ]
	redis-cli -s b set key right
	run -0 "$move" on-a on-b <<<key
	[ "$(redis-cli -s a exists key) $(redis-cli -s b get key)" = '0 right' ]
}

@test "move-redis-keys.sh: a plan that fails moves nothing, and is a failure" {
	run -65 "$move" on-a on-b < <(echo key && seq 2000 && printf 'last\tmany\n')
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: a server that is not there is a failure, and the key stays" {
	echo gone >on-gone
	run -123 "$move" on-a on-gone <<<key
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: nothing to move is a success" {
	run -0 "$move" on-a on-a <<<key
}
