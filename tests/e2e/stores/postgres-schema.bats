#!/usr/bin/env bats
# The limits and the upkeep of the functions that keep a store in PostgreSQL. The conformance suite
# covers their ordinary answers.
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start autovacuum=off
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	postgres_reset
	postgres_psql "$STORE" -f "$HOLDFAST_SOURCE/lib/client/postgres/schema.sql"
	postgres_expect 'ok *' run put first value 0 ''
	FIRST=$(head_column revision)
}

head_column()
{
	postgres_sql "SELECT $1 FROM holdfast.head"
}

# add_leased_keys COUNT DEADLINE: add the keys k1, k2 and so on, with the leases 1, 2 and so on.
add_leased_keys()
{
	postgres_sql "INSERT INTO holdfast.leases
		SELECT i, 600, $2, false FROM generate_series(1, $1) i;
		INSERT INTO holdfast.keys SELECT ('k' || i)::bytea, 'v', $FIRST, $FIRST, 1, i
		FROM generate_series(1, $1) i;
		UPDATE holdfast.head SET next_expiry = $2"
}

# repeat COUNT REQUEST: send a request, whose fields are separated by commas, COUNT times.
repeat()
{
	postgres_sql "SELECT count(holdfast.request_v1('{0,$2}')) FROM generate_series(1, $1)"
}

