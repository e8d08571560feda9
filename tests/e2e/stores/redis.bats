#!/usr/bin/env bats
# The Redis driver against real servers: addresses, passwords, ACL users, TLS, Sentinel and errors.
# shellcheck disable=SC2154 # set by run and by the Redis helpers
# shellcheck disable=SC2030,SC2031 # each test sets its own environment

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/redis
load ../../lib/tls

setup()
{
	setup_directory
	unset REDISCLI_AUTH
}

teardown()
{
	end_jobs
	redis_stop
}

# assert_next NUMBER URL [OPTION...]: the store works, and its counter reaches NUMBER.
assert_next()
{
	run_tool dcount next --store-timeout 60s -s "${@:2}" counter
	assert_status 0 && assert_output_is "$1"
}

# assert_fails STATUS TEXT URL [OPTION...]: a write fails with a message that contains TEXT and no
# password. Every password in this file contains "hunter2".
assert_fails()
{
	run_tool paxosctl put --store-timeout 60s -s "${@:3}" key value
	assert_status "$1" && assert_stderr_has "$2" || return 1
	[[ $stderr != *hunter2* ]] || fail "a password is shown: $stderr"
}

# Likewise for an error that is retried until the timeout.
assert_keeps_failing()
{
	within_ideal_time 60 assert_fails "$@" --store-timeout 3s
}

# write_password FILE PASSWORD
write_password()
{
	(umask 077 && echo "$2" >"$1")
}

# start_fake_server REPLY: answer every connection with REPLY, a Python expression. Set $fake.
start_fake_server()
{
	local port

	port=$(free_port)
	fake=127.0.0.1:$port
	/usr/bin/python3 - "$port" "$1" >/dev/null 2>&1 3>&- 4>&- <<-'END' &
		import contextlib, socket, sys
		server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
		open('listening.' + sys.argv[1], 'w').close()
		while True:
		    with contextlib.suppress(OSError), server.accept()[0] as client:
		        client.sendall(eval(sys.argv[2]))
		        while client.recv(65536):
		            pass
	END
	wait_until 60 test -e "listening.$port"
}

# Create a CA and a certificate, and set $tls to the configuration of a server that uses them.
prepare_tls()
{
	make_ca ca
	make_certificate ca server server IP:127.0.0.1
	tls=("tls-cert-file \"$PWD/server.pem\"" "tls-key-file \"$PWD/server.key\""
		"tls-ca-cert-file \"$PWD/ca.pem\"")
}

# --- Connections.

@test "the script is sent only when the server does not have it" {
	redis_start
	assert_next 1 "$STORE"
	assert_next 2 "$STORE"
	[[ $(redis_cli primary info commandstats) == *cmdstat_eval:calls=1,* ]]
	redis_cli primary script flush
	assert_next 3 "$STORE"
}

@test "a host name and a Unix socket reach the same store, and each database is another" {
	redis_start 'unixsocket redis.sock'
	assert_next 1 "$STORE"
	assert_next 2 "redis://localhost:$(redis_port primary)/0"
	assert_next 1 "$STORE/3"
	cd "$redis_dir/primary"
	assert_next 2 redis://%2Fproc%2Fself%2Fcwd%2Fredis.sock/3
}

@test "a large binary value survives, with and without TLS" {
	prepare_tls
	port=$(free_port)
	redis_start "tls-port $port" "${tls[@]}" 'tls-auth-clients no'
	for url in "$STORE" "rediss://127.0.0.1:$port"; do
		head -c 1000000 /dev/urandom >value
		HOLDFAST_TLS_CA=ca.pem paxosctl put --store-timeout 60s -s "$url" key <value
		HOLDFAST_TLS_CA=ca.pem paxosctl get --store-timeout 60s -s "$url" key |
			cmp -n 1000000 - value
	done
}

