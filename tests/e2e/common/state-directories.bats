#!/usr/bin/env bats
# The daemons refuse a state directory that another user can change.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	umask 022
	printf '%s\n' '#!/bin/sh' 'touch ran' \
		"case \$1 in prepare | commit) ;; *) echo 'tpc-answer: unsupported' ;; esac" >hook
	chmod +x hook
	echo 'step exec:./hook' >plan
}

create_log()
{
	tpc-coord run --log log --gid first plan
	rm ran
}

# refuses TEXT COMMAND...
refuses()
{
	run_tool timeout 60 "${@:2}"
	assert_status 77
	assert_stderr_has "$1"
	[ ! -e ran ]
}

# all_refuse DIR TEXT
all_refuse()
{
	refuses "$2" tpc-coord recover --log "$1"
	refuses "$2" hbmon watch --listen 127.0.0.1:0 --control socket --state "$1"
	refuses "$2" paxosd --new --listen-client 127.0.0.1:0 --data "$1"
}

@test "tpc-coord: no verb that runs hooks or writes accepts the log of another user" {
	needs_root
	create_log
	chown -R 65534 log
	for verb in 'run plan' recover 'recover --every 1' 'recover --check-config' serve list \
		'forget first' 'resolve --reason test first commit'; do
		# shellcheck disable=SC2086 # a list of words
		refuses 'runuser or with User=' tpc-coord $verb --log log
	done
	run -3 tpc-coord orphans --log log
	[ ! -e ran ]
	tpc-coord check --log log
}

@test "tpc-coord: refuses a log that another user can change in a trusted directory" {
	create_log
	chmod 755 log
	chmod 777 log/0
	refuses 'chmod go-w log/0' tpc-coord recover --log log
	chmod 700 log/0
	needs_root
	chown 65534 log/0/meta
	refuses 'log/0/meta belongs to another user' tpc-coord recover --log log
}

@test "a symbolic link in the directory is not written through" {
	create_log
	echo intact >victim
	ln -s ../victim log/next
	refuses 'log/next is a symbolic link' tpc-coord recover --every 1 --log log
	mkdir state
	ln -s ../victim state/events.new
	refuses 'is a symbolic link' hbmon watch --listen 127.0.0.1:0 --control socket --state state
	assert_file_is victim intact

	ln -sf ../../created log/0/lock
	run paxosctl verify log/0
	[ ! -e created ]
}

@test "a directory that other users can write is refused" {
	for mode in 770 1777; do
		mkdir -m "$mode" "$mode"
		all_refuse "$mode" "chmod go-w $mode"
	done
}

@test "root refuses a directory that another user owns or can replace" {
	needs_root
	mkdir -p theirs/state open/state mine
	chown 65534 theirs
	chmod 777 open
	ln -s theirs/state indirect
	ln -s mine planted
	chown -h 65534 planted
	for directory in theirs theirs/state indirect planted; do
		all_refuse "$directory" 'belongs to another user (uid 65534)'
	done
	all_refuse open/state 'chmod go-w open'
}

@test "a trusted link, a sticky parent and a permissive umask are accepted" {
	mkdir -m 1777 shared
	ln -s shared link
	umask 0
	tpc-coord run --log link/log plan
	tpc-coord recover --log link/log
}
