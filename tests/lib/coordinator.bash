# shellcheck shell=bash
# Starts and stops `tpc-coord serve`. Load it after common.

# start_serve OPTION...: start a server, and wait until it is ready. Set server to its process ID.
start_serve()
{
	local ready=$BATS_TEST_TMPDIR/serve.ready

	rm -f "$ready"
	mkfifo "$ready"
	tpc-coord serve "$@" --ready-fd 9 9>"$ready" 3>&- 4>&- &
	server=$!
	read -r _ <"$ready"
}

stop_serve()
{
	kill "$server"
	wait "$server"
}
