# hashring node and plan: a refused change leaves the ring file untouched, and reports are accurate.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# Filling the buffer of 1 GiB twice takes several minutes on a busy host.
BATS_TEST_TIMEOUT=${BATS_TEST_TIMEOUT:+1800}

setup() {
	setup_directory
	printf 'hashring 1\nnode a\nnode b weight=3\nnode c\n' | tee ring >old
	cat old - <<<'node d' >new
}

@test "hashring node: an operand that would be parsed differently in the file is refused" {
	run -64 hashring node --ring ring weight b ''
	run -64 hashring node --ring ring weight b '2 state=down'
	run -64 hashring node --ring ring zone a 'rack #1'
	run -64 hashring node --ring ring add '' weight=2
	run -64 hashring node --ring ring add d=2
	run -64 hashring node --ring ring add d,e
	run -64 hashring node --ring ring add d '#weight=2'
	run -64 hashring node --ring ring add d zone=
	cmp ring old
}

@test "hashring node: the file is unchanged if the plan cannot be printed" {
	run -74 bash -c 'hashring node --ring ring add d >/dev/full'
	cmp ring old
}

@test "hashring node: a ring file may start with a byte order mark or an empty CRLF line" {
	for start in $'\xef\xbb\xbf' $'\r\n'; do
		cat <(printf %s "$start") old >ring
		hashring node --ring ring add d
		cat <(printf %s "${start#$'\xef\xbb\xbf'}") new | cmp - ring
	done
}

@test "hashring node: slots and tokens are not redistributed" {
	printf 'hashring 1\nlayout redis\nnode a # first\nnode b\n' >ring
	run -65 hashring node --ring ring rm b
	hashring node --ring ring add c --max-move 0
	assert_equal "$(tail -n 3 ring)" \
		$'node a slots=0-8191 # first\nnode b slots=8192-16383\nnode c'
	printf 'hashring 1\nlayout cassandra\nnode a\nnode b\n' >ring
	run -65 hashring node --ring ring add c
	run_tool hashring node --ring ring add c tokens=4611686018427387904
	assert_output_is $'a\tc\t25.000'
}

@test "hashring plan and node: --max-move takes decimals" {
	cat <(echo hashring 1) <(seq -f 'node n%g' 300) | tee ring >old
	sed '$d' old >new
	run -0 hashring plan --max-move 0.5 old new
	run -1 hashring node --ring ring rm n300 --max-move 0.125%
	assert_output_has 'the change exceeds --max-move 0.125'
}

@test "hashring plan --moves: prints no keys if --max-move is exceeded, and all otherwise" {
	seq -f $'%g\t7' 5000 >keys
	run_tool hashring plan --moves --max-move 1 old new <keys
	assert_status 1
	assert_output_is ''
	hashring plan --moves old new <keys >wanted
	hashring plan --moves --max-move 50 old new <keys | cmp - wanted
	[ -s wanted ]
}

@test "hashring plan: a different token, zone, name, id or slot makes a node count as changed" {
	while read -r layout a b other_a other_b; do
		printf 'hashring 1\nlayout %s\nnode a %s\nnode b %s\n' "$layout" "$a" "$b" >old
		printf 'hashring 1\nlayout %s\nnode a %s\nnode b %s\n' "$layout" "$other_a" \
			"$other_b" >new
		run -0 hashring plan old new </dev/null
		[[ $output != *': 0.00 % of the keys move'* ]]
		assert_output_has '; 0.00 % move between unchanged nodes'
	done <<-END
		cassandra tokens=0 tokens=5 tokens=0 tokens=4611686018427387904
		tree zone=x zone=y zone=x zone=z
		ring name=x name=y name=x name=z
		haproxy id=1 id=2 id=1 id=3
		redis slots=0-8191 slots=8192-16383 slots=8192-16383 slots=0-8191
	END
}