@test "a malformed URL is a usage error that does not show the password" {
	assert_fails 64 'percent-encode' 'redis://:hunter2/hunter2@127.0.0.1:1'
	assert_fails 64 'unknown parameter' 'redis://127.0.0.1:1?password=hunter2'
	assert_fails 64 'a user but no password' 'redis://hunter2@127.0.0.1:1'
	assert_fails 66 'password_file: no such file' 'redis://127.0.0.1:1?password_file=hunter2'
}

@test "a server that has failed to create its append-only file is refused until it succeeds" {
	redis_start 'appendonly no' 'rdb-key-save-delay 600000000'
	redis_cli primary set application data
	redis_cli primary config set appendonly yes
	persistence_has() { redis_cli primary info persistence | grep "$1"; }
	# The OOM killer ends the process that writes the file.
	kill -9 "$(pgrep -P "$(redis_pid primary)")"
	wait_until 60 persistence_has aof_last_bgrewrite_status:err
	assert_fails 69 'has failed to create its append-only file' "$STORE"
	redis_cli primary config set rdb-key-save-delay 0 appendonly no
	redis_cli primary config set appendonly yes
	wait_until 60 persistence_has aof_last_bgrewrite_status:ok
	assert_next 1 "$STORE"
}

# --- Passwords and ACL users.

@test "the password comes from the URL, a file or REDISCLI_AUTH" {
	redis_start 'requirepass hunter2@/%'
	write_password password 'hunter2@/%'
	REDISCLI_AUTH='hunter2@/%' assert_next 1 "$STORE"
	export REDISCLI_AUTH=another-hunter2
	assert_next 2 "redis://:hunter2%40%2F%25@${STORE#redis://}"
	assert_next 3 "$STORE?password_file=password"
	chmod o+r password
	assert_fails 77 'world-readable' "$STORE?password_file=password"
}

# is_seen VALUE: write the value, and succeed if a watch has printed it into the file `events`.
is_seen()
{
	paxosctl put --store-timeout 60s -s "$STORE" key "$1" && grep "$1" events
}

@test "a running client reads a rotated password from its file" {
	redis_start 'user app on >old-hunter2 ~* +@all'
	write_password password old-hunter2
	url="redis://app@${STORE#redis://}?password_file=password"
	paxosctl watch --store-timeout 60s -s "$url" key >events 2>&1 3>&- 4>&- &
	wait_until 60 is_seen before
	redis_cli primary acl setuser app '>new-hunter2'
	write_password new new-hunter2
	mv new password
	redis_cli primary acl setuser app '<old-hunter2'
	redis_cli primary client kill user app
	wait_until 60 is_seen rotated
}

@test "a write that may have run is not repeated because its password has been rotated" {
	redis_start 'user app on >old-hunter2 >new-hunter2 ~* +@all'
	write_password password old-hunter2
	url="redis://app@${STORE#redis://}?password_file=password"
	assert_next 1 "$url"
	redis_cli primary client pause 600000 write
	paxosctl put --store-timeout 60s -s "$url" key value 3>&- 4>&- &
	writer=$!
	is_blocked() { redis_cli primary info clients | grep ^blocked_clients:1; }
	wait_until 60 is_blocked
	write_password password new-hunter2
	redis_cli primary client kill user app
	redis_cli primary client unpause
	assert_job_status "$writer" 120
}

@test "a missing or wrong password is reported" {
	redis_start 'requirepass hunter2'
	assert_fails 77 'hint: set REDISCLI_AUTH' "$STORE"
	assert_fails 77 'wrong password' "redis://:wrong-hunter2@${STORE#redis://}"
}

@test "an error that repeats the password is not quoted" {
	redis_start 'rename-command AUTH ""'
	assert_fails 77 'refused to authenticate' "redis://:hunter2@${STORE#redis://}"
}

@test "nothing runs as the default user or in database 0 after AUTH or SELECT has failed" {
	redis_start 'user app on >hunter2 ~* +@all -select'
	assert_fails 77 'wrong password' "redis://app:wrong-hunter2@${STORE#redis://}"
	assert_fails 77 'the default user has none' "redis://:hunter2@${STORE#redis://}"
	assert_fails 77 'permission denied' "redis://app:hunter2@${STORE#redis://}/1"
	assert_fails 69 'the database does not exist' "$STORE/99"
	[[ $(redis_cli primary info commandstats) != *cmdstat_eval* ]]
}

