#!/usr/bin/env bats
# Each type of receiver, and hbmon test-alert.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/tls

# configure LINE...: write the configuration file, with the monitor's address.
configure()
{
	printf '%s\n' "listen = $monitor" 'name = mon1' "$@" >conf
}

# configure_job LINE...: likewise, and declare the job "backup". The first line starts a section.
configure_job()
{
	configure '[job backup]' 'every = 1h' "$@"
}

# start_server: start an HTTP server at $url, which appends its requests to `requests`.
start_server()
{
	port=$(free_port)
	url=http://127.0.0.1:$port
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" "$port" \
		>>requests 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e "$port.ready"
}

# has_request FILTER: succeed if the jq filter is true for a request.
has_request()
{
	jq -se "any($1)" requests >/dev/null
}

# has_delivered ADDRESS COUNT: succeed if the metrics show at least COUNT deliveries.
has_delivered()
{
	assert_compare \
		"$(curl -sf "http://$1/metrics" | sed -n 's/.*result="delivered"} //p')" -ge "$2"
}

# backup SCRIPT: run a job that is not due again during the test.
backup()
{
	hbmon run -n backup --to "$monitor" --spool . -- sh -c "$1" >/dev/null || :
}

# bats test_tags=ci
@test "hbmon: an invalid receiver is refused with its line, and without its secrets" {
	local lines message

	echo 'https://example.org/s3cret' >public
	chmod 644 public
	while IFS='|' read -r lines message; do
		tr ';' '\n' <<<"[receiver r];$lines" >conf
		run_tool hbmon watch --config conf --check-config
		assert_status 64
		assert_stderr_has "$message"
		[[ $stderr != *s3cret* ]]
	done <<-'END'
		command = true|conf:1: [receiver r]: type is missing
		type = command|command is missing
		type = command;command = echo (|conf:3: [receiver r]: command is not a valid shell
		type = command;command = true;to = a@b|conf:4: [receiver r]: to does not apply
		type = mail|to is missing
		type = mail;to = a@b;severities = fatal|conf:4:
		type = alertmanager;url = http://a;template = slack|template does not apply
		type = webhook|url or url-file is missing
		type = webhook;url = example.org/s3cret|conf:3: [receiver r]: url: expected http://
		type = webhook;url = http://a/s3cret;url = http://b|a webhook has one URL
		type = webhook;url = http://me:s3cret/x@a|conf:3: [receiver r]: url: the URL is
		type = webhook;url-file = public|conf:3: [receiver r]: url-file:
		type = webhook;url = http://a;header = Bearer s3cret|conf:4: [receiver r]: header:
		type = webhook;url = http://a;header-file = A: Bearer s3cret|header-file: no such
		type = webhook;url-file = https://a/s3cret|url-file: no such file
		type = webhook;url = http://a;key-file = s3cret|key-file: no such file
		type = webhook;url = http://a;header = A: {{nme}}|unknown placeholder {{nme}}
		type = webhook;url = http://a;body = [{{text}}]|conf:4: [receiver r]: body: not a
		type = webhook;url = http://a;body-file = missing|body-file: cannot read
		type = webhook;url = http://a;content-type = text/csv;body = a|cannot escape
		type = webhook;url = https://a;tls-ca = missing|missing
	END
	configure '[probe p]' 'target-file = http://a/s3cret'
	run_tool hbmon watch --config conf --check-config
	assert_stderr_has 'target-file: no such file'
	[[ $stderr != *s3cret* ]]
}

@test "hbmon: test-alert reports each receiver, with the error of the other side" {
	start_server
	echo '404 Cannot POST /hooks/s3cret-path with s3cret-token' >"$port.response"
	(umask 077 && echo "$url/hooks/s3cret-path" >url && echo 'X-Key: s3cret-token' >headers)
	configure '[receiver good]' 'type = command' \
		'command = echo "$HBMON_STATUS $HBMON_MONITOR $(jq -r .status)" >>got' \
		'[receiver bad]' 'type = command' 'command = echo no route >&2; exit 3' \
		'[receiver slow]' 'type = command' 'timeout = 50ms' \
		'command = exec tail -f /dev/null' \
		'[receiver web]' 'type = webhook' 'url-file = url' 'header-file = headers'
	run_tool hbmon test-alert --config conf
	assert_status 1
	assert_stderr_has 'no monitor is running'
	assert_output_is "$(printf '%s\t%s\tdirect\t%s\t%s\n' good firing ok - \
		bad firing failed 'exit status 3: no route' \
		slow firing failed 'timed out after 50ms' \
		web firing failed "${url#*//}: HTTP status 404: Cannot POST /hooks/*** with ***" \
		good resolved ok -)"
	assert_file_is got $'firing mon1 firing\nresolved mon1 resolved'
	has_request '.headers["x-key"] == "s3cret-token"'
	run_tool hbmon test-alert --no-monitor --config conf good
	assert_status 0
	run_tool hbmon test-alert --config conf none
	assert_status 66
}

# bats test_tags=ci
@test "hbmon: test-alert uses the running monitor, unless its configuration differs" {
	configure '[receiver r]' 'type = command' 'command = echo "in $PLACE"; [ "$PLACE" = shell ]'
	PLACE=sandbox watch --config conf
	export PLACE=shell
	run_tool hbmon test-alert --config conf
	assert_status 1
	assert_output_is $'r\tfiring\tmonitor\tfailed\texit status 1: in sandbox'
	grep -q "audit: test alert .*identity=uid:$UID" log
	run_tool hbmon test-alert --config conf --no-monitor
	assert_status 0
	configure '[receiver r]' 'type = command' 'command = true'
	run_tool hbmon test-alert --config conf
	assert_status 1
	assert_stderr_has 'hint: reload the monitor'
	kill -HUP "$watcher"
	wait_until 60 grep -q reloaded log
	run_tool hbmon test-alert --listen "$monitor"
	assert_status 0
	assert_output_is $'r\tfiring\tmonitor\tok\t-\nr\tresolved\tmonitor\tok\t-'
	run_tool hbmon test-alert --control nowhere
	assert_status 69
	run -74 hbmon test-alert --control conf/socket
	run -66 hbmon test-alert --config conf none
	configure
	run -66 hbmon test-alert --config conf --no-monitor
}

@test "hbmon: a monitor can stop while test-alert waits for it" {
	configure '[receiver r]' 'type = command' 'timeout = 10m' \
		'command = touch started; exec tail -f /dev/null'
	watch --config conf
	hbmon test-alert --config conf >result 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e started
	kill "$watcher"
	wait "$watcher"
	wait "${pids[-1]}" || echo "status $?" >>result
	grep -q 'no result from the monitor' result
	grep -qx 'status 1' result
}

@test "hbmon: a webhook is signed, and retried with the same ID until it is accepted" {
	local secret=0123456789abcdef0123456789abcdef

	(umask 077 && echo "$secret" >key)
	start_server
	echo 503 >"$port.response"
	configure_job '[receiver r]' 'type = webhook' "url = $url/in" 'key-file = key' \
		'group-wait = 0'
	watch --config conf
	backup false
	wait_until 60 has_request '.status == 503'
	rm "$port.response"
	wait_until 60 has_request '.status == 204 and (.body | contains("job backup"))'
	backup true
	wait_until 60 has_request '.body | contains("RESOLVED: job backup")'
	jq -c 'select(.body | fromjson | .incidents[0].name == "backup")' requests >job
	assert_equal "$(jq -r '.headers["webhook-id"]' job | sort -u | wc -l)" 2
	tail -n 1 job | jq -j '.headers as $h | $h["webhook-id"], ".", $h["webhook-timestamp"], ".",
		.body' | openssl dgst -sha256 -hmac "$secret" -binary | base64 >expected
	assert_equal "$(tail -n 1 job | jq -r '.headers["webhook-signature"]')" "v1,$(cat expected)"
}

@test "hbmon: a whsec_ key is decoded, as Standard Webhooks requires" {
	local hex=00ff0a0d000102030405060708090a0b0c0d0e0f10110d0a

	(umask 077 && echo whsec_AP8KDQABAgMEBQYHCAkKCwwNDg8QEQ0K >key)
	start_server
	configure '[receiver r]' 'type = webhook' "url = $url" 'key-file = key'
	hbmon test-alert --no-monitor --config conf
	wait_until 60 test -s requests
	head -n 1 requests >request
	jq -j '(.headers | .["webhook-id"], ".", .["webhook-timestamp"], "."), .body' request |
		openssl dgst -sha256 -mac HMAC -macopt "hexkey:$hex" -binary | base64 >expected
	assert_equal "$(jq -r '.headers["webhook-signature"]' request)" "v1,$(cat expected)"

	echo 'whsec_this is not base64' >key
	run -64 hbmon test-alert --config conf
	[[ $output == *'key-file'*'not a key in base64'* ]]
	echo whsec_AAECAwQFBgcICQoLDA0O >key
	run -64 hbmon test-alert --config conf
	[[ $output == *'key-file'*'has 15 bytes'* ]]
}

# bats test_tags=ci
@test "hbmon: a rejected message does not block newer ones" {
	start_server
	echo '400 no such channel' >"$port.response"
	configure_job '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0'
	watch --config conf
	backup false
	wait_until 60 grep -q 'HTTP status 400: no such channel' log
	hbmon send -n web "$monitor" -- false || :
	wait_until 60 has_request '.body | contains("sender web is down")'
}

@test "hbmon: a test alert that is accepted ends the failure of a receiver" {
	start_server
	echo 404 >"$port.response"
	configure_job '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0' 'timeout = 1s'
	watch --config conf
	backup false
	wait_until 60 has r down failed
	echo 'groups = other' >>conf
	kill -HUP "$watcher"
	rm "$port.response"
	wait_until 60 hbmon test-alert --config conf r
	wait_until 60 is_back r
}

@test "hbmon: a reminder has the result of the latest run" {
	start_server
	configure_job '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0' 'repeat = 1s'
	watch --config conf
	backup 'echo first; exit 1'
	wait_until 60 has_request '.body | contains("first")'
	backup 'echo second; exit 9'
	wait_until 60 has_request '.body | contains("second") and contains("status 9")'
}

@test "hbmon: a degraded subject can be acknowledged, which does not cover its failure" {
	start_server
	configure '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0' 'repeat = 1s'
	watch --config conf --control ctl --detect 60s
	send web
	wait_until 60 hbmon set --control ctl web degraded=on
	wait_until 60 has_request '.body | contains("degraded")'
	assert_equal "$(hbmon ack --control ctl web)" web
	kill -KILL "$sender"
	wait_until 60 has_request '.body | contains("STILL CRITICAL")'
}

@test "hbmon: a reminder is a new message, and escalation survives a clock that is set back" {
	compile_preload old_clock
	start_server
	configure_job '[receiver *]' 'type = webhook' 'group-wait = 0' \
		'[receiver first]' "url = $url/first" 'repeat = 1s' \
		'[receiver second]' "url = $url/second" 'after = 2s'
	LD_PRELOAD=$PWD/old_clock.so OLD_CLOCK=$PWD/back watch --config conf
	backup false
	wait_until 60 has_request '.path == "/first"'
	touch back
	wait_until 60 has_request '.path == "/second"'
	wait_until 60 has_request '.path == "/first" and (.body | contains("STILL CRITICAL"))'
	assert_compare "$(jq -r '.headers["webhook-id"]' requests | sort -u | wc -l)" -ge 3
}

# bats test_tags=ci
@test "hbmon: the output of a job cannot break a template, add a header, or mention a channel" {
	start_server
	configure_job '[receiver *]' 'type = webhook' 'group-wait = 0' \
		'[receiver slack]' 'template = slack' "url = $url/slack" \
		'[receiver ntfy]' 'template = ntfy' "url = http://localhost:$port/ntfy" \
		'[receiver own]' "url = $url/own" 'method = PUT' 'header = X-Output: {{output}}' \
		'body = {"who": "{{name}}", "said": "{{output}}"}' \
		'[receiver form]' "url = http://localhost:$port/form" 'method = PUT' \
		'content-type = application/x-www-form-urlencoded' 'body = text={{output}}'
	watch --config conf
	backup 'printf "\"} <!channel>\nX-Evil: a&b"; false'
	wait_until 60 has_lines 4 requests
	has_request '.path == "/slack" and (.body | fromjson | .text |
		startswith("CRITICAL: job backup") and contains("\"} &lt;!channel&gt;"))'
	has_request '.path == "/ntfy" and .headers["x-priority"] == "high" and
		.headers["content-type"] == "text/plain; charset=utf-8" and
		(.headers["x-title"] | startswith("CRITICAL: job")) and (.body | contains("a&b"))'
	has_request '.path == "/own" and .method == "PUT" and
		.headers["x-output"] == "\"} <!channel> X-Evil: a&b" and
		(.body | fromjson) == {who: "backup", said: "\"} <!channel>\nX-Evil: a&b"}'
	has_request '.path == "/form" and .method == "PUT" and
		.body == "text=%22%7D%20%3C%21channel%3E%0AX-Evil%3A%20a%26b"'
	run -1 has_request '.headers["x-evil"] != null'
}

