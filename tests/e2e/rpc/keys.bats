#!/usr/bin/env bats
# Named shared keys: the [key NAME] sections of rpc.conf.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# configure LINE...: write rpc.conf with these lines, and a method `who` for every caller.
configure()
{
	printf '%s\n' "listen = $server" "$@" \
		'[method who]' 'command = printenv RPC_CALLER' 'allow = any' >rpc.conf
}

# call KEY ARG...: call a method with the key in that file.
call()
{
	rpc call --no-input --retries 0 --key-file "$1" "${@:2:$#-2}" "$server" "${!#}"
}

# open_idle KEY: open a TLS connection that is authenticated and then sends nothing.
open_idle()
{
	mkfifo "questions.$1" "answers.$1"
	"$HOLDFAST_BUILD/tests/lib/rpc_session" "$server" -k "$1" \
		<"questions.$1" >"answers.$1" 3>&- 4>&- &
	pids+=($!)
	exec {questions}>"questions.$1" {answers}<"answers.$1"
	echo who >&"$questions"
	read -r -t 60 _ <&"$answers"
}

@test "keys: a named key is a caller of its own, and gets only what allows it" {
	for key in ci ops plain unknown; do make_key "$key"; done
	configure 'key-file = plain' '[key ci]' 'file = ci' '[key ops]' 'file = ops' \
		'[method deploy]' 'command = true' 'allow = key:ci' \
		'[method restricted]' 'command = true' 'allow = key:ops'
	serve_from_file -m open=true
	assert_equal "$(call ci who) $(call ops who) $(call plain who)" 'key:ci key:ops key:default'
	call ci deploy
	log_has 'call: .*method=deploy.*key:ci|call: .*key:ci.*method=deploy'
	run -77 call ops deploy
	run -77 rpc jobs --key-file unknown "$server"
	run -77 call plain deploy
	call ops restricted
	run -77 call ci restricted
	call plain open
	run -77 call ci open
	run -77 rpc stat -t 60 -k ci "$server"
	run -77 call unknown who
}

@test "keys: idempotency keys belong to the name, and survive a rotation" {
	for key in old new ops; do make_key "$key"; done
	rest=('[key ops]' 'file = ops' '[method a]' "command = sh -c 'echo \$RPC_CALLER >>runs'"
		'allow = any')
	configure '[key ci]' 'file = old' "${rest[@]}"
	serve_from_file
	call old --id once a
	configure '[key ci]' 'file = old' 'file = new' "${rest[@]}"
	reload
	call old who
	call new --id once a
	call ops --id once a
	assert_equal "$(xargs <runs)" 'key:ci key:ops'
}

@test "keys: a reload ends the connections of a removed or renamed key" {
	for key in ci ops kept; do make_key "$key"; done
	rest=('[key kept]' 'file = kept' '[method block]' 'command = tail -f /dev/null'
		'allow = key:ci')
	configure '[key ci]' 'file = ci' '[key ops]' 'file = ops' "${rest[@]}"
	serve_from_file
	call ci block 3>&- 4>&- &
	blocked=$!
	wait_until 30 pgrep -x -P "$served" tail
	open_idle ops
	# A remaining allow = key:ci must not make the reload fail, which would keep the key valid.
	configure '[key other]' 'file = ops' "${rest[@]}"
	reload
	log_has 'allows key:ci, but there is no such key'
	wait "$blocked" || [ "$?" = 120 ]
	log_has 'identity=key:ci .*key has been removed'
	log_has 'identity=key:ops .*key has been renamed'
	run -77 call ci who
	assert_equal "$(call ops who) $(call kept who)" 'key:other key:kept'
}

@test "keys: a reload ends an HTTP connection of a removed key" {
	make_key ci
	make_key kept
	rest=('[key kept]' 'file = kept' '[method block]' 'command = tail -f /dev/null'
		'allow = any')
	configure '[key ci]' 'file = ci' "${rest[@]}"
	serve_from_file
	derive() { printf 'holdfast tls %s' "$1" | openssl dgst -sha256 -r -hmac "$(cat ci)"; }
	printf '%s\r\n' 'GET /livez HTTP/1.1' 'Host: localhost' '' >request
	openssl s_client -quiet -connect "$server" -psk "$(derive secret | cut -c 1-64)" \
		-psk_identity "holdfast-$(derive identity | cut -c 1-16)" \
		<request >response 3>&- 4>&- &
	pids+=($!)
	wait_until 30 grep -q '200 OK' response
	configure "${rest[@]}"
	reload
	log_has 'identity=key:ci .*key has been removed'
	wait "${pids[-1]}" || : # s_client exits when the server closes the connection
}

@test "keys: inconsistent keys are refused" {
	make_key a
	(umask 077 && printf '%s\r\n' "$(cat a)" >copy)
	while IFS='|' read -r message lines; do
		IFS=';' read -r -a lines <<<"$lines"
		configure "${lines[@]}"
		run_tool rpc serve --config rpc.conf --check-config
		assert_status 64
		assert_stderr_has "$message"
	done <<-'END'
		copy: key b has the same secret as key a|[key a];file = a;[key b];file = copy
		key b has the same secret as key default|key-file = a;[key b];file = a
		rpc.conf:2: [key a]: file is missing|[key a]
		rpc.conf:2: [key *]: a key's name may contain only|[key *];file = a
		--insecure cannot be combined with|insecure = yes;[key a];file = a
		conf:5: [method m]: key:a|insecure=yes;[method m];command=true;allow=key:a
	END
}
