#!/bin/bash
# Keep a virtual IPv4 address on one host whose service is healthy. Run this as root on every such
# host. The address moves, with gratuitous ARP, when the service or its host fails.
#
#	CHECK=COMMAND virtual-ip.sh ADDRESS INTERFACE
#
# Environment:
#	CHECK		a shell command that succeeds if the service on this host works. It runs up
#			to ten times a second, and must not depend on the virtual address.
#	TTL		whole seconds until the lock of a lost host expires (default and minimum: 2)
#	CHECK_TIMEOUT	whole seconds after which CHECK counts as failed (default: 1)
#
# Setup, on each host:
#  1. Install iputils-arping, and copy this script to /usr/local/sbin. Let the service listen on all
#     addresses. The address is added as a /32, so the host needs its own route to the clients.
#  2. In /etc/holdfast.conf, name a store that survives the loss of a host: a database elsewhere, or
#     a cluster of three. Reach it through INTERFACE, or make CHECK ping the gateway too. Otherwise,
#     a host that is cut off from its clients keeps the address.
#  3. Install virtual-ip@.service, as its first lines describe.
#  4. Check that `dlock list` shows one holder, and a waiter for each standby.
#  5. Let a monitor probe the address and each host's service, because this script sends no alerts.
#
# Limits:
#  - While the store is unavailable, or every service is unhealthy, no host has the address. Raise
#    TTL to ride out short outages; the address then leaves a vanished host later. After a failover
#    of a database, or a restart of Redis, the store also waits; see `paxosctl failover-wait`.
#  - One failed check moves the address. Open connections do not survive a move.
#  - Two hosts can have the address for a moment after a suspended virtual machine resumes, or if
#    this script is killed while ARP packets are lost. An address that is later configured on
#    another host by other means goes unnoticed.
#  - If this script is stopped with SIGSTOP but dlock is not, no host has the address until you run
#    `dlock break virtual-ip/ADDRESS`.
#  - IPv6 is not supported, nor are networks that ignore gratuitous ARP, as most clouds do.
#
# Three mechanisms keep the address off a second host:
#  1. A host has the address only while it holds a lock. Two processes run under the lock, and each
#     removes the address if the other one exits or stops.
#  2. The address has a lifetime that ends before the lock expires, so the kernel removes it even if
#     all processes are killed.
#  3. A new holder does not add the address while another host answers ARP requests for it.
#
# Each of three functions is a process that starts the next. Read them in this order:
#	compete		queues for the lock with dlock while the service is healthy
#	hold		runs under the lock, and repeats the health check
#	keep_address	adds the address, and extends its lifetime as the lock is renewed
set -u

: "${TTL:=2}" "${CHECK_TIMEOUT:=1}"

log()
{
	echo "virtual-ip: $address: $*" >&2
}

remove_address()
{
	ip -4 address flush dev "$interface" to "$address"
}

has_address()
{
	[ -n "$(ip -4 -oneline address show dev "$interface" to "$address")" ]
}

# read_line SECONDS FD: wait for a line. The subshell avoids a crash in bash 5.2: if a trap exits
# during "read -t", the timer stays armed, and later jumps back into the abandoned read.
read_line()
{
	_=$(read -r -t "$1" -u "$2")
}

# Run the check, and log the reason if it starts failing. Its text stays out of all command lines,
# where "pgrep -f" would find it.
is_healthy()
{
	local previous=${failure:-}

	failure=''
	if [[ $(ip -oneline link show dev "$interface") != *LOWER_UP* ]]; then
		failure="$interface is down"
	else
		# shellcheck disable=SC2016 # sh expands it
		_=$(unset HOLDFAST_USER && exec timeout --signal KILL "$CHECK_TIMEOUT" \
			sh -c 'eval "$CHECK"' </dev/null >/dev/null 2>"/dev/fd/$errors") && return
		failure="status $?"
		[ "$failure" != 'status 137' ] || failure='timed out or killed'
		[ ! -s "/dev/fd/$errors" ] || failure+=": $(tail -c 500 "/dev/fd/$errors")"
	fi
	[ -n "$previous" ] || log "the health check failed: $failure"
	return 1
}

# Succeed if an ARP request for the address gets no response. On a busy host, arping may need more
# time to send the request.
is_unused()
{
	local limit report

	for limit in 0.05 0.2 1 5; do
		report=$(LC_ALL=C timeout "$limit" arping -D -I "$interface" "$address")
		[[ $report != *Sent\ [1-9]* ]] || break
	done
	[[ $report == *Sent\ [1-9]*'Received 0 '* ]]
}

