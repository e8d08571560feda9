#!/usr/bin/env bats
# A store that has lost writes neither repeats a transaction nor tears one apart. The log
# directories stand for hosts.
# shellcheck disable=SC2154 # set by run and the helpers
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/databases
load ../../lib/coordinator

setup_file()
{
	start_databases
	pg 'create table debit(n int); create table credit(n int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address"
	compile_preload die_at
	compile_preload old_clock
	touch old
	pg 'delete from debit; delete from credit'
	printf '%s\n\tinsert into %s values (1)\n' \
		"a $pg_address" debit "b $pg_address" credit >plan
}

teardown()
{
	local branch

	end_jobs
	any_store_stop
	for branch in $(prepared); do
		pg "rollback prepared '$branch'"
	done
}

prepared()
{
	pg 'select gid from pg_prepared_xacts order by gid'
}

# has DEBITS CREDITS PREPARED
has()
{
	assert_equal "$(pg 'select (select count(*) from debit), (select count(*) from credit),
		(select count(*) from pg_prepared_xacts)' | tr -cs '0-9\n' ' ')" "$*"
}

back_up()
{
	dcount next --store-timeout 60s invoice
	case $any_store_kind in
	paxosd) paxosctl snapshot --store-timeout 60s backup ;;
	postgres) "$POSTGRES_BIN/pg_dump" -d "$STORE" -n holdfast >backup ;;
	esac
}

# Return to the backup. Redis is flushed instead.
restore()
{
	case $any_store_kind in
	paxosd)
		stop_store "$store_pid"
		paxosctl restore backup restored
		paxosd -d restored -l "${store_url#http://}" >restored.log 2>&1 3>&- 4>&- &
		store_pid=$!
		;;
	postgres) postgres_reset && postgres_psql "$STORE" -f backup ;;
	redis) redis_cli primary flushdb ;;
	esac
	run -69 dcount next --store-timeout 60s invoice
}

# expect STATUS VERB ARGUMENT...: run tpc-coord with --store.
expect()
{
	run_tool tpc-coord "$2" --store "$HOLDFAST_STORE" "${@:3}"
	assert_status "$1"
}

# crash_before TEXT NAME [HOST]: run the plan on a host whose deadline has passed for other hosts.
crash_before()
{
	DIE_BEFORE=$1 OLD_CLOCK=$PWD/old LD_PRELOAD="$PWD/die_at.so $PWD/old_clock.so" \
		run -137 tpc-coord run --store "$HOLDFAST_STORE" --log "${3:-A}" --id "$2" plan
}

check_names()
{
	any_store_start "$1"
	back_up
	tpc-coord run --log A --id logged plan
	expect 0 run --log A --id stored plan
	restore

	for name in logged stored; do
		run_tool tpc-coord run --log B --id "$name" plan
		assert_status 69
		assert_stderr_has accept-loss
		[[ $stderr != *HOLDFAST_STORE* ]]
		expect 69 run --log B --id "$name" plan
		assert_stderr_has accept-loss
		expect 69 outcome "$name"
		tpc-coord outcome --log A "$name"
	done
	tpc-coord run --log A --id logged plan
	expect 0 run --log A --id stored plan
	start_serve --log A
	run -122 tpc-coord begin --log A --id logged plan
	run -69 tpc-coord begin --log A --id served plan
	stop_serve
	start_serve --log B --store "$HOLDFAST_STORE"
	run_tool env -u HOLDFAST_STORE tpc-coord begin --log B --id served plan
	assert_status 69
	assert_stderr_has accept-loss
	has 2 2 0

	# Work without a chosen name cannot be a repeat.
	tpc-coord commit --log B "$(tpc-coord begin --log B plan)"
	expect 0 run --log C plan
	expect 0 run --log C --id stored --dry-run plan
	paxosctl accept-loss --store-timeout 60s
	tpc-coord begin --log B --id served plan
	tpc-coord commit --log B served
	tpc-coord run --log C --id new plan
	has 6 6 0
}

@test "store loss: a restored paxosd accepts no new name, but a log still answers" {
	check_names paxosd
}

@test "store loss: a restored PostgreSQL accepts no new name, but a log still answers" {
	check_names postgres
}

@test "store loss: a flushed Redis accepts no new name, but a log still answers" {
	check_names redis
}

# Leave the transaction "torn" with a committed debit and a prepared credit. Only the store has its
# decision, and the backup has only its beginning.
tear()
{
	local key

	crash_before 'COMMIT PREPARED' torn
	rm -r A
	key=$(paxosctl get --store-timeout 60s --prefix --keys-only holdfast/tpc/decided/ |
		grep torn)
	paxosctl del --store-timeout 60s "$key"
	back_up
	pg "commit prepared '$(prepared | head -n 1)'"
}

