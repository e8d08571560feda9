# shellcheck shell=bash
# Helpers for tests of Prometheus metrics. Load it after common: `load ../../lib/metrics`.
#
#	metric "$url" paxosd_watches			print a sample's value
#	wait_until 60 metric_is "$url" paxosd_watches 1
#	curl -sS "$url/metrics" >metrics
#	assert_metrics_match_manual metrics paxosd.1 paxosd

# metric URL PATTERN: print the values of the samples whose name and labels match the extended
# regular expression as a whole. Fail if there is none.
metric()
{
	curl -sSf "$1/metrics" | grep -E "^$2 [^ ]+\$" | sed 's/.* //' | grep .
}

# metric_is URL PATTERN VALUE
metric_is()
{
	assert_equal "$(metric "$1" "$2")" "$3"
}

# metric_exceeds URL PATTERN INTEGER
metric_exceeds()
{
	assert_compare "$(metric "$1" "$2")" -gt "$3"
}

# documented_metrics PAGE PREFIX: print the names that head the list items in the METRICS sections
# of PAGE and of holdfast-daemon(7). The latter writes TOOL for the prefix.
documented_metrics()
{
	local page

	for page in "$1" holdfast-daemon.7; do
		sed -n '/^\.Sh METRICS/,/^\.Sh /p' "$HOLDFAST_SOURCE/man/$page"
	done | sed -n "s/Ar TOOL Ns Li /$2/g; s/{[^}]*}//g; s/ Ta .*//; s/ Pq .*//; /^\.It /p" |
		grep -oE '\b[a-z]+_[a-z0-9_]+' | sort -u
}

# assert_metrics_match_manual FILE PAGE PREFIX: assert that FILE is a valid response from /metrics,
# and that it has exactly the documented metrics.
assert_metrics_match_manual()
{
	promtool check metrics <"$1" || return 1
	diff -u --label documented --label exported <(documented_metrics "$2" "$3") \
		<(sed -n 's/^# TYPE \([^ ]*\) .*/\1/p' "$1" | sort)
}
