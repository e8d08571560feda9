#!/usr/bin/env bats
# Recovery does not take a copy of a database or directory for the original.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir state original
	ln -s original current
	echo old >source
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	needs_stable_inodes
}

teardown()
{
	end_jobs
}

# Crash after the database has committed transaction x, and before the log has recorded that.
# SQLite deletes its WAL when it closes the database.
crash_after_sqlite()
{
	printf '%s\n' 'one exec:./hook' ' hello' 'lite sqlite:current/db' \
		' insert into t values (1)' >plan
	run -137 strace -f -o /dev/null -P "$(realpath current/db-wal)" \
		-e inject=?unlink,unlinkat:signal=KILL tpc-coord run --log log --id x plan
	assert_equal "$(sqlite3 current/db 'select count(*) from t')" 1
}

# Crash after the decision to commit transaction x, and before the directory has changed.
crash_before_directory()
{
	echo new >source
	run -137 strace -f -o /dev/null -P page -e inject=?renameat,renameat2:signal=KILL \
		tpc-coord run --log log --id x plan
	assert_file_is original/page old
}

# use_directory [ADDRESS]: write a plan that changes the directory at this address.
use_directory()
{
	printf '%s\n' "files ${1:-file:current}" ' put page source' >plan
	tpc-coord run --log log plan
	printf '%s\n' 'one exec:./hook' ' hello' >>plan
}

@test "tpc-coord: recovery does not ask a copy of an SQLite database for the outcome" {
	sqlite3 current/db 'pragma journal_mode = wal; create table t (a)'
	cp -a original copy
	crash_after_sqlite
	ln -sfn copy current
	run_tool tpc-coord recover --log log
	assert_status 120
	assert_stderr_has 'a different database file is now at this path'
	assert_stderr_has 'tpc-coord resolve'
	assert_equal "$(sqlite3 copy/db .tables)" t
	# A rename does not make the original a copy.
	mv original moved
	ln -sfn moved current
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	[ -e state/one.x ]
}

@test "tpc-coord: resolve decides a transaction whose SQLite database was replaced by a copy" {
	sqlite3 current/db 'pragma journal_mode = wal; create table t (a)'
	crash_after_sqlite
	cp original/db restored
	mv restored original/db
	run -120 tpc-coord recover --log log
	tpc-coord resolve --log log --reason restored x commit
	[ -e state/one.x ]
	tpc-coord recover --log log
}

@test "tpc-coord: a transaction aborts if its SQLite database is replaced before the commit" {
	sqlite3 current/db 'create table t (a)'
	cp current/db restored
	printf '%s\n' 'lite sqlite:current/db' ' insert into t values (1)' 'files file:state' \
		' put page source' " validate cat page && mv $PWD/restored $PWD/current/db" >plan
	run_tool tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'the database file was moved or replaced'
	[ ! -e state/page ]
}

@test "tpc-coord: recovery does not commit in a copy of a directory" {
	use_directory
	cp -al original earlier
	crash_before_directory
	cp -a original later
	for copy in earlier later; do
		ln -sfn $copy current
		run_tool tpc-coord recover --log log
		assert_status 75
		assert_stderr_has 'a different directory is now at this path'
		assert_stderr_has 'tpc-coord forget --unfinished'
		assert_file_is $copy/page old
	done
	mv original moved
	ln -sfn moved current
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is moved/page new
}

@test "tpc-coord: a commit can be finished by hand in a copy of a lost directory" {
	use_directory
	crash_before_directory
	cp -a original copy
	ln -sfn copy current
	rm -r original
	run -75 tpc-coord recover --log log
	grep '^hint: .* resolve .*--at file:DIR .* forget --unfinished' <<<"$output"
	branch=$(ls copy/.tpc)
	tpc-coord resolve --log log --reason moved --at file:current "$branch" commit
	tpc-coord forget --log log --unfinished x
	tpc-coord recover --log log
	assert_file_is copy/page new
}

@test "tpc-coord: resolve explains that an applied change counts as missing in a copy" {
	use_directory
	crash_before_directory
	mv original/.tpc-*.new original/page # as the interrupted commit would have done next
	cp -a original copy
	branch=$(ls copy/.tpc)
	run -120 tpc-coord resolve --log log --reason moved --at file:copy "$branch" commit
	grep '^hint: .* in a copy of the directory' <<<"$output"
	assert_file_is copy/page new
}

# Commit transaction x through file-hook, and run this command just before the hook's commit.
run_before_remote_commit()
{
	cat >remote <<-'END'
		#!/bin/sh
		[ "$1" != commit ] || eval "$BEFORE_COMMIT"
		exec tpc-coord file-hook current "$@"
	END
	chmod +x remote
	use_directory remote-file:./remote
	cp -a original earlier
	echo new >source
	BEFORE_COMMIT=$1 run tpc-coord run --log log --id x plan
}

@test "tpc-coord: file-hook does not commit in a copy of a directory" {
	# shellcheck disable=SC2016 # the hook expands the command
	run_before_remote_commit 'cp -a original later; cp -al original linked
		ln -sfn later current; tpc-coord file-hook current "$@"; kill -KILL $PPID; exit 1'
	assert_file_is later/page old
	for copy in earlier later linked; do
		ln -sfn $copy current
		run_tool tpc-coord recover --log log
		assert_status 75
		[ $copy = earlier ] || assert_stderr_has 'a different directory is now at this path'
		assert_file_is $copy/page old
	done
	mv original moved
	ln -sfn moved current
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is moved/page new
}

