#!/usr/bin/env bats
# Tests the source checks: dev/check/check-layers, dev/check/check-pure, dev/check/check-headers,
# base/banned.h, cli/opt.h, dev/check/tidy and dev/check/lint. Each test violates a rule
# in a copy of the tree.
# bats file_tags=slow

load ../../lib/dev

setup()
{
	setup_directory
	only_in_release
}

cc_flags=(-std=c23 -D_GNU_SOURCE -Ilib -iquote . -O2 -pthread)

# --- dev/check/check-layers

layers_tree()
{
	copy_tree lib bin dev
}

@test "layers: the unmodified tree passes" {
	layers_tree
	accepts dev/check/check-layers
}

@test "layers: base may not include codec" {
	layers_tree
	prepend lib/base/num.h '#include "codec/hex.h"'
	refuses 'lib/base/num.h:1: base may not include "codec/hex.h"' dev/check/check-layers
}

@test "layers: core may not include net, and net may not include client" {
	layers_tree
	mkdir -p lib/net lib/client
	touch lib/net/udp.h lib/client/store.h
	prepend lib/core/ring/ring.h '#include "net/udp.h"'
	prepend lib/net/udp.h '#include "client/store.h"'
	refuses 'lib/core/ring/ring.h:1: core may not include "net/udp.h"' dev/check/check-layers
	refuses 'lib/net/udp.h:1: net may not include "client/store.h"' dev/check/check-layers
}

@test "layers: a tool includes no other tool, and lib/ includes none" {
	layers_tree
	prepend bin/lincheck/verbs/load.h '#include "bin/paxosd/api/api.h"' \
		'#include "../ckcheck/crew.h"' '#include "bin/lincheck/../paxosd/api/api.h"'
	prepend lib/client/store.h '#include "bin/once/record/run.h"'
	refuses 'load.h:1: lincheck may not include "bin/paxosd/api/api.h"' dev/check/check-layers
	assert_output_has 'load.h:2: "../ckcheck/crew.h": .. is no layer'
	assert_output_has 'load.h:3: lincheck may not include'
	assert_output_has 'store.h:1: lib/ may not include "bin/once/record/run.h"'
}

@test "layers: only main.c includes verbs/ from outside, and lies at the top of a tool" {
	layers_tree
	prepend bin/once/record/run.h '#include "bin/once/verbs/hint.h"'
	echo '/* x */' >bin/once/extra.h
	refuses 'run.h:1: only main.c and verbs/ may include' dev/check/check-layers
	assert_output_has 'bin/once/extra.h:1: only main.c lies at the top'
}

@test "layers: an include names its directory" {
	layers_tree
	prepend lib/base/span.h '#include "num.h"'
	refuses 'lib/base/span.h:1: "num.h": write layer/module.h' dev/check/check-layers
}

@test "layers: a third-party header may be included only by its designated files" {
	layers_tree
	prepend lib/codec/hex.h '#include <openssl/evp.h>'
	refuses 'lib/codec/hex.h:1: <openssl/evp.h> belongs to the files' dev/check/check-layers
}

@test "layers: an unlisted library is refused" {
	layers_tree
	prepend bin/lincheck/verbs/load.h '#include <zmq.h>'
	refuses 'bin/lincheck/verbs/load.h:1: <zmq.h> is neither' dev/check/check-layers
}

@test "layers: a file includes its own header first and base/banned.h last" {
	layers_tree
	append lib/base/num.c '#include <errno.h>'
	prepend lib/collections/map.c '#include <errno.h>'
	refuses 'the last include is not "base/banned.h"' dev/check/check-layers
	grep -F 'lib/base/num.c' <<<"$output"
	grep -F 'lib/collections/map.c:1: the first include is not its own "collections/map.h"' \
		<<<"$output"
}

@test "layers: directories may not form a cycle" {
	layers_tree
	prepend lib/net/loop.h '#include "net/http/http_server.h"'
	refuses 'a cycle between directories:' dev/check/check-layers
	assert_output_has 'lib/net/http'
}

@test "layers: no file is named util" {
	layers_tree
	echo '/* x */' >lib/base/util.h
	refuses 'lib/base/util.h:1: a module is named for what it is' dev/check/check-layers
}

