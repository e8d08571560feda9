#!/usr/bin/env bats
# The tools read what earlier releases have stored; see docs/COMPATIBILITY.md. If a test here fails,
# fix the code, and not the fixture. tests/fixtures/write shows what each fixture contains.
# shellcheck disable=SC2153,SC2154,SC2030,SC2031 # set by run and the libraries

load ../../lib/common
load ../../lib/member
load ../../lib/postgres
load ../../lib/redis
load ../../lib/samples

teardown()
{
	kill_all
	end_jobs
	[ -z "${POSTGRES_DIR:-}" ] || postgres_stop
	[ -z "${redis_dir:-}" ] || redis_stop
}

# Check the records that fill_store has written to $HOLDFAST_STORE.
check_store()
{
	assert_equal "$(paxosctl get --store-timeout 60s color)" blue
	assert_equal "$(paxosctl get --store-timeout 60s -j color | jq .version)" 2
	assert_equal "$(paxosctl decide --store-timeout 60s winner)" alice
	assert_equal "$(dcount get --store-timeout 60s visits)" "${1:-41}"
	assert_equal "$(dcount next --store-timeout 60s --id order-1 invoice)" 1
	assert_equal "$(dcount next --store-timeout 60s invoice)" 3

	once status --store-timeout 60s -j greet |
		jq -e '[.state, .code, .time, .host, .until, .attempts] ==
		["done", 0, "2026-01-01T00:00:00Z", "fixture", null, 1] and .pid > 0'
	run_tool once -q --store-timeout 60s --status-fd 9 greet -- \
		sh -c 'echo hello; echo warning >&2' \
		9>result
	assert_output_is hello
	assert_stderr_is warning
	jq -e '.result == "replayed"' result
	assert_equal "$(once steps --store-timeout 60s release | cut -f 1-3 | xargs)" \
		'build done 0 ship failed 1'
	assert_equal "$(once show --store-timeout 60s release build)" built

	assert_equal "$(dlock list --store-timeout 60s restart | cut -f 2,4,7 | xargs)" \
		'failed fixture false'
	(($(dlock --store-timeout 60s other -- printenv DLOCK_TOKEN) > $(cat token)))
}

open_local()
{
	HOLDFAST_STORE=local:store.db soon_after check_store
	run ! dlock guard guard 16 -- true
	dlock guard guard 17 -- true
	assert_equal "$(soon_after dcount next -s local:store.db --file block ticket)" 2
	run -1 soon_after dcount limit -s local:store.db --per 1h requests 1
}

@test "formats: a local store, a guard file, a block of numbers and a rate limit" {
	for_each_sample local open_local
}

open_runbooks()
{
	export HOLDFAST_STORE=local:store.db
	touch online missing
	run_tool once --diverge PWD= release -- bash -e release
	assert_status 0
	assert_output_is $'probe 1\nreleased 17'
	assert_equal "$(wc -l <ids) $(uniq ids | wc -l)" '2 1'

	run -99 once order -- bash -e order
	assert_output_has 'nothing ran'

	once steps approval | grep -w waiting
	once mark --note checked approval approve
	once --diverge PWD= approval -- once step approve --manual
}

@test "formats: runbooks resume with their values, answers, IDs, statuses and approvals" {
	for_each_sample runbooks open_runbooks
}

open_interrupted()
{
	# In this copy, no time has passed.
	mkdir early
	cp store.db* early
	export HOLDFAST_STORE=local:early/store.db
	assert_equal "$(soon_after dlock list deploy | cut -f 2,4)" $'holds\tfixture'
	run -75 soon_after dlock -n deploy -- true
	soon_after dlock release deploy "$(cat token)"

	HOLDFAST_STORE=local:store.db
	touch online
	run -120 once --diverge PWD= migration -- bash -e migrate
	once mark --note checked migration load
	once --diverge PWD= migration -- bash -e migrate
	assert_equal "$(xargs <effects)" 'dump load switch'
}

@test "formats: a held lock stays held, and a killed runbook stays in doubt" {
	for_each_sample interrupted open_interrupted
}

# shellcheck disable=SC2016 # the command's shell expands the variables
open_variables()
{
	local backup='echo "$DB${UNSET_SUFFIX-}"'
	local deploy=': "$DB $JOB"; once step ship -- test -e online'

	export HOLDFAST_STORE=local:store.db
	assert_equal "$(DB=shop once -q backup -c "$backup")" shop
	DB=blog run -122 once backup -c "$backup"
	DB=shop UNSET_SUFFIX='' run -122 once backup -c "$backup"
	touch online
	DB=shop JOB=1 run -122 once --diverge PWD= deploy -c "$deploy"
	DB=shop JOB=2 run -122 once --diverge PWD= deploy -c "$deploy"
	DB=shop JOB=3 once --diverge PWD= --diverge JOB= deploy -c "$deploy"
}

