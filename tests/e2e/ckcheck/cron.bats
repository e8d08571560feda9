# The cron lines of the documents for ckcheck, run by cron. nightly.bats covers more failures.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cron
load ../../lib/rot
load restic

setup()
{
	setup_directory
	make_cron_host
	mkdir -p host/srv/photos host/backup
	seq 30000 >good
	cp good host/srv/photos/1.jpg
	touch -d 2020-01-01 host/srv/photos/1.jpg
}

teardown()
{
	stop_cron_host
}

in_srv()
{
	in_cron_host env -C /srv "$@"
}

# is_quiet TIME: cron sends no mail.
is_quiet()
{
	run -0 run_cron "$1"
	assert_output_is ''
}

# mails TIME TEXT
mails()
{
	run -0 run_cron "$1"
	assert_output_has "$2"
}

# repairs TIME FILE: the job of that time repairs rot, reports it, and is then quiet again.
repairs()
{
	rot "$2"
	mails "$1" $'REPAIRED\tphotos/1.jpg'
	cmp good "$2"
	is_quiet "$1"
}

unmount()
{
	mv "host/$1" "unplugged-$1"
	mkdir "host/$1"
}

@test "ckcheck cron: protect-archive records a change, repairs rot and reports a missing disk" {
	doc_block protect-archive '0 2 * * *' | install_crontab
	echo old >host/srv/photos/2.jpg
	in_srv ckcheck update -q --protect 5% archive.sha256 photos
	echo edit >>host/srv/photos/2.jpg
	is_quiet 02:00
	in_srv sha256sum -c archive.sha256
	rm host/srv/photos/2.jpg
	is_quiet 02:00
	repairs 04:00 host/srv/photos/1.jpg
	unmount srv
	mails 02:00 archive.sha256
	mails 04:00 archive.sha256
}

@test "ckcheck cron: the line of ckcheck-maintain(1) repairs rot" {
	manual_crontab ckcheck-maintain.1 | install_crontab
	in_srv ckcheck update -q --protect 5% SUMS photos
	is_quiet 03:00
	repairs 03:00 host/srv/photos/1.jpg
}

# bats test_tags=ci
@test "ckcheck cron: the job of protect-archive for an rsync backup copies a file, and heals it" {
	needs_program rsync
	doc_block protect-archive '--from /backup' | install_job back-up-photos
	printf '%s\n' "PATH=/usr/local/bin:/usr/bin:/bin:$(dirname "$(type -P rsync)")" \
		'0 2 * * * back-up-photos' | install_crontab
	in_srv ckcheck update -q archive.sha256 photos
	in_srv cp archive.sha256 ../backup
	is_quiet 02:00
	repairs 02:00 host/backup/photos/1.jpg
	unmount backup
	mails 02:00 archive.sha256
}

@test "ckcheck cron: restic's line reports a night without its disk, and then saves the files" {
	mkdir host/srv/checksums
	prepare_restic host/srv/checksums/back-up-with-restic.sh
	export RESTIC_REPOSITORY=host/backup/restic
	echo "$RESTIC_PASSWORD" >host/root/.restic-password
	echo mounted >host/srv/photos/.mounted
	in_srv ckcheck update -q checksums/SUMS photos
	example_block back-up-with-restic.sh '* * *' | install_crontab
	mails 02:00 /backup/restic
	restic init
	is_quiet 02:00
	restic dump latest /photos/1.jpg | cmp good
}
