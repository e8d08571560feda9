#!/usr/bin/env bats
# Jobs: declarations, killed and hung runs, restarts of the monitor, and several monitors.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by eval or by the job

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/hosts

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	[ ! -e children ] || xargs kill <children 2>/dev/null || :
	stop_hosts
	end_jobs
}

# declare_job LINE...: declare the job "backup" in hbmon.conf.
declare_job()
{
	printf '%s\n' '[job backup]' "$@" >hbmon.conf
}

# backup COMMAND...: run it, and report to $to or else to the only monitor.
backup()
{
	hbmon run -n backup --to "${to:-$monitor}" --spool . -- "$@"
}

# start_backup [PREFIX...]: start a run that succeeds when finish_backup is called.
start_backup()
{
	[ -p finish ] || mkfifo finish
	"$@" hbmon run -n backup --to "${to:-$monitor}" --insecure --spool . -- \
		sh -c 'echo $$ >>children; read -r _ <finish' >run.log 2>&1 3>&- 4>&- &
	runner=$!
	pids+=("$runner")
}

finish_backup()
{
	echo >finish
	wait "$runner"
}

# shows STATE CAUSE [MONITOR]
shows()
{
	assert_equal "$(hbmon status -l "${3:-$monitor}" backup | cut -f 2,3)" "$1	$2"
}

# is_attached MONITOR [PREFIX...]: whether the run has read the challenge and the first receipt.
is_attached()
{
	"${@:2}" ss -HOtnip state established dport = ":${1##*:}" |
		grep "^0 .*pid=$runner," | grep -qE 'data_segs_in:([2-9]|[0-9]{2})'
}

# restart [OPTION...]: kill the monitor, and start another.
restart()
{
	kill -KILL "$watcher"
	wait "$watcher" || :
	rm ready
	watch "$@"
}

# failure_id FILE CAUSE: print the incarnation of the job's last failure with this cause.
failure_id()
{
	awk -F '\t' -v cause="$2" '$2 == "backup" && $3 == "down" && $5 == cause { id = $12 }
		END { print id; exit id == "" }' "$1"
}

@test "jobs: an invalid declaration names its line, and run says if a job has no schedule" {
	declare_job 'grace = 1m'
	run -64 hbmon watch --config hbmon.conf --check-config
	assert_output_has 'hbmon.conf:1: [job backup]: schedule or every is required'
	declare_job 'grace = 1m' 'schedule = 30 25 * * *'
	run -64 hbmon watch --config hbmon.conf --check-config
	assert_output_has 'hbmon.conf:3: [job backup]'
	declare_job 'schedule = 30 2 * * *' 'time-zone = Mars/Olympus'
	run -64 hbmon watch --config hbmon.conf --check-config
	assert_output_has 'hbmon.conf:3: [job backup]'
	watch
	run_tool backup true
	assert_status 0
	assert_stderr_has 'a missed run will go unnoticed, because the job has no schedule'
	[ ! -s backup ]
}

# bats test_tags=slow
@test "jobs: a job that has never run is missed, counted from its first declaration" {
	compile_preload old_clock
	declare_job 'every = 30m' 'grace = 1m' \
		'[job cron]' 'schedule = */10 * * * *' 'time-zone = UTC' 'grace = 10m'
	mkdir state
	OLD_CLOCK=hbmon.conf LD_PRELOAD=$PWD/old_clock.so watch --config hbmon.conf --state state
	shows up pending
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch --config hbmon.conf --state state # one hour later
	wait_until 60 shows down missed
	(($(failure_id events missed) / 1000 < $(date +%s) - 1700))
	wait_until 60 has cron down missed
	(($(grep -w cron events | tail -n 1 | cut -f 12) % 600000 == 0))
	backup true # a manual run resolves the failure
	wait_until 60 shows up heard
	: >hbmon.conf
	kill -HUP "$watcher"
	wait_until 60 eval '! hbmon status -l "$monitor" backup'
}

