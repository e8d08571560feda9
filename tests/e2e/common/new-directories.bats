#!/usr/bin/env bats
# A directory that exists may not be durable, because its creator may have been killed. Each tool
# syncs the path of its state before the first use, whoever has created the directories.

bats_require_minimum_version 1.5.0
load ../../lib/common

ID=tpc.0123456789abcdef.1.1.1.0.x

setup()
{
	setup_directory
	needs_strace
	mkdir -p top/dir
	echo new >source
}

# traced COMMAND...: run COMMAND, and record its syncs in the file `calls`.
traced()
{
	strace -f -y -o calls -e trace=fsync,fdatasync,syncfs "$@"
}

# synced DIRECTORY...: assert that the last traced command has synced these directories.
synced()
{
	for directory; do
		grep -qF "<$(realpath "$directory")>" calls || fail "$directory was not synced"
	done
}

# not_synced DIRECTORY
not_synced()
{
	! grep -F "<$(realpath "$1")>" calls
}

# unsyncable DIRECTORY COMMAND...: run COMMAND, and fail each sync of DIRECTORY.
unsyncable()
{
	strace -f -o calls -P "$(realpath "$1")" -e inject=fsync:error=EIO "${@:2}"
}

@test "tpc-coord: no transaction commits until .tpc is durable, and later ones do not sync it" {
	mkdir top/dir/sub
	printf '%s\n' 'files file:top/dir' ' put sub/page source' >plan
	run -1 unsyncable top/dir tpc-coord run --log log -t 10m plan
	run -1 unsyncable top/dir tpc-coord run --log log -t 10m plan
	traced tpc-coord run --log log -t 10m plan
	synced top/dir
	traced tpc-coord run --log log -t 10m plan
	not_synced top/dir
}

@test "tpc-coord: .tpc is made durable in a directory that cannot be read" {
	local unprivileged=()

	((EUID != 0)) || unprivileged=(setpriv --bounding-set '-dac_override,-dac_read_search')
	"${unprivileged[@]}" true || skip_denied 'dropping capabilities'
	mkdir top/dir/sub
	printf '%s\n' 'files file:top/dir' ' put sub/page source' >plan
	chmod 300 top/dir
	run traced "${unprivileged[@]}" tpc-coord run --log log -t 10m plan
	chmod 700 top/dir
	cmp source top/dir/sub/page
	grep -q 'syncfs(' calls
}

@test "tpc-coord: file-hook makes the record of a rollback durable" {
	mkdir -m 700 top/dir/.tpc top/dir/.tpc/.calls
	traced tpc-coord file-hook top/dir rollback $ID
	synced top/dir top/dir/.tpc top/dir/.tpc/.calls
}

@test "tpc-coord: the path of a new log is durable" {
	mkdir files
	printf '%s\n' 'files file:files' ' put page source' >plan
	traced tpc-coord run --log top/dir/log -t 10m plan
	synced top top/dir top/dir/log
}

@test "dcount: the path of a new local store is durable" {
	run ! unsyncable top dcount incr -s local:top/dir/store.db n
	traced dcount incr -s local:top/dir/store.db n
	synced top top/dir
	traced dcount incr -s local:top/dir/store.db n
	not_synced top
	rm top/dir/store.db
	run ! unsyncable top/dir dcount list --new-store -s local:top/dir/store.db
}

@test "dlock: guard runs no command until its file is durable" {
	run ! unsyncable top/dir dlock guard top/dir/seen 5 -- touch ran
	run ! unsyncable top/dir dlock guard top/dir/seen 6 -- touch ran
	run ! unsyncable top/dir/seen dlock guard top/dir/seen 7 -- touch ran
	run ! unsyncable top/dir/seen dlock guard top/dir/seen 7 -- touch ran
	[ ! -e ran ]
}

@test "paxosd: a member does not start until the path of its data is durable" {
	run -74 unsyncable top/dir timeout 60 paxosd --new -l 127.0.0.1:0 --data top/dir/data
}

@test "hbmon: the path of a spooled report is durable" {
	traced hbmon run -n job --to "127.0.0.1:$(free_port)" --spool top/dir/spool \
		--retry-for 0 -- true
	synced top/dir top/dir/spool
	traced hbmon run -n job --to "127.0.0.1:$(free_port)" --spool top/dir/spool \
		--retry-for 0 -- true
	not_synced top/dir
}

@test "hbmon: a report is kept even if the path of the spool cannot be synced" {
	run -0 unsyncable top hbmon run -n job --to "127.0.0.1:$(free_port)" \
		--spool top/dir/spool --retry-for 0 -- true
	[[ $output = *--spool:* && $output != *'is lost'* ]]
	[ -s top/dir/spool/job ]
}

