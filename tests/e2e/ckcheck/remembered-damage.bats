# Once update or scrub has reported damage, no unattended run discards the file's checksum or
# recovery data, or calls the archive ok.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

setup()
{
	local i

	setup_directory
	mkdir p
	for i in {1..12}; do
		printf '%-5000s' "$i" >"p/$i"
	done
	touch -d '2020-01-01 12:00:00.123456789' p/*
	ckcheck update -q --protect 50% S p
	cp -a p backup
}

teardown()
{
	[ -z "${tmpfs:-}" ] || rm -rf "$tmpfs"
}

update()
{
	ckcheck update -q --delete --protect 50% "$@" S p
}

overwrite()
{
	echo garbage | tee "$@" >/dev/null
}

# assert_remembered STATUS: the nightly jobs keep failing, and p/1 can still be restored.
assert_remembered()
{
	for _ in 1 2; do
		run "-$1" update
		run -2 ckcheck status --exit-code S
		run -1 ckcheck scrub -q --repair S
		run -2 ckcheck status --exit-code S
	done
	ckcheck scrub -q --restore p/1 S
	cmp p/1 backup/1
	update
	ckcheck scrub -q S
	ckcheck status S
}

@test "ckcheck update: a partial restore does not end a stop" {
	overwrite p/{1..8}
	run -77 update
	[[ $output == *'scrub --restore'*--accept*--force* ]]
	cp -a backup/{2..8} p
	run -77 update --max-changes 100%
	assert_remembered 77
}

@test "ckcheck update: renaming another file over a victim does not end a stop" {
	overwrite p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	mv p/12 p/1
	run -77 update
}

@test "ckcheck update: after a stop, --accept DIRECTORY lists what it records" {
	overwrite p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	run -0 update --accept p
	assert_output_is $'ACCEPTED\tp/1'
}

@test "ckcheck update: a repeated stop does not rewrite the state" {
	overwrite p/{1..8}
	run -77 update
	ln S.state before
	run -77 update
	[ S.state -ef before ]
}

@test "ckcheck update: a stop outlasts an error, and the loss of the state" {
	rm p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	run -66 update -C absent
	run -2 ckcheck status --exit-code S
	rm S.state
	assert_remembered 77
}

@test "ckcheck update: a stopped update replaces a lost or damaged copy of the state" {
	rm p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	for lose in rm overwrite; do
		"$lose" S.recovery/state
		run -77 update
		rm S.state
		run -77 update
	done
	assert_remembered 77
}

@test "ckcheck update: a stop is recorded without a state, but a missing state is no stop" {
	rm S.state S.recovery/state
	echo edit >>p/12
	update
	rm S.state S.recovery/state
	overwrite p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	run -77 update
}

@test "ckcheck update: a dry run starts no stop, and accepting every change ends one" {
	overwrite p/{1..8}
	run -77 update --dry-run
	update --max-changes 8
	rm p/{1..8}
	run -77 update
	printf 'p/%s\n' {2..8} >names
	run -77 update --accept-from names
	update --accept-from names --accept p/1
	echo edit >>p/12
	update
}

@test "ckcheck update: a file that is still being written does not end a stop" {
	compile_preload during_read
	overwrite p/{1..8}
	run -77 update
	cp -a backup/{2..8} p
	# shellcheck disable=SC2016 # a script
	run -77 during_read p/1 '[ "${1##*/}:$2" != 1:0 ] || echo more >>"$1"' update
	assert_remembered 77
}

@test "ckcheck update: a deleted FAILED file stays, also with --force or --accept DIRECTORY" {
	rot p/1
	run -1 ckcheck scrub -q S
	rm p/1 S.state
	run -1 update --force
	assert_output_has 'at once'
	run -1 update --accept p
	ckcheck status S | grep $'^missing\tp/1\t'
	assert_remembered 1
}

@test "ckcheck update: --accept DIRECTORY does not record a file that has FAILED before" {
	overwrite p/1
	touch -d 2019-01-01 p/1
	run -1 update
	run -1 update --accept p
	assert_remembered 1
}

@test "ckcheck update: renaming another file over a FAILED one does not release it" {
	tamper p/1
	run -1 update
	mv p/2 p/1
	run -1 ckcheck scrub -q S
	cp -a backup/2 p
	assert_remembered 1
}

