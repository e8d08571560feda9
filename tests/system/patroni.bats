#!/usr/bin/env bats
# Patroni manages a PostgreSQL server through paxosd, with a password. Debian 12's version logs in
# again when most requests fail, but not when the renewal of its lease does.
#
#	make test-patroni
# shellcheck disable=SC2153,SC2154 # set by the helpers

bats_require_minimum_version 1.5.0
load ../lib/common
load ../lib/member
load ../lib/aged
load ../lib/postgres

teardown()
{
	if [ -n "${patroni_pid:-}" ]; then
		kill -TERM "$patroni_pid"
		wait "$patroni_pid" || true
	fi
	kill_all
	rm -rf "${POSTGRES_DIR:-}"
}

# Start an aged store with the user root, and a wall clock whose offset is in the file `offset`.
start_store()
{
	local library=(/usr/lib/*/faketime/libfaketimeMT.so.1)

	make_aged_store d
	echo +0 >offset
	FAKETIME_TIMESTAMP_FILE=$PWD/offset FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \
		LD_PRELOAD=${library[0]} start --data d
	echo secret | paxosctl user add root
	paxosctl role add root
	paxosctl user grant-role root root
	paxosctl auth enable
	export HOLDFAST_USER=root:secret
}

start_patroni()
{
	local api port

	api=$(free_port) port=$(free_port)
	POSTGRES_DIR=$(mktemp -d /tmp/holdfast-patroni.XXXXXX)
	cat >"$POSTGRES_DIR/patroni.yml" <<-END
		scope: shop
		name: db1
		restapi: {listen: '127.0.0.1:$api', connect_address: '127.0.0.1:$api'}
		etcd3: {hosts: '${HOLDFAST_STORE#http://}', username: root, password: secret}
		bootstrap: {dcs: {ttl: 120, loop_wait: 1, retry_timeout: 30}}
		postgresql:
		  listen: 127.0.0.1:$port
		  connect_address: 127.0.0.1:$port
		  bin_dir: $(dirname "$(server_program "$POSTGRES_DIR" "$POSTGRES_BIN/postgres")")
		  data_dir: $POSTGRES_DIR/data
		  parameters: {unix_socket_directories: $POSTGRES_DIR}
		  authentication:
		    superuser: {username: postgres}
		    replication: {username: replicator}
	END
	[ "$EUID" -ne 0 ] || chown -R nobody "$POSTGRES_DIR"
	(postgres_exec patroni "$POSTGRES_DIR/patroni.yml") >patroni.log 2>&1 &
	patroni_pid=$!
}

rounds_as_leader()
{
	grep -c 'the leader with the lock' patroni.log || true
}

# has_led ROUNDS: also succeed if Patroni has given up, so that the test need not wait.
has_led()
{
	(($(rounds_as_leader) >= $1)) || grep -qi demot patroni.log
}

@test "patroni: the primary stays when its token expires" {
	start_store
	start_patroni
	wait_until 300 has_led 2 || fail "$(cat patroni.log)"
	for days in 2 4; do
		echo "+${days}d" >offset
		wait_until 300 has_led $(($(rounds_as_leader) + 5)) || fail "$(cat patroni.log)"
		if grep -qi demot patroni.log; then
			fail "$(cat patroni.log)"
		fi
	done
	[ "$(paxosctl get --store-timeout 1m /service/shop/leader)" = db1 ]
}
