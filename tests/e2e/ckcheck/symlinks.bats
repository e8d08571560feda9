# Symbolic links that a manifest records.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

make_tree()
{
	mkdir -p p/d p/only
	echo one >p/a
	echo two >p/d/b
	ln -s a p/file
	ln -s d p/directory
	ln -s /nowhere p/only/dangling
}

@test "ckcheck sum, update: links get the same lines, which sha256sum ignores" {
	make_tree
	ln -s $'to\n\t\\ \r' $'p/odd\n\t\\'
	run -0 --separate-stderr ckcheck update -q S p
	assert_stderr_is ''
	ckcheck sum -r p | cmp - S
	assert_equal "$(grep -c '^# symlink' S)" 4
	grep -qx $'# symlink\tp/file\ta' S
	run -0 sha256sum --strict --quiet -c S
	assert_output_is ''
	run -0 ckcheck check S
	[ "${#lines[@]}" = 6 ]
	run -0 ckcheck update S p
	assert_output_is ''
	ckcheck update -q -z Z p
	ckcheck sum -z -r p | cmp - Z
	ckcheck check -q Z
}

@test "ckcheck sum: links are not recorded with -L, or in a format without comments" {
	make_tree
	run -0 --separate-stderr ckcheck sum -r --format bagit p
	[[ $output != *symlink* ]]
	assert_stderr_has 'symbolic links skipped: 3'
	rm p/only/dangling
	run -0 ckcheck sum -r -L p
	[[ $output != *'# symlink'* ]]
}

@test "ckcheck sum: the lines of many links are all written" {
	mkdir p
	ln -s -t p $(seq -f "/$(printf '%0200d' 0)/%g" 3000)
	ckcheck sum -r -o S p
	assert_equal "$(ckcheck check S | grep -c ^OK)" 3000
}

@test "ckcheck check, audit: a missing, redirected or dereferenced link fails" {
	make_tree
	ckcheck sum -r -o S p
	ln -sfn d/b p/file
	rm p/only/dangling p/directory
	cp -r p/d p/directory
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'MISSING\tp/directory\nFAILED\tp/file\nMISSING\tp/only/dangling'
	rm -r p/directory
	ln -s d p/directory
	ln -s a p/new
	run -1 --separate-stderr ckcheck audit -q S p
	assert_output_is $'FAILED\tp/file\nMISSING\tp/only/dangling\nNEW\tp/new'
}

@test "ckcheck audit: the first link in a tree is new" {
	mkdir p
	echo a >p/a
	ckcheck sum -r -o S p
	ln -s /etc/passwd p/planted
	run -1 --separate-stderr ckcheck audit -q S p
	assert_output_is $'NEW\tp/planted'
	run -0 ckcheck audit --exclude planted S p
	mv p/a p/b
	run -1 --separate-stderr ckcheck audit -q S p
	assert_stderr_is 'ckcheck: S: 0 MISSING, 1 MOVED, 1 NEW'
}

@test "ckcheck check: the line of a link cannot be damaged or forged unnoticed" {
	make_tree
	(umask 077 && head -c 32 /dev/urandom | base64 >key)
	ckcheck update -q --hmac key S p
	ln -sfn d/b p/file
	sed $'s|^# symlink\tp/file\ta|# symlink\tp/file\td/b|' S >forged
	ckcheck check -q forged
	run -1 ckcheck check --hmac key forged
	sed $'s|p/file\t|p/file |' forged >damaged
	run -65 --separate-stderr ckcheck check damaged
	assert_stderr_has 'not the name and target of a symbolic link'
}

@test "ckcheck diff: links are compared by their targets" {
	make_tree
	ckcheck sum -r -o OLD p
	ckcheck diff OLD OLD
	ln -sfn d/b p/file
	ln -sf d/b p/a
	mv p/only p/moved
	rm p/directory
	ln -s "$(printf '%01000d' 0)" p/new
	ckcheck update -q NEW p
	run -1 --separate-stderr ckcheck diff OLD NEW
	assert_output_is "$(printf '%b\n' 'CHANGED\tp/a' 'CHANGED\tp/file' \
		'MOVED\tp/moved/dangling\tp/only/dangling' 'MISSING\tp/directory' 'NEW\tp/new')"
	grep symlink OLD >LINKS
	run -1 --separate-stderr ckcheck diff OLD LINKS
	assert_output_is $'MISSING\tp/a\nMISSING\tp/d/b'
}

@test "ckcheck update: links are new, changed, moved, missing and removed" {
	make_tree
	ckcheck update -q S p
	ln -sfn d/b p/file
	ln -s other p/new
	mv p/only p/moved
	rm p/directory
	run -1 --separate-stderr ckcheck update S p
	assert_output_is "$(printf '%b\n' 'CHANGED\tp/file' \
		'MOVED\tp/moved/dangling\tp/only/dangling' 'NEW\tp/new' 'MISSING\tp/directory')"
	run -0 ckcheck update --delete --exclude new S p
	[[ $output == *$'REMOVED\tp/directory'*$'REMOVED\tp/new'* ]]
	rm p/new
	diff <(ckcheck sum -r p | sort) <(sort S)
}

