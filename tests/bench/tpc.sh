# Benchmarks of tpc-coord. Sourced by dev/bench/bench, which defines row. The baselines run the same
# statements without a coordinator, either through the database clients in a script or from one
# process. The databases sync their commits, and every two-phase commit syncs its decision.
# shellcheck shell=sh disable=SC2154

# transfer_row COUNT ROW-ARGUMENT...: add a row whose commands make COUNT transfers each, and
# confirm that both databases have committed all of them.
transfer_row() {
	tpc_balance=$((tpc_balance + 2 * $1 * (rounds + 1)))
	shift
	row "$@"
	set -- "$3: the balance in" 'SELECT balance FROM account'
	must_equal "$1 PostgreSQL" "-$tpc_balance" "$(psql -XAt "$tpc_address" -c "$2")"
	must_equal "$1 MariaDB" "$tpc_balance" \
		"$(mariadb --defaults-file="$tpc_dir/my.cnf" -N -B -e "$2")"
}

tpc_balance=0 tpc_count=200 tpc_logs=10 tpc_left=1000 tpc_sessions=32 tpc_slow=80
[ "$mode" = --write ] || tpc_count=5 tpc_logs=2 tpc_left=5 tpc_sessions=2 tpc_slow=8
for_tool tpc-coord
if uses mariadbd postgres; then
	mkfifo "$bench_dir/tpc.ready" "$bench_dir/tpc.stop"
	db_sync=on bash tests/bench/databases.bash "$bench_dir/tpc.ready" "$bench_dir/tpc.stop" &
	tpc_databases=$!
	read -r tpc_dir <"$bench_dir/tpc.ready"
	tpc_address="host=$tpc_dir port=5439 user=test dbname=postgres"
	printf '%s\n\tUPDATE account SET balance = balance %s 1 WHERE id = 1;\n' \
		"ledger pg:$tpc_address" - "shop mysql:$tpc_dir/my.cnf" + >"$bench_dir/tpc.plan"
	tpc_bound='UPDATE account SET balance = balance %s :one WHERE id = :one;'
	echo ':one integer' >"$bench_dir/bound.plan"
	printf "%s\n\t$tpc_bound\n\t"'\\expect 1\n' \
		"ledger pg:$tpc_address" - "shop mysql:$tpc_dir/my.cnf" + >>"$bench_dir/bound.plan"
	tpc_loop='for i in 1 2 3 4 5 6 7 8 9 10; do'

	# The equivalent script: prepare, verify that the branch is listed, log the decision,
	# commit.
	cat >"$bench_dir/tpc.script" <<-END
		psql="psql -XqAt -v ON_ERROR_STOP=1"
		mariadb="mariadb --defaults-file=$tpc_dir/my.cnf -N -B"
		\$psql "$tpc_address" -c "BEGIN" -c \
			"UPDATE account SET balance = balance - 1 WHERE id = 1" \
			-c "PREPARE TRANSACTION 's'" \
			-c "SELECT 1 FROM pg_prepared_xacts WHERE gid = 's'" | grep -q 1 &&
		\$mariadb -e "XA START 's'; UPDATE account SET balance = balance + 1 WHERE id = 1;
			XA END 's'; XA PREPARE 's'; XA RECOVER" | grep -q s &&
		echo commit s >>$bench_dir/tpc.log && sync -d $bench_dir/tpc.log &&
		\$psql "$tpc_address" -c "COMMIT PREPARED 's'" && \$mariadb -e "XA COMMIT 's'"
	END
	transfer_row 10 wall 2 '10 transactions over PostgreSQL and MariaDB by tpc-coord run' \
		"$tpc_loop tpc-coord run --log $bench_dir/tpc $bench_dir/tpc.plan || exit; done" \
		'psql and mariadb in a script' "$tpc_loop sh $bench_dir/tpc.script || exit 1; done"

	# Each shard is a schema. The work changes a table, so that every shard has to prepare.
	seq 64 >"$bench_dir/shards"
	sed 's/.*/CREATE SCHEMA shard&; CREATE TABLE shard&.orders (id int);/' "$bench_dir/shards" |
		psql -Xq1 "$tpc_address" -f -
	echo 'ALTER TABLE orders ADD COLUMN note text; SELECT pg_sleep(1);' >"$bench_dir/shards.sql"
	echo "shard@$bench_dir/shards pg:$tpc_address options=-csearch_path=shard{}" \
		"< $bench_dir/shards.sql" >"$bench_dir/shards.plan"
	budget limit 'a migration of 64 shards with one second of work each' 3 \
		"tpc-coord run --log $bench_dir/tpc $bench_dir/shards.plan"

	mkfifo "$bench_dir/tpc.serving"
	tpc-coord serve --log "$bench_dir/tpc" --ready-fd 3 3>"$bench_dir/tpc.serving" \
		2>"$bench_dir/tpc.serve.log" &
	tpc_serve=$!
	read -r _ <"$bench_dir/tpc.serving"
	tpc="${HOLDFAST_BUILD:-build/release}/tests/lib/transactions"
	tpc_served="$tpc serve $bench_dir/tpc/socket $bench_dir"
	tpc_by_hand="'$tpc_address' $tpc_dir/my.cnf $tpc_count"
	# tpc-coord logs in for each transaction, and may take 15% more time than a peer that does.
	transfer_row "$tpc_count" wall 0.87 "$tpc_count transactions by tpc-coord serve" \
		"$tpc_served/tpc.plan $tpc_count 1" \
		'two-phase commit by hand on new sessions, with a log' \
		"$tpc login $tpc_by_hand $bench_dir/decision"
	transfer_row "$tpc_count" wall - "$tpc_count transactions by tpc-coord serve" \
		"$tpc_served/tpc.plan $tpc_count 1" \
		'two-phase commit by hand on open sessions, with a log' \
		"$tpc bare $tpc_by_hand $bench_dir/decision"
	transfer_row "$tpc_count" wall - "$tpc_count transactions by tpc-coord serve" \
		"$tpc_served/tpc.plan $tpc_count 1" \
		'a plain commit in each database (not atomic)' "$tpc plain $tpc_by_hand"
	budget row wall 0.91 "$tpc_count transactions with parameters and row checks" \
		"$tpc_served/bound.plan $tpc_count 1" \
		'without them' "$tpc_served/tpc.plan $tpc_count 1"

	# The quick hooks do nothing. The slow hooks wait, like hooks that call a service.
	syncs=${HOLDFAST_BUILD:-build/release}/tests/lib/syncs
	for tpc_hook in quick slow; do
		# shellcheck disable=SC2016
		printf '#!/bin/sh\n[ "$1" != list ] || echo tpc-answer: unsupported\n' \
			>"$bench_dir/$tpc_hook"
		chmod +x "$bench_dir/$tpc_hook"
		printf "%s exec:$bench_dir/$tpc_hook\n\tx\n" a b \
			>"$bench_dir/$tpc_hook.plan"
	done
	echo 'timeout 0.02 tail -f /dev/null; exit 0' >>"$bench_dir/slow"
	tpc_quick="$bench_dir/quick x </dev/null"
	budget row wall 0.77 '100 transactions over two hooks' \
		"$tpc_served/quick.plan 100 1" '400 hook runs and 100 syncs' \
		"$tpc_loop $tpc_loop $tpc_quick; $tpc_quick; $tpc_quick; $tpc_quick
			$syncs $bench_dir/syncs 1; done; done"
	budget row wall 3 "$tpc_slow transactions over two hooks that wait 20 ms, 8 in parallel" \
		"$tpc_served/slow.plan $tpc_slow 8" 'one at a time' \
		"$tpc_served/slow.plan $tpc_slow 1"
	kill "$tpc_serve"
	wait "$tpc_serve"

	# Measure the recovery after a coordinator was killed.
	mkdir "$bench_dir/papers" "$bench_dir/hook" "$bench_dir/files" "$bench_dir/inserts"
	cat >"$bench_dir/keeper" <<-END
		#!/bin/sh
		cd $bench_dir/hook || exit 1
		case \$1 in
		prepare) : >"\$2" ;;
		commit | rollback) rm -f "\$2" ;;
		commit-many) cut -f 1 >"ids.\$\$" && xargs rm <"ids.\$\$" &&
			cat "ids.\$\$" ;;
		list) ls ;;
		*) echo 'tpc-answer: unsupported' ;;
		esac
	END
	chmod +x "$bench_dir/keeper"
	printf '%s\n' "papers file:$bench_dir/papers" "	put % /etc/hostname" \
		"hook exec:$bench_dir/keeper" '	x' >"$bench_dir/files.plan"
	printf '%s\n\tINSERT INTO moved VALUES (\047%%\047)\n' "ledger pg:$tpc_address" \
		"shop mysql:$tpc_dir/my.cnf" >"$bench_dir/inserts.plan"
	budget bash tests/bench/leave.bash "$bench_dir/files" "$bench_dir/files.plan" \
		"$tpc_logs" "$tpc_left"
	budget limit "recovery of $((tpc_logs * tpc_left)) transactions over files and a hook" 10 \
		"tpc-coord recover --log $bench_dir/files/left"
	budget bash tests/bench/leave.bash "$bench_dir/inserts" "$bench_dir/inserts.plan" \
		"$tpc_sessions" "$tpc_sessions"
	budget limit "recovery of $((tpc_sessions * tpc_sessions)) database transactions" 10 \
		"tpc-coord recover --log $bench_dir/inserts/left"
	echo >"$bench_dir/tpc.stop"
	wait "$tpc_databases"
fi
