# shellcheck shell=bash
# One interface to every kind of store, for tests that treat them alike. Load it after common,
# store, postgres and redis.
#
#	any_store_start KIND   start a durable store and export HOLDFAST_STORE. KIND is local,
#	                       paxosd, etcd, postgres, pgbouncer or redis. After postgres, further
#	                       arguments are settings of the server
#	any_store_crash        kill -9 its server, if it has one, and start it again. The recovery
#	                       period of Redis is cut short, because the server has lost nothing
#	any_store_signal NAME  send a signal, such as STOP, to all processes of its server
#	any_store_kill         kill -9 its server
#	any_store_begin_recovery
#	                       put a database into a long recovery period, as a failover does
#	any_store_run_model KIND FILE ARG...
#	                       start a store, run a model, and fail the server whenever that asks
#	any_store_stop
# shellcheck disable=SC2154 # store_url and store_pid are set by start_store

any_store_start()
{
	any_store_kind=$1
	case $1 in
	local) HOLDFAST_STORE=local:$PWD/store.db ;;
	paxosd | etcd) start_store "$1" && HOLDFAST_STORE=$store_url ;;
	postgres) postgres_start "${@:2}" && HOLDFAST_STORE=$STORE ;;
	pgbouncer) postgres_start && postgres_add_pgbouncer && HOLDFAST_STORE=$PGBOUNCER_STORE ;;
	redis) redis_start && HOLDFAST_STORE=$STORE ;;
	*) fail "unknown kind of store: $1" ;;
	esac || return 1
	export HOLDFAST_STORE
}

any_store_crash()
{
	case $any_store_kind in
	paxosd | etcd) restart_store ;;
	postgres | pgbouncer) postgres_kill primary && postgres_resume primary ;;
	redis)
		redis_restart primary &&
			# This request starts the period.
			paxosctl failover-wait --store-timeout 60s >/dev/null &&
			redis_cli primary hset '{holdfast}:head' recovery_end_ms 0 >/dev/null
		;;
	esac
}

any_store_signal()
{
	local pid

	case $any_store_kind in
	local) return 0 ;;
	paxosd | etcd) pid=$store_pid ;;
	postgres | pgbouncer) pid=$(cat "$POSTGRES_DIR/primary.pid") ;;
	redis) pid=$(redis_pid primary) ;;
	esac
	kill "-$1" "$pid" || return 1
	for pid in $(pgrep -P "$pid"); do
		kill "-$1" "$pid" 2>/dev/null || : # it may have exited
	done
}

any_store_kill()
{
	case $any_store_kind in
	paxosd) stop_store "$store_pid" ;;
	postgres | pgbouncer) postgres_kill primary ;;
	redis) redis_kill primary ;;
	esac
}

any_store_begin_recovery()
{
	case $any_store_kind in
	postgres | pgbouncer)
		postgres_sql "UPDATE holdfast.head SET recovery_end = now() + interval '1 hour'"
		;;
	redis) redis_cli primary hset '{holdfast}:head' recovery_end_ms 9000000000000 ;;
	esac
}

any_store_run_model()
{
	local model request

	any_store_start "$1"
	case $1 in
	postgres | redis) paxosctl failover-wait 10m ;; # the limit of a lease's TTL
	esac
	mkfifo requests replies
	/usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/$2" "${@:3}" \
		>requests <replies 2>log 3>&- 4>&- &
	model=$!
	while read -r request <&5; do
		case $request in
		crash) any_store_crash ;;
		*) any_store_signal "$request" ;;
		esac 5<&- 6>&-
		echo >&6
	done 5<requests 6>replies
	wait "$model" || fail "$(tail -n 200 log | tac)" # a summary shows only the first lines
	echo "# $(tail -n 1 log)" >&3
}

any_store_stop()
{
	case ${any_store_kind:-} in
	paxosd | etcd) stop_store "$store_pid" ;;
	postgres | pgbouncer) postgres_stop ;;
	redis) redis_stop ;;
	esac
}
