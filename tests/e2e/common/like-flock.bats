#!/usr/bin/env bats
# The same scripts and signals under flock and under each wrapper. A second signal would kill bash
# in its EXIT trap. A cell may differ from that of flock only for a reason that holdfast(7) gives
# under "A signal to the tool".
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by helpers, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common

# The trap is in the command itself, or in an inner script of it. It has run to its end (trap) or
# was cut short (cut), or the script has got no signal (runs). send_TO explains the column `to`.
TABLE='
script signal to       flock once step each try  dlock guard elect run  alone send nested
outer  TERM   tool     runs  trap trap trap trap trap  trap  trap  trap trap  trap trap
inner  TERM   tool     runs  trap trap trap trap trap  trap  trap  runs runs  runs trap
outer  TERM   group    trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
inner  TERM   group    trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
outer  TERM   all      trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
inner  TERM   all      trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
outer  ALRM   timeout  trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
inner  ALRM   timeout  trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
outer  HUP    group    trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
inner  HUP    group    trap  trap trap trap trap trap  trap  trap  trap trap  trap trap
outer  INT    group    trap  trap trap runs trap trap  trap  trap  trap trap  trap trap
inner  INT    group    trap  trap trap runs trap trap  trap  trap  trap trap  trap trap
'
WRAPPERS='flock once step each try dlock guard elect run alone send nested'

teardown()
{
	rm -f "$BATS_TEST_TMPDIR"/*/never
	tail "$BATS_TEST_TMPDIR"/*/stderr || :
	end_jobs
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# pass SECONDS: wait, to see that nothing happens.
pass()
{
	read -r -t "$1" _ <>never || :
}

# enter ROW: enter the directory of a cell, and set `tool` if that has been started.
enter()
{
	mkdir -p "$BATS_TEST_TMPDIR/${1// /-}-$wrapper"
	cd "$BATS_TEST_TMPDIR/${1// /-}-$wrapper" || return 1
	[ ! -e tool.pid ] || tool=$(<tool.pid)
}

# Write the script `outer`, whose trap waits for the file `go`, and `inner`, which runs it.
write_scripts()
{
	mkfifo never
	cat >library <<-'END'
		await() { until [ -e "$1" ] || [ ! -e never ]; do read -rt 0.05 <>never; done; }
	END
	cat >outer <<-'END'
		. ./library
		trap ': >cleaning; await go; : >cleaned' EXIT
		echo $$ >script.pid
		await go
		: >completed
	END
	# Unlike bash, a program such as make dies of SIGINT without waiting for its child.
	echo "exec perl -e 'fork or exec qw(bash outer); wait'" >inner
}

# start SCRIPT [PREFIX...]: run a script under $wrapper, as the leader of a new session.
start()
{
	local call monitor=127.0.0.1:$port
	local report=(hbmon run -n job --to "$monitor" --spool spool --retry-for 0)

	case $wrapper in
	flock) call=(flock lock) ;;
	once) call=(once --no-sync key --) ;;
	step) call=(once --no-sync runbook -- once step name --) ;;
	each) call=(once each --no-sync batch --) ;;
	try) call=(once try --retries 1 --) ;;
	dlock) call=(dlock name --) ;;
	kills) call=(dlock --leftovers kill name --) ;;
	guard) call=(dlock guard fence 1 --) ;;
	elect) call=(paxosctl elect name value --) ;;
	run) call=("${report[@]}" --) ;;
	alone) call=(hbmon run --to '' --) ;;
	send) call=(hbmon send -n service "$monitor" --) ;;
	nested) call=(dlock name -- "${report[@]}" -- once --no-sync key --) ;;
	esac
	touch stdin
	[ "$wrapper" != each ] || echo item >stdin
	HOLDFAST_STORE=local:$PWD/store setsid env --default-signal "${@:2}" "${call[@]}" \
		bash "$1" <stdin >stdout 2>stderr 3>&- 4>&- &
	tool=$!
	echo "$tool" >tool.pid
}

# The monitor spares hbmon the wait for an answer.
start_monitor()
{
	port=$(free_port)
	mkfifo ready
	hbmon watch --listen "127.0.0.1:$port" --ready-fd 9 9>ready &>monitor.log 3>&- 4>&- &
	read -r _ <ready
}

# family PID: print PID and its descendants, each parent before its children.
family()
{
	local child

	echo "$1"
	for child in $(<"/proc/$1/task/$1/children"); do
		family "$child"
	done
}

send_tool()
{
	kill "-$1" "$tool"
}

send_group()
{
	kill "-$1" -- "-$tool"
}

# systemd signals the main process of a service, and then the others.
send_all()
{
	# shellcheck disable=SC2046 # one word for each process
	kill "-$1" $(family "$tool") || : # some die of the earlier ones' signals
}

# SIGALRM makes timeout's time run out. It sends SIGTERM to the wrapper, and then to the group.
send_timeout()
{
	kill "-$1" "$tool"
}

# Let the script end, and set `cell` to its fate.
finish()
{
	touch go
	wait_until 60 has_exited "$(<script.pid)"
	wait_until 60 has_exited "$tool"
	cell='cut'
	[ ! -e cleaned ] || cell='trap'
	[ ! -e completed ] || cell=runs
}

