# Benchmark of rpc fleet against parallel-ssh. Sourced by dev/bench/bench, which defines row. Each
# host is a network namespace with an rpc server and an sshd, joined by a bridge to the namespace of
# the client. Both clients call 32 hosts at a time, over encrypted connections.
# shellcheck shell=sh disable=SC2154,SC2034

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/rpc/ssh.sh

has_own_network()
{
	[ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/self/ns/net)" ]
}

# Create a network namespace, and set fleet_pid to a process in it.
add_namespace()
{
	unshare -n tail -f /dev/null &
	fleet_pid=$!
	fleet_pids="$fleet_pids $!"
	until has_own_network "$fleet_pid"; do
		:
	done
}

# add_fleet_host NUMBER: start the servers of one host, and add it to the list.
add_fleet_host()
{
	fleet_address=10.8.0.$1
	add_namespace
	$fleet_client ip link add "host$1" up master hub type veth peer name eth0 netns "$fleet_pid"
	nsenter -t "$fleet_pid" -n ip address add "$fleet_address/24" dev eth0
	nsenter -t "$fleet_pid" -n ip link set eth0 up
	nsenter -t "$fleet_pid" -n rpc serve -l "$fleet_address:7070" -k "$fleet_dir/rpc.key" \
		-m 'system=uname -s' 2>/dev/null &
	fleet_pids="$fleet_pids $!"
	nsenter -t "$fleet_pid" -n tests/lib/sshd.sh -D -f "$ssh_dir/sshd.conf" &
	fleet_pids="$fleet_pids $!"
	echo "$fleet_address" >>"$fleet_dir/hosts"
}

# fleet_row CLAIM PEER-NAME SSH-CONFIGURATION
fleet_row()
{
	rm -f "$fleet_dir/ours" "$fleet_dir/peer"
	row wall "$1" "one command on $fleet_size hosts by rpc fleet" \
		"$fleet_client rpc fleet -k $fleet_dir/rpc.key $fleet_dir/hosts system \
			>>$fleet_dir/ours 2>&1 </dev/null" "$2" \
		"$fleet_client parallel-ssh -i -x '-F $ssh_dir/$3' -h $fleet_dir/hosts uname -s \
			>>$fleet_dir/peer 2>&1 </dev/null"
	for side in ours peer; do
		must_equal "answers of the fleet ($side)" "$((fleet_size * (rounds + 1)))" \
			"$(grep -c 'Linux$' "$fleet_dir/$side")"
	done
}

# compare_with_pssh COUNT: add the rows for COUNT hosts, which is at most 253.
compare_with_pssh()
{
	fleet_dir=$bench_dir/fleet fleet_pids='' fleet_size=$1
	mkdir "$fleet_dir"
	(umask 077 && openssl rand -hex 32 >"$fleet_dir/rpc.key")
	configure_ssh 22
	add_namespace
	fleet_client="nsenter -t $fleet_pid -n"
	$fleet_client ip link add hub up type bridge
	$fleet_client ip address add 10.8.0.254/24 dev hub
	for fleet_number in $(seq "$1"); do
		add_fleet_host "$fleet_number"
	done
	while read -r fleet_address; do
		# shellcheck disable=SC2086 # a list of words
		open_master "$fleet_address" $fleet_client || failed "ssh to $fleet_address"
	done <"$fleet_dir/hosts"
	fleet_row 10 'parallel-ssh with defaults' default.conf
	fleet_row - 'parallel-ssh with ControlMaster' shared.conf
	while read -r fleet_address; do
		close_master "$fleet_address"
	done <"$fleet_dir/hosts"
	# shellcheck disable=SC2086 # a list of words
	kill $fleet_pids
	# shellcheck disable=SC2086
	wait $fleet_pids 2>/dev/null || :
}

if ! unshare -n ip link set lo up 2>/dev/null; then
	unavailable 'it needs root and ip' || :
elif uses parallel-ssh ssh sshd; then
	for_tool rpc
	if [ "$mode" = --write ]; then compare_with_pssh 50; else compare_with_pssh 2; fi
fi
