# shellcheck shell=bash
# Redis servers and sentinels for tests. Load it after common: `load ../../lib/redis`.
#
#	setup() { setup_directory; redis_start; }      or in setup_file
#	teardown() { redis_stop; }
#
#	redis_start [LINE...]              start the server "primary", and set $STORE to its URL
#	redis_add_server NAME [LINE...]    start another, independent server
#	redis_add_replica NAME [LINE...]   start a replica of "primary", and wait for its sync
#	redis_add_sentinel NAME [LINE...]  start a sentinel that monitors "primary" as "holdfast"
#	redis_url NAME                     print redis://127.0.0.1:PORT
#	redis_sentinel_url NAME...         print the URL of the store behind these sentinels
#	redis_port NAME, redis_pid NAME
#	redis_cli NAME COMMAND...          run a command as the default user
#	redis_kill NAME                    kill -9
#	redis_shutdown NAME                shut down cleanly
#	redis_restart NAME [LINE...]       kill -9 if it is running, and start it on the same port
#	redis_stop                         kill all servers and sentinels
#
# A LINE is a line of redis.conf, such as 'appendfsync everysec'. It overrides the defaults, which
# make a server durable. The files of a server are in $redis_dir/NAME. redis_cli takes the password
# from a requirepass LINE.

redis_start()
{
	redis_add_server primary "$@" || return 1
	STORE=$(redis_url primary)
	export STORE
}

redis_add_server()
{
	redis_configure "$1" 'appendonly yes' 'appendfsync always' 'save ""' \
		'repl-diskless-sync-delay 0' "${@:2}"
	redis_launch "$1"
}

redis_add_replica()
{
	redis_add_server "$1" "replicaof 127.0.0.1 $(redis_port primary)" "${@:2}" &&
		wait_until 60 redis_is_in_sync "$1"
}

# The sentinel starts no failover by itself, so a slow host cannot cause one. Ask for one with
# `redis_cli NAME sentinel failover holdfast`, or pass a shorter down-after-milliseconds. Set
# redis_monitored_port to monitor another server.
redis_add_sentinel()
{
	local port=${redis_monitored_port:-$(redis_port primary)}

	redis_configure "$1" "sentinel monitor holdfast 127.0.0.1 $port 1" \
		'sentinel down-after-milliseconds holdfast 600000' "${@:2}"
	touch "$redis_dir/$1/is-sentinel"
	redis_launch "$1"
}

redis_url()
{
	echo "redis://127.0.0.1:$(redis_port "$1")"
}

redis_sentinel_url()
{
	local name hosts=

	for name; do
		hosts+=,127.0.0.1:$(redis_port "$name")
	done
	echo "redis://${hosts#,}?sentinel=holdfast"
}

redis_port()
{
	echo "$(<"$redis_dir/$1/port")"
}

redis_pid()
{
	echo "$(<"$redis_dir/$1/pid")"
}

redis_cli()
{
	local password

	password=$(sed -n 's/^requirepass "\?\([^"]*\)"\?$/\1/p' "$redis_dir/$1/redis.conf" |
		tail -n 1)
	env -u REDISCLI_AUTH ${password:+"REDISCLI_AUTH=$password"} \
		redis-cli -p "$(redis_port "$1")" "${@:2}"
}

redis_kill()
{
	redis_end "$1" KILL
}

redis_shutdown()
{
	redis_end "$1" TERM
}

redis_restart()
{
	redis_kill "$1" || return 1
	printf '%s\n' "${@:2}" >>"$redis_dir/$1/redis.conf"
	redis_launch "$1"
}

redis_stop()
{
	local file

	[ -d "${redis_dir:-}" ] || return 0
	for file in "$redis_dir"/*/pid; do
		file=${file%/pid}
		redis_kill "${file##*/}"
	done
	rm -rf "$redis_dir"
}

# redis_is_in_sync NAME: succeed if this replica is connected and has loaded its primary's data.
redis_is_in_sync()
{
	[[ $(redis_cli "$1" info replication) == *master_link_status:up* ]]
}

# --- Used by the functions above.

# redis_configure NAME LINE...: create the directory and the configuration of a server.
redis_configure()
{
	if [ ! -d "${redis_dir:-}" ]; then
		redis_dir=$(mktemp -d "${BATS_TEST_TMPDIR:-${BATS_FILE_TMPDIR:-/tmp}}/redis.XXXXXX")
		export redis_dir
	fi
	mkdir "$redis_dir/$1"
	free_port >"$redis_dir/$1/port"
	printf '%s\n' "port $(redis_port "$1")" 'bind 127.0.0.1' "dir \"$redis_dir/$1\"" "${@:2}" \
		>"$redis_dir/$1/redis.conf"
}

redis_launch()
{
	local dir=$redis_dir/$1
	local -a mode=()

	[ ! -e "$dir/is-sentinel" ] || mode=(--sentinel)
	redis-server "$dir/redis.conf" "${mode[@]}" >>"$dir/log" 2>&1 </dev/null 3>&- 4>&- &
	echo "$!" >"$dir/pid"
	disown "$!" # so that `wait` and end_jobs ignore it
	wait_until 60 redis_responds_or_is_gone "$1" && ! redis_is_gone "$1" && return 0
	tail -n 20 "$dir/log"
	fail "the Redis server $1 does not start"
}

redis_responds_or_is_gone()
{
	redis_is_gone "$1" || [[ $(redis_cli "$1" ping) =~ ^(PONG|NOAUTH|NOPERM|MASTERDOWN) ]]
}

# redis_end NAME SIGNAL: signal the server if it is running, and wait until it has exited.
redis_end()
{
	[ -e "$redis_dir/$1/pid" ] || return 0
	kill "-$2" "$(redis_pid "$1")" 2>/dev/null || true
	wait_until 60 redis_is_gone "$1" && rm "$redis_dir/$1/pid"
}

# A zombie counts as gone once its other threads have exited, which closes its sockets.
redis_is_gone()
{
	local status

	status=$(cat "/proc/$(redis_pid "$1")/status" 2>/dev/null) || return 0
	[[ $status == *$'State:\tZ'* && $status == *$'Threads:\t1\n'* ]]
}