# bats test_tags=slow
@test "jobs: a step of the monitor's clock neither causes nor hides a failure" {
	compile_preload old_clock
	declare_job 'every = 30m' 'grace = 1m'
	add_job later 2s
	touch behind
	OLD_CLOCK=behind LD_PRELOAD=$PWD/old_clock.so watch --config hbmon.conf
	backup true
	rm behind
	hbmon run -n later --to "$monitor" --spool . -- true
	wait_until 60 eval 'hbmon status -l "$monitor" later | grep -qw missed'
	shows up heard
	backup true
	touch behind
	run -3 backup sh -c 'exit 3'
	wait_until 60 shows down exit:3
}

# bats test_tags=slow
@test "jobs: a forward clock step does not excuse a scheduled run, whose due time is reported" {
	local minute due

	compile_preload old_clock
	due=$((($(date +%s) - 1800) / 60 * 60))
	minute=$(TZ=Asia/Kolkata date -d "@$due" +%-M)
	declare_job "schedule = $minute * * * *" 'time-zone = Asia/Kolkata' 'grace = 1m'
	touch behind
	OLD_CLOCK=behind LD_PRELOAD=$PWD/old_clock.so watch --config hbmon.conf
	backup true
	rm behind
	wait_until 20 has backup down missed
	grep -F "due: $(TZ=Asia/Kolkata date -d "@$due" '+%F %T %z'); schedule: $minute * * * *" \
		events | grep -E 'last success: [-0-9]+ [:0-9]+ \+0530'
}

@test "jobs: output that follows the exit is forwarded and reported" {
	declare_job 'every = 1h'
	watch --config hbmon.conf
	run -1 backup bash -c 'exec > >(tee job.log) 2>&1; echo FATAL; exit 1'
	[ "$output" = FATAL ]
	assert_equal "$(<job.log)" FATAL
	# The writer waits until the command has been reaped. A pause can exceed the time allowed.
	late() {
		backup sh -c '(while kill -0 $$; do :; done 2>/dev/null; echo late) & exit 2' || :
		grep -q 'exit:2.*late' events
	}
	wait_until 20 late
}

@test "jobs: a background process outlives run, and keeps its output" {
	declare_job 'every = 1h'
	watch --config hbmon.conf
	mkfifo finish
	backup sh -c '(read -r _ <finish; echo out; echo err >&2; touch uploaded) &
		echo $! >children' >out 2>err 3>&- 4>&-
	echo >finish
	wait_until 20 test -e uploaded
	wait_until 20 grep -qx out out
	wait_until 20 grep -qx err err
}

@test "jobs: run preserves the order of output, and passes on a broken pipe" {
	declare_job 'every = 1h'
	watch --config hbmon.conf
	backup sh -c 'for i in $(seq 50); do echo $i; echo $i >&2; done' >both 2>&1
	seq 50 | sed p | cmp - <(head -n 100 both)
	backup timeout 20 yes | head -n 1
	wait_until 20 has backup down exit:141
}

@test "jobs: the report of a command that cannot start says why" {
	declare_job 'every = 1h'
	watch --config hbmon.conf
	run -127 backup ./no-such
	wait_until 20 grep -F 'cannot run ./no-such: no such file' events
}

@test "jobs: a run that ends while the monitor is down is delivered without another run" {
	declare_job 'every = 1h'
	export TSAN_OPTIONS="${TSAN_OPTIONS-} die_after_fork=0"
	# This returns only when no process holds the output. The retry changes its directory.
	run -0 hbmon run -n backup --to "$monitor" --spool spool -- true
	assert_output_has 'the report is kept in spool/backup'
	watch --config hbmon.conf
	wait_until 20 shows up heard
	wait_until 20 test ! -s spool/backup
}

@test "jobs: a flood of runs is limited, and its last report still arrives" {
	declare_job 'every = 1h'
	hbmon run -n backup --to "$monitor" --spool . --retry-for 0 -- true
	cp backup report
	for _ in {1..310}; do echo report; done | xargs cat >backup
	# The allowance does not grow while the clock is held, however slowly the reports arrive.
	hold_clock_until refused watch --config hbmon.conf
	export TSAN_OPTIONS="${TSAN_OPTIONS-} die_after_fork=0"
	# The run must not give up before the refusal: it would drop the other copies as delivered.
	run -5 hold_clock_until refused backup sh -c 'exit 5'
	wait_until 60 grep -q 'refusing reports of the job backup' log
	touch refused
	wait_until 60 shows down exit:5
}

