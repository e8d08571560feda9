#!/usr/bin/env bats
# The [method] sections of rpc.conf.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and serve; scripts are quoted

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# configure [LINE...]: write rpc.conf for a server at $server, followed by standard input.
configure()
{
	{
		printf '%s\n' "listen = $server" 'insecure = yes' "$@"
		cat
	} >rpc.conf
}

# script FILE LINE: write an executable that only its owner can modify.
script()
{
	printf '%s\n' '#!/bin/sh' "$2" >"$1"
	chmod 755 "$1"
}

# refuses MESSAGE METHOD [ARG...]: the server denies the call with this reason.
refuses()
{
	run_tool rpc call --no-input "$server" "${@:2}"
	assert_status 77
	assert_stderr_has "$1"
}

check_config()
{
	run_tool rpc serve --config rpc.conf --check-config
	assert_status "$1"
	assert_stderr_has "$2"
}

@test "methods: conditions apply to every argument" {
	script record 'echo "$*" | tee -a runs'
	configure <<-'END'
		[method deploy]
		command = ./record 'a  b'
		allow = any
		argument = version matches v[0-9]+
		argument = stage? in staging production
		[method restart]
		command = ./record
		allow = any
		argument = unit... in web db
	END
	serve_from_file
	assert_equal "$(rpc list "$server" | cut -f 1,4)" \
		$'deploy\tversion [stage]\nrestart\t[unit...]'
	refuses 'argument 1 is missing; expected: version [stage]' deploy
	refuses 'argument 1: version must match v[0-9]+' deploy $'v1\n'
	refuses 'argument 2: stage must be one of: staging production' deploy v1 hunter2
	refuses 'too many arguments' deploy v1 staging more
	refuses 'argument 3: unit must be one of' restart web db mail
	for method in deploy restart; do
		refuses 'argument 1: ' "$method" -f
	done
	rpc call --no-input "$server" deploy v17 staging
	rpc call --no-input "$server" restart web db
	assert_equal "$(cat runs)" $'a  b v17 staging\nweb db'
	stop_server
	run -1 grep hunter2 log
}

@test "methods: a section is only for administrators unless it allows a caller" {
	configure 'listen = unix:socket' <<-'END'
		[method closed]
		command = echo closed
	END
	serve_from_file
	assert_no_output rpc list "$server"
	refuses 'does not allow anonymous' closed
	assert_equal "$(rpc call --no-input unix:socket closed)" closed
	assert_equal "$(stat -c %a socket)" 600
	assert_equal "$(rpc list unix:socket | cut -f 1)" closed
}

@test "methods: the directory, environment and timeout apply, with and without a key" {
	mkdir work
	script show 'echo "${PWD##*/} $STAGE $PASSED ${HIDDEN-} $HOME $RPC_METHOD ${RPC_SETTINGS-}"'
	configure <<-'END'
		[method *]
		allow = any
		[method show]
		command = ./show
		directory = work
		env = STAGE=a=b, c
		env = PASSED
		env = HOME=/home
		env = RPC_METHOD=forged
		[method slow]
		command = tail -f /dev/null
		timeout = 10ms
	END
	PASSED=yes HIDDEN=secret serve_from_file
	assert_equal "$(rpc call --no-input "$server" show)" 'work a=b, c yes  /home show '
	assert_equal "$(rpc call --no-input --id 1 "$server" show)" 'work a=b, c yes  /home show '
	run -124 rpc call --no-input "$server" slow
	run -124 rpc attach "$server" "$(rpc call --detach --no-input "$server" slow)"
	run -74 sh -c 'rpc call --no-input "$0" show >/dev/full' "$server"
	echo '#!/missing/interpreter' >show
	run -127 rpc call --no-input "$server" show
	rmdir work
	run -126 rpc call --no-input "$server" show
}

@test "methods: concurrency queues calls in order, and other methods keep running" {
	script step 'mkdir lock || exit; echo "$1" >>order; [ "$1" != 1 ] || cat gate; rmdir lock'
	mkfifo gate
	configure slots=2 queue=3 <<-'END'
		[method step]
		command = ./step
		argument = n any
		concurrency = 1
		allow = any
		[method hold]
		command = tail -f /dev/null
		allow = any
		[method other]
		command = true
		allow = any
	END
	serve_from_file
	for n in 1 2 3 4; do
		rpc call --no-input "$server" step "$n" 3>&- 4>&- &
		clients[n]=$!
		wait_until 30 test -s order
		wait_until 30 has_count waiting $((n - 1))
	done
	run -75 rpc call --no-input -r 0 "$server" step 5
	rpc call --no-input -r 0 "$server" other
	rpc call --no-input "$server" hold 3>&- 4>&- &
	holder=$!
	wait_until 30 has_count running 2
	rpc call --no-input -r 0 "$server" other 3>&- 4>&- &
	other=$!
	wait_until 30 has_count waiting 4
	kill "$holder" "${clients[3]}"
	wait "$other"
	wait_until 30 has_count waiting 2
	echo >gate
	for n in 1 2 4; do
		wait "${clients[n]}"
	done
	assert_equal "$(xargs <order)" '1 2 4'
}