@test "ckcheck update: a file that was renamed over a FAILED one keeps its own checksum" {
	tamper p/1
	run -1 update
	mv p/2 p/1
	run -1 update
	run -1 update
	ckcheck scrub -q --restore p/1 --restore p/2 S
	cmp p/1 backup/1
	cmp p/2 backup/2
}

# move_over_failed: rename p/2 over p/1, after an update has reported p/1 as FAILED.
move_over_failed()
{
	tamper p/1
	run -1 update
	mv p/2 p/1
}

# assert_kept STATUS: updates with this exit status keep the checksum of p/2.
assert_kept()
{
	for _ in 1 2; do
		run "-$1" update
		grep -q 'p/2$' S
	done
}

@test "ckcheck update: a file that was renamed over a FAILED one and edited keeps its checksum" {
	move_over_failed
	echo more >>p/1
	assert_kept 1
	cp -a backup/1 p/1
	assert_kept 1
}

@test "ckcheck update: a scrub does not hide that a file was renamed over a FAILED one" {
	move_over_failed
	run -1 ckcheck scrub -q S
	assert_kept 1
}

@test "ckcheck update: a restore does not hide that a file was renamed over a FAILED one" {
	move_over_failed
	run -1 ckcheck scrub -q S
	ckcheck scrub -q --restore p/1 S
	assert_kept 1
}

@test "ckcheck update: a chain of renames that ends at a FAILED file loses no checksum" {
	cp S before
	move_over_failed
	mv p/3 p/2
	mv p/4 p/3
	assert_kept 1
	cmp S before
	ckcheck scrub -q --restore p S
	diff -r p backup
}

# rotate FIRST LAST: give the files p/FIRST to p/LAST-1 the next number, and create a new p/FIRST.
rotate()
{
	local i

	for ((i = $2; i > $1; i--)); do
		mv "p/$((i - 1))" "p/$i"
	done
	echo "$((++rotations))" >"p/$1"
}

@test "ckcheck update: a failure does not spread along a chain of renames" {
	cp S before
	tamper p/7
	run -1 update
	rotate 1 7
	touch -d 2010-01-01 p/1
	for _ in 1 2; do
		run -1 --separate-stderr update
		assert_equal "$output" $'FAILED\tp/7'
		run -1 ckcheck scrub -q S
		run -1 ckcheck status S
		assert_equal "$(grep ^waiting <<<"$output" | cut -f 2)" "$(printf 'p/%s\n' {1..6})"
	done
	cmp S before
	update --accept p/7
	ckcheck audit -q S p
	run -0 ckcheck status S
	[[ $output != *waiting* ]]
}

@test "ckcheck update: a failure does not spread in further rotations" {
	cp S before
	tamper p/3
	run -1 update
	for _ in 1 2 3 4; do
		rotate 1 3
		run -1 --separate-stderr update
		assert_equal "$output" $'FAILED\tp/3'
		assert_stderr_has 'renamed to names that had failed: p/3;'
	done
	cmp S before
	update --accept p/3
	ckcheck audit -q S p
}

@test "ckcheck update: a damaged newest file does not fail each name that it passes through" {
	touch p/1
	update
	tamper p/1
	run -1 update
	for number in 2 3 4 4; do
		rotate 1 4
		run -1 --separate-stderr update --max-changes 100%
		assert_equal "$(sort <<<"$output")" $'FAILED\tp/1\nFAILED\tp/'"$number"
	done
	update --accept p/1 --accept p/4
	ckcheck audit -q S p
}

@test "ckcheck update: accepting a FAILED name does not accept a damaged file that has taken it" {
	touch p/6
	update
	cp -p p/6 good
	tamper p/7
	run -1 update
	rotate 1 7
	tamper p/7
	run -1 update
	run -1 update --accept p/6
	run -1 --separate-stderr update --accept p/7
	assert_equal "$output" $'FAILED\tp/7'
	assert_equal "$(grep ' p/7$' S)" "$(sha256sum <good | sed 's,-$,p/7,')"
	update --accept p/7
}

@test "ckcheck update: a damaged file fails under its new name if its old name is restored" {
	tamper p/1
	run -1 update
	mv p/1 p/bad
	cp -p backup/1 p/1
	for hint in 'delete it and run the update with --delete --accept PATH' '--restore PATH'; do
		run -1 --separate-stderr update
		assert_equal "$output" $'FAILED\tp/bad'
		assert_stderr_has "$hint"
	done
	rm p/bad
	update --accept p/bad
	ckcheck audit -q S p
}

