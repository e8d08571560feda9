#!/usr/bin/env bats
# once each: its input, keys, output and exit status. each-failures.bats has crashes and outages.
# shellcheck disable=SC2016,SC2094,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/runbook
load ../../lib/batch

@test "each: every item runs once, whatever its position in a changed list" {
	each 0 'b c'
	assert_stderr_has 'b: 2 of 2 done, in '
	each 0 'a b c a'
	assert_stderr_has '3 of 3 done (1 by this call), 1 duplicate skipped'
	effects_are b c a
	each 0 'a b c' -q
	assert_stderr_is ''
	run_tool once each b -- act </dev/null
	assert_status 0
	assert_stderr_has '0 items'
}

@test "each: the status describes the whole list, and each call retries a failure once, last" {
	touch b.fail
	each 1 'a b c'
	assert_stderr_has '2 of 3 done, 1 failed'
	assert_stderr_has 'not done: b (status 1)'
	assert_equal "$(grep -c ^hint: <<<"$stderr")" 1
	each 1 'a b c'
	assert_equal "$(wc -l <b.ids)" 2
	ids_count 1 b.ids
	rm b.fail
	each 0 'a b c d'
	effects_are a c d b
}

@test "each: the item replaces {}, is appended, or is \$1, and is never shell text" {
	local item='a  b;$HOME'\''{}*'

	assert_equal "$(once each -q 1 -- echo '<{}{}>' x <<<"$item")" "<$item$item> x"
	assert_equal "$(once each -q 2/ -- echo x <<<"$item")" "x $item"
	assert_equal "$(once each -q 3 -c 'echo "$ONCE_KEY {} $2" "$1"' more <<<i)" '3/i {} more i'
	assert_equal "$(once list 2 | cut -f 1)" "2/$item"
	HOME=/elsewhere once each 2 -- echo x <<<"$item"
	assert_equal "$(printf 'a\nb\n' | once each -q 4 -c 'cat; echo "$1"')" $'a\nb'
}

@test "each: lines are text, and items of -0 are bytes" {
	printf '\xef\xbb\xbfa\r\n\r\n \nb' | once each b -- act
	printf 'a\r\nc\r\n' | iconv -t UTF-16 | once each b -- act
	effects_are a b c
	printf 'x\r\ny\0\0z' | once each -0 zero -- printf '[%s]' >out
	cmp out <(printf '[x\r\ny][z]')
	run -65 once each b -- act < <(printf 'long enough\nd\0e\0')
	assert_output_has ' -0'
	effects_are a b c
}

@test "each: long items get distinct keys, and one that no command can take fails alone" {
	local long

	long=$(printf 'é%.0s' {1..200})
	printf '%s\n' "${long}1" "${long}2" >items
	once each b -- echo <items >first
	once each b -- echo <items | sort | cmp - items
	assert_equal "$(once list b/ | cut -f 1 | iconv -f UTF-8 | grep -c '#[0-9a-f]\{32\}$')" 2
	once each even -- true <items
	once list | iconv -f UTF-8 >/dev/null
	run -1 once each huge -- true < <(printf '%0200000d\nshort\n' 0)
	assert_output_has '1 of 2 done, 1 failed'
}

@test "each: mistakes in the call run nothing" {
	run -64 once each -- act <<<a
	assert_output_has PREFIX
	run -64 once each '' -- act <<<a
	run -64 once each b <<<a
	run -64 once each b -c 'act {} $HOME' <<<a
	run -64 once each b -- act <(echo) <<<a
	run -64 script -qec 'once each b -- act' /dev/null </dev/null
	assert_output_has 'is a terminal'
	effects_are
	once run each -- act key
}

@test "each: the output of an item stays together, and that of a failure is no result" {
	local text='echo "$1 begins"; touch "$1"; await test -e a -a -e b; seq 30000
		echo "$1 ends" >/dev/stdout; [ "$1" != c ]'

	printf 'a\nb\nc\n' | once each -j 2 b -c "$text" 2>errors | cat >out
	assert_equal "$(grep -v '^[0-9]' out | xargs -n 4 | sort | xargs)" \
		'a begins a ends b begins b ends'
	assert_equal "$(wc -l <out)" 60004
	assert_equal "$(grep -c '^c begins\|^c ends' errors)" 2
}

@test "each: a file of results is complete after every call, and a log gets only new output" {
	local count

	for count in 3 100; do # a long list is read in another way
		seq "$count" >items
		head -n 2 items | once each "b$count" -- echo >results
		once each -j 3 "b$count" -- echo <items >results
		sort -n results | cmp - items
		once each -q "b$count" -- echo <items >results 2>&1
		sort -n results | cmp - items
		once each "b$count" -- echo <items | sort -n | cmp - items
		assert_equal "$(once each -q "b$count" -- echo <items 2>&1)" '' # as under cron
		echo new | cat items - | once each "b$count" -- echo >>"log$count"
		assert_file_is "log$count" new
	done
}

@test "each: a script's log gets no output twice, and an emptied one is told what is missing" {
	for _ in 1 2 3; do
		once each -q b -- echo did <<<a
	done >log 2>&1
	assert_file_is log 'did a'
	once each --max-out 3 long -- echo <<<long-item >log 2>&1
	run -74 bash -c 'once each long -- echo <<<long-item >log 2>&1'
	grep 'the output is incomplete' log
	grep 'open the log with >>' log
	once each long -- echo <<<long-item >>log 2>&1
}

