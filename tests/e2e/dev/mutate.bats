#!/usr/bin/env bats
# Tests how `make mutate` finds and names its mutants.

load ../../lib/common

setup()
{
	setup_directory
	needs_program python3
	mkdir lib
	printf '%b\n' 'int save(int fd)' '{' '\t/* fd_sync(fd) */' '\tif (fd_sync(fd) < 0)' \
		'\t\treturn EXIT_IO;' '\treturn EXIT_USAGE;' '}' >lib/a.c
}

@test "mutate: the name of a mutant does not depend on its line" {
	run_tool "$HOLDFAST_SOURCE/dev/test/mutate" --list --kind=promises lib
	assert_output_has $'sync\t4\tlib/a.c save: skip: fd_sync(fd)\n'
	assert_output_has '1 sync  0 compare  1 status  0 permission'
	sed -i '1s/^/\n/' lib/a.c
	run_tool "$HOLDFAST_SOURCE/dev/test/mutate" --list lib/a.c:5
	assert_output_has $'sync\t5\tlib/a.c save: skip: fd_sync(fd)\n'
	assert_output_has '0 status  0 permission  0 statement  1 operator'
}

@test "mutate: each term of a condition is removed once, and a single term in both directions" {
	printf '%b\n' 'int f(void)' '{' '\tif (a && g(b, c) && (d ||' '\t\te))' '\t\treturn 1;' \
		'\tif (h)' '\t\treturn 2;' '\treturn i == 0 ? 3 : 4;' '}' >lib/a.c
	run_tool "$HOLDFAST_SOURCE/dev/test/mutate" --list --kind=condition lib
	assert_equal "$(sed -n 's/.*taken for //p' <<<"$output")" "$(printf '%s\n' 'true: a' \
		'false: a && g(b, c) && (d || e)' 'true: g(b, c)' 'true: (d || e)' 'false: d' \
		'false: e' 'false: h' 'true: h' 'false: i == 0' 'true: i == 0')"
}
