# Rows of the consensus bench; read by dev/bench, which defines row. No program of Debian has cores
# to compare with: the peer is the pace that is wanted, 400,000 commits a second on one processor.
# shellcheck shell=sh disable=SC2154

consensus=$bench_dir/consensus
cc -std=c11 -D_GNU_SOURCE -O2 -Ilib -o "$consensus" tests/bench/consensus.c \
	"${HOLDFAST_BUILD:-build/release}/libholdfast.a"
# Raft has a claim; the margin of the others is smaller than what a busy machine may take away.
for protocol in raft paxos zab; do
	claim=-
	[ "$protocol" != raft ] || claim=1
	row cpu "$claim" "three cores of $protocol, 200000 commits of 256 bytes, 256 in flight" \
		"$consensus $protocol 200000" \
		'400,000 per second' "${HOLDFAST_BUILD:-build/release}/tests/lib/pace 0.5"
done
