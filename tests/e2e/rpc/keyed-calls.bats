#!/usr/bin/env bats
# An idempotency key belongs to one caller, on one server.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run; pids are per test; eval expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# start NAME [OPTION...]: serve at unix:NAME. The method `pay` appends NAME to the file `runs`,
# and then kills its server if the file `crash` exists.
start()
{
	cat >pay <<-'END'
		echo "$1" >>runs
		! rm crash 2>/dev/null || kill -9 "$(cat "$1.pid")"
		echo "paid on $1"
	END
	server=unix:$1 serve -m "pay=sh pay $1" "${@:2}"
	echo "$served" >"$1.pid"
}

assert_runs()
{
	[ "$(xargs <runs)" = "$1" ] || fail "expected runs: $1" "$(cat runs)" "$(show_run)"
}

@test "rpc: two servers each run a call with the same key" {
	offer deploy 'sh pay A' 'argument = word? any'
	start A
	offer deploy 'sh pay B' 'argument = word? any'
	start B
	for host in A B A B; do
		run_tool rpc call --no-input --id deploy-812 "unix:$host" deploy v17
		assert_status 0
		assert_output_is "paid on $host"
	done
	assert_stderr_has 'already ran'
	assert_runs 'A B'
}

@test "rpc: two callers do not share keys" {
	serve -l unix:socket -m who='printenv RPC_CALLER'
	assert_equal "$(rpc call --no-input -i k unix:socket who)" "$(local_caller)"
	assert_equal "$(rpc call --no-input -i k "$server" who)" anonymous
	assert_equal "$(rpc call --no-input -i k "$server" who)" anonymous
	assert_equal "$(rpc call --no-input -i k unix:socket who)" "$(local_caller)"
	has_count replayed 2
}

@test "rpc: a started call with a key is not retried on another server" {
	start B
	start C
	start D
	start A
	touch crash
	run_tool rpc call --no-input -i k --via unix:A,unix:B,unix:C,unix:D pay
	assert_status 120
	assert_stderr_has 'unix:D: this server would not recognize the key'
	assert_runs A
}

@test "rpc: a call with a key does not run on another server while the first is down" {
	start A
	rpc call --no-input -i k --via unix:A,unix:B pay
	stop_server
	start B
	for options in '-r 0' '-r 2' --detach; do
		# shellcheck disable=SC2086 # several words
		run_tool rpc call --no-input $options -i k --via unix:A,unix:gone,unix:B pay
		assert_status 69
		assert_stderr_has 'A: no such file'
		assert_stderr_has 'declared idempotent'
	done
	# A step guards only the keys that contain its ID.
	run -69 once run job -- once step pay -- \
		rpc call --no-input -i "$(printf %040d 1)" --via unix:A,unix:B pay
	assert_runs A
}

@test "rpc: a call with a key waits for the first server to return" {
	start B
	rpc call --no-input -r 100 -i k --via unix:A,unix:B pay 3>&- &
	client=$!
	log_has rpc.list
	start A
	wait "$client"
	assert_runs A
}

@test "rpc: a call with a key fails over if it cannot run twice, or may" {
	offer copy cat 'idempotent = yes'
	start B
	seq 400000 >input
	rpc call -i k --via unix:A,unix:B copy <input >replayed
	cmp replayed input
	rpc call -i k --detach --via unix:A,unix:B copy <input
	rpc call --no-input -i auto --via unix:A,unix:B pay
	once run job -- once step pay -- \
		sh -c 'rpc call --no-input -i "$ONCE_ID" --via unix:A,unix:B pay'
	assert_runs 'B B'
}

@test "rpc: a keyed call is refused without a usable state directory" {
	touch file
	serve --state-dir file/state -m mark='touch ran'
	run timeout 120 rpc call --no-input -i k "$server" mark
	assert_status 69
	[ ! -e ran ]
}

@test "rpc: a repeated call that times out does not report the running command as terminated" {
	mkfifo finish
	echo 'touch started; read -r _ <finish; echo deployed' >deploy
	offer deploy 'sh deploy' 'timeout = 120s'
	serve
	rpc call --no-input -i k "$server" deploy >first 3>&- &
	first=$!
	wait_until 60 test -e started
	touch_when answered grep 'method=deploy' log
	hold_clock_until answered run rpc call --no-input -t 2s -i k "$server" deploy
	echo >finish
	wait "$first"
	assert_status 120
	assert_equal "$(cat first)" deployed
}

