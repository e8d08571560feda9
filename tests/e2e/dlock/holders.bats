#!/usr/bin/env bats
# dlock: inspecting and breaking locks, fencing with guard, and locks with several holders.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/both_stores
load ../../lib/lock
load ../../lib/frozen

teardown()
{
	freezer_close
}

looks()
{
	hold
	dlock "$k" -- true &
	wait_until 60 places_are 2
	read -r token <held
	assert_equal "$(dlock who "$k" | cut -f 1-5 | tr '\t' ' ')" \
		"$k holds $token $(uname -n) $holder"
	assert_equal "$(dlock list "$k" | cut -f 2 | paste -s -d ' ')" 'holds waits'
	assert_equal "$(dlock list -j "$k" | jq -r 'select(.state == "waits").command')" true
	dlock check "$k" "$token"
	run -1 dlock check "$k" $((token + 1))
	let_go
	wait "$!"
	run -1 dlock check "$k" "$token"
	run -1 dlock who "$k"
	run -0 dlock list "$k"
	assert_output_is ''
}

@test "dlock: who, list and check report the holder and the waiters" {
	on_each_store looks
}

broken()
{
	local waiter holder

	run -1 dlock break "$k"
	dlock "$k" -- stubborn log 60000 2>printed &
	holder=$!
	wait_until 60 test -s log
	dlock --leftovers wait "$k" -- stubborn log 100 &
	waiter=$!
	wait_until 60 places_are 2
	run -1 dlock break --if-token 1 "$k"
	is_kubernetes || paxosctl compact "$(paxosctl put other 1)" # later than the holder's key
	dlock break --if-token "$(head -n 1 log)" "$k"
	status=0
	wait "$holder" || status=$?
	assert_status 121
	wait "$waiter" # break does not affect the next holder
	sort -n -c log
	assert_equal "$(sort -u log | wc -l)" 2
}

# bats test_tags=slow,ci
@test "dlock: break terminates the holder before the next one gets the lock" {
	on_each_store broken
}

# begin_cleanup OPTION...: break a holder whose command then cleans up until it can read `wake`.
begin_cleanup()
{
	rm -f wake held cleaning
	mkfifo wake
	dlock --grace 1h "$@" "$k" -- sh -c '
		trap ": >cleaning; read -r x <wake; : >clean; exit" TERM
		{ : >held; exec tail -f /dev/null; } & wait' 2>printed 3>&- &
	holder=$!
	wait_until 60 test -e held
	dlock break "$k" 3>&- &
	breaker=$!
	wait_until 60 test -e cleaning
}

# bats test_tags=slow
@test "dlock: after a break, the grace period can be longer than the TTL" {
	use_one_store
	for option in --exclusive --keep-running; do
		begin_cleanup -T 15s $option
		run -75 dlock -w 16s "$k" -- true
		echo >wake
		assert_job_status "$holder" 121
		wait "$breaker"
		rm clean
	done
}

lost_in_cleanup()
{
	if is_kubernetes; then
		begin_cleanup -T 60s
		kubernetes_revoke "$(apiserver_leases "$kubernetes_store")"
	else
		begin_cleanup -T 1h
		paxosctl del --prefix "holdfast/lock/$k"
	fi
	wait_until 60 eval "! kill -0 $holder 2>/dev/null"
	assert_job_status "$holder" 121
	wait "$breaker"
}

@test "dlock: the grace period of a break ends if the lock is lost" {
	on_each_store lost_in_cleanup
}

broken_by_token()
{
	local name holders=()

	for name in first second third; do
		dlock --slots 3 "$k" -- sh -c "echo \$DLOCK_TOKEN >$name; exec tail -f /dev/null" \
			2>>printed &
		holders+=("$!")
		wait_until 60 test -s "$name"
	done
	dlock break --if-token "$(cat second)" "$k"
	run -1 dlock break --if-token "$(cat second)" "$k"
	assert_equal "$(dlock who "$k" | cut -f 3)" "$(cat first third)"
	dlock break --if-token "$(cat first)" "$k"
	assert_equal "$(dlock who "$k" | cut -f 3)" "$(cat third)"
	dlock break "$k"
	wait "${holders[@]}" || :
	rm first second third
}

# bats test_tags=slow,ci
@test "dlock: break --if-token terminates one of several holders and spares the others" {
	on_each_store broken_by_token
}

# Print the version of the holder's key, which break increments.
version()
{
	paxosctl get --long --prefix "holdfast/lock/$k"$'\t' | cut -f 5
}