@test "hashring plan: the modulo comparison matches what layout modulo moves" {
	for change in a:1,b:1/a:1,b:1,c:1,d:1 a:3,b:5,c:4/c:2,a:7,b:9 a:5,b:2,c:7/b:4,c:3 \
		a:1,b:8,c:1/b:9,a:1 a:2,b:3/a:2,b:3; do
		tr ',:' '\n ' <<<"${change%/*}" >old
		tr ',:' '\n ' <<<"${change#*/}" >new
		printed=$(hashring plan old new 2>&1 | awk '/modulo would/ { print $5 }')
		hashring plan -l modulo old new 2>&1 | awk -v printed="${printed:?}" '
			/ideal/ { is_near = ($2 - printed) ^ 2 < 0.1 } END { exit !is_near }'
	done
}

@test "hashring plan: input without --keys causes a warning and is not consumed" {
	seq 3 >keys
	{ hashring plan old new >/dev/null 2>err && cmp - <(seq 3); } <keys
	grep -q 'standard input is ignored' err
	mkfifo idle
	run -0 hashring plan old new <>idle
	assert_output_has 'standard input is ignored'
	run -0 hashring plan old - < <(cat new)
	[[ $output != *warning* ]]
}

# write_ring LAYOUT LINE...: print a ring file with these lines, and the nodes a, b and c.
write_ring() {
	printf '%s\n' 'hashring 1' "layout $1" "${@:2}" 'node '{a,b,c}
}

@test "hashring plan: --max-move needs --keys if the rings hash different parts of a key" {
	seq -f '/a/{%g}/b' 300 >keys
	while IFS=, read -r layout before after; do
		write_ring "$layout" "$before" >old
		write_ring "$layout" "$after" >new
		run -64 hashring plan --max-move 1 old new </dev/null
		run -0 hashring plan old new </dev/null
		assert_output_has 'estimate is unreliable'
		run -1 hashring plan --keys --max-move 1 old new <keys
		[[ $output != *unreliable* ]]
	done <<-END
		ring,,tag {}
		haproxy,balance uri depth 1,balance uri depth 2
	END
}

@test "hashring plan and node: --max-move needs real keys unless any keys spread evenly" {
	while IFS=, read -r layout setting; do
		write_ring "$layout" "$setting" | tee ring >old
		sed '/node b/d' old >new
		run -64 hashring plan --max-move 99 old new </dev/null
		assert_output_has 'hashring plan --keys'
		assert_output_has 'add --max-move 99'
		run -64 hashring node --ring ring --max-move 99 rm b
		cmp ring old
	done <<-END
		twemproxy,
		twemproxy-modula,
		nginx-consistent,
		haproxy,hash sdbm
		haproxy,hash none+avalanche
		haproxy,balance uri depth 1
		haproxy,balance source
		ring,tag {}
	END
}

@test "hashring plan: murmur3 is not trusted with a seed that can equal a short key's length" {
	write_ring modulo 'hash murmur3' 'seed 5' >old
	run -64 hashring plan --max-move 99 old <(sed '/node c/d' old) </dev/null
}

@test "hashring plan: an estimate satisfies --max-move if any keys spread evenly" {
	while IFS=, read -r layout setting; do
		write_ring "$layout" "$setting" >old
		sed '/node c/d' old >new
		run -0 hashring plan --max-move 60 old new </dev/null
		[[ $output != *unreliable* ]]
	done <<-END
		jump,
		twemproxy,hash md5
		haproxy,balance uri whole
	END
}

@test "hashring plan: --max-move needs real keys if either ring needs them" {
	write_ring twemproxy >weak
	write_ring twemproxy 'hash md5' >strong
	run -64 hashring plan --max-move 99 weak strong </dev/null
	run -64 hashring plan --max-move 99 strong weak </dev/null
}

@test "hashring plan: --max-move needs no keys if no arc changes its node" {
	write_ring twemproxy >old
	run -0 hashring plan --max-move 0 old old </dev/null
	[[ $output != *unreliable* ]]
	# Random keys prove nothing: with this hash, nearly all of them go to the first node.
	write_ring haproxy-map-based 'hash none' >old
	run -64 hashring plan --max-move 0 old <(cat old - <<<'node d') </dev/null
}

@test "hashring plan --steps: a first step that moves nothing does not excuse the others" {
	write_ring nginx-consistent >old
	cat old - <<<'node d' >new
	run -0 hashring plan --steps 4 old new
	assert_output_has 'step 1: 0.00 %'
	run -64 hashring plan --steps 4 --max-move 99 old new
}

