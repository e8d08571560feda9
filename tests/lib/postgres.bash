# shellcheck shell=bash
# PostgreSQL servers for tests of the postgres:// store. Load it after common: `load
# ../../lib/postgres`.
#
#	postgres_start [SETTING=VALUE...]   start a durable server named "primary", and set STORE
#	postgres_stop                       stop all servers and PgBouncer, and delete their files
#	postgres_sql SQL [NAME]             run SQL as the superuser, in the database of STORE
#	postgres_psql URL [OPTION...]       run psql with unaligned output
#	postgres_request VERB [FIELD...]    send a request to STORE as psql, and print the reply
#	postgres_expect PATTERN VERB...     assert that the reply to a request matches PATTERN
#	postgres_set SETTING VALUE [NAME]   change a setting, and wait until new sessions have it
#	postgres_reset                      drop the store, so that its next use is its first
#	postgres_url NAME...                print the URL of one or more servers
#	postgres_kill [NAME]                kill -9 all processes of a server
#	postgres_shut_down [NAME]           shut a server down cleanly
#	postgres_resume [NAME]              start a server that was killed or shut down
#	postgres_restart [NAME]             shut a server down cleanly, and start it again
#	postgres_add_standby NAME           start an asynchronous standby of the primary
#	postgres_catch_up NAME              wait until a standby has replayed all changes
#	postgres_promote NAME
#	postgres_add_pgbouncer              start PgBouncer in transaction mode; set PGBOUNCER_STORE
#
# NAME defaults to "primary". STORE logs in without a password as the unprivileged role "app", which
# owns the database "app". The data directory of a server is $POSTGRES_DIR/NAME, and its log is
# $POSTGRES_DIR/NAME.log. Set POSTGRES_BIN to test a version other than the newest one installed.

POSTGRES_BIN=${POSTGRES_BIN:-$(dirname "$(command -v initdb)")}

postgres_start()
{
	# The path must be short enough for a socket and accessible to the servers' user.
	POSTGRES_DIR=$(mktemp -d /tmp/holdfast-pg.XXXXXX)
	export POSTGRES_DIR POSTGRES_BIN
	chmod 755 "$POSTGRES_DIR"
	[ "$(id -u)" -ne 0 ] || chown nobody: "$POSTGRES_DIR"
	postgres_create_primary || return 1
	printf '%s\n' "listen_addresses='127.0.0.1'" "unix_socket_directories='$POSTGRES_DIR'" \
		shared_buffers=32MB dynamic_shared_memory_type=mmap wal_keep_size=64MB jit=off \
		"$@" >>"$POSTGRES_DIR/primary/postgresql.conf"
	postgres_start_on_free_port primary || return 1
	STORE=$(postgres_url primary)
	export STORE
}

# Create the primary's data directory. initdb is slow, so a run of bats keeps a copy of the result.
postgres_create_primary()
{
	local data=$POSTGRES_DIR/primary copy=${BATS_RUN_TMPDIR:-$POSTGRES_DIR}/postgres-template

	if [ -d "$copy" ]; then
		cp -a "$copy" "$data"
		return
	fi
	{
		(postgres_exec "$POSTGRES_BIN/initdb" -D "$data" -U postgres -A trust -E UTF8 \
			--locale=C --no-sync --wal-segsize=1) &&
			printf '%s\n' 'CREATE ROLE app LOGIN' 'CREATE DATABASE app OWNER app' |
			(postgres_exec "$POSTGRES_BIN/postgres" --single -F -D "$data" postgres)
	} >"$data.log" 2>&1 || fail 'initdb failed' "$(cat "$data.log")" || return 1
	[ -n "${BATS_RUN_TMPDIR:-}" ] || return 0
	cp -a "$data" "$copy.$BASHPID"
	mv -T "$copy.$BASHPID" "$copy" 2>/dev/null || rm -rf "$copy.$BASHPID"
}