@test "ckcheck update: a second FAILED file in a waiting chain keeps its checksum" {
	touch p/1
	update
	tamper p/1
	tamper p/7
	run -1 update
	rotate 1 7
	run -1 update
	run -1 --separate-stderr update --accept p/1 --accept p/7
	assert_equal "$output" $'FAILED\tp/2'
	assert_equal "$(grep ' p/2$' S)" "$(sha256sum <backup/1 | sed 's,-$,p/2,')"
}

@test "ckcheck update: one --accept records a rename over a FAILED file and its successor" {
	tamper p/2
	run -1 update
	rotate 1 2
	run -1 update
	update --accept p/2
	ckcheck audit -q S p
}

@test "ckcheck update: an intact copy of a FAILED file does not free its name" {
	tamper p/1
	run -1 update
	cp -a backup/1 p/copy
	echo more >>p/1
	assert_remembered 1
}

@test "ckcheck update: the failure of an emptied log does not spread to the rotated logs" {
	: >p/1
	run update
	assert_output_has $'EMPTIED\tp/1'
	for _ in 1 2 3; do
		echo more >>p/1
		run -1 update
		rotate 1 4
		run -1 --separate-stderr update
		assert_output_is $'FAILED\tp/1'
	done
}

@test "ckcheck update: a new hard link to a damaged file gets the old checksum" {
	rot p/1
	ln p/1 p/first
	run -1 update
	assert_output_has $'FAILED\tp/first'
	ln p/1 p/second
	ln -f p/1 p/2
	run -1 update --max-changes 100%
	run -1 grep -F "$(sha256sum <p/1 | cut -c -64)" S
	ckcheck scrub -q --restore p/first --restore p/second S
	cmp p/first backup/1
	cmp p/second backup/1
}

@test "ckcheck update: a snapshot from before a repair fails, even with a coarse mtime" {
	local repair day=0

	touch -d 2020-01-01 p/1
	update
	ckcheck protect -o set.par2 p/1
	for repair in 'scrub --restore=p/1 S' 'scrub --repair S' 'repair set.par2'; do
		mkdir "day$((++day))"
		ln p/1 "day$day/link"
		update # records the new ctime
		rot p/1
		mv "day$day" p
		cp -p p/2 "p/day$day/1" # unrelated, with the same name, size and mtime
		touch -r p/1 "p/day$day/1"
		# shellcheck disable=SC2086 # several words
		ckcheck $repair
		run -1 --separate-stderr update
		assert_equal "$output" $'FAILED\t'"p/day$day/link"
		ckcheck scrub -q --restore "p/day$day/link" S
		cmp "p/day$day/link" backup/1
	done
}

@test "ckcheck update: a snapshot from before a repair is no edit of the name that it takes" {
	touch -d 2021-01-01 p/1
	update
	rot p/1
	ln -f p/1 p/2
	ckcheck scrub -q --restore p/1 S
	run -1 update
	assert_output_has $'FAILED\tp/2'
}

@test "ckcheck: the hints for a rotation over a FAILED file lead to the right --accept" {
	tamper p/7
	run -1 update
	rotate 1 7
	for _ in 1 2; do
		run -1 update
		assert_output_has 'renamed to names that had failed: p/7;'
	done
	run -1 ckcheck scrub -q S
	assert_output_has 'first run the usual update command'
	run -1 ckcheck status S
	assert_output_has 'first run the usual update command'
	rm -r S.recovery
	run -1 ckcheck scrub --restore p/6 S
	[[ $output != *'saved old version'* ]]
}

@test "ckcheck scrub: files that were renumbered in place need only an update" {
	local i

	for i in 1 2 3; do
		touch -d "2020-02-0$i" "p/$i" "backup/$i"
	done
	update
	cp -p backup/1 p/2
	cp -p backup/2 p/3
	cp -p backup/3 p/1
	run -0 ckcheck scrub --repair S
	assert_equal "$(grep -c ^EDITED <<<"$output")" 3
	update
	ckcheck scrub -q S
}

@test "ckcheck update: a new hard link to a doubtful file with an older mtime fails" {
	overwrite p/1
	touch -d 2010-01-01 p/1
	ln p/1 p/link
	run -1 update
	assert_output_has $'FAILED\tp/link'
}

@test "ckcheck update: a hard link to a damaged file fails if it arrives without a new ctime" {
	mkdir outside
	ln p/1 outside/link
	update
	rot p/1
	mv outside p
	run -1 ckcheck update -q --recovery-dir none S p
	assert_output_has $'FAILED\tp/outside/link'
}

