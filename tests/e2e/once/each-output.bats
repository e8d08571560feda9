#!/usr/bin/env bats
# once each: --output-dir, --label, and output that cannot be stored or written.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook
load ../../lib/batch

@test "large output: the call that prints it says so, and its hint keeps the file" {
	local batch=(--max-out 9 b -c 'act "$1"; echo "output of $1"')

	printf 'a\nb\n' >items
	touch b.fail
	once each "${batch[@]}" <items >results 2>errors && false
	grep 'the output of 1 item exceeds --max-out' errors
	grep '^hint: fix the cause, and repeat the call with >>FILE' errors
	rm b.fail
	once each -q "${batch[@]}" <items >>results 2>errors
	assert_file_is results $'output of a\noutput of b'
	grep 'the output of 1 item exceeds --max-out' errors
	run -1 grep '>>FILE' errors
	once each -q "${batch[@]}" <items >>results 2>errors
	[ ! -s errors ]
	once each -q "${batch[@]}" <<<c >>log 2>&1
	assert_file_is log 'output of c'
	API_TOKEN=t0ken-1234567 run_tool once each -q masked -c 'echo "$1 $API_TOKEN"' <<<a
	assert_status 0
	assert_stderr_has 'a repeated call cannot print it again'
	assert_stderr_has 'with >>FILE'
	run_tool once each -q whole -- echo <<<a
	assert_stderr_is ''
}

@test "full disk: the hint says how to get the output that was not written" {
	run -74 sh -c 'seq 2 | once each b -- echo >/dev/full'
	assert_output_has 'hint: the output that was not written is stored; '
	assert_equal "$(seq 2 | once each -q b -- echo)" $'1\n2'
	run -74 sh -c 'echo long | once each --max-out 1 cut -- echo >/dev/full'
	assert_output_has 'its output is lost'
	assert_output_has 'once forget cut/long'
	truncate -s 1G results
	run -74 bash -c 'ulimit -f 100000; once each appended -- echo <<<a >>results'
	assert_output_has 'run for example: once show appended/a'
	assert_equal "$(once show appended/a)" a
}

@test "slow reader: output that SIGTERM has cut off does not count as printed" {
	mkfifo pipe
	exec {reader}<>pipe
	once each b -- seq <<<300000 >pipe 2>errors 3>&- &
	wait_until 60 items_are 300000:done
	kill -TERM $!
	assert_job_status $! 143
	exec {reader}>&-
	grep '^hint: an item is done, but its output is lost' errors
}

# without_reader COMMAND...: run a command whose standard output is a pipe that has no reader.
without_reader()
{
	perl -e 'pipe my $in, my $out or die; open STDOUT, ">&", $out or die; exec @ARGV' -- "$@"
}

@test "lost reader: the first output that is not stored whole stops the batch, and stays done" {
	printf '%s\n' a b too-long c >items
	run -74 without_reader once each --max-out 5 b -- echo <items
	assert_output_has 'b/too-long: done, but its output is missing'
	assert_output_has 'once forget b/too-long'
	items_are a:done b:done too-long:done
	API_TOKEN=t0ken-1234567 run -74 without_reader once each c -c 'echo "$1 $API_TOKEN"' <items
	assert_output_has '3 not started'
}

@test "lost reader: a log stops nothing, and neither does output that is stored" {
	seq 1001 1003 >items
	without_reader sh -c 'once each --max-out 1 one -- echo 2>&1' <items
	without_reader sh -c 'once each -j 2 --max-out 1 two -- echo 2>&1' <items
	without_reader sh -c 'once each --max-out 1 errors -c "echo \$1; echo \$1 >&2" 2>&1 >out' \
		<items
	cmp out items
	without_reader once each stored -- echo <items
	assert_equal "$(once each stored -- echo <items)" "$(<items)"
}

@test "lost reader: a batch outlasts its terminal" {
	touch a.hold
	printf '%s\n' a b c >items
	echo 'once each -j 2 --max-out 1 b -c "act a; echo \$1" <items; echo $? >status' >work
	script -qec 'trap "" HUP; setsid sh work & await test -s a.held' /dev/null </dev/null 3>&-
	rm a.hold
	wait_until 60 test -s status
	assert_file_is status 0
}

