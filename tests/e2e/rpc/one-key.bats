#!/usr/bin/env bats
# An idempotency key means the same for calls, jobs and fleets.
# shellcheck disable=SC2154 # set by run and setup

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

start()
{
	echo 'echo run >>runs; cksum; test ! -e broken' >work
	offer work 'sh work' 'argument = word any'
	serve "$@"
	echo "$server" >hosts
}

# use call|job|fleet KEY ARGUMENT INPUT_FILE: run the method, and wait for its result.
use()
{
	local id

	case $1 in
	call) rpc call --id "$2" "$server" work "$3" <"$4" ;;
	job) id=$(rpc call --detach --id "$2" "$server" work "$3" <"$4") &&
		rpc attach "$server" "$id" ;;
	fleet) rpc fleet --id "$2" --input "$4" hosts work "$3" ;;
	esac
}

assert_run_count()
{
	[ "$(wc -l <runs)" = "$1" ] || fail "$(wc -l <runs) runs instead of $1" "$(show_run)"
}

@test "rpc: calls, jobs and fleets share a key, and refuse other arguments or input" {
	local count=0 key

	start
	seq 300000 >input
	{ cat input && echo more; } >longer
	for first in call job fleet; do
		for second in call job fleet; do
			key=$first-$second
			run -0 use "$first" "$key" a input
			run -122 use "$second" "$key" b input
			run -122 use "$second" "$key" a longer
			run -122 use "$second" "$key" a /dev/null
			run_tool use "$second" "$key" a input
			assert_status 0
			assert_output_has "$(cksum <input)"
			assert_run_count $((++count))
		done
	done
}

@test "rpc: after a failure, a new call, job or fleet runs the command again" {
	start
	touch broken
	for verb in call job fleet call; do
		run -1 use "$verb" k a /dev/null
		run -122 use "$verb" k b /dev/null
	done
	assert_run_count 4
	rm broken
	for verb in fleet job call; do
		run -0 use "$verb" k a /dev/null
	done
	assert_run_count 5
}

@test "rpc: keep-for limits the key of a call" {
	start --keep-for 1s
	run -0 use call k a /dev/null
	wait_until 60 use call k b /dev/null
}

# bats test_tags=slow
@test "rpc: a key expires although the server started with a clock that was behind" {
	start
	run -0 use call k a /dev/null
	stop_server
	compile_preload old_clock
	touch behind
	OLD_CLOCK=behind LD_PRELOAD=$PWD/old_clock.so start --keep-for 1s
	rm behind
	# shellcheck disable=SC2016 # expanded by eval
	wait_until 30 assert_no_output rpc jobs "$server"
}

@test "rpc: a call with a key is not sent before the end of its input" {
	start
	mkfifo endless
	run_tool rpc call -t 0.2 --id k "$server" work a <>endless
	assert_status 120 # the key may have run before
	has_count started 0
}

# Start a server whose only slot for jobs is taken by the job $blocker.
start_blocked()
{
	mkfifo hold
	start -N 1
	# shellcheck disable=SC2016 # the script expands $1
	echo '[ "$1" != slow ] || exec timeout 300 cat hold; echo run >>runs' >work
	blocker=$(rpc call --detach --no-input "$server" work slow)
	: >runs
}

@test "rpc: a queued job holds its key against other arguments or input" {
	start_blocked
	echo other >input
	id=$(rpc call --detach --no-input --id k "$server" work a)
	for verb in call job fleet; do
		run -122 use "$verb" k b /dev/null
		run -122 use "$verb" k a input
	done
	assert_run_count 0
	rpc cancel "$server" "$blocker"
	run -0 rpc attach "$server" "$id"
	assert_run_count 1
}

@test "rpc: a submission is not acknowledged with a call that can still leave the queue" {
	# shellcheck disable=SC2016 # the script expands $1
	echo '[ "$1" != slow ] || exec timeout 300 tail -f /dev/null; echo run >>runs' >work
	offer work 'sh work' 'argument = word any' 'concurrency = 1'
	serve
	slow=$(rpc call --detach --no-input "$server" work slow)
	rpc call --no-input --id k "$server" work a 3>&- &
	caller=$!
	wait_until 30 has_count waiting 1
	rpc call --detach --no-input --id k "$server" work a >id 3>&- &
	submitter=$!
	run ! rpc call --detach --no-input -t 1s --id k "$server" work a
	kill "$caller"
	wait "$submitter"
	rpc cancel "$server" "$slow"
	run -0 rpc attach "$server" "$(cat id)"
	assert_run_count 1
}

@test "rpc: the key of a job that was canceled in the queue runs only by a rerun" {
	start_blocked
	id=$(rpc call --detach --no-input --id k "$server" work a)
	rpc cancel "$server" "$id"
	rpc cancel "$server" "$blocker"
	run -143 use job k a /dev/null
	for verb in call fleet; do
		run -1 use "$verb" k a /dev/null
		[[ $output == *'was canceled'* ]]
		run -122 use "$verb" k b /dev/null
	done
	assert_run_count 0
	run -0 rpc rerun "$server" "$id"
	run -0 use call k a /dev/null
	assert_run_count 1
}

@test "rpc: the key of a job that was canceled while running runs only by a rerun" {
	start_blocked
	rpc cancel "$server" "$blocker"
	echo 'echo run >>runs; [ -e fixed ] || exec timeout 300 cat hold' >work
	id=$(rpc call --detach --no-input --id k "$server" work a)
	wait_until 60 test -s runs
	rpc cancel "$server" "$id"
	touch fixed
	run -120 use call k a /dev/null
	run -122 use call k b /dev/null
	run -0 rpc rerun "$server" "$id"
	run -0 use call k a /dev/null
	assert_run_count 2
}

@test "rpc: a drain refuses a call that waits for a queued job with its key" {
	mkfifo hold
	offer work "sh -c 'echo run >>runs; test -e go || cat hold'" 'concurrency = 1'
	serve
	rpc call --detach --no-input "$server" work
	job=$(rpc call --detach --no-input --id k "$server" work)
	{ rpc call --no-input -r 0 --id k "$server" work || echo $? >status; } 3>&- &
	wait_until 30 has_count waiting 1
	kill "$served"
	log_has 'audit: drain'
	: >hold
	touch go
	wait_until 30 test -s status
	assert_equal "$(cat status)" 75
	wait "$served"
	start_server --listen "$server" --insecure --config server0.conf
	rpc call --no-input --id k "$server" work
	rpc attach "$server" "$job"
	assert_run_count 2
}

# bats test_tags=slow,ci
@test "rpc jobs: a list that lacks a damaged record is not a success" {
	start
	use job first a /dev/null
	use job second a /dev/null
	stop_server
	# A short ID shows whether the log reads beyond its end.
	sqlite3 state/jobs.db 'UPDATE jobs SET id = substr(id, 1, 1) WHERE seq = 2'
	job=$(sqlite3 state/jobs.db 'SELECT id FROM jobs WHERE seq = 2')
	sqlite3 state/jobs.db "UPDATE jobs SET record = x'0000000000' WHERE seq = 2"
	start_server --listen "$server" --insecure --config server0.conf
	run_tool rpc jobs "$server"
	assert_status 74
	assert_output_has exited
	assert_stderr_has 'the server cannot read some of their records'
	wait_until 30 grep -q "cannot read the record.* id=$job\$" log
	# Status 66 would tell a script that the job has never existed.
	for verb in jobs rerun; do
		run -69 rpc $verb "$server" "$job"
		assert_output_has 'the server cannot read the record of the job'
	done
}
