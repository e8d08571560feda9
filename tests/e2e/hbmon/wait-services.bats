#!/usr/bin/env bats
# hbmon wait and probes with PostgreSQL, Unix sockets, and servers that are no databases.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/postgres
load ../../lib/text_variants

teardown()
{
	end_jobs "${pids[@]}"
	[ -z "${POSTGRES_DIR-}" ] || postgres_stop
}

# agrees STATUS URL: assert that a probe of URL has this status, and that pg_isready agrees.
agrees()
{
	local is_ready=true

	run_tool hbmon probe --once -t 60 "$2"
	assert_status "$1"
	[[ $output$stderr != *s3cret* ]]
	# shellcheck disable=SC2153 # postgres_start sets it
	"$POSTGRES_BIN/pg_isready" -t 60 -d "$2" || is_ready=false
	assert_equal "$is_ready" "$([ "$1" = 0 ] && echo true || echo false)"
}

# listen PATH|PORT [REPLY]: start a server that appends what it receives to the file "received".
listen()
{
	rm -f listening
	python3 - "$@" 3>&- 4>&- <<-'END' &
		import socket, sys
		is_port = sys.argv[1].isdigit()
		server = socket.socket(socket.AF_INET if is_port else socket.AF_UNIX)
		server.bind(("127.0.0.1", int(sys.argv[1])) if is_port else sys.argv[1])
		server.listen()
		open("listening", "w").close()
		while True:
		    with server.accept()[0] as peer, open("received", "ab", 0) as log:
		        log.write(peer.recv(10000))
		        for reply in sys.argv[2:]:
		            peer.sendall(reply.encode())
	END
	pids+=("$!")
	wait_until 60 test -e listening
}

# bats test_tags=slow,ci
@test "hbmon: a postgres:// target passes exactly when pg_isready does" {
	local port server closed

	postgres_start fsync=off hot_standby=off
	port=$(cat "$POSTGRES_DIR/primary.port")
	server=127.0.0.1:$port
	agrees 0 "$STORE"
	agrees 0 "postgresql://nobody:s3cret@$server/none?sslmode=prefer"
	agrees 0 "postgres://?host=127.0.0.1&port=$port&password=s3cret"
	agrees 0 "postgres://app@/app?host=$POSTGRES_DIR&port=$port"
	agrees 0 "postgres://${POSTGRES_DIR//\//%2F}:$port"
	closed=$(free_port)
	PGPORT=$port agrees 0 postgres://127.0.0.1/app
	PGPORT=$closed agrees 0 "postgres://$server/app"
	agrees 0 "postgres://app:s3cret@127.0.0.1:$closed,$server/app"
	agrees 0 "postgres://$server,[::1]:$closed/app?target_session_attrs=any"
	agrees 0 "postgres:///app?host=127.0.0.1,$POSTGRES_DIR&port=$closed,$port"
	agrees 0 "postgres:///app?host=$PWD,127.0.0.1&port=$port"
	agrees 0 "postgres://%2Fnone:$port/app?hostaddr=127.0.0.1"
	agrees 0 "postgres:///app?hostaddr=::1,127.0.0.1&port=$closed,$port"
	agrees 2 "postgres://$server/app?hostaddr=127.0.0.2"
	PGHOSTADDR=127.0.0.2 agrees 2 "postgres://$server/app"
	PGHOST=$POSTGRES_DIR PGPORT=$port agrees 0 postgres:///app
	PGHOST=/none,127.0.0.1 agrees 0 "postgres://app:s3cret@:$port/app"
	PGHOST=/none agrees 0 "postgres://$server/app"
	PGHOST=/none agrees 2 "postgres://:$port/app"
	agrees 2 "postgres://app:s3cret@127.0.0.1:$closed,%2Fnone/app"
	assert_output_has "127.0.0.1:$closed: connection refused; %2Fnone: no such file"
	hbmon wait "postgres://127.0.0.1:$closed,$server/app"
	hbmon wait "postgresql+psycopg://app:s3cret@$server/app" "unix:$POSTGRES_DIR/.s.PGSQL.$port"
	postgres_shut_down
	agrees 2 "postgres://app:s3cret@$server/app"

	# A standby without hot_standby has an open port, and rejects connections.
	echo 'host all all all scram-sha-256' >"$POSTGRES_DIR/primary/pg_hba.conf"
	touch "$POSTGRES_DIR/primary/standby.signal"
	(postgres_exec "$POSTGRES_BIN/pg_ctl" start -D "$POSTGRES_DIR/primary" -o "-p $port") \
		>server.log 2>&1 3>&- 4>&-
	head -n 1 "$POSTGRES_DIR/primary/postmaster.pid" >"$POSTGRES_DIR/primary.pid"
	hbmon wait "$server"
	agrees 2 "postgres://app:s3cret@$server/app"
	assert_output_has 'rejecting connections: the database system is'
	(postgres_exec "$POSTGRES_BIN/pg_ctl" promote -W -D "$POSTGRES_DIR/primary")
	hbmon wait -t 0 --interval 50ms "postgres://app:s3cret@$server/app"
	agrees 0 "postgres://app:s3cret@$server/app"
}

