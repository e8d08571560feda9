#!/usr/bin/env bats
# If the system lacks a feature on which a guarantee depends, a tool falls back or refuses to run.
# shellcheck disable=SC2154,SC2016 # set by run; expanded by the inner shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	needs_strace
	export HOLDFAST_STORE=local:$PWD/store.db STATE_DIRECTORY=$PWD/state
}

teardown()
{
	end_jobs
}

# without CALL:error=ERRNO COMMAND...: replace the shell by a command in which a system call fails.
without()
{
	exec strace -D -f -o trace -e "trace=${1%%:*}" -e "inject=$1" "${@:2}"
}

needs_mounts()
{
	unshare -m umount -l /proc 2>/dev/null || skip_denied mounts
}

no_proc=(unshare -m sh -c 'umount -l /proc && exec "$@"' sh)

# hides_descriptors [WRAPPER...]
hides_descriptors()
{
	echo secret >secret
	printf '%s\n' '#!/bin/sh' 'cat <&7' >leak
	chmod 755 leak
	mkfifo ready
	without close_range:error=ENOSYS "$@" rpc serve --config /dev/null --listen unix:socket \
		-m leak=./leak --ready-fd 9 9>ready 7<secret 3>&- 4>&- &
	read -r _ <ready
	run_tool rpc call unix:socket leak
	assert_output_is ''
	assert_stderr_has 'Bad file descriptor'
	grep -q INJECTED trace
}

@test "without close_range, a daemon's command inherits no descriptor" {
	hides_descriptors
}

# bats test_tags=slow,ci
@test "without close_range and /proc, a daemon's command inherits no descriptor" {
	needs_mounts
	hides_descriptors "${no_proc[@]}"
}

@test "without a subreaper, dlock refuses a command that it could not terminate" {
	run_tool without prctl:error=EINVAL dlock name -- touch ran
	assert_status 69
	assert_stderr_has PR_SET_CHILD_SUBREAPER
	[ ! -e ran ]
}

@test "without a subreaper or a socket pair, once each records why an item has not started" {
	# The process of a place first sets its parent-death signal and its name.
	run -69 without prctl:error=EINVAL:when=3 once each a -- touch <<<ran
	assert_output_has PR_SET_CHILD_SUBREAPER
	assert_equal "$(once status a/ran | cut -f 2,3)" $'failed\t69'
	run -1 without socketpair:error=ENFILE once each b -- touch <<<ran
	assert_output_has 'cannot start a process'
	assert_equal "$(once status b/ran | cut -f 2,3)" $'failed\t126'
	[ ! -e ran ]
}

@test "without its own /proc, dlock refuses a command that it could not terminate" {
	needs_mounts
	run_tool unshare --pid --fork dlock name -- touch ran
	assert_status 69
	assert_stderr_has 'another PID namespace'
	[ ! -e ran ]
	run_tool "${no_proc[@]}" dlock --store http://127.0.0.1:1 name -- touch ran
	assert_status 69
	assert_stderr_has '/proc is not mounted'
}

@test "without a parent-death signal, tpc-coord does not start a validator" {
	mkdir site
	printf '%s\n' "files file:$PWD/site" '	put plan plan' \
		"	validate cp plan $PWD/ran" >plan
	run_tool without prctl:error=EINVAL tpc-coord run --log log plan
	assert_status 1
	[ ! -e ran ]
	tpc-coord run --log log plan
	[ -e ran ]
}

# SystemCallFilter= kills a process for a forbidden call, unless SystemCallErrorNumber= is set.
@test "if scheduling calls are fatal, the supervisor still terminates every process" {
	local calls=sched_setscheduler,sched_setparam,sched_setattr,setpriority

	hold_clock_until pid run -124 without "$calls:signal=SIGSYS" \
		once try --retries 0 --time-limit 100ms \
		-c 'tail -f /dev/null & echo $! >pid.new; mv pid.new pid; wait'
	run ! grep -E 'sched_set|setpriority' trace
	[ ! -e "/proc/$(<pid)" ]
}

