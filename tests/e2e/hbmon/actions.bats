#!/usr/bin/env bats
# The actions of a monitor when a sender fails, and the state that it keeps across a restart.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of hooks are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

has_no_zombie()
{
	[[ $(ps -o stat= --ppid "$1") != *Z* ]]
}

has_no_condition()
{
	assert_equal "$(hbmon status --listen "$monitor" "$1" | cut -f 8)" -
}

@test "hbmon: the hooks of a sender run in order" {
	mkfifo gate
	exec 5<>gate
	watch --hook-timeout 10m --hook '
		[ "$HBMON_STATE" != up ] || read -r _ <gate
		echo "$HBMON_NAME $HBMON_STATE $HBMON_CAUSE" >>hooks'
	hbmon send -n job "$monitor" -- true
	hbmon send -n job "$monitor" -- false || :
	wait_until 60 has job down exit:1
	printf '\n\n' >&5
	wait_until 20 has_lines 4 hooks
	assert_file_is hooks $'job up heard\njob left exit:0\njob up heard\njob down exit:1'
}

@test "hbmon: a hook is terminated at its timeout, and the next one runs" {
	watch --hook-timeout 200ms --hook 'tail -f /dev/null'
	hbmon send -n job "$monitor" -- true
	wait_until 60 grep -q 'job, up: timed out after 200ms' log
	wait_until 60 grep -q $'job\thook\tleft' events
	wait_until 20 has_no_zombie "$watcher"
}

@test "hbmon: a hook's output is reported, and exit status 75 requests a retry" {
	add_job job
	watch --config hbmon.conf \
		--hook 'echo "$(jq -r .state) $HBMON_ATTEMPT"; [ "$HBMON_ATTEMPT" != 1 ] || exit 75'
	wait_until 60 has_lines 3 events
	assert_equal "$(cut -f 13 events | sort -u)" 0
	assert_equal "$(grep -w hook events | cut -f 2,4,5,9 | paste -s -d ' ')" \
		$'job\tup\texit:75\tup 1\\n job\tup\texit:0\tup 2\\n'
}

@test "hbmon: the last 8192 bytes of a hook's output are reported" {
	add_job job
	watch --config hbmon.conf \
		--hook 'x=$(head -c 5000 /dev/zero | tr "\0" x); printf "$x"; printf "$x" >&2'
	wait_until 60 has_lines 2 events
	[[ $(grep -w hook events | cut -f 9) =~ ^x{8192}$ ]]
}

@test "hbmon: maintenance suppresses hooks across a restart; they resume when it ends" {
	mkdir state
	set -- --state state --hook 'echo "$HBMON_NAME $HBMON_STATE" >>hooks'
	watch "$@"
	send a
	wait_until 60 has_lines 1 hooks
	assert_equal "$(hbmon set --listen "$monitor" 'a*' maintenance=on until=+1h)" a
	kill -KILL "$sender"
	wait_until 60 has a down gone
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch "$@"
	assert_equal "$(hbmon status --listen "$monitor" | cut -f 2,8)" $'down\tmaintenance'
	has_lines 1 hooks
	hbmon set --listen "$monitor" a maintenance=off
	wait_until 60 has_lines 2 hooks
	hbmon ack --listen "$monitor" a
	wait_until 60 has a down acknowledged
	grep -qx 'a down' hooks
	hbmon forget --listen "$monitor" a
	run_tool hbmon status --listen "$monitor"
	assert_output_is ''
	run_tool hbmon ack --listen "$monitor" b
	assert_status 66
	run_tool hbmon set --listen "$monitor" a maintenance=maybe
	assert_status 64
}

@test "hbmon: maintenance refuses an unknown name, but not a pattern for a future one" {
	watch --detect 10m
	run -66 hbmon set --listen "$monitor" a maintenance=on until=+1h
	assert_output_has 'a: no sender or job of that name is known'
	assert_output_has 'give a pattern'
	hbmon set --listen "$monitor" 'b*' maintenance=on until=+1h
	send a --interval 1m
	send b --interval 1m
	hbmon wait --listen "$monitor" -w 60 a b
	assert_equal "$(hbmon status --listen "$monitor" b | cut -f 8)" maintenance
	has_no_condition a
	hbmon set --listen "$monitor" gone maintenance=off
}

