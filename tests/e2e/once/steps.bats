#!/usr/bin/env bats
# The life of a runbook: resuming, marking, repeating and expiring steps.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store
load ../../lib/runbook

no_keys_are_left()
{
	assert_no_output -1 paxosctl get --prefix holdfast/once
}

life_of_a_runbook()
{
	any_store_start "$1"
	runbook <<-'END'
		once step migrate -- sh -c 'echo migrate >>log'
		image=$(once step build --value -- sh -c 'echo build >>log; echo "image $ONCE_KEY"')
		once step deploy -- sh -ec '
			once step web -- sh -c "echo web >>log"
			once step db -- sh -c "echo missing >&2; test -e ready && echo db >>log"'
		echo "$image"
	END
	run -1 once --keep-for 1d r -- ./runbook
	steps_are migrate:done build:done deploy:failed deploy/web:done deploy/db:failed
	assert_equal "$(once show r deploy/db)" missing
	assert_equal "$(once status -j r | jq .until)" null
	run -122 once r -- ./runbook other
	touch ready
	run -0 --separate-stderr once r -- ./runbook
	assert_output_is 'image r/build'
	assert_file_is log $'migrate\nbuild\nweb\ndb'
	assert_equal "$(once steps -j r | jq -sc 'map(.attempts)')" '[1,1,2,1,2]'
	assert_equal "$(paxosctl get -j --prefix holdfast/once | jq .lease | sort -u | wc -l)" 1

	once forget r deploy/web
	steps_are migrate:done build:done deploy:pending deploy/web:pending deploy/db:done
	assert_equal "$(paxosctl get -j --prefix holdfast/once | jq -s 'map(.lease | values) |
		length')" 0
	run -0 --separate-stderr once --keep-for 1s r -- ./runbook
	assert_output_is 'image r/build'
	assert_file_is log $'migrate\nbuild\nweb\ndb\nweb'
	wait_until 60 no_keys_are_left

	run -1 once r -- sh -c 'seq 130 | xargs -P 2 -I {} once step {} --parallel p -- true; false'
	assert_equal "$(once steps r | grep -c 'done')" 130
	once forget r --unfinished
	no_keys_are_left
}

# bats test_tags=slow,ci
@test "once: a runbook resumes, repeats a step and expires, on a local store" {
	life_of_a_runbook local
}

# bats test_tags=slow,ci
@test "once: a runbook resumes, repeats a step and expires, on paxosd" {
	life_of_a_runbook paxosd
}

# bats test_tags=slow,ci
@test "once: a runbook resumes, repeats a step and expires, on PostgreSQL" {
	life_of_a_runbook postgres
}

# bats test_tags=slow,ci
@test "once: a runbook resumes, repeats a step and expires, on Redis" {
	life_of_a_runbook redis
}

@test "once: a crashed runbook resumes, but stops at a step whose outcome is unknown" {
	runbook <<-'END'
		once step safe --on-crash rerun -- sh -c 'echo safe >>log; [ -e 1 ] || cat gate'
		once step risky -- sh -c 'echo risky >>log; exec cat gate'
		once step last -- sh -c 'echo last >>log'
	END
	mkfifo gate
	for step in safe risky; do
		once --wait 5m r -- ./runbook 3>&- &
		wait_until 60 grep -q "$step" log
		kill -KILL $!
		touch 1
		wait_until 60 sh -c 'once status r | grep -q crashed'
	done
	run -120 once r -- ./runbook
	assert_output_has 'once mark r risky'
	steps_are safe:done risky:crashed
	run -64 once mark r risky
	run -1 once mark r risk --note typo
	run -1 once mark r safe --note again
	once mark r risky --note 'checked by hand'
	run -0 once r -- ./runbook
	assert_output_has ': checked by hand'
	assert_file_is log $'safe\nsafe\nrisky\nlast'
	[[ $(once steps r | grep risky | cut -f 9) == ?*': checked by hand' ]]
}

@test "once: a manual step waits for its mark, and replays its result" {
	runbook <<<'version=$(once step approve --manual --value); echo "$version" >approved'
	once r -- ./runbook 2>log 3>&- &
	wait_until 60 steps_are approve:waiting
	run -75 once forget r approve
	once mark r approve --note ok --result 1.4
	wait $!
	assert_file_is approved 1.4
	grep -q 'once mark r approve' log
	run -124 once late -- once step approve --manual --time-limit 1ms
}

@test "once: steps that have outlived the record of their run are not replayed" {
	runbook <<<'once step a -- sh -c "echo >>log"'
	once --keep-for 0 r -- ./runbook
	paxosctl del holdfast/once/r
	once r -- ./runbook
	assert_equal "$(wc -l <log)" 2
}

@test "once: the first word after -- is not taken for a name" {
	run -64 once run -- env touch ran
	run -64 once r -- once step -- env touch ran
	[ ! -e ran ]
}

@test "once: a probe does not consume the input of the command" {
	echo '[ $ONCE_ATTEMPT != 1 ] || kill -9 $$; wc -l' >count
	run -120 once r -- sh count
	assert_equal "$(seq 3 | once --on-crash 'ask:cat; exit 1' r -- sh count)" 3
}

@test "once: a command that crashes inside a wrapper has an unknown outcome" {
	run -120 once r -- dlock l -- sh -c 'kill -HUP $$'
}
