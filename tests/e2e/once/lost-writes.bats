#!/usr/bin/env bats
# A run is not recorded as done if a disk may have lost its files. The disks are images in a tmpfs,
# which stands for the pool of a thin volume. They exist only in the test's own mount namespace.
# shellcheck disable=SC2016,SC2154 # scripts expand their own variables; run sets others
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
# This makes the flushes real.
load ../../lib/power_cut

setup()
{
	setup_directory
	needs_root
	export HOLDFAST_STORE=local:$PWD/store.db
	mkdir pool disk
	head -c 4M /dev/urandom >orders
	unshare -m mount -t tmpfs none pool || skip_denied mounts
	unshare -m sh -ec 'mount -t tmpfs none /dev/shm; mount -t tmpfs none pool; touch ready
		exec tail --pid "$0" -f /dev/null' $$ 3>&- 4>&- &
	holder=$!
	wait_until 60 test -e ready
}

teardown()
{
	touch ended
	[ ! -S socket ] || rpc drain unix:socket
	[ -z "${holder:-}" ] || inside umount -q disk || :
	end_jobs
}

inside()
{
	nsenter -t "$holder" -m env -C "$PWD" "$@"
}

# make_disk TYPE [OPTION-OF-MKFS...]
make_disk()
{
	needs_program "mkfs.$1"
	inside truncate -s 320M pool/image
	inside "mkfs.$1" -q "${@:2}" pool/image
	inside mount -o loop pool/image disk || skip_denied "images of $1"
	inside sync -f disk
}

fill_pool()
{
	inside mount -o "remount,size=$(inside du -k pool/image | cut -f 1)k" pool
}

grow_pool()
{
	inside mount -o remount,size=400M pool
}

# crashes_once KEY ARGUMENT...: the run crashes, but the disk does not stop later runs.
crashes_once()
{
	run_tool inside once "$@"
	assert_status 120
	assert_stderr_has "cannot flush $PWD/disk"
	inside once "$1-next" -- true
	inside once "$1-last" -- true
}

# start_writer COMMAND...: run the script `writer` through a command, until it has written its file.
start_writer()
{
	write_await
	echo 'cp orders disk; touch written; bash await released' >writer
	inside "$@" 3>&- &
	writer=$!
	wait_until 60 test -e written
}

# Another run meets the error, and the disk works again before the writer ends.
hide_error_from_writer()
{
	fill_pool
	run -120 inside env HOLDFAST_STORE="local:$PWD/other.db" once neighbor -- true
	grow_pool
	inside sync -f disk || inside sync -f disk
	echo >released
}

start_server()
{
	inside rpc serve -l unix:socket --state-dir state "$@" 2>log 3>&- 4>&- &
	wait_until 60 rpc ping unix:socket
}

@test "a thin volume that fills during the flush crashes the run" {
	make_disk ext4
	fill_pool
	crashes_once copy -- cp orders disk
}

@test "a volume that vanishes crashes the run" {
	make_disk ext4
	crashes_once copy -c 'cp orders disk
		truncate -s 0 pool/image; losetup -c "$(findmnt -no SOURCE disk)"'
}

@test "an XFS that shuts down crashes the run, and a later one needs no record of it" {
	make_disk xfs
	# This is FS_IOC_SHUTDOWN, without a flush of the log.
	printf '%s\n' 'import fcntl, os, struct' \
		'fcntl.ioctl(os.open("disk", 0), 0x8004587D, struct.pack("I", 2))' >shutdown
	crashes_once copy -c 'cp orders disk; /usr/bin/python3 shutdown'
	inside sh -c 'rm /dev/shm/*; once forgetful -- true'
}

@test "a Btrfs that turns read-only crashes the run, whoever has seen the error" {
	make_disk btrfs
	inside sh -c 'mkdir disk/below; sync -f disk'
	fill_pool
	crashes_once copy -c 'cp orders disk/below; sync -f disk || sync -f disk || true'
}

@test "an error that another run has seen crashes the writer" {
	make_disk ext4 -O ^has_journal
	start_writer once copy -- sh writer
	hide_error_from_writer
	assert_job_status "$writer" 120
	inside once later -- cp orders disk/later
}