@test "hashring plan --steps: the hint for an unreliable estimate checks each step" {
	write_ring ring 'tag {}' >old
	cat old - <<<'node d' >new
	seq -f 'user:%g:name' 2000 >keys
	run -64 hashring plan --steps 4 --max-move 12 old new
	assert_output_has '-o step-%n'
	assert_output_has 'with --max-move 12 and without --steps'
	run -64 hashring plan --steps 4 --max-move 12 -o step-%n old new
	before=old
	for after in step-{1..4}; do
		hashring plan --keys --max-move 12 "$before" "$after" <keys
		before=$after
	done
	run -1 hashring plan --keys --max-move 12 old new <keys
}

@test "hashring plan: --max-move fails if the keys miss a node that is removed or added" {
	printf '%s\n' a b c >three
	printf '%s\n' a b >two
	seq 100 >all
	hashring map --ring three <all | awk '$NF != "c" { print $1 }' >some
	for rings in 'three two' 'two three'; do
		read -r old new <<<"$rings"
		run -1 hashring plan --keys --max-move 1 "$old" "$new" <some
		assert_output_has 'node c holds none of the keys'
		# So few keys may miss the node by chance.
		run -0 hashring plan --keys --max-move 1 "$old" "$new" < <(head -n 20 some)
		[[ $output != *representative* ]]
		run -0 hashring plan --keys --max-move 90 "$old" "$new" <all
		[[ $output != *representative* ]]
		run -0 hashring plan --keys "$old" "$new" <some
		[[ $output != *representative* ]]
	done
}

@test "hashring stats, lint, plot and tune: an unreliable estimate of the balance is marked" {
	write_ring haproxy 'hash sdbm' >ring
	for verb in stats lint plot tune; do
		run hashring "$verb" --ring ring </dev/null
		assert_output_has 'estimate is unreliable'
		run hashring "$verb" -N a,b,c </dev/null
		[[ $output != *unreliable* ]]
	done
	run -64 hashring tune --ring ring --above 50
	run -64 hashring tune --ring ring
	assert_output_has 'hashring stats --keys'
	run -0 hashring stats --keys --loss --ring ring < <(seq 9)
	[[ $output != *unreliable* ]]
}

@test "hashring stats --keys --loss: agrees with the keys of a ring in which the node is down" {
	write_ring haproxy 'hash sdbm' >ring
	seq -f /img/%g 2500 >keys
	for replicas in 1 2; do
		hashring stats --keys --loss -R $replicas --ring ring <keys >losses
		for node in a b c; do
			sed "/node $node/s/$/ state=down/" ring >failed
			hashring stats --keys -R $replicas --ring failed <keys >counts
			most=$(cut -f 4 counts | sort -n | tail -n 1)
			assert_equal "$(grep "^$node" losses | cut -f 5)" \
				"$(awk "BEGIN { printf \"%.3f\", $most * 3 / 2500 / $replicas }")"
		done
	done
}

# predicts_loss NODE OPTION...: compare --loss with a ring in which NODE is down.
predicts_loss() {
	hashring stats --loss "${@:2}" --ring ring <keys >losses
	sed -E "/node $1/s/( state=down)?$/ state=down/" ring >failed
	hashring stats "${@:2}" --ring failed <keys >shares
	# The weights add up to 6, and the loads have three decimals.
	awk -v node="$1:1" 'NR == FNR { if ($1 == node) predicted = $NF; next }
		{ load = $2 * 0.06 / ($1 == "e:1" ? 2 : 1) }
		load > most { most = load }
		END { exit (most - predicted) ^ 2 > 0.002 ^ 2 }' losses shares ||
		fail "$*: $(cat ring losses shares)"
}

@test "hashring stats --loss: each prediction is the load in a ring in which the node is down" {
	seq -f key%g 3000 >keys
	for layout in ring rendezvous ketama; do
		printf '%s\n' 'hashring 1' "layout $layout" 'node '{a,b}':1 zone=x' \
			'node '{c,d}':1 zone=y' 'node e:1 weight=2 zone=z' \
			'node f:1 zone=z state=down' >ring
		for node in a e f; do
			predicts_loss $node --keys
			predicts_loss $node --keys -R 3 --spread none
			for replicas in 2 3 4; do
				predicts_loss $node --keys -R $replicas --spread zone
			done
		done
	done
	predicts_loss a -R 2 --spread zone
}

