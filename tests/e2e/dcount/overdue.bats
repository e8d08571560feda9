#!/usr/bin/env bats
# A rate limit opens on time, although elections and restarts of a server prolong its leases.
# shellcheck disable=SC2154 # set by the libraries

load ../../lib/common
load ../../lib/member
load ../../lib/redis

teardown()
{
	kill_all
	[ -z "${redis_dir:-}" ] || redis_stop
}

# dcount_at SECONDS VERB ARGUMENT...
dcount_at()
{
	FIXED_CLOCK=$((1800000000 + $1)) with_clock fixed_clock dcount "$2" \
		--store-timeout 60s "${@:3}"
}

# limit_at SECONDS: call the limit of 2 per hour at that time.
limit_at()
{
	dcount_at "$1" limit --per 1h alerts 2
}

# opens_despite COMMAND...
opens_despite()
{
	assert_equal "$(limit_at 0)" 1
	assert_equal "$(limit_at 1000)" 2
	"$@"
	run -1 limit_at 3660 # the clocks of the clients may differ by a minute
	assert_equal "$(dcount_at 3660 get alerts)" 2
	assert_equal "$(dcount_at 3662 get alerts)" 1
	assert_equal "$(dcount_at 3662 list)" $'alerts\t1'
	dcount_at 3662 watch --until 'eq 2' alerts >watched 3>&- &
	watcher=$!
	wait_until 60 test -s watched
	assert_file_is watched 1
	assert_equal "$(limit_at 3662)" 2
	wait "$watcher"
	[ "$(uniq watched | xargs)" = '1 2' ] || fail "$(cat watched)"
	run -1 limit_at 3662
	assert_equal "$(limit_at 90000)" 1
	# A change starts from the value that get prints.
	assert_equal "$(dcount_at 99000 get alerts)" 0
	assert_equal "$(dcount_at 99000 cas alerts 0 1)" 1
}

restart_member()
{
	finish
	start_joined --data data -l 127.0.0.1:0
}

@test "dcount: a rate limit opens on time after an election" {
	start --data data
	opens_despite restart_member
}

@test "dcount: a rate limit opens on time after a restart of Redis" {
	needs_program redis-server
	redis_start
	export HOLDFAST_STORE=$STORE
	opens_despite redis_restart primary
}
