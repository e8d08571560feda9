#!/usr/bin/env bats
# Counts the system calls that ckcheck makes for many small files.
# shellcheck disable=SC2154 # run sets output

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "ckcheck check: the small packets of a PAR2 set are read together" {
	needs_strace
	mkdir p
	seq 200 | split -l 1 - p/
	ckcheck protect -r -o set.par2 p
	strace -f -o trace -e trace=pread64,read ckcheck check set.par2
	assert_compare "$(grep -c 'read[64]*(' trace)" -le 500
}

@test "ckcheck update: a renamed directory costs no open calls except to read its files" {
	needs_strace
	mkdir -p p/old
	seq 300 | split -l 1 - p/old/file-
	ckcheck update -q S p
	mv p/old p/new
	strace -f -o trace -e trace=/^open ckcheck update --delete S p
	# A file is opened a second time if it is prefetched.
	assert_compare "$(grep -c 'file-.*O_NONBLOCK' trace)" -le 600
	run ! grep 'file-.*O_PATH' trace
	assert_equal "$(grep -c p/new/ S)" 300
}

@test "ckcheck: check --only and diff look up no file that they need not read" {
	needs_strace
	mkdir old
	seq 300 | split -l 1 - old/file-
	ckcheck sum -r old >A
	sed s,old/,new/, A >B
	strace -f -o trace -e trace=%file ckcheck check --only old/file-aa A
	assert_equal "$(grep -o 'file-[a-z]*' trace | sort -u)" file-aa
	run -1 strace -f -o trace -e trace=%file ckcheck diff A B
	assert_equal "$(grep -c ^MOVED <<<"$output")" 300
	run ! grep file- trace
}

@test "ckcheck check -r: the search opens each file once, and looks for no state of it" {
	needs_strace
	mkdir -p top/plain top/archive
	seq 30000 | split -l 100 - top/plain/file-
	echo data >top/archive/data
	ckcheck update -q -C top/archive top/archive/any-name .
	run -0 strace -f -o trace -e trace=/^open ckcheck check -r top
	assert_output_has '1 manifest, 1 file verified, 0 not OK, 300 not covered'
	assert_equal "$(grep -c file- trace)" 300
}

@test "ckcheck protect -r: a directory is not examined again for each of its files" {
	needs_strace
	mkdir -p p/part-{1..4}
	for directory in p/*; do
		seq 100 | split -l 1 - "$directory/file-"
	done
	strace -f -o trace -e trace=%file ckcheck protect -r -o set.par2 p
	assert_compare "$(grep -Ec '["/]part-[1-4]/?"' trace)" -le 200
	ckcheck check -q set.par2
}