has_reacted()
{
	[ -e cleaning ] || has_exited "$tool" || grep -q 'letting the running items finish' stderr
}

# check_row SCRIPT SIGNAL TO: the wrappers of a row run side by side.
check_row()
{
	local wrapper tool cell cells=() prefix=()

	[ "$3" != timeout ] || prefix=(timeout 1h)
	for wrapper in $WRAPPERS; do
		enter "$*"
		write_scripts
		start "$1" "${prefix[@]}"
	done
	for wrapper in $WRAPPERS; do
		enter "$*"
		wait_until 60 test -s script.pid
		[ "$3" != timeout ] || wait_until 60 timeout_is_ready "$tool"
	done
	for wrapper in $WRAPPERS; do
		enter "$*"
		"send_$3" "$2"
	done
	for wrapper in $WRAPPERS; do
		enter "$*"
		wait_until 60 has_reacted
	done
	pass 0.5
	for wrapper in $WRAPPERS; do
		enter "$*"
		touch go
	done
	for wrapper in $WRAPPERS; do
		enter "$*"
		finish
		cells+=("$cell")
	done
	assert_equal "$* ${cells[*]}" "$(tr -s ' ' <<<"$TABLE" | grep "^$* ")"
}

# check_rows SIGNAL TO
check_rows()
{
	start_monitor
	check_row outer "$@"
	check_row inner "$@"
}

# bats test_tags=slow,ci
@test "like flock: a signal to the tool" {
	check_rows TERM tool
}

# bats test_tags=slow,ci
@test "like flock: a signal to the process group" {
	check_rows TERM group
}

# bats test_tags=slow,ci
@test "like flock: a signal to every process, as at the stop of a service" {
	check_rows TERM all
}

# bats test_tags=slow,ci
@test "like flock: under timeout" {
	check_rows ALRM timeout
}

# bats test_tags=slow,ci
@test "like flock: a hangup of the process group" {
	check_rows HUP group
}

# bats test_tags=slow,ci
@test "like flock: an interrupt of the process group" {
	check_rows INT group
}

# begin NAME SCRIPT [TEXT]: start SCRIPT, which TEXT may supply, and wait until it runs.
begin()
{
	enter "$1"
	write_scripts
	[ $# -lt 3 ] || printf '%s\n' '. ./library' "$3" >"$2"
	start "$2"
	wait_until 60 test -s script.pid
}

# signal_helpers SIGNAL: signal all processes but the script, as `killall /usr/bin/TOOL` does.
signal_helpers()
{
	# shellcheck disable=SC2046 # one word for each process
	kill "-$1" $(family "$tool" | grep -vx "$(<script.pid)" | tac)
}

# bats test_tags=slow,ci
@test "wrappers: a signal that comes over a second after a shared one is passed on" {
	start_monitor
	for wrapper in once dlock run; do
		begin later outer
		signal_helpers TERM
		pass 1.2
		[ -e cleaning ] || signal_helpers TERM
		wait_until 60 test -e cleaning
		finish
		assert_equal "$cell" trap
	done
}

# bats test_tags=slow,ci
@test "wrappers: a signal that the group has got does not hide another kind of signal" {
	start_monitor
	for wrapper in once dlock run; do
		begin kinds reloads "trap ': >reloaded' HUP; . ./outer"
		send_group HUP
		wait_until 60 test -e reloaded
		send_tool TERM
		wait_until 60 test -e cleaning
		finish
		assert_equal "$cell" trap
	done
}

# bats test_tags=slow,ci
@test "wrappers: an inner trap outlasts an outer trap that takes over a second" {
	start_monitor
	for wrapper in once dlock; do
		begin slow slow "trap 'await outer.go' EXIT; bash outer & await go"
		send_group TERM
		wait_until 60 test -e cleaning
		pass 1.2
		touch outer.go
		pass 0.3
		finish
		assert_equal "$cell" trap
	done
}

@test "wrappers: a background job, which ignores SIGINT, is terminated after an interrupt" {
	start_monitor
	for wrapper in once dlock kills; do
		begin job job 'bash outer & wait'
		send_group INT
		wait_until 60 test -e cleaning
		pass 0.2
		finish
		assert_equal "$cell" trap
	done
}

@test "wrappers: a signal that is repeated until the tool exits does not keep it from exiting" {
	start_monitor
	for wrapper in once dlock run alone; do
		begin repeated sleeps 'echo $$ >script.pid; await go'
		wait_until 60 eval 'send_tool TERM; has_exited "$tool"'
	done
}

@test "wrappers: the child of a killed script finishes, and keeps the lock of flock and dlock" {
	start_monitor
	for wrapper in flock dlock run; do
		begin killed killed 'echo $$ >killed.pid; bash outer; :'
		kill -KILL "$(<killed.pid)"
		wait_until 60 has_exited "$(<killed.pid)"
		case $wrapper in
		flock) run -1 flock -n lock true ;;
		dlock) run -75 dlock -s "local:$PWD/store" --no-wait name -- true ;;
		esac
		finish
		assert_equal "$cell" runs
	done
}