# postgres_exec COMMAND...: replace the shell with COMMAND, run as the servers' user.
postgres_exec()
{
	cd / && exec 3>&- 4>&- && exec_as_server "$POSTGRES_DIR" "$@"
}

# Start a server or PgBouncer for the first time. Retry if another process takes the port first.
postgres_start_on_free_port()
{
	for _ in 1 2 3 4 5; do
		free_port >"$POSTGRES_DIR/$1.port"
		postgres_launch "$1" && return 0
	done
	fail "$1 does not start" "$(tail -n 20 "$POSTGRES_DIR/$1.log")"
}

# Start a server or PgBouncer on its port, and wait until it accepts connections or has exited.
postgres_launch()
{
	local base=$POSTGRES_DIR/$1 port
	local -a command

	port=$(cat "$base.port")
	command=("$POSTGRES_BIN/postgres" -D "$base" -p "$port")
	if [ "$1" = pgbouncer ]; then
		sed -i "s/^listen_port.*/listen_port = $port/" "$base.ini"
		command=(pgbouncer "$base.ini")
	fi
	# The outer subshell keeps the server out of the caller's jobs, so that `wait` ignores it.
	(
		(postgres_exec "${command[@]}") >>"$base.log" 2>&1 </dev/null 3>&- 4>&- &
		echo "$!" >"$base.pid"
	)
	wait_until 120 postgres_is_ready_or_gone "$1" "$port" && ! postgres_is_gone "$1"
}

postgres_is_ready_or_gone()
{
	postgres_is_gone "$1" || "$POSTGRES_BIN/pg_isready" -h "$POSTGRES_DIR" -p "$2" -U app
}

# Succeed if the main process of a server has exited. A zombie counts as exited.
postgres_is_gone()
{
	postgres_have_exited "$(cat "$POSTGRES_DIR/$1.pid")"
}

postgres_have_exited()
{
	local pid

	for pid; do
		! grep -qs '^State:.[^Z]' "/proc/$pid/status" || return 1
	done
}

