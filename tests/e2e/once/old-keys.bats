#!/usr/bin/env bats
# Keys that other releases have stored; see write_once-keys in tests/fixtures/write.
# shellcheck disable=SC2016,SC2154 # commands expand their own variables; run sets others

load ../../lib/common
load ../../lib/samples

export HOLDFAST_STORE=local:store.db DB=shop JOB=1 SECRET_NAME=first
BACKUP='echo "$DB $JOB $SECRET_NAME${UNSET_SUFFIX-}"'
PAY=': "$DB"; test -e online || exit 120'

open_keys()
{
	assert_equal "$(once -q backup -c "$BACKUP")" 'shop 1 first'
	DB=blog run -122 once backup -c "$BACKUP"
	assert_output_has 'different value of $DB'
	DB=blog run -122 once --diverge JOB= backup -c "$BACKUP"
	run -122 once --diverge '*=' backup -c "$BACKUP "
	DB=blog once --diverge '*=' backup -c "$BACKUP"
	JOB=2 once --diverge JOB= excused -c "$BACKUP"
	DB=blog run -122 once --diverge JOB= excused -c "$BACKUP"

	run -120 once pay -c "$PAY"
	touch online
	DB=blog run -122 once --on-crash rerun pay -c "$PAY"
	once --on-crash rerun pay -c "$PAY"
	DB=blog run -122 once pay -c "$PAY"
	once --diverge PWD= deploy -c ': "$DB"; once step ship -- test -e online'
	assert_equal "$(once -q load -- cat <rows)" first
}

@test "old keys: a key whose command names variables replays, resumes and refuses other values" {
	for_each_sample once-keys open_keys
}

@test "old keys: an input file and the name of a secret are compared only if they were stored" {
	echo second >other
	unpack_sample rc.8 once-keys
	once load -- cat <other
	SECRET_NAME=second once backup -c "$BACKUP"
	rm store.db*
	unpack_sample rc.11 once-keys
	run -122 once load -- cat <other
	SECRET_NAME=second run -122 once backup -c "$BACKUP"
	once load -- cat </dev/null
	once backup -c "$BACKUP" <other
}

open_without_file()
{
	echo first >rows
	assert_equal "$(once -q load -- cat </dev/null)" piped
	run -122 once load -- cat <rows
}

@test "old keys: a result that was made without a file still refuses one" {
	for_each_sample once-input open_without_file
}

# The sample was written on the host "fixture".
open_batch()
{
	local call=(unshare -Uru sh -c 'hostname fixture && once each -q files -- echo')

	mkdir etc
	assert_equal "$(once each -q files -- echo <<<etc)" etc
	run -122 "${call[@]}" <<<etc
	assert_equal "$(HOLDFAST_STORE=local:$PWD/store.db env -C / "${call[@]}" <<<etc)" etc
}

@test "old keys: an item stays bound to its directory, on its own host" {
	unshare -Uru true || skip 'needs a user namespace'
	for_each_sample once-batch open_batch
}

open_pipes()
{
	local start=(start -- sh -c 'read -r line; echo "$line"')

	assert_equal "$(once -q whole -- cat <<<first)" first
	run -122 once whole -- cat <<<other
	run -122 once whole -- cat <<<$'first\nsecond'
	assert_equal "$(once -q "${start[@]}" <<<$'first\nother')" first
	run -122 once "${start[@]}" <<<$'other\nsecond'

	# With another command line, only the entry for the input tells these two calls apart.
	assert_equal "$(once -q --stdin --diverge '*' ahead -- tac <<<first)" first
	run -122 once --stdin --diverge '*' ahead -- tac <<<other
}

@test "old keys: piped input is compared as far as the command has read it" {
	for_each_sample once-pipes open_pipes
}

open_marker()
{
	assert_file_is out/a 'a 1'
	once each --on-crash rerun --output-dir out export -c 'echo "$1 $ONCE_ATTEMPT"' <<<a
	assert_file_is out/a 'a 2'
	assert_equal "$(ls -A out)" a
}

@test "old keys: the rerun of a crashed item replaces the file that has a marker" {
	for_each_sample once-marker open_marker
}

open_rollout()
{
	local batch=(--max-failures 1 hosts -- sh upgrade)

	touch online
	mkdir early # in this copy, the claim has not expired
	cp store.db* early
	run -75 soon_after once each -s local:early/store.db --wait 0 "${batch[@]}" <<<$'a\nb'
	assert_file_is effects a
	run -120 once each --wait 0 "${batch[@]}" <<<$'a\nb'
	once each --on-crash rerun "${batch[@]}" <<<$'a\nb'
	assert_file_is effects $'a\na\nb'
}

@test "old keys: a running item whose claim has a status holds back its rollout" {
	for_each_sample once-rollout open_rollout
}

open_inserted_step()
{
	assert_equal "$(once steps release | cut -f 1,2 | xargs)" \
		'build done scan failed sign done ship failed'
	touch online
	assert_equal "$(once -q --diverge PWD= release -- sh -e release)" ''
	once forget --onward release scan
	assert_equal "$(once -q --diverge PWD= release -- sh -e release)" signed
}

@test "old keys: the steps after an inserted step keep their order" {
	for_each_sample once-inserted open_inserted_step
}