@test "rpc: a repeated call that times out in the queue does not report status 124" {
	mkfifo finish
	echo 'touch started; read -r _ <finish' >deploy
	serve --slots 1 -m 'deploy=sh deploy'
	rpc call --no-input -i k "$server" deploy 3>&- &
	first=$!
	wait_until 60 test -e started
	hold_clock_until never run_tool rpc call --no-input -t 0.3 -i k "$server" deploy
	echo >finish
	wait "$first"
	assert_status 120
	assert_stderr_has 'an earlier call with this key may still be running'
}

# bats test_tags=slow
@test "rpc: a keyed command that ignores SIGTERM is reported as timed out" {
	echo 'trap "" TERM; touch trapped; exec tail -f /dev/null' >stubborn
	offer stubborn 'sh stubborn' 'timeout = 500ms'
	hold_clock_until trapped serve
	run_tool rpc call --no-input -i k "$server" stubborn
	assert_status 124
}

@test "rpc: a keyed command does not see a premature end of input if its runner is killed" {
	echo "echo \$\$ >pid; kill -9 \$PPID; cat >input; touch completed" >pay
	serve -m 'pay=sh pay'
	mkfifo endless
	run_tool rpc call -i auto "$server" pay <>endless
	assert_status 120
	wait_until 30 eval '! grep -qs "^State:.[^Z]" "/proc/$(cat pid)/status"'
	[ ! -e completed ]
}

@test "rpc: a keyed command that fails leaves its background process running" {
	echo 'tail -f /dev/null >/dev/null 2>&1 & echo $! >pid; exit 3' >deploy
	serve -m 'deploy=sh deploy'
	run rpc call --no-input -t 30s -i k "$server" deploy
	kill "$(<pid)"
	assert_status 3
}

@test "rpc: a key needs no store, can be ONCE_ID, and outlasts a change of the command" {
	HOLDFAST_STORE=http://127.0.0.1:1 serve -m 'pay=echo first'
	once run k -- sh -c 'echo "$ONCE_ID"' >id
	rpc call --no-input -i "$(<id)" "$server" pay
	stop_server
	serve -m 'pay=echo second'
	assert_equal "$(rpc call --no-input -i "$(<id)" "$server" pay)" first
}

@test "rpc: an automatic retry gets a failure, and a new call runs again" {
	start A
	echo 'exit 3' >>pay
	touch crash
	rpc call --no-input -r 100 -i k unix:A pay 3>&- &
	client=$!
	wait "$served" || :
	server=unix:A serve -m 'pay=sh pay A'
	wait "$client" || [ $? = 3 ]
	assert_runs A
	run -3 rpc call --no-input -i k unix:A pay
	assert_runs 'A A'
}

@test "rpc: the key of a killed command is refused until it is resolved" {
	echo 'cat >>runs; [ -e fixed ] || kill -9 $$' >pay
	serve -m 'pay=sh pay'
	run -137 rpc call -i k "$server" pay <<<a
	touch fixed
	job=$(rpc jobs "$server" | cut -f 1)
	for detach in '' --detach; do
		run -120 rpc call $detach -i k "$server" pay <<<a
		assert_output_has "rpc resolve $server $job failed"
	done
	run -77 rpc rerun "$server" "$job" # the input was not kept
	wait_until 30 rpc resolve "$server" "$job" failed
	run -0 rpc call -i k "$server" pay <<<a
	assert_runs 'a a'
}

@test "rpc: the limit on stored output applies to a replay, and not to the first call" {
	serve --job-output-max 1K -m 'count=seq 1000000'
	rpc call --no-input -i k "$server" count >first
	seq 1000000 | cmp - first
	run -74 rpc call --no-input -i k "$server" count
}

@test "rpc: a keyed call runs once, even if the client and the server are killed" {
	cat >deploy <<-'END'
		echo "$1" >>runs
		read -r _ <proceed
		echo "deployed $1"
	END
	mkfifo proceed
	server=unix:socket
	offer deploy 'sh deploy' 'argument = word? any'
	serve
	rpc call --no-input --id deploy-812 "$server" deploy v17 2>/dev/null 3>&- &
	client=$!
	wait_until 30 test -s runs
	kill -9 "$client" "$served"
	wait "$client" "$served" 2>/dev/null || :
	echo | timeout 30 tee proceed

	offer deploy 'sh deploy' 'argument = word? any'
	serve
	run -0 --separate-stderr rpc call --no-input --id deploy-812 --retries 30 \
		"$server" deploy v17
	assert_output_is 'deployed v17'
	assert_equal "$(cat runs)" v17
}

