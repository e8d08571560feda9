#!/usr/bin/env bats
# Probes as subjects of hbmon watch.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell
# shellcheck disable=SC2317,SC2094 # watch calls hbmon(); $1 is not a file that is read
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/probes
load ../../lib/tls

# configure LINE...: write the configuration file, with frequent checks and a long timeout.
configure()
{
	printf '%s\n' 'flap-half-life = 0' 'hook = echo "$HBMON_NAME $HBMON_STATE" >>hooks$ME' \
		'[probe *]' 'interval = 50ms' 'timeout = 10m' "$@" >conf
}

# restart [OPTION...]: stop the monitor, and start it again with an empty file `events`.
restart()
{
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch --config conf "$@"
}

# reports NAME STATE CAUSE FIELD TEXT: wait for an event that has FIELD as its blame or condition,
# and TEXT in its output.
reports()
{
	wait_until 60 has "$1" "$2" "$3"
	grep -P "\t$1\t$2\t[a-z]+\t$3\t" events | grep -F "	$4	" | grep -qF "$5" ||
		fail "$(cat events)"
}

# states_of NAME FILE: print the states in the probe's events.
states_of()
{
	awk -v name="$1" '$2 == name && $3 != "hook" { print $3 }' "$2" | xargs
}

# are_hooks FILE LINE...: succeed if the hook has run for exactly these events.
are_hooks()
{
	assert_equal "$(cat "$1")" "$(printf '%s\n' "${@:2}")"
}

# has_grown FILE COUNT: succeed if the file has more than COUNT lines.
has_grown()
{
	(($(wc -l <"$1") > $2))
}

# await_checks FILE: wait for several more checks, each of which appends a line to FILE.
await_checks()
{
	wait_until 60 has_grown "$1" $(($(wc -l <"$1") + 8))
}

# bats test_tags=ci
@test "hbmon: a failed probe reports its cause, its blame and the details, but no secret" {
	make_ca ca
	make_certificate ca soon server '' -days 3 -startdate 20200101000000Z
	serve secure soon ca
	local secure=$url
	serve requests
	(umask 077 && echo "$url/redirect/302?/unless/secret" >target)
	configure '[probe web]' "target = http://me:secret@127.0.0.1:$port/unless/broken?secret" \
		'[probe hidden]' 'target-file = target' \
		'[probe closed]' "target = tcp://127.0.0.1:$(free_port)" \
		'[probe text]' "target = $url" 'body-match = ^fine' \
		'[probe slow]' "target = $url/slow" 'max-latency = 1ms' 'fall = 1' \
		'[probe foreign]' "target = $secure" \
		'[probe expiring]' "target = $secure" 'tls-ca = ca.pem' \
		'[probe upgraded]' "target = $url/redirect/301?$secure/" 'tls-ca = ca.pem' \
		'[probe command]' 'target = exec:echo disk full; exit 2 # secret'
	mkdir state
	watch --config conf --state state
	wait_until 60 has web up heard
	touch broken secret
	reports web down status:503 process "$url/unless/broken: status 503, expected 200-299"
	reports hidden down status:503 process "$url: redirected to $url: status 503"
	reports closed down refused process 'connection refused'
	reports text down body process 'does not match ^fine'
	reports slow up slow degraded 'but the limit is 1ms'
	reports foreign down tls process 'untrusted CA'
	reports expiring up certificate degraded 'a certificate expires at'
	reports upgraded up certificate degraded 'a certificate expires at'
	reports command down exit:2 process 'disk full'
	rm broken
	wait_until 60 is_back web
	wait_until 60 eval '[ "$(grep ^web hooks | xargs)" = "web up web down web up" ]'
	run -1 grep -r secret events log state
}

@test "hbmon: a probe that gets no response blames the process" {
	serve requests
	configure '[probe hung]' "target = $url/hold/never" 'timeout = 200ms' 'fall = 1'
	# On the real clock, a busy host stalls the monitor, which then discards the result.
	within_ideal_time 600 watch --config conf
	reports hung down timeout process 'no response within 200ms'
}

@test "hbmon: a further warning of a degraded probe is announced, once" {
	local probe

	make_ca ca
	make_certificate ca soon server DNS:a.test -days 3 -startdate 20200101000000Z
	serve requests soon ca
	compile_preload listed_names
	ADDRESSES=$(echo 127.0.0.1 224.0.0.{2..16}) # TCP has no route to a multicast address
	export ADDRESSES
	hbmon() { LD_PRELOAD=$PWD/listed_names.so exec hbmon "$@"; }
	probe=('[probe web]' "target = https://a.test:$port/" 'tls-ca = ca.pem')
	configure "${probe[@]}" 'certificate-warning = 1d'
	mkdir state
	watch --config conf --state state
	reports web up partial degraded '15 of 16 addresses failed'
	configure "${probe[@]}"
	kill -HUP "$watcher"
	reports web up certificate degraded '15 of 16 addresses failed'
	reports web up certificate degraded 'a certificate expires at'
	wait_until 60 has_lines 3 hooks
	await_checks requests
	assert_equal "$(states_of web events)" 'up up up'
	restart --state state
	await_checks requests
	assert_no_output states_of web events
}

