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
	seq 0 2 >./12
	hashring map -l kafka -N 12 <keys | cmp - <(hashring map -l kafka --ring list <keys)
	assert_equal "$(hashring map -n -l kafka --ring 12 <keys | sort -u | wc -l)" 12
	assert_equal "$(hashring map -n -l kafka --ring ./12 <keys | sort -u | wc -l)" 3
	for count in 0 65537; do
		run -64 hashring map -l librdkafka -N "$count" <keys
		assert_output_has 'the partition count must be a number from 1 to 65536'
	done
	run -64 hashring map -l kafka -N a,b <keys
	assert_output_has 'as in -N 12'
}

@test "hashring: in other layouts, a single number is refused as a list of nodes" {
	run -64 hashring split -N 4 -o 'keys-%n' <<<key
	assert_output_has 'seq -s, 4'
	run -64 hashring map -l jump -N 4 <<<key
	run -64 hashring stats -N 12
	assert_equal "$(seq 100 | hashring map -n -N "$(seq -s, 4)" | sort -u | wc -l)" 4
	assert_equal "$(hashring map -n -N 4:1 <<<key)" 4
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
	run -64 hashring stats -l kafka -N 4 --loss
	assert_output_has 'keys do not fail over'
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
	assert_equal "$(hashring map -n -l nginx-ip-hash -N a,b,c <keys | uniq | wc -l)" 1
	run -65 hashring map -l nginx-ip-hash -N a,b,c <<<$'::1\nweb1'
	assert_output_has 'input line 2: the key is not an IP address'
}

# bats test_tags=slow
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
		assert_equal "$(hashring stats --keys --ring old <keys | wc -l)" 3
		assert_equal "$(hashring plan --moves old new <keys | wc -l)" \
			"$(hashring map --ring new <keys | grep -cvxFf placed)"
		hashring plot old new | grep -c '</svg>'
		run -64 hashring dump --ring old
		run -64 hashring tune --ring old
	done
}

@test "hashring export: ip_hash, map-based and modula round-trip through import" {
	ring_of nginx-ip-hash '10.0.0.1:1 weight=2' '10.0.0.2:1 state=down' >nginx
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

@test "hashring import: a repeated address is kept, and is one node in the output" {
	printf '%s\n' 'backend b' 'balance uri' 'hash-type consistent' 'server x a:1 id 1' \
		'server y b:1 id 2' 'server z a:1 id 3 weight 2' 'server w a:1 id 4 disabled' \
		'mode http' >conf
	hashring import --from haproxy2 conf >ring
	hashring export ring | hashring import --from haproxy2 | grep -v "^hash " | cmp - ring
	sed '/id=[34]/s/a:1/c:1/; /id=4/s/c:1/d:1/' ring >distinct
	seq -f /%g 2000 >keys
	hashring map --ring ring <keys |
		cmp - <(hashring map --ring distinct <keys | sed 's/c:1$/a:1/')
	assert_equal "$(hashring map -n -R 2 --ring ring <keys | sort -u)" $'a:1\tb:1\nb:1\ta:1'
	assert_equal "$(hashring stats --ring ring | cut -f 1)" $'a:1\nb:1'
	hashring stats --json --ring ring | jq -se '.[0].load > 0.9 and .[0].load < 1.1'
	hashring explain --ring ring /1 | grep -E '^(node|next)' | cut -f 2 | sort |
		cmp - <(printf '%s\n' a:1 b:1)
	assert_equal "$(hashring dump --ring ring | grep -c a:1)" 48
	assert_equal "$(hashring tune -l haproxy -N a,b,a,c --above 1 | sed -n 2p | cut -f 3)" 128
	run -64 hashring plan --steps 2 ring distinct
	assert_output_has 'repeated address'
	hashring import --from ketama <<<$'a 1\nb 1\na 2' |
		cmp - <(ring_of ketama 'a weight=1' 'b weight=1' 'a weight=2')
}

@test "hashring node: changes all lines of a repeated address, and never adds a repeat" {
	ring_of nginx a b 'a weight=2' >ring
	run -65 hashring node --ring ring add b
	assert_output_has 'duplicate node b'
	run -65 hashring node --ring ring weight a 3
	[[ $output == *$'repeated node a\nhashring: ring: not modified' ]]
	hashring node --ring ring down a
	ring_of nginx 'a state=down' b 'a weight=2 state=down' | cmp - ring
	hashring node --ring ring rm a
	ring_of nginx b | cmp - ring
}

@test "hashring: a repeated address needs one zone, and distinct names for twemproxy" {
	run -65 hashring stats --ring <(ring_of nginx 'a zone=x' a 'a zone=y')
	assert_output_has 'line 5: node a is already in zone x'
	run -65 hashring import --from twemproxy <<<$'p:\n  servers:\n  - a:1:1\n\n  - a:1:2'
	assert_output_has 'line 5: duplicate node name a:1'
}

@test "hashring lint: names the consistent alternative to a remainder, and nothing irrelevant" {
	while read -r layout traps advice; do
		run -1 --separate-stderr hashring lint -l "$layout" -N 10.0.0.1,10.0.0.2
		assert_equal "$(cut -f 1 <<<"$output" | paste -s -d ,)" "$traps"
		assert_output_has "$advice"
	done <<-END
		nginx-ip-hash remainder remote_addr consistent
		haproxy-map-based remainder hash-type consistent
		twemproxy-modula remainder,signed distribution: ketama
	END
	run -0 hashring lint -l kafka -N 12
	run -0 hashring lint -l pymemcache -N a,b
	run -1 hashring lint -R 2 --ring <(ring_of pymemcache 'a zone=x' 'b zone=y')
	assert_output_has 'use a layout that supports --spread'
	run -1 hashring lint -l ketama -N a,b,a,c
	[[ $output != *float* ]]
	run -1 --separate-stderr hashring lint -l nginx-ip-hash -N a.example,10.0.0.1
	assert_output_has 'several addresses'
}

@test "hashring: an empty key causes one warning if the original program does not hash it" {
	run -0 --separate-stderr hashring map -l librdkafka -N 12 < <(echo && seq 5000 && echo)
	assert_equal "$(grep -c 'empty key is unpredictable' <<<"$stderr")" 1
	run -0 hashring explain -l nginx-consistent -N a,b ''
	assert_output_has 'empty key is unpredictable'
	run -0 --separate-stderr hashring map -l librdkafka -N 12 <<<key
	[ "$stderr" = "" ]
	run -0 --separate-stderr hashring map -l kafka -N 12 <<<''
	[ "$stderr" = "" ]
}
