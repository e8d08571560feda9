#!/usr/bin/env bats
# hbmon behind NATs, firewalls and proxies, and with names whose addresses change.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2094 # $name is not a file that is read
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hosts

setup()
{
	setup_directory
	pids=()
	# Written only once: a process that finds host.conf empty sees one address per name.
	touch hosts
	echo 'hosts: files' >nsswitch.conf
	echo 'multi on' >host.conf
}

teardown()
{
	((${#pids[@]} == 0)) || kill -KILL "${pids[@]}" 2>/dev/null || :
	stop_hosts
	end_jobs
}

# exec_with_names HOST COMMAND...: like exec_on, but names are resolved from the file "hosts" alone.
exec_with_names()
{
	# shellcheck disable=SC2016 # expanded by the inner shell
	RESOLV_HOST_CONF=$PWD/host.conf exec_on "$1" unshare -m sh -c \
		'mount --bind hosts /etc/hosts && mount --bind nsswitch.conf /etc/nsswitch.conf &&
		exec "$@"' sh "${@:2}"
}

# start_monitor HOST [OPTION...]: start a monitor that writes its events to the file HOST.
start_monitor()
{
	mkfifo "$1.ready"
	exec_with_names "$1" hbmon watch -n "$1" -l 0.0.0.0:7788 --insecure --ready-fd 9 "${@:2}" \
		9>"$1.ready" >"$1" 2>"$1.log" 3>&- 4>&- &
	pids+=("$!")
	read -r _ <"$1.ready"
}

# start_sender HOST MONITORS
start_sender()
{
	exec_with_names "$1" hbmon send -n "$1" --interval 50ms --insecure "$2" \
		>"$1.log" 2>&1 3>&- 4>&- &
	sender=$!
	pids+=("$sender")
}

# sees MONITOR NAME STATE CAUSE: whether the monitor has written this event
sees()
{
	cut -f 2,3,5 "$1" | grep -qxF "$2	$3	$4"
}

# has_link MONITOR PEER: whether the monitor has answered a connection from the host PEER
has_link()
{
	on "$1" ss -Htni state established dst "${host_address[$2]}" | grep -q data_segs_in:2
}

# has_reset MONITOR: whether one of the monitor's connections was reset
has_reset()
{
	# shellcheck disable=SC2016 # expanded by awk
	on "$1" awk '/^Tcp: [0-9]/ { exit $9 == 0 }' /proc/net/snmp
}

# has_events COUNT MONITOR STATE
has_events()
{
	assert_compare "$(cut -f 3 "$2" | grep -cx "$3")" -ge "$1"
}

# set_nat_ports FIRST-LAST: masquerade with these source ports, in a new, empty connection table.
set_nat_ports()
{
	on nat nft -f - <<-END
		add table ip nat
		flush table ip nat
		table ip nat {
			chain raw { type filter hook prerouting priority raw; ct zone set ${1%-*}; }
			chain post {
				type nat hook postrouting priority srcnat;
				meta l4proto { tcp, udp } masquerade to :$1
			}
		}
	END
}

@test "hbmon: a NAT that forgets its connections does not make a live sender down" {
	start_hosts mon nat web
	on nat sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.{all,eth0}.send_redirects=0
	on web ip route add 10.0.0.1/32 via 10.0.0.2
	set_nat_ports 20000-20099
	start_monitor mon --detect 5s
	start_sender web 10.0.0.1:7788
	wait_until 30 has_link mon nat
	# The pause makes the monitor send a ping on the forgotten connection.
	block web
	wait_until 30 sees mon web suspect silent
	set_nat_ports 30000-30099
	wait_until 30 has_reset mon
	heal web
	wait_until 30 has_events 2 mon up
	run -1 grep -w gone mon
}

# bats test_tags=ci
@test "hbmon: observers overrule a rejecting firewall and a proxy that exits" {
	start_hosts mon1 mon2 walled proxied
	for name in mon1 mon2; do
		start_monitor "$name" --detect 1500ms --observers 10.0.0.1:7788,10.0.0.2:7788
	done
	for protocol in UDP4 TCP4; do
		exec_on proxied socat "$protocol-LISTEN:7788" "$protocol:10.0.0.1:7788" 3>&- 4>&- &
		proxies+=("$!")
	done
	pids+=("${proxies[@]}")
	start_sender walled 10.0.0.1:7788,10.0.0.2:7788
	start_sender proxied 127.0.0.1:7788,10.0.0.2:7788
	for name in walled proxied; do
		wait_until 30 has_link mon1 "$name"
		wait_until 30 has_link mon2 "$name"
	done
	kill -KILL "${proxies[@]}"
	on walled nft -f - <<-END
		add rule inet t out ip daddr 10.0.0.1 meta l4proto udp drop
		add rule inet t in ip saddr 10.0.0.1 meta l4proto tcp reject with tcp reset
		add rule inet t in ip saddr 10.0.0.1 reject
	END
	wait_until 30 sees mon1 walled suspect unreachable
	wait_until 30 sees mon1 proxied suspect unreachable
	run -1 grep -w down mon1 mon2
	kill -KILL "$sender"
	wait_until 30 sees mon2 proxied down gone
	wait_until 30 sees mon1 proxied down gone
}

@test "hbmon: a sender follows the monitor's name, and the old monitor does not lose it" {
	start_hosts old new newest web
	for name in old new newest; do
		start_monitor "$name" --detect 10m
	done
	start_sender web monitor:7788
	wait_until 30 grep -q 'monitor:7788: ' web.log # the name does not exist yet
	echo '10.0.0.1 monitor' >hosts
	wait_until 20 sees old web up heard
	echo '10.0.0.2 monitor' >hosts
	wait_until 20 sees new web up heard
	cut_off new
	echo '10.0.0.3 monitor' >hosts
	wait_until 20 sees newest web up heard
	kill "$sender"
	wait_until 30 sees old web left leave
	wait_until 30 sees newest web left leave
	run -1 grep -w gone old
}

@test "hbmon: senders, jobs and observers get past an address that drops packets" {
	start_hosts dead mon1 mon2 web
	cut_off dead
	printf '10.0.0.1 monitor\n10.0.0.2 monitor\n' >hosts
	printf '%s\n' '[job job]' 'every = 1h' >hbmon.conf
	start_monitor mon1 --config hbmon.conf --observers 10.0.0.3:7788
	start_monitor mon2 --detect 300ms --observers monitor:7788
	start_sender web monitor:7788,10.0.0.3:7788
	(exec_with_names web hbmon run -n job --to monitor:7788 --insecure \
		--spool . -- true)
	wait_until 30 sees mon1 job up heard
	wait_until 30 sees mon1 web up heard
	block web mon2
	wait_until 30 sees mon2 web suspect unreachable
}

# bats test_tags=ci
@test "hbmon: the longest IPv6 address, with an interface name, is logged in full" {
	local interface=br-0123456789ab address=fe80:1111:2222:3333:4444:5555:6666:7777

	start_hosts mon
	on mon test -d /proc/sys/net/ipv6 || skip "this host has no IPv6"
	on mon ip -batch - <<-END
		link set eth0 down
		link set eth0 name $interface up
		address add $address/64 dev $interface nodad
	END
	exec_on mon hbmon watch -l '[::]:7788' --insecure 2>mon.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 30 grep -qw ready mon.log
	# The kernel activates a new IPv6 address in the background, so a datagram may be lost.
	echo 'not a heartbeat' >datagram
	wait_until 30 on mon sh -c "
		socat -u - 'UDP6:[$address%$interface]:7788,sourceport=65535' <datagram
		grep -e malformed -e assertion mon.log"
	grep -F "[$address%$interface]:65535" mon.log
}
