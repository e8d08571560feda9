#!/usr/bin/env bats
# The status page, its JSON view, the metrics, status and report, which must agree with each other.
# shellcheck disable=SC2030,SC2031 # each test has its own page
# shellcheck disable=SC2154,SC2016 # set by run and the library; expanded by another shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/tls
load journal

# serve [OPTION...]: start a monitor with a page. Only a closed connection makes a sender fail.
serve()
{
	page=127.0.0.1:$(free_port)
	mkdir -p state
	rm -f ready
	watch --http "$page" --state state --detect 10m --flap-half-life 0 "$@"
}

# view FILTER [QUERY]: apply a jq filter to the JSON view.
view()
{
	curl -sf "http://$page/status.json?${2-}" | jq -r "$1"
}

view_has()
{
	assert_equal "$(view "$@")" true
}

has_health()
{
	assert_equal "$(hbmon status -l "$monitor" -j "$1" | jq -r .health)" "$2"
}

# agree HEALTH EXIT-STATUS LEVEL UP: check what every output says about the only subject, web.
agree()
{
	wait_until 60 has_health web "$1"
	run_tool hbmon status -l "$monitor" --exit-code
	assert_status "$2"
	assert_equal "$(view '.level + " " + .subjects[0].health')" "$3 $1"
	curl -sf -o page.html "http://$page/"
	grep -q "id=verdict class='card ${3^^}'" page.html
	grep -q "<li class='row $1[ '].*class=bar" page.html
	curl -sf -o metrics "http://$page/metrics"
	grep '^hbmon_health{type="sender",name="web",group="shop",zone="east",' metrics |
		grep -q "health=\"$1\""
	assert_equal "$(sed -n 's/^hbmon_up{.*} //p' metrics)" "$4"
}

report_has()
{
	hbmon report --state state -j | jq -se "$1" >/dev/null
}

# bats test_tags=ci
@test "hbmon: report fails if it cannot read a line" {
	mkdir state
	store "$(event "$(date +%s)000" down 1)" N1 'E1|db|up' Ux X
	run_tool hbmon report --state state
	assert_status 65
	assert_stderr_has 'omits 3 unrecognized lines'
	assert_output_has db
}

# bats test_tags=ci
@test "hbmon: report fails until a corrupt line of any file is deleted" {
	mkdir state
	store "$(event "$(date +%s)000" up 1)" "$(event "$(date +%s)000" down 2)" N2
	cp state/events state/events.1
	for file in state/events state/events.1; do
		sed -i '3s/db/dc/' $file
		run_tool hbmon report --state state
		assert_status 65
		assert_stderr_has "$file: skipped 1 corrupt line, beginning with line 3"
		assert_output_has db
		sed -i 3d $file
		hbmon report --state state
	done
}

@test "hbmon: all outputs honor maintenance and acknowledgements alike" {
	printf '%s\n' '[sender web]' 'group = shop' 'zone = east' >hbmon.conf
	serve --config hbmon.conf
	agree unknown 3 unknown ''
	send web
	agree up 0 ok 1
	hbmon status -l "$monitor" -j | jq -e '[.type, .group, .zone, .acknowledged, .condition] ==
		["sender", "shop", "east", false, null]'
	hbmon set -l "$monitor" web degraded=on
	agree degraded 1 warning 1
	kill -KILL "$sender"
	agree down 2 critical 0
	hbmon ack -l "$monitor" web
	agree acknowledged 1 warning 0
	assert_equal "$(hbmon status -l "$monitor" | cut -f 10-15)" \
		$'sender\tshop\teast\ttrue\tacknowledged\tcritical'
	script -qec "hbmon status -l $monitor" /dev/null </dev/null >screen
	grep -qE '^NAME +TYPE +GROUP +ZONE +HEALTH' screen
	wait_until 60 report_has '.[0] | .acknowledged_ms > 0 and .down_ms >= .acknowledged_ms'
	hbmon set -l "$monitor" web maintenance=on
	agree maintenance 0 ok ''
	grep -q "<li class='row maintenance'.*in maintenance.*open for" page.html
}