@test "missing output: a call names every such item, even if its reader has left" {
	local batch=(b -c 'if (($1 > 1)); then echo "$1"; else seq 20000; fi')

	once each "${batch[@]}" <<<1 >/dev/null
	seq 2 50 | once each --max-out 1 "${batch[@]}" >/dev/null
	seq -f 'once: b/%g: done, but its output is missing' 2 50 >expected
	seq 50 >items
	run_tool once each "${batch[@]}" <items
	assert_status 74
	grep 'is missing' <<<"$stderr" | cmp - expected
	run -74 without_reader once each "${batch[@]}" <items
	grep 'is missing' <<<"$output" | cmp - expected
}

# missing_items: print the items of the batch whose output the last run has called missing.
missing_items()
{
	sed -n 's|^once: b/\(.*\): done, but its output is missing$|\1|p' <<<"$output"
}

@test "missing output: a replay that cannot be written names every item that has any" {
	local batch=(b -c
		'if (($1 % 20 == 0)); then seq 20000; elif (($1 > 1)); then echo "$1"; fi')

	seq 50 >items
	once each "${batch[@]}" <items >/dev/null
	run -74 sh -c '"$@" >/dev/full' sh once each "${batch[@]}" <items
	assert_equal "$(missing_items)" "$(seq 2 50)"
	mkdir -p out/3 out/45
	run -74 once each --output-dir out "${batch[@]}" <items
	assert_output_has 'out/3: cannot write output'
	assert_equal "$(missing_items)" $'3\n45'
	assert_file_is out/50 50
}

@test "background process: one that still holds the output leaves its item done, with status 0" {
	touch service.hold
	assert_equal "$(once each b -c 'act "$1" & echo started' <<<service 2>errors 3>&-)" started
	grep 'a background process still holds' errors
	grep '1 of 1 done' errors
	once each b -c 'act "$1" & echo started' <<<service
}

@test "standard error: a success keeps its last 4K, and a failure keeps more" {
	printf '%s\n' true false | once each b -c 'seq 10000 >&2; "$1"' 2>errors && false
	assert_equal "$(grep -c '^1$' errors)" 2
	once show b/true 2>&1 | grep -x '[0-9]*' |
		cmp - <(seq 10000 | tail -c 4096 | grep -x '[0-9]*')
	assert_equal "$(once show b/false 2>&1 | grep -cx '[0-9]\+')" 10000
}

@test "output-dir: each success gets a file of any size, and a failure gets none" {
	local batch=(-j 2 --output-dir out b -c 'seq "$1"; act "$1"; echo log >&2')

	printf '%s\n' 0 3 4 1000000 >items
	touch 4.fail
	umask 027
	run_tool once each "${batch[@]}" <items
	assert_status 1
	assert_output_is ''
	assert_stderr_has $'1\n2\n3\n4\n'
	[[ $stderr != *--max-out* ]]
	assert_equal "$(find out -mindepth 1 -printf '%f:%m\n' | sort | xargs)" \
		'0:640 1000000:640 3:640'
	rm 4.fail
	once each "${batch[@]}" <items
	while read -r item; do
		seq "$item" | cmp - "out/$item"
	done <items
}