@test "the ACL rule in the manual is sufficient" {
	manual=$HOLDFAST_SOURCE/man/holdfast-stores.7
	read -ra rule < <(sed -n '/^ACL SETUSER/,/^\.Ed/p' "$manual" |
		sed '$d; s/PASSWORD/hunter2/' | paste -s -d ' ')
	redis_start 'requirepass another-hunter2'
	assert_equal "$(redis_cli primary "${rule[@]}")" OK
	export HOLDFAST_STORE=redis://holdfast@${STORE#redis://}/1 REDISCLI_AUTH=hunter2
	assert_next 1 "$HOLDFAST_STORE"
	dlock --store-timeout 60s name -- true
	assert_equal "$(once --store-timeout 60s key -- echo first)" first
	assert_equal "$(once --store-timeout 60s key -- echo first)" first
	paxosctl put --store-timeout 60s a 1
	paxosctl del --store-timeout 60s a
	paxosctl failover-wait --store-timeout 60s
	assert_equal "$(redis_cli primary acl log | sed -n '/^object$/{n;p}' | sort -u)" \
		'config|get'
}

# bats test_tags=slow
@test "a user that lacks a permission is told so, and changes nothing" {
	redis_start
	for lacking in -evalsha -info -time -zadd resetkeys; do
		redis_cli primary acl setuser app reset on '>hunter2' '~*' +@all "$lacking"
		assert_fails 77 'hint: give the user the ACL rule' \
			"redis://app:hunter2@${STORE#redis://}"
	done
	assert_equal "$(redis_cli primary dbsize)" 0
}

# --- TLS.

# bats test_tags=slow,ci
@test "TLS verifies the server's certificate and name" {
	prepare_tls
	make_ca other
	port=$(free_port)
	url=rediss://127.0.0.1:$port
	redis_start "tls-port $port" "${tls[@]}" 'tls-auth-clients no'
	assert_next 1 "$url" --tls-ca ca.pem
	SSL_CERT_FILE=ca.pem assert_next 2 "$url"
	assert_fails 77 "the server's certificate" "$url"
	assert_fails 77 "the server's certificate" "$url" --tls-ca other.pem
	assert_fails 77 'another name' "rediss://localhost:$port" --tls-ca ca.pem
	assert_fails 69 'use rediss://' "redis://127.0.0.1:$port"
	assert_fails 64 'rediss://' "$STORE" --tls-ca ca.pem
}

@test "a client certificate comes from the options or from holdfast.conf" {
	prepare_tls
	make_certificate ca client client
	port=$(free_port)
	url=rediss://127.0.0.1:$port
	redis_start "tls-port $port" "${tls[@]}"
	assert_fails 77 'certificate' "$url" --tls-ca ca.pem
	assert_next 1 "$url" --tls-ca ca.pem --tls-cert client.pem --tls-key client.key
	dlock -s "$url" --store-timeout 60s --tls-ca ca.pem --tls-cert client.pem \
		--tls-key client.key x -- \
		env -C / -u HOLDFAST_STORE dcount next --store-timeout 60s inherited
	printf 'tls-%s = %s\n' ca "$PWD/ca.pem" cert "$PWD/client.pem" key "$PWD/client.key" \
		>holdfast.conf
	chmod 644 holdfast.conf
	XDG_CONFIG_HOME=$PWD assert_next 2 "$url"
}

# --- Servers that cannot serve.

@test "an unreachable server is named, without the password" {
	assert_fails 69 'store redis://127.0.0.1:1: cannot connect: connection refused' \
		redis://app:hunter2@127.0.0.1:1
}

@test "a server that does not respond is unavailable, because nothing was sent to it" {
	start_fake_server 'b""'
	assert_fails 69 'timed out' "redis://:hunter2@$fake" --store-timeout 3s
}

