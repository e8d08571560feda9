#!/usr/bin/env bats
# Jobs that run during a restart of their database, or that are the first to start after it.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run and by the helpers, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

setup()
{
	setup_directory
	mkfifo wake
	job=(sh -c 'echo >>runs; read -r x <wake; echo result')
}

teardown()
{
	end_jobs
	any_store_stop
}

# finish_job PID: let the job end, and assert that it has succeeded and has run only once.
finish_job()
{
	echo >wake
	wait "$1"
	assert_equal "$(wc -l <runs)" 1
	rm runs
}

# --- Downtime. Moving the deadlines before a restart has the effect of a long outage.

pass_deadlines_postgres()
{
	postgres_sql 'UPDATE holdfast.leases SET deadline = now() WHERE is_lock;
		UPDATE holdfast.head SET next_expiry = now()'
}

pass_deadlines_redis()
{
	local lease

	for lease in $(redis_cli primary zrangebyscore '{holdfast}:locks' 1 +inf); do
		redis_cli primary zadd '{holdfast}:deadlines' 1 "$lease"
	done
}

# After the crash of one of its processes, PostgreSQL restarts without changing its start time.
crash_checkpointer()
{
	local query="pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'" pid

	pid=$(postgres_sql "SELECT $query")
	kill -KILL "$pid"
	wait_until 60 postgres_is_true "$pid <> $query"
}

# survives_downtime COMMAND...: a run is still running after this restart of the server.
survives_downtime()
{
	local key=job$((++count)) runner

	paxosctl failover-wait --store-timeout 60s 1h
	once --store-timeout 60s --lost-after 1h "$key" -- "${job[@]}" 3>&- &
	runner=$!
	wait_until 60 test -e runs
	"pass_deadlines_$any_store_kind"
	"$@"
	run -0 once list --store-timeout 60s "$key"
	assert_output_has running
	finish_job "$runner"
}

# bats test_tags=ci
@test "outages: the downtime of PostgreSQL does not count against a lease" {
	any_store_start postgres
	survives_downtime postgres_restart
	survives_downtime crash_checkpointer

	# A holder that stays away for its TTL after the restart is gone, even for the first caller.
	paxosctl failover-wait --store-timeout 60s 1s
	postgres_expect ok grant 1 1 lock
	postgres_restart
	wait_until 60 postgres_is_true "now() > pg_postmaster_start_time() + '2 s'"
	postgres_expect 'ok 0' renew 1

	# A restart must not revive a lease that only a recovery period has kept.
	paxosctl failover-wait --store-timeout 60s 1h
	token=$(dlock acquire --store-timeout 60s -T 1h lapsed)
	any_store_begin_recovery
	pass_deadlines_postgres
	postgres_restart
	run -69 dlock renew --store-timeout 60s lapsed "$token"
}

# bats test_tags=ci
@test "outages: the downtime of Redis does not count against a lease" {
	any_store_start redis
	survives_downtime redis_restart primary
}

# bats test_tags=ci
@test "outages: a result is stored even if the command ends while the server is down" {
	any_store_start postgres
	once --store-timeout 5s --lost-after 60s key -- "${job[@]}" >result 3>&- &
	runner=$!
	wait_until 60 test -e runs
	postgres_shut_down
	echo >wake
	wait_until 60 test -s result
	run -69 once -w 7s other -- true # the outage lasts longer than the timeout
	postgres_resume
	wait "$runner"
	assert_equal "$(once status --store-timeout 60s key | cut -f 2)" 'done'
}

# --- The first job after a restart or a failover.

