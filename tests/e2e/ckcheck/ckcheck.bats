# ckcheck sum and check: compatibility with other tools, unusual file names, corruption, errors and
# signals.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

odd_names() {
	mkdir -p odd
	for name in plain 'two words' $'new\nline' 'back\slash' $'car\rriage' $'tab\tbed' '*star' \
		' lead' 'trail ' '(paren) = x' $'\xff\xfe' '#hash' -- '-dash' '\n'; do
		printf '%s' "content of $name" >"odd/$name"
	done
	: >odd/empty
}

# Omit the names for which sha256sum cannot verify its own output. That of the Rust coreutils
# mangles a name that is not UTF-8, and rejects escaped names.
odd_names_for_coreutils() {
	odd_names
	for name in odd/*; do
		sha256sum "$name" | sha256sum -c --strict --status || rm "$name"
	done
	[ -e odd/plain ]
}

@test "ckcheck: the output of sum is identical to the output of coreutils" {
	odd_names_for_coreutils
	cd odd
	for alg in sha256 sha512 sha1 md5; do
		ckcheck sum -a $alg -- * | cmp - <(${alg}sum -- *)
		ckcheck sum -a $alg --tag -- * | cmp - <(${alg}sum --tag -- *)
		ckcheck sum -a $alg -0 -- * | cmp - <(${alg}sum -z -- *)
	done
	ckcheck sum -a blake2b -- * | cmp - <(b2sum -- *)
	ckcheck sum -a blake2b --tag -- * | cmp - <(b2sum --tag -- *)
	ckcheck sum -a xxh3 plain empty | cmp - <(xxhsum -q -H3 --tag plain empty)
	ckcheck sum -a xxh3 plain empty | xxhsum -q -c
	! command -v b3sum >/dev/null || ckcheck sum -a blake3 plain empty | b3sum -c --quiet
}

@test "ckcheck: coreutils can verify the output of sum" {
	odd_names_for_coreutils
	ckcheck sum odd/* | sha256sum -c --strict --status
	ckcheck sum --tag odd/* | sha256sum -c --strict --status
	ckcheck sum -a blake2b odd/* | b2sum -c --strict --status
	ckcheck sum -a md5 odd/* | md5sum -c --strict --status
}

# bats test_tags=slow
@test "ckcheck: check reads the output of coreutils, openssl, xxhsum and b3sum" {
	odd_names
	for tool in sha{1,224,256,384,512}sum md5sum b2sum; do
		$tool odd/* | ckcheck check -s
		$tool --tag odd/* | ckcheck check -s
		$tool -z odd/* | ckcheck check -z -s
		$tool -b odd/* | ckcheck check -s
	done
	openssl dgst -sha256 odd/plain odd/empty | ckcheck check -s
	openssl dgst -sha256 -r odd/plain odd/empty | ckcheck check -s
	xxhsum -q -H3 odd/plain | ckcheck check -s
	! command -v b3sum >/dev/null || b3sum odd/plain odd/empty | ckcheck check -s
	sha256sum odd/plain odd/empty | tr a-f A-F >upper
	sed 's/  \(.*\)/  \L\1/; s/$/\r/' upper | ckcheck check -s
}

# bats test_tags=slow
@test "ckcheck: check verifies the output of sum for every algorithm and format" {
	odd_names
	for alg in sha{1,224,256,384,512} md5 blake2b blake3 crc32 crc32c xxh{3,32,64,128}; do
		for form in "" --tag -z; do
			# shellcheck disable=SC2086
			ckcheck sum -a $alg $form odd/* >"sums.$alg"
			ckcheck check -s ${form/--tag/} "sums.$alg"
			ckcheck check -s ${form/--tag/} - <"sums.$alg"
			ckcheck check -s ${form/--tag/} -a "$alg" - <"sums.$alg"
		done
	done
}

@test "ckcheck: checksums match known test vectors" {
	printf '123456789' >nine
	assert_equal "$(ckcheck sum -a crc32 nine)" "cbf43926  nine"
	assert_equal "$(ckcheck sum -a crc32c nine)" "e3069283  nine"
	seq 50000 >long
	assert_equal "$(ckcheck sum -a crc32 long)" "fb23b145  long"
	assert_equal "$(ckcheck sum -a crc32c long)" "d9c875ef  long"
	: >empty
	assert_equal "$(ckcheck sum -a xxh3 empty)" "XXH3 (empty) = 2d06800538d394c2"
	assert_equal "$(ckcheck sum empty)" \
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  empty"
}

@test "ckcheck: check reports only the file that has a corrupt byte" {
	mkdir -p tree/sub
	for i in 1 2 3 4 5 6 7 8 9; do seq 1 $((i * 500)) >"tree/sub/$i"; done
	ckcheck sum -r -o SUMS tree
	printf '\x01' | dd of=tree/sub/5 bs=1 seek=700 conv=notrunc status=none
	run -1 --separate-stderr ckcheck check -q SUMS
	[ "$output" = $'FAILED\ttree/sub/5' ]
	[[ "$stderr" == "ckcheck: SUMS: 9 files: 8 OK, 1 FAILED" ]]
	ckcheck check -q SUMS >both 2>&1 || true
	[[ "$(tail -n 1 both)" == "$stderr" ]] # the summary follows the results
	run -1 --separate-stderr ckcheck check SUMS
	assert_stderr_is 'ckcheck: SUMS: 9 files: 8 OK, 1 FAILED: tree/sub/5'
	sum=$(head -n 1 SUMS | cut -c -66)
	long=$(printf './%.0s' $(seq 900))
	printf '%s\n' "$sum$long"{1,2} >>SUMS # two names too long for one line
	run -1 --separate-stderr ckcheck check SUMS
	assert_stderr_has "1 FAILED, 2 MISSING: tree/sub/5, ${long}1 and more"
}

@test "ckcheck: check prints one verdict per line, in manifest order, with escaped names" {
	odd_names
	ckcheck sum odd/* >SUMS
	rm 'odd/two words'
	run -1 --separate-stderr ckcheck check SUMS
	assert_equal "$(wc -l <<<"$output")" "$(wc -l <SUMS)"
	grep -qx $'MISSING\todd/two words' <<<"$output"
	grep -qx 'OK	odd/new\\nline' <<<"$output"
	grep -qx 'OK	odd/tab\\tbed' <<<"$output"
	grep -qx 'OK	odd/back\\\\slash' <<<"$output"
}

# bats test_tags=slow
@test "ckcheck: results keep the order of the input with any number of threads" {
	mkdir many
	for i in $(seq 1 300); do head -c $((i * 37 % 9000)) /dev/zero >"many/$i"; done
	find many -type f | sort -R >list
	xargs -a list sha256sum >want
	for jobs in 1 2 7 64; do xargs -a list ckcheck sum -j $jobs | cmp - want; done
}

@test "ckcheck: --quiet, --status and --ignore-missing" {
	echo a >a
	echo b >b
	ckcheck sum a b >SUMS
	run -0 ckcheck check --quiet SUMS
	[ "$output" = "" ]
	rm b
	run -1 --separate-stderr ckcheck check --status SUMS
	[ "$output$stderr" = "" ]
	run -0 --separate-stderr ckcheck check --ignore-missing SUMS
	[ "$output" = $'OK\ta' ]
	rm a
	run -1 --separate-stderr ckcheck check --ignore-missing SUMS
	assert_stderr_has "ckcheck: SUMS: no file was verified"
}

@test "ckcheck: a malformed line exits 65 with its line number; --lenient skips it" {
	echo a >a
	{ echo "# a comment"; echo; ckcheck sum a; echo "not a line"; } >SUMS
	run -65 --separate-stderr ckcheck check SUMS
	[ "$output" = $'OK\ta' ]
	[[ "$stderr" == *"ckcheck: SUMS: line 4: not a checksum line"* ]]
	run -65 ckcheck check --strict SUMS
	run -0 ckcheck check --lenient SUMS
	echo "nothing good" >SUMS
	run -65 ckcheck check --lenient SUMS
	yes rubbish | head -n 1000 >SUMS
	run -65 --separate-stderr ckcheck check SUMS
	assert_compare "$(wc -l <<<"$stderr")" -lt 30
}

@test "ckcheck: an empty manifest exits 65, even with --quiet or --status" {
	: >empty
	for option in "" -q -s --lenient --ignore-missing; do
		# shellcheck disable=SC2086
		run -65 ckcheck check $option empty
	done
	run -65 ckcheck check </dev/null
}

@test "ckcheck: a NUL-terminated manifest is checked completely even without -z" {
	echo a >a
	echo b >b
	ckcheck sum -z a b >SUMS
	run -0 ckcheck check SUMS
	assert_output_is $'OK\ta\nOK\tb'
	echo damage >b
	run -1 ckcheck check SUMS
}

@test "ckcheck: a 128-digit checksum is tried as sha512 and blake2b unless -a selects one" {
	echo a >a
	b2sum a >SUMS
	run -0 ckcheck check SUMS
	run -0 ckcheck check -a blake2b SUMS
	run -1 ckcheck check -a sha512 SUMS
	cp SUMS SHA512SUMS
	run -0 ckcheck check SHA512SUMS # the name only selects the first guess
	run -65 ckcheck check -a sha256 SUMS
}

@test "ckcheck: a missing operand exits 66, an unreadable one 74; the rest are still hashed" {
	echo a >a
	run -66 --separate-stderr ckcheck sum gone a
	[ "$output" = "$(sha256sum a)" ]
	[ "$stderr" = "ckcheck: gone: no such file or directory" ]
	mkdir dir
	run -74 --separate-stderr ckcheck sum dir a gone
	[ "$output" = "$(sha256sum a)" ]
	[[ "$stderr" == *"ckcheck: dir: is a directory"$'\n'"hint: use -r"* ]]
	run -66 ckcheck check gone
	run -64 ckcheck check dir
}

@test "ckcheck: a file without read permission is UNREADABLE and exits 74" {
	echo a >a
	echo b >b
	ckcheck sum a b >SUMS
	chmod 0 a
	if [ "$(id -u)" = 0 ]; then
		rm a
		mkdir a # root can read any file, but cannot hash a directory
	fi
	run -74 --separate-stderr ckcheck check SUMS
	[ "$output" = $'UNREADABLE\ta\nOK\tb' ]
}

@test "ckcheck: a manifest that names a pipe does not hang" {
	mkfifo pipe
	echo "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  pipe" >SUMS
	run -74 --separate-stderr timeout 20 ckcheck check SUMS
	[ "$output" = $'UNREADABLE\tpipe' ]
}

@test "ckcheck: -o replaces the file only on success, keeps its mode and follows a symlink" {
	echo a >a
	echo old >real
	chmod 640 real
	ln -s real SUMS
	run -66 ckcheck sum -o SUMS a gone
	assert_equal "$(cat real)" old
	ckcheck sum -o SUMS a
	assert_equal "$(cat real)" "$(sha256sum a)"
	[ -L SUMS ]
	assert_equal "$(stat -c %a real)" 640
	assert_no_output find . -name '.holdfast*'
}

@test "ckcheck: -o works without /proc and leaves no temporary file" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	unshare -m sh -c 'mount -t tmpfs none /proc' 2>/dev/null || skip_denied mounts
	echo a >a
	echo old >SUMS
	unshare -m sh -c 'mount -t tmpfs none /proc && ckcheck sum -o SUMS a'
	assert_file_is SUMS "$(sha256sum a)"
	run -66 unshare -m sh -c 'mount -t tmpfs none /proc && ckcheck sum -o SUMS a gone'
	assert_file_is SUMS "$(sha256sum a)"
	mkdir tree
	for i in $(seq 1 40); do truncate -s 64M "tree/$i"; done
	set -m
	unshare -m sh -c \
		'mount -t tmpfs none /proc && exec ckcheck sum -r --progress -o SUMS tree' \
		2>progress &
	pid=$!
	set +m
	wait_until 20 grep -q MiB progress
	kill -INT "$pid"
	code=0
	wait "$pid" || code=$?
	[ "$code" = 130 ]
	assert_no_output find . -name '.holdfast*'
}

@test "ckcheck: -o clears the set-user-ID bit and keeps the owner if permitted" {
	echo a >a
	echo x >SUMS
	chmod 4757 SUMS
	ckcheck sum -o SUMS a
	assert_equal "$(stat -c %a SUMS)" 757
	needs_root
	chown 12345:12345 SUMS
	ckcheck sum -o SUMS a
	assert_equal "$(stat -c %u:%g SUMS)" 12345:12345
}

@test "ckcheck: -o excludes the output file and never replaces it with an empty manifest" {
	echo a >a
	ckcheck sum -o SUMS a
	run -0 --separate-stderr ckcheck sum -o SUMS a SUMS
	assert_stderr_is "ckcheck: warning: SUMS: skipped: it is the output file"
	run -0 ckcheck check SUMS
	run -66 ckcheck sum -o a a
	assert_file_is a a
	mkdir empty
	run -66 ckcheck sum -r -o SUMS empty
	run -0 ckcheck check SUMS
	ln -s loop loop
	run -74 ckcheck sum -o loop a
	[ -L loop ]
}

@test "ckcheck: SIGTERM terminates sum -o while a read is blocked" {
	mkfifo pipe
	for jobs in 1 2; do
		set -m
		ckcheck sum -j "$jobs" -o SUMS pipe &
		pid=$!
		set +m
		wait_until 30 test -e "/proc/$pid/task"
		# Opening the FIFO for writing blocks until ckcheck has opened it.
		exec 9>pipe
		kill -TERM "$pid"
		code=0
		wait "$pid" || code=$?
		exec 9>&-
		[ "$code" = 143 ]
		assert_no_output find . -name 'SUMS' -o -name '.holdfast*'
	done
}

@test "ckcheck: a FIFO listed in a manifest is never opened" {
	mkfifo pipe
	printf '%064d  pipe\n' 0 >SUMS
	(trap '' PIPE; echo data >pipe) 2>err &
	writer=$!
	run -74 ckcheck check SUMS
	kill "$writer"
	wait "$writer" || :
	[ ! -s err ]
}

@test "ckcheck: a closed standard input is an error, not an empty file" {
	run -74 bash -c 'ckcheck sum <&-'
	run -74 bash -c 'hashring map -N a <&-'
}

@test "ckcheck: results are printed while other input is still being read" {
	echo a >a
	mkfifo pipe
	ckcheck sum -j 2 a pipe >out &
	pid=$!
	exec 9>pipe
	wait_until 30 grep -q ' a$' out
	exec 9>&-
	wait "$pid"
	mkfifo manifest
	ckcheck check - <manifest >verdicts &
	pid=$!
	exec 9>manifest
	ckcheck sum a >&9
	wait_until 30 grep -q '^OK	a$' verdicts
	exec 9>&-
	wait "$pid"
}

@test "ckcheck: a low descriptor limit reduces the number of threads and causes no failure" {
	mkdir many
	for i in $(seq 1 100); do echo "$i" >"many/$i"; done
	run -0 bash -c 'ulimit -n 12; ckcheck sum -j 256 -r many'
	assert_equal "$(wc -l <<<"$output")" 100
}

@test "ckcheck: SIGINT and SIGTERM during sum -r leave the old manifest and no temporary file" {
	mkdir tree
	for i in $(seq 1 40); do truncate -s 64M "tree/$i"; done
	echo old >SUMS
	for signal in INT TERM; do
		# Without job control, background jobs ignore SIGINT.
		set -m
		ckcheck sum -r --progress -o SUMS tree 2>progress &
		pid=$!
		set +m
		wait_until 20 grep -q MiB progress
		kill -"$signal" "$pid"
		code=0
		wait "$pid" || code=$?
		[ "$code" = $((128 + $(kill -l "$signal"))) ]
		assert_equal "$(cat SUMS)" old
		assert_no_output find . -name '.holdfast*'
	done
}

@test "ckcheck: kill -9 during sum -r leaves the old manifest and no temporary file" {
	mkdir tree
	for i in $(seq 1 40); do truncate -s 64M "tree/$i"; done
	echo old >SUMS
	ckcheck sum -r --progress -o SUMS tree 2>progress &
	wait_until 20 grep -q MiB progress
	kill -9 $!
	wait $! || :
	assert_equal "$(cat SUMS)" old
	assert_no_output find . -name '.holdfast*'
}

# bats test_tags=slow,ci
@test "ckcheck: a file that grows while it is read gets no checksum and exits 74" {
	truncate -s 512M growing
	ckcheck sum growing >SUMS &
	sum=$!
	# Append until ckcheck exits, so that every read attempt sees a change.
	while kill -0 "$sum" 2>/dev/null; do printf x >>growing; done
	code=0
	wait "$sum" || code=$?
	[ "$code" = 74 ]
	[ ! -s SUMS ]
}

@test "ckcheck: a file in /proc is read completely although its reported size is wrong" {
	run -0 ckcheck sum /proc/version
	[ "$output" = "$(sha256sum /proc/version)" ]
}

@test "ckcheck: standard input is read by default and for the operand -" {
	assert_equal "$(printf x | ckcheck sum)" "$(printf x | sha256sum)"
	assert_equal "$(printf x | ckcheck sum -)" "$(printf x | sha256sum -)"
	printf x | ckcheck sum >SUMS
	run -0 ckcheck check SUMS < <(printf x)
	[ "$output" = $'OK\t-' ]
	run -65 ckcheck check - <SUMS
}

@test "ckcheck: standard input cannot be two inputs, under any name" {
	for verb in sum check test diff; do
		for name in /dev/stdin -; do
			run -64 --separate-stderr ckcheck $verb - $name < <(echo a)
			assert_output_is ''
		done
	done
	run -64 ckcheck pipe --manifest /dev/stdin null < <(sha256sum /dev/null)
	run -65 ckcheck check /dev/stdin < <(sha256sum </dev/null)
}

@test "ckcheck check: standard input that is listed twice is empty the second time" {
	seq 1 1000000 >in
	sha256sum - - <in >SUMS
	ckcheck check -j 2 -s SUMS <in
}

@test "ckcheck: --json prints one object per line, with non-UTF-8 names in hexadecimal" {
	odd_names
	ckcheck sum --json odd/* | jq -e . >objects
	assert_equal \
		"$(ckcheck sum --json odd/plain | jq -r '.digest, .size, .alg, .path' |
			tr '\n' ' ')" \
		"$(sha256sum odd/plain | cut -d ' ' -f 1) 16 sha256 odd/plain "
	assert_equal "$(ckcheck sum --json $'odd/\xff\xfe' | jq -r .path_hex)" "6f64642ffffe"
	ckcheck sum odd/* >SUMS
	echo damage >odd/plain
	rm odd/empty
	run -1 --separate-stderr ckcheck check --json SUMS
	jq -r .verdict <<<"$output" | sort | uniq -c | awk '{ print $2, $1 }' >counts
	assert_file_is counts "FAILED 1"$'\n'"MISSING 1"$'\n'"OK $(($(wc -l <SUMS) - 2))"
	assert_equal "$(jq -r 'select(.verdict == "MISSING") | .error' <<<"$output")" \
		"no such file or directory"
}

@test "ckcheck: a write error exits 74, on standard output and with -o" {
	echo a >a
	run -74 bash -c 'ckcheck sum a >/dev/full'
	[ "$output" = "ckcheck: cannot write output: no space left on device" ]
	run -74 ckcheck sum -o /nonexistent/SUMS a
	run -74 ckcheck sum -o /dev/full a
}

@test "ckcheck: a broken pipe produces no error message" {
	mkdir many
	for i in $(seq 1 200); do echo "$i" >"many/$i"; done
	# shellcheck disable=SC2046
	ckcheck sum -r $(yes many | head -n 40) 2>err | head -n 1 >out
	assert_equal "$(wc -l <out)" 1
	[ ! -s err ]
}

@test "ckcheck: a closed standard output is an error, not a corrupted file" {
	echo a >a
	run -74 bash -c 'ckcheck sum a >&-'
	assert_equal "$(cat a)" a
}

@test "ckcheck: a usage error exits 64 and prints one line, besides any hint" {
	for args in "sum --nope" "sum -a sha3" "sum -j 0" "sum -j x" "sum -o" "check --nope" \
		"check -a nope" "-x"; do
		# shellcheck disable=SC2086
		run -64 --separate-stderr ckcheck $args </dev/null
		[ "$output" = "" ]
		assert_equal "$(grep -vc '^hint: ' <<<"$stderr")" 1
		[[ "$stderr" == ckcheck:* ]]
	done
}

@test "ckcheck: a name in a manifest cannot inject lines or terminal escape sequences" {
	printf '%064d  gone\\r\\ngone\033[2J\n' 0 | sed 's/^/\\/' >SUMS
	run -1 --separate-stderr ckcheck check SUMS
	assert_equal "$(wc -l <<<"$output")" 1
	printf '%064d  \033[2J\n' 0 >SUMS
	mkdir $'\033[2J'
	run -74 --separate-stderr ckcheck check SUMS
	[[ "$stderr" != *$'\033'* ]]
}

# bats test_tags=slow
@test "ckcheck: every option in the table is accepted" {
	every_option_works ckcheck sum
	every_option_works ckcheck check
}

@test "ckcheck: device and protocol checksums can be selected by name or by parameters" {
	printf 123456789 >digits
	run -0 ckcheck sum -a crc:CRC-16/MODBUS digits
	[ "$output" = 'CRC-16/MODBUS (digits) = 4b37' ]
	run -0 ckcheck sum -a lrc --json digits
	[ "$output" = '{"path":"digits","alg":"LRC","digest":"23","size":9}' ]
	for name in 16/modbus inet fletcher32 parity-odd crc:width=16,poly=0x1021,init=0xffff; do
		ckcheck sum -a "$name" digits
	done >SUMS
	run -0 ckcheck check SUMS
	assert_equal "$(grep -c OK <<<"$output")" 5
	printf 341256789 >digits
	run -1 --separate-stderr ckcheck check SUMS
	assert_equal "$(grep -c FAILED <<<"$output")" 3 # inet and parity ignore word order
	run -64 --separate-stderr ckcheck sum -a crc:width=16 digits
	assert_stderr_has 'width=BITS,poly=0xHEX'
}

@test "ckcheck check: a digest in place of a manifest gets the right command as a hint" {
	seq 100 >'an image'
	digest=$(sha256sum <'an image' | cut -c -64)
	run -64 --separate-stderr ckcheck check 'an image' "$digest"
	run -64 --separate-stderr ckcheck check "$digest" 'an image'
	command=${stderr##*hint: }
	run -0 eval "$command"
	echo more >>'an image'
	run -1 eval "$command"
	sha256sum 'an image' >"$digest"
	ckcheck check "$digest" "$digest"
}
