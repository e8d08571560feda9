#!/usr/bin/env bats
# paxosctl does not exit with status 0 after a failure or a negative answer.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member
load ../../lib/late_proxy

HEADER='"header":{"revision":"1"}'
EMPTY="200 {$HEADER}"
REFUSED='400 {"code":3,"message":"not today"}'

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

teardown()
{
	kill_all
	end_jobs
}

# respond RESPONSE...: start a server that sends these responses in order and then repeats the last
# one, and set HOLDFAST_STORE. The server copies each request to the file `requests`.
respond()
{
	local port

	port=$(free_port)
	"$HOLDFAST_BUILD/tests/lib/servers/receiver" "$port" "$@" >requests 3>&- 4>&- &
	wait_until 60 grep -q ":$(printf %04X "$port") 00000000:0000 0A" /proc/net/tcp
	HOLDFAST_STORE=http://127.0.0.1:$port
}

# failing CALLS COMMAND...: run COMMAND so that these system calls always fail.
failing()
{
	strace -o trace -e trace="$1" -e inject="$1:error=ENOMEM" "${@:2}"
}

@test "paxosctl: a missing key, lease or failover wait gives status 1" {
	paxosctl put color red
	run -1 paxosctl del other
	run -1 paxosctl lease renew 12345
	run -1 paxosctl failover-wait
	assert_output_has 'only PostgreSQL and Redis'
}

@test "paxosctl put: input that is unreadable or not hexadecimal writes nothing" {
	run -74 paxosctl put k </
	assert_output_has 'cannot read standard input'
	run -65 paxosctl put --hex 6b <<<41zz
	run -1 paxosctl get k
}

@test "paxosctl lease keep: a lease that is lost gives status 121" {
	local renewal="\"result\":{$HEADER,\"ID\":\"7\""

	respond "200 {$renewal,\"TTL\":\"3\"}}" "200 {$renewal}}"
	run -121 paxosctl lease keep --store-timeout 1m 7
	assert_output_has 'lease 7 is lost'
}

@test "paxosctl lease keep: fails if it cannot create its timer" {
	needs_strace
	run -74 failing timerfd_create paxosctl lease keep "$(paxosctl lease grant 1h | cut -f 1)"
	assert_output_has 'cannot create a timer'
}

@test "paxosctl watch: ends if its output cannot be written" {
	local revision

	revision=$(paxosctl put color red)
	run -74 timeout 60 sh -c "exec paxosctl watch --from-rev $revision color >/dev/full"
}

@test "paxosctl watch --exec: ends if the command cannot be run, rather than skip the change" {
	needs_strace
	paxosctl put color red
	run -74 failing memfd_create paxosctl watch --now --count 1 --exec true color
	assert_output_has "cannot prepare the command's input"
	run -74 failing '/clone|fork' paxosctl watch --now --count 1 --exec true color
	assert_output_has 'cannot run the command'
}

@test "paxosctl get --prefix: a compaction between two pages does not look like a missing key" {
	start --data d
	# The first page has ten keys.
	printf 'put key%s value\n' {1..11} | paxosctl txn --store-timeout 60s
	start_late_proxy "$HOLDFAST_STORE"
	late_rule stall /kv/range
	paxosctl get -s "$late_url" --store-timeout 60s --prefix key 2>errors 3>&- &
	reader=$!
	late_await_stall
	paxosctl compact --store-timeout 60s "$(paxosctl put --store-timeout 60s other 1)"
	late_resume
	assert_job_status "$reader" 69
	grep 'cannot read the remaining keys: .*compacted' errors
	assert_equal "$(paxosctl get --store-timeout 60s --prefix key | wc -l)" 11
}

@test "paxosctl decide: a response without the value is an unknown outcome" {
	respond "$EMPTY" "200 {$HEADER,\"responses\":[{\"response_range\":{$HEADER}}]}"
	run -120 paxosctl decide --store-timeout 1m color red
	assert_output_has 'the store did not return the value'
}

