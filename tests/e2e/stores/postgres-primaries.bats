#!/usr/bin/env bats
# What a PostgreSQL store does when two servers of its URL accept writes.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/postgres

setup()
{
	setup_directory
	postgres_start
	postgres_add_standby standby
	HOLDFAST_STORE="$(postgres_url primary standby)?connect_timeout=60"
	export HOLDFAST_STORE
}

teardown()
{
	end_jobs
	postgres_stop
}

@test "postgres primaries: a former primary that restarts is superseded" {
	# Probes must not use the search path.
	postgres_sql "$(cat "$BATS_TEST_DIRNAME/../../lib/search_path_trap.sql")
		ALTER ROLE app SET search_path = trap, pg_catalog"
	dcount next --store-timeout 60s numbers
	postgres_catch_up standby
	postgres_set synchronous_standby_names standby
	postgres_kill
	postgres_promote standby
	number=$(dcount next --store-timeout 60s numbers)
	postgres_resume

	assert_equal "$(dcount next --store-timeout 60s numbers)" $((number + 1))
	postgres_sql 'SET synchronous_commit = local; ALTER ROLE app RESET search_path'
	run postgres_request inspect
	[[ $output == *"superseded by 127.0.0.1:$(cat "$POSTGRES_DIR/standby.port")"* ]]
	postgres_kill standby
	within_ideal_time 60 run_tool dcount next --store-timeout 3s -s "$STORE" numbers
	assert_status 69
	assert_stderr_has 'superseded by'
	assert_stderr_has 'only to give up all writes since the failover'
	statement=${stderr##*"run '"}

	postgres_set synchronous_standby_names ''
	postgres_sql "${statement%"' here"*}"
	run -69 dcount next --store-timeout 60s numbers
	assert_output_has 'raise lost sequences with dcount set'
	dcount set --store-timeout 60s numbers $((number + 1))
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(dcount next --store-timeout 60s numbers)" $((number + 2))
	postgres_is_true "recovery_end > '-infinity' AND has_synced FROM holdfast.head"
}

@test "postgres primaries: health fails if two servers accept writes, and creates no store" {
	postgres_promote standby
	run_tool paxosctl health --store-timeout 60s
	[ "$status" = 1 ]
	assert_stderr_has 'accept writes'

	# The same with a URL that leaves the ports to their default.
	for name in primary standby; do
		mkdir "$POSTGRES_DIR/to-$name"
		ln -s "../.s.PGSQL.$(cat "$POSTGRES_DIR/$name.port")" \
			"$POSTGRES_DIR/to-$name/.s.PGSQL.5432"
	done
	to=${POSTGRES_DIR//\//%2F}%2Fto
	run_tool paxosctl health --store-timeout 60s \
		-s "postgres://app@$to-primary,$to-standby/app?connect_timeout=60"
	assert_stderr_has 'accept writes'
	postgres_is_true "to_regnamespace('holdfast') IS NULL" primary
	postgres_is_true "to_regnamespace('holdfast') IS NULL" standby
}

@test "postgres primaries: a second name, a standby or a hung server is not a second primary" {
	port=$(cat "$POSTGRES_DIR/primary.port")
	paxosctl health --store-timeout 60s -s "${HOLDFAST_STORE/@/@${POSTGRES_DIR//\//%2F}:$port,}"
	postgres_restart
	kill -STOP "$(cat "$POSTGRES_DIR/standby.pid")"
	paxosctl put --store-timeout 60s -s "$(postgres_url primary standby)" key value
}
