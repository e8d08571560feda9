#!/usr/bin/env bats
# --assume-done records the keys, items and steps that it names, and runs no other work.
# shellcheck disable=SC2154,SC2016 # set by run; the scripts expand their own variables

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db PATH=$PWD:$PATH
	touch ledger
	printf '%s\n' '#!/bin/sh' 'echo "$1" >>ledger' \
		'[ ! -e "fail-$1" ] || exit "$(cat "fail-$1")"' >work
	chmod +x work
}

# script LINE...: write a runbook. A line that is a single word is a step of that name.
script()
{
	printf '%s\n' "$@" | sed -E 's/^[a-z]+$/once step & -- work &/' >script
}

assert_ledger()
{
	assert_equal "$(xargs <ledger)" "$*"
}

@test "assume-done: a named key is done and bound to its command, and its output is lost" {
	run -0 once --assume-done 'k[1]' --keep-for 1h 'k[1]' -- work k
	run -0 once 'k[1]' -- work k
	run -122 once 'k[1]' -- work other
	run -74 --separate-stderr once 'k[1]' -- work k
	once status -j 'k[1]' | jq -e '.state == "done" and .attempts == 1 and .until != null'
	run -0 once --assume-done 'daily.*' --slot month daily -- work daily
	assert_ledger
}

# shellcheck disable=SC2094 # the key is also called "file"
@test "assume-done: the original call replays with its file, pipe or here-document" {
	echo data >file
	for option in --assume-done='*' --quiet; do
		once "$option" file -- work file <file >&2
		echo data | once "$option" pipe -- work pipe >&2
		once "$option" text -- work text <<<data >&2
	done
	run -122 once file -- work file <work
	assert_ledger
}

@test "assume-done: a key that is not named does not run, but is replayed if it is done" {
	for pattern in other kk '*/step' ''; do
		run -69 once --assume-done "$pattern" --on-crash rerun k -- work k
		assert_output_has 'give --assume-done k;'
	done
	run -1 once status k
	once k -- work k
	once --assume-done other k -- work k
	assert_ledger k
}

@test "assume-done: it settles a failed or crashed key, but not one that is running" {
	echo 1 >fail-failed
	echo 120 >fail-crashed
	run -1 once failed -- work failed
	run -120 once crashed -- work crashed
	run -69 once --assume-done other --on-crash 'ask:work probe' crashed -- work crashed
	run -122 once --assume-done crashed crashed -- work other
	for key in failed crashed; do
		run -0 once --assume-done "$key" "$key" -- work "$key"
		run -0 once "$key" -- work "$key"
	done
	echo 'once --assume-done busy busy -- sh inner' >inner
	run -75 once busy -- sh inner
	assert_ledger failed crashed
}

