# Benchmark of rpc fleet against parallel-ssh. Sourced by dev/bench, which defines row. Each host is
# a network namespace with an rpc server and an sshd, joined by a bridge to the namespace of the
# client. Both clients call 32 hosts at a time.
# shellcheck shell=sh disable=SC2154,SC2034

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
	nsenter -t "$fleet_pid" -n /usr/sbin/sshd -D -f /dev/null -h "$fleet_dir/host_key" \
		-o "ListenAddress=$fleet_address" -o PidFile=none -o StrictModes=no -o UsePAM=no \
		-o "AuthorizedKeysFile=$fleet_dir/user_key.pub" 2>/dev/null &
	fleet_pids="$fleet_pids $!"
	echo "$fleet_address" >>"$fleet_dir/hosts"
}

# compare_with_pssh COUNT: add the row for COUNT hosts, which is at most 253.
compare_with_pssh()
{
	fleet_dir=$bench_dir/fleet fleet_pids=
	mkdir -p "$fleet_dir" /run/sshd
	(umask 077 && openssl rand -hex 32 >"$fleet_dir/rpc.key")
	ssh-keygen -q -t ed25519 -N '' -f "$fleet_dir/host_key"
	ssh-keygen -q -t ed25519 -N '' -f "$fleet_dir/user_key"
	echo "* $(cat "$fleet_dir/host_key.pub")" >"$fleet_dir/known_hosts"
	printf '%s\n' "IdentityFile $fleet_dir/user_key" 'BatchMode yes' \
		"UserKnownHostsFile $fleet_dir/known_hosts" >"$fleet_dir/ssh.conf"
	add_namespace
	fleet_client="nsenter -t $fleet_pid -n"
	$fleet_client ip link add hub up type bridge
	$fleet_client ip address add 10.8.0.254/24 dev hub
	for fleet_number in $(seq "$1"); do
		add_fleet_host "$fleet_number"
	done
	fleet_ours="$fleet_client rpc fleet -k $fleet_dir/rpc.key $fleet_dir/hosts system"
	fleet_peer="$fleet_client parallel-ssh -i -x '-F $fleet_dir/ssh.conf' -h $fleet_dir/hosts"
	fleet_ours="$fleet_ours >/dev/null 2>&1"
	fleet_peer="$fleet_peer uname -s >/dev/null 2>&1 </dev/null"
	for _ in 1 2 3 4 5; do # until all servers listen
		! sh -c "$fleet_ours && $fleet_peer" || break
	done
	row wall 10 "one command on $1 hosts by rpc fleet" "$fleet_ours" parallel-ssh "$fleet_peer"
	# shellcheck disable=SC2086 # a list of words
	kill $fleet_pids
	# shellcheck disable=SC2086
	wait $fleet_pids 2>/dev/null || :
}

if [ "$mode" = --write ] && command -v parallel-ssh >/dev/null && [ -x /usr/sbin/sshd ] &&
	command -v ip >/dev/null && unshare -n true 2>/dev/null; then
	for_tool rpc
	compare_with_pssh 200
else
	echo 'ok - rpc fleet against parallel-ssh # SKIP it needs --write, root, pssh and sshd'
fi
