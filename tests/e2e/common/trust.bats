#!/usr/bin/env bats
# The tools refuse files that another user can change: TRUSTED FILES in holdfast(7).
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
	tpc-coord run --log log --id first plan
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

# Print each use of a trusted file: its kind, the exit status of a refusal, and the command. The
# file is top/KIND. A client's configuration has a fixed name.
uses()
{
	local watch='hbmon watch --listen 127.0.0.1:0 --control socket'
	local serve='rpc serve -l unix:socket' run='tpc-coord run --log log'
	local client="env XDG_CONFIG_HOME='$PWD/top'"

	cat <<-END
		conf 77 $watch --config top/conf
		conf 77 $serve --config top/conf
		conf 77 paxosd --config top/conf
		conf 77 tpc-coord recover --config top/conf
		holdfast.conf 77 $client dcount incr x
		holdfast.conf 77 $client dlock x -- true
		holdfast.conf 77 $client once x -- true
		holdfast.conf 77 $client paxosctl get x
		state 77 $watch --state top/state
		state 77 $serve -m a=true --state-dir top/state
		state 77 paxosd --new --listen-client 127.0.0.1:0 --data top/state
		state 77 tpc-coord recover --log top/state
		archive 77 ckcheck update --protect 5 top/archive/SUMS files
		program 77 $watch --hook 'top/program now'
		program 77 $watch --hook '"top/program"; true'
		program 77 $watch --hook 'top/program>out'
		program 77 $watch --hook top/program~rc1
		program 77 env PATH="top:\$PATH" $watch --hook program
		program 77 $watch --canary exec:top/program
		program 77 $watch --canary exec:top/program --check-config
		program 77 $watch --config receiver.conf
		program 77 $watch --config probe.conf
		program 77 $serve -m a=top/program
		program 77 $serve --config method.conf
		program 69 $run - <<<'a exec:top/program'
		program 1 $run validate.plan
	END
}

create_files()
{
	rm -rf top real
	mkdir -p top/state top/archive files
	touch top/conf top/holdfast.conf
	cp hook top/program
	cp hook top/program~rc1
	printf '%s\n' '[receiver a]' 'type = command' 'command = top/program' >receiver.conf
	printf '%s\n' '[probe a]' 'target = exec:top/program' >probe.conf
	printf '%s\n' '[method a]' 'command = top/program' >method.conf
	printf '%s\n' 'a file:files' ' put x plan' ' validate ../top/program' ' unchecked *' \
		>validate.plan
}

# all_refuse KINDS FAULT TEXT: after the command FAULT, each use of those kinds fails with TEXT.
all_refuse()
{
	local kind expected command

	create_files
	eval "$2"
	while read -r kind expected command; do
		[[ " $1 " == *" $kind "* ]] || continue
		echo "$2: $command"
		run eval "timeout 60 $command" </dev/null
		assert_status "$expected"
		assert_output_has "$3"
		[ ! -e ran ]
	done < <(uses)
}

@test "every user refuses a configuration or a state that other users can write" {
	all_refuse 'conf state' 'chmod 775 top/*' 'chmod go-w top/'
	all_refuse conf 'chmod 1757 top/*' 'chmod go-w top/'
	all_refuse state 'chmod 1757 top/*' 'use a directory of your own'
}

@test "root refuses a file that another user owns or can write" {
	local kinds='conf holdfast.conf state archive program'

	needs_root
	all_refuse "$kinds" 'chmod 775 top/*' 'other users can write'
	all_refuse "$kinds" 'chmod 1757 top/*' 'other users can write'
	all_refuse "$kinds" 'chown 65534 top/*' 'another user (uid 65534)'
}

@test "root refuses a file that another user can replace" {
	local kinds='state archive program' link='mv top real; ln -s real top'

	needs_root
	all_refuse "$kinds" 'chmod 777 top' 'other users can write'
	all_refuse "$kinds" 'chown 65534 top' 'another user (uid 65534)'
	all_refuse "$kinds" "$link; chown 65534 real" 'another user (uid 65534)'
	all_refuse "$kinds conf holdfast.conf" "$link; chown -h 65534 top" \
		'another user (uid 65534)'
	mkdir -m 1777 shared
	refuses 'other users can create it' hbmon watch --check-config --hook shared/absent
}

@test "a password is refused by the mode of the file that was read" {
	local store='store = redis://:s3cret@cache'

	all_refuse 'conf holdfast.conf' "echo '$store' | tee top/*conf" 'world-readable'
	echo "$store" >./- # as a configuration, this name is not standard input
	refuses 'world-readable' tpc-coord recover --config - </dev/null
}

@test "a client's configuration can be masked with a link to /dev/null" {
	ln -s /dev/null holdfast.conf
	XDG_CONFIG_HOME=$PWD paxosctl --show-store
}

@test "a wrapped command is not checked, and neither is a tool next to the running one" {
	chmod 777 hook
	dlock -s local:store x -- ./hook
	once -s local:store x -- ./hook
	rm ran
	[ "$HOLDFAST_MODE" = release ] || return 0 # the tools may be wrapped in scripts
	mkdir -m 775 bin
	install -m 775 "$HOLDFAST_BIN/hbmon" hook bin
	bin/hbmon watch --check-config --hook bin/hook
	needs_root
	chmod 777 bin/hook
	refuses 'other users can write' bin/hbmon watch --check-config --hook bin/hook
}

@test "another user's file cannot pose as a running tool that has been deleted" {
	needs_root
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	mkdir -m 1777 bin
	install "$HOLDFAST_BIN/hbmon" bin
	install -o 65534 hook bin
	install -o 65534 hook 'bin/hbmon (deleted)'
	refuses 'another user' sh -c 'exec <bin/hbmon; rm bin/hbmon
		exec /proc/self/fd/0 watch --check-config --hook bin/hook'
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

@test "a trusted link, a sticky parent and a permissive umask are accepted" {
	mkdir -m 1777 shared
	ln -s shared link
	umask 0
	tpc-coord run --log link/log plan
	tpc-coord recover --log link/log
}