@test "hbmon: the password of a postgres:// target is neither sent nor printed" {
	local port url

	port=$(free_port)
	listen "$port" $'HTTP/1.1 400 Bad Request\r\n'
	url="postgres://an%40na:s3cret?#@127.0.0.1:$port/shop?password=s3cret"
	run -2 hbmon probe --once -t 60 "$url"
	assert_output_has "postgres://127.0.0.1:$port/shop: the reply is not that of PostgreSQL"
	assert_equal "$(tail -c +9 received | tr '\0' ' ')" \
		'user an@na database shop application_name hbmon  '
	run -1 hbmon wait -w 100ms "$url"
	[[ $output != *s3cret* ]]
	for url in localhost:1/s3cret@localhost app:a@s3cret@localhost app:s3cret@/app \
		app:s3cret@localhost,localhost:x 'app:s3cret@localhost,localhost?port=1,2,3'; do
		run -64 env -u PGHOST -u PGHOSTADDR hbmon wait "postgres://$url"
		[[ $output != *s3cret* ]]
	done
}

@test "hbmon: no mistake in the URL of MySQL or Redis reveals its password" {
	local port scheme url

	port=$(free_port)
	listen "$port" $'HTTP/1.1 400 Bad Request\r\n'
	run -2 hbmon probe --once -t 60 "redis://:s3cret@127.0.0.1:$port"
	assert_output_has 'the reply is not that of Redis'
	for scheme in mysql mysql+pymysql redis rediss; do
		for url in localhost:1/s3cret@localhost 'localhost:1#s3cret@localhost' \
			'localhost:1?s3cret@localhost' app:s3cret@/app app:s3cret@localhost:x; do
			run -64 hbmon wait "$scheme://$url"
			[[ $output != *s3cret* ]]
		done
	done
}

@test "hbmon: a port that is open, but leads to no database, fails the database's URL" {
	local port scheme

	port=$(free_port)
	python3 - "$port" 3>&- 4>&- <<-'END' &
		import socket, sys
		server = socket.create_server(("127.0.0.1", int(sys.argv[1])))
		while True:
		    server.accept()[0].close()
	END
	pids+=("$!")
	hbmon wait --interval 10ms "127.0.0.1:$port"
	for scheme in postgres mysql redis; do
		run -2 hbmon probe --once -t 60 "$scheme://app:@127.0.0.1:$port"
		assert_output_has 'closed without a reply'
	done
}

@test "hbmon wait: a connection string that is not a URL is refused, without its password" {
	for text in 'host=localhost password=s3cret' 'Host=localhost;Password=s3cret' \
		'jdbc:postgresql:app?password=s3cret'; do
		run -64 hbmon wait -w 1s "$text"
		[[ $output != *s3cret* ]]
		assert_output_has 'postgres://'
	done
}

