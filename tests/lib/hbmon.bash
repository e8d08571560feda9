# shellcheck shell=bash disable=SC2034 # variables are for the tests
# A monitor and its senders: each test has some of its own.

setup()
{
	setup_folder
	monitor=127.0.0.1:$(free_port)
	pids=()
}

teardown()
{
	end_jobs "${pids[@]}"
}

# watch [OPTION...]: a monitor that writes to `events` and `log`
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

# has NAME STATE CAUSE: whether there was such an event
has()
{
	cut -f 2,3,5 events | grep -qx "$1	$2	$3"
}

# is_back NAME: whether it was down, and came up again; it may be suspect since, on a busy machine
is_back()
{
	cut -f 2-4 events | grep -qx "$1	up	down"
}

has_lines()
{
	[ "$(wc -l <"$2")" = "$1" ]
}

# pass SECONDS: time in which nothing is to happen
pass()
{
	[ -p never ] || mkfifo never
	read -r -t "$1" _ <>never || :
}

# job COMMAND...: a run of one that is due each second
job()
{
	hbmon run -n backup --to "$monitor" --every 1s --max-late 1s --spool . -- "$@"
}
