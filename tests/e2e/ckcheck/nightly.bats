# The cron lines of the guides, taken from the guides themselves, on bad days.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# job GUIDE HOUR: run a cron line, with /srv and /backup below the working directory.
job()
{
	local line

	# shellcheck disable=SC2016 # the inner shell expands $top
	line=$(sed -n "s/^0 $2 \* \* \* //p" "$HOLDFAST_SOURCE/docs/guide/howto/$1.md" |
		sed -E 's/\\%/%/g; s, /(srv|backup), "$top"/\1,g')
	top=$PWD PATH=$PATH:$HOLDFAST_SOURCE/examples sh -c "${line:?}"
}

mirror()
{
	job heal-copies 2
}

snapshot()
{
	find backup -printf '%p %i %C@\n'
}

# refuses STATUS: the nightly job fails, and leaves the backup alone.
refuses()
{
	local before

	before=$(snapshot)
	run "-$1" mirror
	[ "$(snapshot)" = "$before" ]
}

make_archive()
{
	needs_program rsync
	mkdir -p srv/photos/{a,b,empty} backup
	for name in a/{1..20} 'b/a[1].jpg' b/$'new\nline'; do
		printf '%-100s' "$name" >"srv/photos/$name"
	done
	touch -d '2020-01-01 12:00:00.123456789' srv/photos/*/*
	ln -s a/1 srv/photos/link
	cp 'srv/photos/b/a[1].jpg' good
	env -C srv ckcheck update -q "$@" archive.sha256 photos
	echo first | tee {srv,backup}/archive.sha256.id
	expect_mirrored
}

expect_mirrored()
{
	run -0 mirror
	assert_output_is ''
	diff -r --no-dereference {srv,backup}/photos
}

@test "ckcheck nightly: every job fails if the archive's disk is not mounted" {
	make_archive
	mv srv away
	mkdir -p srv/photos
	echo stray >srv/photos/stray
	refuses 66
	run -66 job heal-copies 4
	run -66 job protect-archive 2
	run -66 job protect-archive 4
	[ "$(ls srv)" = photos ]
	env -C srv ckcheck update -q archive.sha256 photos
	refuses 66
}

@test "ckcheck nightly: a backup disk that is missing, foreign or newer is refused" {
	make_archive
	cp -a srv old
	echo new >srv/photos/new
	expect_mirrored
	mv backup away
	mkdir backup
	refuses 66
	run -66 job heal-copies 5
	echo second >backup/archive.sha256.id
	refuses 77
	rm -r backup srv
	mv away backup
	mv old srv
	refuses 77
}

@test "ckcheck nightly: a lost manifest and a lost state have a way back" {
	make_archive --protect 5%
	mv srv/archive.sha256{,.locked}
	refuses 66
	run -66 job protect-archive 2
	cp -p srv/archive.sha256{.recovery/manifest,}
	job protect-archive 2
	rm -r srv/archive.sha256{,.state,.recovery}
	cp -p backup/archive.sha256 srv
	mirror
	expect_mirrored
}

@test "ckcheck nightly: the guard stops the backup, but an emptied file does not" {
	make_archive
	: >srv/photos/a/2
	rm srv/photos/a/3
	echo new >srv/photos/new
	run -1 mirror
	[[ -s backup/photos/a/2 && -s backup/photos/a/3 && -s backup/photos/new ]]
	echo locked | tee srv/photos/a/*
	refuses 77
}

@test "ckcheck nightly: a failed file keeps its good copy when its directory is renamed" {
	make_archive
	keep_mtime 'srv/photos/b/a[1].jpg' truncate -s 50 'srv/photos/b/a[1].jpg'
	run -1 mirror
	mv srv/photos/{b,c}
	run -1 mirror
	run -1 mirror
	cmp good 'backup/photos/b/a[1].jpg'
	[ "$(ls backup/photos/c)" = $'new\nline' ]
	mkdir srv/photos/b
	echo other >'srv/photos/b/a[1].jpg'
	run -1 mirror
	cp -p backup/archive.sha256.replaced/*/photos/b/a* srv/photos/c
	expect_mirrored
	cmp good 'backup/photos/c/a[1].jpg'
}

@test "ckcheck nightly: a disk in rotation keeps a file that was renamed and then rotted" {
	make_archive
	mv srv/photos/{b,c}
	env -C srv ckcheck update -q archive.sha256 photos
	rot 'srv/photos/c/a[1].jpg'
	run -1 mirror
	run -1 mirror
	cmp good 'backup/photos/b/a[1].jpg'
}

@test "examples: mirror-archive.sh does not copy the version that a repair has saved" {
	make_archive
	tamper srv/photos/a/2
	env -C srv ckcheck scrub --restore photos/a/2 --from ../backup archive.sha256
	echo old >srv/photos/a/3.damaged # as ckcheck repair leaves it
	mirror
	[ -z "$(find backup -name '*damaged*')" ]
}

@test "ckcheck nightly: a file and a directory can take each other's names" {
	make_archive
	mv srv/photos/b moved
	mv srv/photos/{a/2,b}
	mv moved srv/photos/a/2
	expect_mirrored
}

@test "ckcheck nightly: a deleted file stays on the backup disk for 30 days" {
	make_archive
	rm srv/photos/a/1
	expect_mirrored
	expect_mirrored
	grep -q a/1 backup/archive.sha256.deleted/*/a/1
	touch -d '32 days ago' backup/archive.sha256.deleted/*
	expect_mirrored
	[ -z "$(ls backup/archive.sha256.deleted)" ]
}

@test "ckcheck nightly: a preview is refused, because rsync would not honor it" {
	make_archive
	rm srv/photos/a/1
	cd srv
	run -64 "$HOLDFAST_SOURCE/examples/mirror-archive.sh" archive.sha256 photos ../backup \
		--dry-run
	[ -e ../backup/photos/a/1 ]
}