# Succeed if a break has written its request.
is_told()
{
	assert_compare "$(version)" -gt 1
}

# bats test_tags=slow,ci
@test "dlock: break reports an unknown outcome if the store stalls at any point" {
	compile_preload bad_disk
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/bad start_store paxosd
	export HOLDFAST_STORE=$store_url
	hold
	kill -STOP "$holder"
	mkfifo bad # the store can serve reads, but not writes
	hold_clock_until stalled timeout 60 dlock break --store-timeout 1s "$k" 2>printed &
	exec 5>bad # blocks until the store syncs
	touch stalled
	assert_job_status "$!" 120
	grep -q "cannot confirm that the holder of $k has terminated" printed
	rm bad
	echo 'all goes on' >&5
	exec 5>&-
	paxosctl put behind 'what was sent before'
	kill -KILL "$holder"
	rm wake held
	k=$k-next
	hold
	kill -STOP "$holder"
	hold_clock_until stopped timeout 60 dlock break --store-timeout 1s "$k" 2>printed &
	wait_until 60 is_told
	kill -STOP "$store_pid"
	touch stopped
	status=0
	wait "$!" || status=$?
	stop_store "$store_pid"
	kill -KILL "$holder"
	assert_status 120
	grep -q "cannot confirm that the holder of $k has terminated" printed
}

@test "dlock: a failed release reports the lock, the reason and the expiry time" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	hold_clock_until stopped run -0 --separate-stderr \
		dlock --store-timeout 500ms -T 20s "$k" -- \
		sh -c "kill -STOP $store_pid; touch stopped"
	stop_store "$store_pid"
	assert_stderr_has "cannot release $k, which expires in "
	assert_stderr_has " s: $store_url: timed out waiting for a response"
}

broken_before()
{
	local waiter broken state

	hold
	dlock -q "$k" -- touch ran 2>printed &
	waiter=$!
	wait_until 60 places_are 2
	kill -STOP "$waiter"
	let_go
	! is_kubernetes || state=$(kubernetes_state)
	dlock break "$k" & # the stopped waiter now holds the lock without knowing it
	broken=$!
	if is_kubernetes; then
		wait_until 60 kubernetes_state_differs "$state"
	else
		wait_until 60 is_told
	fi
	kill -CONT "$waiter"
	status=0
	wait "$waiter" || status=$?
	assert_status 121
	wait "$broken"
	places_are 0
	[ ! -e ran ]
	assert_file_is printed "dlock: $k: the lock was lost, and the command was not run"
}

@test "dlock: a holder whose lock is broken before its command starts runs nothing" {
	on_each_store broken_before
}

@test "dlock: guard rejects a token that is lower than one it has seen" {
	dlock guard seen 5 -- sh -c 'exit 3' || [ $? = 3 ]
	dlock guard seen 5 -- true
	dlock guard seen 7 -- cat <<<text | grep -q text
	run -121 --separate-stderr dlock guard seen 5 -- touch ran
	assert_stderr_is 'dlock: seen: fencing token 5 is stale: token 7 has already been used'
	run -64 dlock guard seen x -- touch ran
	run -66 dlock guard none/seen 1 -- touch ran
	echo text >other
	run -65 dlock guard other 1 -- touch ran
	run -77 dlock guard /proc/sys/kernel/osrelease 1 -- touch ran
	run -127 dlock guard seen 8 -- no-such-command
	run -121 dlock guard seen 7 -- touch ran
	[ ! -e ran ]
}

@test "dlock: guard makes a newer token wait while a command with an older one runs" {
	mkfifo go
	dlock guard seen 5 -- sh -c 'echo >begun; read -r x <go; echo 5 >>log' &
	wait_until 60 test -e begun
	dlock guard seen 6 -- sh -c 'echo 6 >>log' &
	echo >go
	wait_for_jobs
	assert_file_is log $'5\n6'
}

# Neither has to wait for its lease to expire.
@test "dlock: a local store detects the death of a holder and of a waiter" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock -T 1h --grace 500ms "$k" -- stubborn log 60000 2>/dev/null &
	holder=$!
	wait_until 60 test -s log
	dlock -T 1h "$k" -- touch ran &
	waiter=$!
	wait_until 60 places_are 2
	kill -KILL "$waiter" "$holder"
	timeout 60 dlock --leftovers wait "$k" -- stubborn log 10
	sort -n -c log
	assert_equal "$(sort -u log | wc -l)" 2
	[ ! -e ran ]
}

