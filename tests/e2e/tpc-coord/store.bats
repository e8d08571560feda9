#!/usr/bin/env bats
# Transactions whose decisions are kept in a store, so that another host can recover them after the
# coordinator dies. A second log stands in for the other host. Coordinators run with a clock that is
# an hour slow, so the other host sees their deadlines as expired.
# shellcheck disable=SC2154 # set by run, store.bash and databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases
load ../../lib/coordinator
load ../../lib/tls
load ../../lib/late_proxy
load ../../lib/redis

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance int)'
	my 'create database books; create table books.account(id int primary key, balance int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address" "$my_address"
	compile_preload die_at
	compile_preload old_clock
	pg 'delete from account; insert into account values (1, 1000)'
	my 'delete from books.account; insert into books.account values (1, 1000)'
	touch old
	start_store paxosd
	printf '%s\n\tupdate %s set balance = balance %s 1\n' "ledger $pg_address" account - \
		"shop $my_address" books.account + >plan
}

teardown()
{
	[ -z "${server:-}" ] || kill "$server"
	[ -z "${store_pid:-}" ] || stop_store "$store_pid"
	[ -z "${late_url:-}${early:-}" ] || end_jobs
	[ -z "${redis_dir:-}" ] || redis_stop
}

# coordinator OPTION...
coordinator()
{
	OLD_CLOCK=$PWD/old LD_PRELOAD="$PWD/die_at.so $PWD/old_clock.so" \
		run_tool tpc-coord run --store "$store_url" --log log "$@" plan
}

# has LEDGER SHOP: assert these balances, and that no branch is prepared.
has()
{
	local money

	money=$(pg 'select balance from account; select gid from pg_prepared_xacts')/$(
		my 'select balance from books.account; xa recover')
	[ "$money" = "$1/$2" ] || fail "expected $1/$2, but there is: $money" "$(show_run)"
}

@test "tpc-coord --store: another host recovers the transaction of a dead coordinator" {
	local at host moved=0 recovered=0 committed=0

	for ((at = 12; at < 100; at += 2)); do
		DIE_AT=$at coordinator --id "at-$at"
		[ "$status" = 137 ] || break
		run_tool tpc-coord recover --store "$store_url" --log other
		assert_status 0
		moved=$(pg 'select 1000 - balance from account')
		has "$((1000 - moved))" "$((1000 + moved))"
		# The transaction commits once, and the stale log of its first host changes nothing.
		for host in other log other; do
			on "$host" run --id "at-$at" plan
			assert_status 0
		done
		recovered=$((recovered + moved - committed))
		committed=$((committed + 1))
		has "$((1000 - committed))" "$((1000 + committed))"
	done
	assert_status 0
	((recovered > 0 && recovered < committed))
	run -1 paxosctl get -s "$store_url" --prefix holdfast/tpc/begun
}

@test "tpc-coord --store: a paused coordinator cannot commit after another host has aborted" {
	local code=0

	# The shop runs first and is prepared while the ledger waits for a lock.
	printf '%s\n\tupdate %s set balance = balance %s 1\n' "shop $my_address" books.account + \
		"ledger $pg_address" account - >plan
	pg 'begin; select 1 from account for update; select pg_sleep(60)' 3>&- 4>&- &
	wait_until 20 is_asleep
	OLD_CLOCK=$PWD/old LD_PRELOAD=$PWD/old_clock.so \
		tpc-coord run --store "$store_url" --log log --id move plan >out 2>err 3>&- 4>&- &
	wait_until 20 shop_has_prepared
	kill -STOP "$!"
	run_tool tpc-coord recover --store "$store_url" --log other
	kill -CONT "$!"
	assert_status 0
	assert_output_is $'move\taborted\t-'
	wait "$!" || code=$?
	[[ $code = 1 || $code = 75 ]] # 75 if it notices first that its session was terminated
	pg "select pg_terminate_backend(pid) from pg_stat_activity where query like '%sleep(60)'"
	has 1000 1000
}

is_asleep()
{
	assert_equal "$(pg "select count(*) from pg_stat_activity where wait_event = 'PgSleep'")" 1
}

