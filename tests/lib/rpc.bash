# shellcheck shell=bash disable=SC2034 # the tests read the variables
# Starts rpc servers for each test.

setup()
{
	setup_directory
	export HOLDFAST_STORE="local:$PWD/store" XDG_RUNTIME_DIR=$PWD
	server=127.0.0.1:$(free_port)
	pids=()
}

teardown()
{
	end_jobs "${pids[@]}"
}

# serve [OPTION...]: start a server at $server that logs to the file `log`. A TCP server that is
# given neither a key nor a certificate runs with --insecure.
serve()
{
	local insecure=--insecure

	case " $server $* " in
	' unix:'* | *' -k '* | *' --key-file '* | *' --certificate '*) insecure= ;;
	esac
	rm -f ready
	mkfifo ready
	rpc serve --listen "$server" ${insecure:+"$insecure"} --ready-fd 9 "$@" \
		9>ready 2>>log 3>&- 4>&- &
	served=$!
	pids+=("$served")
	read -r _ <ready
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
