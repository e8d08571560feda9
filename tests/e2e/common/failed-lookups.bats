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
			rm -f "site/$lock"* # an aborted attempt cannot remove an unreadable lock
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
	assert_equal "$(stat -c %a site/second)" 755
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
	run_failing /access,%%stat data/quarantine timeout 20 paxosd --data data -l 127.0.0.1:0
	assert_status 74
}

@test "local store: a lost store does not start afresh if its marker cannot be read" {
	dcount incr -s "local:$PWD/s.db" n
	rm s.db s.db-wal s.db-shm
	run_failing /access,%%stat "$PWD/s.db-made" dcount incr -s "local:$PWD/s.db" n
	assert_stderr_has 'input/output error'
	[ ! -e s.db ]
}

@test "local store: the file of another store is refused if the marker cannot be opened" {
	dcount incr -s "local:$PWD/s.db" n
	mkdir other
	dcount incr -s local:other/s.db n
	cp other/s.db{,-wal,-shm} .
	run_failing openat s.db-made dcount incr -s "local:$PWD/s.db" n
	assert_stderr_has 'input/output error'
	assert_status 69
}

# fail_each CHECK OPTION...: fail each lookup and read of store/s.db and its marker in turn, while
# dcount increments a counter. Run CHECK after each call, and then restore the directory.
fail_each()
{
	local call n faults=0 file=$PWD/store/s.db

	mv store saved
	for call in /access fstat /fstatat pread64; do
		for ((n = 1; ; n++)); do
			rm -rf store
			cp -a saved store
			ASAN_OPTIONS=detect_leaks=0 run_tool strace -o trace -P "$file" \
				-P "$file-made" -e "inject=$call:error=EIO:when=$n" \
				dcount incr "${@:2}" -s "local:$file" n
			eval "$1" || fail "$(grep INJECTED trace)" "$(show_run)"
			grep -q INJECTED trace || break
			faults=$((faults + 1))
		done
	done
	((faults > 0)) || fail 'no fault was injected'
}

# bats test_tags=slow,ci
@test "local store: a copy without its log is refused whichever lookup fails" {
	mkdir store
	dcount incr -s local:s.db n
	cp s.db store
	fail_each '((status != 0))'
}

# bats test_tags=slow,ci
@test "local store: the file of another store is refused whichever lookup fails" {
	mkdir store
	dcount incr -s local:store/s.db n
	dcount incr -s local:s.db n
	cp s.db s.db-wal s.db-shm store
	fail_each '((status != 0))'
}

# bats test_tags=slow,ci
@test "local store: a repair keeps the damaged file whichever lookup fails" {
	mkdir store
	dcount incr -s local:store/s.db n
	rm store/s.db-wal store/s.db-shm
	echo precious >store/s.db
	fail_each 'grep -rq precious store' --new-store
}

@test "rpc: fleet does not delete earlier output that it cannot look up" {
	mkdir results
	echo unix:a >hosts
	echo precious >results/unix:a.out
	run_failing %%stat unix:a.out rpc fleet -r 0 --output-dir results hosts work
	assert_file_is results/unix:a.out precious
}

@test "rpc: the hosts file is not skipped if its directory cannot be looked up" {
	mkdir holdfast
	echo malformed >holdfast/rpc-hosts.conf
	RPC_HOSTS_FILE='' XDG_CONFIG_HOME=$PWD run_failing /access "$PWD/holdfast" \
		rpc call -r 0 --no-input localhost work
	assert_stderr_has rpc-hosts.conf
}

@test "local store: a failed query for its ACL does not open the WAL to the group" {
	# The first query is for the -made file.
	install -m 600 /dev/null db
	setfacl -m u:65534:rw db || skip 'needs ACLs'
	run_failing getxattr:when=2 "$PWD/db" env "HOLDFAST_STORE=local:$PWD/db" dcount incr n
	assert_status 0
	getfacl db-wal | grep -qx 'group::---'
}