@test "ckcheck update: a new hard link to a damaged file fails after the listed name is restored" {
	mkdir p/day2 p/day3
	rot p/1
	ln p/1 p/day2
	ln p/1 p/day3
	ckcheck scrub -q --restore p/1 S
	run -1 update --max-changes 100%
	assert_output_has $'FAILED\tp/day2/1'
	assert_output_has $'FAILED\tp/day3/1'
	ckcheck scrub -q --restore p/day2/1 --restore p/day3/1 S
	update
	cmp p/day3/1 backup/1
}

@test "ckcheck update: a damaged copy of a listed file is not taken for a new file in a free name" {
	local mtime

	touch -d '2010-01-01 12:00:00.123456789' p/3
	update
	mv p/2 p/0
	head -c 100 p/3 >p/2
	rm p/3
	for mtime in 12:00:00.123456789 12:00:00; do # as it was, and rounded
		touch -d "2010-01-01 $mtime" p/2
		run -1 update --dry-run
		assert_output_has $'FAILED\tp/2'
	done
}

@test "ckcheck update: a truncated file is not the move of an empty file with the same mtime" {
	touch -r p/1 p/empty
	update
	echo text >p/empty
	keep_mtime p/1 truncate -s 0 p/1
	run -1 update
	assert_output_has $'FAILED\tp/1'
}

@test "ckcheck update: an older file can take the name of a file that has moved" {
	rotate 1 2
	touch -d 2010-01-01 p/1
	update
	ckcheck audit -q S p
}

@test "ckcheck update: files that are renumbered in place have moved" {
	for i in 1 2 3; do
		touch -d "2020-02-0$i 12:00:00" "p/$i" "backup/$i"
	done
	update
	cp -p backup/1 p/2
	cp -p backup/2 p/3
	cp -p backup/3 p/1
	update --max-changes 0
	ckcheck audit -q S p
	# A damaged file must not pass for a new one that takes a free name.
	cp -p backup/3 p/2
	cp -p backup/1 p/3
	cp -p backup/2 p/1
	tamper p/1
	run -1 update
	assert_output_has $'FAILED\tp/1'
}

@test "ckcheck update: a damaged file keeps its checksum if it gets the inode of its new name" {
	touch -d '2020-02-01 12:00:00.123456789' p/1
	update
	cp -p p/1 p/2
	tamper p/2
	rm p/1
	run -1 update
	ckcheck scrub -q --restore p/2 S
	cmp p/2 backup/1
}

@test "ckcheck update: neither a scrub nor a restore hides a chain of renames" {
	cp S before
	move_over_failed
	mv p/3 p/2
	run -1 ckcheck scrub -q S
	assert_kept 1
	cmp S before
	tamper p/5
	run -1 update
	mv p/6 p/5
	echo new >p/6
	ckcheck scrub -q --restore p/5 S
	assert_kept 1
	cmp S before
}

@test "ckcheck update: a chain of renames loses no checksum if a file was also edited" {
	cp S before
	move_over_failed
	echo more >>p/1
	mv p/3 p/2
	run -1 update
	ckcheck scrub -q --restore p/1 S
	assert_kept 1
	cmp S before
}

@test "ckcheck update: a scrub does not hide the old name of an edited file in such a chain" {
	cp S before
	move_over_failed
	echo more >>p/1
	mv p/3 p/2
	run -1 ckcheck scrub -q S
	ckcheck scrub -q --restore p/1 S
	assert_kept 1
	cmp S before
}

@test "ckcheck update: a chain of renames loses no checksum if its end fails only now" {
	cp S before
	tamper p/2
	mv p/2 p/1
	mv p/3 p/2
	assert_kept 1
	cmp S before
}

@test "ckcheck scrub --restore: a file that was moved into a restored directory stays listed" {
	mkdir p/d
	mv p/1 p/d
	update
	mv p/2 p/d/1
	run -0 ckcheck scrub --restore p/d S
	assert_output_has 'p/2 was moved over p/d/1'
	assert_kept 1
}

@test "ckcheck update: a cycle of renames behind a FAILED file is followed only once" {
	needs_strace
	tamper p/1
	run -1 update
	mv p/2 t
	mv p/3 p/2
	mv t p/3
	ln -f p/3 p/1
	seq -f '# %g' 1000 >>S
	run -1 strace -f -o trace ckcheck update -q S p
	(($(grep -c '"\(p/\)\?2"' trace) < 100))
}