@test "if fchown is fatal, a user's own files can still be replaced" {
	local fatal=fchown,fchownat,chown,lchown:signal=SIGSYS

	mkdir files
	echo old | tee files/a >source
	for _ in 1 2; do
		(without "$fatal" ckcheck sum -o SUMS files/a)
	done
	echo new >files/b
	(without "$fatal" ckcheck update SUMS files)
	printf '%s\n' 'a file:files' ' put b source' ' validate cat a b' >plan
	(without "$fatal" tpc-coord run --log log plan)
	assert_file_is files/b old
}

@test "without inotify, tpc-coord validates only if every name is unchecked" {
	mkdir site
	for fault in inotify_init1:error=EMFILE inotify_add_watch:error=ENOSPC; do
		printf '%s\n' 'files file:site' ' put plan plan' ' validate cat plan' >plan
		run_tool without $fault tpc-coord run --log log plan
		assert_status 1
		assert_stderr_has 'with inotify'
		echo ' unchecked *' >>plan
		run -0 without $fault tpc-coord run --log log plan
	done
}

@test "without statx, a local store with a second name is still refused" {
	dcount incr x
	ln store.db other.db
	run_tool without statx:error=EPERM dcount incr x
	assert_stderr_has 'multiple hard links'
	rm other.db
	run -0 without statx:error=EPERM dcount incr x
	assert_output_is 2
}

# glibc emulates statx after ENOSYS, and then reports no mount points, like Linux before 5.8.
@test "without statx, a file that is a mount point is still refused" {
	local bind=(unshare -m sh -c 'mount --bind store.db alone/store.db && exec "$@"' sh)

	needs_mounts
	dcount incr x
	mkdir alone
	touch alone/store.db
	run_tool without statx:error=ENOSYS "${bind[@]}" dcount incr -s local:alone/store.db x
	assert_stderr_has 'mounted without the directory'

	printf '%s\n' "files file:$PWD/alone" '	put store.db plan' >plan
	run_tool without statx:error=ENOSYS "${bind[@]}" tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'the file is a mount point'
	run -0 without statx:error=ENOSYS tpc-coord run --log log plan
}

@test "without access to ACLs, tpc-coord does not assume that a file has none" {
	mkdir site
	install -m 660 /dev/null source
	printf '%s\n' "files file:$PWD/site" '	put copy source' >plan
	run -0 without fgetxattr:error=EPERM tpc-coord run --log log plan
	assert_equal "$(stat -c %a site/copy)" 600
}

@test "with statx forbidden, tpc-coord says so and changes no file" {
	mkdir site
	printf '%s\n' "files file:$PWD/site" '	put plan plan' >plan
	run_tool without statx:error=EPERM tpc-coord run --log log plan
	assert_status 1
	assert_stderr_has 'a sandbox forbids the system call statx'
	[ ! -e site/plan ]
}

@test "without close_range and pidfd_open, tpc-coord commits files" {
	local error

	mkdir site
	for error in ENOSYS EPERM; do
		printf '%s\n' "files file:$PWD/site" "	put $error plan" \
			"	validate cat $error" >plan
		run -0 without "close_range,pidfd_open:error=$error" tpc-coord run --log log plan
		cmp plan "site/$error"
	done
}

@test "without pidfd_open, hbmon send --pid names the system call" {
	local error

	for error in ENOSYS EPERM; do
		run_tool without "pidfd_open:error=$error" hbmon send -n me --pid $$ 127.0.0.1:1
		assert_status 69
		assert_stderr_has 'needs the system call pidfd_open'
	done
}

@test "without pidfd_open, hbmon does not wait as if --pid were absent" {
	run_tool without pidfd_open:error=ENOSYS hbmon until --pid $$ -- touch ran
	assert_status 69
	assert_stderr_has 'needs the system call pidfd_open'
	run_tool without pidfd_open:error=ENFILE hbmon until --pid $$ -- touch ran
	assert_status 74
	[ ! -e ran ]
}

