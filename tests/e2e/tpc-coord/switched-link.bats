#!/usr/bin/env bats
# A file: participant whose address is a symbolic link that is switched while serve runs.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator

setup()
{
	setup_directory
	mkdir old new
	ln -s old current
	echo hello >source
	# The server would otherwise wait only two seconds for the second phase.
	hold_clock_until never start_serve --log log
}

teardown()
{
	end_jobs
}

commit_through_serve()
{
	tpc-coord commit --log log "$(tpc-coord begin --log log plan)"
}

# assert_files PATH...: the releases hold these files, and no staged file, lock or list.
assert_files()
{
	[ "$(find old new ! -type d ! -path '*/.tpc/.*' | sort | xargs)" = "$*" ] ||
		fail "$(find old new)"
}

@test "tpc-coord serve: put and delete follow a link that was switched between transactions" {
	printf '%s\n' 'site file:current' ' put first source' >plan
	commit_through_serve
	touch {old,new}/stale
	ln -sfn new current
	printf '%s\n' 'site file:current' ' put second source' ' delete stale' >plan
	commit_through_serve
	assert_files new/second old/first old/stale
}

# The validator switches the link during the prepare. The hook waits for the end of that prepare.
@test "tpc-coord serve: a branch ends where it was prepared, although the link has been switched" {
	printf '%s\n' 'site file:current' ' put page source' \
		" validate sh -c 'cat page && ln -sfn new $PWD/current'" \
		'last exec:./last' ' x' >plan
	cat >last <<-END
		#!/bin/sh
		[ "\$1" != list ] || echo 'tpc-answer: unsupported'
		[ "\$1" = prepare ] || exit 0
		until ls $PWD/old/.tpc | grep -qv draft; do timeout 0.02 tail -f /dev/null; done
		[ -e $PWD/agree ]
	END
	chmod +x last
	run -1 commit_through_serve
	assert_equal "$(readlink current)" new
	assert_files

	ln -sfn old current
	touch agree
	commit_through_serve
	assert_equal "$(readlink current)" new
	assert_files old/page
}

@test "tpc-coord serve: a link that has been removed aborts the transaction" {
	printf '%s\n' 'site file:current' ' put page source' >plan
	commit_through_serve
	rm current old/page
	run -1 commit_through_serve
	assert_files
}
