# Benchmarks of hbmon until and once try for a command that succeeds at once. Sourced by
# dev/bench/bench, which defines row. The peer is timeout(1).
# shellcheck shell=sh disable=SC2154

# shellcheck source=/dev/null
. ./tests/bench/store/tally.sh

# retry_row TOOL VERB OPTIONS. The command is echo, because a script would dilute the difference.
retry_row() {
	for_tool "$1"
	row wall - "$retry_calls commands that succeed at once, under $1 $2" \
		"$(repeated "$retry_calls" "$* -- /bin/echo") >>$our_job.tally" 'timeout 60' \
		"$(repeated "$retry_calls" 'timeout 60 /bin/echo') >>$peer_job.tally"
	same_row cpu 0.6
	expect_jobs "$((row_runs * retry_calls))"
}

retry_calls=100
[ "$mode" = --write ] || retry_calls=2
if uses timeout; then
	retry_row hbmon until '--wait 60s'
	retry_row once try '--retries 5 --time-limit 60s'
fi
