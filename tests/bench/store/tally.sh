# Verifies that both sides of a row did the work that was timed. Sourced by the suites of
# dev/bench/bench.
# shellcheck shell=sh disable=SC2034,SC2154

# The number of times that row runs each side, including the warm-up.
row_runs=$((rounds + 1))

# Two commands that do nothing but count their executions.
our_job=$bench_dir/our-job peer_job=$bench_dir/peer-job
for job in "$our_job" "$peer_job"; do
	printf '#!/bin/sh\necho >>%s\n' "$job.tally" >"$job"
	chmod +x "$job"
	: >"$job.tally"
done

# expect_count WHAT ACTUAL EXPECTED: fail the last row unless the two numbers are equal.
expect_count() {
	[ "$2" = "$3" ] || failed "$title: $1 is ${2:-unknown}, but should be $3"
}

# expect_jobs COUNT: fail the last row unless each job has run COUNT times. Reset the tallies.
expect_jobs() {
	for job in "$our_job" "$peer_job"; do
		expect_count "the number of runs of ${job##*/}" "$(wc -l <"$job.tally")" "$1"
		: >"$job.tally"
	done
}