@test "names: a public type or function of the library is defined only once" {
	layers_tree
	accepts dev/check/check-names
	append bin/lincheck/verbs/load.c 'struct arena {' '};' 'static void span_find(void)' '{' '}'
	refuses 'type arena is defined in bin/lincheck/verbs/load.c lib/base/arena.h' \
		dev/check/check-names
	refuses 'function span_find is defined in bin/lincheck/verbs/load.c' dev/check/check-names
}

# --- dev/check/check-paths

@test "paths: no module may go around the rules for files" {
	copy_tree bin/ckcheck dev
	accepts dev/check/check-paths
	append bin/ckcheck/repair/restore.c 'unlink(path);'
	refuses 'passes paths to the kernel' dev/check/check-paths
	append bin/ckcheck/repair/restore.c 'file_replace_open(&file, path, err);'
	refuses 'are replaced by path' dev/check/check-paths
	append bin/ckcheck/repair/restore.c 'subtree_remove(&subtree_anywhere, path);'
	refuses 'with every link followed' dev/check/check-paths
	append bin/ckcheck/repair/restore.c 'f(st.st_uid, S_IWOTH, realpath(path, real));'
	refuses 'not ok - only os/fs/trust tests the owner' dev/check/check-paths
	refuses 'not ok - only os/fs/trust tests who can write' dev/check/check-paths
	refuses 'not ok - no other module resolves links' dev/check/check-paths
}

# --- dev/check/check-pure

# Copy the sources and their objects, so that single files can be recompiled.
pure_tree()
{
	copy_tree lib bin dev
	mkdir -p build/release
	cp -r "$HOLDFAST_BUILD"/{lib,bin} build/release
}

# compile FILE.c: compile the file into the build directory.
compile()
{
	gcc "${cc_flags[@]}" -c -o "build/release/${1%.c}.o" "$1"
}

@test "pure: the unmodified objects pass" {
	pure_tree
	accepts dev/check/check-pure build/release
}

@test "pure: lib/core may not read the clock" {
	pure_tree
	append lib/core/ring/points.c 'uint64_t points_now(void);' \
		'uint64_t points_now(void) { return (uint64_t)time(NULL); }'
	compile lib/core/ring/points.c
	refuses 'lib/core/ring/points.c: calls time' dev/check/check-pure build/release
}

@test "pure: lib/core may not log, read files or read the environment" {
	pure_tree
	mkdir -p lib/core/detect build/release/lib/core/detect
	printf '%s\n' '#include <stdlib.h>' '#include "os/fs/file.h"' '#include "os/log.h"' \
		'char *f(void);' \
		'char *f(void) { log_error("x"); return getenv("HOME"); }' >lib/core/detect/phi.c
	gcc "${cc_flags[@]}" -w -c -o build/release/lib/core/detect/phi.o lib/core/detect/phi.c
	refuses 'lib/core/detect/phi.c: calls getenv' dev/check/check-pure build/release
	refuses 'lib/core/detect/phi.c: calls log_error' dev/check/check-pure build/release
}

@test "pure: lib/core may not reach a clock, output or dlopen through lib/codec" {
	pure_tree
	cat >lib/core/kv/sly.c <<-'END'
		void regex_search(void), tsv_field(void), crypto_load(void), f(void);
		void f(void) { regex_search(); tsv_field(); crypto_load(); }
	END
	compile lib/core/kv/sly.c
	for function in regex_search tsv_field crypto_load; do
		nm build/release/lib/codec/{regex,tsv,accel/crypto}.o | grep -q " T $function$"
		refuses "lib/core/kv/sly.c: calls $function" dev/check/check-pure build/release
	done
}

@test "pure: lib/core/consensus may not allocate, and other core areas may" {
	pure_tree
	printf '%s\n' '#include "base/mem.h"' 'void *f(void);' \
		'void *f(void) { return mem_zalloc(1, 1); }' >lib/core/kv/bag.c
	compile lib/core/kv/bag.c
	accepts dev/check/check-pure build/release
	mv lib/core/kv/bag.c lib/core/consensus/bag.c
	compile lib/core/consensus/bag.c
	refuses 'lib/core/consensus/bag.c: calls mem_zalloc' dev/check/check-pure build/release
	rm lib/core/consensus/bag.c # its stale object file must be ignored
	accepts dev/check/check-pure build/release
}

