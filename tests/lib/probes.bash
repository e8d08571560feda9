# shellcheck shell=bash disable=SC2034 # the tests read the variables
# A web server for the tests of probes. Load it after hbmon.

# serve FILE [CERTIFICATE CA]: start probe_server.py, which lists its requests in FILE. Set port,
# and url to its origin.
serve()
{
	port=$(free_port)
	url=http${2:+s}://127.0.0.1:$port
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/probe_server.py" "$port" "${@:2}" \
		>>"$1" 3>&- 4>&- &
	server=$!
	pids+=("$server")
	wait_until 60 grep -q ready "$1"
}
