#!/usr/bin/env bats
# once each: what it concludes from the records of earlier calls, and how it reports that.
# A list of more than 32 items is read with listings, so several cases run with two sizes.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook
load ../../lib/batch

# make_directories COUNT: create one/ and two/, each with the files that the file items names.
make_directories()
{
	seq -f '%g.csv' "$1" >items
	mkdir -p one two
	(cd one && xargs touch) <items
	(cd two && xargs touch) <items
}

@test "directory: files of the same name in another directory are not skipped as done" {
	local count

	for count in 2 40; do
		make_directories "$count"
		env -C one once each "b$count" -- true <items
		env -C one once each "b$count" -- true <items
		run -122 env -C two once each "b$count" -- true <items
		assert_output_has 'for other files, choose another prefix; '
		assert_output_has 'add --diverge PWD='
		run -122 env -C two once each --diverge '*' "b$count" -- true <items
		env -C two once each --diverge PWD= "b$count" -- true <items
		run -122 env -C two once each "b$count" -- true <items
	done
}

@test "directory: an item is bound although its command has moved the file, or has crashed" {
	make_directories 1
	env -C one once each moved -- rm <items
	run -122 env -C two once each moved -- rm <items
	run -120 env -C two once each crashed -c 'exit 120 # $1' <items
	touch one/1.csv
	run -122 env -C one once each --on-crash rerun crashed -c 'exit 120 # $1' <items
}

@test "directory: other items, failures and older records are not bound" {
	local count

	for count in 2 40; do
		make_directories "$count"
		env -C one once each "absent-here$count" -- true <items
		once each "absent-here$count" -- true <items
		once each "absent-there$count" -- true <items
		env -C one once each "absent-there$count" -- true <items
		sed "s,^,$PWD/one/," items >paths
		env -C one once each "absolute$count" -- true <paths
		env -C two once each "absolute$count" -- true <paths
	done
	run -1 env -C one once each failed -- test -s <<<1.csv
	echo data >two/1.csv
	env -C two once each failed -- test -s <<<1.csv
	env -C one once key/1.csv -- true 1.csv
	env -C two once each key -- true <<<1.csv
}

@test "directory: another host may use another directory" {
	unshare -Uru true || skip 'needs a user namespace'
	make_directories 2
	env -C one once each b -- true <items
	env -C two unshare -Uru sh -c 'hostname other && once each b -- true' <items
}

@test "listing: a final failure, another command and an unset variable are not taken for done" {
	seq 40 >items
	run -3 once --keep 3 b/1 -c '(($1 > 1)) || exit 3' 1
	run -1 once each -q b -c '(($1 > 1)) || exit 3' <items
	assert_output_has 'not done: 1 (status 3)'
	assert_output_has 'once forget b/1'
	run -122 once each b -- true <items
	once each unset -c ': "${DB-}" "$1"' <items
	DB=a run -122 once each unset -c ': "${DB-}" "$1"' <items
	DB=a once each --diverge '*' unset -c ': "${DB-}" "$1"' <items
	DB=a once each set -c ': "${DB-}" "$1"' <items
	run -122 once each set -c ': "${DB-}" "$1"' <items
}

@test "listing: a failed item runs again, and a crashed one is not taken for done" {
	local batch=(-j 4 b -c '[ "$1" != 2 ] || kill -KILL $$; act "$1"')

	seq 40 >items
	touch 1.fail
	run -120 once each "${batch[@]}" <<<$'1\n2'
	rm 1.fail
	run -120 once each "${batch[@]}" <items
	assert_output_has '39 of 40 done, 1 crashed'
}

@test "listing: a key that holds something else stops the batch, and is not overwritten" {
	paxosctl put holdfast/once/b/2 junk
	run -65 once each b -- act < <(seq 40)
	assert_output_has 'b/2: the record is malformed'
	effects_are
	touch a.hold
	start_each 'a b'
	await_held a
	paxosctl put holdfast/once/b/b junk
	rm a.hold
	assert_job_status "$run_pid" 65
	effects_are a
}

@test "dry run: it prints the commands in their order, quoted, and changes nothing" {
	local before

	touch failed.fail
	each 1 'done failed'
	rm failed.fail
	before=$(paxosctl get --prefix holdfast)
	printf '%s\n' 'done' failed "it's \$new" >items
	run_tool once each --dry-run b -- act <items
	assert_status 0
	assert_output_is "act 'it'\\''s \$new'"$'\nact failed'
	assert_stderr_is 'once: b: dry run: 2 to run, 1 done'
	assert_equal "$(once each --dry-run -q --max-failures 1 b -- act <items | head -n 1)" \
		'act failed'
	assert_equal "$(once each --dry-run -q c -c 'echo "<$1>"' <<<'a  *' | sh)" '<a  *>'
	run -122 once each --dry-run b -- other <items
	assert_equal "$(paxosctl get --prefix holdfast)" "$before"
	effects_are 'done'
}

