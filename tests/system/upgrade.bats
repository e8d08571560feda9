#!/usr/bin/env bats
# Mixes the current build ("new") with that of the commit in tests/system/baseline ("old").
#
#	make test-upgrade
# shellcheck disable=SC2154 # set by run and by the helpers

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/coordinator
load ../lib/members

setup()
{
	setup_directory
	declare -gA bin=([old]=$HOLDFAST_SOURCE/build/baseline/build/bin [new]=$HOLDFAST_BIN)
	declare -gA host=([a]=1 [b]=2 [c]=3 [d]=4)
	[ -x "${bin[old]}/paxosd" ] || fail 'the baseline is not built; run make test-upgrade'
	make_key key
	choose_net
}

teardown()
{
	[ -n "${BATS_TEST_COMPLETED:-}" ] || tail -n 8 ./*.log
	stop_members
}

# with BUILD COMMAND...: run COMMAND, which may be a function, with the tools of that build.
with()
{
	PATH=${bin[$1]}:$PATH "${@:2}"
}

# spawn BUILD LOG TOOL ARG...: start a tool of that build in the background.
spawn()
{
	"${bin[$1]}/$3" "${@:4}" >>"$2" 2>&1 3>&- 4>&- &
	echo "$!" >>pids
}

# --- paxosd

# write_keys BUILD: put new keys until the file `stop` exists, and record the acknowledged ones. The
# cluster must stay available, so only a write whose outcome is unknown (120) may fail.
write_keys()
{
	local n=0 code

	until [ -e stop ]; do
		code=0
		with "$1" paxosctl put --store-timeout 1m "record/$1/$((++n))" "$n" >/dev/null ||
			code=$?
		case $code in
		0) printf 'record/%s/%s\t%s\n' "$1" "$n" "$n" >>"$1.acknowledged" ;;
		120) ;;
		*) echo "put $n exited with $code" >>failures ;;
		esac
	done
}

# Start a writer and a mixed load from each build. Each load has its own keys and history.
start_clients()
{
	local build

	wait_until 120 paxosctl put --store-timeout 5s ready yes
	for build in old new; do
		touch "$build.acknowledged" "$build.history"
		write_keys "$build" 2>"$build-writer.log" 3>&- 4>&- &
		writers+=("$!")
		spawn "$build" "$build-load.log" paxosctl bench mix --clients 5 --rate 100 \
			--key-prefix "mix/$build/" --duration 1h \
			--history "$build.history" --no-progress
		loads+=("$!")
	done
}

# Print the number of successful operations of each client.
progress()
{
	grep -c -h -e '^record/' -e '"type":"ok"' {old,new}.acknowledged {old,new}.history
}

# has_advanced COUNT...: succeed if every client is five operations past this output of progress.
has_advanced()
{
	local now

	for now in $(progress); do
		((now >= $1 + 5)) || return 1
		shift
	done
}

let_clients_work()
{
	# shellcheck disable=SC2046 # one word for each client
	wait_until 120 has_advanced $(progress)
}

# holds_record NAME: assert that this member has every write that has been acknowledged so far.
holds_record()
{
	sort ./*.acknowledged >expected
	paxosctl get --store-timeout 1m -s "http://$net.${host[$1]}:2379" --prefix record/ >stored
	sort stored | comm -23 expected - >lost
	[ -s expected ]
	[ ! -s lost ] || fail "member $1 has lost:" "$(head lost)"
}

# check_clients NAME...: stop the clients, and check their records against these members.
check_clients()
{
	local build name pid

	touch stop
	kill -TERM "${loads[@]}"
	for pid in "${writers[@]}" "${loads[@]}"; do
		wait "$pid"
	done
	[ ! -e failures ] || fail "$(cat failures)"
	for name; do
		holds_record "$name"
	done
	for build in old new; do
		lincheck --model kv --timeout 5m "$build.history"
	done
}

# runs NAME BUILD: assert that the member's process is of that build.
runs()
{
	local pid=pid_$1

	[ "/proc/${!pid}/exe" -ef "${bin[$2]}/paxosd" ]
}

# replace NAME BUILD: restart a member with another build, as paxosd(1) describes.
replace()
{
	wait_until 120 paxosctl health --without "$1"
	end_member "$1"
	assert_status 0
	let_clients_work # on the two other members, whose builds may differ
	with "$2" launch "$1" "${host[$1]}" --key-file key
	runs "$1" "$2"
	holds_record "$1"
	let_clients_work
}

# roll PROTOCOL
roll()
{
	local build name

	with old launch_three --key-file key --protocol "$1"
	runs a old
	start_clients
	let_clients_work
	for build in new old; do
		for name in a b c; do
			replace "$name" "$build"
		done
	done
	check_clients a b c
}

@test "upgrade: a Raft cluster rolls to the current build and back under load" {
	roll raft
}

@test "upgrade: a Paxos cluster rolls to the current build and back under load" {
	roll paxos
}

@test "upgrade: a Zab cluster rolls to the current build and back under load" {
	roll zab
}

# joins BUILD_OF_CLUSTER BUILD_OF_MEMBER
joins()
{
	with "$1" launch_three --key-file key
	start_clients
	let_clients_work
	paxosctl member add --store-timeout 2m d "http://$net.4:2380"
	with "$2" launch_joining d 4 --key-file key
	runs d "$2"
	paxosctl member promote --store-timeout 2m d
	let_clients_work
	check_clients d
}

@test "upgrade: a new member joins an old cluster" {
	joins old new
}

@test "upgrade: an old member joins a new cluster" {
	joins new old
}

# state_hash NAME: print the revision of a member's store, and the hash of its keys and leases.
state_hash()
{
	curl -sf -d '{}' "http://$net.${host[$1]}:2379/v3/maintenance/hash" |
		jq -er '[.header.revision, .hash] | join(" ")'
}

have_same_state()
{
	local first

	first=$(state_hash a) && [[ $first == [0-9]*' '[0-9]* ]] || return 1
	[ "$(state_hash b)" = "$first" ] && [ "$(state_hash c)" = "$first" ]
}

@test "upgrade: members of both builds agree while the leases run out" {
	with old launch_three --key-file key
	end_member a
	with new launch a 1 --key-file key
	wait_until 120 paxosctl put --store-timeout 5s ready yes
	HOLDFAST_STORE=http://$net.1:2379 with new \
		/usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/lease_model.py" 1 3>&- 4>&-
	with new dlock -s "http://$net.2:2379" -w 1m --ttl 2h lock -- true
	wait_until 120 have_same_state
}

# --- hbmon

# lists BUILD MONITOR PATTERN: succeed if that build's hbmon status prints a matching line.
lists()
{
	with "$1" hbmon status --control "$PWD/$2.socket" | grep -q "$3"
}

has_both_monitors()
{
	curl -s "http://$1/metrics" | grep -qx 'hbmon_monitors_live 2'
}

@test "upgrade: monitors, senders and hbmon status of both builds work together" {
	local monitors=$net.1:7788,$net.2:7788 build n=0

	for build in old new; do
		mkdir -m 700 "$build.state"
		spawn "$build" "$build.log" hbmon watch -n "monitor-$build" -k key --detect 1m \
			-l "$net.$((++n)):7788" --observers "$monitors" --state "$build.state" \
			--control "$PWD/$build.socket" --metrics "$net.$n:7789"
		with "$build" hbmon key -k key "sender-$build" >"$build.key"
		chmod 600 "$build.key"
		spawn "$build" "$build-sender.log" hbmon send -k "$build.key" "$monitors"
	done
	wait_until 60 has_both_monitors "$net.1:7789"
	wait_until 60 has_both_monitors "$net.2:7789"
	wait_until 60 lists old new $'sender-old\tup'
	wait_until 60 lists new old $'sender-new\tup'
}

# start_monitor I BUILD NAME: start the monitor on host I with that build, and set ${monitor[I]}.
start_monitor()
{
	mkdir -p "$1.state"
	chmod 700 "$1.state"
	spawn "$2" "$1.log" hbmon watch --config hbmon.conf -n "$3" -l "$net.$1:7788" \
		--state "$1.state" --control "$PWD/$1.socket" --metrics "$net.$1:7789"
	monitor[$1]=$!
}

# replace_monitor I BUILD NAME: restart a monitor, and wait until all have the original verdicts.
replace_monitor()
{
	kill "${monitor[$1]}"
	wait "${monitor[$1]}"
	[ "$3" = "m$1" ] || rm -r "$1.state"
	start_monitor "$@"
	wait_until 60 have_verdicts "$verdicts"
}

# verdicts_of I: print a monitor's verdicts on the jobs, and the times at which the jobs are due.
verdicts_of()
{
	hbmon status --control "$PWD/$1.socket" | grep -E '^(failed|passed|idle)\b' |
		cut -f 1,2 | sort
	curl -sf "http://$net.$1:7789/metrics" | grep '^hbmon_job_next_due_timestamp' | sort
}

have_verdicts()
{
	local i

	for i in 1 2 3; do
		[ "$(verdicts_of "$i")" = "$1" ] || return 1
	done
}

# Store the first monitor's verdicts in $verdicts, and succeed if all monitors have them.
monitors_agree()
{
	verdicts=$(verdicts_of 1)
	have_verdicts "$verdicts"
}

# report JOB COMMAND: run a job, and report it to the monitors.
report()
{
	hbmon run -n "$1" --to "$observers" --spool . -- "$2" || [ "$2" = false ]
}

# Succeed if each incident that has been announced has also been resolved.
are_resolved()
{
	diff <(sed -n 's/^firing //p' alerts | sort -u) <(sed -n 's/^resolved //p' alerts | sort -u)
}

@test "upgrade: monitors roll to the current build and back, and keep verdicts and incidents" {
	local observers=$net.1:7788,$net.2:7788,$net.3:7788 monitor=() verdicts first i

	printf '%s\n' "observers = $observers" 'detect = 2s' 'flap-half-life = 0s' \
		'[receiver ops]' 'type = command' 'group-wait = 0' \
		"command = echo \"\$HBMON_STATUS \$HBMON_NAME \$HBMON_ID\" >>alerts" >hbmon.conf
	printf '[job %s]\nevery = 7d\n' failed passed idle >>hbmon.conf
	for i in 1 2 3; do
		start_monitor "$i" old "m$i"
	done
	wait_until 60 lists old 3 $'^idle\tup'
	report passed true
	report failed false
	wait_until 60 grep '^firing failed ' alerts
	first=$(sed -n 's/^firing failed //p' alerts | sort -u)
	wait_until 60 monitors_agree
	[[ $verdicts == *$'failed\tdown'*hbmon_job_next_due_timestamp* ]]

	replace_monitor 1 new m1
	replace_monitor 2 new renamed # which starts with an empty state directory
	assert_equal "$(grep -wE 'failed|passed|idle' alerts | sort -u)" "firing failed $first"
	report failed true
	wait_until 60 grep -x "resolved failed $first" alerts

	# The builds derive the ID of a new incident differently, so it may be announced twice.
	: >alerts
	report failed false
	wait_until 60 grep '^firing failed ' alerts
	wait_until 60 monitors_agree
	replace_monitor 3 new m3
	for i in 1 2 3; do
		replace_monitor "$i" old "m$i"
	done
	run ! grep -E "^resolved failed|^firing (failed $first|passed|idle)" alerts
	report failed true
	wait_until 60 are_resolved
}

# --- The other tools

@test "upgrade: an rpc client calls a server of the other build" {
	local -A other=([old]=new [new]=old)
	local build n=0

	printf '%s\n' '[method copy]' 'command = cat' 'allow = any' >rpc.conf
	for build in old new; do
		HOLDFAST_STORE=local:$PWD/$build.store STATE_DIRECTORY=$PWD/$build.state \
			spawn "$build" "$build.log" rpc serve --config rpc.conf -k key \
			--listen "$net.$((++n)):7000"
		wait_until 60 with "$build" rpc call --no-input -k key "$net.$n:7000" copy
		run_tool with "${other[$build]}" rpc call -k key "$net.$n:7000" copy <<<hello
		assert_status 0
		assert_output_is hello
	done
}

@test "upgrade: tpc-coord serve accepts a client of the other build" {
	local -A other=([old]=new [new]=old)
	local build id

	printf '%s\n' 'lite sqlite:lite.db' >plan
	: >lite.db
	for build in old new; do
		with "$build" start_serve --log "$PWD/decisions" 2>"$build.log"
		id=$(with "${other[$build]}" tpc-coord begin --log decisions plan)
		with "${other[$build]}" tpc-coord commit --log decisions "$id"
		stop_serve
	done
}

# --- once

# Name a store, and write ./act, which records its item. Item 3 fails until the file `fixed` exists.
prepare_batch()
{
	export HOLDFAST_STORE=local:$PWD/store.db
	install /dev/stdin act <<-'END'
		#!/bin/sh
		case $1 in *3*) test -e fixed || exit ;; esac
		echo "$1" | tee -a effects
	END
}

@test "upgrade: a batch that appends to a file gets each output once" {
	prepare_batch
	seq 5 >list
	with old once each batch -- ./act <list >>results || assert_equal $? 1
	assert_equal "$(xargs <results)" '1 2 4 5'
	touch fixed
	with new once each batch -- ./act <list >>results
	with old once each batch -- ./act <list >>results
	assert_equal "$(xargs <results)" '1 2 4 5 3'
	cmp results effects
}

@test "upgrade: the hinted filter resumes a batch of padded lines, and repeats no item" {
	local build filter

	prepare_batch
	printf '\xef\xbb\xbf 1\r\n2 \r\n\t3\r\n\r\n#4\r\n5' >list
	for build in old new; do
		run -65 with "$build" once each batch -- ./act <list
		filter=${output#*pass the list through }
		eval "${filter%, and add -0} <list" >"$build.items"
	done
	run -1 with old once each -0 batch -- ./act <old.items
	touch fixed
	with new once each -0 batch -- ./act <new.items
	assert_file_is effects $' 1\n2 \n#4\n5\n\t3'
}

@test "upgrade: each build replays a key that the other has run with piped input" {
	local -A other=([old]=new [new]=old)
	local build

	prepare_batch
	for build in old new; do
		echo "$build" | with "$build" once "$build" -- xargs ./act
		echo "$build" | with "${other[$build]}" once "$build" -- xargs ./act
	done
	assert_file_is effects $'old\nnew'
}

@test "upgrade: both builds share a batch, and each prints all its output" {
	local build calls=() file pid

	prepare_batch
	touch fixed file-{1..20}
	printf '%s\n' file-* | sort >list
	# No item goes on before each build has started one.
	cat >meet <<-'END'
		touch "$BUILD.started"
		hbmon until --wait 5m -- test -e old.started -a -e new.started
		./act "$1"
	END
	for build in old new; do
		BUILD=$build with "$build" once each -j 2 batch -- sh -e meet <list \
			>"$build.results" 2>"$build.log" 3>&- 4>&- &
		calls+=("$!")
	done
	for pid in "${calls[@]}"; do
		wait "$pid"
	done
	for file in effects {old,new}.results; do
		sort "$file" | cmp - list
	done
}

@test "upgrade: each build resumes a runbook of the other" {
	local -A other=([old]=new [new]=old)
	local build

	prepare_batch
	printf 'once step %s -- ./act %s\n' first 1 second 3 >runbook
	for build in old new; do
		rm -f fixed effects
		run -1 with "$build" once "$build" -- sh -e runbook
		touch fixed
		with "${other[$build]}" once "$build" -- sh -e runbook
		assert_file_is effects $'1\n3'
	done
}

# --- ckcheck

@test "upgrade: ckcheck remembers an update that the old build stopped" {
	mkdir files
	seq 20 | split -l 1 -d - files/
	with old ckcheck update SUMS files
	mv files/0[1-3] .
	run -77 with old ckcheck update --delete --max-changes 2 SUMS files
	mv 01 02 files
	run -77 with new ckcheck update --delete --max-changes 2 SUMS files
	grep files/03 SUMS
	mv 03 files
	with new ckcheck update --delete --max-changes 2 SUMS files
	rm files/04
	with new ckcheck update --delete --max-changes 2 SUMS files
}
