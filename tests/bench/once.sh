# Benchmarks of once. Sourced by dev/bench/bench, which defines row.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh
# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

if [ "$mode" = --write ]; then
	once_calls=20 once_steps=100 once_finished=1000
else
	once_calls=2 once_steps=2 once_finished=2
fi

# Each round needs keys of its own, or it would only replay results. Process IDs can repeat.
# shellcheck disable=SC2016 # expanded in each round
new_key='key=$(date +%s%N)'

# The peer is the usual shell idiom: under flock(1), run the command unless a marker file exists.
# Unlike once, it syncs nothing and does not keep the output.
# marker_row TITLE KEY [OPTION]
marker_row() {
	ours="once -q ${3:-} -s $once_store $2 -- $our_job"
	marker=$bench_dir/done.$2
	guarded="flock $bench_dir/lock sh -c '[ -e \$0 ] || { $peer_job && : >\$0; }' $marker"
	row wall - "$once_calls $1" \
		"$new_key; $(repeated "$once_calls" "$ours")" \
		'flock and a marker file' "$new_key; $(repeated "$once_calls" "$guarded")"
}

durable_once="tests/bench/durable-once $bench_dir/results.d"
mkdir "$bench_dir/results.d"

# This peer gives the guarantees of --no-sync.
durable_row() {
	ours="once -q --no-sync -s $once_store \$key.\$i -- $our_job"
	row wall 1 "$once_calls first runs of once with --no-sync" \
		"$new_key; $(repeated "$once_calls" "$ours")" \
		'a script that syncs its claim and result' \
		"$new_key; $(repeated "$once_calls" "$durable_once/\$key.\$i $peer_job")"
	expect_jobs "$((row_runs * once_calls))"
}

if uses flock; then
	once_store=local:$bench_dir/once.db
	# shellcheck disable=SC2016 # expanded in each round
	marker_row 'first runs of once' '$key.$i'
	same_row cpu 0.4
	expect_jobs "$((row_runs * once_calls))"
	# shellcheck disable=SC2016 # expanded in each round
	marker_row 'first runs of once with --no-sync' '$key.$i' --no-sync
	expect_jobs "$((row_runs * once_calls))"
	durable_row
	marker_row 'runs of once with a stored result' known # the warm-up stores it
	expect_jobs 1
fi

# The peer commits a claim and a result to a table, as once does. It does not keep the output.
postgres_rows() {
	once_sql=$bench_dir/once.sql
	psql -Xq -d "$empty_url" -c 'CREATE TABLE runs (key text PRIMARY KEY, is_done boolean)'
	cat >"$once_sql" <<-END
		WITH claim AS (INSERT INTO runs VALUES (:'key', false)
			ON CONFLICT DO NOTHING RETURNING key)
		SELECT count(*) AS is_new FROM claim \gset
		\if :is_new
		\! $peer_job
		UPDATE runs SET is_done = true WHERE key = :'key';
		\endif
	END
	# shellcheck disable=SC2016 # expanded in each round
	table_row 'first runs of once' '$key.$i'
	expect_jobs "$((row_runs * once_calls))"
	table_row 'runs of once with a stored result' known
	expect_jobs 1
}

# table_row TITLE KEY
table_row() {
	row wall - "$once_calls $1, on PostgreSQL" \
		"$new_key; $(repeated "$once_calls" "once -q -s $empty_url $2 -- $our_job")" \
		'psql with a table of runs' \
		"$new_key; $(repeated "$once_calls" "$(psql_script "$once_sql") -v key=$2")"
}

if uses postgres psql && start_servers postgres; then
	postgres_rows
	stop_servers
fi

# step_row NAME URL: a step may cost 20 % more than a plain call, including its share of the run.
step_row() {
	loop="for i in $(seq -s ' ' "$once_steps"); do"
	budget row wall 0.83 "$1: a run of $once_steps steps" \
		"$new_key; once -q -s $2 \$key -- sh -ec '$loop once step \$i -- /bin/true; done'" \
		"$once_steps plain calls" \
		"set -e; $new_key; $loop once -q -s $2 \$key.\$i -- /bin/true; done"
}

# resume_row NAME URL COUNT: passing a finished step may cost five runs of /bin/true. The runbook
# fails after its last step, so that every call resumes it.
resume_row() {
	loop="for i in $(seq -s ' ' "$3"); do"
	echo "$loop once step \$i -- /bin/true; done; exit 3" >"$bench_dir/runbook"
	resume="once -q -s $2 resumed -- sh -e $bench_dir/runbook 2>/dev/null; [ \$? = 3 ]"
	sh -c "$resume" || failed "$1: the first run of the runbook"
	budget row wall 0.2 "$1: resuming past $3 finished steps" "$resume" \
		"$3 runs of /bin/true" "$loop /bin/true; done"
}

# connections_row NAME URL: a run may open two connections, however many steps run in parallel.
connections_row() {
	uses strace || return 0
	title="$1: a run of $once_steps parallel steps"
	if ! strace -f -e trace=connect -o "$bench_dir/trace" once -q -s "$2" parallel -- \
		sh -c "seq $once_steps | xargs -P 0 -I {} once step {} --parallel all -- true" ||
		! count=$(grep -c AF_INET "$bench_dir/trace"); then
		failed "$title"
		return
	fi
	[ "$count" -le 2 ] || printf '%s' "$missed"
	echo "ok - $title: $count of 2 connections"
}

# server_rows KIND NAME: add the rows of a store that needs a server.
server_rows() {
	start_servers "$1" || return 0
	step_row "$2" "$empty_url"
	case $1 in
	paxosd) resume_row "$2" "$empty_url" "$once_finished" ;;
	postgres)
		resume_row "$2" "$empty_url" "$((once_steps - 1))"
		budget connections_row "$2" "$empty_url"
		;;
	esac
	stop_servers
}

wants_budgets || return 0
step_row 'local:' "local:$bench_dir/steps.db"
resume_row 'local:' "local:$bench_dir/resume.db" "$once_finished"
# Starting the servers would make the short run several times longer.
if [ "$mode" = --write ]; then
	server_rows paxosd paxosd
	server_rows postgres PostgreSQL
	server_rows redis Redis
fi
