#!/usr/bin/env bats
# The logins of mysql:// checks never take a server away from its application. The server is
# MariaDB, or MySQL with TEST_MYSQLD, which then also has the plugin connection_control.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and by the libraries
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/hbmon
load ../../lib/tls

[ -z "${TEST_LIBMARIADB:-}" ] || export LD_LIBRARY_PATH=$TEST_LIBMARIADB

setup_file()
{
	certificates=$(mktemp -d /tmp/holdfast-tls.XXXXXX)
	port=$(free_port)
	export certificates port
	(cd "$certificates" && make_ca ca && make_certificate ca server localhost DNS:localhost)
	chmod -R a+rX "$certificates"
	start_databases --skip-networking=0 --bind-address=127.0.0.1 --port="$port" \
		--ssl-cert="$certificates/server.pem" --ssl-key="$certificates/server.key" \
		"$(per_server --max-password-errors=3 --plugin-load-add=connection_control.so)"
	[ -n "${TEST_MYSQLD:-}" ] ||
		my "delete from mysql.global_priv where user = ''; flush privileges"
}

teardown_file()
{
	stop_databases
	rm -rf "$certificates"
}

teardown()
{
	end_jobs "${pids[@]}"
	free_server
	[ -z "${TEST_MYSQLD:-}" ] || my 'set global offline_mode = off'
}

# add_user NAME [CLAUSE]: create an account that three wrong passwords lock, and set url.
add_user()
{
	my "create user $1 identified by 's3c/ret' ${2:-}
		$(per_server '' 'failed_login_attempts 3 password_lock_time 1')"
	url=mysql://$1:s3c%2Fret@127.0.0.1:$port/missing
}

can_log_in()
{
	mariadb --no-defaults -h 127.0.0.1 -P "$port" -u "$1" -ps3c/ret -e "${2:-select 1}"
}

failed_logins()
{
	my "show global status like 'Aborted_connects'" | cut -f 2
}

delayed_logins()
{
	my "show global status like 'Connection_control_delay_generated'" | cut -f 2
}

