#!/usr/bin/env bats
# The status page gives the present reason for each failure, and puts what matters first.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own page
# shellcheck disable=SC2016 # eval and sh -c expand their own arguments
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load page

@test "hbmon: a killed or missed job does not show the output of its last success" {
	add_job killed
	add_job missed 1s
	add_job works
	serve
	run_job works 'all is well' 0
	run_job killed 'completed OK' 0
	run_job missed 'completed OK' 0
	kill_job killed
	wait_until 60 has missed down missed
	shows '' 'did not run on time.*last success.*<pre>due: '
	grep -q 'was killed.*last success.*<pre>started: ' page.html
	grep -q 'last run .*exit status 0.*<pre>all is well' page.html
	assert_equal "$(grep -c 'exit status 0' page.html)" 1
	run -1 grep 'completed OK' page.html
	shows job=missed ' open><summary>output</summary><pre>due: '
	grep -q "'><summary>output</summary><pre>completed OK" page.html
}

@test "hbmon: a probe that is down shows the cause of its latest check" {
	local port

	port=$(free_port)
	printf '%s\n' '[probe web]' "target = http://127.0.0.1:$port/none" 'interval = 100ms' \
		'timeout = 30s' >hbmon.conf
	serve
	wait_until 60 shows '' 'health>down</span>[^<]*refused'
	python3 -m http.server -b 127.0.0.1 "$port" >server.log 2>&1 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 shows '' 'health>down</span>[^<]*status 404'
	run -1 grep refused page.html
	hbmon ack -l "$monitor" web
	shows probe=web 'health>acknowledged</span>[^<]*status 404'
	grep -q 'at first: [^<]*refused' page.html
}

@test "hbmon: a subject that keeps failing is shown as flapping" {
	: >hbmon.conf
	serve --flap-half-life 24h
	for _ in first second; do
		send web
		wait_until 60 shows '' 'Everything is up'
		kill -KILL "$sender"
		wait_until 60 shows '' 'name>Sender web is down'
	done
	send web
	wait_until 60 shows '' 'name>Sender web is flapping, and was down for [0-9]*s in total'
	grep -q '<h1>Sender web is flapping</h1>' page.html
	grep -q 'health>flapping</span> · up for [0-9]*s</p>' page.html
	grep -q 'name>Sender web was down for [0-9]*s<' page.html
}

@test "hbmon: the page gives the end of an incident and of maintenance" {
	local ended end

	add_job backup
	serve
	run_job backup broken 1
	wait_until 60 shows '' 'open for'
	pass 1 # the end must differ from the start
	run_job backup fine 0
	wait_until 60 shows '' 'resolved'
	hbmon set -l "$monitor" backup maintenance=on until=+2h
	read -r ended end < <(curl -sf "$page/status.json" |
		jq -r '.incidents[0].ended + " " + .subjects[0].maintenance_until')
	shows '' "resolved <time>$(date -ud "$ended" '+%F %T') UTC</time>.*first failure <time>"
	grep -q "maintenance</span> until <time>$(date -ud "$end" '+%F %T') UTC<" page.html
}

@test "hbmon: a job that is not yet due does not take over the headline" {
	add_job monthly 720h
	serve
	wait_until 60 has monthly up pending
	shows '' "card UNKNOWN.*<h1>No job has run yet<"
	send web
	wait_until 60 shows '' "card OK.*<h1>No problems<"
	grep -q "row unknown.*name>monthly<.*next due" page.html
	kill -KILL "$sender"
	wait_until 60 has web down gone
	hbmon ack -l "$monitor" web
	shows '' "card WARNING.*<h1>Sender web is down (acknowledged)<"
}

@test "hbmon: the page drops color codes from output, and keeps other escapes visible" {
	add_job backup
	serve
	run_job backup $'\e[1;31merror\e(B\e[m: \e[K[ok] \a' 1
	wait_until 60 shows '' '<pre>error: \[ok\] \\x07$'
}

# outputs: print the first line of the output of each run in page.html, newest first.
outputs()
{
	sed -n '/id=runs/,$p' page.html | grep -o '<pre>.*' | cut -c 6- | paste -sd ,
}

@test "hbmon: the output of a job's runs survives a restart, and a new file of the journal" {
	add_job backup
	mkdir state
	serve --state state --flap-half-life 0
	run_job backup 'one\n' 1
	run_job backup two 0
	wait_until 60 grep -q two state/events
	run_job backup three 0
	kill -KILL "$watcher"
	wait "$watcher" || :
	serve --state state --flap-half-life 0
	shows job=backup id=runs
	assert_equal "$(outputs)" three,two,one
	run_job backup $'C:\\\\temp\tfour' 0
	run_job backup five 0
	for change in : 'rm state/events'; do
		$change
		kill "$watcher"
		wait "$watcher"
		serve --state state --flap-half-life 0
		shows job=backup id=runs
		assert_equal "$(outputs)" $'five,C:\\temp\tfour,three,two,one'
	done
}

