#!/usr/bin/env bats
# Values of a megabyte: what is kept of them in memory has an end, whatever others do not read.
# shellcheck disable=SC2154 # status, net and the pids are set elsewhere

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cluster
load ../../lib/members

teardown()
{
	stop_members
}

# The most memory that a member has had, in MiB.
peak()
{
	local pid=pid_$1

	awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/${!pid}/status"
}

# put_large COUNT: values of a megabyte under three keys, which are deleted in the end.
put_large()
{
	paxosctl bench put -t 1m --clients 1 --count "$1" --key-count 3 --value-size 1000000 \
		--no-progress
}

# Small ones until all_were_put, by clients that go to another member when one refuses.
put_small()
{
	paxosctl bench put -t 1m --clients 6 --rate 100 --duration 1h --value-size 100 \
		--no-progress >small 3>&- 4>&- &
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

@test "large: the log in memory has an end, and who catches up stands in no way" {
	local protocol before putter

	for protocol in $(protocols_here); do
		# Nothing but the log grows, and nobody is replaced because the machine is busy.
		launch_three --protocol "$protocol" --keep-revisions 4 --election 5s
		wait_until 120 paxosctl put -t 5s first yes
		stop_member c # which may lead
		paxosctl put -t 1m second yes
		before=$(epoch)
		put_large 100
		paxosctl put -t 1m last yes
		echo "$protocol: $(peak a) and $(peak b) MiB"
		[ "$HOLDFAST_MODE" != release ] || (($(peak a) < 90 && $(peak b) < 90))
		put_small
		launch c 3 --cluster "$(list_of a b c)" --protocol "$protocol" --election 5s
		wait_until 120 reads "http://$net.3:2379" last yes
		all_were_put
		reads "http://$net.3:2379" first yes
		[ "$(epoch)" = "$before" ]
		stop_members
	done
}

# open_watchers COUNT REVISION: clients that take nothing more once they know that they watch.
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
	[ "$(curl -sS "$HOLDFAST_STORE/metrics" | sed -n 's/^paxosd_watches //p')" = "$1" ]
}

all_are_seen()
{
	[ "$(wc -l <all)" = 24 ]
}

@test "large: watchers that stop reading are cut off, and go on by revision" {
	local -a watchers
	local at last number

	[ "$HOLDFAST_MODE" = release ] || skip 'sanitizers remember what was freed'
	choose_net
	launch one 1 --new
	export HOLDFAST_STORE=http://$net.1:2379
	head -c 1000000 /dev/zero | tr '\0' x >large
	at=$(paxosctl put -t 1m ready yes)
	open_watchers 10 $((at + 1))
	for number in $(seq 24); do
		paxosctl put -t 1m "k$number" <large
	done
	# Who reads is told at once, and keeps nothing of what it has said.
	paxosctl watch --from-rev $((at + 1)) -p '' >all 3>&- 4>&- &
	pid_reader=$!
	echo "$!" >>pids
	wait_until 60 all_are_seen
	echo "$(peak reader) MiB"
	(($(peak reader) < 30))
	kill "$pid_reader"
	cut -f 1 all >seen
	cmp seen <(seq $((at + 1)) $((at + 24)))
	# The store has 24 MB, and for each of them there were 32 to say.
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