@test "hbmon: a receiver has its own TLS settings, and inherits none from the monitor" {
	make_ca ca
	make_ca public
	make_certificate ca mon mon
	make_certificate ca client client
	make_certificate public hook hook
	port=$(free_port)
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/tls_receiver.py" "$port" hook ca >received \
		2>receiver.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -q ready received
	configure 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key' \
		'[receiver *]' 'type = webhook' "url = https://127.0.0.1:$port/" \
		'[receiver system]' '[receiver own]' 'tls-ca = public.pem' \
		'tls-cert = client.pem' 'tls-key = client.key' \
		'[receiver wrong]' 'tls-ca = ca.pem'
	SSL_CERT_FILE=public.pem watch --config conf
	run_tool hbmon test-alert --config conf
	assert_equal "$(cut -f 1,4 <<<"$output" | paste -s -d ,)" \
		$'system\tok,own\tok,wrong\tfailed,system\tok,own\tok'
	assert_file_is received $'ready\nPOST -\nPOST client\nPOST -\nPOST client'
}

@test "hbmon: mail is valid MIME, and the recovery is a reply to the alert" {
	configure_job '[receiver r]' 'type = mail' 'to = Ops <ops@example.org>, b@example.org' \
		'sendmail = cat >mail && mv mail "$HBMON_STATUS"' 'group-wait = 0'
	watch --config conf
	backup 'printf "gr\303\274n = %0200d\n.\nBcc: x@example.org\n" 0; false'
	wait_until 60 test -e firing
	backup true
	wait_until 60 test -e resolved
	python3 - <<-'END'
		import email, email.policy
		alert, recovery = (email.message_from_binary_file(open(name, "rb"),
		                   policy=email.policy.strict) for name in ("firing", "resolved"))
		assert open("firing", "rb").read().isascii()
		assert alert["Subject"].startswith("CRITICAL: job backup has failed: it exited")
		assert len(alert["To"].addresses) == 2 and alert["Bcc"] is None
		assert alert["From"].addresses[0].username == "hbmon" and alert["Date"].datetime
		assert "gr\xfcn = " + "0" * 200 + "\n  .\n" in alert.get_content()
		assert recovery["In-Reply-To"].strip() == alert["Message-ID"].strip()
		assert alert["Message-ID"].strip() in recovery["References"]
		assert recovery["Message-ID"] != alert["Message-ID"]
	END
}

