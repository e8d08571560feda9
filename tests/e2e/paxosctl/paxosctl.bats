#!/usr/bin/env bats
# The verbs of paxosctl, with the same cases on every available store. Tests share the servers, so
# each prefixes its keys with its test number.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/each_server

put_get_del()
{
	ctl put "$k/a" 'one	two'
	assert_status 0
	revision=$output
	ctl get "$k/a"
	assert_output_is $'one\ttwo'
	printf 'a\\n\tb\r\n\nc\n' >file
	paxosctl put "$k/b" <file
	paxosctl get "$k/b" | cmp - file # a file round-trips unchanged
	paxosctl put --raw "$k/b" <file
	paxosctl get --raw "$k/b" | cmp - file
	printf '\0\377 raw' | paxosctl put "$k/b"
	paxosctl get --raw "$k/b" >raw
	printf '\0\377 raw' | cmp - raw
	ctl get -p "$k/"
	[ "${lines[0]}" = "$k/a"$'\tone\\ttwo' ]
	ctl get --json "$k/a"
	assert_equal "$(jq -r '.value + (.mod_revision | tostring)' <<<"$output")" \
		"one	two$revision"
	ctl get -R "$((revision - 1))" "$k/a"
	assert_status 1
	ctl get --count-only -p "$k/"
	assert_output_is 2
	ctl get --stale "$k/a"
	assert_output_is $'one\ttwo'
	ctl del -p "$k/"
	assert_output_is 2
	for verb in get del; do
		ctl "$verb" "$k/a"
		assert_status 1
		assert_stderr_is ''
	done
}

# bats test_tags=slow
@test "paxosctl: keys can be written, read, listed and deleted" {
	on_each_store put_get_del
}

conditions()
{
	ctl put --if-absent "$k" 1
	assert_status 0
	first=$output
	ctl put --if-absent "$k" 2
	assert_status 1
	assert_output_is ''
	assert_stderr_is ''
	ctl put --if-rev 0 "$k" 2
	assert_status 1
	ctl put --if-rev "$first" "$k" 2
	assert_status 0
	ctl put --if-rev "$first" "$k" 3
	assert_status 1
	ctl put --if-value 3 "$k" 4
	assert_status 1
	ctl put --if-value 2 "$k" 5
	assert_status 0
	ctl del --if-value 2 "$k"
	assert_status 1
	ctl del --if-rev "$first" "$k"
	assert_status 1
	ctl get "$k"
	assert_output_is 5
	ctl del --if-value 5 "$k"
	assert_status 0
	assert_output_is 1
}

# bats test_tags=slow,ci
@test "paxosctl: a change whose condition is false exits 1 and has no effect" {
	on_each_store conditions
}

decisions()
{
	ctl decide "$k"
	assert_status 1
	assert_output_is ''
	ctl decide -w 50ms "$k"
	assert_status 1
	paxosctl decide -w 1m "$k" >waited &
	waiter=$!
	ctl decide "$k" first
	assert_status 0
	assert_output_is first
	assert_equal "$(printf 6869 | paxosctl decide -x 6b -)" 6869
	ctl decide "$k" second
	assert_status 0
	assert_output_is first
	ctl decide -e "$k" second
	assert_status 1
	assert_output_is first
	ctl decide -e "$k" first
	assert_status 0
	wait "$waiter"
	assert_file_is waited first
	ctl decide "$k"
	assert_output_is first
	printf 'a\tb\n\n' | paxosctl decide --input "$k"$'\n' | cmp - <(printf 'a\tb\n\n')
	paxosctl decide --raw "$k"$'\n' | cmp - <(printf 'a\tb\n')
	assert_equal "$(paxosctl decide -j "$k"$'\n' | jq -r .name)" "$k"
	paxosctl del -p holdfast/decide/
	echo ab | paxosctl decide -x --input "${k}ff"
	ctl decide -j -x "${k}ff" 00
	assert_equal "$(jq -r .value_hex <<<"$output")" ab
	paxosctl del -p holdfast/decide/
}