@test "pure: only verbs may have mutable static variables at file or function scope" {
	pure_tree
	append lib/base/num.c 'int num_next(void);' \
		'static int counter;' \
		'int num_next(void) { static int calls = 7; return ++counter + ++calls; }'
	compile lib/base/num.c
	append bin/once/record/gc.c 'int gc_count;'
	compile bin/once/record/gc.c
	refuses 'gc.c: the variable gc_count can change' dev/check/check-pure build/release
	refuses 'num.c: the variable counter can change (.bss)' dev/check/check-pure build/release
	refuses 'lib/base/num.c: the variable calls can change (.data)' \
		dev/check/check-pure build/release
}

@test "pure: a table of constant pointers does not count as mutable" {
	pure_tree
	append lib/base/num.c 'extern const char *const num_names[2];' \
		'const char *const num_names[2] = { "a", "b" };'
	gcc "${cc_flags[@]}" -fPIE -c -o build/release/lib/base/num.o lib/base/num.c
	accepts dev/check/check-pure build/release
}

@test "pure: a build directory without objects fails" {
	pure_tree
	refuses 'there is no object' dev/check/check-pure build/none
}

# --- dev/check/check-headers

@test "headers: a header with a missing include is reported" {
	copy_tree lib dev
	printf '%s\n' '/* x */' '#ifndef BASE_LEAN_H' '#define BASE_LEAN_H' 'uint64_t lean(void);' \
		'#endif' >lib/base/lean.h
	accepts dev/check/check-headers gcc "${cc_flags[@]}" -- lib/base/num.h
	refuses 'lib/base/lean.h does not compile alone' \
		dev/check/check-headers gcc "${cc_flags[@]}" -- lib/base/num.h lib/base/lean.h
}

@test "headers: a missing or misnamed include guard is reported" {
	copy_tree lib bin dev
	printf '%s\n' '/* x */' '#include <stddef.h>' >lib/base/bare.h
	sed -i 's/LINCHECK_VERBS_LOAD_H/LOAD_H/' bin/lincheck/verbs/load.h
	refuses 'lib/base/bare.h: the guard is missing, not BASE_BARE_H' \
		dev/check/check-headers gcc "${cc_flags[@]}" -- lib/base/bare.h
	refuses 'bin/lincheck/verbs/load.h: the guard is LOAD_H, not LINCHECK_VERBS_LOAD_H' \
		dev/check/check-headers gcc "${cc_flags[@]}" -- bin/lincheck/verbs/load.h
}

# --- base/banned.h

@test "banned calls do not compile, in lib and bin" {
	copy_tree lib bin
	append lib/base/num.c 'void num_bad(char *to); void num_bad(char *to) { strcpy(to, "x"); }'
	append bin/hashring/verbs/filter/map.c 'void bad(void); void bad(void) { free(malloc(1)); }'
	run gcc "${cc_flags[@]}" -fsyntax-only lib/base/num.c
	assert_status 1
	[[ $output == *'lib/base/num.c'*'poisoned '*strcpy* ]]
	run gcc "${cc_flags[@]}" -fsyntax-only bin/hashring/verbs/filter/map.c
	assert_status 1
	[[ $output == *'bin/hashring/verbs/filter/map.c'*'poisoned '*malloc* ]]
}

# --- cli/opt.h

# compile_option KIND TYPE REST: compile an option of that kind whose member has that type. REST is
# the parameters after the member.
compile_option()
{
	printf '%s\n' '#include "cli/opt.h"' "struct config { $2 member; };" \
		'extern const char arg[], help[], *const names[];' \
		"const struct opt row = OPT_$1(\"name\", 0, config, member, $3);" |
		gcc "${cc_flags[@]}" -Wall -Wextra -Wpedantic -fsyntax-only -x c -
}