@test "assume-done: a runbook stops at the first other step, and its hint resumes it" {
	script 'once step build --on-crash rerun -- work build' charge mail ship notify
	for shell in 'sh -e' sh; do
		# shellcheck disable=SC2086 # several words
		run -69 once --assume-done r/charge --assume-done=r/mail r -- $shell script
		assert_output_has 'add --assume-done r/ship'
		[ "$shell" = sh ] || once forget --unfinished r
	done
	hint=${output##*run: }
	assert_equal "$hint" 'once r -- sh script'
	once steps r | grep -P '^mail\tdone\t.*assumed done'
	$hint
	assert_ledger build build ship notify
}

@test "assume-done: no hint offers a call that would run a named step" {
	script 'tag=$(once step tag --value -- work tag)' 'once step charge -- work "$tag"' ship
	run -69 once --assume-done r/charge r -- sh -e script
	assert_output_has '--assume-done r/charge has recorded nothing'
	[[ $output != *'run: once r'* ]]
	run -74 once --assume-done r/tag --assume-done r/charge r -- sh -e script
	[[ $output != *'run: once r'* ]]
	once mark --note restored --result charge r tag
	run -69 once --assume-done r/tag --assume-done r/charge r -- sh -e script
	once r -- sh -e script
	assert_ledger ship
}

@test "assume-done: only a pattern that starts with an outer step's name enters that step" {
	script "once step outer -c 'echo entered >>ledger
		once step a -- work a; once step b -- work b'"
	run -69 once --assume-done 'r/*/a' r -- sh -e script
	assert_ledger
	run -69 once --retries 1 --assume-done r/outer/a r -- sh -e script </dev/null
	assert_output_has 'add --assume-done r/outer/b'
	once r -- sh -e script
	assert_ledger entered entered b
}

@test "assume-done: an unnamed step hides no named step of its parallel group" {
	script 'once step a --parallel g -- work a' 'once step b --parallel g -- work b' \
		"once step c --parallel g -c 'once step inner -- work inner'" last
	run -69 once --assume-done r/b --assume-done r/c/inner --assume-done r/last r -- sh script
	assert_equal "$(once steps r | cut -f 1,2 | xargs)" 'b done c done c/inner done'
	once r -- sh script
	assert_ledger a last
}

@test "assume-done: crashed, waiting and --may-fail steps become done, with the answer 0" {
	script 'once step approve --manual --time-limit 0.01' charge \
		'once step test --may-fail -- false || work refund'
	run -124 once r -- sh -e script
	run -69 once --assume-done r/approve r -- sh -e script
	echo 120 >fail-charge
	run -120 once r -- sh -e script
	run -69 once --assume-done r/approve r -- sh -e script
	once --assume-done 'r/*' r -- sh -e script
	once status --exit-code r
	assert_ledger charge
}

@test "assume-done: a runbook's own key finishes the whole run" {
	script charge mail
	echo 120 >fail-charge
	run -120 once r -- sh -e script
	run -0 --separate-stderr once --assume-done r r -- sh -e script
	once r -- sh -e script
	assert_ledger charge
	rm fail-charge
	run -0 once other -- sh -e script
	[[ $output != *unfinished* ]]
}

@test "assume-done: a batch records every named item, and runs no other" {
	echo 1 >fail-a
	run -1 once each pay -- work <<<a
	printf '%s\n' a b {1..40} >list
	run -0 --separate-stderr once each --dry-run --assume-done 'pay/[0-9]*' pay -- work <list
	assert_output_is ''
	assert_stderr_has 'nothing to run, 40 to record as done, 2 not named'
	run -69 once each -j 8 --max-failures 1 --on-crash rerun --assume-done 'pay/[0-9]*' pay \
		-- work <list
	assert_output_has '40 of 42 done'
	assert_output_has 'as in --assume-done pay/a;'
	rm fail-a
	run -0 once each pay -- work <list
	run -122 once each pay -- work other <<<7
	assert_ledger a b a
}

@test "assume-done: the manual's lines for a batch work if standard error is an empty file" {
	local line

	cp work pay
	cp work import
	echo ann >already-paid
	echo 120 >fail-17
	run -120 once each import -- ./import <<<17
	grep -h '^\(echo 17 | \)\?once each --\(assume-done\|on-crash ask:true\)' \
		"$HOLDFAST_SOURCE"/man/{once-each.1,holdfast-stores.7} >lines
	assert_equal "$(wc -l <lines)" 3
	while read -r line; do
		sh -c "$line" 2>errors || fail "$line" "$(<errors)"
	done <lines
	assert_ledger 17
}

@test "assume-done: a batch keeps the files of the items that it records" {
	mkdir out
	echo result >out/a
	once each --assume-done '*' --output-dir out pay -- work <<<a
	printf '%s\n' a b | once each --output-dir out pay -- work
	assert_file_is out/a result
	assert_ledger b
}

@test "assume-done: a pattern that ends with the slash enters nothing" {
	script charge
	run -69 once --assume-done k/ k -- work k
	run -69 once --assume-done r/charge/ r -- sh -e script
	assert_ledger
}

@test "assume-done: the keys and batches that a runbook calls obey its patterns" {
	local named=(--assume-done r/first --assume-done mail --assume-done 'pay/[ab]')

	printf '%s\n' a b c >list
	script first 'once mail -- work mail >&2' \
		"once step pay --on-crash rerun -c 'once each pay -- work <list >&2'" ship
	run -69 once --assume-done r/first r -- sh -e script
	assert_output_has 'mail: not run, because no --assume-done names it'
	run -69 once "${named[@]}" r -- sh -e script
	assert_output_has 'pay/c: not run, because no --assume-done names it'
	assert_ledger
	once r -- sh -e script
	assert_ledger c ship
}

@test "assume-done: a runbook does not start if its patterns cannot be passed on" {
	compile_preload full_environment
	script first 'once mail -- work mail >&2'
	LD_PRELOAD=$PWD/full_environment.so run -74 once --assume-done r/first r -- sh -e script
	assert_output_has 'cannot set ONCE_ASSUME_DONE'
	assert_ledger
}