@test "dcount: a directory that has no sync, or that a policy hides, does not prevent a store" {
	strace -f -o calls -P "$(realpath top/dir)" -e inject=fsync:error=EINVAL \
		dcount incr -s local:top/dir/store.db n
	grep -q INJECTED calls
	strace -f -o calls -P "$(realpath top)" -e inject=fsync:error=EINVAL \
		dcount incr -s local:top/dir/first.db n
	grep -q INJECTED calls
	strace -f -o calls -P .. -e inject=openat:error=EPERM \
		dcount incr -s local:top/dir/second.db n
	grep -q INJECTED calls
}

@test "hbmon: a monitor does not start until the directory of its shared state is durable" {
	mkdir -m 700 top/dir/shared
	run -74 unsyncable top timeout 60 hbmon watch -l 127.0.0.1:0 --state top/dir
}

@test "ckcheck: the path of the first recovery set is durable" {
	mkdir tree
	cp source tree
	traced ckcheck update --protect 5 --recovery-dir top/dir SUMS tree
	synced top top/dir
}

@test "ckcheck: a file is not replaced until the directory for its old version is durable" {
	mkdir -p a b/.holdfast-replaced
	echo new >a/file
	echo old >b/file
	ckcheck sum -C a -o SUMS file
	run -1 unsyncable b ckcheck fetch --repair -C b SUMS a
	assert_file_is b/file old
	ckcheck fetch --repair -C b SUMS a
}

@test "ckcheck: no file is fetched or restored until the path of its directory is durable" {
	mkdir -p a/p/d
	cp source a/p/d/file
	ckcheck sum -r -C a -o SUMS p
	for copy in 'fetch -C b SUMS a' 'scrub --restore p --from a -C b SUMS'; do
		read -ra words <<<"$copy"
		rm -rf b
		mkdir -p b/p/d
		run ! unsyncable b ckcheck "${words[@]}"
		[ ! -e b/p/d/file ]
		traced ckcheck "${words[@]}"
		synced b b/p b/p/d
	done
}

@test "ckcheck repair: the path of a file that was missing is durable" {
	cp source top/dir/file
	ckcheck protect --redundancy 100 -o set.par2 top/dir/file
	rm -r top
	traced ckcheck repair set.par2
	synced . top top/dir
}

@test "ckcheck fetch: a file that is already intact is made durable, with its path" {
	mkdir -p a/p/d
	cp source a/p/d/file
	ckcheck sum -r -C a -o SUMS p
	cp -r a b
	traced ckcheck fetch -C b SUMS a
	synced b b/p b/p/d b/p/d/file
}

@test "ckcheck fetch --repair: the ancestors of many files are synced only once" {
	mkdir -p a/p/q/{1,2} b/p/q/{1,2}
	echo new | tee a/p/q/{1,2}/{x,y,z}
	echo old | tee b/p/q/{1,2}/{x,y,z}
	ckcheck sum -r -C a -o SUMS p
	traced ckcheck fetch --repair -j 1 -C b SUMS a
	diff -r a/p b/p
	saved=$(echo b/.holdfast-replaced/*)
	for directory in . b/p "${saved%/*}" "$saved" "$saved/p"; do
		assert_compare "$(grep -cF "<$(realpath "$directory")>" calls)" -eq 1
	done
	# The directory of each file is synced after the file has got its name.
	for directory in b/p/q/{1,2} "$saved"/p/q/{1,2}; do
		assert_compare "$(grep -cF "<$(realpath "$directory")>" calls)" -eq 3
	done
}

@test "rpc: a job is accepted after its input, its record and the path of the state are durable" {
	head -c 300000 /dev/zero >input
	traced timeout 60 rpc serve -l unix:socket --state-dir top/dir/state -m 'work=wc -c' 3>&- &
	wait_until 30 rpc ping unix:socket
	job=$(rpc call --detach unix:socket work <input)
	synced top
	order=$(grep -oE "(/$job.in|/spool|-wal)>" calls | xargs)
	rpc drain unix:socket
	wait $!
	[[ $order = *'.in> /spool>'*'-wal>'* ]]
}

@test "ckcheck fetch: each link is made durable with its path, even if it is already there" {
	mkdir -p a/p/{d,e} b
	ln -s absent a/p/d/link
	ln -s absent a/p/e/link
	(cd a && ckcheck update -q ../SUMS p)
	for _ in created found; do
		traced ckcheck fetch -C b SUMS a
		synced b b/p b/p/d b/p/e
	done
	run ! unsyncable b/p/e ckcheck fetch -C b SUMS a
	assert_output_has 'cannot sync p/e/link'
}