@test "methods: a reload changes the conditions, and the concurrency of queued calls" {
	section=('[method hold]' 'command = tail -f' 'allow = any')
	configure "${section[@]}" 'concurrency = 1' 'argument = file is /dev/null' </dev/null
	serve_from_file
	for _ in 1 2 3; do
		rpc call --no-input -r 0 "$server" hold /dev/null 2>/dev/null 3>&- 4>&- &
		pids+=("$!")
	done
	wait_until 30 has_count running 1
	wait_until 30 has_count waiting 2
	configure "${section[@]}" 'concurrency = 2' 'argument = file is log' </dev/null
	reload
	wait_until 30 has_count running 2
	has_count waiting 1
	refuses 'file must be log' hold /dev/null
	configure "${section[@]}" 'argument = file matches (' </dev/null
	reload
	log_has 'reload failed.*rpc.conf:6'
	refuses 'file must be log' hold /dev/null
}

@test "methods: --check-config names the line of a mistake" {
	while IFS='|' read -r code message first second; do
		configure '[method a]' 'command = true' "$first" "$second" </dev/null
		check_config "$code" "$message"
	done <<-'END'
		64|rpc.conf:5: [method a]: v equals 1: expected NAME any|argument = v equals 1
		64|missing closing parenthesis|argument = v matches (
		64|v... must be the last argument|argument = v... any|argument = w any
		64|rpc.conf:5: [method a]: env must be|env = A = b
		64|rpc.conf:5: [method a]: invalid caller kee:ci|allow = kee:ci
		0|there is no local user no-such-user|allow = no-such-user
		64|requires webhook|match = ref is main
		66|cannot use the working directory|directory = absent
		64|rpc.conf:5: [method b]: command is required|[method b]
		64|balanced quotes|[method b]|command = echo 'a
		66|rpc.conf:6: [method b]: cannot find the program|[method b]|command = absent
		64|must not begin with|[method rpc.b]|command = true
		0|$HOME is passed to|[method b]|command = echo $HOME
		64|rpc.conf:6: [method b]: &&, |[method b]|command = true && false
		64|need a shell|[method b]|command = echo 'a b'&&false
		64|need a shell|[method b]|command = false || true
		0|$HOME is passed to|[method b]|command = echo $HOME a&b
	END
	configure '[method a]' "command = sh -c 'true && true' \"a||b\" \\&\\&" </dev/null
	rpc serve --config rpc.conf --check-config
	run -64 rpc serve --listen unix:socket --method 'a=true && false'
	for text in 'echo a; false' 'echo a ; false' "echo 'a' | false"; do
		run -64 rpc serve --check-config --listen unix:socket --method "a=$text"
		assert_output_has 'need a shell'
	done
	for text in 'grep -E a|b' 'find -exec true {} ;' "cut -d ';' -f 1" 'paste -d \| -s'; do
		rpc serve --check-config --listen unix:socket --method "a=$text"
	done
}

@test "methods: root runs nothing that another user can replace" {
	needs_root
	mkdir -m 755 bin
	script bin/run 'touch ran'
	ln -s bin/run link
	configure '[method run]' 'command = ./link' 'allow = any' </dev/null
	serve_from_file
	chown nobody bin/run
	run -126 rpc call --no-input "$server" run
	log_has 'not running method run: .*bin/run belongs to another user'
	[ ! -e ran ]
	check_config 77 'bin/run belongs to another user'
	echo 'user = nobody' >>rpc.conf
	rpc serve --config rpc.conf --check-config
	chmod g+w bin
	check_config 77 'other users can write to'
}

@test "methods: a method must clear a pattern's list before it sets its own" {
	local key
	for key in allow operator argument env webhook match webhook-event; do
		printf '%s\n' '[method *]' "$key = s3cret" '[method wipe]' 'command = true' \
			"$key = s3cret" >rpc.conf
		check_config 64 \
			"$key is already set for wipe by [method *] at rpc.conf:2"
		[[ $stderr != *s3cret* ]]
	done
	configure <<-'END'
		[method *]
		command = true
		allow = any
		[method open]
		[method wipe]
		allow =
		allow = uid:0
	END
	serve_from_file
	rpc call --no-input "$server" open
	run -77 rpc call --no-input "$server" wipe
}

@test "methods: a command changes its user before it enters its directory" {
	needs_root
	mkdir -m 700 private
	configure <<-'END'
		[method *]
		user = nobody
		allow = any
		[method who]
		command = sh -c 'echo "$(id -un) $USER $PWD $A"'
		directory = /usr
		env = A=b
		[method private]
		command = true
		directory = private
	END
	serve_from_file
	assert_equal "$(rpc call --no-input "$server" who)" 'nobody nobody /usr b'
	run -126 rpc call --no-input "$server" private
}

@test "methods: a list that is too long is refused, and the server continues" {
	{
		printf '%s\n' '[method *]' 'command = true' 'allow = any'
		seq -f 'argument = a%0126g any' 16
		seq -f '[method m%063g]' 8000
	} | configure
	serve_from_file
	run -77 rpc list "$server"
	assert_output_has 'the list of methods is too long'
	rpc ping "$server"
}

@test "methods: a method takes hundreds of callers, variables and arguments" {
	make_key key
	{
		printf '%s\n' "listen = $server" '[key last]' 'file = key' '[method show]' \
			"command = sh -c 'echo \$# \$A_LONG_NAME_OF_A_VARIABLE_200' sh"
		for n in {1..200}; do
			printf '%s\n' "allow = uid:$((70000 + n))" "operator = uid:$((80000 + n))" \
				"env = A_LONG_NAME_OF_A_VARIABLE_$n" "argument = word$n any"
		done
		echo 'allow = key:last'
	} >rpc.conf
	A_LONG_NAME_OF_A_VARIABLE_200='set' serve_from_file
	assert_equal "$(rpc call --no-input -k key "$server" show {1..200})" '200 set'
	run_tool rpc call --no-input -k key "$server" show
	assert_stderr_has 'argument 1 is missing; expected: word1 '
}
