# ckcheck: a file that cannot be examined never counts as absent.
# shellcheck disable=SC2154 # status and output are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

make_archive()
{
	mkdir p
	printf '%-1000s' a >p/a
	printf '%-1000s' b >p/b
	touch -d '2020-01-01 12:00:00.123456789' p/*
	ckcheck update -q "$@" S p
}

# fail_each CALLS FILE ARGUMENT...: run ckcheck once for each of these system calls on FILE, and
# fail that call. Each run has a new directory, and comes between "prepare" and "verify".
fail_each()
{
	local call n count=0

	needs_strace
	for call in ${1/stat/fstat newfstatat statx}; do
		for ((n = 1; ; n++)); do
			cd "$(mktemp -d "$BATS_TEST_TMPDIR/run.XXXXXX")" || return
			prepare
			run strace -f -o trace -P "$PWD/$2" -P "$2" -P "${2##*/}" \
				-e "inject=?$call:error=EIO:when=$n" timeout 20 ckcheck "${@:3}"
			grep INJECTED trace || break
			verify
			count=$((count + 1))
		done
	done
	((count > 0))
}

@test "ckcheck update: does not wait for its own lock after a failed lookup" {
	prepare() { make_archive; }
	verify() { ((status == 0 || status == 74)); }
	fail_each stat S.state.lock update S p
}

@test "ckcheck status: a truncated, missing or unreadable state is not OK" {
	prepare()
	{
		make_archive --protect 5%
		rot p/b 1
		run -1 ckcheck scrub -q S
	}
	verify() { ((status != 0)); }
	prepare
	for damage in 'truncate -s -1' 'truncate -s 20' 'truncate -s 0' rm; do
		$damage S.state
		run -2 ckcheck status --exit-code S # the backup copy has the failure
		assert_output_has 'the state file is damaged or missing'
	done
	fail_each pread64 S.state status S
}

@test "ckcheck scrub: a failed lookup does not make a corrupt file MISSING" {
	prepare() { make_archive && rot p/a 1; }
	verify() { [[ $status != 0 && $output != *MISSING* ]]; }
	fail_each stat p/a scrub -j 1 S
}

# bats test_tags=slow,ci
@test "ckcheck update --protect: a failed lookup does not leave a file unprotected" {
	prepare() { make_archive; }
	verify() { ((status != 0)) || ckcheck status S; }
	fail_each stat p/a update -j 1 --protect 5% S p
}

# bats test_tags=slow,ci
@test "ckcheck update: a failed lookup does not change the mode of the manifest" {
	umask 022
	prepare() { make_archive && chmod 600 S && cp -p p/a p/c; }
	verify() { [[ $(stat -c %a S) == 600 ]]; }
	fail_each stat S update S p
}

# bats test_tags=slow,ci
@test "ckcheck update: a failed lookup does not hide the backup of a lost manifest" {
	prepare() { make_archive --protect 5% && rm S; }
	verify() { [[ $status != 0 && ! -e S ]]; }
	fail_each stat S.recovery/manifest update S p
}

@test "ckcheck update: a failed read does not let --state overwrite another file" {
	prepare() { make_archive && echo precious >other; }
	verify() { [[ $(<other) == precious ]]; }
	fail_each pread64 other update --state other S p
}

# bats test_tags=slow,ci
@test "ckcheck update: a failed lookup does not give away a recovery directory" {
	prepare() { make_archive --protect 5% --recovery-dir R; cp S T; }
	verify() { ((status != 0)); }
	fail_each stat S update --protect 5% --recovery-dir R T p
	fail_each stat R/owner update --protect 5% --recovery-dir R T p
}

# bats test_tags=slow,ci
@test "ckcheck parity: a failed lookup does not let it overwrite another file" {
	prepare() { echo a >a && echo b >b && echo precious >other; }
	verify() { [[ $(<other) == precious ]]; }
	fail_each stat other parity -o other a b
}

# bats test_tags=slow,ci
@test "ckcheck diff: a failed lookup does not let a directory pass as its own copy" {
	prepare() { make_archive && ln -s p link; }
	verify() { ((status != 0)); }
	fail_each stat link diff p link
}

@test "ckcheck protect: a failed listing does not let it overwrite a set" {
	prepare() { mkdir d && echo a >d/a && echo precious >d/set.par2; }
	verify() { grep -q precious d/set.par2; }
	fail_each getdents64 d protect -o d/set.par2 d/a
}

# bats test_tags=slow,ci
@test "ckcheck scrub: a failed lookup does not excuse a corrupt file in a copy" {
	prepare() { make_archive && rot p/a 1 && mv p old && cp -r old p; }
	verify() { ((status != 0)); }
	fail_each stat p/a scrub -j 1 S
}

@test "ckcheck update: does not run without its lock after an I/O error" {
	needs_strace
	make_archive
	run -74 strace -f -o trace -P S.state.lock -e inject=openat:error=EIO ckcheck update S p
	assert_output_has 'cannot lock'
}

@test "ckcheck update: gives up if its lock can never be looked up" {
	needs_strace
	make_archive
	run -74 strace -f -o trace -P "$PWD/S.state.lock" -e inject=%%stat:error=EIO \
		timeout 20 ckcheck update S p
	assert_output_has 'cannot lock'
}

# bats test_tags=slow,ci
@test "ckcheck check -r: an unreadable or damaged state does not hide its manifest" {
	prepare() { make_archive && rot p/a 1 && sha256sum p/b >SHA256SUMS; }
	verify() { ((status != 0)); }
	prepare
	: >S.state
	run -1 ckcheck check -r
	fail_each 'stat pread64' S.state check -r
}

