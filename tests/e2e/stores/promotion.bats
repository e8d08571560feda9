#!/usr/bin/env bats
# After a promotion that may have lost writes, sequences and jobs wait for an operator.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres
load ../../lib/redis
load ../../lib/samples

teardown()
{
	end_jobs
	postgres_stop
	redis_stop
}

# Take an invoice number, and make a payment.
issue_and_pay()
{
	dcount next --store-timeout 60s invoice >>numbers
	once --store-timeout 60s pay -- sh -c 'echo paid >>payments'
}

start_postgres()
{
	postgres_start
	export HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s invoice >numbers
}

# use_postgres NAME: send the first request to a promoted server, and end its recovery period.
use_postgres()
{
	STORE=$(postgres_url "$1")
	HOLDFAST_STORE=$STORE
	dcount get --store-timeout 60s invoice
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'" "$1"
}

use_redis()
{
	HOLDFAST_STORE=$(redis_url "$1")${2:-}
	dcount get --store-timeout 60s invoice
	redis_cli "$1" hset '{holdfast}:head' recovery_end_ms 0
}

assert_stopped()
{
	run -69 dcount next --store-timeout 60s invoice
	assert_output_has 'paxosctl accept-loss'
	run -69 once --store-timeout 60s pay -- sh -c 'echo paid >>payments'
	assert_file_is payments paid
	run -1 paxosctl health --store-timeout 60s
	assert_output_has $'\tlost\t'

	dcount set --store-timeout 60s invoice 2
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
}

@test "promotion: a standby that was stopped has lost writes, also with the functions of rc.10" {
	postgres_start
	unpack_sample rc.10 postgres
	postgres_psql "$STORE" -f dump.sql
	postgres_expect ok accept-loss 9000000000000000
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	postgres_add_standby standby
	postgres_shut_down standby
	HOLDFAST_STORE=$STORE issue_and_pay
	postgres_kill
	postgres_resume standby
	postgres_promote standby
	export HOLDFAST_STORE
	use_postgres standby
	assert_stopped
}

@test "promotion: a recovered base backup has lost writes" {
	start_postgres
	(postgres_exec "$POSTGRES_BIN/pg_basebackup" -D "$POSTGRES_DIR/backup" --checkpoint=fast \
		--no-sync -d "${STORE/app@/postgres@}")
	issue_and_pay
	postgres_kill
	(postgres_exec touch "$POSTGRES_DIR/backup/recovery.signal")
	echo "restore_command = 'false'" >>"$POSTGRES_DIR/backup/postgresql.conf"
	postgres_start_on_free_port backup
	wait_until 120 postgres_is_true 'NOT pg_is_in_recovery()' backup
	use_postgres backup
	assert_stopped
}

@test "promotion: a standby that stops at a recovery target has lost writes" {
	start_postgres
	(postgres_exec "$POSTGRES_BIN/pg_basebackup" -D "$POSTGRES_DIR/backup" --checkpoint=fast \
		--no-sync --write-recovery-conf -d "${STORE/app@/postgres@}")
	postgres_sql "SELECT pg_create_restore_point('earlier')"
	issue_and_pay
	printf '%s\n' "recovery_target_name = 'earlier'" "recovery_target_action = 'promote'" \
		>>"$POSTGRES_DIR/backup/postgresql.conf"
	postgres_start_on_free_port backup
	wait_until 120 postgres_is_true 'NOT pg_is_in_recovery()' backup
	use_postgres backup
	assert_stopped
}

# Let the standby's log end at the start of a segment, as archive_timeout does on an idle server.
switch_segment()
{
	wait_until 120 is_at_segment_start
}

is_at_segment_start()
{
	postgres_sql 'SELECT pg_switch_wal()'
	postgres_catch_up standby
	postgres_is_true "(pg_last_wal_receive_lsn() - '0/0') % 1048576 = 0" standby
}

@test "promotion: a standby that has all writes stops nothing at the start of a segment" {
	start_postgres
	postgres_add_standby standby
	issue_and_pay
	switch_segment
	postgres_kill
	postgres_promote standby
	use_postgres standby
	issue_and_pay
	assert_equal "$(xargs <numbers)" '1 2 3'
	assert_file_is payments paid
}

@test "promotion: a standby that was stopped at the start of a segment has lost writes" {
	start_postgres
	postgres_add_standby standby
	dcount incr --store-timeout 60s visits # the standby replays this again when it restarts
	switch_segment
	postgres_shut_down standby
	issue_and_pay
	postgres_kill
	postgres_resume standby
	postgres_promote standby
	use_postgres standby
	assert_stopped
}

# start_witness: start a client that has seen the store's latest revision, and stop it.
start_witness()
{
	dcount watch --store-timeout 60s invoice >watched 3>&- 4>&- &
	witness=$!
	wait_until 60 grep -x 2 watched
	kill -STOP "$witness"
}

