# hashring import and export: anything that the peer would treat differently is refused or reported.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# ring_of LAYOUT NODE...: write the file `ring`.
ring_of() {
	printf 'hashring 1\nlayout %s\n' "$1" >ring
	printf 'node %s\n' "${@:2}" >>ring
}

@test "hashring import: reports which section it imported if it skipped others" {
	echo 'upstream a { server x; } upstream b { hash k; server y; }' >conf
	run_tool hashring import --from nginx conf
	assert_status 0
	assert_stderr_has 'conf: imported section b, and skipped 1 other '
	run_tool hashring import --from nginx --section b conf
	[[ $stderr != *skipped* ]]
	run_tool hashring import --from nginx <<<'upstream b { hash k; server y; }'
	[[ $stderr != *skipped* ]]
}

@test "hashring import: least_conn is also an argument of nginx's random" {
	other() {
		echo "upstream a { $1 server x; } upstream b { hash k; server y; }" |
			hashring import --from nginx
	}
	run -0 other 'random two least_conn;'
	run -65 other 'random two least_conn'
	run -65 other 'random least_conn;'
}

@test "hashring import: a libketama server list becomes a ring file with layout ketama" {
	printf '# Server Mem\n10.0.1.1:11211\t600\n10.0.1.2:11211 300\n' >servers
	ring_of ketama '10.0.1.1:11211 weight=600' '10.0.1.2:11211 weight=300'
	hashring import --from ketama servers | cmp - ring
	run -65 hashring import --from ketama <<<$'a 1\nb many'
	assert_output_has 'line 2: weight many'
}

@test "hashring export: a haproxy backup server survives import and export" {
	printf 'backend b\nmode http\nbalance uri\nhash-type consistent\nserver a a:1\n' >conf
	echo 'server b b:1 backup' >>conf
	hashring import --from haproxy2 conf >ring
	hashring export ring | grep -qx '	server s2 b:1 id 2 backup'
	assert_equal "$(seq 99 | hashring map -n --ring ring | sort -u)" a:1
	ring_of nginx a 'b state=backup'
	run -65 hashring export ring
}

@test "hashring export: a node that the peer cannot parse is refused, with no output" {
	while read -r layout node; do
		ring_of "$layout" a:1 "$node"
		run_tool hashring export ring
		assert_status 64
		assert_output_is ''
		assert_stderr_has "ring: node ${node%% *}: the target format "
	done <<-END
		nginx b:1 weight=0
		nginx-consistent b:1 weight=0
		nginx b;c
		twemproxy b:1 weight=0
		twemproxy b
		ketama b:1 weight=0
	END
	ring_of nginx a:1
	run -64 hashring export --section 'a b' ring
	run -64 hashring export -l jump <(echo a)
	[[ $output != *'-l'* ]]
}

@test "hashring export: --hash-key is written or refused" {
	ring_of haproxy a:1
	hashring export --hash-key 'url_param id' ring | grep -qx '	balance url_param id'
	hashring export ring | grep -qx '	mode http'
	run -64 hashring export --hash-key roundrobin ring
	ring_of nginx a:1
	hashring export --hash-key 'a b' ring | grep -qx '	hash "a b";'
	# shellcheck disable=SC2016 # an nginx variable
	run -64 hashring export --hash-key '$binary_remote_addr' ring
	ring_of twemproxy a:1
	run -64 hashring export --hash-key a ring
}

@test "hashring export: a twemproxy server that is down becomes a comment, with a warning" {
	ring_of twemproxy a:1 'b:1 state=down'
	run_tool hashring export ring
	assert_status 0
	assert_output_has '#  - b:1:1'
	assert_stderr_has 'node b:1 is written as a comment'
}

@test "hashring export: Redis slots and Cassandra tokens round-trip through import" {
	ring_of redis 'a:1 slots=0-99,200' 'b:2 slots=100-199,201-16383' c:3
	hashring export ring | hashring import --from redis | cmp - ring
	ring_of cassandra 'a zone=a-very-long-rack tokens=-9223372036854775808,5' \
		'b zone=Up tokens=-1,0,9223372036854775807'
	hashring export --section east ring | hashring import --from cassandra --section east |
		cmp - ring
	printf '%s\n' a:1 b:1 c:1 >list
	for peer in redis cassandra; do
		hashring export -l "$peer" list | hashring import --from "$peer" >ring
		hashring dump --ring ring | cmp - <(hashring dump -l "$peer" --ring list)
	done
	ring_of cassandra a 'b state=down'
	run -64 hashring export ring
}

