# Runs the recipes examples/watch-workers.sh and examples/watch-cron.sh on one host.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# stub NAME CODE: install a command that appends the output of the shell code to NAME.log
stub()
{
	mkdir -p stubs
	printf '#!/bin/sh\n%s >>"%s"\n' "$2" "$PWD/$1.log" >"stubs/$1"
	chmod +x "stubs/$1"
	: >"$1.log"
	PATH=$PWD/stubs:$PATH
}

# start_monitor RECIPE [ARG...]: start the recipe's monitor, which writes to `events`
start_monitor()
{
	export MONITOR=$monitor
	mkfifo ready
	"$1" monitor "${@:2}" --ready-fd 9 9>ready >events 2>log 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	read -r _ <ready
}

@test "examples: watch-workers.sh restarts a worker that was killed" {
	recipe=$HOLDFAST_SOURCE/examples/watch-workers.sh
	stub systemctl 'echo "$*"'
	start_monitor "$recipe"
	for name in one reboot.target; do
		# shellcheck disable=SC2016 # expanded by the worker
		"$recipe" worker "$name" sh -c 'echo $$ >"$0.pid"; exec tail -f /dev/null' "$name" \
			3>&- 4>&- &
		sender=$!
		pids+=("$sender")
		wait_until 60 has "$name" up heard
		wait_until 60 test -s "$name.pid"
	done
	kill -KILL "$sender" "$(cat reboot.target.pid)"
	wait_until 60 test -s systemctl.log
	# A monitor that was stalled detects only the silence.
	wait_until 60 grep -qE $'\treboot.target\tdown\t[a-z]+\t(gone|silent)\t' events
	run -0 sort -u systemctl.log
	# The sender chooses its name, which must not select any other unit.
	assert_output_is 'restart worker@reboot.target.service'
}

@test "examples: watch-cron.sh reports a job that failed, and one that did not run" {
	recipe=$HOLDFAST_SOURCE/examples/watch-cron.sh
	# shellcheck disable=SC2016 # expanded by the stub
	stub mail 'echo "$3: $2: $(cat)"'
	mkdir state
	add_job backup
	MAILTO=ops start_monitor "$recipe" state --config hbmon.conf
	run -3 "$recipe" job backup --spool . -- sh -c 'echo the disk is full; exit 3'
	rm hbmon.conf
	add_job backup 1s
	kill -HUP "$watcher"
	wait_until 60 has_lines 3 mail.log
	run -0 sed 's/: $//; s/: due: .*; last success: .*//' mail.log
	assert_output_is "ops: backup is up (pending)
ops: backup is down (exit:3): the disk is full
ops: backup is down (missed)"
}
