# ckcheck scrub --repair and --restore, and the repairs of update --protect.
# shellcheck disable=SC2154,SC2016 # status, output and stderr are set by run; sh expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_archive [REDUNDANCY]: create the protected tree p of four files, and a copy of it named good.
make_archive()
{
	mkdir -p p/sub
	for name in a b c sub/d; do
		head -c 100000 /dev/urandom >"p/$name"
	done
	touch -d '2020-01-01 00:00:00.5' p/a p/b p/c p/sub/d
	cp -a p good
	ckcheck update -q --protect "${1:-10%}" S p
}

# smash FILE [OFFSET [SIZE]]: overwrite bytes, too many to correct without a recovery block.
smash()
{
	head -c "${3:-100}" /dev/urandom |
		keep_times "$1" dd of="$1" bs=64K seek="${2:-5000}" oflag=seek_bytes conv=notrunc \
			status=none
}

@test "ckcheck scrub: --repair repairs all corrupt files of a set, and nothing else" {
	make_archive 50%
	chmod 640 p/[abc] p/sub/d
	ckcheck update -q --protect 50% S p
	smash p/a
	smash p/sub/d
	cp p/a damaged
	echo caption >>p/b
	rm p/c
	run -0 --separate-stderr ckcheck scrub -q --repair -b 1% S
	assert_output_is $'REPAIRED\tp/a\nREPAIRED\tp/sub/d'
	assert_stderr_has 'S.recovery/damaged/p/a'
	cmp damaged S.recovery/damaged/p/a
	cmp good/a p/a
	cmp good/sub/d p/sub/d
	assert_equal "$(stat -c '%a %y' p/a)" "640 $(stat -c %y good/a)"
	assert_equal "$(tail -c 8 p/b)" caption
	assert_equal "$(ls -A p)" $'a\nb\nsub'
	run -0 ckcheck scrub -q --repair S
	assert_output_is ''

	smash p/a
	ckcheck scrub -q --repair S
	cmp damaged S.recovery/damaged/p/a
	[ -s S.recovery/damaged/p/a.2 ]
}

@test "ckcheck scrub: without redundancy, a wrong byte is repaired and more damage is FAILED" {
	make_archive
	rm p/c
	smash p/b
	cp p/b damaged
	rot p/a
	run -1 --separate-stderr ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/a\nFAILED\tp/b'
	assert_stderr_has 'recovery blocks'
	cmp good/a p/a
	cmp damaged p/b
	cp -p good/c p/c
	run -0 --separate-stderr ckcheck scrub -q --repair -b 1% S
	assert_output_is $'REPAIRED\tp/b'
	diff -r good p
}

@test "ckcheck scrub: moved and duplicate files supply blocks" {
	make_archive
	mkdir p/elsewhere
	mv p/c p/elsewhere/c
	cp -p p/b p/elsewhere/copy
	ckcheck update -q S p
	smash p/b 0 100000
	smash p/elsewhere/c
	run -0 --separate-stderr ckcheck scrub -q --repair S
	cmp good/b p/b
	cmp good/c p/elsewhere/c
}

@test "ckcheck scrub: a file that was renamed over another is not corruption" {
	make_archive 100%
	mv p/a p/b # both have the same size and mtime
	run -0 ckcheck scrub -q --repair S
	assert_output_is ''
	cmp good/a p/b
	run -0 ckcheck update --protect 100% S p
	assert_output_is $'MOVED\tp/b\tp/a'
}

@test "ckcheck scrub: a doubtful file is left alone until --restore names it" {
	make_archive 100%
	smash p/a
	touch -d 2019-01-01 p/a
	keep_mtime p/b sh -c 'echo more >>p/b'
	keep_mtime p/c sh -c 'echo shorter >p/c'
	cp -a p before
	for _ in 1 2; do
		run -1 --separate-stderr ckcheck scrub -q --repair S
		assert_equal "$(sort <<<"$output")" $'FAILED\tp/a\nFAILED\tp/b\nFAILED\tp/c'
		assert_stderr_has '--accept PATH'
		assert_stderr_has '--restore PATH'
		diff -r before p
	done
	run -0 --separate-stderr ckcheck scrub --restore p/a --restore ./p/b S
	assert_output_is $'REPAIRED\tp/a\nREPAIRED\tp/b'
	cmp before/b S.recovery/damaged/p/b
	cmp before/c p/c
	run -66 ckcheck scrub --restore p/none S
}

@test "ckcheck scrub: --restore brings back edited and deleted files" {
	make_archive 100%
	echo edit >p/a
	rm -r p/sub
	run -0 --separate-stderr ckcheck scrub -q --restore p S
	assert_output_is $'REPAIRED\tp/a\nREPAIRED\tp/sub/d'
	diff -r good p
	assert_equal "$(stat -c %y p/a p/sub/d)" "$(stat -c %y good/a good/sub/d)"
	assert_file_is S.recovery/damaged/p/a edit
}