# bats test_tags=slow
@test "jobs: a failure that the records have lost lasts until a run succeeds" {
	declare_job 'every = 1h' '[job never]' 'every = 1h'
	mkdir state
	watch --config hbmon.conf --state state
	backup true
	cp -a state/shared before
	run -3 backup sh -c 'exit 3'
	run -4 hbmon run -n never --to "$monitor" --spool . -- sh -c 'exit 4'
	kill "$watcher"
	wait "$watcher"
	rm -r ready state/shared
	mv before state/shared # as if the disk had been full
	add_job later 1s
	watch --config hbmon.conf --state state
	wait_until 60 has later down missed
	assert_equal \
		"$(hbmon status -l "$monitor" | cut -f 2,3 | grep -c '^down	exit:[34]')" 2
	backup true
	wait_until 60 shows up heard
}

@test "jobs: overlapping runs are no failure, and a killed run is noticed immediately" {
	declare_job 'every = 1h'
	watch --config hbmon.conf --detect 10m
	start_backup
	wait_until 60 is_attached "$monitor"
	backup true
	wait_until 60 has backup up heard
	run ! grep -w down events
	kill -KILL "$runner"
	wait_until 60 shows down gone
	wait_until 20 grep -E "gone.*started: 2.*; limit: [0-9].*; host: $(uname -n)" events
	run -66 hbmon forget -l "$monitor" backup
	assert_output_has 'remove its section'
	shows down gone
}

# bats test_tags=slow
@test "jobs: a run is hung until it ends, even if another run succeeds" {
	declare_job 'every = 1h' 'max-run-time = 100ms'
	watch --config hbmon.conf
	start_backup
	wait_until 60 shows down hung
	wait_until 20 grep -E "hung.*started: 2.*; limit: 100ms; host: $(uname -n)" events
	backup true
	shows down hung
	finish_backup
	wait_until 60 shows up heard
}

# bats test_tags=slow
@test "jobs: a run survives a restart of the monitor, unless it is killed meanwhile" {
	declare_job 'every = 1h'
	mkdir state
	watch --config hbmon.conf --state state
	start_backup
	wait_until 60 is_attached "$monitor"
	restart --config hbmon.conf --state state --detect 10m
	wait_until 60 is_attached "$monitor"
	run ! grep -w down events
	kill -STOP "$watcher"
	kill -KILL "$runner"
	restart --config hbmon.conf --state state --detect 1s
	wait_until 60 shows down gone
}

@test "jobs: a run whose host vanishes is gone, until the host comes back" {
	start_hosts mon host
	declare_job 'every = 1h'
	exec_on mon hbmon watch -l 0.0.0.0:7788 --insecure --config hbmon.conf --detect 1s \
		--control control >events 2>log 3>&- 4>&- &
	pids+=("$!")
	to=10.0.0.1:7788
	start_backup exec_on host
	wait_until 60 is_attached "$to" on host
	cut_off host
	wait_until 60 has backup down gone
	heal host
	wait_until 60 is_back backup
	finish_backup
	wait_until 60 has backup up heard
}

# watch_with_deadline: start a monitor for the jobs "backup" and "other", which were due half an
# hour ago. Their deadline lasts until pass_deadline is called. Alerts go to the file `alerts`.
watch_with_deadline()
{
	compile_preload old_clock
	printf '%s\n' '[job *]' "schedule = $(date -u -d '30 minutes ago' '+%-M %-H') * * *" \
		'time-zone = UTC' 'deadline = 6h' '[job backup]' '[job other]' \
		'[receiver pager]' 'type = command' 'group-wait = 0s' \
		'command = printf "%s\n" "$HBMON_SUMMARY" "$HBMON_TEXT" >>alerts' >hbmon.conf
	touch behind
	OLD_CLOCK=behind LD_PRELOAD=$PWD/old_clock.so watch --config hbmon.conf
	wait_until 60 shows up pending
	rm behind
}

pass_deadline()
{
	sed -i 's/^deadline = .*/deadline = 1m/' hbmon.conf
	kill -HUP "$watcher"
}

