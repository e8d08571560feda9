# shellcheck shell=bash
# A paxosd cluster whose members can be partitioned from each other. Clients can always reach every
# member. The functions of cluster.bash also work here, and a member that dies is restarted
# automatically. Load it after common and cluster: `load ../../lib/network`.
#
#	start_network --protocol raft
#	network cut n1 '*'		drop all traffic between n1 and the other members
#	network mute n1 n2		drop traffic from n1 to n2
#	network heal '*' '*'
#	stop_cluster
#
# A test may add a fourth member, n4. See guests in chaos.bash.
# shellcheck disable=SC2034 # cluster_pid is read by cluster.bash

start_network()
{
	local name list='' net number

	# Use a random loopback subnet, so that ports do not conflict.
	net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
	network_members=()
	network_options=("$@")
	HOLDFAST_STORE=
	mkdir -p programs
	for number in 1 2 3 4; do
		name=n$number
		# The name of the link becomes the process name.
		ln -sf "$HOLDFAST_BIN/paxosd" "programs/$name"
		network_members+=("$name" "$net.$number:2380" "$net.1$number:2380")
		((number < 4)) || break
		list+=,$name=$net.$number:2380
		HOLDFAST_STORE+=,http://$net.$number:2379
	done
	export HOLDFAST_STORE=${HOLDFAST_STORE#,}
	"$HOLDFAST_BUILD/tests/lib/servers/network" "${network_members[@]}" \
		>network.port 2>>log 3>&- 4>&- &
	network_pid=$!
	wait_until 60 test -s network.port || fail "$(cat log)" || return 1
	watch_over_members --new --cluster "${list#,}" >>log 2>&1 3>&- 4>&- &
	cluster_pid=$!
	wait_until 120 members_are_ready || fail "$(cat log)"
}

members_are_ready()
{
	assert_compare "$(grep -c ' ready ' log)" -ge 3
}

# Run the members as child processes and restart any that dies. Run this in the background; it exits
# when the test does.
watch_over_members()
{
	local name ended test number=0
	local -A names=()

	tail --pid=$$ -f /dev/null &
	test=$!
	trap 'trap - TERM; kill "${!names[@]}" "$network_pid" "$test"; wait; exit' TERM
	while :; do
		if ((number < 3)); then
			name=n$((++number))
		else
			wait -n -p ended "$test" "${!names[@]}" || true
			[ -n "${ended:-}" ] || continue
			[ "$ended" != "$test" ] || exit 0
			name=${names[$ended]}
			unset "names[$ended]"
			echo "member died name=$name"
		fi
		be_member "$name" "$@" &
		names[$!]=$name
	done
}

# be_member NAME ARG...: replace the current process with the member.
be_member()
{
	exec setpriv --pdeathsig KILL "programs/$1" "${network_options[@]}" --name "$@" \
		--listen-client "$(client_of "$1")" \
		--listen-peer "${network_members[3 * ${1#n} - 1]}"
}

# url_of NAME: print the client URL of the member.
url_of()
{
	echo "http://$(client_of "$1")"
}

urls_without()
{
	sed "s,$(url_of "$1")\\(\\,\\|\$\\),,; s/,$//" <<<"$HOLDFAST_STORE"
}

# client_of NAME: print the client address of the member as HOST:PORT.
client_of()
{
	local public=${network_members[3 * ${1#n} - 2]}

	echo "${public%:*}:2379"
}

network()
{
	local answer='' line

	exec {line}<>"/dev/tcp/127.0.0.1/$(cat network.port)"
	echo "$*" >&"$line"
	read -r -t 60 answer <&"$line" || true
	exec {line}>&-
	[ "$answer" = ok ] || fail "network $*: $answer"
}
