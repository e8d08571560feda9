# shellcheck shell=bash
# Helpers for the tests of runbooks. Load it after common. Each test gets a local store. The key of
# its run is r, and its script is ./runbook.
#
# Steps run the program `act NAME`, which files in the test's directory control:
#
#	NAME.hold   while this file exists, act waits; it creates NAME.held first
#	NAME.fail   act exits with status 1 and has no effect
#	effects     otherwise, act appends NAME to this file
#	NAME.ids    every call appends its ONCE_ID to this file
# shellcheck disable=SC2154 # output and stderr are set by run

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db PATH=$PWD/bin:$PATH
	once gc 2>/dev/null # creates the store, which may cause a warning
	mkdir bin
	touch effects
	# act waits in a single process, which also creates NAME.held. A shell loop would sometimes
	# survive Ctrl-C, because bash ignores a SIGINT that has not killed its current child.
	cat >bin/act <<-'END'
		#!/bin/sh -e
		cd "${0%/bin/act}"
		echo "$ONCE_ID" >>"$1.ids"
		[ ! -e "$1.hold" ] || perl -e '
			my ($name, $pid) = @ARGV;
			alarm 120;
			open my $held, ">", "$name.held" or die;
			syswrite $held, "$pid\n";
			select undef, undef, undef, 0.02 while -e "$name.hold"' -- "$1" $$
		[ ! -e "$1.fail" ]
		echo "$1" >>effects
	END
	# await COMMAND...: like wait_until, for scripts.
	printf '%s\n' '#!/usr/bin/env bash' "$(declare -f fail wait_until)" \
		'wait_until 120 "$@" >/dev/null 2>&1' >bin/await
	chmod +x bin/*
}

teardown()
{
	rm -f "$BATS_TEST_TMPDIR"/{*.hold,bin/await}
	end_jobs
	[ -z "${any_store_kind:-}" ] || any_store_stop
}

# runbook [SHELL]: write ./runbook from standard input. The default is bash with -euo pipefail.
runbook()
{
	{ echo "#!/usr/bin/env -S ${1:-bash -euo pipefail}" && cat; } >runbook
	chmod +x runbook
}

# call STATUS [OPTION...]: call the runbook, and assert its exit status.
call()
{
	run_tool once --no-sync "${@:2}" r -- ./runbook 3>&-
	assert_status "$1"
}

# start_call [OPTION...]: call the runbook in a new process group, and set run_pid. Its output goes
# to the files out and errors.
start_call()
{
	setsid env --default-signal=INT once --no-sync "$@" r -- ./runbook >out 2>errors 3>&- &
	run_pid=$!
}

# hold_at NAME [OPTION...]: start a call, and wait until it has reached `act NAME`.
hold_at()
{
	rm -f "$1.held"
	touch "$1.hold"
	start_call "${@:2}"
	wait_until 60 test -s "$1.held" || fail "$(<errors)"
}

kill_call()
{
	kill -KILL "$run_pid"
	wait "$run_pid" 2>/dev/null || :
	wait_until 60 run_is crashed
}

# crash_at NAME [OPTION...]: call the runbook, and kill once before `act NAME` has had its effect.
crash_at()
{
	hold_at "$@"
	kill_call
	has_exited "$1.held"
	rm "$1.hold"
}

# interrupt_at NAME: like crash_at, but with the signal of Ctrl-C.
interrupt_at()
{
	hold_at "$1"
	kill -INT -- "-$run_pid"
	assert_job_status "$run_pid" 130
	rm "$1.hold"
}

# has_exited FILE: succeed if the process whose ID is in FILE has exited.
has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$(<"$1")/status"
}

start_over()
{
	once forget r --unfinished
	: >effects
}

run_is()
{
	[ "$(once status r | cut -f 2)" = "$1" ] || fail "run: $(once status r)"
}

# steps_are STEP:STATE...: succeed if these are the steps of the run, in this order.
steps_are()
{
	local found

	found=$(once steps r | cut -f 1,2 | tr '\t\n' ': ')
	[ "${found% }" = "$*" ] || fail "steps: $found"
}

# effects_are [NAME...]
effects_are()
{
	[ "$(xargs <effects)" = "$*" ] || fail "effects: $(xargs <effects)" "${stderr:-}"
}

# ids_count COUNT FILE...: succeed if the files have this many different lines.
ids_count()
{
	[ "$(sort -u "${@:2}" | wc -l)" = "$1" ] || fail "$(grep '' "${@:2}")"
}

# hint PREFIX: print the last command in $stderr that starts with PREFIX and ends its line.
hint()
{
	grep -o -- "$1.*" <<<"$stderr" | tail -n 1 | grep . || fail "no hint: $stderr" >&2
}

# follow STATUS TEXT: paste the last command of a hint that contains TEXT, and assert its status.
follow()
{
	local line

	line=$(grep -oP ': \K(\w+=\S+ )*once ('"'[^']*'|[^;'])*" <<<"$stderr" |
		grep -F -- "$2" | tail -n 1 | grep .) || fail "no hint has $2: $stderr" || return
	run_tool sh -c "$line" 3>&-
	assert_status "$1"
}

leases()
{
	paxosctl get -j --prefix holdfast/once | jq -r '.lease | values' | sort -u
}

# Do what the passing of time would.
expire_leases()
{
	leases | xargs -r -n 1 paxosctl lease revoke
}
