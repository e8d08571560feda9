#!/usr/bin/env bats
# With each option file, tpc-coord must reach the server that the program mariadb reaches, as the
# same user, or else refuse the file. Both servers, a and b, have a socket and a TCP port.
# shellcheck disable=SC2154 # set by run and by databases.bash
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases

# start_server NAME ADDRESS
start_server()
{
	local port

	port=$(free_port)
	start_databases --skip-networking=0 --bind-address="$2" --port="$port"
	my "create database books; create table books.seen(login text);
		create table books.server(name text); insert into books.server values ('$1');
		create user clerk identified by 'p#1 x'; create user other identified by 'word';
		grant all on *.* to clerk, other"
	export "$1_dir=$db_dir" "$1_port=$port"
}

setup_file()
{
	start_server a 127.0.0.1
	start_server b 127.0.0.2
}

teardown_file()
{
	touch "$a_dir/stop"
	kill -KILL "$(<"$a_dir/my.pid")"
	kill -QUIT "$(<"$a_dir/pg.pid")"
	stop_databases
	rm -rf "$a_dir"
}

setup()
{
	setup_directory
	login='user=clerk|password="p#1 x"|database=books|ssl-verify-server-cert=0'
	on_a="socket=$a_dir/my.sock"
	on_b="host=127.0.0.2|port=$b_port"
}

# commit LINES: write my.cnf, whose lines are separated by |, and record the user on its server.
commit()
{
	tr '|' '\n' <<<"$1" >my.cnf
	run_tool tpc-coord run --log log -t 10m - <<-'END'
		shop mysql:my.cnf
		 insert into seen select concat(name, ' ', current_user()) from server
	END
	seen=$(for dir in "$a_dir" "$b_dir"; do
		db_dir=$dir my 'select * from books.seen; delete from books.seen'
	done)
}

# agrees SERVER LINES
agrees()
{
	local reached

	commit "$2"
	reached=$(mariadb --defaults-file=my.cnf -N -B \
		-e "select concat(name, ' ', current_user()) from server")
	[[ $reached == "$1 "* ]] || fail "$2: mariadb reached $reached"
	[ "$seen" = "$reached" ] ||
		fail "$2: mariadb reached $reached, but tpc-coord '$seen'" "$(show_run)"
}

# refuses MESSAGE LINES
refuses()
{
	commit "$2"
	[[ $status != 0 && -z $seen ]] || fail "$2: reached '$seen'"
	assert_stderr_has "$1"
}

@test "option files: the address selects the server that mariadb reaches" {
	agrees a "[client]|$login|$on_a"
	agrees b "[client]|$login|$on_b"
	agrees b "[client]|$login|$on_a|$on_b"
	agrees b "[client]|$login|socket=$b_dir/my.sock|host=localhost|port=$a_port"
	agrees a "[client]|$login|socket=$b_dir/my.sock|host=localhost|port=$a_port|protocol=tcp"
	agrees a "[client]|$login|protocol=TCP|socket=$b_dir/my.sock|port=$a_port"
	agrees b "[client]|$login|protocol=tcp|port=$a_port|socket=$b_dir/my.sock|protocol=socket"
	agrees a "[client]|$login|$on_b|host=localhost|$on_a"
	agrees a "[client]|$login|$on_b|host=|$on_a"
}

