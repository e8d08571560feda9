# shellcheck shell=bash
# The steps of tests/system/nfs. They run in the guests, each in a new shell in /root.
# A MOUNT is a directory in the server's /export, which both guests mount in /mnt.
# shellcheck source=tests/system/units.bash
. ./units.bash

export HOLDFAST_STORE=local:/root/store.db
PAXOSD=(--store http://127.0.0.1:2379 --store-timeout 2m)

# --- Setup

# join_network NAME ADDRESS
join_network()
{
	hostname "$1"
	printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 server' '10.0.0.2 client' >/etc/hosts
	modprobe -a virtio_pci virtio_net
	ip address add "$2/24" dev eth0
	ip link set eth0 up
	ip link set lo up
	mkdir -p /run/rpcbind source
	rpcbind
	rpc.statd --no-notify
	seq 20000 >source/orders
	sync
}

export_directories()
{
	local directory

	for directory in /export/{nfs3,nfs4,nolock,uncached}; do
		mkdir -p "$directory/files"
		printf '%s\n' 'hashring 1' 'node old' >"$directory/ring"
	done
	mount -t nfsd nfsd /proc/fs/nfsd
	exportfs -o rw,no_root_squash,no_subtree_check,fsid=0 10.0.0.0/24:/export
	rpc.mountd
	rpc.nfsd --grace-time 10
}

# The long lifetime of the caches makes a stale answer independent of the guests' speed.
mount_directories()
{
	mkdir /mnt/{nfs3,nfs4,nolock,uncached}
	mount -o vers=3,actimeo=3600 server:/export/nfs3 /mnt/nfs3
	mount -o vers=4,actimeo=3600 server:/nfs4 /mnt/nfs4
	mount -o vers=3,actimeo=3600,nolock server:/export/nolock /mnt/nolock
	mount -o vers=4,actimeo=0 server:/uncached /mnt/uncached
	flock /mnt/nfs3/grace flock /mnt/nfs4/grace true # wait until the server grants locks
}

# --- The background command, of which a guest has one at a time

# begin COMMAND...
begin()
{
	if [ -d /run/job ] && ! has_exited; then # a failed check has left it
		signal KILL
		eventually has_exited
	fi
	rm -rf /run/job
	mkdir /run/job
	(
		set +ex
		"$@" &
		echo $! >/run/job/pid
		wait $!
		echo $? >/run/job/status
	) &>/run/job/log &
	eventually test -s /run/job/pid
}

# begin_until CALLS COMMAND...: the command pauses after the first of these system calls.
begin_until()
{
	begin strace -Df -o /run/job/trace -e "trace=flock,$1" -e "inject=$1:signal=STOP:when=1" \
		"${@:2}"
}

signal()
{
	kill -s "$1" "$(</run/job/pid)"
}

has_exited()
{
	[ -s /run/job/status ]
}

has_paused()
{
	grep -q 'stopped by SIGSTOP' /run/job/trace
}

has_paused_or_exited()
{
	has_exited || has_paused
}

has_paused_or_waits()
{
	has_paused || grep -qE 'LOCK_EX( <unfinished ...>)?$' /run/job/trace
}

resume()
{
	has_exited || { signal CONT && false; }
}

# Let the command run to its end, and return its status.
finish()
{
	eventually resume
	cat /run/job/log
	return "$(</run/job/status)"
}

terminate()
{
	signal TERM
	finish
}

# --- Locks

# fetch_until CALLS MOUNT
fetch_until()
{
	(cd source && sha256sum orders) >SUMS
	cd "/mnt/$2/files" || return
	begin_until "$1" ckcheck fetch /root/SUMS /root/source
}

the_fetched_file_is_intact()
{
	cmp source/orders "/export/$1/files/orders"
}

no_partial_file_remains()
{
	fails compgen -G "/export/$1/files/.holdfast-*"
}

# add_node NAME MOUNT: pause between reading and replacing the ring.
add_node()
{
	begin_until fsync,fdatasync hashring node --ring "/mnt/$2/ring" add "$1"
}

the_ring_has_all_nodes()
{
	local node

	for node in old first second third; do
		grep -w "$node" "/export/$1/ring"
	done
}

# start_deploy MOUNT: run the flock line of use-your-database.md.
start_deploy()
{
	ln -sfn "$1" /mnt/shared
	rm -f deploying may-finish
	mkfifo may-finish
	printf '%s\n' '#!/bin/sh' 'touch deploying' 'read -r _ <may-finish' >deploy
	chmod +x deploy
	begin strace -Df -o /run/job/trace -e trace=flock sh locked-deploy
}

is_deploying()
{
	[ -e deploying ]
}

is_deploying_or_waits()
{
	is_deploying || has_paused_or_waits
}

finish_deploy()
{
	echo >may-finish
	finish
}

# The private store of a user other than root is in the home directory.
a_local_store_is_refused_on()
{
	local as_user=(setpriv --reuid nobody env -C / HOLDFAST_STORE=local: "HOME=/mnt/$1/home")

	fails dlock --store "local:/mnt/$1/store.db" job -- touch ran
	[ ! -e ran ]
	install -d -o nobody "/mnt/$1/home" /var/lib/nobody
	fails "${as_user[@]}" dlock job -- true 2>errors
	cat errors
	grep XDG_STATE_HOME errors
	"${as_user[@]}" XDG_STATE_HOME=/var/lib/nobody dlock job -- true
}

a_transaction_commits_on()
{
	mkdir "/mnt/$1/site"
	printf '%s\n' "site file:/mnt/$1/site" ' put orders /root/source/orders' >plan
	tpc-coord run --log "/mnt/$1/transactions" --timeout 2m plan
	cmp source/orders "/mnt/$1/site/orders"
	tpc-coord recover --log "/mnt/$1/transactions"
}

listens_or_has_exited()
{
	has_exited || : </dev/tcp/127.0.0.1/2379
}

# start_paxosd MOUNT [OPTION]
start_paxosd()
{
	begin paxosd --data "/mnt/$1/paxosd" "${@:2}"
	eventually listens_or_has_exited
	cat /run/job/log
	fails has_exited
}

a_second_paxosd_is_refused()
{
	fails start_paxosd "$1"
	grep 'in use by another process' /run/job/log
}

paxosd_stores_a_value()
{
	paxosctl put "${PAXOSD[@]}" greeting hello
}

paxosd_has_the_value()
{
	[ "$(paxosctl get "${PAXOSD[@]}" greeting)" = hello ]
}

# --- Dead mounts

# mount_the_disk DIRECTORY
mount_the_disk()
{
	modprobe -a virtio_pci virtio_blk
	mkdir -p "$1"
	mount -t ext4 /dev/vda "$1"
}

# Every lookup of this mount point needs the server.
mount_a_disk_beneath_nfs()
{
	mount_the_disk /mnt/uncached/disk
}

# Each writer keeps a file open, and writes again when it is continued. One mount is detached, so
# that only the kernel still knows it.
start_writers()
{
	local mount

	for mount in nfs3 nfs4 nolock; do
		sh -c 'while echo data; do kill -s STOP $$; done' >"/mnt/$mount/open" &
		eventually is_in_state T $!
		echo $! >>writers
	done
	umount --lazy /mnt/nolock
}

# is_in_state LETTER PID
is_in_state()
{
	grep "^State:.$1" "/proc/$2/status"
}

write_to_the_dead_mounts()
{
	local pid

	while read -r pid; do
		kill -s CONT "$pid"
		eventually is_in_state T "$pid"
	done <writers
	sync &
	echo $! >sync.pid
}

the_dead_mounts_still_block_sync()
{
	is_in_state D "$(<sync.pid)"
}

jobs_name_the_dead_mounts_and_leave_no_process()
{
	local job

	for job in first second; do
		begin once --lost-after 1h "$job" -- true
		finish
		grep /mnt/nfs3 /run/job/log
		grep /mnt/nfs4 /run/job/log
	done
	eventually no_process_runs once
}

# The helpers of a tool can have other names than the tool.
no_process_runs()
{
	local program

	for program in /proc/[0-9]*/exe; do
		[ ! "$program" -ef "/usr/local/bin/$1" ] || return
	done
	fails pgrep --exact "$1"
}

# runbook LAST_COMMAND
runbook()
{
	echo "$1" >/run/last
	once --wait 2m --lost-after 1h runbook -- sh -ec '
		once step root -- cp source/orders /root/copy
		once step disk -- cp source/orders /data/copy
		. /run/last'
}

# The runbook does not end, so only its steps can have flushed the copies. The flush cannot reach
# the disk through its first mount point, and must use this second one.
a_runbook_proceeds_beside_the_dead_mounts()
{
	mount_the_disk /data
	runbook 'touch /run/copied; tail -f /dev/null' &
	eventually test -e /run/copied
	tee /root/unflushed <source/orders >/data/unflushed
}

the_cut_lost_the_unflushed_files()
{
	[ ! -s /root/unflushed ]
	[ ! -s /data/unflushed ]
}

the_runbook_resumes_with_its_copies()
{
	cmp source/orders /root/copy
	cmp source/orders /data/copy
	rm /root/copy /data/copy
	runbook 'once step last -- touch finished'
	[ -e finished ]
	[ ! -e /root/copy ]
	[ ! -e /data/copy ]
}
