#!/usr/bin/env bats
# The status page in headless Chromium, left open while the monitor and its subjects change.
# Set SCREENSHOTS to a directory to get a picture of each stage.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own page
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/tls
load journal
load page

# start_browser [WRAPPER...]
start_browser()
{
	needs_program chromium
	mkfifo requests replies
	"$@" python3 "$HOLDFAST_SOURCE/tests/lib/browser.py" requests replies \
		>browser.out 2>browser.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 120 grep -qE '^ready|has exited' browser.out browser.log
	[ -s browser.out ] || ! grep -qi sandbox browser.log ||
		skip 'the sandbox of chromium is not available'
	[ -s browser.out ]
}

# browser REQUEST...: see tests/lib/browser.py.
browser()
{
	echo "$*" >requests
	cat replies
}

screenshot()
{
	[ -z "${SCREENSHOTS-}" ] || browser screenshot "$SCREENSHOTS/$1.png"
}

# element SELECTOR PROPERTY: print a property of the first element that matches.
element()
{
	browser eval "document.querySelector('$1').$2"
}

# reads SELECTOR PATTERN: succeed if the visible text of an element matches a shell pattern.
reads()
{
	local text

	text=$(element "$1" innerText)
	# shellcheck disable=SC2053 # it is a pattern
	[[ $text == $2 ]] || fail "$1 reads: $text"
}

# looks GREEN|STALE: check the banner, the title and the icon.
looks()
{
	local -A headlines=([GREEN]='*is up' [STALE]='No answer from the monitor since 2*')
	local -A titles=([GREEN]='*is up - *' [STALE]='No answer - *')
	local is_green=false

	[ "$1" = STALE ] || is_green=true
	reads h1 "${headlines[$1]}" && reads title "${titles[$1]}" &&
		assert_equal "$(element link 'href.includes("14834f")')" "$is_green" &&
		assert_equal "$(element '#verdict' 'matches(".OK, .up")')" "$is_green"
}

@test "hbmon: an open page says when its monitor is stopped or dead, and recovers" {
	local since

	add_job backup
	mkdir state
	serve --state state
	run_job backup fine 0
	wait_until 60 shows '' 'Everything is up'
	start_browser
	for query in '' job=backup; do
		browser open "$page/?$query"
		looks GREEN
		if [ -z "$query" ]; then
			kill -STOP "$watcher"
		else
			kill -KILL "$watcher"
		fi
		wait_until 120 looks STALE
		screenshot "stale$query"
		since=$(element 'header time' innerText)
		reads h1 "* since $since"
		if [ -z "$query" ]; then
			kill -CONT "$watcher"
		else
			serve --state state
		fi
		wait_until 120 looks GREEN
		assert_equal "$(element main className)" ''
	done
	run -1 grep -iE 'Content.Security.Policy|Uncaught' browser.log
}

@test "hbmon: an open page follows changes, and keeps what the reader has opened" {
	local box='[id="output-job=backup"]'

	add_job backup
	add_job other
	serve
	run_job backup "$(seq 40; printf '\e[31mthe end\e[0m')" 0
	run_job other fine 0
	wait_until 60 shows '' 'Everything is up'
	start_browser
	browser open "$page/"
	element "$box summary" 'click()'
	reads "$box pre" $'1\n2\n*\n40\nthe end'
	# The box starts at its end, which is where the last line is.
	assert_equal "$(browser eval "{ const pre = document.querySelector('$box pre');
		const text = new Range(); text.selectNodeContents(pre);
		text.getBoundingClientRect().top < pre.getBoundingClientRect().top &&
		text.getBoundingClientRect().bottom <= pre.getBoundingClientRect().bottom }")" true
	element "$box pre" 'scrollTop = -100'
	kill_job other
	wait_until 120 reads h1 'Job other has failed'
	screenshot opened
	reads '#problems' '*was killed*last success*started: *'
	assert_equal "$(element "$box" open) $(element "$box pre" scrollTop)" 'true -100'

	browser no-script
	browser open "$page/?job=other"
	reads main '* UTC*Job other has failed*was killed*Latest runs*'
}

# refreshed SELECTOR PATTERN: like reads, but first make the page update itself.
refreshed()
{
	browser eval 'void update()' >/dev/null
	reads "$@"
}

# is_current: succeed if the updated page has the elements of a newly loaded one, in their order.
is_current()
{
	local outline='[...document.querySelectorAll("main *")].map(e => e.tagName + e.id).join()'
	local updated

	updated=$(browser eval "$outline")
	browser open "$page/"
	assert_equal "$updated" "$(browser eval "$outline")"
}

