# Benchmarks of the failover of paxosd and etcd, with an empty store and with many leases. Sourced
# by dev/bench/bench. FAILOVER_LEASES overrides the number of leases.
# shellcheck shell=sh disable=SC2154,SC2034

limit_rounds 1
for_tool paxosd
# shellcheck source=/dev/null
. ./tests/bench/store/protocols.sh

count_leases() {
	fetch "$leader_url/v3/lease/leases" -d '{}' | grep -o '"ID"' | wc -l
}

# Grant $leases leases, however fast the store is. wrk does not count the last requests of a run, so
# there may be a few more.
grant_leases() {
	granted=0
	while [ "$granted" -lt "$leases" ]; do
		load 256 2 grant 1 "$((leases - granted))" || return
		granted=$((granted + requests))
	done
}

# Each store starts anew for its leases, because a heavy load needs etcd's default timeouts.
measure_store() {
	sync # flush the previous store's writes, so that they do not slow down this one
	start_store "$1" && measure_failover empty || return
	stop_store
	start_store "$1" && find_leader && grant_leases && measure_failover leases || return
	[ "$(count_leases)" -ge "$((leases - 256))" ] || return
	stop_store
}

measure_stores() {
	protocols='paxos raft zab' kills=7 leases=${FAILOVER_LEASES:-500000}
	[ "$mode" = --write ] || protocols=raft kills=1 leases=${FAILOVER_LEASES:-1000}
	for one in etcd $protocols; do
		if ! measure_store "$one"; then
			failed "failover: $one does not start, loses leases, or elects no leader"
			return
		fi
	done
	title='next write after kill -9 of the leader'
	figure "$title, empty store, median, ms" empty median '=500'
	figure "$title, $leases leases, median, ms" leases median x2 empty
	figure "$title, $leases leases, worst, ms" leases worst '=1500'
}

if uses_etcd && uses wrk; then
	trap 'stop_store; rm -rf "$bench_dir"' EXIT
	measure_stores
	stop_store
	trap 'rm -rf "$bench_dir"' EXIT
fi