@test "each: output that cannot be replayed or written is an error" {
	assert_equal "$(once each -q --max-out 3 b -- echo <<<long-item)" long-item
	run_tool once each b -- echo <<<long-item
	assert_status 74
	assert_output_is ''
	assert_stderr_has 'add >&2'
	once each b -- echo <<<long-item >&2
	run -74 sh -c 'seq 5 | once each full -- echo >/dev/full'
	assert_output_has '4 not started'
	seq 50 | once each head -- seq 30000 | true
	assert_equal "$(once list head/ | grep -c 'done')" 50
}

@test "each: stored output is masked" {
	API_TOKEN=t0ken-1234567 once each b -c 'echo "$1 $API_TOKEN" >&2' <<<a
	assert_equal "$(once show b/a 2>&1)" 'a *************
once: warning: b/a: the stored output is truncated or masked'
}

@test "each: a changed command or variable runs nothing, unless --diverge excuses it" {
	local count

	for count in 2 50; do
		seq "$count" >items
		DB=a once each "b$count" -c ': "$DB" "$1"' <items
		once each "c$count" -- true <items
		sed -i '1i new' items
		DB=b run -122 once each "b$count" -c ': "$DB" "$1"' <items
		assert_output_has 'add --diverge DB='
		run -122 once each "c$count" -- act <items
		run -122 once each --match v2 "c$count" -- true <items
		run -122 once each --diverge 1 "c$count" -- act <items
		run -1 once status "b$count/new"
		once each --diverge '*' "c$count" -- act <items
		DB=b once each --diverge DB= "b$count" -c ': "$DB" "$1"' <items
	done
	effects_are new new
}

@test "each: it finishes a batch that xargs has begun, and once KEY replays its items" {
	touch b.fail
	run -123 xargs -n 1 -I {} once -q --keep always --keep-for 90d b/{} -- act {} <<<$'a\nb'
	rm b.fail
	each 1 'a b c' --keep-for 1h
	follow 0 'once forget b/b'
	each 0 'a b c'
	once b/c -- act c
	assert_equal "$(once status -j b/c | jq '.until != null')" true
	once text/a -c 'act "$1"' a
	once each text -c 'act "$1"' <<<a
	effects_are a c b a
}

@test "each: a batch can be a step, but an item cannot have steps" {
	runbook <<<'printf "a\nb\n" >items; once step all -c "once each b -- act <items"'
	touch b.fail
	call 1
	rm b.fail
	call 0
	effects_are a b
	run -1 once outer -c 'echo x | once each inner -- once step {} -- act {}'
	run -1 once book/x -- once step {} -- false
	run -122 once each --diverge '*' book -- true <<<x
	assert_output_has 'unfinished runbook'
}

@test "each: a batch in a step is bound to its store" {
	runbook <<-'END'
		once step all -c 'echo a | once each -s local:$PWD/$(<place) $ONCE_ID -- act; false'
	END
	echo first >place
	call 1
	echo second >place
	call 122
	effects_are a
}

@test "each: retries repeat an item, and only the last attempt gives its output" {
	run_tool once each --retries 2 --retry-delay 0 b -c 'echo "$1 $ONCE_ATTEMPT"
		((ONCE_ATTEMPT == 3))' <<<a
	assert_status 0
	assert_output_is 'a 3'
	assert_stderr_has 'retry 2 of 2'
	touch c.fail
	each 1 c --retries 2 --retry-delay 0 --retry-on 7
	assert_equal "$(wc -l <c.ids)" 1
}

@test "each: a terminal shows the counts and the time left" {
	touch b.hold
	printf 'a\nb\n' >items
	script -qfec 'once each b -- act <items' screen </dev/null >/dev/null 3>&- &
	wait_until 60 grep -q '1 of 2, 1 running, .* left' screen
	rm b.hold
	wait $!
}

@test "a batch that is named in place of a key gets the hint for a batch" {
	local call

	each 0 a
	for call in 'status b' 'show b' 'show b/' 'status --exit-code b/'; do
		# shellcheck disable=SC2086 # the words of a call
		run ! once $call
		assert_output_has 'hint: this is a batch, '
		assert_output_has 'run: once status b/'
		[[ $output != *--slot* ]]
	done
	assert_equal "$(once status b/a | cut -f 2)" 'done'
	run -1 once forget b/other
	[[ $output != *batch* ]]
}

@test "forget PREFIX/: the hint starts the batch over, including its crashed items" {
	local name line

	once b-other -- true
	for name in b b/; do
		run -120 once each b -c 'echo "$1" >>ran; exit "$1"' <<<$'0\n1\n120'
		run -1 once forget -s "$HOLDFAST_STORE" "$name"
		assert_output_has 'hint: this is a batch, '
		line=${output##*run: }
		env -u HOLDFAST_STORE sh -c "$line"
		assert_equal "$(once list | cut -f 1)" b-other
	done
	assert_equal "$(xargs <ran)" '0 1 120 0 1 120'
}

@test "status PREFIX/: it prints the items that are not done, and the counts" {
	touch b.fail
	each 1 'a b c'
	run -3 once --keep 3 b/d -c 'exit 3'
	run_tool once status b/
	assert_status 0
	assert_equal "$(cut -f 1-3 <<<"$output" | xargs)" 'b/b failed 1 b/d answered 3'
	assert_stderr_is 'once: b/: 2 done, 2 failed'
	run -1 once status other/
	each 0 a
	run -3 once status --exit-code b/
	assert_output_has 'ONCE UNKNOWN - b/: cannot judge a batch'
	run -2 once status --exit-code other/
	once b/ -- true
	assert_equal "$(once status b/ | cut -f 1,2)" $'b/\tdone'
}