@test "hbmon: maintenance accepts every name that hbmon status lists, also before its first event" {
	printf '%s\n' '[sender a]' '[sender b]' 'group = web' >hbmon.conf
	add_job backup
	mkdir state
	watch --config hbmon.conf --state state --detect 10m
	assert_equal "$(hbmon status --listen "$monitor" | cut -f 1 | sort | xargs)" 'a b backup'
	for name in a backup; do
		run_tool hbmon set --listen "$monitor" "$name" maintenance=on until=+1h
		assert_status 0
		assert_output_is "$name"
	done
	assert_equal "$(hbmon set --listen "$monitor" group=web maintenance=on until=+1h)" b
	send a --interval 1m
	hbmon wait --listen "$monitor" -w 60 a
	assert_equal "$(hbmon status --listen "$monitor" a | cut -f 8)" maintenance
}

@test "hbmon: maintenance suspends the retries of a hook, also across restarts" {
	mkdir state
	mkfifo gate
	exec 5<>gate
	add_job a
	add_job b
	set -- --config hbmon.conf --state state --hook-timeout 10m --hook '
		echo "$HBMON_ATTEMPT" >>"$HBMON_NAME.attempts"
		[ "$HBMON_ATTEMPT" != 1 ] || { head -c 1 gate; exit 75; }'
	watch "$@"
	wait_until 60 test -s a.attempts
	hbmon set --listen "$monitor" a maintenance=on until=+1h
	wait_until 60 has a up maintenance
	printf xx >&5
	wait_until 60 has_lines 2 b.attempts # the retry of a is due at the same time
	for _ in 1 2 3; do
		kill "$watcher"
		wait "$watcher"
		assert_file_is a.attempts 1
		rm ready
		watch "$@"
	done
	hbmon set --listen "$monitor" a maintenance=off
	wait_until 60 has_lines 2 a.attempts
}

@test "hbmon: maintenance that was turned off does not return with a later request" {
	local selector

	watch --detect 10m
	send a --interval 1m
	wait_until 60 has a up heard
	for selector in a 'a*'; do
		hbmon set --listen "$monitor" '*' maintenance=on until=+7d
		hbmon set --listen "$monitor" "$selector" maintenance=off
		hbmon set --listen "$monitor" "$selector" maintenance=on until=+1h
		assert_equal "$(hbmon status --listen "$monitor" a | cut -f 8)" maintenance
		hbmon set --listen "$monitor" "$selector" maintenance=on until=+1ms
		wait_until 20 has_no_condition a
	done
}

@test "hbmon: a monitor that was killed resumes from its saved state" {
	mkdir state
	watch --state state --detect 10m
	send a --interval 1m # which keeps it from becoming suspect on a slow host
	send b --interval 100ms
	wait_until 60 grep -q $'\ta\tup\t' state/events
	wait_until 60 grep -q $'\tb\tup\t' state/events
	kill -KILL "$watcher" "$sender"
	wait "$watcher" || :
	rm ready
	watch --state state --detect 500ms
	wait_until 60 has b down silent
	assert_equal "$(cut -f 2,3 events | paste -s -d ' ')" $'b\tsuspect b\tdown'
	[[ $(hbmon status --listen "$monitor" a | cut -f 2,6) = up$'\t'[12] ]]
}

# transitions COUNT: run COUNT senders that start and leave, ten at a time.
transitions()
{
	local i senders=()

	for ((i = 0; i < $1; i++)); do
		hbmon send -n "s$((i % 10))" "$monitor" -- true 3>&- 4>&- &
		senders+=("$!")
		((i % 10 < 9)) || { wait "${senders[@]}" && senders=(); }
	done
}

