#!/usr/bin/env bats
# Each protocol between holdfast processes, with a peer of another version. tests/e2e/stores covers
# the programs in PostgreSQL and Redis, and `make test-upgrade` covers compatible builds.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the helpers; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/hbmon
load ../../lib/members

teardown()
{
	end_jobs "${pids[@]}"
	stop_members
}

# relay FROM TO OFFSET: make the programs at both ends see version 99; see other_version.pl.
relay()
{
	perl "$HOLDFAST_SOURCE/tests/lib/servers/other_version.pl" "$@" >relaying 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -s relaying
}

# mismatch PROTOCOL: print a pattern for the message.
mismatch()
{
	echo "uses version 99 of the $1 protocol, but this program uses version [0-9]"
}

# logs FILE PROTOCOL
logs()
{
	wait_until 60 grep -q "$(mismatch "$2")" "$1" || fail "$(cat "$1")"
}

# launch_pair [OPTION...]: start the members a and b, which reach each other only through relays.
# The OPTIONs are for a.
launch_pair()
{
	choose_net
	relay "$net.1:2381" "$net.1:2380" member
	rm relaying
	relay "$net.2:2381" "$net.2:2380" member
	launch a 1 --cluster "a=$net.1:2381,b=$net.2:2381" "$@"
	launch b 2 --cluster "a=$net.1:2381,b=$net.2:2381"
}

@test "versions: both members name both versions" {
	launch_pair
	logs a.log member
	logs b.log member
	run ! paxosctl put --store-timeout 1s -s "http://$net.1:2379" color red
}

@test "versions: a member with a key does not blame the key for another version's hello" {
	make_key key
	launch_pair --key-file key
	logs a.log member
	run ! grep 'has no key' a.log
}

@test "versions: an rpc client and server name both versions" {
	printf '%s\n' '[method mark]' "command = touch $PWD/ran" >rpc.conf
	mkfifo ready
	HOLDFAST_STORE=local:$PWD/store STATE_DIRECTORY=$PWD/state rpc serve --config rpc.conf \
		--listen "unix:$PWD/socket" --ready-fd 9 9>ready 2>log 3>&- 4>&- &
	pids+=("$!")
	read -r _ <ready
	relay ./other ./socket 4
	run_tool rpc call --no-input --retries 0 "unix:$PWD/other" mark
	assert_status 69
	[[ $stderr =~ $(mismatch rpc) ]]
	logs log rpc
	[ ! -e ran ]
	rpc call --no-input "unix:$PWD/socket" mark
	[ -e ran ]
}

@test "versions: a sender, a job and their monitor name both versions" {
	local other

	other=127.0.0.1:$(free_port)
	watch --insecure
	relay "$other" "$monitor" 2
	monitor=$other send web --insecure 2>sender.log
	logs sender.log heartbeat
	logs log heartbeat
	run_tool hbmon run -n backup --to "$other" --insecure --spool . --retry-for 0 -- true
	[[ $stderr =~ $(mismatch heartbeat) ]] || fail "$stderr"
	assert_equal "$(wc -l <sender.log)" 1
	run ! grep -e web -e backup events
}

@test "versions: a monitor logs datagrams of another version, at a limited rate" {
	watch --insecure
	for _ in {1..100}; do
		printf 'HB\143 from a sender or another monitor' >"/dev/udp/${monitor/://}"
	done
	logs log heartbeat
	kill "$watcher"
	wait "$watcher"
	(($(grep -c "$(mismatch heartbeat)" log) < 50))
}

@test "versions: hbmon status and its monitor name both versions" {
	watch --insecure --control "$PWD/socket"
	relay ./other ./socket 0
	run_tool hbmon status --control "$PWD/other"
	assert_status 69
	[[ $stderr =~ $(mismatch control) ]]
	logs log control
}

@test "versions: tpc-coord serve and its client name both versions, and nothing begins" {
	local socket

	printf '%s\n' 'lite sqlite:lite.db' >plan
	: >lite.db
	start_serve --log "$PWD/real" 2>log
	pids+=("$server")
	socket=$(find real -type s)
	mkdir -m 700 other
	relay "./other/${socket#real/}" "./$socket" 0
	run_tool tpc-coord begin --log other --id order-1 plan
	assert_status 69
	[[ $stderr =~ $(mismatch control) ]]
	logs log control
	run_tool tpc-coord list --log real
	assert_output_is ''
}

@test "versions: a step and its run name both versions, and the run stays unfinished" {
	export HOLDFAST_STORE=local:$PWD/store
	cat >script <<-'EOF'
		if [ -p gate ]; then
			echo "${ONCE_RUN%%:*}" >socket
			read -r relay <gate
			ONCE_RUN=$relay:${ONCE_RUN#*:}
		fi
		once step --may-fail work -- touch worked 2>>step.log || :
	EOF
	mkfifo gate
	once upgrade -- sh script 2>run.log 3>&- 4>&- &
	runbook=$!
	pids+=("$runbook")
	wait_until 60 test -s socket
	socket=$(<socket)
	relay "@holdfast-once-${socket%?}" "@holdfast-once-$socket" step
	echo "${socket%?}" >gate
	wait "$runbook" || code=$?
	[ "$code" = 69 ]
	[ ! -e worked ]
	rm gate
	once upgrade -- sh script
	[ -e worked ]
	logs run.log step
	logs step.log step
}
