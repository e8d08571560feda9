#!/usr/bin/env bats
# A mistake in the parameters of a URL never selects or creates another store.
# shellcheck disable=SC2154 # set by run and by the helpers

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

@test "store URLs: an unknown parameter is refused by name" {
	for url in local:s.db local: postgres://app:s3cret@h/app redis://:s3cret@h http://h:1; do
		for parameter in must_exists=yes pgbouncer=true schema=public must_exist=true; do
			run -64 dcount next -s "$url?namespace=a&$parameter" n
			assert_output_has "'${parameter%=*}'"
			[[ $output != *s3cret* ]]
		done
		run -64 paxosctl health -s "$url?namspace=a"
		assert_output_has "'namspace'"
	done
	run -64 dcount next -s 'http://h:1?must_exist=yes' n
	run -64 dcount next -s 'local:s.db?must_exist=yes&must_exist=no' n
	run -1 compgen -G 's.db*'
}

@test "store URLs: a part of a password is not shown as a parameter" {
	for url in 'redis://:a?s3cret=b@h' 'postgres://h/app?password=a&s3cret=b' \
		'postgres://app:a/b?s3cret=c@h/app' valkey://s3cret@h; do
		run -64 dcount next -s "$url" n
		[[ $output != *s3cret* ]]
	done
	run -0 dcount next -s valkeys://s3cret@h --show-store
	[[ $output != *s3cret* ]]
}

check_must_exist()
{
	run -69 dcount next -s "$1?must_exist=yes" n
	assert_output_has 'does not exist'
	run -69 dlock -s "$1?must_exist=yes" job -- touch ran
	run -69 paxosctl health -s "$1?must_exist=yes"
	assert_equal "$(dcount next --store-timeout 60s -s "$1?must_exist=no" n)" 1
	assert_equal "$(dcount next --store-timeout 60s -s "$1?must_exist=yes" n)" 2
	assert_equal "$(dcount next --store-timeout 60s -s "$1?must_exist=yes&namespace=a" n)" 1
	once --store-timeout 60s -s "$1?must_exist=yes" job -- test ! -e ran
	paxosctl health --store-timeout 60s -s "$1?must_exist=yes"
}

@test "store URLs: must_exist keeps a local store from being created" {
	check_must_exist local:s.db
	run -1 compgen -G '*must_exist*'
}

@test "store URLs: must_exist keeps a Redis store from being created, also as valkey://" {
	needs_program redis-server
	any_store_start redis
	check_must_exist "valkey://${STORE#redis://}"
	redis_cli primary flushdb
	run -69 dcount next -s "$STORE?must_exist=yes" n
	assert_equal "$(redis_cli primary dbsize)" 0
}

# bats test_tags=slow
@test "store URLs: must_exist keeps a PostgreSQL store from being created" {
	any_store_start postgres
	check_must_exist "$STORE"
	assert_equal "$(dcount next --store-timeout 60s \
		-s "$STORE?user=app&must_exist=yes&sslmode=disable" n)" 3
}
