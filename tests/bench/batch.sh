# Benchmarks of once each. Sourced by dev/bench/bench, which defines row.
# shellcheck shell=sh disable=SC2154

limit_rounds 3
# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh
# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

for_tool once
if [ "$mode" = --write ]; then
	batch_few=1000 batch_many=20000 batch_done=10000
else
	batch_few=2 batch_many=8 batch_done=40
fi

# Each round needs a prefix of its own, or it would only skip items. Process IDs can repeat.
# shellcheck disable=SC2016 # expanded in each round
new_prefix='key=$(date +%s%N)'
parallel="PARALLEL_HOME=$bench_dir PARALLEL_SHELL=/bin/sh parallel -j 4"

# batch_row METRIC CLAIM COUNT PLACE URL PEER-NAME PEER: the command is echo, whose output shows
# that the work was done. A script would dilute the difference.
batch_row() {
	row "$1" "$2" "$3 items with once each, four at a time, on $4" \
		"$new_prefix; seq $3 |
			once each -q -j 4 -s $5 \$key -- /bin/echo >>$our_job.tally" \
		"$6" "$new_prefix; seq $3 | $7 >>$peer_job.tally"
	expect_jobs "$((row_runs * $3))"
}

# local_row METRIC CLAIM COUNT PEER-NAME PEER
local_row() {
	batch_row "$1" "$2" "$3" 'a local store' "local:$bench_dir/batch.db" "$4" "$5"
}

# joblog_rows COUNT
joblog_rows() {
	local_row wall 3 "$1" 'parallel --joblog --resume' "$with_joblog"
	same_row cpu 3
}

# A long list shows whether the cost of an item grows. One round takes more than a minute.
long_rows() {
	usual_rounds=$rounds rounds=1 warmups=0 row_runs=1
	joblog_rows "$batch_many"
	rounds=$usual_rounds warmups=1 row_runs=$((rounds + warmups))
}

# skip_row: repeat a batch that is done. parallel gets the log that it would have written.
skip_row() {
	skip="once each -q -j 100 --no-sync -s local:$bench_dir/done.db b -- $our_job"
	seq "$batch_done" >"$bench_dir/items"
	$skip <"$bench_dir/items" || failed 'the first call of the finished batch'
	expect_count 'the number of items' "$(wc -l <"$our_job.tally")" "$batch_done"
	: >"$our_job.tally"
	awk -v OFS='\t' -v job="$peer_job" '
		NR == 1 { print "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal" }
		{ print NR, ":", 1, 0, 0, 0, 0, 0, job " " $0 }' \
		"$bench_dir/items" >"$bench_dir/done"
	row wall 1 "skipping $batch_done finished items with once each" "$skip <$bench_dir/items" \
		'parallel --joblog --resume' \
		"$parallel --joblog $bench_dir/done --resume $peer_job <$bench_dir/items"
	expect_jobs 0
}

if uses parallel xargs; then
	with_joblog="$parallel --joblog $bench_dir/joblog.\$key --resume /bin/echo"
	joblog_rows "$batch_few"
	budget long_rows
	local_row wall - "$batch_few" 'xargs -P' 'xargs -P 4 -n 1 /bin/echo'
	same_row cpu 0.6
	skip_row
	# Starting the servers would make the short run several times longer.
	if [ "$mode" = --write ] && uses postgres && start_servers postgres; then
		batch_row wall - "$batch_few" PostgreSQL "$empty_url" \
			'parallel --joblog --resume' "$with_joblog"
		budget batch_row wall 5 "$batch_few" PostgreSQL "$empty_url" \
			'xargs -P with once for each item' \
			"xargs -P 4 -I {} once -q -s $empty_url \$key/{} -- /bin/echo {}"
		stop_servers
	fi
fi