@test "outages: once waits out the recovery period, unless it is told not to wait" {
	any_store_start redis
	paxosctl failover-wait --store-timeout 60s 2s
	redis_restart primary
	run -0 --separate-stderr once --store-timeout 60s first -- echo ran
	[ "$output" = ran ]

	# The recovery period keeps the claim of a dead run, which bars the other slots.
	run -137 once --store-timeout 60s --crash-at claimed --lost-after 2s --slot 1h night -- true
	redis_restart primary
	run -0 --separate-stderr once --store-timeout 60s --slot day night -- echo ran
	[ "$output" = ran ]

	paxosctl failover-wait --store-timeout 60s 1h
	run -137 once --store-timeout 60s --crash-at claimed --lost-after 1h dead -- true
	redis_restart primary
	for key in dead new; do
		run -69 once --store-timeout 60s --no-wait "$key" -- true
		run -69 once --store-timeout 60s --wait 0 "$key" -- true
	done
	assert_equal "$(once --store-timeout 60s --no-wait first -- echo ran)" ran
}

# --- Holders that were away for longer than their TTL.

has_crashed()
{
	[[ $(once list --store-timeout 60s "$1") == *crashed* ]]
}

# lapse_run OPTION... KEY: start the job, and stop its once until the run counts as crashed.
lapse_run()
{
	once --store-timeout 60s --lost-after 1s "$@" -- "${job[@]}" 2>once.err 3>&- &
	runner=$!
	wait_until 60 test -e runs
	kill -STOP "$runner"
	wait_until 60 has_crashed "${*: -1}"
}

# bats test_tags=ci
@test "outages: once reclaims a run, unless another call has taken its key or its slots" {
	any_store_start redis
	lapse_run --slot day free
	kill -CONT "$runner"
	wait_until 60 grep -q 'has been restored' once.err
	wait_until 60 sh -c 'once list --store-timeout 60s free | grep running'
	finish_job "$runner"

	lapse_run taken
	assert_no_output -74 once --store-timeout 60s --on-crash 'ask:true' taken -- "${job[@]}"
	kill -CONT "$runner"
	wait_until 60 grep -q 'claim on this run was lost' once.err
	echo >wake
	assert_job_status "$runner" 120
	rm runs

	lapse_run --slot day barred
	run -137 once --store-timeout 60s --crash-at claimed --lost-after 60s --slot 1h barred -- \
		true
	kill -CONT "$runner"
	wait_until 60 grep -q 'claim on this run was lost' once.err
	finish_job "$runner"
}

# --- dlock --keep-running

# keep_running NAME: start the job under this lock. The warning can take as long as the timeout.
keep_running()
{
	dlock --store-timeout 2s -w 60s -T 1s --keep-running "$1" -- "${job[@]}" 2>dlock.err 3>&- &
	holder=$!
	wait_until 60 test -e runs
}

is_free()
{
	run dlock who --store-timeout 60s "$1"
	[ "$status" = 1 ]
}

# lapse_lock NAME: start the job, and stop its dlock until the lock has expired.
lapse_lock()
{
	keep_running "$1"
	kill -STOP "$holder"
	wait_until 60 is_free "$1"
}

@test "outages: with --keep-running, a command outlasts a restart of PostgreSQL" {
	any_store_start postgres
	# Creating the store may take longer than the holder's timeout.
	dlock --store-timeout 60s first -- true
	keep_running restarted
	postgres_shut_down
	wait_until 60 grep -q 'the command continues' dlock.err
	postgres_resume
	wait_until 60 grep -q 'held again' dlock.err
	wait_until 60 dlock who --store-timeout 60s restarted
	finish_job "$holder"

	keep_running down
	postgres_shut_down
	wait_until 60 grep -q 'the command continues' dlock.err
	finish_job "$holder"
}

# bats test_tags=ci
@test "outages: with --keep-running, dlock reclaims a free lock, and yields to a new holder" {
	any_store_start redis
	lapse_lock free
	kill -CONT "$holder"
	wait_until 60 grep -q 'held again' dlock.err
	wait_until 60 dlock who --store-timeout 60s free
	finish_job "$holder"

	lapse_lock taken
	dlock acquire --store-timeout 60s taken
	kill -CONT "$holder"
	assert_job_status "$holder" 121
	grep -q 'another process has taken' dlock.err

	run -121 dlock --store-timeout 60s -T 60s --keep-running broken -- \
		dlock break --store-timeout 60s broken
}

