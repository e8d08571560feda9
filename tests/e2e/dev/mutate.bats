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
