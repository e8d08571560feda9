# Benchmarks of a PostgreSQL store behind a pool, and at a round trip of 20 ms. Sourced by
# dev/bench/bench, which defines row. The runbook at that distance is in runbook.sh.
# shellcheck shell=sh disable=SC2154

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh
# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

remote_calls=20 remote_items=400
[ "$mode" = --write ] || remote_calls=2 remote_items=8

# lock_row PLACE: a lock of the transaction, unlike one of the session, also works through a pool.
lock_row() {
	for_tool dlock
	printf '%s\n' "BEGIN \\; SELECT pg_advisory_xact_lock(hashtext('bench'));" "\\! $peer_job" \
		'COMMIT;' >"$bench_dir/lock.sql"
	row wall - "$remote_calls commands under dlock, on PostgreSQL $1" \
		"$(repeated "$remote_calls" "dlock -s $empty_url bench -- $our_job")" \
		'psql with an advisory lock' \
		"$(repeated "$remote_calls" "$(psql_script "$bench_dir/lock.sql")")"
	expect_jobs "$((row_runs * remote_calls))"
}

if uses postgres psql pgbouncer && start_servers pgbouncer; then
	lock_row 'through PgBouncer'
	stop_servers
fi

if uses postgres psql parallel && start_servers distant; then
	lock_row 'at a round trip of 20 ms'
	for_tool once
	# shellcheck disable=SC2016 # expanded in each round
	remote_list='key=$(date +%s%N); seq '$remote_items
	row wall - \
		"$remote_items items with once each, four at a time, at a round trip of 20 ms" \
		"$remote_list | once each -q -j 4 -s $empty_url \$key -- $our_job" \
		'parallel --joblog --resume' \
		"$remote_list | PARALLEL_HOME=$bench_dir PARALLEL_SHELL=/bin/sh \
			parallel -j 4 --joblog $bench_dir/joblog.\$key --resume $peer_job"
	expect_jobs "$((row_runs * remote_items))"
	stop_servers
fi
