#!/usr/bin/env bats
# Kills coordinators and databases at random while they run transfers, four at a time. For a longer
# run, set TPC_TRANSACTIONS=500. Set SEED to repeat the random choices.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases

setup_file()
{
	start_databases
	pg 'create table account(id int primary key, balance int);
		insert into account select i, 1000 from generate_series(0, 7) i;
		create table moved(gid text primary key)'
	my 'create database books; use books; create table account(id int primary key, balance int);
		insert into account select seq, 1000 from seq_0_to_7;
		create table moved(gid varchar(64) primary key)'
}

teardown_file()
{
	stop_databases
}

# write_plan N: write the plan of transfer N, which also records its ID in both databases.
write_plan()
{
	printf '%s\n\tupdate %s set balance = balance %s 1 where id = %d;\n\t%s\n' \
		"ledger $pg_address" account - "$(($1 % 8))" "insert into moved values ('t$1')" \
		"shop $my_address" books.account + "$(($1 % 8))" \
		"insert into books.moved values ('t$1')" >"plan-$1"
}

# transact N: run transfer N and write its exit status to status-N.
transact()
{
	local code=0

	(echo "$BASHPID" >"pid-$1" &&
		exec tpc-coord run -t 10s --log log --id "t$1" "plan-$1" >>out 2>>err) || code=$?
	rm "pid-$1"
	echo "$code" >"status-$1"
}

kill_something()
{
	local victim

	case $((RANDOM % 10)) in
	0) crash pg && wait_for pg ;;
	1) crash my && wait_for my ;;
	*)
		victim=$(cat pid-* 2>/dev/null | shuf -n 1 --random-source=<(yes "$RANDOM"))
		kill -KILL "${victim:-none}" 2>/dev/null || true
		;;
	esac
}

is_recovered()
{
	tpc-coord recover -t 5s --log log
}

@test "tpc-coord: every transfer is applied once or not at all under random kills" {
	local i code count=${TPC_TRANSACTIONS:-50}

	RANDOM=${SEED:-1}
	echo "seed: ${SEED:-1}"
	for ((i = 1; i <= count; i++)); do
		write_plan "$i"
		transact "$i" 3>&- 4>&- &
		((i % 4 == 0)) || continue
		kill_something
		while (($(jobs -r | wc -l) > 3)); do wait -n || true; done
	done
	wait_for_jobs
	wait_for pg my
	wait_until 60 is_recovered
	for ((i = 1; i <= count; i++)); do
		code=$(cat "status-$i")
		# If the outcome is unknown, a retry reports it or runs the transaction.
		[[ $code == [01] || $code == 124 ]] || transact "$i"
		[ "$(cat "status-$i")" != 0 ] || echo "t$i"
	done | sort >committed
	pg 'select gid from moved' | sort >in_ledger
	my 'select gid from books.moved' | sort >in_shop
	diff committed in_ledger
	diff committed in_shop
	assert_equal "$(pg 'select sum(balance) from account')" "$((8000 - $(wc -l <committed)))"
	assert_equal "$(my 'select sum(balance) from books.account')" \
		"$((8000 + $(wc -l <committed)))"
	assert_no_output pg 'select gid from pg_prepared_xacts'
	assert_no_output my 'xa recover'
	(($(wc -l <committed) > count / 4)) || fail "$(sort err | uniq -c | sort -rn | head -n 20)"
	echo "$(wc -l <committed) of $count committed, $(cat status-* | sort | uniq -c | xargs)"
}
