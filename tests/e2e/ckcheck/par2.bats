# ckcheck protect, repair and check of PAR2 files, alone and with par2cmdline.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create files with boundary sizes: 1 byte, around 16 KiB (PAR2 hashes that prefix separately), and
# an exact multiple of the block size. Keep a copy in $good.
make_files()
{
	local size

	mkdir sub
	for size in 1 16383 16384 16385 40960; do
		head -c "$size" /dev/urandom >"f$size"
	done
	head -c 300001 /dev/urandom >sub/large
	cp -r . "$BATS_TEST_TMPDIR/../good.$BATS_TEST_NUMBER"
	good=$BATS_TEST_TMPDIR/../good.$BATS_TEST_NUMBER
}

# overwrite FILE OFFSET SIZE
overwrite()
{
	head -c "$3" /dev/zero | tr '\0' x |
		keep_mtime "$1" dd of="$1" bs=64K seek="$2" oflag=seek_bytes conv=notrunc \
			status=none
}

all_are_good()
{
	local f

	for f in f1 f16383 f16384 f16385 f40960 sub/large; do
		cmp "$f" "$good/$f" || return 1
	done
}

@test "ckcheck: protect, damage, check and repair" {
	make_files
	run -0 ckcheck protect -r -o set --block-size 4096 --redundancy 10% .
	[ "$output" = '' ]
	run -0 ckcheck check -q set.par2
	[ "$output" = '' ]

	overwrite sub/large 5000 9000 # three blocks
	touch -d 2020-01-01 sub/large
	chmod 640 sub/large
	rm f1
	run -1 --separate-stderr ckcheck check -q set.par2
	assert_output_has $'FAILED\tsub/large'
	assert_output_has $'MISSING\tf1'
	assert_stderr_has "4 blocks lost"
	[[ $stderr == *" are not OK"*": "*$'\n'"hint: run 'ckcheck repair' to restore them"* ]]
	run -0 --separate-stderr ckcheck repair -q set.par2
	assert_stderr_is "ckcheck: warning: set.par2: the damaged original is kept as \
sub/large.damaged; remove it when you no longer need it"
	assert_output_has $'REPAIRED\tsub/large'
	assert_output_has $'REPAIRED\tf1'
	all_are_good
	assert_equal "$(stat -c '%a %Y' sub/large)" "640 $(date -d 2020-01-01 +%s)"
	[ -f sub/large.damaged ]
	run -0 ckcheck check -q set.par2
}

@test "ckcheck: repair restores as many blocks as there are recovery blocks, and no more" {
	head -c 409600 /dev/urandom >data
	cp data good
	ckcheck protect --block-size 4096 data # 100 data blocks and 5 recovery blocks
	overwrite data 100000 16385 # 5 blocks
	postdate data*.par2
	run -0 ckcheck repair --purge data.par2
	cmp data good
	[ ! -e data.damaged ]
	overwrite data 100000 20481 # 6 blocks
	cp data damaged
	run -1 --separate-stderr ckcheck check data.par2
	assert_stderr_has "1 too few for a repair"
	run -1 --separate-stderr ckcheck repair data.par2
	[ "$output" = $'LOST\tdata' ]
	assert_stderr_is \
		"ckcheck: cannot repair from data.par2: 6 blocks lost, only 5 recovery blocks"
	cmp data damaged
}

@test "ckcheck: repair reports FAILED, not LOST, if it cannot write" {
	mkdir disk
	unshare -m mount -t tmpfs none disk 2>/dev/null || skip_denied mounts
	run_tool unshare -m sh -c 'mount -t tmpfs -o size=1M,mode=755 none disk &&
		seq 50000 >disk/x && ckcheck protect disk/x &&
		printf ZZ | dd of=disk/x bs=1 seek=9 conv=notrunc status=none
		touch -d 2020-01-01 disk/x
		cat /dev/zero >disk/filler 2>/dev/null
		ckcheck repair disk/x.par2
		echo $?
		rm disk/filler
		mount -o remount,ro disk && ckcheck repair disk/x.par2'
	assert_status 74
	assert_output_is $'FAILED\tdisk/x\n74\nFAILED\tdisk/x'
	assert_stderr_has 'cannot repair from disk/x.par2: no space left'
	assert_stderr_has 'cannot repair from disk/x.par2: read-only file system'
}

