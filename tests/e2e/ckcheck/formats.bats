# Base64 digests, integrity strings, S3 checksums, SHA-3 and Debian Release files. The expected
# values come from openssl, Python and apt-ftparchive.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2094 # files are only read

bats_require_minimum_version 1.5.0
load ../../lib/common

# b64 ALG FILE: print the file's digest in base64.
b64()
{
	openssl dgst "-$1" -binary "$2" | base64 -w0
}

# multipart ALG PART_SIZE FILE: print the ETag (for md5) or the composite checksum.
multipart()
{
	/usr/bin/python3 - "$@" <<-'END'
		import base64, hashlib, sys, zlib
		alg, size, data = sys.argv[1], int(sys.argv[2]), open(sys.argv[3], "rb").read()
		crc = lambda b: zlib.crc32(b).to_bytes(4, "big")
		digest = crc if alg == "crc32" else lambda b: hashlib.new(alg, b).digest()
		parts = [digest(data[i:i + size]) for i in range(0, len(data) or 1, size)]
		whole = digest(b"".join(parts))
		text = whole.hex() if alg == "md5" else base64.b64encode(whole).decode()
		print(f"{text}-{len(parts)}")
	END
}

# corrupt FILE: change the first byte.
corrupt()
{
	printf X | dd of="$1" conv=notrunc status=none
}

@test "ckcheck: verify, -c and --check mean check" {
	echo a >a
	sha256sum a >SUMS
	for verb in verify -c --check; do
		run -0 ckcheck "$verb" SUMS
		assert_output_is $'OK\ta'
	done
	run -0 ckcheck -a sha256 -c SUMS
	run -65 ckcheck -a md5 --check SUMS
	assert_equal "$(ckcheck help verify)" "$(ckcheck check --help)"
}

# bats test_tags=slow
@test "ckcheck: base64 digests are written and read, tagged and untagged" {
	echo a >a
	echo b >b
	for alg in md5 sha1 sha224 sha256 sha384 sha512; do
		digest=$(b64 $alg a)
		assert_equal "$(ckcheck sum -a $alg --base64 a)" "$digest  a"
		assert_equal "$(ckcheck sum -a $alg --base64 --tag a)" "${alg^^} (a) = $digest"
		for line in "$digest  a" "${alg^^} (a) = $digest" "$digest"$'\ta' \
			$'a\t'"$digest"; do
			assert_equal "$(ckcheck check <<<"$line")" $'OK\ta'
		done
		run -1 ckcheck check <<<"$digest  b"
		assert_equal "$(ckcheck pipe "$digest" <a)" a
		run -1 ckcheck pipe "$digest" <b
	done
	assert_equal "$(ckcheck sum --base64 --json a | jq -r .digest)" "$(b64 sha256 a)"
	run -64 ckcheck sum --base64 --format hashdeep a
}

@test "ckcheck: a damaged hexadecimal digest is not taken for base64" {
	echo a >a
	run -65 ckcheck check < <(sha256sum a | sed 's/^./g/')
}

@test "ckcheck: the CRCs of S3 have the check values of the CRC catalogue" {
	printf 123456789 >a
	for pair in crc32:y/Q5Jg== crc32c:4waSgw== crc64nvme:rosUhgp5mIg=; do
		assert_equal "$(ckcheck sum -a "${pair%:*}" --base64 a)" "${pair#*:}  a"
		run -0 ckcheck check --json <<<"${pair#*:}  a"
		assert_equal "$(jq -r .alg <<<"$output")" "${pair%:*}"
		run -0 ckcheck pipe "${pair#*:}" <a
	done
	assert_equal "$(ckcheck sum -a crc64nvme a)" 'CRC64NVME (a) = ae8b14860a799888'
	run -0 ckcheck check <<<"$((0xcbf43926)) 9 a" # cksum -a crc32b
	run -1 ckcheck check <<<"$((0xcbf43926)) 8 a"
}

@test "ckcheck: integrity strings are written and read, and the strongest one decides" {
	echo a >a
	echo b >b
	good=sha512-$(b64 sha512 a) bad=sha512-$(b64 sha512 b) weak=sha1-$(b64 sha1 a)
	assert_equal "$(ckcheck sum --format integrity a)" "$good  a"
	assert_equal "$(ckcheck sum --format integrity -a sha384 a)" "sha384-$(b64 sha384 a)  a"
	run -64 ckcheck sum --format integrity -a md5 a
	run -1 --separate-stderr ckcheck check <<<"$good  a"$'\n'"$weak  b"
	assert_output_is $'OK\ta\nFAILED\tb'
	for value in "$good" "$weak" "$bad $good?option" "sha1-$(b64 sha1 b) new-AAAA $good"; do
		assert_equal "$(ckcheck pipe "$value" <a)" a
	done
	run -1 ckcheck pipe "$weak $bad" <a
	run -1 ckcheck pipe "$bad $weak" <a
	run -64 ckcheck pipe "${bad%=} $weak" <a
	run -64 ckcheck pipe -a sha256 "$good" <a
}