@test "that error also crashes a writer that has unmounted the disk" {
	make_disk ext4 -O ^has_journal
	start_writer once copy -c 'sh writer; umount disk'
	hide_error_from_writer
	assert_job_status "$writer" 120
}

@test "that error crashes the running item of a batch, but not the next" {
	make_disk ext4 -O ^has_journal
	start_writer sh -c 'printf "writer\n/dev/null\n" | once each batch -- sh 2>summary'
	hide_error_from_writer
	assert_job_status "$writer" 120
	grep '1 of 2 done, 1 crashed' summary
}

@test "that error leaves a job of rpc unknown" {
	make_disk ext4 -O ^has_journal
	start_server -m 'copy=sh writer'
	start_writer rpc call --no-input --id key unix:socket copy
	hide_error_from_writer
	assert_job_status "$writer" 120
}

@test "that error leaves a job of rpc without a runner unknown" {
	make_disk ext4 -O ^has_journal
	(umask 077; echo 0123456789abcdef0123456789abcdef >secret)
	port=$(free_port)
	printf '%s\n' "hook-listen = 127.0.0.1:$port" '[method copy]' 'command = sh writer' \
		'webhook = bearer secret' 'webhook-reply = output' >rpc.conf
	start_server --config rpc.conf
	start_writer curl -s -d '' -H "Authorization: Bearer $(cat secret)" \
		"http://127.0.0.1:$port/hooks/copy"
	hide_error_from_writer
	run -120 rpc attach unix:socket "$(rpc jobs unix:socket | cut -f 1)"
}

@test "a disk that keeps failing crashes only the first run, and again after a repair" {
	local failing=(env "LD_PRELOAD=$PWD/failing_sync.so" FAILING_SYNC_DIR="$PWD/disk"
		FAILING_SYNC_COUNT=100 FAILING_SYNC_IS_RECORDED=1)

	make_disk ext4
	compile_preload failing_sync
	run -120 inside "${failing[@]}" once first -- true
	run -0 inside "${failing[@]}" once second -- true
	assert_output_has "cannot flush $PWD/disk (write errors)"
	# The disk works when this command starts, and has died again when it ends.
	run -120 inside "${failing[@]}" FAILING_SYNC_ARMED="$PWD/dead" once third -- touch dead
}

@test "a command may unmount a disk, or remount it read-only" {
	mkdir alias
	for type in ext4 btrfs; do
		inside rm -f pool/image
		make_disk $type
		inside mount --bind disk alias
		inside once "remount-$type" -c 'cp orders disk; mount -o remount,ro disk'
		inside once "umount-$type" -c 'mount -o remount,rw disk; umount alias disk'
	done
}

@test "a disk may be remounted read-only in another mount namespace" {
	for type in ext4 xfs btrfs; do
		inside rm -f pool/image
		make_disk $type
		inside once "remount-$type" -c 'cp orders disk; unshare -m mount -o remount,ro disk'
		inside umount disk
	done
}

@test "an ext4 that turns read-only and then fails fsync crashes the run" {
	needs_strace
	make_disk ext4
	run_tool inside strace -f -o trace -P "$PWD/disk" -e inject=fsync:error=EROFS \
		once copy -c 'cp orders disk; unshare -m mount -o remount,ro disk'
	assert_status 120
	assert_stderr_has "cannot flush $PWD/disk"
}

@test "root's flushes of a disk that is known to be dead crash no run of another user" {
	make_disk ext4
	inside chmod 700 disk
	run -120 inside once first -c 'cp orders disk
		truncate -s 0 pool/image; losetup -c "$(findmnt -no SOURCE disk)"'
	# The user gets a program and a directory that do not depend on the checkout's permissions.
	inside install "$(command -v once)" /dev/shm/once
	inside install -d -o nobody /dev/shm/home
	write_await
	inside install await /dev/shm/home
	inside setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups \
		env -i -C /dev/shm/home HOME=/dev/shm/home PATH=/usr/bin:/bin \
		/dev/shm/once --store local:/dev/shm/home/store.db user \
		-c 'touch started; bash await released' 3>&- &
	writer=$!
	wait_until 60 inside test -e /dev/shm/home/started
	inside once second -- true
	inside sh -c 'echo >/dev/shm/home/released'
	assert_job_status "$writer" 0
}