# bats test_tags=slow
@test "jobs: there is no alert if one of three hosts succeeds by the deadline" {
	local host

	watch_with_deadline
	cat >job <<-'END'
		echo >>attempts
		case $(wc -l <attempts) in
		1) echo 'disk full'; exit 3 ;;
		2) echo $$ >>children; echo "$HOST" >victim; exec tail -f /dev/null ;;
		esac
	END
	for host in 1 2 3; do
		HOST=$host setsid hbmon run -n backup --to "$monitor" --spool . -- \
			once -s local:store --slot 3600000000ms --wait 1h --lost-after 5s \
			--on-crash rerun backup -- sh job >"log.$host" 2>&1 3>&- 4>&- &
		pids[host]=$!
	done
	wait_until 60 test -s victim
	wait_until 60 grep -P '\tbackup\tup\tup\texit:3\t.*disk full' events
	runner=${pids[$(<victim)]}
	wait_until 60 is_attached "$monitor"
	kill -KILL -- "-$runner"
	wait_until 60 has backup up heard
	run -75 backup sh -c 'exit 75' # a failure after the success
	pass_deadline
	wait_until 60 grep -q 'job other has failed: it did not run on time' alerts
	grep -q 'deadline: 1m' alerts
	shows up exit:75
	run ! grep -w backup alerts
	run ! grep -P '\tbackup\t(down|suspect)' events
}

# bats test_tags=slow
@test "jobs: a missed deadline is one alert, with the output of the last failure" {
	# This failure is reported last, after a later run of its job has succeeded.
	run -2 hbmon run -n other --to "$monitor" --spool late --retry-for 0 -- \
		sh -c 'echo delayed; exit 2'
	watch_with_deadline
	run -3 backup sh -c 'echo first; exit 3'
	run -4 backup sh -c 'echo disk full; exit 4'
	hbmon run -n other --to "$monitor" --spool . -- true
	hbmon run -n other --to "$monitor" --spool late -- true
	wait_until 60 grep -P '\tother\tup\tup\texit:2\t.*delayed' events
	shows up exit:4
	[ ! -e alerts ]
	pass_deadline
	wait_until 60 grep -qx '  disk full' alerts
	run -5 backup sh -c 'exit 5'
	wait_until 60 shows down exit:5
	backup true
	wait_until 60 grep -q '^RESOLVED' alerts
	assert_equal "$(grep ^CRITICAL alerts)" \
		'CRITICAL: job backup has failed: it exited with status 4'
}

# start_monitors: start three monitors, with the arrays "address" and "process", and files events.N.
start_monitors()
{
	address=("$monitor" "127.0.0.1:$(free_port)" "127.0.0.1:$(free_port)")
	all=${address[0]},${address[1]},${address[2]}
	for i in 0 1 2; do
		hbmon watch -n "mon$i" -l "${address[i]}" --observers "$all" --config hbmon.conf \
			>"events.$i" 2>"log.$i" 3>&- 4>&- &
		process[i]=$!
		pids+=("$!")
	done
	for i in 0 1 2; do
		wait_until 60 grep -qw backup "events.$i"
	done
}

@test "jobs: a report to one monitor counts on all, and a dead monitor does not hold up a run" {
	declare_job 'every = 1h'
	start_monitors
	to=${address[1]} run -3 backup sh -c 'echo disk full; exit 3'
	for i in 0 1 2; do
		wait_until 60 failure_id "events.$i" exit:3
		assert_equal "$(failure_id "events.$i" exit:3)" "$(failure_id events.0 exit:3)"
		grep -q 'disk full' "events.$i"
	done
	kill -STOP "${process[0]}"
	to=$all run_tool backup true
	assert_status 0
	assert_stderr_has "${address[0]}: no response"
	[ ! -s backup ]
	kill -CONT "${process[0]}"
	wait_until 60 shows up heard "${address[0]}"
	to=$all start_backup
	wait_until 60 is_attached "${address[2]}"
	kill -KILL "$runner"
	wait_until 60 shows down gone "${address[0]}"
}