@test "formats: keys keep the values of their variables" {
	for_each_sample variables open_variables
}

check_member()
{
	start_joined --data "$1" -l 127.0.0.1:0
	[ "$1" != restored ] || paxosctl accept-loss --store-timeout 60s
	check_store "$2"
	assert_equal "$(paxosctl user list --store-timeout 60s)" alice
	assert_equal "$(paxosctl role list --store-timeout 60s)" reader
	assert_equal "$(paxosctl get --store-timeout 60s protocol)" "$3"
	finish
}

open_paxosd()
{
	for protocol in paxos raft zab; do
		paxosctl verify $protocol
		paxosctl dump $protocol | grep holdfast/count/visits
		soon_after check_member $protocol 42 $protocol
	done
	paxosctl restore backup restored
	soon_after check_member restored 41 ''
}

@test "formats: the data directory of paxosd with each protocol, and a backup" {
	for_each_sample paxosd open_paxosd
}

open_member()
{
	soon_after start_joined --data data -l 127.0.0.1:0 --listen-peer 127.0.0.1:0 -k key
	grep 'ready name=a ' log
	paxosctl member list --store-timeout 60s | grep -F 192.0.2.1:2380
	assert_equal "$(soon_after dcount get --store-timeout 60s sharded)" 12
}

@test "formats: a list of members, and a counter with shards" {
	for_each_sample member open_member
}

open_postgres()
{
	postgres_start
	postgres_psql "$STORE" -f dump.sql
	# The server has the real time, so the lease of the decision would have expired.
	postgres_sql "UPDATE holdfast.leases SET deadline = now() + '1 day' WHERE NOT is_lock"
	# The first request notices the restore, after which locks wait as they do after a failover.
	paxosctl accept-loss -s "$STORE" --store-timeout 60s
	# The installed functions have this verb.
	paxosctl end-recovery -s "$STORE" --store-timeout 60s 1h
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	HOLDFAST_STORE=$STORE check_store
	soon_after tpc-coord outcome --store "$STORE" stored | grep -w committed
	postgres_stop
}

@test "formats: a PostgreSQL store, with the decision of a transaction" {
	needs_program "$POSTGRES_BIN/postgres"
	for_each_sample postgres open_postgres
	for_each_sample postgres-converted open_postgres
}

open_redis()
{
	redis_start
	redis_cli primary --pipe <dump.resp
	paxosctl get -s "$STORE" --store-timeout 60s color
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	HOLDFAST_STORE=$STORE check_store
	redis_stop
}

@test "formats: a Redis store" {
	needs_program redis-server
	for_each_sample redis open_redis
}

open_tpc_coord()
{
	soon_after tpc-coord check --log log
	assert_equal "$(soon_after tpc-coord list --log log -t 0 | cut -f 1,2)" \
		$'papers\tcommitting'
	assert_file_is papers/invoice old
	soon_after tpc-coord recover --log log
	assert_file_is papers/invoice new

	# Only the archive knows that this name has been used.
	echo later >finished/invoice
	run -0 soon_after tpc-coord run --log log --id finished finished.plan
	assert_file_is finished/invoice later
}

@test "formats: the log of tpc-coord, with an archive, a transaction in doubt and staged files" {
	for_each_sample tpc-coord open_tpc_coord
}

open_tpc_gap()
{
	local branch

	export HOOK_DIR=$PWD/state
	branch=$(ls state)
	run -65 soon_after tpc-coord recover --log log
	assert_output_has 'branches that are missing from the log'
	[ -e "state/$branch" ]
	soon_after tpc-coord resolve --log log --reason test --at exec:./hook "$branch" commit
	soon_after tpc-coord recover --log log
	soon_after tpc-coord run --log log plan
}

@test "formats: a log of tpc-coord that was an old copy rolls back no orphan from before" {
	for_each_sample tpc-gap open_tpc_gap
}

open_tpc_copy()
{
	export HOOK_DIR=$PWD/state
	soon_after tpc-coord outcome --log log a | grep -w committed
	run -65 soon_after tpc-coord recover --log log
	assert_output_has 'b: the transaction may have committed: its log is a copy'
	soon_after tpc-coord resolve --log log --reason test b abort
	assert_equal "$(ls state)" one.a
}