@test "hbmon: a restart skips at least 1000 event numbers, which may have been printed" {
	mkdir state
	for name in first second; do
		rm -f ready
		watch --state state --hook 'echo "$HBMON_NUMBER" >"$HBMON_NAME.$HBMON_STATE"'
		send $name
		wait_until 60 test -s $name.up
		kill -KILL "$watcher" "$sender"
		wait "$watcher" || :
	done
	assert_compare "$(($(<second.up) - $(<first.up)))" -gt 1000
}

@test "hbmon: no hook is lost when the monitor is killed, and repeats are marked as such" {
	local count=${HBMON_SENDERS:-40}

	mkdir state
	set -- --state state --flap-half-life 0 --hook \
		'echo "$HBMON_NAME $HBMON_NUMBER $HBMON_ATTEMPT" >>hooks'
	watch "$@"
	transitions "$count"
	kill -KILL "$watcher"
	wait "$watcher" || :
	mv events before
	rm ready
	watch "$@"
	transitions "$count"
	kill "$watcher"
	wait "$watcher"
	# A hook has run for every saved event, and for no other.
	grep -hao 'E.*' state/events | awk -F '\t' '$3 != "hook" && $3 != "suspect" { print $7 }' |
		sort -u >expected
	cut -d ' ' -f 2 hooks | sort -u | diff expected -
	assert_compare "$(wc -l <expected)" -gt "$((2 * count))"
	awk '$2 <= last[$1] && $3 == 1 { bad++ } { last[$1] = $2 } END { exit bad > 0 }' hooks
}

@test "hbmon: a reader that stops reading the events does not block the monitor" {
	mkfifo full
	exec 8<>full
	head -c 65536 /dev/zero >&8
	mkfifo ready
	hbmon watch --listen "$monitor" --ready-fd 9 --hook 'echo "$HBMON_STATE" >>hooks' \
		9>ready >&8 2>log 3>&- 4>&- 8>&- &
	watcher=$!
	read -r _ <ready
	hbmon send -n job "$monitor" -- true
	wait_until 20 has_lines 2 hooks
	assert_equal "$(hbmon status --listen "$monitor" | cut -f 2)" left
	kill "$watcher"
	wait "$watcher" || result=$?
	[ "$result" = 74 ]
	grep -q 'the last events are lost' log
	exec 8>&-
}

@test "hbmon: a monitor that cannot write an event exits with 74" {
	ln -s /dev/full events
	watch
	send web
	assert_job_status "$watcher" 74
}

@test "hbmon: root runs no hook, receiver or probe that other users have become able to change" {
	needs_root
	install -m 755 /dev/stdin script <<<'touch ran'
	printf '%s\n' 'hook = ./script' '[receiver r]' 'type = command' 'command = ./script' >conf
	watch --config conf
	chmod g+w script
	run -1 hbmon test-alert --listen "$monitor"
	assert_output_has 'cannot trust the command'
	send web
	wait_until 60 grep -q 'not running the hook for web' log
	printf '%s\n' '[probe p]' 'target = exec:./script' >probe.conf
	run -77 hbmon watch --config probe.conf --check-config
	[ ! -e ran ]

	# The monitor would run its own script as soon as that could be trusted again.
	install -m 755 /dev/stdin check <<<'chmod g+w check; echo >>runs'
	hbmon probe --interval 10ms --timeout 60 exec:./check >results 3>&- 4>&- &
	wait_until 60 grep -q 'cannot start the command' results
	has_lines 1 runs
}

