# The first lines that a new user runs: README.md, the tutorial, the demonstration and heal.sh.

bats_require_minimum_version 1.5.0
load ../../lib/common

heal=$HOLDFAST_SOURCE/examples/heal.sh

teardown()
{
	end_jobs
}

tutorial_commands()
{
	sed -n 's/^[$>] //p' "$HOLDFAST_SOURCE/docs/guide/tutorial.md"
}

run_attacked()
{
	local isolate=(unshare --mount --net --pid --kill-child --mount-proc)

	needs_program ip ss
	"${isolate[@]}" setpriv --reuid=1 true 2>/dev/null || skip_denied namespaces
	run "${isolate[@]}" bash "$HOLDFAST_SOURCE/tests/lib/hostile_neighbor.bash" "$@"
	[ "$status" = 0 ] || fail "$output"
}

# bats test_tags=slow,ci
@test "README: the pipeline prints what the page shows" {
	run -0 bash -e -o pipefail -c "$(doc_block README 'three disks')"
	assert_output_is "$(doc_block README 'FETCHED')"
}

# readme_line TEXT: print the line of the examples that contains TEXT.
readme_line()
{
	doc_block README 'git fetch' | grep -F -- "$1"
}

# bats test_tags=slow,ci
@test "README: the first session prints what the page shows" {
	TMPDIR=$PWD "$HOLDFAST_SOURCE/dev/test/run-guide" "$HOLDFAST_SOURCE/README.md"
}

# shellcheck disable=SC2016 # a text of the page
@test "README: the lines that wait and report are those that the guides' tests run" {
	assert_equal "$(readme_line REDIS_URL)" "$(doc_block wait-and-retry '"$REDIS_URL"')"
	assert_equal "$(readme_line ./server) $(readme_line --pid)" \
		"$(doc_block wait-and-retry './server & hbmon' | tail -n 1)"
	assert_equal "$(readme_line 'hbmon run')" "$(doc_block watch '-- ./backup')"
}

@test "README: a download is kept only if it is intact" {
	mkdir www
	echo intact >www/file
	echo rotten >www/other
	port=$(free_port)
	python3 -m http.server -b 127.0.0.1 -d www "$port" &>log 3>&- &
	hbmon wait --wait 5m "127.0.0.1:$port"
	line=$(readme_line 'ckcheck fetch')
	read -r sum _ < <(sha256sum www/file)
	SHA256=$sum URL=http://127.0.0.1:$port/file sh -c "$line"
	assert_file_is file intact
	SHA256=$sum URL=http://127.0.0.1:$port/other run -1 sh -c "$line"
	[ ! -e other ]
}

@test "README: the jobs with a local store do what their comments say" {
	for name in report send-invoice ocr alert; do
		printf '#!/bin/sh\necho %s "$@" >>ran\n' $name | install /dev/stdin $name
	done
	# root's private store is outside the test
	doc_block README 'once invoice-42' | sed "s|=local:$|&$PWD/store|" >lines
	grep -F "$PWD/store" lines
	printf '%s\n' a.png b.png >files
	for _ in 1 2 3 4; do bash lines || assert_equal $? 1; done
	assert_equal "$(sort ran | uniq -c | xargs)" \
		'3 alert 1 ocr a.png a.txt 1 ocr b.png b.txt 4 report 1 send-invoice'
}

@test "examples: heal.sh is the tutorial's script, and has at most ten lines of code" {
	tutorial_commands | sed '1,/^cat >heal/d; /^END/,$d' >shown
	grep -v '^#' "$heal" | diff -b - shown
	assert_compare "$(wc -l <shown)" -le 10
}

@test "heal.sh: accepts an empty share, and fails unless it can make two copies" {
	mkdir -m 700 node{1..3}
	echo text >node1/file
	ckcheck sum -C node1 -o SUMS file
	printf '%s\n' node{1..3} >all
	"$heal" <all
	assert_compare "$(cat node?/file | wc -l)" -ge 2
	rm -f node2/file
	printf 'node1\nnode2' | "$heal" # without a final newline
	cmp node{1,2}/file
	run ! "$heal" </dev/null
	run ! "$heal" <<<node1
	run ! "$heal" <<<$'node1\nnode4'
	[ ! -e node4 ]
	rm node?/file
	run ! "$heal" <all
	: >SUMS
	run ! "$heal" <all
}

# bats test_tags=slow,ci
@test "quickstart.sh: another local user cannot direct its writes" {
	cp "$heal" "$HOLDFAST_SOURCE/examples/quickstart.sh" .
	run_attacked ./quickstart.sh wrapper
	assert_output_has 'the list of nodes is now: node2 node3 node4'
	assert_output_has 'Nothing was lost'
}

# bats test_tags=slow
@test "tutorial: another local user cannot direct its writes" {
	tutorial_commands >tutorial.sh
	run_attacked bash tutorial.sh
	assert_output_has $'This is file d.\n24'
}
