# Compares three local members of paxosd with three of etcd. Each measurement is a line in the file
# $figures (store, name, value).
# shellcheck shell=sh disable=SC2034,SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/cluster.sh

grpc_load=${HOLDFAST_BUILD:-build/release}/tests/lib/grpc_load
figures=$bench_dir/$bench_suite.figures

note_figure() {
	printf '%s\t%s\t%s\n' "$store" "$1" "$2" >>"$figures"
}

calculate() {
	awk "BEGIN { printf \"%.6f\", $1 }"
}

# figure_row NAME UNIT CLAIM TITLE: compare the medians. Only for the unit "per s" is more better.
figure_row() {
	sort -t '	' -k 3,3g "$figures" | awk -F '\t' -v name="$1" -v unit="$2" \
		-v claim="$3" -v title="$4" -v peer="$etcd_name" -v table="$table" \
		-v missed="$missed" '
		$2 == name && $1 == "etcd" { etcd[++m] = $3 }
		$2 == name && $1 != "etcd" { ours[++n] = $3 }
		END {
			a = ours[int((n + 1) / 2)]
			b = etcd[int((m + 1) / 2)]
			ratio = a * b == 0 ? 0 : unit == "per s" ? a / b : b / a
			spread = a == 0 ? 0 : 100 * (ours[n] - ours[1]) / a
			printf "%s\t%s\t%s\t%s\t%s\t%s\t%.2f\t%.0f\n", title, peer, unit, claim, a,
				b, ratio, spread >>table
			printf "%sok - %s, against %s: %g %s, peer %g, ratio %.2f (claim %s)\n",
				(claim != "-" && ratio < claim + 0 ? missed : ""), title, peer, a,
				unit, b, ratio, claim
		}'
}
