#!/usr/bin/env bats
# Long-running watches across restarts, compactions and expired logins.
# shellcheck disable=SC2154,SC2030,SC2031 # set by choose_net, in the same shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members
load ../../lib/store

teardown()
{
	stop_members
}

start_one()
{
	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	paxosctl put --store-timeout 1m other 0
}

# watches URL COUNT
watches()
{
	curl -sS "$1/metrics" | grep -qx "paxosd_watches $2"
}

@test "watch: a watch that is up to date survives a restart after a compaction" {
	local watcher last

	start_one
	# The newest watch is served first, so the next watch has received whatever this one has.
	curl -sSN -d '{"create_request":{"key":"eA==","progress_notify":true}}' \
		"$HOLDFAST_STORE/v3/watch" >told 2>/dev/null 3>&- 4>&- &
	echo "$!" >>pids
	wait_until 60 watches "$HOLDFAST_STORE" 1
	paxosctl watch --count 2 color >seen 3>&- 4>&- &
	watcher=$!
	wait_until 60 watches "$HOLDFAST_STORE" 2
	paxosctl put color red
	wait_until 60 grep -q red seen
	paxosctl put other 1
	last=$(paxosctl put other 2)
	paxosctl compact "$last"
	wait_until 60 grep -q "\"revision\":\"$last\"" told
	stop_member one
	launch one 1
	paxosctl put --store-timeout 1m color blue
	wait "$watcher"
	assert_equal "$(cut -f 4 seen | paste -s)" $'red\tblue'
}

# shellcheck disable=SC2016
@test "watch: --now starts with the current values and continues after a restore" {
	start_one
	paxosctl put color red
	paxosctl put same 1
	paxosctl snapshot saved
	paxosctl put color blue
	paxosctl put young 1
	paxosctl watch --now -p '' --exec 'echo "$PAXOSCTL_TYPE $PAXOSCTL_KEY $(cat)"' \
		>seen 2>printed 3>&- 4>&- &
	echo "$!" >>pids
	wait_until 60 grep -q young seen
	stop_member one
	rm -r one.paxosd
	paxosctl restore -c "$(list_of one)" saved restored
	mv restored/one one.paxosd
	launch one 1
	wait_until 60 grep -q 'del young' seen
	paxosctl put --store-timeout 1m color green
	wait_until 60 grep -q green seen
	sed -i 's/ $//' seen
	assert_file_is seen "$(printf '%s\n' 'put color blue' 'put other 0' 'put same 1' \
		'put young 1' 'put color red' 'del young' 'put color green')"
}

# shellcheck disable=SC2016
@test "watch: SIGTERM is forwarded to the --exec command before the watch exits" {
	export HOLDFAST_STORE=local:$PWD/store.db
	paxosctl put color red
	paxosctl watch --now --exec 'tail -f /dev/null & trap "kill $!; echo ended; exit" TERM
		echo begun; wait' color >seen 3>&- 4>&- &
	echo "$!" >>pids
	wait_until 60 test -s seen
	kill "$!"
	status=0
	wait "$!" || status=$?
	assert_status 143
	assert_file_is seen $'begun\nended'
}

has_compacted()
{
	paxosctl get -s "$1" --revision "$(($2 - 1))" other 2>&1 | grep -q compacted
}

# A member that was paused receives many changes together with their compaction.
# bats test_tags=ci
@test "watch: a watch on a paused member receives the events compacted in the meantime" {
	local host last watcher

	launch_three
	for host in 1 2 3; do # every member has connected to the others
		paxosctl put --store-timeout 1m -s "http://$net.$host:2379" other 0
	done
	paxosctl watch -s "http://$net.3:2379" --count 2 color >seen 3>&- 4>&- &
	watcher=$!
	wait_until 60 watches "http://$net.3:2379" 1
	kill -STOP "$watcher" "$pid_c" # the client is paused too, so that it does not time out
	paxosctl put --store-timeout 1m color red
	paxosctl put --store-timeout 1m color blue
	last=$(paxosctl put --store-timeout 1m other 1)
	paxosctl compact --store-timeout 1m "$last"
	kill -CONT "$pid_c"
	wait_until 60 has_compacted "http://$net.3:2379" "$last"
	kill -CONT "$watcher"
	wait "$watcher"
	assert_equal "$(cut -f 4 seen | paste -s)" $'red\tblue'
}

