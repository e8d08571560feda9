# A tree that is only scrubbed is judged by its manifest alone. Also the guide's job for rsync.
# shellcheck disable=SC2154 # output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_files DIRECTORY: create the files 1 to 8, each with another size.
make_files()
{
	local i

	mkdir -p "$1"
	for i in {1..8}; do
		seq "$i" 2000 >"$1/$i"
	done
	touch -d '2020-01-01 12:00:00.123456789' "$1"/*
}

# Create a backup p with the manifest S, in which p/6 has failed, and intact copies in good/p.
make_backup()
{
	rm -rf p good S*
	make_files good/p
	cp -a good/p p
	sha256sum p/* >S
	ckcheck scrub -q S
	rot p/6
	run -1 ckcheck scrub -q S
}

@test "ckcheck scrub: a backup passes once the manifest has caught up with an edited file" {
	make_files p
	echo first >p/new
	sha256sum p/* >S
	echo appended >>p/new
	run -1 ckcheck scrub -q S
	sha256sum p/* >S
	run -0 --separate-stderr ckcheck scrub -q S
	assert_output_is ''
	assert_stderr_has 'forgetting 1 failure'
	assert_stderr_has "'ckcheck update'"
	assert_no_output ckcheck scrub -q S
	ckcheck check -q S
	ckcheck status S
}

@test "ckcheck scrub: a manifest from damage that has come and gone does not harm the good copy" {
	make_files good/p
	cp -a good/p p
	cp -a good damaged
	tamper damaged/p/6
	(cd damaged && sha256sum p/*) >S
	run -1 ckcheck scrub -q S
	sha256sum p/* >S
	ckcheck scrub -q S
	ckcheck scrub --restore p/6 --from damaged S
	cmp good/p/6 p/6
}

@test "ckcheck scrub: a backup's failure lasts as long as its line, whatever the file's metadata" {
	local change

	for change in 'touch p/6' 'cp p/6 new; mv new p/6' 'sed -i /1$/d S' 'sort -o S S'; do
		make_backup
		eval "$change"
		run -2 ckcheck status --exit-code S
		run -1 --separate-stderr ckcheck scrub -q S
		assert_output_is $'FAILED\tp/6'
		[[ $stderr != *forgetting* && $stderr != *regenerate* ]]
		[ ! -e S.state.failed ]
	done
}

@test "ckcheck scrub: a backup's failed files that were away for a while fail without being read" {
	make_backup
	rot p/5
	run -1 ckcheck scrub -q S
	mv p/[56] .
	run -1 ckcheck scrub -q S
	[[ $output != *--accept* ]]
	mv 5 6 p
	run -1 --separate-stderr ckcheck scrub -q -b 1K S
	assert_equal "$(sort <<<"$output" | xargs)" 'FAILED p/5 FAILED p/6'
	run -2 ckcheck status --exit-code S
}

@test "ckcheck scrub --only: a backup's file with a newer mtime is FAILED, as in a whole scrub" {
	make_backup
	cp -p good/p/6 p
	ckcheck scrub -q S
	echo edited >>p/2
	run -1 --separate-stderr ckcheck scrub -q --only p/2 S
	assert_output_is $'FAILED\tp/2'
	run -2 ckcheck status --exit-code S
}

@test "ckcheck scrub: a failed file whose line is renamed or converted is read first" {
	make_backup
	(cd good && md5sum p/*) >S
	run -1 --separate-stderr ckcheck scrub -q -b 1K S
	assert_output_is $'FAILED\tp/6'
	mv p/6 p/9
	sed -i s/6$/9/ S
	run -1 --separate-stderr ckcheck scrub -q -b 1K S
	assert_output_is $'FAILED\tp/9'
}

@test "ckcheck scrub: a backup ignores a STATE.manifest that was copied to it" {
	make_files p
	ckcheck update -q S p
	rm S.state p/6
	sha256sum p/* >S
	ckcheck scrub -q S
}

@test "ckcheck update: takes over a backup's failure, and starts no new manifest beside it" {
	make_backup
	mv S kept
	run -66 ckcheck update S p
	assert_output_has 'its state has a FAILED file'
	sha256sum p/* >S
	run -1 ckcheck update S p
	assert_output_has 'lacks the good checksum of 1 FAILED file: p/6'
	mv kept S
	touch p/6
	run -1 --separate-stderr ckcheck update -q S p
	assert_output_is $'FAILED\tp/6'
}

# --- The nightly job of protect-archive.md.

# night [BUDGET]: run the job, with /srv and /backup below the working directory.
# shellcheck disable=SC2120 # assert_no_output passes the budget
night()
{
	local script

	script=$(doc_block protect-archive '--from /backup')
	sh -c "$(sed -E "s, /(srv|backup), $PWD/\\1,g; s/-b 5%/-b ${1:-100%}/" <<<"$script")"
}

# Set up the archive and its backup as the guide does, with intact copies in good.
make_pair()
{
	needs_program rsync
	make_files good
	mkdir srv backup
	cp -a good srv/photos
	env -C srv ckcheck update -q --protect 5% archive.sha256 photos
	cp -a srv/photos srv/archive.sha256 backup
	env -C backup ckcheck scrub -q archive.sha256
}

@test "ckcheck rsync job: copies changes silently, and keeps the old versions" {
	make_pair
	assert_no_output night 5%
	echo edited >>srv/photos/1
	echo new >srv/photos/9
	mv srv/photos/2 srv/photos/moved
	rm srv/photos/3
	rot srv/photos/4
	touch srv/photos/4
	assert_no_output night 5%
	assert_no_output night
	diff -r {srv,backup}/photos
	for name in 1 3 4; do
		cmp good/$name backup/old/*/photos/$name
	done
}

@test "ckcheck rsync job: repairs rot in the archive, in the backup, and in both" {
	local sides side offset

	make_pair
	for sides in srv backup 'srv backup'; do
		assert_no_output night
		offset=0
		for side in $sides; do
			rot "$side/photos/6" $((++offset))
		done
		run -0 night
		assert_equal "$(grep -c $'^REPAIRED\tphotos/6' <<<"$output")" "$offset"
		diff -r good srv/photos
		diff -r good backup/photos
	done
}

@test "ckcheck rsync job: reports a file that neither side can repair, night after night" {
	make_pair
	keep_times srv/photos/6 dd if=/dev/zero of=srv/photos/6 bs=8K count=1 conv=notrunc
	rot backup/photos/6
	for _ in 1 2; do
		run -1 night
		assert_output_has $'FAILED\tphotos/6'
	done
}

@test "ckcheck rsync job: keeps the good copy of a file that has rotted and been moved" {
	make_pair
	keep_times srv/photos/6 dd if=/dev/zero of=srv/photos/6 bs=8K count=1 conv=notrunc
	mv srv/photos/6 srv/photos/moved
	for _ in 1 2; do
		run -1 night
		assert_output_has $'FAILED\tphotos/moved'
		diff -r good backup/photos
	done
	cp -p backup/photos/6 srv/photos/moved
	night
	cmp good/6 backup/photos/moved
}

@test "ckcheck rsync job: fails, and copies nothing, if either disk is not mounted" {
	make_pair
	for side in srv backup; do
		mv $side away
		mkdir $side
		run -1 night
		assert_no_output ls -A $side
		rmdir $side
		mv away $side
		diff -r good backup/photos
	done
	assert_no_output night
}

@test "ckcheck rsync job: copies the files of an archive that is a symbolic link" {
	make_pair
	mv srv/photos real
	ln -s ../real srv/photos
	echo new >real/9
	night
	[ ! -L backup/photos ]
	diff -r real backup/photos
}
