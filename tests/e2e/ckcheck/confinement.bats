# Root runs ckcheck in a tree that another user can write, and nothing outside it is used.
# shellcheck disable=SC2154,SC2016 # status, output and stderr are set by run; sh expands
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# old_file PATH TEXT: create a file with the same size and mtime as all others.
old_file()
{
	printf '%-3000s' "$2" >"$1"
	touch -d 2020-01-01 "$1"
}

# attack ARGUMENT...: run tests/lib/tree_attack.py. SEED and ATTACK_ROUNDS extend the search.
attack()
{
	needs_root
	/usr/bin/python3 "$HOLDFAST_SOURCE/tests/lib/tree_attack.py" "${SEED:-1}" \
		"${ATTACK_ROUNDS:-6}" "$@"
}

@test "ckcheck: a backslash in a deleted file's name does not lead out of the archive" {
	local name='p/..\..\etc\conf'

	mkdir -p etc site/p
	old_file etc/conf secret
	cd site
	old_file "$name" planted
	old_file p/other other
	ckcheck update -q --protect 100% S p
	rm "$name"
	run -1 ckcheck check S
	[[ $output != *../etc/conf* ]]
	ckcheck scrub -q --restore p S
	grep -q planted "$name"
	rm "$name"
	run -0 --separate-stderr ckcheck update --delete --protect 100% S p
	[[ $output == REMOVED* ]]
	grep -q secret ../etc/conf
	run -1 grep -r "$(sha256sum <../etc/conf | cut -c 1-64)" .
}

@test "ckcheck: an entry of an archive never stands for a file with another spelling" {
	mkdir -p p/d
	old_file 'p/d\f' planted
	old_file $'p/e\xcc\x81' planted
	old_file p/other other
	ckcheck update -q --protect 100% S p
	rm 'p/d\f' $'p/e\xcc\x81'
	old_file p/d/f victim
	old_file $'p/\xc3\xa9' victim
	ckcheck scrub -q --repair S
	ckcheck scrub -q --restore p S
	grep -q victim p/d/f
	grep -q victim $'p/\xc3\xa9'
}

@test "ckcheck check: the Windows spelling of a name never has '..' or a leading slash" {
	mkdir sub
	echo secret >f
	cd sub
	for name in '..\f' "${BATS_TEST_TMPDIR//\//\\}\\f"; do
		printf '%s  %s\n' "$(sha256sum <../f | cut -c 1-64)" "$name" >SUMS
		run -1 --separate-stderr ckcheck check SUMS
		[[ $output == MISSING* ]]
	done
}

@test "ckcheck scrub: the directories of the update confine it, wherever it runs" {
	mkdir p meta elsewhere
	old_file p/a a
	old_file secret secret
	ln -s p link
	ckcheck update -q --protect 100% meta/S "$PWD/link"
	rot p/a
	cd elsewhere
	run -0 --separate-stderr ckcheck scrub -q --repair ../meta/S
	[[ $output == REPAIRED*/link/a ]]
	for name in "$BATS_TEST_TMPDIR/secret" "$BATS_TEST_TMPDIR/link/../secret"; do
		cp ../meta/S listed
		sha256sum "$name" >>../meta/S
		run -77 --separate-stderr ckcheck scrub ../meta/S
		assert_stderr_has 'secret, which is outside'
		cp listed ../meta/S
	done
}

@test "ckcheck scrub: a state that another user can change does not choose the tree" {
	needs_root
	mkdir p elsewhere
	old_file p/a a
	ckcheck update -q S "$PWD/p"
	cd elsewhere
	ckcheck scrub -q ../S
	chown 12345 ../S.state
	run -77 --separate-stderr ckcheck scrub ../S
	assert_stderr_has 'p/a, which is outside'
}

@test "ckcheck audit: another user's link is not followed as an operand or with -C" {
	needs_root
	mkdir p private
	old_file p/a a
	old_file private/secret secret
	ckcheck update -q S p
	ln -s ../private p/d
	chown -hR 12345 p
	for operands in 'S p/d' 'S p/d/' '-C p/d S'; do
		# shellcheck disable=SC2086 # several words
		run ! --separate-stderr ckcheck audit $operands
		[[ $output != *secret* ]]
		assert_stderr_has 'symbolic link'
	done
	run -1 ckcheck audit -L S p/d
	assert_output_has p/d/secret
}

@test "ckcheck scrub: a linked directory that update was given stays in the tree" {
	mkdir -p p/a disk
	old_file p/a/f f
	old_file disk/g g
	ln -s ../disk p/b
	ckcheck update -q --protect 100% S p p/b
	ckcheck update -q --protect 100% S p
	rot disk/g
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_output_is $'REPAIRED\tp/b/g'
	rm -r p/a p/b disk
	rmdir p
	ckcheck scrub -q --restore p S
	grep -q g p/b/g
}

