# Which files ckcheck repair changes, with PAR2 sets and with parity sets; several operands.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create the tree p, a copy of it named good, and the sets p.par2 and P (with Q).
make_sets()
{
	rm -rf p good p.* P Q
	mkdir -p p/d
	seq 1000 >p/d/a
	seq 2000 3000 >p/d/b
	seq 4000 5000 >p/c
	touch -d 2020-01-01 p/d/a p/d/b p/c
	cp -a p good
	ckcheck protect --redundancy 100 -r p
	ckcheck parity -o P -o Q p/d/a p/d/b p/c
}

@test "ckcheck repair: a file that is newer than the set is left alone unless asked" {
	for set in p.par2 P; do
		make_sets
		echo caption >>p/c
		rot p/d/a
		run -1 --separate-stderr ckcheck check $set
		assert_stderr_has '1 file is newer than the set'
		run -1 --separate-stderr ckcheck repair -q --purge $set
		assert_equal "$(sort <<<"$output")" $'NEWER\tp/c\nREPAIRED\tp/d/a'
		assert_stderr_has "--overwrite-newer $set"
		rm p/d/a.damaged
		diff -r good/d p/d
		run -1 --separate-stderr ckcheck repair --purge $set p/c
		assert_output_is $'NEWER\tp/c'
		assert_equal "$(tail -n 1 p/c)" caption
		run -0 ckcheck repair --purge --overwrite-newer $set
		diff -r good p
	done
}

@test "ckcheck repair: restored files neither look edited nor hide an edit" {
	for set in p.par2 P; do
		make_sets
		touch -d 2021-01-01 p.* P Q
		rm p/d/a Q
		run -0 ckcheck repair $set
		[ -e Q ] && rm P && set=Q
		rot p/d/a
		echo caption >>p/c
		touch -d 2022-01-01 p/c
		run -1 --separate-stderr ckcheck repair --purge $set p/d/a p/c
		assert_equal "$(sort <<<"$output")" $'NEWER\tp/c\nREPAIRED\tp/d/a'
	done
}

@test "ckcheck repair: only the named files are repaired" {
	for set in p.par2 P; do
		make_sets
		echo caption >>p/c
		rot p/d/a
		run -0 --separate-stderr ckcheck repair --purge $set p/d/a
		assert_output_is $'REPAIRED\tp/d/a'
		assert_equal "$(tail -n 1 p/c)" caption
		cp -p good/c p/c
		rm -r p/d
		run -66 --separate-stderr ckcheck repair $set p/d/a p/typo
		assert_stderr_has 'cannot repair p/typo'
		run -1 --separate-stderr ckcheck repair $set good/c
		assert_stderr_has 'cannot repair good/c'
		[ ! -e p/d ]
		run -0 ckcheck repair $set "$PWD/./p/d/b"
		[ ! -e p/d/a ]
		(cd good && ckcheck repair -C .. "../$set" p/d/)
		diff -r good p
	done
}

@test "ckcheck repair --purge: keeps a copy that holds the blocks of an unnamed file" {
	make_sets
	rm p.vol*
	mv p/d/a t && mv p/d/b p/d/a && mv t p/d/b
	run -0 ckcheck repair --purge p.par2 p/d/a
	cmp p/d/a.damaged good/d/b
}

@test "ckcheck repair --dry-run: reports the outcome and changes nothing" {
	list() { find p p.* P Q -printf '%p %s %T@ %C@\n'; }
	for set in p.par2 P; do
		make_sets
		rm -r p/d
		before=$(list)
		run -0 --separate-stderr ckcheck repair -q --dry-run --purge $set
		assert_equal "$(sort <<<"$output")" $'REPAIRABLE\tp/d/a\nREPAIRABLE\tp/d/b'
		assert_equal "$(list)" "$before"
		rm p.vol* Q
		run -1 --separate-stderr ckcheck repair --dry-run $set p/d/a
		assert_output_is $'LOST\tp/d/a'
	done
}

@test "ckcheck repair: every set is repaired, and each only once" {
	for f in a b c d; do seq 1000 | sed "s/^/$f/" >$f; done
	touch -d 2020-01-01 a b c d
	ckcheck sum -o S a b c d
	ckcheck protect a
	ckcheck protect b
	ckcheck parity -o P -o Q c d
	rot a && rot b && rot c
	run -0 --separate-stderr ckcheck repair --purge a.par2 P a.vol*.par2 b.par2 Q
	assert_output_is "$(printf '%s\t%s\n' REPAIRED a REPAIRED c OK d OK P OK Q REPAIRED b)"
	rot a && rot b && rot c && rm Q
	run -0 --separate-stderr ckcheck repair a.par2 b.par2 P b
	assert_output_is $'REPAIRED\tb'
	run -66 ckcheck repair a.par2 gone.par2 P Q
	ckcheck check S P
}

