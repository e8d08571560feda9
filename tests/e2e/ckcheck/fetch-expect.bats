# ckcheck fetch --expect: one file with a known digest.
# shellcheck disable=SC2154 # serve sets url, and run sets stderr

bats_require_minimum_version 1.5.0
load ../../lib/common
load fetch

sum=2c8b08da5ce60398e1f19af0e5dccc744df274b826abe585eaba68c525434806 # of src/a

@test "ckcheck fetch --expect: the URLs are literal mirrors, and the first one names the file" {
	serve
	fetch 0 --expect "sha256:$sum" "$url/404/my%20name?x=/y#z" "$url/corrupt/a" \
		"$url/away/a?k=1"
	assert_output_is $'FETCHED\tmy name'
	assert_stderr_has 'does not have the expected digest'
	cmp src/a 'dst/my name'
	assert_equal "$(cut -f 1 requests | xargs)" \
		'/404/my%20name?x=/y /corrupt/a /away/a?k=1 /good/a'
}

@test "ckcheck fetch --expect: a matching file needs no request, and another version is replaced" {
	serve
	cp src/a dst/.tool
	run -0 ckcheck fetch --expect "$sum" -o dst/.tool "$url/good/a"
	assert_output_is $'OK\t.tool'
	new=$(sha256sum <src/sub/b | cut -c -64)
	[ ! -s requests ]
	run -1 ckcheck fetch --expect "$new" -o dst/.tool "$url/corrupt/sub/b"
	cmp src/a dst/.tool
	chmod 755 dst/.tool
	run -0 ckcheck fetch --expect "$new" -o "$PWD/dst/.tool" "$url/good/sub/b"
	assert_output_has $'REPAIRED\t.tool'
	[ -x dst/.tool ]
	cmp src/a dst/.holdfast-replaced/*/.tool
	cmp src/sub/b dst/.tool
}

@test "ckcheck fetch --expect: any alternative of an integrity value suffices" {
	serve
	list=$(for name in a sub/b; do
		echo "sha256-$(openssl sha256 -binary "src/$name" | base64)"
	done | xargs)
	fetch 0 --expect "$list" "$url/good/a"
	fetch 0 --expect "$list" "$url/good/sub/b"
	fetch 1 --expect "$list" "$url/200/c"
	assert_files a b
}

@test "ckcheck fetch --expect: an unsafe name, a weak digest or a misuse makes no request" {
	serve
	for path in '' / '/good/?a' /.bashrc /%2ebashrc /.. /sub%2Fb /a%00b /a%0Ab; do
		fetch 64 --expect "$sum" "$url$path" "$url/good/a"
		assert_stderr_has '-o FILE'
	done
	for digest in '' ' ' sha256: "md5:$sum" crc32:f817a89f f817a89f; do
		fetch 64 --expect "$digest" "$url/good/a"
	done
	for name in - '' dst/ dst/. dst/.. dst/.holdfast-1.tmp; do
		run -64 ckcheck fetch --expect "$sum" -o "$name" "$url/good/a"
	done
	run -66 ckcheck fetch --expect "$sum" -o absent/a "$url/good/a"
	run -64 ckcheck fetch -o a S "$url/good/"
	fetch 64 --expect "$sum" -o a "$url/good/a"
	fetch 64 --expect "$sum" "$url/good/a" src
	fetch 64 "$url/good/a"
	assert_stderr_has --expect
	assert_files
	[ ! -s requests ]
}

@test "ckcheck fetch: a MISSING file shows its status and URL, without the user or the query" {
	serve
	fetch 1 --expect "$sum" "http://secret:secret@${url#*//}/good/c?secret"
	assert_output_is $'MISSING\tc'
	assert_stderr_has "cannot fetch c: $url/good/c: HTTP status 404"
	[[ $stderr != *secret* ]]
	fetch 1 S "$url/403/?secret"
	assert_stderr_has "cannot fetch sub/b: $url/403/sub/b: HTTP status 403"
	[[ $stderr != *secret* ]]
}

