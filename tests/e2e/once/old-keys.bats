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
