# ckcheck check --manifest, and the hints for a file in the place of a manifest or a verb.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_release: create r/x/a, r/y/a and r/y/b, and r/SUMS with names relative to r.
make_release()
{
	mkdir -p r/x r/y down
	for file in x/a y/a y/b; do echo $file >r/$file; done
	(cd r && sha256sum ./x/a y/*) >r/SUMS
}

@test "ckcheck: check --manifest looks beside the manifest, then as typed, then by last component" {
	make_release
	cp -r r/x x
	cp r/y/b down
	sha256sum r/y/b | sed 's|y/b|x/a|' >>r/SUMS
	run -0 ckcheck check --manifest r/SUMS r/x/a "$PWD/r/y/a" ./x/a down/b
	assert_output_is "$(printf 'OK\t%s\n' r/x/a "$PWD/r/y/a" ./x/a down/b)"
	run -0 ckcheck check --manifest - down/b r/y/b < <(gzip <r/SUMS)
	echo corrupt >down/b
	run -1 --separate-stderr ckcheck check --manifest r/SUMS down/b gone/b r/y/b
	assert_output_is $'FAILED\tdown/b\nMISSING\tgone/b\nOK\tr/y/b'
}

@test "ckcheck: check --manifest fails unless every file matches all its lines" {
	make_release
	cp r/x/a down/a
	cp r/x/a down/unlisted
	run -64 ckcheck check --manifest r/SUMS down/a
	run -66 --separate-stderr ckcheck check --manifest r/SUMS down/unlisted r/x/a
	assert_output_is $'OK\tr/x/a'
	run -66 ckcheck check --manifest r/SUMS r/x
	run -64 ckcheck check --manifest r/SUMS
	run -65 ckcheck check --manifest - r/x/a </dev/null
	run -65 ckcheck check --manifest <(cat r/SUMS; echo broken) r/y/b
	make_key key
	run -1 ckcheck check --hmac key --manifest r/SUMS r/y/b
	printf '%064d  x/a\nSM3 (y/a) = %064d\n' 0 0 >>r/SUMS
	run -1 ckcheck check --manifest r/SUMS r/x/a
	run -69 ckcheck check --manifest r/SUMS r/y/a
	run -0 ckcheck check --manifest r/SUMS r/y/b
}

@test "ckcheck: a file in the place of a manifest or a verb gets one error and a hint" {
	make_release
	seq 100000 | gzip -n | tail -c +3 >a.iso
	head -c 3M /dev/zero | tr '\0' x >long
	while IFS='|' read -r code arguments hint; do
		# shellcheck disable=SC2086 # a list of words
		run "-$code" ckcheck $arguments
		[[ ${#lines[@]} = 2 && ${lines[1]} = hint:*"ckcheck $hint" ]] || fail "$output"
	done <<-END
		65|check a.iso|check --manifest MANIFEST a.iso
		65|check long a.iso|check --manifest MANIFEST long
		64|check a.iso r/SUMS|check --manifest r/SUMS a.iso
		66|check --only down/b r/SUMS|check --manifest MANIFEST FILE
		64|check r|check -r r
		64|a.iso|sum a.iso
		64|r/SUMS|check r/SUMS
		64|r|sum -r r
	END
	touch sum
	run -0 ckcheck sum sum
}
