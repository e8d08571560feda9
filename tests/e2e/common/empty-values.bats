#!/usr/bin/env bats
# An empty string, as from an unset variable, never names a directory or a set to delete.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

teardown()
{
	kill_all
}

@test "empty values: every option that takes a directory refuses an empty or missing one" {
	local count=0 tool verb name

	for tool in "$HOLDFAST_BIN"/*; do
		while read -r verb name; do
			[ "$name" != spool ] || continue # see below
			run_tool "$tool" "$verb" "--$name=" --no-such-option
			assert_status 64
			assert_stderr_has 'must not be empty'
			run_tool "$tool" "$verb" "--$name" "--$name=x" --no-such-option
			assert_status 64
			assert_stderr_has 'write ./NAME'
			count=$((count + 1))
		done < <("$tool" --dump-options | awk -F '\t' '$7 == "DIR" { print $2, $3 }')
	done
	((count > 25))
}

@test "empty values: an empty HOLDFAST_STORE does not select another store" {
	local call

	export HOME=$PWD XDG_CONFIG_HOME=$PWD
	echo "store = local:$PWD/store.db" >holdfast.conf
	for call in 'dcount incr x' 'dlock x -- touch ran' 'once x -- touch ran' \
		'paxosctl put x 1' 'dlock --show-store'; do
		# shellcheck disable=SC2086 # split into words
		HOLDFAST_STORE='' run_tool $call
		assert_status 64
		assert_stderr_has 'HOLDFAST_STORE is empty'
	done
	[ ! -e ran ]
	[ ! -e store.db ]
	rm holdfast.conf
	HOLDFAST_STORE='' once --store "local:$PWD/other.db" x -- dcount incr x
	HOLDFAST_STORE='' once try --retries 1 -- true </dev/null
}

@test "empty values: an empty operand or address changes nothing" {
	local before expected command

	start --data member
	paxosctl snapshot snapshot
	export HOLDFAST_STORE=local:$PWD/store.db
	once paid -- true
	printf 'files file:\n put new %s\n' "$PWD/snapshot" >plan
	mkdir work
	cd work
	echo old >file
	ckcheck update -q ../SUMS .
	before=$(ls -lAR --full-time)
	while read -r expected command; do
		eval "run_tool $command </dev/null"
		[ "$status" = "$expected" ] || fail "$command" "$(show_run)"
		[ "$(ls -lAR --full-time)" = "$before" ] || fail "$command has changed files"
	done <<-'END'
		64 once gc --older 0s ''
		64 once forget ''
		64 dcount del ''
		64 dlock break ''
		64 hbmon forget ''
		64 paxosctl del ''
		64 paxosctl dump ''
		64 paxosctl verify ''
		66 paxosctl restore -c a=127.0.0.1:1 ../snapshot ''
		65 tpc-coord run --log ../log ../plan
		3 tpc-coord orphans --log ../log --list file:
		64 tpc-coord file-hook '' list
		74 ckcheck update --delete ../SUMS ''
		74 ckcheck audit ../SUMS ''
		66 ckcheck scrub --restore '' ../SUMS
		66 ckcheck protect -r ''
		66 ckcheck diff '' .
	END
	once status paid
}

@test "empty values: an unquoted one does not turn the next option into a directory" {
	printf 'files file:.\n put new plan\n' >plan
	for word in --dry-run -j -t5s; do
		run -64 tpc-coord run --log "$word" plan
	done
	[ ! -e new ]
	tpc-coord run --log=--dry-run plan
	tpc-coord run --log ./--dry-run plan
	tpc-coord run --log --other plan
}

# bats test_tags=slow,ci
@test "empty values: hbmon run runs its job with the default spool" {
	mkdir work
	XDG_STATE_HOME=$PWD run_tool env -C work hbmon run --name "empty-$$" --spool '' \
		--to "127.0.0.1:$(free_port)" --retry-for 0s -- touch ran
	assert_status 0
	assert_stderr_has 'using the default directory'
	assert_equal "$(ls -A work)" ran
	hbmon run --name "empty-$$" --spool --insecure --to "127.0.0.1:$(free_port)" \
		--retry-for 0s -- touch ran
	[ -e ran ]
}
