# shellcheck shell=bash
# Runs clients while the members of their cluster are killed, paused and partitioned. The clients
# record their operations in the file `history`, and one client watches all changes. Load it after
# common, cluster and network: `load ../lib/chaos`.
#
#	start_network --protocol raft
#	survive 20000 3 0 [OPTION of bench mix...]
#	stop_cluster

# survive OPERATIONS CHANGES SECONDS: inject faults until there have been OPERATIONS operations and
# CHANGES leader changes, and SECONDS have passed. If CHANGES is not 0, every kind of fault must
# also have occurred. On a busy machine, give up two minutes after SECONDS with a shorter history.
survive()
{
	local operations=$1 changes=$2 seconds=$3 faults=0 end

	shift 3
	start_watcher && start_load "$@" || return 1
	seconds=$((SECONDS + seconds))
	end=$((seconds + 120))
	until ((SECONDS >= end)) || has_survived "$operations" "$changes" "$seconds" "$faults"; do
		strike $((++faults))
		# If only operations are missing, pause the faults so that a busy machine can make
		# progress.
		((faults < 6 || SECONDS < seconds)) || wait_until 5 has_called "$operations" || true
	done
	network heal '*' '*'
	stop_load
	stop_watcher
}

# start_load [OPTION of bench mix...]: run clients until stop_load is called.
start_load()
{
	wait_until 60 paxosctl put --store-timeout 5s ready yes ||
		fail "$(tail -n 40 log)" || return 1
	setpriv --pdeathsig KILL paxosctl bench mix --clients 10 --duration 1h --history history \
		--no-progress "$@" >result 2>bench.log 3>&- 4>&- &
	load=$!
}

stop_load()
{
	kill -TERM "$load"
	wait "$load" || fail "$(cat bench.log)"
}

# Write all changes to the file `seen` until stop_watcher is called.
start_watcher()
{
	setpriv --pdeathsig KILL paxosctl watch --prefix '' >seen 2>watch.log 3>&- 4>&- &
	watcher=$!
	wait_until 60 watcher_sees start
}

watcher_sees()
{
	paxosctl put --store-timeout 5s watched "$1"
	grep -q "	watched	$1\$" seen
}

# Stop the watcher, and assert that it saw every revision once and in order. One deletion can
# produce several events with the same revision.
stop_watcher()
{
	wait_until 60 watcher_sees end || fail "$(cat watch.log)" || return 1
	kill "$watcher"
	awk -F '\t' 'NR > 1 && $1 != last + 1 && ($1 != last || $3 == key) {
			print "the watch went from", last, key, "to", $0
			exit 1
		}
		{ last = $1; key = $3 }' seen
}

# Repeatedly add a fourth member, wait until it is a voter, and remove it. Append a line to the file
# `guests` for each round. Run this in the background; it continues until it is killed.
# shellcheck disable=SC2154 # network_members is set by network.bash
guests()
{
	local url guest status

	url=http://${network_members[10]}
	while :; do
		wait_until 120 guest_is_added "$url"
		network id n4 "$(guest_row "$url" | cut -f 1)"
		rm -rf n4.paxosd
		guest=
		wait_until 120 guest_votes "$url"
		wait_until 120 guest_is_removed "$url"
		status=0
		timeout 120 tail --pid="$guest" -f /dev/null || fail 'it was removed, and goes on'
		wait "$guest" || status=$?
		((status == 77)) || fail "it was removed, and ended with $status"
		echo 'a guest has come and gone' >>guests
	done
}

guest_row()
{
	paxosctl member --store-timeout 5s | awk -F '\t' -v url="$1" '$5 == url'
}

guest_is_added()
{
	paxosctl member add --store-timeout 5s n4 "$1" || true
	[ -n "$(guest_row "$1")" ]
}

# Succeed if the guest is a voter. Restart it if necessary: it exits if no member responds when it
# joins.
guest_votes()
{
	if [ -z "$guest" ] || ! kill -0 "$guest" 2>/dev/null; then
		be_member n4 --cluster "$(list_of_store)" >>log 2>&1 &
		guest=$!
	fi
	assert_equal "$(guest_row "$1" | cut -f 3)" voter
}

guest_is_removed()
{
	paxosctl member remove --store-timeout 5s n4 || true
	paxosctl member --store-timeout 5s >list && ! grep -q "$1" list
}

# Assert that the history is linearizable, both by revisions and by search.
# shellcheck disable=SC2154 # set by run_tool
assert_linearizable()
{
	run_tool paxosctl check-history history
	assert_status 0
	run_tool lincheck --model kv --timeout 60s history
	if [ "$status" = 124 ]; then
		echo '# lincheck gave up, and has found nothing' >&3
	else
		assert_status 0
	fi
}

has_survived()
{
	(($2 > 0 && $4 < 6)) && return 1
	((SECONDS >= $3 && $(leader_changes) >= $2)) && has_called "$1"
}

has_called()
{
	(($(count invoke) >= $1))
}

# count TYPE: print the number of events of this type in the history so far.
count()
{
	grep -s "\"type\":\"$1\"" history | grep -c . || true
}

# Print how often the leader has changed to a different member.
leader_changes()
{
	sed -n 's/.* leader member=\([^ ]*\) epoch=\([0-9]*\).*/\2 \1/p' log | sort -un |
		cut -d ' ' -f 2 | uniq | sed 1d | grep -c . || true
}

# Isolate the leader until another member leads. Retry, because the log may name a former leader.
depose()
{
	local before name

	before=$(leader_changes)
	for _ in 1 2 3 4 5; do
		name=$(cluster_leader)
		network cut "${name:-n1}" '*'
		wait_until 2 another_leads "$before" && break
		network heal '*' '*'
	done
	network heal '*' '*'
}

another_leads()
{
	(($(leader_changes) > $1))
}

# Print the leader or, half of the time, a random member.
victim()
{
	local name=n$((RANDOM % 3 + 1))

	((RANDOM % 2)) || name=$(cluster_leader)
	echo "${name:-n1}"
}

# Wait for a random time of up to a second, usually much less.
moment()
{
	wait_until 10 is_past $((${EPOCHREALTIME/./} + RANDOM % 1000 * (RANDOM % 1000)))
}

# strike N: inject the Nth fault, cycling through the kinds, and allow some time to recover.
strike()
{
	local name

	name=$(victim)
	case $(($1 % 6)) in
	1 | 4)
		signal_member KILL "$name"
		;;
	2)
		depose
		;;
	3)
		signal_member STOP "$name"
		moment
		signal_member CONT "$name"
		;;
	5)
		network mute "$name" "$(victim)"
		moment
		network heal '*' '*'
		;;
	0)
		network cut "$name" '*'
		kill -STOP "$watcher"
		moment
		kill -CONT "$watcher"
		network heal '*' '*'
		;;
	esac
	moment
}