# Each waiter is woken once, in order, and none fails because of the contention.
@test "dlock: 100 concurrent waiters get a local lock one after the other" {
	local pids=()

	export HOLDFAST_STORE=local:$PWD/store.db
	for _ in $(seq 100); do
		dlock "$k" -- sh -c 'echo "$DLOCK_TOKEN" >>log; echo "$DLOCK_TOKEN" >>log' &
		pids+=("$!")
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	sort -n -c log
	assert_equal "$(uniq -c log | awk '$1 == 2' | wc -l)" 100
}

# here NAME: print the processes with this name that run in the current directory.
here()
{
	local pid

	for pid in $(pgrep -x "$1"); do
		[ "$(readlink "/proc/$pid/cwd")" != "$PWD" ] || echo "$pid"
	done
}

# Without that file, the guard processes cannot show that they are alive. The death of the owner
# must not be mistaken for theirs.
@test "dlock: a killed holder keeps the lock until its command exits, even without the -made file" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock "$k" -- true
	rm store.db-made
	dlock -T 3s --grace 600ms "$k" -- stubborn log 60000 2>/dev/null &
	holder=$!
	wait_until 60 test -s log
	kill -KILL "$holder"
	dlock --leftovers wait "$k" -- stubborn log 1000
	sort -n -c log
}

# The owner is killed at its Nth signal. It signals the guard at startup, and then the remaining
# processes.
@test "dlock: no process of a command survives if its parent and then the owner are killed" {
	local count guard

	needs_strace
	export HOLDFAST_STORE=local:$PWD/store.db
	mkfifo wake # never written, so its readers block
	for count in 2 3 4; do
		strace -D -o trace -e inject=kill:signal=KILL:when=$count dlock "$k" -- \
			sh -c 'setsid cat wake & setsid cat wake & touch ready; wait' 2>printed &
		holder=$!
		wait_until 60 test -e ready
		guard=$(pgrep -P "$holder")
		kill -KILL "$(pgrep -P "$guard")"
		wait "$holder" || true
		dlock "$k" -- rm ready
		[ -z "$(here cat)" ] || fail "after $count signals: $(here cat)"
	done
}

@test "dlock: a store file that is bind-mounted without its directory is refused" {
	dlock --store local:store.db "$k" -- true
	touch alone.db
	unshare -m mount --bind store.db alone.db 2>/dev/null || skip_denied mounts
	run -69 unshare -m sh -c \
		'mount --bind store.db alone.db && dlock --store local:alone.db a -- true'
	assert_output_has 'mount the directory'
}

# with_boot_id FILE COMMAND...: run COMMAND with FILE as its boot ID, as in systemd-nspawn or LXC.
with_boot_id()
{
	unshare -m sh -c 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"' "$@"
}

@test "dlock: a container with its own boot ID shares the locks of a local store" {
	local options holder

	cp /proc/sys/kernel/random/uuid id
	with_boot_id id true 2>/dev/null || skip_denied mounts
	export HOLDFAST_STORE=local:$PWD/store.db
	mkfifo gate
	for options in --ttl=1h '--ttl=1h --delay=1s'; do
		# shellcheck disable=SC2086 # several words
		dlock $options "$k" -- sh -c ': >ready; read -r line <gate' 3>&- &
		holder=$!
		wait_until 60 rm ready
		run -75 with_boot_id id dlock -n "$k" -- true
		echo >gate
		wait "$holder"
	done
	with_boot_id id dlock acquire -T 1h "$k"
	run -75 dlock -n "$k" -- true
}

# Set the clock back while the lock is held. No other process may get the lock, and a waiter must
# not wait an extra hour for a dead holder.
clock_goes_back()
{
	dlock -T 4s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >held; exec stubborn log 60000' 2>/dev/null &
	wait_until 60 test -s log
	touch "$OLD_CLOCK"
	run -75 dlock -w 5s "$k" -- true
	kill -KILL "$!"
	timeout 60 dlock --leftovers wait "$k" -- stubborn log 10
	sort -n -c log
	assert_equal "$(sort -u log | wc -l)" 2
}

