# ckcheck update and scrub read and protect a file once, however many names it has.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# shellcheck disable=SC2016 # some commands are expanded by another shell

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rot

# Create ten snapshots, p/0 to p/9, of 20 files of 50,000 bytes, and an independent copy, good.
make_snapshots()
{
	mkdir -p p/0
	base64 /dev/urandom | head -c 1000000 | split -d -b 50000 - p/0/f
	touch -d '1 hour ago' p/0/*
	cp -a p/0 good
	for i in {1..9}; do
		cp -al p/0 "p/$i"
	done
}

protect()
{
	local delete=()

	[ ! -e S ] || delete=(--delete)
	run -0 --separate-stderr ckcheck update -q "${delete[@]}" --max-changes 100% \
		--protect 20% S p
	assert_output_is ''
	assert_stderr_is ''
	assert_protected
}

assert_protected()
{
	run -0 ckcheck status S
	assert_output_has $'unprotected_files\t0'
}

recovery_bytes()
{
	cat "${1:-S}".recovery/*.par2 | wc -c
}

# count_reads ARGUMENT...: run ckcheck, and print how often it has read a file of p from its start.
count_reads()
{
	: >reads
	LD_PRELOAD="$PWD/during_read.so" DURING_PATH="$PWD/p/" \
		DURING_COMMAND='[ "$2" != 0 ] || echo "$1" >>reads' ckcheck "$@" >&2 || return
	wc -l <reads
}

@test "ckcheck: update and scrub read each inode once" {
	compile_preload during_read
	make_snapshots
	assert_equal "$(count_reads update -q S p)" 20
	assert_equal "$(wc -l <S)" 200
	cp -al p/9 p/new # changes every ctime
	assert_equal "$(count_reads update -q S p)" 20
	sha256sum -c --quiet S
	assert_equal "$(count_reads scrub -q S)" 20
	assert_equal "$(count_reads scrub -q -j 1 S)" 20
}

@test "ckcheck scrub: the budget counts an inode once, and every name gets its verdict" {
	make_snapshots
	ckcheck update -q S p
	ckcheck scrub -b 50% S >first
	ckcheck scrub -b 480K S >second
	assert_equal "$(wc -l <first)" 100
	assert_equal "$(sort -u first second | grep -c ^OK)" 200
	rot p/3/f07
	run -1 --separate-stderr ckcheck scrub -q S
	assert_equal "$(sort <<<"$output")" "$(printf 'FAILED\tp/%s/f07\n' {0..9})"
}

@test "ckcheck update: equal inode numbers on two devices are different files" {
	unshare -m mount -t tmpfs none . 2>/dev/null || skip_denied mounts
	mkdir -p p/a p/b
	unshare -m sh -ec 'for d in a b; do
			mount -t tmpfs none p/$d; echo $d >p/$d/1; ln p/$d/1 p/$d/2
		done
		touch -d 2020-01-01 p/a/1 p/b/1
		ckcheck update -q --protect 100% S p
		sha256sum -c --quiet S
		rm p/b/*
		ckcheck scrub -q --restore p/b S
		sha256sum -c --quiet S'
}

@test "ckcheck update --protect: ten snapshots cost as much as one" {
	make_snapshots
	ckcheck update -q --protect 20% ONE p/0
	protect
	assert_equal "$(recovery_bytes)" "$(recovery_bytes ONE)"
	before=$(ls S.recovery/*.par2)
	cp -al p/9 p/new
	protect
	rm -r p/0
	protect
	assert_equal "$(ls S.recovery/*.par2)" "$before"
}

@test "ckcheck scrub: hard links are repaired after the protected name was deleted" {
	make_snapshots
	protect
	rm -r p/0
	protect
	mv p/1 away # which, unlike rm, keeps the ctimes
	rot p/5/f07
	run -0 --separate-stderr ckcheck scrub -q --repair S
	assert_output_has $'REPAIRED\tp/9/f07'
	cmp good/f07 p/2/f07
	[ p/2/f07 -ef p/9/f07 ]
	protect
}

@test "ckcheck scrub: any name is restored, also after a rotation that update has not seen" {
	make_snapshots
	protect
	mv p/0 away
	rm p/*/f07
	ckcheck scrub -q --restore p/5/f07 S
	cmp good/f07 p/5/f07
	mv away p/0
	ckcheck scrub -q --restore p S
	sha256sum -c --quiet S
	assert_protected
	protect
}

@test "ckcheck update --protect: a name that is replaced gets its own protection" {
	make_snapshots
	protect
	for name in p/0/f01 p/9/f02; do
		rm $name
		echo $name >$name
	done
	protect
	rm p/*/f01 p/*/f02
	ckcheck scrub -q --restore p S
	sha256sum -c --quiet S
}
