#!/usr/bin/env bats
# The rules for running a command (holdfast(7), RUNNING COMMANDS), tried wherever one is run.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by helpers, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/places

# A line in capitals has the rules of a class. Below it, a dot means that a place follows the rule,
# and anything else is an exception. The function check_RULE explains the values of each column.
# The tool of an rpc method is its client, whose input is the request.
# `success` is the tool's status after the command has succeeded; ask: cannot restore lost output.
CONTRACT='
place        shell  blank  input   output  signals  leftovers        success  status  deadline
WRAPPED      none   64     caller  stdout  all      left,left        0        own     none
dlock        sh     .      .       .       .        awaited,awaited  .        .       lease
elect        .      127    .       .       .        awaited,awaited  .        .       lease
guard        .      127    .       .       .        awaited,awaited  .        .       .
once         bash   .      .       .       .        left,awaited     .        .       124
step         bash   .      .       .       .        left,awaited     .        .       124
try          bash   .      .       .       .        left,awaited     .        .       124
run          .      127    .       .       .        .                .        .       .
unmonitored  .      127    .       .       .        .                .        .       .
send         .      127    .       .       .        .                .        .       .
wait         .      127    .       .       .        .                .        .       .
CHECK        sh     64     none    hidden  aborts   left,left        0        1       124
until        bash   .      silent  stdout  .        left,ended       .        again   1
probe        .      .      .       .       .        .                .        .       fails
ask          .      .      .       stderr  .        left,awaited     74       120     120
validator    .      1      .       .       .        .                .        .       .
HOOK         sh     64     event   stdout  ends     left,left        0        own     124
live         none   127    .       .       .        .                .        .       none
hook         .      .      .       .       awaits   .                .        again   logged
receiver     .      .      .       hidden  leaves   .                .        1       1
watch        .      .      .       .       .        .                .        .       none
on-lost      .      .      none    stderr  .        .                121      121     none
call         none   .      caller  .       .        .                .        .       .
keyed-call   none   .      caller  .       .        .                .        .       .
job          none   .      caller  .       leaves   .                .        .       .
tpc-hook     none   69     .       stderr  .        .                .        1       .
'

# expected RULE: print the table's value for $place.
expected()
{
	awk -v rule="$1" -v place="$place" '
		$1 == "place" { for (i = 1; i <= NF; i++) if ($i == rule) column = i }
		$1 ~ /^[A-Z]/ { standard = $column }
		$1 == place { print $column == "." ? standard : $column }' <<<"$CONTRACT"
}

# check RULE [PLACE...]: check a rule in these places, or else in all.
check()
{
	local place places=${*:2}

	for place in ${places:-$(awk 'NR > 2 && /^[a-z]/ { print $1 }' <<<"$CONTRACT")}; do
		"check_$1" "$(expected "$1")"
	done
}

# Release the commands of the previous run, and stop its tools.
end_run()
{
	touch go
	end_jobs "${pids[@]}"
	pids=()
}

teardown()
{
	echo "the last place was ${place_in_use:-none}"
	tail stdout stderr || :
	end_run
}

# new_run SCRIPT: enter a new directory with a program `command`, which runs SCRIPT the first time.
# Later, it only creates the file `again`. In SCRIPT, `hold` waits for the file `go`.
new_run()
{
	end_run
	place_in_use=$place
	cd "$(mktemp -d -p "$BATS_TEST_TMPDIR")" || return 1
	export HOLDFAST_STORE=local:$PWD/store STATE_DIRECTORY=$PWD/state
	# The script has no #! line, which no place may require. It avoids bash, which loses a
	# SIGINT that arrives while a child is exiting, even with a trap.
	cat >./command <<-END
		[ -z "\$BASH_VERSION" ] || ! command -v dash >/dev/null || exec dash "\$0" "\$@"
		[ "\$1" != list ] || exec echo tpc-answer: unsupported
		case \$1 in commit | rollback | status | forget) exit 0 ;; esac
		ls >/dev/null # a validator must look at its directory
		cd '$PWD'
		[ ! -e ran ] || exec touch again
		$(<"$HOLDFAST_SOURCE/tests/lib/hold.sh")
		echo \$\$ >ran
		$1
	END
	chmod 755 command
	program=$PWD/command
	[ "$(expected shell)" = none ] || program="exec $program"
}

# launch SCRIPT: start a new run of SCRIPT in $place.
launch()
{
	new_run "$1"
	start "$place" "$program"
}

