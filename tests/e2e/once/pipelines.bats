#!/usr/bin/env bats
# once -c, and standard output that a replay cannot deliver.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; stderr is set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/runbook

@test "once: output that is not stored is reported by the first call and by every replay" {
	for size in 0 1K; do
		for expected in 0 74 74; do
			run "-$expected" --separate-stderr once -q --max-out $size $size -- seq 5000
			if [ $expected = 0 ]; then
				assert_stderr_has "-c '"
			else
				[[ $stderr != *' -c '* ]]
			fi
			assert_stderr_has '>&2'
			[[ $stderr != *'--max-out 0'* ]]
		done
		run -74 sh -c "once -q --max-out $size $size -- seq 5000 >file"
		run -74 sh -c "once -q --max-out $size $size -- seq 5000 >>file"
		[ ! -s file ]
	done
}

@test "once: a log need not be stored" {
	for size in 0 0 1K 1K; do
		once -q --max-out $size null$size -- seq 5000 >/dev/null
		once -q --max-out $size merged$size -- seq 5000 >>"log$size" 2>&1
		once -q --max-out $size silent$size -- true | cat
	done 2>errors
	[ ! -s errors ]
	run -1 grep once log0
	assert_equal "$(grep -c 'once.*stored output is truncated' log1K)" 1
}

@test "once: a quiet replay of a runbook reports that a pipe gets none of its output" {
	once -q r -- once step a -- echo data
	run -0 --separate-stderr once -q r -- once step a -- echo data
	assert_stderr_has 'nothing ran'
	assert_equal "$(once -q r -- once step a -- echo data 2>&1 >>log)" ''
	run -0 once -q r -- once step a -- echo data
	assert_output_is ''
}

@test "once: -c runs a strict shell, and binds the key to its text and arguments" {
	run -1 once k -c 'false | cat; act late'
	once k -c 'act "$1"' a
	once -c 'act "$1"' k -- a
	run -122 once k -c 'act "$1"' b
	run -122 once k -c 'act b $1' a
	run -122 once k --match other -c 'act "$1"' a
	run -64 once empty -c ''
	effects_are a
}

@test "once: the hint resumes a runbook that -c has started in a slot" {
	for argument in '' x; do
		touch b.fail
		run -1 --separate-stderr once --slot day "r$argument" \
			-c 'once step a -- act a; once step b -- act b "$@"' $argument
		rm b.fail
		follow 0 " r$argument."
	done
	effects_are a b a b
}

@test "once: the line of the cron guide is quiet, and safe with a pipeline" {
	doc_block run-once 'hbmon run backup' | sed -n 's/--slot day/--slot 366d/
		s,-- backup$,-c "seq 5 | gzip >day.gz; echo log",
		s/^30 1 .* -- once /once /p' >line
	for _ in first second; do
		run -0 sh line # cron gives both streams one pipe
		zcat day.gz | cmp - <(seq 5)
		assert_output_is ''
	done
}

@test "once: -c refuses words that its text would ignore" {
	run -64 once k -c 'exec >&2' -- touch backup
	run -64 once k -- once step a -c true argument
}