shop_has_prepared()
{
	[ -n "$(my 'xa recover')" ]
}

# Print the metric of a new serve that has no store of its own.
count_in_doubt()
{
	local server address

	address=127.0.0.1:$(free_port)
	start_serve --log log --metrics "$address"
	curl -sS "http://$address/metrics" | grep '^tpc_coord_in_doubt_transactions'
	stop_serve
}

@test "tpc-coord --store: a transaction whose store cannot be opened or reached is unfinished" {
	local at store_url

	store_url=https://127.0.0.1:$(free_port)
	make_self_signed_certificate server server
	mkfifo ready
	paxosd --new -d data -l "${store_url#https://}" --tls-cert server.pem \
		--tls-key server.key --ready-fd 9 9>ready 2>paxosd.log 3>&- 4>&- &
	server=$!
	read -r _ <ready
	export HOLDFAST_TLS_CA=$PWD/server.pem
	for ((at = 12; $(pg 'select count(*) from pg_prepared_xacts') == 0; at += 2)); do
		on log recover
		DIE_AT=$at coordinator
		assert_status 137
	done
	HOLDFAST_TLS_CA=$PWD/missing run_tool tpc-coord recover --log log
	assert_stderr_has 'cannot recover'
	assert_status 75
	make_self_signed_certificate stranger stranger
	HOLDFAST_TLS_CA=$PWD/stranger.pem run_tool tpc-coord recover --log log
	assert_stderr_has 'the store: '
	assert_status 120
	HOLDFAST_TLS_CA=$PWD/missing count_in_doubt >in-doubt
	assert_file_is in-doubt 'tpc_coord_in_doubt_transactions 1'
	on log recover
	assert_status 0
	has 1000 1000
}

@test "tpc-coord --store: a commit is durable in the log before the store forgets it" {
	needs_strace
	strace -f -s 200 -o trace tpc-coord run --store "$store_url" --log log plan
	sed -n '/COMMIT PREPARED/,$p' trace | grep -q fdatasync
}

@test "tpc-coord --store: an unreachable store aborts, and no store is used by default" {
	stop_store "$store_pid"
	coordinator
	assert_status 1
	assert_stderr_has 'connection refused'
	has 1000 1000
	HOLDFAST_STORE=$store_url run -0 tpc-coord run --log log plan
	has 999 1001
	run -64 tpc-coord run --store local: --log log plan
}

# on HOST VERB ARGUMENT...
on()
{
	run_tool tpc-coord "$2" --store "$store_url" --log "$1" "${@:3}"
}

has_no_unfinished()
{
	run -1 paxosctl get -s "$store_url" --prefix holdfast/tpc/begun
}

@test "tpc-coord --store: a name runs once on all hosts, with paxosd and etcd" {
	local kind host pid pids moved=0

	for kind in paxosd etcd; do
		if [ "$kind" = etcd ]; then
			stop_store "$store_pid"
			start_store etcd
		fi
		for host in A B; do
			on "$kind$host" run --id invoice plan
			assert_status 0
			assert_output_is $'invoice\tcommitted\t-'
		done
		pids=()
		for host in A B C D; do
			tpc-coord run --store "$store_url" --log "$kind$host" --id race plan &
			pids+=($!)
		done
		for pid in "${pids[@]}"; do
			wait "$pid"
		done
		moved=$((moved + 2))
		has $((1000 - moved)) $((1000 + moved))
		has_no_unfinished
	done
	sed 's/ 1$/ 2/' plan >larger
	on E run --id invoice larger
	assert_status 122
}

@test "tpc-coord --store: begin refuses a name that another host has used" {
	on A run --id invoice plan
	start_serve --store "$store_url" --log B
	run -122 tpc-coord begin --log B --id invoice plan
	tpc-coord commit --log B "$(tpc-coord begin --log B plan)"
	stop_serve
	server=
	on B run --id invoice plan # its own log has only the refused attempt
	assert_output_is $'invoice\tcommitted\t-'
	has 998 1002
}

