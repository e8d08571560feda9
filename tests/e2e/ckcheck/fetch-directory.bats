# What ckcheck fetch does to its directory, also with crashes, full disks and concurrent runs.

bats_require_minimum_version 1.5.0
load ../../lib/common
load fetch

@test "ckcheck fetch: absent files are in place before existing ones are read" {
	compile_preload during_read
	cp src/a dst
	during_read /dst/a "ls '$PWD/dst/sub/b' >>'$PWD/seen'" ckcheck fetch -C dst S src
	[ -s seen ]
}

@test "ckcheck fetch: the directory is never created" {
	rmdir dst
	fetch 66 S src
	[ ! -e dst ]
}

@test "ckcheck fetch: no link in the directory is followed" {
	mkdir outside
	ln -s ../src/a dst/a
	ln -s ../outside dst/sub
	fetch 1 --only a S src
	ln -sf ../outside/a dst/a
	fetch 1 --repair S src
	rmdir outside
}

@test "ckcheck fetch: a directory or a FIFO in the place of a file is left alone" {
	mkdir -p dst/sub/b
	mkfifo dst/a
	fetch 1 --repair S src
	[[ -p dst/a && -d dst/sub/b ]]
}

@test "ckcheck fetch: a file that differs stays, unless --repair finds a good copy" {
	echo edit >dst/a
	fetch 1 S src
	assert_stderr_has --repair
	echo wrong >src/a
	fetch 1 --repair S src
	assert_file_is dst/a edit
	assert_files a sub/b
}

@test "ckcheck fetch: --repair keeps the mode, and saves every old version where walks skip it" {
	for version in 1 2 3; do
		echo "edit $version" >dst/a
		chmod 775 dst/a
		ln dst/a "link$version"
		fetch 0 --repair S src
		assert_equal "$(stat -c %a dst/a "link$version" | xargs)" '775 775'
	done
	assert_intact
	assert_equal "$(grep -rl edit dst | xargs stat -c %a | xargs)" '600 600 600'
	assert_equal "$(ckcheck sum -r dst | wc -l)" 2
	ckcheck audit --exclude .holdfast-replaced -C dst S .
}

@test "ckcheck fetch: --repair saves nothing through a link" {
	echo edit >dst/a
	fetch 0 --repair S src
	saved=$(find dst -maxdepth 1 -name '.*')
	rm -r "$saved"
	mkdir -m 700 outside
	ln -s ../outside "$saved"
	echo edit >dst/a
	fetch 1 --repair S src
	assert_file_is dst/a edit
	rmdir outside
}

@test "ckcheck fetch: --repair leaves the file of another user alone" {
	echo edit >dst/a
	needs_root
	chown 65534 dst/a || skip_denied 'other users'
	fetch 1 --repair S src
	assert_file_is dst/a edit
}

@test "ckcheck fetch: a file that cannot be synced gets no name" {
	needs_strace
	serve
	for prepare in : 'publish_many 70' publish_large; do
		$prepare
		run ! strace -f -o trace -e inject=fsync,fdatasync,syncfs:error=EIO \
			ckcheck fetch -C dst S "$url/good"
		grep -q INJECTED trace
		assert_files
	done
}

@test "ckcheck fetch: an intact file that cannot be synced is not OK" {
	needs_strace
	serve
	for prepare in : 'publish_many 70'; do
		$prepare
		ckcheck fetch -C dst S "$url/good"
		run -1 strace -f -o trace -e inject=fsync,syncfs:error=EIO \
			ckcheck fetch -C dst S "$url/good"
		[[ $output = *'cannot sync'* && $output != *$'OK\t'* ]]
	done
}

@test "ckcheck fetch: names are synced before the exit" {
	needs_strace
	serve
	for prepare in : 'publish_many 70' publish_large; do
		$prepare
		strace -f -qq -o trace -e 'trace=/^(link|rename|fsync|syncfs)' \
			ckcheck fetch -C dst S "$url/good"
		tail -n 1 trace | grep sync
	done
}

@test "ckcheck fetch: a download gets mode 666 less the umask" {
	serve
	publish_large
	publish large sub/b
	umask 007
	fetch 0 S "$url/good"
	assert_equal "$(stat -c %a dst/{large,sub,sub/b} | xargs)" '660 770 660'
}

@test "ckcheck fetch: a copy gets the source's mode less the umask and the set-ID bits" {
	chmod 6777 src/a
	chmod 2710 src/sub
	chmod 400 src/sub/b
	fetch 0 S src
	assert_equal "$(stat -c %a dst/{a,sub,sub/b} | xargs)" '755 710 400'
}

@test "ckcheck fetch: the mask of an ACL does not become the group's rights" {
	needs_program setfacl
	chmod go= src/a src/sub
	setfacl -m u:65534:rwx src/a src/sub || skip 'needs ACLs'
	fetch 0 S src
	assert_equal "$(stat -c %a dst/{a,sub} | xargs)" '600 700'
}