@test "formats: a log of tpc-coord knows that it was copied, and keeps an operator's commit" {
	for_each_sample tpc-copy open_tpc_copy
}

open_participants()
{
	local record

	record=$(basename app/.tpc/.calls/*+committed)
	# Without its record, a repeated commit would fail.
	soon_after tpc-coord file-hook app commit "${record%+*}"
	soon_after tpc-coord run --log log --id second plan
	assert_equal "$(sqlite3 lite.db 'SELECT sum(is_committed) FROM holdfast_tpc')" 2
}

@test "formats: the records of file-hook, and the table of an SQLite participant" {
	for_each_sample participants open_participants
}

check_jobs()
{
	rpc serve --config rpc.conf --state-dir state -l unix:socket 3>&- &
	wait_until 60 rpc ping unix:socket
	assert_equal "$(rpc attach unix:socket "$(cat finished)")" $'hello\nfirst'
	assert_equal "$(rpc attach unix:socket "$(cat queued)")" $'hello\nsecond'
	run -120 rpc attach unix:socket "$(cat interrupted)"
}

@test "formats: the finished, interrupted and queued jobs of rpc" {
	for_each_sample rpc soon_after check_jobs
}

check_keys()
{
	local server

	server=127.0.0.1:$(free_port)
	rpc serve -l "$server" -k key --state-dir state -m 'pay=tee paid' 3>&- &
	wait_until 60 rpc ping -k key "$server"
	assert_equal "$(echo first | rpc call -k key --id order-1 "$server" pay)" first
	[ ! -e paid ]
}

@test "formats: the result of an rpc call with an idempotency key" {
	for_each_sample rpc-keys soon_after check_keys
}

job_is()
{
	hbmon status --control control -j "$1" | jq -e "$2"
}

check_monitor()
{
	local monitor

	monitor=127.0.0.1:$(free_port)
	hbmon report --state state -j backup | jq -e '.failures == 1'
	hbmon watch --config hbmon.conf -l "$monitor" --control control --state state \
		>events 2>log 3>&- &
	wait_until 60 hbmon status --control control
	job_is backup '[.state, .cause, .acknowledged] == ["down", "exit:3", true]'
	job_is report '.condition == "maintenance"'
	hbmon run --name report --to "$monitor" --spool spool -- true
	wait_until 60 grep -q 'report.*exit:4' events
	run ! grep -E 'skipped|corrupt' log
}

open_hbmon()
{
	soon_after check_monitor
	hbmon key -k monitor.key backup | cmp - backup.key
	hbmon key --ping -k monitor.key backup | cmp - backup.ping
}

@test "formats: the state of hbmon, a spooled report, and derived keys" {
	for_each_sample hbmon open_hbmon
}

open_ckcheck()
{
	ckcheck check SHA256SUMS
	ckcheck check --hmac hmac.key SIGNED
	# Only the state has the sizes. Its times of verification do not apply to this copy.
	run_tool soon_after ckcheck status --json SHA256SUMS
	assert_status 1
	jq -e '[.files, .bytes, .sets, .redundancy_left_percent] == [2, 8898, 1, 100]' <<<"$output"

	overwrite files/a 0 00
	ckcheck scrub --restore files/a SHA256SUMS
	ckcheck check SHA256SUMS
	for set in set.par2 p.parity; do
		rm files/a files/b
		ckcheck repair $set
		ckcheck check SHA256SUMS
	done
}

@test "formats: the manifests, state, change log, PAR2 sets and parity sets of ckcheck" {
	for_each_sample ckcheck open_ckcheck
}

open_ckcheck_damage()
{
	run -1 ckcheck update --delete failed.sha256 failed
	grep failed/1 failed.sha256
	run -77 ckcheck update --delete stopped.sha256 stopped
	# In a copy, any missing file stops an update, so check the reason.
	assert_output_has 'an earlier run suspected damage'
	grep stopped/1 stopped.sha256

	for name in failed stopped; do
		ckcheck update --delete --accept $name/1 $name.sha256 $name
		ckcheck check $name.sha256
	done
}

@test "formats: the state of ckcheck remembers a failed file and a stop" {
	for_each_sample ckcheck-damage open_ckcheck_damage
}

open_ckcheck_copy()
{
	run_tool soon_after ckcheck status --json SUMS
	jq -e '.missing_files == 7' <<<"$output"

	# Only the copy lists the failed file.
	mv away tree/moved
	run -1 ckcheck update --delete -C tree SUMS .
	assert_output_has $'FAILED\t./1'
	assert_output_has $'MOVED\t./moved/9\t./9'
	echo 'file 1' >tree/1
	ckcheck check -C tree SUMS
	assert_equal "$(wc -l <SUMS)" 9
}

@test "formats: the copy of a manifest, and the state of ckcheck after most files have vanished" {
	for_each_sample ckcheck-copy open_ckcheck_copy
}

open_ckcheck_new_state()
{
	run -1 --separate-stderr ckcheck update -q SUMS tree
	assert_output_is $'FAILED\ttree/1'
	echo one >tree/1
	ckcheck check --manifest SUMS tree/1
}

@test "formats: a state that a scrub has made lets an update take back a lost line" {
	for_each_sample ckcheck-new-state open_ckcheck_new_state
}

open_hashring()
{
	seq 200 | hashring map --ring ring | cmp - placement
}

@test "formats: a ring file places keys as before" {
	for_each_sample hashring open_hashring
	for_each_sample hashring-replicas open_hashring
}

open_lincheck()
{
	run -1 lincheck stale.tsv
	lincheck --model kv mix.json | grep -E '^linearizable.*[1-9][0-9]* operations'
}

@test "formats: the histories of lincheck" {
	for_each_sample lincheck open_lincheck
}

open_allowed_participants()
{
	start --data data
	for host in nonexistent other; do
		printf 'db pg:host=/%s\n\tSELECT 1;\n' $host >plan
		XDG_CONFIG_HOME=$PWD run ! tpc-coord run --log decisions --store "$HOLDFAST_STORE" \
			plan
		echo "$output" | tee $host
	done
	grep 'participant = ' other
	run ! grep participants.conf nonexistent
}

@test "formats: the participants that tpc-coord may use with a store" {
	for_each_sample configuration open_allowed_participants
}

open_configuration()
{
	paxosd --config paxosd.conf --check-config
	rpc serve --config rpc.conf --check-config
	hbmon watch --config hbmon.conf --check-config
	tpc-coord serve --config tpc-coord.conf --check-config
	tpc-coord recover --config tpc-coord.conf --check-config
	XDG_CONFIG_HOME=$PWD dlock --show-store | grep -F local:/var/lib/example/store.db
	rpc serve -l unix:socket -m nothing=true 3>&- &
	RPC_HOSTS_FILE=rpc-hosts.conf wait_until 60 rpc ping app
}

@test "formats: configuration files" {
	for_each_sample configuration open_configuration
}

@test "formats: the state of a backup that is only scrubbed, with a failure" {
	unpack_sample rc.12 ckcheck-backup
	run -1 --separate-stderr ckcheck scrub -q SUMS
	assert_output_is $'FAILED\ttree/1'
	echo one >tree/1
	ckcheck scrub -q SUMS
	[ ! -e SUMS.state.failed ]
}

@test "formats: a backup's failed line that its manifest has lost stops it, until it is removed" {
	unpack_sample rc.12 ckcheck-sections
	sha256sum SUMS* >before
	run -1 ckcheck scrub -q SUMS
	assert_output_has 'SUMS.state.failed may hold the only good checksum'
	run -1 ckcheck sum -o SUMS tree/*
	run -2 ckcheck status --exit-code SUMS
	sha256sum --quiet -c before
	run -1 --separate-stderr ckcheck check -q SUMS.state.failed
	assert_output_is $'FAILED\ttree/1'
	rm SUMS.state.failed
	ckcheck scrub -q SUMS
}

@test "formats: a backup's failed line outlasts the loss of its manifest or its state" {
	for change in 'sha256sum tree/* >SUMS' 'sha256sum tree/* >SUMS; rm SUMS.state' \
		'rm SUMS; ckcheck sum -o SUMS tree/*'; do
		unpack_sample rc.12 ckcheck-backup
		eval "$change"
		for verb in scrub update scrub; do
			run -1 ckcheck $verb -q SUMS
			assert_output_has "ckcheck diff $PWD/SUMS.state.failed SUMS"
		done
		run -1 --separate-stderr ckcheck diff SUMS.state.failed SUMS
		assert_output_is $'CHANGED\ttree/1'
	done
}

@test "formats: a test opens every sample" {
	local sample name release

	for sample in "$HOLDFAST_SOURCE"/tests/fixtures/*/*.tar.gz; do
		name=$(basename "$sample" .tar.gz) release=$(basename "${sample%/*}")
		grep -rqE -e "(for_each_sample|unpack_sample $release) $name( |\$)" \
			-e "$release/$name\.tar" "$HOLDFAST_SOURCE/tests/e2e" ||
			fail "no test opens $release/$name"
	done
}