# bats test_tags=ci
@test "outages: with --keep-running, dlock recognizes its own entry after lost responses" {
	any_store_start paxosd
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/lossy_proxy.py" \
		"$HOLDFAST_STORE" 5 >proxy 3>&- 4>&- &
	wait_until 60 grep -q http proxy
	dlock -s "$(head -n 1 proxy)" --store-timeout 3s -w 60s -T 8s --keep-running own -- \
		"${job[@]}" \
		2>dlock.err 3>&- &
	holder=$!
	wait_until 60 test -e runs
	kill -STOP "$holder"
	wait_until 60 is_free own
	kill -CONT "$holder"
	wait_until 60 grep -qE 'held again|has taken' dlock.err
	grep -q 'held again' dlock.err || fail "$(<dlock.err)"
	grep -q dropped proxy
	finish_job "$holder"
}

# bats test_tags=ci
@test "outages: break does not claim to have ended a command that may keep running" {
	any_store_start redis
	dlock --store-timeout 60s -T 5s --keep-running cut-off -- "${job[@]}" 3>&- &
	holder=$!
	wait_until 60 test -e runs
	kill -STOP "$holder"
	run dlock break --store-timeout 60s cut-off
	kill -CONT "$holder"
	[ "$status" = 1 ] || assert_status 120 # on a slow host, the lock has expired first
}

# bats test_tags=ci
@test "outages: with --keep-running, dlock does not reclaim a lock that was broken meanwhile" {
	any_store_start redis
	for name in first second; do
		rm -f runs
		dlock --store-timeout 60s -T 60s --keep-running --also second first -- "${job[@]}" \
			2>dlock.err 3>&- &
		holder=$!
		wait_until 60 test -e runs
		kill -STOP "$holder"
		dlock break --store-timeout 60s "$name" 3>&- &
		breaker=$!
		entry() {
			paxosctl get --store-timeout 60s --json --prefix "holdfast/lock/$name" |
				jq -r ".$1"
		}
		is_notified() { [ "$(entry version)" = 2 ]; }
		wait_until 60 is_notified
		kill "$breaker"
		paxosctl lease revoke --store-timeout 60s "$(entry lease)" # like an expiry
		kill -CONT "$holder"
		wait_until 60 grep -qE 'held again|was lost' dlock.err
		grep -q 'ran dlock break' dlock.err || fail "$(<dlock.err)"
		assert_job_status "$holder" 121
	done
}

# bats test_tags=ci
@test "outages: an interrupted break does not hide --keep-running from the next one" {
	any_store_start redis
	dlock --store-timeout 60s -T 60s --keep-running cut-off -- "${job[@]}" 3>&- &
	holder=$!
	wait_until 60 test -e runs
	kill -STOP "$holder"
	version_is() { [ "$(paxosctl get --json --prefix holdfast/lock/ | jq .version)" = "$1" ]; }
	dlock break --store-timeout 60s cut-off 3>&- &
	wait_until 60 version_is 2
	kill "$!"
	# The third field is the kind of the holder, from which each break learns of the option.
	kind=$(paxosctl get --json --prefix holdfast/lock/ | jq -r .value | cut -f 3)
	kill -CONT "$holder"
	assert_job_status "$holder" 121
	[ "$kind" = 2 ]
}

@test "outages: break fails if a full store refuses its request" {
	start_store paxosd --quota 1M
	export HOLDFAST_STORE=$store_url
	dlock --store-timeout 60s -T 1h full -- "${job[@]}" 3>&- &
	holder=$!
	wait_until 60 test -e runs
	head -c 600000 /dev/zero >large
	while paxosctl put --store-timeout 60s "large$((n += 1))" <large; do :; done
	run -69 timeout 20 dlock break --store-timeout 60s full
	assert_output_has 'database space exceeded'
	finish_job "$holder"
}
