#!/usr/bin/env bats
# Running commands under dlock, on a local store and, if one is available, on an API server. The
# first tests cover common complaints about similar tools.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/both_stores
load ../../lib/lock
load ../../lib/faults

statuses()
{
	local code

	for code in 0 1 2 64 75 121 126 128 143 255; do
		run "-$code" dlock "$k" -- sh -c "exit $code"
	done
	run -137 dlock "$k" -- sh -c 'kill -KILL $$'
	run -143 dlock "$k" -- sh -c 'kill -TERM $$'
	run -127 --separate-stderr dlock "$k" -- no-such-command
	assert_stderr_is "dlock: $k: cannot run no-such-command: no such file or directory"
	run -126 dlock "$k" -- /
	places_are 0
}

# bats test_tags=slow,ci
@test "dlock: exits with the command's status, or 128 plus its signal" {
	on_each_store statuses
}

# Some services ignore SIGCHLD, and their children inherit that.
@test "dlock, once: the exit status is correct even if the caller ignores SIGCHLD" {
	export HOLDFAST_STORE=local:$PWD/store.db
	for tool in dlock once; do
		run -7 timeout -s KILL 60 env --ignore-signal=CHLD "$tool" a -- sh -c 'exit 7'
	done
}

# Set STEP=1 to test all 256 statuses.
@test "dlock: any exit status passes through, including the ones that dlock itself uses" {
	export HOLDFAST_STORE=local:$PWD/store.db
	for code in $(seq 0 "${STEP:-17}" 255) 65 66 69 70 74 77 120 122 124 127; do
		got=0
		dlock "$k" -- sh -c "exit $code" 2>/dev/null || got=$?
		[ "$got" = "$code" ] || fail "$got instead of $code" || return 1
	done
}

@test "dlock: the command gets stdin, stdout, stderr and its own options" {
	use_one_store
	run -0 --separate-stderr dlock "$k" -- sh -c 'cat; echo err >&2' < <(printf 'a\nb')
	assert_output_is $'a\nb'
	assert_stderr_is err
	run -0 dlock "$k" -- printf '%s|' 'two words' '$HOME' -n --help --version -- x
	assert_output_is 'two words|$HOME|-n|--help|--version|--|x|'
	echo text | dlock "$k" -- sh -c 'exec >&-; read -r x; cat >&2' 2>seen | cat >out
	assert_equal "$(wc -c <out)$(wc -c <seen)" 00
}

@test "dlock: a reader sees end of file as soon as the command closes its output" {
	use_one_store
	mkfifo go
	dlock "$k" -- sh -c 'echo out; exec >&-; read -r x <go; echo >ended' |
		{ cat >out && echo >closed; } &
	wait_until 60 test -e closed
	[ ! -e ended ]
	echo >go
	wait_until 60 test -e ended
	assert_file_is out out
}

nested()
{
	dlock "$k" -- sh -c 'echo "$DLOCK_NAME $DLOCK_TOKEN"
		dlock "$DLOCK_NAME-inner" -- sh -c "echo \"\$DLOCK_NAME \$DLOCK_TOKEN\""
		echo "$DLOCK_NAME $DLOCK_TOKEN"' >out
	sed -n 1p out >first
	sed -n 3p out | cmp - first
	read -r name token <first
	read -r inner inner_token < <(sed -n 2p out)
	[ "$name $inner" = "$k $k-inner" ]
	[ "$inner_token" -gt "$token" ]
}

# The guard processes close inherited descriptors. They must not keep the pipe that signals the
# command's exit.
@test "dlock: the command's exit is detected on a kernel without close_range" {
	local without='inject=close_range:error=ENOSYS'

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	strace -o trace -e "$without" true 2>/dev/null || skip 'needs ptrace'
	export HOLDFAST_STORE=local:$PWD/store.db
	strace -D -f -o trace -e "$without" dlock "$k" -- true 3>&- 4>&- &
	wait_until 60 eval "! kill -0 $! 2>/dev/null"
	wait "$!"
	grep -q INJECTED trace
}

@test "dlock: with nested locks, the command sees the name and token of the innermost" {
	on_each_store nested
}

