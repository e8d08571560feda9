#!/usr/bin/env bats
# A silent address never keeps a client from the next one. The servers listen on 127.0.0.1.
# 127.0.0.2 and 127.0.0.3 drop packets, 127.0.0.4 accepts and then hangs, and 127.0.0.5 refuses.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; clients run in subshells
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/probes
load ../../lib/redis

setup_file()
{
	start_databases
	pg 'create table entry(n int)'
}

teardown_file()
{
	stop_databases
}

setup()
{
	setup_directory
	compile_preload listed_names
	compile_preload die_at
	top=$PWD
	umask 077
	serve requests
	pg_port=$(free_port)
	relay 127.0.0.1 "$pg_port" .s.PGSQL.5439
	my_port=$(free_port)
	relay 127.0.0.1 "$my_port" my.sock
}

teardown()
{
	redis_stop
	end_jobs
}

# relay HOST PORT SOCKET: offer a database over TCP.
relay()
{
	socat "TCP-LISTEN:$2,bind=$1,fork,reuseaddr,reuseport" "UNIX:$db_dir/$3" 3>&- 4>&- &
	wait_until 60 hbmon probe --once -t 1 "tcp://$1:$2"
}

# silence [PORT...]: make these ports, and those from setup, silent on the other addresses.
silence()
{
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/silent_port.py" "$port" "$pg_port" "$my_port" \
		"$@" >silent 3>&- 4>&- &
	silencer=$!
	wait_until 60 test -s silent
}

# via 'N...' CLIENT...: run a client in a new directory. The names a.test and localhost have the
# addresses 127.0.0.N, and $list has them as a list of hosts.
via()
(
	cd "$(mktemp -d "$top/client.XXXXXX")" || exit
	export LD_PRELOAD=$top/listed_names.so ADDRESSES="127.0.0.${1// / 127.0.0.}"
	export LISTS_LOCALHOST=1 # paxosd refuses other names
	# shellcheck disable=SC2034 # the clients use it
	list=${ADDRESSES// /,}
	eval "${*:2}"
)

# pg_run HOSTS [USER [SETTING]]
pg_run()
{
	printf 'db pg:%s %s\n\tinsert into entry values (1)\n' "host=$1 port=$pg_port" \
		"user=${2:-test} dbname=postgres target_session_attrs=read-write ${3-}" >plan
	printf 'files file:.\n\tput copy plan\n' >>plan # prevents a commit in one phase
	tpc-coord run -t "${limit:-60}" --log log plan
}

pg_recover()
{
	ADDRESSES=127.0.0.1 DIE_BEFORE='COMMIT PREPARED' LD_PRELOAD=$LD_PRELOAD:$top/die_at.so \
		pg_run "$1"
	[ "$?" = 137 ] && tpc-coord recover -t 60 --log log
}

my_run()
{
	printf '%s\n' '[client]' ssl-verify-server-cert=0 user=root "host=$1" "port=$my_port" >cnf
	printf 'db mysql:%s\n\tdo 1\n' "$PWD/cnf" >plan
	tpc-coord run -t "${limit:-60}" --log log plan
}

pg_count()
{
	dcount incr --store-timeout 60 -s "postgres://test@/postgres?host=$1&port=$pg_port" n
}

# alert TIMEOUT
alert()
{
	printf '%s\n' '[receiver r]' 'type = webhook' "url = http://a.test:$port" \
		"timeout = $1" >conf
	hbmon test-alert --no-monitor --config conf
}

# bats test_tags=slow,ci
@test "silent addresses: every client goes on to the next address" {
	local addresses client clients=() store_port rpc_port

	redis_start
	store_port=$(free_port)
	paxosd --new --data data -l "127.0.0.1:$store_port" 2>paxosd.log 3>&- 4>&- &
	dcount incr --store-timeout 60 -s "http://127.0.0.1:$store_port" n
	rpc_port=$(free_port)
	printf '%s\n' '[method work]' 'command = true' 'allow = any' 'sync = no' >rpc.conf
	rpc serve --insecure --listen "127.0.0.1:$rpc_port" --state-dir state --config rpc.conf \
		2>rpc.log 3>&- 4>&- &
	wait_until 60 hbmon probe --once "tcp://127.0.0.1:$rpc_port"
	silence "$store_port" "$rpc_port" "$(redis_port primary)"
	while IFS=: read -r addresses client; do
		{
			output=$(via "$addresses" "$client" 2>&1) ||
				echo "$addresses: $client: $output" >>failures
		} </dev/null 3>&- &
		clients+=("$!")
	done <<-'END'
		2 3 1: pg_run a.test
		2 5 1: pg_run $list
		4 2 1: pg_run $list
		2 1:   pg_recover a.test
		2 1:   my_run a.test
		2 3 1: my_run $list
		2 1:   alert 30s
		5 2 1: alert 30s
		2 1:   ckcheck sum http://a.test:$port/file
		2 3 1: dcount incr --store-timeout 60 -s postgres://test@a.test:$pg_port/postgres n
		4 2 1: pg_count $list
		2 1:   dcount incr --store-timeout 30 -s redis://a.test:$(redis_port primary) n
		2 1:   dcount incr --store-timeout 30 -s http://localhost:$store_port n
		2 1:   rpc call --no-input a.test:$rpc_port work
	END
	wait "${clients[@]}"
	[ ! -e failures ] || fail "$(cat failures)"
	assert_equal "$(pg 'select count(*) from pg_prepared_xacts')" 0
}

@test "silent addresses: every failure is reported, and the last one decides about a retry" {
	silence
	run -1 via '5 1' pg_run a.test stranger
	assert_output_has '(127.0.0.5)'
	assert_output_has '"stranger" does not exist'
	run -1 via '2 3 5 1' pg_run a.test test dbname=typo
	assert_output_has '"typo" does not exist'
	# The primary is down, and the standby has not been promoted yet.
	run -75 via 1 pg_run 127.0.0.5,127.0.0.1 test options=-cdefault_transaction_read_only=on
	assert_output_has read-only
}

@test "silent addresses: silence of the last address does not end a participant's attempt" {
	local client clients=()

	silence
	for client in pg_run my_run; do
		HOLDFAST_TRACE=1 via 2 "$client" a.test 2>"$client.trace" 3>&- &
		clients+=("$!")
		wait_until 60 grep -q connect-failure "$client.trace"
	done
	# The relays share the ports, so that no connection is refused in between.
	relay 127.0.0.2 "$pg_port" .s.PGSQL.5439
	relay 127.0.0.2 "$my_port" my.sock
	kill "$silencer"
	for client in "${clients[@]}"; do
		wait "$client" || fail "$(cat ./*.trace)"
	done
}

@test "silent addresses: an error names the address that caused it" {
	silence
	run -1 via '2 1' pg_run a.test stranger
	assert_output_has '(127.0.0.1)'
	assert_output_has '"stranger" does not exist'
	run ! via '5 2' alert 5s
	assert_output_has "timed out after 5s while connecting to 127.0.0.2:$port"
}

@test "silent addresses: a participant's timeout names the address" {
	silence
	limit=5 run -124 via '5 2' pg_run a.test
	assert_output_has "db: timed out while connecting to 127.0.0.2:$pg_port"
	limit=5 run -124 via 4 my_run a.test
	assert_output_has "db: timed out while connecting to 127.0.0.4:$my_port"
}
