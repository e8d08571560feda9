# examples/move-redis-keys.sh never loses a key, and reports failures in its exit status.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

start_redis() {
	redis-server --port 0 --unixsocket "$1" --save '' </dev/null >>log 3>&- &
	started+=("$!")
	wait_until 60 redis-cli -s "$1" ping
}

setup() {
	setup_directory
	started=()
	for name in a b; do
		start_redis "$name"
		echo "$name" >"on-$name"
	done
	redis-cli -s a set key right
	move=$HOLDFAST_SOURCE/examples/move-redis-keys.sh
}

teardown() {
	end_jobs "${started[@]}"
}

# bats test_tags=slow
@test "examples: move-redis-keys.sh loses no key while a server joins and another leaves" {
	start_redis c
	start_redis d
	redis-cli -s a del key
	printf '%s\n' a b c >old
	printf '%s\n' b c d >new
	seq -f 'user:%g' 60 >keys
	for name in a b c; do
		hashring grep --ring old "$name" <keys | sed 's/.*/set & &/' | redis-cli -s "$name"
	done

	# A client overwrites 20 keys while they move.
	head -n 20 keys | hashring map --ring old | hashring map -k 1 --ring new >written
	while read -r key from to; do
		redis-cli -s "$from" del "$key"
		redis-cli -s "$to" set "$key" new
	done <written 3>&- &
	writer=$!
	mkdir tmp
	TMPDIR=$PWD/tmp "$move" old new <keys
	wait "$writer"

	for name in b c d; do
		hashring grep --ring new "$name" <keys | sed 's/^/get /' | redis-cli -s "$name"
	done | sort >found
	sed '1,20s/.*/new/' keys | sort | cmp - found
	[ "$(redis-cli -s a dbsize)" = 0 ]
	[ "$(ls tmp)" = "" ]
}

@test "move-redis-keys.sh: a server with two names keeps its keys" {
	echo ./a >on-same
	run -0 "$move" on-a on-same <<<key
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: conflicting values are both kept, and an equal copy counts as moved" {
	redis-cli -s b set key stale
	run -123 "$move" on-a on-b <<<key
	assert_output_has 'key: a and b have different values'
	[ "$(redis-cli -s a get key) $(redis-cli -s b get key)" = 'right stale' ]
	redis-cli -s b set key right
	run -0 "$move" on-a on-b <<<key
	[ "$(redis-cli -s a exists key) $(redis-cli -s b get key)" = '0 right' ]
}

@test "move-redis-keys.sh: if the plan fails, the script fails and moves nothing" {
	run -65 "$move" on-a on-b < <(echo key && seq 2000 && printf 'last\tmany\n')
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: an unreachable server is a failure, and the key stays" {
	echo gone >on-gone
	run -123 "$move" on-a on-gone <<<key
	[ "$(redis-cli -s a get key)" = right ]
}

@test "move-redis-keys.sh: succeeds if there is nothing to move" {
	run -0 "$move" on-a on-a <<<key
}
