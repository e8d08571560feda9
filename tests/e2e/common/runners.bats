#!/usr/bin/env bats
# The same mishaps for the command of each verb that wraps a job. A cell may differ from that of
# `once KEY` only for a reason that holdfast(7) gives under "Events".
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by helpers, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/store
load ../../lib/any_store

# A cell has the tool's status, and what has become of a process that the command has started. The
# function try_ROW explains a row. A batch has status 1 for any failure, and 120 for any crash.
TABLE='
mishap         once       step       each       try        dlock        run       rpc
killed         120,ended  120,ended  120,ended  137,ended  137,left     137,left  137,left
killed_job     120,ended  120,ended  120,ended  137,ended  137,awaited  137,left  137,ended
failed_daemon  7,left     7,left     1,left     7,left     7,left       7,left    7,left
failed_job     7,awaited  7,awaited  1,awaited  7,awaited  7,awaited    7,left    7,left
done_job       0,left     0,left     0,left     0,left     0,awaited    0,left    0,left
tool_killed    137,ended  137,ended  137,ended  137,ended  137,ended    137,left  137,left
terminated     143,ended  143,ended  143,ended  143,ended  0,ended      143,left  143,ended
shutdown       143        143        143        143        0            143       143
control        0          0          0          0          0            0         138
closed_reader  0          0          74         141        141          141       141
frozen_store   ended      ended      ended      ended      ended        -         -
'
VERBS='once step each try dlock run rpc'

teardown()
{
	rm -f "$BATS_TEST_TMPDIR"/*/command
	tail "$BATS_TEST_TMPDIR"/*/stderr || :
	[ -z "${any_store_kind:-}" ] || any_store_stop
	end_jobs
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# For rpc, the tool is the client of this server.
start_rpc_server()
{
	mkfifo ready
	STATE_DIRECTORY=$PWD/state rpc serve --listen unix:socket -m 'work=sh ./command' \
		--ready-fd 9 9>ready 2>server.log 3>&- 4>&- &
	read -r _ <ready
}

# start SCRIPT [OPTION...]: run SCRIPT under $verb in the background, and set `tool`. In SCRIPT,
# `hold` waits for the file `go`, and so does `sh worker`, which then creates the file `completed`.
start()
{
	local call hold

	hold=$(<"$HOLDFAST_SOURCE/tests/lib/hold.sh")
	printf '%s\n' "$hold" 'echo $$ >worker.pid; hold; touch completed' >worker
	printf '%s\n' "$hold" 'echo $$ >command.pid' "$1" >./command
	case $verb in
	once) call=(once "${@:2}" key) ;;
	step) call=(once runbook -- once step "${@:2}" name) ;;
	each) call=(once each "${@:2}" batch) ;;
	try) call=(once try --retries 1 --retry-on 9 "${@:2}") ;;
	dlock) call=(dlock "${@:2}" name) ;;
	run) call=(hbmon run -n job --to 127.0.0.1:1 --spool spool --retry-for 0) ;;
	rpc) start_rpc_server && call=(rpc call unix:socket work) ;;
	esac
	[ "$verb" = rpc ] || call+=(-- sh ./command)
	[ "$verb" != each ] || echo item >stdin
	touch stdin
	env --default-signal "${call[@]}" <stdin >stdout 2>stderr 3>&- 4>&- &
	tool=$!
}

# Wait for the tool, and set `cell` to its status.
finish()
{
	wait_until 60 has_exited "$tool"
	cell=0
	wait "$tool" || cell=$?
}

# Wait for the tool, and set `cell` to its status and the fate of the worker.
finish_with_worker()
{
	wait_until 60 eval 'has_exited "$tool" || grep -q "waiting for processes" stderr'
	if ! has_exited "$tool"; then
		touch go
		finish
		# On a slow host, a worker that has got SIGTERM is named too.
		[ -e completed ] && cell+=,awaited || cell+=,ended
		return
	fi
	finish
	touch go
	wait_until 60 has_exited "$(<worker.pid)"
	[ -e completed ] && cell+=,left || cell+=,ended
}

JOB='sh worker >/dev/null 2>&1 & wait_until test -s worker.pid'
DAEMON='(setsid sh worker >/dev/null 2>&1 &); wait_until test -s worker.pid'

# The command is killed, and has a worker in another session.
try_killed()
{
	start "$DAEMON; kill -KILL \$\$"
	finish_with_worker
}

try_killed_job()
{
	start "$JOB; kill -KILL \$\$"
	finish_with_worker
}

