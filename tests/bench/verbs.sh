# Times every verb that reads a list, a stream, a tree or a store. Sourced by dev/bench/bench. The
# rows are in tests/bench/verbs.
# shellcheck shell=sh disable=SC2154

if [ "$mode" != --write ]; then
	HOLDFAST_BIN=$bench_dir/bin dev/bench/verbs --smoke || failed 'the verbs'
elif uses awk sort jq openssl curl par2 xxhsum sqlite3 psql redis-server etcd; then
	HOLDFAST_BIN=$bench_dir/bin dev/bench/verbs --results "$table" || failed 'the verbs'
fi
