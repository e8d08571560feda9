#!/usr/bin/env bats
# A monitor knows the failures that an earlier release has stored. tests/fixtures/write shows what
# the samples contain.
# shellcheck disable=SC2154,SC2030,SC2031 # set by the libraries, in the same shell

load ../../lib/common
load ../../lib/hbmon
load ../../lib/samples

# shows NAME STATE
shows()
{
	assert_equal "$(hbmon status -l "$monitor" "$1" | cut -f 2)" "$2"
}

@test "old state: a duplicate's crash, a job without a section, and a probe's failed check" {
	unpack_sample rc.11 hbmon-failures
	soon_after watch --config hbmon.conf --state state
	wait_until 60 shows adhoc down
	wait_until 60 shows disk down # after one more check; the next is an hour away
	# A survivor. It is older than the sample's, whose incarnation has random last digits.
	FIXED_CLOCK=1767225589 with_clock fixed_clock send web --interval 50ms
	pass 0.5
	shows web down
	soon_after send web --interval 50ms
	wait_until 60 shows web up
}

@test "old state: a spooled report goes only to the monitor that it names" {
	unshare -n ip link set lo up || skip_denied 'network namespaces'
	unpack_sample rc.11 hbmon-failures
	add_job report
	soon_after watch --config hbmon.conf
	soon_after hbmon run -n report --to "$monitor" --spool spool -- sh -c 'exit 5' || :
	wait_until 60 has report down exit:5
	run ! grep exit:4 events

	soon_after exec unshare -n sh -c 'ip link set lo up &&
		exec hbmon watch --config hbmon.conf --ready-fd 9 9>ready' >meant 3>&- 4>&- &
	pids+=("$!")
	read -r _ <ready
	soon_after nsenter -n -t "$!" hbmon run -n report --to 127.0.0.1 --spool spool -- true
	wait_until 60 grep -q 'report.*exit:4' meant
}

@test "old state: a monitor finds its default directory, and a job finds it in holdfast.conf" {
	unshare -n sh -c 'ip link set lo up && unshare --map-user=1000 true' ||
		skip_denied 'network and user namespaces'
	unpack_sample rc.11 hbmon-defaults
	mkfifo ready
	XDG_STATE_HOME=$PWD/state soon_after exec unshare -n sh -c 'ip link set lo up &&
		exec unshare --map-user=1000 hbmon watch --config /proc/self/cwd/hbmon.conf \
			--control control --ready-fd 9 9>ready' >events 3>&- 4>&- &
	pids+=("$!")
	read -r _ <ready
	XDG_CONFIG_HOME=$PWD soon_after nsenter -n -t "$!" hbmon run backup --spool . -- true
	wait_until 60 grep $'backup\tup\tdown' events
}

@test "old state: the status page has the output of a job's earlier runs" {
	local page

	page=127.0.0.1:$(free_port)
	unpack_sample rc.12 hbmon-outputs
	soon_after watch --config hbmon.conf --state state --http "$page"
	assert_equal "$(curl -sf "http://$page/?job=backup" | grep -c $'<pre>night\t[123]$')" 3
}

@test "old state: the status page knows that a job's earlier runs have printed nothing" {
	local page

	page=127.0.0.1:$(free_port)
	unpack_sample rc.13 hbmon-silent
	soon_after watch --config hbmon.conf --state state --http "$page"
	curl -sf "http://$page/?job=backup" >html
	assert_equal "$(grep -c ' id=run-' html)" 3
	run ! grep 'output was lost' html
}
