# Benchmarks of the kinds of store. Sourced by dev/bench/bench, which defines row. A call on a large
# store is compared with the same call on an empty one, and a lock on a database with the cheapest
# call of that database's own client.
# shellcheck shell=sh disable=SC2154

wants_budgets || return 0
# shellcheck source=/dev/null
. ./tests/bench/store/handover.sh
# shellcheck source=/dev/null
. ./tests/bench/store/servers.sh

stores_keys=$((bench_keys / 10))
stores_loop='for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do'

# size_rows NAME: fill the large store, and compare calls on it with calls on the empty one.
size_rows() {
	[ "$mode" = --write ] || stores_keys=1000
	"${measure%/*}/fill_store" "$large_url" "$stores_keys" || failed "filling $1"
	# shellcheck disable=SC2016 # expanded by the loop
	for call in 'dlock x -- true' 'once "$$-$i" -- true' 'dcount incr x'; do
		budget row wall 0.67 "$1: 20 calls of ${call%% *} with $stores_keys keys" \
			"export HOLDFAST_STORE=$large_url; $stores_loop $call || exit; done" \
			'an empty store' \
			"export HOLDFAST_STORE=$empty_url; $stores_loop $call || exit; done"
	done
}

# database_rows NAME CLIENT-NAME CLIENT
database_rows() {
	lock_url=$empty_url
	budget row wall 0.33 "$1: 20 commands under dlock" \
		"$stores_loop dlock --store $lock_url x -- true || exit; done" \
		"$2" "$stores_loop $3 || exit; done"
	measure_handover
	budget limited "$1: a queued command, including the handover of the lock" \
		'the time limit' 0.1
	size_rows "$1"
}

empty_url=local:$bench_dir/empty.db large_url=local:$bench_dir/large.db
size_rows 'local:'

if uses psql && start_servers postgres; then
	database_rows PostgreSQL "psql -c 'select 1'" "psql -X -d $empty_url -c 'select 1'"
	stop_servers
fi

if uses redis-server && start_servers redis; then
	database_rows Redis 'redis-cli ping' "redis-cli -u $empty_url ping"
	stop_servers
fi

if start_servers paxosd; then
	size_rows paxosd
	stop_servers
fi