@test "an option compiles only if its member has the type of its kind" {
	local row kind rest right wrong

	copy_tree lib
	for row in {FLAG:,'FLAG_VALUE:2,','CHOICE:arg,names,','FD:arg,'}:int:bool \
		'FLAG::int:const int' CHAR:arg,:char:int 'TEXT:arg,:const char *:uint64_t' \
		{NUMBER,DECIMAL,SIZE,DURATION,SECONDS}:arg,1,9,:uint64_t:uint32_t \
		'TEXTS:arg,:struct opt_texts:const char *'; do
		IFS=: read -r kind rest right wrong <<<"$row"
		run compile_option "$kind" "$right" "$rest help"
		assert_status 0
		[ -z "$output" ]
		run compile_option "$kind" "$wrong" "$rest help"
		assert_status 1
	done
}

@test "an option does not compile without its value, argument, bounds or choices" {
	local row kind type complete partial end

	copy_tree lib
	for row in FLAG_VALUE:int:2,: 'TEXT:const char *:arg,:' 'CHOICE:int:arg,names,:arg,' \
		'NUMBER:uint64_t:arg,1,9,:arg,9,'; do
		IFS=: read -r kind type complete partial <<<"$row"
		for end in help 'help, .is_hidden = true'; do
			compile_option "$kind" "$type" "$complete $end"
			run compile_option "$kind" "$type" "$partial $end"
			assert_status 1
		done
	done
}

# --- dev/check/tidy. Banned words are assembled from pieces, so that tidy does not flag this file.

tidy_tree()
{
	copy_tree dev
	mkdir -p lib/base bin/demo tests/e2e tests/unit
}

lines()
{
	local i

	for ((i = 0; i < $1; i++)); do
		echo "$2"
	done
}

@test "tidy: lines are limited to 100 columns, counting tab stops and UTF-8 characters" {
	tidy_tree
	{
		echo '/* x */'
		printf '\t/*%88s*/\n' ''
		printf 'a\t/*%88s*/\n' ''
		printf '/*%96s*/\n' '' | sed 's/ /é/g'
	} >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	printf 'int %096d;\n' 1 >>lib/base/a.c
	refuses 'lib/base/a.c:5: 101 columns' dev/check/tidy lib/base/a.c
}

@test "tidy: a function is limited to 70 lines of code" {
	tidy_tree
	{ echo '/* x */'; echo 'int f(void)'; echo '{'; lines 68 ';'; echo '}'; } >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	{ echo '/* x */'; echo 'int f(void)'; echo '{'; lines 69 ';'; echo '}'; } >lib/base/a.c
	refuses 'lib/base/a.c:3: a function of 71 lines' dev/check/tidy lib/base/a.c
	{ printf '#!/bin/sh\n# x\nf() {\n'; lines 69 :; echo '}'; } >tests/e2e/a.bash
	refuses 'tests/e2e/a.bash:3: a function of 71 lines' dev/check/tidy tests/e2e/a.bash
}

@test "tidy: comments and blank lines do not count towards the limits" {
	tidy_tree
	{
		printf '/* x */\nint f(void)\n{\n'
		lines 68 $'/*\n * x\n */\n\n; /* x */'
		echo '}'
		lines 1000 '/* x */'
	} >lib/base/a.c
	{ printf '# x\nf() {\n'; lines 68 $'\t# x\n\n:'; echo '}'; } >tests/e2e/a.bash
	accepts dev/check/tidy lib/base/a.c tests/e2e/a.bash
}

@test "tidy: a function may not be named take or tell" {
	tidy_tree
	printf '/* x */\nint a_mistake(void);\nvoid take_over(void);\n' >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	echo 'static int take_line(void)' >>lib/base/a.c
	refuses 'lib/base/a.c:4: take and tell' dev/check/tidy lib/base/a.c
}

@test "tidy: a file is limited to 1000 lines, and a tool's main.c to 150" {
	tidy_tree
	{ echo '/* x */'; lines 1000 ';'; } >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	echo ';' >>lib/base/a.c
	refuses 'lib/base/a.c:1002: 1001 lines of code, 1000 allowed' dev/check/tidy lib/base/a.c
	{ echo '/* x */'; lines 151 ';'; } >bin/demo/main.c
	refuses 'bin/demo/main.c:152: 151 lines of code, 150 allowed' dev/check/tidy bin/demo/main.c
}