@test "hbmon: the page and report exclude the time when the monitor was not running" {
	local now hour=3600000
	local ranges='[.subjects[] | select(.type == "sender") | .history[].health]'

	now=$(date +%s)000
	mkdir state
	store "$(event $((now - 20 * hour)) up 1)" \
		"$(event $((now - 20 * hour)) up 2 probe)" \
		"$(event $((now - 14 * hour)) down 3)" \
		"$(event $((now - 13 * hour)) down 4 sender 1)" \
		"$(event $((now - 12 * hour)) down 5 sender 1 maintenance)" \
		"$(event $((now - 10 * hour)) up 6)" \
		"U$((now - 8 * hour))|$((now - 8 * hour))"
	run_tool hbmon report --state state --aggregate 'd*'
	assert_equal "$(cut -f 1-3,7- <<<"$output" | tr '\t\n' ' ,')" "$(printf '%s,' \
		'db 80.000 1 7200000 3600000 sender' 'db 100.000 0 0 0 probe' \
		'd* 80.000 1 7200000 3600000 sender' 'd* 100.000 0 0 0 probe')"
	assert_equal "$(head -n 2 <<<"$output" | cut -f 4,5 | xargs)" '28800000 7200000 0 0'
	report_has 'map([.mtbf_ms, .mttr_ms]) == [[28800000, 7200000], [null, null]]'
	run -66 hbmon report --state state --aggregate 'web*'
	assert_equal \
		"$(hbmon report --state state --since 1h -j | jq -s '.[0].available_percent')" null

	for _ in first second; do
		serve
		assert_equal "$(view "${ranges}[:7] | join(\" \")")" \
			'unknown up down acknowledged maintenance up unknown'
		assert_equal \
			"$(view '.subjects[] | select(.type == "sender") |
				.available_percent | round' range=30d)" \
			80
		kill "$watcher"
		wait "$watcher"
	done
	report_has '.[0].available_percent | round == 80'
}

@test "hbmon: the history of the page survives the rotation of the journal" {
	local now filler

	now=$(date +%s)000
	mkdir state
	store "$(event $((now - 9000000)) down 1)" \
		"$(event $((now - 6000000)) left 2)" "U$((now - 3000000))|$((now - 3000000))"
	filler=$(tail -n 1 state/events)
	awk -v line="$filler" 'BEGIN { for (i = 0; i < 500000; i++) print line }' >>state/events
	echo '[sender db]' >hbmon.conf
	serve --config hbmon.conf
	wait_until 60 test -e state/events.1
	kill "$watcher"
	wait "$watcher"
	serve --config hbmon.conf
	assert_equal "$(view '[.subjects[0].history[].health][:3] | join(" ")')" 'unknown down left'
	assert_compare "$(view '.subjects[0].history[2].duration_ms')" -le 4320000
}

@test "hbmon: the page lists incidents, monitors and receivers, and jobs without a result" {
	local other

	other=127.0.0.1:$(free_port)
	printf '%s\n' '[job backup]' 'every = 24h' '[sender web]' 'group = shop' '[receiver *]' \
		'type = command' 'group-wait = 0' '[receiver good]' 'command = true' >hbmon.conf
	serve --config hbmon.conf --name mon1
	wait_until 60 has_health backup unknown
	send web
	wait_until 60 has_health web up
	kill -KILL "$sender"
	wait_until 60 view_has '.incidents | map([.name, .cause, .blame, .ended]) ==
		[["web", "gone", "process", null]]'
	send web
	wait_until 60 view_has '.incidents[0].ended != null' group=shop
	view_has '.incidents == [] and .level == "unknown"' group=
	view_has '.subjects | map([.name, .health, .available_percent]) ==
		[["backup", "unknown", null], ["good", "up", null]]' group=
	kill "$watcher"
	wait "$watcher"

	serve --config hbmon.conf --name mon1 --observers "$other"
	wait_until 60 view_has '.incidents[0].name == "web"' group=shop
	view_has '.monitors == {count: 2, live: 1, quorum: 2}'
	view_has '.subjects | map(select(.type == "monitor") | .health) == ["unknown"]'
}

