#!/usr/bin/env bats
# Failures that a monitor with default settings must not mistake for success, or keep to itself.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/probes

# add_receiver NAME [LINE...]: declare a receiver that appends the summaries to the file NAME.
add_receiver()
{
	printf '%s\n' "[receiver $1]" 'type = command' 'group-wait = 0' \
		"command = echo \"\$HBMON_SUMMARY\" >>$1" "${@:2}" >>hbmon.conf
}

# job NAME STATUS: run a job that exits with this status.
job()
{
	run "-$2" hbmon run -n "$1" --to "$monitor" --spool . -- sh -c "echo 'output $2'; exit $2"
}

@test "routes: a failure without a group reaches all receivers, unless one asks for it" {
	add_job loose
	add_job muted
	echo 'group = lab' >>hbmon.conf
	add_job last
	echo 'group = db' >>hbmon.conf
	add_receiver web 'groups = web'
	add_receiver db 'groups = db'
	add_receiver chat 'groups = web' 'severities = warning'
	run -0 hbmon watch --config hbmon.conf --check-config
	[[ $output != *'[job loose]'* ]] || fail "$output"
	watch --config hbmon.conf
	job muted 1
	job loose 1
	wait_until 60 grep -s loose web
	wait_until 60 grep -s loose db
	wait_until 60 grep 'muted is down, but no receiver' log
	add_job second
	add_receiver rest 'groups = -'
	kill -HUP "$watcher"
	wait_until 60 grep reloaded log
	job second 1
	wait_until 60 grep -s second rest
	job last 1
	wait_until 60 grep last db
	run -1 grep 'muted\|second' web db
	[ ! -e chat ]
}

@test "probes: a temporary redirect to another host's page fails, unless the probe expects it" {
	local login=http://sso.test/page

	serve requests
	probe() { hbmon probe --once -t 60 --proxy "$url" "${@:2}" "http://app.test/$1"; }
	for path in "redirect/302?$login" "redirect/303?/redirect/307?$login" \
		"redirect/302?http://other.test/redirect/301?$login" \
		"redirect/301?http://new.test/redirect/302?$login"; do
		run -2 probe "$path"
		assert_output_has 'redirected to http://sso.test/page: this page of another host'
		probe "$path" --redirects 5
		probe "$path" --body-match queue
	done
	for path in "redirect/301?$login" "redirect/308?$login" \
		"redirect/302?/redirect/301?$login" \
		'redirect/302?http://WWW.app.test/page' 'redirect/302?http://cdn.test/file' \
		'redirect/301?http://new.test/redirect/302?/page' \
		'redirect/302?http://sso.test/redirect/302?http://app.test/page'; do
		probe "$path"
	done
	printf '%s\n' '[probe app]' "target = http://app.test/redirect/302?$login" \
		"proxy = $url" 'fall = 1' >hbmon.conf
	watch --config hbmon.conf
	wait_until 60 has app down body
}

@test "test-alert: sends without a monitor, but succeeds only with one or with --no-monitor" {
	echo "listen = $monitor" >hbmon.conf
	add_receiver ops
	run -69 hbmon test-alert --config hbmon.conf
	assert_output_has 'no monitor is running'
	has_lines 2 ops
	hbmon test-alert --config hbmon.conf --no-monitor
	watch --config hbmon.conf
	hbmon test-alert --config hbmon.conf
	has_lines 6 ops
}

@test "checks: a negated command fails if it does not exist" {
	touch not-executable
	ln -s /bin/false 'is busy'
	ln -s /bin/false busy
	export HOME=$PWD MISSING=no-such-program BUSY='./busy -v' SUDO=''
	for text in '! no-such-program' "  !	'no such' | cat" '! ./not-executable x' \
		'! ./missing' '! ~/missing x' '! $HOME/missing' '! "${HOME}/is missing"' \
		'! $MISSING' '! "$SUDO"'; do
		run -2 hbmon probe --once -t 60 "exec:$text"
		assert_output_has 127
		run -1 hbmon until -w 100ms -c "$text"
	done
	for text in '! false' '! /bin/false' '! cd /nowhere' '! [ -e x ]' '! { false; }' \
		'! A=1 false' '! if true; then false; fi' '! false && [ $# = 0 ]' \
		'! ~/busy' '! $HOME/busy|false' '! "${HOME}/is busy"' '! "$HOME"/is\ busy' \
		'! $(pwd)/busy' '! ${HOME:-/}/busy' '! $HOME/bus?' '! $BUSY' '! $SUDO false'; do
		hbmon probe --once -t 60 "exec:$text"
		hbmon until -w 60 -c "$text"
	done
	# shellcheck disable=SC2317 # the check calls it
	is_busy() { false; }
	export -f is_busy
	hbmon until -w 60 -c '! is_busy'
}

@test "checks: [[ fails where the shell lacks it" {
	local expected=2 text

	! sh -c '[[ x ]]' 2>/dev/null || expected=0
	for text in '! [[ -e nothing ]]' 'true && ! [[ -e nothing ]]' \
		'if [[ -e nothing ]]; then exit 1; fi' '[[ -e nothing ]] && exit 1; true'; do
		run -"$expected" hbmon probe --once -t 60 "exec:$text"
		[ "$expected" -eq 0 ] || assert_output_has '[[: command not found'
	done
	hbmon probe --once -t 60 "exec:echo [[ | grep '[[:punct:]]' && bash -c '[[ x ]]'"
	hbmon until -w 60 -c '! [[ -e nothing ]]'
}

# is_listed NAME [MONITOR]
is_listed()
{
	hbmon status -l "${2:-$monitor}" "$1" 2>/dev/null | grep -P "^$1\tdown\texit:"
}

@test "jobs: a job without a section alerts from a failure until its next success" {
	add_receiver ops
	watch --config hbmon.conf
	job fine 0
	job adhoc 3
	wait_until 60 grep -s 'CRITICAL: job adhoc has failed: it exited with status 3' ops
	grep 'adhoc.down.*output 3' events
	kill -HUP "$watcher"
	wait_until 60 grep reloaded log
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch --config hbmon.conf
	is_listed adhoc
	job adhoc 0
	wait_until 60 grep 'RESOLVED: job adhoc was failing' ops
	has_lines 2 ops
	run ! hbmon status -l "$monitor" adhoc
	run ! hbmon status -l "$monitor" fine
}

@test "jobs: the failure of a job without a section can be forgotten, and survives a new section" {
	: >hbmon.conf
	watch --config hbmon.conf
	job retired 3
	job adopted 4
	hbmon forget -l "$monitor" retired
	add_job adopted
	kill -HUP "$watcher"
	wait_until 60 grep reloaded log
	run ! is_listed retired
	is_listed adopted
	run ! hbmon forget -l "$monitor" adopted
	job adopted 0
	job adopted 5
	: >hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 has adopted unknown forgotten
	run ! is_listed adopted
	job retired 6
	is_listed retired
}

# bats test_tags=slow,ci
@test "webhooks: a receiver that answers 409 to an alert still gets its recovery notice" {
	port=$(free_port)
	echo '409 this ID has another body' >"$port.response"
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" "$port" \
		>requests 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e "$port.ready"
	add_job backup
	printf '%s\n' '[receiver r]' 'type = webhook' "url = http://127.0.0.1:$port/" \
		'group-wait = 0' >>hbmon.conf
	watch --config hbmon.conf
	job backup 3
	wait_until 60 grep -q -- -firing- requests
	job backup 0
	wait_until 60 grep -q -- -resolved- requests
}
