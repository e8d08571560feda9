#!/usr/bin/env bats
# Job reports over HTTP, sent with curl.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/tls

# configure LINE...: write the configuration. The lines precede the section of the job "backup".
configure()
{
	printf '%s\n' "$@" '[job backup]' 'every = 1d' >conf
}

# start LINE...: start a monitor, and set url to the ping URL of "backup".
start()
{
	[ -e key ] || make_key key
	pings=127.0.0.1:$(free_port)
	page=127.0.0.1:$(free_port)
	id=$(hbmon key --ping -k key backup)
	url=http://$pings/ping/$id
	configure 'key-file = key' "$@"
	watch --config conf --ping-listen "$pings" --http "$page"
}

# responds STATUS CURL-ARGUMENT...
responds()
{
	assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "${@:2}")" "$1"
}

# has_running COUNT
has_running()
{
	curl -sf "http://$page/status.json" |
		jq -e --argjson count "$1" '[.. | .running? | numbers] == [$count]'
}

@test "hbmon: ping URLs report success, failure and exit statuses with GET or POST" {
	start
	[[ $id =~ ^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$ ]]
	assert_equal "$(curl -fsS "$url")" OK
	wait_until 60 grep -q $'\tbackup\tup\t' events
	responds 200 --data 'disk full' "$url/fail"
	wait_until 60 has backup down exit:1
	grep -q 'disk full' events
	responds 200 "$url/0"
	wait_until 60 is_back backup
	responds 200 --data $'half \e done\n' "$url/log"
	responds 200 --http1.0 "$url/255"
	wait_until 60 has backup down exit:255
	wait_until 60 grep -F 'job message job=backup message="half \\x1b done"' log
	responds 200 "$url/"
	responds 400 "$url?rid="
	responds 405 -X DELETE "$url"
}

# last_success: print the time of the job's last success, or 0.
last_success()
{
	curl -sf "http://$page/metrics" |
		awk '/^hbmon_job_last_success/ { time = $2 } END { print time == "" ? 0 : time }'
}

@test "hbmon: a repeated report of a run's end does not change the last success" {
	start
	responds 200 "$url/fail?rid=a"
	responds 200 "$url?rid=a"
	assert_equal "$(last_success)" 0
	responds 200 "$url?rid=b"
	responds 200 "$url?rid=c"
	latest=$(last_success)
	responds 200 "$url?rid=b"
	assert_equal "$(last_success)" "$latest"
}

@test "hbmon: a failure is recorded whatever its query contains" {
	start
	responds 200 "$url/start?host=a"
	responds 200 "$url/log?msg=half"
	responds 200 "$url/fail?msg=disk+full"
	wait_until 60 has backup down exit:1
	responds 200 "$url/3?rid=&msg=disk+full"
	responds 400 "$url/0?msg=disk+full"
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" exit:3
}

@test "hbmon: a failure is recorded despite extra slashes or a status outside 0 to 255" {
	local action

	start
	for action in fail/ /fail //1// 256 3221225477 99999999999999999999 -1 -1073741819/; do
		responds 200 "$url/3"
		responds 200 "$url/$action"
		assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" exit:1
	done
}

@test "hbmon: a success with an unknown parameter is refused, because it may mean a failure" {
	local query

	start
	responds 200 "$url/3?&create=1"
	for query in status=down success=false 'rid=a&state=fail' fail create=1/fail; do
		responds 400 "$url?$query"
	done
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" exit:3
	curl -s "$url?status=down" | grep -F /fail
}

@test "hbmon: HEAD is never a ping, and ping-post-only refuses GET" {
	local strict

	start '[job strict]' 'every = 1d' 'ping-post-only = yes'
	strict=http://$pings/ping/$(hbmon key --ping -k key strict)
	responds 200 "$url/3"
	responds 200 --data '' "$strict/4"
	responds 405 --head "$url"
	responds 405 --head "$strict"
	responds 405 -D headers "$strict"
	grep -qx $'Allow: POST\r' headers
	assert_equal "$(hbmon status -l "$monitor" | cut -f 3 | sort | xargs)" 'exit:3 exit:4'
}

@test "hbmon: rid keeps overlapping runs apart" {
	start
	responds 200 "$url/start?rid=a"
	responds 200 "$url/start?create=1&rid=b"
	responds 200 "$url/start?rid=b"
	has_running 2
	responds 200 "$url?rid=c"
	has_running 2
	responds 200 "$url/0?rid=a"
	has_running 1
}

@test "hbmon: a rid that is used again names a new run" {
	start
	curl -fsS "$url/0?rid=a" "$url/0?rid=b" "$url/1?rid=a"
	wait_until 10 has backup down exit:1
	# Neither a retry nor a start that was overtaken by its end is a new run.
	curl -fsS "$url/0?rid=b" "$url/start?rid=b"
	has_running 0
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" exit:1
	for status in 0 2 0 3; do
		curl -fsS "$url/start?rid=c" "$url/start?rid=c"
		has_running 1
		curl -fsS "$url/$status?rid=c"
		has_running 0
	done
	wait_until 10 has backup down exit:3
}

@test "hbmon: a failure that repeats a rid is not hidden by a success in between" {
	start
	curl -fsS "$url/1?rid=a" "$url/0?rid=b"
	wait_until 60 has backup up heard
	curl -fsS "$url/2?rid=a"
	wait_until 10 has backup down exit:2
}

