# Benchmarks of hashring. Sourced by dev/bench/bench, which defines row and the input sizes.
# shellcheck shell=sh disable=SC2154

keys=$bench_dir/keys
awk -v n="$bench_keys" 'BEGIN { for (i = 0; i < n; i++) printf "user:%d:session\n", i }' >"$keys"
nodes=$(seq -s, -f 'node%g' 1 100)
servers=$(seq -s, -f '10.0.0.%g:11211' 1 100)
seq -f '10.0.0.%g:11211 1' 1 100 >"$bench_dir/servers"

many_nodes=$(seq -s, -f 'node%g' 1 1000)

budget row cpu 1 "map, layout ring, 100 nodes, $bench_keys keys of 20 bytes" \
	"hashring map -N $nodes <$keys" \
	'7 x wc -l' "for i in 1 2 3 4 5 6 7; do wc -l <$keys; done"

budget row cpu 0.6 "map, 1000 nodes of 1000 points, $bench_keys keys of 20 bytes" \
	"hashring map --vnodes 1000 -N $many_nodes <$keys" \
	'100 nodes of 160 points' "hashring map -N $nodes <$keys"

if pkg-config --exists libmemcached 2>/dev/null || unavailable 'libmemcached is not installed'; then
	echo "libmemcached $(pkg-config --modversion libmemcached)" >>"$bench_dir/versions"
	cc -O2 -o "$bench_dir/ketama_loop" tests/bench/ketama_loop.c -lmemcached
	if grep -qw avx512bw /proc/cpuinfo; then ketama_claim=13; else ketama_claim=8; fi
	row cpu "$ketama_claim" \
		"map, layout libmemcached, 100 nodes, $bench_keys keys of 20 bytes" \
		"hashring map -l libmemcached --ring $bench_dir/servers <$keys" \
		'a C loop over libmemcached' "$bench_dir/ketama_loop $servers <$keys"
	must_equal 'the servers that libmemcached and hashring choose' \
		"$("$bench_dir/ketama_loop" "$servers" <"$keys" | cksum)" \
		"$(hashring map -l libmemcached --ring "$bench_dir/servers" <"$keys" |
			sed 's/:11211$//' | cksum)"
fi

budget row wall 1 "map, one key, ten starts, 100 nodes" \
	"for i in 1 2 3 4 5 6 7 8 9 10; do echo key | hashring map -N $nodes; done" \
	'8 x /bin/true' "for i in \$(seq 80); do /bin/true; done"