@test "promotion: a client that has seen more than a lagging standby records the loss for all" {
	start_postgres
	postgres_add_standby standby
	HOLDFAST_STORE=$(postgres_url primary standby)
	dcount incr --store-timeout 60s visits
	postgres_catch_up standby
	postgres_set primary_conninfo '' standby # the standby is cut off, which leaves no evidence
	wait_until 60 postgres_is_true 'count(*) = 0 FROM pg_stat_replication'
	issue_and_pay
	start_witness
	postgres_kill
	postgres_promote standby
	kill -CONT "$witness"
	wait_until 60 postgres_is_true 'recovery_end > now() FROM holdfast.head' standby
	use_postgres standby
	assert_stopped
}

@test "promotion: a planned switchover of PostgreSQL stops nothing, nor does a later restart" {
	start_postgres
	postgres_add_standby standby
	issue_and_pay
	postgres_shut_down
	postgres_promote standby
	use_postgres standby
	issue_and_pay
	postgres_restart standby
	use_postgres standby
	issue_and_pay
	assert_equal "$(xargs <numbers)" '1 2 3 4'
	assert_file_is payments paid
}

@test "promotion: a Redis replica may have lost writes, but its restart loses no more" {
	redis_start
	export HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s invoice
	redis_add_replica replica
	redis_cli replica replicaof no one
	issue_and_pay
	redis_kill primary
	use_redis replica
	assert_stopped

	sed -i '/^replicaof/d' "$redis_dir"/replica/*.conf
	redis_restart replica
	use_redis replica
	assert_equal "$(dcount next --store-timeout 60s invoice)" 4
}

@test "promotion: a Redis primary that has been a replica in between may have lost writes" {
	redis_start
	export HOLDFAST_STORE=$STORE
	redis_add_replica replica
	issue_and_pay
	once forget --store-timeout 60s pay # as if the write had been lost
	redis_cli primary replicaof 127.0.0.1 1
	redis_cli primary replicaof no one
	use_redis primary
	assert_stopped
}

has_redis_recovery()
{
	assert_compare "$(redis_cli primary hget '{holdfast}:head' recovery_end_ms)" -gt 0
}

@test "promotion: a client that has seen more than a restarted Redis records the loss for all" {
	redis_start
	export HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s invoice
	cp -a "$redis_dir/primary/appendonlydir" earlier
	issue_and_pay
	start_witness
	redis_kill primary
	cp -a earlier/. "$redis_dir/primary/appendonlydir"
	redis_restart primary
	kill -CONT "$witness"
	wait_until 60 has_redis_recovery
	use_redis primary
	assert_stopped
}

@test "promotion: a client that has used a store records its disappearance for all" {
	start_postgres
	issue_and_pay
	start_witness
	postgres_reset
	kill -CONT "$witness"
	wait_until 60 postgres_is_true 'recovery_end > now() FROM holdfast.head'
	use_postgres primary
	assert_stopped
	end_jobs

	rm payments watched
	redis_start
	HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s invoice
	issue_and_pay
	start_witness
	redis_cli primary eval "redis.call('DEL', unpack(redis.call('KEYS', '*')))" 0
	kill -CONT "$witness"
	wait_until 60 has_redis_recovery
	use_redis primary
	assert_stopped
}

# promote_redis QUERY: promote a replica that lacks a payment. The first client has this in its URL.
promote_redis()
{
	redis_start
	export HOLDFAST_STORE=$STORE
	dcount next --store-timeout 60s invoice
	redis_add_replica replica
	redis_cli replica replicaof no one
	issue_and_pay
	use_redis replica "$1"
}

assert_only_tolerant_clients_go_on()
{
	HOLDFAST_STORE=$(redis_url replica)
	dcount next -s "$HOLDFAST_STORE?accept_data_loss=yes" --store-timeout 60s ticket
	once --store "$HOLDFAST_STORE?accept_data_loss=yes" --store-timeout 60s job -- true
	assert_stopped
}

@test "promotion: accept_data_loss=yes does not hide a promotion of Redis from other clients" {
	promote_redis '?accept_data_loss=yes'
	assert_only_tolerant_clients_go_on
}

@test "promotion: accept_data_loss=yes goes on after a promotion that another client has seen" {
	promote_redis ''
	assert_only_tolerant_clients_go_on

	redis_cli replica flushdb
	run -69 dcount next -s "$HOLDFAST_STORE?accept_data_loss=yes" --store-timeout 60s ticket
	assert_output_has FLUSHDB
}

open_redis_loss()
{
	redis_start
	redis_cli primary --pipe <dump.resp
	export HOLDFAST_STORE
	use_redis primary
	run -69 dcount next --store-timeout 60s invoice
	assert_equal "$(dcount next -s "$STORE?accept_data_loss=yes" --store-timeout 60s invoice)" 2
	paxosctl accept-loss --store-timeout 60s
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3
	redis_stop
}

@test "promotion: the loss that a release has recorded in Redis still stops the same clients" {
	for_each_sample redis-loss open_redis_loss
}