signals()
{
	local number pid

	for number in TERM INT HUP USR1; do
		rm -f ready
		env --default-signal=INT dlock "$k" -- sh -c "
			trap 'echo $number; kill -KILL \$!; exit 9' $number
			tail -f /dev/null & echo >ready; wait" >out 2>/dev/null &
		pid=$!
		wait_until 60 test -s ready
		kill "-$number" "$pid"
		status=0
		wait "$pid" || status=$?
		assert_status 9
		assert_file_is out "$number"
	done
	places_are 0
}

# bats test_tags=slow,ci
@test "dlock: signals are forwarded to the command" {
	on_each_store signals
}

stopped_before()
{
	local number pid

	hold
	for number in TERM INT HUP; do
		env --default-signal=INT dlock "$k" -- touch ran 2>/dev/null &
		pid=$!
		wait_until 60 places_are 2
		kill "-$number" "$pid"
		status=0
		wait "$pid" || status=$?
		assert_status $((128 + $(kill -l "$number")))
		places_are 1
	done
	let_go
	[ ! -e ran ]
}

@test "dlock: a signal cancels the wait and removes the queue entry" {
	on_each_store stopped_before
}

killed_before()
{
	local pid

	hold
	dlock -q "$k" -- touch ran 2>printed &
	pid=$!
	wait_until 60 places_are 2
	wait_until 60 pgrep -P "$(pgrep -P "$pid")"
	kill -KILL "$(pgrep -P "$(pgrep -P "$pid")")"
	status=0
	wait "$pid" || status=$?
	assert_status 137
	let_go
	[ ! -s printed ]
	[ ! -e ran ]
}

@test "dlock: if a helper process is killed during the wait, nothing runs or is reported" {
	on_each_store killed_before
}

busy()
{
	hold
	run -75 --separate-stderr dlock -n "$k" -- touch ran
	run -75 dlock -w 0.1 "$k" -- touch ran # as in flock(1)
	run -9 dlock -E 9 -n "$k" -- touch ran
	run -75 --separate-stderr dlock -w 0 --status-fd 3 "$k" -- touch ran 3>status
	assert_equal "$(jq -r '.result, .token' status | paste -s -d ' ')" 'busy null'
	places_are 1
	[ ! -e ran ]
	dlock -w 60s "$k" -- cp held before &
	wait_until 60 places_are 2
	let_go
	wait "$!"
	[ -s before ]
	run -0 dlock -n "$k" -- true
}

@test "dlock: a busy lock with -n or an expired -w exits 75 and runs nothing" {
	on_each_store busy
}

@test "dlock: -c runs a shell command, and a lock without a command is refused" {
	export HOLDFAST_STORE=local:$PWD/store.db
	assert_equal "$(dlock "$k" -n -c 'echo a; echo b')" $'a\nb'
	run -64 dlock -c 'touch ran' "$k" touch ran
	run -64 dlock run "$k"
	[[ $output == *"dlock acquire"* ]]
	run -64 dlock lst
	[[ $output == *"did you mean list"* ]]
	[ ! -e ran ]
}

@test "dlock: a descriptor, as in flock -n 9, gets a hint that locks the script" {
	run -64 dlock 9 true
	run -64 dlock -w 5 200
	[[ $output == *'keep your options'*'#! line'* ]]
	run -64 dlock -n 9
	printf '%s\n' '#!/bin/sh -u' "${output##*with: }" 'echo "$1"; dlock -n job -- true' >script
	chmod +x script
	HOLDFAST_STORE="local:$PWD/store.db" run -75 sh script 'a  b'
	[ "${lines[0]}" = 'a  b' ]
	dlock -s "local:$PWD/store.db" -n 9 -- true # a number is still a valid name
}

@test "dlock: a script with that line does not rely on a lock that another process took" {
	use_one_store
	run -64 dlock -n 9
	printf '%s\n' '#!/bin/sh -u' "${output##*with: }" '"$@"' >script
	chmod +x script
	run -75 dlock --shared job -- ./script touch ran
	run -75 ./script ./script touch ran
	[ ! -e ran ]
	./script touch ran
	[ -e ran ]
}

@test "dlock: a script with that line keeps the name by which it was called" {
	export HOLDFAST_STORE=local:$PWD/store.db
	run -64 dlock -n 9
	printf '%s\n' '#!/bin/sh -u' "${output##*with: }" 'echo "$0"' >backup
	chmod +x backup
	ln -s backup restore
	assert_equal "$(./restore)" ./restore
	assert_equal "$(PATH=$PWD:$PATH restore)" "$PWD/restore"
}

