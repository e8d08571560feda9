#!/usr/bin/env bats
# Members whose address in --cluster differs from the address that the log records.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

form_cluster()
{
	launch_three
	wait_until 120 serve 1 2 3
}

teardown()
{
	stop_members
}

# list_at HOST HOST HOST: print a --cluster list that puts a, b and c on these hosts.
list_at()
{
	echo "a=$net.$1:2380,b=$net.$2:2380,c=$net.$3:2380"
}

# start_at NAME CLIENT-ADDRESS LIST [OPTION...]: restart a member without --listen-peer.
start_at()
{
	: >"$1.log"
	paxosd -n "$1" -l "$2" --cluster "${@:3}" 2>"$1.log" 3>&- 4>&- &
	declare -g "pid_$1=$!"
	echo "$!" >>pids
	wait_until 120 has_launched "$1" "$!"
	grep -q ' ready ' "$1.log" || fail "$(cat "$1.log")"
}

# serve HOST...: succeed if the member on each of these hosts can write.
serve()
{
	local host

	for host; do
		paxosctl put --store-timeout 5s -s "http://$net.$host:2379" \
			"from-$host" yes || return 1
	done
}

# row_has NAME TEXT
row_has()
{
	paxosctl member --store-timeout 5s | grep $'\t'"$1"$'\t' | grep -qF "$2"
}

make_key()
{
	(umask 077 && od -An -N32 -tx1 /dev/urandom | tr -d ' \n' >key)
}

# accepts HOST: succeed if a process listens for peers on this host.
accepts()
{
	(: <>"/dev/tcp/$net.$1/2380")
}

@test "addresses: a member that moved while it was down starts, and advertises its new host" {
	form_cluster
	stop_member c
	launch other 3 --new # occupies the old address
	wait_until 120 paxosctl member update --store-timeout 5s -s "http://$net.1:2379" \
		c "$net.4:2380"
	run_tool timeout 120 paxosd -n c -l "$net.4:2379" --cluster "$(list_at 1 2 3)"
	assert_stderr_has 'if the address has changed'

	start_at c 0.0.0.0:0 "$(list_at 1 2 4)"
	HOLDFAST_STORE=http://$net.1:2379
	wait_until 120 grep -q 'addresses agree.* member=c' c.log
	port=$(sed -n 's/.* ready .*clients=0.0.0.0:\([0-9]*\).*/\1/p' c.log)
	wait_until 120 row_has c "http://$net.4:$port"
}

@test "addresses: all members move, and another cluster takes their old addresses" {
	form_cluster
	stop_members
	launch x 1 --cluster "$(list_of x y z)"
	launch y 2 --cluster "$(list_of x y z)"
	launch z 3 --cluster "$(list_of x y z)"
	start_at a "$net.4:2379" "$(list_at 4 5 6)"
	start_at b "$net.5:2379" "$(list_at 4 5 6)"
	start_at c "$net.6:2379" "$(list_at 4 5 6)"
	HOLDFAST_STORE=http://$net.4:2379
	wait_until 120 serve 4 5 6
	reads "$HOLDFAST_STORE" from-1 yes
	grep "differ.* member=b recorded=http:..$net.2:2380 configured=http:..$net.5:2380" a.log
	wait_until 120 row_has b "$net.2:2380" # only member update changes the record
	wait_until 120 serve 1 2 3
	run -1 paxosctl get --store-timeout 1m -s "http://$net.1:2379" from-4
}

@test "addresses: two members swap their addresses" {
	form_cluster
	stop_members
	start_at a "$net.2:2379" "$(list_at 2 1 3)"
	run ! accepts 1
	start_at b "$net.1:2379" "$(list_at 2 1 3)"
	wait_until 120 serve 1 2
	start_at c "$net.3:2379" "$(list_at 1 2 3)"
	wait_until 120 serve 3

	run ! paxosctl member update --store-timeout 1m a "$net.2:2380"
	wait_until 120 paxosctl member update --store-timeout 5s a "$net.2:1"
	wait_until 120 paxosctl member update --store-timeout 5s b "$net.1:2380"
	wait_until 120 paxosctl member update --store-timeout 5s a "$net.2:2380"
	wait_until 120 grep -q 'addresses agree.* member=a' b.log
	wait_until 120 row_has a "$net.2:2379"
	wait_until 120 serve 1 2 3
}

@test "addresses: another member or cluster at a configured address does not count as the member" {
	form_cluster
	stop_members
	launch c 4 --new --data other # has the name, and therefore the ID, of c
	mv c.log other.log
	start_at a "$net.1:2379" "$(list_at 1 2 4)"
	wait_until 120 grep -q "member=c address=$net.4:2380 .*different cluster" a.log
	run ! paxosctl put --store-timeout 1s -s "http://$net.1:2379" alone yes
	start_at b "$net.2:2379" "$(list_at 1 2 1)"
	wait_until 120 grep -q "member=c address=$net.1:2380 .*not the member" b.log
	run ! grep 'linked member=c' a.log b.log

	start_at c "$net.3:2379" "$(list_at 1 2 4)"
	accepts 3
	wait_until 120 serve 1 2 3 4
	run -1 paxosctl get --store-timeout 1m -s "http://$net.4:2379" from-1
}

@test "addresses: an outdated list neither hides the recorded address nor adds a member" {
	form_cluster
	wait_until 120 paxosctl member update --store-timeout 5s c "$net.4:2380"
	wait_until 120 serve 3
	end_member c
	start_at c "$net.4:2379" "$(list_at 1 2 3),d=$net.5:2380"
	accepts 4
	wait_until 120 serve 4
	assert_equal "$(roles)" $'a\tvoter\nb\tvoter\nc\tvoter'
}

@test "addresses: a member that was added with a wrong address joins at its configured one" {
	make_key # without a key, only loopback addresses are tried
	launch_three --key-file key
	wait_until 120 serve 1 2 3
	stop_member c
	rm -r c.paxosd
	HOLDFAST_STORE=http://$net.1:2379
	paxosctl member remove --store-timeout 2m c
	paxosctl member add --store-timeout 2m c 192.0.2.1:2380
	start_at c "$net.3:2379" "$(list_at 1 2 3)" --key-file key
	accepts 3
	paxosctl member promote --store-timeout 2m c
	wait_until 120 paxosctl member update --store-timeout 5s c "$net.3:2380"
	stop_member c
	start_at c "$net.3:2379" "$(list_at 1 2 3)" --key-file key
	wait_until 120 serve 3
}

# refuses_copy [OPTION...]: assert that a copy of c does not start while c runs.
refuses_copy()
{
	paxosd -n c -d copy -l "$net.4:2379" "$@" 2>copy.log 3>&- 4>&- &
	echo "$!" >>pids
	wait_until 120 has_launched copy "$!"
	grep "cannot start.*c is still running at $net.3:2380" copy.log || fail "$(cat copy.log)"
	if wait "$!"; then fail 'the copy exited with status 0'; fi
}

@test "addresses: a copy of a running member does not start elsewhere, with or without a key" {
	make_key
	for key in '' --key-file=key; do
		launch_three ${key:+"$key"}
		wait_until 120 serve 1 2 3
		stop_member c
		cp -a c.paxosd copy
		launch_as_is c 3 ${key:+"$key"}
		refuses_copy --cluster "$(list_at 1 2 4)" ${key:+"$key"}
		refuses_copy --listen-peer "$net.4:2380" ${key:+"$key"}
		wait_until 120 serve 1 2 3
		stop_members
		rm -r copy
	done
}
