#!/usr/bin/env bats
# Tests how dev/bench/bench records its results, and how dev/bench/bench-report renders them.
# bats file_tags=slow

load ../../lib/dev

setup()
{
	setup_directory
	only_in_release
	dev=$HOLDFAST_SOURCE/dev
	mkdir -p root/tests/bench root/docs/pictures
	cp -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs
	cp "$HOLDFAST_SOURCE/README.md" root
	export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
	git init -q root
	fake_host
}

# Replace /proc/stat and sleep. Each call of sleep consumes one line of the file `load`, and adds
# that percentage of a processor to the user time. Without a line, the host is idle.
fake_host()
{
	export HOLDFAST_PROC_STAT=$PWD/stat
	echo 'cpu 0 0 0 0 0 0 0 0' >stat
	: >load
	mkdir clock
	cat >clock/sleep <<-END
		#!/bin/sh
		cd "$PWD" && read -r _ user rest <stat && read -r percent <load || exit 0
		echo "cpu \$((user + percent * \$1)) \$rest" >stat
		sed -i 1d load
	END
	chmod +x clock/sleep
}

record()
{
	PATH=$PWD/clock:$PATH HOLDFAST_ROOT=$PWD/root "$dev/bench/bench" --write "$1"
}

# measure SUITE LINE...: commit a suite that consists of these lines, and record its results.
measure()
{
	printf '%s\n' "${@:2}" >"root/tests/bench/$1.sh"
	git -C root add .
	git -C root -c user.name=test -c user.email=test@example.org commit -q -m "$1"
	record "$1"
}

report()
{
	HOLDFAST_ROOT=$PWD/root "$dev/bench/bench-report" "$@"
}

