#!/usr/bin/env bats
# A key that contains a step's ID is bound to the place that remembers it.
# shellcheck disable=SC2154,SC2034,SC2030,SC2031 # shared with run and teardown
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/rpc
load ../../lib/runbook
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

# keyed COMMAND: write a runbook whose step runs the command, and then `act end`. The command is in
# a file, so that the run does not compare its variables.
keyed()
{
	echo "$1" >work
	runbook <<<'once step s --on-crash rerun -c "sh -e work; act end"'
}

# fail_after: call the runbook, and let its step fail after the command has succeeded.
fail_after()
{
	rm -f end.ids
	touch end.fail
	call 1
	rm end.fail
	[ -e end.ids ] || fail "$stderr"
}

# Write a plan that installs site/file. A test removes that file to detect a second commit.
install_plan()
{
	mkdir site
	echo text >source
	printf '%s\n' "site ${1:-file:$PWD/site}" "  put file $PWD/source" >plan
}

# start_hosts 'NAME...' [OPTION...]: start servers whose method `work` runs `act NAME`, for the
# callers ann and bob.
start_hosts()
{
	local host

	make_key ann
	make_key bob
	for host in $1; do
		server=127.0.0.1:$(free_port)
		printf '%s\n' '[key ann]' 'file = ann' '[key bob]' 'file = bob' >offered.conf
		offer work "$PWD/bin/act $host"
		STATE_DIRECTORY=$PWD/state-$host start_server --listen "$server" "${@:2}"
		echo "$server" >>hosts
	done
}

is_refused()
{
	call 122 2>/dev/null
}

@test "bindings: a transaction is refused with another log at the same path, but follows its log" {
	install_plan
	keyed 'tpc-coord run --log "$LOG" --id "$ONCE_ID" plan'
	LOG=tpc crash_at end
	rm site/file
	mv tpc moved
	LOG=tpc call 122 --retries 2
	assert_stderr_has "the log $(pwd -P)/tpc on $(uname -n)"
	steps_are s:crashed
	LOG=moved call 0
	[ ! -e site/file ]
}

@test "bindings: a log's identity is synced even if an earlier run has written it" {
	needs_strace
	install_plan
	keyed 'tpc-coord run --log tpc --id "$ONCE_ID.a" plan
		strace -f -y -o calls -e trace=fsync tpc-coord run --log tpc --id "$ONCE_ID.b" plan'
	call 0
	grep -q '/tpc/identity>' calls
}

@test "bindings: a log's path is synced before its identity is written" {
	needs_strace
	install_plan
	tpc-coord run --log tpc plan # a new log would sync the path too
	keyed 'strace -f -y -o calls -e trace=fsync,write \
		tpc-coord run --log tpc --id "$ONCE_ID" plan'
	call 0
	sed '\|write(.*/tpc/identity>|q' calls | grep 'fsync(.*/tpc>'
}

@test "bindings: the hinted command releases the key" {
	install_plan
	keyed 'tpc-coord run --log "$LOG" --id "$ONCE_ID" plan'
	LOG=a crash_at end
	rm site/file
	LOG=b call 122
	eval "$(hint 'once forget')"
	LOG=b call 0
	[ -e site/file ]
	ids_count 1 end.ids
}

@test "bindings: an aborted transaction and a dry run bind nothing" {
	install_plan
	keyed 'tpc-coord run --log "$LOG" --id "$ONCE_ID" $DRY plan'
	LOG=a DRY=--dry-run fail_after
	mkdir -p site/file/obstacle
	LOG=b call 1
	rm -r site/file
	LOG=c call 0
}