@test "option files: groups, spellings and includes mean what they mean to mariadb" {
	mkdir conf.d
	printf '%s\n' '[client]' host=127.0.0.2 port=1 >conf.d/1.cnf
	printf '%s\n' '[client]' "port=$b_port" >conf.d/2.cnf
	printf '%s\n' '[client]' port=2 >conf.d/3.txt
	agrees b "[client]|$login|$on_a|!includedir $PWD/conf.d"
	agrees a "[client]|$login|!include $PWD/conf.d/1.cnf|host=localhost|$on_a"
	agrees a "[client]|$login|$on_a|!include $PWD/missing.cnf"
	agrees b "[client]|$login|$on_a|[client-server]|$on_b"
	agrees b "[client-mariadb]|$login|$on_b|[mysqld]|port=1"
	agrees b "[Client] # all|$login|$on_a| loose_host = '127.0.0.2'|port	=\"$b_port\""
	agrees a "[client]|$login|$on_a|[ client ]|$on_b"
	agrees b "[mysql]|host=127.0.0.1|port=$a_port|[client]|$login|$on_b"
	agrees a "[client]|$login|$on_a|#host=127.0.0.2|; port=$b_port"
	agrees b "[client]"$'\r'"|$login|$on_a|host=127.0.0.2"$'\r'"|port=$b_port"$'\r'
	agrees a "[client]|$login|$on_a|user=other|password=word#comment"
	agrees a "[client]|$login|$on_a|password='p#1\\sx'"
}

@test "option files: those of Debian and of mysqldump work" {
	agrees a "# Generated|[client]|host     = localhost|$login|$on_a|[mysql_upgrade]|$on_b"
	agrees b "[client]|$login|$on_b|max_allowed_packet=64M|[mysqldump]|quick|host=x"
	agrees b "[mysql]|auto-rehash|$on_b|[client]|$login|$on_b|compress|connect-timeout=600"
}

@test "option files: a file that could lead to another server than mariadb's is refused" {
	refuses 'host is set under [mysql]' "[client]|$login|$on_a|[mysql]|$on_b"
	refuses 'host is set under' "[client]|$login|$on_a|host=localhost|[mysql]|$on_b"
	refuses 'full name of proto' "[client]|$login|$on_a|port=$a_port|proto=tcp"
	refuses 'port is set under' \
		"[client]|$login|host=127.0.0.1|[mariadb-client]|port=$a_port"
	refuses 'line 1: expected a group' "$on_b|[client]|$login|$on_a"
	refuses 'line 2: port must be' "[client]|port=${b_port}x|$login|$on_a"
	refuses 'no group [client]' "[mysqldump]|$login|$on_b"
	run ! tpc-coord run --log log - <<<$'shop mysql:/dev/null\n select 1'
	assert_output_has 'must be a regular file'
}

@test "option files: an include or a line that may name another server is never skipped" {
	local local_server="[client]|$login|$on_a"

	mkdir conf.d empty.d
	tr '|' '\n' <<<"[client]|$on_b" >conf.d/b.cnf
	HOME=$PWD refuses 'cannot begin with ~' "$local_server|!include ~/conf.d/b.cnf"
	HOME=$PWD refuses 'cannot begin with ~' "$local_server|!includedir ~/conf.d"
	refuses 'or contain #' "$local_server|!include $PWD/conf.d/b.cnf # production"
	refuses "cannot read $PWD/missing.d" "$local_server|!includedir $PWD/missing.d"
	refuses "cannot read $PWD/missing.d" "$local_server|?includedir $PWD/missing.d"
	refuses 'expected !include' "$local_server|?include $PWD/conf.d/b.cnf"
	refuses 'line 7: expected NAME or NAME=VALUE' "$local_server|host: 127.0.0.2"
	agrees a "$local_server|!includedir $PWD/empty.d/"
	commit "$local_server|?includedir $PWD/conf.d" # older versions of mariadb lack it
	[[ $seen == 'b '* ]] || fail "reached '$seen'" "$(show_run)"
}

@test "option files: a remote MariaDB 11.4 proves its automatic certificate with the password" {
	[[ $(my 'select version()') =~ ^(11\.([4-9]|[1-9][0-9])|1[2-9]).*MariaDB ]] ||
		skip 'needs MariaDB 11.4 or later'
	agrees b "[client]|$login|$on_b|ssl-verify-server-cert"
	refuses 'requires verified TLS' "[client]|$login|$on_b|ssl-mode=REQUIRED"
	refuses 'requires verified TLS' \
		"[client]|$login|host=127.0.0.1|port=$a_port|ssl-verify-server-cert"
}
