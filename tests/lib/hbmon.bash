# shellcheck shell=bash disable=SC2034 # the tests read the variables
# Starts an hbmon monitor and senders for each test.

setup()
{
	setup_directory
	monitor=127.0.0.1:$(free_port)
	pids=()
}

teardown()
{
	end_jobs "${pids[@]}"
}

# watch [OPTION...]: start a monitor that writes to the files `events` and `log`.
watch()
{
	mkfifo ready
	hbmon watch --listen "$monitor" --ready-fd 9 "$@" 9>ready >events 2>log 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	read -r _ <ready
}

# send NAME [OPTION...]
send()
{
	hbmon send --name "$1" "${@:2}" "$monitor" 3>&- 4>&- &
	sender=$!
	pids+=("$sender")
}

# has NAME STATE CAUSE: succeed if the monitor has written this event.
has()
{
	cut -f 2,3,5 events | grep -qx "$1	$2	$3"
}

# is_back NAME: succeed if the sender has gone from down to up. On a busy machine, it may have
# become suspect since.
is_back()
{
	cut -f 2-4 events | grep -qx "$1	up	down"
}

has_lines()
{
	assert_equal "$(wc -l <"$2")" "$1"
}

# pass SECONDS: wait, for tests that check that nothing happens.
pass()
{
	[ -p never ] || mkfifo never
	read -r -t "$1" _ <>never || :
}

# add_job NAME [TIME]: declare a job in hbmon.conf, with TIME or 1h as its period and its grace.
add_job()
{
	printf '%s\n' "[job $1]" "every = ${2:-1h}" "grace = ${2:-1h}" >>hbmon.conf
}