@test "ckcheck: exchanging an operand for a link does not capture another operand" {
	compile_preload before_name
	mkdir -p alice/data bob/data
	old_file alice/data/a a
	old_file bob/data/secret secret
	ckcheck update -q --protect 100% S "$PWD/alice/data" "$PWD/bob/data"
	rm bob/data/secret
	LD_PRELOAD=$PWD/before_name.so BEFORE_NAME=data \
		BEFORE_COMMAND='mv alice/data alice/old; ln -s ../bob/data alice/data' \
		ckcheck scrub -q --restore "$PWD/bob/data/secret" S
	[ -L alice/data ]
	[ ! -e alice/old/secret ]
	grep -q secret bob/data/secret
}

@test "ckcheck: another user's link to a directory does not redirect a manifest, state or set" {
	needs_root
	mkdir -p home/p etc
	old_file home/p/a a
	ln -s ../etc home/meta
	chown -hR 12345 home
	ckcheck update -q S home/p
	for command in 'update home/meta/S home/p' 'update -C home home/meta/S p' \
		'update --state home/meta/state T home/p' 'scrub --state home/meta/state S' \
		'protect -C home -o home/meta/set.par2 p/a'; do
		# shellcheck disable=SC2086 # several words
		run ! --separate-stderr ckcheck $command
		assert_stderr_has 'meta is a symbolic link of another user'
		assert_no_output ls -A etc
		[[ $command != protect* ]] || continue
		assert_status 77
		assert_stderr_has 'cannot use home/meta/'
		assert_equal "$(grep -vc ^hint: <<<"$stderr")" 1
	done

	# The link may lead to a directory of the same user.
	chown 12345 etc
	ckcheck update -q home/meta/S home/p
	[ -s etc/S ]
}

@test "ckcheck repair: a set cannot choose the working directory as its base" {
	mkdir -p forge/etc home/u
	: >forge/a
	: >forge/b
	# A parity file of empty files can be restored from its table alone.
	ckcheck parity -C forge -o etc/key a b
	ckcheck parity -C forge -o key a b
	for forged in forge/etc/key forge/key; do
		for set in home/u/photos.par2 home/u/parity; do
			cp $forged $set
			run ckcheck repair $set
			assert_equal "$(echo *)" 'forge home'
		done
	done
	cmp forge/key home/u/key
}

@test "ckcheck update, scrub, repair: the kernel refuses writes outside the tree" {
	/usr/bin/python3 -c 'import ctypes; exit(ctypes.CDLL(None).syscall(444, 0, 0, 1) < 2)' ||
		skip 'the kernel has no Landlock'
	compile_preload during_read
	mkdir p meta outside
	old_file p/a a
	ckcheck protect p/a
	for command in 'update -q --protect 100% meta/S p' 'scrub -q --repair meta/S' \
		'repair -q p/a.par2'; do
		rm -f p/inside
		# shellcheck disable=SC2086 # several words
		run during_read /p/a 'case $1 in */a) touch p/inside outside/f; esac; true' \
			ckcheck $command
		[ -e p/inside ]
		[ ! -e outside/f ]
	done
}

@test "ckcheck update: another user cannot hold its lock, but status still sees it" {
	local as_other='setpriv --reuid 12345 --regid 12345 --clear-groups'

	needs_root
	compile_preload during_read
	mkdir p
	old_file p/a a
	chmod o+x "$BATS_RUN_TMPDIR"
	cp "$HOLDFAST_BIN/ckcheck" .
	ckcheck update -q --protect 5% S p
	old_file p/b b
	old_file p/c c
	# The read of a recovery set's member happens while the new files have no set yet.
	during_read /p/b "$as_other flock -n -s -E 0 S.state.lock true || touch refused
		$as_other ./ckcheck status S >status 2>&1 || :" ckcheck update -q --protect 5% S p
	[ -e refused ]
	run -1 grep -e killed -e 'no recovery set' status
	grep -q health status
}

@test "ckcheck: a user who changes the tree cannot reach other files" {
	attack
}

@test "ckcheck: the same without openat2 and Landlock" {
	attack --without openat2,landlock
}

@test "ckcheck: the same with openat2 alone, and with Landlock alone" {
	mkdir one two
	(cd one && attack --without landlock)
	(cd two && attack --without openat2)
}

@test "ckcheck: the same if the user can change the manifest too" {
	attack --user-manifest --without landlock
}
