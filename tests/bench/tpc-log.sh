# Measures how the cost of a call of tpc-coord grows with the age of its log. Sourced by
# dev/bench/bench, which defines row. That cost rises and falls between compactions, so the rounds
# together span more than one of those intervals.
# shellcheck shell=sh disable=SC2154

wants_budgets || return 0
log_age=100000 log_calls=300
[ "$mode" = --write ] || log_age=40 log_calls=2
for_tool tpc-coord
if uses mariadbd postgres; then
	log_dir=$bench_dir/tpc-log
	mkdir "$log_dir"
	mkfifo "$log_dir/ready" "$log_dir/stop" "$log_dir/serving"
	bash tests/bench/databases.bash "$log_dir/ready" "$log_dir/stop" &
	log_databases=$!
	read -r log_sockets <"$log_dir/ready"
	log_address="host=$log_sockets port=5439 user=test dbname=postgres"
	printf '%s\n\tINSERT INTO moved VALUES (1)\n' "ledger pg:$log_address" \
		"shop mysql:$log_sockets/my.cnf" >"$log_dir/plan"

	tpc-coord serve --log "$log_dir/old" --ready-fd 3 3>"$log_dir/serving" 2>"$log_dir/served" &
	log_serve=$!
	read -r _ <"$log_dir/serving"
	"${HOLDFAST_BUILD:-build/release}/tests/lib/transactions" serve "$log_dir/old/socket" \
		"$log_dir/plan" "$log_age" 8 || failed 'filling the log'
	kill "$log_serve"
	wait "$log_serve"

	log_run="tpc-coord run --id \$round-\$i $log_dir/plan --log $log_dir"
	log_round="round=\$(date +%s%N);"
	budget row cpu 0.4 "$log_calls named transactions in a log that has had $log_age" \
		"$log_round $(repeated "$log_calls" "$log_run/old")" 'the same in a new log' \
		"$log_round $(repeated "$log_calls" "$log_run/new")" "rm -rf $log_dir/new"
	must_equal 'the committed rows' $((log_age + 2 * log_calls * (rounds + 1))) \
		"$(psql -XAt "$log_address" -c 'SELECT count(*) FROM moved')"
	echo >"$log_dir/stop"
	wait "$log_databases"
fi