@test "tidy: a to-do note needs an issue number" {
	tidy_tree
	printf '/* x */\n/* %s #12: later */\n/* mktemp XX%s */\n' 'TO''DO' 'XX' >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	printf '/* %s: later */\n' 'FIX''ME' >>lib/base/a.c
	refuses 'lib/base/a.c:4: a note of work to do' dev/check/tidy lib/base/a.c
}

@test "tidy: a file starts with a comment" {
	tidy_tree
	echo 'int a;' >lib/base/a.c
	printf '#!/usr/bin/env bats\n\nload x\n' >tests/e2e/a.bats
	refuses 'lib/base/a.c:1: no comment at the head' dev/check/tidy
	refuses 'tests/e2e/a.bats:1: no comment at the head' dev/check/tidy
}

@test "tidy: trailing whitespace, a missing final newline and // comments are refused" {
	tidy_tree
	printf '/* http://x */\nchar *u = "http://x"; \nint a; // no\nint b;' >lib/base/a.c
	refuses 'lib/base/a.c:2: trailing whitespace' dev/check/tidy lib/base/a.c
	refuses 'lib/base/a.c:3: a // comment' dev/check/tidy lib/base/a.c
	refuses 'lib/base/a.c:4: no newline at the end' dev/check/tidy lib/base/a.c
	[[ $output != *a.c:1:* && $output != *'a.c:2: a //'* ]]
}

@test "tidy: a test may wait only with wait_until" {
	tidy_tree
	printf '# x\nwait_until()\n{\n\tsle%s 1\n}\n' ep >tests/e2e/a.bash
	accepts dev/check/tidy tests/e2e/a.bash
	printf '# x\nf()\n{\n\tx && sle%s 1\n}\n' ep >tests/e2e/a.bash
	refuses 'tests/e2e/a.bash:4: a sle''ep in a test' dev/check/tidy tests/e2e/a.bash
}

@test "tidy: wait needs an operand, except in a script that the test writes" {
	tidy_tree
	printf '%s\n' '# x' 'wait $!' 'sh <''<END' wait END >tests/e2e/a.bats
	accepts dev/check/tidy tests/e2e/a.bats
	append tests/e2e/a.bats wait
	refuses 'tests/e2e/a.bats:6: wait without operands' dev/check/tidy tests/e2e/a.bats
}

@test "tidy: a statement may not be an AND list that ends in a test" {
	local list message='the left side of && cannot fail the test'

	tidy_tree
	for list in '[ a ] && [ b ]' '[[ a || b ]] && [[ c ]]' 'test a && test b' '((a)) && ((b))' \
		'a && ! [ "b || c" ] # d' $'[ a ] &&\n[ b ]' 'for a; do [ a ] && [ b ]; done'; do
		printf '%s\n' '# x' '@test "a" {' "	$list" '}' >tests/e2e/a.bats
		refuses "tests/e2e/a.bats:3: $message" dev/check/tidy tests/e2e/a.bats
		printf '%s\n' '# x' 'f()' '{' "	$list" '	g' '}' >tests/e2e/a.bash
		refuses "tests/e2e/a.bash:4: $message" dev/check/tidy tests/e2e/a.bash
	done
}

@test "tidy: a statement may not test the output of a command silently" {
	local statement

	tidy_tree
	# shellcheck disable=SC2016 # the text of a test
	for statement in '[ "$(a)" = b ]' '[ -z "$(a)" ] # b' $'[ "$(a "b")" -gt \\\n1 ]'; do
		printf '%s\n' '# x' '@test "a" {' "	$statement" '}' >tests/e2e/a.bats
		refuses 'tests/e2e/a.bats:3: a failure would show no value' \
			dev/check/tidy tests/e2e/a.bats
	done
	# shellcheck disable=SC2016
	printf '%s\n' '# x' '[ "$(id -u)" = 0 ] || [ b ]' >tests/e2e/a.bats
	accepts dev/check/tidy tests/e2e/a.bats
}

