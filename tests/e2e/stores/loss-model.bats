#!/usr/bin/env bats
# Random counters and runbooks repeat nothing across failovers and restores. See
# tests/lib/models/loss_model.py.
# shellcheck disable=SC2154 # set by the libraries
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/member
load ../../lib/postgres
load ../../lib/redis

teardown()
{
	end_jobs
	kill_all
	postgres_stop
	redis_stop
}

# agrees_with_model KIND EVENT...: run the model, and call KIND_REQUEST whenever it asks.
agrees_with_model()
{
	local model request

	mkfifo requests replies
	python3 -B "$HOLDFAST_SOURCE/tests/lib/models/loss_model.py" "${SEED:-1}" "${@:2}" \
		>requests <replies 2>history 3>&- 4>&- &
	model=$!
	while read -r request <&5; do
		"$1_$request" 5<&- 6>&-
		echo "$HOLDFAST_STORE" >&6
	done 5<requests 6>replies
	wait "$model" || fail "$(tail -n 60 history | tac)" # a summary shows only the first lines
}

postgres_take_over()
{
	postgres_promote "$standby"
	mv "$POSTGRES_DIR/$standby.pid" "$POSTGRES_DIR/primary.pid"
	mv "$POSTGRES_DIR/$standby.port" "$POSTGRES_DIR/primary.port"
	HOLDFAST_STORE=$(postgres_url primary)
	dcount get --store-timeout 60s invoice
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
}

postgres_copy()
{
	standby=standby$((++standbys))
	postgres_add_standby "$standby"
	postgres_shut_down "$standby"
}

postgres_lose()
{
	postgres_kill
	postgres_resume "$standby"
	postgres_take_over
}

postgres_switch()
{
	standby=standby$((++standbys))
	postgres_add_standby "$standby"
	postgres_shut_down
	postgres_take_over
}

redis_copy()
{
	redis_add_replica replica
	redis_cli replica replicaof 127.0.0.1 1
}

redis_lose()
{
	redis_kill primary
	redis_cli replica replicaof no one
	rm -r "$redis_dir/primary"
	mv "$redis_dir/replica" "$redis_dir/primary"
	HOLDFAST_STORE=$(redis_url primary)
	dcount get --store-timeout 60s invoice
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
}

paxosd_copy()
{
	paxosctl snapshot --store-timeout 60s "backup$((++backups))"
}

paxosd_lose()
{
	finish
	paxosctl restore "backup$backups" "data$backups"
	start_joined -l 127.0.0.1:0 --data "data$backups"
}

@test "loss model: PostgreSQL" {
	postgres_start
	export HOLDFAST_STORE=$STORE
	agrees_with_model postgres switch lose
}

@test "loss model: Redis" {
	redis_start
	export HOLDFAST_STORE=$STORE
	agrees_with_model redis lose lose
}

@test "loss model: paxosd" {
	start --data data
	agrees_with_model paxosd lose lose
}
