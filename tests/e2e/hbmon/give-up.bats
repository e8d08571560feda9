#!/usr/bin/env bats
# The options --pid and --unless of hbmon wait and hbmon until.
# shellcheck disable=SC2016,SC2154 # inner shells expand the scripts; run sets stderr

bats_require_minimum_version 1.5.0
load ../../lib/common

WAIT=(hbmon wait --wait 1h --interval 10ms --check-timeout 1h --probe 'exec:test -e {}')
UNTIL=(hbmon until --wait 1h --interval 10ms)

teardown()
{
	end_jobs
}

# start_process: start a process that runs until it is killed, and set $process.
start_process()
{
	tail -f /dev/null 3>&- 4>&- &
	process=$!
}

@test "wait guide: --pid waits for a server that starts, and gives up on one that crashes" {
	local line port

	port=$(free_port)
	line=$(doc_block wait-and-retry './server & hbmon wait' | sed "s/8080/$port/")
	echo 'exit 3' | install /dev/stdin server
	run -1 sh -c "$line"
	assert_output_has 'giving up: process'
	touch health
	echo "exec python3 -m http.server -b 127.0.0.1 $port >log 2>&1 3>&- 4>&-" >server
	sh -c "$line; status=\$?; kill \$!; exit \$status"
}

@test "wait guide and manual: an old server on the port does not pass for the new one" {
	local line port

	port=$(free_port)
	touch health
	python3 -m http.server -b 127.0.0.1 "$port" >log 2>&1 3>&- 4>&- &
	hbmon wait "127.0.0.1:$port"
	echo 'touch started; exec hbmon until --wait 5s -- false >log 2>&1 3>&- 4>&-' |
		install /dev/stdin server
	for line in "$(doc_block wait-and-retry './server & hbmon wait')" \
		"$(man_block hbmon-wait.1 './server & hbmon wait')"; do
		run -1 sh -c "${line//8080/$port}"
		assert_output_is "port $port is in use"
		[ ! -e started ]
	done
}

@test "wait guide: --unless waits for a job that is done, and gives up on one that has failed" {
	local line

	line=$(doc_block wait-and-retry 'grep Failed')
	echo 'cat state; cp next state' | install /dev/stdin status
	echo Running >state
	echo Done >next
	run_tool sh -c "$line"
	assert_status 0
	assert_equal "$output" Done
	echo Running >state
	echo 'Failed: no space' >next
	run -1 sh -c "$line"
	assert_output_has $'--unless has succeeded\nhbmon: > Failed: no space'
}

@test "hbmon wait: the end of the process interrupts a pause, and a check that hangs" {
	start_process
	run -1 hbmon wait --pid "$process" -w 1h --interval 1h --unless "kill $process; false" \
		unix:absent
	assert_output_has $'is not live: no such file or directory\n'
	assert_output_has "giving up: process $process has ended"
	start_process
	run -1 hbmon wait --pid "$process" -w 1h --check-timeout 1h \
		--probe "exec:kill $process; exec tail -f /dev/null" app
}

@test "hbmon wait: a service that responds after its process has ended is not the awaited one" {
	touch ready
	start_process
	"${WAIT[@]}" --pid "$process" ready
	kill "$process"
	wait "$process" || :
	run -1 "${WAIT[@]}" --pid "$process" ready -- touch ran
	[ ! -e ran ]
	assert_equal "$output" "hbmon: giving up: process $process has ended"
}

@test "hbmon: a second --pid does not replace the first" {
	start_process
	run -64 hbmon until --pid "$process" --pid $$ -- true
	assert_output_has '--pid cannot be repeated'
	run -64 hbmon wait --pid "$process" --pid $$ --probe 'exec:true {}' app
	run -64 timeout 60 hbmon send --pid "$process" --pid $$ "127.0.0.1:$(free_port)"
	hbmon until --pid $$ --pid $$ -- true
}

@test "hbmon wait: a zombie has ended" {
	run -1 sh -c 'true & exec "$@" --pid $! absent' - "${WAIT[@]}"
	sh -c 'true & echo $! >zombie; exec tail -f /dev/null' 3>&- 4>&- &
	wait_until 60 test -s zombie
	run -1 "${WAIT[@]}" --pid "$(<zombie)" absent
}

@test "hbmon until: checks once more before it gives up" {
	start_process
	run -0 hbmon until -w 1h --interval 1h --pid "$process" \
		-c "cat result || { echo 42 >result; kill $process; false; }"
	assert_equal "$(tail -n 1 <<<"$output")" 42
	wait "$process" || :
	run -1 "${UNTIL[@]}" --pid "$process" -c 'echo >>runs; echo not yet >&2; exit 3'
	assert_output_has $'exit status 3\nhbmon: > not yet\nhbmon: giving up: process'
	assert_equal "$(wc -l <runs)" 1
	"${UNTIL[@]}" --unless 'touch late' -- test -e late
}

@test "hbmon: --unless runs only after a failed check, and its failure lets the wait go on" {
	touch ready
	"${WAIT[@]}" --unless 'touch ran' ready
	"${WAIT[@]}" --unless 'touch ran' --rise 3 ready
	run -1 "${WAIT[@]}" --unless true --rise 3 ready absent
	"${UNTIL[@]}" --unless 'touch ran' -- true
	[ ! -e ran ]
	echo input | "${WAIT[@]}" --unless 'cat; echo noise; touch first; false' first -- cat >out
	assert_file_is out input
	echo input | "${UNTIL[@]}" --unless 'cat; echo noise; echo 42 >second; exit 2' \
		-- cat second >out
	assert_file_is out 42
	run_tool "${WAIT[@]}" --unless 'echo crashed >&2; echo s3cret' absent -- touch ran
	assert_status 1
	[[ $stderr == *'> crashed'* && $output$stderr != *s3cret* && ! -e ran ]]
}

@test "hbmon: a command of --unless that cannot run ends the wait" {
	touch plain
	for verb in "wait -w 1h unix:absent" "until -w 1h -c false"; do
		read -ra words <<<"$verb"
		run -127 hbmon "${words[@]}" --unless ./absent
		assert_output_has 'cannot run the command of --unless'
		run -127 hbmon "${words[@]}" --unless '! ./absent'
		run -126 hbmon "${words[@]}" --unless ./plain
		run -64 hbmon "${words[@]}" --unless ' '
		run -64 hbmon "${words[@]}" --pid ''
	done
}

# bats test_tags=slow,ci
@test "hbmon: the deadline and a signal end a command of --unless that hangs" {
	local hang='echo $$ >pid; touch started; exec tail -f /dev/null' waiter

	for verb in "wait --control absent app" "until -c false"; do
		read -ra words <<<"$verb"
		rm -f started
		run -1 hold_clock_until started hbmon "${words[@]}" -w 1s --unless "$hang"
		assert_output_has 'the command of --unless was still running'
		run ! kill -0 "$(<pid)"
		rm started
		hbmon "${words[@]}" -w 1h --unless "$hang" 3>&- 4>&- &
		waiter=$!
		wait_until 60 test -e started
		kill "$waiter"
		wait "$waiter" || assert_equal "$?" 143
		run ! kill -0 "$(<pid)"
	done
}

@test "hbmon wait: with --unless, both commands get the caller's signal mask" {
	local mask='grep SigBlk /proc/self/status'

	"${WAIT[@]}" --unless "$mask >first; false" first -- sh -c "$mask" >second
	assert_file_is first "$(sh -c "$mask")"
	assert_file_is second "$(sh -c "$mask")"
}
