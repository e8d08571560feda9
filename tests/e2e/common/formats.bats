#!/usr/bin/env bats
# The tools read what earlier releases have stored; see docs/COMPATIBILITY.md. If a test here fails,
# fix the code, and not the fixture. tests/fixtures/write shows what each fixture contains.
# shellcheck disable=SC2153,SC2154,SC2030,SC2031 # set by run and the libraries

load ../../lib/common
load ../../lib/member
load ../../lib/postgres
load ../../lib/redis

teardown()
{
	kill_all
	end_jobs
	[ -z "${POSTGRES_DIR:-}" ] || postgres_stop
	[ -z "${redis_dir:-}" ] || redis_stop
}

unpack()
{
	tar -xzf "$HOLDFAST_SOURCE/tests/fixtures/1.0/$1.tar.gz" --no-same-owner
}

# soon_after COMMAND...: run COMMAND ten seconds after the fixtures were written, so that nothing
# has expired.
soon_after()
{
	FIXED_CLOCK=1767225610 with_clock fixed_clock "$@"
}

# Check the records that fill_store has written to $HOLDFAST_STORE.
check_store()
{
	assert_equal "$(paxosctl get -t 60s color)" blue
	assert_equal "$(paxosctl get -t 60s -j color | jq .version)" 2
	assert_equal "$(paxosctl decide --store-timeout 60s winner)" alice
	assert_equal "$(dcount get -t 60s visits)" "${1:-41}"
	assert_equal "$(dcount next -t 60s --id order-1 invoice)" 1
	assert_equal "$(dcount next -t 60s invoice)" 3

	once status -t 60s -j greet | jq -e '[.state, .code, .time, .host, .until, .attempts] ==
		["done", 0, "2026-01-01T00:00:00Z", "fixture", null, 1] and .pid > 0'
	run_tool once -q --store-timeout 60s --status-fd 9 greet -- \
		sh -c 'echo hello; echo warning >&2' \
		9>result
	assert_output_is hello
	assert_stderr_is warning
	jq -e '.result == "replayed"' result
	assert_equal "$(once steps -t 60s release | cut -f 1-3 | xargs)" \
		'build done 0 ship failed 1'
	assert_equal "$(once show -t 60s release build)" built

	assert_equal "$(dlock list -t 60s restart | cut -f 2,4,7 | xargs)" 'failed fixture false'
	(($(dlock --store-timeout 60s other -- printenv DLOCK_TOKEN) > $(cat token)))
}

@test "formats: a local store, a guard file, a block of numbers and a rate limit" {
	unpack local
	HOLDFAST_STORE=local:store.db soon_after check_store
	run ! dlock guard guard 16 -- true
	dlock guard guard 17 -- true
	assert_equal "$(soon_after dcount next -s local:store.db --file block ticket)" 2
	run -1 soon_after dcount limit -s local:store.db --per 1h requests 1
}