# only_results SUITE: replace all recorded results with the rows on standard input.
only_results()
{
	rm root/docs/benchmarks/*
	printf '%s\t%s\n' machine 'a host' release rc.1 rounds 5 compiler 'x-gcc (OS) 12.2.0' \
		>"root/docs/benchmarks/$1.tsv"
	cat >>"root/docs/benchmarks/$1.tsv"
}

# fake_program NAME VERSION-LINE
fake_program()
{
	mkdir -p fake
	printf '#!/bin/sh\necho "%s"\n' "$2" >"fake/$1"
	chmod +x "fake/$1"
}

@test "bench: the committed page, chart and README show the recorded results" {
	"$dev/bench/bench-report" page 2>&1 | diff "$HOLDFAST_SOURCE/docs/BENCHMARKS.md" -
	"$dev/bench/bench-report" chart | diff "$HOLDFAST_SOURCE/docs/pictures/benchmarks.svg" -
	"$dev/bench/bench-report" readme | diff "$HOLDFAST_SOURCE/README.md" -
}

@test "bench: one suite replaces only its own rows, and its targets stay off the page" {
	run -0 measure dcount 'row wall 1000000 race true rival true'
	[[ $output == 'not ok - race'*'(claim 1000000)'* ]]
	diff -r -x dcount.tsv "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks
	sed -n '/^## dcount/,/^## /p' root/docs/BENCHMARKS.md |
		grep -oE '^\| [a-z0-9]+ |missed|1,?000,?000' >outline
	assert_file_is outline '| race '
	release=$(dlock --version | awk 'NR == 1 { print $NF }')
	grep "\[dcount\].* | 5 | $release | .* Linux $(uname -r) " root/docs/BENCHMARKS.md
}

@test "bench: a budget is judged in the output, but not recorded" {
	run -0 measure dcount 'budget row wall 1000000 allowance true limit true' \
		'row wall - race true rival true'
	[[ $output == 'not ok - allowance'* ]]
	run -1 grep -r allowance root/docs
	measure limits 'budget row wall 1 allowance true limit true'
	[ ! -e root/docs/benchmarks/limits.tsv ]
}

@test "bench: BUDGETS=no omits only the budgets" {
	BUDGETS=no measure dcount 'budget touch ../has-run' 'row wall - race true rival true'
	[ ! -e has-run ]
	grep -q race root/docs/benchmarks/dcount.tsv
}

@test "bench: one measurement can give two rows, and a suite can have fewer rounds" {
	measure dcount 'limit_rounds 3' "row wall - race 'echo >>$PWD/runs' rival true" \
		'same_row cpu -'
	assert_equal "$(wc -l <runs)" 4
	assert_equal "$(grep race root/docs/benchmarks/dcount.tsv | cut -f 4 | xargs)" 'wall cpu'
	grep -qx 'rounds	3' root/docs/benchmarks/dcount.tsv
}

@test "bench: a suite that is skipped or fails keeps its recorded rows" {
	measure dcount 'echo "ok - dcount # SKIP"'
	run -1 measure dcount 'row wall - works true peer true' 'row wall - broken false peer true'
	diff -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks
}

@test "bench: a row that misses its target is not measured again" {
	measure dcount "row wall 1000000 race 'echo >>$PWD/runs' rival true"
	assert_equal "$(wc -l <runs)" 6 # a warm-up and five rounds
}

@test "bench: only the results may be uncommitted" {
	measure dcount 'row wall - race true rival true'
	record dcount
	commit=$(git -C root rev-parse --short HEAD)
	grep -qx "commit	$commit" root/docs/benchmarks/dcount.tsv
	touch root/untracked.c
	run -1 record dcount
	[[ $output == *'uncommitted changes'*untracked.c ]]
	rm root/untracked.c
	echo : >>root/tests/bench/dcount.sh
	run -1 record dcount
	[[ $output == *'uncommitted changes'*dcount.sh ]]
}

@test "bench: a busy host is awaited, and refused if it stays busy" {
	yes 50 | head -n 22 >load
	run -1 measure dcount 'touch ../has-run' 'row wall - race true rival true'
	assert_output_has 'other work uses 50% of a processor'
	[ ! -e has-run ]
	diff -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks

	echo 4 >>load
	record dcount
	grep -x 'busy	4' root/docs/benchmarks/dcount.tsv
}

@test "bench: a suite is not recorded if the host has become busy meanwhile" {
	run -1 measure dcount 'row wall - race true rival true' 'yes 50 | head -n 20 >../load'
	assert_output_has 'other work uses 50% of a processor'
	diff -r "$HOLDFAST_SOURCE/docs/benchmarks" root/docs/benchmarks
}

@test "bench: a suite records its peers, and fails for a missing or old one" {
	fake_program rival 'rival 1.2'
	fake_program etcd 'etcd Version: 3.6.1'
	fake_program etcdctl ''
	export HOLDFAST_ETCD=$PWD/fake
	race='row wall - race true rival true'
	measure dcount "uses $PWD/fake/rival" uses_etcd "$race"
	grep -qx 'peers	etcd 3.6.1, rival 1.2' root/docs/benchmarks/dcount.tsv
	cp root/docs/benchmarks/dcount.tsv recorded

	run -1 measure dcount "$race" "if uses $PWD/absent; then $race; fi"
	[[ $output == *'absent is not installed'* ]]
	fake_program etcd 'etcd Version: 3.4.23'
	run -1 measure dcount "$race" "if uses_etcd; then $race; fi"
	[[ $output == *'etcd 3.4.23 is too old'* ]]
	cmp recorded root/docs/benchmarks/dcount.tsv
}

@test "bench: an error message is not recorded as a version" {
	printf '#!/bin/sh\necho unknown option; exit 1\n' >rival
	chmod +x rival
	measure dcount "uses $PWD/rival" 'row wall - race true rival true'
	grep -qx 'peers	rival (version unknown)' root/docs/benchmarks/dcount.tsv
}

@test "bench: the chart shows the fastest peer, also for a loss, and reports jobs without a row" {
	rm root/docs/benchmarks/*
	printf 'rpc\t20 encrypted calls\t%s\twall\t-\t%s\t%s\t1\t0\n' \
		'ssh with defaults' 5 20 'ssh with ControlMaster' 2 0.5 telnet 3 4 \
		>root/docs/benchmarks/rpc.tsv
	report chart >chart.svg 2>warnings
	sed -n '/^<line/,$s/.*>\(.*\)<.text>/\1/p' chart.svg >texts
	assert_file_is texts "$(printf '%s\n' 'run 20 remote commands' rpc '2 s' \
		'ssh with ControlMaster †' '500 ms')"
	grep -q '"bold".*>500 ms<' chart.svg
	grep -q 'no row of dlock' warnings
}

@test "bench: the chart says that a higher rate is better" {
	rm root/docs/benchmarks/*
	printf 'paxosd\tgRPC puts, 64 clients on 2 connections\t%s\tper s\t-\t3000\t%s\t1\t0\n' \
		slow 900 fast 2000 >root/docs/benchmarks/grpc.tsv
	report chart >chart.svg 2>warnings
	sed -n '/^<line/,$s/.*"bold".*>\(.*\)<.text>/\1/p' chart.svg >bold
	assert_file_is bold "$(printf '%s\n' 'throughput: longer is better' '3,000 per s')"
	grep -q '>2,000 per s<' chart.svg
}

@test "bench: the chart has the tools of the README's table, in the same order" {
	rm root/docs/benchmarks/* # so that every job is reported
	report chart >chart.svg 2>warnings
	sed 's/.*no row of \([^ ]*\) .*/\1/' warnings | uniq >charted
	sed -n 's/^| \[.\([a-z-]*\).\](man.*/\1/p' "$HOLDFAST_SOURCE/README.md" |
		diff - charted
}

