# How ckcheck repair treats file metadata and concurrent writers, and how protect and parity report
# their output files.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create a corrupt file data, its intact copy good, and two sets that can each restore it: data.par2
# and parity.
make_damaged()
{
	head -c 300000 /dev/urandom >data
	cp data good
	echo other >other
	ckcheck protect data
	ckcheck parity -o parity data other
	printf xxxxxxxx | keep_mtime data dd of=data bs=1 seek=5000 conv=notrunc status=none
}

needs_leases()
{
	case $(stat -f -c %T .) in
	ext2/ext3 | xfs | btrfs | tmpfs | overlayfs) ;;
	*) skip "this file system does not say who has a file open" ;;
	esac
}

@test "ckcheck repair: a file that another program has open for writing is left alone" {
	needs_leases
	make_damaged
	cp data damaged
	exec 8>>data
	exec 9<data
	for set in data.par2 parity; do
		for purge in -q --purge; do
			run -74 --separate-stderr ckcheck repair "$purge" "$set"
			assert_stderr_has "another process has it open for writing"
			cmp data damaged
			[ ! -e data.damaged ]
		done
	done
	exec 8>&-
	postdate data*.par2
	run -0 ckcheck repair --purge data.par2 # a reader does not prevent the repair
	cmp good - <&9
}

# while_repairing COMMAND [SET CALL FILE]: pause a repair after its first system call CALL on FILE
# (by default, the first write to data) and run COMMAND. Store the repair's exit status in $code.
while_repairing()
{
	ASAN_OPTIONS=detect_leaks=0 \
		strace -f -o trace -P "$PWD/${4:-data}" \
		-e "inject=${3:-pwrite64}:signal=STOP:when=1" \
		ckcheck repair -j 1 --purge --overwrite-newer "${2:-data.par2}" >out 2>err &
	local tracer=$!

	wait_until 20 grep -q 'stopped by SIGSTOP' trace
	sh -c "$1"
	kill -CONT "$(pgrep -P "$tracer")"
	code=0
	wait "$tracer" || code=$?
	rm trace
}

@test "ckcheck repair --purge: a concurrent write is neither truncated nor hidden" {
	make_damaged
	touch -d '1 day ago' data before
	exec 9<data
	while_repairing 'echo later >>data'
	[ "$code" = 74 ]
	grep -q 'another process opened it for writing' err
	[ data -nt before ]
	echo later | cat good - | cmp - data
}

@test "ckcheck repair --purge: a file truncated or replaced concurrently keeps its new mtime" {
	touch -d '1 day ago' before
	for change in 'perl -e "truncate q(data), 100"' 'echo new >new; mv new data'; do
		rm -f data* parity
		make_damaged
		touch -r before data
		while_repairing "$change" data.par2 fsync
		[ "$code" = 74 ]
		[ data -nt before ]
	done
}

@test "ckcheck repair: a file of a parity set that is modified after its check is left alone" {
	make_damaged
	while_repairing 'echo precious >>data' parity fadvise64 other
	[ "$code" = 74 ]
	grep -q 'changed during the repair' err
	tail -c 9 data | grep -q precious
}

@test "ckcheck repair --purge: other processes can read the file during the repair" {
	make_damaged
	touch -d '1 day ago' data before
	while_repairing 'ckcheck sum -r . >sums'
	[ "$code" = 0 ]
	[ ! data -nt before ]
	cmp data good
}

@test "ckcheck repair: a read-only file keeps its extended attributes" {
	make_damaged
	setfattr -n user.origin -v camera data || skip 'needs extended attributes'
	chmod 444 data
	plain=()
	[ "$(id -u)" != 0 ] || plain=(setpriv --bounding-set -dac_override)
	run -0 "${plain[@]}" ckcheck repair data.par2
	[[ $output != *'extended attribute'* ]]
	assert_equal "$(getfattr --only-values -n user.origin data)" camera
	assert_equal "$(stat -c %a data)" 444
}

@test "ckcheck protect and parity: --json names the files that were written" {
	head -c 300000 /dev/urandom >data
	echo other >other
	run -0 ckcheck protect --json data
	jq -r '"\(.size) \(.path)"' <<<"$output" >printed
	stat -c '%s %n' data.vol* data.par2 | cmp - printed
	assert_equal "$(jq -s -c 'map(.blocks)' <<<"$output")" '[4,0]'
	run -1 --separate-stderr ckcheck protect --json data
	assert_output_is ''
	run -0 ckcheck parity --json -o p -o q data other
	assert_equal "$(jq -r '"\(.size) \(.path)"' <<<"$output")" "$(stat -c '%s %n' p q)"
}

@test "ckcheck repair: volumes named .vol-01 by other programs are found" {
	make_damaged
	number=0
	for volume in data.vol*; do
		mv "$volume" "data.vol-0$((++number)).par2"
	done
	run -0 ckcheck repair data.par2
	cmp data good
}

@test "ckcheck repair: a file name of the maximum length is supported" {
	name=$(printf 'é%.0s' $(seq 127))
	seq 9000 >"$name"
	ckcheck protect -o set "$name"
	keep_mtime "$name" sed -i '1i inserted' "$name"
	run -0 ckcheck repair set.par2
	seq 9000 | cmp - "$name"
	printf '%s\n' ./*.damaged | iconv -f UTF-8 -t UTF-16 >/dev/null
	assert_equal "$(head -n 1 ./*.damaged)" inserted
}

@test "ckcheck repair: an unwritable file in a parity set does not block other repairs" {
	seq 9000 >a
	seq 2 9000 >b
	ckcheck parity -o p -o q a b
	ln -s -f nowhere/a a
	rot b
	run -74 --separate-stderr ckcheck repair -q p
	assert_output_is $'FAILED\ta\nREPAIRED\tb'
	assert_stderr_has 'ckcheck: cannot repair a: '
	seq 2 9000 | cmp - b
}

@test "ckcheck parity: two names of one file are refused" {
	echo a >a
	echo b >b
	mkdir disk
	ln a hard
	ln -s disk same
	run -64 ckcheck parity -o p a hard b
	run -64 ckcheck parity -o disk/p -o same/p a b
	[ ! -e p ]
	[ ! -e disk/p ]
}
