#!/usr/bin/env bats
# Runbooks and their steps.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	once gc 2>/dev/null # creates the store, which may cause a warning
}

teardown()
{
	end_jobs
	any_store_stop
}

# Write the runbook from standard input.
runbook()
{
	{ echo '#!/bin/sh -e' && cat; } >runbook
	chmod +x runbook
}

# steps_are STEP:STATE...: succeed if these are the steps of the run r, in this order.
steps_are()
{
	local found

	found=$(once steps r | cut -f 1,2 | tr '\t\n' ': ')
	[ "$found" = "$* " ] || fail "steps: $found"
}

no_keys_are_left()
{
	[ -z "$(paxosctl get --prefix holdfast/once)" ]
}

life_of_a_runbook()
{
	any_store_start "$1"
	runbook <<-'END'
		once step migrate -- sh -c 'echo migrate >>log'
		image=$(once step build -- sh -c 'echo build >>log; echo "image $ONCE_KEY"')
		once step deploy -- sh -ec '
			once step web -- sh -c "echo web >>log"
			once step db -- sh -c "echo missing >&2; test -e ready && echo db >>log"'
		echo "$image"
	END
	run -1 once r -- ./runbook
	steps_are migrate:done build:done deploy:failed deploy/web:done deploy/db:failed
	[ "$(once show r deploy/db 2>&1)" = missing ]
	[ "$(once status -j r | jq .until)" = null ]
	run -122 once r -- ./runbook other
	touch ready
	run -0 --separate-stderr once r -- ./runbook
	assert_output_is 'image r/build'
	assert_file_is log $'migrate\nbuild\nweb\ndb'
	[ "$(once steps -j r | jq -sc 'map(.attempts)')" = '[1,1,2,1,2]' ]
	[ "$(paxosctl get -j --prefix holdfast/once | jq .lease | sort -u | wc -l)" = 1 ]

	once forget r deploy/web
	steps_are migrate:done build:done deploy:pending deploy/web:pending deploy/db:done
	[ "$(paxosctl get -j --prefix holdfast/once | jq -s 'map(.lease | values) |
		length')" = 0 ]
	run -0 --separate-stderr once --keep-for 1s r -- ./runbook
	assert_output_is 'image r/build'
	assert_file_is log $'migrate\nbuild\nweb\ndb\nweb'
	wait_until 60 no_keys_are_left

	run -1 once r -- sh -c 'seq 130 | xargs -P 2 -I {} once step {} -- true; false'
	[ "$(once steps r | grep -c 'done')" = 130 ]
	once forget r
	no_keys_are_left
}

# bats test_tags=slow,ci
@test "once: a runbook resumes, repeats a step and expires, on a local store" {
	life_of_a_runbook local
}

# bats test_tags=slow
@test "once: a runbook resumes, repeats a step and expires, on paxosd" {
	life_of_a_runbook paxosd
}

# bats test_tags=slow
@test "once: a runbook resumes, repeats a step and expires, on PostgreSQL" {
	life_of_a_runbook postgres
}

# bats test_tags=slow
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
	runbook <<<'version=$(once step approve --manual); echo "$version" >approved'
	once r -- ./runbook 2>log 3>&- &
	wait_until 60 steps_are approve:waiting
	run -75 once forget r approve
	once mark r approve --note ok --result 1.4
	wait $!
	assert_file_is approved 1.4
	grep -q 'once mark r approve' log
	run -124 once late -- once step approve --manual --time-limit 1ms
}

@test "once: a script that ignores the failure of a step has not succeeded" {
	run -123 once r -- sh -c 'once step a -- false; once step b -- true'
	assert_output_has 'its step a has not succeeded'
	run -123 once changed -- sh -c 'once step a -- true; once step b -- false & wait'
	run -123 once nested -- once step outer -- sh -c 'once step a/b -- true; true'
	once loop -- sh -c 'until once step a -- sh -c "[ \$ONCE_ATTEMPT = 3 ]"; do :; done'
}

@test "once: a script that ignores a usage error in a step has not succeeded" {
	run -123 once r -- sh -c 'once step a --retires 2 -- true; once step b -- true'
	assert_output_has 'has not succeeded'
	run -123 once empty -- sh -c 'once step "" -- true; once step b -- true'
	run -123 once early -- sh -c 'once --retries 2 step a -- true; once step b -- true'
	echo '[ $ONCE_ATTEMPT = 2 ] || exit 64' >job
	once loop -- sh -c 'until once step a -- sh job; do :; done'
}

@test "once: a failed runbook keeps its key until its parallel steps have ended" {
	runbook <<-'END'
		once step slow -- sh -c 'echo >begun; cat go' &
		cat begun
		once step bad -- false
	END
	mkfifo begun go
	once r -- ./runbook 2>errors 3>&- &
	wait_until 60 grep -q -e 'waiting for' -e discard errors
	run -75 once r -- ./runbook
	echo >go
	assert_job_status $! 1
	steps_are slow:done bad:failed
}

@test "once: a step does not trust the context of another user's run" {
	needs_root
	cp "$HOLDFAST_BIN/once" .
	chmod o+x "$BATS_RUN_TMPDIR"
	install -d -o 65534 theirs
	setpriv --reuid=65534 --regid=65534 --clear-groups ./once -s local:theirs/store r -- \
		sh -c 'cd theirs; echo "$ONCE_RUN" >new; mv new run; exec tail -f /dev/null' 3>&- &
	wait_until 60 test -e theirs/run
	ONCE_RUN=$(<theirs/run) run -69 once step a -- touch ran
	[ ! -e ran ]
}