# Add the address, print a line, and keep extending the lifetime of the address. Each line of input
# reports a successful health check. Times are in milliseconds since boot.
keep_address()
{
	local deadline=$DLOCK_DEADLINE now uptime lifetime checked='' announced=''

	trap 'trap "" TERM; remove_address; kill $(jobs -p) $$ 2>/dev/null
		kill -CONT $$; wait' EXIT
	trap exit TERM INT HUP PIPE
	while :; do
		while read -r -t 0 -u "$DLOCK_LEASE_FD"; do
			read -r -u "$DLOCK_LEASE_FD" deadline || exit
		done
		read -r uptime _ </proc/uptime
		now=$((10#${uptime/./} * 10))
		((now - ${checked:=$now} < (CHECK_TIMEOUT + TTL) * 1000)) || exit
		# The kernel's timer is less precise for long lifetimes.
		lifetime=$(((deadline - now) / 1000))
		((lifetime <= 10)) || lifetime=10
		if ((lifetime > 0)); then
			# Unless it is a /32, removing it can remove others in its subnet.
			ip -4 address replace "$address/32" dev "$interface" \
				valid_lft "$lifetime" preferred_lft "$lifetime" || exit
			[ -n "$announced" ] || echo added
			# Repeat the gratuitous ARP for clients that missed it, as in a partition.
			if [ -z "$announced" ] || ((now - announced >= 2000)); then
				arping -q -U -c 1 -I "$interface" "$address" >&2 &
				announced=$now
			fi
		fi
		if read_line 0.1 0; then
			checked=''
		elif [ $? -le 128 ]; then
			exit
		fi
	done
}

# Stop keep_address before removing the address, so that it cannot add the address again.
release()
{
	trap '' TERM PIPE
	# The line wakes it up.
	{ kill "$keeper" && kill -CONT "$keeper" && echo >&"${to_keeper:-2}"; } 2>/dev/null
	wait
	remove_address
	log released
}

# Hold the address for as long as the service is healthy. This runs under the lock.
hold()
{
	is_healthy || exit
	if ! is_unused; then
		log 'cannot take the address: another host uses it, or arping failed'
		exit 1
	fi
	trap exit TERM INT HUP PIPE
	coproc keep_address
	keeper=$!
	trap release EXIT
	exec {from_keeper}<&"${COPROC[0]}" {to_keeper}>&"${COPROC[1]}"
	read_line "$TTL" "$from_keeper" || exit
	log acquired
	while has_address; do
		is_healthy || exit
		echo >&"$to_keeper"
		read_line 0.1 "$from_keeper" # pause, unless keep_address exits
		[ $? -gt 128 ] || exit
	done
}

# Queue for the lock whenever the service is healthy. Retry after every failure of dlock: even a
# refused certificate may concern only one member of the store.
compete()
{
	# With a local store, every host would get the lock.
	if [[ $(dlock --show-store) != @(http|postgres|redis|valkey)* ]]; then
		log '/etc/holdfast.conf or HOLDFAST_STORE must name a database or a cluster'
		exit 64
	fi
	# This script never sets a lifetime above 10 seconds.
	if ip -4 -oneline address show to "$address" | grep -Eqv 'valid_lft ([0-9]|10)sec'; then
		log 'this host already has the address, permanently or from DHCP'
		exit 64
	fi
	remove_address || exit 71 # an earlier run may have left it behind
	trap 'kill $(jobs -p) 2>/dev/null; wait; remove_address; exit 0' TERM INT HUP
	while :; do
		until is_healthy; do sleep 0.5; done
		# The short timeout leaves time to renew the lock through another member.
		dlock --ttl "$TTL" --store-timeout "$((TTL * 500))ms" --grace "$((TTL * 100))ms" \
			--leftovers kill "virtual-ip/$address" -- \
			"$BASH" "$0" --hold "$address" "$interface" &
		wait $!
		remove_address
		sleep 0.5
	done
}

action=compete
if [ "${1:-}" = --hold ]; then
	action=hold
	shift
fi
if [ $# != 2 ] || [[ ! $1 =~ ^([0-9]+\.){3}[0-9]+$ ]] || [ -z "${CHECK:-}" ]; then
	echo "usage: CHECK=COMMAND ${0##*/} IPV4-ADDRESS INTERFACE" >&2
	exit 64
fi
address=$1 interface=$2
if [[ ! $TTL =~ ^[1-9][0-9]*$ || ! $CHECK_TIMEOUT =~ ^[1-9][0-9]*$ ]] || ((TTL < 2)); then
	log 'TTL (at least 2) and CHECK_TIMEOUT (at least 1) must be whole numbers of seconds'
	exit 64
fi
if ! hash dlock ip arping; then
	log 'holdfast, iproute2 and iputils-arping must be installed'
	exit 69
fi
# The check's errors go to a file, because a process that it leaves behind would keep a pipe open.
file=$(mktemp -p /dev/shm) && exec {errors}<"$file" && rm "$file" || exit 71
if [ "$action" = hold ]; then hold; else compete; fi
