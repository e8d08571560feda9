# With its default settings, ckcheck neither hides damage nor undoes a write, and reveals no
# private file.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_archive [OPTION...]: create the files p/1 to p/12, and the manifest S.
make_archive()
{
	local i

	rm -rf p S*
	mkdir p
	for i in {1..12}; do
		seq "$i" 2000 >"p/$i"
	done
	touch -d '2020-01-01 12:00:00.123456789' p/*
	ckcheck update -q "$@" S p
}

# sectors_read COMMAND...: print how many sectors a successful command has read from disks.
sectors_read()
{
	python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock)' "$@"
}

@test "ckcheck scrub: fails if most files have vanished, until an update succeeds" {
	make_archive
	rm p/[1-6]
	run -0 ckcheck scrub -q S
	assert_output_is ''
	rm p/7
	run -1 --separate-stderr ckcheck scrub -q -b 1% S
	assert_stderr_has 'most listed files are missing'
	run -1 ckcheck status --exit-code S
	assert_output_has 'the last scrub found that most files are missing'
	ckcheck update -q --force --delete S p
	ckcheck status S
	rm p/[89] p/1[01]
	ckcheck scrub -q S
}

@test "ckcheck sum -o: does not record the damage of an archive as good" {
	for options in '' '-a md5' '-a blake3 --tag'; do
		make_archive
		cp S old
		tamper p/1
		# shellcheck disable=SC2086 # a list of options
		run -1 --separate-stderr ckcheck sum -r $options -o S p
		assert_stderr_has '1 damaged file: p/1'
		run -1 ckcheck scrub -q S
		touch p/1
		run -1 ckcheck sum -r -o S p
		run -1 ckcheck sum -r --exclude 1 -o S p
		cmp S old
		[ -e S.state ]
	done
	: >S
	run -1 ckcheck sum -r -o S p
	rm S.state
	ckcheck sum -r -o S p
	[ ! -e S.state.manifest ]
}

@test "ckcheck sum -o: does not record a damaged file as good under a new name" {
	for work in 'mv p/1 p/r' 'mv p/1 p/2' 'mv p/1 p/r; echo new >p/1' \
		'mv p/1 p/r; sha256sum p/* >S' 'mkdir p/d; cp -p p/1 p/d; rm p/1'; do
		for algorithm in sha256 md5; do
			make_archive
			rot p/1
			eval "$work"
			run -1 --separate-stderr ckcheck sum -r -a $algorithm -o S p
			[[ $stderr == *'damaged file'?(s)': p/1'* ]]
		done
	done
}

@test "ckcheck sum -o: keeps a known failure in a copy of the archive" {
	make_archive
	tamper p/1
	run -1 ckcheck scrub -q S
	mkdir copy
	cp -r p S* copy
	cd copy
	run -1 ckcheck sum -r -o S p
	run -1 ckcheck scrub -q S
	run -1 --separate-stderr ckcheck sum -r -o S p
	assert_stderr_has '1 damaged file: p/1'
}

@test "ckcheck sum -o: accepts renamed files that are intact or edited" {
	make_archive
	truncate -s 100 p/[1-3]
	touch -d '2021-01-01 12:00:00.123456789' p/[1-3]
	ckcheck update -q S p
	mv p/1 p/swap
	mv p/2 p/1
	mv p/swap p/2
	cp -p p/3 p/copy
	rm p/3
	mv p/4 p/edited
	change_byte p/edited 10
	ckcheck sum -r -a md5 -o S p
}

@test "ckcheck sum -o: accepts edits, deletions, restored files and another algorithm" {
	make_archive
	cp -p p/1 good
	tamper p/1
	run -1 ckcheck scrub -q S
	cp -p good p/1
	echo edited >>p/2
	rm p/3
	mkdir elsewhere
	(cd elsewhere && ckcheck sum -r -a md5 -C .. -o ../S p)
	md5sum p/* | cmp - S
	# Without updates, a scrub takes an edit for a failure.
	ckcheck scrub -q S
	echo edited >>p/4
	run -1 ckcheck scrub -q S
	ckcheck sum -r -o S p
}

@test "ckcheck sum -o: the archive stays protected, and keeps its directories" {
	for operands in '-r p' 'p/*' '-r ./p/'; do
		make_archive --protect 20%
		eval "ckcheck sum -a sha512 -o S $operands"
		eval "ckcheck sum -a sha512 -o S $operands"
		mv p/1 p/one
		seq 3000 >p/new
		run -0 --separate-stderr ckcheck update --delete S
		assert_equal "$(sort <<<"${output//.\//}" | xargs)" 'MOVED p/one p/1 NEW p/new'
		assert_stderr_is ''
		rot p/new
		rot p/2
		run -0 --separate-stderr ckcheck scrub -q --repair S
		assert_equal "$(grep -c ^REPAIRED <<<"$output")" 2
		ckcheck status S
	done
}

@test "ckcheck sum -o: records its own directories, and keeps no old checksum or failure" {
	make_key key
	make_archive
	mv p q
	echo edited >>q/1
	ckcheck sum -r --hmac key -o S q
	[ ! -e S.state.manifest ]
	ckcheck check -q --hmac key S
	ckcheck scrub -q --hmac key S
	mv q/2 q/two
	run -0 ckcheck update --hmac key --delete S
	assert_output_is $'MOVED\tq/two\tq/2'
	[ ! -e S.recovery ]
	echo top >top
	ckcheck sum -r -o S --exclude key .
	mv top moved
	run -0 ckcheck update --delete --exclude key S
	assert_output_has $'MOVED\t./moved\t./top'
}

@test "ckcheck parity --replace: keeps the parity that can repair a corrupt file" {
	seq 1000 | tee a >b
	ckcheck parity -o P a b
	tamper a
	postdate P
	cp -p P old
	run -1 --separate-stderr ckcheck parity --replace -o P a b
	assert_stderr_has '1 file changed without being written: a'
	cmp P old
	touch -d '+2 hours' a
	ckcheck parity --replace -o P a b
	keep_mtime b truncate -s +1 b
	ckcheck parity --replace -o P a b
	postdate P
	ckcheck parity --replace -o P a b
}

@test "ckcheck update --delete: without a directory, finds a moved file in the recorded ones" {
	for directories in 'p q' ./p . "$PWD/tree/p"; do
		rm -rf tree
		mkdir -p tree/p/sub tree/q
		cd tree
		echo a >p/a
		echo b >p/b
		echo c >q/c
		# shellcheck disable=SC2086 # a list of directories
		ckcheck update -q S $directories
		mv p/a p/sub/moved
		rm -r q
		[ "$directories" = . ] || echo unrelated >unrelated
		run -0 ckcheck update --delete --force S
		assert_output_has p/sub/moved$'\t'
		assert_equal "$(wc -l <S)" 2
		cd "$BATS_TEST_TMPDIR"
	done
}

@test "ckcheck update --delete: adds no file to a list, or with --accept" {
	echo a | tee a b >c
	sha256sum a b >LIST
	rm a
	run -0 ckcheck update --delete LIST
	assert_output_is $'REMOVED\ta'
	make_archive
	rm p/1
	echo new >p/new
	run -0 ckcheck update --delete --accept p/1 S
	assert_output_is $'REMOVED\tp/1'
}

@test "ckcheck update: keeps an archive protected until its recovery directory is removed" {
	make_archive --protect 20%
	seq 3000 >p/new
	run -0 --separate-stderr ckcheck update -q S p
	assert_stderr_is ''
	rot p/new
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/new'
	rm -r S.recovery
	ckcheck update -q S p
	[ ! -e S.recovery ]
}

@test "ckcheck update: fails if the disk of a recorded --recovery-dir is not mounted" {
	mkdir R
	make_archive --protect 20% --recovery-dir R
	mv R away
	seq 3000 >p/new
	run -66 --separate-stderr ckcheck update -q --recovery-dir R S p
	assert_stderr_has 'check that its disk is mounted'
	[ ! -e R ]
	mv away R
	ckcheck update -q --recovery-dir R S p
	run -0 ckcheck status --recovery-dir R S
	assert_output_has $'unprotected_files\t0'
}

@test "ckcheck update: fails if the path or link of the recovery directory leads nowhere" {
	local options

	for options in '--recovery-dir disk/R' ''; do
		rm -rf p S* disk
		mkdir -p disk/R
		# shellcheck disable=SC2086 # the options are split
		{
			make_archive
			[ -n "$options" ] || ln -s disk/R S.recovery
			ckcheck update -q --protect 20% $options S p
			mv disk away
			seq 3000 >p/new
			run -66 --separate-stderr ckcheck update -q $options S p
			assert_stderr_has 'disk is mounted'
			mv away disk
			ckcheck update -q $options S p
			run -0 ckcheck status $options S
		}
		assert_output_has $'unprotected_files\t0'
	done
}

@test "ckcheck: a new set or manifest is no more readable than the directories of its files" {
	local mode wanted

	mkdir -p outer/inner
	echo secret | tee outer/inner/a >outer/inner/b
	for mode in 700:600 711:600 750:640 755:644; do
		wanted=${mode#*:}
		chmod "${mode%:*}" outer
		rm -f ./*.par2 P S* outer/S*
		ckcheck protect -r -o set outer
		ckcheck parity -o P outer/inner/a outer/inner/b
		ckcheck update -q S outer/inner
		assert_equal "$(stat -c %a ./*.par2 P S S.state.manifest S.state.log | sort -u)" \
			"$wanted"
		ckcheck sum -r -o SUM outer
		ckcheck update -q outer/S outer/inner
		assert_equal "$(stat -c %a SUM outer/S | sort -u)" 644
	done
	chmod 700 outer
	echo new >outer/inner/c
	ckcheck update -q S outer/inner
	assert_equal "$(stat -c %a S)" 644
}

@test "ckcheck: diff, audit, fetch and check -C read a fresh copy from the disk" {
	local command

	mkdir p
	head -c 4M /dev/urandom >p/large
	head -c 4M /dev/urandom | split -b 32K - p/small
	ckcheck sum -r -o S p
	ckcheck protect -r -o set p
	(($(sectors_read ckcheck sum --from-disk p/large || echo 0) >= 8192)) ||
		skip 'reads from this disk are not counted'
	for command in 'check -C copy S' 'check -C copy set.par2' 'audit -C copy S p' \
		'diff p copy/p' 'fetch -C copy S .'; do
		rm -rf copy
		mkdir copy
		cp -a --reflink=never p copy
		# shellcheck disable=SC2086 # the command has arguments
		assert_compare "$(sectors_read ckcheck $command)" -ge 16384
	done
}

@test "ckcheck scrub --repair: does not undo a write through mmap that overlapped a run" {
	for verb in 'update -q S p' 'scrub -q S'; do
		make_archive --protect 20%
		# shellcheck disable=SC2086 # the verb has arguments
		python3 -c 'import mmap, subprocess, sys
with open("p/1", "r+b") as file:
    pages = mmap.mmap(file.fileno(), 0)
pages[0] = ord("a")
subprocess.run(["ckcheck", "update", "-q", "S", "p"], check=True)
subprocess.run(sys.argv[1:], check=True)
pages[0] = ord("b")' ckcheck $verb
		run --separate-stderr ckcheck scrub -q --repair S
		assert_equal "$(head -c 1 p/1)" b
	done
	# The next run after the writer has gone makes the file repairable again.
	ckcheck update -q --accept p/1 S p
	rot p/1
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/1'
}
