# The cron lines of protect-archive.md and back-up-with-restic.sh, on bad days.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console
load ../../lib/rot
load restic

# job protect|restic HOUR: run a cron line, with /srv and /backup below the working directory.
job()
{
	local line

	case $1 in
	protect) line=$(doc_block protect-archive '0 2 * * *') ;;
	restic) line=$(example_block back-up-with-restic.sh '* * *') ;;
	esac
	# shellcheck disable=SC2016 # the inner shell expands $top
	line=$(sed -nE 's/\\%/%/g; s, /(srv|backup), "$top"/\1,g'"; s/^0 $2 \* \* \* //p" \
		<<<"$line")
	top=$PWD sh -c "${line:?}"
}

make_photos()
{
	mkdir -p srv/photos/{a,b} backup
	for name in a/{1..20} b/1 .mounted; do
		printf '%-100s' "$name" >"srv/photos/$name"
	done
	touch -d '2020-01-01 12:00:00.123456789' srv/photos/*/*
	cp srv/photos/b/1 good
}

# old_snapshots DIRECTORY [OPTION...]: take three snapshots, of which the policy expires the second.
old_snapshots()
{
	for hour in 10 11 12; do
		(cd "$1" && restic -q backup --time "2021-01-01 $hour:00:00" "${@:2}" \
			photos checksums)
	done
}

snapshots()
{
	ls backup/restic/snapshots
}

# Create an archive with a snapshot that is due to expire, and set $intact to a snapshot's ID.
make_repository()
{
	make_photos
	mkdir srv/checksums
	prepare_restic srv/checksums/back-up-with-restic.sh
	env -C srv ckcheck update -q checksums/SUMS photos
	restic init
	old_snapshots srv --tag nightly
	intact=$(snapshots | sed -n 1p)
}

# bad_night COUNT: the job fails with a message, takes COUNT snapshots, and expires none.
bad_night()
{
	snapshots >before
	run ! job restic 2
	[ -n "$output" ]
	assert_equal "$(snapshots | comm -23 before -)" ''
	assert_compare "$(snapshots | comm -13 before - | wc -l)" -eq "$1"
}

# The job succeeds silently, and expires a snapshot.
good_night()
{
	snapshots >before
	run -0 job restic 2
	assert_output_is ''
	[ -n "$(snapshots | comm -23 before -)" ]
}

# bats test_tags=ci
@test "ckcheck nightly: every job fails if its disk is not mounted" {
	mkdir -p {srv,backup}/photos
	echo stray >srv/photos/stray
	run -66 job protect 2
	run -66 job protect 4
	run ! job restic 2
	assert_equal "$(ls srv)" photos
}

# bats test_tags=ci
@test "ckcheck nightly: a lost manifest comes back from the recovery directory" {
	make_photos
	env -C srv ckcheck update -q --protect 5% archive.sha256 photos
	rm srv/archive.sha256
	run -66 job protect 2
	cp -p srv/archive.sha256{.recovery/manifest,}
	job protect 2
}

# bats test_tags=ci
@test "ckcheck nightly: restic saves no unmounted source, and writes to no unmounted disk" {
	make_repository
	mv srv/photos away
	bad_night 0
	mkdir srv/photos
	echo stray >srv/photos/stray
	bad_night 0
	rm -r srv/photos backup/restic
	mv away srv/photos
	run ! job restic 2
	assert_no_output ls backup
}

# bats test_tags=ci
@test "ckcheck nightly: the job fails if restic has saved only a symbolic link" {
	make_repository
	for name in photos checksums; do
		mv "srv/$name" srv/real
		ln -s "$PWD/srv/real" "srv/$name"
		bad_night 1
		assert_output_has "cannot read $name/"
		rm "srv/$name"
		mv srv/real "srv/$name"
	done
	good_night
}

# bats test_tags=ci
@test "ckcheck nightly: the job fails if a link leads out of the archive" {
	make_repository
	mkdir elsewhere
	ln -s a srv/photos/latest
	ln -s ../../elsewhere srv/photos/2025
	bad_night 1
	assert_output_has /elsewhere
	rm srv/photos/2025
	good_night
}

@test "ckcheck nightly: the guide copies the files of an archive that is a symbolic link" {
	make_photos
	mkdir home
	ln -s "$PWD/srv/photos" home
	touch home/archive.sha256
	console_command protect-archive 'cp -a' | env -C home sh -e
	rm -r srv
	cmp good backup/photos/b/1
}

# in_srv TEXT: run a block of the comments of back-up-with-restic.sh.
in_srv()
{
	local block

	block=$(example_block back-up-with-restic.sh "$1")
	env -C srv sh -ec "$(sed -E 's,=/(backup|root/),=../\1,g' <<<"$block")"
}

@test "ckcheck nightly: the comments of restic's job set it up, rebuild a disk and heal a file" {
	mkdir -p srv/photos backup root
	seq 999 | tee good >srv/photos/1.jpg
	prepare_restic script
	unset RESTIC_PASSWORD
	in_srv 'restic init'
	export RESTIC_PASSWORD_FILE=$PWD/root/.restic-password
	mv script srv/checksums/back-up-with-restic.sh
	job restic 2
	intact=$(snapshots)
	tamper srv/photos/1.jpg
	bad_night 1
	rm -r srv
	mkdir srv
	run -1 in_srv 'restore latest'
	assert_output_has $'FAILED\tphotos/1.jpg'
	snapshot=$intact in_srv mktemp
	cmp good srv/photos/1.jpg
	job restic 2
}

# bats test_tags=slow,ci
@test "ckcheck nightly: a failed file stops the expiry until it is healed, but not the backup" {
	make_repository
	rot srv/photos/b/1
	run -1 env -C srv ckcheck scrub -q checksums/SUMS
	bad_night 1
	touch srv/photos/b/1
	bad_night 1
	echo edit >srv/photos/a/1
	restic restore "$intact" --target old
	env -C srv ckcheck scrub --restore photos/b/1 --from ../old checksums/SUMS
	good_night
	cmp good srv/photos/b/1
	assert_equal "$(restic dump latest /photos/a/1)" edit
}

# bats test_tags=ci
@test "ckcheck nightly: a lost manifest and ransomware expire no snapshot, and a rebuild works" {
	make_repository
	rm srv/checksums/SUMS
	bad_night 1
	restic restore "$intact" --include /checksums/SUMS --target srv
	env -C srv ckcheck update -q --delete checksums/SUMS photos
	echo locked | tee srv/photos/a/*
	bad_night 1
	mv srv dead
	restic restore "$intact" --target srv
	good_night
}

# bats test_tags=ci
@test "ckcheck nightly: rot in the repository stops the expiry on every later night" {
	make_repository
	index=$(restic list index | xargs -n 1 restic cat index)
	pack=$(jq -rs '[.[].packs[] | select(.blobs[0].type == "data")][0].id' <<<"$index")
	chmod u+w backup/restic/data/*/"$pack"
	change_byte backup/restic/data/*/"$pack" 20
	echo $((16#${pack:0:2})) >srv/checksums/part # restic divides the packs by their first byte
	bad_night 1
	bad_night 1
}

@test "ckcheck nightly: after a long pause, old versions and other hosts' snapshots remain" {
	make_repository
	old_snapshots srv --tag nightly --host other
	env -C srv restic -q backup --tag nightly --host other photos checksums
	rot srv/photos/b/1
	touch srv/photos/b/1 # so the rot counts as an edit
	good_night
	restic snapshots --json >list
	assert_compare "$(jq 'map(select(.hostname == "other")) | length' list)" -eq 4
	restic dump "$(jq -r 'map(select(.hostname != "other"))[0].id' list)" /photos/b/1 | cmp good
}
