# ckcheck diff: comparing two manifests or directories.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_tree: create the files p/1 to p/5, and their manifest OLD.
make_tree()
{
	mkdir p
	for i in 1 2 3 4 5; do echo $i >p/$i; done
	ckcheck sum -r -o OLD p
}

@test "ckcheck: diff lists changed, moved, missing and new files without reading them" {
	make_tree
	echo edit >>p/1
	mv p/2 p/moved
	cp p/moved p/second
	rm p/3
	ckcheck sum -r -o NEW p
	rm -r p
	run_tool ckcheck diff OLD NEW
	assert_status 1
	assert_output_is $'CHANGED\tp/1\nMOVED\tp/moved\tp/2\nMISSING\tp/3\nNEW\tp/second'
	assert_stderr_is 'ckcheck: OLD and NEW differ: 1 CHANGED, 1 MOVED, 1 MISSING, 1 NEW'
	run_tool ckcheck diff --json - NEW <OLD
	assert_output_has '{"verdict":"MOVED","path":"p/moved","from":"p/2"}'
	run -1 ckcheck diff -s OLD NEW
	[ "$output" = '' ]
}

@test "ckcheck: diff ignores the format and order of lines, comments, and a leading ./" {
	make_tree
	echo 6 >$'p/new\nline'
	ckcheck sum -r -o OLD p
	for options in -z --tag --base64 '-a md5,sha256'; do
		# shellcheck disable=SC2086 # a list of words
		run -0 ckcheck diff OLD - < <(ckcheck sum -r $options ./p)
		[ "$output" = '' ]
	done
	run -0 ckcheck diff <(gzip <OLD) <(echo '# comment'; tac OLD)
}

@test "ckcheck: diff pairs identical files that have moved in their order" {
	mkdir a
	touch a/1 a/2
	ckcheck sum -r -o OLD a
	mv a b
	run_tool ckcheck diff OLD <(ckcheck sum -r b)
	assert_output_is $'MOVED\tb/1\ta/1\nMOVED\tb/2\ta/2'
}

@test "ckcheck: diff does not let one matching line hide another that differs" {
	make_tree
	sed -n 's|p/2|p/1|p' OLD >wrong
	cat OLD wrong >after
	cat wrong OLD >before
	for manifests in 'OLD after' 'OLD before' 'after OLD' 'before OLD'; do
		# shellcheck disable=SC2086 # a list of words
		run_tool ckcheck diff $manifests
		assert_status 1
		assert_output_is $'CHANGED\tp/1'
	done
}

@test "ckcheck: diff refuses empty, malformed and missing manifests" {
	make_tree
	: >empty
	{ head -n 2 OLD; echo 'Connection closed'; } >broken
	for manifests in 'OLD -' '- OLD' 'empty empty' 'OLD broken' 'broken broken'; do
		# shellcheck disable=SC2086 # a list of words
		run_tool ckcheck diff $manifests <empty
		assert_status 65
		assert_output_is ''
	done
	run -66 ckcheck diff OLD absent
	run -64 ckcheck diff - - <OLD
}