@test "hbmon: when rows move, the focus and the selected text stay with their subjects" {
	local focus='document.activeElement.textContent'

	for name in a b c d; do
		add_job "$name"
		[ "$name" != d ] || echo 'group = other' >>hbmon.conf
	done
	serve --flap-half-life 0
	for name in a b c d; do
		run_job "$name" fine 0
	done
	wait_until 60 shows '' 'Everything is up'
	start_browser
	browser open "$page/"
	element '.group [href$="job=b"]' 'focus()'
	run_job a broken 1 # the row above leaves, and the groups change places
	wait_until 120 refreshed '#incidents' '*Job a has failed*'
	assert_equal "$(browser eval "$focus")" b
	run_job b broken 1 # the row itself moves to the problems
	wait_until 120 refreshed '#incidents' '*Job b has failed*'
	assert_equal "$(browser eval "$focus")" b
	is_current

	element '#incidents [href$="job=a"]' 'focus()'
	browser eval 'getSelection().selectAllChildren(document.activeElement)'
	run_job c broken 1 # a new incident appears above
	wait_until 120 refreshed '#incidents' '*Job c has failed*'
	assert_equal "$(browser eval "$focus + ', ' + getSelection()")" \
		'Job a has failed, Job a has failed'
	browser enter
	reads h1 'Job a has failed'
	run -1 grep -iE 'Content.Security.Policy|Uncaught' browser.log
}

@test "hbmon: a warning is shown as ended while the outage after it lasts" {
	degrade_then_fail
	start_browser
	browser open "$page/"
	reads '#incidents' 'Probe web is down*open for*Probe web was degraded for *went down 2*'
	screenshot superseded
}

@test "hbmon: the incident of a job labels its last failure and its first" {
	fail_twice
	start_browser
	browser open "$page/?job=backup"
	reads '#incidents' '*last failure: it exited with status 2*first failure 2*'
	screenshot failed-twice
}

@test "hbmon: after a crash of the monitor, a run says that its output was lost" {
	crash_after_successes
	start_browser
	browser open "$page/?job=backup"
	reads '#runs li:nth-child(2)' '*it succeeded · any output was lost*'
	screenshot lost-output
}

@test "hbmon: after a freeze of the monitor, the bar still has the failure before it" {
	freeze_after_failure
	start_browser
	browser open "$page/?sender=web&range=1h"
	assert_equal "$(element '.bar .down' 'offsetWidth > 0')" true
	reads 'li .percent' '[0-9]*.*%'
}

@test "hbmon: a critical failure is on the first screen, with its present cause" {
	{
		printf '%s\n' '[probe *]' 'interval = 200ms' 'timeout = 30s'
		printf '[probe web-%s]\nseverity = warning\ntarget = exec:false\n' {1..13}
		printf '%s\n' '[probe zoo]' "target = exec:exit \$(cat $PWD/status)"
	} >hbmon.conf
	add_job monthly 720h
	echo 7 >status
	serve
	wait_until 60 shows '' '<b>1</b> down.*<b>13</b> down (warning)'
	start_browser
	browser open "$page/"
	reads h1 'Probe zoo is down'
	reads '#problems li' 'zoo*critical*exit status 7*'
	assert_equal "$(browser eval 'new Set([...document.querySelectorAll("#problems li > svg")]
		.map(icon => getComputedStyle(icon).color)).size')" 2
	assert_equal "$(element '#problems li' 'getBoundingClientRect().bottom < innerHeight')" true
	echo 8 >status
	wait_until 120 reads '#problems li' 'zoo*exit status 8*'
	screenshot critical
	browser size 360 640
	screenshot phone-critical
}

@test "hbmon: 30 days of history are in the reader's time, across a change of daylight saving" {
	local tips='[...document.querySelectorAll("li .bar .down")].map(i => i.title).join()'
	local library

	needs_program faketime
	mkdir state
	# Berlin's clocks went back on October 25.
	store "$(event "$(date -ud '2026-10-10 00:00' +%s000)" up 1)" \
		"$(event "$(date -ud '2026-10-20 13:00' +%s000)" down 2)" \
		"$(event "$(date -ud '2026-10-20 19:00' +%s000)" up 3)" \
		"$(event "$(date -ud '2026-10-30 13:00' +%s000)" down 4)" \
		"$(event "$(date -ud '2026-10-30 19:00' +%s000)" up 5)" \
		"U$(date -ud '2026-11-10 12:00' +%s000)|$(date -ud '2026-11-10 12:00' +%s000)"
	: >hbmon.conf
	library=$(faketime now printenv LD_PRELOAD)
	TZ=UTC FAKETIME='@2026-11-10 12:00:00' FAKETIME_DONT_FAKE_MONOTONIC=1 \
		LD_PRELOAD=$library serve --state state
	TZ=Europe/Berlin start_browser
	browser open "$page/?range=30d"
	screenshot month
	reads 'header time' '2026-11-10 13:0* GMT+1'
	[[ $(browser eval "$tips") == *' 2026-10-20 14:0'*' GMT+2,'*' 2026-10-30 13:0'*' GMT+1' ]]
	reads 'li .percent' '98.33%'
}

