# The verbs of hashring: results, errors, pipes and unusual records.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

golden_ring() {
	cat <<-'RING'
		hashring 1
		layout ketama
		node 10.0.0.1:11211
		node 10.0.0.2:11212 weight=2
		node 10.0.0.3:11211 weight=1
		node 10.0.0.4:11213 weight=3
		node 10.0.0.5:11211
	RING
}

@test "hashring: ketama gives the golden digest, from a ring file and a bare list" {
	golden_ring >ring
	sed -n 's/^node //p' ring | sed 's/weight=//' >bare
	assert_equal "$(seq 0 99999 | hashring map --ring ring | md5sum)" \
		"177553e8f93af2da32e64cc2803d04ed  -"
	assert_equal "$(seq 0 99999 | hashring map -l ketama --ring bare | md5sum)" \
		"177553e8f93af2da32e64cc2803d04ed  -"
}

@test "hashring: layouts nginx-consistent and redis give known results" {
	golden_ring | sed 's/ketama/nginx-consistent/' >ring
	assert_equal "$(seq 0 99999 | hashring map --ring ring | md5sum)" \
		"b9ae0acd1798c9649017280b2e8416f5  -"
	run -0 hashring map -n -l redis -N a,b,c <<<"foo{bar}"
	[ "$output" = a ]
	run -64 hashring map -l redis -N a,b,c -R 2 </dev/null
	[ "$output" = "hashring: -N: layout redis gives a key one master, not 2 nodes" ]
}

# bats test_tags=slow
@test "hashring: layout redis gives each of many thousand nodes a slot" {
	for count in 7542 12000 16383; do
		{ printf 'hashring 1\nlayout redis\n'; seq -f 'node n%g' "$count"; } >ring
		assert_equal "$(seq 400000 | hashring map -n --ring ring | sort -u | wc -l)" \
			"$count"
	done
}

@test "hashring: jump over xxh64 gives the golden digest" {
	assert_equal "$(seq 0 99999 | hashring map -l jump -N "$(seq -s, 0 99)" | md5sum)" \
		"6ff722e6006b93a31bf7137f40d0e341  -"
}

@test "hashring: removing a node moves only its keys" {
	seq 1 20000 | hashring map -N a,b:3,c,d >with
	seq 1 20000 | hashring map -N a,b:3,d >without
	paste with without | awk '
		$2 != $4 && $2 != "c" { wrong++ }
		$2 == "c" { share++ }
		END { exit wrong > 0 || share == 0 }'
}

@test "hashring: the order of the nodes does not matter to layout ring" {
	assert_equal "$(seq 1 5000 | hashring map -N a,b:3,c,d | md5sum)" \
		"$(seq 1 5000 | hashring map -N d,c,b:3,a | md5sum)"
}

@test "hashring: shares follow weights" {
	seq 1 100000 | hashring map -n -N light,heavy:3 >nodes
	awk '{ n[$1]++ } END { r = n["heavy"] / n["light"]; exit !(r > 2.2 && r < 4) }' nodes
}

@test "hashring: replicas are distinct nodes, and the first is the owner" {
	seq 1 1000 | hashring map -N a,b,c,d -R 3 >three
	assert_equal "$(cut -f 1,2 three | md5sum)" \
		"$(seq 1 1000 | hashring map -N a,b,c,d | md5sum)"
	awk -F '\t' 'NF != 4 || $2 == $3 || $2 == $4 || $3 == $4 { exit 1 }' three
}

@test "hashring: a node that is down passes its keys to the next replica, and no other key moves" {
	printf 'hashring 1\nnode a\nnode b\nnode c\nnode d\n' >up
	sed 's/node b/node b state=down/' up >down
	seq 1 5000 | hashring map -R 2 --ring up >before
	seq 1 5000 | hashring map --ring down >after
	paste before after | awk -F '\t' '{ want = $2 == "b" ? $3 : $2 } $5 != want { exit 1 }'
}

@test "hashring: name= keeps the keys when the address changes" {
	printf 'hashring 1\nnode 10.0.0.1 name=one\nnode 10.0.0.2 name=two\n' >old
	printf 'hashring 1\nnode 10.9.9.9 name=one\nnode 10.0.0.2 name=two\n' >new
	assert_equal \
		"$(seq 1 999 | hashring map --ring old | sed 's/10.0.0.1$/10.9.9.9/' | md5sum)" \
		"$(seq 1 999 | hashring map --ring new | md5sum)"
}

