#!/usr/bin/env bats
# Every store must answer random programs, watches, revocations and compactions as core/kv does.
#
#	SEED=7 STEPS=100000 dev/test/run-bats stores/model      run longer
# bats file_tags=slow,ci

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

agrees_with_model()
{
	any_store_start "$1"
	"$HOLDFAST_BUILD/tests/stores/model/model" "$HOLDFAST_STORE" "${SEED:-1}" "${STEPS:-2000}"
}

@test "stores: a local store answers random programs like core/kv" {
	agrees_with_model local
}

@test "stores: paxosd answers random programs like core/kv" {
	agrees_with_model paxosd
}

@test "stores: PostgreSQL answers random programs like core/kv" {
	agrees_with_model postgres
}

@test "stores: PostgreSQL behind PgBouncer answers random programs like core/kv" {
	agrees_with_model pgbouncer
}

@test "stores: Redis answers random programs like core/kv" {
	agrees_with_model redis
}
