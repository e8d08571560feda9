#!/usr/bin/env bats
# Directories that hang, disappear and return.
# bats file_tags=slow
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	compile_preload hung_directory
	mkdir a b
	put 1 60 a b
	assert_status 0
}

teardown()
{
	rm -f b.hung
	[ -z "${service:-}" ] || kill -KILL "$service"
}

coordinate()
{
	run --separate-stderr timeout -s KILL 90 env LD_PRELOAD="$PWD/hung_directory.so" \
		tpc-coord "$@" --log log
}

# put TEXT TIMEOUT DIR...: install TEXT as the file "ring" of each directory.
put()
{
	local dir

	echo "$1" >ring
	for dir in "${@:3}"; do
		printf '%s file:%s\n\tput ring ring\n' "$dir" "$dir"
	done >plan
	coordinate run --timeout "$2" plan
}

# hang_at FUNCTION: try to install version 2, while b hangs from its first call of FUNCTION on.
hang_at()
{
	local seconds

	echo "$1" >b.hung
	for seconds in 1 4 16 64; do
		put 2 "$seconds" a b
		[ -s b.hung ] || break
	done
}

# crash_until CHECK: kill a run that installs version 2 in b, at the first point where CHECK holds.
crash_until()
{
	local step

	compile_preload die_at
	echo 2 >ring
	printf 'b file:b\n\tput ring ring\n' >plan
	for ((step = 1; step < 100; step++)); do
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so tpc-coord run --log log plan || true
		! "$1" || return 0
		tpc-coord recover --log log
	done
	return 1
}

is_prepared()
{
	compgen -G 'b/.tpc/*' | grep -qv +draft
}

is_decided()
{
	tpc-coord list --log log | grep -q commit
}

miss_commit()
{
	crash_until is_decided
	assert_equal "$(cat b/ring)" 1
}

assert_catches_up()
{
	put 9 60 a b
	assert_status 0
	assert_equal "$(cat a/ring b/ring | xargs)" '9 9'
}

@test "tpc-coord: a hung directory does not outlast the timeout" {
	touch b.hung
	put 2 0.1 a b
	assert_status 124
	[[ $stderr == *"/b: the file system did not respond"* ]]
	assert_equal "$(cat a/ring b/ring | xargs)" '1 1'
	coordinate recover --timeout 0.1
	assert_status 75
}

@test "tpc-coord: a directory that hangs during prepare blocks no plan that omits it" {
	hang_at fsync
	assert_status 124
	assert_equal "$(cat a/ring b/ring | xargs)" '1 1'
	put 3 600 a
	assert_status 0
	rm b.hung
	assert_catches_up
	coordinate recover
	assert_status 0
}

@test "tpc-coord: a directory that hangs during commit blocks no plan that omits it" {
	miss_commit
	echo renameat >b.hung
	put 3 600 a
	assert_status 0
	assert_equal "$(cat a/ring b/ring | xargs)" '3 1'
	rm b.hung
	assert_catches_up
	coordinate recover
	assert_status 0
}

# bats test_tags=ci
@test "tpc-coord: an abandoned commit excludes later attempts until it has ended" {
	miss_commit
	echo renameat >b.hung
	LD_PRELOAD=$PWD/hung_directory.so tpc-coord recover --log log --every 1h --timeout 0.1 \
		>passes 2>&1 3>&- &
	service=$!
	wait_until 60 test ! -s b.hung
	wait_until 60 grep -q committed passes
	# For this process, b does not hang.
	run_tool tpc-coord recover --log log --timeout 0.1
	assert_equal "$(cat b/ring)" 1
	rm b.hung
	wait_until 60 grep -qx 2 b/ring
	assert_catches_up
}

# bats test_tags=ci
@test "tpc-coord: a directory that missed a commit and returns empty gets the next version" {
	miss_commit
	rm -r b
	put 3 60 a
	assert_status 0
	mkdir b
	assert_catches_up
}

# bats test_tags=ci
@test "tpc-coord: a directory that missed a rollback gets the next version" {
	crash_until is_prepared
	mv b away
	mkdir b
	put 3 60 a b
	assert_status 0
	rm -r b
	mv away b
	assert_catches_up
}
