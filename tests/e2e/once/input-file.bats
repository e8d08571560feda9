#!/usr/bin/env bats
# A key is bound to the file on its standard input.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
	echo a >a.sql
	echo b >b.sql
}

@test "input file: another file is refused, and the same contents are replayed" {
	local retries

	for retries in 0 1; do
		once --retries "$retries" "k$retries" -- cat <a.sql
		run -122 once --retries "$retries" "k$retries" -- cat <b.sql
		assert_output_has 'different file as standard input'
		cp a.sql copy
		assert_equal "$(once -q "k$retries" -- cat <copy)" a
		assert_equal "$(once -q --diverge STDIN= "k$retries" -- cat <b.sql)" a
		run -122 once "k$retries" -- cat <b.sql
	done
}

@test "input file: it counts as it was before the command, however that reads it" {
	echo 'cat /dev/stdin' >load
	once script -- sh load <a.sql
	run -122 once script -- sh load <b.sql
	: >empty
	once blank -- cat <empty
	run -122 once blank -- cat <a.sql
	once unread -- true <a.sql
	run -122 once unread -- true <b.sql
	assert_output_has '</dev/null'
	once unread -- true </dev/null
	# shellcheck disable=SC2094 # a row arrives during the run
	once grown -c 'cat; echo late >>a.sql' <a.sql
	run -122 once grown -c 'cat; echo late >>a.sql' <a.sql
}

@test "input file: it is bound although once is killed" {
	run -137 once --crash-at running k -- cat <a.sql
	wait_until 60 sh -c 'once status k | grep -w crashed'
	run -122 once --on-crash rerun k -- cat <b.sql
}

@test "input file: the size counts beyond the bytes that are hashed" {
	truncate -s 65M large
	once k -- head -c 1 <large >/dev/null
	once k -- head -c 1 <large >/dev/null
	echo >>large
	run -122 once k -- head -c 1 <large
}

@test "input file: a crash binds it, and an ordinary failure does not" {
	local job=(k -c 'cat; exit "$(<status)"')

	echo 1 >status
	run -1 once "${job[@]}" <a.sql
	echo 120 >status
	run -120 once "${job[@]}" <b.sql
	echo 0 >status
	run -122 once --on-crash rerun "${job[@]}" <a.sql
	once --on-crash rerun --diverge STDIN= "${job[@]}" <a.sql
	run -122 once "${job[@]}" <a.sql
	run -122 once "${job[@]}" <b.sql
}

@test "input file: lists, slots and runbooks are not compared" {
	local file

	for file in a.sql b.sql; do
		once --slot 366d slot -- cat <"$file"
		once runbook -- sh -c 'cat; once step a -- true' <"$file"
		printf 'first\n%s\n' "$file" >list
		{ read -r _ && once rest -- cat; } <list
	done
	once k -- cat <a.sql
	once k -- cat </dev/null
}

@test "input file: a result that was made without a file is not replayed to a call with one" {
	local key

	: >empty
	once null -- cat </dev/null
	true | once pipe -- cat
	once --stdin saved -- cat </dev/null
	for key in null pipe saved; do
		run -122 once "$key" -- cat <a.sql
		[ "$key" = saved ] || assert_output_has 'ran without a file as standard input'
		once "$key" -- cat </dev/null
		once "$key" -- cat < <(:)
		once "$key" -- cat <empty
		once --diverge STDIN= "$key" -- cat <a.sql
		{ read -r _ && once "$key" -- cat; } <a.sql
	done
	once each batch -- sh -c cat <<<item
	run -122 once batch/item -- sh -c cat item <a.sql
	run -122 once null -- cat <a.sql
	eval "${output##*first run: }"
	assert_equal "$(once null -- cat <a.sql)" a
}

@test "input file: a forgotten redirection can be added after a failure or a crash" {
	local job=(-c 'cat >>loaded; exit "$(<status)"') key

	echo 1 >status
	run -1 once failed "${job[@]}" </dev/null
	echo 120 >status
	run -120 once rerun "${job[@]}" </dev/null
	run -120 once confirmed "${job[@]}" </dev/null
	run -120 once rerun "${job[@]}" <a.sql
	echo 0 >status
	once failed "${job[@]}" <a.sql
	once --on-crash rerun rerun "${job[@]}" <a.sql
	once --on-crash ask:true confirmed "${job[@]}" <a.sql >/dev/null
	for key in failed rerun confirmed; do
		once "$key" "${job[@]}" <a.sql >/dev/null
		run -122 once "$key" "${job[@]}" <b.sql
	done
	assert_file_is loaded $'a\na'
}

@test "input file: a rerun without the file does not count as its work, but a probe does" {
	local job=(-c 'cat; exit "$(<status)"')

	echo 120 >status
	run -120 once rerun "${job[@]}" <a.sql
	run -120 once confirmed "${job[@]}" <a.sql
	echo 0 >status
	once --on-crash rerun rerun "${job[@]}" </dev/null
	run -122 once rerun "${job[@]}" <a.sql
	once --on-crash ask:true confirmed "${job[@]}" </dev/null >/dev/null
	once confirmed "${job[@]}" <a.sql >/dev/null
}

# The second time, nothing reads the file, so the second call finds it at offset 0.
@test "input file: a script whose first command reads it can be repeated" {
	local script='once load -- cat && once notify -- echo sent'

	assert_equal "$(sh -c "$script" <a.sql)" $'a\nsent'
	assert_equal "$(sh -c "$script" <a.sql)" $'a\nsent'
}