@test "output-dir: items get distinct names inside the directory" {
	local long

	long=$(printf 'é%.0s' {1..200})
	printf '%s\0' a/b a%2Fb .. ../x -rf $'a\nb' 'a#b' 'a b.txt' "${long}1" "${long}2" >items
	once each -0 --output-dir out/ b -- printf '%s\0' <items
	assert_equal "$(find out -type f -name '*[^0-9a-f]*' ! -name 'é*' -printf '%f\n' |
		LC_ALL=C sort)" \
		"$(printf '%s\n' %2Drf %2E. %2E.%2Fx 'a b.txt' a%0Ab a%23b a%252Fb a%2Fb)"
	cat out/* | sort -z | cmp - <(sort -z items)
}

@test "output-dir: a done item without a file gets it from the store, or the status is 74" {
	local count

	for count in 3 40; do
		seq 1001 $((1000 + count)) >items
		echo too-long >>items
		once each --max-out 5 "b$count" -- echo <items >/dev/null
		mkdir "out$count"
		echo mine >"out$count/1002"
		run_tool once each --output-dir "out$count" "b$count" -- echo <items
		assert_status 74
		assert_stderr_has "restore or create out$count/too-long"
		assert_equal "$(cat "out$count"/100[123] | xargs)" '1001 mine 1003'
		assert_equal "$(find "out$count" -type f | wc -l)" "$count"
		follow 0 "once forget b$count/too-long"
		once each --output-dir "out$count" "b$count" -- echo <items
		assert_file_is "out$count/too-long" too-long
	done
}

@test "output-dir: no input, and no result of another batch, is overwritten" {
	echo data >input
	run -74 once each --output-dir . sums -- sha256sum <<<input
	assert_output_has './input already exists, but its item is not done'
	touch input.fail
	each 1 input
	each 74 input --output-dir .
	assert_file_is input data
}

@test "output-dir: a batch whose results expire can repeat as its hint says" {
	local batch=(--keep-for 1h b -c 'act "$1"; wc -l <effects') option

	once each --output-dir out "${batch[@]}" <<<a
	once forget b/a # like an expiry, this leaves the file without a record
	run -74 once each --output-dir out "${batch[@]}" <<<a
	option=$(grep -o -e '--output-dir "[^"]*"' <<<"$output")
	eval "once each $option \"\${batch[@]}\"" <<<a
	assert_equal "$(cat out/a out-*/a)" $'1\n2'
}

@test "output-dir: a file that the command writes or moves there stays, and the batch stops" {
	local command

	for command in 'sort -o "out/$1" "$1"' 'mv "$1" out' \
		'mv "$1" kept; ln -s ../kept "out/$1"'; do
		rm -rf out
		echo data | tee a >b
		run_tool once each --output-dir out "b${#command}" -c "$command" <<<$'a\nb'
		assert_status 74
		assert_stderr_has '1 of 2 done, 1 not started'
		assert_stderr_has 'if the command writes its own files, omit --output-dir'
		once each "b${#command}" -c "$command" <<<$'a\nb'
		assert_equal "$(ls -A out && cat out/*)" $'a\nb\ndata\ndata'
	done
}

@test "output-dir: a rerun keeps the file that a crashed command has moved there" {
	local batch=(--output-dir out --on-crash rerun b
		-c '((ONCE_ATTEMPT > 1)) || { mv "$1" out; exit 120; }; act "$1"')

	echo data | tee a >b
	run -120 once each "${batch[@]}" <<<$'a\nb'
	run -74 once each "${batch[@]}" <<<a
	touch b.fail
	run -1 once each "${batch[@]}" <<<b
	run -74 once each "${batch[@]}" <<<b
	assert_output_has 'omit --output-dir'
	items_are a:done b:failed
	assert_equal "$(cat out/a out/b | xargs)" 'data data'
}

# crash_after_file ITEM ARG...: kill a batch after it has named the file, but before the result.
crash_after_file()
{
	: >hung
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so once each "${@:2}" <<<"$1" 3>&- &
	wait_until 60 test -s hung
	kill -KILL $!
	rm hung
	wait_until 60 sh -c 'once status "b/$0" | grep -q crashed' "$1"
}

@test "output-dir: a rerun replaces the file that once has written, unless that was changed" {
	local batch=(--output-dir out --on-crash rerun b -c 'act "$1"; echo "$1 $ONCE_ATTEMPT"')

	compile_preload hung_sync
	crash_after_file a "${batch[@]}"
	crash_after_file a "${batch[@]}"
	assert_file_is out/a 'a 2'
	touch a.fail
	run -1 once each "${batch[@]}" <<<a
	rm a.fail
	once each "${batch[@]}" <<<a
	assert_file_is out/a 'a 4'
	crash_after_file b "${batch[@]}"
	echo 'b 9' >out/b
	run -74 once each "${batch[@]}" <<<b
	assert_file_is out/b 'b 9'
	assert_equal "$(ls -A out)" $'a\nb'
}

@test "output-dir: a crashed command leaves no file, and a probe writes none" {
	local batch=(--output-dir out b -c 'echo "$1"; exit 120')

	run -120 once each "${batch[@]}" <<<a
	run -74 once each --on-crash 'ask:echo found' "${batch[@]}" <<<a
	assert_equal "$(ls -A out)" ''
}