@test "hashring: tag keeps keys with the same tag together" {
	printf 'hashring 1\ntag {}\nnode a\nnode b\nnode c\n' >ring
	assert_equal \
		"$(seq -f '{user7}.%g' 1 100 | hashring map -n --ring ring | sort -u | wc -l)" 1
	assert_equal "$(seq -f '{}.%g' 1 100 | hashring map -n --ring ring | sort -u | wc -l)" 3
}

@test "hashring: -k selects the key field and prints the whole record" {
	run -0 hashring map -k 2 -t : -N a,b,c <<<"x:k1:y"
	[ "$output" = "x:k1:y"$'\t'"$(echo k1 | hashring map -n -N a,b,c)" ]
	printf '1\tk1\n' | hashring map -k 2 -N a,b,c >tab
	assert_equal "$(cut -f 3 tab)" "$(echo k1 | hashring map -n -N a,b,c)"
}

@test "hashring: a record without the key field exits 65, after earlier records are printed" {
	run -65 --separate-stderr hashring map -k 2 -t , -N a <<<$'k,1\nshort\nk,2'
	[ "$output" = $'k,1\ta' ]
	[ "$stderr" = "hashring: input line 2: field 2 is missing" ]
}

@test "hashring: -0 allows newlines in keys, and empty keys" {
	printf 'a\nb\0\0c' | hashring map -0 -N only >out
	printf 'a\nb\0\0c' | hashring map -z -N only | cmp - out
	printf 'a\nb\tonly\0\tonly\0c\tonly\0' | cmp - out
}

@test "hashring: -0 refuses an input that has a newline but no NUL" {
	local verb

	echo a >old
	printf '%s\n' a b >new
	echo kept >share-a
	for verb in 'map -N a' 'grep -N a a' 'split -N a -o share-%n' 'stats -N a --keys' \
		'plan --keys old new'; do
		# shellcheck disable=SC2086 # a verb with its operands
		run -65 --separate-stderr hashring $verb -0 <<<$'k1\nk2'
		assert_equal "$output" ''
		assert_stderr_has 'it has a newline, but no NUL'
	done
	assert_file_is share-a kept
	run -65 hashring map -0 -N a < <(seq 3000000)
	assert_output_has 'it has a newline, but no NUL'
	assert_equal "$({ seq 50000 && printf '\0x\ny'; } | hashring map -n0 -N a | tr '\0' .)" a.a.
	assert_equal "$(printf k | hashring map -n0 -N a | tr '\0' .)" a.
}

@test "hashring: empty input gives empty output, and the last newline is optional" {
	run -0 hashring map -N a </dev/null
	[ "$output" = "" ]
	printf 'x' | hashring map -N a >out
	printf 'x\ta\n' | cmp - out
}

@test "hashring: records longer than a block are passed intact" {
	head -c 3000000 /dev/zero | tr '\0' 'x' >long
	echo >>long
	echo short >>long
	hashring map -N a <long >out
	{ head -n 1 long | tr -d '\n'; printf '\ta\nshort\ta\n'; } | cmp - out
	hashring map -n -R 2 -N a,b <long | grep -c '^[ab]	[ab]$' | grep -qx 2
}

@test "hashring: a record over the size limit exits 65 with its line number" {
	{ echo ok; head -c 17000000 /dev/zero | tr '\0' x; } >long
	run -65 --separate-stderr hashring map -N a <long
	[ "$output" = $'ok\ta' ]
	[ "$stderr" = "hashring: standard input: line 2: longer than 16777216 bytes" ]
}

@test "hashring: a broken pipe produces no error message" {
	yes key | hashring map -N a,b 2>err | head -n 1 >out
	assert_equal "$(wc -l <out)" 1
	[ ! -s err ]
}

@test "hashring: as a coprocess, it answers each key immediately" {
	coproc hashring map -N a,b,c
	for key in one two three; do
		echo "$key" >&"${COPROC[1]}"
		read -r -t 10 answer <&"${COPROC[0]}"
		[ "${answer%%$'\t'*}" = "$key" ]
	done
}

