#!/usr/bin/env bats
# With 1 MB values, memory usage must stay bounded even if followers or watchers fall behind.
# shellcheck disable=SC2154 # status, net and the pids are set elsewhere
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

teardown()
{
	stop_members
}

# peak NAME: print the peak memory usage of the process, in MiB.
peak()
{
	local pid=pid_$1

	awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${!pid}/status"
}

# put_large COUNT: write COUNT values of 1 MB to three keys, which are deleted afterward.
put_large()
{
	paxosctl bench put --store-timeout 1m --clients 1 --count "$1" --key-count 3 \
		--value-size 1000000 --no-progress
}

# Write small values until all_were_put is called. The clients fail over if a member refuses them.
put_small()
{
	paxosctl bench put --store-timeout 1m --clients 6 --rate 100 --duration 1h \
		--value-size 100 --no-progress >small 3>&- 4>&- &
	putter=$!
	echo "$putter" >>pids
}

all_were_put()
{
	kill -TERM "$putter"
	wait "$putter"
	awk '$1 == "answered" { n = $2 } /^(unknown|failed_twice)/ { bad += $2 }
		END { exit n == 0 || bad > 0 }' small || fail "$(cat small)"
}

epoch()
{
	curl -sS "http://$net.1:2379/metrics" | sed -n 's/^paxosd_epoch //p'
}

@test "large: the in-memory log is bounded, and a member that catches up blocks no writes" {
	local protocol before putter

	for protocol in $(protocols_here); do
		# Only the log grows, and a busy machine causes no election.
		launch_three --protocol "$protocol" --keep-revisions 4 --election 5s
		wait_until 120 paxosctl put --store-timeout 5s first yes
		stop_member c # it may be the leader
		paxosctl put --store-timeout 1m second yes
		before=$(epoch)
		put_large 100
		paxosctl put --store-timeout 1m last yes
		echo "$protocol: $(peak a) and $(peak b) MiB"
		[ "$HOLDFAST_MODE" != release ] || (($(peak a) < 90 && $(peak b) < 90))
		put_small
		launch c 3 --cluster "$(list_of a b c)" --protocol "$protocol" --election 5s
		wait_until 120 reads "http://$net.3:2379" last yes
		all_were_put
		reads "http://$net.3:2379" first yes
		assert_equal "$(epoch)" "$before"
		stop_members
	done
}

# open_watchers COUNT REVISION: start clients that stop reading once their watch is created.
open_watchers()
{
	local number

	for ((number = 0; number < $1; number++)); do
		: >"events.$number"
		curl -sSN "$HOLDFAST_STORE/v3/watch" >"events.$number" 2>/dev/null 3>&- 4>&- -d \
			'{"create_request":{"key":"AA==","range_end":"AA==",
			"start_revision":'"$2}}" &
		watchers[number]=$!
		echo "$!" >>pids
		wait_until 60 grep -q created "events.$number"
		kill -STOP "$!"
	done
}

watches()
{
	assert_equal "$(curl -sS "$HOLDFAST_STORE/metrics" | sed -n 's/^paxosd_watches //p')" "$1"
}

all_are_seen()
{
	assert_equal "$(wc -l <all)" 24
}

@test "large: watchers that stop reading are disconnected and can resume by revision" {
	local -a watchers
	local at last number

	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	head -c 1000000 /dev/zero | tr '\0' x >large
	at=$(paxosctl put --store-timeout 1m ready yes)
	open_watchers 10 $((at + 1))
	for number in $(seq 24); do
		paxosctl put --store-timeout 1m "k$number" <large
	done
	# A client that reads gets every event promptly and does not retain what it has printed.
	paxosctl watch --from-rev $((at + 1)) -p '' >all 3>&- 4>&- &
	pid_reader=$!
	echo "$!" >>pids
	wait_until 60 all_are_seen
	echo "$(peak reader) MiB"
	(($(peak reader) < 30))
	kill "$pid_reader"
	cut -f 1 all >seen
	cmp seen <(seq $((at + 1)) $((at + 24)))
	# The store holds 24 MB, and each watcher had 32 MB of events to receive.
	echo "$(peak one) MiB"
	(($(peak one) < 150))
	wait_until 120 watches 0
	kill -CONT "${watchers[0]}"
	wait "${watchers[0]}" || true
	jq -r '.result.events[]?.kv.mod_revision' events.0 >seen 2>errors || true
	last=$(tail -n 1 seen)
	((last > at && last < at + 24))
	paxosctl watch --from-rev $((last + 1)) --count $((at + 24 - last)) -p '' | cut -f 1 >>seen
	cmp seen <(seq $((at + 1)) $((at + 24)))
}
