#!/bin/bash
# Measures how long a virtual IP address takes to move from host a to host b. Prints the seconds
# from the fault until b's kernel reports the address, once per round. Fails if a client cannot
# reach b afterwards, or if virtual-ip.sh ever has two holders.
#
#	virtual_ip.bash holdfast|keepalived crash|vanish|vanish-leader ROUNDS
# shellcheck disable=SC2154 # the libraries set the arrays of process IDs
set -eu

tool=$1 fault=$2 rounds=$3
tests=$(cd "$(dirname "$0")/.." && pwd)

# The libraries expect these two functions of bats.
bats_require_minimum_version() { :; }
skip() { fail "$@"; }
for library in common hosts virtual_ip; do
	# shellcheck source=/dev/null
	. "$tests/lib/$library.bash"
done

# Use the defaults, and for a crash a track script with its default interval of one second.
start_keepalived()
{
	local script='' track=''

	if [ "$fault" = crash ]; then
		script="vrrp_script check {"$'\n'"script \"/usr/bin/$VIP_CHECK\""$'\n}'
		track=$'track_script {\ncheck\n}'
	fi
	cat >"$1.conf" <<-END
		global_defs {
			script_user root
		}
		$script
		vrrp_instance v {
			interface eth0
			virtual_router_id 51
			virtual_ipaddress {
				$VIP/24
			}
			$track
		}
	END
	exec_on "$1" keepalived -n -l -P -f "$PWD/$1.conf" -p "$PWD/$1.pid" -r "$PWD/$1.vrrp" \
		>"$1.log" 2>&1 &
}

start_both()
{
	if [ "$tool" = keepalived ]; then
		start_keepalived a
		wait_until 60 is_served_by a
		start_keepalived b
		wait_until 60 grep -q 'Entering BACKUP' b.log
		return
	fi
	start_store
	if [ "$fault" = vanish-leader ]; then lead a; else lead c; fi
	start_recipe a
	wait_until 60 is_served_by a
	start_recipe b
	wait_until 60 has_queue 2
}

# measure ROUND: the rounds spread the fault evenly over the one-second period of keepalived.
measure()
{
	local since moved

	start_network
	start_service a
	start_service b
	start_both
	sleep "$(awk -v n="$1" -v all="$rounds" 'BEGIN { print 1 + (n - 0.5) / all }')"
	is_served_by a
	since=$EPOCHREALTIME
	if [ "$fault" = crash ]; then kill -KILL "${service_pid[a]}"; else vanish a; fi
	sleep 0.5 # do not compete for the CPU
	wait_until 60 has_recorded b
	wait_until 5 is_served_by b
	[ "$tool" = keepalived ] || never_two_holders
	moved=$(address_changes | awk '$2 == "b" && !seen++ { print $1 }')
	awk -v since="$since" -v end="$(date -u -d "$moved" +%s.%N)" \
		'BEGIN { printf("%.4f\n", end - since); exit end < since }' >&4
}

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
for round in $(seq "$rounds"); do
	mkdir "$directory/$round"
	(
		cd "$directory/$round"
		trap '[ $? = 0 ] || tail ./?.log >&5; stop_network' EXIT
		measure "$round"
	) 4>&1 5>&2 >&2 2>/dev/null
done