@test "ckcheck: repair reports why it cannot remove a damaged file" {
	needs_strace
	seq 1000 >data
	ckcheck protect data
	keep_mtime data sed -i '1i inserted' data
	run_tool strace -o trace -e inject=unlinkat:error=EBUSY \
		ckcheck repair --purge --overwrite-newer data.par2
	assert_output_is $'REPAIRED\tdata'
	[[ $stderr == *'cannot remove '*'data.damaged: device or resource busy'* ]]
}

@test "ckcheck: repair --purge repairs in place if the intact blocks have not moved" {
	make_files
	ckcheck protect -r -o set --block-size 4096 --redundancy 10 .
	ln sub/large link
	chmod 640 sub/large
	overwrite sub/large 5000 9000
	touch -d 2020-01-01 sub/large
	postdate set*.par2
	run -0 --separate-stderr ckcheck repair -q --purge set.par2
	[ "$output$stderr" = $'REPAIRED\tsub/large' ]
	all_are_good
	[ sub/large -ef link ]
	assert_equal "$(stat -c '%a %Y' sub/large)" "640 $(date -d 2020-01-01 +%s)"
	keep_mtime sub/large truncate -s -5000 sub/large
	run -0 ckcheck repair -q --purge set.par2
	echo more >>sub/large
	run -0 ckcheck repair -q --purge --overwrite-newer set.par2
	all_are_good
	[ sub/large -ef link ]
}

@test "ckcheck: repair does not overwrite a different file through a link" {
	seq 1 9000 >a
	seq 1 8999 >b # shares most blocks with a
	seq 500000 510000 >other
	mkdir good
	touch -d 2020-01-01 other
	cp a b other good
	for purge in '' --purge; do
		rm -f set*
		cp good/a good/b .
		ckcheck protect -o set --block-size 4096 --redundancy 100 a b
		ln -f a b
		# shellcheck disable=SC2086 # the option may be empty
		run -0 ckcheck repair $purge set.par2
		cmp a good/a
		cmp b good/b
		for target in a other; do
			ln -sf "$target" b
			# shellcheck disable=SC2086 # the option may be empty
			run -74 --separate-stderr ckcheck repair -q $purge set.par2
			[ "$output" = $'FAILED\tb' ]
			assert_stderr_has 'remove the link'
			cmp a good/a
			cmp other good/other
			rm b
			run -0 ckcheck repair -q set.par2
		done
		ln -f other b
		run -0 ckcheck repair --purge set.par2
		cmp b good/b
		cmp other good/other
	done
}

@test "ckcheck: repair --purge removes no damaged file while another cannot be repaired" {
	seq 9000 >a
	seq 50000 >b
	ckcheck protect -o set --block-size 4096 --redundancy 1 a b
	echo more >>a
	cp a damaged
	truncate -s 9 b
	run -1 ckcheck repair --purge --overwrite-newer set.par2
	[[ $output == *$'REPAIRED\ta'* && $output == *$'LOST\tb'* ]]
	cmp a.damaged damaged
}

@test "ckcheck: repair --purge keeps a member of the set whose name ends in .damaged" {
	seq 9000 >a
	seq 8000 >a.damaged
	mkdir good
	cp a* good
	ckcheck protect -o set --redundancy 100 a a.damaged
	rm a.damaged
	keep_mtime a sed -i '1i inserted' a
	run -0 ckcheck repair --purge set.par2
	cmp a good/a
	cmp a.damaged good/a.damaged
}

@test "ckcheck: neither protect nor repair follows a symbolic link to a file" {
	seq 20000 >current
	ckcheck protect --block-size 4096 --redundancy 100 current
	{ head -c 100000 current; echo later; } | tee good >v3
	ln -sf v3 current
	run -74 --separate-stderr ckcheck repair --purge --overwrite-newer current.par2
	assert_stderr_has 'it is a symbolic link'
	cmp v3 good
	run -64 ckcheck protect -o other current
}