@test "bench: unequal rows are marked, and only a loss is explained" {
	printf 'dlock\tlocks\t%s\twall\t-\t1\t1\t%s\t0\n' flock 0.5 rival 2 | only_results dlock
	run -0 report page
	assert_output_has '| locks | flock †1 | 1 s | 1 s | **2× worse** |'
	assert_output_has '|  | rival | 1 s | 1 s | 2× better |'
	[[ $output == *'- †1 '*'no fencing token'*'is slower:'* ]]
	assert_output_has 'no row of dlock for the pattern: etcdctl lock'

	sed -i 's/0\.5/2/' root/docs/benchmarks/dlock.tsv
	run -0 report page
	assert_output_has '| locks | flock †1 |'
	[[ $output != *'is slower:'* ]]
}

@test "bench: figures have two digits, and a small difference counts as equal" {
	printf 'dlock\t%s\tpeer\twall\t-\t%s\t1\t%s\t0\n' \
		a 0.01234 3423.12 b 0.9996 1.09 c 12.5001 0.92 d 0.1 0.36 | only_results dlock
	report page 2>/dev/null | grep '| peer |' >rows
	assert_file_is rows "$(printf '| %s | peer | %s | 1 s | %s |\n' a '12 ms' '3,400× better' \
		b '1 s' equal c '13 s' equal d '100 ms' '**2.8× worse**')"
}

@test "bench: a minor row is left off the page only if holdfast wins it" {
	printf 'paxosd\t%s, 256 clients\tetcd\twall\t-\t1\t1\t%s\t0\n' won 2 tied 1 lost 0.5 |
		only_results grpc
	assert_equal "$(report page 2>/dev/null | grep -oP '\w+(?=, 256)' | xargs)" 'tied lost'
}

@test "bench: rows of different releases are in tables of their own" {
	printf 'dlock\told\tpeer\twall\t-\t1\t1\t1\t0\n' | only_results dlock
	sed 's/old/new/; s/rc\.1$/rc.2/; s/12\.2/16.1/' root/docs/benchmarks/dlock.tsv \
		>root/docs/benchmarks/tls.tsv
	run -0 report page
	[[ $output == *'rc.1, '*'GCC 12.'*'| old |'*'rc.2, '*'GCC 16:'*'| new |'* ]]
	assert_equal "$(grep -c 'compiled by' <<<"$output")" 2
	assert_output_has '(benchmarks/tls.tsv) | 5 | rc.2 | GCC 16 | a host |'
}

@test "bench: the summary and the README take their figures from the rows" {
	printf 'dlock\t20 commands, on %s\tflock\twall\t-\t0.1\t1\t%s\t0\n' \
		'one host' 0.25 'three members' 7.04 | only_results dlock
	report write 2>warnings
	grep 'costs 5 ms on one host, which is 4 times slower than .* 7 times faster' \
		root/docs/BENCHMARKS.md
	grep -q "no row for the figure 'local_run'" warnings

	printf 'hashring\tmap\tlibmemcached\tcpu\t-\t1\t1\t1.02\t0\n' | only_results hashring
	cp "$HOLDFAST_SOURCE/docs/benchmarks/grpc.tsv" root/docs/benchmarks
	printf '%s\n\n' before '## Speed' stale '## Next' after >root/README.md
	report write 2>warnings
	run -0 paste -s -d ' ' root/README.md
	[[ $output == 'before  ## Speed  '?paxosd*'about as fast as lib'*'.  ## Next  after ' ]]
}
