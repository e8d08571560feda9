# ckcheck update does not record corrupt contents after a bad restore, a broad --accept, or the loss
# of manifest lines.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_archive [OPTION...]: create the files p/1 to p/8, their copies in good, and the manifest S.
make_archive()
{
	local i

	mkdir p
	for i in {1..8}; do
		seq "$i" 2000 >"p/$i"
	done
	touch -d '2020-01-01 12:00:00.123456789' p/*
	cp -a p good
	ckcheck update -q "$@" S p
	cp S old
}

# shellcheck disable=SC2120 # run passes the options
update()
{
	local delete=()

	[ ! -e S ] || delete=(--delete)
	ckcheck update -q "${delete[@]}" --protect 20% "$@" S p
}

@test "ckcheck update: a bad restore of a failed file is not an edit" {
	for first in update 'ckcheck scrub -q --repair S'; do
		rm -rf p good S*
		make_archive --protect 20%
		rot p/3
		run -1 ckcheck scrub -q S
		head -c 4000 good/3 >p/3
		for command in "$first" update 'ckcheck scrub -q --repair S'; do
			# shellcheck disable=SC2086 # the command has arguments
			run -1 --separate-stderr $command
			assert_output_is $'FAILED\tp/3'
			assert_stderr_has '--restore PATH'
		done
		cmp S old
		run -2 ckcheck status --exit-code S
		cp good/3 p/3
		run -0 update
		echo edited >>p/3
		touch -d tomorrow p/3
		run -0 update
	done
}

@test "ckcheck update: --accept DIRECTORY prints doubtful files and refuses corrupt ones" {
	make_archive --protect 20%
	echo edited >>p/1
	keep_mtime p/2 truncate -s +10 p/2
	tamper p/3
	run -1 --separate-stderr update --accept p
	assert_output_is $'ACCEPTED\tp/2\nFAILED\tp/3'
	assert_stderr_has '--accept-from'
	touch p/3
	run -1 --separate-stderr update --accept .
	assert_output_is $'FAILED\tp/3'
	run -0 --separate-stderr ckcheck scrub -q --restore p/3 S
	cmp p/3 good/3
}

@test "ckcheck update: --accept-from accepts only the files that it lists" {
	make_archive
	for i in 1 2 3 4; do
		tamper "p/$i"
	done
	run -1 --separate-stderr ckcheck update -q --accept-from <(printf '%s\n' p/1 ./p/2 p '') S p
	assert_output_is $'FAILED\tp/3\nFAILED\tp/4'
	printf '%s\0' p/3 p/4 >list
	run -0 ckcheck update -q --accept-from list S p
	run -0 ckcheck check S
	run -66 ckcheck update --accept-from nothing S p
}

@test "ckcheck update: files whose lines were lost are judged by the backup copy" {
	for variant in plain scrubbed stateless; do
		echo "$variant"
		rm -rf p good S*
		make_archive --protect 20%
		sed -i '5,$d' S
		rot p/6
		echo edited >>p/7
		[ $variant != scrubbed ] || ckcheck scrub -q --repair S
		[ $variant != stateless ] || rm S.state
		run -0 --separate-stderr update --exclude 8
		assert_output_is $'REPAIRED\tp/6'
		assert_stderr_has 'the lines of 3 files had been lost'
		cmp p/6 good/6
		sha256sum p/[1-7] | cmp - S
		run -0 update --exclude 8
		assert_output_is ''
	done
}

@test "ckcheck update: without a backup copy, lost lines come from the previous manifest" {
	for variant in plain scrubbed; do
		echo "$variant"
		rm -rf p good S*
		make_archive
		echo new >p/9
		ckcheck update -q S p
		sed -i '5,$d' S
		rot p/6
		for _ in 1 2; do
			[ $variant != scrubbed ] || ckcheck scrub -q S
		done
		for _ in 1 2; do
			run -1 --separate-stderr ckcheck update -q S p
			assert_output_is $'FAILED\tp/6'
		done
	done
}

@test "ckcheck update: an old manifest neither undoes an edit nor admits corruption" {
	for variant in older newer with-state; do
		echo "$variant"
		rm -rf p good S*
		make_archive --protect 20%
		cp -p S S.state good
		echo edited | tee -a p/1 >>p/2
		touch -d '+1 hour' p/1 p/2
		update
		cp -p p/1 p/2 good
		rot p/2
		cp -p good/S .
		[ $variant != newer ] || touch -d '+2 hours' S
		[ $variant != with-state ] || cp -p good/S.state .
		ckcheck scrub -q --repair S || true
		cmp p/1 good/1
		run --separate-stderr update
		cmp p/1 good/1
		if [ $variant = newer ]; then
			assert_output_is $'FAILED\tp/1\nFAILED\tp/2'
		else
			assert_output_is $'REPAIRED\tp/2'
			cmp p/2 good/2
			ckcheck check -q S
		fi
	done
}

@test "ckcheck update: an update of one directory keeps the lost lines of the others" {
	for protect in '' --protect=20%; do
		for operand in p/sub ''; do
			echo "$protect $operand"
			rm -rf p good S*
			make_archive $protect
			mkdir p/sub
			echo new >p/sub/a
			ckcheck update -q $protect S p
			sed -i '5,$d' S
			rot p/6
			rm p/7
			run ckcheck update -q $protect --exclude 8 S $operand
			assert_output_has p/6
			sha256sum good/6 | sed s/good/p/ | grep -Fxf - S
			run -1 grep 'p/[78]' S
		done
	done
}

@test "ckcheck scrub: rot in a manifest that was edited by hand is detected" {
	make_archive
	echo '# a note' >>S
	ckcheck scrub -q S
	keep_mtime S sed -i 's,p/3,p/x,' S
	run -65 ckcheck scrub -q S
	run -65 ckcheck update -q S p
}

@test "ckcheck update: lost lines outlast an update that names another root or spelling" {
	make_archive
	mkdir q
	echo new >q/a
	ckcheck update -q S q
	echo new >q/b
	ckcheck update -q S q
	sed -i '/ p\//d' S
	rot p/6
	ckcheck scrub -q S
	run -77 --separate-stderr ckcheck update -q S q
	assert_stderr_has 'has lost the line of p/1'
	run -0 ckcheck update -q --dry-run --exclude p/ S q
	run -1 --separate-stderr ckcheck update -q S "$PWD/p"
	assert_output_has $'FAILED\tp/6'
}
