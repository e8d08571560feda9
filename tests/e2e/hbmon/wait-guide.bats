#!/usr/bin/env bats
# Runs the lines of "Wait for a condition, and retry a command" against PostgreSQL, nginx and Git.
# bats file_tags=slow

load ../../lib/common
load ../../lib/hosts
load ../../lib/web_hosts
load ../../lib/postgres
load ../../lib/tls

setup()
{
	setup_directory
}

teardown()
{
	[ -z "${server:-}" ] || kill "$server" || :
	stop_web_hosts
	postgres_stop
}

# row TEXT: print the command in the row of the table of conditions that starts with TEXT.
row()
{
	grep "^| $1" "$BATS_TEST_DIRNAME/../../../docs/guide/wait-and-retry.md" |
		cut -d '`' -f 2
}

# follow PAGE: run the transcript with the test's PostgreSQL, and a free port for nginx.
follow()
{
	local postgres

	postgres="PGHOST=$POSTGRES_DIR PGPORT=$(cat "$POSTGRES_DIR/primary.port") PGUSER=postgres"
	mkdir -p "transcripts/${1%/*}"
	sed "s/:8080/:$(free_port)/g" "$HOLDFAST_SOURCE/tests/transcripts/$1.md" \
		>"transcripts/$1.md"
	"$HOLDFAST_SOURCE/dev/test/run-guide" --host "app=env $postgres" "transcripts/$1.md"
}

# bats test_tags=ci
@test "wait guide: the transcript works" {
	needs_program nginx
	postgres_start fsync=off
	follow rc.10/wait-and-retry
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

	sh -c "$(doc_block wait-and-retry 'pg_isready -h db &&' | sed 's/ db / 127.0.0.1 /')" \
		>result 2>log 3>&- &
	waiter=$!
	wait_until 60 test -s log
	(postgres_exec pg_ctl promote -D "$POSTGRES_DIR/primary")
	wait "$waiter"
	assert_equal "$(tail -n 1 result)" 42
}

@test "wait guide: retries a fetch until the repository is available" {
	local line waiter

	needs_program git
	line=$(doc_block wait-and-retry '5 -- git fetch')
	git init -q -b main away
	git -C away -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m first
	git init -q .
	git remote add origin "$PWD/remote"
	sh -c "$line" </dev/null 2>log 3>&- &
	waiter=$!
	wait_until 60 test -s log
	mv away remote
	wait "$waiter"
	git rev-parse --verify origin/main
}

# retries_only_outage LINE MESSAGE: check a line that fetches. The server starts after MESSAGE.
retries_only_outage()
{
	local line=$1 port waiter

	needs_program git
	port=$(free_port)
	git init -q -b main www
	git -C www -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m first
	git -C www update-server-info
	git init -q .
	git remote add origin "http://127.0.0.1:$port/.git"
	export no_proxy=127.0.0.1 LC_ALL=C
	sh -c "$line" </dev/null 2>log 3>&- &
	waiter=$!
	wait_until 60 grep -q "$2" log
	python3 -m http.server -b 127.0.0.1 -d www "$port" &>server.log 3>&- &
	server=$!
	wait "$waiter"
	git rev-parse --verify origin/main
	git remote set-url origin "http://127.0.0.1:$port/missing"
	run -128 sh -c "$line" </dev/null
	[[ $output != *'retry 1 of'* ]]
}

# bats test_tags=ci
@test "wait guide: retries a fetch while the server is down, but not for a wrong repository" {
	line=$(doc_block wait-and-retry '--retry-if-output' | sed 's/ 30 / 1000 /; s/ 5s/ 200ms/g')
	retries_only_outage "$line" 'retry 2 of 1000 in 200ms'
}

# bats test_tags=ci
@test "wait guide: the README's line retries only that error too" {
	line=$(doc_block README 'git fetch' | grep 'git fetch' | sed 's/ 5 / 1000 /')
	retries_only_outage "$line" 'retry 1 of 1000'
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
		$(doc_block wait-and-retry './smoke-test' | grep smoke-test)"
	waiter=$!
	wait_until 60 test -s client/log
	echo "${host_address[app]} app" >>client/hosts
	wait "$waiter"
	assert_equal "$(cat client/events)" ready
}

@test "wait guide: waits for a self-signed server, a file, and a port that closes" {
	local port command

	port=$(free_port)
	make_ca ca
	openssl req -x509 -key ca.key -subj /CN=localhost -addext subjectAltName=DNS:localhost \
		-out app.pem
	openssl s_server -accept "127.0.0.1:$port" -cert app.pem -key ca.key -www &>log 3>&- &
	server=$!
	sh -exc "$(row 'a server with a self-signed' | sed "s/app:8443/localhost:$port/")"

	command=$(row 'a file' | sed 's|/run/|./|')
	run -1 sh -c "${command/until/until --wait 1s}"
	touch app.pid
	sh -c "$command"

	command=$(row 'a port' | sed "s/8080/$port/")
	run -1 sh -c "${command/until/until --wait 1s}"
	kill "$server"
	sh -c "$command"
}