@test "ckcheck fetch: a killed download resumes from a private partial file" {
	serve
	publish_large
	kill_download
	assert_files "${partial#dst/}"
	assert_equal "$(stat -c %a "$partial")" 600
	size=$(stat -c %s "$partial")
	fetch 1 S "$url/404"
	fetch 0 S "$url"/{503,good}
	assert_equal "$(grep ^/good requests | cut -f 2)" "bytes=$size-"
	assert_intact
	assert_files large
}

# bats test_tags=slow,ci
@test "ckcheck fetch: a damaged, complete or overlong partial file does no harm" {
	serve
	publish_large
	for change in 'shred -n 1 -s 100' 'cp src/large' 'truncate -s 21M'; do
		kill_download
		$change "$partial"
		fetch 0 S "$url/good"
		assert_intact
		assert_files large
	done
}

# bats test_tags=slow,ci
@test "ckcheck fetch: a broken download ends well with any source, even one without ranges" {
	serve
	publish_large
	for source in "$url"/{good,whole,shifted} src; do
		fetch 0 S "$url/cut" "$source"
		assert_intact
		assert_files large
		rm dst/large
	done
	fetch 1 S "$url/corrupt"
	assert_files
}

@test "ckcheck fetch: an abandoned partial file is deleted once its file is intact" {
	serve
	publish_large
	kill_download
	cp src/large dst
	flock "$partial" ckcheck fetch -C dst S src
	[ -e "$partial" ]
	fetch 0 S src
	assert_files large
}

@test "ckcheck fetch: a link in the place of the partial file is not written to" {
	serve
	publish_large
	kill_download
	(umask 077 && echo precious >victim)
	for option in -sf -f; do
		ln "$option" "$PWD/victim" "$partial"
		run ckcheck fetch -C dst S "$url/good"
		assert_file_is victim precious
		rm -f dst/large
	done
}

@test "ckcheck fetch: the partial file of another user is not resumed" {
	serve
	publish_large
	kill_download
	needs_root
	chown 65534 "$partial" || skip_denied 'other users'
	fetch 0 S "$url/good"
	[ -O dst/large ]
	run -1 grep bytes= requests
}

@test "ckcheck fetch: a file that changes after its verification fails" {
	serve
	publish_large
	publish a large
	echo old >dst/large
	cp src/a dst
	mkdir first
	cp src/sub/b first/c
	(cd first && sha256sum c) >>S
	ckcheck fetch --repair -C dst S first "$url/held" >printed 3>&- &
	wait_until 60 find_partial
	wait_until 60 test -e dst/c
	echo changed | tee dst/c >dst/a
	touch go
	assert_job_status $! 1
	grep -x 'FAILED.*c' printed
}

@test "ckcheck fetch: a file that appears during its download is not replaced" {
	serve
	publish_large
	hold_download
	echo edit >dst/large
	touch go
	assert_job_status "$held" 1
	assert_file_is dst/large edit
}

@test "ckcheck fetch: --repair loses no edit that is made during the download" {
	serve
	publish_large
	echo old >dst/large
	hold_download --repair
	echo 'a later edit' >dst/large
	touch go
	wait "$held" || :
	grep -rqx 'a later edit' dst
}

@test "ckcheck fetch: two runs at once both succeed" {
	serve
	publish_large
	hold_download
	run -1 flock -n "$partial" true
	publish_many 100
	(cd src && sha256sum large) >>S
	ckcheck fetch -C dst S "$url/held" 3>&- &
	second=$!
	ckcheck fetch -C dst S "$url/held" 3>&- &
	wait_until 60 grep /xaa requests
	touch go
	for pid in "$held" "$second" $!; do assert_job_status "$pid" 0; done
	assert_intact
	assert_equal "$(find dst -type f | wc -l)" 101
}

# bats test_tags=slow,ci
@test "ckcheck fetch: a full disk loses nothing, and the next run finishes" {
	unshare -m mount -t tmpfs none dst || skip_denied mounts
	serve
	publish_large
	publish large a sub/b
	for source in src "$url"/{good,unsized}; do
		unshare -m bash -exs "$source" <<-'END'
			fails() { ckcheck fetch --repair -C dst S "$1" && exit 1; [ $? = 1 ]; }
			mount -t tmpfs -o size=4M,mode=755 none dst
			echo edit >dst/a
			cat /dev/zero >dst/filler || :
			fails "$1"
			grep -x edit dst/a
			[ ! -e dst/sub/b ]
			rm dst/filler
			fails "$1"
			[ ! -e dst/large ]
			cmp src/a dst/a
			mount -o remount,size=30M dst
			ckcheck fetch --repair -C dst S "$1"
			env -C dst sha256sum -c <S
			grep -rx edit dst
		END
	done
}

@test "fetch: the destination is refused as the only source, but allowed among several" {
	mkdir only other
	echo data >only/file
	ln -s only link
	ckcheck sum -C only -o only.sums file
	run -64 --separate-stderr ckcheck fetch -C only only.sums link only/
	assert_output_is ''
	assert_stderr_has 'every source is that directory'
	ckcheck fetch -q -C only only.sums link other
}