postgres_stop()
{
	local file

	[ -d "${POSTGRES_DIR:-}" ] || return 0
	for file in "$POSTGRES_DIR"/*.pid; do
		[ -e "$file" ] || continue
		# Unlike SIGKILL, SIGQUIT lets a server remove its shared memory segment.
		postgres_signal "$(basename "$file" .pid)" QUIT
	done
	rm -rf "$POSTGRES_DIR"
}

# postgres_signal NAME SIGNAL: signal the main process of a server, and wait until it has exited.
postgres_signal()
{
	local pid signal=$2

	pid=$(cat "$POSTGRES_DIR/$1.pid")
	[ "$1" != pgbouncer ] || signal=KILL
	kill "-$signal" "$pid" 2>/dev/null || :
	kill -CONT "$pid" 2>/dev/null || :
	wait_until 120 postgres_have_exited "$pid" && rm "$POSTGRES_DIR/$1.pid"
}

postgres_kill()
{
	local name=${1:-primary} pid
	local -a children

	pid=$(cat "$POSTGRES_DIR/$name.pid")
	kill -STOP "$pid" # so that it starts no more children
	mapfile -t children < <(pgrep -P "$pid")
	kill -KILL "$pid" "${children[@]}" 2>/dev/null || :
	wait_until 120 postgres_have_exited "$pid" "${children[@]}" || return 1
	# A server does not start while its lock files name a process, even a zombie.
	rm -f "$POSTGRES_DIR/$name.pid" "$POSTGRES_DIR/$name/postmaster.pid" \
		"$POSTGRES_DIR/.s.PGSQL.$(cat "$POSTGRES_DIR/$name.port").lock"
}

postgres_shut_down()
{
	postgres_signal "${1:-primary}" INT
}

postgres_resume()
{
	local name=${1:-primary}

	# The port may be in use for a moment, as the local port of some other connection.
	for _ in 1 2 3 4 5; do
		postgres_launch "$name" && return 0
	done
	fail "$name does not start" "$(tail -n 20 "$POSTGRES_DIR/$name.log")"
}

postgres_restart()
{
	postgres_shut_down "$@" && postgres_resume "$@"
}

postgres_url()
{
	local name hosts=

	for name; do
		hosts+=,127.0.0.1:$(cat "$POSTGRES_DIR/$name.port")
	done
	echo "postgres://app@${hosts#,}/app"
}

postgres_psql()
{
	"$POSTGRES_BIN/psql" -XqAt -v ON_ERROR_STOP=1 -d "$@"
}

postgres_sql()
{
	local port

	port=$(cat "$POSTGRES_DIR/${2:-primary}.port")
	postgres_psql "host=$POSTGRES_DIR port=$port user=postgres dbname=app" -c "$1"
}

# The reply is one line without its REVISION. The request's SEEN is $SEEN, or 0.
postgres_request()
{
	local fields

	printf -v fields ',"%s"' "${SEEN:-0}" "$@"
	postgres_psql "$STORE" -c "SELECT string_agg(encode(field, 'escape'), ' ')
		FROM unnest(holdfast.request_v1('{${fields#,}}')) WITH ORDINALITY AS f (field, n)
		WHERE n <> 2"
}

postgres_expect()
{
	local reply

	reply=$(postgres_request "${@:2}")
	# shellcheck disable=SC2053 # a pattern
	[[ $reply == $1 ]] || fail "request: ${*:2}" "expected: $1" "reply: $reply"
}

postgres_set()
{
	postgres_sql "ALTER SYSTEM SET $1 = '$2'" "${3:-primary}"
	postgres_is_true 'pg_reload_conf()' "${3:-primary}"
	wait_until 120 postgres_is_true "current_setting('$1') = '$2'" "${3:-primary}"
}

postgres_reset()
{
	postgres_sql 'SET client_min_messages = warning; DROP SCHEMA IF EXISTS holdfast CASCADE'
}

# The standby's application_name is NAME, for use in synchronous_standby_names.
postgres_add_standby()
{
	local port

	port=$(cat "$POSTGRES_DIR/primary.port")
	(postgres_exec "$POSTGRES_BIN/pg_basebackup" -D "$POSTGRES_DIR/$1" --write-recovery-conf \
		--checkpoint=fast --no-sync --no-manifest \
		-d "host=$POSTGRES_DIR port=$port user=postgres application_name=$1") || return 1
	postgres_start_on_free_port "$1" && postgres_catch_up "$1"
}

postgres_catch_up()
{
	local position

	position=$(postgres_sql 'SELECT pg_current_wal_flush_lsn()')
	wait_until 120 postgres_is_true "pg_last_wal_replay_lsn() >= '$position'" "$1"
}

# postgres_is_true EXPRESSION [NAME]
postgres_is_true()
{
	assert_equal "$(postgres_sql "SELECT $1" "${2:-primary}")" t
}

postgres_promote()
{
	postgres_is_true 'pg_promote(true, 120)' "$1"
}

# The pool is smaller than most tests' number of clients, so that clients share sessions.
postgres_add_pgbouncer()
{
	echo '"app" ""' >"$POSTGRES_DIR/pgbouncer.users"
	cat >"$POSTGRES_DIR/pgbouncer.ini" <<-END
		[databases]
		* = host=$POSTGRES_DIR port=$(cat "$POSTGRES_DIR/primary.port")
		[pgbouncer]
		listen_addr = 127.0.0.1
		listen_port = 0
		unix_socket_dir = $POSTGRES_DIR
		auth_type = trust
		auth_file = $POSTGRES_DIR/pgbouncer.users
		pool_mode = transaction
		default_pool_size = 3
		max_client_conn = 500
		server_round_robin = 1
		server_login_retry = 1
	END
	postgres_start_on_free_port pgbouncer || return 1
	PGBOUNCER_STORE=$(postgres_url pgbouncer)
	export PGBOUNCER_STORE
}
