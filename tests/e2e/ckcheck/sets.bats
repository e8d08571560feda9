# ckcheck update --protect: the recovery sets of an archive follow its files.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2030,SC2031 # each test has its own variables
# shellcheck disable=SC2016 # some commands are expanded by another shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# make_files DIRECTORY COUNT SIZE [PREFIX]: create different text files, modified an hour ago.
make_files()
{
	mkdir -p "$1"
	base64 /dev/urandom | head -c $(($2 * $3)) | split -d -a 4 -b "$3" - "$1/${4:-f}"
	find "$1" -type f -exec touch -d '1 hour ago' {} +
}

# Create two directories that are large enough for a set each, and protect them.
make_archive()
{
	make_files tree/a 100 1000
	make_files tree/b 100 1000
	protect tree
}

# protect ARGUMENT...: update SUMS, and expect success and silence.
protect()
{
	local delete=()

	[ ! -e SUMS ] || delete=(--delete)
	run_tool ckcheck update -q "${delete[@]}" --protect 5% SUMS "$@"
	assert_status 0
	assert_output_is ''
	assert_stderr_is ''
}

# set_of BASE: print the index files of the sets with this base directory.
set_of()
{
	awk -F '\t' -v base="$1" '$2 == base { print $1 }' SUMS.recovery/index.tsv
}

list_sets()
{
	find "${1:-SUMS.recovery}/" -name '*.par2' -printf '%f %i\n' | sort
}

# assert_sets COUNT: assert that there are this many sets, and that they match the files.
assert_sets()
{
	local name base

	[ "$(wc -l <SUMS.recovery/index.tsv)" -eq "$1" ] || fail "$(cat SUMS.recovery/index.tsv)"
	[ "$(list_sets | wc -l)" -eq $((2 * $1)) ] || fail "$(list_sets)"
	while IFS=$'\t' read -r name base; do
		ckcheck check -q -C "$base" "SUMS.recovery/$name"
	done <SUMS.recovery/index.tsv
}

# Repair all sets with par2 alone.
repair_with_par2()
{
	local name base

	needs_program par2
	while IFS=$'\t' read -r name base; do
		par2 repair -B "$base" "SUMS.recovery/$name" >/dev/null
	done <SUMS.recovery/index.tsv
}

@test "ckcheck update --protect: renews only the sets whose files changed" {
	make_archive
	assert_equal "$(stat -c %a SUMS.recovery)" 700
	a=$(set_of tree/a/) b=$(set_of tree/b/)
	for change in 'echo edit >>tree/a/f0001' 'rm tree/a/f0002; echo 1 >tree/a/1' \
		'echo 2 >tree/a/2' 'mv tree/a/2 tree/a/3'; do
		eval "$change"
		protect tree
		assert_sets 2
		assert_compare "$(set_of tree/a/)" != "$a"
		assert_equal "$(set_of tree/b/)" "$b"
		a=$(set_of tree/a/)
	done
	cmp SUMS SUMS.recovery/manifest
	cmp SUMS.state SUMS.recovery/state
	rm -r tree/a
	protect --force tree
	assert_sets 1
}

@test "ckcheck update --protect: a night without changes, and a dry run, write no recovery data" {
	make_archive
	before=$(find SUMS.recovery -type f ! -name state -printf '%p %i %C@\n' | sort)
	protect tree
	echo edit >>tree/a/f0001
	run_tool ckcheck update --dry-run --protect 5 SUMS tree
	assert_status 0
	assert_stderr_has 'would be written for 100005 bytes in 100 files'
	assert_equal "$(find SUMS.recovery -type f ! -name state -printf '%p %i %C@\n' | sort)" \
		"$before"
	rm SUMS.state SUMS.recovery/state # they have the percentage, with which the set is renewed
	run_tool ckcheck update -q SUMS tree
	assert_status 0
	assert_stderr_has 'out of date (stale sets: 1, unprotected files: 1)'
}

@test "ckcheck update --protect: renaming identical directories encodes nothing" {
	make_files tree/a 100 100
	cp -a tree/a tree/b
	cp -a tree/a tree/c
	protect tree
	before=$(list_sets)
	mv tree other
	mv other/b other/z
	protect other
	assert_equal "$(cut -f 2 SUMS.recovery/index.tsv | xargs)" 'other/a/ other/c/ other/z/'
	echo junk >SUMS.recovery/index.tsv
	rm SUMS.state SUMS.recovery/state
	protect other
	assert_sets 3
	assert_equal "$(list_sets)" "$before"
}

