# Measures the write latency of a cluster under load, first undisturbed and then during attacks.
#
#	hostile.bash DIR ROUNDS [ATTACK]     by default, every attack of tests/lib/hostile.bash
#
# DIR/quiet and DIR/attacks/ATTACK receive the 99th percentile of each round, in seconds.
# shellcheck shell=bash source=/dev/null
set -e

# The libraries are written for bats.
bats_require_minimum_version()
{
	:
}

for library in common cluster network chaos hostile; do
	. "tests/lib/$library.bash"
done
HOLDFAST_BUILD=$(realpath "$HOLDFAST_BUILD")
rounds=$2
mkdir -p "$1/attacks"
cd "$1"

measure_latency()
{
	for _ in $(seq "$rounds"); do
		paxosctl bench put --store-timeout 1m --clients 4 --duration 1s --no-progress >round
		awk '$1 == "p99_us" { printf "%f\n", $2 / 1000000 }' round
	done
}

trap stop_cluster EXIT
start_network
store_large_values >/dev/null
start_load --rate 100
measure_latency >quiet
for name in ${3:-$(attacks)}; do
	attack "$name"
	measure_latency >"attacks/$name"
	end_attack
done
stop_load
