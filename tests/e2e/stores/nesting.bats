#!/usr/bin/env bats
# A tool inside a wrapper never silently uses a store other than the wrapper's --store.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by the helpers, or expanded by the command

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

teardown()
{
	any_store_stop
}

@test "nested tools: a rehearsal does not mark the production job as done" {
	any_store_start local
	staging="$HOLDFAST_STORE?namespace=staging"
	run -64 dlock -s "$staging" x -- once invoices -- touch ran
	assert_output_has --store
	run -64 once -s "$staging" x -- dcount next n
	dlock -s "$staging" x -- once -s "$staging" invoices -- test ! -e ran
	once invoices -- touch ran
	[ -e ran ]
}

@test "nested tools: a configuration file conflicts only if it names another store" {
	export XDG_CONFIG_HOME=$PWD
	echo "store = local:$PWD/a.db?must_exist=yes" >holdfast.conf
	assert_equal "$(dlock -s local:./a.db x -- dcount next n)" 1
	run -64 dlock -s local:b.db x -- dcount next n
}

@test "nested tools: every wrapper passes its store on, also to another directory" {
	mkdir sub
	count='cd sub && dcount next n'
	dlock -s local:a.db x -- sh -c "$count"
	once -s local:a.db x -- once step one -- sh -c "$count"
	paxosctl elect -s local:a.db x me -- sh -c "$count"
	revision=$(paxosctl put -s local:a.db key value)
	paxosctl watch -s local:a.db --from-rev "$revision" --count 1 --exec "$count" key
	dlock -s local:b.db x -- dlock -s local:a.db y -- once z -- sh -c "$count"
	env -i "$HOLDFAST_BIN/dlock" -s local:a.db x -- "$HOLDFAST_BIN/dcount" next n
	assert_equal "$(dcount next -s local:a.db n)" 7
}

@test "nested tools: a password is passed on only with --pass-credentials" {
	needs_program redis-server
	any_store_start redis
	unset HOLDFAST_STORE
	redis_cli primary config set requirepass s3cret
	url=redis://default:s3cret@${STORE#redis://}
	run -0 dlock -s "$url" x -- env
	[[ $output != *s3cret* ]]
	assert_equal "$(dlock -s "$url" --pass-credentials x -- dcount next n)" 1
	assert_equal "$(dlock -s "$url" x -- env REDISCLI_AUTH=s3cret dcount next n)" 2
	assert_equal "$(HOLDFAST_STORE=$url dlock -s "$url" x -- dcount next n)" 3
}

@test "nested tools: an @ in a parameter does not make two stores look alike" {
	export HOLDFAST_OUTER_STORE='postgres://u:pw@db.invalid/stage?application_name=cron@web1'
	HOLDFAST_STORE=${HOLDFAST_OUTER_STORE/stage/prod} run -64 once --show-store
}

@test "nested tools: a URL that has a password but no user can be inherited" {
	needs_program redis-server
	any_store_start redis
	unset HOLDFAST_STORE
	redis_cli primary config set requirepass s3cret
	url=redis://:s3cret@${STORE#redis://}
	assert_equal "$(dlock -s "$url" x -- env REDISCLI_AUTH=s3cret dcount next n)" 1
}
