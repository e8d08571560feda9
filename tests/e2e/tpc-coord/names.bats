#!/usr/bin/env bats
# One transaction name on two hosts, for which the log directories A and B stand.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and the helpers; scripts expand later
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/databases
load ../../lib/coordinator
load ../../lib/samples

conflict="do 'begin raise serialization_failure; end'"

setup_file()
{
	start_databases
	pg 'create table journal(name text); create table other(n int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	allow_participants "$pg_address"
	compile_preload die_at
	compile_preload old_clock
	touch old
	pg 'delete from journal'
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	printf '%s\n\tinsert into %s\n' "a $pg_address" "journal values ('paid')" \
		"b $pg_address" 'other values (1)' >plan
	servers=()
}

teardown()
{
	end_jobs "${servers[@]}"
	stop_store "$store_pid" || :
}

# serve_both OPTION...
serve_both()
{
	for host in A B; do
		start_serve --log "$host" "$@"
		servers+=("$server")
	done
}

assert_applied()
{
	assert_equal "$(pg 'select count(*) from journal')" "$1"
}

# crash_before TEXT OPTION...: run the plan on host A, whose deadline has passed for host B.
crash_before()
{
	DIE_BEFORE=$1 OLD_CLOCK=$PWD/old LD_PRELOAD="$PWD/die_at.so $PWD/old_clock.so" \
		run -137 tpc-coord run --log A --id paid "${@:2}" plan
}

@test "names: a second host cannot repeat a transaction, and the first reports it on its own" {
	tpc-coord run --log A --id paid plan
	run_tool tpc-coord run --log B --id paid plan
	assert_status 122
	assert_stderr_has "the log $PWD/A on $(uname -n)"
	paxosctl get --json holdfast/tpc/owner/paid | grep '"lease":"\?[1-9a-f]'
	stop_store "$store_pid"
	tpc-coord run --log A --id paid plan
	run -69 tpc-coord run --log B --id other plan
	assert_applied 1
	assert_output_has 'by setting HOLDFAST_STORE=local: for this call'
	HOLDFAST_STORE=local: tpc-coord run --log B --id other plan
}

@test "names: a new log at the owner's path is refused, and told what to do instead of repeating" {
	tpc-coord run --log A --id paid plan
	run_tool tpc-coord run --log B --id paid plan
	assert_stderr_has 'repeat the command there'
	mv A moved
	run_tool tpc-coord run --log A --id paid plan
	assert_status 122
	assert_stderr_has "the log $PWD/A on $(uname -n), but that path now has another log"
	assert_stderr_has 'the transaction has committed; repeat the command with the original log'
	tpc-coord run --log moved --id paid plan
	assert_applied 1
}

@test "names: an old copy of the log cannot repeat a name until its retention is over" {
	tpc-coord run --log A --id first plan
	cp -a A copy
	tpc-coord run --log A --id paid --keep-for 1d plan
	start_serve --log A
	servers+=("$server")
	tpc-coord begin --log A --id served plan
	tpc-coord commit --log A served
	run_tool tpc-coord begin --log A --id served plan
	assert_status 122
	assert_stderr_is 'tpc-coord: served: this name belongs to a committed transaction'
	run -122 tpc-coord run --log copy --id paid plan
	mv A lost
	cp -a copy A
	for name in paid served; do
		run_tool tpc-coord run --log A --id "$name" plan
		assert_status 122
		assert_stderr_has 'old copy'
	done
	assert_applied 3
	FIXED_CLOCK=$(($(date +%s) + 86401)) with_clock fixed_clock \
		tpc-coord run --log copy --id paid plan
}

@test "names: a call with --store and one without cannot repeat each other" {
	tpc-coord run --log A --id logged plan
	run_tool env -u HOLDFAST_STORE tpc-coord run --log B --store "$store_url" --id logged plan
	assert_status 122
	assert_stderr_has "the log $PWD/A on $(uname -n)"
	tpc-coord run --log B --store "$store_url" --id stored plan
	run_tool tpc-coord run --log A --id stored plan
	assert_status 122
	assert_stderr_has 'with --store'
	start_serve --log C --store "$store_url"
	servers+=("$server")
	run -122 tpc-coord begin --log C --id logged plan
	assert_applied 2
}

# overtake STOP FIRST SECOND: stop a call with the options FIRST when it has found the name free,
# and let a call with the options SECOND commit. STOP is a setting of die_at.
overtake()
{
	# shellcheck disable=SC2086 # several words
	env "$1" LD_PRELOAD="$PWD/die_at.so ${LD_PRELOAD:-}" \
		tpc-coord run --id paid -t 600 $2 plan 3>&- &
	stalled=$!
	servers+=("$stalled")
	wait_until 20 grep -q '^State:.T' "/proc/$stalled/status"
	# shellcheck disable=SC2086
	tpc-coord run --id paid $3 plan
	wait_until 60 eval '! kill -CONT "$stalled"'
	wait "$stalled" || status=$?
	assert_status 122
	assert_applied 1
}

