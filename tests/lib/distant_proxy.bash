# shellcheck shell=bash
# Controls tests/lib/servers/distant_proxy.py. Load it after common, and end the job afterwards.

# start_distant_proxy URL MILLISECONDS LOG: set distant_url, which leads to the server of URL.
start_distant_proxy()
{
	local port=${1#*127.0.0.1:}

	port=${port%%[!0-9]*}
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/distant_proxy.py" "$port" "$2" >"$3" 3>&- 4>&- &
	wait_until 60 test -s "$3"
	# shellcheck disable=SC2034 # for the caller
	distant_url=${1/:$port/:$(head -n 1 "$3")}
}