@test "hbmon: report counts failures, and top shows them" {
	mkdir state
	watch --state state
	send web1
	send web2
	wait_until 60 has_lines 2 events
	kill -KILL "$sender"
	wait_until 60 has web2 down gone
	pass 0.3
	send web2
	wait_until 60 grep -q 'web2.up.down' events
	run_tool hbmon report --state state --aggregate 'web*' 'web*'
	assert_status 0
	assert_equal "$(cut -f 1,3 <<<"$output" | sort | paste -s -d ' ')" \
		$'web*\t0 web1\t0 web2\t1'
	assert_equal "$(hbmon report --state state --json web2 | jq '.available_percent < 100')" \
		true
	run_tool hbmon report --state state none
	assert_status 66
	run_tool hbmon report --state none
	assert_status 66
	run_tool hbmon top
	assert_status 64
	mkfifo keys
	script -qfec "hbmon top --listen $monitor" screen <keys >/dev/null 3>&- 4>&- &
	pids+=("$!")
	exec 8>keys
	wait_until 30 grep -q web2 screen
	printf q >&8
	wait "${pids[-1]}"
	exec 8>&-
	grep -q '2 up' screen
	grep -qF "  port ${monitor#*:}  " screen # the host did not select the monitor
	grep -qE 'NAME +TYPE +HEALTH +FOR' screen
	grep -qE 'web2 +sender' screen
}

@test "hbmon: a command under send or run inherits the caller's descriptors" {
	add_job b
	watch --config hbmon.conf
	echo given >file
	assert_equal "$(hbmon send -n a "$monitor" -- sh -c 'cat <&7' 7<file)" given
	assert_equal "$(hbmon run -n b --to "$monitor" --spool . --retry-for 0 -- \
		sh -c 'cat <&7' 7<file)" given
}

@test "hbmon: a hook's status finds its own monitor, from any directory" {
	add_job job
	for option in --detect=3s --control=socket; do
		watch --config hbmon.conf --state "$(mktemp -d -p .)" "$option" \
			--hook '(cd / && hbmon status) >seen'
		wait_until 60 has job hook 'exit:.*'
		grep ^job seen
		kill "$watcher"
		wait "$watcher"
		rm ready seen
	done
}

@test "hbmon: a hook that cannot reach its store is retried, without an alert" {
	add_job job
	DEAD=http://127.0.0.1:$(free_port) watch --config hbmon.conf \
		--hook '[ "$HBMON_ATTEMPT" != 1 ] ||
			dlock -s "$DEAD" --store-timeout 100ms heal -- true'
	wait_until 60 has job hook exit:69
	wait_until 20 has job hook exit:0
	run -1 grep degraded events
}

# bats test_tags=slow
@test "hbmon: a hook that fails permanently raises an alert until its subject's hook succeeds" {
	printf '%s\n' '[receiver ops]' 'type = command' \
		'command = { echo "$HBMON_STATUS"; cat; } >>alerts' >hbmon.conf
	watch --name mon --config hbmon.conf --detect 10m --hook 'test -e "$HBMON_NAME.works"'
	send a
	wait_until 20 has mon hook exit:1
	wait_until 60 grep -qs 'its hook for a failed (exit:1)' alerts
	touch a.works b.works
	hbmon send -n b "$monitor" -- true
	wait_until 60 has b hook exit:0
	run -1 hbmon status -l "$monitor" --exit-code mon
	kill "$sender"
	wait_until 60 grep -qx resolved alerts
}

# bats test_tags=slow
@test "hbmon: a hook that keeps asking for a retry raises an alert until it succeeds" {
	printf '%s\n' '[receiver ops]' 'type = command' \
		'command = { echo "$HBMON_STATUS"; cat; } >>alerts' >hbmon.conf
	add_job a
	watch --name mon --config hbmon.conf --hook-timeout 650ms --hook 'test -e works || exit 75'
	wait_until 60 grep -qs 'its hook for a failed (exit:75)' alerts
	touch works
	wait_until 60 has a hook exit:0
	wait_until 60 grep -qx resolved alerts
}

@test "hbmon: a hook's timeout degrades the monitor until a reload, or its subject is forgotten" {
	watch --name mon --flap-half-life 0 --hook-timeout 100ms --hook 'exec tail -f /dev/null'
	send a
	wait_until 20 grep -q 'its hook for a failed (late)' events
	kill -HUP "$watcher"
	wait_until 60 has mon up recovered
	hbmon send -n b "$monitor" -- true
	wait_until 60 grep -q 'its hook for b failed (late)' events
	hbmon forget -l "$monitor" b
	wait_until 60 hbmon status -l "$monitor" --exit-code mon
}