@test "once: steps use the run's store, whatever the script changes" {
	mkdir elsewhere bin
	printf 'pwd; echo "$HOLDFAST_STORE ${HOLDFAST_USER-hidden}"\n' >bin/show
	chmod +x bin/show
	HOLDFAST_USER=name:secret run -0 --separate-stderr once -s local:store.db r -- sh -ec '
		PATH=$PWD/bin:$PATH; cd elsewhere; export HOLDFAST_STORE=http://127.0.0.1:1
		once step outer -- once step inner -- show'
	assert_output_is "$PWD/elsewhere"$'\nhttp://127.0.0.1:1 hidden'
	steps_are outer:done outer/inner:done
}

# bats test_tags=slow
@test "once: steps use the run's password, which their commands do not get" {
	any_store_start paxosd
	echo secret | paxosctl user add root
	paxosctl user grant-role root root
	paxosctl auth enable
	HOLDFAST_USER=root:secret once r -- once step outer -- once step inner -- env >out
	run -1 grep secret out
}

@test "once: a step is refused outside a run, after its end, and after a takeover" {
	run -64 once step a -- touch ran
	once r -- sh -c 'echo "$ONCE_RUN" >variable'
	ONCE_RUN=$(<variable) run -69 once step a -- touch ran
	run -120 once taken -- sh -c 'paxosctl del holdfast/once/taken; once step a -- touch ran'
	assert_output_has 'was taken over or deleted'
	run -64 once $'tab\tkey' -- once step a -- touch ran
	[ ! -e ran ]
}

@test "once: steps that have outlived the record of their run are not replayed" {
	runbook <<<'once step a -- sh -c "echo >>log"'
	once --keep-for 0 r -- ./runbook
	paxosctl del holdfast/once/r
	once r -- ./runbook
	[ "$(wc -l <log)" = 2 ]
}

@test "once: truncated output fails a replayed step only if it is captured" {
	runbook <<-'END'
		once step log -- seq 200000
		once step outer -- once step inner -- seq 200000
		[ ! -e capture ] || x=$(once step log -- seq 200000)
		test -e ready
	END
	once r -- ./runbook >/dev/null || :
	touch capture ready
	run -74 sh -c 'once r -- ./runbook >/dev/null'
	rm capture
	once r -- ./runbook >/dev/null
	once r -- ./runbook >/dev/null
}

@test "once: gc deletes an unfinished runbook only with --crashed" {
	run -1 once r -- once step a -- false
	[ -z "$(once gc --older 0)" ]
	[ "$(once gc --older 0 --crashed)" = r ]
	no_keys_are_left
}

# bats test_tags=slow
@test "once: a step waits for an unavailable store" {
	any_store_start paxosd
	mkfifo gate
	once --lost-after 1h --wait 5m r -- sh -c 'touch started; read -r _ <gate
		once step a -- touch ran' 2>log 3>&- &
	run_pid=$!
	wait_until 60 test -e started
	kill -STOP "$store_pid"
	echo >gate
	wait_until 60 grep -q 'waiting for the store' log
	kill -CONT "$store_pid"
	wait "$run_pid"
	[ -e ran ]
}

@test "once: a step whose input comes from a step that has failed is not done" {
	runbook <<<'once step dump -- cat data | once step upload -- tee uploaded'
	run ! once r -- ./runbook
	echo rows >data
	once r -- ./runbook
	assert_file_is uploaded rows
}

@test "once: a runbook does not succeed by skipping a step that has failed earlier" {
	runbook <<<'[ -e begun ] || once step deploy -- sh -c "touch begun; false"'
	run -1 once r -- ./runbook
	run -123 once r -- ./runbook
	assert_output_has 'its step deploy has not succeeded'
	once mark r deploy --note 'finished by hand'
	once r -- ./runbook
}

@test "once: a captured step is not replayed without its output after a mark or a probe" {
	echo 'echo lost; kill -9 $$' >build
	for policy in refuse 'ask:echo found'; do
		runbook <<-END
			image=\$(once step build --on-crash '$policy' -- sh build)
			echo "\$image" >deployed
		END
		run -120 once r -- ./runbook
		[ "$policy" != refuse ] || once mark r build --note built
		run -74 once r -- ./runbook
		assert_output_has --result
		[ ! -e deployed ]
		once mark r build --note built --result app
		once r -- ./runbook
		assert_file_is deployed app
		rm deployed
		once forget r
	done
}

@test "once: the first word after -- is not taken for a name" {
	run -64 once run -- env touch ran
	run -64 once r -- once step -- env touch ran
	[ ! -e ran ]
}

@test "once: the success of one command does not hide another that has the same step name" {
	run -123 once r -- sh -c 'for x in a b; do once step deploy -- echo $x; done; true'
}

@test "once: a probe does not consume the input of the command" {
	echo '[ $ONCE_ATTEMPT != 1 ] || kill -9 $$; wc -l' >count
	run -120 once r -- sh count
	[ "$(seq 3 | once --on-crash 'ask:cat; exit 1' r -- sh count)" = 3 ]
}

@test "once: a command that crashes inside a wrapper has an unknown outcome" {
	run -120 once r -- dlock l -- sh -c 'kill -HUP $$'
}
