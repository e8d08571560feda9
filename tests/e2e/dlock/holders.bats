#!/usr/bin/env bats
# dlock: who has a lock, how it is taken away, what guards a resource, and locks that several hold.
# shellcheck disable=SC2154,SC2016,SC2030,SC2031 # set by run, in the shell that reads them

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
	[ "$(dlock who "$k" | cut -f 1-5 | tr '\t' ' ')" = "$k holds $token $(uname -n) $holder" ]
	[ "$(dlock list "$k" | cut -f 2 | paste -s -d ' ')" = 'holds waits' ]
	[ "$(dlock list -j "$k" | jq -r 'select(.state == "waits").command')" = true ]
	dlock check "$k" "$token"
	run -1 dlock check "$k" $((token + 1))
	let_go
	wait "$!"
	run -1 dlock check "$k" "$token"
	run -1 dlock who "$k"
	run -0 dlock list "$k"
	assert_output_is ''
}

@test "dlock: who, list and check tell who has the lock and who waits" {
	on_each_store looks
}

broken()
{
	local waiter holder

	run -1 dlock break "$k"
	dlock "$k" -- stubborn log 60000 2>said &
	holder=$!
	wait_until 60 test -s log
	dlock --leftovers wait "$k" -- stubborn log 100 &
	waiter=$!
	wait_until 60 places_are 2
	run -1 dlock break --if-token 1 "$k"
	paxosctl compact "$(paxosctl put other 1)" # the holder has been there for longer
	dlock break --if-token "$(head -n 1 log)" "$k"
	status=0
	wait "$holder" || status=$?
	assert_status 121
	wait "$waiter" # it came after those who were meant
	sort -n -c log
	[ "$(sort -u log | wc -l)" = 2 ]
}

@test "dlock: break ends the holder before the next one enters" {
	on_each_store broken
}

broken_by_token()
{
	local name holders=()

	for name in first second third; do
		dlock --slots 3 "$k" -- sh -c "echo \$DLOCK_TOKEN >$name; exec tail -f /dev/null" \
			2>>said &
		holders+=("$!")
		wait_until 60 test -s "$name"
	done
	dlock break --if-token "$(cat second)" "$k"
	run -1 dlock break --if-token "$(cat second)" "$k"
	[ "$(dlock who "$k" | cut -f 3)" = "$(cat first third)" ]
	dlock break --if-token "$(cat first)" "$k"
	[ "$(dlock who "$k" | cut -f 3)" = "$(cat third)" ]
	dlock break "$k"
	wait "${holders[@]}" || :
	rm first second third
}

@test "dlock: break --if-token terminates one of several holders and spares the others" {
	on_each_store broken_by_token
}

# The version of the place of the one who holds the lock: whoever breaks it makes a new one.
version()
{
	paxosctl get --long --prefix "holdfast/lock/$k"$'\t' | cut -f 5
}

# is_told [VERSION]: after this one.
is_told()
{
	[ "$(version)" -gt "${1:-1}" ]
}

@test "dlock: who breaks a lock hears when the store falls silent, at whatever moment" {
	compile_preload bad_disk
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/bad start_store paxosd
	export HOLDFAST_STORE=$store_url
	hold
	kill -STOP "$holder"
	mkfifo bad # it answers questions, but can write nothing
	run -120 --separate-stderr timeout 60 dlock break --timeout 1s "$k"
	assert_stderr_has "cannot confirm that the holder of $k has terminated"
	exec 5>bad
	rm bad
	echo 'all goes on' >&5
	exec 5>&-
	paxosctl put behind 'what was sent before'
	before=$(version)
	timeout 60 dlock break --timeout 1s "$k" 2>said &
	wait_until 60 is_told "$before"
	kill -STOP "$store_pid"
	status=0
	wait "$!" || status=$?
	stop_store "$store_pid"
	kill -KILL "$holder"
	assert_status 120
	grep -q "cannot confirm that the holder of $k has terminated" said
}

@test "dlock: a lock that cannot be released is named, with the reason and when it expires" {
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	run -0 --separate-stderr dlock --timeout 500ms -T 20s "$k" -- kill -STOP "$store_pid"
	stop_store "$store_pid"
	assert_stderr_has "cannot release $k, which expires in "
	assert_stderr_has " s: $store_url: timed out waiting for a response"
}

broken_before()
{
	local waiter broken

	hold
	dlock "$k" -- touch ran 2>said &
	waiter=$!
	wait_until 60 places_are 2
	kill -STOP "$waiter"
	let_go
	dlock break "$k" & # of who has the lock, and does not know it yet
	broken=$!
	wait_until 60 is_told
	kill -CONT "$waiter"
	status=0
	wait "$waiter" || status=$?
	assert_status 121
	wait "$broken"
	places_are 0
	[ ! -e ran ]
	assert_file_is said "dlock: $k: the lock was lost, and the command was not run"
}

