# Benchmarks of lincheck. Sourced by dev/bench/bench, which defines row. Debian has no history
# checker, so the baseline is a time limit.
# shellcheck shell=sh disable=SC2154

make_history=${HOLDFAST_BUILD:-build/release}/tests/lib/make_history
"$make_history" clients=20 keys=50 ops=100000 values=0 info=2 >"$bench_dir/keys50"
"$make_history" seed=11 clients=5 keys=1 ops=2000 values=100 cas=50 read=3 info=2 spoil=60 \
	>"$bench_dir/stale"

pace=${HOLDFAST_BUILD:-build/release}/tests/lib/pace

budget row cpu 1 "check, 100000 operations of 20 clients on 50 keys" \
	"lincheck $bench_dir/keys50" 'one second' "$pace 1"
budget row cpu 1 "check, 2000 operations of 5 clients on one key, half of them cas, a stale read" \
	"lincheck --model cas $bench_dir/stale || [ \$? = 1 ]" 'one second' "$pace 1"