# Succeed if the tool has dealt with the command's end. A daemon shows that by running it again.
is_finished()
{
	if [[ $place = hook && -e ran && -n $sender ]]; then
		kill "$sender" # this causes a second event
		sender=
	fi
	has_exited "$tool" || [[ $place =~ ^(hook|live)$ && -e again ]]
}

# Wait for that, and set `status` to the tool's, or to 0 if it still runs.
finish()
{
	wait_until 60 is_finished
	status=0
	! has_exited "$tool" || wait "$tool" || status=$?
}

assert_in_place()
{
	[ "$1" = "$2" ] || fail "$place: expected $2, but found $1"
}

# Text runs in /bin/sh, which refuses &>, or in bash; with `none`, it is not interpreted.
check_shell()
{
	new_run :
	start "$place" "readlink /proc/\$\$/exe >$PWD/shell; $program"
	finish
	if [ "$1" = none ]; then
		[[ ! -e shell && ! -e ran && $status != 0 ]]
		return
	fi
	assert_file_is shell "$(realpath "$(command -v "${1/#sh//bin/sh}")")"
	new_run :
	start "$place" "$program &>/dev/null"
	finish
	if [ "$1" = bash ]; then
		[[ -e ran && $status = 0 ]]
	else
		[[ ! -e ran && $status != 0 ]]
		grep -qF '>FILE 2>&1' stdout stderr
	fi
}

# A blank command gives this status.
check_blank()
{
	new_run :
	start "$place" ' '
	finish
	assert_in_place "$status" "$1"
}

# The command reads the caller's input, its event, nothing, or a pipe that stays open and silent.
check_input()
{
	local flag=

	[ "$1" != silent ] || flag=iflag=nonblock
	launch "dd $flag status=none >input || echo silent >>input"
	finish
	case $1 in
	none) cmp /dev/null input ;;
	event) grep -q own input ;;
	*) assert_file_is input "$1" ;;
	esac
}

# The standard output of a successful command appears on this stream of the tool, or is hidden.
check_output()
{
	launch 'echo marker'
	finish
	[ "$1" = hidden ] || wait_until 60 grep -q marker "$1"
	assert_in_place "$(grep -l marker stdout stderr || echo hidden)" "$1"
	assert_in_place "$status" "$(expected success)"
}

# signal_tool SIGNAL [SCRIPT]: signal the tool while a command that began with SCRIPT is running.
signal_tool()
{
	launch "${2:-:}; touch started; hold; touch completed"
	wait_until 60 test -e started
	kill -"$1" "$tool"
}

assert_stops_are_forwarded()
{
	local name

	for name in TERM INT HUP QUIT; do
		signal_tool "$name" "trap 'touch received; exit 7' $name"
		finish
		[[ -e received && $status != 0 ]] || fail "SIG$name gave $status"
	done
}

# all:    termination signals are forwarded, and so are control signals, which change no status.
# aborts: stopping the tool ends the command, whose status of 0 is then no verdict.
# ends, awaits, leaves: stopping the tool does this to the command.
check_signals()
{
	local name

	case $1 in
	all)
		assert_stops_are_forwarded
		for name in USR1 USR2 WINCH; do
			signal_tool "$name" "trap 'touch go' $name"
			finish
			assert_in_place "$name $status" "$name 0"
		done
		;;
	aborts | ends)
		signal_tool TERM "trap 'exit 0' TERM"
		wait_until 60 has_exited "$(<ran)"
		finish
		[[ $1 = ends || ($status != 0 && $status != "$(expected success)") ]]
		;;
	awaits)
		signal_tool TERM
		touch go
		wait_until 60 has_exited "$tool"
		[ -e completed ]
		;;
	*)
		signal_tool TERM
		finish
		touch go
		wait_until 60 test -e completed
		;;
	esac
}

# A background process is left, awaited or ended: after a success, and after a failure.
check_leftovers()
{
	local code found=

	for code in 0 7; do
		launch "{ hold; touch completed; } >/dev/null 2>&1 & echo \$! >pid; exit $code"
		wait_until 60 eval 'is_finished || grep -q "waiting for processes" stderr'
		if is_finished; then
			touch go
			wait_until 60 has_exited "$(<pid)"
			[ -e completed ] && found+=,left || found+=,ended
		else
			grep -qE -e '-- setsid -w COMMAND|--leftovers leave|with setsid' stderr
			touch go
			finish
			[ -e completed ]
			found+=,awaited
		fi
	done
	assert_in_place "${found#,}" "$1"
}

