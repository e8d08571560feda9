#!/usr/bin/env bats
# How long results and their output are kept.
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

leases()
{
	paxosctl get -j --prefix holdfast/once | jq -r '.lease | values' | sort -u
}

# Do what the passing of time would.
expire_leases()
{
	leases | xargs -r -n 1 paxosctl lease revoke
}

@test "once: a result is kept until it is deleted, unless an option limits it" {
	once invoice -- sh -c 'echo sent | tee -a log'
	once --keep-for 1h limited -- true
	once --slot day nightly -- true
	expire_leases
	[ "$(once list | cut -f 1)" = invoice ]
	[ "$(once invoice -- sh -c 'echo sent | tee -a log')" = sent ]
	assert_file_is log sent
}

@test "once: large output expires by default, and its replay then counts as truncated" {
	once k -- sh -c 'echo ran >>log; seq 5000' >/dev/null
	paxosctl lease renew "$(leases)" | grep -q 2592000
	once --keep-for 0 all -- seq 5000 >/dev/null
	expire_leases
	run -74 once k -- sh -c 'echo ran >>log; seq 5000'
	run -74 once show k
	assert_file_is log ran
	once show all | cmp - <(seq 5000)
}

@test "once: the large output of steps expires only after their run has finished" {
	cat >runbook <<-'END'
		empty=$(once step empty --value -- true)
		large=$(once step large --value -- seq 5000)
		once step log -- seq 5000 >/dev/null
		once step last -- test -e ready
	END
	run -1 once r -- sh -e runbook
	[ -z "$(leases)" ]
	touch ready
	once r -- sh -e runbook
	once forget r last
	[ -z "$(leases)" ]
	once r -- sh -e runbook
	expire_leases
	once r -- sh -e runbook
	[ -z "$(once show r log)" ]
	once forget r last
	run -74 once r -- sh -e runbook
	once mark r large --note supplied --result 1
	once r -- sh -e runbook
}
