#!/usr/bin/env bats
# The page of one subject, and the links to it.
# shellcheck disable=SC2030,SC2031 # each test has its own page
# shellcheck disable=SC2154,SC2016 # set by run and the library; expanded by another shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load page

@test "hbmon: the page of a job has its latest runs, and its own incidents with their output" {
	add_job backup
	add_job other
	serve --flap-half-life 0
	run_job other unrelated 1
	run_job backup 'disk <full>' 2
	wait_until 60 shows job=backup 'id=incidents.*Job backup has failed.*<pre>disk &lt;full&gt;'
	for i in {1..17}; do
		run_job backup "run $i" 0
	done
	wait_until 60 shows job=backup 'id=incidents.*Job backup was failing.*<pre>disk &lt;full'
	grep -q '<h1>Job backup is up</h1>' page.html
	assert_equal "$(grep -o '<pre>run [0-9]*' page.html)" "$(printf '<pre>run %s\n' {17..2})"
	run -1 grep -E 'unrelated|job=other' page.html
	shows '' "href='?range=24h&amp;job=backup' class=name>backup<"
	assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "$page/?sender=backup")" 404
}

@test "hbmon: the page of a probe has a graph of its latency and failures" {
	printf '%s\n' '[probe p]' "target = exec:test ! -e $PWD/broken" 'interval = 100ms' \
		'timeout = 30s' >hbmon.conf
	serve --flap-half-life 0
	wait_until 60 shows 'probe=p&range=1h' '<span>0 of [1-9][0-9]* checks failed'
	grep -q "class=latency d='M[0-9]*.1 70h.8v-[3-7][0-9]\.[0-9]h" page.html
	grep -q '<li>[0-9.]* ms<li>[0-9.]* ms<li>0 ms' page.html
	run -1 grep "class=down d='[^']*v[1-9]" page.html
	touch broken
	wait_until 60 shows probe=p "class=down d='[^']*v[1-9]"
	grep -q '<span>[1-9][0-9]* of [0-9]* checks failed' page.html
}

@test "hbmon: every type of receiver gets a link that leads to a subject with an odd name" {
	local name="a&b#c?%41+/<'>." port link
	local query='?sender=a%26b%23c%3F%2541%2B%2F%3C%27%3E%2E'

	port=$(free_port)
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" "$port" \
		>>requests 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e "$port.ready"
	printf '%s\n' '#!/bin/sh' 'python3 -m quopri -d >mail' >sendmail
	chmod +x sendmail
	cat >hbmon.conf <<-END
		[receiver command]
		type = command
		command = echo "\$HBMON_URL" >link
		[receiver mail]
		type = mail
		to = ops@example.org
		sendmail = $PWD/sendmail
		[receiver am]
		type = alertmanager
		url = http://127.0.0.1:$port
		[receiver json]
		type = webhook
		url = http://127.0.0.1:$port/json
	END
	for template in slack ntfy; do
		printf '%s\n' "[receiver $template]" 'type = webhook' "template = $template" \
			"url = http://127.0.0.1:$port/$template" >>hbmon.conf
	done
	serve --flap-half-life 0
	link=$page/$query
	shows '' 'Nothing is monitored'
	run -3 hbmon send --name "$name" "$monitor" -- sh -c 'exit 3'
	wait_until 60 grep -qsxF "$link" link
	wait_until 60 grep -qsF "Details: $link" mail
	for path in /slack /ntfy /json /api/v2/alerts; do
		wait_until 60 sh -c 'grep -F "$1\"" requests | grep -qF "Details: $2"' \
			- "$path" "$link"
	done
	grep -qF "generatorURL\\\":\\\"$link" requests
	grep -qF "url\\\":\\\"$link" requests
	curl -sf "$link" | grep -qF '<h1>Sender a&amp;b#c?%41+/&lt;&#39;&gt;. is down</h1>'
}

@test "hbmon: links use --http-url, or the address of --http" {
	local setting link

	while IFS='|' read -r setting link; do
		printf '%s\n' "listen = $monitor" "$setting" '[receiver r]' 'type = command' \
			'command = echo "[$HBMON_URL]" >link' >hbmon.conf
		hbmon test-alert --no-monitor --config hbmon.conf
		assert_file_is link "[$link]"
	done <<-END
		|
		http = [::1]:9788|http://[::1]:9788/
		http = *:9788|http://$(uname -n):9788/
		http = 0.0.0.0:9788|http://$(uname -n):9788/
		http-url = https://example.org/hbmon|https://example.org/hbmon/
	END
	for link in example.org ftp://example.org 'https://me:secret@example.org' 'http://a/?b'; do
		run_tool hbmon watch --check-config --http-url "$link"
		assert_status 64
	done
}