@test "hashring: a write error exits 74" {
	run -74 bash -c 'echo x | hashring map -N a >/dev/full'
	[ "$output" = "hashring: cannot write output: no space left on device" ]
}

@test "hashring: a usage error exits 64 and prints one line, besides any hint" {
	for args in "--nope -N a" "-N" "--replicas 0 -N a" "--replicas x -N a" "-l moon -N a" \
		"-t ab -N a" "" "-N a -r b" "-N 10.0.0.1:80" "-N a:11211:11211" "-N a,a" \
		"-N a,," "-N a operand operand" "--node-only=1 -N a"; do
		# shellcheck disable=SC2086
		run -64 --separate-stderr hashring map $args </dev/null
		[ "$output" = "" ]
		assert_equal "$(grep -vc '^hint: ' <<<"$stderr")" 1
		[[ "$stderr" == hashring:* ]]
	done
	run -64 hashring
	run -64 hashring mpa
	run -64 hashring --nope
}

@test "hashring: a misspelled option gets a suggestion" {
	run -64 hashring map --replcas 2
	[[ "$output" == *"did you mean --replicas"* ]]
	run -64 hashring map ring key
	[[ "$output" == *"keys come from standard input or one file, the ring from --ring or -N"* ]]
}

@test "hashring: an invalid ring exits 65, a missing one 66, and a directory 74" {
	printf 'hashring 1\nnode a\nnode b weight=x\n' >bad
	run -65 hashring map --ring bad </dev/null
	[ "$output" = "hashring: bad: line 3: weight x: not a whole number from 0 to 1000000" ]
	run -66 hashring map --ring gone </dev/null
	[ "$output" = "hashring: gone: no such file or directory" ]
	mkdir dir
	run -74 hashring map --ring dir </dev/null
	printf 'hashring 2\nnode a\n' >future
	run -65 hashring map --ring future </dev/null
	printf 'hashring 1\ncolour red\nnode a\n' >unknown
	run -65 hashring map --ring unknown </dev/null
	[ "$output" = "hashring: unknown: line 2: unknown setting colour" ]
	: >empty
	run -65 hashring map --ring empty </dev/null
}

@test "hashring: more replicas than nodes are refused" {
	run -64 hashring map -N a,b -R 3 </dev/null
	[ "$output" = "hashring: -N: 3 replicas requested, but only 2 nodes receive keys" ]
}

@test "hashring: a node whose weight is too small for a point is reported" {
	printf 'a 1\nb 100000\n' >servers
	run -0 --separate-stderr hashring map -l ketama --ring servers <<<x
	[ "$output" = $'x\tb' ]
	[[ "$stderr" == *"the weight of node a is too small to get a point in layout ketama" ]]
}

@test "hashring: the ring cannot come from standard input, which carries the keys" {
	run -64 hashring map --ring - </dev/null
	run -64 hashring map --ring /dev/stdin < <(echo a)
}

@test "hashring: a setting that would be ignored is refused" {
	printf 'hashring 1\nnode a\n' >ring
	run -65 hashring map -l ketama --ring ring </dev/null
	printf 'hashring 1\nvnodes 10\nvnodes 20\nnode a\n' >ring
	run -65 hashring map --ring ring </dev/null
	printf 'hashring 1\nnode a weight=1 weight=2\n' >ring
	run -65 hashring map --ring ring </dev/null
	[ "$output" = "hashring: ring: line 2: given twice: weight" ]
}

@test "hashring: every option in the table is accepted" {
	every_option_works hashring map
}

@test "hashring: non-blocking pipes on both sides lose nothing" {
	seq 1 200000 | {
		"$HOLDFAST_BUILD/tests/lib/non_blocking"
		hashring map -N a
	} | sort -n | cut -f 1 | cmp - <(seq 1 200000)
}

