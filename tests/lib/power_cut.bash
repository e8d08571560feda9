# shellcheck shell=bash
# Cuts the power of one file system, by copying the file of its loop device while it is mounted.
# The copy lacks whatever was only in the page cache. Keep the store outside that file system.
#
#	mount_disk m
#	once copy -- cp orders m/
#	cut_power m
#	cmp orders m/orders
#
# Call unmount_disks in teardown. Any sync(2) on the host would hide a missing flush, so
# dev/test/run-bats runs the files that load this one alone. Keep other tests out of those files.

# mount_disk DIRECTORY: create DIRECTORY, and mount an empty file system of 32 MiB on it.
mount_disk()
{
	needs_root
	needs_program mkfs.ext4
	mkdir "$1"
	truncate -s 32M "$1.img"
	mkfs.ext4 -q -E lazy_itable_init=0 "$1.img"
	# The periodic commit of the journal must not save anything.
	mount -o loop,commit=600 "$1.img" "$1" || skip_denied 'disk images'
	realpath "$1" >>"$BATS_TEST_TMPDIR/mounted-disks"
}

# cut_power DIRECTORY: replace the file system with what had reached its disk. If an unflushed file
# survives, a program outside the tests has called sync(2), and the test can prove nothing.
cut_power()
{
	echo unflushed >"$1/control"
	cp --sparse=always "$1.img" "$1.cut"
	umount -l "$1"
	mv "$1.cut" "$1.img"
	mount -o loop,commit=600 "$1.img" "$1"
	[ ! -s "$1/control" ] || skip 'another program on the host flushes the disks'
	rm -f "$1/control"
}

unmount_disks()
{
	local list=$BATS_TEST_TMPDIR/mounted-disks

	[ ! -e "$list" ] || xargs -d '\n' umount -l <"$list"
}
