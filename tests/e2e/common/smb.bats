#!/usr/bin/env bats
# The tools on an SMB share, which preload/smb_client.c imitates.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# The verbs that lock or replace a file. The columns are the behavior, the exit status, the file
# that is replaced, and the command. The parent of the working directory is on a local disk.
VERBS='
refuses  74 -      dlock guard seen 1 -- touch ran
refuses  74 -      dcount next -s local:../store --file block serial
refuses  74 -      hashring node --ring ring add b
refuses  74 -      tpc-coord run --log log ../local.plan
refuses  1  -      tpc-coord run --log ../log ../share.plan
refuses  74 -      paxosd --new --listen-client 127.0.0.1:0 --data data --config /dev/null
refuses  74 -      hbmon watch -l 127.0.0.1:0 --control ../socket --state .
refuses  74 -      rpc serve -l unix:../socket -m x=true --state-dir .
refuses  74 -      rpc serve -l unix:../socket -m x=true --state-dir new/jobs
warns    0  -      hbmon run -n job --to 127.0.0.1:1 --spool spool --retry-for 0 -- touch ran
replaces 0  out    ckcheck sum -o out d/b
replaces 0  out    hashring split -N out -o %n
replaces 0  parity ckcheck parity --replace -o parity d/b ring
replaces 0  out    ckcheck status --prometheus -o out S
replaces 0  S      ckcheck update --accept d/a S d
repairs  0  d/a    ckcheck scrub --restore d/a S
repairs  0  d/a    ckcheck repair set.par2
repairs  0  d/a    ckcheck fetch --repair S ../mirror
'

setup()
{
	setup_directory
	umask 022
	compile_preload smb_client
	top=$(pwd -P)
	mkdir mirror
	printf '%s\n' "files file:$top/share" "	put ran $top/share/ring" >share.plan
	printf '%s\n' "files file:$top/mirror" "	put ran $top/share/ring" >local.plan
	fill_share
}

teardown()
{
	end_jobs
}

# fill_share [UPDATE-OPTION]: enter a new share with a ring, an output file and an archive.
fill_share()
{
	cd "$top" || return
	rm -rf share
	mkdir -p share/d
	cd share || return
	printf '%s\n' 'hashring 1' 'node a' >ring
	seq 1000 >d/a
	seq 2000 >d/b
	touch -d 2020-01-01 d/a d/b
	cp -r d ../mirror
	ckcheck sum -o out d/a
	ckcheck update "${@---protect=50%}" S d
	ckcheck parity -o parity d/b out
	ckcheck protect --redundancy 50 --block-size 512 -o set.par2 d/a
}

damage()
{
	printf damaged 1<>d/a
	touch -d 2020-01-01 d/a
}

# on_smb [VARIABLE=VALUE...] COMMAND...: like `run`. Then delete what the server would delete.
on_smb()
{
	run --separate-stderr timeout 20 \
		env LD_PRELOAD="$top/smb_client.so" SMB_ROOT="$top/share" "$@" </dev/null
	sed -n 's/^smb: delete //p' <<<"$stderr" | xargs -r -d '\n' rm -f
}

# for_verbs PATTERN FUNCTION: call FUNCTION STATUS FILE COMMAND... for each matching behavior.
for_verbs()
{
	local rows row words

	rows=$(grep -E "^($1) " <<<"$VERBS")
	while read -r row; do
		echo "$row"
		read -ra words <<<"$row"
		"$2" "${words[@]:1}" </dev/null
	done <<<"$rows"
}

assert_no_leftover()
{
	assert_no_output find . -name '.holdfast-*.tmp'
}

names_smb()
{
	on_smb "${@:3}"
	assert_status "$1"
	assert_stderr_has 'SMB: use a local disk'
}

replaces_open_file()
{
	fill_share
	damage
	cp "$2" ../old
	on_smb SMB_READER='*' "${@:3}"
	assert_status "$1"
	[[ $stderr != *'smb: delete'* ]]
	run -1 cmp "$2" ../old
	[ "$2" != d/a ] || cmp d/a ../mirror/d/a
	assert_no_leftover
}