@test "dlock: -s selects the store, unlike in flock" {
	run -64 dlock -s job -- touch ran
	[[ $output == *--store*local:PATH* ]]
	[ ! -e ran ]
	dlock -s "local:$PWD/store.db" --store-timeout 5s -T 5 job -- touch ran
	[ -e ran ]
	[ -e store.db ]
}

@test "dlock, once: --status-fd may be stdout, and the command does not inherit it otherwise" {
	export HOLDFAST_STORE=local:$PWD/store.db
	for tool in dlock once; do
		$tool --status-fd 1 "$k-1" -- echo ours >out
		assert_equal "$(head -n 1 out)" ours
		assert_equal "$(tail -n 1 out | jq -r .result)" ran
		$tool --status-fd 5 "$k-2" -- sh -c '! { true >&5; } 2>/dev/null' 5>status
		assert_equal "$(jq -r .result status)" ran
		run -64 $tool --status-fd 5 "$k-3" -- touch ran 5>&-
		[[ $output == *"--status-fd 5: not an open file descriptor"* ]]
	done
	[ ! -e ran ]
}

queue()
{
	local i pids=

	hold
	for i in 1 2 3 4 5; do
		dlock "$k" -- sh -c "echo $i \$DLOCK_TOKEN >>order" &
		pids="$pids $!"
		wait_until 60 places_are $((i + 1))
	done
	let_go
	for i in $pids; do
		wait "$i"
	done
	assert_equal "$(cut -d ' ' -f 1 order | paste -s -d '')" 12345
	cut -d ' ' -f 2 order | cat held - | sort -n -c -u
}

@test "dlock: waiters are served in FIFO order, with increasing tokens" {
	on_each_store queue
}

# Revoke the lease of the newest queue entry.
revoke_last()
{
	if is_kubernetes; then
		kubernetes_revoke "$(apiserver_leases "$kubernetes_store" | grep -vx "${older:-}")"
		return
	fi
	paxosctl lease revoke "$(paxosctl get --prefix "holdfast/lock/$k"$'\t' --long |
		sort -t $'\t' -n -k 4 | tail -n 1 | cut -f 6)"
}

dead_waiter()
{
	local waiter older

	hold
	! is_kubernetes || older=$(apiserver_leases "$kubernetes_store")
	dlock -T 1s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >ran' &
	waiter=$!
	wait_until 60 places_are 2
	kill -STOP "$waiter"
	wait_until 60 places_are 1
	kill -CONT "$waiter"
	wait_until 60 places_are 2
	revoke_last
	wait_until 60 places_are 2
	[ ! -e ran ]
	let_go
	wait "$waiter"
	assert_compare "$(cat ran)" -gt "$(cat held)"
}

# bats test_tags=slow,ci
@test "dlock: a waiter whose lease has expired does not get the lock, but queues again" {
	on_each_store dead_waiter
}

uptime_ms()
{
	echo $(($(cut -d ' ' -f 1 /proc/uptime | tr -d .) * 10))
}

uptime_exceeds()
{
	(($(uptime_ms) > $1))
}

late_waiter()
{
	local waiter stopped_ms

	hold
	dlock -q -T 6s "$k" -- sh -c 'echo "$DLOCK_DEADLINE" >deadline' &
	waiter=$!
	wait_until 60 places_are 2
	kill -STOP "$waiter"
	stopped_ms=$(uptime_ms)
	let_go
	wait_until 60 uptime_exceeds $((stopped_ms + 2100)) # its renewal is due
	kill -CONT "$waiter"
	wait "$waiter"
	# The deadline is a fifth of the TTL before the end of the lease.
	assert_compare "$(cat deadline)" -ge $((stopped_ms + 4800))
}

# bats test_tags=slow,ci
@test "dlock: a waiter whose renewal is overdue renews before it starts the command" {
	on_each_store late_waiter
}

