# shellcheck shell=bash disable=SC2034,SC2154 # variables are shared with hosts.bash and the tests
# Sets up examples/virtual-ip.sh in network namespaces, for its tests and its benchmark. Load it
# after common and hosts. The hosts a, b and c run the store, a and b run the service, and client
# connects to it. Files are created in the current directory.

VIP=10.0.0.100
VIP_RECIPE=$HOLDFAST_SOURCE/examples/virtual-ip.sh
VIP_CHECK='curl -fsS http://127.0.0.1/'
declare -gA service_pid recipe_pid

# Create the hosts, and record every change of an address. One socket receives the changes of all
# hosts, so their order is exact even if the recorder is delayed.
start_network()
{
	start_hosts a b c client
	namespace_a=$(namespace_id port1) namespace_b=$(namespace_id port2)
	TZ=UTC exec_on switch ip -ts -oneline monitor address all-nsid >addresses 3>&- &
	wait_until 60 is_recording
}

# namespace_id PORT: print the number by which the switch knows the host at PORT.
namespace_id()
{
	on switch ip -oneline link show "$1" | sed 's/.*link-netnsid \([0-9]*\).*/\1/'
}

is_recording()
{
	on a ip address replace 127.0.0.2/8 dev lo && grep -q 127.0.0.2 addresses
}

start_store()
{
	local name

	export HOLDFAST_STORE=http://10.0.0.1:2379,http://10.0.0.2:2379,http://10.0.0.3:2379
	make_key key
	for name in a b c; do
		exec_on "$name" paxosd -n "$name" -d "$name.data" --key-file key --insecure \
			-l "${host_address[$name]}:2379" \
			--listen-peer "${host_address[$name]}:2380" --new \
			-c a=10.0.0.1:2380,b=10.0.0.2:2380,c=10.0.0.3:2380 2>"$name.paxosd" 3>&- &
	done
	wait_until 60 on client paxosctl put ready yes
}

# lead HOST: make the member on HOST the leader of the store.
lead()
{
	wait_until 60 on client paxosctl move-leader "$1"
}

# start_service HOST: start a web server that responds with the name of its host.
start_service()
{
	printf 'HTTP/1.0 200 OK\r\n\r\n%s\n' "$1" >"$1.response"
	exec_on "$1" socat TCP-LISTEN:80,fork,reuseaddr \
		"SYSTEM:sed -n '/^.\$/q'; cat $1.response" 2>/dev/null 3>&- &
	service_pid[$1]=$!
	wait_until 60 on "$1" sh -c "$VIP_CHECK"
}

# start_recipe HOST [CHECK]: run the recipe in a session of its own.
start_recipe()
{
	CHECK=${2:-$VIP_CHECK} exec_on "$1" setsid "$VIP_RECIPE" "$VIP" eth0 2>>"$1.log" 3>&- &
	recipe_pid[$1]=$!
}

is_served_by()
{
	assert_equal "$(on client curl -fsS --max-time 1 "http://$VIP/")" "$1"
}

has_address()
{
	[ -n "$(on "$1" ip -oneline address show to "$VIP")" ]
}

lacks_address()
{
	! has_address "$1"
}

# has_queue COUNT: succeed if the holder and the waiters are COUNT processes.
has_queue()
{
	assert_equal "$(on client dlock list | wc -l)" "$1"
}

# vanish HOST: disconnect HOST without its noticing, as if a switch further away had failed.
vanish()
{
	on switch ip link set "port${host_address[$1]##*.}" nomaster
}

reappear()
{
	on switch ip link set "port${host_address[$1]##*.}" master bridge
}

# Print the recorded changes in order, as "TIME HOST added|deleted". A new lifetime is "added" too.
address_changes()
{
	awk -v address=" $VIP/" -v a="[nsid $namespace_a]" -v b="[nsid $namespace_b]" '
		index($0, address) {
			print substr($1, 2, 26), (index($0, a) ? "a" : index($0, b) ? "b" : "?"),
				(/Deleted/ ? "deleted" : "added")
		}' addresses
}

has_recorded()
{
	address_changes | grep -q " $1 added"
}

# Fail if the record shows the address on both hosts at once, or on an unknown host.
never_two_holders()
{
	address_changes | awk '
		{ has[$2] = $3 == "added" }
		has["a"] && has["b"] { print "two holders at " $1; exit 1 }
		$2 == "?" { exit 1 }'
}

# Kill every process in the namespaces of the hosts.
stop_network()
{
	local name namespace

	for name in "${!host_pid[@]}"; do
		namespace=$(stat -L -c %i "/proc/${host_pid[$name]}/ns/net")
		# shellcheck disable=SC2046 # a list of process IDs
		kill -KILL $(ps -e -o pid=,netns= | awk -v n="$namespace" '$2 == n { print $1 }')
	done 2>/dev/null || :
	stop_hosts
}