# bats test_tags=slow,ci
@test "bindings: a transaction with a store needs that store or a copy, but not its log" {
	any_store_kind=postgres
	postgres_start max_prepared_transactions=4
	postgres_psql "$STORE" -c 'create table t (n int)'
	printf '%s\n' "db pg:$STORE" '  insert into t values (1)' >plan
	allow_participants "pg:$STORE"
	start_store paxosd
	keyed 'tpc-coord run $WHERE --id "$ONCE_ID" plan'
	WHERE="--log a --store $store_url" fail_after
	WHERE='--log b' call 122
	assert_stderr_has "the store $store_url"
	WHERE="--log b --store $store_url" fail_after
	paxosctl copy "$store_url" local:copy
	merged="$store_url?namespace=merged"
	paxosctl put -s "$merged" holdfast/tpc/identity other
	paxosctl copy local:copy "$merged"
	WHERE="--log c --store $merged" call 0
	assert_equal "$(postgres_psql "$STORE" -c 'select count(*) from t')" 1
}

@test "bindings: remote participants bind nothing of their own" {
	install_plan 'remote-file:rpc call unix:s files'
	offer files "$(command -v tpc-coord) file-hook $PWD/site" 'argument = words... any'
	server=unix:s serve
	keyed 'tpc-coord run --log "$LOG" --id "$ONCE_ID" plan'
	LOG=a fail_after
	rm site/file
	LOG=b call 122
	LOG=a call 0
	[ ! -e site/file ]
}

@test "bindings: an interactive transaction is refused by another server" {
	install_plan
	for log in a b; do
		tpc-coord serve --log "$log" 3>&- &
		wait_until 60 test -S "$log/socket"
	done
	keyed 'tpc-coord begin --log $LOG --id $ONCE_ID plan; tpc-coord commit --log $LOG $ONCE_ID'
	LOG=a fail_after
	rm site/file
	LOG=b call 122
	[ ! -e site/file ]
}

@test "bindings: another caller cannot resume a fleet, even by other names of its hosts" {
	start_hosts 'a b c'
	keyed 'rpc fleet --id "$ONCE_ID" --batch 1 --max-failures 1 hosts work'
	touch b.fail
	RPC_KEY_FILE=ann call 123
	rm b.fail
	tac hosts | sed s/127.0.0.1/localhost/ >renamed
	mv renamed hosts
	RPC_KEY_FILE=bob call 122
	assert_stderr_has 'the caller key:ann at 127.0.0.1:'
	effects_are a
	RPC_KEY_FILE=ann call 0
	effects_are a b c end
}

@test "bindings: another caller can resume if the remote command has only failed" {
	start_hosts 'a b'
	for command in 'fleet --batch 1 --max-failures 1 hosts' "call $(head -n 1 hosts)"; do
		keyed "rpc $command --id \$ONCE_ID work"
		touch a.fail
		RPC_KEY_FILE=ann call 1
		rm a.fail
		RPC_KEY_FILE=bob call 0
		start_over
	done
}

@test "bindings: one key can serve calls to several servers, but only one caller" {
	start_hosts 'a b'
	keyed 'for host in $(cat hosts); do rpc call --id "$ONCE_ID" "$host" work; done'
	RPC_KEY_FILE=ann fail_after
	RPC_KEY_FILE=bob call 122
	RPC_KEY_FILE=ann call 0
	effects_are a b end
}

@test "bindings: a repeated call does not fail over to another server" {
	start_hosts 'a b'
	keyed 'rpc call -k ann --id "$ONCE_ID" --via "$(tac hosts | paste -sd ,)" work'
	fail_after
	stop_server
	call 122
	effects_are b
}

# bats test_tags=slow,ci
@test "bindings: a key that may have expired is refused" {
	start_hosts a --keep-for 1s
	for command in "rpc call -k ann --id \$ONCE_ID $server work" \
		'dcount incr --id $ONCE_ID --keep-for 1s n' \
		'once --keep-for 1s $ONCE_ID -- act b'; do
		keyed "$command; false"
		call 1
		wait_until 60 is_refused
		assert_stderr_has 'may have expired'
		once forget r --unfinished
	done
	effects_are a b
	assert_equal "$(dcount get n)" 1
}

@test "bindings: a result without --keep-for is replayed until it is deleted, then refused" {
	local later=$(($(date +%s) + 31 * 86400))

	keyed 'once "pay-$ONCE_ID" -- act pay'
	fail_after
	FIXED_CLOCK=$later with_clock fixed_clock fail_after
	FIXED_CLOCK=$later with_clock fixed_clock once gc --older 30d | grep ^pay-
	FIXED_CLOCK=$later with_clock fixed_clock call 122
	assert_stderr_has 'may have expired'
	effects_are pay
}