@test "hbmon: Alertmanager notifies of an alert and its resolution, although a member is down" {
	local address

	start_server
	address=127.0.0.1:$(free_port)
	cat >alertmanager.yml <<-END
		route: {receiver: r, group_by: [...], group_wait: 10ms, group_interval: 100ms}
		receivers: [{name: r, webhook_configs: [{url: "$url/"}]}]
	END
	prometheus-alertmanager --config.file=alertmanager.yml --storage.path=. \
		--web.listen-address="$address" --cluster.listen-address= \
		2>alertmanager.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 curl -sf "http://$address/-/ready"
	configure '[sender web]' 'group = shop' 'zone = east' '[receiver r]' 'type = alertmanager' \
		'url = http://127.0.0.1:1' "url = http://$address/" 'group-wait = 0'
	watch --config conf --detect 1h
	hbmon send -n web "$monitor" -- false || :
	wait_until 60 has_request '.body | fromjson | .status == "firing"'
	has_request '.body | fromjson | .alerts[0] | (.labels | del(.incident)) ==
		{alertname: "HbmonSender", name: "web", group: "shop", zone: "east",
		severity: "critical"} and .annotations.cause == "exit:1"'
	send web
	wait_until 60 has_request '.body | fromjson | .status == "resolved"'
	assert_equal \
		"$(jq -r '.body | fromjson | .alerts[].fingerprint' requests | sort -u | wc -l)" 1
	grep -q '1 of 2 URLs failed: 127.0.0.1:1' log
	run_tool hbmon test-alert --config conf
	assert_status 1
	assert_output_has $'failed\t127.0.0.1:1: cannot connect: connection refused'
}