@test "ckcheck fetch --expect: a mismatch shows the size and the digest that were received, once" {
	serve
	for alg in sha256 sha512 md5; do
		digest=$("${alg}sum" <src/a | cut -d ' ' -f 1)
		received=$("${alg}sum" <src/sub/b | cut -d ' ' -f 1)
		for prefix in '' "$alg:"; do
			fetch 1 --expect "$prefix$digest" "$url/good/sub/b"
			assert_stderr_has "received 4 bytes with $alg:$received"
			assert_equal "$(grep -c 'expected digest' <<<"$stderr")" 1
		done
	done
}

@test "ckcheck fetch --expect: an empty file is replaced without a backup, and keeps its mode" {
	serve
	file=$(mktemp -p dst)
	run -1 ckcheck fetch --expect "$sum" -o "$file" "$url/corrupt/a"
	assert_output_has MISMATCH
	assert_equal "$(stat -c %s "$file")" 0
	run -0 ckcheck fetch --expect "$sum" -o "$file" "$url/good/a"
	assert_output_is $'FETCHED\t'"${file#dst/}"
	cmp src/a "$file"
	assert_equal "$(stat -c %a "$file")" 600
	assert_files "${file#dst/}"
	# A manifest still replaces nothing without --repair.
	touch dst/a
	fetch 1 S src
	[ ! -s dst/a ]
}

@test "ckcheck fetch --expect: an empty file that a process opens for writing is not replaced" {
	serve
	publish_large
	touch dst/large
	command=(ckcheck fetch --expect "$(cut -c -64 S)" -o dst/large "$url/held/large")
	"${command[@]}" 3>&- 4>&- &
	wait_until 60 find_partial
	exec 8>>dst/large
	touch go
	assert_job_status $! 1
	run -1 "${command[@]}"
	exec 8>&-
	assert_output_has 'open for writing'
	[[ $output != *repair* ]]
	[ ! -s dst/large ]
}

@test "ckcheck fetch --expect: a file linked into a sticky directory cannot widen the mode" {
	serve
	chmod 1777 dst
	install -m 644 /dev/null empty
	ln empty dst/a
	umask 077
	fetch 1 --expect "$sum" "$url/good/a"
	assert_stderr_has 'its mode 644 exceeds'
	[ ! -s dst/a ]
	ckcheck fetch --expect "$sum" -o "$(mktemp -p dst)" "$url/good/a"
}

