# shellcheck shell=bash
# Attacks on a cluster by unauthenticated clients. Each attack targets all members concurrently and
# lasts until end_attack. Load it after common, cluster, network and chaos: `load
# ../../lib/hostile`.
#
#	attack idle
#	end_attack
# shellcheck disable=SC2154 # network_members is set by network.bash

# The range of all keys, in the JSON and base64 encoding of the API.
all_keys='"key":"AA==","range_end":"AA=="'

# Store the values that the attackers request and never read.
store_large_values()
{
	local i

	wait_until 60 paxosctl put --store-timeout 5s ready yes
	head -c 1000000 /dev/zero | tr '\0' x >large
	for i in 1 2 3 4 5 6 7 8; do
		paxosctl put --store-timeout 30s "large/$i" <large
	done
}

# Print the names of all attacks.
attacks()
{
	declare -F | sed -n 's/^declare -f attack_//p'
}

attack()
{
	attackers=()
	"attack_$1"
}

end_attack()
{
	kill "${attackers[@]}"
	wait "${attackers[@]}" || true # they were killed
}

# each CONNECTIONS SPEED <DATA: send DATA to the client port of every member.
each()
{
	local name stranger=$HOLDFAST_BUILD/tests/lib/stranger

	cat >words
	for name in n1 n2 n3; do
		"$stranger" "$(client_of "$name")" "$@" <words >>strangers &
		attackers+=("$!")
	done
}

# Like each, but on the peer ports.
each_peer()
{
	local i stranger=$HOLDFAST_BUILD/tests/lib/stranger

	cat >words
	for i in 2 5 8; do
		"$stranger" "${network_members[i]}" "$@" <words >>strangers &
		attackers+=("$!")
	done
}

# request PATH SIZE: print the header of a request.
request()
{
	printf 'POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n' "$1" "$2"
}

# ask PATH <BODY: print a complete request.
ask()
{
	cat >body
	request "$1" "$(wc -c <body)"
	cat body
}

# repeat COUNT TEXT: print COUNT copies of TEXT, separated by commas.
repeat()
{
	yes "$2" | head -n "$1" | paste -s -d ,
}

attack_idle()
{
	each 500 0 </dev/null
}

attack_unfinished_bodies()
{
	each 60 100000 < <(request /v3/kv/put 3000000 && head -c 2900000 /dev/zero)
}

attack_unread_ranges()
{
	each 10 0 < <(ask /v3/kv/range <<<'{"key":"bGFyZ2U=","range_end":"bGFyZ2Y="}')
}

attack_unread_watches()
{
	each 50 0 < <(ask /v3/watch <<<"{\"create_request\":{$all_keys,\"start_revision\":\"1\"}}")
}

attack_many_watches()
{
	each 2 0 < <(yes "{\"create_request\":{$all_keys}}" | head -n 50000 | ask /v3/watch)
}

attack_nested_ranges()
{
	local inner

	inner=$(repeat 120 "{\"request_range\":{$all_keys}}")
	inner=$(repeat 8 "{\"request_txn\":{\"success\":[$inner]}}")
	each 5 0 < <(ask /v3/kv/txn <<<"{\"success\":[$inner]}")
}

attack_comparisons()
{
	local compares

	# Every comparison is true, so each has to examine all keys.
	compares=$(repeat 120 "{$all_keys,\"target\":\"VERSION\",\"result\":\"GREATER\"}")
	compares=$(repeat 8 "{\"request_txn\":{\"compare\":[$compares]}}")
	each 5 0 < <(ask /v3/kv/txn <<<"{\"success\":[$compares]}")
}

attack_leases()
{
	each 5 0 < <(for ((i = 0; i < 500; i++)); do
		ask /v3/lease/grant <<<'{"TTL":"9000000000"}'
	done)
}

attack_silent_peers()
{
	each_peer 100 0 </dev/null
}

attack_noise_of_peers()
{
	each_peer 30 1000000 < <(head -c 1000000 /dev/urandom)
}

attack_passwords()
{
	each 20 0 < <(for ((i = 0; i < 200; i++)); do
		ask /v3/auth/authenticate <<<"{\"name\":\"user$i\",\"password\":\"guess\"}"
	done)
}

attack_pages()
{
	each 20 0 < <(ask /v3/kv/put <<<'{"key":"YQ=="}' |
		sed 's,^Host:.*,Host: localhost\r\nOrigin: http://a.example\r,')
}