check_recovery()
{
	any_store_start "$1"
	tear
	restore
	expect 120 recover --log B
	assert_output_is $'torn\topen\tpending:a,b'
	hint=$(grep -o 'tpc-coord resolve .* torn commit' <<<"$stderr")
	expect 69 run --log B --id torn plan
	assert_stderr_has "$hint"
	has 1 0 1
	$hint
	paxosctl accept-loss --store-timeout 60s
	expect 0 recover --log B
	expect 0 run --log B --id torn plan
	has 1 1 0
}

@test "store loss: recovery leaves an undecided transaction of paxosd to the operator" {
	check_recovery paxosd
}

@test "store loss: recovery leaves an undecided transaction of PostgreSQL to the operator" {
	check_recovery postgres
}

@test "store loss: recovery names a transaction even before it is due for takeover" {
	any_store_start postgres
	DIE_BEFORE='PREPARE TRANS' LD_PRELOAD=$PWD/die_at.so \
		run -137 tpc-coord run --store "$HOLDFAST_STORE" --log A --id long --timeout 1h plan
	expect 75 recover --log B
	[[ $stderr != *accept-loss* ]]
	back_up
	restore
	expect 75 recover --log B
	assert_stderr_has 'long commit'
}

@test "store loss: a transaction that only its log knows waits, and can be decided in the store" {
	any_store_start redis
	back_up
	crash_before 'PREPARE TRANS' early
	restore
	run_tool tpc-coord recover --log A
	assert_status 120
	assert_stderr_has 'early commit'
	expect 120 run --log A --id early --timeout 1h plan
	expect 0 resolve --reason 'nothing was committed' early abort
	tpc-coord recover --log A
	has 0 0 0
}

@test "store loss: recovery applies the decisions that the store or a log still has" {
	local key

	any_store_start paxosd
	crash_before 'COMMIT PREPARED' stored lost
	crash_before 'COMMIT PREPARED' logged
	key=$(paxosctl get --store-timeout 60s --prefix --keys-only holdfast/tpc/decided/ |
		grep logged)
	paxosctl del --store-timeout 60s "$key"
	back_up
	HOLDFAST_STORE=local: tpc-coord recover --log A
	restore
	tpc-coord outcome --log A logged
	expect 0 recover --log A
	expect 0 outcome logged
	expect 0 outcome stored
	has 2 2 0
}

@test "store loss: after accept-loss, recovery rolls back what is still undecided" {
	any_store_start paxosd
	crash_before 'PREPARE TRANS' early
	back_up
	restore
	expect 120 recover --log B
	paxosctl accept-loss --store-timeout 60s
	expect 0 recover --log B
	assert_output_is $'early\taborted\t-'
}

# The name "retried" belongs to an aborted attempt in the backup, and "moved" to the claim of one.
check_write_back()
{
	local name

	any_store_start "$1"
	crash_before 'PREPARE TRANS' retried C
	DIE_BEFORE='PREPARE TRANS' LD_PRELOAD=$PWD/die_at.so \
		run -137 tpc-coord run --log D --id moved plan
	back_up
	expect 0 recover --log C
	tpc-coord recover --log D
	for name in retried moved stored; do
		expect 0 run --log A --id "$name" plan
	done
	tpc-coord run --log A --id logged plan
	tpc-coord run --log A plan
	restore

	run_tool tpc-coord recover --log A
	assert_stderr_has 'written back to the store: 4'
	run_tool tpc-coord recover --log A
	assert_status 0
	[[ $stderr != *'written back'* ]]
	paxosctl accept-loss --store-timeout 60s
	for name in retried moved stored; do
		expect 0 run --log B --id "$name" plan
		expect 0 outcome "$name"
		run -122 tpc-coord run --log D --id "$name" plan
	done
	run -122 tpc-coord run --log B --id logged plan
	expect 122 run --log B --id logged plan
	tpc-coord run --log A --id logged plan
	has 5 5 0
}

@test "store loss: recovery gives committed names back to paxosd, also those of aborted attempts" {
	check_write_back paxosd
}

@test "store loss: recovery gives committed names back to PostgreSQL" {
	check_write_back postgres
}

@test "store loss: recovery gives committed names back to Redis" {
	check_write_back redis
}

@test "store loss: names come back from the archive, unless expired or of another namespace" {
	any_store_start redis
	back_up
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so \
		expect 0 run --log A --keep-for 1m --id expired plan
	expect 0 run --log A --id archived plan
	tpc-coord run --log A --store "$HOLDFAST_STORE?namespace=staging" --id staged plan
	mkdir papers
	large_plan "$PWD/papers" >large
	until compgen -G 'A/0/archive.*'; do
		tpc-coord run --log A large
	done
	restore
	run_tool tpc-coord recover --log A
	assert_status 0
	assert_stderr_has 'written back to the store: 1'
	expect 0 outcome archived
	run -1 paxosctl get --store-timeout 60s --prefix holdfast/tpc/participant/

	truncate -s 0 A/0/archive.*
	run_tool tpc-coord recover --log A
	assert_status 65
	assert_stderr_has 'cannot write all names of A/0 back'
}

