# The layouts without points: each verb either supports them or refuses clearly.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# ring_of LAYOUT NODE...: print a ring file.
ring_of() {
	printf 'hashring 1\nlayout %s\n' "$1"
	printf 'node %s\n' "${@:2}"
}

@test "hashring: a number stands for that many Kafka partitions" {
	seq 500 >keys
	seq 0 11 >list
	seq 0 2 >12
	hashring map -l kafka -N 12 <keys | cmp - <(hashring map -l kafka --ring list <keys)
	[ "$(hashring map -n -l kafka --ring 12 <keys | sort -u | wc -l)" = 12 ]
	[ "$(hashring map -n -l kafka --ring ./12 <keys | sort -u | wc -l)" = 3 ]
	[ "$(hashring map -n -N 12 <keys | sort -u)" = 12 ]
	for count in 0 65537; do
		run -64 hashring map -l librdkafka -N "$count" <keys
		assert_output_has 'the partition count must be a number from 1 to 65536'
	done
	run -64 hashring map -l kafka -N a,b <keys
	assert_output_has 'as in -N 12'
}

@test "hashring plan: Kafka partition counts are compared exactly" {
	run_tool hashring plan -l kafka 2 3 </dev/null
	assert_output_is $'0\t1\t16.667\n0\t2\t16.667\n1\t0\t16.667\n1\t2\t16.667'
	assert_stderr_has '66.67 % of the keys move, 33.33 % would be ideal'
	ring_of kafka 0 1 2 3 >old
	ring_of librdkafka 0 1 2 3 >new
	run -0 hashring plan old new </dev/null
	assert_output_has 'estimated'
}

@test "hashring: a Kafka key has one partition, which cannot be renumbered or fail over" {
	run -64 hashring map -l kafka -N 4 -R 2 <<<key
	assert_output_has 'one partition'
	run -64 hashring map -l kafka -N 4 --cap 1.2 <<<key
	run -64 hashring plan -l kafka --steps 2 4 6
	run -0 hashring explain -l kafka -N 4 key
	[[ $output != *next* ]]
	ring_of kafka 0 1 2 >ring
	run -65 hashring node --ring ring rm 1
	assert_output_has 'line 4: layout kafka numbers its partitions from 0: expected node 1'
	run -65 hashring node --ring ring down 1
	assert_output_has 'never fails over'
	run -0 hashring node --ring ring add 3
}

@test "hashring: nginx-ip-hash takes only addresses, and keeps an IPv4 /24 network together" {
	seq -f '192.0.2.%g' 0 255 >keys
	[ "$(hashring map -n -l nginx-ip-hash -N a,b,c <keys | uniq | wc -l)" = 1 ]
	run -65 hashring map -l nginx-ip-hash -N a,b,c <<<$'::1\nweb1'
	assert_output_has 'input line 2: the key is not an IP address'
}

@test "hashring: the layouts without points work with each verb or refuse it" {
	seq -f '10.%g.0.1' 200 >keys
	for layout in nginx-ip-hash haproxy-map-based twemproxy-modula pymemcache {,librd}kafka; do
		ring_of "$layout" 0 1 2 >old
		ring_of "$layout" 0 1 2 3 >new
		hashring map --ring old <keys >placed
		hashring grep --ring old 1 <keys | cmp - <(sed -n 's/\t1$//p' placed)
		hashring split --ring old -o 'part-%n' <keys
		cmp part-1 <(sed -n 's/\t1$//p' placed)
		hashring explain --ring old 10.1.0.1 |
			grep -qx "node	$(sed -n '1s/.*\t//p' placed)"
		[ "$(hashring stats --keys --ring old <keys | wc -l)" = 3 ]
		[ "$(hashring plan --moves old new <keys | wc -l)" = \
			"$(hashring map --ring new <keys | grep -cvxFf placed)" ]
		run -64 hashring dump --ring old
		run -64 hashring tune --ring old
	done
}

@test "hashring export: ip_hash, map-based and modula round-trip through import" {
	ring_of nginx-ip-hash 'a:1 weight=2' 'b:1 state=down' >nginx
	ring_of $'haproxy-map-based\nhash djb2\nbalance source' a:1 'b:1 state=backup' >haproxy
	ring_of $'twemproxy-modula\nhash md5\ntag {}' 'a:1 weight=2 name=x' >twemproxy
	for peer in nginx haproxy twemproxy; do
		hashring export "$peer" | hashring import --from "$peer" 2>errors | cmp - "$peer"
		[ ! -s errors ]
	done
	run -64 hashring export --hash-key key nginx
	run -64 hashring export -l kafka 4
	assert_output_has 'layout kafka has no export format'
}
