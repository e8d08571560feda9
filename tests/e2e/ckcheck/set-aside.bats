# A damaged file is set aside, and a scrub verifies its restored copy before the next update.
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

update()
{
	ckcheck update -q --delete --protect 50% S p
}

@test "ckcheck update: a damaged file fails under its new name after scrub has seen the restore" {
	local i

	for i in 1 2 3; do
		tamper "p/$i"
	done
	run -1 ckcheck scrub -q S
	echo more >>p/2
	for i in 1 2 3; do
		mv "p/$i" "p/$i.bad"
	done
	cp -p backup/1 p/1
	cp backup/2 p/2
	mv p/4 p/4.edited # it has never failed, so it may be recorded
	echo more >>p/4.edited
	ckcheck scrub -q --restore p/3 --restore p/4 S
	ckcheck scrub -q S
	ckcheck scrub -q S
	ckcheck status -C . S
	run -1 --separate-stderr update
	assert_equal "$(sort <<<"$output")" "$(printf 'FAILED\tp/%s.bad\n' 1 2 3)"
}

@test "ckcheck update: a restored file keeps its checksum if it is lost before the next update" {
	local i

	touch -d '2020-02-02' p/2
	touch -d '2020-03-03 12:00:00.987654321' p/3
	update
	cp -p p/2 p/3 backup
	for i in 1 2 3; do
		tamper "p/$i"
	done
	run -1 ckcheck scrub -q S
	mv p/1 p/1.bad
	mv p/2 p/3 .
	cp backup/1 p
	cp -p backup/2 backup/3 p
	ckcheck scrub -q S
	rm p/1
	mv p/2 p/2.moved
	tamper p/2.moved
	mv p/3 p/3.moved
	truncate -s 99 p/3.moved
	touch -r backup/3 p/3.moved
	run -1 --separate-stderr update
	assert_equal "$(sort <<<"$output")" "$(printf 'FAILED\tp/%s\n' 1.bad 2.moved 3.moved)"
}

@test "ckcheck update: damage that nobody has seen fails after scrub has seen the restore" {
	rot p/1
	mv p/1 p/1.bad
	cp -p backup/1 p
	mv p/2 p/2.edited
	echo more >>p/2.edited
	cp -p backup/2 p
	ckcheck scrub -q S
	ckcheck scrub -q S
	run -0 ckcheck status -C . S
	assert_output_has $'never_verified_files\t0'
	run -1 --separate-stderr update
	assert_output_is $'FAILED\tp/1.bad'
}

@test "ckcheck scrub: a replaced file can be repaired before the next update" {
	cp -p p/1 new
	mv new p/1
	ckcheck scrub -q S
	rot p/1
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/1'
}
