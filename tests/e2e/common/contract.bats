#!/usr/bin/env bats
# The rules for running a command (holdfast(7), RUNNING COMMANDS), tried on each tool that has them.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# wrap TOOL [TIME]: run ./command through a tool, with a time limit if there is a TIME.
wrap()
{
	case $1 in
	dlock) dlock name -- ./command ;;
	elect) paxosctl elect name value -- ./command ;;
	once) once -q --keep always ${2:+--time-limit "$2"} key -- ./command ;;
	step) once -q runbook -- once step ${2:+--time-limit "$2"} name -- ./command ;;
	run) hbmon run -n job --to 127.0.0.1:1 --spool spool --retry-for 0 -- ./command ;;
	send) hbmon send -n name 127.0.0.1:1 -- ./command ;;
	call) rpc call --no-input "$server" method ;;
	keyed-call) rpc call --no-input --id key "$server" method ;;
	job)
		id=$(rpc call --no-input --detach --id job "$server" method) &&
			rpc attach "$server" "$id"
		;;
	hook)
		printf 'hook exec:./command\n input\n' >plan
		tpc-coord run --log tpc-log ${2:+-t "$2"} plan
		;;
	esac
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$(<"$1")/status"
}

@test "contract: a script without #! runs under every tool" {
	local tool

	cat >./command <<-END
		[ "\$1" != list ] || exec echo tpc-answer: unsupported
		touch '$PWD/ran'
	END
	chmod +x command
	serve -m "method=$PWD/command"
	for tool in dlock elect once step run send call keyed-call job hook; do
		rm -f ran
		run wrap "$tool"
		[ "$status" = 0 ] && [ -e ran ] || fail "$tool" "$(show_run)"
	done
}

# bats test_tags=slow
@test "contract: a deadline terminates all descendants, and is never a success" {
	local tool

	# The descendant has left both its parent and its session.
	cat >./command <<-END
		#!/bin/sh
		[ "\${1:-prepare}" = prepare ] || exit 0
		cd '$PWD'
		trap 'exit 0' TERM
		(setsid sh -c 'echo \$\$ >pid.new; exec tail -f /dev/null' &)
		until [ -s pid.new ]; do :; done
		mv pid.new pid
		tail -f /dev/null & wait
	END
	chmod +x command
	for tool in once step call keyed-call job hook; do
		rm -f pid
		server=unix:$tool.socket
		offer method "$PWD/command" 'timeout = 200ms'
		sed -i '/^allow/d' offered.conf
		HELD_CLOCK_AT=$(cut -d ' ' -f 1 /proc/uptime | tr -d .)
		export HELD_CLOCK_AT
		STATE_DIRECTORY=$PWD/$tool.state hold_clock_until pid serve
		hold_clock_until pid run wrap "$tool" 200ms
		[ "$status" = 124 ] && [ -e pid ] && has_exited pid || fail "$tool" "$(show_run)"
		case $tool in
		once) run -124 wrap "$tool" 200ms ;; # a failure, which runs again
		keyed-call | job) run -120 wrap "$tool" 200ms ;; # the key is in doubt
		esac
	done
}

@test "contract: a keyed command that was killed has an unknown outcome" {
	local tool

	printf '#!/bin/sh\necho >>"%s/runs"; kill -9 $$\n' "$PWD" >./command
	chmod +x command
	serve -m "method=$PWD/command"
	for tool in once step keyed-call job; do
		rm -f runs
		case $tool in
		once | step) run -120 wrap "$tool" ;;
		*) run -137 wrap "$tool" ;; # as without a key
		esac
		run -120 wrap "$tool"
		[ "$(wc -l <runs)" = 1 ] || fail "$tool ran twice"
	done
}

@test "contract: a spool file that stays locked does not stop the job of hbmon run" {
	printf '#!/bin/sh\nseq 200000; touch ran\n' >./command
	chmod +x command
	mkdir spool
	exec 5>spool/job
	flock 5
	wrap run >/dev/null 3>&- 5>&- &
	wait_until 60 test -e ran
	exec 5>&-
	assert_job_status $! 0
}
