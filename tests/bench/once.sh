# Benchmarks of once. Sourced by dev/bench, which defines row. The baseline is flock(1), which,
# unlike once, stores nothing on disk. A first run may therefore cost three times the overhead of
# flock plus three syncs. A replay may cost two calls of flock.
# shellcheck shell=sh disable=SC2154

if command -v flock >/dev/null 2>&1; then
	syncs=${HOLDFAST_BUILD:-build/release}/tests/lib/syncs
	once_store=local:$bench_dir/once.db
	once -q -s "$once_store" known -- true
	loop='for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do'

	budget row wall 1 '20 runs of once with a stored result' \
		"$loop once -q -s $once_store known -- true; done" '40 calls of flock' \
		"$loop flock $bench_dir/lock /bin/true; flock $bench_dir/lock /bin/true; done"
	# The margin is too small for the short run.
	if [ "$mode" = --write ]; then
		# The extra /bin/true calls make both sides run the same number of commands.
		# shellcheck disable=SC2016
		budget row wall 1 '20 first runs of once' \
			"$loop once -q -s $once_store \$\$.\$i -- /bin/true
				/bin/true; /bin/true; /bin/true; done" \
			'3 x flock and 3 syncs each' \
			"$loop flock $bench_dir/lock /bin/true; flock $bench_dir/lock /bin/true; \
				flock $bench_dir/lock /bin/true; $syncs $bench_dir/syncs 3; done"
	fi
fi