@test "a write whose reply never arrives has an unknown outcome" {
	start_fake_server 'b"+redis_version:7.0.0\nrole:master\r\n"'
	assert_fails 120 'timed out waiting for a reply' "redis://$fake" --store-timeout 3s
}

# bats test_tags=slow,ci
@test "a replica is refused, also for reads" {
	redis_start
	assert_next 1 "$STORE"
	redis_add_replica replica
	assert_fails 69 'is a read-only replica' "$(redis_url replica)"
	run_tool dcount get --store-timeout 60s -s "$(redis_url replica)" counter
	assert_status 69
}

# bats test_tags=slow
@test "Redis Cluster and a sentinel are not mistaken for a server" {
	redis_start 'cluster-enabled yes' "cluster-port $(free_port)"
	assert_fails 69 'Redis Cluster is not supported' "$STORE"
	if [[ $(redis_cli primary select 1) == *'cluster mode'* ]]; then # not in Valkey 9
		assert_fails 69 'Redis Cluster is not supported' "$STORE/1"
	fi
	redis_add_sentinel sentinel
	assert_fails 69 'hint: add ?sentinel=NAME' "$(redis_url sentinel)"
}

@test "a full disk fails writes, but not reads" {
	trap '' XFSZ # so that the server gets an error instead of this signal
	redis_start 'appendfsync everysec' 'logfile /dev/null'
	assert_next 1 "$STORE"
	prlimit --pid "$(redis_pid primary)" --fsize=0:
	redis_cli primary set unrelated value
	aof_has_failed() { redis_cli primary info persistence | grep aof_last_write_status:err; }
	wait_until 60 aof_has_failed
	assert_fails 74 'cannot write to its disk' "$STORE"
	assert_equal "$(dcount get --store-timeout 60s -s "$STORE" counter)" 1
}

@test "a server with too few replicas says so" {
	redis_start 'min-replicas-to-write 1'
	assert_keeps_failing 69 'too few replicas' "$STORE"
	redis_cli primary config set min-replicas-to-write 0
	assert_next 1 "$STORE"
}

# bats test_tags=slow
@test "a server that is loading or running a long script is unavailable" {
	start_fake_server 'b"-LOADING Redis is loading the dataset in memory\r\n"'
	assert_keeps_failing 69 'still loading' "redis://$fake"
	redis_start 'busy-reply-threshold 1'
	redis_cli primary eval 'while true do end' 0 >/dev/null 3>&- 4>&- &
	is_busy() { redis_cli primary ping | grep BUSY; }
	wait_until 60 is_busy
	assert_keeps_failing 69 'SCRIPT KILL' "$STORE"
}

# bats test_tags=slow
@test "an old, foreign or hostile server is refused" {
	start_fake_server 'b"+redis_version:6.2.14\r\n"'
	assert_fails 69 'Redis 7.0 or later' "redis://$fake"
	start_fake_server 'b"HTTP/1.1 400 Bad Request\r\n\r\n"'
	assert_fails 69 'is this a Redis server?' "redis://$fake"
	start_fake_server 'b"*2147483647\r\n"'
	assert_fails 69 'the reply is too large' "redis://$fake"
	start_fake_server 'b"+" + b"x" * 1000000'
	assert_fails 69 'the reply is too large' "redis://$fake"
}

# --- Sentinel.

# bats test_tags=slow,ci
@test "sentinels name the primary while at least half of them answer" {
	redis_start
	for name in s1 s2 s3; do
		redis_add_sentinel "$name"
	done
	url=$(redis_sentinel_url s1 s2 s3)
	assert_next 1 "$STORE"
	assert_next 2 "$url"
	kill -STOP "$(redis_pid s1)"
	assert_next 3 "$url"
	assert_next 4 "$(redis_sentinel_url s1 s2)"
	redis_kill s1
	assert_next 5 "$url"
	redis_kill s2
	assert_keeps_failing 69 '1 of 3 sentinels named the primary, but 2 must' "$url"
}

