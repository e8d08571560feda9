# hashring: zone-aware replicas, bounded load, stepwise changes and ring points.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

zoned_ring() {
	echo 'hashring 1'
	printf 'node %s zone=%s\n' a x b x c x d y e z
}

@test "hashring map --spread: replicas use distinct zones first, and owners do not change" {
	zoned_ring >ring
	seq 1 2000 | hashring map -n -R 3 --spread zone --ring ring >three
	sed 's/[abc]/x/g' three | awk -F '\t' '$1 == $2 || $1 == $3 || $2 == $3 { exit 1 }'
	seq 1 2000 | hashring map -n --ring ring | cmp - <(cut -f 1 three)
	# With more replicas than zones, every zone gets one before any gets a second.
	run_tool hashring map -n -R 4 --spread zone --ring ring <<<key
	assert_status 0
	assert_stderr_is \
		"hashring: warning: ring: only 3 zones for 4 replicas: some replicas share a zone"
	assert_equal \
		"$(cut -f 1-3 <<<"$output" | tr '\t' '\n' | sed 's/[abc]/x/' | sort -u | wc -l)" 3
}

@test "hashring map --spread: an impossible constraint is refused" {
	zoned_ring >ring
	run_tool hashring map -R 4 --spread zone=strict --ring ring </dev/null
	assert_status 64
	assert_stderr_is \
		"hashring: ring: --spread: 4 replicas need as many zones, but only 3 receive keys"
	run -64 hashring map --spread zone --ring ring </dev/null
	run -64 hashring map -R 2 --spread zone -N a,b </dev/null
	[ "$output" = "hashring: --spread: node a has no zone
hint: add zone=NAME to its line in the\
 ring file" ]
	sed 's/hashring 1/&\nlayout jump/' ring >jump
	run -64 hashring map -R 2 --spread zone --ring jump </dev/null
	[ "$output" = "hashring: jump: --spread: not supported by layout jump
hint: use layout ring or balanced" ]
}

@test "hashring map --cap: no node exceeds its share times the cap, and most keys stay" {
	seq 1 20000 >keys
	hashring map -N a:2,b,c,d,e <keys >free
	run_tool hashring map --cap 1.05 -N a:2,b,c,d,e <keys
	assert_status 0
	[[ $stderr == "hashring: "*" of 20000 keys were redirected"* ]]
	cut -f 1 <<<"$output" | cmp - keys
	cut -f 2 <<<"$output" | sort | uniq -c |
		awk '$1 > 20000 / 6 * 1.05 * ($2 == "a" ? 2 : 1) + 1 { exit 1 }'
	moved=$(paste free - <<<"$output" | awk '$2 != $4' | wc -l)
	[ "$moved" -gt 0 ]
	[ "$moved" -lt 6000 ]
	[[ $stderr == "hashring: $moved of "* ]]
}

@test "hashring map --cap: replicas are distinct nodes, and no node exceeds the cap" {
	seq 1 20000 >keys
	run_tool hashring map -n -R 2 --cap 1.05 -N a:2,b,c,d,e <keys
	assert_status 0
	[[ $stderr == "hashring: "*" of 40000 copies were redirected"* ]]
	[[ $stderr != *"--cap"* ]]
	awk -F '\t' 'NF != 2 || $1 == $2 { exit 1 }' <<<"$output"
	tr '\t' '\n' <<<"$output" | sort | uniq -c |
		awk '$1 > 40000 / 6 * 1.05 * ($2 == "a" ? 2 : 1) + 1 { exit 1 }'
	# With as many replicas as nodes, every node has every key regardless of the cap.
	hashring map -n -R 3 --cap 1.01 -N a,b,c <keys >all
	awk -F '\t' '$1 == $2 || $1 == $3 || $2 == $3 { exit 1 }' all
	# The heaviest node cannot hold a key twice, so the others exceed their shares.
	run_tool hashring map -n -R 2 --cap 1.1 -N a:3,b,c <keys
	assert_status 0
	[[ $stderr == *"--cap: a node has 1.25 times its fair share because 2\
 copies need distinct nodes" ]]
	zoned_ring >ring
	run -64 hashring map -R 2 --cap 1.2 --spread zone --ring ring </dev/null
	[ "$output" = "hashring: --cap cannot be combined with --spread: a\
 redirected key may land in any zone" ]
}

@test "hashring map --cap: falls back to the least loaded node, and reports it" {
	# All keys are equal, so they overflow the same first eight candidate nodes.
	run_tool hashring map -n --cap 1.1 -N "$(seq -s, -f n%g 40)" < <(yes key | head -n 4000)
	assert_status 0
	assert_equal "$(wc -l <<<"$output")" 4000
	assert_equal "$(sort <<<"$output" | uniq -c | awk '{ print ($1 <= 111) }' | sort -u)" 1
	[[ $stderr =~ :\ ([0-9]+)\ of\ them\ went\ to\ the\ least\ loaded ]]
	[ "${BASH_REMATCH[1]}" -gt 0 ]
	run -64 hashring map --cap 1 -N a,b </dev/null
	run -64 hashring map --cap 1.2 -l redis -N a,b </dev/null
	run -0 hashring map --cap 1.2 -N a <<<x
	[ "$output" = $'x\ta' ]
}

@test "hashring plan --steps: weights change in equal steps, and the last ring is the new one" {
	printf 'hashring 1\nnode a\nnode b\nnode c\n' >old
	printf 'hashring 1\nnode b\nnode c weight=3\nnode d\n' >new
	run_tool hashring plan --steps 4 -o 'step-%n' old new
	assert_status 0
	assert_equal "$(awk '$2 == "d" { print $3 }' <<<"$output")" $'0.250\n0.500\n0.750\n1.000'
	assert_equal "$(awk '$2 == "a" { print $3 }' <<<"$output")" $'0.750\n0.500\n0.250\n0.000'
	assert_equal "$(awk '$2 == "c" { print $3 }' <<<"$output")" $'1.500\n2.000\n2.500\n3.000'
	assert_equal "$(grep -c 'b' <<<"$output")" 0
	assert_equal "$(grep -c '^hashring: step [1-4]: .* % of the keys move, ' <<<"$stderr")" 4
	seq 1 5000 >keys
	hashring map --ring new <keys >wanted
	hashring map --ring step-4 <keys | cmp - wanted
	# While one node joins, no key moves more than once.
	printf 'hashring 1\nnode a\nnode b\nnode c\nnode d\n' >new
	hashring plan --steps 4 -o 'step-%n' old new
	for ring in old step-1 step-2 step-3 step-4; do
		hashring map -n --ring "$ring" <keys >"$ring.nodes"
	done
	paste {old,step-1,step-2,step-3,step-4}.nodes | awk '{
		moves = 0
		for (i = 2; i <= NF; i++) moves += $i != $(i - 1)
		wrong += moves > ($NF == "d")
		all += moves
	} END { print wrong + 0, (all > 1000) }' >moves
	assert_equal "$(cat moves)" "0 1"
}

# bats test_tags=slow
@test "hashring plan --steps: works for weighted peer layouts; --max-move applies per step" {
	printf 'a:1\nb:1\nc:1\n' >old
	printf 'a:1\nb:1\nc:1\nd:1\n' >new
	for layout in ketama libmemcached twemproxy envoy balanced; do
		run_tool hashring plan -l "$layout" --steps 2 -o 'step-%n' old new
		assert_status 0
		assert_equal "$(cut -f 1-3 <<<"$output")" $'1\td:1\t0.500\n2\td:1\t1.000'
		seq 999 | hashring map -l "$layout" --ring new >wanted
		seq 999 | hashring map --ring step-2 | cmp - wanted
	done
	run -0 hashring plan --steps 4 --max-move 12 old new
	run -1 hashring plan --steps 4 --max-move 5 old new
	run -64 hashring plan -l jump --steps 2 old new
	[ "$output" = "hashring: --steps: the layout has no weights" ]
	printf 'hashring 1\nnode a name=x\n' >old
	printf 'hashring 1\nnode b name=x\n' >new
	run -64 hashring plan --steps 2 old new
	[[ $output == *"no steps are needed" ]]
	run -64 hashring plan --steps 2 --keys old new </dev/null
	run -64 hashring plan -o 'x-%n' old new
	run -64 hashring plan --bandwidth 1M old new
}

@test "hashring dump: prints the peer's points in order" {
	run_tool hashring dump -l ketama -N 127.0.0.1:11211:600,127.0.0.1:11212:400
	assert_status 0
	assert_equal "$(wc -l <<<"$output")" 320
	grep -qx $'3454255383\t127.0.0.1:1121[12]' <<<"$output"
	sort -n <<<"$output" | cmp - <(printf '%s\n' "$output")
	hashring dump -l ketama --json -N a | head -n 1 | grep -qx '{"point":"[0-9]*","node":"a"}'
	run -64 hashring dump -l jump -N a,b
	every_option_works hashring dump -N a
}

@test "hashring lint: reports client quirks, host names and point collisions" {
	run -1 hashring lint -l ketama -N 172.31.1.125,172.31.1.202
	[[ $output == $'collision\t172.31.1.'* ]]
	run -1 --separate-stderr hashring lint -l nginx-consistent -N a.example:80:1
	assert_equal "$(cut -f 1,2 <<<"$output")" $'name\ta.example:80'
	run -1 --separate-stderr hashring lint -l twemproxy -N 10.0.0.1:80:1
	assert_equal "$(cut -f 1 <<<"$output")" $'suffixes\nsigned'
	run -1 hashring lint -l envoy -N a:1000,b:1000,c:1000,d:1000,e:1000,f:1
	[[ $output == *$'grpc\t'* ]]
	[[ $output == *$'name\ta\t'* ]]
	run -1 --separate-stderr hashring lint -l dalli -N a:1:2,b:1:1
	[[ $output == $'weights\t'* ]]
	run -1 --separate-stderr hashring lint -l dalli -N a
	assert_equal "$(cut -f 1,2 <<<"$output")" $'port\ta'
	run -1 hashring lint -l libmemcached-spy -N 10.0.0.1:11211:1
	assert_equal "$(cut -f 1,2 <<<"$output")" $'slash\t-'
}

@test "hashring plan --keys: empty input exits 65 regardless of --max-move" {
	run -65 hashring plan --keys --max-move 1 <(echo a) <(echo b) </dev/null
	[ "$output" = "hashring: standard input has no keys" ]
	run -65 hashring plan --moves <(echo a) <(echo b) </dev/null
}

@test "hashring: an output file that cannot be written exits 74" {
	echo k | run -74 hashring split -N a -o 'missing/%n'
	printf 'a 2\nb 2\n' >old
	printf 'a 2\nb 4\n' >new
	run -74 hashring plan --steps 2 -o 'missing/%n' old new
}

@test "hashring node: a value cannot inject a line into the ring file" {
	printf 'hashring 1\nnode a\n' | tee ring >before
	run -64 hashring node --ring ring add x $'weight=2\nnode y'
	[ "$output" = "hashring: node add: a value cannot contain a space or a control character" ]
	run -64 hashring node --ring ring add $'x\nnode y'
	run -64 hashring node --ring ring zone a $'r\nnode y'
	cmp ring before
}

@test "hashring node: an edit that would exceed the file size limit is refused" {
	printf 'hashring 1\nnode a\n#' >ring
	head -c $((64 * 1024 * 1024 - 30)) /dev/zero | tr '\0' x >>ring
	printf '\nnode b\n' >>ring
	run -65 hashring node --ring ring weight a 1000
	[ "${lines[0]}" = "hashring: cannot edit ring: the result would exceed 67108864 bytes" ]
	assert_equal "$(tail -n 1 ring)" 'node b'
}

@test "hashring lint: its advice applies to the layout in use" {
	printf 'hashring 1\nlayout cassandra\nnode a tokens=0\nnode b tokens=1\n' >ring
	run -1 hashring lint --ring ring
	[[ "$output" == $'busy\ta\t'*num_tokens* ]]
	printf '10.0.0.1:1 600\n10.0.0.2:1 600\n' >servers
	run -1 hashring lint --ring servers
	[[ "$output" == $'ketama\t-\t'*'-l ketama'* ]]
	run hashring lint -l ketama --ring servers
	[[ "$output" != *$'ketama\t-'* ]]
	printf '10.0.0.1:11211\n10.0.0.2:11211\n' >servers
	run -1 hashring lint --ring servers
	[[ "$output" == $'ketama\t-\t'*'-l ketama'* ]]
}

# bats test_tags=slow
@test "hashring map: layout tree repeats no zone while another region has one left" {
	printf 'hashring 1\nlayout tree\n' >ring
	printf 'node %s zone=%s\n' a eu/r1 b eu/r2 c eu/r3 d us/r1 e us/r1 f us/r1 g eu h eu >>ring
	echo 'node i zone=us/r2 state=down' >>ring
	zones() {
		seq 50 | hashring map -n --ring ring "$@" | sed y,efh,ddg, | while read -r line; do
			tr '\t' '\n' <<<"$line" | sort | paste -s -d ''
		done | sort -u
	}
	assert_equal "$(zones -R 5 --spread zone=strict)" abcdg
	assert_equal "$(zones -R 7)" abcddgg
	seq 500 | hashring map -n -R 8 --ring ring | cut -f 1 >owners
	seq 500 | hashring map -n --ring ring | cmp - owners
}

@test "hashring: layout libmemcached treats weight 0 as 1, with a warning" {
	run_tool hashring map -l libmemcached -N a:0,b:2 < <(seq 50)
	assert_output_is "$(seq 50 | hashring map -l libmemcached -N a:1,b:2)"
	assert_stderr_has 'node a receives keys: libmemcached treats weight 0 as 1'
}

@test "hashring dump and explain: the points of haproxy, dalli and hash_ring match the peers" {
	sum=$(printf a:1:0 | sha1sum)
	hashring dump -l dalli -N a:1:1,b:1:1 | grep -qx "$((16#${sum:0:8}))	a:1"
	sum=$(printf a-0 | md5sum)
	hashring dump -l hash_ring -N a,b |
		grep -qx "$((16#${sum:6:2}${sum:4:2}${sum:2:2}${sum:0:2}))	a"
	# The first point of the server with id 1 is the avalanche hash of 4096.
	printf 'hashring 1\nlayout haproxy\nhash none+avalanche\nnode a\nnode b\n' >ring
	point=$(hashring explain --ring ring 4096 | sed -n 's/^hash\t//p')
	hashring dump --ring ring | grep -qx "$point	a"
	for layout in haproxy dalli hash_ring; do
		hashring dump -l "$layout" -N a,b,c >points
		hashring explain -l "$layout" -N a,b,c {1..200} | grep -E '^(point|node)' |
			cut -f 2 | paste - - >found
		run -1 grep -vxFf points found
	done
}

@test "hashring: layout redis refuses a tag that it would ignore" {
	printf 'hashring 1\nlayout redis\ntag []\nnode a\n' >ring
	run -65 hashring map --ring ring <<<key
	assert_output_is 'hashring: ring: line 3: layout redis always has the tag {}'
	sed -i 's/\[]/{}/' ring
	run -0 hashring map --ring ring <<<key
}

@test "hashring: -N refuses weights that all look like ports of web servers" {
	for list in web1:80,web2:443 web:80,web:81:1 a:80,b:81; do
		run -64 hashring map -N "$list" <<<key
		assert_output_has 'add a weight after each port'
	done
	run -0 hashring map -N a:80,b:20 <<<key
	run -0 hashring map -N a:80:80,b:443:1 <<<key
}

@test "hashring: the error for too many points names the line of the heaviest node" {
	printf 'hashring 1\nnode a\nnode b weight=1000000\nnode c\n' >ring
	run -65 hashring map --ring ring <<<key
	assert_output_has 'ring: line 3: weights and vnodes produce more than'
}

@test "hashring stats --loss: losing all nodes is not shown as a load of 0" {
	printf 'hashring 1\nnode a zone=x\n' >ring
	run_tool hashring stats --loss --ring ring
	assert_output_is $'a\t100.000\t1.000\t-'
	assert_stderr_has 'without zone x no node can receive keys'
}

@test "hashring map --cap: a layout without a node order spills to the least loaded node" {
	run_tool hashring map -n --cap 1.1 -l jump_fnv1a_ch -N a,b,c < <(yes key | head -n 300)
	assert_status 0
	assert_stderr_has 'went to the least loaded'
	sort <<<"$output" | uniq -c | awk '$1 > 111 { exit 1 }'
}

@test "hashring explain: shows the same replicas as map, and why a node is skipped" {
	printf 'hashring 1\nnode a zone=x\nnode b zone=y\nnode c zone=y\n' >ring
	assert_equal "$(hashring explain --ring ring -R 3 --spread none alice | tail -n 1)" \
		$'replicas\tb c a'
	assert_equal "$(hashring explain --ring ring -R 2 --spread zone alice | tail -n 2)" \
		$'replicas\tb a\nskipped\tc (zone y has b)'
	run -64 hashring explain --ring ring --spread zone alice
	zoned_ring >ring
	hashring explain --ring ring -R 4 --spread zone {1..50} | sed -n 's/^replicas\t//p' >printed
	seq 50 | hashring map -n --ring ring -R 4 --spread zone | tr '\t' ' ' | cmp - printed
}

@test "hashring: carbon_ch allows the same instance name on different hosts" {
	printf 'hashring 1\nlayout carbon_ch\nnode a:1 name=x\nnode b:1 name=x\n' >ring
	assert_equal "$(seq 99 | hashring map -n --ring ring | sort -u)" $'a:1\nb:1'
	sed -i s/carbon_ch/fnv1a_ch/ ring
	run -65 hashring map --ring ring <<<key
}

# traps ARGUMENT...: print the names of the lint findings, except "busy", on one line.
traps() {
	hashring lint "$@" | cut -f 1 | grep -vx busy | paste -s -d ' '
}

@test "hashring lint: reports that rounding moves keys even with equal weights" {
	assert_no_output traps -l libmemcached -N "$(seq -s, -f n%g 10)"
	assert_equal "$(traps -l libmemcached -N "$(seq -s, -f n%g 24)")" rounding
	assert_equal "$(traps -l libmemcached -N "$(seq -s, -f n%g 25)")" 'rounding float'
	assert_equal "$(traps -l envoy -N "$(seq -s, -f 10.0.0.%g 10)")" rounding
	assert_equal "$(traps -l libmemcached -N a,b,c:58)" 'weights float'
}

@test "hashring lint: reports weak hashes, Graphite quirks and servers that are down" {
	while read -r wanted text; do
		printf 'hashring 1\nlayout %b\n' "$text" >ring
		[ "$(traps --ring ring)" = "$wanted" ] || fail "$text: $(traps --ring ring)"
	done <<-'END'
		suffixes twemproxy\nhash crc16\nnode a
		signed twemproxy\nhash one_at_a_time\nnode a
		none haproxy\nhash none\nnode a id=1
		suffixes haproxy\nhash wt6\nnode a id=1
		order jump_fnv1a_ch\nnode a\nnode b
		instance carbon_ch\nnode a:2003\nnode a:2004
		tries nginx-consistent\nnode 10.0.0.1 weight=10 state=down\nnode 10.0.0.2
	END
}
