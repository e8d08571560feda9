#!/usr/bin/env bats
# The tools without a usable directory for temporary files, as in a container with a read-only root.
# shellcheck disable=SC2154 # set by run
# shellcheck disable=SC2016 # the variables of commands are expanded by their own shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	mkdir tmp
}

# with_tmp OPTIONS COMMAND...: run COMMAND with a TMPDIR that has these mount options.
with_tmp()
{
	TMPDIR=$PWD/tmp unshare --mount sh -ec 'mount -t tmpfs -o "$0" none tmp; exec "$@"' "$@"
}

# read_only COMMAND...: run COMMAND in /tmp, with all the usual temporary directories read-only.
# The test's directory stays writable.
read_only()
{
	env -u TMPDIR unshare --mount sh -ec '
		mount --bind "$PWD" "$PWD"
		for dir in /tmp /var/tmp; do
			mount --rbind $dir $dir
			mount -o remount,bind,ro $dir
		done
		cd /tmp
		exec "$@"' sh "$@"
}

# holds_data WRAPPER...: once and ckcheck deliver the right data, and nothing else.
holds_data()
{
	run -0 --separate-stderr "$@" once --retries 2 --retry-delay 0 k -- \
		sh -c 'echo "$ONCE_ATTEMPT"; [ "$ONCE_ATTEMPT" = 2 ]' </dev/null
	assert_output_is 2
	seq 100000 >data
	sum=$(sha256sum <data | cut -c -64)
	"$@" ckcheck pipe "$sum" <data >copy
	cmp data copy
	run -1 --separate-stderr "$@" ckcheck pipe "$sum" <<<other
	assert_output_is ''
}

@test "once --retries and ckcheck pipe work without a temporary directory" {
	holds_data env TMPDIR="$PWD/none"
}

@test "once --retries and ckcheck pipe work with a read-only /tmp" {
	read_only true || skip_denied mounts
	holds_data read_only
}

@test "tpc-coord: SQLite sorts more than its cache holds with a read-only /tmp" {
	read_only true || skip_denied mounts
	sqlite3 db 'create table t as select randomblob(1000) as v from generate_series(1, 5000)'
	printf 'lite sqlite:%s\n\tcreate index i on t (v)\n' "$PWD/db" >plan
	read_only tpc-coord run --log "$PWD/log" "$PWD/plan"
	assert_equal "$(sqlite3 db '.indexes t')" i
}

@test "held output of any size arrives whole, wherever it is moved from memory to TMPDIR" {
	local size print='head -c 1 data; tail -c +2 data'

	for size in 1 65535 65536 65537 300000; do
		head -c $size /dev/urandom >data
		once try --retries 1 -- sh -c "$print" </dev/null | cmp - data
		hbmon until -c "$print" | cmp - data
	done
}

@test "the error for a full temporary directory names TMPDIR" {
	with_tmp size=4k true || skip_denied mounts
	seq 50000 >data # more than is held in memory
	run -74 with_tmp size=4k ckcheck pipe "$(sha256sum <data | cut -c -64)" <data
	assert_output_has TMPDIR
	run -74 --separate-stderr with_tmp size=4k once --retries 1 k -- cat data </dev/null
	assert_stderr_has TMPDIR
}

@test "paxosd: --dev names TMPDIR if it cannot create its directory there" {
	TMPDIR=$PWD/none run -66 paxosd --dev 1
	assert_output_has 'hint: set TMPDIR'
}

# getent exits with status 0 even if it cannot write its answer.
@test "hbmon until delivers the answer although the temporary directory is full" {
	with_tmp size=4k true || skip_denied mounts
	run -0 with_tmp size=4k sh -c 'echo >tmp/filler; hbmon until -- getent passwd root'
	assert_output_is "$(getent passwd root)"
}

@test "hbmon until delivers no answer that a full temporary directory has truncated" {
	with_tmp size=256k true || skip_denied mounts
	run -74 --separate-stderr with_tmp size=256k hbmon until -c 'seq 100000; true'
	assert_output_is ''
	assert_stderr_has TMPDIR
}
