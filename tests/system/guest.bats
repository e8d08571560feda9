#!/usr/bin/env bats
# holdfast as a guest on the server of an application. 50 clients in two namespaces take numbers and
# locks and run jobs, while standbys stop, sessions are terminated, and servers restart and fail
# over. The test checks that:
#
# - the application fails only while the test has its server down;
# - holdfast has hardly more sessions than clients, and none when they have ended;
# - the store keeps only its recent history, and what has not expired;
# - no acknowledged number, token or result is repeated or lost, and no lock has two holders;
# - after a flush or a restored dump, sequences and jobs stop until the operator has repaired them;
# - a running job survives a restart, and a new one waits out a failover.
#
#	GUEST_ROUNDS=3     go through the faults three times on each server
# shellcheck disable=SC2154 # set by the helpers

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/postgres
load ../lib/redis
load ../lib/guest

FAULT_S=20 # longer than the default TTL
SESSIONS_MAX=$((CLIENTS + 5))
CONNECTIONS=$((CLIENTS + 20)) # the application needs fewer than ten

setup()
{
	setup_directory
	guest_setup
	echo primary >leader
	echo 0 >peak
}

teardown()
{
	touch stop
	end_jobs
	postgres_stop
	redis_stop
}

# Print the name of the server that is not the primary at present.
follower()
{
	if [ "$(<leader)" = primary ]; then echo standby; else echo primary; fi
}

change_leader()
{
	follower >leader.new
	mv leader.new leader
}

# watch_sessions COMMAND: take a sample of the number of sessions that COMMAND prints.
watch_sessions()
{
	local count

	count=$("$1" 2>/dev/null)
	if [[ $count =~ ^[0-9]+$ ]] && ((count > $(<peak))); then
		echo "$count" >peak
		((count <= SESSIONS_MAX)) || violation "more than $SESSIONS_MAX sessions"
	fi
	pause 0.5
}

has_no_sessions()
{
	[ "$("$1")" = 0 ]
}

# run_faults PREFIX JOB...: start the clients, and go through the faults of one kind of server. The
# JOBs of the application must work again after each.
run_faults()
{
	local round
	local -a work=(number lock result expiring "${@:2}")

	paxosctl failover-wait -s "$STORE" --store-timeout 1m 15s
	repeat watch_sessions "$1_sessions"
	start_clients
	settle "${work[@]}"
	for ((round = 1; round <= GUEST_ROUNDS; round++)); do
		phase 'sessions are terminated'
		"$1_terminate"
		settle "${work[@]}"
		phase 'the standby is down'
		"$1_stop_standby"
		settle "${work[@]}"
		phase 'the primary restarts'
		across_restart "$1_restart"
		settle "${work[@]}"
		phase 'the primary fails over'
		"$1_fail_over"
		settle "${work[@]}"
	done
	guest_check "$1_size"
	expect 'no session remains' wait_until 60 has_no_sessions "$1_sessions"
	note "at most $(<peak) sessions"
}

# --- PostgreSQL, with a synchronous standby and a logical subscriber.

HOLDFAST_SESSIONS="FROM pg_stat_activity WHERE application_name = 'holdfast'"
TABLES='pgbench_accounts, pgbench_branches, pgbench_tellers, pgbench_history'

pg_sql()
{
	postgres_sql "$1" "$(<leader)"
}

pg_sessions()
{
	pg_sql "SELECT count(*) $HOLDFAST_SESSIONS"
}

pg_size()
{
	pg_sql "SELECT concat_ws(' ', (SELECT count(*) FROM holdfast.keys),
		(SELECT count(*) FROM holdfast.leases), (SELECT count(*) FROM holdfast.changes))"
}

# pg_terminate [CONDITION]: keep terminating sessions, by default at random. The loop runs on the
# server, so that it reaches a session before the client gives up.
pg_terminate()
{
	pg_sql "DO \$\$ BEGIN
		WHILE clock_timestamp() < now() + interval '$FAULT_S s' LOOP
			PERFORM pg_terminate_backend(pid)
				$HOLDFAST_SESSIONS AND ${1:-random() < 0.02};
			PERFORM pg_stat_clear_snapshot(), pg_sleep(0.02);
		END LOOP; END \$\$"
}

