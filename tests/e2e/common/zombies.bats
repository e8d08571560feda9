#!/usr/bin/env bats
# Every verb that starts a process, in a container whose process 1 never reaps orphans.

load ../../lib/common

CONTAIN=(unshare --pid --fork --kill-child --mount-proc)

setup()
{
	setup_directory
	[ "$EUID" -eq 0 ] || CONTAIN+=(--map-current-user)
	"${CONTAIN[@]}" true 2>/dev/null || skip_denied namespaces
	export HOLDFAST_STORE=local:$PWD/store XDG_RUNTIME_DIR=$PWD STATE_DIRECTORY=$PWD/state
	ADDRESS=127.0.0.1:$(free_port)
	export ADDRESS
	umask 077
}

# start_daemon COMMAND...: start a daemon, and wait until it is ready.
start_daemon()
{
	mkfifo ready
	"$@" --ready-fd 9 9>ready &
	read -r _ <ready
}

stop_daemon()
{
	kill $!
	wait $!
}

# exits STATUS COMMAND...
exits()
{
	local code=0

	"${@:2}" || code=$?
	[ "$code" = "$1" ]
}

# leaves_nothing [NAME]: run the script on standard input in the container. Fail if any process
# remains, dead or alive, except those called NAME. Process 1 waits only for the script.
leaves_nothing()
{
	{
		declare -f start_daemon stop_daemon exits wait_until fail
		cat
	} >script
	timeout -s KILL 120 "${CONTAIN[@]}" perl -e '
		system("bash", "-ex", "script") == 0 or exit 1;
		open STDOUT, ">left" or die;
		@ARGV = grep { !m{/1/} } glob "/proc/[0-9]*/comm";
		print while <>' </dev/null 3>&-
	! grep -vx "${1:-}" left || fail 'these processes were left to process 1'
}

@test "zombies: the container keeps an orphan" {
	leaves_nothing sh <<<'sh -c ": &"'
	assert_file_is left sh
}

# A supervisor's processes exit concurrently, so these cases repeat each call.
@test "zombies: dlock leaves none" {
	leaves_nothing <<-'END'
		for i in {1..10}; do
			dlock a -- true
			exits 1 dlock a -- false
			exits 127 dlock a -- ./missing
			dlock a -- dlock b -- true
		done
		dlock guard seen 1 -- true
		dlock acquire --store-timeout 1h a
		exits 75 dlock -w 10ms a -- true
	END
}

@test "zombies: dlock leaves only the daemon that its command has started" {
	leaves_nothing perl <<-'END'
		for i in {1..10}; do
			dlock a -- perl -MPOSIX -e 'exit if fork; setsid; pause'
		done
	END
}

@test "zombies: once and its steps leave none" {
	leaves_nothing <<-'END'
		for i in {1..5}; do
			once "job$i" -- true
			once "job$i" -- true
			exits 1 once "failure$i" -- false
			echo | exits 1 once try --retries 1 --retry-delay 0 -- false
			once "run$i" -- sh -ec 'once step a -- true; once step b -- true'
		done
		exits 124 once --time-limit 50ms late -- sh -c 'tail -f /dev/null; :'
		seq 9 | once each -j 3 batch -- true
		seq 3 | exits 120 once each --time-limit 50ms slow -- sh -c 'tail -f /dev/null; :'
	END
}

@test "zombies: paxosctl elect and watch leave none" {
	leaves_nothing <<-'END'
		for i in {1..20}; do
			paxosctl elect name value -- true
		done
		paxosctl put k v
		paxosctl watch --now --count 1 --exec true k
	END
}

@test "zombies: hbmon wait, until, live and probe leave none" {
	leaves_nothing <<-'END'
		hbmon wait --probe 'exec:test -e {}' script
		hbmon until -- true
		exits 1 hbmon until -w 0.1 --interval 0.01 -- false
		hbmon live --probe 'exec:test -e {}' script
		exits 1 hbmon live --probe 'exec:test -e {}' --retries 0 script -- false
		hbmon probe --once exec:true
	END
}

@test "zombies: a probe that is terminated leaves none of its shell's children" {
	leaves_nothing <<-'END'
		hung='exec:tail -f /dev/null | cat; :'
		exits 1 hbmon wait -w 200ms --check-timeout 1h --probe "$hung {}" a
		exits 1 hbmon wait -w 300ms --check-timeout 50ms --interval 50ms \
			--probe "$hung {}" a
		hbmon probe --once --timeout 100ms "$hung" || code=$?
		[[ $code == [23] ]] # 3 if hbmon itself was stalled
	END
}

@test "zombies: hbmon watch, send, run and test-alert leave none" {
	printf '%s\n' '[receiver ops]' 'type = command' 'command = true' \
		'[probe p]' 'target = exec:: >probed' '[job backup]' 'every = 1h' >conf
	leaves_nothing <<-'END'
		hbmon test-alert --no-monitor --config conf
		start_daemon hbmon watch --listen "$ADDRESS" --config conf --hook ': >hooked'
		hbmon send -n web "$ADDRESS" -- true
		hbmon run -n backup --to "$ADDRESS" --spool . --retry-for 0 -- echo output
		wait_until 30 test -e hooked -a -e probed
		stop_daemon
	END
}

@test "zombies: rpc serve leaves none after calls and jobs" {
	leaves_nothing <<-'END'
		start_daemon rpc serve --config /dev/null --listen unix:socket -m work=true
		rpc call unix:socket work
		rpc call --id key unix:socket work
		rpc attach unix:socket "$(rpc call --detach unix:socket work)"
		stop_daemon
	END
}

@test "zombies: the hooks and validators of tpc-coord leave none" {
	cat >hook <<-'END'
		#!/bin/sh
		case $1 in list | status) echo tpc-answer: unsupported ;; esac
	END
	chmod +x hook
	mkdir app web
	printf '%s\n' 'ship exec:./hook' ' send' \
		'app file:app' ' put conf hook' ' validate cat conf' \
		"web remote-file:tpc-coord file-hook --validate 'cat conf' web" \
		' put conf hook' >plan
	leaves_nothing <<-'END'
		tpc-coord run --log log plan
		tpc-coord list --log log
		tpc-coord recover --log log
		start_daemon tpc-coord serve --config /dev/null --log log
		tpc-coord commit --log log "$(tpc-coord begin --log log plan)"
		stop_daemon
	END
}

@test "zombies: paxosd --dev leaves none" {
	leaves_nothing <<-'END'
		TMPDIR=$PWD paxosd --dev 1 >members &
		wait_until 30 test -s members
		stop_daemon
	END
}