@test "tpc-coord --store: an aborted attempt in the log does not hide another host's commit" {
	printf '%s\n\tselect 1 / 0\n' "ledger $pg_address" >failing
	on log run --id paid failing
	assert_status 1
	run_tool tpc-coord outcome --log log paid
	assert_status 1
	assert_stderr_has 'the name is free'
	on other run --id paid plan
	assert_status 0
	run_tool tpc-coord outcome --log log paid
	assert_status 0
	assert_output_is $'paid\tcommitted\t-'
	for decision in abort commit; do
		run_tool tpc-coord resolve --log log --reason test paid "$decision"
		assert_status 1
		assert_stderr_has 'the decision belongs to the store'
	done
	start_serve --store "$store_url" --log log
	run_tool tpc-coord abort --log log paid
	assert_status 120
	assert_stderr_has 'tpc-coord outcome'
}

# is_listed NAME STATE: succeed if this host's log has the transaction in that state.
is_listed()
{
	tpc-coord list --all --log log -t 0 2>/dev/null | grep -w "^$1.$2"
}

# has_rolled_back VERB ARGUMENT...: run the verb, and succeed unless a rollback is still pending.
has_rolled_back()
{
	run_tool tpc-coord "$@"
	[ "$status" != 75 ]
}

@test "tpc-coord --store: an unfinished rollback in the log does not hide another host's commit" {
	local await_prepare='while not exists (table pg_prepared_xacts) loop end loop'

	printf '%s\n\t%s\n' "ledger $pg_address" 'update account set balance = 0' \
		"failing $pg_address" "do 'begin $await_prepare; perform 1 / 0; end'" >plan
	DIE_BEFORE='ROLLBACK PREPARED' coordinator --id paid
	assert_status 137
	is_listed paid aborting
	printf '%s\n\tselect 1\n' "ledger $pg_address" >plan
	on other run --id paid plan
	assert_status 0
	run_tool tpc-coord resolve --log log --reason test paid abort
	assert_status 1
	assert_stderr_has 'the decision belongs to the store'
	# The server finishes the rollback while a request waits for it.
	crash_and_hold pg
	start_serve --store "$store_url" --log log
	run_tool tpc-coord abort --log log paid
	resume pg
	wait_for pg
	assert_status 75
	wait_until 120 has_rolled_back abort --log log paid
	assert_status 120
	assert_stderr_has 'tpc-coord outcome'
}

# Check that neither resolve nor abort claims that "paid" has aborted.
assert_does_not_confirm_abort()
{
	run_tool tpc-coord resolve --log log --reason test paid abort
	assert_status 1
	assert_stderr_has 'the decision belongs to the store'
	start_serve --store "$store_url" --log log
	run_tool tpc-coord abort --log log paid
	assert_status 120
}

# assert_refers_to_store: kill the server and the paused store, commit the name on another host, and
# check that this host does not confirm an abort.
assert_refers_to_store()
{
	kill -KILL "$server"
	wait "$server" || :
	server=
	restart_store
	on other run --id paid plan
	assert_status 0
	tpc-coord recover --store "$store_url" --log log
	assert_does_not_confirm_abort
}

@test "tpc-coord --store: a begin that missed the store does not hide another host's commit" {
	start_serve --store "$store_url" --log log
	kill -STOP "$store_pid"
	run ! tpc-coord begin --log log --id paid -t 1 plan
	wait_until 60 is_listed paid aborted
	assert_refers_to_store
}

@test "tpc-coord --store: a begin that a crash cut short does not hide another host's commit" {
	printf '%s\n\tselect 1\n' "ledger $pg_address" >plan
	start_serve --store "$store_url" --log log
	kill -STOP "$store_pid"
	tpc-coord begin --log log --id paid plan 3>&- 4>&- &
	wait_until 60 is_listed paid '[a-z]*'
	assert_refers_to_store
}