@test "hbmon: the page, the metrics and report show a probe's latency and certificate" {
	local expiry

	make_ca ca
	make_certificate ca mon mon
	expiry=$(date -d "$(openssl x509 -in mon.pem -noout -enddate | cut -d = -f 2)" +%s)
	page=127.0.0.1:$(free_port)
	printf '%s\n' '[probe self]' "target = https://anna:secret@$page/livez" 'tls-ca = ca.pem' \
		'interval = 10m' 'timeout = 2m' 'certificate-warning = 0' >hbmon.conf
	mkdir state
	watch --config hbmon.conf --state state --http "$page" --tls-cert mon.pem \
		--tls-key mon.key --allow-plaintext
	wait_until 60 has_health self up
	view_has ".subjects[0].probe | .took_ms > 0 and
		(.certificate_expires | .[:19] + \"Z\" | fromdate) == $expiry"
	curl -sf "http://$page/" "http://$page/status.json" "http://$page/metrics" >all
	grep -q 'latency <b>[0-9.]* ms.*certificate expires' all
	grep -q '^hbmon_probe_latency_seconds{type="probe",name="self"} ' all
	grep -q "^hbmon_probe_certificate_expiry_timestamp_seconds{.*} $expiry" all
	run -1 grep secret all
	wait_until 60 report_has '.[0] | .type == "probe" and .available_percent == 100'
}

@test "hbmon: a browser shows the status page, with hostile names and output as text" {
	local name="<script>alert('1')</script>&amp;" text='</pre><img src=x onerror=alert(1)>'

	needs_program chromium
	printf '%s\n' '[sender <*]' "group = '\"><h1>" >hbmon.conf
	add_job backup
	serve --config hbmon.conf
	send "$name"
	wait_until 60 has "$name" up heard
	run -3 hbmon run -n backup --to "$monitor" --spool . -- \
		sh -c 'echo "$1"; exit 3' - "$text"
	wait_until 60 has backup down exit:3
	assert_equal "$(view '.subjects[] | select(.type == "sender") | .name')" "$name"
	curl -sf -o metrics "http://$page/metrics"
	grep -qF "hbmon_up{type=\"sender\",name=\"$name\",group=\"'\\\"><h1>\"} 1" metrics
	grep -qE '^hbmon_job_last_success_timestamp_seconds\{.*"backup"\} 0(\.0*)?$' metrics
	grep -qE '^hbmon_job_next_due_timestamp_seconds\{.*"backup"\} [0-9]{10}' metrics
	wait_until 60 view_has '.incidents[0].name == "backup"'
	assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "http://$page/none")" 404
	assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "http://$page/?range=1y")" 400
	curl -sf -o /dev/null -D headers "http://$page/"
	grep -q "^Content-Security-Policy: default-src 'none'; style-src 'sha256-[^ ]*';" headers
	grep -q "; script-src 'sha256-[^ ]*';" headers

	# shellcheck disable=SC2046 # the option is empty unless the user is root
	timeout 100 chromium --headless=new $([ "$EUID" != 0 ] || echo --no-sandbox) --disable-gpu \
		--host-resolver-rules='MAP * ~NOTFOUND , EXCLUDE 127.0.0.1' \
		--enable-logging=stderr --user-data-dir="$PWD/profile" --dump-dom "http://$page/" \
		>dom 2>browser.log || {
		! grep -qi 'sandbox' browser.log || skip 'the sandbox of chromium is not available'
		false
	}
	run -1 grep -i 'Content.Security.Policy' browser.log
	assert_equal "$(grep -o '<h1>[^<]*' dom)" '<h1>Job backup has failed'
	grep -qF "\"name\">&lt;script&gt;alert('1')&lt;/script&gt;&amp;amp;</a>" dom
	grep -qF "group=%27%22%3E%3Ch1%3E\">'\"&gt;&lt;h1&gt;</a>" dom
	grep -qF '<pre>&lt;/pre&gt;&lt;img src=x onerror=alert(1)&gt;' dom
	grep -q 'last run .*exit status 3.*next due' dom
	grep -q 'class="row down critical".*backup.*with status 3; at fault: the process' dom
	grep -q 'id="incidents".*backup.*open for' dom
	assert_equal "$(grep -oi '<script' dom | wc -l)" 1 # the page's own
	run -1 grep -iE '<img|url\(|@import|href="(https?:)?//' dom
}

@test "hbmon: report is complete if the journal is rotated meanwhile" {
	compile_preload during_read
	mkdir state
	now=$(date +%s)
	store "$(event "$((now - 40))000" up 1)"
	mv state/events state/events.1
	store "$(event "$((now - 20))000" up 3)"
	mv state/events state/events.new
	store "$(event "$((now - 30))000" down 2)" "$(event "$((now - 20))000" up 3)"
	run_tool during_read /events.1 \
		'cd state; [ -e events.2 ] || { ln events events.2 && mv events.new events; }' \
		hbmon report --state state
	assert_status 0
	[ -e state/events.2 ]
	assert_equal "$(cut -f 1,3 <<<"$output")" $'db\t1'
}

@test "hbmon: report gives the same result beside a copy that is named after a date" {
	mkdir state
	now=$(date +%s)
	store "$(event "$((now - 50))000" up 1)" "$(event "$((now - 40))000" down 2)"
	mv state/events state/events.1
	store "$(event "$((now - 30))000" up 3)" "$(event "$((now - 20))000" down 4)" \
		"$(event "$((now - 10))000" up 5)"
	expected=$(hbmon report --state state | cut -f 1,3)
	cp state/events state/events.20270105120000
	assert_equal "$(timeout 60 hbmon report --state state | cut -f 1,3)" "$expected"
}