# After a failure or a fatal signal, the tool has the command's own status or this one, or carries
# on and runs the command again.
check_status()
{
	local end

	for end in '7 exit 7' '130 kill -INT $$'; do
		launch "${end#* }"
		finish
		[ -e ran ]
		case $1 in
		own) assert_in_place "$status" "${end%% *}" ;;
		again) [[ -e again && $status = 0 ]] ;;
		*) assert_in_place "$status" "$1" ;;
		esac
	done
}

# A time limit gives this status or any failure, or is logged. An expired `lease` gives 121.
check_deadline()
{
	[ "$1" != none ] || return 0
	# The descendant has left both its parent and its session.
	new_run 'trap "exit 0" TERM
		[ -s pid ] || (setsid sh -c "echo \$\$ >pid; exec tail -f /dev/null" &)
		hold'
	# A probe takes the jump of the clock for a stall, so its repeated check must hang too.
	[ "$place" != probe ] || sed -i '/touch again/d' command
	hold_clock_until expire start "$place" "$program" 200ms
	wait_until 60 test -s pid
	pids+=("$(<pid)")
	[ "$1" != lease ] || kill -STOP "$tool"
	touch expire
	if [ "$1" = lease ]; then
		wait_until 60 has_exited "$(<pid)"
		kill -CONT "$tool"
	fi
	finish
	has_exited "$(<pid)"
	case $1 in
	fails) [ "$status" != 0 ] ;;
	logged) wait_until 60 grep -q 'timed out' stderr ;;
	*) assert_in_place "$status" "${1/lease/121}" ;;
	esac
	case $place in
	once | step | keyed-call | job) run -120 "${call[@]}" <stdin ;; # the key is in doubt
	esac
}

# bats test_tags=slow,ci
@test "contract: a sample of each class follows every rule" {
	local rule

	for rule in shell blank input output signals leftovers status deadline; do
		check "$rule" dlock until watch
	done
	check signals send
}

# bats test_tags=slow
@test "contract: text runs in its shell, and &> is never taken for a background job" {
	check shell
}

# bats test_tags=slow,ci
@test "contract: a blank command is never a success" {
	check blank
}

# bats test_tags=slow
@test "contract: each command gets the input of its class" {
	check input
}

# bats test_tags=slow
@test "contract: a script without #! runs, and its output goes to the documented stream" {
	check output
}

# bats test_tags=slow
@test "contract: a signal to the tool reaches or ends the command" {
	check signals
}

# bats test_tags=slow
@test "contract: background processes are left, awaited or ended" {
	check leftovers
}

# bats test_tags=slow,ci
@test "contract: a failure is never reported as a success" {
	check status
}

# bats test_tags=slow,ci
@test "contract: a deadline terminates all descendants, and is never a success" {
	check deadline
}

@test "contract: a keyed command that was killed has an unknown outcome" {
	for place in once step keyed-call job; do
		launch 'kill -9 $$'
		case $place in
		once | step) assert_job_status "$tool" 120 ;;
		*) assert_job_status "$tool" 137 ;; # as without a key
		esac
		run -120 "${call[@]}" <stdin
		[ ! -e again ]
	done
}

@test "contract: a spool file that stays locked does not stop the job of hbmon run" {
	place=run
	new_run 'seq 200000; touch completed'
	mkdir spool
	exec 5>spool/job
	flock 5
	start run "$program" 5>&-
	wait_until 60 test -e completed
	flock -u 5
	assert_job_status "$tool" 0
}

@test "contract: a stalled reader of hbmon run does not delay a signal" {
	place=run
	new_run 'trap "touch received; exit" TERM; head -c 100000 /dev/zero; touch started; hold'
	mkfifo stdout
	exec 5<>stdout
	start run "$program" 5>&-
	wait_until 60 test -e started
	rm stdout
	kill "$tool"
	wait_until 60 test -e received
	exec 5>&-
}