@test "hbmon: a probe's output cannot forge a warning" {
	local probe=('[probe a]' 'target = exec:sh forge')

	cat >forge <<-'END'
		echo 9 recent checks failed
		if [ -z "$RESTARTED" ]; then
			timeout 0.01 tail -f /dev/null || : # exceed max-latency on any host
		else
			echo >>checks
			[ "$(wc -l <checks)" -le 25 ]
		fi
	END
	configure "${probe[@]}" 'max-latency = 1ms'
	mkdir state
	watch --config conf --state state
	reports a up slow degraded 'recent checks failed'
	configure "${probe[@]}"
	# An intermittent probe would stay degraded for 50 checks, and only 25 succeed.
	RESTARTED=yes restart --state state
	wait_until 60 has a up recovered
}

# bats test_tags=ci
@test "hbmon: an invalid probe is refused with its line, and without its secrets" {
	local wanted message lines

	echo 'secret' >public
	(umask 077 && echo 'secret' >private)
	while IFS='|' read -r wanted message lines; do
		printf '%b\n' "[probe a]\n$lines" >conf
		run_tool hbmon watch --config conf --check-config
		assert_status "$wanted"
		assert_stderr_has "$message"
		[[ ${stderr//a secret} != *secret* ]] || fail "$stderr"
	done <<-'END'
		64|conf:1: [probe a]: target: required|rise = 1
		64|conf:2: [probe a]: target: expected http|target = htp://me:secret@a/
		64|the port is not a number|target = http://me:secret/secret@a/
		64|the URL is ambiguous|target = http://me:1/secret@a/
		64|the URL is ambiguous|target = http://me:a@secret/secret@a/
		64|conf:2: [probe a]: target-file: expected http|target-file = private
		64|conf:3: [probe a]: header: expected|target = http://a\nheader = X secret
		64|header-file: private:1: expected NAME|target = http://a\nheader-file = private
		77|conf:3: [probe a]: header-file: |target = http://a\nheader-file = public
		66|conf:3: [probe a]: body-file: missing|target = http://a\nbody-file = missing
		66|conf:3: [probe a]: tls-ca: |target = https://a\ntls-ca = missing
		66|conf:3: [probe a]: tls-ca: |target = http://a\ntls-ca = missing
		64|require a target with TLS|target = tcp://a:1\ntls-ca = missing
		64|conf:3: [probe a]: http-status: expected|target = http://a\nhttp-status = 2xx
		64|conf:3: [probe a]: body-match: |target = http://a\nbody-match = (
		64|http-status: requires an http|target = tcp://a:1\nhttp-status = 200
	END
}

@test "hbmon: a reload leaves unchanged probes alone, and retires removed ones" {
	local same=('[probe same]' 'target = exec:echo >>same' 'interval = 24h'
		'[probe held]' 'target = exec:echo >>held; exec tail -f /dev/null')

	configure "${same[@]}" '[probe removed]' 'target = exec:false' \
		'[probe changed]' 'target = exec:false'
	watch --config conf
	wait_until 60 has same up heard
	wait_until 60 test -s held
	wait_until 60 has removed down exit:1
	wait_until 60 has changed down exit:1
	configure '[probe same]' 'target = nonsense'
	kill -HUP "$watcher"
	wait_until 60 grep -q 'conf:7: .probe same.: target' log
	configure "${same[@]}" '[probe changed]' 'target = exec:echo >>changed; exit 2' \
		'[probe added]' 'target = exec:true' 'interval = 24h'
	kill -HUP "$watcher"
	wait_until 60 has removed unknown forgotten
	wait_until 60 has added up heard
	wait_until 60 test -s changed
	await_checks changed
	has_lines 1 held
	assert_equal "$(states_of same events)" up
	assert_equal "$(states_of changed events)" 'suspect down'
}

@test "hbmon: after a restart, probes are neither announced again nor falsely recovered" {
	local kept=('[probe good]' 'target = exec:true'
		'[probe bad]' 'target = exec:echo >>checks; test -e mended')

	mkdir state
	configure "${kept[@]}" '[probe removed]' 'target = exec:true'
	watch --config conf --state state
	wait_until 60 has_lines 3 hooks
	configure "${kept[@]}"
	restart --state state
	wait_until 60 has removed unknown forgotten
	await_checks checks
	assert_equal "$(states_of good events)$(states_of bad events)" ''
	touch mended
	wait_until 60 is_back bad
	wait_until 60 grep -q 'bad up' hooks
	has_lines 4 hooks
}

@test "hbmon: names that never resolve go down, and delay no other probe" {
	local lines=() number

	serve requests
	compile_preload silent_names
	for number in $(seq 2 20); do
		lines+=("[probe name$number]" "target = http://$number.test/")
	done
	configure "${lines[@]}" '[probe web]' "target = http://localhost:$port/" \
		'[probe name1]' 'target = http://1.test/' 'timeout = 100ms' 'fall = 1'
	LD_PRELOAD=$PWD/silent_names.so watch --config conf
	reports name1 down dns unknown 'cannot resolve 1.test: no response within 100ms'
	await_checks requests
	kill "$watcher"
	wait "$watcher"
}

@test "hbmon: a probe is not down because the monitor has run out of descriptors" {
	local lines=() number

	serve requests
	for number in $(seq 64); do
		lines+=("[probe held$number]" "target = $url/hold/release")
	done
	configure "${lines[@]}"
	hbmon() { exec prlimit --nofile=64 hbmon "$@"; }
	watch --config conf --name mon
	unset -f hbmon
	reports 'held[0-9]*' suspect failed observer:mon 'too many open files'
	hbmon status --listen "$monitor" >/dev/null
	touch release
	# The monitor has events of its own if a hook finds no descriptor.
	wait_until 60 eval '[ "$(grep -oP "held\d+\tup" events | sort -u | wc -l)" = 64 ]'
	run -1 grep -w down events
}

# start_observer NAME: start one of three monitors, which writes its events to the file NAME.
start_observer()
{
	mkdir -p "$1.state"
	ME=.$1 hbmon watch --config conf --name "$1" --listen "${address[$1]}" --state "$1.state" \
		--observers "${address[a]},${address[b]},${address[c]}" --detect 1m \
		>>"$1" 2>>"$1.log" 3>&- 4>&- &
	pid[$1]=$!
	pids+=("$!")
}

# is_in MONITOR STATE: succeed if the last event of the probe has this state.
is_in()
{
	[[ $(states_of web "$1") == *"$2" ]]
}

@test "hbmon: a probe is down only while a quorum of the monitors fail it" {
	local -A address pid
	local name

	configure '[probe web]' 'target = exec:echo >>checks$ME; test ! -e broken$ME'
	for name in a b c; do
		address[$name]=127.0.0.1:$(free_port)
	done
	for name in a b c; do
		start_observer "$name"
	done
	for name in a b c; do
		wait_until 60 is_in "$name" up
	done
	touch broken.a
	wait_until 60 is_in a suspect
	await_checks checks.a
	run -1 grep -P '\tweb\tdown' a b c
	touch broken.b
	for name in a b c; do
		wait_until 60 is_in "$name" down
		wait_until 60 are_hooks "hooks.$name" 'web up' 'web down'
	done
	grep -qP '\tweb\tdown\tup\texit:1\t' c

	kill "${pid[b]}"
	wait "${pid[b]}"
	start_observer b
	await_checks checks.b
	rm broken.b
	wait_until 60 is_in a suspect
	wait_until 60 is_in b up
	wait_until 60 is_in c up
	touch broken.b
	wait_until 60 is_in a down
	rm broken.?
	wait_until 60 are_hooks hooks.a 'web up' 'web down' 'web up'
}

@test "hbmon: as process 1, the monitor receives the exit status of hooks and of probes" {
	unshare -fp --mount-proc true 2>/dev/null || skip_denied namespaces
	configure '[probe web]' 'target = exec:echo >>checks; test ! -e broken'
	hbmon() { exec unshare -fp --mount-proc --kill-child hbmon "$@"; }
	watch --config conf
	unset -f hbmon
	pids+=("$(pgrep -P "$watcher")") # unshare waits for this process
	wait_until 60 has web hook exit:0
	await_checks checks
	touch broken
	wait_until 60 has web down exit:1
	wait_until 60 are_hooks hooks 'web up' 'web down'
}

@test "hbmon: status and report select subjects by pattern, group and zone" {
	local verb

	configure '[probe web*]' 'target = exec:true' 'group = shop' '[probe web1]' 'zone = east' \
		'[probe web2]' '[probe db]' 'target = exec:false' 'zone = east'
	mkdir state
	watch --config conf --state state
	wait_until 60 has_lines 3 hooks
	for verb in "status --listen $monitor" 'report --state state --config conf'; do
		read -ra verb <<<"$verb"
		assert_equal "$(hbmon "${verb[@]}" group=shop | cut -f 1 | sort | xargs)" \
			'web1 web2'
		assert_equal "$(hbmon "${verb[@]}" zone=east | cut -f 1 | sort | xargs)" 'db web1'
		assert_equal "$(hbmon "${verb[@]}" 'w*2' 'd?' | cut -f 1 | sort | xargs)" 'db web2'
		run -66 hbmon "${verb[@]}" db group=none
	done
	run -0 hbmon status --listen "$monitor" --exit-code group=shop
	run -2 hbmon status --listen "$monitor" --exit-code zone=east
	run -3 hbmon status --listen "$monitor" --exit-code group=shop zone=none
	run -0 hbmon report --state state --config conf --aggregate group=shop db
	assert_output_has $'group=shop\t100'
}