@test "dlock: setting the clock back neither releases a lock nor extends it" {
	compile_preload old_clock
	export LD_PRELOAD=$PWD/old_clock.so OLD_CLOCK=$PWD/http/back
	start_store paxosd
	for HOLDFAST_STORE in "$store_url" "local:$PWD/store.db"; do
		export HOLDFAST_STORE
		mkdir "${HOLDFAST_STORE%%:*}"
		(cd "${HOLDFAST_STORE%%:*}" && OLD_CLOCK=$PWD/back clock_goes_back) &
		sides="${sides:-} $!"
	done
	status=0
	for pid in $sides; do
		wait "$pid" || status=1
	done
	stop_store "$store_pid"
	assert_status 0
}

@test "dlock: the resource refuses a holder that was frozen past its lease" {
	use_one_store
	mkfifo go
	exec 5<>go
	freezer_open
	(
		freezer_enter
		exec dlock -T 2s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >begun; read -r x <go
			dlock guard seen "$DLOCK_TOKEN" -- touch late' 2>/dev/null 5>&-
	) &
	wait_until 60 test -s begun
	freeze "$!"
	echo >&5 # on thawing, the command continues before dlock can terminate it
	dlock "$k" -- sh -c 'dlock guard seen "$DLOCK_TOKEN" -- touch new'
	thaw
	wait "$!" || true
	[ -e new ]
	[ ! -e late ]
	run -121 dlock guard seen "$(cat begun)" -- touch late
}

# fleeing [COMMAND...]: test a command whose processes fork and exit rapidly, with dlock run through
# COMMAND. The time to kill them depends on the CPU load, so the test waits for it.
fleeing()
{
	rm -f log
	"$@" dlock -T 2s "$k" -- stubborn log 120000 20 2>/dev/null &
	owner=$!
	wait_until 60 test -s log
	kill -STOP "$owner"
	"$@" dlock "$k" -- true
	kill -CONT "$owner"
	wait "$owner" || true
	"$@" dlock --leftovers wait "$k" -- stubborn log 100
	sort -n -c log
	assert_equal "$(sort -u log | wc -l)" 2
}

# bats test_tags=slow,ci
@test "dlock: processes that fork and exit faster than they can be listed are killed too" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	export HOLDFAST_STORE=local:$PWD/store.db
	fleeing
	# Repeat without the privilege to run at a higher priority than the command.
	if [ "$(id -u)" = 0 ]; then
		chmod 711 "$BATS_RUN_TMPDIR"
		chmod 777 .
		HOLDFAST_STORE=local:$PWD/other.db
		others_can_run dlock || return 0
		fleeing setpriv --reuid=65534 --clear-groups
	fi
}

@test "dlock: killing all processes that match the command line leaves a guard to clean up" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock "$k" -- sh -c ": its words are $PWD
		tail -f /dev/null & echo \$! >child; wait" &
	owner=$!
	wait_until 60 test -s child
	pgrep -f "its words are $PWD" | xargs kill -KILL || true # some may have exited already
	wait "$owner" || true
	wait_until 60 eval '! kill -0 "$(cat child)"'
}

shared()
{
	local i

	mkfifo go1 go2
	for i in 1 2; do # both must hold the lock together, or the test times out
		dlock --shared "$k" -- sh -c "echo >in$i; read -r x <go$i" &
	done
	wait_until 60 test -e in1
	wait_until 60 test -e in2
	run -75 dlock -n -x "$k" -- touch ran
	run -75 dlock -n -N 5 "$k" -- touch ran
	dlock "$k" -- touch alone &
	wait_until 60 places_are 3
	run -75 dlock -n --shared "$k" -- touch ran # it would overtake the waiter
	echo >go1
	wait_until 60 places_are 2
	[ ! -e alone ]
	echo >go2
	wait_for_jobs
	[ -e alone ]
	[ ! -e ran ]
}

@test "dlock: shared holders run together, but cannot overtake an exclusive waiter" {
	on_each_store shared
}

slots()
{
	local i

	for i in 1 2 3 4 5; do
		mkfifo "go$i"
		dlock -N 2 "$k" -- sh -c "echo \$DLOCK_SLOT >in$i; read -r x <go$i" &
		wait_until 60 places_are "$i"
	done
	for i in 1 2 3 4 5; do
		wait_until 60 test -s "in$i"
		assert_compare "$(dlock who "$k" | wc -l)" -le 2
		echo >"go$i"
	done
	wait_for_jobs
	assert_equal "$(sort -u in? | paste -s -d '')" 01
}

@test "dlock: --slots admits that many holders, each with its own slot number" {
	on_each_store slots
}

