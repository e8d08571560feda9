# The order in which scrub --restore --from and fetch write, sync, name and report files.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_source COUNT: create that many files in a/p/d, their manifest S, and the empty tree b.
make_source()
{
	needs_strace
	rm -rf a b S S.state
	mkdir -p a/p/d b
	seq "$1" | split -l 1 - a/p/d/
	ckcheck sum -r -C a -o S p
}

# make_directories COUNT: like make_source, but with a directory for each file.
make_directories()
{
	make_source 1
	seq -f a/p/%g 2 "$1" | xargs mkdir
	for i in $(seq 2 "$1"); do echo "contents $i" >"a/p/$i/file"; done
	rm S
	ckcheck sum -r -C a -o S p
}

# fetch STRACE-OPTION...
fetch()
{
	strace -f -y -o trace "$@" ckcheck fetch -j 1 -C b S a
}

# restore STRACE-OPTION...
restore()
{
	strace -y -o trace "$@" ckcheck scrub --restore p --from a -C b S
}

needs_syncfs()
{
	[[ $(stat -f -c %T .) =~ ^(ext|xfs|btrfs) ]] || skip 'syncfs is not used here'
}

# Replay the trace, tracking what is not durable in b. Print violations, and count the links.
check_order()
{
	awk -F '[(<>]' -v tree="$(pwd -P)/b" '
		/^write\(1</ || /^rename.*"S.state"/ { for (p in dirty) print "reported before", p }
		{ sub(/AT_FDCWD<[^>]*>/, "") }
		!index($0, tree) || / = -1 / { next }
		/^(p?write|fchmod|fchown|utimensat|mkdirat|renameat)/ { dirty[$3]; path[$2] = $3 }
		/^fsync/ { delete dirty[$3] }
		/^syncfs/ { split("", dirty) }
		/^linkat/ {
			match($0, /self\/fd\/[0-9]+/)
			file = path[substr($0, RSTART + 8, RLENGTH - 8)]
			if (file == "" || file in dirty) print "named too early:", $0
			dirty[$(NF - 1)]
			links++
		}
		END { print links }' trace
}

@test "ckcheck scrub: a copy is named after its data is durable, and reported after its name is" {
	ulimit -n 256 # for batches of 32 files
	for count in 3 64 70; do
		make_source $count
		restore -e trace=%desc
		run -0 check_order
		assert_output_is $count
		diff -r a b
	done
}

@test "ckcheck scrub: many copies share their syncs" {
	needs_syncfs
	make_source 100
	restore -e trace=fsync,fdatasync,syncfs
	assert_compare "$(grep -c sync trace)" -lt 20
	# Only the fsync that follows each syncfs reports a failed journal on older kernels.
	assert_equal "$(grep -A 1 ^syncfs trace | grep -c ^fsync)" "$(grep -c ^syncfs trace)"
}

@test "ckcheck scrub: a failed sync of a batch reports no copy, and names no unsynced data" {
	needs_syncfs
	make_source 40
	for fault in syncfs:error=EIO:when=1 sync_file_range:error=EIO syncfs:signal=KILL; do
		run ! restore -e inject=$fault
		[[ $output != *REPAIRED* ]]
		assert_no_output find b -type f
	done
	run -1 restore -e inject=syncfs:error=EIO:when=2
	[[ $output != *REPAIRED* ]]
}

@test "ckcheck scrub: a copy that cannot be named stops no other of its batch" {
	make_source 40
	run -1 --separate-stderr restore -e inject=linkat:error=EEXIST:when=5
	assert_stderr_has 'it changed during the repair'
	assert_equal "$(grep -c REPAIRED <<<"$output")" 39
}

# A journal commits a new directory with any later sync, so a power cut would not show this fault.
@test "ckcheck: a copy is reported after its new directory is durable" {
	ulimit -n 128 # the batches of files are too small for syncfs
	for count in 3 40; do
		for copy in restore fetch; do
			make_directories $count
			$copy -z -e trace=mkdirat,fsync,syncfs,write,pwrite64,/^rename,linkat
			sed -i 's/^[0-9]* *//' trace
			run -0 check_order
			assert_output_is $count
		done
	done
}

@test "ckcheck repair: the new directories of a missing file are synced" {
	make_source 1
	ckcheck protect --redundancy 100 -C a -o s.par2 p/d/aa
	strace -f -y -o trace -e trace=fsync ckcheck repair -j 1 -C b s.par2
	for directory in b b/p b/p/d; do
		grep -F "<$(pwd -P)/$directory>" trace
	done
}

@test "ckcheck repair: a write to the file during the slow sync of its replacement is kept" {
	make_source 1
	ckcheck protect --redundancy 100 -C a -o s.par2 p/d/aa
	echo x >a/p/d/aa
	strace -f -o trace -e inject=fsync:signal=STOP:when=1 \
		ckcheck repair -j 1 --overwrite-newer -C a s.par2 2>errors 3>&- 4>&- &
	tracer=$!
	wait_until 60 grep -q 'stopped by SIGSTOP' trace
	echo edit >>a/p/d/aa
	kill -CONT "$(pgrep -P "$tracer")"
	assert_job_status "$tracer" 74
	grep 'it changed during the repair' errors
	assert_file_is a/p/d/aa $'x\nedit'
}

@test "ckcheck: many new directories share a sync, and a small file is read once" {
	needs_syncfs
	for copy in restore fetch; do
		make_directories 60
		$copy -e trace=fsync,read,pread64
		assert_compare "$(grep -c 'fsync(.*/b/p>' trace)" -lt 40
		assert_equal "$(grep -c '"contents 17' trace)" 1
		diff -r a b
	done
}

@test "ckcheck: no copy is reported if the new directories cannot be synced" {
	needs_syncfs
	ulimit -n 128 # the batches of files are too small for syncfs
	for copy in restore fetch; do
		make_directories 40
		run -1 --separate-stderr $copy -e trace=syncfs -e inject=syncfs:error=EIO
		assert_equal "$(grep -c ^MISSING <<<"$output")" 40
	done
}

@test "ckcheck scrub --restore: a file whose directory was moved is not reported as repaired" {
	make_source 3
	compile_preload during_read
	run ! during_read /a/p/d/ \
		"cd '$PWD'; [ -e moved ] || [ ! -e b/p/d ] || mv b/p/d moved" \
		ckcheck scrub --restore p --from a -C b S
	assert_output_has 'moved during the repair'
}

@test "ckcheck fetch --repair: the permissions and the name of a replaced file are durable" {
	make_source 1
	mkdir -p b/p/d
	echo old >b/p/d/aa
	chmod 640 b/p/d/aa
	strace -f -y -o trace -e trace=fchmod,fsync ckcheck fetch --repair -C b S a
	sed -n '/fchmod(/,$p' trace | grep 'fsync(.*/b/p/d/aa>'
	# The file has this path only after the rename.
	sed -n '\|fsync(.*/b/p/d/aa>|,$p' trace | grep 'fsync(.*/b/p/d>'
}

@test "ckcheck fetch: a file below a directory that cannot be opened is synced with syncfs" {
	make_source 1
	cp -r a/p b
	chmod 311 b/p
	[ "$EUID" -ne 0 ] || set -- setpriv --bounding-set=-dac_override,-dac_read_search
	"$@" true || skip_denied capabilities
	run_tool strace -f -o trace -e inject=syncfs:error=EIO "$@" ckcheck fetch -C b S a
	chmod 755 b/p
	assert_status 1
	assert_stderr_has 'cannot sync p/d/aa: input/output error'
}

@test "ckcheck update: no first recovery set is written unless its directory's path is durable" {
	make_source 1
	mkdir b/recovery
	run -74 strace -f -o trace -P "$PWD/b" -e inject=fsync:error=EIO \
		ckcheck update --protect 50% --recovery-dir b/recovery M a
	assert_output_has 'b/recovery: input/output error'
	assert_no_output find b -name '*.par2'
}

@test "ckcheck: no file of a new set is named until the slow syncs of the others are done" {
	make_source 2
	for create in 'parity -o b/p -o b/q' 'protect -C . --redundancy 100 -o b/s.par2'; do
		read -ra words <<<"$create"
		run -137 strace -o trace -e inject=fsync:signal=KILL:when=2 \
			ckcheck "${words[@]}" -j 1 a/p/d/{aa,ab}
		assert_equal "$(ls b)" ''
	done
}

@test "ckcheck scrub: damage that is recorded in place is synced" {
	make_source 1
	rm S
	ckcheck update S a
	cp -p a/p/d/aa old
	echo 2 >a/p/d/aa
	touch -r old a/p/d/aa
	run ! strace -f -y -o trace -e 'inject=/^(link|rename):error=ENOSPC' ckcheck scrub S
	# The file's record and the header are synced separately.
	assert_equal "$(grep '/S.state>' trace | grep -oE '(write|fsync)\(' | uniq | xargs)" \
		'write( fsync( write( fsync('
}

@test "ckcheck update: a stop and its result are synced, even on a full disk" {
	make_source 1
	rm S
	ckcheck update S a
	rm -r a/p
	run -77 strace -f -y -o trace -e 'inject=/^(link|rename):error=ENOSPC' \
		ckcheck update --delete S a
	assert_equal "$(grep '/S.state>' trace | grep -oE '(write|fsync)\(' | tail -n 4 | xargs)" \
		'write( fsync( write( fsync('
}
