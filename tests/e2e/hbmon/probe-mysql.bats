#!/usr/bin/env bats
# A mysql:// probe on another host than its server, which is MariaDB, or MySQL with TEST_MYSQLD.
# shellcheck disable=SC2154 # set by run and by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/hosts

teardown()
{
	[ "${#host_pid[@]}" = 0 ] || stop_hosts
	stop_databases
}

# start_server [OPTION...]: start a server on the host db, which bans the host app after two errors,
# and set server to its address. The server exempts loopback, and hosts without a name.
start_server()
{
	start_hosts db app
	server=${host_address[db]}
	echo "${host_address[app]} app" >hosts
	unshare -m mount --bind hosts /etc/hosts || skip_denied namespaces
	db_dir=$(mktemp -d /tmp/holdfast-db.XXXXXX)
	chown nobody "$db_dir"
	printf '%s\n' '[client]' "socket=$db_dir/my.sock" user=root >"$db_dir/my.cnf"
	make_my
	TMPDIR=$db_dir exec_on db unshare -m \
		sh -c 'mount --bind hosts /etc/hosts && exec "$@"' - \
		"${TEST_MYSQLD:-$(server_program "$db_dir" mariadbd)}" --no-defaults --user=nobody \
		--datadir="$db_dir/my" --socket="$db_dir/my.sock" --innodb-buffer-pool-size=32M \
		--loose-mysqlx=off --max-connect-errors=2 "$@" \
		>"$db_dir/my.log" 2>&1 3>&- 4>&- &
	echo "$!" >"$db_dir/my.pid"
	wait_for my
}

passes_without_ban()
{
	for _ in 1 2 3 4 5; do
		run -0 on app hbmon probe --once -t 60 "mysql://app:s3cret@$server/shop"
	done
}

is_banned()
{
	on app hbmon probe --once -t 60 "mysql://app:s3cret@$1" | grep 'CRITICAL.*error 1129: '
}

# bats test_tags=slow,ci
@test "hbmon: a mysql:// probe never gets its host banned, and a tcp:// probe is warned about" {
	start_server
	run -2 on app hbmon probe --once -t 60 "mysql://app:s3cret@$server"
	assert_output_has 'error 1130: '
	my "create user app identified by 's3cret'"
	my "$(per_server 'flush hosts' 'truncate performance_schema.host_cache')"
	passes_without_ban
	run -0 on app hbmon wait --rise 5 --interval 10ms "$server:3306"
	assert_output_has "use mysql://USER@$server:3306"
	wait_until 60 is_banned "$server"

	printf '%s\n' '[probe db]' "target = tcp://$server:3306" >hbmon.conf
	run -0 hbmon watch --config hbmon.conf --check-config
	assert_equal "$(grep -c 'use mysql://' <<<"$output")" 1
}

# bats test_tags=slow,ci
@test "hbmon: a mysql:// probe logs in without TLS, and skips addresses that do not accept it" {
	start_server "$(per_server --skip-ssl --tls-version=)"
	my "create user app identified by 's3cret'"
	passes_without_ban
	printf '%s many\n' ::1 127.0.0.1 "$server" >>hosts
	run -0 on app unshare -m sh -c 'mount --bind hosts /etc/hosts &&
		hbmon probe --once -t 60 mysql://app:s3cret@many'
}
