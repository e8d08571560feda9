# shellcheck shell=bash
# Helpers for all end-to-end tests. Put `load ../../lib/common` at the top of a .bats file. Each
# test starts in its own empty directory, with the built tools first in PATH.
#
#	run_tool hashring map --nodes a,b <keys    sets status, output (stdout), stderr
#	assert_status 0
#	assert_output_is $'k\ta'
#	assert_equal "$(wc -l <log)" 3
#	wait_until 60 test -s ready
#	port=$(free_port)
#
# dev/test/run-bats sets HOLDFAST_BIN, HOLDFAST_BUILD, HOLDFAST_MODE and HOLDFAST_SOURCE from the
# Makefile. Under plain bats, they default to the release build.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0

: "${HOLDFAST_SOURCE:=$(cd "${BASH_SOURCE[0]%/*}/../.." && pwd)}"
: "${HOLDFAST_BIN:=$HOLDFAST_SOURCE/build/bin}"
: "${HOLDFAST_BUILD:=$HOLDFAST_SOURCE/build/release}"
: "${HOLDFAST_MODE:=release}"
export HOLDFAST_SOURCE HOLDFAST_BIN HOLDFAST_BUILD HOLDFAST_MODE
# shellcheck source=/dev/null
[ -v HOLDFAST_MISSING ] || . "${BASH_SOURCE[0]%/*}/../../dev/deps/environment.sh"
export PATH="$HOLDFAST_BIN:$PATH"

# An ordinary user's state is below HOME. For root, dev/test/private-state does the same.
if [ "$EUID" -ne 0 ] && [ -n "${BATS_RUN_TMPDIR:-}" ]; then
	export HOME=$BATS_RUN_TMPDIR/home
	unset XDG_STATE_HOME
	[ -d "$HOME" ] || mkdir -p "$HOME"
fi

# Change to the test's directory. Disown the timeout process of bats, so that it is not a job.
setup_directory()
{
	[ -z "${BATS_TEST_TIMEOUT:-}" ] || disown -a
	cd "$BATS_TEST_TMPDIR" || return 1
	can_run setup_file setup "$BATS_TEST_NAME" || skip "$skip_reason"
}

# can_run FUNCTION...: fail, and set skip_reason, if these functions or their helpers name:
#
# - a program in HOLDFAST_MISSING, which `make test` requires but could not provide;
# - a variable of the dynamic loader or compile_preload, while the tools are static and ignore them.
#
# This is decided before the test starts, because a skip within `run` or a job ends only a subshell.
# bats cannot skip in setup_file, which must start with `can_run setup_file || return 0`.
can_run()
{
	[ -n "${HOLDFAST_MISSING:-}${HOLDFAST_IS_STATIC:-}" ] || return 0
	skip_reason=$(declare -f | awk -f "${BASH_SOURCE[0]%/*}/skip_reason.awk" "$@")
	[ -z "$skip_reason" ]
}

# as_server_user COMMAND...: replace the shell with COMMAND, as nobody if the test runs as root.
as_server_user()
{
	[ "$EUID" -eq 0 ] || exec "$@"
	exec setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups --inh-caps=-all "$@"
}

# server_program DIRECTORY PROGRAM: print the path of PROGRAM. An unpacked package is first copied
# to DIRECTORY if the user nobody cannot reach it, or if its path has a space, which MariaDB splits.
server_program()
{
	local path package copy

	path=$(command -v "$2") || return 1
	if [[ $path == */build/unpacked/* ]] &&
		{ [[ $path == *' '* ]] || ! (as_server_user test -x "$path"); }; then
		package=${path%/bin/*}
		copy=$1/${package##*/}.programs
		[ -d "$copy" ] || cp -alT "$package" "$copy" 2>/dev/null ||
			cp -aT "$package" "$copy"
		path=$copy/bin/${path##*/}
	fi
	echo "$path"
}

# exec_as_server DIRECTORY COMMAND...: replace the shell with a server that refuses to run as root.
exec_as_server()
{
	HOME=$1 LC_ALL=C as_server_user "$(server_program "$1" "$2")" "${@:3}"
}

# A file that defines its own setup must call setup_directory first.
setup()
{
	setup_directory
}

# run_tool COMMAND...: like run, but keep standard error separately in $stderr.
run_tool()
{
	run --separate-stderr "$@"
}