@test "paxosctl decide: a loss after an unconfirmed write leaves the outcome unknown" {
	respond "$EMPTY" '503 {"code":14,"message":"etcdserver: request timed out"}' \
		'200 {"header":{"revision":"1","lost":true}}'
	run -120 paxosctl decide --store-timeout 1m color red
	assert_output_has accept-loss
	run -69 paxosctl decide --store-timeout 1m color red
}

@test "paxosctl decide --wait: exits 0 only with a decision" {
	local created="{\"result\":{$HEADER,\"created\":true}}"
	local compacted="{\"result\":{$HEADER,\"canceled\":true,\"compact_revision\":\"5\"}}"

	run -1 paxosctl decide --wait 50ms color
	respond "$EMPTY" "200 $compacted"$'\n'
	run -69 paxosctl decide --wait 1m color
	assert_output_has 'no longer available'
	# If a compaction ends a watch that has started, the key is read again.
	respond "$EMPTY" "200 $created"$'\n'"$compacted"$'\n' \
		"200 {$HEADER,\"count\":\"1\",\"kvs\":[{\"key\":\"YQ==\",\"value\":\"cmVk\"}]}"
	run -0 paxosctl decide --wait 1m color
	assert_output_is red
}

@test "paxosctl status: exits 1 if some servers respond, and 69 if none does" {
	start --data d
	run -1 paxosctl status --store-timeout 1m -s "$HOLDFAST_STORE,http://127.0.0.1:1"
	run -69 paxosctl status --store-timeout 1m -s http://127.0.0.1:1
}

@test "paxosctl alarm: exits 1 while an alarm is raised" {
	respond "200 {$HEADER,\"alarms\":[{\"memberID\":\"1\",\"alarm\":\"NOSPACE\"}]}"
	run -1 paxosctl alarm --store-timeout 1m
	assert_output_has NOSPACE
}

@test "paxosctl snapshot: after a denied login, no snapshot is requested without it" {
	local denied='etcdserver: authentication failed, invalid user ID or password'

	respond "$EMPTY" "400 {\"code\":3,\"message\":\"$denied\"}" "$EMPTY"
	HOLDFAST_USER=root:wrong run -77 paxosctl snapshot --store-timeout 1m saved
	run -1 grep /v3/maintenance/snapshot requests
	[ ! -e saved ]
}

@test "paxosctl: without a user, a demand for a login is reported, and no login is tried" {
	respond '400 {"code":3,"message":"etcdserver: user name is empty"}'
	HOLDFAST_USER='' run -77 paxosctl put --store-timeout 1m color red
	assert_output_has HOLDFAST_USER
	run -1 grep /v3/auth/authenticate requests
}

@test "paxosctl restore: the directory of a running member is refused" {
	start --data d
	run -75 paxosctl restore d restored
	[ ! -e restored ]
}

@test "paxosctl bench: fails if no request succeeds, or if the history cannot be written" {
	respond "$EMPTY" "$REFUSED" "$EMPTY"
	run -69 paxosctl bench put --store-timeout 1m --clients 1 --count 1
	assert_output_has '1 request failed'
	respond "$EMPTY" "$REFUSED" "$EMPTY"
	run -69 paxosctl bench watch --store-timeout 1m --clients 1 --count 1
	assert_output_has 'only 0 of 1 watches started'
	start --data d
	run -74 paxosctl bench mix --store-timeout 1m --clients 1 --count 1 --history /dev/full
}

@test "paxosctl copy: credentials without a password are malformed" {
	(umask 077 && echo root >login)
	run -65 paxosctl copy --from-credentials login http://127.0.0.1:1 "$HOLDFAST_STORE"
	assert_output_has 'not NAME:PASSWORD'
}

@test "paxosctl copy: a server that reports itself as etcd must not have a lower revision" {
	local source=$HOLDFAST_STORE

	paxosctl put color red
	respond "200 {$HEADER,\"version\":\"3.5.30\"}"
	run -1 paxosctl copy --dry-run --store-timeout 1m "$source" "$HOLDFAST_STORE"
	assert_output_has 'etcd cannot skip revisions'
}