# bats test_tags=slow,ci
@test "paxosctl: decide returns the first proposed value to every caller" {
	k=1$((k % 10))
	on_each_store decisions
}

hex_values()
{
	ctl put -x "${k}ff" 00ff
	assert_status 0
	ctl get -x -p "$k"
	assert_output_is "${k}ff"$'\t00ff'
	ctl get --json -p ''
	assert_equal "$(jq -r 'select(.value_hex == "00ff").key_hex' <<<"$output")" "${k}ff"
	ctl del -x "${k}ff"
	assert_output_is 1
	ctl get -x abc
	assert_status 64
}

# bats test_tags=slow
@test "paxosctl: binary keys and values can be given and printed in hexadecimal" {
	k=1$((k % 10))
	on_each_store hex_values
}

transactions()
{
	printf 'if absent %s\nput %s a  b\nput %s/x 1\nget-prefix %s\nelse\nget %s\n' \
		"$k" "$k" "$k" "$k" "$k" >transfer
	ctl txn transfer
	assert_status 0
	[ "${lines[0]%$'\t'*}" = 'then' ]
	assert_output_has $'get\t'"$k"$'\ta  b\nget\t'"$k/x"$'\t1'
	ctl txn transfer
	assert_status 1
	[ "${lines[0]%$'\t'*}" = 'else' ]
	[ "${lines[1]}" = $'get\t'"$k"$'\ta  b' ]
	printf 'if\tvalue\t%s\t=\ta  b\nif exists %s/x\nif version %s < 2\ndel-prefix %s\n' \
		"$k" "$k" "$k" "$k" >clean
	ctl txn <clean
	assert_status 0
	[ "${lines[1]}" = $'del\t2' ]

	# A key in the last position extends to the end of the line.
	paxosctl put "$k" 1
	paxosctl put "$k b" 2
	ctl txn <<<"if exists $k b"$'\n'"get $k b"$'\n'"del $k b"
	assert_status 0
	[ "${lines[1]}" = $'get\t'"$k b"$'\t2' ]
	assert_equal "$(paxosctl del "$k")" 1
}

# bats test_tags=slow,ci
@test "paxosctl: a transaction executes one branch atomically" {
	on_each_store transactions
}

@test "paxosctl: a transaction may be indented with tabs" {
	local store=local:$BATS_TEST_TMPDIR/store.db

	paxosctl put -s "$store" owner first
	printf '\tif absent owner\nput owner second\nelse\n\tput\tloser\tsecond\n' >claim
	run -1 paxosctl txn -s "$store" claim
	assert_equal "$(paxosctl get -s "$store" owner)" first
	assert_equal "$(paxosctl get -s "$store" loser)" second
}

