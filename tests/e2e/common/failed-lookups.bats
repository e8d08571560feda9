#!/usr/bin/env bats
# No tool may conclude from a failed lookup that a file is absent.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	strace -o trace true 2>/dev/null || skip 'needs ptrace'
}

# run_failing CALLS PATH COMMAND...: run the command while these system calls fail with EIO for
# PATH, which must be spelled as the command passes it.
run_failing()
{
	ASAN_OPTIONS=detect_leaks=0 run_tool strace -f -o trace -P "$2" \
		-e "inject=$1:error=EIO" "${@:3}"
	grep -q INJECTED trace || fail "no call of $1 for $2" "$(show_run)"
}

# Write a plan that replaces site/first and site/second.
plan_two_files()
{
	mkdir -p site
	echo old | tee site/first >site/second
	echo new >page
	printf 'site file:site\n\tput first page\n\tput second page\n' >plan
}

# bats test_tags=slow,ci
@test "tpc-coord: a commit stays pending while a lock cannot be looked up" {
	plan_two_files
	ASAN_OPTIONS=detect_leaks=0 strace -f -o trace -e symlinkat tpc-coord run --log log plan
	lock=$(grep -oE '\.tpc-[0-9a-f]{16}' trace | tail -n 1)
	for call in %%stat readlinkat; do
		plan_two_files
		# The call lasts for its whole timeout, but a slow host needs a long one to decide.
		for timeout in 1 10 60; do
			tpc-coord recover --log log
			run_failing "$call" "$lock" tpc-coord run -t "$timeout" --log log plan || :
			[[ $output != *committed* ]] || break
		done
		assert_output_has $'committed\tpending:site'
		tpc-coord recover --log log
		assert_file_is site/first new
		assert_file_is site/second new
	done
}

@test "tpc-coord: put does not change the mode of a file that it cannot look up" {
	plan_two_files
	chmod 755 site/second
	run_failing /fstatat:when=1 second tpc-coord run --log log plan
	[ "$(stat -c %a site/second)" = 755 ]
	assert_status 1
	assert_stderr_has 'second: input/output error'
}

@test "paxosd: a member does not start if it cannot look for its quarantine mark" {
	mkfifo ready
	paxosd --new --data data -l 127.0.0.1:0 --ready-fd 9 9>ready 3>&- 4>&- &
	read -r <ready
	kill "$!"
	wait "$!"
	touch data/quarantine
	for call in /access %%stat; do
		# Only one of these calls need be in use.
		run_failing "$call:when=1" data/quarantine \
			timeout 20 paxosd --data data -l 127.0.0.1:0 || :
		[[ $status = 65 || $status = 74 ]] || fail "$(show_run)"
	done
}
