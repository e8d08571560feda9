#!/usr/bin/env bats
# What hbmon run, send and guard promise to the commands that they wrap.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by the command

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

# interrupt SIGNAL process|group STATUS WRAPPER...: run a command under WRAPPER that sends SIGNAL to
# the wrapper or to its whole process group, and exits with STATUS when it gets the signal itself.
interrupt()
{
	local sign=''

	[ "$2" = process ] || sign=-
	env --default-signal setsid sh -c 'echo $$ >wrapper; exec "$@"' sh "${@:4}" -- sh -c "
		trap 'exit $3' $1
		kill -s $1 -- $sign\$(cat wrapper)
		for _ in \$(seq 1000); do sleep 0.02; done" 3>&- 4>&- &
	wait "$!"
}

@test "commands: run does not report a command that was interrupted as a success" {
	local job=(hbmon run -n backup --to "$monitor" --spool .) signal target code

	add_job backup
	watch --config hbmon.conf
	for signal in TERM INT HUP QUIT; do
		code=$((128 + $(kill -l "$signal")))
		for target in process group; do
			run "-$code" interrupt "$signal" "$target" 0 "${job[@]}"
			[ "$(hbmon status -l "$monitor" backup | cut -f 2,3)" = "down	exit:$code" ]
		done
	done
	run -3 interrupt TERM process 3 "${job[@]}"
	run ! has backup up heard
}

@test "commands: run does not report a command that survives Ctrl-C as a success" {
	add_job backup
	watch --config hbmon.conf
	echo 'trap "exit 0" INT; touch started; for _ in $(seq 1000); do sleep 0.02; done' >job
	{ wait_until 60 test -e started && printf '\003'; } |
		env --default-signal script -qec \
			"exec hbmon run -n backup --to $monitor --spool . -- sh job" /dev/null || :
	wait_until 20 has backup down exit:130
}

@test "commands: send returns the status of a command that it has forwarded a signal to" {
	watch
	for signal in TERM INT HUP QUIT; do
		run -0 interrupt "$signal" process 0 hbmon send -n web "$monitor"
	done
}

@test "commands: guard repeats a recovery that was interrupted" {
	export HOLDFAST_STORE=local:$PWD/store
	run -143 interrupt TERM process 0 hbmon guard --epoch 1 db
	run -129 interrupt HUP group 0 hbmon guard --epoch 1 db
	run -0 hbmon guard --epoch 1 db -- sh -c 'echo "attempt $GUARD_ATTEMPT"'
	assert_output_is 'attempt 3'
}

@test "commands: guard repeats a recovery that stopped because it lost the lock" {
	export HOLDFAST_STORE=local:$PWD/store
	hbmon guard --epoch 1 db -- bash -c 'trap "" TERM; touch started
		while read -r -u "$DLOCK_LEASE_FD"; do :; done' 3>&- 4>&- &
	wait_until 60 test -e started
	dlock break hbmon/db
	assert_job_status "$!" 121
	hbmon guard --epoch 1 db -- touch repeated
	[ -e repeated ]
}
