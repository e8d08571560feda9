#!/usr/bin/env bats
# A format that the tools do not know is refused, and left as it is; see docs/COMPATIBILITY.md.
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

# checksum ALGORITHM: print the low 32 bits of the input's checksum in hexadecimal.
checksum()
{
	ckcheck sum -a "$1" --json | jq -r '.digest[-8:]'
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
	unpack_sample rc.4 paxosd
	unpack_sample rc.4 tpc-coord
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
	unpack_sample rc.4 paxosd
	unpack_sample rc.4 tpc-coord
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
	unpack_sample rc.4 paxosd
	overwrite backup 5 00000002
	refuses backup 'unknown format version' paxosctl restore backup restored
}

@test "formats: a newer record of a step is refused" {
	unpack_sample rc.4 runbooks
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
	export HOLDFAST_STORE=local:$PWD/store.db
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
	dcount incr -s "$STORE" --store-timeout 60s visits
	postgres_sql 'ALTER FUNCTION holdfast.request_v1 RENAME TO request_v2'
	run -69 dcount incr -s "$STORE" --store-timeout 60s visits
	[[ $output == *'not a store of this version'* ]]
	postgres_sql 'ALTER FUNCTION holdfast.request_v2 RENAME TO request_v1'
	assert_equal "$(dcount get -s "$STORE" --store-timeout 60s visits)" 1
}

@test "formats: a newer Redis store is refused" {
	needs_program redis-server
	redis_start
	dcount incr -s "$STORE" --store-timeout 60s visits
	redis_cli primary hset '{holdfast}:head' format 2
	run -69 dcount incr -s "$STORE" --store-timeout 60s visits
	[[ $output == *'another version'* ]]
}

@test "formats: a newer job database is refused" {
	unpack_sample rc.4 rpc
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
			unpack_sample rc.4 hbmon
			echo "$line" >$file
			refuses $file "unsupported format $format" hbmon report --state state
			rm $file
		done
		for file in state/events state/shared/events; do
			unpack_sample rc.4 hbmon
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
	unpack_sample rc.4 ckcheck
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
	unpack_sample rc.4 ckcheck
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
		unpack_sample rc.4 local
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

	unpack_sample rc.4 paxosd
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
	soon_after start_joined --data raft -l 127.0.0.1:0
	assert_equal "$(dcount get --store-timeout 60s visits)" 42
	finish
	cmp -n 64 $segment intact
}

@test "formats: the first PostgreSQL schema is refused until it is converted" {
	needs_program "$POSTGRES_BIN/postgres"
	unpack_sample rc.4 postgres-first-schema
	postgres_start
	postgres_psql "$STORE" -f dump.sql
	run -69 dcount get -s "$STORE" --store-timeout 60s visits
	assert_output_has 'rc.8 or older'
}