@test "paxosctl: a malformed transaction is refused locally, with its line number" {
	while IFS='|' read -r text why; do
		run -65 --separate-stderr paxosctl txn <<<"${text//;/$'\n'}"
		assert_stderr_has "paxosctl: standard input: $why"
	done <<-'END'
		puts a 1|line 1: unknown operation: puts (expected put,
		put-prefix a 1|line 1: unknown operation: put-prefix (expected put,
		# note;if a b|line 2: unknown condition: a (expected absent,
		if value a 1;get a|line 1: expected one of = != < > after the key
		if rev a = x;get a|line 1: not a number:  x
		get a;if absent b|line 2: conditions must precede operations
		get a;else;else|line 3: duplicate else
		get a;else put b 1|line 2: else must be on a line of its own
		put a \q|line 1: invalid escape sequence
		get|line 1: missing key
		# nothing|the transaction has no operations
	END
	run -66 paxosctl txn missing
}

@test "paxosctl: in a transaction with tabs, a CRLF line end is not part of the last field" {
	export HOLDFAST_STORE=local:$PWD/crlf.db
	paxosctl put owner first
	run -1 paxosctl txn <<<$'if\tabsent\towner\r\nput\towner\tsecond\r'
	assert_equal "$(paxosctl get owner)" first
}

watches()
{
	first=$(paxosctl put "$k" 1)
	paxosctl put "$k" 2
	paxosctl del "$k"
	ctl watch --from-rev "$first" --count 3 --prev "$k"
	assert_status 0
	assert_output_is "$(printf '%s\t%s\t%s\t%s\t%s\n' "$first" put "$k" 1 '' \
		"$((first + 1))" put "$k" 2 1 "$((first + 2))" del "$k" '' 2)"
	ctl watch --idle 50ms "$k"
	assert_status 124
	assert_output_is ''

	# Each event is printed before the next change. Discard the output for the previous store.
	rm -f lines
	paxosctl watch -p "$k/" --count 2 >lines &
	watcher=$!
	wait_until 60 put_until_seen
	paxosctl put "$k/end" 1 >/dev/null
	wait "$watcher"
	paxosctl del -p "$k/"
}

# `head` exits, and there is no further event whose write would reveal that to the watch.
watches_for_head()
{
	timeout 60 bash -c "set -o pipefail; paxosctl watch --from-rev $(paxosctl put "$k" 1) $k |
		head -n 1" >lines || [ $? = 141 ]
	assert_equal "$(cut -f 3 lines)" "$k"
}

@test "paxosctl: a watch exits when its reader does" {
	on_each_store watches_for_head
}

# The test cannot observe when the watch has started, so it writes until an event arrives.
put_until_seen()
{
	paxosctl put "$k/start" 1
	[ -s lines ]
}

@test "paxosctl: a watch prints past events, and new events as they occur" {
	on_each_store watches
}

configured()
{
	local watcher

	printf 'a = 1\nb = 2\n' >file
	paxosctl put "$k" - <file
	paxosctl get "$k" | cmp - file
	ctl watch --now --count 1 "$k"
	[[ $output == *$'\tput\t'"$k"$'\ta = 1\\nb = 2' ]]
	# The commands run one at a time.
	mkfifo go
	# shellcheck disable=SC2016
	paxosctl watch --now --count 3 --exec 'echo "$PAXOSCTL_TYPE" >>types; cat >got
		[ ! -p go ] || { read -r _ <go; rm go; }
		[ "$PAXOSCTL_TYPE" = put ] || exit 3' "$k" 2>printed 3>&- 4>&- &
	watcher=$!
	wait_until 60 cmp file got
	paxosctl put "$k" 2
	paxosctl del "$k"
	assert_file_is types put
	echo >go
	status=0
	wait "$watcher" || status=$?
	assert_status 3
	assert_equal "$(paste -s types)" $'put\tput\tdel'
	[ ! -s got ]
	assert_equal "$(grep -c "of $k: the command exited with status 3" printed)" 1
	rm types got
}

@test "paxosctl: watch --exec passes each new value to a command" {
	on_each_store configured
}

# shellcheck disable=SC2016
retried()
{
	first=$(paxosctl put "$k/gone" 1)
	paxosctl del "$k/gone"
	paxosctl put "$k/a" old
	paxosctl put "$k/a" new
	paxosctl put "$k/b" bad
	paxosctl put "$k/b" good
	: >applied
	paxosctl watch -p --from-rev "$first" --count 7 --exec 'value=$(cat)
		[ "$value" = good ] || [ -e repaired ] || exit 3
		echo "${PAXOSCTL_KEY##*/}:$PAXOSCTL_TYPE:$value" >>applied' "$k/" 3>&- 4>&- &
	watcher=$!
	wait_until 60 grep -q good applied
	touch repaired
	wait_until 20 grep -q a:put applied
	wait_until 20 grep -q gone: applied
	paxosctl put "$k/c" last
	wait "$watcher"
	assert_equal "$(sort applied | paste -s -d ' ')" 'a:put:new b:put:good c:put:last gone:del:'
	rm repaired
}

# bats test_tags=slow,ci
@test "paxosctl: watch --exec retries the latest event of each failed key" {
	on_each_store retried
}

# shellcheck disable=SC2016
@test "paxosctl: watch --exec ends with a failure while a key has not succeeded" {
	export HOLDFAST_STORE=local:$PWD/store.db
	paxosctl put a 3
	paxosctl put b 0
	run -3 paxosctl watch -p --now --count 2 --exec 'exit "$(cat)"' ''
}

# bats test_tags=slow
@test "paxosctl: the retries of watch --exec are not changes for --idle and --count" {
	export HOLDFAST_STORE=local:$PWD/store.db
	paxosctl put a 1
	run -124 paxosctl watch --now --count 2 --idle 2s --exec 'echo >>runs; false' a
	assert_compare "$(wc -l <runs)" -ge 2
}

compacted()
{
	first=$(paxosctl put "$k" 1)
	last=$(paxosctl put "$k" 2)
	ctl compact "$last"
	assert_status 0
	ctl compact "$last"
	assert_status 1
	assert_stderr_has 'required revision has been compacted'
	ctl get -R "$first" "$k"
	assert_status 1
	assert_stderr_has 'required revision has been compacted'
	ctl watch --from-rev "$first" "$k"
	assert_status 1
	assert_stderr_has 'are no longer available (compacted or restored)'
	assert_stderr_has 'hint: use --now'
	ctl get -R "$last" "$k"
	assert_output_is 2
}

@test "paxosctl: reading or watching a compacted revision is an error" {
	on_each_store compacted
}

leases()
{
	paxosctl put "$k" 1
	paxosctl get --json "$k" | jq -e 'has("lease") and .lease == null'
	assert_equal "$(paxosctl get --long "$k" | cut -f 6)" 0
	lease=$(paxosctl lease grant --json 10m | jq -r .lease)
	paxosctl put --lease "$lease" "$k" 1
	ctl lease renew "$lease"
	assert_output_is "$lease"$'\t600'
	assert_equal "$(paxosctl get --json "$k" | jq -r .lease)" "$lease"
	paxosctl lease keep "$lease" 2>lost &
	keeper=$!
	ctl lease revoke "$lease"
	assert_status 0
	ctl get "$k"
	assert_status 1
	ctl lease renew "$lease"
	assert_status 1
	ctl lease revoke "$lease"
	assert_status 1
	assert_stderr_has 'requested lease not found'
	kill "$keeper" 2>/dev/null || true
	ctl lease keep "$lease"
	assert_status 1
	paxosctl put --ttl 1s "$k" 1
	wait_until 60 is_gone "$k"
}

is_gone()
{
	! paxosctl get "$1"
}

# bats test_tags=slow
@test "paxosctl: keys are deleted when their lease ends" {
	on_each_store leases
}

upkeep()
{
	ctl status
	assert_status 0
	assert_equal "$(cut -f 1,2 <<<"$output")" "$HOLDFAST_STORE"$'\tleader'
	ctl health --json
	assert_equal "$(jq -r '.url + .health' <<<"$output")" "${HOLDFAST_STORE}ok"
	ctl member
	assert_status 0
	assert_output_has "$HOLDFAST_STORE"
	ctl move-leader
	assert_status 1
	assert_stderr_is 'paxosctl: cannot move the leader: no other voter is reachable'
	ctl move-leader nobody
	assert_status 1
	ctl move-leader "$(paxosctl member | cut -f 2)"
	assert_output_has "$HOLDFAST_STORE"
	ctl alarm
	assert_status 0
	assert_output_is ''
	ctl alarm disarm
	assert_status 0
	ctl snapshot copy
	assert_status 0
	assert_output_is $'copy\t'"$(stat -c %s copy)"
	[ -s copy ]
	assert_equal "$(stat -c %a copy)" 600
	run -74 paxosctl snapshot - # a script would mean standard output, not a file named -
	[ ! -e ./- ]
}

@test "paxosctl: status, health, member, alarm and snapshot work on every server" {
	on_each_server upkeep
}

one_is_down()
{
	ctl health -s "http://127.0.0.1:1,$HOLDFAST_STORE"
	assert_status 1
	assert_equal "$(cut -f 2 <<<"$output" | paste -sd ' ')" 'down ok'
	ctl put -s "127.0.0.1:1,$HOLDFAST_STORE" "$k" 1
	assert_status 64
	ctl put -s "http://127.0.0.1:1,$HOLDFAST_STORE" "$k" 1
	assert_status 0
	ctl snapshot -s "http://127.0.0.1:1,$HOLDFAST_STORE" saved
	assert_status 0
}

@test "paxosctl: fails over to another server if one is down" {
	on_each_server one_is_down
}

# bats test_tags=slow
@test "paxosctl: an unreachable server exits 69 promptly and names the address" {
	for words in 'get a' 'put a 1' 'del a' 'watch a' 'lease renew 1' 'member' 'status'; do
		# shellcheck disable=SC2086
		ctl $words -s http://127.0.0.1:1
		assert_status 69
		assert_stderr_has '127.0.0.1'
	done
}

@test "paxosctl: usage is checked before any server is contacted" {
	for words in 'get' 'get a b' 'put --ttl 1s --lease 1 a b' 'del -p -v 1 a' 'lease grant x' \
		'lease renew x' 'lease lose 1' 'compact x' 'alarm on' 'get -s ftp://a b' \
		'decide' 'decide -w 1s a b' 'decide --input a b' 'decide -e a' 'bench all' \
		'bench put --history x' 'bench put -F --rate 1' "get ''" "put '' a" "del ''" \
		"watch ''" "decide '' a"; do
		eval "ctl $words"
		assert_status 64
		assert_equal "$(wc -l <<<"$stderr")" 1
	done
}

# bats test_tags=slow
@test "paxosctl: every option of the table is accepted" {
	export HOLDFAST_STORE=local:$PWD/none/store.db # fails immediately
	for verb in get put del watch decide; do
		every_option_works paxosctl "$verb" a
	done
	every_option_works paxosctl bench put --count 1
}

@test "paxosctl: decide --exit-code refuses an empty line as its input" {
	export HOLDFAST_STORE=local:$PWD/store
	run -64 paxosctl decide -e name - <<<''
	run -64 paxosctl decide -e --input name <<<''
	run -64 paxosctl decide -e -x 6e616d65 - <<<''
	assert_equal "$(paxosctl decide -e name - <<<good)" good
	paxosctl decide other - <<<''
}

@test "paxosctl: hexadecimal input with a NUL byte is malformed" {
	export HOLDFAST_STORE=local:$PWD/store
	printf '41\0zz' >input
	run -65 paxosctl put -x 6b <input
	run -65 paxosctl decide -x 6b - <input
	run -1 paxosctl get k
}

@test "paxosctl: user passwd refuses --no-password" {
	export HOLDFAST_STORE=local:$PWD/store
	run -64 --separate-stderr paxosctl user passwd --no-password ann <<<secret
	assert_stderr_has '--no-password, --role and --allow-prefix apply only to add'
}

@test "paxosctl: put and decide refuse the empty input that a failed command leaves" {
	export HOLDFAST_STORE=local:$PWD/store
	paxosctl put key good
	run -64 paxosctl put key </dev/null
	run -64 paxosctl put --raw key - </dev/null
	run -64 paxosctl put --hex 6b6579 </dev/null
	assert_equal "$(paxosctl get key)" good
	run -64 paxosctl decide --input name </dev/null
	run -64 paxosctl decide --exit-code name ""
	assert_equal "$(paxosctl decide name good)" good
	paxosctl put empty ''
	paxosctl get empty | paxosctl put key
	paxosctl get key | cmp - <(echo)
}
