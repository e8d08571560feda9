#!/usr/bin/env bats
# A client that stops reading a large reply, or exits, must hold nothing on a PostgreSQL server.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start
	postgres_add_pgbouncer
	# Together, these are far larger than the buffers of the sockets.
	for i in 1 2 3 4 5 6; do
		head -c 500000 /dev/zero | tr '\0' x |
			paxosctl put -s "$STORE" --store-timeout 60s "large$i"
	done
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	postgres_sql 'ALTER ROLE app RESET ALL'
	export HOLDFAST_STORE=$STORE
	printf 'get large%s\n' 1 2 3 4 5 6 >reads
	echo "put written $BATS_TEST_NUMBER" | cat - reads >writes
}

teardown()
{
	end_jobs
}

# start_proxy NAME [OLD NEW]: start a proxy for a server or PgBouncer, and set proxy to its URL.
start_proxy()
{
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/stalling_proxy.py" \
		"$POSTGRES_DIR/.s.PGSQL.$(cat "$POSTGRES_DIR/$1.port")" "${@:2}" >port 3>&- &
	wait_until 60 test -s port
	proxy="postgres://app@127.0.0.1:$(cat port)/app?sslmode=disable&gssencmode=disable"
}

# Succeed if a session waits for its client to read, and write what it holds to the file "held".
describe_blocked_session()
{
	postgres_sql "SELECT concat('xid=', backend_xid, ' xmin=', backend_xmin, ' locks=',
		(SELECT count(*) FROM pg_locks WHERE pid = a.pid AND locktype <> 'virtualxid'))
		FROM pg_stat_activity AS a WHERE wait_event = 'ClientWrite'" >held
	[ -s held ]
}

# assert_harmless NAME FILE: freeze a client during the reply to the transaction in FILE.
assert_harmless()
{
	local client

	start_proxy "$1"
	paxosctl txn -s "$proxy" --store-timeout 600s "$2" >reply 3>&- &
	client=$!
	wait_until 60 test -e stalled
	wait_until 60 describe_blocked_session
	assert_file_is held 'xid= xmin= locks=0'
	dlock --store-timeout 60s -T 60s job -- true
	postgres_sql 'CREATE TABLE entry (n int)'
	PGOPTIONS='-c statement_timeout=60s' postgres_sql 'CREATE INDEX CONCURRENTLY ON entry (n)'
	postgres_sql 'DROP TABLE entry'

	touch resume
	wait "$client"
	assert_compare "$(wc -c <reply)" -gt 3000000
}

@test "postgres frozen: a client that does not read the reply to a write holds nothing" {
	assert_harmless primary writes
}

@test "postgres frozen: nor does a reader, even if the default isolation level is serializable" {
	postgres_sql 'ALTER ROLE app SET default_transaction_isolation = serializable'
	assert_harmless primary reads
}

@test "postgres frozen: nor does a client of PgBouncer" {
	assert_harmless pgbouncer writes
}

# The proxy corrupts a statement, because a cancellation cannot be timed to hit it.
# bats test_tags=ci
@test "postgres frozen: an error after the commit is an unknown outcome, and spoils no session" {
	start_proxy pgbouncer FETCH WRONG
	run_tool paxosctl put -s "$proxy" --store-timeout 60s key committed
	assert_status 120
	for _ in 1 2 3; do # once for each session of the pool
		assert_equal "$(paxosctl get -s "$PGBOUNCER_STORE" --store-timeout 60s key)" \
			committed
	done
}

# has_sessions COUNT CONDITION
has_sessions()
{
	postgres_is_true "count(*) = $1 FROM pg_stat_activity WHERE usename = 'app' AND $2"
}

# The trigger stands for a queue that moves too slowly, but never stalls for a whole lock_timeout.
@test "postgres frozen: a session does not go on waiting for a client that has gone" {
	postgres_sql "CREATE FUNCTION public.delay() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN PERFORM pg_sleep(600); RETURN NEW; END';
		CREATE TRIGGER delay BEFORE INSERT ON holdfast.keys FOR EACH ROW
		WHEN (NEW.key = 'delayed') EXECUTE FUNCTION public.delay()"
	paxosctl put --store-timeout 300s delayed value 3>&- &
	wait_until 120 has_sessions 1 "wait_event = 'PgSleep'"
	kill -KILL $!
	wait_until 60 has_sessions 0 "wait_event = 'PgSleep'"
	run -1 paxosctl get --store-timeout 60s delayed
}
