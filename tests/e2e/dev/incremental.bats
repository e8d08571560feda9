#!/usr/bin/env bats
# Tests what `make check` may omit: the files that dev/check/cached has recorded, and the tests of
# other tools.
# bats file_tags=slow,ci
# shellcheck disable=SC2016 # the quoted texts are scripts

load ../../lib/dev

setup()
{
	setup_directory
	only_in_release
	copy_tree dev/check/{cached,check-headers,format,lint,tidy} .clang-format
	mkdir -p lib/base bin tests
	echo good | tee a >b
}

# visits EXPECTED [OPTION]...: assert which of the files a and b a successful checker receives.
visits()
{
	run dev/check/cached --batch 2 "${@:2}" echo <<<'a b'
	assert_status 0
	[ "$output" = "$1" ] || fail "expected: $1" "$output"
}

@test "only changed contents are checked again, also in a copy of the tree" {
	visits 'a b'
	cp -r . ../copy
	cd ../copy
	touch -d 2001-01-01 a b
	visits ''
	echo evil >b
	touch -r a b
	visits b
}

@test "a source is checked again after a change to a file that it embeds" {
	append a '#embed "text"'
	append text 1
	visits 'a b' --follow c
	append text 2
	visits a --follow c
}

@test "a success does not hold for another path, command, key or version of the script" {
	dev/check/cached echo <<<a
	visits b
	visits 'a b' --key 2
	visits 'a b' env
	append dev/check/cached '# changed'
	visits 'a b'
}

@test "a failed, killed or missing checker leaves no record" {
	run ! dev/check/cached false <<<a
	run ! dev/check/cached sh -c 'kill -KILL $$' <<<a
	run ! dev/check/cached ./missing <<<a
	assert_no_output ls build/checked
}

@test "a file that changes during its check leaves no record" {
	dev/check/cached sed -i s/good/better/ <<<a
	assert_no_output ls build/checked
}

@test "a header is compiled again after a change to a system header that it includes indirectly" {
	local check=(dev/check/check-headers gcc -Ilib -isystem ../system -- lib/base/a.h)

	mkdir ../system
	append lib/base/a.h '#'{ifndef,define}' BASE_A_H' '#include "base/b.h"' 'T a;' '#endif'
	append lib/base/b.h '#include "a.h"' '#include <c.h>'
	append ../system/c.h '#define T int'
	accepts "${check[@]}"
	append ../system/c.h '#undef T'
	refuses 'a.h does not compile alone' "${check[@]}"
	rm ../system/c.h
	refuses 'a.h does not compile alone' "${check[@]}"
}

@test "a header is compiled again after a change to the compiler's version or the checker" {
	local check=(dev/check/check-headers sh cc -- lib/a.h)

	append lib/a.h '#'{ifndef,define}' A_H' '#endif'
	append cc '[ "$1" != --version ] || cat a' 'echo "$*" >>calls' 'exec gcc "$@"'
	accepts "${check[@]}"
	accepts "${check[@]}"
	assert_compare "$(grep -c lib/a.h calls)" -eq 1
	append a 2
	accepts "${check[@]}"
	append dev/check/check-headers '# changed'
	accepts "${check[@]}"
	assert_compare "$(grep -c lib/a.h calls)" -eq 3
}

@test "a script is checked again after a change to a file that it sources" {
	local script

	needs_program shellcheck
	append dev/plain '#!/bin/sh' '# x' '. ./lib/values' 'echo "$value"'
	append dev/variable '#!/bin/sh' '# x' '. "$ROOT/lib/values"' 'echo "$value"'
	append dev/named '#!/bin/sh' '# x' '# shellcheck source=lib/values' '. "$1"' 'echo "$value"'
	echo value=1 >lib/values
	accepts dev/check/lint
	echo : >lib/values
	refuses shellcheck dev/check/lint
	for script in plain variable named; do
		assert_output_has "In dev/$script line"
	done
}

@test "a source is checked and formatted again after a change to the style" {
	needs_program clang-format-19
	echo 'int *a;' >lib/a.c
	dev/check/format -i
	dev/check/format --dry-run -Werror
	echo 'PointerAlignment: Left' >.clang-format
	run ! dev/check/format --dry-run -Werror
	dev/check/format -i
	grep -Fx 'int* a;' lib/a.c
}

@test "TOOL selects the tests of the cores that the tool includes" {
	run env -u MAKEFLAGS make -s -C "$HOLDFAST_SOURCE" list-fuzzers TOOL=hbmon
	assert_status 0
	assert_output_has core/shared/
	assert_output_has core/schedule/
	[[ $output != *core/ring/* ]]
}

@test "TOOL also selects the tests that belong to no single tool" {
	for area in stores common cluster; do
		run env -u MAKEFLAGS make -n -C "$HOLDFAST_SOURCE" -o test-programs \
			check-e2e TOOL=$area
		assert_status 0
		assert_output_has "tests/e2e/$area/"
		[[ $output != *tests/e2e/once/* ]]
	done
}
