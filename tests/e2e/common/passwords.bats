#!/usr/bin/env bats
# No tool prints the password of a URL, whether the URL is well formed or not.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases

# Every part of each password contains "secret". Nothing listens on port 1.
passwords=(secret secret/secret secret@secret 'secret secret' secret%zz 'secret,secret#secret')

teardown()
{
	stop_databases
}

# assert_hidden COMMAND...: the command reports something, but not the password.
assert_hidden()
{
	run timeout 60 "$@" </dev/null
	[[ -n $output && $output != *secret* ]] || fail "$*" "$output"
}

@test "a password in a store URL is not printed" {
	for password in "${passwords[@]}"; do
		for url in {http://,htp://,}"me:$password@127.0.0.1:1"; do
			assert_hidden dlock -n --store "$url" name -- true
			assert_hidden paxosctl get --store "$url" key
			assert_hidden env HOLDFAST_STORE="$url" once key -- true
			assert_hidden tpc-coord recover --log log --store "$url"
		done
	done
}

@test "no part of a token that contains a slash is printed" {
	local offline=(unshare -rn)

	"${offline[@]}" true || skip_denied namespaces
	for token in secret{/secret,+/secret=} secret.A1/secret:x u:12/secret abc.def/secret1; do
		url=http://$token@127.0.0.1:1/f
		assert_hidden paxosctl get --store "$url" key
		assert_hidden "${offline[@]}" paxosctl get --store "${url/http/redis}" key
		assert_hidden "${offline[@]}" hbmon probe --once "$url"
		assert_hidden "${offline[@]}" hbmon live "$url"
		printf '[receiver r]\ntype = webhook\nurl = %s\n' "$url" >hbmon.conf
		assert_hidden "${offline[@]}" hbmon test-alert --config hbmon.conf --no-monitor
		# The first line suffices; the download would retry for a minute.
		rm -f log
		"${offline[@]}" ckcheck sum "$url" 2>log 3>&- &
		wait_until 60 test -s log
		kill $! 2>/dev/null || true
		wait $! || true
		assert_hidden cat log
	done
}

@test "dlock: a password in the command line is not recorded in the queue" {
	export HOLDFAST_STORE=local:$PWD/store.db
	# In the last word, the recorded text ends before the "@".
	for word in postgres://me:secret@db/app 'postgres://db/app?password=secret' \
		"redis://:secret$(printf '%0300d' 0)@db"; do
		assert_hidden dlock name -- sh -c 'dlock who name' - "$word"
	done
}

@test "a password in another address is not printed" {
	for password in "${passwords[@]}"; do
		url=http://me:$password@127.0.0.1:1
		assert_hidden hbmon probe --once "$url"
		printf '[receiver r]\ntype = webhook\nurl = %s\n' "$url" >hbmon.conf
		assert_hidden hbmon test-alert --config hbmon.conf --no-monitor
		assert_hidden rpc call -r 0 "${url/,/}" method
		assert_hidden paxosctl member add --store http://127.0.0.1:1 name "$url"
		assert_hidden ckcheck sum "${url}x"
	done
}

@test "tpc-coord: a password in a connection string is not printed" {
	mkdir log
	touch log/names
	for password in "${passwords[@]}"; do
		for address in "pg:postgresql://me:$password@127.0.0.1:1/db" \
			"pg:postgresql://me:$password@[::1/db" \
			"pg:postgres:/me:$password@127.0.0.1:1/db" \
			"pg:host=127.0.0.1 port=1 password=$password"; do
			printf 'ledger %s\n\tselect 1\n' "$address" >plan
			assert_hidden tpc-coord run --log log plan
			assert_hidden tpc-coord orphans --log log "$address"
		done
	done
}

# The log records the address of a participant only if that participant has answered.
@test "tpc-coord: a password in the log is not printed" {
	start_databases
	printf 'ledger %s password=secret\n\tcreate table t ()\n' "$pg_address" >plan
	tpc-coord run --log log --timeout 100 plan
	pg "begin; prepare transaction 'tpc.0123456789abcdef.1.1.1.0.x'"
	assert_hidden tpc-coord orphans --log log --timeout 100 --list
	[[ $output == *$'.0.x\t'*password=* ]]
	crash_and_hold pg
	assert_hidden tpc-coord recover --log log
	[[ $output == *password=* ]]
	assert_hidden tpc-coord dump --log log
	[[ $output == *password=* ]]
}
