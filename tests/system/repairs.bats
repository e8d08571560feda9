#!/usr/bin/env bats
# An operator repairs a cluster, but mistypes names and addresses, and is interrupted at every step.
# `make test-long` runs this file, and SEED selects the protocol.
#
# After an interruption, the operator repeats the command and then does only what the messages say.
# Every repair must end with three voters that have all acknowledged writes.
# shellcheck disable=SC2154,SC2030,SC2031 # status, net and the pids are set elsewhere

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/cluster
load ../lib/members

teardown()
{
	stop_members
}

start_three()
{
	local all

	read -ra all <<<"$(protocols)"
	protocol=${all[${SEED:-1} % ${#all[@]}]}
	launch_three --protocol "$protocol"
	HOLDFAST_STORE=${HOLDFAST_STORE%,*}
	writes=0
	assert_repaired 3
}

write()
{
	writes=$((writes + 1))
	wait_until 60 paxosctl put --store-timeout 5s "key$writes" "$writes"
}

# assert_repaired HOST: assert that a, b, and c on this host vote and have every write.
assert_repaired()
{
	local host key

	write
	[ "$(roles)" = $'a\tvoter\nb\tvoter\nc\tvoter' ] || fail "$(roles)"
	[ "$(field_of c 5)" = "http://$net.$1:2380" ]
	for host in 1 2 "$1"; do
		for key in $(seq "$writes"); do
			reads "http://$net.$host:2379" "key$key" "$key"
		done
	done
}

# field_of NAME NUMBER: print a column of the member's row.
field_of()
{
	paxosctl member --store-timeout 1m |
		awk -F '\t' -v name="$1" -v n="$2" '$2 == name { print $n }'
}

# refused ARG...: assert that `paxosctl member ARG...` fails, and that neither it nor a command that
# it suggests changes a member.
refused()
{
	local before

	before=$(paxosctl member --store-timeout 1m | cut -f 1-3,5)
	run -1 paxosctl member --store-timeout 1m "$@"
	run sh -c "$(suggested <<<"$output")"
	[ "$(paxosctl member --store-timeout 1m | cut -f 1-3,5)" = "$before" ]
}

# Print the commands that the messages on standard input suggest.
suggested()
{
	sed -n 's/.*hint: .*, run: //p'
}

# interrupted COUNT ARG...: run `paxosctl member ARG...` for COUNT requests; set status and output.
interrupted()
{
	run python3 "$HOLDFAST_SOURCE/tests/lib/interrupt_after.py" "$1" "http://$net.1:2379" \
		paxosctl member --store-timeout 1m "${@:2}"
	[[ $status == 0 || $status == 137 ]] || fail "$output"
}

# start_c HOST: start c with a member list that has its present address.
start_c()
{
	launch_as_is c "$1" --cluster "$(list_of a b),c=$net.$1:2380"
}

lose_c()
{
	stop_member c
	rm -r c.paxosd
	write
}

has_row_or_ended()
{
	[ -s row ] || is_gone "$1"
}

# replace_c HOST: replace c, and follow the hints.
replace_c()
{
	local replacing old

	old=$(field_of c 1)
	rm -f row
	paxosctl member replace --store-timeout 2m c "$net.$1:2380" >row 2>messages 3>&- 4>&- &
	replacing=$!
	wait_until 120 has_row_or_ended "$replacing"
	if grep 'stop it, empty its data directory' messages; then
		is_gone "$pid_c" || stop_member c
		rm -rf c.paxosd
	fi
	[ -s row ] || sh -c "$(suggested <messages)" >row
	[ -s row ] || fail "$(cat messages)"
	start_c "$1"
	if wait "$replacing"; then
		is_voter c
	else
		wait_until 120 is_voter c
	fi
	[ "$(field_of c 1)" != "$old" ]
	assert_repaired "$1"
}

@test "repairs: replace with another member's name or address" {
	start_three
	lose_c
	refused replace c "$net.2:2380"
	refused replace c "[::ffff:$net.1]:2380"
	refused replace b
	refused replace b "$net.3:2380"
	refused replace b "$net.4:2380"
	refused replace cc
	refused replace cc "$net.3:2380"
	replace_c 3
	refused replace c
}

@test "repairs: replace is interrupted after each request" {
	local count=0 polls=0 host

	start_three
	# After its row, the command only repeats two requests.
	while ((polls < 2)); do
		host=$((3 + ++count % 2))
		lose_c
		interrupted "$count" replace c "$net.$host:2380"
		assert_status 137
		[[ $output != *$'\tlearner\t'* ]] || polls=$((polls + 1))
		write
		replace_c "$host"
	done
}

@test "repairs: replace is repeated for a new member that runs but cannot catch up" {
	start_three
	lose_c
	paxosctl member remove --store-timeout 1m c
	paxosctl member add --store-timeout 1m c "$net.3:2380"
	(umask 077 && head -c 32 /dev/urandom | base64 >wrong.key)
	launch_as_is c 3 --cluster "$(list_of a b c)" -k wrong.key
	replace_c 3
}

@test "repairs: two operators replace a member at once" {
	local operator pids=() successes=0

	start_three
	lose_c
	for operator in 0 1; do
		paxosctl member replace --store-timeout 2m c >"row$operator" 3>&- 4>&- &
		pids+=($!)
	done
	for operator in 0 1; do
		ln -sf "row$operator" row
		wait_until 120 has_row_or_ended "${pids[operator]}"
	done
	start_c 3
	for operator in 0 1; do
		wait "${pids[operator]}" || continue
		is_voter c
		[ "$(cut -f 1 "row$operator")" = "$(field_of c 1)" ]
		successes=$((successes + 1))
	done
	((successes > 0))
	assert_repaired 3
}

@test "repairs: update with another member's name or address" {
	start_three
	stop_member c
	write
	refused update c "$net.2:2380"
	refused update c "[::ffff:$net.2]:2380"
	refused update b "$net.3:2380"
	refused update cc "$net.4:2380"

	# These requests are valid, but the cluster must keep the quorum that it needs to undo them.
	for member in a:1 b:2; do
		paxosctl member update --store-timeout 1m "${member%:*}" "$net.4:2380"
		write
		refused update c "$net.4:2380"
		paxosctl member update --store-timeout 1m "${member%:*}" "$net.${member#*:}:2380"
	done
	paxosctl member update --store-timeout 1m c "$net.4:2380"
	start_c 4
	assert_repaired 4
}

@test "repairs: update is interrupted after each request" {
	local count=0 result=137 host

	start_three
	while ((result != 0)); do
		host=$((3 + ++count))
		stop_member c
		write
		interrupted "$count" update c "$net.$host:2380"
		result=$status
		((result == 0)) || paxosctl member update --store-timeout 1m c "$net.$host:2380"
		start_c "$host"
		assert_repaired "$host"
	done
}

# Stop the cluster, and keep only the data directory of a, as `survivor`.
lose_majority()
{
	stop_members
	rm -rf survivor new
	mv a.paxosd survivor
	rm -r b.paxosd c.paxosd
}

start_restored()
{
	local name host=0

	for name in a b c; do
		mv "new/$name" "$name.paxosd"
		launch_as_is "$name" $((++host)) --cluster "$(list_of a b c)"
	done
	assert_repaired 3
}

@test "repairs: restore with another member's name, address or directory" {
	local third

	start_three
	lose_majority
	for third in "b=$net.3:2380" "c=$net.2:2380" "c=[::ffff:$net.2]:2380"; do
		run -64 paxosctl restore -c "$(list_of a b),$third" survivor new
		[ ! -e new ]
	done
	run ! paxosctl restore -c "$(list_of a b c)" survivor survivor
	paxosctl restore -c "$(list_of a b c)" survivor new
	run -64 timeout 60 paxosd -n c -d new/b -l "$net.3:2379" --cluster "$(list_of a b c)"
	assert_output_has 'belongs to member b'
	start_restored
}

# restore sends no requests, so its steps are those that it makes durable.
@test "repairs: restore is interrupted at each sync" {
	local count=0 result=137

	needs_program strace
	start_three
	lose_majority
	while ((result != 0)); do
		run strace -o trace -e trace=fsync -e "inject=fsync:signal=KILL:when=$((++count))" \
			paxosctl restore -c "$(list_of a b c)" survivor new
		result=$status
		[[ $result == 0 || $result == 137 ]] || fail "$output"
		# The directory is either absent or complete.
		if ((result == 0)) || [ -e new ]; then
			start_restored
			lose_majority
		fi
	done
	((count > 1))
}