@test "ckcheck update: keeps the encoding of each line, and uses it for new files" {
	mkdir d
	for options in --base64 '--base64 --tag' --format=integrity '--base64 -a crc64nvme'; do
		rm -f d/* SUMS*
		echo a >d/a
		echo b >d/b
		touch -d '2 hours ago' d/*
		# shellcheck disable=SC2086 # several words
		ckcheck sum $options d/a d/b >SUMS
		ckcheck update SUMS d
		echo edited >d/a
		echo new >d/c
		touch -d '1 hour ago' d/a d/c
		ckcheck update SUMS d
		# shellcheck disable=SC2086 # several words
		ckcheck sum $options d/* | cmp - SUMS
	done
}

@test "ckcheck sum --part-size: writes ETags and composite checksums" {
	seq 100000 >a
	for alg in md5 sha256 sha1 crc32; do
		assert_equal "$(ckcheck sum -a $alg --part-size 100000 a)" \
			"$(multipart $alg 100000 a)  a"
	done
	assert_equal "$(seq 100000 | ckcheck sum --part-size 64K)" "$(multipart md5 65536 a)  -"
	size=$(stat -c %s a)
	assert_equal "$(ckcheck sum --part-size "$size" a)" "$(multipart md5 "$size" a)  a"
	assert_equal "$(ckcheck sum --part-size $((size + 1)) a)" "$(md5sum a)"
	run -64 ckcheck sum --part-size 8M -a crc64nvme a
	run -64 ckcheck sum --part-size 8M -a blake3 a
}

# bats test_tags=slow
@test "ckcheck: finds the part size of common S3 clients" {
	seq 2400000 >a # 17.2 MiB
	for size in $((8 << 20)) $((5 << 20)) $((15 << 20)) 17179870 $((7 << 20)) $((64 << 20)); do
		printf '"%s"\ta\n' "$(multipart md5 $size a)"
	done >ETAGS
	run -0 ckcheck check -q ETAGS
	digest=$(multipart crc32 $((15 << 20)) a)
	run -0 ckcheck check <<<$'a\t'"$digest"
	echo "$digest  -" >STDIN
	run -0 ckcheck check STDIN < <(cat a)
	ckcheck pipe "$digest" < <(cat a) | cmp - a
	ckcheck sum -a crc32c,sha256 --part-size 5M a >SUMS
	run -0 ckcheck check SUMS
	run -0 ckcheck scrub -b 100% SUMS
	run -64 ckcheck update SUMS
}

@test "ckcheck: a multipart checksum is FAILED only if its part size is known" {
	seq 100000 >a
	etag=$(multipart md5 100000 a)
	run -69 --separate-stderr ckcheck check <<<"$etag  a"
	assert_output_is $'UNKNOWN\ta'
	assert_stderr_has 'hint: use --part-size SIZE'
	run -69 --separate-stderr ckcheck pipe "$etag" <a
	assert_output_is ''
	echo "$etag  a" >ETAGS
	run -69 --separate-stderr ckcheck scrub -b 100% ETAGS
	assert_output_is $'UNKNOWN\ta'
	run -0 ckcheck check --part-size 100000 <<<"$etag  a"
	ckcheck pipe --part-size 100000 "$etag" <a >copy
	run -69 --separate-stderr ckcheck check --part-size 200000 <<<"$etag  a"
	assert_stderr_has 'it has 6 parts, but --part-size gives 3'
	run -69 ckcheck pipe --part-size 200000 "$etag" <a
	single=$(multipart md5 $((8 << 20)) a)
	corrupt a
	run -1 --separate-stderr ckcheck check --part-size 100000 <<<"$etag  a"
	assert_output_is $'FAILED\ta'
	run -1 ckcheck pipe --part-size 100000 "$etag" <a
	run -1 ckcheck check <<<"$single  a"
	: >a
	run -1 ckcheck check <<<"$etag  a"
	run -0 ckcheck check <<<"$(multipart md5 1 a)  a"
}

@test "ckcheck: SHA-3 agrees with openssl, also if nothing names the algorithm" {
	echo a >a
	seq 100000 >b
	for bits in 224 256 384 512; do
		digest=$(openssl dgst -sha3-$bits -r a | cut -d' ' -f1)
		assert_equal "$(ckcheck sum -a sha3-$bits a)" "SHA3-$bits (a) = $digest"
		openssl dgst -sha3-$bits a b >TAGGED
		openssl dgst -sha3-$bits -r a b | tee SUMS >SHA3SUMS
		run -0 ckcheck check TAGGED SHA3SUMS SUMS
		run -0 ckcheck pipe "$digest" <a
		run -0 ckcheck pipe "sha3-$bits:$digest" <a
	done
	run -0 ckcheck scrub -b 100% SUMS
	rm SUMS.state
	corrupt b
	for manifest in TAGGED SHA3SUMS SUMS; do
		run -1 --separate-stderr ckcheck check $manifest
		assert_output_is $'OK\ta\nFAILED\tb'
	done
}

@test "ckcheck: without libcrypto, SHA-3 is UNKNOWN and other damage is still FAILED" {
	mkdir none
	: >none/libcrypto.so.3
	echo a >a
	openssl dgst -sha3-256 a >TAGGED
	sha256sum a >SUMS
	corrupt a
	run -69 env LD_LIBRARY_PATH="$PWD/none" ckcheck check TAGGED
	run -1 env LD_LIBRARY_PATH="$PWD/none" ckcheck check SUMS
}

@test "ckcheck: check and pipe report an unsupported algorithm as such" {
	echo a >a
	echo b >b
	{ sha256sum --tag a; b2sum -l 256 --tag b; md5sum --tag a; } >SUMS
	run -69 --separate-stderr ckcheck check SUMS
	assert_output_is $'OK\ta\nUNKNOWN\tb\nOK\ta'
	assert_stderr_has 'line 2: BLAKE2b-256 is not supported'
	run -69 --separate-stderr ckcheck check --lenient SUMS
	assert_output_is $'OK\ta\nUNKNOWN\tb\nOK\ta'
	run -69 --separate-stderr ckcheck pipe --manifest SUMS b <b
	assert_stderr_has 'BLAKE2b-256 is not supported'
	b2sum -l 256 a b | tee SUMS >B2SUMS
	run -69 ckcheck pipe --manifest B2SUMS b <b
	run -69 --separate-stderr ckcheck pipe "sm3-$(b64 sha256 a)" <a
	assert_stderr_has 'sm3 is not supported'
	run -1 --separate-stderr ckcheck check SUMS
	assert_stderr_has 'it may be one that is not supported'
}

@test "ckcheck pipe: another name or a CRC does not stand in for an unsupported checksum" {
	mkdir old
	echo 1 >old/x
	echo 2 >x
	b2sum -l 256 --tag x >unsupported
	sha256sum --tag old/x >other
	cat other unsupported >SUMS
	run -69 ckcheck pipe --manifest SUMS x <old/x
	cat unsupported other >SUMS
	run -69 ckcheck pipe --manifest SUMS x <old/x
	run -0 ckcheck pipe --manifest SUMS old/x <old/x
	ckcheck sum --tag -a crc32 x >>SUMS
	run -69 ckcheck pipe --manifest SUMS x <x
	sha256sum --tag x >>SUMS
	run -0 ckcheck pipe --manifest SUMS x <x
	{ b2sum -l 256 --tag old/x; ckcheck sum --tag -a crc32 x; } >SUMS
	run -0 ckcheck pipe --manifest SUMS x <x
}

@test "ckcheck: a Debian Release file is checked, except for files that do not exist" {
	needs_program apt-ftparchive
	mkdir -p stable/main
	echo 'Package: a' >stable/main/Packages
	gzip -k stable/main/Packages
	(cd stable && apt-ftparchive -o APT::FTPArchive::Release::Origin=Test release . >Release)
	rm stable/main/Packages
	run -0 --separate-stderr ckcheck check -a sha256 stable/Release
	assert_output_is $'OK\tstable/main/Packages.gz'
	assert_stderr_has 'only the indexes are verified, not the packages or the by-hash copies'
	assert_stderr_has 'entries skipped because their files do not exist: 1'
	run -0 ckcheck check -C stable - <stable/Release
	ckcheck pipe --manifest stable/Release Packages.gz <stable/main/Packages.gz >copy
	run -64 ckcheck update stable/Release
	sed -E 's/ +[0-9]+ main/ 1 main/' stable/Release >stable/wrong-size
	run -1 ckcheck check stable/wrong-size
	corrupt stable/main/Packages.gz
	run -1 --separate-stderr ckcheck check -a sha256 stable/Release
	assert_output_is $'FAILED\tstable/main/Packages.gz'
	rm stable/main/Packages.gz
	run -1 --separate-stderr ckcheck check stable/Release
	assert_stderr_has 'no file was verified'
}

@test "ckcheck: a Release file may have continued fields and unknown algorithms" {
	echo a >a
	printf '%s\n' 'Origin: Test' 'Description: one' ' and two' SHA256: \
		" $(sha256sum <a | cut -c-64)      2 a" >Release
	run -0 --separate-stderr ckcheck check Release
	assert_output_is $'OK\ta'
	run -69 --separate-stderr ckcheck check - < <(sed s/^SHA256:/SM3:/ Release)
	assert_output_is $'UNKNOWN\ta'
}

@test "ckcheck: the algorithms of earlier lines do not affect a verdict" {
	echo a >a
	echo b >b
	# The pool holds fewer jobs than this, so early results precede the last lines.
	yes "$(sha256sum a)" | head -n 5000 >many
	{ cat many; openssl dgst -sha3-256 -r b; sha256sum b; } >SUMS
	{ cat many; ckcheck sum -a xxh128 b | sed 's/.* //; s/$/  b/'; } >xxh.txt
	{ ckcheck sum -a xxh128 a; cat xxh.txt; } >FORGED
	for jobs in 1 2; do
		run -0 ckcheck check -q -j $jobs SUMS xxh.txt
		run -1 --separate-stderr ckcheck check -q -j $jobs FORGED
		assert_output_is $'FAILED\tb'
	done
	{ sha256sum a; openssl dgst -sha3-256 -r b; } >MIXED
	run -0 ckcheck scrub -j 1 -b 100% MIXED
	run -0 ckcheck scrub -j 1 -b 100% MIXED
}

@test "ckcheck: a checksum that contradicts the manifest's name causes a warning" {
	echo a >a
	for alg in crc32 md5 blake3 cksum; do
		ckcheck sum -a $alg a >SHA256SUMS
		warning="its name indicates sha256, but a file was verified only with $alg"
		run -0 --separate-stderr ckcheck check -s SHA256SUMS
		assert_stderr_has "$warning"
		run -0 --separate-stderr ckcheck pipe --manifest SHA256SUMS a <a
		assert_stderr_has "$warning"
		run -65 ckcheck check -a sha512 SHA256SUMS
	done
	md5sum a | tee MD5SUMS >SHA256SUMS
	for options in MD5SUMS 'SHA256SUMS -a md5'; do
		# shellcheck disable=SC2086 # several words
		assert_equal "$(ckcheck check $options 2>&1)" $'OK\ta'
		# shellcheck disable=SC2086 # several words
		assert_equal "$(ckcheck pipe --manifest $options a <a 2>&1)" a
	done
}

@test "ckcheck: the directory markers in an S3 listing are skipped" {
	mkdir d
	echo a >d/a
	printf '"%s"\t%s\n' "$(md5sum </dev/null | cut -c-32)" d/ \
		"$(md5sum <d/a | cut -c-32)" d/a >etags
	run -0 ckcheck check etags
	assert_output_is $'OK\td/a'
	run -1 ckcheck check < <(head -n 1 etags)
	run -74 ckcheck check < <(sed s,d/a,d/, etags)
}

@test "ckcheck check: the strongest of several integrity strings on a line decides" {
	echo a >a
	echo b >b
	good=sha512-$(b64 sha512 a) bad=sha512-$(b64 sha512 b) weak=sha1-$(b64 sha1 a)
	for value in "$weak $good" "$good sha1-$(b64 sha1 b)" "$good $good"; do
		assert_equal "$(ckcheck check <<<"$value  a")" $'OK\ta'
	done
	run -1 --separate-stderr ckcheck check <<<"$weak $bad  a"
	assert_output_is $'FAILED\ta'
	run -0 ckcheck check -a sha1 <<<"$bad $weak  a"
	run -1 ckcheck check <<<"$weak ${good%=}  a"
	run -65 ckcheck check <<<"$bad $good  a"
}

@test "ckcheck: the name - in x.sha256 means x" {
	echo a >a
	sha256sum <a | tee a.txt >a.sha256
	run -0 ckcheck check a.sha256 </dev/null
	assert_output_is $'OK\ta'
	run -0 ckcheck pipe --manifest a.sha256 a <a
	run -0 ckcheck check a.txt <a
	assert_output_is $'OK\t-'
}

@test "ckcheck check: an intact file is not FAILED or MISSING in rare formats" {
	seq 1000 >a
	run -0 ckcheck check < <(ckcheck sum -a crc64nvme a | sed 's/.* //; s/$/  a/')
	b2sum -l 160 a >a.b2
	echo '0123456789abcdef0123456789abcdef  a' >a.ed2k
	sum -s a >sysv
	for manifest in a.b2 a.ed2k sysv; do
		run -69 --separate-stderr ckcheck check $manifest
		assert_output_is $'UNKNOWN\ta'
	done
}

@test "ckcheck: reads the output of CertUtil" {
	echo a >'a b'
	digest=$(sha256sum 'a b' | cut -c-64)
	end='CertUtil: -hashfile command completed successfully.'
	printf '%s\r\n' 'SHA256 hash of a b:' "$digest" "$end" >new
	printf '%s\r\n' 'SHA256 hash of file a b:' "$(fold -w 2 <<<"$digest" | xargs)" "$end" >old
	cat new old | iconv -t UTF-16 >both
	run -0 ckcheck check new old both
	assert_equal "$(grep -c $'^OK\ta b$' <<<"$output")" 4
	run -65 ckcheck check < <(cat new; head -n 1 new)
	echo b >'a b'
	run -1 ckcheck check new
}

@test "ckcheck: reads the output of gpg --print-md" {
	needs_program gpg
	mkdir -m 700 home
	long=apache-project-with-a-long-name-1.2.3-bin.tar.gz
	echo a | tee a >$long
	for alg in md5 sha1 sha224 sha256 sha384 sha512; do
		gpg --homedir home --print-md $alg a $long >S
		gpg --homedir home --print-md $alg <a >a.$alg
		run -0 ckcheck check S a.$alg
		assert_output_is "$(printf 'OK\t%s\n' a $long a)"
	done
	run -0 ckcheck pipe --manifest S a <$long
	# Half of a SHA-512 digest would be a valid SHA-256 digest, so cut only its last group.
	run -65 ckcheck check < <(head -c -10 S)
	run -65 ckcheck update S a
	echo b >a
	run -1 --separate-stderr ckcheck check -q S
	assert_output_is $'FAILED\ta'
	cp a 'b: 11111111 22222222 33333333 44444444'
	run -0 ckcheck check < <(sha256sum b:*)
}

@test "ckcheck pipe: accepts the prefixes blake2b512: and md5-" {
	echo a >a
	for digest in "blake2b512:$(b2sum a | cut -c-128)" "md5-$(b64 md5 a)"; do
		run -0 ckcheck pipe "$digest" <a
		run -1 ckcheck pipe "$digest" </dev/null
	done
}

@test "ckcheck: a preamble that resembles a Release file hides no checksum lines" {
	echo a >a
	echo b >b
	line=$(sha256sum b)
	echo damage >>b
	for entry in " $line" "sha256:$line" " SHA256 (b) = ${line%% *}"; do
		printf '%s\n' 'Version: 1' "$entry" "$(sha256sum a)" >S
		run_tool ckcheck check S
		assert_status 1
		assert_output_is $'FAILED\tb\nOK\ta'
	done
	cp b '1 b'
	for entry in " \\$line" " b ${line%% *}" "x: b ${line%% *}" " ${line%% *}  1 b" \
		" $(md5sum b)"; do
		echo "$entry"
		printf '%s\n' 'Version: 1' "$entry" "$(sha256sum a)" >S
		run ! ckcheck check -a sha256 S
	done
}

@test "ckcheck: of a Release file, only a standard field may resemble a checksum line" {
	echo a >a
	digest=$(sha256sum a | cut -c 1-64)
	printf '%s\n' 'Origin: x' 'Version: 20240101' "Signed-By: ${digest:0:40}" 'X-Other: y' \
		SHA256: " $digest 2 a" >Release
	run -0 ckcheck check Release
	echo "sha256:$digest  missing" >>Release
	run ! ckcheck check Release
}

@test "ckcheck: a comment with the wrong terminator hides no checksum lines" {
	echo a >a
	echo b >b
	{ echo '# header' && sha256sum -z a b; } >ZERO
	# A block of zeros starts in a comment, after the terminator has been detected.
	{ yes '#' | head -n 1000000 && printf '#\0\0' && sha256sum a b; } >HOLE
	echo damage >>a
	for manifest in ZERO HOLE; do
		run -65 --separate-stderr ckcheck check $manifest
		assert_stderr_has 'a comment contains a newline or a NUL'
	done
}
