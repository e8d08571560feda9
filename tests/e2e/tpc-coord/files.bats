#!/usr/bin/env bats
# Files as participants of transactions: file:DIR.
# shellcheck disable=SC2154,SC2016 # set by run; hooks expand their own variables

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir papers
	echo old >papers/invoice
	echo draft >papers/draft
	chmod 640 papers/invoice
	echo new >source
	chmod 755 source
	# The hook refuses if CRASH is "no", or kills the coordinator in the phase that CRASH names.
	cat >hook <<-'END'
		#!/bin/sh
		if [ "$1" = "$CRASH" ]; then kill -KILL $PPID; fi
		case $1 in
		prepare) touch "$2"; [ "$CRASH" != no ] || exit 2 ;;
		commit | rollback) rm -f "$2" ;;
		list) find tpc.* 2>/dev/null; exit 0 ;;
		esac
	END
	chmod +x hook
}

teardown()
{
	if mountpoint -q small; then
		umount small
	fi
}

# plan LINE...: write a plan with these changes to papers, plus the hook.
plan()
{
	{
		echo "papers file:papers"
		printf '\t%s\n' "$@"
		printf 'hook exec:./hook\n\tx\n'
	} >plan
}

# decide_and_die LINE...: leave transaction x with a commit decision that has not been applied to
# papers.
decide_and_die()
{
	local step

	compile_preload die_at
	{
		echo "papers file:papers"
		printf '\t%s\n' "$@"
	} >plan
	cp -a papers before
	for ((step = 1; step < 200; step++)); do
		rm -rf log papers
		cp -a before papers
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so tpc-coord run --log log --id x plan || :
		if tpc-coord list --log log -t 0 | grep -q committing; then
			assert_file_is papers/invoice old
			return
		fi
	done
	fail 'it was never left decided'
}

# Print the names, modes and link targets in papers, and the content of the invoice.
shown()
{
	(cd papers && find . -mindepth 1 -name .tpc -prune -o -printf '%P %m %l\n' | LC_ALL=C sort)
	cat papers/invoice
}

@test "tpc-coord: files are written, linked and deleted in one transaction" {
	plan 'put invoice source' 'put a\ b\nc source' 'delete draft' 'link current invoice'
	run_tool tpc-coord run --log log plan
	assert_status 0
	assert_equal "$(cat papers/invoice)" new
	assert_equal "$(stat -c %a papers/invoice)" 640
	assert_equal "$(stat -c %a papers/$'a b\nc')" 755
	assert_equal "$(readlink papers/current)" invoice
	[ ! -e papers/draft ]
	assert_no_output find papers -name '.tpc?*'
}

@test "tpc-coord: files are unchanged after a no vote or a crash before the decision" {
	plan 'put invoice source' 'delete draft' 'link current invoice'
	before=$(shown)
	for crash in no prepare; do
		CRASH=$crash run_tool tpc-coord run --log log plan
		[ "$status" -ne 0 ]
		run_tool tpc-coord recover --log log
		assert_status 0
		[ "$(shown)" = "$before" ] || fail "$(shown)"
		assert_no_output find papers/.tpc -type f ! -name .guard
	done
	CRASH=commit run_tool tpc-coord run --log log plan
	(cd / && tpc-coord recover --log "$OLDPWD/log")
	assert_equal "$(cat papers/invoice)" new
	[ ! -e papers/draft ]
}

@test "tpc-coord: an impossible file change is refused before anything is modified" {
	before=$(shown)
	for change in 'put x missing' 'delete missing' 'put ../x source' 'put .tpc source'; do
		plan 'put invoice source' "$change"
		run_tool tpc-coord run --log log plan
		assert_status 1
		[ "$(shown)" = "$before" ] || fail "$change" "$(shown)"
	done
	plan 'put invoice source' 'put invoice source'
	run_tool tpc-coord run --log log plan
	assert_status 1
	[[ $stderr == *'papers: invoice: the file appears twice in the work' ]] || fail "$stderr"
}

@test "tpc-coord: a full disk is a no vote and leaves no staged files" {
	mkdir small
	mount -t tmpfs -o size=64k none small 2>/dev/null || skip_denied mounts
	head -c 100000 /dev/zero >large
	printf '%s\n' 'papers file:papers' ' put invoice source' \
		'small file:small' ' put x source' ' put y large' >plan
	run_tool tpc-coord run --log log plan
	assert_status 1
	[[ $stderr == *'no space left on device' ]] || fail "$stderr"
	assert_equal "$(cat papers/invoice)" old
	assert_no_output find small -type f ! -name .guard -o -type l
}

# bats test_tags=slow,ci
@test "tpc-coord: a commit stays pending while the directory's disk is not mounted" {
	compile_preload die_at
	printf 'papers file:papers\n\tput invoice source\n' >plan
	waited=0
	for ((step = 1, code = 137; code == 137; step++)); do
		echo old >papers/invoice
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so \
			tpc-coord run --log log --id "x$step" plan || code=$?
		mv papers disk
		mkdir papers
		run tpc-coord recover --log log
		[[ $output != *$'committed\tpending:papers'* ]] || waited=$((waited + 1))
		rm -r papers
		mv disk papers
		tpc-coord recover --log log
		if tpc-coord run --log log --id "x$step" plan; then
			assert_file_is papers/invoice new
		else
			assert_file_is papers/invoice old
		fi
	done
	((waited > 0))
}

