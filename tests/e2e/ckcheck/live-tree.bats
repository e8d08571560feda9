# ckcheck update in a tree that is in use: FUSE mounts, temporary directories and named pipes.
# shellcheck disable=SC2154,SC2016 # status, output and stderr are set by run; sh expands

bats_require_minimum_version 1.5.0
load ../../lib/common

make_archive()
{
	mkdir -p p/sub
	echo 1 >p/1
	ckcheck update -q S p
}

# with_fuse COMMAND...: run a command while p/sub is another user's mount, which refuses root.
with_fuse()
{
	unshare -m sh -ec 'exec 7<>/dev/fuse
		mount -i -t fuse -o fd=7,rootmode=40000,user_id=12345,group_id=12345 none p/sub
		exec "$@"' sh "$@"
}

@test "ckcheck update: --exclude and -x skip a mount that cannot be examined" {
	make_archive
	with_fuse true 2>/dev/null || skip_denied FUSE
	run -74 with_fuse ckcheck update -q S p
	for option in --exclude=sub --exclude=p/sub/ -x; do
		run -0 with_fuse ckcheck update -q "$option" S p
		assert_output_is ''
	done
}

@test "ckcheck update: a directory that vanishes during the walk is no error" {
	needs_strace
	make_archive
	run -0 strace -f -o trace -P sub -e inject=%%stat:error=ENOENT ckcheck update -q S p
	grep -q INJECTED trace
	run -74 strace -f -o trace -P sub -e inject=%%stat:error=EIO ckcheck update -q S p
}

@test "ckcheck update: -q does not warn about a named pipe" {
	make_archive
	mkfifo p/pipe
	run -0 ckcheck update -q S p
	assert_output_is ''
	run -0 ckcheck update S p
	assert_output_has 'p/pipe: skipped'
}