# bats test_tags=slow,ci
@test "dlock: a lease that a slow store has granted is renewed before the command starts" {
	local started_ms

	needs_strace
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock "$k" -- true
	started_ms=$(uptime_ms)
	strace -o trace -P "$PWD/store.db-wal" -e inject=pwrite64:delay_enter=3100000:when=1 \
		dlock -n -T 9s "$k" -- sh -c 'echo "$DLOCK_DEADLINE" >deadline'
	grep -q DELAYED trace
	# The deadline is a fifth of the TTL before the end of the lease.
	assert_compare "$(cat deadline)" -ge $((started_ms + 3000 + 7200))
}

lease_fd()
{
	local holder status=0

	rm -f deadlines ended
	dlock --grace 20s -T 60s "$k" -- sh -c 'trap "" TERM
		cat <&"$DLOCK_LEASE_FD" >deadlines && touch ended' &
	holder=$!
	wait_until 60 test -s deadlines
	[ ! -e ended ]
	dlock break --store-timeout 2m "$k"
	wait "$holder" || status=$?
	assert_status 121
	[ -e ended ]
}

@test "dlock: DLOCK_LEASE_FD gives the deadline, and reaches end-of-file when the lock is broken" {
	on_each_store lease_fd
}

revoked()
{
	status=0
	dlock "$k" -- stubborn "$PWD/log" 60000 2>printed &
	wait_until 60 test -s log
	revoke_last
	wait "$!" || status=$?
	assert_status 121
	grep "^dlock: $k: the lock was lost, .* terminated: its lease was revoked" printed
	! pgrep -f "stubborn $PWD/log" # other tests run stubborn concurrently
}

@test "dlock: losing the lease kills the command and all its descendants" {
	on_each_store revoked
}

@test "dlock: without a reachable store, it fails promptly and runs nothing" {
	run -69 --separate-stderr timeout 30 dlock --store http://127.0.0.1:1 "$k" -- touch ran
	assert_stderr_has 'the command was not run'
	run -69 timeout 30 dlock --store http://127.0.0.1:1 "$k" -- touch ran
	run -64 dlock --store nowhere "$k" -- touch ran
	[ ! -e ran ]
}

# bats test_tags=slow,ci
@test "dlock: a lock stays exclusive whichever holder process is killed or stopped" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	use_one_store
	some_faults 12
}

left_behind()
{
	status=0
	dlock --leftovers kill --grace 100ms "$k" -- sh -c 'stubborn log 60000 & wait_for=log
		until [ -s log ]; do :; done; exit 3' 2>printed || status=$?
	assert_status 3
	grep -q 'killed 3 processes' printed
	places_are 0
}

@test "dlock: with --leftovers kill, no descendant of the command outlives the lock" {
	on_each_store left_behind
}

@test "dlock: a daemon is left running, but a process in the same session keeps the lock" {
	use_one_store
	mkfifo go
	dlock "$k" -- sh -c 'setsid tail -f /dev/null & cat go & exit 3' 2>printed &
	wait_until 60 grep -q 'waiting for processes that the command left running: cat' printed
	run -75 dlock -n "$k" -- true
	echo >go
	wait "$!" || [ $? = 3 ]
	daemon=$(sed -n 's/.* left running: tail (\([0-9]*\))$/\1/p' printed)
	dlock -n "$k" -- true
	kill "$daemon"
}

@test "dlock: a verb after options is refused instead of being used as a lock name" {
	run -64 --separate-stderr dlock --store "local:$PWD/store.db" who touch ran
	assert_stderr_is 'dlock: who: the verb must precede all options (see dlock --help)'
	run -0 dlock run --store "local:$PWD/store.db" who -- touch ran
	[ -e ran ]
}

# bats test_tags=slow
@test "dlock: every option of the table is accepted" {
	export HOLDFAST_STORE=local:$PWD/none/store.db # fails immediately
	every_option_works dlock run "$k"
	every_option_works dlock who "$k"
	every_option_works dlock list
	every_option_works dlock check "$k" 1
	every_option_works dlock break "$k"
	every_option_works dlock acquire "$k"
	every_option_works dlock renew "$k" 1
	every_option_works dlock release "$k" 1
}

@test "dlock: an empty --command is refused" {
	export HOLDFAST_STORE=local:$PWD/store.db
	run -64 dlock a -c ''
	run -64 dlock -c ' ' a
	dlock a -c 'false; echo $unset_variable'
}
