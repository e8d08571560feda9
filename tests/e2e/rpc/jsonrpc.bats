#!/usr/bin/env bats
# JSON-RPC: the types of values, HTTP statuses, notifications and named parameters.
# shellcheck disable=SC2154 # set by serve

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# post BODY [CURL_OPTION...]: print the HTTP status, and store the response in the file `body`.
post()
{
	: >body
	curl -s -o body -w '%{http_code}' -d "$1" "${@:2}" "http://$server${path:-/}"
}

# message METHOD [MEMBERS]: print a notification, or a request if MEMBERS has an id.
message()
{
	printf '{"jsonrpc":"2.0","method":"%s"%s}' "$1" "${2:+,$2}"
}

# expect STATUS FILTER VALUE BODY [CURL_OPTION...]: post, and check the response with a jq filter.
expect()
{
	local code

	code=$(post "${@:4}")
	[ "$code $(jq -c "$2" body)" = "$1 $3" ] || fail "$4" "$code $(cat body)"
}

@test "json-rpc: a result is a string unless declared as JSON, and numbers keep their text" {
	cat >rpc.conf <<-END
		[method json]
		command = echo
		argument = value any
		result = json
		allow = any
	END
	printf '%s\n' '[method echo]' 'command = echo' 'allow = any' 'argument = word... any' \
		>>rpc.conf
	serve --config rpc.conf
	expect 200 .result '"1.10"' "$(message echo '"params":["1.10"],"id":1')"
	expect 200 .result '"true"' "$(message echo '"params":[true],"id":1')"
	expect 200 .result '"1.10 18446744073709551617 [1e2]"' \
		"$(message echo '"params":[1.10, 18446744073709551617, [1e2]],"id":1')"
	expect 200 .result '"1.10"' "$(message echo '"params":{"word":1.10},"id":1')"
	[ "$(post "$(message json '"params":[1.10],"id":18446744073709551617.0')")" = 200 ]
	[ "$(cat body)" = '{"jsonrpc": "2.0", "result": 1.10, "id": 18446744073709551617.0}' ]
	expect 200 '.error | [.code, .data.output]' '[-32603,"1, 2\n"]' \
		"$(message json '"params":["1, 2"],"id":1')"
}

@test "json-rpc: a call that did not run has an error status" {
	cp /bin/true gone
	offer private true 'allow = user:root'
	serve -m true=true -m false=false -m gone=./gone
	rm gone
	expect 200 .error.code 1 "$(message false '"id":1')"
	expect 404 .error.code -32601 "$(message missing '"id":1')"
	expect 403 .id 1 "$(message private '"id":1')"
	expect 403 .id 1 "$(message true '"params":[1],"id":1')"
	expect 500 .id 1 "$(message gone '"id":1')"
	expect 400 .error.code -32602 "$(message true '"params":["a\u0000b"],"id":1')"
	expect 400 .error.code -32600 "$(message true '"method":"false","id":1')"
	expect 404 length 2 "[$(message a '"id":1'),$(message b '"id":2')]"
	expect 424 'map(has("result"))' '[true,false]' \
		"[$(message true '"id":1'),$(message missing '"id":2')]"
}

@test "json-rpc: a webhook that is sent to this address gets a hint" {
	serve -m deploy=true
	hint='.error.data | test("/hooks/METHOD.*hook-listen")'
	expect 400 "$hint" true '{"ref":"refs/heads/main"}' -H 'X-GitHub-Event: push'
	expect 400 "$hint" true 'payload=%7B%7D'
	path=/hooks/deploy expect 400 "$hint" true 'text'
	log_has 'outcome=invalid.*hook-listen'
}

@test "json-rpc: a notification is acknowledged when it starts, or gets an error" {
	mkfifo gate
	cp /bin/true gone
	offer echo echo 'argument = word? any'
	serve -N 1 --queue 1 -m hold='cat gate' -m mark='touch marked' -m gone=./gone
	rm gone
	expect 500 .error.data.notification 0 "$(message gone)"
	expect 424 'map(.error.data.notification)' '[1]' "[$(message echo),$(message missing)]"
	wait_until 30 has_count running 0
	[ "$(post "$(message echo '"params":[1]')" -H 'Idempotency-Key: k')" = 204 ]
	expect 422 .id null "$(message echo '"params":[2]')" -H 'Idempotency-Key: k'

	# With its only slot taken, the server can only queue a notification.
	[ "$(post "$(message hold)")" = 204 ]
	expect 504 .id null "$(message mark)" -H 'Grpc-Timeout: 50m'
	curl -s -d "$(message mark)" "http://$server" 3>&- &
	pids+=("$!")
	wait_until 30 has_count waiting 1
	expect 503 .id null "$(message mark)"

	# A queued notification outlives its connection.
	kill "$!"
	wait "$!" || :
	rpc ping "$server"
	: >gate
	wait_until 30 test -e marked
}

@test "json-rpc: named parameters are passed in the order of the declared arguments" {
	cat >rpc.conf <<-END
		[method deploy]
		command = printf <%s>
		argument = version matches v[0-9]+
		argument = stage? in staging production
		argument = hosts... any
		allow = any
		[method private]
		command = true
		argument = hidden any
	END
	serve --config rpc.conf
	deploy()
	{
		message deploy '"id":1,"params":'"$1"
	}
	expect 200 .result '"<v1><staging><a><1.10>"' \
		"$(deploy '{"hosts":["a",1.10],"stage":"staging","version":"v1"}')"
	expect 200 .result '"<v1>"' "$(deploy '{"version":"v1","stage":null,"hosts":[]}')"
	expect 403 .id 1 "$(deploy '{"version":"1"}')"
	expect 400 .error.data '"the parameter version is missing"' "$(deploy '{}')"
	expect 400 .error.data '"the parameter version is repeated"' \
		"$(deploy '{"version":"v1","version":"v2"}')"
	expect 400 .error.data '"the parameter hosts also requires stage"' \
		"$(deploy '{"version":"v1","hosts":["staging"]}')"
	expect 400 '.error.data | endswith("version [stage] [hosts...]")' true \
		"$(deploy '{"version":"v1","force":true}')"
	expect 403 'tostring | contains("hidden")' false \
		"$(message private '"id":1,"params":{"a":1}')"
}
