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
