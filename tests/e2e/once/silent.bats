#!/usr/bin/env bats
# What a cron job needs: once --silent, and the newest slot in once status and once show.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook

@test "--silent: a success and its replay print nothing, but the output is stored" {
	local job=(r -c 'echo out; seq 100000; echo error >&2')

	for _ in first second; do
		run -0 once -Q "${job[@]}"
		assert_output_is ''
		run_tool sh -c '"$@" >/dev/null' - once -Q null "${job[@]:1}"
		assert_status 0
		assert_stderr_is ''
	done
	run_tool once show r
	assert_equal "${lines[0]}" out
}

@test "--silent: a failure or a crash prints the output of all attempts, and keeps its status" {
	run_tool sh -c '"$@" >/dev/null' - once -Q --retries 1 --retry-delay 0 r -c '
		echo "out $ONCE_ATTEMPT"; echo error >&2; exit 3' </dev/null
	assert_status 3
	assert_equal "$(grep -c '^out [12]$\|^error$' <<<"$stderr")" 4
	run -120 once -Q crash -c 'echo last words; kill -KILL $$'
	assert_output_has 'last words'
	for _ in first second; do
		run -3 once -Q --keep 3 final -c 'echo declined; exit 3'
		assert_output_has declined
	done
}

@test "--silent: a file or pipe gets the output and its replay, but standard error stays silent" {
	local job=(-c 'echo "dump $ONCE_ATTEMPT"; echo note >&2; ((ONCE_ATTEMPT == $1))')

	for _ in first second; do
		once -Q file "${job[@]}" 1 >dump 2>errors
		assert_file_is dump 'dump 1'
		once -Q appended "${job[@]}" 1 >>dumps 2>>errors
		assert_equal "$(once -Q pipe "${job[@]}" 1 2>>errors)" 'dump 1'
		[ ! -s errors ]
	done
	assert_file_is dumps $'dump 1\ndump 1'
	assert_equal "$(once -Q --retries 1 --retry-delay 0 late "${job[@]}" 2 </dev/null)" 'dump 2'
	run_tool once -Q failure "${job[@]}" 9
	assert_status 1
	assert_output_is 'dump 1'
	assert_stderr_is note
	once -Q --max-out 2 cut "${job[@]}" 1 >dump
	run_tool once -Q --max-out 2 cut "${job[@]}" 1
	assert_status 74
}

@test "--silent: a job under hbmon run stays silent" {
	local job=(hbmon run --spool spool --retry-for 0 --to "127.0.0.1:$(free_port)" backup --
		once -Q backup -c 'echo chatter; echo chatter >&2')

	run -0 "${job[@]}"
	[[ $output != *chatter* ]]
	once show backup | grep chatter
}

@test "--silent: /dev/null is a log behind hbmon run too, and a file is not" {
	local job=(hbmon run --spool spool --retry-for 0 --to "127.0.0.1:$(free_port)" backup --
		once -Q --max-out 2 backup -- echo data)

	"${job[@]}" >/dev/null 2>errors
	"${job[@]}" >/dev/null 2>>errors
	run -1 grep once: errors
	run -74 sh -c '"$@" >dump' - "${job[@]}"
}

@test "--silent: a failure is reported although TMPDIR is full" {
	mkdir small
	set -- unshare -rm sh -c 'mount -t tmpfs -o size=4k none small &&
		head -c 4k /dev/zero >small/filler && TMPDIR=$PWD/small exec "$@"' -
	"$@" true 2>/dev/null || skip_denied namespaces
	run -3 "$@" once -Q r -c 'seq 100000; echo disk full >&2; exit 3'
	assert_output_has 'cannot buffer the output in TMPDIR'
	assert_equal "${lines[-1]}" 'disk full'
	run -0 "$@" once -Q r -c 'seq 100000'
	assert_equal "$output" ''
}

@test "--silent: a runbook prints its log only if it stops, and before the hint" {
	runbook <<<'echo start; once step a -- echo built; once step b -- act b'
	touch b.fail
	run -1 once -Q r -- ./runbook
	[[ $output == start$'\n'built$'\n'FAILED\ b*stopped\ at\ b*hint:* ]] || show_run | fail
	rm b.fail
	run -0 once -Q r -- ./runbook
	assert_output_is ''
}

@test "slots: status and show use the newest slot, but --exit-code and forget do not" {
	local now

	now=$(date +%s)
	run -1 once status backup
	assert_output_has 'expires after 24 hours'
	FIXED_CLOCK=$((now - 3 * 86400)) with_clock fixed_clock \
		once --slot day --keep-for 9d backup -- echo older
	FIXED_CLOCK=$((now - 2 * 86400)) with_clock fixed_clock \
		once --slot day --keep-for 9d backup -- echo newest
	once backup.zip -- true
	once --slot day backup.zzz -- true
	assert_equal "$(once status backup | cut -f 1)" \
		"backup.$(date -I -d "@$((now - 2 * 86400))")"
	run_tool once show backup
	assert_output_is newest
	assert_stderr_has 'showing backup.'
	run -2 once status --exit-code backup
	run -1 once forget backup
	once backup -- echo own
	assert_equal "$(once show backup 2>&1)" own
}

@test "slots: the newest slot is found after the job has changed its kind of slot" {
	local time=$(($(date +%s) - 9 * 86400))

	for slot in day 1h day week 2h month; do
		time=$((time + 86400))
		FIXED_CLOCK=$time with_clock fixed_clock \
			once --slot "$slot" --keep-for 90d backup -- echo "$time"
		assert_equal "$(once show backup 2>/dev/null)" "$time"
	done
}

@test "hints: a crash gets one hint, and no command that is certain to fail" {
	run -120 once k -c 'exit 255'
	assert_equal "$(grep -c ^hint: <<<"$output")" 1
	runbook <<<'once step a -- act a'
	interrupt_at a
	assert_equal "$(grep -c ^hint: errors)" 1
	run ! grep 'to resume' errors
	call 120
	assert_equal "$(grep -c ^hint: <<<"$stderr")" 1
	start_over
	runbook <<<'once step a --on-crash rerun -- act a'
	interrupt_at a
	grep 'to resume, run: once' errors
}