@test "formats: runbooks resume with their values, answers, IDs, statuses and approvals" {
	unpack runbooks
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

# shellcheck disable=SC2016 # the command's shell expands the variables
@test "formats: keys keep the values of their variables" {
	local backup='echo "$DB${UNSET_SUFFIX-}"'
	local deploy=': "$DB $JOB"; once step ship -- test -e online'

	unpack variables
	export HOLDFAST_STORE=local:store.db
	assert_equal "$(DB=shop once -q backup -c "$backup")" shop
	DB=blog run -122 once backup -c "$backup"
	DB=shop UNSET_SUFFIX='' run -122 once backup -c "$backup"
	touch online
	DB=shop JOB=1 run -122 once --diverge PWD= deploy -c "$deploy"
	DB=shop JOB=2 run -122 once --diverge PWD= deploy -c "$deploy"
	DB=shop JOB=3 once --diverge PWD= --diverge JOB= deploy -c "$deploy"
}

check_member()
{
	start_joined --data "$1" -l 127.0.0.1:0
	check_store "$2"
	assert_equal "$(paxosctl user list -t 60s) $(paxosctl role list -t 60s)" 'alice reader'
	assert_equal "$(paxosctl get -t 60s protocol)" "$3"
	finish
}

@test "formats: the data directory of paxosd with each protocol, and a backup" {
	unpack paxosd
	for protocol in paxos raft zab; do
		paxosctl verify $protocol
		paxosctl dump $protocol | grep holdfast/count/visits
		soon_after check_member $protocol 42 $protocol
	done
	paxosctl restore backup restored
	soon_after check_member restored 41 ''
}

@test "formats: a list of members, and a counter with shards" {
	unpack member
	soon_after start_joined --data data -l 127.0.0.1:0 --listen-peer 127.0.0.1:0 -k key
	grep 'ready name=a ' log
	paxosctl member list -t 60s | grep -F 192.0.2.1:2380
	assert_equal "$(soon_after dcount get -t 60s sharded)" 12
}

@test "formats: a PostgreSQL store, with the decision of a transaction" {
	needs_program "$POSTGRES_BIN/postgres"
	unpack postgres
	postgres_start
	postgres_psql "$STORE" -f dump.sql
	# The server has the real time, so the lease of the decision would have expired.
	postgres_sql "UPDATE holdfast.leases SET deadline = now() + '1 day' WHERE NOT is_lock"
	# The first request notices the restore, after which locks wait as they do after a failover.
	paxosctl accept-loss -s "$STORE" -t 60s
	paxosctl end-recovery -s "$STORE" -t 60s 1h # the installed functions have this verb
	postgres_sql "UPDATE holdfast.head SET recovery_end = '-infinity'"
	HOLDFAST_STORE=$STORE check_store
	soon_after tpc-coord outcome --store "$STORE" stored | grep -w committed
}

@test "formats: a Redis store" {
	needs_program redis-server
	unpack redis
	redis_start
	redis_cli primary --pipe <dump.resp
	paxosctl get -s "$STORE" -t 60s color
	redis_cli primary hset '{holdfast}:head' recovery_end_ms 0
	HOLDFAST_STORE=$STORE check_store
}

@test "formats: the log of tpc-coord, with an archive, a transaction in doubt and staged files" {
	unpack tpc-coord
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

@test "formats: the records of file-hook, and the table of an SQLite participant" {
	local record

	unpack participants
	record=$(basename app/.tpc/.calls/*+committed)
	# Without its record, a repeated commit would fail.
	soon_after tpc-coord file-hook app commit "${record%+*}"
	soon_after tpc-coord run --log log --id second plan
	assert_equal "$(sqlite3 lite.db 'SELECT sum(is_committed) FROM holdfast_tpc')" 2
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
	unpack rpc
	soon_after check_jobs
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
	unpack rpc-keys
	soon_after check_keys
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

@test "formats: the state of hbmon, a spooled report, and derived keys" {
	unpack hbmon
	soon_after check_monitor
	hbmon key -k monitor.key backup | cmp - backup.key
	hbmon key --ping -k monitor.key backup | cmp - backup.ping
}

@test "formats: the manifests, state, change log, PAR2 sets and parity sets of ckcheck" {
	unpack ckcheck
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

@test "formats: the state of ckcheck remembers a failed file and a stop" {
	unpack ckcheck-damage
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

@test "formats: a ring file places keys as before" {
	unpack hashring
	seq 200 | hashring map --ring ring | cmp - placement
}

@test "formats: the histories of lincheck" {
	unpack lincheck
	run -1 lincheck stale.tsv
	lincheck --model kv mix.json | grep -E '^linearizable.*[1-9][0-9]* operations'
}

@test "formats: the participants that tpc-coord may use with a store" {
	unpack configuration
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

@test "formats: configuration files" {
	unpack configuration
	paxosd --config paxosd.conf --check-config
	rpc serve --config rpc.conf --check-config
	hbmon watch --config hbmon.conf --check-config
	tpc-coord serve --config tpc-coord.conf --check-config
	tpc-coord recover --config tpc-coord.conf --check-config
	XDG_CONFIG_HOME=$PWD dlock --show-store | grep -F local:/var/lib/example/store.db
	rpc serve -l unix:socket -m nothing=true 3>&- &
	RPC_HOSTS_FILE=rpc-hosts.conf wait_until 60 rpc ping app
}

# --- A format of another release is refused, and left as it is.

# checksum ALGORITHM: print the low 32 bits of the input's checksum in hexadecimal.
checksum()
{
	ckcheck sum -a "$1" --json | jq -r '.digest[-8:]'
}

# overwrite FILE OFFSET HEX
overwrite()
{
	perl -e 'print pack "H*", shift' "$3" | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# refuses FILE MESSAGE COMMAND...
refuses()
{
	cp "$1" before
	run_tool timeout 60 "${@:3}"
	((status == 65)) || fail 'it was not refused with status 65' "$(show_run)"
	assert_stderr_has "$2"
	cmp "$1" before
}

# set_format DIR DIGIT: set the format in both copies within DIR/meta.
set_format()
{
	local at sum

	for at in 0 4096; do
		overwrite "$1/meta" $((at + 8)) "0000000$2"
		sum=$(tail -c +$((at + 5)) "$1/meta" | head -c 4092 | checksum crc32c)
		overwrite "$1/meta" $at "$sum"
	done
}

@test "formats: a newer data directory or decision log is refused" {
	unpack paxosd
	unpack tpc-coord
	set_format raft 5
	refuses raft/meta 'unsupported format 5' paxosd --data raft -l 127.0.0.1:0
	[[ $stderr != *replace* && $stderr != *restore* ]] # the hints for a corrupt directory
	refuses raft/meta 'unsupported format 5' paxosctl verify raft
	set_format log/0 5
	for verb in recover check list; do
		refuses log/0/meta 'unsupported format 5' tpc-coord $verb --log log
	done
	refuses log/0/meta 'unsupported format 5' tpc-coord outcome --log log finished
}

@test "formats: an older data directory or decision log is refused" {
	unpack paxosd
	unpack tpc-coord
	set_format log/0 2
	refuses log/0/meta 'unsupported format 2' tpc-coord recover --log log
	set_format raft 2
	refuses raft/meta 'unsupported format 2' paxosd --data raft -l 127.0.0.1:0
}

@test "formats: a pending transaction of another version in a store is reported" {
	start --data data
	# Format 1 had one number fewer in an ID, but a name can start with a number.
	for name in pay 0.pay 7.pay; do
		key=holdfast/tpc/begun/tpc.0000000000000001.1.1767225600.0.$name
		paxosctl put "$key" $'\1'
		for verb in 'recover --log decisions' list orphans; do
			# shellcheck disable=SC2086 # a verb with its option
			run ! tpc-coord $verb --store "$HOLDFAST_STORE"
			assert_output_has 'another version'
		done
		paxosctl del "$key"
	done
}

@test "formats: a newer backup is refused" {
	unpack paxosd
	overwrite backup 5 00000002
	refuses backup 'unknown format version' paxosctl restore backup restored
}

@test "formats: a newer record of a step is refused" {
	unpack runbooks
	export HOLDFAST_STORE=local:store.db
	key=$(paxosctl get --prefix -j holdfast/once-step/release | jq -r .key | grep 'pick$')
	paxosctl get "$key" >record
	touch online version
	for version in 02 04; do
		overwrite record 0 $version
		paxosctl put "$key" <record
		run_tool once --diverge PWD= release -- bash -e release
		assert_status 69
		assert_stderr_has 'another version'
	done
	assert_equal "$(wc -l <ids)" 1
}

@test "formats: the hint for an unreadable step does not repeat a run unannounced" {
	export HOLDFAST_STORE=local:store.db
	once finished -- once step a -- true
	run ! once failed -- sh -c 'once step a -- true; false'
	paxosctl get --prefix -j holdfast/once-step/ | jq -r .key | grep 'a$' >keys
	while read -r key; do
		paxosctl put "$key" $'\1'
	done <keys
	run -69 once steps finished
	[[ $output == *'has ended'* && $output != *forget* ]]
	run -69 once steps failed
	assert_output_has 'would run again'
}

@test "formats: a newer PostgreSQL store is refused" {
	needs_program "$POSTGRES_BIN/postgres"
	postgres_start
	dcount incr -s "$STORE" -t 60s visits
	postgres_sql 'ALTER FUNCTION holdfast.request_v1 RENAME TO request_v2'
	run -69 dcount incr -s "$STORE" -t 60s visits
	[[ $output == *'not a store of this version'* ]]
	postgres_sql 'ALTER FUNCTION holdfast.request_v2 RENAME TO request_v1'
	assert_equal "$(dcount get -s "$STORE" -t 60s visits)" 1
}

@test "formats: a newer Redis store is refused" {
	needs_program redis-server
	redis_start
	dcount incr -s "$STORE" -t 60s visits
	redis_cli primary hset '{holdfast}:head' format 2
	run -69 dcount incr -s "$STORE" -t 60s visits
	[[ $output == *'another version'* ]]
}

@test "formats: a newer job database is refused" {
	unpack rpc
	sqlite3 state/jobs.db 'PRAGMA user_version = 2'
	refuses state/jobs.db 'newer version' rpc serve --config rpc.conf --state-dir state \
		-l unix:socket
}

@test "formats: an older or newer state of hbmon is refused" {
	local first_lines=([1]=N1 [3]='format 3') line

	for format in 1 3; do
		line=${first_lines[format]}
		line=$(printf %s "$line" | checksum crc32c)$line
		for file in state/events state/events.1; do
			unpack hbmon
			echo "$line" >$file
			refuses $file "unsupported format $format" hbmon report --state state
			rm $file
		done
		for file in state/events state/shared/events; do
			unpack hbmon
			echo "$line" >$file
			refuses $file "unsupported format $format" hbmon watch \
				-l "127.0.0.1:$(free_port)" --state state --control control
		done
	done
}

@test "formats: a newer ring file is refused" {
	printf '%s\n' 'hashring 2' 'node a' >ring
	refuses ring 'version' hashring node --ring ring add b
}

@test "formats: an older state of ckcheck is refused, but one with a wrong checksum is damaged" {
	unpack ckcheck
	overwrite SHA256SUMS.state 14 31 # "ckcheck state 1"
	cp SHA256SUMS.state damaged
	overwrite SHA256SUMS.state 252 "$(head -c 252 SHA256SUMS.state | checksum xxh3)"
	refuses SHA256SUMS.state 'another version' ckcheck scrub SHA256SUMS
	refuses SHA256SUMS.state 'another version' ckcheck update SHA256SUMS files
	# It is still a state file, which identifies a manifest of any name.
	mkdir tree
	cp -r files tree
	cp SHA256SUMS tree/list
	cp SHA256SUMS.state tree/list.state
	ckcheck check -r tree
	refuses tree/list.state 'another version' ckcheck scrub --state tree/list.state SHA256SUMS

	cp damaged SHA256SUMS.state
	run_tool ckcheck scrub SHA256SUMS
	assert_stderr_has 'damaged; replacing it'
	assert_equal "$(head -n 1 SHA256SUMS.state)" 'ckcheck state 4'
}

@test "formats: a newer parity file is refused, but one with a wrong checksum is damaged" {
	unpack ckcheck
	cp q.parity intact
	overwrite q.parity 11 02
	ckcheck repair p.parity
	cmp q.parity intact

	for at in 0 $(($(stat -c %s intact) - 28)); do
		cp intact q.parity
		overwrite q.parity $((at + 11)) 02
		overwrite q.parity $((at + 24)) \
			"$(tail -c +$((at + 1)) q.parity | head -c 24 | checksum crc32c)"
		for set in p.parity q.parity; do
			refuses q.parity 'newer version' ckcheck check $set
			refuses q.parity 'newer version' ckcheck repair $set
			assert_equal "$(grep -c 'newer version' <<<"$stderr")" 1
		done
		refuses q.parity 'newer version' ckcheck check -r .
		refuses q.parity 'newer version' ckcheck parity --replace -o q.parity files/[ab]
	done
}

# page_checksum FILE: print the checksum of the first page of a local store.
page_checksum()
{
	python3 - "$1" <<-'END'
		import ctypes, sys
		xxh64 = ctypes.CDLL("libxxhash.so.0").XXH64
		xxh64.argtypes = ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64
		xxh64.restype = ctypes.c_uint64
		print(xxh64(open(sys.argv[1], "rb").read(), 1008, 1).to_bytes(8, "big").hex())
	END
}

@test "formats: an older or newer local store is refused" {
	for application_id in 68667301 68667303 11223344; do
		unpack local
		sqlite3 store.db 'PRAGMA wal_checkpoint(TRUNCATE)'
		: >store.db-wal
		overwrite store.db 68 $application_id
		overwrite store.db 1008 "$(page_checksum store.db)"
		refuses store.db 'another version' dcount incr -s local:store.db visits
		refuses store.db-wal 'another version' dlock -s local:store.db job -- true
	done
}

@test "formats: an unknown version of a log segment is damage unless meta is newer" {
	local segment=raft/log/0000000000000001.wal stored old new

	unpack paxosd
	cp $segment intact
	# A CRC is linear, so the new one can be computed without its secret seed.
	stored=$(od -An -N4 -tx1 $segment | tr -d ' ')
	old=$(head -c 64 $segment | tail -c 60 | checksum crc32c)
	overwrite $segment 7 32 # "HFW2"
	new=$(head -c 64 $segment | tail -c 60 | checksum crc32c)
	overwrite $segment 0 "$(printf %08x $((0x$stored ^ 0x$old ^ 0x$new)))"

	cp raft/meta meta
	set_format raft 5
	refuses $segment 'unsupported format 5' paxosd --data raft -l 127.0.0.1:0
	cp meta raft/meta
	soon_after check_member raft 42 raft
	cmp -n 64 $segment intact
}