@test "hbmon wait: the PostgreSQL URLs of frameworks and of JDBC are understood" {
	local port scheme

	port=$(free_port)
	listen "$port" $'HTTP/1.1 400 Bad Request\r\n'
	for scheme in postgis pgsql postgres+psycopg POSTGRESQL+asyncpg jdbc:postgresql; do
		run -2 hbmon probe --once -t 60 \
			"$scheme://127.0.0.1:$port/shop?user=app&password=s3cret%&schema=a&pool=5"
		assert_output_has "postgres://127.0.0.1:$port/shop: the reply is not that of"
	done
	run -1 hbmon wait -w 100ms "jdbc:postgresql://app:s3cret@127.0.0.1:$port/shop"
	assert_output_has "postgresql://app:***@127.0.0.1:$port/shop is not live"
	run -1 hbmon wait -w 100ms --probe "jdbc:postgresql://{}:$port/shop" 127.0.0.1
}

@test "hbmon wait: a URL that would be misread is refused, with what to write instead" {
	local advice url

	while read -r url advice; do
		run -64 hbmon wait -w 1s "$url" </dev/null
		assert_output_has "$advice"
		[[ $output != *s3cret* ]]
	done <<-'END'
		jdbc:sqlserver://127.0.0.1:1 expected http
		jdbc:mysql:replication://app:s3cret@127.0.0.1:1/shop expected http
		jdbc:http://127.0.0.1:1/ expected http
		redis+sentinel://:s3cret@127.0.0.1:1 expected http
		postgres://app:s3cret@127.0.0.1:1/?service=shop pg_isready
		postgres:///shop?host=127.0.0.1&host=127.0.0.2&port=1 HOST:PORT,HOST:PORT
		postgres:///shop?host=127.0.0.1:1 write HOST:PORT
		postgres:///shop?host=127.0.0.1,127.0.0.2:1 write HOST:PORT
		redis://:s3cret@127.0.0.1:1?sentinel=main paxosctl health
		redis://127.0.0.1:1?password_file=secret PASSWORD@
		redis://s3cret@127.0.0.1:1 USER:PASSWORD@
		valkeys://s3cret@127.0.0.1:1 USER:PASSWORD@
		redis://127.0.0.1?password_file=secret write :PASSWORD@
		redis://s3cret@127.0.0.1 needs a colon
		mysql://127.0.0.1 write USER:PASSWORD@
	END
}

@test "hbmon: a unix: target passes only while a process listens on the socket" {
	run -2 hbmon probe --once 'unix:my app'
	assert_output_has 'unix:my app: no such file'
	hbmon wait --interval 10ms 'unix:my app' -- touch ran 3>&- 4>&- &
	pids+=("$!")
	listen 'my app'
	wait "${pids[0]}"
	[ -e ran ]
	ln -s 'my app' web.sock
	hbmon wait --probe 'unix:{}.sock' web
	hbmon wait 'unix:///proc/self/cwd/web.sock'
	printf '%s\n' '[probe app]' 'target = unix:web.sock' 'interval = 50ms' 'timeout = 30s' \
		>hbmon.conf
	mkdir state
	watch --config hbmon.conf --state state
	wait_until 60 has app up heard
	kill -KILL "${pids[1]}"
	wait_until 60 has app down refused
	[ -S 'my app' ]
	run -1 hbmon wait -w 100ms unix:web.sock
	run -64 hbmon wait unix:
	run -64 hbmon wait "unix:$(printf %0200d 0)"
}

@test "hbmon wait: a list of targets works as editors and Windows save it" {
	local port

	port=$(free_port)
	listen app.sock
	listen "$port"
	for last in "127.0.0.1:$port" "tcp://127.0.0.1:$port" unix:app.sock; do
		printf '%s\n' unix:./app.sock "$last" >targets
		reads_variants targets 'hbmon wait - -- echo ready <targets'
	done
}