@test "output-dir: of a failed item's file, only the last 4K are shown" {
	once each --output-dir out b -c 'seq "$1"; false' <<<100000 2>errors && false
	head -c 4096 errors | cmp - <(seq 100000 | tail -c 4096)
}

@test "output-dir: a file that is cut short gets no name" {
	run -74 bash -c \
		'ulimit -f 2000; echo 4M | once each --output-dir out b -c "head -c \$1 /dev/zero"'
	assert_output_has 'its output is lost'
	assert_equal "$(ls -A out)" ''
}

@test "output-dir: an item whose standard output is still held gets no file, and status 74" {
	local batch=(--output-dir out b -c 'echo start; [ "$1" = log ] && exec >&2; cat gate &')

	mkfifo gate
	run -0 once each "${batch[@]}" <<<log 3>&-
	echo >gate
	run once each "${batch[@]}" <<<data 3>&-
	echo >gate
	assert_status 74
	assert_output_has 'b/data: no file written: the output may be incomplete'
	run -74 once each "${batch[@]}" <<<data
	assert_output_has 'was not stored whole'
	assert_equal "$(ls -A out)" log
}

@test "output-dir: the file is written before the flush" {
	compile_preload hung_sync
	touch hung
	HUNG_SYNC=$PWD/hung LD_PRELOAD=$PWD/hung_sync.so start_each a --output-dir dir
	wait_until 60 test -s hung
	[ -f dir/a ]
	items_are a:running
	rm hung
	wait "$run_pid"
}

@test "output-dir: a file that cannot be written stops the batch, but its item is done" {
	run -74 once each --output-dir absent/out b -- act <<<a
	assert_output_has 'absent/out: cannot write to this directory'
	once each --dry-run --output-dir out b -- act <<<a
	[ ! -e out ]
	mkdir -p out/a
	printf 'a\nb\n' >items
	run -74 once each --output-dir out b -c 'act "$1"; echo "$1"' <items
	assert_output_has 'b/a: no file written'
	assert_output_has 'move out/a away, and repeat the call'
	items_are a:done
	run -74 once each --output-dir out b -c 'act "$1"; echo "$1"' <items
	assert_output_has 'out/a: cannot write output'
	rmdir out/a
	once each --output-dir out b -c 'act "$1"; echo "$1"' <items
	assert_equal "$(cat out/*)" $'a\nb'
	effects_are a b
}

@test "label: each line starts with its item, also in a replay, but not in the store" {
	local batch=(-q b -c 'printf "1\n\n3"; echo log >&2 # $1')

	printf 'a\nb\tc\n' >items
	printf 'a\t%s\n' 1 '' 3 >expected
	printf 'b\\tc\t%s\n' 1 '' 3 >>expected
	once each --label "${batch[@]}" <items 2>errors | cmp - expected
	assert_file_is errors $'a\tlog\nb\\tc\tlog'
	once each --label "${batch[@]}" <items | cmp - expected
	once each "${batch[@]}" <<<a | cmp - <(printf '1\n\n3')
	run -1 once each --label failed -c 'echo result; false "$1"' <<<a
	assert_output_has $'a\tresult'
	assert_equal "$(once each -q --label silent -- true <<<a 2>&1)" ''
}

@test "label: large output is labeled line by line, and a file of --output-dir is not" {
	once each -q --label --max-out 0 b -- seq <<<300000 2>/dev/null |
		cmp - <(seq -f $'300000\t%.0f' 300000)
	run -0 once each -q --label --output-dir out c -c 'echo data; echo log >&2 # $1' <<<a
	assert_output_is $'a\tlog'
	assert_file_is out/a data
}

@test "label: with -j 1, labeled output appears as it is written" {
	touch a.hold
	printf 'a\nb\n' |
		once each -q --label b -c 'printf "$1 "; printf begins; act "$1"' >log 2>&1 3>&- &
	wait_until 60 grep -q 'a begins' log
	rm a.hold
	wait $!
	assert_file_is log $'a\ta begins\nb\tb begins'
}