keeps_saved_version()
{
	local saved

	fill_share
	damage
	on_smb SMB_FUSE=1 SMB_READER=a "${@:3}"
	[ "$status" != 0 ]
	[ ! -e "$2" ]
	saved=$(grep -rl ^damaged)
	assert_stderr_has "$saved"
}

@test "smb: state that depends on a lock is refused" {
	for_verbs refuses names_smb
	[ ! -e ran ]
	[ ! -e ../mirror/ran ]
	run -1 grep 'node b' ring
}

@test "smb: a job runs without its spool" {
	for_verbs warns names_smb
	[ -e ran ]
}

@test "smb: a file is replaced although a reader has it open" {
	for_verbs 'replaces|repairs' replaces_open_file
}

@test "smb: behind FUSE, a failed repair keeps and names the saved version" {
	for_verbs repairs keeps_saved_version
}

@test "smb: behind FUSE, update does not lose its change log" {
	for name in first second; do
		echo "$name" >>d/b
		on_smb SMB_FUSE=1 ckcheck update S d
		assert_status 0
	done
	assert_compare "$(grep -c d/b S.state.log)" -ge 2
}

@test "smb: a rename is retried after EIO, or if another writer takes the name" {
	for faults in i .i .t .t.t; do
		ckcheck sum -o out d/a
		on_smb SMB_RENAMES=$faults SMB_READER=out ckcheck sum -o out d/b
		assert_status 0
		grep d/b out
		assert_no_leftover
	done
}

@test "smb: after a failed rename, the old version is moved back or named" {
	cp out old
	for faults in n .n; do
		on_smb SMB_RENAMES=$faults ckcheck sum -o out d/b
		assert_status 74
		cmp out old
		assert_no_leftover
	done
	on_smb SMB_RENAMES=.nn ckcheck sum -o out d/b
	assert_status 74
	cmp .holdfast-old-*.tmp old
	assert_stderr_has .holdfast-old-*.tmp
}

@test "smb: update does not adopt damage after it was killed at any rename" {
	local faults=k refusals=0

	while :; do
		fill_share -j1
		damage
		echo new >d/c
		on_smb SMB_RENAMES=$faults ckcheck update S d
		[ "$status" = 137 ] || break
		if [ ! -e S ]; then
			on_smb ckcheck update S d
			assert_status 66
			eval "${stderr##*run: }"
			refusals=$((refusals + 1))
		fi
		on_smb ckcheck update S d
		grep -Ff out S
		grep d/c S
		faults=.$faults
	done
	[ "$refusals" = 1 ]
}

@test "smb: update leaves its lock file in place, and respects its holder" {
	on_smb ckcheck update S d
	assert_status 0
	[ -e S.state.lock ]
	exec 7<>S.state.lock
	flock 7
	LD_PRELOAD=$top/smb_client.so SMB_ROOT=$top/share ckcheck update S d 2>../err 3>&- 7>&- &
	wait_until 30 awk '/smb: busy/ { n++ } END { exit n < 3 }' ../err
	exec 7>&-
	wait $!
}

@test "smb: --from-disk verifies files although direct reads fail" {
	dd if=d/a of=/dev/null iflag=direct bs=4K || skip 'needs direct I/O'
	damage
	on_smb ckcheck check --from-disk S
	assert_status 1
	[ "$output" = $'FAILED\td/a\nOK\td/b' ]
}

@test "smb: --from-disk syncs a file before it evicts it, because dirty pages stay cached" {
	needs_strace
	dd if=d/a of=/dev/null iflag=direct bs=4K || skip 'needs direct I/O'
	on_smb strace -f -o ../trace -P "$top/share/d/a" -e trace=fsync,/fadvise \
		ckcheck check --from-disk S
	assert_status 0
	assert_equal "$(grep -oE 'fsync|DONTNEED' ../trace | head -n 2 | xargs)" 'fsync DONTNEED'
}
