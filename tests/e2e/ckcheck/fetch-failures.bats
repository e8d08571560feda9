# What ckcheck keeps and reports when a transfer or a repair fails.

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	mkdir src dst
	seq 100000 >src/a
	(cd src && sha256sum a) >S
}

teardown()
{
	end_jobs
}

@test "ckcheck fetch: a failed repair leaves no second link to the file" {
	needs_strace
	echo edit >dst/a
	run -1 strace -f -o trace -e inject=/rename:error=EIO ckcheck fetch --repair -C dst S src
	assert_file_is dst/a edit
	[ "$(stat -c %h dst/a)" = 1 ]
}

@test "ckcheck fetch: a full disk is not blamed on the sources" {
	needs_strace
	run -1 strace -f -o trace -e inject=pwrite64:error=ENOSPC ckcheck fetch -C dst S src
	[[ $output == *'cannot write a: not enough space'* && $output != *'needs a source'* ]]
}

# bats test_tags=slow
@test "ckcheck check --base: a server whose name does not resolve is dropped" {
	(cd src && split -n 8 a && sha256sum x*) >S
	# The label is too long for DNS, so no query is sent.
	export no_proxy=invalid
	run ! ckcheck check -j 1 --base "http://$(printf 'x%.0s' {1..64}).invalid/" S
	[[ $output == *'the server keeps failing'* ]]
}