@test "bindings: each key of a step has its own place" {
	keyed 'dcount incr -s local:$A --id $ONCE_ID-1 n; dcount next -s local:$B --id $ONCE_ID-2 n'
	A=a B=b fail_after
	A=a B=c call 122
	A=c B=b call 122
	A=a B=$PWD/b call 0
	assert_equal "$(dcount get -s local:a n) $(dcount get -s local:b n)" '1 1'
	assert_no_output dcount list -s local:c
}

# bats test_tags=slow,ci
@test "bindings: each namespace of a server is a place of its own" {
	keyed 'dcount incr -s "$AT" --id "$ONCE_ID" n'
	for kind in paxosd postgres redis; do
		any_store_start "$kind"
		url="$HOLDFAST_STORE?" HOLDFAST_STORE=local:$PWD/store.db
		[[ $url != *\?*\? ]] || url="${url%?}&"
		AT=${url}namespace=a fail_after
		AT=${url}namespace=b call 122
		dcount del -s "${url}namespace=a" n # so that the identity is read again
		AT=${url}namespace=a call 0
		start_over
		any_store_stop
		any_store_kind=
	done
}

@test "bindings: a change that a limit has refused binds nothing" {
	keyed 'dcount limit -s "local:$AT" --id "$ONCE_ID" n 1'
	dcount incr -s local:a n
	AT=a call 1
	AT=b call 0
}

@test "bindings: a nested run is bound to its store unless it has failed" {
	keyed 'once -s "local:$AT" "job-$ONCE_ID" -- act job'
	touch job.fail
	AT=a call 1
	rm job.fail
	AT=b fail_after
	AT=a call 122
	AT=b call 0
	effects_are job end
}

@test "bindings: stores with identities can be merged, and the destination keeps its own" {
	keyed 'once -s "local:$AT" $ONCE_ID -- act job; dcount incr -s "local:$AT" --id $ONCE_ID n'
	AT=b call 0
	dcount del -s local:b n
	start_over
	AT=a fail_after
	paxosctl copy local:a local:b
	paxosctl copy local:a local:new
	paxosctl copy --overwrite local:a local:b >rows
	assert_equal "$(grep -c '^kept.*identity$' rows)" 2
	AT=b fail_after
	effects_are job
	assert_equal "$(dcount get -s local:b n)" 1
	for copy in b new; do
		dcount del -s "local:$copy" n # so that the identity is read again
	done
	AT=b call 122
	AT=new call 0
}

@test "bindings: other keys, and tools that cannot reach the run, are not bound" {
	keyed 'dcount incr -s "local:$AT" --id 0123456789abcdef0123456789abcdef n
		env -u ONCE_RUN dcount incr -s "local:$AT" --id "$ONCE_ID" n'
	AT=a fail_after
	AT=b call 0
}

@test "bindings: a refusal cannot be ignored" {
	echo 'dcount incr -s "local:$AT" --id "$ONCE_ID" n || :' >work
	runbook <<-'END'
		once step a -- act a
		once step s --on-crash rerun -c 'sh work; act end'
	END
	AT=a crash_at end
	AT=b call 122
	steps_are a:done s:crashed
}

@test "bindings: a key is not used if the run was deleted before it could be bound" {
	keyed 'paxosctl del --prefix holdfast/once
		dcount incr -s local:a --id "$ONCE_ID" n || echo $? >tool.status'
	call 120
	assert_file_is tool.status 121
	assert_equal "$(dcount get -s local:a n)" 0
}

@test "bindings: a step fails with 122 although its command has ignored a refusal" {
	echo 'dcount incr -s "local:$AT" --id "$ONCE_ID" n || :' >work
	runbook <<<'once step s -c "sh work; act end" || { echo $? >step.status; false; }'
	AT=a fail_after
	AT=b call 1
	assert_file_is step.status 122
}
