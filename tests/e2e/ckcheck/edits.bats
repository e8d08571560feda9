# How ckcheck update distinguishes an edited file from a corrupt one.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create the tree p, its manifest S, and the state of an update.
make_tree()
{
	local f n=0

	mkdir -p p/d
	for f in d/a d/b d/c e f g h i; do
		printf '%-100s' "$f" >"p/$f"
		touch -d "2020-01-01 12:00:1$((n++)).123456789" "p/$f"
	done
	ckcheck update -q S p
	cp S old
}

# expect_failed PATH: repeated updates report only PATH, and keep its old checksum.
expect_failed()
{
	for _ in 1 2; do
		run -1 --separate-stderr ckcheck update -q --delete S p
		assert_output_is $'FAILED\t'"$1"
		assert_stderr_has '--accept PATH'
	done
	assert_equal "$(cut -c -64 S | sort)" "$(cut -c -64 old | sort)"
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\t'"$1"
}

@test "ckcheck update: a corrupt file keeps its checksums when it is renamed" {
	make_tree
	ckcheck sum -r -a sha256,md5 -o TWO p
	ckcheck update TWO p
	tamper p/d/a
	mv p/d p/x
	mv p/x/a p/x/z
	expect_failed p/x/z
	run -1 --separate-stderr ckcheck update TWO p
	assert_output_has $'MOVED\tp/x/z\tp/d/a\nFAILED\tp/x/z'
	printf '%-100s' d/a >p/x/z
	run -0 ckcheck update S p
	run -0 ckcheck check TWO
	assert_equal "$(grep -c p/x/z TWO)" 2
}

@test "ckcheck update: a file that differs is repaired after a rename only of its directory" {
	mkdir -p p/old
	seq 100 >p/old/a
	seq 3000 >p/b
	cp -a p good
	ckcheck update -q --protect 100% S p
	rot p/old/a
	rot p/b
	cp p/b differing
	mv p/old p/new
	mv p/b p/c # this changes the ctime
	for command in 'update --delete --protect 100% S p' 'scrub --repair S'; do
		run -1 --separate-stderr eval "ckcheck $command"
		assert_output_has $'FAILED\tp/c'
		cmp differing p/c
		cmp good/old/a p/new/a
	done
	run -2 ckcheck status --exit-code S
	assert_output_has '1 doubtful file'
	ckcheck scrub -q --restore p/c S
	cmp good/b p/c
}

@test "ckcheck update: without a state file, a corrupt file is followed by its base name" {
	make_tree
	rm S.state
	tamper p/d/a
	mv p/d p/x
	expect_failed p/x/a
}

@test "ckcheck update: a corrupt file that is renamed over an older file is no edit" {
	make_tree
	tamper p/i
	mv p/i p/e
	sed -i '/ p.e$/d' old
	expect_failed p/e
}

@test "ckcheck update: files that swap names are followed by inode" {
	make_tree
	swap() { mv p/e t && mv p/i p/e && mv t p/i; }
	swap
	run -0 ckcheck update S p
	run -0 ckcheck check S
	tamper p/e
	swap
	expect_failed p/i
}

# bats test_tags=slow,ci
@test "ckcheck update: a rounded or older mtime is not an edit" {
	make_tree
	cp S.state state
	tamper p/d/a
	for time in 10.1234567 10.1234568 10.123457 10.124 10.13 11 12 05; do
		cp state S.state
		touch -d "2020-01-01 12:00:$time" p/d/a
		expect_failed p/d/a
	done
	touch -d '2020-01-01 12:00:10.123456789' p/d/a
	expect_failed p/d/a
}

@test "ckcheck update: a file truncated soon after it was written is not an edit" {
	mkdir p
	seq 100 >p/a
	ckcheck update -q S p
	cp S old
	keep_mtime p/a truncate -s 10 p/a
	expect_failed p/a
}

# bats test_tags=slow,ci
@test "ckcheck update: new mtimes in a copy are not edits" {
	for variant in whole subdirectory renamed stateless touched; do
		echo "$variant"
		rm -rf p S*
		make_tree
		tamper p/d/a
		corrupt=p/d/a
		case $variant in
		subdirectory) cp -r p/d q && rm -r p/d && mv q p/d ;;
		touched) find p -type f -exec touch {} + ;;
		*) cp -r p q && rm -r p && mv q p ;;
		esac
		case $variant in
		renamed) mv p/d p/x && corrupt=p/x/a ;;
		stateless) rm S.state && touch -d 2021-01-01 S ;;
		esac
		expect_failed "$corrupt"
	done
}

@test "ckcheck update: new mtimes in one small directory are not edits" {
	for variant in touched pair shallow among-edits; do
		echo "$variant"
		rm -rf p S*
		make_tree
		[ $variant != pair ] || mv p/d/c p/c
		[ $variant != shallow ] || { mkdir p/d/sub && mv p/[efg] p/d/sub; }
		ckcheck update -q S p
		tamper p/d/a
		if [ $variant = among-edits ]; then
			cp -r p/d q && rm -r p/d && mv q p/d
			sed -i 's/ /x/' p/[efg]
		else
			touch p/d/[abc]
		fi
		for _ in 1 2; do
			run -1 --separate-stderr ckcheck update -q S p
			assert_output_is $'FAILED\tp/d/a'
		done
	done
}

