# shellcheck shell=bash
# A cluster of paxosd whose members can be cut off from each other: `load ../../lib/network` behind
# common and cluster. Clients reach all of them at any time. What cluster.bash has works here too,
# and a member that dies starts again by itself.
#
#	start_network --protocol raft
#	network cut n1 '*'		nothing passes between n1 and the others
#	network mute n1 n2		what n1 says does not reach n2
#	network heal '*' '*'
#	stop_cluster
#
# The network has room for a fourth member, n4, which a test may add: see guests in chaos.bash.
# shellcheck disable=SC2034 # cluster_pid is read by cluster.bash

start_network()
{
	local name list='' net number

	# Hosts of the loopback that nobody else has, so no port is taken.
	net=127.$((RANDOM % 254 + 1)).$((RANDOM % 254 + 1))
	network_members=()
	network_options=("$@")
	HOLDFAST_STORE=
	mkdir -p programs
	for number in 1 2 3 4; do
		name=n$number
		# A process is called after its file.
		ln -sf "$HOLDFAST_BIN/paxosd" "programs/$name"
		network_members+=("$name" "$net.$number:2380" "$net.1$number:2380")
		((number < 4)) || break
		list+=,$name=$net.$number:2380
		HOLDFAST_STORE+=,http://$net.$number:2379
	done
	export HOLDFAST_STORE=${HOLDFAST_STORE#,}
	"$HOLDFAST_BUILD/tests/lib/network" "${network_members[@]}" >network.port 2>>log 3>&- 4>&- &
	network_pid=$!
	wait_until 60 test -s network.port || fail "$(cat log)" || return 1
	watch_over_members --cluster "${list#,}" >>log 2>&1 3>&- 4>&- &
	cluster_pid=$!
	wait_until 120 members_are_ready || fail "$(cat log)"
}

members_are_ready()
{
	[ "$(grep -c ' ready ' log)" -ge 3 ]
}

# In a process of its own, whose children the members are. It ends with the test, however that ends.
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

# be_member NAME ARG...: in a process of its own, which becomes the member.
be_member()
{
	exec setpriv --pdeathsig KILL "programs/$1" "${network_options[@]}" --name "$@" \
		--listen-client "$(client_of "$1")" \
		--listen-peer "${network_members[3 * ${1#n} - 1]}"
}

# Where clients find a member, or all but one.
url_of()
{
	echo "http://$(client_of "$1")"
}

urls_without()
{
	sed "s,$(url_of "$1")\\(\\,\\|\$\\),,; s/,$//" <<<"$HOLDFAST_STORE"
}

# host:port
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