@test "ckcheck: diff refuses checksums that it cannot compare" {
	make_tree
	ckcheck sum -r -a md5 -o other-length p
	ckcheck sum -r -a blake3 --tag -o other-tag p
	ckcheck sum -r -a md5 -C p -o other-names .
	{ sha256sum p/[1-4]; md5sum p/5; } >mixed
	ckcheck sum -r --tag -o OLD p
	for new in other-length other-tag other-names mixed; do
		run_tool ckcheck diff OLD $new
		assert_status 65
		assert_output_is ''
		assert_stderr_has 'they use different algorithms'
	done
	cksum p/* >simple
	run -65 ckcheck diff simple simple
}

@test "ckcheck: diff of two directories agrees with a model of their contents" {
	needs_program python3
	python3 "$BATS_TEST_DIRNAME/../../lib/models/tree_diff_model.py" "${SEED:-1}" 40
}

@test "ckcheck: diff fails if anything in a directory is unreadable, and compares the rest" {
	local plain=()

	[ "$(id -u)" != 0 ] || plain=(setpriv --bounding-set '-dac_override,-dac_read_search')
	mkdir -p A/d
	touch A/d/f A/secret A/z
	cp -r A B
	rm B/secret
	chmod 0 A/secret
	"${plain[@]}" test ! -r A/secret || skip_denied capabilities
	run -74 --separate-stderr "${plain[@]}" ckcheck diff A B
	assert_output_is $'UNREADABLE\tsecret'
	rm -f A/secret A/z
	chmod 0 A/d
	run_tool "${plain[@]}" ckcheck diff A B
	chmod 700 A/d
	assert_status 74
	assert_output_is $'NEW\tz\nUNREADABLE\td/f'
}

@test "ckcheck: diff follows an operand that is a link, and refuses what it cannot compare" {
	make_tree
	cp -r p q
	ln -s q link
	run -0 ckcheck diff p link
	mkdir -p A/d B
	run -66 ckcheck diff A B
	run -1 ckcheck diff p B
	run -66 ckcheck diff p absent
	run -64 ckcheck diff --hmac key p q
	run -64 ckcheck diff p OLD
}

@test "ckcheck: diff refuses to compare a directory with itself, or two data files" {
	make_tree
	ln -s p backup
	run -64 ckcheck diff p backup
	seq 1000 | tee a.iso >b.iso
	run -65 ckcheck diff a.iso b.iso
	[ "${#lines[@]}" = 2 ]
}

@test "ckcheck: the hint of diff for a manifest verifies the copy, not the original" {
	mkdir original copy
	cd original
	echo a >a
	ckcheck sum a >../S
	run -64 ckcheck diff ../S ../copy
	hint=${output##*: }
	run ! sh -c "$hint"
	cp a ../copy
	sh -c "$hint"
}

@test "ckcheck: no name hides a file from diff or audit" {
	make_tree
	cp -r p q
	for name in .holdfast-replaced{,/x} .holdfast-1.tmp{,/x}; do
		mkdir -p "$(dirname "p/$name")"
		echo hidden >"p/$name"
		run -1 --separate-stderr ckcheck diff q p
		assert_output_is $'NEW\t'"$name"
		run -1 --separate-stderr ckcheck audit -q OLD p
		assert_output_is $'NEW\tp/'"$name"
		ckcheck diff --exclude '.holdfast-*' q p
		rm -r p/.holdfast-*
	done
}

@test "ckcheck: sum -r says that it skips saved versions, and skips no other directory" {
	mkdir -p p/.holdfast-{replaced,1.tmp}
	touch p/.holdfast-{replaced,1.tmp}/x
	run -0 --separate-stderr ckcheck sum -r p
	[[ $output == *' p/.holdfast-1.tmp/x' && $output != *replaced* ]]
	assert_stderr_has 'p/.holdfast-replaced: skipped'
	run -0 --separate-stderr ckcheck sum -r --exclude .holdfast-replaced p
	assert_stderr_is ''
}

@test "ckcheck: diff excludes the same names from both directories" {
	local plain=()

	[ "$(id -u)" != 0 ] || plain=(setpriv --bounding-set '-dac_override,-dac_read_search')
	mkdir -p {A,disk/B}/d/cache
	touch {A,disk/B}/f A/d/cache/old disk/B/d/cache/new
	mkdir -m 0 A/lost+found
	"${plain[@]}" test ! -r A/lost+found || skip_denied capabilities
	run -74 "${plain[@]}" ckcheck diff --exclude d/cache A disk/B
	run -0 "${plain[@]}" ckcheck diff --exclude lost+found --exclude 'd/cache/*' A/ ./disk/B
	run -0 env -C A ckcheck diff --exclude lost+found/ --exclude ./d/cache/ . ../disk/B
	rmdir A/lost+found
	ckcheck sum -r -o S A
	run -64 ckcheck diff --exclude f S S
	run -64 ckcheck diff -x S S
}

@test "ckcheck: --exclude ./NAME does not skip that name in subdirectories" {
	mkdir -p {A,B}/{cache,src/cache}
	touch {A,B}/f A/cache/old B/cache/new
	echo 1 >A/src/cache/f
	echo 2 >B/src/cache/f
	run -1 --separate-stderr ckcheck diff --exclude ./cache A B
	assert_output_is $'CHANGED\tsrc/cache/f'
	run -0 ckcheck sum -r -C A --exclude ./cache/ --exclude ./f
	assert_equal "$(cut -c 67- <<<"$output")" ./src/cache/f
}

@test "ckcheck: diff -x skips other file systems" {
	make_tree
	cp -r p q
	mkdir q/mnt
	unshare -m mount -t tmpfs none q/mnt || skip_denied mounts
	unshare -m sh -ec 'mount -t tmpfs none q/mnt; touch q/mnt/x; ckcheck diff -x p q'
}

@test "ckcheck diff: large and small files are compared, and large moves are found" {
	mkdir -p large/{a,b}
	head -c 300K /dev/urandom | tee large/{a,b}/same large/{a,b}/changed >/dev/null
	head -c 300K /dev/urandom | tee large/a/old >large/b/new
	head -c 100 large/a/same >large/a/grown
	cp large/a/same large/b/grown
	printf x | tee -a large/a/changed >/dev/null
	printf y >>large/b/changed
	run -1 --separate-stderr ckcheck diff large/a large/b
	assert_equal "$(cut -f 1,2 <<<"$output" | sort)" \
		$'CHANGED\tchanged\nCHANGED\tgrown\nMOVED\tnew'
}
