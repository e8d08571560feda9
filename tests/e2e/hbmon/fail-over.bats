#!/usr/bin/env bats
# Runs a service under dlock and hbmon send on the nodes a and b, with three monitors whose hook
# breaks the lock of a failed holder, and makes node a fail in several ways.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and start_store
# shellcheck disable=SC2016 # the service's variables are expanded by its own shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store

setup()
{
	setup_directory
	frozen=()
}

teardown()
{
	kill -CONT "${frozen[@]}" 2>/dev/null || :
	kill -KILL "$(cat a/node)" "$(cat b/node)" 2>/dev/null || :
	end_jobs
}

# start_node NAME: the service records its process ID and token in the directory NAME, and appends
# NAME to the file `data`. It hangs when NAME/alive is removed.
start_node()
{
	mkdir "$1"
	touch "$1/alive"
	dlock --ttl "$TTL" service -- hbmon send --name "$1" --sd-notify "$MONITORS" -- sh -c '
		echo $$ >"$1/service"; echo "$DLOCK_TOKEN" >"$1/token"
		dlock guard highest "$DLOCK_TOKEN" -- sh -c "echo $1 >>data"
		cd "$1" && exec perl "$HOLDFAST_SOURCE/tests/lib/servers/service.pl"' sh "$1" \
		2>"$1/log" 3>&- 4>&- &
	echo "$!" >"$1/node"
}

# all_saw PATTERN: succeed if every monitor has an event whose name, state, previous state and cause
# match PATTERN.
all_saw()
{
	local i

	for i in 1 2 3; do
		cut -f 2-5 "events.$i" | grep -q "^$1" || return 1
	done
}

is_queued()
{
	dlock list service | grep -qw waits
}

# start_failover: return when node a serves and b waits; $node_ttl and $watchdog_us configure a
start_failover()
{
	local i port hook='
		[ "$HBMON_STATE" = down ] && [ "$HBMON_TOKEN" != 0 ] || exit 0
		dlock break --if-token "$HBMON_TOKEN" service || [ $? = 1 ] || exit 75'

	start_store paxosd
	port=$(free_port)
	export HOLDFAST_STORE=$store_url MONITORS=127.0.0.1:$port,127.0.0.2:$port,127.0.0.3:$port
	monitors=()
	for i in 1 2 3; do
		mkfifo "ready.$i"
		hbmon watch --name "mon$i" --listen "127.0.0.$i:$port" --observers "$MONITORS" \
			--flap-half-life 0 --hook "$hook" \
			--ready-fd 9 9>"ready.$i" >"events.$i" 2>"log.$i" 3>&- 4>&- &
		monitors+=("$!")
		read -r _ <"ready.$i"
	done
	# A long TTL shows that the lock was released or broken, and did not just expire.
	TTL=${node_ttl:-1h} WATCHDOG_USEC=${watchdog_us:-60000000} start_node a
	wait_until 60 all_saw $'a\tup'
	TTL=1h WATCHDOG_USEC=60000000 start_node b
	wait_until 60 is_queued
}

# assert_failover STATE: node b has taken over, and survived all hooks for this state of node a
assert_failover()
{
	wait_until 60 all_saw $'b\tup'
	wait_until 60 all_saw $'a\thook\t'"$1"$'\texit:0'
	assert_equal \
		"$(awk -F '\t' -v s="$1" '$2 == "a" && $3 == s { print $13 }' events.? | sort -u)" \
		"$(cat a/token)"
	dlock check service "$(cat b/token)"
	run -121 dlock guard highest "$(cat a/token)" -- sh -c 'echo a >>data'
	assert_file_is data $'a\nb'
}

# process_tree PID: print the process and all its descendants
process_tree()
{
	local child

	echo "$1"
	for child in $(pgrep -P "$1"); do
		process_tree "$child"
	done
}

@test "hbmon: a failover spares the successor of a service that crashed" {
	start_failover
	# Hold the hooks back until the successor has the lock.
	kill -STOP "${monitors[@]}"
	kill -KILL "$(cat a/service)"
	wait_until 60 test -s b/token
	kill -CONT "${monitors[@]}"
	assert_failover down
}

@test "hbmon: a failover breaks the lock of a service that hangs" {
	watchdog_us=1000000 start_failover
	rm a/alive
	assert_failover down
	all_saw $'a\tdown\t.*\thung'
}

@test "hbmon: a failover breaks the lock of a service that is stopped with its sender" {
	start_failover
	frozen=("$(cat a/service)")
	for pid in $(process_tree "$(cat a/node)"); do
		[ "$(cat "/proc/$pid/comm")" != hbmon ] || frozen+=("$pid")
	done
	kill -STOP "${frozen[@]}"
	assert_failover down
}

@test "hbmon: a failover replaces a frozen node, which exits when it resumes" {
	node_ttl=3s start_failover
	mapfile -t frozen < <(process_tree "$(cat a/node)")
	kill -STOP "${frozen[@]}"
	assert_failover down
	kill -CONT "${frozen[@]}" 2>/dev/null || :
	status=0
	wait "$(cat a/node)" || status=$?
	assert_status 121
	dlock check service "$(cat b/token)"
}
