#!/usr/bin/env bats
# The job engine under crashes, restarts, disk failures and limits. See "Jobs" in rpc-serve(1).
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and serve; scripts expand later
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

# configure LINE...: write rpc.conf, with the method `deploy` and these further lines. Its command
# records its key and input in `runs`, and its runner's process ID in KEY.runner. It then waits
# for a writer if the FIFO KEY.hold exists.
configure()
{
	cat >step <<-'END'
		echo "$RPC_KEY$(cat)" >>runs
		echo "start $RPC_KEY"
		echo $$ >"$RPC_KEY.pid"
		echo "$PPID" >"$RPC_KEY.runner"
		[ ! -p "$RPC_KEY.hold" ] || timeout 300 cat "$RPC_KEY.hold"
		echo "end $RPC_KEY"
	END
	[ -e secret ] || make_key secret
	printf '%s\n' 'hook-listen = 127.0.0.1:0' ${settings:+"$settings"} '[method deploy]' \
		'command = sh step' 'webhook = bearer secret' 'sync = no' "$@" >rpc.conf
}

# submit KEY [INPUT]: submit a job, and set $job.
submit()
{
	bearer "$1" -d "${2:-}"
	[ -n "$job" ] || fail "HTTP $code: $(cat reply log)"
}

# hold KEY: submit a job, and wait until it is running. It continues until KEY.hold is written.
hold()
{
	mkfifo "$1.hold"
	submit "$1"
	wait_until 30 test -s "$1.runner"
}

crash()
{
	kill -9 "$served" 2>/dev/null || :
	wait "$served" || :
}