# bats test_tags=slow
@test "jobs: without a quorum, a missed job is only suspect" {
	local second third

	second=127.0.0.1:$(free_port) third=127.0.0.1:$(free_port)
	declare_job 'every = 1s' 'grace = 1ms'
	set -- --observers "$monitor,$second,$third" --config hbmon.conf --detect 300ms
	watch -n mon0 "$@"
	wait_until 60 shows suspect missed
	hbmon watch -n mon1 -l "$second" "$@" >events.1 2>log.1 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 shows down missed
	wait_until 60 eval '[ "$(failure_id events.1 missed)" = "$(failure_id events missed)" ]'
}

# bats test_tags=slow
@test "jobs: without a quorum, a job that has failed is only suspect at its deadline" {
	local second

	second=127.0.0.1:$(free_port)
	declare_job 'every = 1s' 'deadline = 1h'
	set -- --observers "$monitor,$second" --config hbmon.conf --detect 300ms
	watch -n mon0 "$@"
	run -3 backup sh -c 'exit 3'
	wait_until 60 shows up exit:3
	declare_job 'every = 1s' 'deadline = 1ms'
	kill -HUP "$watcher"
	wait_until 60 shows suspect exit:3
	run ! has backup down exit:3
	hbmon watch -n mon1 -l "$second" "$@" >events.1 2>log.1 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 shows down exit:3
	wait_until 60 shows down exit:3 "$second"
}

# all_show STATE CAUSE: wait until the three monitors agree.
all_show()
{
	for i in 0 1 2; do
		wait_until 60 shows "$1" "$2" "${address[i]}"
	done
}

@test "jobs: fall counts the failures that any monitor has received, until a success" {
	declare_job 'every = 1h' 'fall = 3'
	start_monitors
	to=${address[0]} run -1 backup false
	all_show suspect exit:1
	backup true
	all_show up heard
	to=${address[1]} run -2 backup sh -c 'exit 2'
	all_show suspect exit:2
	to=${address[2]} run -3 backup sh -c 'exit 3'
	all_show suspect exit:3
	run ! grep -P '\tbackup\tdown' events.?
	to=${address[0]} run -4 backup sh -c 'exit 4'
	all_show down exit:4
	backup true
	all_show up heard
}

@test "jobs: the count for fall survives a crash, and only its last failure is critical" {
	declare_job 'every = 1h' 'fall = 3' '[receiver pager]' 'type = command' 'group-wait = 0' \
		'severities = critical' 'command = echo "$HBMON_SUMMARY" >>pages'
	mkdir state
	watch --config hbmon.conf --state state
	run -1 backup false
	run -1 backup sh -c 'echo second; exit 1'
	wait_until 60 grep -P '\tbackup\tsuspect\t.*second' events
	restart --config hbmon.conf --state state
	wait_until 60 shows suspect exit:1
	run -3 backup sh -c 'exit 3'
	wait_until 60 test -s pages
	assert_file_is pages 'CRITICAL: job backup has failed: it exited with status 3'
}

# bats test_tags=slow
@test "jobs: missed runs count toward fall" {
	declare_job 'every = 1s' 'grace = 1ms' 'fall = 4'
	watch --config hbmon.conf
	wait_until 60 shows down missed
	declare_job 'every = 1h' 'fall = 2' 'deadline = 1h'
	run -64 hbmon watch --config hbmon.conf --check-config
}

@test "hbmon: one name holds at most an eighth of the descriptors, and its other jobs still count" {
	local runs=()

	add_job backup
	ulimit -n 128
	watch --config hbmon.conf --http "${page:=127.0.0.1:$(free_port)}"
	mkfifo gate
	exec 5<>gate
	for number in {1..24}; do
		hbmon run -n backup --to "$monitor" --spool "spool$number" -- \
			sh -c "touch started$number; read -r _ <gate" 2>/dev/null 3>&- 4>&- 5>&- &
		runs+=("$!")
		wait_until 60 test -e "started$number"
	done
	pids+=("${runs[@]}")
	wait_until 60 eval '(($(count_running) >= 16))'
	assert_equal "$(count_running)" 16
	wait_until 60 grep -q 'too many runs at once' log
	run -7 hbmon run -n backup --to "$monitor" --spool spool -- sh -c 'exit 7'
	wait_until 60 has backup down exit:7
}

count_running()
{
	curl -sf "http://$page/status.json" | jq '[.. | .running? | numbers] | add'
}
