#!/bin/sh
# Deploys a release to a host at most once, even if the client or the server dies meanwhile:
#
#	examples/deploy-once.sh web1:7070 v17
#
# The host offers the command:
#
#	rpc serve --listen '*:7070' --key-file /etc/rpc.key \
#		--method 'deploy,args=1=/usr/local/bin/deploy'
#
# "Once" holds for one release, one server and one caller, for 24 hours. Each host runs its own
# deploy, even if the hosts share a store. Do not start these servers with a common --group: only
# one of them would deploy. Within the 24 hours, a repeated request reports the first result, even
# a failure, and does not deploy again, so it cannot roll back to an earlier release.
#
# Without arguments it shows this on this host, while the caller and the server are killed.
set -eu
PATH=${HOLDFAST_BIN:-$(cd "$(dirname "$0")/.." && pwd)/build/bin}:$PATH

# Status 120 means that the outcome is unknown. A retry with the same key fetches the result.
deploy()
{
	failure=
	for attempt in 1 2 3 4 5 6 7 8 9 10; do
		status=0
		rpc call --no-input ${KEY_FILE:+--key-file "$KEY_FILE"} --id "deploy-$2" \
			"$1" deploy "$2" || status=$?
		case $status in
		69 | 75 | 120) sleep "$attempt" ;;
		*) return "$status" ;;
		esac
		[ "$failure" = 120 ] || failure=$status # an unknown outcome stays unknown
	done
	return "$failure"
}

if [ $# -gt 0 ]; then
	deploy "$@"
	exit
fi

dir=$(mktemp -d "${TMPDIR:-/tmp}/deploy-once.XXXXXX")
trap 'kill "$server" 2>/dev/null || :; wait; rm -r "$dir"' EXIT
trap 'exit 130' HUP INT TERM
export HOLDFAST_STORE="local:$dir/store"
cat >"$dir/deploy" <<END
#!/bin/sh
echo "\$1" >>"$dir/log"
sleep 1
echo "deployed \$1"
END
chmod +x "$dir/deploy"
serve()
{
	rpc serve --listen "unix:$dir/socket" --method "deploy,args=1=$dir/deploy" 2>/dev/null &
	server=$!
	until rpc ping "unix:$dir/socket" >/dev/null 2>&1; do sleep 0.1; done
}

serve
rpc call --no-input --id deploy-v17 "unix:$dir/socket" deploy v17 2>/dev/null &
until [ -s "$dir/log" ]; do sleep 0.1; done
kill -9 "$!" "$server"
wait "$!" "$server" 2>/dev/null || echo 'the caller and the server are dead'
serve
deploy "unix:$dir/socket" v17
echo "deploys: $(wc -l <"$dir/log")"