# assert_cheap FIELD...: the request succeeds, and reads no more than a few hundred rows.
assert_cheap()
{
	local fields rows

	printf -v fields ',"%s"' "$@"
	rows=$(postgres_psql "$STORE" -1 -c "SELECT (holdfast.request_v1('{0$fields}'))[1] = 'ok'" \
		-c "SELECT sum(pg_stat_get_xact_tuples_returned(oid)) FROM pg_class
		    WHERE relnamespace = 'holdfast'::regnamespace")
	[[ $rows == t$'\n'* && ${rows#t} -lt 500 ]] || fail "$*: $rows"
}

@test "postgres schema: requests use the indexes, with and without statistics" {
	add_leased_keys 5000 "now() + '1 hour'"
	postgres_sql "INSERT INTO holdfast.changes SELECT $FIRST - i, 1, 'k', '', 0, 0, 0
		FROM generate_series(1, 5000) i"
	for _ in without with; do
		assert_cheap grant 9000 60 lock
		assert_cheap run 'if' 1 9 k l 1 0 0 put k2500 v 9000 p put lock1 v 9000 ''
		assert_cheap run range lock lockz 0 2 2 2 k 0 0 0 "$FIRST"
		assert_cheap run range k2 l 0 10 0 0 '' 0 0 0 0 range a k3 0 10 2 0 '' 0 0 0 0
		assert_cheap run range k2 l "$FIRST" 10 0 0 '' 0 0 0 0
		assert_cheap run range a k3 "$FIRST" 10 2 0 '' 0 0 0 0
		assert_cheap watch a z "$FIRST" p k l 9000000000000000
		assert_cheap renew 9000
		assert_cheap set-wait 60
		postgres_sql "UPDATE holdfast.head SET next_expiry = now()"
		assert_cheap remaining 9000
		assert_cheap run delete k4000 k4001 p
		assert_cheap revoke 9000
		postgres_sql 'ANALYZE holdfast.keys, holdfast.leases, holdfast.changes'
	done
}

@test "postgres schema: reads and polls neither write nor lock" {
	postgres_expect ok grant 1 600 plain
	postgres_sql "UPDATE holdfast.head SET next_expiry = now()"
	export PGOPTIONS='-c default_transaction_read_only=on'
	postgres_expect 'ok * first value *' run range first '' 0 0 0 0 '' 0 0 0 0
	postgres_expect 'ok 0' run 'if' 1 14 first '' 1 0 0 put first again 0 ''
	postgres_expect 'error 10' run put a v 77 ''
	postgres_expect 'error 15' run goto 1
	postgres_expect 'ok * 1 1 0 0 first value *' watch a z "$FIRST" '' a z 9000000000000000
	postgres_expect 'ok 600 *' remaining 1
	postgres_expect 'ok version *' inspect
}

@test "postgres schema: keys that are too long for an index entry keep their order" {
	export HOLDFAST_STORE=$STORE
	long=$(openssl rand -hex 30000)
	for suffix in b c a; do
		paxosctl put --store-timeout 60s "$long$suffix" "$suffix"
	done
	paxosctl del --store-timeout 60s "${long}c"
	assert_equal "$(paxosctl get --store-timeout 60s "${long}b")" b
	assert_equal "$(paxosctl get --store-timeout 60s --prefix "$long" | cut -f 2 | paste -s)" \
		$'a\tb'
}

# bats test_tags=ci
@test "postgres schema: expired leases are invisible before their turn, and locks go first" {
	postgres_expect ok grant 9000 60 lock
	postgres_expect 'ok *' run put lock v 9000 ''
	postgres_sql 'UPDATE holdfast.leases SET deadline = now()'
	add_leased_keys 1000 "now() - interval '1 hour'"
	postgres_sql "UPDATE holdfast.leases SET deadline = deadline + id * interval '1 ms'
		WHERE NOT is_lock"
	postgres_expect 'ok * 0 1 1 0 lock *' watch lock '' $((FIRST + 2)) '' '' '' 0
	postgres_expect 'ok * 0 0 0' run range k l 0 0 0 0 c 0 0 0 0
	postgres_expect 'ok 1' run 'if' 1 9 k999 '' 1 0 0
	postgres_expect 'ok 0' renew 999
	postgres_expect 'error 10' run put a v 999 ''
	postgres_expect 'ok * 0 0' run delete k l p
	next=$(($(head_column revision) + 1))
	postgres_expect 'ok * 0' run put k999 new 0 p
	postgres_expect 'ok * 0 2 1 0 k999 * 0 0 k999 new * 1 0' watch k999 '' "$next" '' '' '' 0
	postgres_is_true 'count(*) > 500 FROM holdfast.leases'
}

# bats test_tags=ci
@test "postgres schema: no expired lock stays hidden, where a restart would revive it" {
	postgres_sql 'INSERT INTO holdfast.leases SELECT generate_series(1, 200), 60, now(), true;
		UPDATE holdfast.head SET next_expiry = now()'
	postgres_expect 'ok 0' renew 200
	postgres_is_true 'count(*) = 0 FROM holdfast.leases'
}

@test "postgres schema: the history keeps 10,000 revisions, also across a leap" {
	postgres_expect ok raise $((FIRST + 1000000))
	# Count as if each request were the last of a thousand.
	for i in $(seq 11); do
		postgres_expect 'ok * first value *' run range first '' "$FIRST" 0 0 0 '' 0 0 0 0
		postgres_sql 'UPDATE holdfast.head SET since_milestone = 999'
		postgres_expect 'ok *' run put first "$i" 0 ''
	done
	postgres_expect 'error 7' run range first '' "$FIRST" 0 0 0 '' 0 0 0 0
	postgres_is_true 'count(*) = 11 FROM holdfast.changes'

	repeat 700 'run,put,a,v,0,""'
	postgres_expect ok compact "$(head_column revision)"
	postgres_is_true 'count(*) BETWEEN 100 AND 700 FROM holdfast.changes'
	postgres_expect 'ok 0' renew 1
	postgres_is_true 'count(*) = 1 FROM holdfast.changes'
}

@test "postgres schema: a write trims history after an hour, but not what a current reader needs" {
	local age="UPDATE holdfast.changes SET made_at = made_at - interval '31 minutes'"

	postgres_expect 'ok *' run put output secret 0 ''
	postgres_sql "$age"
	postgres_expect 'ok *' run delete output '' ''
	postgres_expect 'ok * secret *' watch a z "$FIRST" '' '' '' 0
	last=$(head_column revision)
	postgres_sql "$age; $age"
	postgres_expect 'ok *' run put first new 0 ''
	postgres_is_true "count(*) = 0 FROM holdfast.changes WHERE key = 'output'"
	postgres_expect 'error 7' watch a z "$last" '' '' '' 0
	postgres_expect 'error 7' run range a z $((last - 1)) 0 0 0 '' 0 0 0 0
	postgres_expect 'ok * first value *' run range a z "$last" 0 0 0 '' 0 0 0 0
	postgres_expect 'ok * first new * first value *' watch a z $((last + 1)) p '' '' 0
}

@test "postgres schema: the history keeps 64 MiB" {
	postgres_sql "SELECT count(holdfast.request_v1(
		ARRAY['0', 'run', 'put', 'a', repeat('x', 1 << 20), '0', '']::bytea[]))
		FROM generate_series(1, 40)"
	postgres_is_true 'sum(length(new_value) + length(old_value)) >> 20 BETWEEN 60 AND 64
		FROM holdfast.changes'
}

@test "postgres schema: a client reports the error of a schema that has dropped its version" {
	local why='the store uses version 2, but this program uses version 1'

	postgres_sql "CREATE OR REPLACE FUNCTION holdfast.request_v1(request bytea[],
		must_probe boolean DEFAULT false) RETURNS bytea[] LANGUAGE plpgsql
		AS 'BEGIN RAISE ''$why''; END -- Version 1000 '"
	run_tool paxosctl put -s "$STORE" color red
	assert_status 69
	assert_stderr_has "$why"
}