# watch_urls URL...: start a monitor that checks them all the time, as db1, db2 and so on.
watch_urls()
{
	for ((i = 1; i <= $#; i++)); do
		printf '%s\n' "[probe db$i]" "target = ${!i}" 'interval = 10ms' \
			'timeout = 1m' 'fall = 10'
	done >hbmon.conf
	chmod 600 hbmon.conf
	mkdir state
	watch --config hbmon.conf --state state
}

@test "hbmon: a mysql:// check logs in with TLS, needs no database, and never counts as failed" {
	local before

	add_user secure 'require ssl'
	before=$(failed_logins)
	for _ in 1 2 3 4 5 6 7; do
		run -0 hbmon wait --check-timeout 1m "$url"
		[[ $output != *warning* ]]
	done
	for url in "jdbc:mysql://localhost:$port/shop?user=secure&password=s3c%2Fret" \
		"trilogy://secure:s3c%2Fret@localhost/shop?socket=$db_dir/my.sock"; do
		run -0 hbmon probe --once -t 60 "$url"
		assert_output_has 'accepting logins'
	done
	assert_equal "$(failed_logins)" "$before"
}

@test "hbmon: the account of the manual is enough for a monitor" {
	my "$(grep '^CREATE USER' "$HOLDFAST_SOURCE/man/hbmon-probe.1" | sed s/PASSWORD/s3cret/)"
	hbmon probe --once -t 60 "mysql://hbmon:s3cret@127.0.0.1:$port"
}

@test "hbmon: an old password fails a monitor after one login, and does not lock the account" {
	local before

	add_user monitored
	before=$(failed_logins)
	url=${url/s3c/s3cold}
	watch_urls "$url" "$url-too" "$url?ssl=1"
	for name in db1 db2 db3; do
		wait_until 60 has "$name" down refused
	done
	assert_equal "$(failed_logins)" $((before + 1))
	can_log_in monitored
	run ! grep -E 'monitored|s3c' events log
}

@test "hbmon: an old password passes a wait with one warning, but not hbmon live" {
	add_user awaited
	url=${url/s3c/s3cold}
	run -0 hbmon wait --rise 10 --interval 10ms --check-timeout 1m "$url" -- echo started
	assert_equal "$(grep -c 'warning: .* refuses the login: error 1045' <<<"$output")" 1
	assert_output_has started
	can_log_in awaited
	run -1 hbmon live --interval 10ms -t 1m "$url"
	can_log_in awaited
}

@test "hbmon: a refused login is repeated after five minutes" {
	local before

	needs_program faketime
	before=$(failed_logins)
	echo +0 >offset
	FAKETIME_TIMESTAMP_FILE=$PWD/offset FAKETIME_NO_CACHE=1 \
		LD_PRELOAD=$(faketime now printenv LD_PRELOAD) \
		watch_urls "mysql://late:s3c%2Fret@127.0.0.1:$port"
	wait_until 60 has db1 down refused
	add_user late
	assert_equal "$(failed_logins)" $((before + 1))
	echo +5m >offset.new
	mv offset.new offset
	wait_until 60 is_back db1
}

is_full()
{
	assert_equal "$(my 'show processlist' | grep -c 'sleep(600)')" 10
}

# fill_server USER: use up all connections, except the one that is reserved for root.
fill_server()
{
	for _ in {1..10}; do
		mariadb --no-defaults -h 127.0.0.1 -P "$port" -u "$1" -ps3c/ret \
			-e 'select sleep(600)' &>/dev/null 3>&- 4>&- &
		pids+=("$!")
	done
	wait_until 60 is_full
	my 'set global max_connections = 10'
}

# Root's previous connection may still be closing.
free_server()
{
	wait_until 60 my 'set global max_connections = 151'
}

@test "hbmon: a full MariaDB fails a wait, which ends once a connection is free" {
	local waiter

	[ -z "${TEST_MYSQLD:-}" ] || skip 'only MariaDB may be asked again'
	add_user crowded
	fill_server crowded
	hbmon wait -w 5m --check-timeout 1m "$url" 2>log 3>&- 4>&- &
	waiter=$!
	wait_until 60 grep 'waiting for.*error 1040' log
	free_server
	wait "$waiter"
	run ! grep warning log
}

@test "hbmon: a monitor leaves the last connection of a full MySQL to root" {
	local before

	[ -n "${TEST_MYSQLD:-}" ] || skip 'only MySQL has connection_control'
	add_user crowded
	before=$(delayed_logins)
	fill_server crowded
	watch_urls "$url"
	wait_until 60 has db1 down refused
	grep 'error 1040' events
	free_server
	assert_equal "$(delayed_logins)" "$before"
	can_log_in crowded
}

@test "hbmon: offline mode fails a monitor after one login, and the application can return" {
	local before

	[ -n "${TEST_MYSQLD:-}" ] || skip 'only MySQL has an offline mode'
	add_user offline
	my 'set global offline_mode = on'
	before=$(failed_logins)
	watch_urls "$url"
	wait_until 60 has db1 down refused
	grep 'offline mode' events
	assert_equal "$(failed_logins)" $((before + 1))
	my 'set global offline_mode = off'
	can_log_in offline
}

@test "hbmon: logins that connection_control delays do not pile up, and a wait outlasts one" {
	local before

	[ -n "${TEST_MYSQLD:-}" ] || skip 'only MySQL has connection_control'
	my "create user slowed identified by 's3c/ret'"
	for _ in 1 2 3; do
		run ! mariadb --no-defaults -h 127.0.0.1 -P "$port" -u slowed -pwrong -e 'select 1'
	done
	before=$(delayed_logins)
	run -0 hbmon wait --check-timeout 300ms --interval 10ms -w 5m \
		"mysql://slowed:s3c%2Fret@127.0.0.1:$port" # the delay is a second
	[[ $output != *warning* ]]
	assert_equal "$(delayed_logins)" $((before + 1))
	can_log_in slowed
}