@test "ckcheck fetch --expect: a URL supplies the checksum that is published beside the file" {
	serve
	cp S src/SHA256SUMS
	echo "$sum" >src/a.sha256
	(cd src && sha512sum --tag a) >src/CHECKSUMS
	for list in SHA256SUMS a.sha256 CHECKSUMS; do
		run -0 ckcheck fetch --expect "$url/good/$list" -o "dst/$list.a" "$url/good/a?k=1"
		cmp src/a "dst/$list.a"
	done
	rm dst/*
	fetch 0 --expect "$url/good/SHA256SUMS" "$url/good/sub/b"
	assert_output_is $'FETCHED\tb'
	fetch 1 --expect "$url/good/SHA256SUMS" "$url/corrupt/a"
	assert_files b
}

@test "ckcheck fetch --expect: a list's only entry applies, whatever its name" {
	serve
	cp src/a 'src/a+1'
	for list in a%2B1.sha256 a+1.sha256.txt tool.sha256 sha256; do
		for text in "$sum" "$sum  -" "$sum  build/x" "SHA2-256(stdin)= $sum"; do
			echo "$text" >"src/${list/\%2B/+}"
			fetch 0 --expect "$url/good/$list" "$url/good/a%2B1"
			cmp src/a dst/a+1
			rm dst/a+1
		done
	done
	fetch 1 --expect "$url/good/sha256" "$url/good/sub/b"
	for other in "$sum" "$sum  other" '<html>'; do
		printf '%s\n' "$sum" "$other" >src/tool.sha256
		fetch 66 --expect "$url/good/tool.sha256" "$url/good/a"
	done
	assert_files
}

@test "ckcheck fetch --expect: another file's entry passes an existing file only with a download" {
	serve
	cp src/a dst/app
	before=$(stat -c '%i %y %z' dst/app)
	for list in SUMS app-1.sha256; do
		echo "$sum  app-1" >$list
		run -1 --separate-stderr ckcheck fetch --expect $list -o dst/app "$url/good/sub/b"
		assert_output_is $'MISMATCH\tapp'
		assert_stderr_has 'cannot confirm app'
		run -1 --separate-stderr ckcheck fetch --expect $list -o dst/app "$url/404/a"
		assert_output_is $'MISSING\tapp'
		run -0 ckcheck fetch --expect $list -o dst/app "$url/good/a"
		assert_output_is $'OK\tapp'
		assert_files app
	done
	assert_equal "$(stat -c '%i %y %z' dst/app)" "$before"
}

@test "ckcheck fetch --expect: an entry for this file, or without a name, needs no download" {
	serve
	cp src/a dst/app
	for list in SUMS other.sha256; do
		for text in "$sum"{,'  -','  a','  dist/a','  app'} "SHA2-256(stdin)= $sum"; do
			echo "$text" >$list
			ckcheck fetch --expect $list -o dst/app "$url/good/a"
		done
	done
	[ ! -s requests ]
}

@test "ckcheck fetch: a wrong download is a MISMATCH, but an old copy in a directory is not" {
	serve
	fetch 1 --expect "$sum" "$url/corrupt/a" "$url/404/a"
	assert_output_is $'MISMATCH\ta'
	assert_stderr_has 'was received and differs'
	fetch 1 --only a S "$url/corrupt/"
	assert_output_is $'MISMATCH\ta'
	mkdir old
	echo old >old/a
	fetch 1 --only a S old "$url/404/"
	assert_output_is $'MISSING\ta'
	assert_files
}

@test "ckcheck fetch --expect: the URL's directory decides among equal names in the list" {
	serve
	mkdir src/other
	echo three >src/other/b
	publish sub/b other/b
	cp S src/SUMS
	fetch 0 --expect "$url/good/SUMS" "$url/good/other/b"
	cmp src/other/b dst/b
	fetch 64 --expect "$url/good/SUMS" "$url/good/b"
	assert_stderr_has 'more than one file is named b'
}

@test "ckcheck fetch --expect: nothing is downloaded without a usable published checksum" {
	serve
	printf "$sum  %s\n" x y >src/OTHER
	(cd src && ckcheck sum -a crc32c --tag a) >src/WEAK
	fetch 66 --expect "$url/404/SUMS" "$url/good/a"
	fetch 66 --expect "$url/good/OTHER" "$url/good/a"
	assert_stderr_has 'no entry for a'
	assert_stderr_has 'it lists: x, y'
	fetch 65 --expect "$url/good/WEAK" "$url/good/a"
	fetch 64 --expect ftp://127.0.0.1/SUMS "$url/good/a"
	(umask 077 && echo 'Authorization: Bearer x' >headers)
	fetch 64 --header-file headers --expect "${url/127.0.0.1/localhost}/good/S" "$url/good/a"
	assert_stderr_has 'one origin'
	run -1 grep '/good/a' requests
	assert_files
}

@test "ckcheck fetch --expect: the file must match all of its published checksums" {
	serve
	(cd src && sha256sum --tag a && sha512sum --tag sub/b | sed s,sub/b,a,) >src/SUMS
	fetch 1 --expect "$url/good/SUMS" "$url/good/a"
	assert_files
}

@test "ckcheck fetch --expect: a longer list may be local, with Windows paths or the name of -o" {
	serve
	cp src/a src/download
	printf '%s  %s\r\n' "$sum" 'C:\dist\a' "$sum" tool "${sum/2/3}" b >SUMS
	fetch 64 --expect ./SUMZ "$url/good/a"
	assert_stderr_has 'no file has that name'
	fetch 0 --expect SUMS "$url/good/a"
	ckcheck fetch --expect <(cat SUMS) -o dst/tool "$url/good/download"
	cmp src/a dst/tool
	# The URL's name comes first.
	ckcheck fetch --expect SUMS -o dst/b "$url/good/a"
	cmp src/a dst/b
	# A file cannot stand in for a digest.
	cp SUMS "${sum/2/3}"
	run -1 ckcheck fetch --expect "${sum/2/3}" -o dst/c "$url/good/a"
}