# A member that has just started has not applied its log yet, so it knows no users and old changes
# would appear new.
@test "watch: a watch on a member that has just started receives only new events" {
	start_store paxosd
	echo "$store_pid" >>pids
	export HOLDFAST_STORE=$store_url
	paxosctl put color red
	mapfile -d '' -t command <"/proc/$store_pid/cmdline"
	stop_store "$store_pid"
	"${command[@]}" 2>log 3>&- 4>&- &
	echo "$!" >>pids
	wait_until 60 grep -q ' ready ' log
	paxosctl watch --store-timeout 1m --count 1 color >seen 3>&- 4>&- &
	wait_until 60 watches "$store_url" 1
	paxosctl put --store-timeout 1m color blue
	wait "$!"
	assert_equal "$(cut -f 4 seen)" blue
}

# post PATH BODY
post()
{
	curl -sS -m 30 "$store_url/v3/auth/$1" -H "Authorization: ${token:-}" -d "$2"
}

# start_with_users KIND
start_with_users()
{
	start_store "$1"
	echo "$store_pid" >>pids
	export HOLDFAST_STORE=$store_url HOLDFAST_USER=root:secret
	token=
	post user/add '{"name":"root","password":"secret"}'
	post role/add '{"name":"root"}'
	post user/grant '{"user":"root","role":"root"}'
	post enable '{}'
}

# Invalidate all tokens. paxosd does so on a password change, even to the same password, and etcd on
# a restart.
end_tokens()
{
	token=$(post authenticate '{"name":"root","password":"secret"}' | jq -r .token)
	post user/changepw '{"name":"root","password":"secret"}'
	restart_store
	echo "$store_pid" >>pids
}

# bats test_tags=ci
@test "watch: logs in again when its token expires, with no missing or duplicate events" {
	local kind watcher

	for kind in $(stores); do
		start_with_users "$kind"
		rm -f seen
		paxosctl watch --store-timeout 1m --count 2 \
			--from-rev "$(paxosctl put --store-timeout 1m color red)" color \
			>seen 2>errors 3>&- 4>&- &
		watcher=$!
		wait_until 60 test -s seen
		end_tokens
		paxosctl put --store-timeout 1m color blue
		wait "$watcher" || fail "$kind: $(cat errors)"
		[ "$(cut -f 4 seen | paste -s)" = $'red\tblue' ] || fail "$kind: $(cat seen)"
		stop_store "$store_pid"
	done
}

# bats test_tags=ci
@test "watch: a lock is not lost when its holder has to log in again" {
	local holder

	start_with_users paxosd
	mkfifo stop
	dlock --ttl 5m lock -- sh -c 'echo >held; read -r _ <stop' 3>&- 4>&- &
	holder=$!
	wait_until 60 watches "$store_url" 1
	end_tokens
	wait_until 60 watches "$store_url" 1
	echo >stop
	wait "$holder"
}

@test "watch: a stream with hasleader ends when the majority is lost" {
	local watcher

	launch_three
	paxosctl put --store-timeout 1m other 0
	wait_until 60 paxosctl get -s "http://$net.3:2379" other
	curl -sSN -m 120 -H 'Grpc-Metadata-Hasleader: true' -d '{"create_request":{"key":"eA=="}}' \
		"http://$net.3:2379/v3/watch" >c.stream 3>&- 4>&- &
	watcher=$!
	echo "$watcher" >>pids
	wait_until 60 grep -q created c.stream
	stop_member a
	stop_member b
	wait "$watcher"
	grep -q '"grpc_code":14.*etcdserver: no leader' c.stream
}