@test "ckcheck update: an edit is accepted next to a few files that were only touched" {
	make_tree
	touch p/e p/f
	sed -i '' p/g
	sed -i s/h/H/ p/h
	run -0 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/h'
}

@test "ckcheck update: --accept records the named files and no others" {
	make_tree
	tamper p/d/a
	tamper p/e
	tamper p/f
	mv p/f p/dd
	run -1 --separate-stderr ckcheck update --accept ./p/d/a --accept p/e S p
	assert_output_is $'CHANGED\tp/d/a\nCHANGED\tp/e\nMOVED\tp/dd\tp/f\nFAILED\tp/dd'
	run -0 ckcheck update --accept p/dd S p
	run -0 ckcheck check S
}

@test "ckcheck update: saving the manifest does not make unread edits look corrupt" {
	make_tree
	rm S.state
	touch -d 2021-01-01 S
	echo edited | tee p/e >p/i
	touch -d 2022-01-01 p/e p/i
	mv p/i away
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/e\nMISSING\tp/i'
	mv away p/i
	run -0 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/i'
}

@test "ckcheck update: a first update that saves checkpoints accepts edits" {
	compile_preload fast_clock
	make_tree
	rm S.state
	touch -d 2021-01-01 S
	echo edited | tee p/d/a p/f >p/i
	touch -d 2022-01-01 p/d/a p/f p/i
	run -0 --separate-stderr env LD_PRELOAD="$PWD/fast_clock.so" \
		ckcheck update -a sha256 -j 1 S p
	assert_output_is $'CHANGED\tp/d/a\nCHANGED\tp/f\nCHANGED\tp/i'
}

@test "ckcheck update: a copy is still recognized after kill -9 at any step" {
	compile_preload fast_clock
	compile_preload die_at
	make_tree
	cp S.state state
	tamper p/d/c
	touch -d 2021-01-01 p/d/*
	for ((step = 1, code = 137; code == 137; step += 2)); do
		cp state S.state
		code=0
		DIE_AT=$step LD_PRELOAD="$PWD/die_at.so $PWD/fast_clock.so" \
			ckcheck update -j 1 S p || code=$?
		run -1 ckcheck update S p
		cmp S old
	done
	((code == 1 && step > 10))
}

@test "ckcheck update: a file that has failed is not accepted by a later mtime" {
	make_tree
	tamper p/d/a
	expect_failed p/d/a
	touch -d 2021-01-01 p/d/*
	expect_failed p/d/a
	cp p/d/a p/a
	rm p/d/a
	expect_failed p/a
	run -0 ckcheck update --accept p/a S p
	echo edited >>p/a
	touch -d tomorrow p/a
	run -0 ckcheck update S p
}

@test "ckcheck update: an edit of a file that was dated in the future is accepted" {
	make_tree
	touch -d '+1 year' p/e p/f
	run -0 ckcheck update S p
	echo edited >>p/e
	tamper p/f
	run -1 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/e\nFAILED\tp/f'
}

@test "ckcheck update: an edit just before a file is read is not taken for corruption" {
	needs_strace
	make_tree
	chmod 600 p/e # makes the update read the file
	strace -f -o trace -P "$PWD/p/e" -e trace=fstat -e inject=fstat:signal=STOP:when=2 \
		ckcheck update -j 1 S p >rows 3>&- &
	wait_until 30 grep 'stopped by SIGSTOP' trace
	echo edited >>p/e
	kill -CONT "$(awk '{ print $1; exit }' trace)"
	wait $! || true
	assert_file_is rows $'UNSTABLE\tp/e'
	run -0 --separate-stderr ckcheck update S p
	assert_output_is $'CHANGED\tp/e'
}

@test "ckcheck update: a renamed directory of duplicates is not taken for a copy" {
	mkdir -p p/old
	for name in 1 2 3 4 5 6; do
		echo same >"p/old/$name"
		touch -d "2020-01-0$name" "p/old/$name"
	done
	echo first >p/a
	touch -d 2020-01-01 p/a
	run -0 ckcheck update S p
	mv p/old p/new
	echo second >edited
	mv edited p/a
	run -0 --separate-stderr ckcheck update S p
	assert_output_has $'CHANGED\tp/a'
}

@test "ckcheck update: new copies of files that were also moved are not taken for a copied tree" {
	mkdir -p p/old
	for name in old/x old/y old/z a; do
		echo "$name" >"p/$name"
	done
	touch -d 2020-01-01 p/a p/old/*
	run -0 ckcheck update S p
	mv p/old p/renamed
	cp p/renamed/x p/copy1
	cp p/renamed/y p/copy2
	echo second >edited
	mv edited p/a
	run -0 --separate-stderr ckcheck update S p
	assert_output_has $'CHANGED\tp/a'
}

@test "ckcheck check: an edit that an update records during the check is not FAILED" {
	compile_preload during_read
	make_tree
	echo edited >>p/i
	ln -s "$(command -v ckcheck)" ckcheck
	run -1 --separate-stderr during_read /p/i \
		'! mkdir began 2>/dev/null || ./ckcheck update -q S p' ckcheck check -q S
	assert_output_is $'EDITED\tp/i'
	ckcheck check -q S
}