@test "if the shell of --unless cannot be supervised or executed, hbmon wait ends" {
	run -74 without prctl:error=EINVAL hbmon wait -w 1h --unless true unix:absent
	assert_output_has '--unless: cannot supervise a command'
	run -126 without execve:error=EACCES hbmon wait -w 1h --unless true unix:absent
	assert_output_has 'cannot run the command of --unless: permission denied'
}

@test "without a boot ID, a local store names the missing file" {
	run_tool strace -o trace -P /proc/sys/kernel/random/boot_id -e inject=openat:error=ENOENT \
		dcount incr x
	assert_status 69
	assert_stderr_has 'cannot detect reboots: /proc/sys/kernel/random/boot_id'
}

@test "without threads, paxosd says so and is never ready" {
	run_tool without clone,clone3:error=EAGAIN paxosd --name a --config /dev/null \
		--new --data data -l 127.0.0.1:0
	assert_status 74
	assert_stderr_has 'cannot create threads'
	[[ $stderr != *ready* ]]
}

@test "without threads, hbmon run still runs its command" {
	run_tool without clone3:error=EPERM hbmon run --to localhost:1 -n job \
		--spool spool --retry-for 0 -- touch ran
	assert_status 0
	[ -e ran ]
}

@test "without threads, a store given by name is reported as unavailable" {
	run_tool without clone,clone3:error=EAGAIN \
		dcount incr --store-timeout 1s -s http://localhost:1 x
	assert_status 69
	assert_stderr_has 'cannot start a name lookup'
}

@test "without threads, ckcheck fetch says so and fails" {
	mkdir from to
	echo a >from/a
	env -C from sha256sum a >SUMS
	run_tool without clone,clone3:error=EAGAIN ckcheck fetch -C to SUMS from
	assert_status 74
	assert_stderr_has 'cannot start a thread'
}

@test "without /dev/null, a tool does not run with a closed standard descriptor" {
	run_tool strace -o trace -P /dev/null -e inject=openat:error=ENOENT \
		bash -c 'exec hashring --version <&-'
	assert_status 74
	assert_stderr_has 'cannot open /dev/null'
}

@test "without an extension of the processor, HOLDFAST_CPU cannot select it" {
	run_tool env GLIBC_TUNABLES=glibc.cpu.hwcaps=-AVX2 HOLDFAST_CPU=avx2 hashring map -N a <<<k
	assert_status 69
	assert_stderr_has 'this processor has no avx2'
}

@test "without libcrypto, ckcheck fetch and pipe refuse a SHA-512 digest before they read" {
	mkdir none from to
	: >none/libcrypto.so.3
	echo a >from/a
	env -C from sha512sum a >SUMS
	digest=$(cut -d ' ' -f 1 SUMS)
	for command in 'fetch -C to SUMS from' 'pipe --manifest SUMS a' \
		"fetch --expect $digest -o to/a http://127.0.0.1:1/a"; do
		read -ra words <<<"$command"
		run_tool env LD_LIBRARY_PATH="$PWD/none" ckcheck "${words[@]}" <from/a
		assert_status 69
		assert_output_is ''
		assert_stderr_has 'libcrypto.so.3 is not installed'
	done
}

@test "a library that lacks a function is reported as too old" {
	mkdir old
	echo 'void PQconninfoParse(void) {}' | cc -shared -fPIC -o old/libpq.so.5 -x c -
	run_tool env LD_LIBRARY_PATH="$PWD/old" dcount incr -s postgres://127.0.0.1:1/db x
	assert_status 69
	assert_stderr_has 'libpq.so.5 is too old: it lacks PQconninfoFree'
	assert_stderr_has '(Debian: libpq5, Fedora: libpq)'
}

@test "a manifest or file at a URL gives status 69 if libcurl cannot be used" {
	mkdir old
	echo 'int nothing;' | cc -shared -fPIC -o old/libcurl.so.4 -x c -
	ln old/libcurl.so.4 old/libcurl-gnutls.so.4
	ln old/libcurl.so.4 old/libcurl-nss.so.4
	for verb in check sum; do
		run_tool env LD_LIBRARY_PATH="$PWD/old" ckcheck $verb http://127.0.0.1:1/SHA256SUMS
		assert_status 69
		assert_stderr_has libcurl4
	done
}
