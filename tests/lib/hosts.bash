# shellcheck shell=bash
# Simulates hosts as network namespaces connected by a bridge. Requires root. Load it after common:
# `load ../../lib/hosts`.
#
#	start_hosts mon1 mon2 web1	create 10.0.0.1, 10.0.0.2, ..., or skip the test
#	on web1 COMMAND...		run COMMAND on web1
#	exec_on web1 COMMAND... &	the same, but $! is the command itself
#	block web1 mon1			drop packets from web1 to mon1, in one direction
#	block web1			drop all packets from web1
#	cut_off web1			drop all packets from and to web1
#	part 'web1 web2' 'mon1 db1'	partition the two groups from each other
#	lose 30 web1			drop 30% of its packets in each direction
#	heal web1			remove all filter rules on web1
#	stop_hosts

declare -gA host_pid host_address

on()
{
	nsenter -t "${host_pid[$1]}" -n "${@:2}"
}

exec_on()
{
	exec nsenter -t "${host_pid[$1]}" -n "${@:2}"
}

start_hosts()
{
	local name number=0 pids_up=()

	unshare -n true 2>/dev/null || skip_denied namespaces
	needs_program nft ip
	for name in switch "$@"; do
		unshare -n tail -f /dev/null 3>&- 4>&- &
		host_pid[$name]=$!
	done
	for name in switch "$@"; do
		wait_until 20 are_apart "$name"
	done
	{
		echo 'link add bridge type bridge'
		echo 'link set bridge up'
		for name in "$@"; do
			number=$((number + 1))
			host_address[$name]=10.0.0.$number
			echo "link add port$number type veth" \
				"peer name eth0 netns ${host_pid[$name]}"
			echo "link set port$number master bridge up"
		done
	} >switch.ip
	on switch ip -batch switch.ip
	for name in "$@"; do
		set_up "$name" &
		pids_up+=("$!")
	done
	wait "${pids_up[@]}"
}

set_up()
{
	on "$1" ip -batch - <<-END
		address add ${host_address[$1]}/24 dev eth0
		link set eth0 up
		link set lo up
	END
	on "$1" nft 'table inet t {
		chain out { type filter hook output priority 0; }
		chain in { type filter hook input priority 0; }
	}'
}

# Succeed if the process of this host has entered its own network namespace.
are_apart()
{
	assert_compare "$(readlink "/proc/${host_pid[$1]}/ns/net")" != \
		"$(readlink /proc/self/ns/net)"
}

block()
{
	on "$1" nft add rule inet t out ${2:+ip daddr "${host_address[$2]}"} counter drop
}

cut_off()
{
	block "$1"
	on "$1" nft add rule inet t in counter drop
}

part()
{
	local name there

	for name in $1 $2; do
		there=$2
		[[ " $1 " == *" $name "* ]] || there=$1
		on "$name" nft add rule inet t out ip daddr "{ $(addresses "$there") }" counter drop
	done
}

# addresses 'NAME...': print the addresses of these hosts, separated by commas.
addresses()
{
	local name list=

	for name in $1; do
		list+=${list:+, }${host_address[$name]}
	done
	echo "$list"
}

lose()
{
	on "$2" nft add rule inet t out numgen random mod 100 '<' "$1" counter drop
	on "$2" nft add rule inet t in numgen random mod 100 '<' "$1" counter drop
}

heal()
{
	on "$1" nft flush table inet t
}

# A namespace is destroyed when its last process exits.
stop_hosts()
{
	((${#host_pid[@]} == 0)) || kill -KILL "${host_pid[@]}" 2>/dev/null || :
	host_pid=()
}
