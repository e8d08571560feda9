# The pause in Kubernetes writes when the store's leader is killed, for paxosd and etcd 3.5. Sourced
# by dev/bench/bench. tests/system/kubernetes measures it, and describes how it finds Kubernetes and
# etcd.
# shellcheck shell=sh disable=SC2154

# kubernetes_row TITLE COLUMN TARGET [LIMIT]: add a row for the worst value in a column of the
# results, against etcd's worst value or against a limit in seconds.
kubernetes_row() {
	awk -v title="$1" -v column="$2" -v target="$3" -v limit="${4:-}" -v table="$table" \
		-v peer="$etcd_name" '
		$column > worst[$1] { worst[$1] = $column }
		$1 == "paxosd" && (!count++ || $column < best) { best = $column }
		END {
			ours = worst["paxosd"]
			theirs = limit ? limit : worst["etcd"]
			baseline = limit ? "the limit" : peer
			printf "%s\t%s\twall\t%s\t%.3f\t%.3f\t%.2f\t%d\n", title, baseline, target,
				ours, theirs, theirs / ours, 100 * (ours - best) / ours >>table
			printf "%sok - %s, against %s: %.3f s, baseline %.3f s (claim %s)\n",
				(target != "-" && theirs / ours < target + 0 ? "not " : ""),
				title, baseline, ours, theirs, target
		}' "$bench_dir/kubernetes"
}

limit_rounds 3
for_tool paxosd
if [ "$mode" != --write ]; then
	echo 'ok - the pause in Kubernetes writes # SKIP it needs downloads and has no small size'
elif [ -z "${KUBERNETES_BIN:-}" ] && ! command -v micromamba >/dev/null; then
	failed 'the pause in Kubernetes writes: set KUBERNETES_BIN or install micromamba'
elif uses_etcd &&
	KUBERNETES_KILLS=$rounds tests/system/kubernetes pause >"$bench_dir/kubernetes"; then
	kubernetes_kills="worst of $(grep -c '^paxosd' "$bench_dir/kubernetes") kills of the leader"
	kubernetes_kills="$kubernetes_kills, with a write every 25 ms"
	kubernetes_row "longest pause in Kubernetes writes, $kubernetes_kills" 2 3
	kubernetes_row "slowest Kubernetes write with its retries, $kubernetes_kills" 3 -
	budget kubernetes_row "longest pause in Kubernetes writes, $kubernetes_kills" 2 1 1
else
	[ ! -e "$bench_dir/kubernetes" ] || cat "$bench_dir/kubernetes"
	failed 'the pause in Kubernetes writes'
fi