@test "hbmon: a monitor can reload and stop while a member of an Alertmanager cluster hangs" {
	local metrics

	start_server
	metrics=127.0.0.1:$(free_port)
	configure_job '[receiver r]' 'type = alertmanager' "url = $url/hang" "url = $url" \
		'group-wait = 0' 'timeout = 10m'
	watch --config conf --metrics "$metrics"
	backup false
	wait_until 60 has_delivered "$metrics" 1
	kill -HUP "$watcher"
	wait_until 60 grep -q reloaded log
	backup true
	wait_until 60 has_request '.path == "/api/v2/alerts" and (.body | contains("endsAt"))'
	wait_until 60 has_delivered "$metrics" 2
	kill "$watcher"
	wait "$watcher"
}

@test "hbmon: only the start of an endless response is read, and its status counts" {
	start_server
	configure '[receiver *]' 'type = webhook' '[receiver direct]' "url = $url/endless" \
		'[receiver curl]' "url = http://localhost:$port/endless"
	echo 200 >"$port.response"
	run_tool hbmon test-alert --no-monitor --config conf
	assert_status 0
	echo 500 >"$port.response"
	run_tool hbmon test-alert --no-monitor --config conf
	assert_status 1
	assert_equal "$(grep -c 'HTTP status 500: x\{200\}$' <<<"$output")" 2
}

