#!/usr/bin/env bats
# hbmon wait and probes against Redis and MariaDB.
# shellcheck disable=SC2154 # set by run and by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/redis
load ../../lib/tls

teardown()
{
	redis_stop
	stop_databases
}

# probe STATUS TEXT ARG...: assert the status and a part of the output of one check.
probe()
{
	run "-$1" hbmon probe --once -t 60 "${@:3}"
	assert_output_has "$2"
	[[ $output != *s3c* ]]
}

@test "hbmon: a redis:// target passes only if the server accepts the password" {
	local server

	redis_start 'requirepass s3c/ret' 'user app on >s3cond +ping'
	server=127.0.0.1:$(redis_port primary)
	probe 0 "redis://$server/2: accepting commands" "redis://:s3c%2Fret@$server/2?timeout=5"
	probe 0 accepting "valkey://app:s3cond@$server"
	probe 0 accepting "redis://$server?password=s3c%2Fret"
	probe 0 accepting "redis://app@$server?password=s3cond"
	probe 2 NOAUTH "redis://$server"
	probe 2 WRONGPASS "redis://app:s3cwrong@$server"
	redis_add_server open 'rename-command AUTH ""'
	probe 0 accepting "redis://:@127.0.0.1:$(redis_port open)"
	probe 2 'unknown command' "redis://:s3cret@127.0.0.1:$(redis_port open)"
}

@test "hbmon: a redis:// target fails while the server loads its data" {
	redis_start 'enable-debug-command yes' 'appendonly no' 'rdbcompression no' \
		'loading-process-events-interval-bytes 1024'
	redis_cli primary debug populate 10000 key 1024
	redis_cli primary save
	redis_kill primary
	redis-server "$redis_dir/primary/redis.conf" --key-load-delay 50000 >log 3>&- 4>&- &
	echo "$!" >"$redis_dir/primary/pid"
	disown "$!"
	hbmon wait --interval 10ms "${STORE#redis://}"
	probe 2 LOADING "$STORE"
	redis_cli primary config set key-load-delay 0
	hbmon wait --interval 10ms "$STORE"
	assert_equal "$(redis_cli primary dbsize)" 10000
}

@test "hbmon: a rediss:// target verifies the server, and watches its certificate" {
	local port url mine=(--tls-ca ca.pem --tls-cert client.pem --tls-key client.key)

	make_ca ca
	make_certificate ca server cache IP:127.0.0.1,DNS:cache
	make_certificate ca client client
	port=$(free_port)
	redis_start "tls-port $port" "tls-cert-file \"$PWD/server.pem\"" 'requirepass s3cret' \
		"tls-key-file \"$PWD/server.key\"" "tls-ca-cert-file \"$PWD/ca.pem\""
	url=rediss://:s3cret@127.0.0.1:$port
	probe 2 'use --tls-ca' "$url"
	probe 2 certificate "${mine[@]}" --tls-name other "$url"
	probe 2 '' --tls-ca ca.pem "$url"
	probe 0 accepting "${mine[@]}" --tls-name cache "$url"
	probe 1 'a certificate expires' "${mine[@]}" --certificate-warning 100d "$url"
	probe 3 'cannot be pinned' --tls-pin sha256//AAAA "$url"
	hbmon wait "${mine[@]}" "$url" "redis://:s3cret@${STORE#redis://}"
}

# bats test_tags=slow,ci
@test "wait guide: the application starts once its database and its cache are ready" {
	local line port waiter url

	port=$(free_port)
	redis_start 'requirepass s3cret'
	start_databases --skip-networking=0 --bind-address=127.0.0.1 --port="$port"
	my "delete from mysql.global_priv where user = ''; flush privileges;
		create user app identified by 's3cret'"
	for url in "mysql://app:s3cret@127.0.0.1:$port/shop?ssl=0" \
		"mariadb://app:s3cret@127.0.0.1:$port" \
		"mysql+pymysql://app:s3cret@/shop?unix_socket=$db_dir/my.sock" \
		"mysql2://app:s3cret@localhost/shop?socket=$db_dir/my.sock"; do
		probe 0 'accepting logins' "$url"
	done
	run ! grep -E "'app'|unauthenticated" "$db_dir/my.log"
	probe 2 'not that of Redis' "redis://127.0.0.1:$port"

	# shellcheck disable=SC2016 # the guide contains this text
	line=$(doc_block wait-and-retry '"$REDIS_URL"')
	export REDIS_URL=redis://:s3cret@${STORE#redis://}
	echo 'echo started' | install /dev/stdin app
	DATABASE_URL="postgres:///postgres?host=$db_dir&port=5439" run -0 sh -c "$line"
	crash_and_hold my
	export DATABASE_URL=mysql://app:s3cret@127.0.0.1:$port/shop
	run -1 sh -c "${line/wait/wait -w 1s}"
	sh -c "$line" >out 3>&- 4>&- &
	waiter=$!
	resume my
	wait "$waiter"
	assert_file_is out started
}