@test "tidy: an AND list of tests may be a condition, or the result of a function" {
	tidy_tree
	printf '%s\n' '# x' 'f()' '{' '[ a ] && [ b ]' '}' '@test "a" {' \
		'g() { [ a ] && [ b ]; }' 'if [ a ] && [ b ]; then :; fi' \
		'until [ a ] &&' '[ b ]; do :; done' '[ a ] && [ b ] ||' fail \
		'[[ a && b ]]' '[ a ] && continue' 'eval "[ a ] && [ b ]"' \
		'sh <''<END' '[ a ] && [ b ]' END '}' >tests/e2e/a.bats
	accepts dev/check/tidy tests/e2e/a.bats
}

@test "tidy: banned calls are refused in tests and scripts, which base/banned.h does not cover" {
	tidy_tree
	printf '/* x */\nint f(void) { return sys%s("x"); }\n' tem >tests/unit/a.c
	printf '# x\npk%s hashring\n' ill >tests/e2e/a.bash
	refuses 'tests/unit/a.c:2: a banned call' dev/check/tidy tests/unit/a.c
	refuses 'tests/e2e/a.bash:2: a banned command' dev/check/tidy tests/e2e/a.bash
}

@test "tidy: a unit test reads only a fake clock" {
	tidy_tree
	printf '/* x */\nint f(void) { return clock_now_ms(); }\n' >tests/unit/a.c
	refuses 'tests/unit/a.c:2: a unit test reads the real clock' dev/check/tidy tests/unit/a.c
	sed -i '1a #include "unit/fake_clock.h"' tests/unit/a.c
	accepts dev/check/tidy tests/unit/a.c
}

@test "tidy: an option is written with a constructor" {
	tidy_tree
	printf '/* x */\nOPT_FLAG("b", 0, a, b, "help"),\n' >lib/base/a.c
	accepts dev/check/tidy lib/base/a.c
	append lib/base/a.c '{ .kind = OPT_KIND_FLAG },' \
		'{ .offset = (at) + offsetof(struct a, b) },' \
		'OPT_ROW(OPT_KIND_FLAG),' '{ .name = "b", .help = "help" },'
	refuses 'lib/base/a.c:3: an unchecked option' dev/check/tidy lib/base/a.c
	refuses 'lib/base/a.c:4: an unchecked option' dev/check/tidy lib/base/a.c
	refuses 'lib/base/a.c:5: an unchecked option' dev/check/tidy lib/base/a.c
	refuses 'lib/base/a.c:6: an unchecked option' dev/check/tidy lib/base/a.c
}

# --- dev/check/check-glibc

@test "glibc: a function that is newer than 2.34 is reported" {
	local minor

	minor=$(getconf GNU_LIBC_VERSION | cut -d . -f 2)
	[ "$minor" -ge 36 ] || skip 'this glibc has no arc4random'
	printf '%s\n' '#include <stdlib.h>' 'int main(void) { return arc4random() == 1; }' >new.c
	gcc -o new new.c
	refuses 'new: arc4random needs glibc 2.36' "$HOLDFAST_SOURCE/dev/check/check-glibc" ./new
}

@test "glibc: old functions pass even if this glibc gives them a new name or version" {
	printf '%s\n' '#include <math.h>' '#include <stdlib.h>' \
		'int main(int n, char **v) { return hypot(n, fmod(strtol(*v, 0, 0), n)); }' >old.c
	gcc -D_GNU_SOURCE -o old old.c -lm
	accepts "$HOLDFAST_SOURCE/dev/check/check-glibc" ./old
	refuses 'old.c: no versioned glibc symbols' "$HOLDFAST_SOURCE/dev/check/check-glibc" old.c
}

# --- dev/check/check-hardening

@test "hardening: each missing protection is reported" {
	local flags=(-O2 -fPIE -pie -D_FORTIFY_SOURCE=2 -fstack-protector-strong -fcf-protection
		-fstack-clash-protection '-Wl,-z,now,-z,relro,-z,noexecstack') flag name

	[ "$(uname -m)" = x86_64 ] || skip 'the flags are those of x86-64'
	printf '%s\n' '#include <stdio.h>' 'int main(int n, char **v)' \
		'{ char s[9000]; sprintf(s, "%s%d", *v, n); return puts(s); }' >a.c
	gcc "${flags[@]}" -o a a.c
	accepts "$HOLDFAST_SOURCE/dev/check/check-hardening" a
	while read -r flag name; do
		gcc "${flags[@]}" "$flag" -o a a.c
		refuses "a: lacks $name" "$HOLDFAST_SOURCE/dev/check/check-hardening" a
	done <<-EOF
		-no-pie position independence
		-Wl,-z,norelro read-only relocations
		-Wl,-z,lazy immediate binding
		-Wl,-z,execstack a non-executable stack
		-fno-stack-protector a stack protector
		-U_FORTIFY_SOURCE fortified functions
		-fcf-protection=none branch protection
		-fno-stack-clash-protection stack clash protection
	EOF
}

