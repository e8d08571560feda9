#!/usr/bin/env bats
# Tests how dev/bench records its results, and how dev/bench-report renders them.
# bats file_tags=slow

load ../../lib/dev

setup()
{
	setup_directory
	only_in_release
	dev=$HOLDFAST_SOURCE/dev
	mkdir -p root/tests/bench root/docs/pictures
	cp -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs
}

# measure SUITE LINE...: record the results of a suite that consists of these lines.
measure()
{
	printf '%s\n' "${@:2}" >"root/tests/bench/$1.sh"
	HOLDFAST_ROOT=$PWD/root "$dev/bench" --write "$1"
}

@test "bench: the committed page and chart show the recorded results" {
	"$dev/bench-report" page | diff "$HOLDFAST_SOURCE/docs/BENCHMARKS.md" -
	"$dev/bench-report" chart | diff "$HOLDFAST_SOURCE/docs/pictures/benchmarks.svg" -
}

@test "bench: one suite replaces only its own rows" {
	measure dcount 'budget row wall - allowance true limit true' \
		'row wall 1000000 race true rival true'
	diff -r -x dcount.tsv "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks
	sed -n '/^## dcount/,/^## /p' root/docs/BENCHMARKS.md |
		grep -oE '^### .*|^\| [a-z0-9]+ |\*\*missed|^Machine' >outline
	assert_file_is outline "$(printf '%s\n' '### dcount: against peers' '| race ' '**missed' \
		Machine '### dcount: internal budgets' '| allowance ' Machine)"
	grep -q "^Machine: .*Linux $(uname -r). Suite .dcount" root/docs/BENCHMARKS.md
}

@test "bench: a suite that is skipped or fails keeps its recorded rows" {
	measure dcount 'echo "ok - dcount # SKIP"'
	run -1 measure dcount 'row wall - works true peer true' 'row wall - broken false peer true'
	diff -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks
}
