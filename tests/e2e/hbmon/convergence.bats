#!/usr/bin/env bats
# A sender changes while it is partitioned together with mon1. Once the monitors can talk again,
# they must agree on its state and on its incident.
# shellcheck disable=SC2154,SC2030,SC2031 # set by hosts.bash; each test has its own pids
# shellcheck disable=SC2094 # $name is not a file that is read
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts

setup()
{
	local name

	setup_directory
	pids=()
	monitors=10.0.0.1:7788,10.0.0.2:7788,10.0.0.3:7788
	start_hosts mon1 mon2 mon3 web
	for name in mon1 mon2 mon3; do
		mkfifo "ready.$name"
		exec_on "$name" hbmon watch -n "$name" -l '*:7788' --insecure --detect 1s \
			--observers "$monitors" --metrics 127.0.0.1:9100 --flap-half-life 0s \
			--ready-fd 9 9>"ready.$name" >"$name" 2>"$name.log" 3>&- 4>&- &
		pids+=("$!")
		read -r _ <"ready.$name"
	done
	send
	wait_until 30 all is up
	part 'mon1 web' 'mon2 mon3'
	wait_until 30 is mon2 down
	wait_until 30 is mon3 down
}

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

send()
{
	exec_on web hbmon send -n web --interval 100ms --insecure "$monitors" \
		>>web.log 2>&1 3>&- 4>&- &
	sender=$!
	pids+=("$sender")
}

# is MONITOR STATE: succeed if the monitor's last event about the sender has this state.
is()
{
	awk -F '\t' -v wanted="$2" '$2 == "web" { s = $3 } END { exit s != wanted }' "$1"
}

# has_incidents MONITOR N: succeed if the monitor knows of N open critical incidents.
has_incidents()
{
	on "$1" curl -s http://127.0.0.1:9100/metrics |
		grep -qxF "hbmon_incidents_open{severity=\"critical\"} $2"
}

all()
{
	"$1" mon1 "${@:2}" && "$1" mon2 "${@:2}" && "$1" mon3 "${@:2}"
}

# agree STATE INCIDENTS
agree()
{
	all is "$1" && all has_incidents "$2"
}

# The sender still reaches only mon1 afterwards.
heal_monitors()
{
	heal mon1
	heal mon2
	heal mon3
}

@test "hbmon: a sender that restarts and dies during a partition is down everywhere" {
	kill -TERM "$sender"
	wait_until 30 is mon1 left
	send
	wait_until 30 is mon1 up
	cut_off web
	wait_until 30 is mon1 suspect
	wait_until 30 grep -q $'\tmon1\tdown\t.*\tquorum$' mon1
	is mon1 suspect
	heal_monitors
	wait_until 30 agree down 1
	# The news that the sender had restarted is not a recovery.
	run -1 grep -E $'\tweb\t(up|unknown)\t' <(sed -n $'/\tweb\tdown\t/,$p' mon2)
}

@test "hbmon: a sender that stops cleanly during a partition has left everywhere" {
	kill -TERM "$sender"
	wait_until 30 is mon1 left
	heal_monitors
	wait_until 30 agree left 0
}

@test "hbmon: a sender that reaches only one monitor is up everywhere, until it dies" {
	heal_monitors
	wait_until 30 agree up 0
	cut_off web
	wait_until 30 agree down 1
}

@test "hbmon: a sender that returns to only one monitor is up everywhere" {
	kill -KILL "$sender"
	wait_until 30 is mon1 down
	heal_monitors
	wait_until 30 agree down 1
	send
	wait_until 30 agree up 0
}

@test "hbmon: a process with a lower incarnation supersedes one that has left" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	compile_preload old_clock
	touch back
	heal_monitors
	kill -TERM "$sender"
	wait_until 30 agree left 0
	LD_PRELOAD=$PWD/old_clock.so OLD_CLOCK=$PWD/back send
	wait_until 30 agree up 0
	kill -KILL "$sender"
	wait_until 30 agree down 1
}
