#!/usr/bin/env bats
# Which mounts the flush reaches, and which it skips. A preloaded library makes a mount dead,
# because a real one would block sync(2) on the whole host; make test-nfs has real ones.
# shellcheck disable=SC2016,SC2154 # scripts expand their own variables; run sets others
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/power_cut

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	mount_disk disk
	seq 50000 >orders
	# Like NFS, an overlay has no block device.
	cat >functions <<-'END'
		overlay() {
			mkdir -p "$1" lower "$2/upper" "$2/work"
			mount -t overlay -o "lowerdir=lower,upperdir=$2/upper,workdir=$2/work" \
				none "$1"
		}
		share() { mkdir -p "memory/$1"; overlay "$1" "memory/$1"; }
		mkdir -p memory
		mount -t tmpfs none memory
	END
	in_namespace 'share trial' || skip_denied overlays
}

teardown()
{
	rm -f ./*.hung
	unmount_disks
}

# in_namespace SCRIPT: run SCRIPT with its own mounts. They stay until the test ends, because the
# last unmount of an overlay would flush it.
in_namespace()
{
	unshare -m sh -ec '. ./functions
		tail --pid "$0" -f /dev/null >/dev/null 2>&1 3>&- &
		'"$1" $$
}

# with_dead_share SETUP: run the copy while the mount "dead share" hangs.
with_dead_share()
{
	compile_preload hung_directory
	run_tool in_namespace "share 'dead share'; $1; touch 'dead share.hung'
		LD_PRELOAD=./hung_directory.so once copy -- cp orders disk"
	assert_status 0
}

@test "a dead mount is named and skipped, and the work beside it survives" {
	with_dead_share :
	assert_stderr_has "cannot flush $PWD/dead share (not responding)"
	cut_power disk
	cmp orders disk/orders
}

@test "a disk beneath a dead mount is named, unless another path leads to it" {
	mount_disk other
	with_dead_share 'mkdir "dead share/a" "dead share/b"; mount --bind disk "dead share/a"
		mount --move other "dead share/b"'
	assert_stderr_has "$PWD/dead share/b"
	[[ $stderr != *share/a* ]]
	cut_power disk
	cmp orders disk/orders
}

@test "a covered disk is flushed" {
	in_namespace 'once copy -c "cp orders disk; mount -t tmpfs none disk"'
	cut_power disk
	cmp orders disk/orders
}

@test "a covered disk is named beside a dead mount, which would block sync(2)" {
	with_dead_share 'mount -t tmpfs none disk'
	assert_stderr_has "$PWD/disk"
}

@test "a disk whose mount point cannot be read is flushed" {
	chmod 300 disk
	setpriv --bounding-set -all --inh-caps -all once copy -- cp orders disk
	cut_power disk
	cmp orders disk/orders
}

@test "an overlay on a hidden disk is flushed" {
	in_namespace 'overlay merged disk; umount -l disk; once copy -- cp orders merged'
	cut_power disk
	cmp orders disk/upper/orders
}

@test "a disk that is visible only as one read-only file is flushed" {
	cp orders disk
	in_namespace 'mount --bind -o ro disk/orders orders; umount -l disk; once copy -- true'
	cut_power disk
	cmp orders disk/orders
}

@test "among 2,000 mounts, a dead one is skipped and the disk is flushed" {
	with_dead_share 'for i in $(seq 130); do share "many/$i"; done
		for i in a b c d; do mkdir many/$i; mount --rbind many many/$i; done
		[ "$(wc -l </proc/self/mountinfo)" -gt 2000 ]'
	assert_stderr_has "$PWD/dead share"
	cut_power disk
	cmp orders disk/orders
}

@test "a slow disk is awaited, and the outcome is unknown if its helper is killed" {
	compile_preload hung_directory
	touch disk.hung
	LD_PRELOAD=./hung_directory.so once copy -- true 2>errors 3>&- &
	wait_until 60 grep -q 'waiting for the file systems' errors
	wait_until 60 pgrep -P "$(pgrep -n -P $!)"
	pgrep -P "$(pgrep -n -P $!)" | xargs kill -KILL
	assert_job_status $! 120
}

@test "a mount without a block device is flushed although its root cannot be read" {
	in_namespace 'overlay merged disk; umount -l disk; chmod 300 merged
		setpriv --bounding-set -all --inh-caps -all once copy -- cp orders merged'
	cut_power disk
	cmp orders disk/upper/orders
}

@test "a disk that is unmounted during the flush is not reported" {
	compile_preload hung_directory
	echo openat >disk.hung
	run_tool in_namespace 'share dead; touch dead.hung
		(hbmon wait --probe "exec:test ! -s {}" disk.hung
			umount -l disk; rm disk.hung) &
		LD_PRELOAD=./hung_directory.so once copy -- true'
	assert_stderr_has "$PWD/dead"
	[[ $stderr != *"$PWD/disk"* ]]
}

# flush_as TYPE DIRECTORY: trace a flush that is subject to file modes. The command replaces /proc,
# so that the only mount seems to be the disk at DIRECTORY, with a type that the kernel may lack.
flush_as()
{
	in_namespace "mkdir -p proc $2; mount --bind disk $2; type=$1 point=$2"'
		mount --rbind /proc proc; mkdir memory/self
		ln -s "$PWD"/proc/self/fd "$PWD"/proc/self/fdinfo memory/self
		grep -F "$PWD/$point " /proc/self/mountinfo |
			sed "s/ - [^ ]*/ - $type/" >memory/self/mountinfo
		strace -f -o trace -e trace=sync -e inject=sync:retval=0 \
			setpriv --bounding-set -all,+sys_admin --inh-caps -all \
			once "$type-$$" -- mount --bind memory /proc'
}

@test "an unreadable EFI partition causes neither sync(2) nor a warning" {
	needs_strace
	mkdir -m 0 boot
	chmod 0 disk
	for point in efi boot/efi; do
		flush_as ext4 $point
		grep -w sync trace
		run -0 flush_as vfat $point
		[[ $output != *'cannot flush'* ]]
		run -1 grep -w sync trace
	done
}