@test "ckcheck update --protect: par2 repairs a file as ckcheck-maintain(1) describes" {
	needs_program par2
	make_files photos/2023 100 1000
	echo picture >photos/2023/a.jpg
	make_files photos/2025 100 1000
	ckcheck update -q --protect 5% archive.sha256 photos
	mv photos/2023 photos/2024
	ckcheck update -q --protect 5% archive.sha256 photos
	rot photos/2024/a.jpg 1
	rm photos/2024/f0050
	sed -n '/^\.Ss Repairing without/,/^\.Sh/p' "$HOLDFAST_SOURCE/man/ckcheck-maintain.1" |
		sed -n '/^\.Bd/,/^\.Ed/{/^\./!p;}' >commands
	found=$(head -n 1 commands | sh | head -n 1)
	sed "1d; s/SET/$(basename "$found" .par2)/" commands | sh -e
	assert_file_is photos/2024/a.jpg picture
}

@test "ckcheck update --protect: odd names, empty files and hard links" {
	mkdir -p tree/d
	for name in a d/b a:b -x 'sp ace' $'\377' 'q"*?<>|' é; do
		seq 2000 >"tree/$name"
	done
	: >tree/empty
	ln tree/a tree/link
	protect tree
	assert_sets 1
	dd if=/dev/zero of=tree/a bs=4096 count=1 conv=notrunc status=none
	repair_with_par2
	ln -f tree/a tree/link # par2 knows only the first name
	sha256sum -c --quiet SUMS
	rm -r tree SUMS*
	mkdir $'t\tr\\ee'
	seq 2000 >$'t\tr\\ee/new\nline'
	seq 3000 6000 >$'t\tr\\ee/back\\slash'
	protect $'t\tr\\ee'
	before=$(list_sets)
	protect $'t\tr\\ee'
	assert_equal "$(list_sets)" "$before"
	assert_equal "$(cut -f 2 SUMS.recovery/index.tsv)" 't\tr\\ee/'
	rot t*/new*
	mv $'t\tr\\ee' tree
	mkdir tree/back
	mv tree/new* tree/new%0Aline
	mv 'tree/back\slash' tree/back/slash
	par2 repair -B tree "SUMS.recovery/$(cut -f 1 SUMS.recovery/index.tsv)"
	seq 2000 | cmp - tree/new%0Aline
}

