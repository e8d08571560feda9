# ckcheck parity: creating parity over files on different disks, checking it and repairing from it.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create files of different sizes on the "disks" d1 to d4 and parity on d5 and d6. Keep a copy of
# everything in $good.
make_disks()
{
	mkdir d1 d2 d3 d4 d5 d6
	head -c 300001 /dev/urandom >d1/a
	head -c 65536 /dev/urandom >d2/b
	head -c 1 /dev/urandom >d3/c
	head -c 1500000 /dev/urandom >d4/d
	ckcheck parity -o d5/p -o d6/q d1/a d2/b d3/c d4/d
	good=$BATS_TEST_TMPDIR/../good.$BATS_TEST_NUMBER
	cp -r . "$good"
}

all_are_good()
{
	local f

	for f in d1/a d2/b d3/c d4/d d5/p d6/q; do
		cmp "$f" "$good/$f" || return 1
	done
}

# damage FILE BLOCK: change one byte in that 64 KiB block.
damage()
{
	tamper "$1" $(($2 * 65536))
}

@test "ckcheck: parity restores every pair of lost files" {
	make_disks
	files=(d1/a d2/b d3/c d4/d d5/p d6/q)
	for first in "${files[@]}"; do
		for second in "${files[@]}"; do
			[[ $first < $second && $first != d5/p ]] || continue
			rm "$first" "$second"
			from=d5/p
			[ -e d5/p ] || from=d6/q
			run -0 ckcheck repair -q -C . "$from"
			all_are_good
		done
	done
	rm d5/p d6/q
	ckcheck parity -o d5/p -o d6/q d1/a d2/b d3/c d4/d
	all_are_good
}

@test "ckcheck: parity identifies damaged files and restores up to two per block" {
	make_disks
	damage d1/a 0
	damage d2/b 0 # two files damaged in block 0
	damage d4/d 3
	damage d5/p 3 # two files damaged in block 3
	keep_mtime d3/c truncate -s +1000 d3/c
	touch -d 2020-01-01 d4/d
	run_tool ckcheck check -C . d5/p
	assert_status 1
	assert_output_is "$(printf '%s\t%s\n' FAILED d1/a FAILED d2/b FAILED d3/c FAILED d4/d \
		FAILED d5/p OK d6/q)"
	[[ $stderr == *" are not OK"*": "*$'\n'"hint: run 'ckcheck repair' to restore them"* ]]
	run_tool ckcheck repair --purge --overwrite-newer -C . d6/q
	assert_status 0
	assert_output_has $'REPAIRED\td5/p'
	all_are_good
	assert_equal "$(stat -c %Y d4/d)" "$(date -d 2020-01-01 +%s)"
	[ ! -e d4/d.damaged ]

	damage d1/a 0
	damage d2/b 0
	damage d4/d 0
	damage d4/d 1
	cp d4/d damaged
	run_tool ckcheck check -q -C . d5/p
	assert_status 1
	assert_stderr_has '1 block is damaged in more than 2 of them and cannot be restored'
	run_tool ckcheck repair -q -C . d5/p
	assert_status 1
	assert_output_is $'LOST\td1/a\nLOST\td2/b\nLOST\td4/d'
	cmp d4/d damaged
}

@test "ckcheck: parity survives a lost first table, and is replaced only with --replace" {
	make_disks
	head -c 100 /dev/zero | dd of=d5/p conv=notrunc status=none
	damage d1/a 1
	run -0 ckcheck repair -q --purge -C . d5/p
	all_are_good
	run_tool ckcheck parity -o d5/p d1/a d2/b
	assert_status 1
	assert_stderr_has $'cannot create d5/p: file exists\nhint: verify the files with'
	run -0 ckcheck parity --replace -o d5/p d1/a d2/b
	run -0 ckcheck check -s -C . d5/p
}

@test "ckcheck: parity stores names relative to a base directory and refuses invalid operands" {
	make_disks
	mkdir elsewhere
	rm d2/b
	cd elsewhere
	run -0 ckcheck repair --json -q -C .. ../d5/p
	[ "$output" = '{"verdict":"REPAIRED","path":"../d2/b"}' ]
	cd "$OLDPWD"
	all_are_good
	for verb in check repair; do
		run -64 --separate-stderr ckcheck $verb d5/p
		assert_stderr_has 'with -C DIR'
	done
	run -64 ckcheck parity -o new.par2 d1/a d2/b
	run_tool ckcheck parity -o new /etc/passwd d1/a
	assert_status 64
	assert_stderr_has 'cannot use /etc/passwd: not a relative path inside the base directory'
	run_tool ckcheck parity -o new d1/a ./d1/a
	assert_status 64
	run_tool ckcheck parity d1/a d2/b
	assert_status 64
	assert_stderr_has '-o FILE is required'
	run_tool ckcheck parity -o new d1/a d1
	assert_status 74
	run_tool ckcheck parity -o new d1/a gone
	assert_status 66
	[ ! -e new ]
}