@test "store loss: an unfinished commit comes back as the claim of its log, not as a success" {
	any_store_start redis
	back_up
	pg 'create role late login; grant all on credit to late'
	printf '%s\n\tinsert into %s values (1)\n' \
		"a $pg_address" debit "b $pg_address user=late" credit >plan
	allow_participants "$pg_address user=late"
	crash_before 'COMMIT PREPARED' waiting
	pg 'alter role late nologin'
	expect 75 recover --log A
	restore
	expect 120 recover --log A
	assert_stderr_has 'written back to the store: 1'
	paxosctl accept-loss --store-timeout 60s
	expect 122 run --log B --id waiting plan
	expect 120 outcome waiting
	has 1 0 1
	pg 'alter role late login'
	expect 0 recover --log A
	expect 0 run --log A --id waiting plan
	expect 122 run --log B --id waiting plan
	has 1 1 0
}

@test "store loss: a host without a participant list writes back, and needs no store otherwise" {
	any_store_start redis
	back_up
	tpc-coord run --log A --id logged plan
	rm "$XDG_CONFIG_HOME/holdfast/tpc-coord-participants.conf"
	restore
	tpc-coord recover --log A
	paxosctl accept-loss --store-timeout 60s
	run -122 tpc-coord run --log B --id logged plan
	any_store_kill
	run_tool tpc-coord recover --log A
	assert_status 0
	assert_stderr_has 'cannot check whether the store has lost writes'
	has 1 1 0
}

@test "store loss: recovery names a branch that is newer than the backup, and leaves it prepared" {
	any_store_start redis
	back_up
	crash_before 'COMMIT PREPARED' torn
	rm -r A
	pg "commit prepared '$(prepared | head -n 1)'"
	restore
	expect 120 recover --log B
	assert_stderr_has "$(prepared): the branch is prepared"
	[[ $stderr != *abort* && $stderr != *roll* ]]
	has 1 0 1
	tpc-coord resolve --at "$pg_address" --reason 'the debit is committed' "$(prepared)" commit
	expect 0 recover --log B

	allow_participants "pg:host=$PWD/down"
	expect 75 recover --log B
	paxosctl accept-loss --store-timeout 60s
	expect 0 recover --log B
}

@test "store loss: recovery does not succeed if it cannot read the participant list" {
	any_store_start redis
	back_up
	restore
	mkdir -m 700 B
	echo malformed >>"$XDG_CONFIG_HOME/holdfast/tpc-coord-participants.conf"
	run_tool tpc-coord recover --log B
	assert_status 75
	assert_stderr_has 'cannot look for branches that the store has lost'
}

@test "store loss: recovery does not succeed until the store has taken the names back" {
	any_store_start redis
	back_up
	tpc-coord run --log A --id logged plan
	restore
	redis_cli primary config set maxmemory 1
	expect 75 recover --log A
	assert_stderr_has 'cannot repair the store after its loss'
	redis_cli primary config set maxmemory 0
	expect 0 recover --log A
	assert_stderr_has 'written back to the store: 1'
}

# Recovery checks for a loss by reading the empty name, so only that request fails.
@test "store loss: recovery does not succeed if it cannot check its store for a loss" {
	any_store_start redis
	paxosctl put --store-timeout 60s holdfast/tpc/name/ malformed
	expect 75 recover --log B
	assert_stderr_has 'cannot check whether the store has lost writes'
}

@test "store loss: outcome calls a name unknown only if the store confirms that" {
	local log name

	any_store_start redis
	back_up
	tpc-coord run --log B plan
	crash_before 'PREPARE TRANS' logged C
	expect 0 recover --log C
	tpc-coord run --log A --id logged plan
	expect 0 run --log A --id stored plan
	for log in B missing; do
		for name in logged stored; do
			run_tool tpc-coord outcome --log "$log" "$name"
			assert_status 120
			assert_stderr_has 'the name belongs to'
		done
		run -66 tpc-coord outcome --log "$log" free
		HOLDFAST_STORE=local: run -66 tpc-coord outcome --log "$log" logged
	done
	run -120 tpc-coord outcome --log C logged
	expect 120 outcome logged
	expect 66 outcome free
	restore
	run -69 tpc-coord outcome --log B logged
	run -69 tpc-coord outcome --log missing free
	any_store_kill
	run -69 tpc-coord outcome --log B free
	tpc-coord outcome --log A logged
}
