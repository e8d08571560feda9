# The safety features of ckcheck update: the guard, --dry-run and the previous manifest.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# fill DIRECTORY COUNT: create the files 1 to COUNT, with distinct contents and old mtimes.
fill()
{
	local i

	mkdir -p "$1"
	for ((i = 1; i <= $2; i++)); do
		printf '%-100s' "$1/$i" >"$1/$i"
	done
	touch -d "2020-01-01 12:0$((fills++)):00.123456789" "$1"/*
}

# Create the manifest S of the tree p, and keep a copy.
record()
{
	ckcheck update -q S p
	cp S old
}

# edit FILE...: append a line to each file.
edit()
{
	echo edited | tee -a "$@" >/dev/null
}

expect_silence()
{
	run -0 --separate-stderr ckcheck update -q --delete "$@" S p
	assert_output_is ''
	assert_stderr_is ''
	ckcheck audit -q S p
}

# expect_stop TEXT OPTION...: repeated updates stop with TEXT, and leave the manifest alone.
expect_stop()
{
	for _ in 1 2; do
		run -77 --separate-stderr ckcheck update -q --delete "${@:2}" S p
		assert_output_is ''
		assert_stderr_has "$1"
		assert_stderr_has '--force'
		assert_stderr_has 'scrub --restore PATH; do not restore the manifest'
		cmp S old
	done
}

# bats test_tags=slow
@test "ckcheck update: the guard lets ordinary changes pass in silence" {
	fill p/a 35
	fill p/b 5
	record
	rm p/a/{1,2,3}
	edit p/a/4
	expect_silence
	rm -r p/b
	expect_silence
	fill p/new 100
	mkdir p/moved
	mv p/a/* p/moved
	expect_silence
	# Renumbering changes the contents under every name.
	for ((i = 100; i > 0; i--)); do
		mv p/new/$i p/new/$((i + 1))
	done
	expect_silence
}

@test "ckcheck update: the guard ignores a few files that leave a directory" {
	fill p/a 100
	fill p/renamed 1
	fill p/deleted 1
	fill p/inbox 5
	fill p/replaced 10
	record
	tr 0-9 a-j <p/renamed/1 >p/renamed/final
	echo more >>p/renamed/final
	mv p/inbox/{1,2} p
	rm p/renamed/1 p/deleted/1 p/inbox/* p/replaced/*
	echo new >p/replaced/new
	run -0 ckcheck scrub -q S
	assert_output_is ''
	expect_silence
}

@test "ckcheck update: the guard stops for an emptied directory if the state is lost" {
	fill p/a 100
	fill p/disk/x 10
	record
	mv p/disk away
	mkdir p/disk
	rm S.state # which shows that p/disk was no mount point
	expect_stop 'missing from 1 directory (is a disk not mounted?): p/disk'
	assert_stderr_has $'\nhint: if '
	[[ $stderr != *'ckcheck: hint'* ]]
	rmdir p/disk
	ln -s /nonexistent p/disk
	expect_stop ': p/disk'
	rm p/disk
	mkdir p/disk
	expect_silence --accept p/disk
}

@test "ckcheck update: the guard stops for a mount point or an operand of any size" {
	unshare -m mount -t tmpfs none . 2>/dev/null || skip_denied mounts
	fill p/a 100
	fill q 1
	mkdir p/disk
	unshare -m sh -ec 'mount -t tmpfs none p/disk; mkdir p/disk/x; echo 1 >p/disk/x/1
		ckcheck update -q S p q
		rm -r p/disk/x; ckcheck update -q --dry-run --delete --force S p
		! ckcheck update -q --dry-run --delete S p'
	cp S old
	echo stray >p/disk/stray
	expect_stop '(is a disk not mounted?): p/disk'
	rm -r p/disk
	expect_stop '(is a disk not mounted?): p/disk'
	run -1 --separate-stderr ckcheck scrub -q S
	assert_stderr_has 'listed files are missing from p/disk'
	rm -r q
	run -74 --separate-stderr ckcheck update -q --delete --accept p/disk S p q/
	assert_stderr_has '(is a disk not mounted?): q'
}

@test "ckcheck: without operands, the guard applies to those of earlier updates" {
	fill p 12
	fill disk 3
	ln -s "$PWD/disk" q
	ckcheck update -q S p q
	mv disk unmounted
	run -1 --separate-stderr ckcheck scrub -q S
	assert_stderr_has 'listed files are missing from q'
	run -77 --separate-stderr ckcheck update -q --delete S
	assert_stderr_has '(is a disk not mounted?): q'
}

@test "ckcheck update: the guard stops for ransomware in a small tree" {
	fill p 12
	record
	edit p/*
	expect_stop '12 of 12 files changed or vanished, and the limit is 5'
	assert_stderr_has '--max-changes 12'
	for f in p/*; do
		tr 0-9 a-j <"$f" >"$f.locked"
		rm "$f"
	done
	expect_stop '12 vanished: p/1, '
	run -77 ckcheck update S p
	assert_output_has $'MISSING\tp/1'
	cmp S old
	expect_silence --force
	cmp S.previous old
}

@test "ckcheck update: the guard stops for ransomware that renames files and keeps their mtimes" {
	fill p 12
	record
	for f in p/*; do
		rot "$f"
		mv "$f" "$f.locked"
	done
	run -77 --separate-stderr ckcheck update -q --delete S p
	assert_stderr_has '12 of 12 files changed or vanished'
	cmp S old
}

@test "ckcheck update: the guard counts the files that a merge of directories overwrites" {
	fill p/a 12
	fill p/b 12
	record
	mv p/a/* p/b
	expect_stop '12 of 24 files changed or vanished, and the limit is 6'
	expect_silence --accept p/b

	# These moves overwrite nothing, and only a few files.
	fill p/a 12
	record
	mv p/b p/c
	mv p/a p/b
	expect_silence
	mv p/b/{1,2,3} p/c
	expect_silence
}

@test "ckcheck update: the guard counts the files that a chain of renames overwrites" {
	fill p/a 12
	fill p/b 12
	fill p/c 12
	record
	rm -r p/a
	mv p/b p/a
	mv p/c p/b
	expect_stop '12 of 36 files changed or vanished, and the limit is 9'
	expect_silence --accept p/a

	# A rotation counts only once for each chain.
	rm -r p/a
	mv p/b p/a
	fill p/b 12
	expect_silence --max-changes 12
}

@test "ckcheck update: a file that became empty keeps its checksum and its protection" {
	fill p 40
	: >p/empty
	ckcheck update -q --protect 20% S p
	cp p/7 original
	touch p/empty
	: >p/7
	edit p/8
	echo new >p/new
	run -1 --separate-stderr ckcheck update -q --delete --protect 20% S p
	assert_output_is $'EMPTIED\tp/7'
	assert_stderr_has $'1 file became empty: p/7\nhint: '
	run -1 ckcheck scrub -q --repair S
	[ ! -s p/7 ]
	grep -e p/8 -e p/new S | sha256sum -c | grep -c OK | grep -x 2
	run -2 ckcheck status --exit-code S
	assert_output_has 'the last update did not record a file that became empty'
	assert_output_has ' unprotected_files=0 '
	for size in 0 1; do # a partial restore is not an edit
		head -c $size original >p/7
		run -1 --separate-stderr ckcheck update -q --delete --protect 20% S p
		assert_output_is $'FAILED\tp/7'
	done
	ckcheck scrub --restore p/7 S
	cmp p/7 original
	expect_silence --protect 20%
	ckcheck status S
	rm p/7
	touch p/7
	run -1 ckcheck update -q --accept p/8 S p
	expect_silence --protect 20% --accept p/7
}

@test "ckcheck update: --max-changes and --accept adjust the limit" {
	fill p/a 20
	fill p/b 20
	record
	edit p/a/{1..9}
	rm p/b/{1,2}
	for limit in 11 27.5%; do
		run -0 ckcheck update --dry-run --delete --max-changes $limit S p
	done
	run -0 ckcheck update --dry-run --delete --accept p/b S p
	expect_stop '11 of 40 files changed or vanished, and the limit is 10'
	expect_stop 'the limit is 10' --max-changes 27%
	run -77 ckcheck update -q --delete --max-changes 1 --accept p/a S p
	assert_output_has '2 of 40 files'
	for limit in '' -1 101% 5K; do
		run -64 ckcheck update --max-changes="$limit" S p
	done
	ckcheck update -q --delete --accept p/a --accept p/b S p
	expect_silence
}

@test "ckcheck update: the default limit is 200 files in a tree of thousands" {
	mkdir p
	seq -f p/%.0f 5000 | xargs touch -d 2020-01-01
	record
	rm p/{4001..4200}
	ckcheck update -q --dry-run --delete S p
	rm p/4201
	expect_stop '201 of 5000 files changed or vanished, and the limit is 200'
}

@test "ckcheck update: checkpoints record nothing that the guard would stop" {
	compile_preload fast_clock
	fill p 12
	record
	edit p/{1..6}
	rm p/{7,8}
	fill p/new 3
	run -77 env LD_PRELOAD="$PWD/fast_clock.so" ckcheck update --delete -j 1 S p
	grep -v p/new/ S | cmp - old
	assert_equal "$(grep -c p/new/ S)" 3
	cmp S.previous old
	cp S old
	expect_stop '8 of 15 files'
}

@test "ckcheck update: --dry-run gives the same verdicts and status, and writes nothing" {
	compile_preload fast_clock
	mkdir home
	# compare STATUS OPTION...: a dry run predicts a real one.
	compare()
	{
		local before predicted

		before=$(find home -printf '%p %i %C@\n')
		run "-$1" env LD_PRELOAD="$PWD/fast_clock.so" \
			ckcheck update --dry-run "${@:2}" home/S p
		predicted=$output
		assert_equal "$(find home -printf '%p %i %C@\n')" "$before"
		run "-$1" ckcheck update "${@:2}" home/S p
		assert_output_is "$predicted"
	}
	fill p 12
	compare 0
	edit p/1
	mv p/2 p/moved
	rm p/3
	echo new >p/new
	compare 0 --delete
	tamper p/4
	compare 1
	edit p/*
	compare 77
}

@test "ckcheck update: keeps the previous manifest, with its mode, until the next change" {
	fill p 3
	ckcheck update -q p/S p
	[ ! -e p/S.previous ]
	chmod 600 p/S
	cp -p p/S old
	edit p/1
	for _ in 1 2; do
		ckcheck update -q p/S p
		cmp p/S.previous old
	done
	assert_equal "$(stat -c '%a %y' p/S.previous)" "$(stat -c '%a %y' old)"
	assert_equal "$(wc -l <p/S)" 3
	ckcheck audit -q p/S p
}

@test "ckcheck update: rewrites nothing if nothing has changed since files were just written" {
	mkdir p
	echo 1 >p/1
	echo 2 >p/2
	touch -d "@$(date +%s)" p/2 # as on a file system with coarse timestamps
	touch -d tomorrow p/3
	record
	(($(date +%s) >= $(stat -c %Y p/2) + 2))
	before=$(stat -c '%i %z' S && stat -c %i S.state)
	if [ "$HOLDFAST_MODE" = release ] && strace -o trace true 2>/dev/null; then
		strace -f -e trace=openat -o trace ckcheck update S p
		run -1 grep '"p/[123]"' trace
	fi
	expect_silence
	assert_equal "$(stat -c '%i %z' S && stat -c %i S.state)" "$before"
}

@test "ckcheck update: skips the damaged originals that repair leaves" {
	fill p 3
	echo photo >p/car.damaged
	record
	ckcheck protect -o set.par2 --redundancy 100 p/[123]
	for _ in 1 2; do
		rot p/1 "$((++offset))"
		ckcheck repair set.par2
	done
	run -0 --separate-stderr ckcheck update S p
	assert_output_is ''
	assert_stderr_has '2 damaged originals of a repair skipped: p/1.damaged, p/1.damaged-2'
	cmp S old
	grep -q car.damaged S
	run -0 --separate-stderr ckcheck update --accept p/1.damaged S p
	assert_output_is $'NEW\tp/1.damaged'
}

@test "ckcheck update: the guard stops if a few large files take most of the bytes with them" {
	fill p 40
	truncate -s 20M p/large
	truncate -s 1M p/large2
	truncate -s 2M p/large3
	touch -d 2020-01-01 p/large*
	record
	rm p/large*
	run -0 ckcheck update --dry-run --delete --accept p/large2 --accept p/large3 S p
	run -0 ckcheck update --dry-run --delete --max-changes 100% S p
	expect_stop '3 files vanished or shrank, and lost 24117248 of 24121248 bytes: p/large, '
	assert_stderr_has '--max-changes 100%'
	expect_stop 'lost 24117248 of' --max-changes 10
	run -2 ckcheck status --exit-code S
	echo cut | tee p/large p/large2 p/large3
	expect_stop 'lost 24117236 of 24121248 bytes'
	expect_silence --force
}

@test "ckcheck update: the guard lets large files be edited and moved, and one be deleted" {
	fill p 40
	truncate -s 20M p/database
	truncate -s 2M p/image
	truncate -s 3M p/film
	touch -d 2020-01-01 p/{database,image,film}
	record
	edit p/{database,image,film}
	expect_silence
	mv p/image p/image2
	mv p/film p/film2
	truncate -s 10M p/database
	expect_silence
	rm p/database p/1
	expect_silence
}

@test "ckcheck update: a file that a checkpoint has added is no witness" {
	compile_preload fast_clock
	fill p 2
	record
	mv p away
	fill p/stray 3
	run -77 env LD_PRELOAD="$PWD/fast_clock.so" ckcheck update --delete -j 1 S p
	grep -q p/stray/ S
	cp S old
	expect_stop 'is a disk not mounted?'
}