@test "hbmon: the resolved incident of a probe says that its cause was only the first" {
	printf '%s\n' '[probe p]' "target = exec:exit \$(cat $PWD/status || echo 7)" \
		'interval = 50ms' 'timeout = 30s' >hbmon.conf
	serve
	wait_until 60 shows '' 'health>down</span>[^<]*status 7'
	echo 8 >new && mv new status
	wait_until 60 shows '' 'health>down</span>[^<]*status 8'
	echo 0 >new && mv new status
	wait_until 60 shows '' 'resolved'
	grep -q 'at first: exit status 7' page.html
}

# incident FIELD: print a field of the newest incident.
incident()
{
	curl -sf "$page/status.json" | jq -r ".incidents[0].$1"
}

@test "hbmon: the incident of a flapping job has its last failure, and ends with its recovery" {
	local recovered

	add_job backup
	serve --flap-half-life 3m # which delays the end by three seconds
	for status in 0 1 0 2 0 3; do
		run_job backup "run with $status" "$status"
	done
	run_job backup fine 0
	wait_until 60 eval '[ "$(incident ended)" != null ]'
	assert_equal "$(incident cause) $(incident output)" 'exit:3 run with 3'
	recovered=$(curl -sf "$page/status.json" | jq -r '.subjects[0].since')
	assert_equal "$(incident ended)" "$recovered"
}

@test "hbmon: long output keeps its characters, and a carriage return ends a line" {
	local pings long id

	pings=127.0.0.1:$(free_port)
	long=$(printf '€%.0s' {1..400})
	make_key key
	printf '%s\n' '[probe p]' "target = exec:echo $long; false" 'fall = 1' 'timeout = 30s' \
		>hbmon.conf
	add_job run
	add_job ping
	serve --key-file key --ping-listen "$pings"
	hbmon key -k key run >run.key
	chmod 600 run.key
	run -1 hbmon run -k run.key --to "$monitor" --spool . -- \
		sh -c 'printf "$1"; false' - "$long"'\a\r10%%\r99%%\r\nC:\\root\r\n'
	id=$(hbmon key --ping -k key ping)
	curl -sf --data-binary "$long" "http://$pings/ping/$id/1"
	wait_until 60 shows '' '3 subjects are down'
	for query in probe=p job=ping job=run; do
		wait_until 60 shows "$query" 'id=incidents.*€€€'
		run -1 grep -E '[?]€|€[?]|[?]{3}|\\x[89a-f]' page.html
	done
	assert_equal "$(grep -A 3 -m 1 '<pre>' page.html | tail -n 3)" $'10%\n99%\nC:\\root'
}

@test "hbmon: a monitor without a quorum says so, and does not call itself down" {
	local other

	other=127.0.0.1:$(free_port)
	: >hbmon.conf
	set -- --observers "$monitor,$other" --detect 300ms
	serve --name mon1 "$@"
	hbmon watch --config hbmon.conf --name mon2 -l "$other" "$@" >other.log 2>&1 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 shows '' '2 of 2 monitors are live'
	kill -KILL "$!"
	wait_until 60 shows '' '<h1>Monitor mon1 is without a quorum. Monitor mon2 is'
	grep -q 'name>mon1</a>.*health>without a quorum<' page.html
	run -1 grep 'name>mon1</a>.*health>down<' page.html
	shows group=web '<h1>Monitor mon1 is without a quorum</h1>'
}

@test "hbmon: a sender that was stopped on purpose is shown as stopped" {
	printf '%s\n' '[sender web]' >hbmon.conf
	serve
	send web
	wait_until 60 shows '' 'Everything is up'
	kill "$sender"
	wait_until 60 shows '' '<h1>Sender web is stopped, and expected to return<'
	grep -q '<b>1</b> stopped' page.html
	grep -q 'health>stopped</span> for [0-9]*s · expected to return' page.html
}

@test "hbmon: the page of a group has the verdict of that group" {
	for name in good bad; do
		add_job "$name"
		echo "group = $name" >>hbmon.conf
	done
	serve
	run_job good fine 0
	run_job bad broken 1
	wait_until 60 shows group=bad 'card CRITICAL.*<h1>Job bad has failed<'
	shows group=good 'card OK.*<h1>Everything in this group is up<'
	assert_equal "$(curl -sf "$page/status.json?group=good" | jq -r .level)" ok
	shows '' 'card CRITICAL'
}

@test "hbmon: the page of a job that has failed begins with its error" {
	add_job backup
	serve
	run_job backup 'disk full' 1
	wait_until 60 shows job=backup 'id=incidents.*has failed'
	sed '/id=incidents/,$d' page.html | grep -q ' open><summary>output</summary><pre>disk full'
	assert_equal "$(grep -c ' open><summary>' page.html)" 1
}