@test "tpc-coord --store: a forgotten rollback does not hide another host's commit" {
	local await_prepare='while not exists (table pg_prepared_xacts) loop end loop'

	printf '%s\n\t%s\n' "ledger $pg_address" 'update account set balance = 0' \
		"failing $pg_address" "do 'begin $await_prepare; perform 1 / 0; end'" >plan
	DIE_BEFORE='ROLLBACK PREPARED' coordinator --id paid
	assert_status 137
	printf '%s\n\tselect 1\n' "ledger $pg_address" >plan
	on other run --id paid plan
	assert_status 0
	tpc-coord forget --unfinished --log log paid
	assert_does_not_confirm_abort
}

@test "tpc-coord --store: an old copy of the log does not hide another host's commit" {
	printf '%s\n\tselect 1\n' "ledger $pg_address" >plan
	start_serve --store "$store_url" --log log
	tpc-coord begin --log log --id paid plan
	mkdir copy
	find log -type f -exec cp --parents {} copy \;
	run -75 tpc-coord exec --log log paid ledger "do 'begin raise serialization_failure; end'"
	stop_serve
	server=
	cp -R copy/log .
	on other run --id paid plan
	assert_status 0
	tpc-coord recover --store "$store_url" --log log
	assert_does_not_confirm_abort
}

@test "tpc-coord --store: a commit without PostgreSQL can be repeated in its namespace" {
	redis_start
	store_url="$STORE?namespace=shop"
	sed -i 1,2d plan
	for _ in 1 2; do
		on log run --id paid plan
		assert_status 0
	done
	has 1000 1001
}

@test "tpc-coord --store: the outcome of a name is not guessed while the store is down" {
	on A run --id invoice plan
	stop_store "$store_pid"
	on B run --id invoice plan
	assert_status 69
	assert_output_is ''
	assert_stderr_has 'hint: repeat the command, with the same --id and --store, when the store'
}

@test "tpc-coord --store: recover names a store that is down once in each message" {
	stop_store "$store_pid"
	on B recover
	assert_status 75
	assert_stderr_has "cannot list the transactions in the store: $store_url"
	run -1 grep -- "$store_url.*$store_url" <<<"$stderr"
}

@test "tpc-coord --store: a configured store does not hide a log that is missing" {
	export HOLDFAST_STORE=$store_url
	run_tool tpc-coord recover --log absent
	assert_status 66
	[ ! -e absent ]
	assert_stderr_has 'hint: mount the log'
	eval "${stderr##*run: }"
	tpc-coord recover --log absent
}

@test "tpc-coord --store: a database that is down leaves no unfinished transaction in the store" {
	allow_participants "${pg_address/port=5439/port=1}"
	sed -i 's/port=5439/port=1/' plan
	coordinator
	assert_status 75
	has_no_unfinished
	coordinator --id down
	assert_status 75
	has_no_unfinished
	on other recover
	assert_status 0
	on other run --id down plan
	assert_status 75
	assert_stderr_has 'aborted: ledger: connection to server' # the name was free
}

is_stopped()
{
	grep -q '^State:.T' "/proc/$1/status"
}

@test "tpc-coord --store: recover ends a transaction in the store that the log has ended" {
	STOP_BEFORE='COMMIT PREPARED' LD_PRELOAD=$PWD/die_at.so \
		tpc-coord run --store "$store_url" --log log plan 3>&- 4>&- &
	wait_until 60 is_stopped "$!"
	kill -STOP "$store_pid"
	kill -CONT "$!"
	wait_until 60 sh -c 'tpc-coord dump --log log | grep -qw end'
	kill -KILL "$!" || : # it may already have given up on the store
	wait "$!" || :
	kill -CONT "$store_pid"
	paxosctl get -s "$store_url" --prefix holdfast/tpc/begun >/dev/null
	on log recover
	assert_status 0
	has_no_unfinished
	has 999 1001
}

@test "tpc-coord --store: recover fails if it cannot record the end of a transaction" {
	local log

	start_late_proxy "$store_url"
	for log in log other; do
		store_url=$late_url DIE_BEFORE='COMMIT PREPARED' coordinator
		assert_status 137
		late_rule refuse 'request_?[dD]elete' 0 1000
		store_url=$late_url on "$log" recover
		assert_stderr_has 'cannot record its completion'
		assert_status 75
		late_reset
		store_url=$late_url on "$log" recover
		assert_status 0
		has_no_unfinished
	done
	has 998 1002
}