@test "ckcheck update: a link and a file can take each other's place" {
	make_tree
	ckcheck update -q --protect 50% S p
	rm p/file
	mv p/a p/file
	ln -s file p/a
	run -1 --separate-stderr ckcheck update --protect 50% S p
	assert_output_is $'MOVED\tp/file\tp/a\nNEW\tp/a\nMISSING\tp/file'
	ckcheck update -q --delete --protect 50% S p
	diff <(ckcheck sum -r p | sort) <(sort S)
	ckcheck scrub -q S
	ckcheck status S
}

@test "ckcheck update: the guard counts links" {
	make_tree
	ln -s -t p /x/1 /x/2 /x/3 /x/4 /x/5 /x/6
	ckcheck update -q S p
	cp S before
	rm p/[123]
	ln -sf -t p /y/4 /y/5 /y/6
	run -77 --separate-stderr ckcheck update -q --delete S p
	assert_stderr_has '6 of 11 files changed or vanished'
	cmp S before
}

@test "ckcheck update, scrub: a manifest may list only links" {
	mkdir p
	ln -s a p/file
	ckcheck update -q --protect 5% S p
	run -0 ckcheck scrub S
	assert_output_is $'OK\tp/file'
	echo one >p/a
	ckcheck update -q S p
	sha256sum --strict -c S
}

@test "ckcheck update: a link that is an operand is not recorded, but a recorded one stays" {
	make_tree
	mkdir other
	echo three >other/c
	ln -s ../other p/disk
	ckcheck update -q NAMED p p/disk
	run -1 grep 'symlink.p/disk' NAMED
	ckcheck sum -r p p/disk | cmp - NAMED
	ckcheck update -q S p
	ckcheck update -q S p p/disk
	run -0 ckcheck update S p p/disk
	assert_output_is ''
	run -0 ckcheck scrub S
	[[ $output == *$'OK\tp/disk/c\n'*$'OK\tp/disk\n'* ]]
}

@test "ckcheck scrub: a changed link is left to the next update, but fails in a copy" {
	make_tree
	ckcheck update -q --protect 50% S p
	ln -sfn d/b p/file
	rm p/directory
	run -0 ckcheck scrub --repair S
	[[ $output == *$'MISSING\tp/directory\nEDITED\tp/file'* ]]
	assert_equal "$(readlink p/file)" d/b
	mkdir copy
	cp -a p S* copy
	cd copy
	run -1 --separate-stderr ckcheck scrub -q S
	assert_output_is $'MISSING\tp/directory\nFAILED\tp/file'
}

@test "ckcheck check, scrub: --only and -C apply to links" {
	make_tree
	ckcheck update -q S p
	ckcheck sum -r -o ABSOLUTE "$PWD/p/only"
	rm p/directory
	for verb in check scrub; do
		run -0 ckcheck "$verb" --only p/only S
		assert_output_is $'OK\tp/only/dangling'
		run -1 --separate-stderr ckcheck "$verb" --only p/directory S
		assert_output_is $'MISSING\tp/directory'
	done
	mkdir copy
	run -77 ckcheck check -C copy ABSOLUTE
}

@test "ckcheck scrub --restore: links come back without recovery data" {
	make_tree
	ckcheck update -q S p
	ln -sfn d/b p/file
	rm -r p/directory p/only
	run -0 --separate-stderr ckcheck scrub -q --restore p S
	assert_output_is $'REPAIRED\tp/directory\nREPAIRED\tp/file\nREPAIRED\tp/only/dangling'
	assert_stderr_has 'p/file: the replaced link pointed to d/b'
	ckcheck check -q S
}

@test "ckcheck scrub --restore: a lost disk is rebuilt from a copy, with its links" {
	make_tree
	ckcheck update -q S p
	mkdir copy
	mv p copy
	ckcheck scrub -q --restore p --from copy S
	diff -r --no-dereference p copy/p
}

@test "ckcheck scrub --restore: a link replaces nothing else, and is not written through a link" {
	make_tree
	ckcheck update -q S p
	rm -r p/file p/directory p/only
	echo mine >p/file
	mkdir p/directory outside
	ln -s ../outside p/only
	run -1 --separate-stderr ckcheck scrub -q --restore p S
	assert_output_is $'MISSING\tp/directory\nMISSING\tp/file\nMISSING\tp/only/dangling'
	assert_stderr_has 'p/file: it is not a symbolic link'
	assert_equal "$(cat p/file)" mine
	rmdir p/directory outside
}

@test "ckcheck scrub --restore: root gives a link to its owner, and needs its own manifest" {
	needs_root
	make_tree
	chown -h 1234:2345 p/file
	ckcheck update -q S p
	rm p/file
	ckcheck scrub -q --restore p/file S
	assert_equal "$(stat -c %u:%g p/file)" 1234:2345
	rm p/file
	chown 1234 S
	run -1 --separate-stderr ckcheck scrub -q --restore p/file S
	assert_stderr_has 'another user can change S'
	[ ! -L p/file ]
}

@test "ckcheck scrub --restore: a link is not REPAIRED unless its directory has been synced" {
	needs_strace
	make_tree
	ckcheck update -q S p
	rm p/file
	run ! strace -f -o trace -P "$PWD/p" -e inject=fsync:error=EIO \
		ckcheck scrub -q --restore p/file S
	assert_output_has 'cannot restore p/file'
}