pg_stop_standby()
{
	postgres_shut_down "$(follower)"
	pause $((2 * FAULT_S))
	postgres_resume "$(follower)"
}

pg_restart()
{
	toggle_outage
	postgres_shut_down "$(<leader)"
	pause "$FAULT_S"
	postgres_resume "$(<leader)"
	toggle_outage
}

# The standby misses the last commits, whose sessions are terminated while they wait for it. The old
# primary then becomes the new standby.
pg_fail_over()
{
	local old

	old=$(<leader)
	postgres_shut_down "$(follower)"
	pg_terminate "wait_event = 'SyncRep'"
	toggle_outage
	postgres_kill "$old"
	change_leader
	postgres_resume "$(<leader)"
	rm -r "${POSTGRES_DIR:?}/$old"
	(postgres_exec "$POSTGRES_BIN/pg_basebackup" -D "$POSTGRES_DIR/$old" -R -c fast --no-sync \
		-d "$(pg_conninfo) application_name=$old")
	postgres_resume "$old"
	postgres_promote "$(<leader)"
	toggle_outage
	wait_until 120 pg_has_standby
	run_first_job
	pg_subscribe # a promotion loses the subscriber's slot
}

pg_has_standby()
{
	postgres_is_true "count(*) = 1 FROM pg_stat_replication WHERE sync_state = 'sync'" \
		"$(<leader)"
}

pg_conninfo()
{
	echo "host=$POSTGRES_DIR port=$(<"$POSTGRES_DIR/$(<leader).port") user=postgres"
}

# Replace the subscription, and copy the tables again.
pg_subscribe()
{
	postgres_sql 'ALTER SUBSCRIPTION reports DISABLE;
		ALTER SUBSCRIPTION reports SET (slot_name = NONE)' subscriber 2>/dev/null || :
	postgres_sql "DROP SUBSCRIPTION IF EXISTS reports; TRUNCATE $TABLES" subscriber
	postgres_sql "CREATE SUBSCRIPTION reports CONNECTION '$(pg_conninfo) dbname=app'
		PUBLICATION application WITH (slot_name = reports$SRANDOM)" subscriber
}

# Write a row as the application, and wait for it at the subscriber.
pg_replicates()
{
	local mark=$((1000000 + SRANDOM % 1000000000))

	postgres_psql "$application" -c "INSERT INTO pgbench_history (delta) VALUES ($mark)" &&
		wait_until "$1" postgres_is_true \
			"count(*) = 1 FROM pgbench_history WHERE delta = $mark" subscriber
}

pg_dump_works()
{
	"$POSTGRES_BIN/pg_dump" -d "$application" -f /dev/null
}

pg_dump_nightly()
{
	application dump pg_dump_works
	pause 5
}

pg_start()
{
	postgres_start "max_connections=$CONNECTIONS" wal_level=logical autovacuum_naptime=5s \
		wal_retrieve_retry_interval=1s wal_keep_size=512MB
	postgres_add_standby standby
	STORE=$(postgres_url primary standby)
	application="$STORE?target_session_attrs=read-write"
	"$POSTGRES_BIN/pgbench" -i -q "$application" 2>pgbench.log
	postgres_add_standby subscriber
	postgres_promote subscriber
	postgres_set synchronous_standby_names '"primary", standby' standby
	postgres_set synchronous_standby_names '"primary", standby'
	pg_sql 'CREATE PUBLICATION application FOR ALL TABLES'
	pg_subscribe
	pg_replicates 180
}

# An administrator's look at the database, and a first call, leave the application alone. The call
# may be refused. The publication is then narrowed to the application's tables.
pg_introduce_store()
{
	phase 'the store is introduced'
	paxosctl health -s "${STORE/app@/postgres@}" --store-timeout 1m || :
	expect 'a dump works after paxosctl health' pg_dump_works
	postgres_reset
	dcount incr -s "$STORE" --store-timeout 1m first || :
	expect 'replication continues after the first call' pg_replicates 60
	pg_sql "DROP PUBLICATION application; CREATE PUBLICATION application FOR TABLE $TABLES"
	pg_subscribe
	dcount incr -s "$STORE" --store-timeout 1m first
}