@test "names: a call with --store loses a name that a log claims at the same moment" {
	overtake STOP_BEFORE=pg_prepared_xact "--log A --store $store_url" '--log B'
	run -120 tpc-coord outcome --store "$store_url" paid
}

@test "names: a log loses a name that a call with --store claims at the same moment" {
	overtake STOP_AFTER=/v3/lease/grant '--log A' "--log B --store $store_url"
	run -1 paxosctl get --store-timeout 60s holdfast/tpc/owner/paid
}

@test "names: a log loses a name that another log claims at the same moment" {
	hold_clock_until never overtake STOP_AFTER=/v3/lease/grant '--log A' '--log B'
	paxosctl get --store-timeout 60s holdfast/tpc/owner/paid | grep -F "the log $PWD/B on"
}

@test "names: a claim that a log has left behind does not stop its own call with --store" {
	crash_before 'PREPARE TRANS'
	HOLDFAST_STORE=local: tpc-coord recover --log A
	tpc-coord run --log A --store "$store_url" --id paid plan
	assert_applied 1
}

@test "names: the hint frees the name of a lost log, but never a later claim or a commit" {
	crash_before 'PREPARE TRANS'
	rm -r A
	run -122 tpc-coord run --log B --id paid plan
	hint=${output##*, run }
	sh -c "$hint"
	DIE_BEFORE='PREPARE TRANS' LD_PRELOAD=$PWD/die_at.so \
		run -137 tpc-coord run --log B --id paid plan
	run -66 sh -c "$hint"
	tpc-coord run --log B --id paid plan
	run -1 tpc-coord forget --owner "$(cat B/identity)" paid
	run -122 tpc-coord run --log C --id paid plan
	[[ $output != *forget* ]]
	assert_applied 1
}

@test "names: with a list of participants, the recovery service uses the configured store" {
	local list=$XDG_CONFIG_HOME/holdfast/tpc-coord-participants.conf

	crash_before 'COMMIT PREPARED' --store "$store_url"
	rm -r A
	mkdir B
	unset HOLDFAST_STORE
	echo "store = $store_url" >"$XDG_CONFIG_HOME/holdfast.conf"
	mv "$list" list
	tpc-coord recover --log B
	assert_applied 0
	tpc-coord recover --log B --every 0.1s >recovered 3>&- &
	servers+=("$!")
	mv list "$list"
	wait_until 20 grep -q committed recovered
	assert_applied 1
}

@test "names: a freed name is not called aborted after a commit with --store" {
	printf '%s\n\tselect 1 / 0\n' "a $pg_address" >failing
	run -1 tpc-coord run --log A --id paid failing
	tpc-coord run --log B --store "$store_url" --id paid plan
	run_tool tpc-coord outcome --log A paid
	assert_status 120
	assert_stderr_has 'with --store'
}

@test "names: a server with --store does not depend on another, configured store" {
	start_serve --log A --store "$store_url"
	servers+=("$server")
	HOLDFAST_STORE=http://127.0.0.1:$(free_port) tpc-coord begin --log A --id paid plan
	tpc-coord commit --log A paid
}

@test "names: no store is asked without a name or a shared store, or for a step's own ID" {
	stop_store "$store_pid"
	tpc-coord run --log A plan
	tpc-coord run --log A --id paid --dry-run plan
	HOLDFAST_STORE=kubernetes: tpc-coord run --log A --id a plan
	HOLDFAST_STORE=local:$PWD/unused tpc-coord run --log A --id b plan
	env -u HOLDFAST_STORE tpc-coord run --log A --id c plan
	HOLDFAST_STORE=local:$PWD/runs once run job -- once step pay -- \
		env "HOLDFAST_STORE=$store_url" sh -c 'tpc-coord run --log A --id "$ONCE_ID" plan'
	[ ! -e unused ]
	assert_applied 5
}

@test "names: the store of an enclosing command applies, unless another is configured" {
	dlock --store "local:$PWD/locks" job -- tpc-coord run --log A --id paid plan
	run -122 env -u HOLDFAST_STORE dlock --store "$store_url" job -- \
		tpc-coord run --log B --id paid plan
	assert_applied 1
}

@test "names: the stored owner of a name admits only its own log" {
	unpack_sample rc.11 tpc-owner
	paxosctl put holdfast/tpc/owner/paid "$(cat record)"
	run -122 tpc-coord run --log B --id paid plan
	tpc-coord run --log owner --id paid plan
}

@test "names: a stored commit refuses even its own log, if that lacks the transaction" {
	unpack_sample rc.11 tpc-committed
	paxosctl put holdfast/tpc/owner/paid "$(cat record)"
	run -122 soon_after tpc-coord run --log owner --id paid plan
	assert_applied 0
}

@test "names: an abort frees a name for other hosts, but a crash only after its rollback" {
	printf '%s\n\tselect 1 / 0\n' "a $pg_address" >failing
	run -1 tpc-coord run --log B --id paid failing
	crash_before 'PREPARE TRANS'
	run -122 tpc-coord run --log B --id paid plan
	tpc-coord recover --log A
	tpc-coord run --log B --id paid plan
	run -122 tpc-coord run --log A --id paid plan
	assert_applied 1
}

@test "names: begin claims its name, and a retryable abort or a bad plan frees it" {
	serve_both
	run -65 tpc-coord begin --log B --id paid - <<<'a nonsense:'
	tpc-coord begin --log A --id paid plan
	run -122 tpc-coord begin --log A --id paid plan
	run -122 tpc-coord begin --log B --id paid plan
	run -75 tpc-coord exec --log A paid a "$conflict"
	tpc-coord begin --log B --id paid plan
	run -120 tpc-coord commit --log A paid
	tpc-coord commit --log B paid
	run -122 tpc-coord begin --log A --id paid plan
	run -122 tpc-coord run --log A --id paid plan
	assert_applied 1
}

@test "names: no verb calls a name aborted that another log has taken" {
	serve_both
	tpc-coord begin --log B --id paid plan
	run -75 tpc-coord exec --log B paid a "$conflict"
	run -75 tpc-coord commit --log B paid
	run -75 tpc-coord outcome --log B paid
	tpc-coord run --log A --id paid plan
	for request in 'commit paid' 'exec paid a select 1' 'abort paid' 'outcome paid'; do
		# shellcheck disable=SC2086 # several words
		run_tool tpc-coord ${request/ / --log B }
		assert_status 120
		assert_output_is ''
		assert_stderr_has "the log $PWD/A on $(uname -n)"
	done
	run_tool tpc-coord resolve --log B --reason stuck paid abort
	assert_status 1
	assert_output_is ''
}

@test "names: outcome does not change a log that has never claimed a name" {
	printf '%s\n\tselect 1 / 0\n' "a $pg_address" >failing
	run -1 env -u HOLDFAST_STORE tpc-coord run --log B --id paid failing
	run -1 tpc-coord outcome --log B paid
	tpc-coord run --log A --id paid plan
	run -120 tpc-coord outcome --log B paid
	[ ! -e B/identity ]
}

@test "names: without its store, only an abort that has freed its name is in doubt" {
	serve_both
	printf '%s\n\tselect 1 / 0\n' "a $pg_address" >failing
	run -1 tpc-coord run --log A --id freed failing
	tpc-coord begin --log A --id kept plan
	random=$(tpc-coord begin --log A plan)
	stop_store "$store_pid"
	run -120 tpc-coord outcome --log A freed
	tpc-coord abort --log A kept
	run -1 tpc-coord outcome --log A kept
	run -75 tpc-coord exec --log A "$random" a "$conflict"
}

@test "names: with --store, exec and commit do not call another host's commit aborted" {
	serve_both --store "$store_url"
	tpc-coord begin --log B --id paid plan
	run -75 tpc-coord exec --log B paid a "$conflict"
	tpc-coord begin --log A --id paid plan
	tpc-coord commit --log A paid
	for request in 'commit paid' 'exec paid a select 1'; do
		# shellcheck disable=SC2086 # several words
		run_tool tpc-coord ${request/ / --log B }
		assert_status 120
		assert_output_is ''
		assert_stderr_has 'tpc-coord outcome'
	done
	run -1 paxosctl get --prefix holdfast/tpc/owner/
}

@test "names: with --store, recovery does not call another host's commit aborted" {
	crash_before 'PREPARE TRANS' --store "$store_url"
	tpc-coord run --log B --store "$store_url" --id paid plan
	run_tool tpc-coord recover --log A
	assert_status 0
	assert_output_is $'paid\tcommitted\t-'
	assert_applied 1
}

@test "names: with --store, a coordinator that has stalled reports another host's commit" {
	STOP_BEFORE='PREPARE TRANS' OLD_CLOCK=$PWD/old \
		LD_PRELOAD="$PWD/die_at.so $PWD/old_clock.so" \
		tpc-coord run --log A --store "$store_url" --id paid -t 600 plan >out 3>&- &
	stalled=$!
	servers+=("$stalled")
	wait_until 60 grep -q '^State:.T' "/proc/$stalled/status"
	tpc-coord run --log B --store "$store_url" --id paid plan
	wait_until 60 eval 'kill -CONT "$stalled" || :; [ -s out ]'
	wait "$stalled"
	assert_equal "$(cat out)" $'paid\tcommitted\t-'
	assert_applied 1
}

@test "names: with --store, the abort of a random name is confirmed, even after a restart" {
	start_serve --log A --store "$store_url"
	gid=$(tpc-coord begin --log A plan)
	tpc-coord abort --log A "$gid"
	stop_serve
	serve_both --store "$store_url"
	tpc-coord abort --log A "$gid"
	run -1 tpc-coord commit --log A "$gid"
}

# run_model [STORE]
run_model()
{
	PSQL="$pg_bin/psql -X -h $db_dir -p 5439 -U test postgres" \
		"$HOLDFAST_SOURCE/tests/lib/models/names_model.py" "${MODEL_ROUNDS:-8}" "$@" \
		>trace || fail "$(tail -n 30 trace)"
}

@test "names: the model finds no repeated work and no false answer while logs decide" {
	serve_both
	run_model
}

@test "names: the model finds no repeated work and no false answer with --store" {
	serve_both --store "$store_url"
	run_model "$store_url"
}
