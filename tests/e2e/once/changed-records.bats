#!/usr/bin/env bats
# Records that change after once gc or a batch has listed them, and before it acts on them. That
# call uses a proxy, which delays it; all others use the store directly.
# shellcheck disable=SC2154 # set by run and by the helpers
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell
# bats file_tags=slow,ci

load ../../lib/common
load ../../lib/store
load ../../lib/late_proxy
load ../../lib/runbook

deletion='"request_delete_range":\{"key":"holdfast/once/r"'

use_proxy()
{
	start_store paxosd
	start_late_proxy "$store_url"
	export HOLDFAST_STORE=$store_url
}

# start_delayed PATTERN SKIP VERB ARG...: start once, and wait until the proxy refuses a request
# that matches. That request is repeated until finish_delayed.
start_delayed()
{
	late_rule refuse "$1" "$2" 100000
	once "$3" -s "$late_url" --store-timeout 10m "${@:4}" <&0 >printed 3>&- &
	delayed=$!
	wait_until 60 grep -q '^refuse' "$late_log"
}

# finish_delayed STATUS
finish_delayed()
{
	late_reset
	assert_job_status "$delayed" "$1"
}

# yesterday COMMAND...
yesterday()
{
	FIXED_CLOCK=$((EPOCHSECONDS - 86400)) with_clock fixed_clock "$@"
}

@test "gc: an old failure is not deleted if the key has succeeded since the listing" {
	use_proxy
	touch a.fail
	yesterday run -1 once r -- act a
	rm a.fail
	start_delayed "$deletion" 0 gc --older 1h
	once r -- act a
	finish_delayed 0
	assert_no_output cat printed
	once r -- act a
	effects_are a
}

@test "gc: an old failure is not deleted if the key has crashed since the listing" {
	use_proxy
	run -1 once r -c 'test -e crash && exit 120'
	start_delayed "$deletion" 0 gc --older 0
	touch crash
	run -120 once r -c 'test -e crash && exit 120'
	finish_delayed 0
	assert_no_output cat printed
	run_is crashed
}

@test "gc: a runbook that has started again since gc read it keeps its steps" {
	use_proxy
	runbook <<<'once step a -- act a; once step b -- act b'
	call 0
	start_delayed "$deletion" 1 gc --older 0 # the first deletion requires that it has no steps
	once forget r
	touch b.fail
	call 1
	finish_delayed 0
	assert_no_output cat printed
	rm b.fail
	call 0
	effects_are a b a b
}

@test "gc: it does not name a key that another call has deleted" {
	use_proxy
	once r -- true
	start_delayed "$deletion" 0 gc --older 0
	once forget r
	finish_delayed 0
	assert_no_output cat printed
}

@test "gc: a deletion that arrives late spares a new result, and does not name its key" {
	use_proxy
	yesterday once r -- true
	late_rule hold "$deletion"
	start_delayed '"key":"holdfast/once/r"' 0 gc --older 1h
	once forget r
	once r -- act a
	finish_delayed 0
	late_deliver
	assert_no_output cat printed
	run_is 'done'
}

@test "gc: it does not exit with 69 if the response to its only deletion was lost" {
	use_proxy
	once r -- true
	late_rule lose "$deletion"
	late_rule refuse '"key":"holdfast/once/r"' 0 100000
	touch_when refused grep -q '^refuse' "$late_log"
	run -120 hold_clock_until refused once gc -s "$late_url" --store-timeout 1s --older 0
	run -1 once status r
}

# The later attempt has another salt, so its hashes look as if no variable had been set.
@test "listing: an item that was done with other variables is not judged by a later attempt's" {
	local job=(-c 'act "${DB-}$1"')

	use_proxy
	DB=old once b/1 "${job[@]}" 1
	seq 40 >items
	start_delayed '"key":"holdfast/once-var/b/"' 0 each b "${job[@]}" <items
	once forget b/1
	touch new1.fail
	DB=new run -1 once b/1 "${job[@]}" 1
	finish_delayed 0
	grep -x 1 effects
}