# bats test_tags=slow,ci
@test "a sentinel that has missed a failover is overruled" {
	redis_start
	redis_add_server new
	redis_add_sentinel stale
	redis_monitored_port=$(redis_port new) redis_add_sentinel fresh \
		'sentinel config-epoch holdfast 1'
	stale=127.0.0.1:$(redis_port stale) fresh=127.0.0.1:$(redis_port fresh)
	assert_next 1 "redis://$stale,$fresh,127.0.0.1:1?sentinel=holdfast"
	assert_next 2 "redis://$fresh,$stale,127.0.0.1:1?sentinel=holdfast"
	assert_equal "$(redis_cli primary dbsize)" 0
}

@test "the role of the server that the sentinels name is verified" {
	redis_start 'replicaof 127.0.0.1 1'
	redis_add_sentinel sentinel
	assert_keeps_failing 69 \
		"primary ${STORE#redis://}: the sentinels name this server, but it is a" \
		"$(redis_sentinel_url sentinel)"
}

# bats test_tags=slow
@test "a wrong name and a server that is no sentinel are reported" {
	redis_start
	redis_add_sentinel sentinel
	assert_keeps_failing 69 'no primary of that name' "$(redis_url sentinel)?sentinel=other"
	assert_keeps_failing 69 'it is not a sentinel' "$STORE?sentinel=holdfast"
}

# bats test_tags=slow,ci
@test "sentinels have their own login, and use TLS with rediss://" {
	prepare_tls
	tls+=('tls-auth-clients no')
	port=$(free_port) sentinel_port=$(free_port)
	redis_start "tls-port $port" "${tls[@]}" 'requirepass hunter2'
	redis_monitored_port=$port redis_add_sentinel sentinel "tls-port $sentinel_port" \
		"${tls[@]}" 'tls-replication yes' 'requirepass admin-hunter2' \
		'user app on >app-hunter2 +sentinel|master +sentinel|get-master-addr-by-name'
	write_password admin admin-hunter2
	write_password app app-hunter2
	export HOLDFAST_TLS_CA=ca.pem REDISCLI_AUTH=hunter2
	url="rediss://127.0.0.1:$sentinel_port?sentinel=holdfast"
	assert_next 1 "$url&sentinel_password_file=admin"
	assert_next 2 "$url&sentinel_password_file=app&sentinel_user=app"
	assert_fails 77 'a password is required' "$url"
	assert_fails 77 'the password was refused' "$url&sentinel_password_file=app"
}

# Start a watch through the sentinel, and wait until it has delivered a change.
start_watch()
{
	paxosctl watch --store-timeout 60s -s "$(redis_sentinel_url sentinel)" key \
		>events 2>&1 3>&- 4>&- &
	change_is_seen() {
		paxosctl put --store-timeout 60s -s "$STORE" key value && test -s events
	}
	wait_until 60 change_is_seen
}

# bats test_tags=slow,ci
@test "a watch follows the sentinels to another server" {
	redis_start
	redis_add_server new
	redis_add_sentinel sentinel
	start_watch
	redis_kill sentinel
	sed -i "/^sentinel monitor /s/ $(redis_port primary) / $(redis_port new) /" \
		"$redis_dir/sentinel/redis.conf"
	redis_restart sentinel
	has_moved() { redis_cli new info commandstats | grep cmdstat_evalsha; }
	wait_until 60 has_moved
}

# assert_leaves_deposed [LINE...]: a holder, which keeps its connection open, follows the sentinel
# to a server that lacks its lock, long before a renewal is due. Both servers get the lines.
assert_leaves_deposed()
{
	local holder

	redis_start "$@"
	redis_add_server new "$@"
	redis_add_sentinel sentinel
	paxosctl failover-wait --store-timeout 60s -s "$STORE" 1h
	dlock --store-timeout 60s -s "$(redis_sentinel_url sentinel)" --ttl 1h name -- \
		sh -c 'echo $$ >pid; exec tail -f /dev/null' 3>&- 4>&- &
	holder=$!
	wait_until 60 test -s pid
	# One write has both commands, because a failed query would close the holder's connection.
	cat >"/dev/tcp/127.0.0.1/$(redis_port sentinel)" <<-END
		sentinel remove holdfast
		sentinel monitor holdfast 127.0.0.1 $(redis_port new) 1
	END
	wait_until 60 test ! -e "/proc/$(<pid)"
	assert_job_status "$holder" 121
}