@test "ckcheck: a PAR2 set without recovery blocks is not OK" {
	make_sets
	for volume in p.vol*; do echo destroyed >"$volume"; done
	for _ in destroyed removed; do
		for verb in check repair; do
			run -1 --separate-stderr ckcheck $verb -q p.par2
			assert_output_is ''
			assert_stderr_has 'no recovery blocks are left'
		done
		run -1 ckcheck check -s p.par2
		rm -f p.vol*
	done
}

# from_windows VOLUME...: give the packets another creator, and recompute their MD5 fields.
from_windows()
{
	perl -0777 -i -MDigest::MD5=md5 -pe '
		s/holdfast /QuickPar /g;
		for (my $at = 0; $at < length; $at += $size) {
			$size = unpack "V", substr $_, $at + 8, 4;
			substr($_, $at + 16, 16) = md5(substr $_, $at + 32, $size - 32);
		}' "$@"
}

@test "ckcheck: backslashes in a PAR2 set from Windows separate directories" {
	mkdir -p top/d
	cd top
	seq 1000 >'d\f'
	seq 2000 3000 >'..\out'
	ckcheck protect --redundancy 100 -o set 'd\f' '..\out'
	from_windows set*
	run -0 ckcheck check set.par2
	mv 'd\f' d/f
	run -0 --separate-stderr ckcheck check set.par2
	assert_output_has $'OK\td/f'
	rm -r d '..\out'
	run -0 ckcheck repair set.par2
	seq 1000 | cmp - d/f
	[ ! -e ../out ]
}

@test "ckcheck: a lost file with a backslash in its name is restored under that name" {
	seq 1000 >'a\b'
	ckcheck protect --redundancy 100 -o set 'a\b'
	rm 'a\b'
	run -0 ckcheck repair set.par2
	seq 1000 | cmp - 'a\b'
}

@test "ckcheck: every verb processes all operands, also after one that fails" {
	mkdir x y
	for f in x/a y/b; do seq 1000 | gzip >$f; done
	ckcheck sum -o A x/a
	ckcheck sum -o B y/b
	ckcheck protect -o a x/a
	ckcheck protect -o b y/b
	ckcheck protect -o both x/a y/b
	ckcheck parity -o P x/a y/b
	ckcheck sum -o other A
	cp other new
	while read -r code call; do
		# shellcheck disable=SC2086 # a list of words
		run_tool ckcheck $call </dev/null
		assert_status "$code"
		assert_output_has x/a
		assert_output_has y/b
	done <<-'END'
		66 sum x/a gone y/b
		66 sum -r x gone y
		66 test x/a gone y/b
		66 check A gone B
		66 check a.par2 gone.par2 B
		66 check A gone b.par2
		66 repair a.par2 gone.par2 b.par2
		74 audit other x gone y
		74 update new x gone y
		0 check both.par2
		0 check P
	END
}

@test "ckcheck repair: --purge keeps an edit that the mtimes do not reveal" {
	for set in p.par2 P; do
		for edit in "\$a caption" 1d 1s/./x/; do
			make_sets
			keep_mtime p/c sed -i "$edit" p/c
			cp p/c edited
			keep_mtime p/d/a truncate -s -10 p/d/a
			run -0 --separate-stderr ckcheck repair --purge $set
			assert_stderr_has 'c.damaged: kept'
			cmp edited p/c.damaged
			diff -r good/d p/d
		done
	done
}

@test "ckcheck repair: one wrong byte per block needs no recovery block" {
	seq 100000 >good
	for purge in -q --purge; do
		rm -f data*
		cp good data
		touch -d 2020-01-01 data
		ckcheck protect --block-size 100000 --redundancy 1 data
		# The ends of a block, both sides of a 64 KiB boundary, and the last byte.
		for offset in 0 199999 265535 365536 588894; do
			rot data $offset
		done
		rot data 400000
		rot data 400001 # this block uses the only recovery block
		run -0 ckcheck repair "$purge" data.par2
		cmp good data
	done
	for offset in 0 1 100000 100001; do
		rot data $offset
	done
	run -1 --separate-stderr ckcheck repair data.par2
	assert_output_is $'LOST\tdata'
}