# bats test_tags=ci
@test "watch: notices that the store's revision has gone back" {
	local watcher first status=0

	needs_program etcd
	start_store etcd
	echo "$store_pid" >>pids
	export HOLDFAST_STORE=$store_url
	paxosctl put --store-timeout 1m other 1
	first=$(paxosctl put --store-timeout 1m color red)
	paxosctl watch --store-timeout 1m --now color >current 3>&- 4>&- &
	echo "$!" >>pids
	paxosctl watch --store-timeout 1m --from-rev "$first" color >seen 2>errors 3>&- 4>&- &
	watcher=$!
	wait_until 60 test -s seen
	wait_until 60 test -s current
	paxosctl put --store-timeout 1m color green # this change arrives through the stream
	wait_until 60 grep -q green current
	# As after a restore, etcd starts at a lower revision, but with the same cluster ID.
	rm -r "$(tr '\0' '\n' <"/proc/$store_pid/cmdline" | grep '/data$')"
	restart_store
	echo "$store_pid" >>pids
	paxosctl put --store-timeout 1m color blue
	wait_until 60 grep -q blue current
	wait "$watcher" || status=$?
	assert_equal "$status" 1
	grep 'has gone back' errors
}

etcd_logins()
{
	curl -sS "$store_url/metrics" |
		awk '/^grpc_server_handled_total.*"OK".*"Authenticate"/ { print $2 }'
}

has_more_logins_than()
{
	(($(etcd_logins) > $1))
}

@test "watch: an idle watch keeps its stream when its token expires" {
	local watcher logins

	needs_program etcd
	echo secret >key
	ETCD_AUTH_TOKEN=jwt,sign-method=HS256,priv-key=$PWD/key,ttl=1h start_with_users etcd
	paxosctl watch --store-timeout 1m --count 2 \
		--from-rev "$(paxosctl put --store-timeout 1m color red)" color \
		>seen 2>errors 3>&- 4>&- &
	watcher=$!
	wait_until 60 test -s seen
	# After this compaction, a new stream could not resume where this one is.
	paxosctl put --store-timeout 1m other 1
	paxosctl compact --store-timeout 1m "$(paxosctl put --store-timeout 1m other 2)"
	token=$(post authenticate '{"name":"root","password":"secret"}' | jq -r .token)
	logins=$(etcd_logins)
	post role/add '{"name":"any"}' # this invalidates the signed tokens
	wait_until 60 has_more_logins_than "$logins"
	paxosctl put --store-timeout 1m color blue
	wait "$watcher" || fail "$(cat errors)"
	assert_equal "$(cut -f 4 seen | paste -s)" $'red\tblue'
}

# bats test_tags=ci
@test "watch: notices a new cluster that has already passed the old revision" {
	local watcher

	start_one
	paxosctl put color red
	paxosctl watch --now color >current 3>&- 4>&- &
	watcher=$!
	echo "$watcher" >>pids
	wait_until 60 watches "$HOLDFAST_STORE" 1
	paxosctl put color yellow
	wait_until 60 grep -q yellow current
	kill -STOP "$watcher"
	stop_member one
	rm -r one.paxosd
	launch one 1 --new
	paxosctl put --store-timeout 1m color blue
	seq 5 | xargs -n 1 paxosctl put --store-timeout 1m other
	kill -CONT "$watcher"
	wait_until 60 grep -q blue current
}

# shellcheck disable=SC2016
# bats test_tags=ci
@test "watch: --now survives a compaction while it reports the existing keys" {
	start_one
	seq -f 'put k/%02g 1' 15 | paxosctl txn --store-timeout 1m # more than the first page
	paxosctl watch --store-timeout 1m --now -p k/ --count 15 --exec 'echo "$PAXOSCTL_KEY"
		paxosctl compact --store-timeout 1m \
			"$(paxosctl put --store-timeout 1m other 1)" >/dev/null' >seen
	assert_equal "$(cat seen)" "$(seq -f 'k/%02g' 15)"
}

# bats test_tags=ci
@test "watch: --now reports another value that has the same revision in a new cluster" {
	local watcher revision

	start_one
	paxosctl put --store-timeout 1m color red
	paxosctl watch --store-timeout 1m --now color >current 3>&- 4>&- &
	watcher=$!
	echo "$watcher" >>pids
	wait_until 60 watches "$HOLDFAST_STORE" 1
	revision=$(paxosctl put --store-timeout 1m color yellow)
	wait_until 60 grep -q yellow current
	kill -STOP "$watcher"
	stop_member one
	rm -r one.paxosd
	launch one 1 --new
	seq "$((revision - 2))" | xargs -n 1 paxosctl put --store-timeout 1m other
	assert_equal "$(paxosctl put --store-timeout 1m color blue)" "$revision"
	kill -CONT "$watcher"
	wait_until 60 grep -q blue current
}