# bats test_tags=ci
@test "hbmon: an error hides a password that the server repeats in another encoding" {
	start_server
	printf '%s\n' '401 a p@ss/w"ord b p@ss\/w\"ord c p\u0040ss/w\u0022ord d p%40ss%2fw%22ord' \
		'e YWIvY2QrZWYvZ2g= f ab\/cd+ef\/gh' >"$port.response"
	configure '[receiver r]' 'type = webhook' 'header = X-Key: ab/cd+ef/gh' \
		"url = http://me:p%40ss%2Fw%22ord@127.0.0.1:$port/echo"
	run_tool hbmon test-alert --no-monitor --config conf
	assert_output_has 'HTTP status 401: a *** b *** c *** d *** e *** f *** Basic ***'
	[[ $output == *'***' ]]
}

# bats test_tags=ci
@test "hbmon: an error hides the password of a proxy that repeats it" {
	local scheme

	start_server
	echo '407 bad s3cret-word in Basic bWU6czNjcmV0LXdvcmQ=' >"$port.response"
	configure '[receiver r]' 'type = webhook' 'url = http://hooks.invalid/' \
		"proxy = http://me:s3cret-word@127.0.0.1:$port"
	run_tool hbmon test-alert --no-monitor --config conf
	assert_output_has 'HTTP status 407: bad *** in Basic ***'
	configure '[receiver r]' 'type = webhook' 'url = http://hooks.invalid/'
	for scheme in http:// ''; do
		http_proxy="${scheme}me:s3cret-word@127.0.0.1:$port" \
			run_tool hbmon test-alert --no-monitor --config conf
		assert_output_has 'HTTP status 407: bad *** in Basic ***'
	done
}