# The limit is far above the normal CPU time, but too low to search all entries at each step.
# bats test_tags=slow
@test "ckcheck update: a long chain of renames onto a FAILED file takes linear time" {
	tmpfs=$(mktemp -d /dev/shm/holdfast-chain-XXXXXX) || skip '/dev/shm is not writable'
	cd "$tmpfs"
	mkdir q
	seq 60000 | split -l 1 -a 5 -d - q/
	ckcheck update -q Q q
	cp Q before
	tamper q/59999 0
	run -1 ckcheck update -q Q q
	perl -e 'rename sprintf("q/%05d", $_), sprintf("q/%05d", $_ + 1) for reverse 0 .. 59998'
	run -1 prlimit --cpu=20 sh -c 'ckcheck update -q Q q >rows'
	cmp Q before
}

@test "ckcheck update: a FAILED name with a new file suspends --delete until nothing is missing" {
	move_over_failed
	sed -i s/2/edited/ p/1 # this creates another inode
	run -1 ckcheck scrub -q S
	assert_kept 1
	run -1 update --accept p/2
	rm p/3
	run -1 update
	run -1 grep 'p/[23]$' S
}

@test "ckcheck update: a FAILED file may be any missing file that has never been read" {
	ckcheck sum -r -o S p
	mv p/2 p/1
	assert_kept 1
}

@test "ckcheck update: a FAILED file that stays in place does not suspend --delete" {
	tamper p/1
	for i in 2 3; do
		rm "p/$i"
		run -1 update
		run -1 grep "p/$i\$" S
	done
}

@test "ckcheck update: a FAILED file with a newer mtime keeps its checksum when it is renamed" {
	tamper p/1
	run -1 update
	touch p/1
	run -1 update
	mv p/1 p/renamed
	run -1 update
	assert_output_has $'FAILED\tp/renamed'
	ckcheck scrub -q --restore p/renamed S
	cmp p/renamed backup/1
	update
}

@test "ckcheck update: a FAILED file stays FAILED if it is edited and renamed over another" {
	tamper p/1
	run -1 update
	touch p/1
	run -1 update
	mv p/1 p/2
	run -1 update
	assert_output_has $'FAILED\tp/2'
	echo more >>p/2
	mv p/2 p/renamed
	run -1 update
	assert_output_has $'FAILED\tp/renamed'
	ckcheck scrub -q --restore p/renamed S
	cmp p/renamed backup/1
	update
}

@test "ckcheck update: a scrub of its old name does not hide that a FAILED file was renamed" {
	tamper p/1
	run -1 update
	touch p/1
	mv p/1 p/renamed
	echo new >p/1
	run -1 ckcheck scrub -q S
	run -1 update
	assert_output_has $'FAILED\tp/renamed'
}

@test "ckcheck update: a scrub does not give a FAILED entry the file of a similar entry" {
	tamper p/1
	run -1 update
	mv p/1 p/renamed
	mv p/2 p/1
	run -1 ckcheck scrub -q S
	run -1 update
	assert_output_has $'FAILED\tp/renamed'
}

@test "ckcheck update: a FAILED file stays FAILED if it is renamed on a new disk" {
	touch -d '2020-02-01 12:00:00' p/1
	update
	tamper p/1
	run -1 ckcheck scrub -q S
	mkdir disk
	cp -a p S* disk
	cd disk
	run -1 ckcheck scrub -q S
	mv p/1 p/renamed
	run -1 update
	assert_output_has $'FAILED\tp/renamed'
}

@test "ckcheck update: damage to a file does not fail the entry of its former name" {
	mv p/1 p/renamed
	echo more >>p/renamed
	run ckcheck update -q --protect 50% S p
	tamper p/renamed
	run -1 ckcheck update -q --protect 50% S p
	run -1 ckcheck update -q --protect 50% S p
	update --accept p/renamed
}

@test "ckcheck scrub --restore: a file that was moved back to its former name stays listed" {
	mv p/2 p/renamed
	echo more >>p/renamed
	run ckcheck update -q --protect 50% S p
	mv p/renamed p/2
	ckcheck scrub -q --restore p/2 S
	run -1 update
	grep -q p/renamed S
}

@test "ckcheck scrub --restore: an intact file with the inode of another entry fails nothing" {
	# Exchange the inodes of two files, as the extraction of a backup can.
	mv p/1 t
	mv p/2 p/1
	mv t p/2
	cp -p backup/1 backup/2 p
	run -0 ckcheck scrub -q --restore p/1 S
	[[ $output != *'moved over'* ]]
	run ckcheck status --exit-code S
	((status < 2))
}