@test "rpc: a busy server answers a call whose key it knows" {
	mkfifo finish
	echo 'touch started; read -r _ <finish' >block
	start B
	start A --per-peer 1 -m 'block=sh block'
	rpc call --no-input -i k unix:A pay
	rpc call --no-input unix:A block 3>&- &
	pids+=($!)
	wait_until 60 test -e started
	run -0 --separate-stderr rpc call --no-input -i k --via unix:A,unix:B pay
	assert_output_is 'paid on A'
	run -75 rpc call --no-input -i new --via unix:A,unix:B pay
	echo >finish
	assert_runs A
}

@test "rpc: a keyed command that awaits its first input is terminated if the server is killed" {
	echo 'echo $$ >pid; cat; touch completed' >pay
	serve -m 'pay=sh pay'
	mkfifo endless
	rpc call -i auto "$server" pay <>endless 3>&- &
	pids+=($!)
	wait_until 60 test -s pid
	kill -9 "$served"
	wait_until 20 eval '! grep -qs "^State:.[^Z]" "/proc/$(cat pid)/status"' ||
		{ kill "$(<pid)" && false; }
	[ ! -e completed ]
}

# bats test_tags=slow
@test "rpc: a keyed call whose client stops reading does not block its method" {
	echo '[ -e started ] || { touch started; exec yes; }' >dump
	offer dump 'sh dump' 'concurrency = 1' 'timeout = 2s'
	serve
	mkfifo unread
	rpc call --no-input -i k "$server" dump 1<>unread 3>&- &
	client=$!
	wait_until 60 test -e started
	run rpc call --no-input -t 20s "$server" dump
	kill -9 "$client"
	assert_status 0
}

@test "rpc: a call is not retried on a server that has lost its keys" {
	for lost in state-A 'state-A/jobs.db*'; do
		rm -f runs
		start A
		touch crash
		sed -i '1a kill -STOP "$(cat client.pid)"' pay # until the next server is ready
		sh -c 'echo $$ >client.pid; exec rpc call --no-input -r 1 -i "$1" unix:A pay' \
			sh "$lost" 2>errors 3>&- &
		client=$!
		wait "$served" || :
		# shellcheck disable=SC2086 # a pattern
		mv $lost "$(mktemp -d -p .)"
		start A
		kill -CONT "$client"
		wait "$client" && fail 'the call has succeeded'
		grep 'would not recognize the key' errors
		assert_runs A
		stop_server
	done
}

@test "rpc: a step is not resumed on a server that has lost its keys" {
	cat >script <<-'END'
		once step pay -- sh -c 'rpc call --no-input -i "$ONCE_ID" unix:A pay
			exit $(($? + 1))'
	END
	start A
	for _ in 1 2; do
		run -1 once run k -- sh script
		stop_server
		start A
	done
	stop_server
	rm -r state-A
	start A
	run_tool once run k -- sh script
	assert_runs A
	assert_stderr_has 'host name or state directory'
}

# bats test_tags=slow,ci
@test "rpc: a keyed command never sees a false end of input after the watchdog was killed" {
	local guard

	echo 'trap "" TERM; echo $$ >pid; cat; touch completed' >pay
	serve -m 'pay=sh pay'
	mkfifo endless
	rpc call -i auto "$server" pay <>endless 3>&- &
	pids+=($!)
	wait_until 60 test -s pid
	for _ in 1 2; do
		guard=$(pgrep -x -P "$served" holdfast-guard)
		kill -9 "$guard"
		wait_until 20 eval '[ ! -e "/proc/$guard" ]'
		rpc ping "$server" # the server has dealt with the watchdog's exit
	done
	kill -9 "$served"
	wait_until 60 eval '! grep -qs "^State:.[^Z]" "/proc/$(cat pid)/status"'
	[ ! -e completed ]
}

@test "rpc: no success is stored if the server and its watchdog are killed during the input" {
	echo 'echo A >>runs; cat' >pay
	serve -m 'pay=sh pay'
	mkfifo endless
	rpc call -i auto -r 0 "$server" pay <>endless 3>&- &
	pids+=($!)
	wait_until 60 test -s runs
	kill -STOP "$served"
	kill -9 "$(pgrep -x -P "$served" holdfast-guard)" "$served"
	wait "$served" || :
	serve -m 'pay=sh pay'
	wait_until 60 eval 'rpc jobs "$server" >list && ! grep -q running list'
	grep -q unknown list || fail "$(cat list)"
}

