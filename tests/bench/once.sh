# Benchmarks of once. Sourced by dev/bench, which defines row.
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh

if [ "$mode" = --write ]; then
	once_calls=20 once_steps=100 once_finished=1000 once_items=1000
else
	once_calls=2 once_steps=2 once_finished=2 once_items=2
fi

# The baseline is flock(1), which, unlike once, stores nothing on disk. A first run may therefore
# cost three times the overhead of flock plus three syncs. A replay may cost two calls of flock.
if command -v flock >/dev/null 2>&1; then
	syncs=${HOLDFAST_BUILD:-build/release}/tests/lib/syncs
	once_store=local:$bench_dir/once.db
	once -q -s "$once_store" known -- true
	loop="for i in $(seq -s ' ' "$once_calls"); do"

	budget row wall 1 "$once_calls runs of once with a stored result" \
		"$loop once -q -s $once_store known -- true; done" \
		"$((2 * once_calls)) calls of flock" \
		"$loop flock $bench_dir/lock /bin/true; flock $bench_dir/lock /bin/true; done"
	# The margin is too small for the short run.
	if [ "$mode" = --write ]; then
		# The extra /bin/true calls make both sides run the same number of commands.
		# shellcheck disable=SC2016
		budget row wall 1 "$once_calls first runs of once" \
			"$loop once -q -s $once_store \$\$.\$i -- /bin/true
				/bin/true; /bin/true; /bin/true; done" \
			'3 x flock and 3 syncs each' \
			"$loop flock $bench_dir/lock /bin/true; flock $bench_dir/lock /bin/true; \
				flock $bench_dir/lock /bin/true; $syncs $bench_dir/syncs 3; done"
	fi
fi

# Each round needs keys of its own, or it would only replay results. Process IDs can repeat.
# shellcheck disable=SC2016 # expanded in each round
new_key='key=$(date +%s%N)'

# step_row NAME URL: a step may cost 20 % more than a plain call, including its share of the run.
step_row() {
	loop="for i in $(seq -s ' ' "$once_steps"); do"
	budget row wall 0.83 "$1: a run of $once_steps steps" \
		"$new_key; once -s $2 \$key -- sh -ec '$loop once step \$i -- /bin/true; done'" \
		"$once_steps plain calls" \
		"set -e; $new_key; $loop once -s $2 \$key.\$i -- /bin/true; done"
}

# resume_row NAME URL: passing a finished step may cost five runs of /bin/true. The runbook fails
# after its last step, so that every call resumes it.
resume_row() {
	loop="for i in $(seq -s ' ' "$once_finished"); do"
	echo "$loop once step \$i -- /bin/true; done; exit 3" >"$bench_dir/runbook"
	resume="once -q -s $2 resumed -- sh -e $bench_dir/runbook; [ \$? = 3 ]"
	sh -c "$resume" || failed "$1: the first run of the runbook"
	budget row wall 0.2 "$1: resuming past $once_finished finished steps" "$resume" \
		"$once_finished runs of /bin/true" "$loop /bin/true; done"
}

# server_rows KIND NAME: add the rows of a store that needs a server.
server_rows() {
	start_servers "$1" || return 0
	step_row "$2" "$empty_url"
	[ "$1" != paxosd ] || resume_row "$2" "$empty_url"
	stop_servers
}

step_row 'local:' "local:$bench_dir/steps.db"
resume_row 'local:' "local:$bench_dir/resume.db"
# Starting the servers would make the short run several times longer.
if [ "$mode" = --write ]; then
	server_rows paxosd paxosd
	server_rows postgres PostgreSQL
	server_rows redis Redis
fi

# The worker of docs/guide/howto/process-items.md, on one host.
if command -v parallel >/dev/null 2>&1; then
	row wall 0.83 "$once_items items with xargs, four at a time, on a local store" \
		"$new_key; seq $once_items | shuf | xargs -P 4 -I {} once -q --wait 1h \
			-s local:$bench_dir/items.db --keep always --keep-for 0 \
			\$key/{} -- /bin/true {}" \
		'parallel --joblog --resume' \
		"$new_key; seq $once_items | PARALLEL_HOME=$bench_dir PARALLEL_SHELL=/bin/sh \
			parallel -j 4 --joblog $bench_dir/joblog.\$key --resume /bin/true"
else
	echo 'ok - once against GNU parallel # SKIP it is not installed'
fi
