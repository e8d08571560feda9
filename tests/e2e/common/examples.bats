# Runs the recipes in examples/ that have no test elsewhere, and checks that every recipe has a
# test.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "examples: every runbook has a test" {
	for file in "$HOLDFAST_SOURCE"/examples/*.sh; do
		grep -q "^@test \"examples: ${file##*/} " "$BATS_TEST_DIRNAME"/../*/*.bats ||
			fail "no test of ${file##*/}" || return 1
	done
}

@test "examples: a copy runs no program from a neighboring directory" {
	mkdir -p copy build/bin
	printf '#!/bin/sh\n: >planted\n' >build/bin/paxosctl
	chmod +x build/bin/paxosctl
	cp "$HOLDFAST_SOURCE/examples/agree.sh" copy
	env -u HOLDFAST_BIN HOLDFAST_STORE="local:$PWD/store" copy/agree.sh primary a
	[ ! -e planted ]
	run -1 grep -rw PATH= "$HOLDFAST_SOURCE/examples"
}

@test "examples: quickstart.sh resumes a script, runs a job once, finds damage, moves few keys" {
	mkdir -p tree/sub
	for i in $(seq 1 60); do echo "$i" >"tree/sub/$i"; done
	mkdir tmp
	TMPDIR=$PWD/tmp run -0 "$HOLDFAST_SOURCE/examples/quickstart.sh" tree
	assert_output_has 'in this order: migrate build build deploy'
	assert_output_has 'the job ran 1 time; hosts that have its result: 3'
	assert_output_has $'FAILED\tcopy'
	assert_output_has "keys that moved between other nodes: 0"
	[ "$(ls tmp)" = "" ]
}

@test "examples: quickstart.sh cleans up when its reader exits" {
	mkdir tmp
	exec 5> >(true)
	wait "$!"
	TMPDIR=$PWD/tmp "$HOLDFAST_SOURCE/examples/quickstart.sh" >&5 || true
	exec 5>&-
	[ "$(ls tmp)" = "" ]
}

@test "examples: quickstart.sh refuses a missing or empty directory" {
	run -66 "$HOLDFAST_SOURCE/examples/quickstart.sh" gone
	mkdir empty
	run -66 "$HOLDFAST_SOURCE/examples/quickstart.sh" empty
}
