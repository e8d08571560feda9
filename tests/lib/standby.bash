# shellcheck shell=bash
# A standby of the PostgreSQL server of databases.bash, which takes over the primary's address when
# it is promoted. Load it after databases: `load ../../lib/standby`.
# shellcheck disable=SC2154 # set by databases.bash

# is_true pg|my QUERY
is_true()
{
	[[ $("$1" "$2") == [t1] ]]
}

start_standby()
{
	rm -rf "$db_dir/standby"
	(cd / && as_server "$pg_bin/pg_basebackup" -d "${pg_address#pg:}" -D "$db_dir/standby" \
		--write-recovery-conf --checkpoint=fast --no-sync --no-manifest)
	(cd / && as_server "$pg_bin/postgres" -D "$db_dir/standby" -c listen_addresses= \
		-c unix_socket_directories="$db_dir" -c port=5440 -c fsync=off \
		-c shared_buffers=32MB) >>"$db_dir/standby.log" 2>&1 3>&- 4>&- &
	standby_pid=$!
}

stop_standby()
{
	kill -INT "$(head -n 1 "$db_dir/standby/postmaster.pid")"
	wait "$standby_pid"
	standby_pid=
}

# The standby receives everything up to now, and nothing later.
cut_replication()
{
	local query

	query="select pg_last_wal_replay_lsn() >= '$(pg 'select pg_current_wal_flush_lsn()')'"
	pg_address=${pg_address/5439/5440} wait_until 60 is_true pg "$query"
	stop_standby
}

# The primary must be down (crash_and_hold).
promote()
{
	rm -rf "$db_dir/pg"
	mv "$db_dir/standby" "$db_dir/pg"
	: >"$db_dir/pg/postgresql.auto.conf"
	resume pg
	wait_for pg
	is_true pg 'select pg_promote()'
}
