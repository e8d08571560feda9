# shellcheck shell=bash disable=SC2034 # the tests read the variables
# Starts rpc servers for each test.

setup()
{
	setup_directory
	export HOLDFAST_STORE="local:$PWD/store" XDG_RUNTIME_DIR=$PWD STATE_DIRECTORY=$PWD/state
	server=127.0.0.1:$(free_port)
	pids=()
}

teardown()
{
	end_jobs "${pids[@]}"
}

# offer NAME COMMAND [LINE...]: give the next server a [method] section with these further lines.
# Unless one of them is an allow key, every TCP client may call the method. It flushes no disks.
offer()
{
	printf '%s\n' "[method $1]" "command = $2" "${@:3}" 'sync = no' >>offered.conf
	[[ $* == *'allow = '* ]] || echo 'allow = any' >>offered.conf
	chmod 600 offered.conf
}

# start_server OPTION...: start a server that logs to the file `log`, and wait until it is ready.
start_server()
{
	if [ -e offered.conf ]; then
		mv offered.conf "server${#pids[@]}.conf"
		set -- "$@" --config "server${#pids[@]}.conf"
	fi
	# Servers that run side by side, at unix:a, unix:b and so on, each need their own keys.
	[[ $server != unix:? ]] || local -x STATE_DIRECTORY=$PWD/state-${server#unix:}
	rm -f ready
	mkfifo ready
	rpc serve "$@" --ready-fd 9 9>ready 2>>log 3>&- 4>&- &
	served=$!
	pids+=("$served")
	read -r _ <ready || fail "the server did not start: $(tail -n 5 log)"
}

# serve [OPTION...]: start a server at $server. A TCP server that is given neither a key nor a
# certificate runs with --insecure.
serve()
{
	local insecure=--insecure

	case " $server $* " in
	' unix:'* | *' -k '* | *' --key-file '* | *' --tls-cert '*) insecure= ;;
	esac
	start_server --listen "$server" ${insecure:+"$insecure"} "$@"
}

# serve_from_file [OPTION...]: start a server whose settings are in rpc.conf.
serve_from_file()
{
	start_server --config rpc.conf "$@"
}

# Print the identity that a server gives this user on a Unix socket. The user may have no name.
local_caller()
{
	local name

	if name=$(id -un 2>/dev/null); then
		echo "user:$name"
	else
		echo "uid:$EUID"
	fi
}

reload_count()
{
	grep -Ec 'config: reload|"text":"reload' log || :
}

has_reloaded_since()
{
	(($(reload_count) > $1))
}

# Send SIGHUP to the server, and wait until it has logged the result.
reload()
{
	local before

	before=$(reload_count)
	kill -HUP "$served"
	wait_until 30 has_reloaded_since "$before"
}

# log_has PATTERN: wait for a line of the log that matches the extended regular expression.
log_has()
{
	wait_until 30 grep -Eq -e "$1" log || fail "$(cat log)"
}

stop_server()
{
	kill "$served"
	wait "$served"
}

# has_count NAME VALUE: succeed if rpc stat reports this value for the server.
has_count()
{
	rpc stat "$server" | grep -qx "$1	$2"
}