@test "hbmon: a flood of pings is refused, and does not affect another job" {
	local other

	start '[job other]' 'every = 1d'
	other=http://$pings/ping/$(hbmon key --ping -k key other)
	curl -s -D headers "$other/0?rid=[1-3000]" >/dev/null
	responds 200 "$url"
	run -3 hbmon run -k <(hbmon key -k key backup) --to "$monitor" --spool . -- sh -c 'exit 3'
	wait_until 20 has backup down exit:3
	(($(grep -c '^HTTP/1.1 200' headers) >= 300))
	grep -q '^HTTP/1.1 429' headers
	grep -q '^Retry-After: 1' headers
	curl -fsS --retry 3 "$other/4"
}

# bats test_tags=slow,ci
@test "hbmon: another run's success does not resolve a hung run with a rid" {
	start '[job b*]' 'max-run-time = 100ms'
	responds 200 "$url/start?rid=a"
	wait_until 20 grep -E 'hung.*limit: 100ms; host: 127.0.0.1\s' events
	responds 200 "$url/0?rid=b"
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 3)" hung
	responds 200 "$url/0?rid=a"
	wait_until 60 is_back backup
}

@test "hbmon: the end of a large ping body is the output" {
	start
	seq 1000000 >body
	responds 200 --data-binary @body "$url/3"
	wait_until 60 grep -F '999999\n1000000' events
	responds 200 "$url"
	wait_until 60 is_back backup
	echo chunked >>body
	responds 200 -X POST -T - "$url/4" <body
	wait_until 60 grep -F '1000000\nchunked' events
}

@test "hbmon: an unknown ping URL is refused, and logged without the ID" {
	local path

	start
	for path in '' metrics ping/ ping/backup "ping/${id%?}" "ping/$id/stop" "ping/$id/0/0" \
		"ping/$(hbmon key --ping -k key undeclared)"; do
		responds 404 "http://$pings/$path"
	done
	curl -s "${url}[1-300]" >/dev/null
	kill "$watcher"
	wait "$watcher"
	grep -q 'unknown ping URL address=127.0.0.1' log
	grep -q 'unknown ping URL suppressed=' log
	run ! grep "${id:0:8}" log events
}

@test "hbmon: a reload rotates ping IDs" {
	local new_url

	start
	(umask 077 && openssl rand -hex 32 >new)
	new_url=http://$pings/ping/$(hbmon key --ping -k new backup)
	responds 404 "$new_url"
	configure 'key-file = new' 'old-key-file = key'
	kill -HUP "$watcher"
	wait_until 60 responds 200 "$new_url"
	responds 200 "$url"
	configure 'key-file = new'
	kill -HUP "$watcher"
	wait_until 60 responds 404 "$url"
	configure 'key-file = new' '[job b*]' 'ping-id = 5bd2a1c07e94f3386a0c41'
	kill -HUP "$watcher"
	wait_until 60 responds 200 "http://$pings/ping/5bd2a1c07e94f3386a0c41"
	responds 404 "$new_url"
}

@test "hbmon: a ping-id must be long and unique" {
	configure '[job *]' 'ping-id = secret-but-short'
	run_tool hbmon watch --config conf --check-config
	assert_status 64
	assert_stderr_has 'conf:2: [job backup]: ping-id must have 22 to 64'
	[[ $stderr != *secret* ]]
	configure '[job other]' 'every = 1d' '[job *]' 'ping-id = secret-5bd2a1c07e94f3386a0c41'
	run_tool hbmon watch --config conf --check-config
	assert_stderr_has 'conf:4: [job backup]: job other has the same ping ID'
	[[ $stderr != *secret* ]]
	configure
	run_tool hbmon watch --config conf --check-config --ping-listen "127.0.0.1:$(free_port)"
	assert_stderr_has '--ping-listen requires --key-file or a job with a ping-id'
}

@test "hbmon: pings use TLS without the client certificate that the page requires" {
	make_ca ca
	make_certificate ca mon mon
	start 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key'
	responds 200 --cacert ca.pem "${url/http/https}"
	responds 400 "$url"
	run ! curl -fs --cacert ca.pem "https://$page/"
	kill -HUP "$watcher"
	wait_until 60 grep -q reloaded log
	responds 200 --cacert ca.pem "${url/http/https}"
}

# bats test_tags=slow,ci
@test "hbmon: a ping is answered only once it is on disk" {
	local client disk

	compile_preload bad_disk
	mkdir state
	LD_PRELOAD=$PWD/bad_disk.so BAD_DISK=$PWD/disk start 'state = state'
	responds 200 "$url"
	mkfifo disk
	run -28 curl -s -m 1 "$url/start?rid=impatient"
	responds 503 -m 25 "$url/start?rid=patient"
	curl -fsS --retry 3 "$url/7" >answer 3>&- 4>&- &
	client=$!
	wait_until 60 has backup down exit:7
	exec {disk}<>disk
	printf '%1000s' '' >&"$disk"
	wait "$client"
	assert_equal "$(<answer)" OK
}

@test "hbmon: a monitor with a state file survives 10 MB of pings on one connection" {
	mkdir state
	start 'state = state'
	printf 'GET /ping/%s HTTP/1.1\r\n\r\n' "$id" | send_pipelined "$url" 170000 200 >responses
	assert_equal "$(grep -c '^200 OK$' responses)" 200
	responds 200 "$url"
}
