# Benchmarks of paxosd under attack by unauthenticated clients. Sourced by dev/bench/bench. An
# attack may raise the write latency of other clients at most fivefold. The short run has only one
# attack.
# shellcheck shell=sh disable=SC2154

wants_budgets || return 0
# shellcheck source=/dev/null
. ./tests/bench/store/handover.sh

hostile_dir=$bench_dir/hostile hostile_only=idle
[ "$mode" != --write ] || hostile_only=''
if bash tests/bench/hostile.bash "$hostile_dir" "$rounds" "$hostile_only"; then
	hostile_limit=$(sort -g "$hostile_dir/quiet" |
		awk '{ v[NR] = $1 } END { print 5 * v[int((NR + 1) / 2)] }')
	for hostile_file in "$hostile_dir"/attacks/*; do
		cp "$hostile_file" "$bench_dir/times"
		budget limited "put latency, 99th percentile, attack: ${hostile_file##*/}" \
			'5 times the undisturbed latency' "$hostile_limit"
	done
else
	failed 'paxosd under attack'
fi
rm -rf "$hostile_dir"
