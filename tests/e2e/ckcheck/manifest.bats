# ckcheck check with manifests in other tools' formats, file names and encodings.
# shellcheck disable=SC2154,SC2094 # run sets status, output and stderr; files are only read

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "ckcheck: the file name of a manifest does not dictate its algorithm" {
	echo a >a
	echo b >b
	sha512sum a b >blake2-1.0.sums
	run -0 ckcheck check blake2-1.0.sums
	sha256sum a b >b3sum-1.8.sums
	run -0 ckcheck check b3sum-1.8.sums
	echo damage >b
	run -1 --separate-stderr ckcheck check blake2-1.0.sums b3sum-1.8.sums
	[ "$output" = $'OK\ta\nFAILED\tb\nOK\ta\nFAILED\tb' ]
}

@test "ckcheck: an unsupported algorithm is reported, and its files are not marked FAILED" {
	echo a >a
	openssl dgst -sm3 -r a >SM3SUMS
	run -69 --separate-stderr ckcheck check SM3SUMS
	assert_output_is $'UNKNOWN\ta'
	assert_stderr_is "ckcheck: SM3SUMS: its name indicates SM3, which is not supported
ckcheck: SM3SUMS: 1 file: 1 UNKNOWN"
	echo b >b
	sha256sum b >SUMS
	echo damage >b
	run -1 ckcheck check SUMS SM3SUMS
	b2sum -l 384 a >B2SUMS
	run -69 ckcheck check B2SUMS
	sha384sum b | sed 's/b$/a/' >SHA384SUMS
	run -1 ckcheck check SHA384SUMS
	openssl dgst -sm3 a >SUMS
	run -69 --separate-stderr ckcheck check SUMS
	assert_stderr_has "ckcheck: SUMS: line 1: SM3 is not supported"
}