@test "hashring export: each memcached client gets its own list format" {
	printf '%s\n' a:1 b:2 >list
	for layout in libmemcached-unweighted libmemcached-spy hash_ring; do
		assert_equal "$(hashring export -l "$layout" list)" $'a:1\t1\nb:2\t1'
	done
	ring_of dalli 'a:1 weight=3' b:2
	assert_equal "$(hashring export ring)" a:1:3,b:2:1
}

@test "hashring import: the peer's choice of hash key is applied, reported or refused" {
	backend() {
		printf 'backend b\nbalance %s\nhash-type consistent\nserver a a:1\n' "$1" >conf
		echo 'mode http' >>conf
	}
	backend 'uri depth 2 # comment'
	hashring import --from haproxy2 conf >ring
	hashring export ring | grep -qx '	balance uri depth 2'
	run -64 hashring export --hash-key uri ring
	backend source
	hashring import --from haproxy2 conf >ring
	for verb in map 'stats --keys' 'grep a:1'; do
		# shellcheck disable=SC2086 # split into words
		run -65 hashring $verb --ring ring <<<$'10.0.0.1\nweb1'
		assert_output_has 'input line 2: the key is not an IP address'
	done
	run -65 hashring plan --keys ring ring <<<web1
	run -65 hashring explain --ring ring web1
	backend 'url_param id'
	run -0 hashring import --from haproxy2 conf
	assert_output_has 'the configuration hashes only "url_param id"'
	for method in 'hdr(host) use_domain_only' 'hash src' 'uri len x'; do
		backend "$method"
		run -65 hashring import --from haproxy2 conf
	done
	# shellcheck disable=SC2016 # an nginx variable
	run -65 hashring import --from nginx <<<'upstream u { hash $binary_remote_addr; server a; }'
}

@test "hashring import and export: a value that haproxy may hash as binary is refused" {
	ring_of haproxy 'a:1 id=1'
	for expression in src 'src,ipmask(24)' 'req.hdr_ip(x-forwarded-for,-1)' 'urlp_val(id)' \
		src_port 'path,crc32(1)' 'urlp(id),mul(2)' 'var(txn.id)' 'src,set-var(txn.a)' \
		'src,bytes(0,3)' 'path,sha1' lua.key ''; do
		printf 'backend b\nmode http\nbalance hash %s\nserver a a:1\n' "$expression" >conf
		run -65 hashring import --from haproxy2 conf
		assert_output_has 'in binary form'
		run -64 hashring export --hash-key "hash $expression" ring
		assert_output_has 'in binary form'
	done
	for method in 'hash src,concat()' 'hash req.hdr(client_ip)' 'hash path,regsub(x,src)' \
		'hash var(txn.id),concat()' 'url_param src'; do
		hashring export --hash-key "$method" ring | hashring import --from haproxy2
	done
	# A quoted argument may contain parentheses.
	printf 'backend b\nmode http\nbalance hash %s\nserver a a:1\n' \
		"'path,regsub(\"^/(a|b)/\",x)'" >conf
	hashring import --from haproxy2 conf
	run -65 hashring import --from haproxy2 <(sed 's/,x)/&,crc32/' conf)
	run -64 hashring export --hash-key 'hdr(host) use_domain_only' ring
	run -64 hashring export --hash-key 'uri len x' ring
}

@test "hashring import and export: hashing a part of a request needs haproxy's mode http" {
	ring_of haproxy 'a:1 id=1'
	for method in 'hash path' 'hash req.hdr(host),lower' ' url_param id'; do
		hashring export --hash-key "$method" ring >conf
		hashring import --from haproxy2 conf
		run -65 hashring import --from haproxy2 <(grep -v 'mode http' conf)
		assert_output_has 'without mode http'
	done
	run -0 hashring export --hash-key 'hash req.ssl_sni' ring
	[[ $output != *'mode http'* ]]
}

@test "hashring import: a backend that inherits conditional haproxy defaults is refused" {
	import_after() {
		printf '%s\n' global "$@" 'backend b' 'balance source' 'server a a:1' |
			hashring import --from haproxy2
	}
	run -65 import_after '.if A' defaults 'hash-type consistent' .else defaults .endif
	assert_output_has 'line 2: unsupported line'
	run -65 import_after '.if A' '.if B' .endif defaults 'hash-type consistent' .endif
	run -0 import_after '.if A' 'nbthread 2' .endif defaults 'hash-type consistent'
}