@test "contract: a stream of SIGWINCH does not cost dlock its lock" {
	local mask masks

	place=dlock
	new_run 'trap "touch received" WINCH; touch started; hold'
	hold_clock_until never start dlock "$program"
	wait_until 60 test -e started
	for _ in {1..100}; do kill -WINCH "$tool"; done
	wait_until 60 test -e received
	# Whether a stream starves the renewals depends on timing, so check for the cause:
	# every signal in the signalfd interrupts requests to the store.
	masks=$(grep -hs '^sigmask:' "/proc/$tool/fdinfo/"* || :)
	[ -n "$masks" ]
	for mask in ${masks//sigmask:/}; do
		(((0x$mask >> ($(kill -l WINCH) - 1) & 1) == 0))
	done
	touch go
	assert_job_status "$tool" 0
}

@test "contract: a control signal to the tool does not kill a hook" {
	place=on-lost
	signal_tool USR2
	touch go
	assert_job_status "$tool" 121 # dlock ignores the signal, and still reports the loss
	[ -e completed ]
	place=watch
	signal_tool USR2
	finish
	touch go
	wait_until 60 test -e completed
}

@test "contract: SIGQUIT leaves no validator, tpc-coord hook or job behind" {
	for place in validator tpc-hook; do
		signal_tool QUIT
		assert_job_status "$tool" 1
		wait_until 60 has_exited "$(<ran)"
	done
	place=job
	launch 'trap "touch received; exit" TERM; kill -QUIT $PPID; hold'
	wait_until 60 test -e received
}

# --- Endings. A command records its effect and is then interrupted, and the call is repeated.

# A cell has the status of that second call, for a command that dies of the signal, traps it and
# exits with status 0, or ignores it and finishes. The command never has its effect twice.
# The tool cannot know of a signal that reached only the command, if that then exits normally.
ENDINGS='
ending         dies  traps  finishes
ctrl-c         120   120    120
hangup         120   120    120
limit          120   120    120
INT-to-tool    120   120    120
TERM-to-tool   120   120    120
HUP-to-tool    120   120    120
QUIT-to-tool   120   120    120
INT-to-group   120   120    120
TERM-to-group  120   120    120
HUP-to-group   120   120    120
INT-to-command  120   0     0
TERM-to-command 120   0     0
HUP-to-command  120   0     0
'
KEYED='once retried step'

# new_work KIND: start a new run of a command that appends to the file `effects` in every call.
new_work()
{
	local rest='INT TERM HUP QUIT; touch started; hold'

	case $1 in
	dies) new_run "exec perl -e 'open my \$file, q(>started); sleep'" ;;
	traps) new_run "trap 'exit 0' $rest" ;;
	finishes) new_run "trap 'touch go' $rest" ;;
	esac
	sed -i '/touch again/i echo >>effects' command
}

# interrupt ENDING: end the command of start_on_terminal in this way, and wait for the tool.
interrupt()
{
	wait_until 60 test -e started
	case $1 in
	ctrl-c) kill -USR1 "$terminal" ;;
	hangup) kill -USR2 "$terminal" ;;
	limit) touch expire ;;
	*-tool) kill -"${1%%-*}" "$(<leader)" ;;
	*-group) kill -"${1%%-*}" -- "-$(<leader)" ;;
	*-command) kill -"${1%%-*}" "$(<ran)" ;;
	esac
	wait_until 60 test -s ending
}

# check_ending PLACE ENDING KIND
check_ending()
{
	local place=$1 wanted

	wanted=$(awk -v ending="$2" -v kind="$3" '
		$1 == "ending" { for (i = 1; i <= NF; i++) if ($i == kind) column = i }
		$1 == ending { print $column }' <<<"$ENDINGS")
	new_work "$3"
	if [ "$2" = limit ]; then
		prepare "$place" "$program" 200ms
		hold_clock_until expire start_on_terminal "${call[@]}"
	else
		prepare "$place" "$program"
		start_on_terminal "${call[@]}"
	fi
	interrupt "$2"
	case $2 in
	ctrl-c) assert_file_is ending 'signal SIGINT' ;;
	limit) [ "$place" = step ] || assert_file_is ending 'exit 124' ;;
	esac
	touch go
	run "${call[@]}" </dev/null
	assert_in_place "$2 $3: status $status, $(wc -l <effects) effects" \
		"$2 $3: status $wanted, 1 effects"
}

# check_endings PLACE [ENDING...]: check these rows of the table, or else all.
check_endings()
{
	local ending kind endings=${*:2}

	for ending in ${endings:-$(awk 'NR > 2 { print $1 }' <<<"$ENDINGS")}; do
		for kind in dies traps finishes; do
			check_ending "$1" "$ending" "$kind"
		done
	done
}

# bats test_tags=slow,ci
@test "endings: a sample of interrupted commands is not repeated" {
	check_endings once ctrl-c hangup limit INT-to-command
	for place in retried step; do
		check_ending "$place" ctrl-c traps
		check_ending "$place" limit dies
	done
}

# bats test_tags=slow,ci
@test "endings: no interrupted command is repeated" {
	for place in $KEYED; do
		check_endings "$place"
	done
}