@test "tpc-coord: a commit can be finished by hand in a copy of a lost remote directory" {
	# shellcheck disable=SC2016 # the hook expands the command
	run_before_remote_commit 'kill -KILL $PPID; exit 1'
	cp -a original copy
	ln -sfn copy current
	rm -r original
	run -75 tpc-coord recover --log log
	grep '^hint: .* resolve .*--at file:DIR .* forget --unfinished' <<<"$output"
	branch=$(tpc-coord file-hook current list)
	# The directory's host does not have the coordinator's log.
	tpc-coord resolve --log absent --reason moved --at file:current "$branch" commit
	tpc-coord forget --log log --unfinished x
	tpc-coord recover --log log
	assert_file_is copy/page new
	tpc-coord run --log log plan # no file is still locked
}

@test "tpc-coord: file-hook commits a branch for which no identity was recorded" {
	# shellcheck disable=SC2016 # the hook expands the command
	run_before_remote_commit 'kill -KILL $PPID; exit 1'
	rm original/.tpc/.calls/*+identity
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is original/page new
}

# survives_remount TYPE: crash after a commit of SQLite on a disk of this type, mount the disk
# again, and recover. The end of the namespaces stops the FUSE daemon and frees the loop device.
survives_remount()
{
	unshare -mpf --mount-proc mount -t tmpfs none . || skip_denied mounts
	{ losetup -f && [ -w /dev/fuse ]; } || skip_denied 'disk images'
	truncate -s 8M image
	"mkfs.${1%-fuse}" image
	printf '%s\n' 'one exec:./hook' ' hello' 'lite sqlite:current/db' \
		' insert into t values (1)' >plan
	# shellcheck disable=SC2016 # the inner shell expands the script
	unshare -mpf --mount-proc bash -exc 'mount -t "$0" -o loop image original
		touch original/{1..5} # exFAT numbers files in the order of their first use
		sqlite3 original/db "pragma journal_mode = wal; create table t (a)"
		strace -f -o /dev/null -P "$(realpath current/db-wal)" \
			-e inject=?unlink,unlinkat:signal=KILL \
			tpc-coord run --log log --id x plan || [ $? = 137 ]
		[ ! -e state/one.x ]
		umount original
		mount -t "$0" -o loop image original
		tpc-coord recover --log log' "$1"
	[ -e state/one.x ]
}

@test "tpc-coord: an SQLite database on ext4 is recovered after a remount" {
	needs_program mkfs.ext4
	survives_remount ext4
}

@test "tpc-coord: an SQLite database on exFAT is recovered after a remount" {
	type mkfs.exfat mount.exfat-fuse || skip 'exfatprogs or exfat-fuse is not installed'
	survives_remount exfat-fuse
}

# use_late_hook ADDRESS: write a plan for this directory and two hooks. The hook "late" runs the
# commands in the file on-commit before it commits, and "early" records its commits in a file.
use_late_hook()
{
	cat >late <<-'END'
		#!/bin/sh
		[ "$1" != commit ] || . ./on-commit
		exec ./hook "$@"
	END
	cat >early <<-'END'
		#!/bin/sh
		case $1 in
		commit) echo commit >>commits ;;
		list | status) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x late early
	printf '%s\n' "files $1" ' put page source' 'early exec:./early' ' hello' \
		'late exec:./late' ' hello' >plan
}

# A deployment switches the directory, and the late hook returns.
deploy_and_recover()
{
	mkdir next
	ln -sfn next current
	: >on-commit
	: >commits
	run_tool tpc-coord recover --log log
	assert_status 0
	assert_output_is $'x\tcommitted\t-'
	assert_file_is original/page old
	assert_no_output cat commits
}

is_gone()
{
	[[ "$(ps -o stat= -p "$1")" != [!Z]* ]]
}

is_only_late_pending()
{
	assert_equal "$(tpc-coord outcome --log log x)" $'x\tcommitted\tpending:late'
}

# bats test_tags=slow,ci
@test "tpc-coord: recovery leaves alone a directory and a hook that have confirmed the commit" {
	use_late_hook 'remote-file:tpc-coord file-hook current'
	echo 'exit 1' >on-commit
	tpc-coord run --log log -t 10m --id x plan 3>&- &
	wait_until 60 is_only_late_pending
	kill -KILL "$!" || : # it may have given up already
	wait "$!" || :
	deploy_and_recover
}

@test "tpc-coord: a confirmed commit is recorded while another participant hangs" {
	use_late_hook file:current
	mkfifo wake
	echo 'echo $$ >pid; read -r _ <wake; exit 1' >on-commit
	tpc-coord run --log log -t 10m --id x plan 3>&- &
	wait_until 60 is_only_late_pending
	kill -KILL "$!"
	wait "$!" || :
	echo >wake
	wait_until 60 is_gone "$(cat pid)"
	deploy_and_recover
}

@test "tpc-coord: a recovery records the commits that it has confirmed" {
	use_late_hook file:current
	echo 'exit 1' >on-commit
	run -137 strace -f -o /dev/null -P page -e inject=?renameat,renameat2:signal=KILL \
		tpc-coord run --log log --id x plan
	run -75 tpc-coord recover --log log
	deploy_and_recover
}
