# Every file that users write for hashring is read alike, however it was saved.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/text_variants

setup() {
	setup_directory
	seq -f 'key-%g' 20 >keys
}

@test "hashring: keys, CSV and manifests in every variant of text" {
	local data=(trailing-blanks nbsp-first nbsp-last zero-width comment blank-lines)

	reads_variants keys 'hashring map -N a,b,c keys' "${data[@]}"
	seq -f '1,"key %g"' 20 >csv
	reads_variants csv 'hashring map -N a,b,c -t , -k 2 csv' "${data[@]:0:5}"
	seq -f "$(printf %064d 0)  file-%g" 20 >SUMS
	reads_variants SUMS 'hashring grep -N a,b,c --manifest a SUMS' "${data[@]}"
}

@test "hashring: server lists and ring files in every variant of text" {
	printf '%s\n' 'a 2' b >servers
	reads_variants servers 'hashring map --ring servers keys'
	printf '%s\n' 'hashring 1' 'node a' 'node b weight=2' >ring
	reads_variants ring 'hashring map --ring ring keys'
	reads_variants ring 'hashring node --ring ring --dry-run weight a 3'
}

@test "hashring import: configurations in every variant of text" {
	printf '%s\n' 'upstream u { hash x;' 'server 10.0.0.1:80;' 'server 10.0.0.2:80; }' >conf
	reads_variants conf 'hashring import --from nginx conf'
	printf '%s\n' 'backend b' 'balance source' \
		'server a 10.0.0.1:80' 'server b 10.0.0.2:80' >conf
	reads_variants conf 'hashring import --from haproxy2 conf'
	printf '%s\n' 'a:11211 2' 'b:11211 1' >conf
	reads_variants conf 'hashring import --from ketama conf'
	printf '%s master - 0 0 1 connected %s\n' '1 a:1@2' 0-99 '2 b:1@2' 100-16383 >conf
	reads_variants conf 'hashring import --from redis conf' comment
	printf '%s\n' 'Datacenter: dc1' '10.0.0.'{1,2}' rack1 Up Normal 1 KiB 50.00% ' |
		sed '2s/$/5/; 3s/$/77/' >conf
	reads_variants conf 'hashring import --from cassandra conf' comment
}

@test "hashring: a NUL is refused without -0, however long the keys are" {
	local key

	for key in 1 long-key; do
		run -65 hashring map -N a,b < <(printf '%s\0' "$key" "$key" "$key")
		assert_output_has 'line 1 contains a NUL byte'
		assert_output_has 'have -0'
	done
	assert_equal "$(printf '%s\0' 1 2 3 | hashring map -n0 -N a | tr '\0' ,)" a,a,a,
}