@test "ckcheck: repair finds blocks after inserted bytes and in renamed files" {
	make_files
	ckcheck protect -r -o set.par2 --block-size 4096 --redundancy 1 .
	{ head -c 8192 sub/large; echo inserted; tail -c +8193 sub/large; } >new
	keep_mtime sub/large mv new sub/large
	mv f40960 renamed
	mkdir elsewhere
	mv f16385 elsewhere
	run -0 --separate-stderr ckcheck repair -q set.par2 elsewhere/f16385
	all_are_good
}

@test "ckcheck: repair uses the intact packets of corrupt or truncated volumes" {
	needs_program par2
	head -c 409600 /dev/urandom >data
	cp data good
	par2 create -q -s4096 -r15 data
	overwrite data.par2 0 100
	overwrite data.vol07+8.par2 0 3000
	truncate -s -5000 data.vol07+8.par2
	cp data.vol03+4.par2 data.vol99+4.par2
	overwrite data 0 40000 # ten blocks of 100
	run -0 ckcheck repair --purge data.par2
	cmp data good
}

@test "ckcheck protect: a set describes its files three times, and each description suffices" {
	local repair loss size

	needs_program par2
	mkdir good
	seq 300000 | split -l 1000 - good/
	cp -a good p
	ckcheck protect -r -o set.par2 p
	assert_equal "$(echo set*)" "$(echo set.par2 set.vol0*+*.par2)"
	assert_equal "$(cat set* | grep -ao 'PAR 2.0.Main' | wc -l)" 3
	assert_compare "$(cat set* | wc -c)" -lt "$(($(cat p/* | wc -c) / 4))"
	size=$(stat -c %s set.par2)
	mkdir intact
	cp -p set* intact
	for repair in 'ckcheck repair' 'par2 repair -q'; do
		for loss in "overwrite set.vol* 0 $size" "truncate -s -$size set.vol*"; do
			cp -p intact/* .
			rm set.par2 p/ab
			eval "$loss"
			# shellcheck disable=SC2086 # a command with its arguments
			run -0 $repair set.vol*
			diff -r good p
		done
	done
}

@test "ckcheck: damaged volumes are reported, and the index file is not required" {
	head -c 409600 /dev/urandom >data
	ckcheck protect -o data.volume --block-size 4096 data # must not match data.vol*
	ckcheck protect --block-size 4096 --redundancy 15 data
	run -0 --separate-stderr ckcheck check data.par2
	assert_stderr_is ''
	truncate -s 19000 data.vol00+15.par2
	run -0 --separate-stderr ckcheck check data.par2
	assert_stderr_has 'data.vol00+15.par2: damaged: '
	rm data.par2
	overwrite data 0 10
	run -0 --separate-stderr ckcheck repair --purge data.par2
	assert_stderr_has 'data.par2: no such file; using the other volumes of the set'
}

@test "ckcheck repair: a file that names its set is not taken for a damaged volume" {
	seq 20000 >data
	cp data good
	ckcheck protect --block-size 4096 --redundancy 15 data
	overwrite data 0 10
	postdate data*.par2
	run -0 --separate-stderr ckcheck repair --purge data
	assert_output_is $'REPAIRED\tdata'
	assert_stderr_is ''
	cmp data good
}

@test "ckcheck: a bad sector in a volume loses only the packet that it contains" {
	compile_preload during_read
	head -c 409600 /dev/urandom >data
	cp data good
	ckcheck protect --block-size 4096 --redundancy 15 data
	overwrite data 0 45000 # eleven blocks
	# shellcheck disable=SC2016
	run -0 --separate-stderr during_read vol00 '[ $2 -ge 4096 ]' \
		ckcheck repair --purge data.par2
	assert_stderr_has 'data.vol00+15.par2: input/output error: '
	cmp data good
}

# bats test_tags=slow
@test "ckcheck: repair reads a set of 20000 blocks whose volumes repeat the metadata" {
	head -c 80000 /dev/urandom >data
	cp data good
	ckcheck protect --block-size 4 --redundancy 1 data
	overwrite data 60000 100
	postdate data*.par2
	run -0 --separate-stderr ckcheck repair --purge data.par2
	[ "$output$stderr" = $'REPAIRED\tdata' ]
	cmp data good
}

@test "ckcheck: protect refuses an existing set and files outside the base directory" {
	mkdir in out
	echo a >in/a
	: >in/empty
	run -0 --separate-stderr ckcheck protect -r in
	assert_stderr_is 'ckcheck: warning: empty files skipped: 1 (PAR2 cannot protect them)'
	run -1 --separate-stderr ckcheck protect -r in
	assert_stderr_has 'in.par2 exists'
	run -64 --separate-stderr ckcheck protect -o out/set.par2 in/a
	assert_stderr_has 'set the base directory with -C DIR'
	# The base directory is longer than the file's path: ASan detects any read past its end.
	mkdir -p out/a-directory-with-a-long-name
	run -64 ckcheck protect -o out/a-directory-with-a-long-name/set.par2 in/a
	run -0 ckcheck protect -C in -o out/set.par2 a
	rm in/a
	run -1 ckcheck check -s -C in out/set.par2
	run -0 ckcheck repair -C in out/set.par2
	assert_equal "$(cat in/a)" a
	run -64 ckcheck protect --block-size 6 -o b.par2 in/a
	run -65 --separate-stderr ckcheck repair in/a
	assert_stderr_is 'ckcheck: in/a: no valid PAR2 packets found'
}

# packets SET: print the distinct packets of all volumes, sorted, except for the creator packet.
packets()
{
	local f

	for f in "$1".par2 "$1".vol*.par2; do
		od -An -v -tx1 "$f" | tr -d ' \n' | sed 's/5041523200504b54/\n&/g'
	done | grep -v 43726561746f7200 | sort -u
}

# bats test_tags=slow
@test "ckcheck: par2cmdline writes identical packets, and each tool uses the other's sets" {
	needs_program par2
	make_files
	: >f0 # neither tool protects an empty file
	files='f0 f1 f16383 f16384 f16385 f40960 sub/large'
	# shellcheck disable=SC2086 # a list of words
	par2 create -q -s4096 -r7 theirs.par2 $files
	# shellcheck disable=SC2086 # a list of words
	ckcheck protect -o ours.par2 --block-size 4096 --redundancy 7 $files
	packets ours >ours.txt
	packets theirs >theirs.txt
	assert_compare "$(wc -l <ours.txt)" -gt 15
	cmp ours.txt theirs.txt
	head -c 5000000 /dev/urandom >big # its blocks take several reads each
	par2 create -q -s1500000 -r50 their-big.par2 big
	ckcheck protect -o our-big.par2 --block-size 1500000 --redundancy 50 big
	cmp <(packets our-big) <(packets their-big)
	overwrite sub/large 70000 10000
	run -0 ckcheck repair --purge theirs.par2
	all_are_good
	overwrite sub/large 70000 10000
	run -0 par2 repair -q ours.par2
	all_are_good
	echo one >a # par2 0.8.1 can read a set with such a short name, but not create it
	ckcheck protect a
	overwrite a 0 3
	run -0 par2 repair -q a.par2
	assert_equal "$(cat a)" one
}

# harm KIND: damage the files or the set in the current directory. The set can restore 8 of its 98
# blocks.
harm()
{
	case $1 in
	'as many blocks as there are recovery blocks') overwrite sub/large 4096 32768 ;;
	'one block more') overwrite sub/large 4096 32800 ;;
	'inserted bytes')
		{ head -c 9000 sub/large; echo inserted; tail -c +9001 sub/large; } >new
		keep_mtime sub/large mv new sub/large
		;;
	'renamed files') mv f40960 other && mv f1 f2 ;;
	'damaged, cut and doubled volumes')
		cat set.vol*.par2 set.vol*.par2 >set.vol9+9.par2
		for volume in set.vol[0-8]*.par2; do
			overwrite "$volume" 50 3000
			truncate -s -50 "$volume"
		done
		overwrite set.par2 0 100
		overwrite sub/large 4096 32768
		;;
	esac
}

# bats test_tags=slow
@test "ckcheck: ckcheck and par2cmdline repair the same damage from each other's sets" {
	needs_program par2
	make_files
	mkdir ours theirs
	for dir in ours theirs; do
		cp -r f* sub "$dir"
	done
	(cd ours && ckcheck protect -r -o set --block-size 4096 --redundancy 8 f* sub)
	(cd theirs && par2 create -q -q -s4096 -c8 set.par2 f* sub/large)
	for kind in 'as many blocks as there are recovery blocks' 'one block more' \
		'inserted bytes' 'renamed files' 'damaged, cut and doubled volumes'; do
		for dir in ours theirs; do
			echo "$kind, $dir"
			cp -a "$dir" "$dir $kind"
			cd "$dir $kind"
			harm "$kind"
			if [ "$dir" = ours ]; then
				run par2 repair -q -q set.par2 f* other*
			else
				run ckcheck repair -q set.par2
			fi
			if [ "$kind" = 'one block more' ]; then
				[ "$status" != 0 ]
			else
				[ "$status" = 0 ] || fail "$kind, $dir" "$(show_run)"
				all_are_good
			fi
			cd "$OLDPWD"
		done
	done
}

@test "ckcheck: protect reports an unreadable file and leaves no output" {
	needs_strace
	head -c 1000000 /dev/urandom >data
	for jobs in 1 4; do
		run -74 --separate-stderr strace -f -o trace -P "$PWD/data" \
			-e inject=pread64:error=EIO:when=4+ ckcheck protect -j "$jobs" -o set data
		[[ $stderr == *'/data: input/output error'* ]]
		[[ $stderr == *'cannot write '*'set.par2: '* ]]
		run ! compgen -G 'set*'
	done
}

# bats test_tags=slow,ci
@test "ckcheck: kill -9 at any step of protect and repair loses nothing" {
	compile_preload die_at
	mkdir sub good
	head -c 40960 /dev/urandom >data
	echo small >sub/small
	cp -r data sub good
	for ((step = 1, code = 137; code == 137; step++)); do
		rm -f set*
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so \
			ckcheck protect --redundancy 20 -o set data sub/small || code=$?
		for volume in set*; do # every visible volume must be complete
			[ ! -e "$volume" ] || ckcheck check -s "$volume"
		done
	done
	[ "$code" = 0 ]
	((step > 10))
	for purge in '' --purge; do
		for ((step = 1, code = 137; code == 137; step++)); do
			overwrite data 5000 100
			touch -d 2020-01-01 data
			rm -rf sub data.damaged*
			code=0
			# shellcheck disable=SC2086 # the option may be empty
			DIE_AT=$step LD_PRELOAD=$PWD/die_at.so ckcheck repair $purge \
				${purge:+--overwrite-newer} set.par2 || code=$?
			# An in-place repair has changed the mtime of the file.
			ckcheck repair -q --purge ${purge:+--overwrite-newer} set.par2
			cmp data good/data
			cmp sub/small good/sub/small
		done
		[ "$code" = 0 ]
	done
	((step > 5))
}

@test "ckcheck: repair writes through no link below the directory of the set" {
	mkdir set out set/sub
	seq 9000 >set/sub/a
	cd set
	ckcheck protect --redundancy 100 -o set sub/a
	seq 9001 | tee ../later >../out/a
	rm -r sub
	ln -s ../out sub
	run -74 --separate-stderr ckcheck repair --purge --overwrite-newer set.par2
	assert_stderr_has 'a repair follows none'
	cmp ../out/a ../later
	rm ../out/a
	run -74 ckcheck repair set.par2
	[ ! -e ../out/a ]
	rm sub
	ln -s set ../named
	ckcheck repair ../named/set.par2
	seq 9000 | cmp - sub/a
}

@test "ckcheck: neither a recovery set nor a repair widens access to a file" {
	umask 022
	seq 100 >secret
	seq 200 >public
	chmod 600 secret
	ckcheck protect --redundancy 100 -o set secret public
	ckcheck parity -o P secret public
	assert_equal "$(stat -c %a set* P | sort -u)" 600
	for set in set.par2 P; do
		rm secret
		ckcheck repair $set
		assert_equal "$(stat -c %a secret)" 600
	done
	chmod 751 public
	mv public renamed
	ckcheck repair set.par2
	assert_equal "$(stat -c %a public)" 751
	setfattr -n user.colour -v red public || skip 'needs extended attributes'
	overwrite public 0 1
	ckcheck repair set.par2
	assert_equal "$(getfattr --only-values -n user.colour public)" red
}

@test "ckcheck: a restored file does not inherit the mode of a merely similar file" {
	seq 90000 >secret
	chmod 600 secret
	ckcheck protect --redundancy 100 -o set secret
	sed '$s/9/8/' secret >similar
	chmod 666 similar
	rm secret
	ckcheck repair set.par2
	assert_equal "$(stat -c %a secret)" 600
}

@test "ckcheck: protect refuses files that need larger blocks than check can read" {
	truncate -s 1T part{1..33} || skip 'the file system has no large sparse files'
	run -64 --separate-stderr timeout 20 ckcheck protect -o set.par2 part*
	assert_stderr_has 'too large for one set'
}

@test "ckcheck: repair with a copy for one set also repairs the other named sets" {
	mkdir old
	seq 9000 | tee old/a >a
	seq 99 | tee old/b >b
	seq 999 | tee old/c >c
	echo other | tee old/unrelated >d
	ckcheck protect a
	ckcheck protect --redundancy 100 b
	ckcheck parity -o p c d
	rm a b c
	run -1 ckcheck repair b.par2 a.par2 p old/unrelated
	[ ! -e b ]
	run -0 --separate-stderr ckcheck repair b.par2 a.par2 p old/a
	assert_equal "$(grep -c ^REPAIRED <<<"$output")" 3
	for file in a b c; do
		cmp "$file" "old/$file"
	done
}

@test "ckcheck protect: a signal leaves no part of the set, so the call can be repeated" {
	local calls='?rename,?renameat,renameat2' number

	needs_strace
	mkdir canceled
	seq 10000 >canceled/data
	for number in 1 2; do
		run -143 strace -o trace -e "inject=$calls,linkat:signal=TERM:when=$number" \
			ckcheck protect --redundancy 50 canceled/data
		assert_equal "$(ls -A canceled)" data
	done
	ckcheck protect --redundancy 50 canceled/data
}

@test "ckcheck: PAR2 volumes may be named vol03-06 or vol_1, and any of them opens the set" {
	local number volume

	needs_program par2
	head -c 100K /dev/urandom >original
	for format in 'vol%02d-%02d' 'vol_%d%.0s'; do
		rm -f set.*
		cp original data
		par2 create -q -s4096 -r30 set data
		number=0
		for volume in set.vol*; do
			number=$((number + 1))
			# shellcheck disable=SC2059 # the format is the subject of the test
			mv "$volume" "set.$(printf "$format" "$number" "$number").par2"
		done
		for volume in set.*; do
			overwrite data 0 28000
			run -0 ckcheck repair "$volume"
			cmp original data
		done
	done
}

@test "ckcheck: sets whose own names end in vol_1 or vol1-2 stay separate" {
	for name in book book.vol_1 book.vol_2 book.vol3-4; do
		head -c 20K /dev/urandom >"$name.data"
		ckcheck protect -o "$name" "$name.data"
	done
	# This set has a single file.
	cat book.vol_2.vol*.par2 >>book.vol_2.par2
	rm book.vol_2.vol*.par2
	for name in book book.vol_1 book.vol_2 book.vol3-4; do
		run -0 --separate-stderr ckcheck check "$name.par2"
		assert_output_is "OK	$name.data"
		assert_stderr_is ''
	done
}
