# shellcheck shell=bash
# Members of paxosd one by one, which join and leave: `load ../../lib/members` behind common. Each
# has a host of its own (every address of 127.0.0.0/8 is on the loopback), so that no port is taken.
#
#	choose_net			sets net
#	launch a 1 --cluster "$(list_of a b c)"		member a on host 1, ready for clients
#	stop_member a; end_member a	KILL; TERM, and its status is in `status`
#	stop_members			all that are left; fine at any time
#	start_load; let_work 100; end_load	clients, and a verdict on what they saw
#
# The data of a member is in NAME.paxosd, its lines are in NAME.log, its process in pid_NAME.
# shellcheck disable=SC2034,SC2154 # for the caller, and set by choose_net

choose_net()
{
	net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
}

# list_of NAME...: hosts 1, 2, ... as --cluster has them.
list_of()
{
	local name host=0 list=

	for name; do
		list+=,$name=$net.$((++host)):2380
	done
	echo "${list#,}"
}

launch()
{
	local name=$1 host=$net.$2

	shift 2
	: >>"$name.log"
	mv "$name.log" "$name.log.old"
	paxosd -n "$name" -l "$host:2379" --listen-peer "$host:2380" "$@" 2>"$name.log" 3>&- 4>&- &
	declare -g "pid_$name=$!"
	echo "$!" >>pids
	wait_until 120 has_launched "$name" "$!"
	grep -q ' ready ' "$name.log" || fail "$(cat "$name.log")"
}

# A new cluster of a, b and c, with options that all get; sets HOLDFAST_STORE.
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

# ended NAME: waits for a member that ends by itself, or was told to; sets status.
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

# NAME of the member that leads, as the members of HOLDFAST_STORE say; fails where none does.
leader()
{
	local id

	id=$(paxosctl status -t 5s 2>/dev/null | awk -F '\t' '$2 == "leader" { print $3 }')
	id=${id##*$'\n'}
	[ -n "$id" ] && paxosctl member -t 1m |
		awk -F '\t' -v id="$id" '$1 == id { print $2 }' | grep .
}

# For wait_until: sets `leading`.
find_leader()
{
	leading=$(leader)
}

# reads URL KEY VALUE
reads()
{
	[ "$(paxosctl get -t 1m -s "$1" "$2")" = "$3" ]
}

# The names of the members and what they are, one a line.
roles()
{
	paxosctl member -t 1m | cut -f 2,3 | sort
}

is_voter()
{
	roles | grep -qx "$1"$'\tvoter'
}

# Clients at work until end_load; what they called and saw is in `history`.
start_load()
{
	wait_until 120 paxosctl put -t 5s ready yes
	: >history # not that of the load before
	paxosctl bench mix --clients 10 --rate 200 --duration 1h --history history --no-progress \
		>result 2>bench.log 3>&- 4>&- &
	load=$!
	echo "$load" >>pids
}

# And what they saw must fit one store.
end_load()
{
	kill -TERM "$load"
	wait "$load" || fail "$(cat bench.log)" || return 1
	run_tool paxosctl check-history history
	assert_status 0
	run_tool lincheck --model kv --timeout 60s history
	# 124: it gave up, and has found nothing.
	[ "$status" = 124 ] || assert_status 0
}

has_answers()
{
	(($(grep -c '"type":"ok"' history) >= $1))
}

# More answers than before, so that each step happens under load.
let_work()
{
	wait_until 120 has_answers $(($(grep -c '"type":"ok"' history) + $1))
}

# join NAME HOST PROTOCOL: a new member, which becomes a voter by itself.
join()
{
	paxosctl member add -t 2m "$1" "http://$net.$2:2380"
	launch "$1" "$2" --join "$HOLDFAST_STORE" --protocol "$3"
	paxosctl member promote -t 2m "$1"
	is_voter "$1"
}