holds_on()
{
	local delay=1h

	! is_kubernetes || delay=45s
	# --delay applies after a lost lock, but not after a normal exit.
	dlock --delay "$delay" "$k" -- true
	dlock -T 2s --delay "$delay" --on-lost 'echo "$DLOCK_TOKEN" >lost; exit 3' "$k" -- \
		stubborn log 60000 2>printed &
	wait_until 60 test -s log
	kill -STOP "$!"
	wait_until 60 eval '! pgrep -f "^stubborn log 60000"'
	kill -CONT "$!"
	status=0
	wait "$!" || status=$?
	assert_status 121
	assert_equal "$(cat lost)" "$(head -n 1 log)"
	grep -q -- '--on-lost: the command exited with status 3' printed
	run -75 dlock -w 1s "$k" -- touch ran
	[ ! -e ran ]
}

# bats test_tags=slow,ci
@test "dlock: --delay keeps a lost lock held after its command has ended" {
	on_each_store holds_on
}

@test "dlock: with --reentrant, a holder does not wait for its own lock" {
	use_one_store
	dlock "$k" -- sh -c 'dlock --reentrant "$DLOCK_NAME" -- sh -c "exit 5"' || [ $? = 5 ]
	run -75 dlock "$k" -- dlock -n "$k" -- true
	run -75 dlock "$k" -- dlock --reentrant -n "$k-other" -- dlock -n "$k" -- true
	dlock "$k" -- dlock --reentrant --status-fd 5 "$k" -- true 5>status
	assert_equal "$(jq -r .result status)" held
	# Refuse the variables of a former holder, and of a lock with the same name and token in
	# another store.
	dlock "$k" -- sh -c 'set | grep ^DLOCK_' >stale
	run -75 dlock "$k" -- sh -c '. ./stale; export DLOCK_TOKEN DLOCK_LEASE
		dlock --reentrant -n "$DLOCK_NAME" -- touch ran'
	run -75 dlock -s local:one.db "$k" -- dlock -s local:two.db "$k" -- \
		dlock --reentrant -n -s local:one.db "$k" -- touch ran
	[ ! -e ran ]
}

@test "dlock: --reentrant refuses a mode that the enclosing call does not guarantee" {
	use_one_store
	run -64 dlock --shared z -- dlock --reentrant z -- touch ran
	assert_output_has 'cannot re-enter z'
	run -64 dlock --slots 2 z -- dlock --reentrant z -- touch ran
	run -64 dlock --slots 2 z -- dlock --reentrant --slots 1 z -- touch ran
	run -64 dlock --shared z -- dlock --reentrant --slots 2 z -- touch ran
	[ ! -e ran ]
	dlock z -- dlock --reentrant --shared z -- true
	dlock --shared z -- dlock --reentrant --shared z -- true
	dlock --slots 2 z -- dlock --reentrant --slots 2 z -- true
}

by_hand()
{
	local token

	status=0
	dlock acquire "$k" >/dev/full || status=$?
	assert_status 74
	places_are 0 # released, because the token was not delivered
	token=$(dlock acquire "$k")
	dlock check "$k" "$token"
	run -75 dlock -n "$k" -- touch ran
	run -75 dlock acquire -w 100ms "$k"
	dlock renew "$k" "$token"
	dlock acquire -T 2s "$k" >next &
	wait_until 60 places_are 2
	dlock release "$k" "$token"
	wait "$!"
	run -1 dlock release "$k" "$token"
	run -1 dlock renew "$k" "$token"
	dlock "$k" -- sh -c 'echo "$DLOCK_TOKEN"' >last # waits for the second lease to expire
	echo "$token" | cat - next last | sort -n -c -u
	[ ! -e ran ]
}

# bats test_tags=slow
@test "dlock: a script acquires, renews and releases a lock by its token" {
	on_each_store by_hand
}

@test "dlock: release does not free the lock of a running command" {
	export HOLDFAST_STORE=local:$PWD/store.db
	# shellcheck disable=SC2016 # for the inner shell
	dlock -T 1h job -- sh -c 'dlock release job "$DLOCK_TOKEN"; echo "$?" >status
		dlock check job "$DLOCK_TOKEN"'
	assert_equal "$(<status)" 64
}

@test "dlock: acquire releases the lock if its token has no reader" {
	export HOLDFAST_STORE=local:$PWD/store.db
	python3 -c 'import os, subprocess
reader, writer = os.pipe()
os.close(reader)
assert subprocess.call(["dlock", "acquire", "-T", "1h", "job"], stdout=writer) != 0'
	run -1 dlock who job
}
