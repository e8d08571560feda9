#!/usr/bin/env bats
# Runs the lines of the guide "Wait until a service is ready" against PostgreSQL and nginx.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts
load ../../lib/postgres

setup()
{
	setup_directory
}

teardown()
{
	stop_web_hosts
	postgres_stop
}

@test "wait guide: outwaits a PostgreSQL whose port is open before it accepts queries" {
	local waiter

	postgres_start hot_standby=off
	postgres_shut_down
	touch "$POSTGRES_DIR/primary/standby.signal"
	PGPORT=$(cat "$POSTGRES_DIR/primary.port")
	export PGPORT PATH=$POSTGRES_BIN:$PATH
	(postgres_exec pg_ctl start -D "$POSTGRES_DIR/primary" -o "-p $PGPORT") >server.log 2>&1
	head -n 1 "$POSTGRES_DIR/primary/postmaster.pid" >"$POSTGRES_DIR/primary.pid"
	hbmon wait "tcp://127.0.0.1:$PGPORT"
	echo "psql -XAt -c 'SELECT 42' $STORE" | write_script migrate
	run ! sh migrate

	sh -c "$(doc_block wait-for-service './migrate' | sed 's/ db / 127.0.0.1 /')" \
		>result 2>log 3>&- &
	waiter=$!
	wait_until 60 test -s log
	(postgres_exec pg_ctl promote -D "$POSTGRES_DIR/primary")
	wait "$waiter"
	[ "$(cat result)" = 42 ]
}

# bats test_tags=ci
@test "wait guide: outwaits a name that does not resolve yet" {
	local waiter

	start_web_hosts app client
	configure_nginx app 'listen 8080; return 200 ready;'
	./nginx-on app start
	echo 'curl -fsS http://app:8080/' | write_script client/smoke-test
	touch client/hosts
	unshare -m mount --bind client/hosts /etc/hosts || skip_denied namespaces
	start_on client unshare -m sh -c "mount --bind hosts /etc/hosts &&
		$(doc_block wait-for-service './smoke-test')"
	waiter=$!
	wait_until 60 test -s client/log
	echo "${host_address[app]} app" >>client/hosts
	wait "$waiter"
	[ "$(cat client/events)" = ready ]
}