# fits_first_screen SELECTOR: succeed if an element is visible without scrolling.
fits_first_screen()
{
	assert_equal "$(element "$1" 'getBoundingClientRect().bottom < innerHeight')" true
	assert_equal "$(browser eval 'document.documentElement.scrollWidth <= innerWidth')" true
}

@test "hbmon: on a phone, a job's error is on the first screen, also after a restart" {
	add_job backup
	mkdir state
	serve --state state --flap-half-life 0
	for night in {1..8}; do
		run_job backup "night $night: fine" 0
		run_job backup "night $night: /srv: no space left on device" 2
	done
	start_browser
	browser size 360 640
	browser open "$page/?job=backup"
	reads pre 'night 8: /srv: no space left on device*'
	fits_first_screen pre
	screenshot phone-job
	kill "$watcher"
	wait "$watcher"
	serve --state state --flap-half-life 0
	run_job backup 'night 9: fine' 0
	wait_until 120 reads h1 'Job backup is up'
	[[ $(element '#runs' textContent) == *'night 9: fine'*'night 8: /srv'*'night 2: fine'* ]]
}

@test "hbmon: over TLS, the page shows the output of jobs to a browser with a certificate" {
	needs_program certutil pk12util
	make_ca ca
	make_certificate ca mon mon IP:192.0.2.1
	make_certificate ca anna anna
	openssl pkcs12 -export -in anna.pem -inkey anna.key -passout pass: -out anna.p12
	mkdir -p .pki/nssdb profile/Default
	certutil -d sql:.pki/nssdb -N --empty-password
	certutil -d sql:.pki/nssdb -A -n ca -t C,, -i ca.pem
	pk12util -d sql:.pki/nssdb -W '' -i anna.p12
	# This stands for the reader's choice of a certificate.
	jq -n '.profile.content_settings.exceptions.auto_select_certificate =
		{"https://192.0.2.1:9788,*": {setting: {filters: [{}]}}}' \
		>profile/Default/Preferences
	mkdir state
	start_isolated 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key' \
		'allow-plaintext = yes'
	HOME=$PWD start_browser nsenter -t "$watcher" -n
	browser open 'http://192.0.2.1:9788/?job=backup'
	reads main '*Job backup has failed*The output of jobs is hidden*'
	[[ $(element html outerHTML) != *s3cret* ]]
	browser open 'https://192.0.2.1:9788/?job=backup'
	reads pre 's3cret*'
	inside hbmon run -n backup --to "$monitor" --spool . -- true
	wait_until 120 reads h1 'Job backup is up'
}

@test "hbmon: behind nginx, the page works under a path prefix, and hides the output of jobs" {
	local prefix=http://192.0.2.1:8080/ops/status/

	needs_program nginx
	mkdir state
	start_isolated
	cat >nginx.conf <<-END
		user root; daemon off; pid nginx.pid; events {}
		http {
			access_log off; client_body_temp_path tmp; proxy_temp_path tmp;
			fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
			server {
				listen 8080;
				location /ops/status/ { proxy_pass http://192.0.2.1:9788/; }
			}
		}
	END
	nsenter -t "$watcher" -n nginx -p "$PWD" -c nginx.conf -e nginx.log 3>&- 4>&- &
	pids+=("$!")
	inside hbmon wait "$prefix"
	start_browser nsenter -t "$watcher" -n
	browser open "$prefix"
	for link in $(browser eval \
		'[...new Set([...document.links].map(a => a.href))].join(" ")'); do
		[[ $link == "$prefix"* ]]
		inside curl -sSf -o linked "$link"
		run -1 grep s3cret linked
	done
	browser open "$(element a.name href)"
	reads main '*Job backup has failed*Latest runs*The output of jobs is hidden*'
	inside hbmon run -n backup --to "$monitor" --spool . -- echo s3cret
	wait_until 120 reads h1 'Job backup is up'
	[[ $(element html outerHTML) != *s3cret* ]]
	run -1 grep -iE 'Content.Security.Policy|Uncaught' browser.log
}
