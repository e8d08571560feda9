#!/usr/bin/env bats
# What hbmon concludes from checks that fail only sometimes, or because its own network has failed.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell
# shellcheck disable=SC2317 # watch calls hbmon()
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/hosts

teardown()
{
	end_jobs "${pids[@]}"
	stop_hosts
}

# is_health NAME HEALTH: succeed if the metrics of the monitor on the host mon say so.
is_health()
{
	on mon curl -s 127.0.0.1:9000/metrics | grep -q "^hbmon_health.*name=\"$1\".*health=\"$2\""
}

is_forwarding()
{
	assert_equal "$(on switch bridge link | grep -c 'state forwarding')" 3
}

# lose_uplink COMMAND...: break the network of a monitor with the command, and then repair it.
lose_uplink()
{
	local name

	needs_program curl
	start_hosts mon router web
	on mon sysctl -qw net.ipv4.ping_group_range='0 0' net.ipv4.neigh.eth0.retrans_time_ms=50
	printf '%s\n' 'name = mon' 'canary = icmp://10.0.0.2' 'detect = 1s' \
		'http = 127.0.0.1:9000' 'suspect-alert = 3s' 'flap-half-life = 0' 'insecure = yes' \
		'[receiver log]' 'type = command' 'group-wait = 0' \
		'command = echo "$HBMON_SEVERITY $HBMON_SUMMARY" >>alerts' \
		'[probe *]' 'interval = 50ms' 'timeout = 1s' \
		'[probe ping]' 'target = icmp://10.0.0.3' \
		'[probe closed]' 'target = tcp://10.0.0.3:1' >conf
	hbmon() { exec_on mon hbmon "$@"; }
	monitor=0.0.0.0:7788 watch --config conf
	unset -f hbmon
	exec_on web hbmon send -n agent --insecure 10.0.0.1:7788 2>agent.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 is_health ping up
	wait_until 60 is_health agent up
	wait_until 60 grep -q 'probe closed is down' alerts
	"$@"
	for name in ping closed agent; do
		wait_until 60 is_health "$name" unknown
	done
	wait_until 60 grep -q '^critical .*monitor mon is degraded: .*canary' alerts
	pass 3 # longer than suspect-alert
	silence # until all ports forward, or the canary may answer before the target can
	on mon ip link set eth0 up
	on switch ip link set bridge up
	wait_until 60 is_forwarding
	heal mon
	wait_until 60 grep -q 'RESOLVED: monitor mon' alerts
	wait_until 60 is_health ping up
	wait_until 60 is_health closed down
	run -1 grep -P '\t(ping|agent)\tdown\t' events
	# The canary's routine check may have raised the alert before anything was withheld.
	grep -v 'is degraded: it may be cut off' alerts >others
	has_lines 3 others || fail "$(cat alerts)"
}

silence()
{
	on mon nft add rule inet t in iif eth0 drop
}

break_switch()
{
	on switch ip link set bridge down
	on mon ip neighbour flush all
}

@test "hbmon: if the monitor's network falls silent, only the monitor is alerted" {
	lose_uplink silence
}

@test "hbmon: if all hosts become unreachable, only the monitor is alerted" {
	lose_uplink break_switch
}

@test "hbmon: if the monitor loses its routes, only the monitor is alerted" {
	lose_uplink on mon ip link set eth0 down
}

@test "hbmon: a silent target is down if the canary responds" {
	printf '%s\n' 'canary = exec:true' '[probe hung]' 'target = exec:tail -f /dev/null' \
		'interval = 50ms' 'timeout = 200ms' 'fall = 1' >conf
	within_ideal_time 3600 watch --config conf # a stalled check gives no verdict
	wait_until 60 has hung down timeout
}

# metric NAME: print the value for the probe.
metric()
{
	curl -s "$http/metrics" |
		awk -v name="hbmon_probe_$1" 'index($0, name) == 1 { print int($2) }'
}

# watch_checks COUNT: start the monitor, and wait until the file `checks` has COUNT lines. Set
# elapsed_ms, and pace to the rate of the checks, in percent of one per 20 ms.
watch_checks()
{
	local count start_us=${EPOCHREALTIME/[.,]/}

	touch checks
	watch --config conf
	for ((count = 10; count <= $1; count += 10)); do
		wait_until 60 eval '(($(wc -l <checks) >= count))'
	done
	elapsed_ms=$(((${EPOCHREALTIME/[.,]/} - start_us) / 1000))
	pace=$((100 * 20 * $1 / elapsed_ms))
}

# is_third: succeed if the JSON on standard input gives an availability of about a third. The time
# for which a slow host stalls the monitor is not downtime, so the upper limit depends on the pace.
is_third()
{
	grep -o '"available_percent": *[0-9.]*' | tail -n 1 | awk -F : -v pace="$pace" '
		{ print; ok = $2 > 20 && $2 < 100 - pace / 2 } END { exit !ok }'
}