# --- dev/check/lint

@test "lint: reports the file and line of each finding" {
	copy_tree dev .clang-format
	mkdir -p lib/base bin tests man
	printf '/* x */\nint f(void) { int a[2]; a[2] = 1; return a[2]; }\n' >lib/base/a.c
	# shellcheck disable=SC2016 # the quoted text is a script
	printf '#!/bin/sh\n# x\necho $1\n' >dev/bad
	refuses 'clang-format' dev/check/lint
	grep -F 'lib/base/a.c:2' <<<"$output"
	grep -F 'not ok - shellcheck' <<<"$output"
	grep -F 'dev/bad line 3' <<<"$output"
}

@test "lint-new: checks new C, Python and Lua files, but no old or moved file" {
	local linter

	needs_program git clang-tidy-19 flake8 mypy luacheck
	copy_tree dev/check/{lint-new,cached} .clang-tidy .gitignore
	mkdir lib tests
	printf '%s\n' 'import os' 'def old(x): return x' >dev/old.py
	git init -q
	git add .
	git -c user.name=test -c user.email=test@example.com commit -qm old
	LINT_BASE=$(git rev-parse HEAD)
	export LINT_BASE
	git mv dev/old.py dev/moved.py
	printf 'def untyped(x):\n    return x\n' >tests/new.py
	accepts dev/check/lint-new -Ilib

	printf 'int f(void) { int *p = 0; return *p; }\n' >lib/new.c
	printf '#!/usr/bin/python3\ndef untyped(x):\n    return x\n' >dev/new
	echo 'import sys' >>tests/new.py
	echo 'undeclared = 1' >lib/new.lua
	for linter in clang-tidy-19 flake8 mypy luacheck; do
		refuses $linter dev/check/lint-new -Ilib
	done
}

@test "lint-new: checks the JavaScript and CSS of a tool" {
	local file

	PATH=$PATH:$HOLDFAST_SOURCE/build/biome/bin # make lint-new has left it there
	needs_program git biome
	copy_tree dev/check/{lint-new,cached} .clang-tidy .gitignore biome.json
	git init -q
	git add .
	git -c user.name=test -c user.email=test@example.com commit -qm old
	LINT_BASE=$(git rev-parse HEAD)
	export LINT_BASE
	mkdir bin
	echo "document.title = 'a';" >bin/page.js
	printf 'p {\n\tcolor: red;\n}\n' >bin/page.css
	accepts dev/check/lint-new
	sed -i 's/document/docment/; s/color/colr/' bin/page.*
	refuses biome dev/check/lint-new
	for file in bin/page.*; do
		assert_output_has "$file:"
	done
}

@test "lint: a Python program may not exit normally with daemon threads" {
	copy_tree dev/check/lint tests/lib/background.py
	printf 'Thread(target=f, daemon=%s).start()\n' True >tests/explicit.bats
	printf 'Threading%s(a, b).handle_request()\n' HTTPServer >tests/implicit.py
	refuses 'daemon threads' dev/check/lint
	assert_output_has 'tests/explicit.bats:1:Thread'
	assert_output_has 'tests/implicit.py: a threading server'
}

@test "lint: a tool that is not installed is reported as skipped" {
	copy_tree dev/check/lint dev/check/tidy
	mkdir -p lib/base bin tests path
	printf '/* x */\n' >lib/base/a.c
	for tool in sh dirname find sort mktemp rm awk tail od grep head sed; do
		ln -s "$(command -v "$tool")" path/
	done
	run env PATH="$PWD/path" dev/check/lint
	assert_status 0
	assert_output_has 'ok - clang-format-19 # SKIP not installed'
	assert_output_has 'ok - shellcheck # SKIP not installed'
}
