# shellcheck shell=bash
# The commands of the scenarios in disks.bats, which run in a private mount namespace.
#
# The manifest S lists the tree p. Its copy is in ../b, and the disks are ../one, ../two and so on.

# shellcheck source=/dev/null
. "$HOLDFAST_SOURCE/tests/lib/rot.bash"

# exits STATUS COMMAND...: check the exit status of a command.
exits()
{
	local status=0

	"${@:2}" || status=$?
	[ "$status" = "$1" ]
}

# silently COMMAND...: check that a command succeeds without a message.
silently()
{
	local -

	set +x
	"$@" 2>"$BATS_TEST_TMPDIR/messages" || echo "status $?" >>"$BATS_TEST_TMPDIR/messages"
	! grep . "$BATS_TEST_TMPDIR/messages"
}

# Wait for the next tick of the clock that stamps files, so that later files have later birth times.
tick()
{
	touch ../tick
	until [ ../tock -nt ../tick ]; do
		rm -f ../tock
		: >../tock
	done
}

# in_days DAYS COMMAND...: run a command with the clock set ahead.
in_days()
{
	FIXED_CLOCK=$((EPOCHSECONDS + $1 * 86400)) LD_PRELOAD=$BATS_TEST_TMPDIR/fixed_clock.so \
		"${@:2}"
}

# fill DIRECTORY [COUNT]: create the files 1 to COUNT (default: 4), of 100 bytes each.
fill()
{
	local - i

	set +x
	mkdir -p "$1"
	for ((i = 1; i <= ${2:-4}; i++)); do
		printf %-100s "$1/$i" >"$1/$i"
	done
	touch -d "2020-01-01 12:$((++fills + 10)):00.51" "$1"/[0-9]*
}

# duplicate FROM TO: copy the contents of a directory.
duplicate()
{
	tick
	cp -RP --preserve=timestamps "$1/." "$2"
}

# attach DISK DIRECTORY: mount a disk in place of the current one. A new disk has the type $TYPE.
attach()
{
	local disk=../$1

	mkdir -p "$2"
	! mountpoint -q "$2" || umount "$2"
	if [ ! -d "$disk" ]; then
		mkdir "$disk"
		case $TYPE in
		bind) ;;
		tmpfs | ramfs) mount -t "$TYPE" -o mode=755 none "$disk" ;;
		*) format "$disk" ;;
		esac
	fi
	mount --bind "$disk" "$2"
}

format()
{
	local -A sizes=([ext4]=8M [exfat]=4M [xfs]=300M [btrfs]=120M)

	truncate -s "${sizes[$TYPE]}" "$1.img"
	case $TYPE in
	ext4) mkfs.ext4 -q -I "${EXT4_INODE_BYTES:-256}" "$1.img" ;; # 128 leaves out the birth time
	*) "mkfs.$TYPE" "$1.img" >/dev/null ;;
	esac
	case $TYPE in
	exfat) mount -t exfat-fuse -o "loop,${EXFAT_OPTIONS:-umask=022}" "$1.img" "$1" ;;
	*) mount -o loop "$1.img" "$1" ;;
	esac
}

# The guard's limits are lifted, so that only a missing witness stops the update.
update()
{
	[ ! -e S ] || set -- --delete "$@"
	ckcheck update -q --max-changes 100% "$@" S p
}

# Record an archive with eight files in p/home, and four on the disk `one` at p/disk.
archive()
{
	fill p/home 8
	attach one p/disk
	fill p/disk
	update "$@"
	tick
}

# For two nights, every job reports the loss, and the manifest keeps its lines.
stops()
{
	cp S before
	exits 1 ckcheck status -C . S >/dev/null
	for _ in 1 2; do
		exits 1 ckcheck scrub -q S
		exits 77 update
		cmp before S
	done
}

# Every job succeeds, and the manifest then matches the tree.
passes()
{
	ckcheck scrub -q S
	update
	ckcheck audit -q S p
	ckcheck status -C . S >/dev/null
}

needs_force()
{
	stops
	update --force
	passes
}

# backup DIRECTORY: record four files, and copy them to the disk `one`, at ../b or ../b/p.
backup()
{
	fill p
	update
	attach one "$1"
	duplicate p ../b/p
}

# copy VERB [OPTION...]: run ckcheck on the copy.
copy()
{
	ckcheck "$@" -C ../b --state "${STATE:-b.state}" S
}

# unverified COUNT: check how many files of the copy have no verification that counts.
unverified()
{
	copy status | sed -n 's/^never_verified_files\t//p' | grep -x "$1"
}

# covers NIGHTS COMMAND...: check that scrubs of one file a night, each after COMMAND, read all four
# files of the copy. In random order, 100 nights miss a file with a probability of about 1e-12.
covers()
{
	local night

	: >seen
	for ((night = 1; night <= $1; night++)); do
		"${@:2}"
		copy scrub -b 1% >>seen
		[ "$(sort -u seen | grep -c ^OK)" != 4 ] || return 0
	done
	return 1
}

# rotate DIRECTORY: check that two disks at DIRECTORY get no credit for each other's verifications.
rotate()
{
	backup "$1"
	copy scrub -q
	attach two "$1"
	duplicate p ../b/p
	for disk in two one; do
		attach $disk "$1"
		exits 1 copy status
		unverified 4
		covers 4 :
		copy status
	done
}