@test "tpc-coord --store: a transaction ends although the shared lease is full" {
	local lease

	redis_start
	store_url=$STORE
	unset STORE
	on log run --id first plan
	assert_status 0
	# Fill the lease's index directly, which is much faster than 5,000 transactions.
	lease=$(redis_cli primary zrange '{holdfast}:attached' 0 -1 | grep -a name/first)
	redis_cli primary eval \
		'for i = 1, 10000 do redis.call("ZADD", KEYS[1], 0, ARGV[1] .. ":" .. i) end' \
		1 '{holdfast}:attached' "${lease%%:*}"
	on log run --id second plan
	assert_status 0
	assert_stderr_is ''
	has_no_unfinished
}

@test "tpc-coord --store: forget --unfinished ends the transaction in the store too" {
	DIE_BEFORE='COMMIT PREPARED' coordinator --id abandoned
	assert_status 137
	tpc-coord forget --unfinished --log log abandoned
	has_no_unfinished
	on other run --id abandoned plan
	assert_status 0
	on other recover
	assert_status 65
	assert_stderr_has 'mixed or abandoned'
	for branch in $(tpc-coord orphans --list --log log | cut -f 1); do
		case $branch in
		*.0.abandoned) address=$pg_address ;;
		*) address=$my_address ;;
		esac
		tpc-coord resolve "$branch" commit --at "$address" --reason test
	done
	has 999 1001
}