@test "hbmon: a browser shows dates in the time zone of the reader" {
	local utc

	needs_program chromium
	add_job backup
	serve --flap-half-life 0
	run_job backup '</pre><script>document.title="x"</script>' 0
	wait_until 60 shows job=backup 'id=runs'
	utc=$(sed -n 's/.*id=runs.*<time>\([^<]*\).*/\1/p' page.html)
	# shellcheck disable=SC2046 # the option is empty unless the user is root
	TZ=Asia/Kolkata timeout 100 chromium $([ "$EUID" != 0 ] || echo --no-sandbox) \
		--headless=new --disable-gpu --enable-logging=stderr \
		--host-resolver-rules='MAP * ~NOTFOUND , EXCLUDE 127.0.0.1' \
		--user-data-dir="$PWD/profile" --dump-dom "$page/?job=backup" \
		>dom 2>browser.log || {
		! grep -qi 'sandbox' browser.log || skip 'the sandbox of chromium is not available'
		false
	}
	run -1 grep -i 'Content.Security.Policy' browser.log
	grep -q "id=\"runs\".*<time>$(TZ=IST-5:30 date -d "$utc" '+%F %T') GMT+5:30<" dom
	grep -qF '<pre>&lt;/pre&gt;&lt;script&gt;' dom
}

@test "hbmon: the page accepts the host of the current http-url from a local proxy" {
	echo 'http-url = https://Status.example.org:8443/hbmon' >hbmon.conf
	serve --flap-half-life 0
	curl -sfo page.html -H 'Host: status.example.org' "$page"
	run -22 curl -sf -H 'Host: status.example.org.test' "$page"
	echo 'http-url = https://new.example.org' >hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 curl -sfo page.html -H 'Host: new.example.org:443' "$page"
	run -22 curl -sf -H 'Host: status.example.org' "$page"
}

@test "hbmon: the overview names the failures, and shows them before any healthy subject" {
	for name in a1 a2 b1 c1 d1; do
		add_job "$name"
		echo "group = ${name%?}" >>hbmon.conf
	done
	serve --flap-half-life 0
	run_job a2 fine 0
	for name in a1 b1 c1 d1; do
		run_job "$name" broken 1
	done
	wait_until 60 shows '' '<h1>4 subjects are down'
	[[ $(grep -o 'class=name>..' page.html | cut -d '>' -f 2 | xargs) == 'a1 b1 c1 d1 '* ]]
	grep -q 'are down: a1, b1, c1 and 1 more</h1>' page.html
}

@test "hbmon: titles are escaped on the page and in alerts, and a reload changes them" {
	local title='Café <img> "A" & $(B)' html='Café &lt;img&gt; &quot;A&quot; &amp; $(B)'

	printf '%s\n' "title = Page $title" '[probe p]' "title = $title" 'target = exec:false' \
		'interval = 100ms' 'timeout = 30s' '[receiver r]' 'type = command' \
		"command = cat >$PWD/alert.json && printenv HBMON_TITLE >$PWD/title" >hbmon.conf
	serve --flap-half-life 0
	wait_until 60 test -s title
	assert_equal "$(cat title)" "$title"
	assert_equal "$(jq -r '.incidents[0].title' alert.json)" "$title"
	[[ $(jq -r .summary alert.json) = "CRITICAL: probe $title (p) is down: "* ]]
	for query in '' probe=p; do
		shows "$query" "Page $html</title>"
		grep -qF "<b>Page $html</b>" page.html
		grep -qF "probe=p' class=name>$html</a>" page.html
		grep -qF "<h1>Probe $html (p) is down" page.html
		run -1 grep '<img' page.html
	done
	curl -sf "$page/status.json" | jq -e --arg t "$title" \
		'[.title, .subjects[0].title, .incidents[0].title] == ["Page " + $t, $t, $t]'
	sed -i 's/Café/Bistro/' hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 shows '' '<b>Page Bistro'
	run -1 grep Café page.html
}

@test "hbmon: the error for a name with spaces suggests a title, which must be printable" {
	for name in 'probe Front page' 'job Café'; do
		echo "[$name]" >hbmon.conf
		run ! hbmon watch --config hbmon.conf --check-config
		[[ $output = *hint*'title = TEXT'* ]]
	done
	echo '[receiver On call]' >hbmon.conf
	run ! hbmon watch --config hbmon.conf --check-config
	[[ $output != *'title = '* ]]
	for title in $'a\tb' $'a\xe2\x80\xaeb' "$(printf %0101d 0)"; do
		printf '[sender s]\ntitle = %s\n' "$title" >hbmon.conf
		run ! hbmon watch --config hbmon.conf --check-config
		[[ $output = *'100 bytes of UTF-8'* ]]
	done
}

@test "hbmon: the overview has the cause of each failure once, before any healthy subject" {
	printf '%s\n' '[probe *]' 'interval = 100ms' 'timeout = 30s' \
		'[probe a]' 'group = one' 'target = exec:exit 11' \
		'[probe b]' 'group = one' 'target = exec:exit 0' \
		'[probe c]' 'group = two' 'target = exec:exit 12' >hbmon.conf
	serve --flap-half-life 0
	wait_until 60 shows '' 'class=name>Probe a is down'
	wait_until 60 shows '' 'class=name>Probe c is down'
	assert_equal "$(grep -o 'class=name>[abc]<' page.html)" "$(printf 'class=name>%s<\n' a c b)"
	assert_equal "$(grep -o 'exit status 1[12]' page.html)" "$(printf 'exit status %s\n' 11 12)"
}