# bats test_tags=slow,ci
@test "a holder leaves a deposed primary that still responds" {
	assert_leaves_deposed
}

# bats test_tags=slow,ci
@test "a holder with a password leaves a deposed primary that still responds" {
	export REDISCLI_AUTH=hunter2
	assert_leaves_deposed 'requirepass hunter2'
}

sentinel_connections()
{
	redis_cli sentinel info stats | sed -n 's/^total_connections_received:\([0-9]*\).*/\1/p'
}

# A renewal on a deposed primary would let the lock outlast the new primary's recovery period.
# bats test_tags=slow,ci
@test "a holder with passwords asks the sentinels before every renewal" {
	redis_start 'requirepass hunter2'
	redis_add_sentinel sentinel 'requirepass sentinel-hunter2'
	write_password server hunter2
	write_password sentinel sentinel-hunter2
	url="$(redis_sentinel_url sentinel)&password_file=server&sentinel_password_file=sentinel"
	assert_next 1 "$url"
	before=$(sentinel_connections)
	# The command reads one deadline for the grant, and one for each renewal.
	# shellcheck disable=SC2016 # expanded by the command's shell
	dlock --store-timeout 60s -s "$url" --ttl 3s name -- sh -c 'head -n 9 <&"$DLOCK_LEASE_FD"'
	assert_compare "$(sentinel_connections)" -gt $((before + 9))
}

@test "a running client reads the sentinels' rotated password from its file" {
	redis_start
	redis_add_sentinel sentinel 'user app on >old-hunter2 +@all'
	write_password password old-hunter2
	url="$(redis_sentinel_url sentinel)&sentinel_user=app&sentinel_password_file=password"
	paxosctl watch --store-timeout 60s -s "$url" key >events 2>&1 3>&- 4>&- &
	wait_until 60 is_seen before
	redis_cli sentinel acl setuser app '>new-hunter2'
	write_password new new-hunter2
	mv new password
	redis_cli sentinel acl setuser app '<old-hunter2'
	redis_cli primary client kill type normal
	wait_until 60 is_seen rotated
}

# bats test_tags=slow,ci
@test "a holder that is cut off from the sentinels loses its lock" {
	redis_start
	redis_add_sentinel sentinel
	# shellcheck disable=SC2016 # expanded by the command's shell
	dlock --store-timeout 60s -s "$(redis_sentinel_url sentinel)" --ttl 5s name -- \
		sh -c 'echo $$ >pid; exec tail -f /dev/null' 3>&- 4>&- &
	holder=$!
	wait_until 60 test -s pid
	redis_kill sentinel
	wait_until 60 test ! -e "/proc/$(<pid)"
	redis_restart sentinel # so that the holder can clean up
	wait "$holder" || status=$?
	[ "$status" -eq 121 ]
}

@test "stores: root does not read a Redis password through another user's link" {
	needs_root
	(umask 077 && echo s3cret >secret)
	mkdir theirs
	ln -s "$PWD/secret" theirs/password
	chown -hR nobody theirs
	run_tool dcount get --store 'redis://127.0.0.1:1?password_file=theirs/password' x
	assert_status 77
	assert_stderr_has 'cannot read password_file'
}

@test "redis store: once does not start a command while the store is recovering" {
	redis_start
	paxosctl failover-wait -s "$STORE" --store-timeout 60s 1h
	redis_restart primary
	run -69 once -s "$STORE" --store-timeout 60s --no-wait k -- touch ran
	assert_output_has 'k: not run: '
	[ ! -e ran ]
}