@test "tpc-coord: a transaction over files may have any name" {
	plan 'put invoice source'
	run_tool tpc-coord run --log log --id conf.new plan
	assert_output_is $'conf.new\tcommitted\t-'
	assert_file_is papers/invoice new
	assert_no_output find papers -name '.tpc?*'
}

# bats test_tags=slow,ci
@test "tpc-coord: a renamed directory keeps its locks and still commits" {
	decide_and_die 'put invoice source'
	mv papers moved
	printf 'papers file:moved\n\tdelete invoice\n' >other
	run ! tpc-coord run --log other.log -t 0.3 other
	ln -s moved papers
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is moved/invoice new
	assert_no_output find moved -name '.tpc?*'
}

# bats test_tags=slow,ci
@test "tpc-coord: a commit stays pending while a subdirectory is unavailable" {
	mkdir papers/sub
	decide_and_die 'put invoice source' 'put sub/page source'
	mv papers/sub disk
	mkdir papers/sub
	run_tool tpc-coord recover --log log
	assert_status 75
	assert_output_is $'x\tcommitted\tpending:papers'
	assert_file_is papers/invoice old
	rmdir papers/sub
	mv disk papers/sub
	run_tool tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
	assert_file_is papers/invoice new
	assert_file_is papers/sub/page new
	assert_no_output find papers -name '.tpc?*' -o -name 'tpc.*'
}

# bats test_tags=slow,ci
@test "tpc-coord: a change to several files is atomic after a kill at any step" {
	compile_preload die_at
	mkdir papers/sub
	printf 'papers file:papers\n\tput invoice source\n\tput sub/page source\n' >plan
	for ((step = 1, code = 137; code == 137; step++)); do
		echo old | tee papers/invoice >papers/sub/page
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so tpc-coord run --log log plan || code=$?
		[ ! -e log/0 ] || tpc-coord recover --log log
		cmp papers/invoice papers/sub/page
		[ "$(find papers -name '.tpc?*' -o -name 'tpc.*')" = "" ] || fail "$(find papers)"
	done
	assert_file_is papers/invoice new
}

@test "tpc-coord: a transaction cannot change the coordinator's .tpc files" {
	mkdir papers/sub
	plan 'put invoice source'
	tpc-coord run --log log plan
	for change in 'delete .tpc/.name' 'put ./.tpc/x source' 'link sub/.tpc-0 x'; do
		plan "$change"
		run_tool tpc-coord run --log log plan
		assert_status 1
		assert_stderr_has 'names that begin with .tpc are reserved'
	done
	[ -L papers/.tpc/.name ]
}

@test "tpc-coord: a path through a symbolic link is refused" {
	mkdir outside papers/v1 papers/v2
	ln -s ../../outside papers/v1/out
	ln -s v1 papers/current
	before=$(shown)
	for change in 'put v1/out/page source' 'put current/page source'; do
		plan 'link current v2' "$change"
		run_tool tpc-coord run --log log plan
		assert_status 1
		assert_stderr_has 'is a symbolic link'
		[ "$(shown)" = "$before" ] || fail "$change" "$(shown)"
	done
	assert_no_output ls -A outside
}

@test "tpc-coord: recovery reports staged files that were deleted instead of installed" {
	for address in file:papers 'remote-file:tpc-coord file-hook papers'; do
		rm -rf log papers/.tpc
		echo old | tee papers/invoice >papers/draft
		after_prepare 'rm papers/invoice; mkdir papers/invoice' papers "$address" \
			'put draft source' 'put invoice source' >plan
		# Stop the coordinator in its commit, which cannot finish.
		tpc-coord run --log log --jobs 1 --id x -t 10m plan 3>&- &
		wait_until 60 grep -q new papers/draft
		kill -KILL $!
		wait $! || :
		find papers -name '*.new' -delete
		rmdir papers/invoice
		cp -a log log.before
		# The second round stands for a crash before the answer was logged.
		for _ in 1 2; do
			run_tool tpc-coord recover --log log
			[ "$status" -ne 0 ]
			assert_output_has $'x\tmixed'
			[ ! -e log.before ] || { cp -a log.before/. log; rm -r log.before; }
		done
	done
}

@test "tpc-coord: a name identifies the contents of the source files" {
	for address in file:papers 'remote-file:tpc-coord file-hook papers'; do
		printf '%s\n' "papers $address" ' put invoice source' >plan
		tpc-coord run --log log --id "${address%%:*}" plan
		touch source
		tpc-coord run --log log --id "${address%%:*}" plan
		echo more >>source
		run_tool tpc-coord run --log log --id "${address%%:*}" plan
		assert_status 122
		assert_stderr_has 'tpc-coord outcome'
	done
}