@test "dry run: a crashed or running item is not printed, and no probe runs" {
	run -120 once each c -- sh -c 'exit 120' <<<a
	printf 'a\nb\n' >items
	run_tool once each --dry-run --on-crash 'ask:act probe' c -- sh -c 'exit 120' <items
	assert_output_is "sh -c 'exit 120' b"
	assert_stderr_has '1 to run, 1 left to the ask: command'
	run -0 once each --dry-run --max-failures 1 c -- sh -c 'exit 120' <items
	assert_output_is \
		'once: c: dry run: nothing to run, 1 crashed, 1 held back by --max-failures 1'
	run -0 once each --dry-run --on-crash rerun c -- sh -c 'exit 120' <items
	assert_output_has '2 to run'
	effects_are
	touch a.hold
	start_each a
	await_held a
	each 0 a --dry-run
	assert_stderr_has 'nothing to run, 1 running elsewhere'
	rm a.hold
	wait "$run_pid"
}

@test "report: the hint for crashed items begins with --on-crash rerun" {
	run -120 once each b -c 'exit 120 # $1' <<<a
	assert_output_has 'hint: if a second run is harmless, add --on-crash rerun'
	run -120 once each --on-crash rerun b -c 'exit 120 # $1' <<<a
	assert_output_has 'hint: to finish the batch, repeat the call'
}

@test "report: the summary says when earlier output is left out" {
	local count

	for count in 2 40; do
		seq "$count" >items
		once each "b$count" -c '(($1 < 2)) || echo "$1"' <items >>results 2>first
		once each "b$count" -c '(($1 < 2)) || echo "$1"' <items >>results 2>second
		run -1 grep 'left out' first
		grep 'left out' second
		once each "silent$count" -- true <items
		run -0 once each "silent$count" -- true <items
		[[ $output != *'left out'* ]]
	done
}

@test "report: a cut replay gives 74 before a failure does, and no part of it is printed" {
	local count

	for count in 2 40; do
		seq 1000 $((1000 + count)) >items
		run -1 once each --max-out 3 "b$count" -c 'echo "$1"; (($1 > 1000))' <items
		run_tool once each "b$count" -c 'echo "$1"; (($1 > 1000))' <items
		assert_status 74
		assert_output_is ''
		assert_stderr_has "that of $count done items was not stored whole"
	done
}

@test "report: a replay that cannot be written is an error, unless its reader has left" {
	seq 3 | once each c -- echo >/dev/null
	run -74 sh -c 'seq 3 | once each c -- echo >/dev/full'
	seq 3 | once each d -c 'seq 30000 # $1' >/dev/null
	bash -o pipefail -c 'seq 3 | once each d -c "seq 30000 # \$1" | true'
}

@test "usage: the ask: command takes no placeholder" {
	run -64 once each --on-crash 'ask:grep -q {} ledger' b -- act <<<a
	assert_output_has 'write "$1" for it'
	run -64 once each --on-crash 'ask:test -e {.}.out' b -- act <<<a
	once each --on-crash 'ask:grep -q "${1}" ledger' b -- act <<<a
}

@test "replay: an item that has failed meanwhile gives no result, and is not done" {
	local batch=(b -c 'seq 30000; echo "$1"; act "$1"')

	printf 'a\nb\n' >items
	once each "${batch[@]}" <items >/dev/null
	mkfifo pipe
	once each "${batch[@]}" <items >pipe 2>errors 3>&- &
	{
		read -r # the call now waits for this reader, within the output of a
		once forget b/b
		touch b.fail
		run -1 once each "${batch[@]}" <<<b
		cat >out
	} <pipe
	assert_job_status $! 1
	assert_equal "$(tail -n 1 out)" a
	grep '1 of 2 done .* 1 failed' errors
}

@test "report: a refusal has no summary, an error no second hint, and long items are cut" {
	each 0 a
	run -122 once each b -- true <<<a
	[[ $output != *' of 1 done'* ]]
	run -1 once each missing -- ./missing <<<a
	[[ $output != *'repeat the call'* ]]
	run -1 once each --max-failures 0 long -- false < <(seq -f '%01000g' 11)
	assert_output_has '... (status 1), 1 more'
	assert_equal "$(grep -o '(status 1)' <<<"$output" | wc -l)" 10
	assert_output_has 'for the output of a failure, run for example: once show '
	run -1 once each -q quiet -- false < <(seq 21)
	assert_output_has '0 of 21 done'
	assert_output_has 'to go on despite failures, add --max-failures 0'
	run -64 once each "$(printf '%0222d' 0)" -- true <<<a
	run -64 once each ignored -c 'act fixed' <<<a
}

@test "runbooks: an item whose key is a finished runbook is done, and an expired one is new" {
	once --keep-for 1h b/a -- once step one -- true
	each 0 a --diverge '*'
	effects_are
	FIXED_CLOCK=$((EPOCHSECONDS + 86400)) with_clock fixed_clock each 0 a
	effects_are a
}
