#!/usr/bin/env bats
# dlock -c: the text means what it does in /bin/sh, as in a crontab.
# shellcheck disable=SC2154,SC2016 # set by helpers; expanded by the command's shell

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

@test "dlock -c: a reader that exits early does not reverse a condition" {
	seq -f 'order-%g,paid' 100000 >ledger
	dlock job -c 'cut -d, -f1 ledger | grep -qx order-17 || touch paid-again'
	[ ! -e paid-again ]
	run -0 dlock job -c 'cat ledger | head -n 1'
}

@test "dlock -c: a text has the status and output that it has in /bin/sh" {
	local text expected

	for text in '(exit 3) | cat' 'true | (exit 3)' 'false; echo "$unset" "$0" $# | cat' \
		'GROUPS=web; echo "$GROUPS" "a\tb" {a,b} | cat' '! false | true'; do
		run --separate-stderr /bin/sh -c "$text"
		expected="$status $output"
		run --separate-stderr dlock job -c "$text"
		assert_equal "$status $output" "$expected"
	done
}

@test "dlock: under bash -o pipefail, a pipeline fails if its first command fails" {
	run -3 dlock job -- bash -o pipefail -c '(exit 3) | gzip >dump'
}

@test "dlock: a lock records the name of its program, but no argument" {
	printf '#!/bin/sh\ndlock who -j job | jq -r .command\n' >deploy
	chmod +x deploy
	assert_equal "$(dlock job -- ./deploy -phunter2)" deploy
	assert_equal "$(dlock job -c ' ./deploy --password hunter2 | cat')" deploy
	assert_equal "$(dlock job -c 'PGPASSWORD=hunter2 ./deploy')" PGPASSWORD
	run ! grep -a hunter2 store.db*
}

@test "dlock: a success whose outcome cannot be written to --status-fd gives 74" {
	run -74 sh -c 'dlock --status-fd 9 job -- true 9>/dev/full'
	run -3 sh -c 'dlock --status-fd 9 job -c "exit 3" 9>/dev/full'
}

@test "dlock: a nested call that cannot write to --status-fd runs nothing" {
	run -74 dlock job -c 'dlock --reentrant --status-fd 9 job -- touch ran 9>/dev/full'
	[ ! -e ran ]
}
