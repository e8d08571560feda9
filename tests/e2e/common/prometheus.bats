# Tests the alerting rules in contrib/prometheus. The cases for TOOL.rules.yml are in
# tests/prometheus/TOOL.test.yml.
# bats file_tags=slow

load ../../lib/common
load ../../lib/metrics

rule_files=("$HOLDFAST_SOURCE"/contrib/prometheus/*.rules.yml)

# cases_of RULES: print the path of the file with the test cases for RULES.
cases_of()
{
	echo "$HOLDFAST_SOURCE/tests/prometheus/$(basename "$1" .rules.yml).test.yml"
}

# metrics_of RULES: print the metrics that the expressions in RULES use. Without strings, labels,
# and functions, these are the only words that contain an underscore.
metrics_of()
{
	awk '/^ *(- )?[a-z_]+:( |$)/ { is_expr = $1 == "expr:" } is_expr && !/^ *#/' "$1" |
		tr '\n' ' ' |
		sed -E 's/"[^"]*"//g; s/\{[^}]*\}//g
			s/\b(by|without|on|ignoring|group_left|group_right) *\([^)]*\)//g
			s/[a-z_0-9]+ ?\(/(/g' |
		grep -oE '\b[a-z]+_[a-z0-9_]+' | sort -u
}

@test "prometheus: the rules are valid and pass their tests" {
	local rules

	promtool check rules --lint-fatal "${rule_files[@]}"
	for rules in "${rule_files[@]}"; do
		promtool test rules "$(cases_of "$rules")"
	done
}

@test "prometheus: every alert has a test" {
	local rules alert

	for rules in "${rule_files[@]}"; do
		sed -n 's/^ *- alert: //p' "$rules" | grep . >alerts
		while read -r alert; do
			grep -qw "$alert" "$(cases_of "$rules")" || fail "$alert has no test"
		done <alerts
	done
}

# The test cases supply their own input, so they would pass with a misspelled name.
@test "prometheus: every metric in a rule is documented" {
	local rules tool page name

	for rules in "${rule_files[@]}"; do
		tool=$(basename "$rules" .rules.yml)
		for page in "$HOLDFAST_SOURCE/man/$tool"*.[17]; do
			documented_metrics "${page##*/}" "${tool//-/_}"
		done >documented
		metrics_of "$rules" | grep . >used
		while read -r name; do
			grep -qx -e "$name" -e "$(sed -E 's/_(bucket|sum|count)$//' <<<"$name")" \
				documented || fail "${rules##*/}: $name is not documented"
		done <used
	done
}
