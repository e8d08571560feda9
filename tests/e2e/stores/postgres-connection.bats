#!/usr/bin/env bats
# How the PostgreSQL driver finds a server, and what it does when a server or connection fails.
# shellcheck disable=SC2154 # status, output and stderr are set by run
# bats file_tags=slow

load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start
	paxosctl put -s "$STORE" --store-timeout 60s key value
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	port=$(cat "$POSTGRES_DIR/primary.port")
}

teardown()
{
	end_jobs
}

# hang [full]: listen without ever answering, and set hung_port. With "full", do not even complete
# the TCP handshake.
hang()
{
	python3 -c '
import signal, socket, sys
listener = socket.socket()
listener.bind(("127.0.0.1", 0))
listener.listen(0 if sys.argv[1] else 16)
filler = socket.create_connection(listener.getsockname())
print(listener.getsockname()[1], flush=True)
signal.pause()' "${1:-}" >"hung$1" 3>&- &
	wait_until 60 test -s "hung$1"
	hung_port=$(cat "hung$1")
}

set_standby_names()
{
	postgres_sql "ALTER SYSTEM SET synchronous_standby_names = '$1'"
	postgres_restart
}

is_waiting_for_standby()
{
	postgres_is_true "count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
}

@test "postgres connection: servers that hang do not hide the next one" {
	local hosts

	hang
	hosts=127.0.0.1:$hung_port
	hang full
	hosts+=,127.0.0.1:$hung_port,127.0.0.1:$port
	run_tool paxosctl get -s "postgres://app@$hosts/app?connect_timeout=1" \
		--store-timeout 120s key
	assert_output_is value
}

@test "postgres connection: a single server that hangs is a timeout" {
	hang
	run_tool paxosctl put -s "postgres://app@127.0.0.1:$hung_port/app" \
		--store-timeout 200ms key other
	assert_status 69
	assert_stderr_has "cannot connect to 127.0.0.1, port $hung_port: timed out"
}

@test "postgres connection: endless notices do not prolong a call" {
	python3 -c '
import socket, struct
def message(kind, body):
    return kind + struct.pack(">I", len(body) + 4) + body
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
while True:
    client = listener.accept()[0]
    try:
        is_ready = b"request" in client.recv(9999)
        client.sendall(message(b"R", bytes(4)) + message(b"Z", b"I") * is_ready)
        while True:
            client.sendall(message(b"N", b"SNOTICE\0Mx\0\0") * 20000)
    except OSError:
        client.close()' >noisy 3>&- &
	wait_until 60 test -s noisy
	options='sslmode=disable&gssencmode=disable&target_session_attrs=any'
	for phase in login request; do
		run_tool timeout -s KILL 60 paxosctl get --store-timeout 300ms \
			-s "postgres://app@127.0.0.1:$(cat noisy)/$phase?$options" key
		assert_status 69
	done
}

@test "postgres connection: variables and the service file complete the URL" {
	PGHOST=$POSTGRES_DIR PGPORT=$port PGUSER=app \
		run_tool paxosctl get -s postgresql:// --store-timeout 60s key
	assert_output_is value
	printf '%s\n' '[locks]' host=127.0.0.1,127.0.0.1 "port=1,$port" user=app >services
	PGSERVICEFILE=services run_tool paxosctl get -s 'postgres://?service=locks' \
		--store-timeout 60s key
	assert_output_is value
}

# bats test_tags=ci
@test "postgres connection: a malformed URL is a usage error that hides the password" {
	local url

	for url in 'app:sec@ret@h/app' 'app:sec/ret@h/app' 'h?password=sec@ret' \
		'h/?password=secret&x=1' 'app:secret%zz@h'; do
		run_tool paxosctl get -s "postgres://$url" key
		assert_status 64
		[[ $stderr != *sec* && $stderr != *ret* ]] || fail "$(show_run)"
	done
}

# bats test_tags=ci
@test "postgres connection: --show-store hides passwords" {
	run_tool dlock -s 'postgres://app:secret@h/app?password=secret&sslmode=require' --show-store
	assert_output_is $'postgres://app:***@h/app?password=***&sslmode=require\t--store'
}

@test "postgres connection: TLS options are rejected instead of ignored" {
	run_tool paxosctl get -s "$STORE" --tls-ca ca.pem key
	assert_status 64
	assert_stderr_has 'sslmode=verify-full'
}

# bats test_tags=ci
@test "postgres connection: a commit that no standby has confirmed is never a success" {
	local status=0

	set_standby_names absent
	PGOPTIONS='-c client_min_messages=error' \
		paxosctl put -s "$STORE" --store-timeout 200s key value 2>log 3>&- &
	wait_until 60 is_waiting_for_standby
	postgres_sql "SELECT pg_cancel_backend(pid) FROM pg_stat_activity
		WHERE wait_event = 'SyncRep'"
	wait "$!" || status=$?
	set_standby_names ''
	[ "$status" = 120 ]
	grep 'not confirmed by a synchronous standby' log
}