@test "ckcheck check -r: a failed read does not hide a parity set" {
	needs_strace
	echo a | tee a >b
	sha256sum b >SHA256SUMS
	ckcheck parity -o P a b
	run -74 strace -f -o trace -P "$PWD/P" -e inject=pread64:error=EIO ckcheck check -r
	assert_output_has 'P: input/output error'
}

# bats test_tags=slow,ci
@test "ckcheck check -r: a failed read does not hide a signed manifest" {
	prepare()
	{
		echo a >a
		md5sum a >MD5SUMS
		echo '-----BEGIN PGP SIGNED MESSAGE-----' >SHA256SUMS.asc
	}
	verify() { ((status != 0)); }
	fail_each pread64 SHA256SUMS.asc check -r
	set -- strace -f -o trace -P "$PWD/SHA256SUMS.asc" -e inject=read,pread64:error=EPERM
	run ! "$@" ckcheck check -r
	sha256sum a >SHA256SUMS
	"$@" ckcheck check -r
}

# bats test_tags=slow,ci
@test "ckcheck check -r: a failed lookup of bagit.txt does not hide a damaged manifest" {
	prepare()
	{
		mkdir bag
		echo 'BagIt-Version: 1.0' >bag/bagit.txt
		echo garbage >bag/manifest-sha256.txt
		echo a >a
		md5sum a >MD5SUMS
	}
	verify() { ((status != 0)); }
	fail_each stat ./bag/bagit.txt check -r
}

@test "ckcheck: stops at the first error if it cannot examine the manifest or a sidecar" {
	needs_strace
	make_archive
	while read -r file fault command; do
		# shellcheck disable=SC2086 # several words
		run -74 --separate-stderr strace -f -o trace -e quiet=all -P "$PWD/$file" \
			-P "$file" -e "inject=$fault" ckcheck $command
		assert_output_is ''
		assert_equal "$(grep -vc ^hint: <<<"$stderr")" 1
		assert_stderr_has "$file: "
		[ ! -e T ]
	done <<-'END'
		T /^open,%%stat:error=EIO update T p
		T.state.new /^open,%%stat:error=EIO update T p
		S pread64:error=ENOMEM:when=1 status S
		S.state /^open:error=EMFILE status S
	END
}

@test "ckcheck sum: a failed write keeps the old manifest" {
	needs_strace
	make_archive
	cp S old
	run -74 strace -o trace -e inject=write:error=ENOSPC:when=1 ckcheck sum -j 1 -o S p/a
	assert_output_has 'cannot write S: no space left'
	cmp S old
}

# fail_all CALLS PATH ARGUMENT...: run ckcheck while all of these system calls on PATH fail.
fail_all()
{
	needs_strace
	run strace -f -o trace -P "$PWD/$2" -P "$2" -P "${2##*/}" -e "inject=$1:error=EIO" \
		ckcheck "${@:3}"
}

@test "ckcheck test and protect: a directory that cannot be listed is an error" {
	make_archive
	mkdir p/sub
	gzip p/a
	fail_all getdents64 p/sub test -r p
	assert_status 74
	fail_all getdents64 p/sub protect -r -o set.par2 p
	assert_status 74
	[ ! -e set.par2 ]
}

@test "ckcheck update: an unreadable owner file stops it from using the recovery directory" {
	make_archive --protect 5% --recovery-dir R
	cp -r R before
	cp -p p/a p/c
	fail_all read,pread64 R/owner update --protect 5% --recovery-dir R S p
	assert_status 74
	diff -r before R
}

@test "ckcheck update: an obsolete recovery set that cannot be removed is an error" {
	make_archive --protect 5%
	old=$(find S.recovery -name '*.par2' ! -name '*.vol*')
	echo edit | tee -a p/a >>p/b
	fail_all unlinkat "$old" update --force --protect 5% S p
	assert_status 74
	assert_output_has "$old: input/output error"
}

@test "ckcheck update: an index of the recovery sets that cannot be written is an error" {
	make_archive --protect 5%
	rm S.recovery/index.tsv
	mkdir S.recovery/index.tsv
	run -74 ckcheck update --protect 5% S p
	assert_output_has 'index.tsv'
}

@test "ckcheck repair: a missing base directory is an error, not a set of missing files" {
	make_archive
	ckcheck protect -o set.par2 p/a p/b
	ckcheck parity -o P p/a p/b
	for set in set.par2 P; do
		run -66 ckcheck repair -C absent $set
		assert_output_is 'ckcheck: absent: no such file or directory'
	done
}

@test "ckcheck parity: an output that cannot be examined is an error" {
	make_archive
	echo precious >P
	fail_all %%stat P parity -o P p/a p/b
	assert_status 74
	assert_equal "$(grep -v ^strace: <<<"$output")" 'ckcheck: P: input/output error'
	assert_file_is P precious
}

@test "ckcheck repair: a file that cannot be examined is UNREADABLE, which is an error" {
	make_archive
	ckcheck protect -o set.par2 p/a p/b
	ckcheck parity -o P p/a p/b
	for set in set.par2 P; do
		fail_all %%stat p/a repair $set
		assert_status 74
		assert_output_has $'UNREADABLE\tp/a'
	done
}

@test "ckcheck protect and parity: a missing base directory or an empty input is an error" {
	make_archive
	: >empty
	run -66 ckcheck protect -C absent -o set.par2 p/a
	run -66 ckcheck parity -C absent -o P p/a p/b
	run -66 ckcheck protect -o set.par2 empty
	assert_output_has 'no files to protect'
}
