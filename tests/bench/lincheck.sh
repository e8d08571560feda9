# Benchmarks of lincheck. Sourced by dev/bench/bench, which defines row. The peer is Porcupine, a
# library that Debian does not package. HOLDFAST_PORCUPINE is the absolute path of a clone in which
# its tests have been compiled to porcupine.test. Both sides check the Jepsen logs of those tests.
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

porcupine=${HOLDFAST_PORCUPINE:-}
[ -x "$porcupine/porcupine.test" ] ||
	unavailable 'HOLDFAST_PORCUPINE does not contain porcupine.test' || return 0
echo "Porcupine $(git -C "$porcupine" describe --tags --always)" >>"$bench_dir/versions"

# Porcupine's tests state whether each log is linearizable, and both sides must agree with them.
awk -F '[ ,)]+' '/^\tcheckJepsen/ {
	printf "lincheck --model cas test_data/jepsen/etcd_%03d.log\n", $2
	printf "[ $? = %d ] || exit\n", $3 != "true"
}' "$porcupine/porcupine_test.go" >"$bench_dir/check-logs"
log_count=$(grep -c ^lincheck "$bench_dir/check-logs")
must_equal 'the number of logs' "$log_count" \
	"$("$porcupine/porcupine.test" -test.list TestEtcdJepsen | wc -l)"
row wall - "check, $log_count Jepsen logs of etcd" "cd '$porcupine' && . $bench_dir/check-logs" \
	Porcupine "cd '$porcupine' && ./porcupine.test -test.run TestEtcdJepsen"