@test "hashring node: a refused edit is reported once, and is not compared with the old ring" {
	echo a >list
	for edit in 'ring add a' 'list add b'; do
		read -ra words <<<"$edit"
		run -65 hashring node --ring "${words[@]}"
		assert_equal "${lines[-1]}" "hashring: ${words[0]}: not modified"
		assert_equal "$(grep -vc hint: <<<"$output")" 2
	done
}

@test "hashring plan and stats: an invalid key or size ends the run without a result" {
	printf 'hashring 1\nlayout nginx-ip-hash\nnode a\nnode b\n' >ring
	for command in 'plan --keys ring ring' 'stats --keys --ring ring'; do
		read -ra words <<<"$command"
		for line in web1 $'10.0.0.2\tmany'; do
			# Some batches of keys are counted before the invalid line.
			{ yes $'10.0.0.1\t1' | head -n 5000; echo "$line"; } >keys
			run_tool hashring "${words[@]}" <keys
			assert_status 65
			assert_output_is ''
			assert_stderr_has 'input line 5001'
		done
	done
}

# bats test_tags=slow,ci
@test "hashring plan and stats: input that exceeds the buffer is refused without a result" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	printf 'hashring 1\nnode e\n' >new
	# Only a layout without a failover order makes stats keep the keys.
	for command in 'plan --moves --max-move 50 old new' \
		'stats --keys --loss -l modulo -N a,b'; do
		read -ra words <<<"$command"
		run_tool hashring "${words[@]}" < <(yes "$(printf %0100000d 1)" | head -n 11000)
		assert_status 65
		assert_output_is ''
		assert_stderr_has 'cannot buffer more than 1 GiB'
	done
}

@test "hashring node live: changes only between up and down" {
	printf '%s\n' 'hashring 1' 'layout haproxy' 'node a:1 # first' \
		'node b:1 state=down weight=2' 'node c:1 state=drain' 'node d:1 state=backup' \
		'node e:1 state=drain' 'node f:1 state=backup' 'node g:1 state=down' 'node h:1' |
		tee ring >old
	printf '\xef\xbb\xbfb:1\r\n\n# comment\nc:1 # drained\nd:1\nh:1\nh:1' >list
	hashring node --ring ring --dry-run live list
	cmp ring old
	run -0 --separate-stderr hashring node --ring ring live - <list
	assert_output_has $'a:1\tb:1'
	sed 's/a:1/& state=down/; /b:1/s/ state=down//' old | cmp - ring
	printf '%s\n' 'hashring 1' 'layout nginx-consistent' 'node '{a,b,a}:1 >ring
	hashring node --ring ring live - <<<b:1
	assert_equal "$(grep -c 'a:1 state=down' ring)" 2
	hashring node --ring ring live - <<<$'a:1\nb:1'
	run -1 grep state ring
}

@test "hashring node live: a doubtful list leaves the ring unchanged" {
	run -65 hashring node --ring ring live - <<<'# none'
	assert_output_has 'standard input: the list of live nodes is empty'
	run -65 hashring node --ring ring live - <<<$'a\nd'
	assert_output_has 'line 2: the ring has no node d'
	run -66 hashring node --ring ring live absent
	run -64 hashring node --ring ring live a b
	run -1 hashring node --ring ring --max-move 30 live - <<<a
	cmp ring old
}

@test "hashring node live: an empty list or a malformed ring is the only error reported" {
	local unchanged=$'\nhashring: ring: not modified'

	run_tool hashring node --ring ring live /dev/null
	assert_status 65
	assert_stderr_is "hashring: /dev/null: the list of live nodes is empty$unchanged"
	echo 'node d heavy' >>ring
	run_tool hashring node --ring ring live - <<<a
	assert_status 65
	assert_stderr_is "hashring: ring: line 5: not KEY=VALUE: heavy$unchanged"
}
