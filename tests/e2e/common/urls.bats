#!/usr/bin/env bats
# All tools read URLs by the same rules. passwords.bats tests how they show them.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common

# Each row has a scheme, the exit status when the server is down, and a command.
rows=(
	'http 69 dlock -n --store-timeout 100ms --store URL name -- true'
	'https 69 paxosctl get --store-timeout 100ms --store URL,URL key'
	'redis 69 once --store-timeout 100ms --store URL key -- true'
	'rediss 69 dcount next --store-timeout 100ms --store URL name'
	'postgres 69 paxosctl health --store-timeout 100ms --store URL'
	'postgresql 69 paxosctl get --store-timeout 100ms --store URL key'
	'http 69 paxosctl member add --store-timeout 100ms --store http://127.0.0.1:1 name URL'
	'http 75 tpc-coord recover --log log --store URL'
	'http 2 hbmon probe --once URL'
	'tcp 2 hbmon probe --once URL'
	'http 74 ckcheck sum URL/file'
	'http 1 alert_receiver URL'
	'https 1 alert_receiver URL'
)

alert_receiver()
{
	printf '%s\n' '[receiver r]' 'type = webhook' "url = $1" >hbmon.conf
	hbmon test-alert --config hbmon.conf --no-monitor
}

@test "the case of a scheme does not matter" {
	for row in "${rows[@]}"; do
		read -r scheme expected command <<<"$row"
		for url in {"$scheme","${scheme^^}"}://127.0.0.1:1; do
			read -ra words <<<"${command//URL/$url}"
			run "${words[@]}"
			((status == expected)) || fail "${words[*]}: status $status" "$output"
		done
	done
}

# bats test_tags=ci
@test "a name that redis-cli would read as a password is hidden in any case" {
	for scheme in redis REDIS Rediss; do
		HOLDFAST_STORE=local:$PWD/store.db run -127 dlock name -- "$scheme://secret@db"
		assert_output_has "cannot run $scheme://***@db"
		HOLDFAST_STORE=local:$PWD/store.db run -0 dlock name -- \
			sh -c 'dlock who name' - "$scheme://secret@db"
		[[ $output == *$'\tsh' ]] || fail "$output" # a lock records no arguments
	done
}