@test "ckcheck scrub: damaged recovery files are reported until --repair rewrites them" {
	make_archive
	smash S.recovery/*.vol*.par2 20000
	for _ in 1 2 3 4; do
		ckcheck scrub -q -b 25% S || break
	done
	for _ in 1 2; do
		run -1 --separate-stderr ckcheck scrub -q -b 1% S
		assert_stderr_has '1 damaged or missing recovery set'
	done
	smash p/a
	for harm in : 'rm S.recovery/*.vol*.par2' 'rm S.recovery/????????????????.par2' \
		'rm S.recovery/*.par2' 'truncate -s 0 S.recovery/*.par2'; do
		eval "$harm"
		run -0 --separate-stderr ckcheck scrub -q --repair S
		[[ ${lines[-1]} = $'REPAIRED\t'*S.recovery* ]]
		assert_equal "$(find S.recovery -name '*.par2' -size +0 | wc -l)" 2
		run -0 ckcheck scrub -q S
		assert_output_is ''
	done
	diff -r good p
}

@test "ckcheck scrub: an old set that is kept for a missing file does not replace a damaged set" {
	make_archive
	old=$(cut -f 1 S.recovery/index.tsv)
	rm p/a
	run -1 ckcheck update -q --protect 10% S p
	# The second time, the damaged set is the only one that can repair the doubtful file.
	for harm in : 'tamper p/b; tamper p/b 11'; do
		new=$(cut -f 1 S.recovery/index.tsv | grep -vxF "$old" | head -n 1)
		rm "S.recovery/$new"
		eval "$harm"
		run ckcheck scrub -q --repair S
		assert_compare "$(wc -l <S.recovery/index.tsv)" -ge 2
	done
	run -0 ckcheck scrub -q --restore p/b S
	cmp good/b p/b
}

# rename_set FROM TO: give a set another name, which decides the order in which sets are loaded.
rename_set()
{
	local file

	for file in "S.recovery/${1%.par2}".*; do
		mv "$file" "S.recovery/$2.${file#S.recovery/*.}"
	done
}

@test "ckcheck scrub: the current set is found among many old ones, and is tried first" {
	make_archive
	old=$(cut -f 1 S.recovery/index.tsv)
	rm p/a
	run -1 ckcheck update -q --protect 10% S p
	rename_set "$(cut -f 1 S.recovery/index.tsv | grep -vxF "$old")" 1000000000000000
	# Each update that finds another missing file keeps another old set. Copies stand for those.
	for name in {0,2,3,4,5,6,7,8,9}000000000000000; do
		for file in "S.recovery/${old%.par2}".*; do
			cp "$file" "S.recovery/$name.${file#S.recovery/*.}"
		done
	done
	smash p/b
	run -0 ckcheck scrub -q --restore p/b S
	[[ $output != *'cannot repair'* ]] || fail "$output"
	cmp good/b p/b
}

@test "ckcheck update: a damaged file keeps all its sets when its directory is renamed" {
	make_archive
	old=$(cut -f 1 S.recovery/index.tsv)
	keep_mtime p/a dd if=/dev/zero of=p/a bs=100000 count=1 conv=notrunc status=none
	run -1 ckcheck update -q --protect 10% S p
	rename_set "$(cut -f 1 S.recovery/index.tsv | grep -vxF "$old")" 2000000000000000
	rename_set "$old" 1000000000000000
	# Copies stand for the old sets that earlier updates have kept.
	for file in S.recovery/1000000000000000.*; do
		touch -d '-1 hour' "$file"
		for name in 100000000000000{1..9}; do
			cp -p "$file" "S.recovery/$name.${file#S.recovery/*.}"
		done
	done
	mv p q
	tamper q/b
	tamper q/b 11
	for _ in 1 2; do
		run -1 ckcheck update -q --delete --protect 10% S q
	done
	run -0 ckcheck scrub -q --restore q/b S
	cmp good/b q/b
	cp good/a q/a
	run -0 ckcheck update -q --delete --protect 10% S q
	assert_equal "$(wc -l <S.recovery/index.tsv)" 1
}

@test "ckcheck scrub: unreadable sectors are repaired, and the old version is saved" {
	compile_preload during_read
	make_archive 50%
	inode=$(stat -c %i p/a)
	run -74 during_read /p/a false ckcheck scrub -q S
	run -0 --separate-stderr during_read /p/a '[ "$2" != 0 ]' ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/a'
	assert_compare "$(stat -c %i p/a)" != "$inode"
	diff -r good p
	[ -s S.recovery/damaged/p/a ]
	assert_stderr_has 'is saved as'
}

@test "ckcheck scrub: a bad restore of an unreadable file is not an edit" {
	compile_preload during_read
	make_archive
	run -74 during_read /p/a false ckcheck scrub -q S
	echo partial >p/a
	touch -d tomorrow p/a
	run -1 --separate-stderr ckcheck update -q --dry-run S p
	assert_output_is $'FAILED\tp/a'
	run -1 --separate-stderr ckcheck scrub -q S
	assert_output_is $'FAILED\tp/a'
}

@test "ckcheck scrub: listed hard links stay linked, and others are reported" {
	make_archive
	ln p/a p/sub/link
	ln p/a outside
	ckcheck update -q --protect 10% S p
	smash p/a
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_equal "$(sort <<<"$output")" $'REPAIRED\tp/a\nREPAIRED\tp/sub/link'
	assert_stderr_has '1 other hard link still has the replaced contents'
	cmp good/a p/a
	[ p/a -ef p/sub/link ]
}

@test "ckcheck scrub: a file that is open for writing or edited meanwhile is not replaced" {
	compile_preload during_read
	make_archive
	smash p/a
	case $(stat -f -c %T .) in
	ext2/ext3 | xfs | btrfs | tmpfs | overlayfs)
		run -1 --separate-stderr ckcheck scrub -q --repair S 8>>p/a
		assert_stderr_has 'another process has it open for writing'
		;;
	esac
	python3 -c 'import os; os.open("p", os.O_TMPFILE | os.O_RDWR)' ||
		skip 'this file system does not support O_TMPFILE'
	# The unnamed replacement is read when it is checked, just before the rename.
	run during_read '/p/#' "echo edit >'$PWD/p/a'" ckcheck scrub -q --repair S
	assert_output_has 'changed during the repair'
	assert_file_is p/a edit
	[ ! -e S.recovery/damaged/p/a ]
	run -0 --separate-stderr ckcheck update --accept p/a S p
	assert_output_is $'CHANGED\tp/a'
}

# bats test_tags=slow,ci
@test "ckcheck scrub: a kill at any point of a repair loses nothing" {
	compile_preload die_at
	make_archive
	cp S listed
	for ((point = 1; ; point++)); do
		smash p/a
		cp p/a damaged
		rm -rf S.recovery/damaged
		run env DIE_AT=$point LD_PRELOAD="$PWD/die_at.so" ckcheck scrub -q --repair S
		[ "$status" = 137 ] || break
		cmp -s damaged p/a || { cmp good/a p/a && cmp damaged S.recovery/damaged/p/a; }
		ckcheck update -q S p || true
		cmp listed S
		ckcheck scrub -q --repair S
		cmp good/a p/a
	done
	[ "$status" = 0 ]
	((point > 5))
}

@test "ckcheck scrub: a full disk leaves the corrupt file in place" {
	mkdir p
	unshare -m mount -t tmpfs none p 2>/dev/null || skip_denied mounts
	export -f make_archive smash keep_mtime keep_times
	run -0 --separate-stderr unshare -m bash -ec 'mount -t tmpfs -o size=450K,mode=755 none p
		make_archive; smash p/a; cp p/a damaged
		ckcheck scrub -q --repair S || echo $?
		cmp damaged p/a; ls -A p
		mount -o remount,size=1M p; ckcheck scrub -q --repair S'
	assert_output_is $'FAILED\tp/a\n1\na\nb\nc\nsub\nREPAIRED\tp/a'
	assert_stderr_has 'cannot repair p/a: no space left on device in the directory p'
}

@test "ckcheck scrub: a read-only directory gets a hint" {
	local unprivileged=()

	make_archive
	smash p/a
	chmod 555 p
	[ "$(id -u)" != 0 ] || unprivileged=(setpriv --bounding-set=-dac_override)
	"${unprivileged[@]}" true || skip_denied capabilities
	run --separate-stderr "${unprivileged[@]}" ckcheck scrub -q --repair S
	chmod 755 p
	assert_status 1
	assert_stderr_has 'hint: make its directory writable'
}

@test "ckcheck scrub: root does not write through another user's symbolic link" {
	needs_root
	make_archive 50%
	mkdir trap S.recovery/damaged
	ln -s "$PWD/trap" S.recovery/damaged/p
	smash p/a
	smash p/sub/d
	mv p/sub victim
	ln -s ../victim p/sub
	chown -h 12345 p/sub
	cp victim/d before
	run -1 --separate-stderr ckcheck scrub -q --repair S
	assert_output_has $'REPAIRED\tp/a'
	assert_output_has $'MISSING\tp/sub/d'
	run -1 --separate-stderr ckcheck scrub -q --restore p/sub/d S
	assert_stderr_has 'its path has a symbolic link'
	cmp before victim/d
	assert_no_output ls -A trap
	assert_equal "$(stat -c '%u %a' S.recovery/damaged/p.2/a)" '0 600'
}

@test "ckcheck scrub: what root writes in a user's archive belongs to that user" {
	needs_root
	umask 077
	make_archive
	rm S.recovery/????????????????.par2
	chown -R 12345:12345 p S*
	run -0 ckcheck scrub -q --repair S
	assert_no_output find p S* ! -uid 12345
}

@test "ckcheck update: --protect repairs the corrupt files that it comes across" {
	make_archive 50%
	smash p/a
	echo caption >>p/b
	run -0 --separate-stderr ckcheck update -q --protect 50% S p
	assert_output_is $'REPAIRED\tp/a'
	cmp good/a p/a
	run -0 ckcheck scrub -q S
	assert_output_is ''
}

@test "ckcheck update: a repair that ends in an error gives exit status 74" {
	needs_strace
	make_archive 50%
	smash p/a
	run -1 ckcheck scrub -q S
	run -74 --separate-stderr strace -f -o trace -P "$PWD/p" -e inject=/^rename:error=EIO \
		ckcheck update -q --protect 50% S p
	assert_output_is $'FAILED\tp/a'
}

@test "ckcheck scrub: a failed repair names the moved and edited files that prevent it" {
	mkdir p
	for i in $(seq 20); do
		head -c 40000 /dev/urandom >"p/$i"
	done
	touch -d '2020-01-01 00:00:00.5' p/*
	ckcheck update -q --protect 15% S p
	smash p/1
	mkdir p/moved
	mv p/[2-5] p/moved
	head -c 40000 /dev/urandom >p/6
	run -1 --separate-stderr ckcheck scrub -q --repair S
	assert_stderr_has '5 other files of the set that are missing or edited: p/2, p/3'
	run -0 --separate-stderr ckcheck update -q --delete --protect 15% S p
	assert_output_is $'REPAIRED\tp/1'
}

# make_equal_files DIRECTORY: protect 3000 different files of 4 KiB, which need several sets.
make_equal_files()
{
	mkdir -p "$1"
	head -c $((3000 * 4096)) /dev/urandom | split -d -a 4 -b 4096 - "$1/f"
	touch -d '2020-01-01 00:00:00.5' "$1"/f*
	ckcheck update -q --protect 5% S "$1"
	assert_compare "$(grep -c '\.par2' S.recovery/index.tsv)" -ge 3
}

# bats test_tags=slow,ci
@test "ckcheck scrub: a budget reaches a set although every update rereads its files" {
	# Each scrub reads only p/z, which is listed first, but is not the set's first member.
	mkdir p
	head -c 90000 /dev/urandom >p/z
	ckcheck update -q S p
	head -c 10000 /dev/urandom >p/a
	ckcheck update -q --protect 10% S p
	touch -d '-1 hour' S.recovery/*.par2
	smash S.recovery/*.vol*.par2
	for _ in {1..20}; do
		chmod u+r p/a p/z
		ckcheck update -q --protect 10% S p
		run ckcheck scrub -q -b 10% S
		[ "$status" -eq 0 ] || break
	done
	assert_output_has '1 damaged or missing recovery set'
}

@test "ckcheck scrub: --restore does not read the unchanged files of other sets" {
	for directory in p .; do
		mkdir "$BATS_TEST_TMPDIR/in-$directory"
		cd "$BATS_TEST_TMPDIR/in-$directory"
		make_equal_files "$directory"
		rm "$directory/f0500"
		# A process inherits the counts of the children that it has waited for.
		run -0 sh -c 'ckcheck scrub -q --restore "$1/f0500" S >/dev/null &&
			grep rchar /proc/$$/io' sh "$directory"
		[ "${output#rchar: }" -le $((3000 * 4096)) ] || fail "$directory: $output"
		ckcheck check -q S
	done
}

@test "ckcheck scrub: --restore lists a directory once for all files that a set lacks" {
	needs_program strace
	make_archive 100%
	rm p/a
	export ASAN_OPTIONS=detect_leaks=0 # that check does not work under strace
	strace -f -y -o one -e trace=getdents64 ckcheck scrub -q --restore p/a S
	rm p/[abc]
	strace -f -y -o three -e trace=getdents64 \
		ckcheck scrub -q --restore p/a --restore p/b --restore p/c S
	assert_equal "$(grep -c '/p>.* = 0$' three)" "$(grep -c '/p>.* = 0$' one)"
	diff -r good p
}

@test "ckcheck scrub: an unchanged file supplies blocks if the recovery blocks are too few" {
	make_archive
	cp p/a p/edited
	smash p/edited
	ckcheck update -q --recovery-dir none S p
	rm p/a
	run -0 ckcheck scrub -q --restore p/a S
	cmp good/a p/a
}
