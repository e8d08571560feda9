#!/usr/bin/env bats
# --diverge '*' accepts a changed command for a key without steps, and nothing else.
# shellcheck disable=SC2016 # commands expand their own variables

load ../../lib/common
load ../../lib/runbook

@test "changed command: a done key replays, and only in the calls that have the option" {
	once r -c 'act migrate; echo old'
	run -122 once r -c 'act migrate; echo new'
	assert_output_has "--diverge '*'"
	run -0 once -q --diverge '*' r -c 'act migrate; echo new'
	assert_output_is old
	run -122 once r -c 'act migrate; echo new'
	run -122 once --diverge DB= --diverge other r -c 'act migrate; echo new'
	once r -c 'act migrate; echo old'
	effects_are migrate
}

@test "changed command: a crash still needs --on-crash" {
	run -120 once r -c 'act old; exit 120'
	run -120 once --diverge '*' r -- act new
	once --diverge '*' --on-crash rerun r -- act new
	once --diverge '*' r -- act new
	effects_are old new
}

@test "changed command: its variables are still compared" {
	DB=shop once r -c 'act "$DB"'
	DB=blog run -122 once --diverge '*' r -c 'act "$DB"; true'
	assert_output_has 'different value of $DB'
	DB=shop once --diverge '*' r -c 'act "$DB"; true'
	effects_are shop
}

@test "changed command: its input is still compared" {
	local options

	echo a >a.sql
	echo b >b.sql
	for options in '' --stdin '--stdin --slot 366d'; do
		# shellcheck disable=SC2086 # several options
		set -- $options "key${#options}"
		once "$@" -- cat <a.sql
		run -122 once --diverge '*' "$@" -- cat <b.sql
		run -122 once --diverge '*' "$@" -- cat -u <b.sql
		once --diverge '*' "$@" -- cat -u <a.sql
	done
}

@test "changed command: a runbook keeps its command line" {
	runbook <<<'once step a -- act "$1"; false'
	run -1 once r -- ./runbook staging
	run -122 once --diverge '*' r -- ./runbook production
	effects_are staging
}