@test "dlock: who is broken before its command has begun runs nothing" {
	on_each_store broken_before
}

@test "dlock: a guard lets no token through that is older than one before" {
	dlock guard seen 5 -- sh -c 'exit 3' || [ $? = 3 ]
	dlock guard seen 5 -- true
	dlock guard seen 7 cat <<<text | grep -q text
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

@test "dlock: a guard holds a newer token off while an older one is at work" {
	mkfifo go
	dlock guard seen 5 -- sh -c 'echo >begun; read -r x <go; echo 5 >>log' &
	wait_until 60 test -e begun
	dlock guard seen 6 -- sh -c 'echo 6 >>log' &
	echo >go
	wait
	assert_file_is log $'5\n6'
}

# Neither has to be waited for as long as its lease would last.
@test "dlock: on one host the end of a killed holder is seen, and that of a killed waiter" {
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
	[ "$(sort -u log | wc -l)" = 2 ]
	[ ! -e ran ]
}

# All are woken once, in their order, and nobody gives up because of the others.
@test "dlock: many who want a lock of one host at once have it one after the other" {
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
	[ "$(uniq -c log | awk '$1 == 2' | wc -l)" = 100 ]
}

# here NAME: processes of that name whose folder is this one.
here()
{
	local pid

	for pid in $(pgrep -x "$1"); do
		[ "$(readlink "/proc/$pid/cwd")" != "$PWD" ] || echo "$pid"
	done
}

# Its guards cannot show that they live, so nobody may take its end for theirs.
@test "dlock: a killed holder is not gone before its command, where somebody has cleaned up" {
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

# The owner dies when it sends so many signals: to the guard at the start, then to what is left.
@test "dlock: nothing of a command stays when its parent is killed, and then who ends the rest" {
	local count guard

	[ "$HOLDFAST_MODE" = release ] || skip 'sanitizers do not want to be traced'
	strace -o trace true 2>/dev/null || skip 'nothing can be traced here'
	export HOLDFAST_STORE=local:$PWD/store.db
	mkfifo wake # nobody writes
	for count in 2 3 4; do
		strace -D -o trace -e inject=kill:signal=KILL:when=$count dlock "$k" -- \
			sh -c 'setsid cat wake & setsid cat wake & touch ready; wait' 2>said &
		holder=$!
		wait_until 60 test -e ready
		guard=$(pgrep -P "$holder")
		kill -KILL "$(pgrep -P "$guard")"
		wait "$holder" || true
		dlock "$k" -- rm ready
		[ -z "$(here cat)" ] || fail "after $count signals: $(here cat)"
	done
}

@test "dlock: a file that is mounted without its folder is refused, where each lock would be free" {
	dlock --store local:store.db "$k" -- true
	touch alone.db
	unshare -m mount --bind store.db alone.db 2>/dev/null || skip 'nothing can be mounted here'
	run -69 unshare -m sh -c \
		'mount --bind store.db alone.db && dlock --store local:alone.db a true'
	assert_output_has 'mount the directory'
}

# The clock goes back while the lock is held: nobody else enters, and who waits for a holder that is
# dead does not wait an hour.
clock_goes_back()
{
	dlock -T 4s "$k" -- sh -c 'echo "$DLOCK_TOKEN" >held; exec stubborn log 60000' 2>/dev/null &
	wait_until 60 test -s log
	touch "$OLD_CLOCK"
	run -75 dlock -w 5s "$k" -- true
	kill -KILL "$!"
	timeout 60 dlock --leftovers wait "$k" -- stubborn log 10
	sort -n -c log
	[ "$(sort -u log | wc -l)" = 2 ]
}

@test "dlock: a clock that is set back neither frees a lock nor keeps it" {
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
	export HOLDFAST_STORE=local:$PWD/store.db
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
	echo >&5 # its next step is ready when it goes on, and nobody is there to end it in time
	dlock "$k" -- sh -c 'dlock guard seen "$DLOCK_TOKEN" -- touch new'
	thaw
	wait "$!" || true
	[ -e new ]
	[ ! -e late ]
	run -121 dlock guard seen "$(cat begun)" -- touch late
}

# fleeing [COMMAND...]: dlock started by it. How long the end takes depends on who else wants a
# processor, so it is waited for.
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
	[ "$(sort -u log | wc -l)" = 2 ]
}

@test "dlock: processes that are gone before anybody looks at them are ended too" {
	[ "$HOLDFAST_MODE" = release ] || skip 'a sanitizer leaves no time for so much work'
	export HOLDFAST_STORE=local:$PWD/store.db
	fleeing
	# Without the right to go before them.
	if [ "$(id -u)" = 0 ]; then
		chmod 711 "$BATS_RUN_TMPDIR"
		chmod 777 .
		HOLDFAST_STORE=local:$PWD/other.db
		others_can_run dlock || return 0
		fleeing setpriv --reuid=65534 --clear-groups
	fi
}

@test "dlock: who kills whatever names the command leaves a guard that ends the rest" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock "$k" -- sh -c ": its words are $PWD
		tail -f /dev/null & echo \$! >child; wait" &
	owner=$!
	wait_until 60 test -s child
	pgrep -f "its words are $PWD" | xargs kill -KILL || true # one may end with another
	wait "$owner" || true
	wait_until 60 eval '! kill -0 "$(cat child)"'
}

