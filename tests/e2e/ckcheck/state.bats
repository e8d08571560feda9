# The state file: its backup copy, its lock, and what it tells check and audit.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create the tree p, its manifest S, and its state.
make_tree()
{
	local f

	mkdir -p p
	for f in a b c d e f; do
		printf '%-100s' "$f" >"p/$f"
	done
	touch -d '2020-01-01 12:00:00.123456789' p/*
	ckcheck update -q S p
}

make_backup()
{
	mkdir -p S.recovery
	cp -p S S.recovery/manifest
	cp -p S.state S.recovery/state
}

# Edit p/a at a time before that of the manifest. Only its stamp shows that this was an edit.
edit_in_the_past()
{
	echo edited >p/a
	touch -d 2021-01-01 p/a
}

# has_open PID NAME: the process has a file with this name open.
has_open()
{
	readlink "/proc/$1/fd/"* 2>/dev/null | grep -q "/$2\$"
}

# bats test_tags=ci
@test "ckcheck check and audit: an edited file is EDITED, and a corrupt one is FAILED" {
	make_tree
	sed -i s/a/A/ p/a
	echo more >>p/b
	tamper p/c
	for args in 'check S' 'audit S p'; do
		# shellcheck disable=SC2086 # a verb with its operands
		run -1 --separate-stderr ckcheck $args -q
		assert_output_is $'FAILED\tp/c\nEDITED\tp/a\nEDITED\tp/b'
		assert_stderr_has '3 OK, 1 FAILED, 2 EDITED'
	done
	run -1 ckcheck update S
	touch p/c
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\tp/c'
	echo more >>p/d
	rm S.state
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\tp/c\nFAILED\tp/d'
}

# bats test_tags=ci
@test "ckcheck check: a corrupt file in a copy without mtimes is not EDITED" {
	make_tree
	mkdir copy
	rot p/a
	cp -r p copy
	run -1 --separate-stderr ckcheck check -q -C copy S
	assert_output_is $'FAILED\tp/a'
}

# bats test_tags=ci
@test "ckcheck update: a missing or damaged state is taken from its backup copy" {
	for damage in 'rm S.state' 'rot S.state 20' 'rot S.state 300' 'truncate -s 256 S.state'; do
		echo "$damage"
		rm -rf p S*
		make_tree
		make_backup
		edit_in_the_past
		$damage
		run -1 --separate-stderr ckcheck check -q S
		assert_output_is $'EDITED\tp/a'
		run -0 --separate-stderr ckcheck update S p
		assert_output_is $'CHANGED\tp/a'
		[[ $damage == rm* ]] || assert_stderr_has 'S.state is damaged'
		rm -r S.recovery
		run -0 ckcheck update S p
		assert_output_is ''
	done
}

# bats test_tags=ci
@test "ckcheck update: without a backup copy, the intact records of a state are used" {
	make_tree
	edit_in_the_past
	rot p/f
	rot S.state 20
	truncate -s -1 S.state
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/a\nFAILED\tp/f'
}

# bats test_tags=ci
@test "ckcheck: a corrupt manifest is refused, and an edited one is not" {
	make_tree
	make_backup
	keep_mtime S sed -i 's|p/c|p/x|' S
	for verb in check audit scrub 'update --delete'; do
		# shellcheck disable=SC2086 # a verb with its option
		run -65 --separate-stderr ckcheck $verb S
		assert_output_is ''
		assert_stderr_has 'S: the manifest is corrupt'
	done
	eval "${stderr##*with: }"
	run -0 ckcheck update S p
	sed -i /c$/d S
	run -0 ckcheck update S p
	assert_output_has 'the lines of 1 file had been lost'
	echo '# comment' >>S
	run -0 ckcheck check -q S
}

# bats test_tags=ci
@test "ckcheck update: a bad sector in the manifest is reported with its backup copy" {
	compile_preload during_read
	make_tree
	mv S MANIFEST
	run -74 --separate-stderr during_read MANIFEST false ckcheck update MANIFEST p
	assert_stderr_has 'MANIFEST.recovery/manifest'
	assert_equal "$(grep -vc ^hint: <<<"$stderr")" 1
}

# bats test_tags=ci
@test "ckcheck update: a lost manifest is not replaced while its backup copy exists" {
	make_tree
	make_backup
	rm S
	run -66 --separate-stderr ckcheck update S p
	assert_stderr_has 'S.recovery/manifest'
	[ ! -e S ]
}

# bats test_tags=ci
@test "ckcheck update: the manifest and the state change together despite kill -9" {
	compile_preload die_at
	make_tree
	mkdir old
	cp -p S S.state old
	echo new >p/new
	for ((step = 1, code = 137; code == 137; step++)); do
		rm S*
		cp -p old/* .
		edit_in_the_past
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so ckcheck update -q -j 1 S p || code=$?
		echo again >p/a
		touch -d 2022-01-01 p/a
		run -0 --separate-stderr ckcheck update -q S p
		assert_equal "$(echo S*)" 'S S.previous S.state S.state.log S.state.manifest'
	done
	((code == 0 && step > 5))
}

# bats test_tags=ci
@test "ckcheck update: waits for the lock, and then reads the current manifest" {
	local clock="$PWD/fast_clock.so $PWD/instant_sleep.so"

	compile_preload fast_clock
	compile_preload instant_sleep
	make_tree
	exec {lock}>S.state.lock
	flock "$lock"
	run -75 --separate-stderr env LD_PRELOAD="$clock" ckcheck update S p
	assert_stderr_has 'another update or scrub has held it for 12 hours'
	run -75 env LD_PRELOAD="$clock" ckcheck scrub S
	run -0 ckcheck status S
	run -0 ckcheck check S
	run -0 ckcheck update --dry-run S p
	exec {lock}>&- {lock}>other.lock
	flock "$lock"
	ckcheck update --state other S p >out {lock}>&- &
	wait_until 60 has_open $! other.lock
	sed -i /c$/d S
	exec {lock}>&-
	wait $!
	assert_equal "$(cat out)" $'NEW\tp/c'
}

@test "ckcheck: walks skip the sidecars and the recovery directory" {
	compile_preload fast_clock
	mkdir -p tree/d tree/sets
	cd tree
	echo a >a
	echo other >d/S.state
	echo set >sets/set.par2
	ln -s sets S.recovery
	touch S.state.new d/.holdfast-1-0.tmp
	run -0 ckcheck update S .
	assert_output_is $'NEW\t./a\nNEW\t./d/S.state'
	touch S.previous S.state.new
	echo new >./0
	# Each checkpoint gives the manifest and the state new inodes.
	run -0 env LD_PRELOAD="$PWD/../fast_clock.so" ckcheck update -j 1 S .
	assert_output_is $'NEW\t./0'
	run -1 --separate-stderr ckcheck audit -q S
	assert_output_is $'NEW\t./d/.holdfast-1-0.tmp'
	ckcheck sum -r -o S .
	assert_equal "$(cut -c 67- S | xargs)" './0 ./a ./d/S.state'
	rm S.recovery
	mv sets S.recovery
	ckcheck sum -r . >S
	assert_equal "$(cut -c 67- S | xargs)" './0 ./a ./d/S.state'
}

# shellcheck disable=SC2016 # the inner shell expands $@
# bats test_tags=ci
@test "ckcheck: the host's manifest and state are not used in a container's directory" {
	unshare -m mount --bind . . 2>/dev/null || skip_denied mounts
	local host=(unshare -m sh -c 'mount --bind ../host . && env -C "$@"'
		sh "/proc/$BASHPID/cwd")
	for place in host guest; do
		mkdir -p $place/p
		echo $place >$place/p/a
		env -C $place ckcheck update S p
	done
	cp -r host before
	cd guest
	for verb in update scrub status; do
		run -77 "${host[@]}" ckcheck $verb S
	done
	run -64 "${host[@]}" ckcheck protect -C p -o set a
	"${host[@]}" ckcheck sum -r -o S p
	[ ! -e S.state ]
	diff -r ../host ../before
}

# shellcheck disable=SC2016 # the inner shell expands $@
@test "ckcheck check: in a container's directory, the container's state is used" {
	unshare -m mount --bind . . 2>/dev/null || skip_denied mounts
	local host=(unshare -m sh -c 'mount --bind ../host . && env -C "$@"'
		sh "/proc/$BASHPID/cwd")
	for place in host guest; do
		mkdir -p $place/p
		echo $place >$place/p/a
		env -C $place ckcheck update S p
	done
	cd guest
	# The host's state records this mtime for other contents, which would mean corruption.
	touch -r ../host/S S
	"${host[@]}" ckcheck check S
	ckcheck update S p
	cp -p S saved
	echo '# rot' >>S
	touch -r saved S
	run -65 "${host[@]}" ckcheck check S
}
