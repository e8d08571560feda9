# ckcheck fetch in a directory that other users can write.
# shellcheck disable=SC2154 # status, output and stderr are set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

# make_source: create the private file from/key, its manifest SUMS, and the shared directory to.
make_source()
{
	mkdir from
	mkdir -m 777 to
	echo secret >from/key
	chmod 600 from/key
	(cd from && sha256sum key) >SUMS
}

# Print the path under which fetch keeps the partial contents of to/key.
partial_path()
{
	python3 -c 'import hashlib, os, struct
digest = hashlib.sha256(struct.pack("I", os.geteuid()) + b"key").hexdigest()
print(f"to/.holdfast-{digest[:32]}.tmp")'
}

teardown()
{
	end_jobs
}

@test "ckcheck: fetch does not resume a file that another user may have opened and renamed" {
	local partial held
	make_source
	partial=$(partial_path)
	for contents in '' public; do
		printf %s "$contents" >"$partial"
		chmod 644 "$partial"
		exec {held}<"$partial"
		flock "$held" # that user must not be able to delay the download either
		run -0 timeout 60 ckcheck fetch -C to SUMS from
		cmp from/key to/key
		assert_equal "$(cat <&"$held")" "$contents"
		exec {held}<&-
		rm to/key
	done
	# A private file of that name is used.
	chmod 600 "$partial"
	run -0 ckcheck fetch -C to SUMS from
	[ ! -e "$partial" ]
}

@test "ckcheck: fetch does not resume a readable file that got the name while it waited" {
	local partial lock held fetch
	make_source
	partial=$(partial_path)
	for contents in public ''; do
		rm -f log to/key
		install -m 600 /dev/null "$partial"
		exec {lock}<"$partial"
		flock "$lock"
		ckcheck fetch -C to SUMS from 2>log {lock}<&- 3>&- 4>&- &
		fetch=$!
		wait_until 60 grep -q 'waiting for another process' log
		printf %s "$contents" >readable
		chmod 644 readable
		exec {held}<readable
		mv readable "$partial"
		exec {lock}<&-
		assert_job_status "$fetch" 0
		cmp from/key to/key
		assert_equal "$(cat <&"$held")" "$contents"
		assert_equal "$(stat -c %a "$partial")" 644 # or the next run would trust it
	done
}

@test "ckcheck: fetch --repair does not save an old version in another user's directory" {
	needs_root
	make_source
	chmod +t to
	echo edit >to/key
	mkdir to/.holdfast-replaced
	needs_root
	chown 65534 to/.holdfast-replaced || skip_denied 'other users'
	cp -a to/.holdfast-replaced{,-0}
	run -1 ckcheck fetch --repair -C to SUMS from
	[[ $output == *'.holdfast-replaced-0 belongs to another user'* ]]
	assert_equal "$(cat to/key)" edit
	rmdir to/.holdfast-replaced-0
	run -0 ckcheck fetch --repair -C to SUMS from
	assert_equal "$(cat to/.holdfast-replaced-0/*/key)" edit
	run -0 ckcheck sum -r to
	assert_output_has '.holdfast-replaced-0: skipped'
	sed 's|key|.holdfast-replaced-0/key|' SUMS >RESERVED
	run -65 ckcheck fetch -C to RESERVED from
}

@test "ckcheck: fetch accepts no file that another user has planted in a sticky directory" {
	needs_root
	make_source
	chmod +t to
	cp from/key to
	needs_root
	chown 65534 to/key || skip_denied 'other users'
	run -1 ckcheck fetch --repair -C to SUMS from
	[[ $output == *$'UNREADABLE\tkey'* && $output == *'another user in a sticky'* ]]
	# The owner of the directory is trusted, and so is everyone who can write a plain one.
	chown 65534 to
	run -0 ckcheck fetch -C to SUMS from
	chown 0 to
	chmod -t to
	run -0 ckcheck fetch -C to SUMS from
}

@test "ckcheck: fetch uses no planted directory, whether below or above its own" {
	needs_root
	make_source
	chmod +t to
	mkdir -p {from,to}/theirs/sub
	cp from/key from/theirs/sub
	(cd from && sha256sum theirs/sub/key) >DEEP
	needs_root
	chown 65534 to/theirs || skip_denied 'other users'
	run -1 ckcheck fetch -C to DEEP from
	run -77 ckcheck fetch -C to/theirs SUMS from
	run -77 env -C to/theirs/sub ckcheck fetch "$PWD/SUMS" "$PWD/from"
	assert_no_output find to -type f
	cp from/key to/theirs/sub
	run -1 ckcheck fetch -C to DEEP from
	# Neither a similar name that has passed nor an earlier refusal lets a file through.
	mkdir {from,to}/theirs2
	cp from/key from/theirs2
	cp from/key to/theirs2
	cp from/key from/theirs/other
	(cd from && sha256sum theirs2/key theirs/sub/key theirs/other) >DEEP
	run -1 --separate-stderr ckcheck fetch -j 1 -C to DEEP from
	assert_output_is $'OK\ttheirs2/key\nUNREADABLE\ttheirs/sub/key\nUNREADABLE\ttheirs/other'
}

@test "ckcheck: fetch notices a directory that is planted during the run" {
	needs_root
	compile_preload during_read
	make_source
	chmod +t to
	mkdir from/sub
	mv from/key from/sub
	(cd from && sha256sum sub/key) >SUMS
	needs_root
	chown 65534 SUMS || skip_denied 'other users'
	run -1 during_read /from/sub/key "install -d -o 65534 '$PWD/to/sub'" \
		ckcheck fetch -C to SUMS from
	[[ $output == *'another user in a sticky'* ]]
}

@test "ckcheck: fetch keeps no mode that another user may have chosen in a sticky directory" {
	local mask mode contents expected
	make_source
	chmod +t to
	while read -r mask mode contents expected; do
		echo "umask $mask, mode $mode, contents $contents"
		install -m "$mode" "$contents" to/key
		umask "$mask"
		run "-$expected" ckcheck fetch --repair -C to SUMS from
		[ "$expected" = 0 ] || assert_output_has "its mode $mode exceeds"
		[ "$expected" = 0 ] || cmp "$contents" to/key
	done <<-END
		022 666 /dev/null 1
		022 664 from/key 1
		022 646 SUMS 1
		077 644 /dev/null 1
		077 600 /dev/null 0
		022 644 /dev/null 0
		077 644 from/key 0
		002 664 from/key 0
	END
	chmod -t to
	chmod 666 to/key
	ckcheck fetch -C to SUMS from
}