@test "hbmon: a probe that fails two of three checks is degraded, and a third available" {
	needs_program curl
	http=127.0.0.1:$(free_port)
	printf '%s\n' 'flap-half-life = 0' "http = $http" 'state = state' '[probe web]' \
		'target = exec:echo >>checks; [ -e fixed ] || [ $(($(wc -l <checks) % 3)) = 1 ]' \
		'interval = 20ms' 'timeout = 10m' >conf
	mkdir state
	watch_checks 150
	wait_until 60 has web up intermittent
	wait_until 60 eval '(($(metric failed_checks_total) >= 100))'
	(($(metric checks_total) >= 150))
	curl -s "$http/status.json" | is_third
	kill "$watcher"
	wait "$watcher"
	assert_equal "$(cut -f 3,5 events | xargs)" 'up heard up intermittent'
	hbmon report --state state --json | is_third
	(($(wc -l <state/events) < 20 + 3 * elapsed_ms / 1000)) # not one record per check

	# The stop may have canceled a check that was to pass. Let the next one pass, or the monitor
	# would see more than two failures in a row.
	: >checks
	rm ready
	watch --config conf
	curl -s "$http/status.json" | is_third
	wait_until 60 eval '(($(metric checks_total) >= 10))'
	[ ! -s events ]
	touch fixed
	wait_until 60 has web up recovered
}

@test "hbmon: failed checks count after a crash, and in an aggregate" {
	printf '%s\n' 'state = state' '[probe *]' 'interval = 20ms' 'timeout = 10m' \
		'[probe good]' 'target = exec:true' \
		'[probe web]' 'target = exec:echo >>checks; [ $(($(wc -l <checks) % 3)) = 1 ]' >conf
	mkdir state
	watch_checks 300
	wait_until 30 eval 'hbmon report --state state --json web | is_third'
	kill -KILL "$watcher"
	wait "$watcher" || true
	rm ready
	watch --config conf
	kill "$watcher"
	wait "$watcher"
	hbmon report --state state --json web | is_third
	hbmon report --state state --json --aggregate 'w*' | is_third
	hbmon report --state state --aggregate '*' | awk '{ ok = $2 > 90 } END { exit !ok }'
}

@test "hbmon: a job is not missed while the canary fails, but once it responds" {
	printf '%s\n' 'canary = exec:test -e network' 'detect = 1s' \
		'[job backup]' 'every = 1s' 'grace = 1s' >conf
	watch --config conf
	wait_until 60 eval 'has backup suspect isolated || has backup down missed'
	run ! has backup down missed
	touch network
	wait_until 60 has backup down missed
}

# watch_canary TARGET [LINE...]: start a monitor that appends its alerts to the file `alerts`.
watch_canary()
{
	mkdir -p state
	printf '%s\n' 'name = mon' "canary = $1" 'detect = 500ms' 'state = state' \
		'flap-half-life = 0' '[receiver log]' 'type = command' 'group-wait = 0' \
		'command = echo "$HBMON_SEVERITY $HBMON_SUMMARY" >>alerts' "${@:2}" >conf
	watch --config conf ${format:+"$format"}
}

@test "hbmon: a wrong canary is reported at the start, and a restart does not resolve that" {
	watch_canary "tcp://127.0.0.1:$(free_port)"
	wait_until 30 grep -qs '^critical .*monitor mon is degraded: .*canary' alerts
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch --config conf
	wait_until 30 has mon up timeout
	run ! has mon up recovered
}

@test "hbmon: a canary that stops responding is reported without another failure" {
	watch_canary 'exec:mkdir checked'
	wait_until 30 grep -qs 'monitor mon is degraded: .*canary' alerts
	rmdir checked
	wait_until 30 has mon up recovered
}

@test "hbmon: the alert of a failing canary is sent again to name the withheld subjects" {
	touch plugged
	watch_canary exec:false '[probe web]' 'target = exec:test -e plugged' 'interval = 50ms' \
		'[probe healthy]' 'target = exec:true'
	wait_until 30 grep -qs 'canary' alerts
	rm plugged
	wait_until 30 grep -q '^critical .*withholds alerts for probe web; .*canary' alerts
}

@test "hbmon: the alert of a failing canary counts the subjects that it has no room for" {
	format=--json watch_canary exec:false '[job *]' 'every = 1s' 'grace = 1s' \
		'[job backup-'{10..49}']'
	wait_until 30 grep -q 'alerts for job backup-.* and 28 more; .*canary' events
}

@test "hbmon: an unplugged host is named although the canary's port is closed" {
	start_hosts mon router web
	hbmon() { exec_on mon hbmon "$@" --insecure; }
	monitor=0.0.0.0:7788 watch_canary tcp://10.0.0.2:22
	unset -f hbmon
	exec_on web hbmon send -n agent --insecure --interval 100ms 10.0.0.1:7788 \
		2>agent.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 has agent up heard
	wait_until 60 grep -qs canary alerts
	on web ip link set eth0 down
	wait_until 60 grep -q '^critical .*withholds alerts for sender agent' alerts
}