@test "ckcheck update --protect: absolute names, names with .., and other algorithms" {
	make_files outside 2 1000
	make_files absolute 2 1000
	make_files here/inside 2 1000
	top=$PWD
	cd here
	seq 100 >x
	for tool in md5sum sha1sum b2sum 'sha512sum --tag' 'ckcheck sum -a blake3'; do
		rm -rf SUMS* x.1
		$tool ./x inside/* ../outside/* "$top"/absolute/* >SUMS
		run -77 ckcheck update SUMS
		ckcheck update -q SUMS inside ../outside "$top/absolute"
		protect
		assert_equal "$(cut -f 2 SUMS.recovery/index.tsv | xargs)" \
			"./ ../outside/ $top/absolute/"
		assert_sets 3
	done
	ckcheck sum -o SUMS x inside/* ../outside/* "$top"/absolute/*
	ckcheck update -q SUMS inside ../outside "$top/absolute"
	protect
	assert_sets 3
	rot x
	rot ../outside/f0000
	rot ../absolute/f0001
	repair_with_par2
	sha256sum -c --quiet SUMS
}

@test "ckcheck update --protect: another percentage, or a damaged set, is encoded again" {
	make_archive
	ckcheck update -q --protect 20 SUMS tree
	assert_sets 2
	assert_compare "$(list_sets | grep -c '+20\.par2')" -eq 2
	protect tree
	assert_compare "$(list_sets | grep -c '+5\.par2')" -eq 2
	echo mine >SUMS.recovery/notes
	for damage in 'rm "$a.par2"' 'rm "$a".vol*' 'truncate -s -1 "$a".vol*' 'rot "$a.par2" 99' \
		'for f in "$a"*; do : >"$f"; done' 'echo left >SUMS.recovery/.holdfast-1-0.tmp'; do
		a=SUMS.recovery/$(set_of tree/a/) a=${a%.par2}
		eval "$damage"
		run -0 ckcheck update -q --protect 5% SUMS tree
		[[ $damage == echo* ]] || assert_output_has "REPAIRED	$(pwd -P)/$a.par2"
		protect tree
		assert_sets 2
	done
	[ ! -e SUMS.recovery/.holdfast-1-0.tmp ]
	assert_file_is SUMS.recovery/notes mine
}

# bats test_tags=ci
@test "ckcheck update --protect: repairs a corrupt neighbor" {
	make_archive
	cp -a tree good
	head -c 1000 /dev/zero | keep_times tree/a/f0007 dd of=tree/a/f0007 conv=notrunc status=none
	rot tree/b/f0001
	echo edit >>tree/b/f0002
	echo edit >>tree/a/f0001
	run_tool ckcheck update -q --protect 5 SUMS tree
	assert_status 0
	assert_equal "$(sort <<<"$output")" $'REPAIRED\ttree/a/f0007\nREPAIRED\ttree/b/f0001'
	cmp tree/a/f0007 good/a/f0007
	cmp tree/b/f0001 good/b/f0001
	protect tree
	assert_sets 2
}

# bats test_tags=ci
@test "ckcheck update --protect: a lost or missing file keeps its old set" {
	make_archive
	make_files tree/a 1 50000 large
	protect tree
	cp -a tree good
	a=$(set_of tree/a/) b=$(set_of tree/b/)
	head -c 50000 /dev/zero | keep_mtime tree/a/large0000 tee tree/a/large0000 >/dev/null
	rm tree/b/f0001
	for _ in 1 2; do
		run_tool ckcheck update -q --protect 5 SUMS tree
		assert_status 1
		assert_output_is $'MISSING\ttree/b/f0001\nFAILED\ttree/a/large0000'
		ls "SUMS.recovery/$a" "SUMS.recovery/$b"
		assert_equal "$(list_sets)" "${before:=$(list_sets)}"
	done
	new=$(set_of tree/a/ | grep -v "$a")
	assert_compare "$(ckcheck check "SUMS.recovery/$new" | wc -l)" -eq 100
	cp -p good/a/large0000 tree/a
	cp -p good/b/f0001 tree/b
	protect tree
	assert_sets 2
}

# bats test_tags=ci
@test "ckcheck update --protect: a file that changes during encoding stays out of the set" {
	compile_preload during_read
	# The file is read once to verify it and once to encode it.
	for count in 1 2; do
		for change in 'echo edit | dd of="$1" conv=notrunc status=none' 'rm "$1"'; do
			rm -rf tree SUMS* reads
			make_files tree 3 1000
			ckcheck update -q SUMS tree
			run_tool during_read tree/f0001 "[ \$2 != 0 ] || echo >>reads
				[ \$2 != 0 ] || [ \$(wc -l <reads) != $count ] || $change" \
				ckcheck update -q --protect 5 SUMS tree
			assert_status 0
			assert_stderr_is ''
			[ "$change" = 'rm "$1"' ] || assert_sets 1
			protect tree
			assert_sets 1
		done
	done
}

# bats test_tags=ci
@test "ckcheck update --protect: corruption that only the renewal can see is not encoded" {
	make_files tree 3 1000
	protect tree
	cp tree/f0001 good
	echo edit >>tree/f0000
	rot tree/f0001
	run_tool ckcheck update -q --protect 5 SUMS tree
	assert_status 0
	assert_output_is $'REPAIRED\ttree/f0001'
	cmp good tree/f0001
	assert_sets 1
}

# bats test_tags=ci
@test "ckcheck update --protect: a kill at any point leaves every file protected" {
	compile_preload die_at
	make_files tree 4 1000
	protect tree
	echo edit >>tree/f0000
	mkdir start
	cp -a SUMS* start
	for ((n = 1; ; n++)); do
		rm -r SUMS*
		cp -a start/* .
		LD_PRELOAD=$PWD/die_at.so DIE_AT=$n run ckcheck update -q --protect 5 SUMS tree
		[ "$status" -ne 0 ] || break
		list_sets | cut -c 1-16 | uniq -d | grep -q . || fail "no complete set at $n"
		protect tree
		assert_sets 1
		assert_no_output find SUMS.recovery -name '*.tmp'
	done
	[ "$n" -gt 10 ]
}

# bats test_tags=ci
@test "ckcheck update --protect: a first run that is killed keeps its finished sets" {
	compile_preload during_read
	make_files tree/a 100 100
	make_files tree/b 100 100
	ckcheck update -q SUMS tree
	run -137 during_read tree/b/f0050 'kill -9 $PPID' ckcheck update -q --protect 5 SUMS tree
	first=$(list_sets)
	assert_compare "$(wc -l <<<"$first")" -eq 2
	run_tool during_read tree/a/ false ckcheck update -q --protect 5 SUMS tree
	assert_status 0
	assert_sets 2
	assert_compare "$(list_sets | grep -c -F "$first")" -eq 2
}

# bats test_tags=ci
@test "ckcheck update --protect: a recovery disk that is not mounted is an error" {
	make_files tree 3 1000
	mkdir disk
	protect --recovery-dir disk/recovery tree
	mv disk/recovery unmounted
	echo new >tree/new
	run_tool ckcheck update -q --protect 5 --recovery-dir disk/recovery SUMS tree
	assert_status 66
	assert_stderr_has 'check that its disk is mounted'
	grep -q tree/new SUMS
	ln -s disk/recovery SUMS.recovery
	run_tool ckcheck update -q --protect 5 SUMS tree
	assert_status 66
	assert_stderr_has 'mounted'
	[ ! -e disk/recovery ]
	mv unmounted disk/recovery
	protect tree
	assert_sets 1
	run_tool ckcheck update -q --protect 5 --recovery-dir "$(mktemp -d -p .)" SUMS tree
	assert_stderr_has 'has no recovery data yet'
}

# bats test_tags=ci
@test "ckcheck update --protect: a full recovery disk keeps the old set" {
	mkdir disk
	unshare -m mount -t tmpfs none disk 2>/dev/null || skip_denied mounts
	make_files tree 4 500000
	run_tool unshare -m sh -c 'mount -t tmpfs -o size=1m,mode=755 none disk
		update="ckcheck update -q --protect 5 --recovery-dir disk/r SUMS tree"
		$update; ls disk/r >before
		cat /dev/zero >disk/filler 2>/dev/null
		echo edit >>tree/f0000
		$update; echo $?; ls disk/r | cmp - before
		rm disk/filler
		$update; echo $?; ls disk/r | grep -c par2'
	assert_output_is $'74\n0\n2'
	assert_stderr_has 'the old sets are kept'
}

# bats test_tags=ci
@test "ckcheck update --protect: a second manifest leaves the sets of the first alone" {
	make_files one/tree 3 1000
	make_files two/tree 3 1000
	(cd one && protect --recovery-dir ../shared tree)
	(cd two && ckcheck update -q SUMS tree)
	before=$(list_sets shared)
	for _ in 'the first manifest exists' 'its disk is not mounted'; do
		run_tool env -C two ckcheck update -q --protect 5 --recovery-dir ../shared SUMS tree
		assert_status 64
		assert_stderr_has 'holds the recovery data of'
		[ ! -e one ] || mv one moved
	done
	cmp moved/SUMS shared/manifest
	(cd moved && protect --recovery-dir ../shared tree)
	assert_equal "$(list_sets shared)" "$before"
}

@test "ckcheck update --protect: 5% takes at most 7% of the data and 1 KB per file" {
	for shape in '1000 1' '600 300' '300 4097' '100 70000' '1 3000000'; do
		read -r count size <<<"$shape"
		rm -rf tree SUMS*
		make_files tree/2024/holiday "$count" "$size" a-picture-with-a-long-name-
		protect tree
		used=$(cat SUMS.recovery/* | wc -c)
		[ "$used" -le $((count * size * 7 / 100 + count * 1000)) ] || fail "$shape: $used"
	done
}

@test "ckcheck update --protect: reads at most 2% after 0.1% of the files changed" {
	[ -r /proc/self/io ] || skip 'the kernel does not count the bytes read'
	# Sparse files are enough: 2000 small ones in 20 sets, and 128 MiB in two others.
	mkdir -p tree/{10..29} tree/large{1,2}
	truncate -s 4K tree/{10..29}/{100..199}
	truncate -s 64M tree/large{1,2}/file
	ckcheck update -q --protect 1 SUMS tree
	echo edit | tee -a tree/15/150 >>tree/15/151
	# A process inherits the counts of the children that it has waited for.
	run -0 sh -c 'ckcheck update -q --protect 1 SUMS tree && grep rchar /proc/$$/io'
	# Keeping the copy of the manifest takes three more reads of its text.
	assert_compare "$((${output#rchar: } - 3 * $(wc -c <SUMS)))" -le \
		$(((2000 * 4096 + 2 * 67108864) / 50))
	assert_compare "$(wc -l <SUMS.recovery/index.tsv)" -eq 22
}