# bats test_tags=slow
@test "rpc: a call without a key does not block its method after its command has ended" {
	# The first run writes until every buffer is full, and then exits.
	cat >dump <<-'END'
		[ ! -e started ] || exit 0
		touch started
		timeout 2 yes
	END
	offer dump 'sh dump' 'concurrency = 1'
	serve
	mkfifo unread
	rpc call --no-input "$server" dump 1<>unread 3>&- &
	client=$!
	wait_until 60 test -e started
	run rpc call --no-input -t 20s "$server" dump
	kill -9 "$client"
	assert_status 0
}

# Succeed if server A greets with the scope of rc.9, which is a hash of the server and the caller.
has_scope_without_id()
{
	python3 - <<-'END'
		import hashlib, re, socket, sys
		link = socket.socket(socket.AF_UNIX)
		link.connect("A")
		link.sendall(b"\0rpc\2\r\n\n")
		data, pattern = b"", rb"([0-9a-f]{32})....([0-9a-f]{32}).*((?:user|uid):[\w.-]+)"
		while not (hello := re.search(pattern, data, re.S)):
		    data += link.recv(4096) or sys.exit(2)
		scope, server, caller = hello.groups()
		digest = hashlib.sha256(server + b"\0" + caller + b"\0").hexdigest()
		sys.exit(scope.decode() != digest[:32])
	END
}

@test "rpc: a state directory from before the IDs keeps its scope, until its database is lost" {
	start A
	rpc call --no-input -i k unix:A pay
	run -1 has_scope_without_id
	stop_server
	rm state-A/id
	for _ in 1 2; do
		start A
		has_scope_without_id
		rpc call --no-input -i k unix:A pay
		stop_server
	done
	assert_runs A
	rm state-A/jobs.db*
	start A
	run -1 has_scope_without_id
}

@test "rpc: a keyed command that exits with 255 is in doubt, and an ordinary failure runs again" {
	echo 'echo "$1" >>runs; exit "$1"' >fail
	offer fail 'sh fail' 'argument = status any'
	serve
	for code in 254 255; do
		run "-$code" rpc call --no-input -i "k$code" "$server" fail "$code"
		run_tool rpc call --no-input -i "k$code" "$server" fail "$code"
	done
	assert_status 120
	assert_stderr_has 'rpc resolve'
	assert_runs '254 254 255'
}

# start_idempotent SCRIPT: start A and B with the idempotent method `safe`, which runs SCRIPT and
# then `pay`. The first call kills its server.
start_idempotent()
{
	local name

	printf '%s\n' "$1" 'exec sh pay "$1"' >safe
	for name in B A; do
		offer safe "sh safe $name" 'idempotent = yes'
		start "$name"
	done
	touch crash
}

@test "rpc: an idempotent call is not retried without all of its input" {
	start_idempotent '[ ! -e crash ] || cat >/dev/null'
	seq 400000 >input
	run -120 rpc call --via unix:A,unix:B safe <input
	assert_runs A
}

@test "rpc: an idempotent call without a key is not retried once it has printed something" {
	mkfifo resume
	start_idempotent 'echo started; [ ! -e crash ] || read -r _ <resume'
	rpc call --no-input --via unix:A,unix:B safe >out 3>&- &
	client=$!
	wait_until 60 test -s out
	echo >resume
	assert_job_status "$client" 120
	assert_runs A
}

@test "rpc: with --retries 0, a call that may have started does not fail over" {
	start_idempotent :
	run -120 rpc call --no-input -r 0 --via unix:A,unix:B safe
	assert_runs A
}

@test "rpc: a call with a key resumes its output at another address of the same server" {
	start A
	ln -s A alias
	mkfifo resume
	sed -i '1i echo started; read -r _ <resume' pay
	touch crash
	rpc call --no-input -r 100 -t 60s -i k --via unix:alias,unix:A pay >out 3>&- &
	client=$!
	wait_until 60 test -s out
	rm alias
	echo >resume
	wait "$served" || :
	server=unix:A serve -m 'pay=sh pay A'
	wait "$client"
	assert_equal "$(cat out)" $'started\npaid on A'
	assert_runs A
}