@test "tpc-coord --store: a writer to the store cannot make recover run a program" {
	local key=holdfast/tpc/begun/tpc.0000000000000001.1.0.0.0.x address=exec:$PWD/evil

	printf '#!/bin/sh\ntouch "%s/ran"\n' "$PWD" >evil
	chmod +x evil
	paxosctl put -s "$store_url" "holdfast/tpc/participant/$address" ''
	# An overdue transaction "x" whose one participant "a" claims to be the server "s".
	{
		printf '\2'
		head -c 45 /dev/zero
		printf '\0\0\0\1x\0\1\1\0\0\0\1a\0\0\0%b%s\0\0\0\1s\0\0\0\0' \
			"\\x$(printf %x "${#address}")" "$address"
	} | paxosctl put -s "$store_url" "$key"
	on other recover
	assert_stderr_has 'cannot recover x: a is not a database server'
	run_tool tpc-coord list --store "$store_url"
	assert_output_has overdue
	run -1 tpc-coord orphans --store "$store_url"
	run_tool tpc-coord resolve --store "$store_url" --reason test x abort
	assert_stderr_has 'a is not a database server'
	[ ! -e ran ]
}

# later VERB ARGUMENT...: run a verb on the log, after the default retention period.
later()
{
	FIXED_CLOCK=$((EPOCHSECONDS + 31 * 86400)) LD_PRELOAD=$PWD/fixed_clock.so \
		run_tool tpc-coord "$1" --log log "${@:2}"
}

@test "tpc-coord --store: the log reports a commit that has expired from the store" {
	coordinator --id old
	assert_status 0
	paxosctl del -s "$store_url" --prefix holdfast/tpc/
	run_tool tpc-coord outcome --log log old
	assert_status 0
	assert_output_has committed
}

@test "tpc-coord --store: an expired decision is not presumed aborted" {
	local decision hint="tpc-coord forget --unfinished --log $PWD/log old"

	compile_preload fixed_clock
	printf 'ledger %s\n\tselect 1\n' "$pg_address" >plan
	DIE_BEFORE='RESET ROLE' coordinator --id old
	assert_status 137
	paxosctl del -s "$store_url" --prefix holdfast/tpc/
	run_tool tpc-coord list --log log
	assert_output_has asking
	later outcome old
	assert_status 123
	assert_output_has $'old\tunknown'
	assert_stderr_has "$hint"
	later list
	assert_output_has unknown
	for decision in commit abort; do
		later resolve --reason test old "$decision"
		assert_status 1
		assert_stderr_has "$hint"
	done
	later recover
	assert_status 123
	assert_stderr_has "$hint"
	later run --store "$store_url" --timeout 1h --id old plan
	assert_status 123
	assert_stderr_has "$hint"
	FIXED_CLOCK=$((EPOCHSECONDS + 31 * 86400)) LD_PRELOAD=$PWD/fixed_clock.so \
		start_serve --log log --store "$store_url"
	run_tool tpc-coord forget --unfinished --log log old
	assert_status 1
	assert_stderr_has 'stop tpc-coord serve'
	run_tool tpc-coord commit --log log old
	assert_output_has $'old\tunknown'
	assert_status 123
	stop_serve
	server=
	tpc-coord forget --unfinished --log log old
	on log run --id old plan
	assert_output_is $'old\tunknown\t-'
	assert_status 123
	run -123 tpc-coord outcome --log log old
	run_tool tpc-coord list --all --log log
	assert_output_has unknown
	on log recover
	assert_status 0
}

@test "tpc-coord serve --store: an expired decision in another log is reported as unknown" {
	compile_preload fixed_clock
	printf 'ledger %s\n\tselect 1\n' "$pg_address" >plan
	FIXED_CLOCK=$((EPOCHSECONDS + 31 * 86400)) LD_PRELOAD=$PWD/fixed_clock.so \
		start_serve --log log --every 1h
	DIE_BEFORE='RESET ROLE' coordinator --id old
	assert_status 137
	paxosctl del -s "$store_url" --prefix holdfast/tpc/
	run_tool tpc-coord commit --log log old
	assert_output_has $'old\tunknown'
	assert_status 123
}

@test "tpc-coord --store: recover and orphans tell how to retire a database that is gone" {
	on log run --id last plan
	assert_status 0
	rm "$XDG_CONFIG_HOME/holdfast/tpc-coord-participants.conf"
	allow_participants "$my_address"
	on other recover
	assert_status 75
	assert_stderr_has 'forget --participant --store'
	run_tool tpc-coord orphans --store "$store_url"
	assert_stderr_has 'forget --participant --store'
	tpc-coord forget --participant --store "$store_url" "$pg_address"
	on other recover
	assert_status 0
	assert_stderr_is ''
}

@test "tpc-coord --store: a hook in the log does not inherit the store password" {
	cat >hook <<-'END'
		#!/bin/sh
		echo "${HOLDFAST_USER:-none}" >>seen
		case $1 in list | status) echo tpc-answer: unsupported ;; esac
		[ "$1:$TPC_ATTEMPT" != commit:1 ] || kill -KILL $PPID
	END
	chmod +x hook
	printf 'mail exec:./hook\n\tx\n' >plan
	run -137 tpc-coord run --log log plan
	: >seen
	HOLDFAST_USER=backup:secret on log recover
	assert_status 0
	assert_equal "$(sort -u seen)" none
}

@test "tpc-coord --store: an address with a password is refused, and never reaches the store" {
	local uri="pg:postgres://test%s@/postgres?host=$db_dir&port=5439%s"

	start_serve --store "$store_url" --log served
	# shellcheck disable=SC2059 # a format
	for address in "$pg_address password=secret" "$pg_address sslpassword = 'a secret'" \
		"$(printf "$uri" :secret '')" "$(printf "$uri" '' '&pass%77ord=secret')"; do
		allow_participants "$address"
		printf 'ledger %s\n\tselect 1\n' "$address" >plan
		on log run plan
		assert_status 65
		assert_stderr_has 'cannot contain a password'
		run -65 tpc-coord begin --log served plan
	done
	run -1 paxosctl get -s "$store_url" --prefix holdfast/tpc/
	tpc-coord run --log log plan
	allow_participants "$pg_address application_name=password"
	on log run - <<<"ledger $pg_address application_name=password"$'\n\tselect 1'
	assert_status 0
}

@test "tpc-coord --store: participants that only this host can finish are refused" {
	local address

	for address in file:. sqlite:lite.db exec:./hook; do
		printf 'other %s\n' "$address" | cat plan - >refused
		on log run --id x refused
		assert_status 65
		assert_stderr_has 'other: cannot use this participant with --store'
		assert_stderr_has 'hint: '
	done
	start_serve --store "$store_url" --log log
	run -65 tpc-coord begin --log log --id x refused
	run -1 paxosctl get -s "$store_url" --prefix holdfast/tpc/
}

