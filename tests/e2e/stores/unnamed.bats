#!/usr/bin/env bats
# A call that names no store, or a relative one, does not guess which store is meant.
# shellcheck disable=SC2154,SC2016 # run sets stderr; inner shells expand their variables

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/samples

setup()
{
	setup_directory
	user=()
	if [ "$(id -u)" = 0 ]; then # the private store of root is outside the test's directory
		user=(unshare --map-user=1000)
		"${user[@]}" true || skip_denied namespaces
	fi
	export HOME=$PWD/home
	mkdir home
	unset CI XDG_CONFIG_HOME XDG_STATE_HOME
}

from_cron()
{
	run_tool "${user[@]}" env "$@"
}

# The output includes standard error.
from_terminal()
{
	run "${user[@]}" python3 "$HOLDFAST_SOURCE/tests/lib/terminal.py" env "$@"
	read -r _ status <ending
	output=${output//$'\r'/}
}

@test "no store: a call is refused, at a terminal as under cron, even if the private store exists" {
	for _ in absent existing; do
		for call in 'dcount incr n' 'dlock job -- touch ran' 'once job -- touch ran' \
			'once each batch -- touch ran' 'dlock list' 'once --show-store'; do
			# shellcheck disable=SC2086 # a list of words
			from_cron $call <<<item
			assert_status 64
			assert_stderr_has 'no store is specified'
		done
		from_terminal dlock job -- touch ran
		assert_status 64
		[ ! -e ran ]
		[ -e home/.local/state/holdfast/store.db ] || assert_no_output ls -A home
		from_cron dcount incr -s local: n
	done
	assert_output_is 2
}

@test "no store: the hint, holdfast.conf and an enclosing tool select the same private store" {
	from_cron dcount incr n
	from_cron sh -c "${stderr##*run: }; dcount incr n"
	assert_output_is 1
	assert_stderr_is ''
	from_cron dlock -s local: job -- dcount incr n
	assert_output_is 2
	mkdir home/.config
	echo 'store = local:' >home/.config/holdfast.conf
	from_cron dcount incr n
	assert_output_is 3
}

@test "no store: once try and tpc-coord need none, and paxosctl has a default" {
	from_cron once try --retries 1 -- true
	assert_status 0
	mkdir site
	echo text >page
	printf '%s\n' 'site file:site' ' put page page' >plan
	from_cron tpc-coord run --log log --id first plan
	assert_status 0
	from_cron paxosctl get --show-store
	assert_output_is $'http://127.0.0.1:2379\tdefault'
	[ ! -e home/.local/state/holdfast/store.db ]
}

open_private_stores()
{
	for state in "$PWD"/*; do
		from_cron XDG_STATE_HOME="$state" HOLDFAST_STORE=local: dcount get n
		assert_output_is 7
	done
}

@test "private store: local: opens the default store of earlier releases" {
	for_each_sample default-store open_private_stores
}

@test "--show-store: it refuses a store that the call would refuse, with the same message" {
	for url in local:new.db mysql://db/app "local:$PWD/s.db?namespac=a" kubernetes:; do
		HOLDFAST_STORE=$url run -64 dcount get n
		refusal=$output
		HOLDFAST_STORE=$url run -64 dcount get --show-store
		assert_output_is "$refusal"
	done
	HOLDFAST_STORE=local:$PWD/new.db dcount get --show-store
	[ ! -e new.db ]
}

@test "relative store: HOLDFAST_STORE opens an existing one, but creates none" {
	export HOLDFAST_STORE='local:my&store?namespace=a'
	run_tool dcount next n
	assert_status 64
	[ ! -e 'my&store' ]
	assert_equal "$(sh -c "${stderr##*here: }; dcount next n")" 1
	assert_equal "$(dcount next n)" 2
	run -64 dlock job -- env -C home dcount next n
	assert_no_output ls -A home
}