@test "hashring import: haproxy lines that change the key or override the hash are reported" {
	# import FRONTEND_LINE BALANCE [BACKEND_LINE]
	import() {
		printf '%s\n' 'backend b' "balance $2" 'hash-type consistent' 'server a a:1' \
			"${3-}" 'mode http' 'frontend f' "$1" |
			hashring import --from haproxy2 >ring
	}
	for bind in ':::80 v4v6' '[::]:80' ':81,:::80'; do
		run -0 import "bind $bind" source
		assert_output_has '::ffff:A.B.C.D'
	done
	run -0 import 'http-request set-path /v2%[path]' uri
	assert_output_has 'the rewritten URI'
	run -65 import '' uri 'use-server a if { path_beg /a }'
	assert_output_has 'overrides the hash'
	run -0 import 'bind :::80 v6only' source 'http-request set-path /'
	assert_equal "$output" ''
	run -0 import 'bind :::80' uri 'http-request set-header a b'
	assert_equal "$output" ''
}

@test "hashring import: a twemproxy tag that starts with # survives export and plan --steps" {
	hashring import --from twemproxy <<<$'p:\n hash_tag: "#:"\n servers:\n - a:1:1' >old
	hashring export old | hashring import --from twemproxy | grep -qx 'tag "#:"'
	cat old - <<<'node b:1 weight=2' >new
	assert_equal "$(seq -f '#user:%g' 99 | hashring map -n --ring new | sort -u | wc -l)" 1
	hashring plan --steps 2 -o 'step%n' old new
	grep -qx 'tag "#:"' step1
}

@test "hashring: the setting version selects the placement of haproxy 3" {
	placement() {
		printf 'hashring 1\nlayout %s\nversion %s\n' "$@" >ring
		printf 'node %s\n' a 'b weight=2' 'c id=7' >>ring
		seq 16 | hashring map --ring ring | cut -f 2 | paste -s -d ''
	}
	assert_equal "$(placement haproxy 3)" bbbbbaabcbaabbca
	assert_compare "$(placement haproxy 2)" != bbbbbaabcbaabbca
	placement haproxy 4 2>&1 | grep 'version must be 2 or 3'
	printf 'hashring 1\nlayout ring\nversion 3\nnode a\n' >ring
	run -65 hashring map --ring ring </dev/null
	assert_output_has 'layout ring does not use version'
}

@test "hashring: a carbon_ch node that has lost all its points is not counted as a replica" {
	nodes=127.0.0.1:2003:1,127.0.0.1:2103:1
	run -64 hashring map -l carbon_ch -N "$nodes" -R 2 <<<key
	assert_output_has 'only 1 node receives keys'
	run -0 hashring map -l carbon_ch -N "$nodes" --cap 1.2 <<<key
	run -0 hashring map -l carbon_ch -N "$nodes,127.0.0.2:2003:1" -R 2 <<<key
}

@test "hashring export: warns if it invents haproxy IDs, which the manual's pipeline keeps" {
	local filter

	run -0 --separate-stderr hashring export -l haproxy - <<<$'a:1\nb:1'
	assert_stderr_has 'numbered by position'
	run -0 --separate-stderr hashring export -l haproxy-map-based - <<<$'a:1\nb:1'
	[ -z "$stderr" ]
	ring_of haproxy 'a:1 id=1' b:1
	run -0 --separate-stderr hashring export ring
	assert_stderr_has 'numbered by position'
	ring_of haproxy 'a:1 id=1' 'b:1 id=2'
	filter=$(grep 'ring live -' "$BATS_TEST_DIRNAME/../../../man/hashring-change.1")
	run -0 --separate-stderr sh -c "$filter" <<<b:1
	assert_equal "$(grep server <<<"$output")" \
		$'\tserver s1 a:1 id 1 disabled\n\tserver s2 b:1 id 2'
	run -65 sh -c "$filter" </dev/null
}

@test "hashring import: consistent hashing in haproxy needs the version" {
	printf 'backend b\n balance source\n server a 10.0.0.1:80\n' >map-based
	cat map-based - <<<' hash-type consistent' >consistent
	run -64 --separate-stderr hashring import --from haproxy consistent
	assert_equal "$output" ''
	assert_stderr_has 'use --from haproxy2 or --from haproxy3'
	hashring import --from haproxy2 consistent >two 2>errors
	hashring import --from haproxy3 consistent | cmp - <(sed '/^layout/a version 3' two)
	run -1 grep 'version\|haproxy 2' two errors
	hashring import --from haproxy map-based >ring
	hashring import --from haproxy2 map-based | cmp - ring
	hashring import --from haproxy3 map-based | cmp - ring
}
