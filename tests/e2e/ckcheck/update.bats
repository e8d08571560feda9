# ckcheck update and scrub: maintaining a manifest while files are added, removed, edited and
# corrupted.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# Create a tree of files that were modified an hour ago, and its manifest SUMS.
make_tree()
{
	mkdir -p tree/sub
	for f in a b c sub/d; do
		printf '%-1000s' "$f" >"tree/$f"
	done
	find tree -type f -exec touch -d '1 hour ago' {} +
	ckcheck sum -r -o SUMS tree
}

# damage FILE: change one byte and keep the timestamps.
damage()
{
	touch -r "$1" times
	printf X | dd of="$1" bs=1 seek=10 conv=notrunc status=none
	touch -r times "$1"
}

@test "ckcheck update: reports new, changed, moved and missing files" {
	make_tree
	sed -i '1i # of the archive' SUMS
	run_tool ckcheck update SUMS tree
	assert_status 0
	assert_output_is ''
	echo other >tree/a
	echo new >tree/new
	mv tree/b tree/sub/b
	rm tree/c
	mkdir old
	cp -p SUMS* old
	run_tool ckcheck update SUMS
	assert_output_is $'CHANGED\ttree/a\nMISSING\ttree/b\nMISSING\ttree/c'
	assert_stderr_has 'specify a DIRECTORY to search for moved files'
	cp -p old/* .
	run_tool ckcheck update SUMS tree
	assert_status 1
	assert_output_is $'CHANGED\ttree/a
NEW\ttree/new
MOVED\ttree/sub/b\ttree/b
MISSING\ttree/c'
	assert_stderr_is \
		'ckcheck: SUMS: 1 MISSING: tree/c
hint: their entries are kept; only if the files were deleted deliberately, use --delete, '\
'which discards their checksums'
	run_tool ckcheck update --delete SUMS tree
	assert_status 0
	assert_output_is $'REMOVED\ttree/c'
	assert_equal "$(head -n 1 SUMS)" '# of the archive'
	assert_equal "$(tail -n +2 SUMS | sort)" "$(find tree -type f -exec sha256sum {} + | sort)"
	run_tool ckcheck audit -q SUMS tree
	assert_status 0
}

@test "ckcheck update: reads only the files that were modified since the last update" {
	needs_strace
	make_tree
	ckcheck update SUMS tree
	touch tree/b
	strace -f -y -e trace=read,pread64 -o trace ckcheck update SUMS tree
	assert_equal "$(grep -o '/[a-d]>' trace | uniq)" '/b>'
}

@test "ckcheck update: a file that differs without a new mtime is FAILED and keeps its entry" {
	make_tree
	cp SUMS old
	damage tree/a
	run_tool ckcheck update SUMS tree
	assert_status 1
	assert_output_is $'FAILED\ttree/a'
	cmp SUMS old
	ckcheck update SUMS tree || true
	damage tree/b
	run_tool ckcheck update -q SUMS tree
	assert_equal "$(sort <<<"$output")" $'FAILED\ttree/a\nFAILED\ttree/b'
	cmp SUMS old
	run_tool ckcheck update --accept tree/a --accept tree/b SUMS tree
	assert_status 0
	assert_equal "$(sort <<<"$output")" $'CHANGED\ttree/a\nCHANGED\ttree/b'
}

@test "ckcheck update: damage to a file that was just written is not recorded" {
	mkdir tree
	seq 500 >tree/a
	ckcheck update -q SUMS tree
	cp SUMS old
	damage tree/a
	run_tool ckcheck update SUMS tree
	assert_status 1
	assert_output_is $'FAILED\ttree/a'
	cmp SUMS old
	seq 501 1000 >tree/a
	run_tool ckcheck update SUMS tree
	assert_output_is $'FAILED\ttree/a'
}

@test "ckcheck update: creates a missing manifest with the same content as sum -r" {
	make_tree
	cd tree
	run_tool ckcheck update NEW
	assert_status 66
	assert_equal "$(grep -v ^hint: <<<"$stderr")" 'ckcheck: cannot update NEW: no such file'
	run -66 --separate-stderr ckcheck update --delete NEW .
	assert_equal "$(grep -v ^hint: <<<"$stderr")" \
		'ckcheck: cannot update NEW: no such file (is a disk not mounted?)'
	assert_output_is ''
	[ ! -e NEW ]
	run_tool ckcheck update -q -a md5 NEW .
	assert_status 0
	ckcheck update -q NEW .
	cp NEW ../old
	ckcheck scrub -q NEW
	ckcheck sum -r -a md5 -o NEW .
	cmp NEW ../old
	mkdir ../empty
	cd ../empty
	run_tool ckcheck update SUMS .
	assert_status 66
	[ ! -e SUMS ]
}

@test "ckcheck update: an unmounted disk leaves the manifest unchanged" {
	make_tree
	cp SUMS old
	mv tree mounted
	mkdir tree
	run_tool ckcheck update --delete SUMS tree
	assert_status 77
	assert_stderr_has 'all listed files are missing'
	echo other >tree/other
	run_tool ckcheck update --delete SUMS tree
	assert_status 77
	cmp SUMS old
	run_tool ckcheck update SUMS tree # without --delete, no entry is lost
	assert_equal "$(head -n 4 SUMS)" "$(cat old)"
	cp old SUMS
	# A renamed directory is not mistaken for an unmounted disk.
	rm -r tree
	run_tool ckcheck update SUMS mounted
	assert_status 0
	assert_equal "$(grep -c MOVED <<<"$output")" 4
}

@test "ckcheck update: entries keep their format and algorithm" {
	make_tree
	for tool in 'sha512sum --tag' b2sum 'openssl dgst -sha1 -r' 'cksfv -q'; do
		command -v "${tool%% *}" >/dev/null || continue
		rm SUMS*
		$tool tree/a tree/b | grep -v '^;' >SUMS
		echo "$tool" >tree/a
		ckcheck update -q SUMS tree
		echo "$tool." >tree/b
		ckcheck update -q SUMS tree
		sort -o SUMS SUMS
		$tool tree/a tree/b tree/c tree/sub/d | grep -v '^;' | sed 's/ [*]/  /' |
			sort >wanted
		sed 's/ [*]/  /' SUMS | diff -i - wanted
	done
}

@test "ckcheck update: a file with two entries is MOVED once, and a copy of it is NEW" {
	make_tree
	ckcheck sum -a sha256,md5 -o SUMS tree/a tree/b
	mv tree/a tree/x
	cp tree/x tree/y
	rm tree/c tree/sub/d
	run_tool ckcheck update SUMS tree
	assert_output_is $'MOVED\ttree/x\ttree/a\nNEW\ttree/y'
	assert_equal "$(grep -c 'tree/[bxy]' SUMS)" 6
	assert_equal "$(grep -c . SUMS)" 6
}

@test "ckcheck update: a file that was replaced by a directory is MISSING" {
	make_tree
	rm tree/a
	mkdir tree/a
	run_tool ckcheck update SUMS tree
	assert_status 1
	assert_output_is $'MISSING\ttree/a'
	run_tool ckcheck update --delete SUMS tree
	assert_status 0
	assert_output_is $'REMOVED\ttree/a'
	run -0 ckcheck check SUMS
	sha256sum tree/b >one
	mv tree/b kept
	mkdir tree/b
	cp one old
	run_tool ckcheck update --delete one
	assert_status 77
	run_tool ckcheck update --delete --force one
	assert_status 66
	assert_stderr_has 'cannot write one: no files to list'
	cmp one old
	mv kept tree/b/b
	run_tool ckcheck update --delete one tree/b
	assert_status 0
	assert_output_is $'MOVED\ttree/b/b\ttree/b'
	run -0 ckcheck check one
}

@test "ckcheck update: reports a manifest or state file that it cannot write" {
	make_tree
	for manifest in http://localhost:1/SUMS -; do
		run_tool ckcheck update "$manifest" tree <SUMS
		assert_status 64
		assert_output_is ''
		assert_stderr_has 'the manifest must be a local file'
	done
	run_tool ckcheck update no/SUMS tree
	assert_status 74
	assert_stderr_is 'ckcheck: cannot write no/SUMS: no such file or directory'
	for verb in update scrub; do
		mkdir -p $verb-state
		run_tool ckcheck $verb --state $verb-state SUMS
		assert_status 74
		assert_stderr_has "$verb-state: is a directory
hint: choose another location with --state FILE"
	done
	run_tool ckcheck sum -o /dev/full tree/a
	assert_status 74
	assert_stderr_is 'ckcheck: cannot write /dev/full: not a regular file'
}

@test "ckcheck update: fails if it cannot keep the previous manifest, and changes nothing" {
	make_tree
	cp SUMS old
	echo new >tree/new
	mkdir SUMS.previous
	run -74 --separate-stderr ckcheck update SUMS tree
	assert_stderr_has 'cannot copy'
	cmp SUMS old
}

@test "ckcheck update: fails if the recovery directory is missing or cannot be created" {
	make_tree
	run -66 --separate-stderr ckcheck update --protect 10% --recovery-dir R SUMS tree
	assert_stderr_has 'check that its disk is mounted'
	[ ! -e R ]
	run -74 --separate-stderr ckcheck update --protect 10% --recovery-dir no/R NEW tree
	assert_stderr_has 'cannot create'
}

@test "ckcheck update: refuses to rewrite a compressed or UTF-16 manifest" {
	make_tree
	gzip -k SUMS
	iconv -f UTF-8 -t UTF-16 SUMS >wide
	echo new >tree/new
	for manifest in SUMS.gz:gunzip wide:iconv; do
		cp "${manifest%:*}" old
		run_tool ckcheck update "${manifest%:*}" tree
		assert_status 64
		assert_output_is ''
		assert_stderr_has "it with ${manifest#*:}"
		cmp "${manifest%:*}" old
	done
	iconv -f UTF-16 -t UTF-8 wide >SUMS
	run_tool ckcheck update SUMS tree
	assert_output_is $'NEW\ttree/new'
}

@test "ckcheck update: a NUL-terminated manifest stays NUL-terminated" {
	mkdir tree
	touch -d '1 hour ago' $'tree/a\nb'
	sha256sum -z tree/* >SUMS
	echo new >tree/c
	run_tool ckcheck update SUMS tree
	assert_output_is $'NEW\ttree/c'
	sha256sum -z tree/* | cmp - SUMS
	ckcheck check -q SUMS
	run_tool ckcheck update SUMS tree
	assert_output_is ''
}

# bats test_tags=slow,ci
@test "ckcheck update: kill -9 at any step loses nothing" {
	needs_strace
	make_tree
	ckcheck update SUMS tree
	cp SUMS old
	cp SUMS.state old-state
	echo other >tree/a
	echo new >tree/new
	ckcheck update -q SUMS tree
	cp SUMS new
	for call in write fsync linkat renameat; do
		for ((count = 1; ; count++)); do
			cp old SUMS
			cp old-state SUMS.state
			run_tool strace -o trace -e "inject=$call:signal=KILL:when=$count" \
				ckcheck update -q -j 1 SUMS tree
			cmp -s SUMS old || cmp SUMS new
			[ "$status" = 137 ] || break
			ckcheck update -q SUMS tree
			cmp SUMS new
		done
		((count > 1)) || fail "no $call" "$(show_run)"
	done
}

@test "ckcheck scrub: --budget reads the least recently verified files first" {
	make_tree
	cp SUMS old
	ckcheck scrub -q SUMS # unverified files have no order
	for wanted in a b c sub/d a; do
		run_tool ckcheck scrub --budget 25% SUMS
		assert_status 0
		assert_output_is $'OK\ttree/'"$wanted"
	done
	run_tool ckcheck scrub -b 2K SUMS
	assert_output_is $'OK\ttree/b\nOK\ttree/c\nOK\ttree/sub/d'
	run_tool ckcheck scrub -b 1ms SUMS
	[ "${lines[0]}" = $'OK\ttree/a' ]
	run_tool ckcheck scrub SUMS
	[ "${#lines[@]}" = 4 ]
	cmp SUMS old
	run_tool ckcheck scrub -b 20 SUMS
	assert_status 64
}

@test "ckcheck scrub: a damaged file is reported in every run until it is OK" {
	make_tree
	damage tree/a
	run -1 ckcheck scrub -q SUMS
	for wanted in $'FAILED\ttree/a' $'FAILED\ttree/a' $'FAILED\ttree/a'; do
		run_tool ckcheck scrub -q -b 25% SUMS
		assert_status 1
		assert_output_is "$wanted"
	done
	printf '%-1000s' a >tree/a
	run_tool ckcheck scrub -q -b 25% SUMS
	assert_status 0
	[ "$output$stderr" = '' ]
	mv tree gone
	run_tool ckcheck scrub -q -b 25% SUMS
	assert_status 1
	assert_stderr_has 'all listed files are missing'
	assert_output_is ''
}

@test "ckcheck scrub: a duplicate entry does not starve other files" {
	make_tree
	ckcheck sum -r -o SUMS tree tree/a
	for _ in 1 2 3 4 5 6; do
		ckcheck scrub -b 1% SUMS
	done >rows
	assert_equal "$(head -n 4 rows | sort)" "$(printf 'OK\ttree/%s\n' a b c sub/d)"
	assert_equal "$(tail -n +5 rows)" "$(head -n 2 rows)"
}

@test "ckcheck update: a different size or an odd mtime does not turn corruption into an edit" {
	make_tree
	ckcheck update SUMS tree
	touch -r tree/a times
	: >tree/a
	touch -r times tree/a
	run -1 ckcheck update SUMS tree
	assert_output_has $'FAILED\ttree/a'

	ckcheck update -q --accept tree/a SUMS tree
	touch -d 2021-01-01 tree/b # differs from the state, but predates the new manifest
	ckcheck sum -r -o SUMS tree
	damage tree/b
	run -1 ckcheck update SUMS tree
	assert_output_has $'FAILED\ttree/b'

	touch -d tomorrow tree/c
	ckcheck sum -o ONE tree/c
	damage tree/c
	touch -d '1 minute' ONE # real bit rot would not change the ctime
	run -1 ckcheck update ONE
	assert_output_has $'FAILED\ttree/c'
}

@test "ckcheck update: --delete keeps the entries of one unmounted disk among several" {
	make_tree
	mkdir other
	echo x >other/x
	ckcheck update -q SUMS tree other
	cp SUMS old
	rm other/x SUMS.state # the state shows that it was no mount point
	run -77 --separate-stderr ckcheck update --delete SUMS tree ./other/
	assert_stderr_has '(is a disk not mounted?): other'
	rmdir other
	run -74 --separate-stderr ckcheck update --delete SUMS tree ./other/
	assert_stderr_has '(is a disk not mounted?): other'
	cmp SUMS old
	run -0 ckcheck update --delete --accept other SUMS tree
	assert_output_is $'REMOVED\tother/x'
}

@test "ckcheck update: warns about a guessed algorithm; a file named - is not standard input" {
	echo a >a
	touch -d '1 hour ago' a
	ckcheck sum -a blake3 -o SUMS a
	echo b >a
	echo c >./-
	run -0 --separate-stderr ckcheck update --exclude 'separate-*' SUMS . </dev/null
	assert_stderr_has 'the algorithm is assumed to be sha256'
	sha256sum -c SUMS </dev/null
}

@test "ckcheck: --state does not overwrite a file that is not a state file" {
	make_tree
	cp SUMS old
	for verb in update scrub; do
		run -64 ckcheck $verb --state SUMS SUMS
		ckcheck $verb --state $verb.state SUMS
		ckcheck $verb --state $verb.state SUMS
	done
	cmp SUMS old
}

@test "ckcheck update: a new archive does not overwrite a file with the name of its state" {
	mkdir tree
	echo a >tree/a
	echo memory >vm.state
	run -64 ckcheck update vm tree
	assert_equal "$(cat vm.state)" memory
	ckcheck update --state other vm tree
}

@test "ckcheck: an unrelated file with the name of the state is not taken for a damaged state" {
	seq 1000 | tee vm.state >memory
	ckcheck sum -o vm memory
	for verb in update scrub; do
		run -64 ckcheck $verb vm
		cmp vm.state memory
	done
	run -64 ckcheck status vm
	assert_output_has 'it exists and is not a state file'
	run -64 ckcheck scrub --state vm.state vm
	assert_output_has 'destroyed, remove it'
	ckcheck scrub --state other vm
	# A backup copy shows that the file was a state.
	ckcheck sum -o S memory
	ckcheck update --protect 5 S
	cp memory S.state
	run -0 ckcheck scrub S
	assert_output_has 'S.state is damaged; replacing it'
}

@test "ckcheck update: refuses a manifest with any entry that it cannot rewrite" {
	mkdir d
	echo a >d/a
	echo b >d/b
	{ ckcheck sum --tag d/a; ckcheck sum -a adler32 d/b; } >mixed
	ckcheck sum --format hashdeep d/* >deep
	echo damage >d/b
	for manifest in mixed deep; do
		cp "$manifest" old
		run -64 --separate-stderr ckcheck update "$manifest" d
		assert_output_is ''
		assert_stderr_is "ckcheck: cannot update $manifest: unsupported manifest format
hint: a new manifest would record existing damage as correct, so run 'ckcheck check' first; \
only if all files are intact, recreate the manifest with 'ckcheck sum'"
		cmp "$manifest" old
	done
}

@test "ckcheck update: a manifest with an unsupported algorithm is left unchanged" {
	mkdir d
	echo a >d/a
	for kind in sm3:SM3SUMS blake2s256:BLAKE2SSUMS sha512-224:SHA512-224SUMS; do
		openssl dgst "-${kind%:*}" -r d/a >"${kind#*:}"
		cp "${kind#*:}" old
		touch -d '1 hour ago' "${kind#*:}"
		echo new >d/new
		run -69 --separate-stderr ckcheck update "${kind#*:}" d
		assert_output_is ''
		assert_stderr_has 'which is not supported'
		cmp "${kind#*:}" old
		run -69 ckcheck check "${kind#*:}"
	done
	sha256sum d/a >sha3-sources.sums # here sha3 names the content, not the algorithm
	run -0 ckcheck update sha3-sources.sums d
}

@test "ckcheck update: a file keeps its checksum if the manifest cannot represent its new name" {
	mkdir tree
	echo one >tree/one
	echo two >tree/two
	ckcheck sum -r --format sfv -o tree.sfv tree
	ckcheck update tree.sfv tree
	mv tree/one 'tree/one '
	run -74 ckcheck update --delete tree.sfv tree
	assert_output_has $'MISSING\ttree/one'
	mv 'tree/one ' tree/three
	run -0 ckcheck update --delete tree.sfv tree
	assert_output_has MOVED
}