# is_sleeping: succeed if a session of PostgreSQL is in pg_sleep.
is_sleeping()
{
	[ -n "$(pg "select 1 from pg_stat_activity where wait_event = 'PgSleep'")" ]
}

@test "tpc-coord --store: a signal ends the wait for a host that has claimed the name first" {
	local call=(tpc-coord run --store "$store_url" --id x --retries 2 --timeout 2m plan)
	local postmaster late

	printf 'ledger %s\n\tselect pg_sleep(100)\n' "$pg_address" >plan
	# The late host finds the name free, but cannot claim it before PostgreSQL has answered.
	postmaster=$(pg "select pg_read_file('postmaster.pid')" | sed -n 1p)
	kill -STOP "$postmaster"
	HOLDFAST_TRACE=1 "${call[@]}" --log late 2>trace 3>&- &
	late=$!
	wait_until 60 grep -qs tpc/name/x trace || :
	kill -STOP "$late" || :
	kill -CONT "$postmaster"
	"${call[@]}" --log early 3>&- &
	early=$!
	wait_until 60 is_sleeping
	kill -CONT "$late"
	# shellcheck disable=SC2016 # a program for awk
	wait_until 60 awk '/store-request/ { n++ } END { exit n < 20 }' trace

	kill -TERM "$late"
	wait_until 30 grep -q 'another host is running' trace
	assert_job_status "$late" 75
	kill -TERM "$early"
	assert_job_status "$early" 1
}

@test "tpc-coord --store: recover fails while a transaction is not due for takeover" {
	DIE_BEFORE='COMMIT PREPARED' coordinator --timeout 1d
	on other recover
	assert_status 75
	assert_stderr_has 'not due for takeover'
	assert_equal "$(pg 'select count(*) from pg_prepared_xacts')" 1
	tpc-coord orphans -t 60 --older 1d --store "$store_url"
	tpc-coord recover --log log
	has 999 1001
}

@test "tpc-coord --store: a branch of an unfinished commit does not count as reappeared" {
	on log run plan # the store now lists the participants
	assert_status 0
	DIE_BEFORE='COMMIT PREPARED' coordinator --timeout 1d
	assert_status 137
	on other recover
	tpc-coord recover --log log
	assert_status 75
	[[ $stderr != *reappeared* ]] || fail "$(show_run)"
	has 998 1002
}

@test "tpc-coord --store: a log does not answer for a name in another namespace" {
	on log run --id move plan
	assert_status 0
	store_url="$store_url?namespace=staging" on log run --id move plan
	assert_status 122
	assert_stderr_has 'another namespace'
}

@test "tpc-coord --store: forget has an unknown outcome if the store does not confirm it" {
	start_late_proxy "$store_url"
	store_url=$late_url DIE_BEFORE='COMMIT PREPARED' coordinator --id abandoned
	late_rule lose 'request_?[dD]elete' 0 1000
	run_tool tpc-coord forget --unfinished --log log abandoned
	late_reset
	tpc-coord recover --log log
	assert_status 120
	has 999 1001
}

@test "tpc-coord --store: recover fails if it cannot find or commit a branch that has reappeared" {
	local address=${pg_address/user=test/user=clerk} branch

	pg 'create user clerk; grant all on account to clerk'
	allow_participants "$address"
	sed -i 's/user=test/user=clerk/' plan
	DIE_BEFORE='COMMIT PREPARED' coordinator
	branch=$(pg 'select gid from pg_prepared_xacts')
	tpc-coord recover --log log

	start_late_proxy "$store_url"
	late_rule refuse tpc/participant 0 1000
	store_url=$late_url on other recover
	assert_status 75
	assert_stderr_has 'cannot look for reappeared branches'

	pg "begin; prepare transaction '$branch'" # clerk may not commit the branch of another role
	on other recover
	pg "rollback prepared '$branch'"
	assert_status 75
	assert_stderr_has 'permission denied'
}