@test "endings: the message says what the next call does, and --on-crash rerun repeats the work" {
	local policy

	place=once
	for policy in 'refuse:exits with status 120' 'rerun:runs the command again'; do
		new_work dies
		start_on_terminal once --on-crash "${policy%:*}" key -c "$program"
		interrupt ctrl-c
		grep -F "repeating the call ${policy#*:}" stdout
		[ "${policy%:*}" = rerun ] || grep -Fe '--on-crash rerun' stdout
		once --on-crash rerun key -c "$program"
		assert_equal "$(wc -l <effects)" 2
	done
}

@test "endings: once dies of Ctrl-C even if the command then reports an ordinary failure" {
	place=once
	new_run "trap 'exit 1' INT; touch started; hold"
	start_on_terminal once key -c "$program"
	interrupt ctrl-c
	assert_file_is ending 'signal SIGINT'
	run -120 once key -c "$program"
}

@test "endings: Ctrl-C between two attempts stores no result, even with --keep always" {
	place=once
	new_run 'exit 7'
	set -- once --keep always --retries 1 --retry-delay 1h key -c "$program"
	start_on_terminal "$@"
	wait_until 60 grep -q 'retry 1 of 1' stdout
	touch started
	interrupt ctrl-c
	assert_file_is ending 'signal SIGINT'
	run -0 "$@" </dev/null
	[ -e again ]
}

# The second signal would cut the trap short.
# bats test_tags=slow,ci
@test "endings: a closed terminal reaches a wrapped command exactly once, and nohup protects it" {
	for place in dlock elect guard once try run send; do
		new_run "exec perl -e '\$SIG{HUP} = sub { mkdir \"first\" or mkdir \"second\" };
			mkdir \"started\"; select undef, undef, undef, 0.02 until -e \"go\"'"
		prepare "$place" "$program"
		start_on_terminal "${call[@]}"
		touch_when go test -e first
		interrupt hangup
		[[ -e first && ! -e second ]] || fail "$place: $(ls)"

		new_run 'touch started; hold; touch completed'
		prepare "$place" "$program"
		start_on_terminal nohup "${call[@]}"
		wait_until 60 test -e started
		kill -USR2 "$terminal"
		wait_until 60 eval '[ "$(ps -o tty= -p "$(<leader)")" = "?" ]'
		touch go
		wait_until 60 test -s ending
		[ -e completed ]
		assert_file_is ending 'exit 0'
	done
}

# bats test_tags=slow,ci
@test "endings: Ctrl-C ends a loop of the shell around any tool" {
	for place in dlock elect guard once try run send until call keyed-call attach fleet; do
		new_run 'echo working; touch started; hold'
		[[ $place != @(attach|fleet) ]] || program=$PWD/command
		prepare "$place" "$program"
		start_on_terminal bash -c '"$@" </dev/null; touch continued' bash "${call[@]}"
		[ "$place" != attach ] || wait_until 60 grep -q working stdout
		# rpc fleet waits for the hosts that are running.
		[ "$place" != fleet ] || touch_when go grep -q 'Ctrl-C again' stdout
		interrupt ctrl-c
		[ ! -e continued ] || fail "$place has not died of SIGINT"
	done
}

@test "endings: the terminal's signals reach a command that has left the process group" {
	for place in dlock once run; do
		for ending in ctrl-c hangup; do
			new_run 'exec timeout 5m perl -e "open my \$file, q(>started); sleep"'
			prepare "$place" "$program"
			start_on_terminal sh -c '"$@"; :' sh "${call[@]}"
			wait_until 60 test -e started
			wait_until 60 timeout_is_ready "$(<ran)"
			interrupt "$ending"
			wait_until 60 has_exited "$(<ran)"
		done
	done
}

@test "endings: dlock names --leftovers kill if a killed command leaves another session" {
	local worker='setsid sh -c ". ./hold; touch started; hold" >/dev/null 2>&1 & echo $! >pid'

	place=dlock
	new_run "$worker; wait"
	cp "$HOLDFAST_SOURCE/tests/lib/hold.sh" hold
	start_on_terminal dlock name -c "$program"
	interrupt ctrl-c
	has_exited "$(<pid)"
	run ! grep 'left running' stdout

	rm started ending ran
	start_on_terminal dlock name -c "$program"
	interrupt KILL-command
	grep 'the command left running' stdout
	grep -e 'hint: .*--leftovers kill' stdout

	rm started ending ran
	start_on_terminal dlock --leftovers kill name -c "$program"
	interrupt KILL-command
	has_exited "$(<pid)"

	run_tool dlock name -c "$worker"
	assert_stderr_has 'the command left running'
	[[ $stderr != *hint* ]]
}