# assert_job ID STATUS [OUTPUT]: wait for the end of a job.
assert_job()
{
	run_tool rpc attach "$server" "$1"
	assert_status "$2"
	[ $# = 2 ] || assert_output_is "$3"
}

assert_runs()
{
	[ "$(xargs <runs)" = "$1" ] || fail "expected runs: $1" "$(cat runs log)"
}

has_exited()
{
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

# bats test_tags=ci
@test "jobs: a running job survives SIGKILL and SIGTERM, and queued jobs follow in order" {
	configure 'concurrency = 1'
	start_hooks
	hold a
	first=$job
	submit b -input
	submit c
	crash
	start_hooks
	log_has "job: adopted id=$first"
	stop_server
	start_hooks
	wait_until 30 has_metric 'rpc_queued_jobs 2'
	: >a.hold
	assert_job "$job" 0
	assert_job "$first" 0 $'start a\nend a'
	assert_runs 'a b-input c'
	assert_equal "$(grep -Eo 'job: (started|finished)' log | cut -c 6 | xargs)" 'f s f s f'
}

# bats test_tags=ci
@test "jobs: a job that ends while no server runs keeps its result" {
	configure
	start_hooks
	hold a
	crash
	: >a.hold
	wait_until 30 has_exited "$(cat a.runner)"
	start_hooks
	assert_job "$job" 0 $'start a\nend a'
	assert_runs a
}

# bats test_tags=ci
@test "jobs: a killed runner takes its command along, and only an idempotent job runs again" {
	configure
	start_hooks
	hold a
	kill -9 "$(cat a.runner)"
	assert_job "$job" 120
	has_exited "$(cat a.pid)"
	bearer a -d ''
	assert_reply 500 'duplicate'

	stop_server
	configure 'idempotent = yes'
	start_hooks
	hold b
	crash
	kill -9 "$(cat b.runner)"
	wait_until 30 has_exited "$(cat b.pid)"
	rm b.hold
	start_hooks
	assert_job "$job" 0
	assert_output_has 'end b'
	assert_runs 'a b b'
}

# bats test_tags=ci
@test "jobs: an idempotent call runs again while the loss of its first run is being stored" {
	compile_preload bad_disk
	configure 'idempotent = yes' 'allow = any'
	start_hooks
	mkfifo a.hold bad
	rpc call -r 0 -i a --no-input "$server" deploy >out 2>err 3>&- &
	client=$!
	wait_until 30 test -s a.runner
	crash
	wait "$client" || :
	children=$(pgrep -P "$(cat a.runner)") # the command and its watchdog
	kill -9 "$(cat a.runner)"
	for pid in "$(cat a.runner)" $children; do
		wait_until 30 has_exited "$pid"
	done
	rm a.hold

	# The main thread syncs before the server is ready, so block only the background sync.
	BAD_DISK=$PWD/bad BAD_DISK_SPARES_MAIN=1 LD_PRELOAD=$PWD/bad_disk.so start_hooks
	exec 7>bad # returns once the sync has begun
	rpc call -r 0 -i a --no-input "$server" deploy >out 2>err 3>&- 7>&- &
	client=$!
	wait_until 30 has_metric 'rpc_queued_calls 1'
	rm bad
	echo >&7 # the sync succeeds
	exec 7>&-
	wait "$client" || fail "status $?: $(cat err)"
	assert_runs 'a a'
}

# interrupt_dump FIRST_LINE COMMAND...: run a client of the idempotent method `dump`, and kill the
# runner once the client has printed FIRST_LINE, in which $n is the number of the run. If $reboots
# is yes, also kill and restart the server. Set $status.
interrupt_dump()
{
	local client children pid

	rm -f runner out
	echo "$1" >first-line
	"${@:2}" >out 2>err </dev/null 3>&- &
	client=$!
	echo >go
	wait_until 60 test -s out -a -s runner
	[ "$reboots" != yes ] || crash
	children=$(pgrep -P "$(cat runner)") # the command and its watchdog
	kill -9 "$(cat runner)"
	for pid in "$(cat runner)" $children; do
		wait_until 60 has_exited "$pid"
	done
	[ "$reboots" != yes ] || serve_from_file
	status=0
	wait "$client" || status=$?
}

serve_dump()
{
	write_await
	cat >dump <<-'END'
		bash await go
		[ -e runner ] && n=2 || n=1
		eval "echo $(cat first-line)"
		[ "$n" = 2 ] || { echo "$PPID" >runner; exec bash await never; }
		echo end
	END
	server=unix:socket
	printf '%s\n' "listen = $server" '[method dump]' 'command = sh dump' 'idempotent = yes' \
		'allow = any' 'sync = no' >rpc.conf
	serve_from_file
}

# bats test_tags=ci
@test "rpc: a call that runs again succeeds only if its output is that of one run" {
	serve_dump
	reboots=yes
	echo "$server" >hosts
	for client in "call $server" "call --via unix:missing,$server" 'fleet hosts'; do
		read -r verb operands <<<"$client"
		# shellcheck disable=SC2086 # several words
		for case in '74 run-$n' '74 $(seq $((n == 1 ? 99 : 1)))' '0 same'; do
			interrupt_dump "${case#* }" rpc "$verb" -r 50 -i "k$((++key))" \
				$operands dump
			assert_equal "$client $status" "$client ${case%% *}"
			[ "$status" = 0 ] || grep -q 'several runs' err
		done
	done
}

# bats test_tags=ci
@test "jobs: attach succeeds only with the output of one run, and later prints the last run" {
	serve_dump
	for case in 'no 74 run-$n run-2' 'no 0 same same' \
		'yes 74 run-$n run-2' 'yes 0 same same'; do
		read -r reboots expected line last <<<"$case"
		rm -f go runner
		job=$(rpc call --detach --no-input "$server" dump)
		interrupt_dump "$line" rpc attach "$server" "$job"
		assert_equal "$status" "$expected"
		[ "$status" != 0 ] || assert_equal "$(cat out)" $'same\nend'
		run -0 --separate-stderr rpc attach "$server" "$job"
		assert_equal "$output" "$last"$'\nend'
	done
}

# shut_down KEY: signal a job's runner and its command together, as systemd does at a shutdown.
shut_down()
{
	local runner

	runner=$(cat "$1.runner")
	kill -STOP "$runner"
	kill -TERM "$runner"
	kill -TERM -- "-$(cat "$1.pid")"
	pgrep -P "$(cat "$1.pid")" | xargs -r kill || : # timeout has its own process group
	wait_until 30 has_exited "$(cat "$1.pid")"
	rm "$1.hold"
	kill -CONT "$runner"
	wait_until 30 has_exited "$runner"
}

# bats test_tags=ci
@test "jobs: a runner that is signaled stores no result, even if its command exits with 0" {
	configure
	sed -i '1i trap "exit 0" TERM' step
	start_hooks
	hold a
	shut_down a
	assert_job "$job" 120

	stop_server
	echo 'idempotent = yes' >>rpc.conf
	start_hooks
	hold b
	stop_server
	shut_down b
	start_hooks
	assert_job "$job" 0
	assert_output_has 'end b'
	assert_runs 'a b b'
}

# start_dying NAME N: start a server in which the program NAME dies before its Nth write or sync.
start_dying()
{
	# shellcheck disable=SC2317 # start_server calls it
	rpc() { DIE_OF=$dying DIE_AT=$n LD_PRELOAD=$PWD/die_at.so exec ./server "$@"; }
	dying=$1 n=$2 start_hooks
	unset -f rpc
}

# bats test_tags=ci
@test "jobs: whichever write the server dies before, a delivery runs exactly once" {
	compile_preload die_at
	ln -s "$(command -v rpc)" server
	configure
	for n in {1..80}; do
		rm -rf state armed
		DIE_ARMED=$PWD/armed start_dying server "$n"
		touch armed
		bearer "k$n" -d .
		first=$job
		wait_until 30 eval "has_exited $served || grep -q 'job: finished' log"
		has_exited "$served" || break
		crash
		start_hooks
		submit "k$n" .
		[ "${first:-$job}" = "$job" ]
		assert_job "$job" 0
		assert_equal "$(grep -cx "k$n." runs)" 1
		crash
	done
	((n > 5 && n < 80))
}

# bats test_tags=ci
@test "jobs: whichever write a runner dies before, the job's state is true" {
	compile_preload die_at
	ln -s "$(command -v rpc)" server
	configure
	touch runs
	# Earlier points precede the start. The server retries those after a delay.
	for n in {4..20}; do
		start_dying rpc "$n"
		submit "k$n"
		run_tool rpc attach "$server" "$job"
		crash
		count=$(grep -cx "k$n" runs) || :
		[ "$status.$count" != 0.1 ] || break
		[[ $status.$count == 120.[01] ]] || fail "$n: $count runs" "$(show_run)"
	done
	((n > 4 && n < 20))
}

# bats test_tags=ci
@test "jobs: a queued job is authorized again after a restart" {
	make_key ci.key
	make_key other.key
	write_config() {
		printf '%s\n' 'slots = 1' "[key $1]" "file = $1.key" '[method wait]' \
			'command = sh step' '[method open]' 'command = touch ran' 'allow = any' \
			'[method narrow]' 'command = touch' "argument = file is $2" \
			'[method spare]' 'command = sh step' "${@:3}" >rpc.conf
	}
	configure
	write_config ci ran '[method gone]' 'command = touch ran'
	mkfifo a.hold b.hold
	serve_from_file -l unix:socket -l "$server"
	rpc call --detach --no-input --id a unix:socket wait
	rpc call --detach --no-input --id b unix:socket spare # takes the slot for idle methods
	by_key=$(rpc call --detach --no-input -k ci.key "$server" open)
	by_argument=$(rpc call --detach --no-input unix:socket narrow ran)
	by_method=$(rpc call --detach --no-input unix:socket gone)
	wait_until 30 test -s a.runner -a -s b.runner
	crash
	write_config other other
	serve_from_file -l unix:socket -l "$server"
	: >a.hold
	: >b.hold
	server=unix:socket
	assert_job "$by_key" 77
	assert_stderr_has withdrawn
	assert_job "$by_argument" 77
	run -127 rpc attach "$server" "$by_method"
	[ ! -e ran ]
}

@test "jobs: canceling an adopted job kills its whole tree, and a canceled job stays canceled" {
	configure 'concurrency = 1'
	echo 'echo $$ >daemon; exec timeout 300 cat a.hold' >escape
	sed -i '1i (setsid sh escape &)' step
	start_hooks
	hold a
	first=$job
	wait_until 30 test -s daemon
	submit b
	rpc cancel "$server" "$job"
	crash
	start_hooks
	rpc cancel "$server" "$first"
	has_exited "$(cat a.pid)"
	has_exited "$(cat daemon)"
	rpc jobs "$server" >list
	assert_equal "$(grep -c canceled list)" 2
	assert_runs a
}

@test "jobs: a timeout is enforced without a server" {
	configure 'timeout = 300ms'
	mkfifo a.hold
	start_hooks
	submit a
	log_has 'job: started'
	crash
	[ ! -s a.runner ] || wait_until 30 has_exited "$(cat a.runner)"
	start_hooks
	assert_job "$job" 124
}

# bats test_tags=ci
@test "jobs: a synchronous delivery that a crash interrupts is unknown, and does not run again" {
	configure 'webhook-reply = output'
	mkfifo a.hold
	start_hooks
	bearer a -d '' 3>&- &
	wait_until 30 test -s a.runner
	crash
	start_hooks
	bearer a -d ''
	assert_reply 500 'result was lost'
	assert_runs a
}

# bats test_tags=ci
@test "jobs: a synchronous delivery is unknown after a shutdown, but not after a drain" {
	local key guard

	configure 'webhook-reply = output'
	sed -i '1i trap "exit 0" TERM' step
	for key in drain shutdown; do
		mkfifo $key.hold
		start_hooks
		bearer $key -d '' 3>&- &
		wait_until 30 test -s $key.runner
		kill "$served"
		if [ $key = drain ]; then
			wait_until 30 eval '! rpc ping -r 0 "$server"'
			echo >drain.hold
		else
			for guard in $(pgrep -x holdfast-guard); do
				[ ! "/proc/$guard/cwd" -ef . ] || kill "$guard" || :
			done
			wait_until 30 pgrep -P "$(cat shutdown.pid)"
			pgrep -s "$(cat shutdown.pid)" | xargs kill || : # some may have exited
		fi
		wait "$served"
	done
	start_hooks
	bearer drain -d ''
	assert_reply 200 'exited with status 0'
	bearer shutdown -d ''
	assert_reply 500 'result was lost'
}

# bats test_tags=ci
@test "jobs: a slow sync blocks no call, and a failed sync acknowledges nothing" {
	compile_preload bad_disk
	configure
	BAD_DISK=$PWD/bad LD_PRELOAD=$PWD/bad_disk.so start_hooks
	mkfifo bad
	(bearer a -d '' && echo "$code" >code) 3>&- &
	exec 7>bad # returns once the sync has begun
	rpc ping "$server"
	rm bad
	exec 7>&- # the sync fails
	wait_until 30 test -s code
	assert_file_is code 503
	log_has 'cannot sync the database'
	wait_until 30 eval "bearer b -d '' && [ \$code = 202 ]"
	crash
	start_hooks
	submit b
	assert_job "$job" 0
	assert_runs b
}

# bats test_tags=ci
@test "jobs: a submission that is retried after a failed sync runs its command" {
	compile_preload bad_disk
	BAD_DISK=$PWD/bad LD_PRELOAD=$PWD/bad_disk.so serve -m 'mark=touch ran' -m first=true
	rpc attach "$server" "$(rpc call --no-input --detach "$server" first)"
	stop_server
	BAD_DISK=$PWD/bad LD_PRELOAD=$PWD/bad_disk.so serve -m 'mark=touch ran'
	mkfifo bad
	rpc call --no-input --detach -r 100 "$server" mark >id 3>&- &
	client=$!
	exec 7>bad # returns once the sync has begun
	rm bad
	exec 7>&- # the sync fails
	wait "$client"
	log_has 'cannot sync the database'
	rpc attach "$server" "$(<id)"
	[ -e ran ]
}

@test "jobs: a full disk truncates output and refuses jobs, until there is space again" {
	unshare -m true 2>/dev/null || skip_denied mounts
	configure
	mkdir state
	# shellcheck disable=SC2317 # start_server calls it
	rpc() {
		exec unshare -m \
			sh -c 'mount -t tmpfs -o size=512k,mode=700 x state && exec rpc "$@"' - "$@"
	}
	echo 'seq 30000' >>step
	start_hooks
	unset -f rpc
	hold a
	first=$job
	filler=/proc/$served/cwd/state/filler
	head -c 1M /dev/zero >"$filler" || :
	bearer b -d input
	assert_reply 503 'no space left'
	: >a.hold
	run_tool rpc attach "$server" "$first"
	assert_stderr_has truncated
	log_has "id=$first .*outcome=ok .*dropped_bytes="
	head -c 1M /dev/zero >>"$filler" || :
	truncate -s -8K "$filler" # some blocks are free, but too few for a job
	bearer b -d ''
	assert_reply 503 'no space left'
	run -22 curl -sf --unix-socket socket http://localhost/readyz
	rm "$filler"
	curl -sf --unix-socket socket http://localhost/readyz
	submit b input
	assert_job "$job" 0
	assert_runs 'a binput'
	# The server stays ready while it can make room by deleting old output.
	wait_until 30 test ! -e "${filler%/*}/spool/$job.events"
	head -c 1M /dev/zero >"$filler" || :
	curl -sf --unix-socket socket http://localhost/readyz
	submit c
}

# bats test_tags=ci
@test "jobs: limits refuse new jobs and delete old output, but keep keys" {
	settings=$'job-queue = 1\njob-disk-max = 6K\njob-output-max = 4\nmax-in = 8K'
	configure 'concurrency = 1'
	start_hooks
	hold a
	first=$job
	submit b
	second=$job
	bearer c -d ''
	assert_reply 503 job-queue
	: >a.hold
	log_has "output deleted .*id=$first"
	run_tool rpc attach "$server" "$second"
	assert_output_is 'stard b'
	assert_stderr_has truncated
	run_tool rpc attach "$server" "$first"
	assert_output_is ''
	assert_stderr_has truncated
	bearer a -d ''
	assert_reply 200 duplicate
	bearer d -d "$(printf %7000s '')"
	assert_reply 503 job-disk-max
	bearer e -d "$(printf %9000s '')"
	assert_reply 422 max-in
}

@test "jobs: long arguments of ended jobs are dropped, and expiry leaves nothing" {
	settings='keep-for = 1s' configure 'argument = text any' 'concurrency = 1'
	start_hooks
	for _ in 1 2 3; do
		job=$(rpc call --detach --no-input "$server" deploy "$(printf %50000s '')")
	done
	wait_until 30 has_metric 'rpc_jobs_total{outcome="ok"} 3'
	wait_until 30 has_metric 'rpc_job_disk_bytes 0'
	assert_equal "$(sqlite3 state/jobs.db 'SELECT count(*) FROM jobs')" 0
	assert_no_output ls state/spool

	stop_server
	configure 'argument = text? any'
	start_hooks
	first=$(rpc call --detach --no-input --id a "$server" deploy "$(printf %100000s '')")
	assert_job "$first" 0
	wait_until 30 eval '(($(sqlite3 state/jobs.db "SELECT length(record) FROM jobs") < 10000))'
	assert_job "$first" 0 $'start a\nend a'
	crash
	start_hooks
	assert_job "$first" 0 $'start a\nend a'
}

# bats test_tags=ci
@test "jobs: the state directory is private, locked and checked" {
	configure
	start_hooks
	submit a
	assert_job "$job" 0
	assert_no_output find state -perm /077

	# With the default directory, a successor waits for the lock.
	old=$served
	server=unix:other serve -m x=true
	log_has 'job: waiting for the state directory'
	kill "$old"
	wait "$old"
	server=unix:other assert_job "$job" 0
	stop_server

	chmod 777 state
	run_tool rpc serve -l unix:other -m x=true --state-dir state
	assert_status 77
	chmod 700 state
	printf x | dd of=state/jobs.db bs=1 seek=1024 conv=notrunc status=none
	run_tool rpc serve -l unix:other -m x=true --state-dir state
	assert_status 65
	assert_stderr_has 'database is corrupt'
}

@test "jobs: the default state directory outlasts a new address" {
	[ "$(id -u)" != 0 ] || skip "the default of root is outside the test's directory"
	configure
	mkdir -m 700 home
	for address in unix:one unix:two; do
		STATE_DIRECTORY='' XDG_STATE_HOME=$PWD/home serve_from_file -l "$address"
		rpc call --detach --no-input --id b "$address" deploy >>ids
		stop_server
	done
	assert_equal "$(uniq ids | wc -l)" 1
}

# bats test_tags=ci
@test "jobs: a synchronous delivery that was waiting at a crash runs when it is redelivered" {
	configure 'webhook-reply = output' 'concurrency = 1'
	mkfifo a.hold b.hold
	start_hooks
	bearer a -d '' 3>&- &
	wait_until 30 test -s a.runner
	bearer b -d '' 3>&- &
	wait_until 30 eval 'rpc jobs "$server" | grep -q queued'
	bearer c -d '' 3>&- &
	wait_until 30 eval '[ "$(rpc jobs "$server" | grep -c queued)" = 2 ]'
	: >a.hold
	wait_until 30 test -s b.runner
	crash
	start_hooks
	bearer b -d ''
	assert_reply 500 'result was lost'
	bearer c -d ''
	assert_reply 200 'end c'
	assert_runs 'a b c'
}

# bats test_tags=ci
@test "jobs: a synchronous delivery that has waited starts only once its start is durable" {
	compile_preload hung_disk
	configure 'webhook-reply = output' 'concurrency = 1'
	mkfifo a.hold
	HUNG_DISK=$PWD/hung HUNG_DISK_FILES='*' LD_PRELOAD=$PWD/hung_disk.so start_hooks
	bearer a -d '' 3>&- &
	wait_until 30 test -s a.runner
	bearer b -d '' 3>&- &
	wait_until 30 has_count waiting 1
	touch hung
	: >a.hold
	wait_until 30 test -s hung -o -s b.runner
	has_count started 1
	rm hung
	wait "$!"
	assert_runs 'a b'
}

# bats test_tags=ci
@test "jobs: a job is accepted only once its input and the whole path to it are durable" {
	compile_preload hung_disk
	configure
	for files in "${PWD##*/}" in spool; do
		HUNG_DISK=$PWD/hung HUNG_DISK_FILES="*[./]$files" LD_PRELOAD=$PWD/hung_disk.so \
			start_hooks
		touch hung
		submit "$files" input 3>&- &
		wait_until 30 test -s hung -o -s "$files.runner"
		has_deliveries accepted 0
		rm hung
		wait "$!"
		log_has 'job: finished'
		stop_server
	done
}

# bats test_tags=ci
@test "jobs: a cancellation is synced at once, even if the job does not stop" {
	compile_preload hung_disk
	configure
	HUNG_DISK=$PWD/hung HUNG_DISK_FILES='*-wal' LD_PRELOAD=$PWD/hung_disk.so \
		hold_clock_until synced start_hooks
	hold a
	pids+=("$(cat a.runner)")
	kill -STOP "$(cat a.runner)"
	touch hung
	rpc cancel "$server" "$job" 3>&- &
	wait_until 30 test -s hung
	rm hung
	touch synced
	kill -CONT "$(cat a.runner)"
	wait "$!"
}

# bats test_tags=ci
@test "jobs: a server syncs its last results when it stops, and logs a failure" {
	compile_preload bad_disk
	configure 'webhook-reply = output'
	BAD_DISK=$PWD/bad LD_PRELOAD=$PWD/bad_disk.so start_hooks
	echo 'touch bad' >>step
	bearer a -d ''
	assert_reply 200 'end a'
	stop_server
	log_has 'cannot sync the database'
}

# bats test_tags=ci
@test "jobs: a cancellation outlasts the server and the runner" {
	configure 'idempotent = yes'
	start_hooks
	hold a
	kill -STOP "$(cat a.runner)"
	rpc cancel "$server" "$job" 3>&- &
	pids+=("$!")
	log_has 'cancel requested'
	crash
	kill -9 "$!" "$(cat a.runner)"
	wait_until 30 has_exited "$(cat a.pid)"
	rm a.hold
	start_hooks
	assert_job "$job" 120
	assert_runs a
}

# bats test_tags=ci
@test "jobs: truncated files neither repeat a job nor shorten its input" {
	configure 'concurrency = 1'
	start_hooks
	hold a
	first=$job
	submit b input
	crash
	: >a.hold
	wait_until 30 has_exited "$(cat a.runner)"
	rm a.hold
	truncate -s 0 "state/spool/$first.out"
	truncate -s 2 "state/spool/$job.in"
	printf torn >>state/jobs.db-wal
	start_hooks
	assert_job "$first" 120
	assert_job "$job" 126
	assert_runs a
}

# bats test_tags=ci
@test "jobs: a server whose database or state directory is deleted accepts nothing" {
	configure
	for file in state/jobs.db state/jobs.db-wal state; do
		rm -rf state log
		start_hooks
		wait_until 30 rm -r "$file"
		bearer a -d ''
		assert_reply 503 deleted
		hooks=http://$(sed -n 's/.*metrics: listening address=//p' log) path=/readyz post
		assert_reply 503 deleted
		stop_server
	done
}

@test "jobs: a server with webhooks requires a usable state directory" {
	configure
	for check in --check-config ''; do
		run_tool rpc serve --config rpc.conf -l unix:socket --state-dir step/state $check
		[ "$status" != 0 ]
		assert_stderr_has 'cannot use the state directory'
	done
}

@test "jobs: a queued job waits for a program that is being replaced" {
	configure
	{ echo '#!/bin/sh' && cat step; } >program
	chmod 755 program
	sed -i "s|sh step|$PWD/program|; \$a concurrency = 1" rpc.conf
	start_hooks
	hold a
	submit b
	mv program new
	: >a.hold
	log_has 'waiting for a missing program'
	mv new program
	assert_job "$job" 0
}

# bats test_tags=ci
@test "jobs: a result that cannot be read at first is not lost" {
	compile_preload during_read
	configure
	during_read .out '! rm fault 2>/dev/null' start_hooks
	hold one
	touch fault
	echo >one.hold
	wait_until 30 test ! -e fault
	assert_job "$job" 0
	assert_file_is runs one
}