@test "hbmon: a world-readable configuration with a secret causes a warning" {
	local lines

	while read -r lines; do
		tr ';' '\n' <<<"$lines" >conf
		chmod 640 conf
		run_tool hbmon watch --config conf --check-config
		assert_status 0
		[ -z "$stderr" ]
		chmod 644 conf
		run_tool hbmon watch --config conf --check-config
		assert_status 0
		assert_stderr_has 'is confidential, but the file is world-readable'
		[[ $stderr != *s3cret* ]]
	done <<-'END'
		[job j];every = 1h;[job *];ping-id = s3cret-0123456789abcdef
		[receiver r];type = webhook;url = http://me:s3cret@a/
		[probe *];header = authorization: Bearer s3cret;[probe p];target = http://a/
		[receiver r];type = webhook;url = http://a/;proxy = http://me:s3cret@h:1
		[probe p];target = http://a/;proxy = http://me:s3cret@h:1
	END
	configure '[receiver r]' 'type = webhook' 'url = http://me:s3cret@a/'
	watch --config conf
	wait_until 60 grep -q 'conf:5: .* world-readable' log
}

@test "hbmon: --check-config warns about routes that lead nowhere" {
	configure '[sender w*]' 'group = web' '[sender db1]' 'group = db' '[sender db2]' \
		'group = db' '[receiver r]' 'type = command' 'command = true' \
		'groups = web, bd, -'
	run_tool hbmon watch --config conf --check-config
	assert_status 0
	assert_stderr_has 'conf:12: [receiver r]: groups: bd matches the group of no section'
	assert_stderr_has '[sender db1]: no receiver matches its failures (group db, severity crit'
	assert_stderr_has '2 subjects in all'
	sed -i 's/bd/d?/' conf
	run_tool hbmon watch --config conf --check-config
	[ -z "$stderr" ]
}

@test "hbmon: a subject that is removed is not announced as recovered" {
	start_server
	configure '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0' \
		'[probe p]' 'target = tcp://127.0.0.1:1' 'fall = 1'
	watch --config conf
	wait_until 60 has_request '.body | contains("CRITICAL: probe p")'
	configure '[receiver r]' 'type = webhook' "url = $url" 'group-wait = 0'
	kill -HUP "$watcher"
	wait_until 60 has_request '.body | fromjson | .status == "resolved"'
	has_request '.body | fromjson | .incidents[0].retired and
		.summary == "CLOSED: probe p is no longer monitored"'
}

# bats test_tags=slow
@test "hbmon: an alert is not headed RESOLVED if only some of its subjects have recovered" {
	start_server
	local kept=('[receiver r]' 'type = webhook' "url = $url" 'group-wait = 2s' '[probe a]'
		"target = exec:test -e $PWD/ok || exit 2" 'interval = 1s' 'fall = 1' 'rise = 1')

	configure "${kept[@]}" '[probe b]' 'target = tcp://127.0.0.1:1' 'interval = 1s' 'fall = 1'
	watch --config conf
	wait_until 60 has_request '.body | contains("probe a")'
	wait_until 60 has_request '.body | contains("probe b")'
	configure "${kept[@]}"
	touch ok
	kill -HUP "$watcher"
	wait_until 60 has_request '.body | fromjson | any(.incidents[]; .retired)'
	has_request '.body | fromjson | .summary | startswith("CLOSED: ")'
}

@test "hbmon: test-alert outlasts the group_wait of Alertmanager by default" {
	start_server
	configure '[receiver r]' 'type = alertmanager' "url = $url"
	watch --config conf
	hbmon test-alert --config conf >result 2>messages 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -q 'waiting 45s before the recovery' messages
	run_tool hbmon test-alert --config conf --no-monitor --resolve-after 0
	assert_status 0
	assert_stderr_has 'only if --resolve-after exceeds its group_wait'
}

@test "hbmon: a retry waits for as long as Retry-After asks" {
	start_server
	echo 429 >"$port.response"
	configure_job '[receiver *]' 'type = webhook' 'group-wait = 0' \
		'[receiver direct]' "url = $url/busy/direct" \
		'[receiver curl]' "url = http://localhost:$port/busy/curl"
	watch --config conf
	backup false
	wait_until 60 jq -se 'group_by(.path) | map(select(length > 1)) | length == 2' requests
	jq -se 'group_by(.path) | all(.[1].time - .[0].time > 1.9)' requests
}