try_failed_daemon()
{
	start "$DAEMON; exit 7"
	finish_with_worker
}

try_failed_job()
{
	start "$JOB; exit 7"
	finish_with_worker
}

try_done_job()
{
	start "$JOB"
	finish_with_worker
}

try_tool_killed()
{
	start "$DAEMON; touch started; hold"
	wait_until 60 test -e started
	kill -KILL "$tool"
	[[ $verb = run || $verb = rpc ]] || wait_until 60 has_exited "$(<worker.pid)"
	finish_with_worker
}

# The tool gets SIGTERM, and the command answers with status 0.
try_terminated()
{
	start "trap 'exit 0' TERM; $JOB; touch started; hold"
	wait_until 60 test -e started
	kill -TERM "$tool"
	[ "$verb" != rpc ] || wait_until 60 has_exited "$(<worker.pid)" # the server reacts later
	finish_with_worker
}

# The tool and its command get SIGTERM, and the command exits with 0 before the tool has reacted.
try_shutdown()
{
	start "trap 'exit 0' TERM; touch started; hold"
	wait_until 60 test -e started
	kill -STOP "$tool"
	kill -TERM "$tool" "$(<command.pid)"
	wait_until 60 has_exited "$(<command.pid)"
	kill -CONT "$tool"
	finish
	case $verb in
	once | step | each) assert_equal "$(once list | cut -f 2)" crashed ;;
	esac
}

try_control()
{
	start "trap 'touch go' USR1; touch started; hold"
	wait_until 60 test -e started
	kill -USR1 "$tool"
	finish
}

# The reader of the output has exited when the command begins to write.
try_closed_reader()
{
	mkfifo stdout
	start 'hold; exec seq 300000'
	: <stdout
	touch go
	finish
}

# enter ROW: enter the directory of a cell.
enter()
{
	mkdir -p "$BATS_TEST_TMPDIR/$1-$verb"
	cd "$BATS_TEST_TMPDIR/$1-$verb" || return 1
}

# row_is ROW CELL...
row_is()
{
	assert_equal "$*" "$(grep "^$1 " <<<"$TABLE" | xargs)"
}

check_rows()
{
	local row verb cells

	for row; do
		cells=()
		for verb in $VERBS; do
			enter "$row"
			export HOLDFAST_STORE=local:$PWD/store
			"try_$row"
			cells+=("$cell")
		done
		row_is "$row" "${cells[@]}"
	done
}

@test "runners: the command is killed" {
	check_rows killed
}

# bats test_tags=slow,ci
@test "runners: the command exits, and leaves a process" {
	check_rows killed_job failed_daemon failed_job done_job
}

# bats test_tags=slow,ci
@test "runners: the tool is killed or terminated" {
	check_rows tool_killed terminated shutdown
}

@test "runners: the tool gets SIGUSR1" {
	check_rows control
}

@test "runners: the reader of the output exits" {
	check_rows closed_reader
}

@test "runners: once try retries after its reader has exited only if nothing was written" {
	# shellcheck disable=SC2034 # used through eval
	local try=(once try --retries 1 --retry-delay 0 --retry-on 1-255 -c)

	mkfifo pipe
	# shellcheck disable=SC2094 # the reader exists only so that opening the writer cannot block
	exec 5<>pipe 6>pipe 5<&-
	run -1 eval '"${try[@]}" "echo >>silent; false" >&6'
	run -141 eval '"${try[@]}" "echo >>loud; exec yes" >&6'
	assert_equal "$(wc -l <silent) $(wc -l <loud)" '2 1'
}

# All verbs wait for an answer from the store when their limit passes. That of dlock is its lease.
# bats test_tags=slow,ci
@test "runners: a time limit is enforced while the store is frozen" {
	local verb cells=()

	any_store_start paxosd
	for verb in once step each try dlock; do
		enter frozen_store
		case $verb in
		once | each) start hold --time-limit 4s --lost-after 3s --store-timeout 1h ;;
		step | try) start hold --time-limit 4s ;;
		dlock) start hold --ttl 4s --store-timeout 1h ;;
		esac
	done
	for verb in once step each try dlock; do
		wait_until 60 test -s "../frozen_store-$verb/command.pid"
	done
	any_store_signal STOP
	for verb in once step each try dlock; do
		enter frozen_store
		wait_until 30 has_exited "$(<command.pid)" && cells+=(ended) || cells+=(running)
	done
	any_store_signal CONT
	row_is frozen_store "${cells[@]}" - -
}