# The limit is far above the normal CPU time, but too low to search all links for each one.
# bats test_tags=slow
@test "ckcheck scrub --restore: many hard links take linear time" {
	tmpfs=$(mktemp -d /dev/shm/holdfast-links-XXXXXX) || skip '/dev/shm is not writable'
	cd "$tmpfs"
	mkdir q
	echo data >q/0
	perl -e 'link "q/0", "q/$_" or die for 1 .. 180000'
	ckcheck update -q Q q
	chmod 600 q/0
	prlimit --cpu=90 ckcheck scrub -q --restore q Q
	tamper q/0 0
	run -1 prlimit --cpu=90 sh -c 'ckcheck scrub -q --restore q Q >rows 2>&1'
}

@test "ckcheck update: rotating the names of several FAILED files releases none" {
	for i in 1 2 3 4; do
		touch -d "2020-02-0$i 12:00:00.123456789" "p/$i"
	done
	update
	for i in 1 2 3; do
		tamper "p/$i"
	done
	run -1 update
	mv p/2 p/3
	mv p/1 p/2
	mv p/4 p/1
	run -1 update
	ckcheck scrub -q --restore p/2 --restore p/3 --restore p/4 S
	assert_remembered 1
}

@test "ckcheck update: a stopped update records and logs the FAILED files that it finds" {
	tamper p/1
	tamper p/12
	mv p/12 p/renamed
	overwrite p/{2..8}
	run -77 update
	run -77 update
	assert_equal "$(grep -cw "FAILED.p/1" S.state.log)" 1
	cp -a backup/{2..8} p
	rm p/1 p/renamed
	run -1 update --force
	ckcheck scrub -q --restore p/12 S
	assert_remembered 1
}

@test "ckcheck update: its own name or an exclusion releases a deleted FAILED file" {
	tamper p/1
	tamper p/2
	run -1 update
	rm p/1 p/2
	run -1 update --accept p/1
	update --exclude 2
	assert_equal "$(wc -l <S)" 10
	ckcheck status S
}

# on_full_disk ARGUMENT...: ckcheck fails, because it can overwrite files but cannot replace them.
on_full_disk()
{
	needs_strace
	run ! strace -f -o trace -e inject=/rename:error=ENOSPC ckcheck "$@"
	assert_output_has 'cannot write'
}

# bats test_tags=slow,ci
@test "ckcheck scrub: damage found on a full disk outlasts an update without changes" {
	rot p/1
	rot p/9
	on_full_disk scrub -q S
	run ckcheck update -q --recovery-dir none S p # which cannot repair the files
	rm p/1 p/9
	run -1 update
	ckcheck scrub -q --restore p/9 S
	assert_remembered 1
}

# bats test_tags=slow,ci
@test "ckcheck scrub: damage found on a full disk does not keep other files from being deleted" {
	rot p/1
	on_full_disk scrub -q S
	rm p/1 p/12
	run -1 update
	assert_equal "$(wc -l <S)" 11
	update --accept p/1
}

# bats test_tags=slow,ci
@test "ckcheck scrub: --only records damage on a full disk" {
	rot p/1
	on_full_disk scrub -q --only p/1 S
	rm p/1
	assert_remembered 1
}

# bats test_tags=slow,ci
@test "ckcheck update: damage found on a full disk reaches both states, but no hard link" {
	tamper p/1
	cp S.state before
	ln S.state snapshot
	on_full_disk update -q S p
	cmp before snapshot
	rm snapshot
	on_full_disk update -q S p
	rm p/1
	run -1 update --dry-run
	rm S.state
	assert_remembered 1
}

# with_header_only ARGUMENT...: ckcheck fails, because it can write only the header of a state.
with_header_only()
{
	run ! prlimit --fsize=256 ckcheck "$@"
	assert_output_has 'cannot record the damage'
}

@test "ckcheck scrub: damage that cannot even be recorded in place stops the next update" {
	tamper p/1
	with_header_only scrub -q S
	rm p/1
	assert_remembered 77
}

@test "ckcheck update: a stop for unrecorded damage ends by finding the damage again" {
	rot p/1
	with_header_only scrub -q S
	run -1 ckcheck update -q --recovery-dir none S p # which cannot repair the file
	rm p/1 p/12
	assert_remembered 1
}