@test "hashring plan: the shares of pairs are exact, and keys agree with map" {
	printf 'a\nb\nc\n' >old
	printf 'a\nb\nc\nd\n' >new
	run -0 --separate-stderr hashring plan old new
	[ "$output" = $'a\td\t5.833\nb\td\t10.151\nc\td\t9.507' ]
	[ "$stderr" = "hashring: 25.49 % of the keys move, 25.00 % would be ideal;\
 0.00 % move between unchanged nodes
hashring: modulo would move 75.00 %" ]
	seq 1 5000 | hashring map --ring old >before
	seq 1 5000 | hashring map -n --ring new | paste before - | awk -F '\t' '$2 != $3' >wanted
	seq 1 5000 | hashring plan --moves old new 2>/dev/null | cmp - wanted
	[ -s wanted ]
	printf '7\t30\n' | hashring plan --moves --json old new 2>/dev/null >json
	assert_equal "$(cat json)" '{"key":"7","from":"c","to":"d","bytes":30}'
}

@test "hashring plan: totals bytes and transfer time; exceeding --max-move exits 1" {
	printf 'a\n' >old
	printf 'b\n' >new
	printf 'k1\t1048576\nk2\t1048576\nk3\n' >keys
	run -0 --separate-stderr hashring plan --keys --bandwidth 1M old new <keys
	[ "$output" = $'a\tb\t100.000\t3\t2097152' ]
	[ "${stderr##*$'\n'}" = "hashring: 2.0 MiB move, which takes 0:02" ]
	run -1 --separate-stderr hashring plan --json --max-move 99 old new
	[ "$output" = '{"from":"a","to":"b","percent":100.000}' ]
	[ "${stderr##*$'\n'}" = "hashring: the change exceeds --max-move 99" ]
	run -0 hashring plan --max-move 0 old old
}

@test "hashring plan: modulo moves keys between unchanged nodes, reported as an estimate" {
	printf 'a\nb\nc\n' >old
	printf 'a\nb\nc\nd\n' >new
	run -0 hashring plan -l modulo old new
	[[ "$output" == \
		*" % of the keys move (estimated from random keys), 25.00 % would be ideal; "* ]]
	# 75% of the keys move, 50% between unchanged nodes. Allow half a percentage point.
	awk '/ideal/ { exit !($2 > 74.5 && $2 < 75.5 && $17 > 49.5 && $17 < 50.5) }' <<<"$output"
}

@test "hashring plan: invalid input is reported with its line number" {
	printf 'a\n' >old
	run -65 hashring plan --keys old old <<<$'k\t1\nk\tmany'
	[ "$output" = "hashring: input line 2: the text after the tab is not a number of bytes" ]
	run -66 hashring plan old gone
	run -64 hashring plan old
	run -64 hashring plan --keys old - </dev/null
	every_option_works hashring plan old old
}

@test "hashring: lines are decoded, but the records of -0 keep every byte" {
	seq -f 'kéy-%g' 3000 >keys
	hashring map -N a,b,c keys >wanted
	sed 's/$/\r/' keys >crlf
	sed '1~1000s/^/\xef\xbb\xbf/' crlf >marked
	iconv -f UTF-8 -t UTF-16 crlf >wide
	for file in crlf marked wide; do
		hashring map -N a,b,c "$file" 2>&1 | cmp - wanted
	done
	run -64 hashring map --crlf -N a,b,c crlf
	assert_output_has 'hint: omit it, because lines always lose their carriage return'
	tr '\n' '\0' <marked | hashring map -0 -N a,b,c | tr '\0' '\n' >exact
	cut -f 1 exact | cmp - marked
	run -1 cmp <(cut -f 2 exact) <(cut -f 2 wanted)
}

@test "hashring grep: the output with and without -v partitions the input" {
	seq 1 2000 | sed 's/^/x,/' >keys
	hashring grep -k 2 -t , b -N a,b,c <keys >mine
	hashring grep -v -k 2 -t , b -N a,b,c <keys >others
	sort -t , -k 2n mine others | cmp - keys
	assert_equal "$(hashring map -n -k 2 -t , -N a,b,c <mine | sort -u)" b
	run -1 hashring grep b -N a,b,c </dev/null
	run -64 hashring grep d -N a,b,c </dev/null
	[ "$output" = "hashring: d: no such node in the ring" ]
	every_option_works hashring grep a -N a
}

@test "hashring split: writes one file per node, and keeps the old files on invalid input" {
	seq 1 2000 >keys
	hashring split -o 'keys-%n.txt' -N a,b,10.0.0.1:80:1 <keys
	for node in a b 10.0.0.1:80; do
		hashring grep "$node" -N a,b,10.0.0.1:80:1 <keys | cmp - "keys-$node.txt"
	done
	run -65 hashring split -k 2 -t , -o 'keys-%n.txt' -N a,b <<<$'1,2\n3'
	hashring grep a -N a,b,10.0.0.1:80:1 <keys | cmp - keys-a.txt
	run -64 hashring split -o keys -N a </dev/null
	run -64 hashring split -N a </dev/null
	[ "$output" = \
		"hashring: no output files specified: use -o PATTERN, such as -o 'keys-%n.txt'" ]
	run -64 hashring split -o '%n' -N /tmp/socket </dev/null
}

@test "hashring explain: shows the hash, the point, the node and the fallback node" {
	printf '10.0.0.1:11211 1\n10.0.0.3:11211\n' >servers
	run -0 hashring explain -l ketama --ring servers test
	[ "${lines[3]}" = $'hash\t3446378249' ]
	node=$(hashring map -n -l ketama --ring servers <<<test)
	[ "${lines[5]}" = $'node\t'"$node" ]
	[ "${lines[6]}" = $'next\t'"$(grep -v "^$node" servers | cut -d ' ' -f 1)" ]
	run -0 hashring explain --json -l redis -N a,b '{foo}1'
	[ "$output" = '{"key":"{foo}1","hashed":"foo","layout":"redis","hash":"12182",'\
'"point":"12182","node":"b"}' ]
	run -64 hashring explain -N a
	every_option_works hashring explain x -N a
}

@test "hashring stats: shows exact shares, key counts and the effect of losing a zone" {
	printf 'hashring 1\nnode a zone=x\nnode b zone=x\nnode c zone=y\n' >ring
	run -0 --separate-stderr hashring stats --loss --bars --ring ring
	[ "${lines[0]}" = $'a\t26.917\t0.807\t1.607\t########' ]
	[ "${stderr_lines[0]}" = "hashring: the busiest node, c, has 1.12 times its fair\
 share; standard deviation 13.7 %" ]
	[ "${stderr_lines[1]}" = \
		"hashring: without zone x the busiest node has 3.00 times its fair share" ]
	seq 1 1000 | sed 's/$/\t10/' | hashring stats --keys --ring ring 2>err >counted
	assert_equal "$(awk '{ keys += $4; bytes += $5 } END { print keys, bytes }' counted)" \
		"1000 10000"
	run -65 hashring stats --keys --ring ring </dev/null
	run -64 hashring stats --loss -l redis -N a,b
	every_option_works hashring stats -N a
}

@test "hashring node: edits one node and preserves the rest of the file" {
	printf 'hashring 1\n# ours\nnode a # first\nnode b\n' >ring
	cp ring before
	run -0 --separate-stderr hashring node add c weight=2 zone=x --ring ring
	[ "$output" = "$(hashring plan before ring 2>/dev/null)" ]
	assert_equal "$(tail -n 1 ring)" "node c weight=2 zone=x"
	hashring node weight a 3 --ring ring
	hashring node drain b --ring ring
	assert_equal "$(sed -n 3,4p ring)" $'node a weight=3 # first\nnode b state=drain'
	hashring node up b --ring ring
	hashring node rm c --ring ring
	assert_equal "$(cat ring)" $'hashring 1\n# ours\nnode a weight=3 # first\nnode b'
}

@test "hashring node: a refused change or a dry run modifies nothing" {
	printf 'hashring 1\nnode a\nnode b\n' >ring
	cp ring before
	hashring node rm a --dry-run --ring ring
	run -1 hashring node rm a --max-move 10 --ring ring
	[ "${lines[-1]}" = "hashring: ring: not modified" ]
	run -65 hashring node weight a many --ring ring
	run -65 hashring node add a --ring ring
	run -64 hashring node rm c --ring ring
	[ "${lines[0]}" = "hashring: ring: no such node: c" ]
	run -64 hashring node move a --ring ring
	run -64 hashring node weight a --ring ring
	run -64 hashring node up a 3 --ring ring
	run -64 hashring node up a
	run -66 hashring node up a --ring gone
	cmp ring before
	printf 'a\nb\n' >bare
	run -65 hashring node rm a --ring bare
	[[ "$output" == *"it is a server list, not a ring file"* ]]
}

@test "hashring node: concurrent changes are all kept" {
	printf 'hashring 1\nnode a\n' >ring
	for i in 1 2 3 4 5 6 7 8; do
		hashring node add "n$i" --ring ring >/dev/null 2>&1 &
	done
	wait_for_jobs
	assert_equal "$(grep -c '^node n' ring)" 8
}

@test "hashring lint: prints one line per finding, and nothing for a good ring" {
	run -0 hashring lint -N a,b,c
	[ "$output" = "" ]
	printf '10.0.0.1:11211 2\n10.0.0.2:11212\n' >servers
	run -1 hashring lint -l ketama --ring servers
	assert_equal "$(cut -f 1,2 <<<"$output")" $'weights\t-\nport\t10.0.0.1:11211'
	printf 'hashring 1\nlayout twemproxy\nhash crc32\nnode a\nnode b\n' >ring
	run -1 --separate-stderr hashring lint --ring ring
	[[ "$output" == $'crc32\t'*$'busy\t'* ]]
	printf 'hashring 1\nlayout haproxy\nhash djb2\nnode a id=1\nnode b zone=x\n' >ring
	run -1 --separate-stderr hashring lint --ring ring
	[[ "$output" == $'suffixes\t-\t'*$'id\tb\t'*$'zone\ta\t'* ]]
	run -1 --separate-stderr hashring lint --json -l nginx -N a,b
	[[ "$output" == '{"trap":"remainder","node":null,"text":"'* ]]
	every_option_works hashring lint -N a
}

@test "hashring import: a configuration becomes a ring that other verbs read" {
	# shellcheck disable=SC2016 # an nginx variable
	printf 'upstream u { hash $uri consistent; server a:80 weight=2; server b:80; }\n' >conf
	hashring import --from nginx conf >ring
	assert_equal "$(seq 99 | hashring map --ring ring | md5sum)" \
		"$(seq 99 | hashring map -l nginx-consistent -N a:80:2,b:80:1 | md5sum)"
	hashring import --from nginx <conf | cmp - ring
	printf 'Datacenter: a\n%s r1 Up Normal 1 KiB ? -1\n%s r1 Up Normal ? ? 9\n' \
		10.0.0.1 10.0.0.2 >conf
	hashring import --from cassandra conf >ring
	assert_equal \
		"$(hashring explain --ring ring 123 | cut -f 2 | tail -n 4 | paste -s -d ' ')" \
		"-7468325962851647638 -1 10.0.0.1 10.0.0.2"
	run -65 hashring import --from haproxy2 conf
	assert_output_has 'conf: no backend with a hashing balance method'
	run -64 hashring import conf
	run -66 hashring import --from redis gone
	every_option_works hashring import conf
}

@test "hashring export: a ring round-trips through import" {
	nodes=$'node a:80 weight=3\nnode b:81\nnode c:82 state=down\n'
	for layout in nginx nginx-consistent haproxy twemproxy; do
		printf 'hashring 1\nlayout %s\n%s' "$layout" "${nodes/ state=down/}" >ring
		hashring export --section x ring >conf
		format=${layout/haproxy/haproxy2}
		hashring import --from "${format%-consistent}" conf >again
		seq 999 | hashring map --ring ring >wanted
		seq 999 | hashring map --ring again | cmp - wanted
	done
	printf 'hashring 1\nlayout haproxy\nhash djb2\n%s' "$nodes" >ring
	hashring export ring | grep -qx '	hash-type consistent djb2'
	hashring export ring | grep -qx '	server s3 c:82 id 3 disabled'
	printf 'hashring 1\nlayout twemproxy\nhash md5\ntag {}\nnode a:1 weight=2 name=x\n' >ring
	hashring export ring | grep -qx '  hash_tag: "{}"'
	hashring export ring | grep -qx '   - a:1:2 x'
	printf 'a:1 2\nb:1\n' >list
	assert_equal "$(hashring export -l ketama list)" $'a:1\t2\nb:1\t1'
	# twemproxy builds its ring from live servers only, so a server that is down is omitted.
	printf 'hashring 1\nlayout twemproxy\n%s' "$nodes" >ring
	hashring export ring | hashring import --from twemproxy >again
	seq 999 | hashring map --ring ring >wanted
	seq 999 | hashring map --ring again | cmp - wanted
	printf 'hashring 1\nlayout ketama\nnode a\nnode b state=down\n' >ring
	run -64 hashring export ring
	[ "$output" = \
		"hashring: cannot export ring: node b: the target format does not support state=" ]
	printf 'hashring 1\nlayout nginx\ntag {}\nnode a\n' >ring
	run -64 hashring export ring
	[ "$output" = "hashring: cannot export ring: the format for layout nginx\
 does not support the tag {}" ]
	run_tool hashring export list
	assert_status 64
	[[ $stderr == *'layout ring has no export format'*' with -l' ]]
}

@test "hashring tune: finds a sufficient number of virtual nodes" {
	nodes=$(seq -s, -f n%g 100)
	hashring tune -N "$nodes" --above 20 >rows
	vnodes=$(tail -n 1 rows | cut -f 1)
	run_tool hashring stats -N "$nodes" --vnodes "$vnodes"
	assert_equal "$(cut -f 3 <<<"$output" | sort -g | tail -n 1)" "$(tail -n 1 rows | cut -f 2)"
	assert_equal "$(awk '$2 <= 1.2' rows)" "$(tail -n 1 rows)"
	run_tool hashring tune -l ketama -N a,b
	assert_status 64
	# haproxy gives a server 16 points for each unit of its weight.
	hashring tune -l haproxy -N "$nodes" --above 25 >rows
	assert_equal "$(head -n 1 rows | cut -f 1,3)" $'1\t1600'
	factor=$(tail -n 1 rows | cut -f 1)
	run_tool hashring stats -l haproxy -N "${nodes//,/:$factor,}:$factor"
	assert_equal "$(cut -f 3 <<<"$output" | sort -g | tail -n 1)" "$(tail -n 1 rows | cut -f 2)"
	run_tool hashring tune -l haproxy -N "$nodes" --above 1
	assert_status 1
}

@test "hashring: --vnodes is equivalent to vnodes in the ring file" {
	printf 'hashring 1\nvnodes 1000\nnode a\nnode b\n' >ring
	assert_equal "$(seq 999 | hashring map --ring ring | md5sum)" \
		"$(seq 999 | hashring map --vnodes 1000 -N a,b | md5sum)"
	run -64 hashring map --vnodes 10 -l ketama -N a </dev/null
	[ "$output" = "hashring: --vnodes: not supported by layout ketama" ]
}

@test "hashring: HOLDFAST_CPU forces a kernel, and the answers stay the same" {
	# Keys of every length from 0 to 300, including bytes above 0x7f.
	awk 'BEGIN {
		for (i = 0; i <= 300; i++) {
			print k
			k = k sprintf("%c", i % 2 ? 65 + i % 26 : 195)
		}
	}' >keys
	for layout in ring ketama nginx-consistent dalli; do
		set -- map -l "$layout" -N a,b,c
		HOLDFAST_CPU=generic hashring "$@" <keys >want
		hashring "$@" <keys | cmp - want
		for extensions in avx2 avx512; do
			HOLDFAST_CPU=$extensions hashring "$@" <keys >got 2>err ||
				grep -q 'this processor has no' err
			[ -s err ] || cmp got want
		done
	done
	HOLDFAST_CPU=mmx run -64 hashring map -N a </dev/null
}

@test "hashring: the filters read a file operand, and then accept the ring on standard input" {
	seq 100 >keys
	printf '%s\n' a b c >ring
	for verb in map 'map --cap 1.25' 'grep b' 'split -o part.%n'; do
		read -ra words <<<"$verb"
		expected=$(hashring "${words[@]}" --ring ring - <keys)
		rm -f part.*
		run -0 --separate-stderr hashring "${words[@]}" --ring - keys <ring
		assert_output_is "$expected"
		run -64 hashring "${words[@]}" --ring - /dev/stdin < <(cat ring)
		run -66 hashring "${words[@]}" --ring ring absent
		run ! hashring "${words[@]}" --ring ring .
	done
	sort -n part.* | cmp - keys
}
