#!/usr/bin/env bats
# Sagas over HTTP services. The service records which requests really took effect.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/tls

teardown()
{
	end_jobs
}

# start_service URL-PREFIX [CERTIFICATE KEY]: start the service, and write a plan of three steps.
start_service()
{
	"$HOLDFAST_SOURCE/tests/lib/saga_service.py" "${@:2}" 2>service.log 3>&- &
	wait_until 60 test -e port
	url=$1:$(cat port)
	touch requests effects
	cat >plan <<-END
		charge $url
		  run  POST /charge customer=:customer amount:=:amount
		  undo POST /refund/:charge.id
		reserve $url/
		  run  POST /reserve payment=:charge.id note="two words"
		  undo DELETE /release/:reserve.id?for=:customer
		ship $url
		  run  PUT /ship reservation=:reserve.id
		  undo POST /cancel
	END
}

order()
{
	run_tool tpc-coord run --log log -t 100s --gid order -v customer="${customer:-ann}" \
		-v amount="${amount:-10.50}" plan
}

# effects_are REQUEST...
effects_are()
{
	diff <(printf '%s\n' "$@") <(jq -r .request effects) || fail "$(show_run)"
}

@test "tpc-coord: HTTP steps run in order, once, and use earlier outputs" {
	start_service http://127.0.0.1
	printf '503\nlose\n' >charge.faults
	order
	assert_status 0
	order
	assert_status 0
	effects_are 'POST /charge' 'POST /reserve' 'PUT /ship'
	[ "$(jq -r .text effects)" = '{"customer":"ann","amount":10.50}
{"payment":"charge-1","note":"two words"}
{"reservation":"reserve-2"}' ]
	[ "$(jq -r .key requests | uniq -c | awk '{ printf $1 }')" = 311 ]
}

@test "tpc-coord: a rejected HTTP step undoes the earlier ones, and values stay data" {
	local customer=$'a/../b?c&d=":amount"\n\\é'

	start_service http://localhost
	echo 409 >ship.faults
	order
	assert_status 1
	assert_stderr_has "PUT $url/ship: status 409: fault 409"
	effects_are 'POST /charge' 'POST /reserve' \
		'DELETE /release/reserve-2?for=a%2F..%2Fb%3Fc%26d%3D%22%3Aamount%22%0A%5C%C3%A9' \
		'POST /refund/charge-1'
	jq -se --arg c "$customer" '.[0].body.customer == $c and
		.[3].body == { input: .[0].body, output: { id: "charge-1" } }' effects
}

@test "tpc-coord: no HTTP step runs if a later one is malformed" {
	start_service http://127.0.0.1
	cp plan good
	for change in 's/:reserve.id$/:missing/' '/cancel/d' 's/PUT/GET/'; do
		sed "$change" good >plan
		order
		assert_status 65
	done
	sed 's|undo POST /cancel|&\n  header Authorization @/nowhere|' good >plan
	order
	assert_status 1
	cp good plan
	rm -rf log
	amount='1,"admin":true' order
	assert_stderr_has 'not valid JSON'
	[ ! -s requests ]
}

@test "tpc-coord: recovery learns the output of an interrupted HTTP step, and undoes it" {
	start_service http://127.0.0.1
	echo hang >reserve.faults
	tpc-coord run --log log -t 100s -v customer=ann -v amount=1 plan 3>&- &
	wait_until 60 grep reserve effects
	kill -KILL "$!"
	wait "$!" || :
	printf '500\n404\n' >refund.faults
	wait_until 60 tpc-coord recover --log log
	effects_are 'POST /charge' 'POST /reserve' 'DELETE /release/reserve-2?for=ann' \
		'POST /refund/charge-1'
	[ "$(grep -c '/refund/' requests)" = 3 ]
	jq -se '.[3].body.input.amount == 1' effects
}

@test "tpc-coord: an interrupted HTTP step is undone even if the first attempt at that fails" {
	start_service http://127.0.0.1
	printf 'hang\n404\n' >charge.faults
	tpc-coord run --log log -t 100s -v customer=ann -v amount=1 plan 3>&- &
	wait_until 60 grep charge effects
	kill -TERM "$!"
	wait "$!" || :
	wait_until 60 tpc-coord recover --log log
	effects_are 'POST /charge' 'POST /refund/charge-1'
}

@test "tpc-coord: a failing HTTP service is compensated if undo needs no output" {
	start_service http://127.0.0.1
	yes '500 later' | head -n 20 >ship.faults
	order
	assert_status 1
	effects_are 'POST /charge' 'POST /reserve' 'POST /cancel' \
		'DELETE /release/reserve-2?for=ann' 'POST /refund/charge-1'
	jq -se '.[2].body == { input: { reservation: "reserve-2" }, output: null }' effects
}

@test "tpc-coord: an HTTP step that cannot be undone is a heuristic outcome" {
	start_service http://127.0.0.1
	echo 'body {"number":7}' >reserve.faults
	order
	assert_status 123
	assert_stderr_has 'the output of reserve has no such field'
	effects_are 'POST /charge' 'POST /reserve' 'POST /refund/charge-1'

	rm -r log effects
	sed -i 's|undo POST /cancel|undo none|' plan
	printf 'lose\n503 later\n' >ship.faults
	order
	assert_status 123
	assert_stderr_has 'may have run'
}

@test "tpc-coord: an HTTPS step verifies its server, and keeps its token out of the log" {
	make_self_signed_certificate server test
	start_service https://localhost server.pem server.key
	(umask 077 && echo 'Bearer s3cret' >token)
	sed -i "1a\\  header Authorization @$PWD/token" plan
	order
	assert_status 75
	[ ! -s requests ]
	SSL_CERT_FILE=$PWD/server.pem order
	assert_status 0
	[ "$(jq -r .token effects | xargs)" = 'Bearer s3cret null null' ]
	run -1 grep -r s3cret log
}

@test "tpc-coord: a gateway's error after a lost HTTP response does not prove that nothing ran" {
	start_service http://127.0.0.1
	printf 'lose\n404\n404\n' >reserve.faults
	order
	wait_until 60 tpc-coord recover --log log
	effects_are 'POST /charge' 'POST /reserve' 'DELETE /release/reserve-2?for=ann' \
		'POST /refund/charge-1'

	rm -r log
	printf 'lose\n400\n400\n' >reserve.faults
	order
	assert_status 123
}

@test "tpc-coord: root takes no HTTP header from a file that another user controls" {
	needs_root
	start_service http://127.0.0.1
	(umask 077 && echo s3cret >secret && mkdir theirs && echo planted >theirs/file)
	ln -s "$PWD/secret" theirs/link
	chown -hR nobody theirs
	cp plan good
	for name in link file; do
		sed "1a\\  header Authorization @$PWD/theirs/$name" good >plan
		rm -rf log
		order
		assert_status 1
	done
	[ ! -s requests ]
}
