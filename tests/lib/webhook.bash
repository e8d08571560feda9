# shellcheck shell=bash disable=SC2034,SC2154 # the tests read the variables, and run sets others
# Starts an rpc server with webhooks, and sends deliveries. Load it after rpc.

# Start a server from rpc.conf, and set $hooks to the URL of its webhook listener.
start_hooks()
{
	server=unix:socket
	: >log
	serve_from_file --listen "$server" --state-dir state --metrics 127.0.0.1:0
	log_has 'webhook: listening'
	log_has 'metrics: listening'
	hooks=http://$(sed -n 's/.*webhook: listening address=//p' log)
}

# serve_hooks LINE...: create the file `secret`, and serve the method `deploy` with these lines.
serve_hooks()
{
	make_key secret
	printf '%s\n' 'hook-listen = 127.0.0.1:0' '[method deploy]' "$@" >rpc.conf
	start_hooks
}

# post CURL-OPTION...: send a request to $path, by default that of `deploy`. Set $status (of curl),
# $code (HTTP) and $job, and write the files `headers` and `reply`.
post()
{
	run curl -s -o reply -D headers -w '%{http_code}' "$@" "$hooks${path:-/hooks/deploy}"
	code=$output
	job=$(sed -n 's/^Rpc-Job: \([0-9a-f]*\).*/\1/p' headers)
}

# sign BODY: print the HMAC of BODY with the file `secret`.
sign()
{
	printf %s "$1" | openssl dgst -sha256 -hmac "$(cat secret)" -r | cut -c 1-64
}

# github EVENT ID BODY
github()
{
	post -H "X-GitHub-Event: $1" -H "X-GitHub-Delivery: $2" \
		-H "X-Hub-Signature-256: sha256=$(sign "$3")" --data-binary "$3"
}

# bearer ID CURL-OPTION...
bearer()
{
	post -H "Authorization: Bearer $(cat secret)" -H "Idempotency-Key: $1" "${@:2}"
}

# assert_reply CODE TEXT: assert that the last response is complete, and contains TEXT.
assert_reply()
{
	if [ "$status $code" != "0 $1" ] || ! grep -qF -e "$2" reply; then
		fail "curl: $status, HTTP: $code, reply: $(tail -c 300 reply), log: $(cat log)"
	fi
}

# Wait until the job of the last response has ended.
finish_job()
{
	log_has "job: finished id=$job "
}

# has_metric LINE: fetch the server's metrics to the file `metrics`, and look for this line.
has_metric()
{
	curl -s -o metrics "http://$(sed -n 's/.*metrics: listening address=//p' log)/metrics"
	grep -qxF "$1" metrics
}

# has_deliveries OUTCOME COUNT
has_deliveries()
{
	has_metric "rpc_webhook_deliveries_total{outcome=\"$1\"} $2" ||
		fail "$(grep webhook metrics)"
}
