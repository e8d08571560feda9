#!/usr/bin/env bats
# Whom a run and its steps trust, and what they keep secret.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run, in the same shell
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

load ../../lib/common
load ../../lib/store
load ../../lib/any_store
load ../../lib/runbook

# Set AS_STRANGER to a prefix that runs ./once as another user, who owns the directory "theirs".
add_stranger()
{
	needs_root
	cp "$HOLDFAST_BIN/once" .
	chmod o+x "$BATS_RUN_TMPDIR"
	install -d -o 65534 theirs
	AS_STRANGER=(setpriv --reuid=65534 --regid=65534 --clear-groups)
}

@test "once: a step does not trust another user's run" {
	add_stranger
	"${AS_STRANGER[@]}" ./once -s local:theirs/store r -- \
		sh -c 'cd theirs; echo "$ONCE_RUN" >new; mv new run; exec tail -f /dev/null' 3>&- &
	wait_until 60 test -e theirs/run
	ONCE_RUN=$(<theirs/run) run -69 once step a -- act a
	assert_output_has 'another user'
	effects_are
}

@test "once: another user can neither add a step to a run nor stop it" {
	add_stranger
	runbook <<<'echo "$ONCE_RUN" >address; act pause; once step a -- act a'
	hold_at pause
	# This step believes that it has the run's user, so that only the run can refuse it.
	echo 'int geteuid(void) { return 0; } int getuid(void) { return 0; }' |
		cc -shared -fPIC -o root.so -x c -
	ONCE_RUN=$(<address) run -69 "${AS_STRANGER[@]}" env LD_PRELOAD=./root.so \
		ASAN_OPTIONS=verify_asan_link_order=0 \
		sh -c './once step b -- touch theirs/ran </dev/null >/dev/null 2>&1'
	[ ! -e theirs/ran ]
	rm pause.hold
	assert_job_status "$run_pid" 0
	steps_are a:done
}

# The name of the socket, which is the first field of ONCE_RUN, is public in /proc/net/unix.
@test "once: a process that knows only the run's socket can neither add a step nor stop the run" {
	runbook <<<'echo "$ONCE_RUN" >address; act pause; once step a -- act a'
	hold_at pause
	guess=$(sed 's/:[0-9]*/:0/g' address)
	ONCE_RUN=$guess run -69 sh -c 'once step b -- true <>/dev/null >&0 2>&0'
	perl -MSocket -e 'for (1 .. 300) {
			socket($s[$_], AF_UNIX, SOCK_STREAM, 0);
			connect($s[$_], sockaddr_un("\0holdfast-once-$ARGV[0]")) or die }
		open F, ">connected"; sleep' "${guess%%:*}" 3>&- &
	wait_until 60 test -e connected
	rm pause.hold
	assert_job_status "$run_pid" 0
	steps_are a:done
}

@test "once: a step tells nothing to a process that has taken the socket of an ended run" {
	once r -- sh -c 'echo "$ONCE_RUN" >address'
	perl -MSocket -e '$SIG{PIPE} = "IGNORE"; socket(S, AF_UNIX, SOCK_STREAM, 0);
		bind(S, sockaddr_un("\0holdfast-once-$ARGV[0]")) && listen(S, 9) or die;
		open F, ">received";
		while (accept(C, S)) {
			while (sysread C, $_, 1 << 20) {
				syswrite F, $_; syswrite C, $_; last if /hunter2/ }
			close C }' "$(cut -d : -f 1 address)" 3>&- &
	wait_until 60 test -e received
	ONCE_RUN=$(<address) run -69 sh -c 'once step hunter2 -- act a >/dev/null 2>&1'
	run -1 grep hunter2 received
	effects_are
}

@test "once: arguments, texts, variables, input and --max-out 0 output are stored nowhere" {
	echo 'once step inner --max-out 0 -c "echo hunter2; echo hunter2 >&2; act inner"' >inner
	runbook <<-'END'
		once step control -- echo visible
		WORD=hunter2 once step argument -- true hunter2 '$WORD'
		once step text -c 'WORD=hunter2 true $1' hunter2
		once step input --stdin -- true <<<hunter2
		once step outer -- sh inner
	END
	touch inner.fail
	run -1 once r -- ./runbook hunter2
	rm inner.fail
	run -0 once r -- ./runbook hunter2
	assert_output_has hunter2
	grep -r visible store.db*
	run -1 grep -r hunter2 store.db*
}

@test "once: --max-out 0 of a run keeps the logs of its steps out of the store, but not values" {
	runbook <<-'END'
		value=$(once step a --value -c 'echo visible; echo hunter2 >&2')
		once step b --max-out 1K -c 'echo hunter2; act b'
		echo "$value" >value
	END
	touch b.fail
	run -1 once --max-out 0 r -- ./runbook
	assert_output_has hunter2
	run -1 grep -r hunter2 store.db*
	rm b.fail
	run -0 once --max-out 0 r -- ./runbook
	assert_file_is value visible
	run -1 grep -r hunter2 store.db*
}

@test "once: the progress lines show neither values nor arguments" {
	runbook <<<'v=$(once step a --value -- echo hunter2); once step b -- false "$v"'
	for _ in 1 2; do
		call 1
		[[ $output$stderr != *hunter2* ]]
	done
}

@test "once: a step's command inherits no connection" {
	once r -- once step a -c 'ls -l /proc/self/fd >step'
	run -1 grep -e socket: -e store.db step
}

@test "once: steps use the run's store, whatever the script changes" {
	mkdir elsewhere
	printf 'pwd; echo "$HOLDFAST_STORE ${HOLDFAST_USER-hidden}"\n' >bin/show
	chmod +x bin/show
	HOLDFAST_USER=name:secret run -0 --separate-stderr once -s local:store.db r -- sh -ec '
		cd elsewhere; export HOLDFAST_STORE=http://127.0.0.1:1
		once step outer -- once step inner -- show'
	assert_output_is "$PWD/elsewhere"$'\nhttp://127.0.0.1:1 hidden'
	steps_are outer:done outer/inner:done
}

# bats test_tags=slow,ci
@test "once: steps use the run's password, which their commands do not get" {
	any_store_start paxosd
	echo secret | paxosctl user add root
	paxosctl user grant-role root root
	paxosctl auth enable
	HOLDFAST_USER=root:secret once r -- once step outer -- once step inner -- env >out
	run -1 grep secret out
}

@test "once: a step is refused outside a run, after its end, and after a takeover" {
	run -64 once step a -- touch ran
	once r -- sh -c 'echo "$ONCE_RUN" >variable'
	ONCE_RUN=$(<variable) run -69 once step a -- touch ran
	run -120 once taken -- sh -c 'paxosctl del holdfast/once/taken; once step a -- touch ran'
	assert_output_has 'was taken over or deleted'
	run -64 once $'tab\tkey' -- once step a -- touch ran
	[ ! -e ran ]
}

@test "once try -o: another user's file in a sticky directory is refused before the command runs" {
	add_stranger
	mkdir -m 1777 shared
	install -m 666 /dev/null shared/file
	run -74 "${AS_STRANGER[@]}" ./once try -o shared/file -- touch theirs/ran
	assert_output_has 'it belongs to another user, in a sticky directory'
	[ ! -e theirs/ran ]
}