fail()
{
	printf '%s\n' "$@"
	return 1
}

# Print the status and output of the last command, for a failure message.
show_run()
{
	printf 'status: %s\n' "$status"
	printf 'stdout:\n%s\n' "$output" | head -n 60
	if [ -n "${stderr:-}" ]; then
		printf 'stderr:\n%s\n' "$stderr" | head -n 60
	fi
}

assert_status()
{
	[ "$status" -eq "$1" ] || fail "expected exit status $1" "$(show_run)"
}

# assert_output_is TEXT: assert that stdout equals TEXT, ignoring trailing newlines.
assert_output_is()
{
	[ "$output" = "$1" ] && return 0
	echo 'stdout differs (- expected, + printed):'
	diff -u <(printf '%s\n' "$1") <(printf '%s\n' "$output") | tail -n +3 | cat -A | head -n 60
	show_run
	return 1
}

assert_output_has()
{
	[[ $output == *"$1"* ]] || fail "expected in stdout: $1" "$(show_run)"
}

assert_stderr_is()
{
	[ "$stderr" = "$1" ] || fail "expected on stderr: $1" "$(show_run)"
}

assert_stderr_has()
{
	[[ $stderr == *"$1"* ]] || fail "expected in stderr: $1" "$(show_run)"
}

# assert_equal ACTUAL EXPECTED: unlike [ ], this prints both values if they differ.
assert_equal()
{
	[ $# -eq 2 ] || fail "assert_equal needs 2 arguments, but got $#: $*" >&2 || return 1
	[ "$1" = "$2" ] || fail "expected: ${2@Q}" "   found: ${1@Q}" >&2
}

# assert_compare ACTUAL OPERATOR VALUE: the same for another operator of test(1), such as -lt.
assert_compare()
{
	test "$@" || fail "expected: ${*@Q}" >&2
}

# assert_no_output [-STATUS] COMMAND...: assert that the command exits with STATUS (default: 0), and
# prints nothing to standard output.
assert_no_output()
{
	local expected_status=0 found_status=0 found_output

	if [[ $1 == -[0-9]* ]]; then
		expected_status=${1#-}
		shift
	fi
	found_output=$("$@") || found_status=$?
	[ "$found_status/$found_output" = "$expected_status/" ] ||
		fail "expected exit status $expected_status and no output from: $*" \
			"status: $found_status" "stdout: $found_output" >&2
}

# assert_file_is FILE TEXT
assert_file_is()
{
	diff -u <(printf '%s\n' "$2") "$1" || fail "$1 differs"
}

# doc_block PAGE 'TEXT': print the only code block of PAGE.md that contains TEXT. Write both
# arguments literally, so that make check knows that the block is tested.
doc_block()
{
	"$HOLDFAST_SOURCE/dev/test/doc-block" "$@"
}

# man_block PAGE 'TEXT': print the only literal block of a manual, such as once.1, that contains
# TEXT.
man_block()
{
	awk -v text="$2" '
		/^\.Ed/ && index(block, text) { printf "%s", block; count++ }
		/^\.Ed/ { is_inside = 0; block = "" }
		is_inside { gsub(/\\e/, "\\"); block = block $0 "\n" }
		/^\.Bd -literal/ { is_inside = 1 }
		END { exit count != 1 }' "$HOLDFAST_SOURCE/man/$1"
}

# example_block NAME 'TEXT': print the only block that contains TEXT among the tab-indented blocks
# in the comments of examples/NAME.
example_block()
{
	awk -v text="$2" '
		sub(/^#\t/, "") { block = block $0 "\n"; next }
		index(block, text) { printf "%s", block; count++ }
		{ block = "" }
		END { exit count != 1 }' "$HOLDFAST_SOURCE/examples/$1"
}

# make_key FILE: create a random key that only its owner can read.
make_key()
{
	(umask 077 && openssl rand -hex 32 >"$1")
}

# Print a loopback TCP port that is currently unused.
free_port()
{
	"$HOLDFAST_BUILD/tests/lib/free_port"
}

# needs_program NAME...: skip the test unless all of these optional programs are installed.
needs_program()
{
	local name

	for name; do
		command -v "$name" >/dev/null || skip "$name is not installed"
	done
}

needs_root()
{
	[ "$EUID" -eq 0 ] || skip 'needs root'
}

# read_late FILE: act as a slow reader. Once FILE exists, stall for longer than the tools wait for
# the output of background processes, and then copy the input to the output.
read_late()
{
	wait_until 60 test -e "$1"
	wait_until 60 is_past $((${EPOCHREALTIME/./} + 2000000))
	cat
}

# skip_denied FEATURE: skip the test because a privileged operation has failed. For an ordinary user
# the cause is always the same; for root it is a restriction of the host, as in a container.
skip_denied()
{
	needs_root
	skip "the host restricts $1"
}

# Skip the test unless strace can trace the tools.
needs_strace()
{
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	needs_program strace
	strace -o /dev/null true 2>/dev/null || skip 'needs ptrace'
}

# others_can_run TOOL: succeed if an unprivileged user can run TOOL, whose directory may be
# inaccessible. env is needed because setpriv looks up its own command with root's privileges.
others_can_run()
{
	setpriv --reuid=65534 --clear-groups env "$1" --version
}

# compile_preload NAME: build NAME.so in the current directory, for LD_PRELOAD.
compile_preload()
{
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	cc -D_GNU_SOURCE -shared -fPIC -o "$1.so" "$HOLDFAST_SOURCE/tests/lib/preload/$1.c"
}

# allow_participants ADDRESS...: let tpc-coord use these addresses with --store in this test.
allow_participants()
{
	export XDG_CONFIG_HOME=${BATS_TEST_TMPDIR:-${BATS_FILE_TMPDIR:-$PWD}}/user-config
	mkdir -p "$XDG_CONFIG_HOME/holdfast"
	printf 'participant = %s\n' "$@" >>"$XDG_CONFIG_HOME/holdfast/tpc-coord-participants.conf"
}

# during_read PATH SCRIPT COMMAND...: run COMMAND with preload/during_read.c, which describes the
# arguments. Call `compile_preload during_read` first.
during_read()
{
	LD_PRELOAD=$PWD/during_read.so DURING_PATH=$1 DURING_COMMAND=$2 "${@:3}"
}

# A shell expression for the process ID of the once that runs that shell. Two processes of its
# supervisor are in between.
# shellcheck disable=SC2016,SC2034 # the tests pass it to commands
ONCE_PID='$(ps -o ppid= -p $(ps -o ppid= -p $PPID))'

# wait_until SECONDS COMMAND...: retry COMMAND until it succeeds, or fail after SECONDS. A long
# wait polls less often, because the waiting tests would otherwise keep the processors busy.
wait_until()
{
	local deadline=$((SECONDS + $1)) text tries=0

	text="${*:2}"
	shift
	until "$@" >/dev/null 2>&1; do
		((SECONDS < deadline)) || fail "waited too long for: $text" || return 1
		if ((++tries < 25)); then sleep 0.02; else sleep 0.1; fi
	done
}

# is_past MICROSECONDS: succeed if the wall clock has reached this time. Wait for this only if the
# passing of time is itself what the test is about.
is_past()
{
	((${EPOCHREALTIME/./} >= $1))
}

# write_await: write a script for the commands that a test runs. `bash await FILE` returns once FILE
# is not empty, the file "ended" exists, or the test's directory is gone. A bash script whose traps
# must run during the wait uses `. ./await FILE` instead.
write_await()
{
	{
		declare -f fail wait_until
		# shellcheck disable=SC2016 # expanded by the script
		echo 'wait_until 600 test -s "$1" -o -e ended -o ! -e await'
	} >await
}

# timeout_is_ready PID: succeed if this timeout(1), whose child has started, forwards signals.
# Version 9.1 exits without forwarding a signal that arrives before it has returned from fork(2).
timeout_is_ready()
{
	grep -q '^State:.S' "/proc/$1/status"
}

# with_clock NAME COMMAND...: run COMMAND, which may be a function, with preload/NAME.c.
with_clock()
{
	local library=$BATS_FILE_TMPDIR/$1.so

	if [ ! -e "$library" ]; then # another job may be building it too
		cc -D_GNU_SOURCE -shared -fPIC -o "$library.$BASHPID" \
			"$HOLDFAST_SOURCE/tests/lib/preload/$1.c"
		mv "$library.$BASHPID" "$library"
	fi
	# These libraries allocate nothing, so they may be loaded before a sanitizer.
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
		LD_PRELOAD=$library${LD_PRELOAD:+:$LD_PRELOAD} "${@:2}"
}

# hold_clock_until FILE COMMAND...: run COMMAND, which may be a function, so that no timer of the
# tools that it starts expires before FILE exists. Use it when a short timeout must pass only after
# an event, however slow the host is. Retry delays do not end before that either. All these tools
# have the same time, so that they can pass deadlines to each other.
hold_clock_until()
{
	HELD_CLOCK_AT=${HELD_CLOCK_AT:-$(cut -d ' ' -f 1 /proc/uptime | tr -d .)} \
		HELD_CLOCK_UNTIL=$PWD/$1 with_clock held_clock "${@:2}"
}

# within_ideal_time SECONDS COMMAND...: run COMMAND, which may be a function, on a clock that counts
# only timers and retry delays, and not the slowness of the host or of a database store. A tool
# that needs more than SECONDS on that clock is killed.
within_ideal_time()
{
	IDEAL_CLOCK_LIMIT=$1 with_clock ideal_clock "${@:2}"
}

# touch_when FILE COMMAND...: create FILE in the background as soon as COMMAND succeeds. FILE is
# also created if the wait fails, so that the test does not hang.
touch_when()
{
	{
		wait_until 60 "${@:2}" || :
		touch "$1"
	} 3>&- 4>&- &
}

# assert_job_status PID STATUS: wait for a background job, and assert its exit status.
assert_job_status()
{
	status=0
	wait "$1" || status=$?
	[ "$status" -eq "$2" ] || fail "expected exit status $2, not $status"
}

# Wait for all background jobs, and ignore their statuses. Without operands, wait also waits for
# process substitutions. Bash 5.2 can miss the exit of one, and then blocks for as long as the shell
# has any child, such as the timeout process of bats.
wait_for_jobs()
{
	local pid

	for pid in $(jobs -p); do
		wait "$pid" || :
	done
}

# end_jobs [PID...]: terminate all background jobs and these processes, for use in teardown. The
# jobs of a failed test may be blocked, so they are killed after 10 seconds.
end_jobs()
{
	local all

	mapfile -t all < <(jobs -p)
	all+=("$@")
	kill -CONT "${all[@]}" 2>/dev/null || :
	kill -TERM "${all[@]}" 2>/dev/null || :
	wait_until 10 no_job_runs "${all[@]}" || kill -KILL "${all[@]}" 2>/dev/null || :
}

# Succeed if no job is running. Otherwise send a second signal, which makes daemons exit
# immediately.
no_job_runs()
{
	[ -n "$(jobs -r)" ] || return 0
	kill -INT "$@"
	return 1
}

# every_option_works TOOL VERB [ARG...]: assert that each option in the verb's table is accepted
# with a value of its type.
every_option_works()
{
	local tool=$1 verb=$2 name letter choices value
	shift 2
	while IFS=$'\t' read -r _ _ name letter value _ _ choices _; do
		case $value in
		flag) value= ;;
		number | size) value=1 ;;
		duration) value=1s ;;
		char) value=x ;;
		choice) value=${choices%%,*} ;;
		*) value='file' ;;
		esac
		run "$tool" "$verb" "$@" "--$name" ${value:+"$value"} </dev/null
		[[ $output != *"unknown option"* && $output != *"missing argument"* ]] ||
			fail "--$name is refused" "$(show_run)" || return 1
		[ "$letter" = - ] && continue
		run "$tool" "$verb" "$@" "-$letter${value:+$value}" </dev/null
		[[ $output != *"unknown option"* ]] || fail "-$letter is refused" || return 1
	done < <("$tool" --dump-options |
		awk -F '\t' -v v="$verb" '$1 == "option" && $2 == v && $5 != "hidden"')
}

# Print a --cluster list with which a new member of paxosd finds the servers of HOLDFAST_STORE.
list_of_store()
{
	local url list='' number=0

	for url in ${HOLDFAST_STORE//,/ }; do
		list+=,server$((++number))=203.0.113.201:2380/${url#*://}
	done
	echo "${list#,}"
}

# send_pipelined URL COPIES WANTED: send copies of the HTTP request on standard input to the server
# of URL, and print at most WANTED responses. See pipeline.py.
send_pipelined()
{
	local address=${1#http://}

	python3 "$HOLDFAST_SOURCE/tests/lib/pipeline.py" "${address%%/*}" "$2" "$3"
}