shared()
{
	local i

	mkfifo go1 go2
	for i in 1 2; do # both are in at once, or neither comes back
		dlock --shared "$k" -- sh -c "echo >in$i; read -r x <go$i" &
	done
	wait_until 60 test -e in1
	wait_until 60 test -e in2
	run -75 dlock -n -x "$k" -- touch ran
	run -75 dlock -n -N 5 "$k" -- touch ran
	dlock "$k" -- touch alone &
	wait_until 60 places_are 3
	run -75 dlock -n --shared "$k" -- touch ran # it would overtake
	echo >go1
	wait_until 60 places_are 2
	[ ! -e alone ]
	echo >go2
	wait
	[ -e alone ] && [ ! -e ran ]
}

@test "dlock: shared holders are in together, and nobody overtakes who waits for them" {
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
		[ "$(dlock who "$k" | wc -l)" -le 2 ]
		echo >"go$i"
	done
	wait
	[ "$(sort -u in? | paste -s -d '')" = 01 ]
}

@test "dlock: with slots so many are in, each with a number of its own" {
	on_each_store slots
}

holds_on()
{
	dlock --min-hold 1h "$k" -- true
	run -75 dlock -n "$k" -- touch ran
	places_are 1
	dlock break "$k"
	dlock -n "$k" -- true
	# Who dies leaves it locked for the delay too; who ends well does not.
	dlock --delay 1h "$k" -- true
	dlock -T 2s --delay 1h --on-lost 'echo "$DLOCK_TOKEN" >lost; exit 3' "$k" -- \
		stubborn log 60000 2>said &
	wait_until 60 test -s log
	kill -STOP "$!"
	wait_until 60 eval '! pgrep -f "^stubborn log 60000"'
	kill -CONT "$!"
	status=0
	wait "$!" || status=$?
	assert_status 121
	[ "$(cat lost)" = "$(head -n 1 log)" ]
	grep -q -- '--on-lost: the command exited with status 3' said
	run -75 dlock -w 1s "$k" -- touch ran
	[ ! -e ran ]
}

@test "dlock: a lock can stay locked for a while, as planned or after a loss" {
	on_each_store holds_on
}

@test "dlock: who has the lock need not wait for itself" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock "$k" -- sh -c 'dlock --reentrant "$DLOCK_NAME" -- sh -c "exit 5"' || [ $? = 5 ]
	run -75 dlock "$k" -- dlock -n "$k" -- true
	run -75 dlock "$k" -- dlock --reentrant -n "$k-other" -- dlock -n "$k" -- true
	dlock "$k" -- dlock --reentrant --status-fd 5 "$k" -- true 5>status
	[ "$(jq -r .result status)" = held ]
	# Variables of a holder of the past, and of a lock of this name in another store, where the
	# token is the same.
	dlock "$k" -- sh -c 'set | grep ^DLOCK_' >stale
	run -75 dlock "$k" -- sh -c '. ./stale; export DLOCK_TOKEN DLOCK_LEASE
		dlock --reentrant -n "$DLOCK_NAME" -- touch ran'
	run -75 dlock -s local:one.db "$k" -- dlock -s local:two.db "$k" -- \
		dlock --reentrant -n -s local:one.db "$k" -- touch ran
	[ ! -e ran ]
}

by_hand()
{
	local token

	status=0
	dlock acquire "$k" >/dev/full || status=$?
	assert_status 74
	places_are 0 # for nobody has the token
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
	dlock "$k" -- sh -c 'echo "$DLOCK_TOKEN"' >last # nobody gives the second one back
	echo "$token" | cat - next last | sort -n -c -u
	[ ! -e ran ]
}

@test "dlock: a script acquires, renews and releases a lock by its token" {
	on_each_store by_hand
}
