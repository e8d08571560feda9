#!/usr/bin/env bats
# A controller of hbmon live, with a clock that skips the pauses between its rounds.
#
#	LIVE_ROUNDS=100000     run longer
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

@test "a controller's memory and descriptors do not grow with its rounds" {
	local rounds=${LIVE_ROUNDS:-600} first_kb first_fds last_round last_kb last_fds

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	needs_program nginx ip
	unshare -n ip link add type veth 2>/dev/null || skip_denied namespaces
	"$HOLDFAST_SOURCE/tests/lib/web-farm" . 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -s nginx.pid
	# The command measures the controller while no check runs, and finally ends it.
	cat >sample <<-'END'
		mapfile names
		((${#names[@]} == 10)) || exit 1
		round=$(($(wc -c <requests) / 10))
		kb=$(awk '/^Anonymous/ { print $2 }' "/proc/$PPID/smaps_rollup")
		fds=("/proc/$PPID/fd"/*)
		echo "$round $kb ${#fds[@]}" >>samples
		((round < $1)) || exit 42
	END
	run -42 with_clock connect_clock nsenter -n -t "${pids[0]}" hbmon live --timeout 1h \
		--retries 0 --probe 'http://{}/health' 198.18.0.{1..10} -- bash sample "$rounds"
	read -r _ first_kb first_fds < <(sed -n 3p samples)
	read -r last_round last_kb last_fds < <(tail -n 1 samples)
	echo "# $last_round rounds: $first_kb to $last_kb KiB, $first_fds to $last_fds fds" >&3
	# The heap varies with the overlap of checks. One allocation lost in each of 100,000 rounds
	# would take 3 MiB. The descriptors that started the command may not be closed yet.
	((last_kb <= first_kb + 1024))
	((last_fds <= first_fds + 3))
}