@test "ckcheck: MD5, SHA-1 and PAR2 need no libcrypto" {
	local size algorithm

	mkdir none data
	: >none/libcrypto.so.3
	for size in 0 55 56 64 119 3000001; do
		head -c "$size" /dev/urandom >"data/$size"
	done
	for algorithm in md5 sha1; do
		"${algorithm}sum" data/* >SUMS
		LD_LIBRARY_PATH=$PWD/none ckcheck check SUMS
		run -0 env LD_LIBRARY_PATH="$PWD/none" ckcheck sum -a "$algorithm" <data/3000001
		assert_output_has "$("${algorithm}sum" <data/3000001 | cut -d ' ' -f 1)"
	done
	cp data/3000001 file
	LD_LIBRARY_PATH=$PWD/none ckcheck protect file
	ckcheck check file.par2
	printf damage | dd of=file conv=notrunc status=none
	LD_LIBRARY_PATH=$PWD/none ckcheck repair --overwrite-newer file.par2 file
	cmp file data/3000001
}

@test "ckcheck: the sum of a small file does not load libcrypto, on any processor" {
	local algorithm

	echo a >a
	export HOLDFAST_CPU=generic
	run -0 --separate-stderr env LD_DEBUG=files ckcheck sum -a sha512 a
	assert_stderr_has 'file=libcrypto'
	for algorithm in sha256 sha1 md5; do
		run -0 --separate-stderr env LD_DEBUG=files ckcheck sum -a "$algorithm" a
		assert_output_is "$("${algorithm}sum" a)"
		[[ $stderr != *'file=libcrypto'* ]]
	done
}

@test "ckcheck: files that need a missing library are UNKNOWN, and hide no damage" {
	mkdir none
	: >none/libcrypto.so.3
	echo a >a
	echo b >b
	{ sha512sum a; sha256sum a b; } >SUMS
	run -69 --separate-stderr env LD_LIBRARY_PATH="$PWD/none" ckcheck check SUMS
	assert_output_is $'UNKNOWN\ta\nOK\ta\nOK\tb'
	assert_stderr_has \
		'SUMS: libcrypto.so.3 is not installed (Debian: libssl3, Fedora: openssl-libs)'
	echo damage >b
	for verb in check audit scrub; do
		run -1 env LD_LIBRARY_PATH="$PWD/none" ckcheck "$verb" -q SUMS
		assert_output_has $'UNKNOWN\ta\nFAILED\tb'
	done
	cp SUMS old
	run -69 env LD_LIBRARY_PATH="$PWD/none" ckcheck update SUMS
	run -69 env LD_LIBRARY_PATH="$PWD/none" ckcheck sum -a sha512 -o SUMS a
	cmp SUMS old
}

@test "ckcheck: Windows manifests with a BOM, CRLF, backslashes or UTF-16 are read" {
	mkdir sub
	echo a >a
	echo b >sub/b
	{ printf '\xef\xbb\xbf'; sha256sum a | sed 's/$/\r/'; } >SUMS
	sha256sum sub/b | sed 's:/:\\:; s/$/\r/' >>SUMS
	run -0 ckcheck check SUMS
	assert_output_is $'OK\ta\nOK\tsub/b'
	for code in UTF-16 UTF-16LE UTF-16BE; do
		iconv -t "$code" SUMS >SUMS.16
		run -0 ckcheck check SUMS.16
		assert_output_is $'OK\ta\nOK\tsub/b'
	done
	echo damage >a
	run -1 ckcheck check --lenient SUMS
	run -1 ckcheck check SUMS.16
}

@test "ckcheck: a gzip-compressed manifest is read, also from a pipe" {
	seq 3000 | split -l 10 - x
	sha256sum x* >SUMS
	gzip SUMS
	run -0 ckcheck check SUMS.gz
	[ "${#lines[@]}" = 300 ]
	# shellcheck disable=SC2002 # a pipe cannot be read twice
	cat SUMS.gz | ckcheck check -q
	run -0 ckcheck pipe --manifest SUMS.gz xaa <xaa
	truncate -s -20 SUMS.gz
	run -65 --separate-stderr ckcheck check SUMS.gz
	assert_stderr_is 'ckcheck: SUMS.gz: corrupt gzip data'
}

@test "ckcheck: a UTF-16 manifest may be compressed" {
	echo a >a
	sha256sum a | iconv -t UTF-16 | gzip >SUMS.gz
	run -0 ckcheck check SUMS.gz
	assert_output_is $'OK\ta'
}

@test "ckcheck: a file whose size differs from its entry is FAILED despite a correct checksum" {
	echo abc >a
	for format in cksum hashdeep; do
		ckcheck sum --format "$format" a >right
		sed -E 's/(^| )4([ ,])/\15\2/' right >wrong
		run -0 ckcheck check right
		for verb in check scrub; do
			run -1 --separate-stderr ckcheck "$verb" wrong
			assert_output_is $'FAILED\ta'
		done
		run -0 ckcheck pipe --manifest right a <a
		run -1 ckcheck pipe --manifest wrong a <a
	done
}

@test "ckcheck: manifests of hashdeep, cksum and BagIt are read" {
	echo a >a
	echo b >'b, c'
	if command -v hashdeep >/dev/null; then
		hashdeep -j 0 -l a 'b, c' >deep
		run -0 ckcheck check deep
		assert_output_is $'OK\ta\nOK\tb, c'
		hashdeep -l -c tiger,sha1 a >deep
		run -0 ckcheck check deep
	fi
	: >empty
	cksum a 'b, c' empty >crcs
	run -0 ckcheck check crcs
	mkdir data
	echo d >'data/100%'
	sha256sum data/* | sed 's/%/%25/' >manifest-sha256.txt
	run -0 ckcheck check manifest-sha256.txt
	assert_output_is $'OK\tdata/100%'
	echo damage | tee a >'data/100%'
	run -1 ckcheck check crcs
	run -1 ckcheck check manifest-sha256.txt
	[ ! -e deep ] || run -1 ckcheck check deep
}

# bats test_tags=slow
@test "ckcheck: manifests written with --format are accepted by the corresponding tools" {
	mkdir d
	echo a >d/a
	echo b >'d/b c'
	touch 'd/back\slash' 'd/100%'
	for format in gnu tag openssl reversed sfv bagit hashdeep cksum; do
		ckcheck sum --format $format d/* >$format
		run -0 --separate-stderr ckcheck check $format
		[ "${#lines[@]}" = 4 ] || fail "$format" "$(show_run)"
	done
	cksum d/* | cmp - cksum
	grep -q 'd/100%25$' bagit
	! command -v cksfv >/dev/null || cksfv -q -f sfv
	! command -v hashdeep >/dev/null || hashdeep -j 0 -l -a -k hashdeep d/*
	echo x >' blank'
	ckcheck sum --format reversed ' blank' | ckcheck check
	run -64 --separate-stderr ckcheck sum --format sfv -a md5 d/a
	assert_stderr_is $'ckcheck: --format sfv does not support md5\nhint: use -a crc32'
}

@test "ckcheck: a name that the format cannot represent is omitted and reported" {
	mkdir d
	echo a >d/a
	echo b >$'d/b\n2,'"$(sha256sum d/a | cut -c -64),forged"
	echo c >$'d/c\r'
	echo d >'d/d '
	for format in hashdeep:2 cksum:2 sfv:1 tag:0; do
		run_tool ckcheck sum --format "${format%:*}" d/*
		assert_status $((${format#*:} > 0 ? 74 : 0))
		assert_equal "$(grep -c 'format cannot represent' <<<"$stderr")" "${format#*:}"
		run -0 ckcheck check <<<"$output"
		[ "${#lines[@]}" = $((4 - ${format#*:})) ]
	done
	ckcheck sum --format sfv d/a >SUMS
	run_tool ckcheck update SUMS d
	assert_status 74
	assert_stderr_has "cannot list d/d : the manifest's format cannot represent the name"
	run -0 ckcheck check SUMS
	[ "${#lines[@]}" = 3 ]
}

@test "ckcheck: manifests are interoperable with rhash, busybox, cksfv and xxhsum" {
	mkdir d
	echo a >d/a
	echo b >'d/b c'
	: >d/empty
	ckcheck sum d/* >ours
	if command -v busybox >/dev/null; then
		busybox sha256sum d/* | ckcheck check -q
		busybox sha256sum -c -s ours
	fi
	if command -v rhash >/dev/null; then
		for form in --sha256 '--sha1 --bsd' --sfv '--md5 --simple' '--blake2b --bsd'; do
			# shellcheck disable=SC2086 # options are several words
			rhash $form d/* | ckcheck check -q
		done
		for format in gnu tag sfv; do
			ckcheck sum --format $format d/* >$format
			rhash --skip-ok -c $format
		done
	fi
	! command -v cksfv >/dev/null || cksfv d/* | ckcheck check -q
	for form in -H0 -H1 -H3 '-H0 --tag' '-H1 --tag' '-H2 --tag --little-endian' \
		'-H3 --tag --little-endian'; do
		# shellcheck disable=SC2086
		xxhsum -q $form d/* | ckcheck check -q
	done
	xxhsum -q -H2 d/* >sums
	run -0 ckcheck check -a xxh128 sums
	run -1 --separate-stderr ckcheck check -q sums
	assert_stderr_has 'if xxhsum wrote them, use -a xxh128'
}

# bats test_tags=slow,ci
@test "ckcheck --hmac: a tampered manifest is rejected" {
	make_key key
	echo a >a
	echo b >b
	run -0 ckcheck sum --hmac key -o SUMS a b
	assert_equal "$(tail -n 1 SUMS)" "# HMAC-SHA256 $(head -n -1 SUMS |
		openssl dgst -sha256 -hmac "$(cat key)" | sed 's/.* //')"
	sha256sum -c --strict --status SUMS
	run -0 --separate-stderr ckcheck check --hmac key SUMS
	run -0 --separate-stderr ckcheck check SUMS
	assert_stderr_has 'HMAC not verified'
	echo c >c
	run -0 ckcheck update --hmac key SUMS .
	run -0 ckcheck audit --hmac key SUMS
	run -0 ckcheck scrub --hmac key SUMS
	run -1 --separate-stderr ckcheck update SUMS .
	assert_stderr_has '--hmac KEYFILE'
	cp SUMS genuine
	# shellcheck disable=SC2016 # sed reads the $
	for change in '/  b$/d' 's/  a$/  d/' '$d' 's/^# HMAC-SHA256 ./&0/'; do
		sed "$change" genuine >SUMS
		for verb in check audit update scrub; do
			run -1 --separate-stderr ckcheck $verb --hmac key SUMS
			[[ $output == '' && $stderr == *'SUMS: authentication failed: '* ]] ||
				fail "$verb $change" "$(show_run)"
		done
	done
	run_tool ckcheck pipe --hmac key --manifest genuine a <a
	assert_status 0
	assert_output_is a
	assert_stderr_is ''
	sed "s/^[0-9a-f]*  a$/$(sha256sum <b | cut -c -64)  a/" genuine >SUMS
	run_tool ckcheck pipe --hmac key --manifest SUMS a <b
	assert_status 1
	assert_output_is ''
	assert_stderr_has 'SUMS: authentication failed: the manifest was modified'
	run_tool ckcheck pipe --manifest genuine a <a
	assert_status 0
	assert_stderr_has 'HMAC not verified'
	run -64 ckcheck pipe --hmac key "$(sha256sum <a | cut -c -64)" <a
	make_key other
	run -1 ckcheck check --hmac other genuine
	run -64 ckcheck sum --hmac key a
	run -64 ckcheck sum --hmac key -a crc32 -o x a
	echo short >other
	run -65 ckcheck sum --hmac other -o x a
}

@test "ckcheck: irregular published manifests, taken from bug reports, are read" {
	echo a >a.iso
	echo b >'b (1).mp3'
	hash=$(sha256sum a.iso | cut -c 1-64)
	echo "$hash  /srv/build/out/a.iso" >built
	run -1 --separate-stderr ckcheck check built
	assert_stderr_has "--basename to ignore their directories"
	run -0 ckcheck check --basename built
	echo "$hash" >a.iso.sha256
	run -0 ckcheck check a.iso.sha256
	run -65 ckcheck check <a.iso.sha256
	printf '; Generated by cksfv\r\na.iso ddeaa107\r\nb (1).mp3   F6C7F2C4\r\r\n' >SUMS.sfv
	run -0 ckcheck check SUMS.sfv
	assert_output_is $'OK\ta.iso\nOK\tb (1).mp3'
	echo "a.iso $hash" >turned
	run -0 ckcheck check turned
}

# shellcheck disable=SC2094 # the file is only read
@test "ckcheck pipe: forwards its input only if the checksum matches" {
	seq 100000 >data
	sum=$(sha256sum <data | cut -c -64)
	ckcheck pipe "$sum" <data | cmp - data
	ckcheck pipe "sha256:$sum" <data | cmp - data
	ckcheck pipe "$(md5sum <data | cut -c -32)" <data | cmp - data
	ckcheck pipe -a xxh3 "$(ckcheck sum -a xxh3 data | sed 's/.*= //')" <data | cmp - data
	run_tool ckcheck pipe "$sum" < <(head -n 99999 data)
	assert_status 1
	assert_output_is ''
	assert_stderr_is 'ckcheck: checksum mismatch: the input was discarded'
	mkdir dist
	cp data dist/data
	sha256sum dist/data >SUMS
	ckcheck pipe --manifest SUMS data <data | cmp - data
	run_tool ckcheck pipe --manifest SUMS other <data
	assert_status 66
	mkdir old
	echo old >old/data
	sha256sum old/data dist/data >SUMS
	ckcheck pipe --manifest SUMS ./dist/data <data | cmp - data
	run_tool ckcheck pipe --manifest SUMS dist/data <old/data
	assert_status 1
	run_tool ckcheck pipe --manifest SUMS data <data
	assert_status 64
	assert_stderr_has $'SUMS: more than one file is named data\nhint: include the directory'
	sha256sum data >>SUMS
	ckcheck pipe --manifest SUMS data <data | cmp - data
	echo "$sum" >data.sha256
	ckcheck pipe --manifest data.sha256 data <data | cmp - data
	run_tool ckcheck pipe nonsense <data
	assert_status 64
}

@test "ckcheck pipe: reports an error that truncates its output" {
	needs_strace
	seq 100000 >data
	sum=$(sha256sum <data | cut -c -64)
	strace -e trace=pread64 -o trace ckcheck pipe "$sum" <data >/dev/null
	last=$(($(grep -c pread64 trace) - 1)) # the last call only detects end of file
	run_tool strace -o trace -e "inject=pread64:error=EIO:when=$last" ckcheck pipe "$sum" <data
	assert_status 74
	assert_stderr_has 'so the output is incomplete: input/output error'
}

@test "ckcheck --hmac: a NUL at the end cannot merge the lines into one entry" {
	make_key key
	mkdir new
	echo a >a
	echo b >b
	ckcheck sum -z --hmac key -o ZERO a b
	ckcheck check --hmac key ZERO
	ckcheck sum --hmac key -o SUMS a b
	cp a "$(tail -c +67 SUMS)" # the name in the merged entry
	truncate -s -1 SUMS
	printf '\0' >>SUMS
	echo forged | tee a >b
	for verb in check audit update scrub; do
		run -1 --separate-stderr ckcheck $verb --hmac key SUMS
		assert_stderr_has 'SUMS: authentication failed: '
	done
	run -1 --separate-stderr ckcheck fetch --hmac key -C new SUMS .
	assert_stderr_has 'SUMS: authentication failed: '
}

@test "ckcheck --hmac: recovery sets and weak algorithms are rejected" {
	make_key key
	echo a >a
	echo b >b
	ckcheck parity -o SUMS a b
	ckcheck protect a
	for set in SUMS a.par2; do
		run -1 --separate-stderr ckcheck check --hmac key $set
		assert_output_is ''
		run -64 ckcheck check --from-disk $set
		run -64 ckcheck check --base http://localhost/ $set
	done
	run -64 ckcheck update -a crc32 --hmac key NEW .
	[ ! -e NEW ]
	crc=$(ckcheck sum -a crc32 <a | cut -c -8)
	run -0 ckcheck pipe "crc32:$crc" <a
	run -64 ckcheck pipe -a sha256 "crc32:$crc" <a
	run -69 ckcheck pipe "sm3:$crc" <a
}

@test "ckcheck: a name in an SFV file may start like a comment or a checksum" {
	echo a >'#1 hit.mp3'
	echo a >'20240101 trip.jpg'
	printf '%s DDEAA107\n' '#1 hit.mp3' '20240101 trip.jpg' >x.sfv
	printf '; a comment\n# made 20241225\n' | cat - x.sfv >LIST
	for manifest in x.sfv LIST; do
		run -0 ckcheck check $manifest
		assert_output_is $'OK\t#1 hit.mp3\nOK\t20240101 trip.jpg'
	done
}

@test "ckcheck: an SFV file is recognized by its suffix in any case, whatever precedes it" {
	echo corrupt >'#1 hit.mp3'
	echo a >other.mp3
	for manifest in ALBUM.SFV album.Sfv md5-live.sfv; do
		printf '%s DDEAA107\n' '#1 hit.mp3' other.mp3 >$manifest
		run -1 ckcheck check $manifest
		assert_output_has '#1 hit.mp3'
	done
}

@test "ckcheck check -r: PAR2 sets and signed manifests are found by their suffix in any case" {
	mkdir set signed
	echo a | tee set/good set/file signed/good >signed/file
	(cd set && sha256sum good >SHA256SUMS && ckcheck protect -o x.par2 file)
	for file in set/*.par2; do
		mv "$file" "${file%.par2}.Par2"
	done
	echo b >set/file
	run ! ckcheck check -r set
	assert_output_has set/file
	cd signed
	sha256sum good >good.sha256
	printf '%s\n' '-----BEGIN PGP SIGNED MESSAGE-----' 'Hash: SHA256' '' \
		"$(sha256sum file)" >SHA256SUMS.ASC
	run ! ckcheck check -r .
	assert_output_has SHA256SUMS.ASC
}

@test "ckcheck: an SFV file can list names that start like a comment or a checksum" {
	touch '20240101 party.jpg' '#1 hit.mp3' '01 intro.mp3'
	ckcheck sum --format sfv -- *.jpg *.mp3 >"$BATS_TEST_TMPDIR/list"
	mv "$BATS_TEST_TMPDIR/list" SUMS
	assert_equal "$(grep -c '^01 intro' SUMS)" 1
	assert_equal "$(ckcheck audit SUMS | grep -c ^OK)" 3
	! command -v cksfv >/dev/null || cksfv -q -f SUMS
	touch '20240102 b.jpg'
	run -0 ckcheck update SUMS .
	assert_output_has $'NEW\t20240102 b.jpg'
	run -0 ckcheck update -q SUMS .
	assert_output_is ''
	assert_equal "$(ckcheck check SUMS | grep -c ^OK)" 4
}

@test "ckcheck audit: a listed name may have doubled slashes and dots" {
	mkdir -p d/e
	touch d/a d/e/b
	sha256sum d//a d/./e//b >SUMS
	for directory in d d// ./d/. "$PWD/d"; do
		ckcheck audit SUMS "$directory"
	done
	touch d/new
	run -1 --separate-stderr ckcheck audit -q SUMS d
	assert_output_is $'NEW\td/new'
}
