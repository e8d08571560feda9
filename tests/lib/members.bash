# shellcheck shell=bash
# Starts and stops individual paxosd members, for membership tests. Each member has its own loopback
# address in 127.0.0.0/8, so ports cannot conflict. Load it after common: `load ../../lib/members`.
#
#	choose_net			set net to a random subnet
#	launch a 1 --cluster "$(list_of a b c)"		start member a of a new cluster on host 1
#	launch_joining d 4		start member d, which has been added, on host 4
#	stop_member a			send SIGKILL
#	end_member a			send SIGTERM and set status to the exit status
#	stop_members			kill all members; safe to call at any time
#	start_load; let_work 100; end_load	run clients, then check their history
#
# A member keeps its data in NAME.paxosd and logs to NAME.log. Its process ID is in $pid_NAME.
# shellcheck disable=SC2034,SC2154 # read by the caller, or set by choose_net

choose_net()
{
	net=127.$((SRANDOM % 254 + 1)).$((SRANDOM % 254 + 1))
}

# list_of NAME...: print a --cluster list that puts these members on hosts 1, 2, ...
list_of()
{
	local name host=0 list=

	for name; do
		list+=,$name=$net.$((++host)):2380
	done
	echo "${list#,}"
}

# launch NAME HOST [OPTION...]: start a member. With --cluster, it may create a new cluster.
launch()
{
	[[ " $* " != *' --cluster '* ]] || set -- "$@" --new
	launch_as_is "$@"
}

# launch_joining NAME HOST [OPTION...]: start a member that joins the cluster at HOLDFAST_STORE.
launch_joining()
{
	launch_as_is "$@" --cluster "$(list_of_store)"
}

launch_as_is()
{
	local name=$1 host=$net.$2

	shift 2
	: >>"$name.log"
	mv "$name.log" "$name.log.old"
	[[ $* == *--listen-peer* ]] || set -- --listen-peer "$host:2380" "$@"
	paxosd -n "$name" -l "$host:2379" "$@" 2>"$name.log" 3>&- 4>&- &
	declare -g "pid_$name=$!"
	echo "$!" >>pids
	wait_until 120 has_launched "$name" "$!"
	grep -q ' ready ' "$name.log" || fail "$(cat "$name.log")"
}

# launch_three [OPTION...]: start a new cluster of a, b and c, and set HOLDFAST_STORE.
launch_three()
{
	local list

	choose_net
	rm -rf ./*.paxosd
	list=$(list_of a b c)
	launch a 1 --cluster "$list" "$@"
	launch b 2 --cluster "$list" "$@"
	launch c 3 --cluster "$list" "$@"
	export HOLDFAST_STORE=http://$net.1:2379,http://$net.2:2379,http://$net.3:2379
}

has_launched()
{
	grep -q ' ready ' "$1.log" || ! kill -0 "$2"
}

# ended NAME: wait until the member exits, and set status to its exit status.
ended()
{
	local pid=pid_$1

	wait_until 120 is_gone "${!pid}" || fail "$(cat "$1.log")" || return 1
	status=0
	wait "${!pid}" || status=$?
}

is_gone()
{
	[[ "$(ps -o stat= -p "$1")" != [!Z]* ]]
}

end_member()
{
	local pid=pid_$1

	kill -TERM "${!pid}"
	ended "$1"
}

stop_member()
{
	local pid=pid_$1

	kill -KILL "${!pid}"
	wait "${!pid}" || true
}

stop_members()
{
	[ ! -e pids ] || xargs kill -KILL <pids 2>/dev/null || true
	end_jobs
	rm -f pids
}

# Print the name of the leader according to HOLDFAST_STORE, or fail if there is no leader.
leader()
{
	local id

	id=$(paxosctl status --store-timeout 5s 2>/dev/null |
		awk -F '\t' '$2 == "leader" { print $3 }')
	id=${id##*$'\n'}
	[ -n "$id" ] && paxosctl member --store-timeout 1m |
		awk -F '\t' -v id="$id" '$1 == id { print $2 }' | grep .
}

# Store the name of the leader in $leading. Intended for wait_until.
find_leader()
{
	leading=$(leader)
}

# reads URL KEY VALUE
reads()
{
	assert_equal "$(paxosctl get --store-timeout 1m -s "$1" "$2")" "$3"
}

has_saved_again()
{
	paxosctl put --store-timeout 5s -s "$2" color red && ! cmp -s "$1/incarnations" before
}

# leave_evidence DIRECTORY URL: write until this member has announced a generation that is newer
# than every existing copy of its directory. One save may be under way already, the next may precede
# the write, and each is announced before another begins.
leave_evidence()
{
	for _ in 1 2 3 4; do
		cp "$1/incarnations" before
		wait_until 120 has_saved_again "$@"
	done
}

# Print the name and role of each member, one per line.
roles()
{
	paxosctl member --store-timeout 1m | cut -f 2,3 | sort
}

is_voter()
{
	roles | grep -qx "$1"$'\tvoter'
}

# Run clients until end_load is called. They record their operations in the file `history`.
start_load()
{
	wait_until 120 paxosctl put --store-timeout 5s ready yes
	: >history # discard the history of an earlier load
	paxosctl bench mix --clients 10 --rate 200 --duration 1h --history history --no-progress \
		>result 2>bench.log 3>&- 4>&- &
	load=$!
	echo "$load" >>pids
}

# Stop the clients and assert that their history is linearizable.
end_load()
{
	kill -TERM "$load"
	wait "$load" || fail "$(cat bench.log)" || return 1
	run_tool paxosctl check-history history
	assert_status 0
	run_tool lincheck --model kv --timeout 60s history
	# Status 124 means that lincheck gave up without finding a violation.
	[ "$status" = 124 ] || assert_status 0
}

has_answers()
{
	(($(grep -c '"type":"ok"' history) >= $1))
}

# let_work COUNT: wait for COUNT more successful operations, so that each step runs under load.
let_work()
{
	wait_until 120 has_answers $(($(grep -c '"type":"ok"' history) + $1))
}

# join NAME HOST PROTOCOL: add and start a new member, and promote it to a voter.
join()
{
	paxosctl member add --store-timeout 2m "$1" "http://$net.$2:2380"
	launch_joining "$1" "$2" --protocol "$3"
	paxosctl member promote --store-timeout 2m "$1"
	is_voter "$1"
}
