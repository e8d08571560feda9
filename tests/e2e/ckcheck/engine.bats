# The hashing engine of ckcheck: CPU kernels, threads and caches. None of them may affect results.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "ckcheck: HOLDFAST_CPU forces a kernel, and the digests stay the same" {
	mkdir tree
	for i in $(seq 40); do
		head -c $((i * 997)) /dev/zero | tr "\\0" "\\$((i + 100))" >"tree/$i"
	done
	for alg in sha256 sha1 md5; do
		"${alg}sum" tree/* >want
		for extensions in generic sha avx2 avx512 sha,avx2; do
			HOLDFAST_CPU=$extensions ckcheck sum -a "$alg" tree/* >got 2>err ||
				grep -q 'this processor has no' err
			[ -s err ] || cmp got want
		done
		HOLDFAST_CPU=generic ckcheck sum -a "$alg" tree/* | cmp - want
	done
	HOLDFAST_CPU=mmx run -64 ckcheck sum tree/1
}

@test "ckcheck: several algorithms are computed in one read" {
	mkfifo pipe
	seq 100000 >data # a pipe cannot be read twice
	cat data >pipe &
	ckcheck sum -a sha256,xxh128,crc:16/modbus,md5 pipe data >SUMS
	grep -q "^SHA256 (pipe) = $(sha256sum <data | cut -c1-64)$" SUMS
	assert_equal "$(cut -d ' ' -f 1 SUMS | head -n 4 | tr '\n' ' ')" \
		"SHA256 XXH128 CRC-16/MODBUS MD5 "
	assert_equal "$(grep -c . SUMS)" 8
	grep data SUMS | ckcheck check -s
	assert_equal \
		"$(ckcheck sum -a crc:width=16,poly=0x8005,refin,refout,md5 data | grep -c .)" 2
	run -64 --separate-stderr ckcheck sum -a md5,sha1,md5 data
	assert_stderr_has "an algorithm is specified twice"
	run -64 ckcheck sum -a md5,crc:16/modbus,lrc data
	run -64 --separate-stderr ckcheck sum -a md5,sha1 --format sfv data
	assert_stderr_has "use -a crc32"
}

@test "ckcheck: xxHash manifests are interoperable with xxhsum" {
	seq 100000 >data
	ckcheck sum -a xxh32,xxh64,xxh128,xxh3 data | xxhsum -c --quiet
	for kind in 0:xxh32 1:xxh64; do
		assert_equal "$(ckcheck sum -a "${kind#*:}" data)" \
			"$(xxhsum -q "-H${kind%:*}" data)"
		xxhsum -q "-H${kind%:*}" data | ckcheck check -s
	done
	xxhsum -q -H2 data >sums.xxh
	ckcheck check -s sums.xxh
	# XXH128 is as long as MD5, but must never be accepted in its place.
	run -1 ckcheck check - <sums.xxh
}

@test "ckcheck: a large file hashed by several threads has the same digest as from a pipe" {
	algs=sha256,sha1,md5,sha512,blake2b,blake3,crc32,crc32c,xxh3,xxh32,xxh64,xxh128,lrc
	seq 900000 >large
	for size in 4194304 5000001; do
		head -c "$size" large >part
		# The algorithms in all lists but the first can hash chunks in any order.
		for list in "$algs" blake3,crc32,crc32c,cksum crc:64/xz crc:82/darc; do
			ckcheck sum -j 4 -a "$list" part >got
			ckcheck sum -a "$list" - <part | sed 's/(-)/(part)/' | cmp - got
		done
	done
	assert_equal "$(ckcheck sum -j 4 part)" "$(sha256sum part)"
	truncate -s 20M part
	ckcheck sum -j 4 -a sha256,crc32 part >got
	ckcheck check -s got
}

# cached FILE: print how many bytes of FILE are in the page cache.
cached() {
	fincore -b -n -o RES "$1" | tr -d ' '
}

@test "ckcheck: --from-disk and --nocache leave the page cache as it was" {
	needs_program fincore
	[ "$(stat -f -c %T .)" != tmpfs ] || skip 'needs a disk whose cache can be emptied'
	seq 900000 >large
	head -c 5000 large >small
	sha256sum large small >SUMS
	sync large small
	for option in --nocache --from-disk; do
		for file in large small; do dd if="$file" iflag=nocache count=0 status=none; done
		[ "$(cached large)" = 0 ] || skip 'needs a disk whose cache can be emptied'
		ckcheck sum "$option" large small | cmp - SUMS
		ckcheck check -s "$option" SUMS
		assert_equal "$(cached large) $(cached small)" "0 0"
	done
	ckcheck check -s SUMS
	assert_compare "$(cached large)" != 0
	before=$(cached large)
	ckcheck check -s --nocache SUMS # pages that were already cached stay cached
	assert_equal "$(cached large)" "$before"
}

@test "ckcheck: files that are not cached are prefetched" {
	needs_strace
	needs_program fincore
	[ "$(stat -f -c %T .)" != tmpfs ] || skip 'needs a disk whose cache can be emptied'
	mkdir tree
	seq 200000 | split -a 3 -b 8000 - tree/f
	sync tree/*
	for file in tree/*; do dd if="$file" iflag=nocache count=0 status=none; done
	[ "$(cached tree/faaa)" = 0 ] || skip 'needs a disk whose cache can be emptied'
	strace -f -e trace=fadvise64 -o trace ckcheck sum -j 2 -r tree >SUMS
	grep -q WILLNEED trace
	sha256sum tree/* | cmp - SUMS
}

@test "ckcheck: --from-disk reports a file that is not stored on a disk" {
	run -74 --separate-stderr ckcheck sum --from-disk /proc/self/status
	assert_stderr_has "/proc/self/status: cannot read from disk: the file is not stored on one"
	echo x | run -74 ckcheck sum --from-disk
}

# Create 60 files in tree, with sizes around the chunk size and the small-file threshold.
long_files()
{
	local i

	mkdir tree
	head -c 400000 /dev/urandom >bytes
	for i in $(seq 10 69); do
		head -c $((32768 * (2 + i % 9) + i % 3 - 1)) <(echo "$i" && cat bytes) >"tree/$i"
	done
}

@test "ckcheck: long files that are hashed in parallel each get the correct digest" {
	long_files
	for alg in sha256 sha1 md5; do
		"${alg}sum" tree/* >want
		ckcheck sum -j 2 -a "$alg" -r tree | cmp - want
		(ulimit -n 16 && ckcheck sum -j 2 -a "$alg" tree/*) | cmp - want
	done
	ckcheck sum -a blake3 -r tree >sums # looks like SHA-256, which is tried first
	run -0 ckcheck check -q -j 2 sums
	ckcheck sum -r tree >sums
	printf xyz | dd of=tree/55 bs=1 seek=90000 conv=notrunc status=none
	run -1 --separate-stderr ckcheck check -q -j 2 sums
	assert_output_is $'FAILED\ttree/55'
}

# bats test_tags=ci
@test "ckcheck: a file with a read error gets no digest and is UNREADABLE" {
	compile_preload during_read
	long_files
	head -c 600000 /dev/urandom >tree/55
	ckcheck sum -r tree >sums
	for jobs in 1 2; do
		# shellcheck disable=SC2016
		run -74 --separate-stderr during_read tree/55 '[ $2 -lt 500000 ]' \
			ckcheck sum -j $jobs -r tree
		assert_output_is "$(grep -v tree/55 sums)"
		assert_stderr_has 'tree/55: input/output error'
		run -74 --separate-stderr during_read tree/55 false ckcheck check -q -j $jobs sums
		assert_output_is $'UNREADABLE\ttree/55'
	done
}

# bats test_tags=ci
@test "ckcheck: a file that is truncated, extended or replaced during a read is read again" {
	compile_preload during_read
	long_files
	for change in 'truncate -s 70000 tree/55' 'cat bytes >>tree/55' \
		'cp bytes new; mv new tree/55'; do
		for jobs in 1 2; do
			rm -f changed
			head -c 600000 /dev/urandom >tree/55
			touch -d 2020-01-01 tree/55
			run -0 during_read tree/55 \
				"[ \$2 = 0 ] || [ -e changed ] || { $change; touch changed; }" \
				ckcheck sum -j $jobs -r tree
			[ -e changed ]
			assert_output_is "$(sha256sum tree/*)"
		done
	done
}

@test "ckcheck: large files on a rotational disk are read one at a time" {
	compile_preload during_read
	unshare -m true || skip_denied mounts
	[ "$(nproc)" -gt 1 ] || skip 'needs two processors'
	mkdir tree
	head -c 12M /dev/urandom | split -b 2M - tree/
	disk=block/$(stat -c %Hd:%Ld tree)
	mkdir -p "$disk/queue" "$disk/device"
	echo 1 >"$disk/queue/rotational"
	echo ST4000 >"$disk/device/model"
	# shellcheck disable=SC2016
	run -0 during_read "$PWD/tree/" 'echo "$1" >>order' \
		unshare -m sh -c 'mount --bind block /sys/dev/block && ckcheck sum -r tree'
	assert_output_is "$(sha256sum tree/*)"
	assert_compare "$(uniq order | wc -l)" -eq 6
}

@test "ckcheck: every BLAKE3 kernel matches b3sum for short inputs and at chunk boundaries" {
	needs_program b3sum
	mkdir tree
	head -c 5M /dev/urandom >bytes
	for size in $(seq 0 300) $((2 ** 22 + 2 ** 19)) $((2 ** 22 + 1)) 65536 65537 131072; do
		head -c "$size" bytes >"tree/$size"
	done
	b3sum tree/* >want
	for extensions in generic avx2 avx512; do
		HOLDFAST_CPU=$extensions run ckcheck sum -a blake3 tree/*
		[ "$status" = 69 ] || assert_output_is "$(cat want)"
	done
}

@test "ckcheck: inherited descriptors count against the descriptor limit" {
	mkdir tree
	head -c 20000000 /dev/urandom | split -b 200000 - tree/
	(
		for _ in $(seq 70); do
			# shellcheck disable=SC2034 # it only has to be open
			exec {unused}</dev/null
		done
		ulimit -n 100
		ckcheck sum -j 2 -r tree >two
		ckcheck sum -j 64 --nocache -r tree >many
	)
	sha256sum tree/* | cmp - two
	cmp two many
}