# bats test_tags=slow,ci
@test "ckcheck update: its own unrecorded damage stops it, as does that of scrub --only" {
	for job in 'update -q S p' 'scrub -q --only p/1 S'; do
		tamper p/1
		# shellcheck disable=SC2086 # several words
		with_header_only $job
		rm p/1
		assert_remembered 77
	done
}

is_after()
{
	(($(date +%s) > $1))
}

# bats test_tags=slow,ci
@test "ckcheck update: damage that only the backup state has counts until the file matches" {
	for _ in 1 2; do
		rot p/1
		ln -f S.state snapshot
		on_full_disk scrub -q S
		rm -f p/1 p/12
		run -1 ckcheck update -q --delete S p # --protect would refresh the backup
		assert_equal "$(wc -l <S)" 11
		wait_until 60 is_after "$(date +%s)"
		cp -a backup/1 p
		ckcheck update -q S p
		ckcheck status S >report || :
		run -1 grep p/1 report
	done
	rm p/1
	ckcheck update -q --delete S p
}

# bats test_tags=slow,ci
@test "ckcheck scrub: if no damage can be recorded, it says what to do" {
	rot p/1
	rot p/2
	run -74 prlimit --fsize=0 ckcheck scrub -q S
	assert_output_has 'repeat this run before you delete or edit'
	rm p/2 # against that advice
	run -0 ckcheck update --delete S p
	assert_output_has $'REMOVED\tp/2'
	grep 'REMOVED.p/2$' S.state.log
	grep 'p/2$' S.previous
	cmp backup/1 p/1 # the update has repaired it while it renewed the recovery data
	rot p/1
	run -1 ckcheck scrub -q S
	rm p/1
	run -1 update
}

@test "ckcheck scrub: damage in a copy does not reach the original's backup state" {
	mkdir copy
	cp -a p copy
	tamper copy/p/1
	cp S.recovery/state before
	run -1 ckcheck scrub -q -C copy --state copy.state S
	cmp before S.recovery/state
}

# --- A report is a record.

@test "ckcheck: no failure or stop is printed before it is saved" {
	local point killed printed=0

	compile_preload die_at
	for ((point = 1; point == 1 || killed == 137; point++)); do
		cp backup/1 p/1
		touch -r backup/1 p/1
		ckcheck scrub -q S
		overwrite p/1
		touch -r backup/1 p/1
		LD_PRELOAD=$PWD/die_at.so DIE_AT=$point run ckcheck scrub -q S
		killed=$status
		[[ $output == *FAILED* ]] || continue
		((++printed))
		overwrite p/1
		run -1 update --dry-run
	done
	((printed > 0))

	cp -a backup/1 p
	update
	overwrite p/{1..8}
	for point in {1..20}; do
		LD_PRELOAD=$PWD/die_at.so DIE_AT=$point run update
		[[ $output != *'stopped updating'* ]] || break
	done
	cp -a backup/{2..8} p
	assert_remembered 77
}

@test "ckcheck scrub --restore: the update that a hint asks for does not record the accident" {
	mkdir p/album
	mv p/{5..12} p/album
	overwrite p/1
	run -1 ckcheck scrub --restore p/1 S
	assert_output_has 'run the usual update command'
	run -1 update
	ckcheck scrub -q --restore p/1 S
	cmp p/1 backup/1
	assert_equal "$(stat -c %y p/1)" "$(stat -c %y backup/1)"
}

@test "ckcheck scrub --restore: a request counts even if the other copy is absent" {
	overwrite p/1
	rm p/2
	run -66 ckcheck scrub --restore p --from absent S
	run -1 --separate-stderr update
	assert_equal "$(sort <<<"$output")" $'FAILED\tp/1\nMISSING\tp/2'
	ckcheck scrub -q --restore p S
	diff -r p backup
	update
}

@test "ckcheck scrub --restore: one --accept-from releases the edits that a mistake has held" {
	overwrite p/{1..3}
	touch p/4
	run -66 ckcheck scrub --restore . --from absent S
	run -1 update
	block=$(doc_block protect-archive '>held')
	block+=$'\n'$(doc_block protect-archive '--accept-from held')
	run -0 sh -c "${block//archive.sha256 photos/S p}"
	update
	ckcheck check -q S
	assert_file_is p/1 garbage
}