@test "guest: holdfast does not harm an application on PostgreSQL, and keeps its own promises" {
	pg_start
	pg_introduce_store
	repeat application writes "$POSTGRES_BIN/pgbench" -n -c 2 -R 20 -T 2 "$application"
	# Reads do not wait for a standby, so these need new connections during every fault.
	repeat application reads "$POSTGRES_BIN/pgbench" -n -S -c 3 -t 5 "$application"
	repeat pg_dump_nightly
	run_faults pg writes reads dump
	expect 'the subscriber is up to date' pg_replicates 180
	expect 'the tables of the store take less than 32 MB' postgres_is_true \
		"sum(pg_total_relation_size(oid)) < 32e6 FROM pg_class
		WHERE relnamespace = 'holdfast'::regnamespace AND relkind = 'r'" "$(<leader)"
	phase 'an old dump is restored'
	"$POSTGRES_BIN/pg_dump" -d "$application" -n holdfast -f store.dump
	across_loss postgres_psql "$application" -c 'DROP SCHEMA holdfast CASCADE' -f store.dump
	assert_no_violation
}

# --- Redis, with a replica and a sentinel.

rd_cli()
{
	redis_cli "$(<leader)" "$@"
}

rd_sessions()
{
	rd_cli client list | grep -c ' user=holdfast '
}

rd_size()
{
	echo "$(rd_cli zcard '{holdfast}:index') $(rd_cli hlen '{holdfast}:leases')" \
		"$(rd_cli zcard '{holdfast}:changes')"
}

rd_terminate()
{
	rd_cli -r $((4 * FAULT_S)) -i 0.25 client kill user holdfast >/dev/null
}

rd_stop_standby()
{
	redis_shutdown "$(follower)"
	pause "$FAULT_S"
	redis_restart "$(follower)"
	wait_until 120 redis_is_in_sync "$(follower)"
}

rd_restart()
{
	toggle_outage
	redis_shutdown "$(<leader)"
	pause "$FAULT_S"
	redis_restart "$(<leader)"
	toggle_outage
}

# rd_field NAME FIELD: print a field of INFO.
rd_field()
{
	redis_cli "$1" info replication | tr -d '\r' | sed -n "s/^$2://p"
}

rd_has_caught_up()
{
	[ "$(rd_field "$(follower)" slave_repl_offset)" = \
		"$(rd_field "$(<leader)" master_repl_offset)" ]
}

rd_is_promoted()
{
	[ "$(redis_cli sentinel sentinel get-master-addr-by-name holdfast | tail -n 1)" = \
		"$(redis_port "$(<leader)")" ] && return 0
	redis_cli sentinel sentinel failover holdfast # refused while one is in progress
	return 1
}

# Redis has no synchronous replication. Writes are paused until the replica has them all, so that
# any loss is the fault of holdfast.
rd_fail_over()
{
	local old

	old=$(<leader)
	wait_until 120 redis_is_in_sync "$(follower)"
	toggle_outage
	rd_cli client pause 600000 write
	wait_until 120 rd_has_caught_up
	redis_kill "$old"
	change_leader
	wait_until 120 rd_is_promoted
	toggle_outage
	redis_restart "$old" "replicaof 127.0.0.1 $(redis_port "$(<leader)")"
	run_first_job
}

rd_benchmark()
{
	timeout 60 redis-benchmark -p "$(redis_port "$(<leader)")" -q -c 5 -n 200 -t set,get,incr
}

@test "guest: holdfast does not harm an application on Redis, and keeps its own promises" {
	local -a settings=("maxclients $CONNECTIONS" 'user holdfast on >secret ~{holdfast}:* +@all')

	redis_start "${settings[@]}"
	redis_add_replica standby "${settings[@]}"
	redis_add_sentinel sentinel
	STORE=$(redis_sentinel_url sentinel)
	STORE=${STORE/:\/\//://holdfast:secret@}
	rd_cli set application data
	repeat application benchmark rd_benchmark
	run_faults rd benchmark
	expect 'the application keeps its data' test "$(rd_cli get application)" = data
	phase 'the application clears its cache'
	across_loss rd_cli flushdb
	assert_no_violation
}
