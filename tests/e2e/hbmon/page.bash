# shellcheck shell=bash disable=SC2154,SC2016 # set by the library; expanded by another shell
# Starts a monitor with a status page, and gives it subjects to show.

# serve [OPTION...]: start a monitor with hbmon.conf and a page at $page, which a restart keeps.
serve()
{
	page=${page:-http://127.0.0.1:$(free_port)}
	rm -f ready
	watch --config hbmon.conf --http "${page#*//}" --detect 10m "$@"
}

# run_job NAME OUTPUT STATUS
run_job()
{
	run "-$3" hbmon run -n "$1" --to "$monitor" --spool . -- \
		sh -c 'echo "$1"; exit "$2"' - "$2" "$3"
}

# shows QUERY PATTERN: save a page as page.html, and succeed if it matches.
shows()
{
	curl -sf -o page.html "$page/?$1" && grep -q "$2" page.html
}

# kill_job NAME [STATE]: start a run of a job, kill it, and expect STATE (default: down).
kill_job()
{
	rm -f job.pid
	hbmon run -n "$1" --to "$monitor" --spool . -- \
		sh -c 'echo $$ >job.pid; exec tail -f /dev/null' 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 shows "job=$1" 'it is running'
	wait_until 60 test -s job.pid
	pids+=("$(<job.pid)")
	kill -KILL "$!"
	wait_until 60 has "$1" "${2:-down}" gone
}

# inside COMMAND...: run a command in the monitor's network namespace.
inside()
{
	nsenter -t "$watcher" -n "$@"
}

# start_isolated LINE...: start a monitor in a network namespace that has the address 192.0.2.1.
start_isolated()
{
	unshare -n true 2>/dev/null || skip_denied namespaces
	printf '%s\n' "$@" >hbmon.conf
	add_job backup
	mkfifo ready
	unshare -n sh -c 'ip link set lo up && ip address add 192.0.2.1 dev lo && exec "$@"' sh \
		hbmon watch --config hbmon.conf --listen "$monitor" --http '*:9788' --state state \
		--ready-fd 9 9>ready >events 2>log 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	read -r _ <ready
	run -3 inside hbmon run -n backup --to "$monitor" --spool . -- sh -c 'echo s3cret; exit 3'
	wait_until 60 has backup down exit:3
}

# --- Situations that both the page's markup and a browser are tested in.

# answer COMMAND: make the checks of the probe web run this command.
answer()
{
	echo "$1" >new
	mv new answer
}

# answer_slowly: make each check of the probe web take longer than its max-latency.
answer_slowly()
{
	[ -p never ] || mkfifo never
	answer "bash -c 'read -rt 1.1 <>\"\$0\" || :' $PWD/never"
}

# degrade_then_fail [LINE...]: start a monitor with these further lines of hbmon.conf, and a probe
# that is degraded and then down.
degrade_then_fail()
{
	answer_slowly
	printf '%s\n' '[probe web]' "target = exec:sh $PWD/answer" 'interval = 100ms' \
		'timeout = 30s' 'max-latency = 1s' 'fall = 1' 'rise = 1' "$@" >hbmon.conf
	serve --flap-half-life 0
	wait_until 60 shows '' 'name>Probe web is degraded'
	answer 'exit 7'
	wait_until 60 shows '' 'name>Probe web is down'
}

# fail_twice: start a monitor with a job whose two runs have failed differently.
fail_twice()
{
	add_job backup
	serve
	run_job backup first 1
	wait_until 60 shows '' 'open for'
	run_job backup second 2
	wait_until 60 shows job=backup 'id=incidents.*status 2'
}

# crash_after_successes: restart a monitor with SIGKILL after a job has printed one, two and three.
crash_after_successes()
{
	add_job backup
	mkdir state
	serve --state state
	run_job backup one 0
	wait_until 60 grep -q one state/events
	run_job backup two 0
	run_job backup three 0
	kill -KILL "$watcher"
	wait "$watcher" || :
	serve --state state
}

# freeze_after_failure: let a sender fail, and then stop the monitor while five minutes pass.
freeze_after_failure()
{
	needs_program faketime
	: >hbmon.conf
	mkdir state
	echo +0 >clock
	FAKETIME_TIMESTAMP_FILE=$PWD/clock FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \
		ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
		LD_PRELOAD=$(faketime now printenv LD_PRELOAD) serve --state state
	send web
	wait_until 60 shows '' 'Everything is up'
	kill -KILL "$sender"
	wait_until 60 shows '' 'Sender web is down'
	kill -STOP "$watcher"
	echo +300 >new
	mv new clock
	kill -CONT "$watcher"
	send web # its event makes the monitor notice the freeze
	wait_until 60 shows '' 'health>up<\|health>flapping<'
}