@test "ckcheck update: a failed restore of part of an accident does not hide the rest" {
	overwrite p/{1..8}
	run -66 ckcheck scrub --restore=p/{1..4} --from absent S
	run -77 update
	assert_output_has '4 failed'
	# The suggested limit leaves out the failed files, so it cannot excuse them.
	run -77 update --max-changes 3
	assert_output_has 'as in --max-changes 4'
	grep -F "$(sha256sum <backup/8 | cut -c 1-64)" S
}

@test "ckcheck scrub --restore: a late request fails, and a success can be repeated" {
	overwrite p/1 p/2
	ckcheck scrub -q --restore p/2 S
	update
	run -1 --separate-stderr ckcheck scrub --restore ./p/1 S
	assert_stderr_has "the update of $(awk '$2 == "CHANGED" { print $1 }' S.state.log)"
	for name in p/2 p/3 p; do
		run -0 --separate-stderr ckcheck scrub -q --restore "$name" S
		assert_stderr_has 'nothing was restored'
	done
}

@test "ckcheck update: a checkout that saves two files unchanged is no copy" {
	for name in 1 2 3 4; do
		cp "p/$name" new
		((name > 2)) || echo edit >>new
		mv new "p/$name"
	done
	update
	ckcheck check -q S
}

@test "ckcheck update: --accept warns about a path that matches nothing" {
	overwrite p/1
	touch -r backup/1 p/1
	printf '%s\n' p/2 p/typo >list
	run -1 --separate-stderr update --accept "$PWD/p/1" --accept p/ --accept-from list
	assert_stderr_has "match no listed file: $PWD/p/1, p/typo"
	run -0 --separate-stderr update --accept p/1 --accept absent
	assert_stderr_has 'match no listed file: absent'
}

@test "ckcheck update: failed files count after a rename, and so do their bytes" {
	overwrite p/{1..8}
	run -66 ckcheck scrub --restore=p/{1..4} --from absent S
	mkdir p/broken
	mv p/{1..4} p/broken
	run -77 update

	mkdir q
	cp backup/* q
	truncate -s 1M q/large{1..5}
	ckcheck update -q Q q
	rm q/large*
	run -1 ckcheck scrub --restore=q/large{1..3} Q
	run -77 ckcheck update --delete Q q
}

# bats test_tags=slow,ci
@test "ckcheck scrub --restore: an interrupted restore can be repeated, and restores the mtime" {
	local point killed

	compile_preload die_at
	for ((point = 1; point == 1 || killed == 137; point += 2)); do
		echo "$point" >>p/1
		update
		cp -p p/1 good
		: >p/1
		run -1 update
		LD_PRELOAD=$PWD/die_at.so DIE_AT=$point run ckcheck scrub --restore p/1 S
		killed=$status
		ckcheck scrub -q --restore p/1 S
		ckcheck scrub -q --restore p/1 S
		assert_equal "$(stat -c %y p/1)" "$(stat -c %y good)"
	done
}

@test "ckcheck scrub --restore: a file that was moved over the restored one stays listed" {
	mv p/2 p/1
	run -0 ckcheck scrub --restore p/1 S
	assert_output_has 'p/2 was moved over p/1'
	run -1 update
	mv S.recovery/damaged/p/1 p/2
	update
	diff -r p backup
}

# bats test_tags=slow,ci
@test "ckcheck scrub: a file's second failure replaces its first in the backup state" {
	rot p/1
	run -1 ckcheck scrub -q S
	wait_until 60 is_after "$(date +%s)"
	cp -a backup/1 p
	ckcheck scrub -q S
	rot p/1
	ln S.state snapshot # so that only the backup can be overwritten
	on_full_disk scrub -q S
	rm p/1
	run -1 update
	assert_equal "$(wc -l <S)" 12
}

@test "ckcheck update: a manifest can drop one of two algorithms, except for a failed file" {
	{ md5sum --tag p/* && sha256sum --tag p/*; } >BOTH
	ckcheck update -q BOTH p
	failed=$(sha256sum --tag p/6)
	rot p/6
	run -1 ckcheck scrub -q BOTH
	sed -i /^SHA256/d BOTH
	run -1 ckcheck update -q BOTH p
	assert_equal "$(grep ^SHA256 BOTH)" "$failed"
}

@test "ckcheck update: a failed file's line is not called lost because another line is new" {
	tamper p/6
	run -1 ckcheck scrub -q S
	echo new >p/new
	sha256sum p/new >>S
	run -1 ckcheck update S p
	[[ $output != *'taken back'* ]] || fail "$output"
}