@test "ckcheck: without -C, the base of a parity set is its directory, as for PAR2" {
	mkdir -p pool/d1 pool/d2
	seq 9000 >pool/d1/a
	seq 8000 >pool/d2/b
	ckcheck parity -C pool -o P d1/a d2/b
	rm pool/d2/b
	run -1 --separate-stderr ckcheck check -q pool/P
	assert_output_is $'MISSING\tpool/d2/b'
	run -0 --separate-stderr ckcheck repair -q pool/P
	assert_output_is $'REPAIRED\tpool/d2/b'
}

@test "ckcheck: repair from parity follows no link to another file of the set" {
	seq 9000 >a
	seq 8000 >b
	cp a good
	ckcheck parity -o parity a b
	ln -sf a b
	run -74 --separate-stderr ckcheck repair --purge parity
	assert_stderr_has $'b: it is a symbolic link\nhint: remove the link'
	cmp a good
	rm b
	run -0 ckcheck repair --purge parity
	assert_equal "$(tail -n 1 b)" 8000
}

@test "ckcheck: repair from parity never destroys the target of a symbolic link" {
	mkdir set out set/sub
	seq 9000 >set/a
	seq 8000 >set/sub/b
	echo precious | tee victim >out/b
	cd set
	ckcheck parity -o P a sub/b
	ln -sf ../victim a
	run -74 --separate-stderr ckcheck repair --purge P
	assert_stderr_has 'a: it is a symbolic link'
	assert_file_is ../victim precious
	rm a
	ckcheck repair P
	rm -r sub
	ln -s ../out sub
	run -74 ckcheck repair --purge P
	assert_file_is ../out/b precious
}

@test "ckcheck: parity --replace overwrites only parity files" {
	make_disks
	ln -s d5 link
	run -1 ckcheck parity --replace -o d1/a d2/b d3/c
	run -64 ckcheck parity --replace -o link/p d5/p d2/b
	all_are_good
}

@test "ckcheck: after kill -9 of parity --replace, a stale parity file cannot revert an edit" {
	compile_preload die_at
	seq 8000 >b
	mixed=0
	for ((step = 1, code = 137; code == 137; step++)); do
		rm -f P Q
		seq 9000 >a
		ckcheck parity -o P -o Q a b
		echo new >>a
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so \
			ckcheck parity --replace -o P -o Q a b || code=$?
		run ckcheck check -q P
		[[ $output != *$'FAILED\tP'* ]]
		[[ $output == *$'FAILED\tQ'* ]] || continue
		mixed=$((mixed + 1))
		run -1 --separate-stderr ckcheck repair --purge Q
		assert_stderr_has 'Q and P were written by different runs'
		rm Q
		ckcheck repair P
		assert_equal "$(tail -n 1 a)" new
	done
	((code == 0 && mixed > 0))
}

@test "ckcheck: repair treats each copy of a parity set as a set of its own" {
	mkdir first
	seq 9 >first/a
	seq 99 >first/b
	ckcheck parity -C first -o p -o q a b
	cp -a first second
	rm second/b
	run -0 --separate-stderr ckcheck repair first/p ./first/q second/p second/q
	cmp first/b second/b
	[ "${#lines[@]}" = 8 ]
}

# shellcheck disable=SC2016 # the inner shell expands its arguments
@test "ckcheck: repair in a container's directory also repairs the host's set of that path" {
	unshare -m mount --bind . . 2>/dev/null || skip_denied mounts
	mkdir host
	seq 9 >host/a
	seq 99 >host/b
	ckcheck parity -C host -o p a b
	ckcheck protect --redundancy 100 -o host/set.par2 host/a
	cp -a host guest
	top=$PWD
	cd guest
	for set in set.par2 p; do
		rm a ../host/a
		run -0 unshare -m sh -c \
			'mount --bind ../host . && env -C "$1" ckcheck repair "$2" "$3/$2"' \
			sh "/proc/$BASHPID/cwd" "$set" "$top/guest"
		cmp a ../host/a
	done
}

@test "ckcheck: repair does not skip a copy of a parity set that links to the first one's files" {
	mkdir -p first/disk second
	seq 9 >first/disk/a
	seq 99 >first/b
	ckcheck parity -C first -o p disk/a b
	cp -p first/p second
	ln -s ../first/disk second/disk
	run ! ckcheck repair first/p second/p
}
