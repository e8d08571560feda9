# Tests --max-txn-ops and --max-request-bytes.
# shellcheck disable=SC2154 # net is set by members.bash

load ../../lib/common
load ../../lib/members

teardown()
{
	stop_members
}

# put BYTES: the key and the encoding add 8 bytes to the request.
put()
{
	head -c "$1" /dev/zero | base64 -w 0 | sed 's/.*/{"key":"aw==","value":"&"}/' |
		curl -sS "http://$net.1:2379/v3/kv/put" -d @-
}

# txn COUNT
txn()
{
	jq -cn "{success: [range($1) | {request_put: {key: @base64}}]}" |
		curl -sS "http://$net.1:2379/v3/kv/txn" -d @-
}

@test "paxosd: the limits of a request can be raised to their ceilings" {
	run -64 paxosd --max-txn-ops 4097
	run -64 paxosd --max-request-bytes 4194305
	choose_net
	launch a 1 --new --max-txn-ops 4096 --max-request-bytes 4M
	wait_until 60 curl -sf "http://$net.1:2379/readyz"
	put 4194296 | jq -e .header.revision
	put 4194297 | grep 'etcdserver: request is too large'
	txn 4096 | jq -e '.responses | length == 4096'
	txn 4097 | grep 'etcdserver: request is too large' # the decoder's limit comes first
}
