#!/usr/bin/env bats
# A step tells its command when its pipe leads to a log, so that a batch in it does not replay.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook

# interrupt_batch KEY: leave a step whose batch has a done item with too much output to store.
interrupt_batch()
{
	cat >script <<-'END'
		once step outer -- once step all -c 'once each -q --max-out 9 "$ONCE_KEY" \
			<items -- sh -c "act \$0 && echo output of \$0"'
	END
	printf 'a\nb\n' >items
	touch b.fail
	run -1 once "$1" -- sh script
	rm b.fail
}

@test "step logs: a batch resumes after large output, and a log or >> gets only new output" {
	interrupt_batch log
	once -q log -- sh script 2>&1 | cat >out
	assert_equal "$(grep output out)" 'output of b'
	interrupt_batch appended
	once appended -- sh script >>results
	assert_file_is results 'output of b'
	interrupt_batch discarded
	once discarded -- sh script >/dev/null
}

@test "step logs: a reader of data is still told that the output is incomplete" {
	interrupt_batch data
	run_tool once data -- sh script
	assert_status 74
}

@test "step logs: a pipeline, a value and the stored output of a key get the replay" {
	once each b -- echo <<<a
	once piped -- once step s -c 'echo a | once each b -- echo | cat >piped' >/dev/null
	assert_file_is piped a
	once valued -c 'v=$(once step s --value -c "once each b -- echo <<<a"); echo "$v" >value' \
		>&2
	assert_file_is value a
	once stored -c 'once each b -- echo <<<a' >/dev/null
	assert_equal "$(once stored -c 'once each b -- echo <<<a')" a
}
