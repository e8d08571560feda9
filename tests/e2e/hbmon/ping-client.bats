#!/usr/bin/env bats
# hbmon run with a ping URL, against a monitor's ping-listen and against servers that misbehave.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own pids
# shellcheck disable=SC2016 # inner shells expand the scripts

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/text_variants
load ../../lib/tls

# start_monitor: start a monitor, and set url to the ping URL of its job "backup".
start_monitor()
{
	local pings

	pings=127.0.0.1:$(free_port)
	page=127.0.0.1:$(free_port)
	make_key key
	url=http://$pings/ping/$(hbmon key --ping -k key backup)
	add_job backup
	watch --config hbmon.conf -k key --ping-listen "$pings" --http "$page" --flap-half-life 0
}

# job_is 'RUNNING STATUS OUTPUT'
job_is()
{
	assert_equal "$(curl -sf "http://$page/status.json" |
		jq -r '.subjects[0].job | "\(.running) \(.last_code) \(.output)"')" "$1"
}

# record [CERTIFICATE KEY]: start a server on $port that appends its requests to a file.
record()
{
	port=$(free_port)
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" "$port" "$@" \
		>>requests 2>server.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -e "$port.ready"
}

# paths: print the paths of the recorded requests, without their queries.
paths()
{
	jq -r .path requests | cut -d '?' -f 1 | xargs
}

# warns TEXT OPTION...: assert that a job runs as usual, and that one warning omits the secret.
warns()
{
	HOLDFAST_TRACE=${trace-} run_tool hbmon run "${@:2}" -- sh -c 'echo ran; exit 3'
	assert_status 3
	assert_equal "$output" ran
	assert_stderr_has "$1"
	[[ $stderr != *s3cret* ]] || fail "$stderr"
}

@test "watch guide: a job reports its start and its result to a ping URL" {
	local line

	start_monitor
	line=$(doc_block watch '-- ./backup' | sed "s|https://[^ ]*|$url|")
	[[ $line == *"--to $url "* && $line != *https:* ]]
	mkfifo release
	echo 'cat release; echo disk full; exit 3' | install /dev/stdin backup
	sh -c "$line" >out 2>err 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 job_is '1 null null'
	: >release
	wait "$!" || assert_equal "$?" 3
	job_is '0 3 null'
	assert_file_is out 'disk full'
	[ ! -s err ]
	echo 'echo fine' >backup
	run -0 sh -c "${line/run/run --send-output}"
	assert_equal "$output" fine
	job_is '0 0 fine'
	run -127 hbmon run --to "$url/" -- ./absent
	job_is '0 127 null'
	warns 'knows no check with this URL' --to "${url%/*}/s3cret"
}

@test "hbmon run: a job that is terminated reports that to its ping URL" {
	start_monitor
	hbmon run --to "$url" -- tail -f /dev/null 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 job_is '1 null null'
	kill "$!"
	wait "$!" || assert_equal "$?" 143
	job_is '0 143 null'
}

@test "hbmon run: the start precedes the end, with one UUID, the user's query and valid UTF-8" {
	local uuid='[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}'

	record
	hbmon run --send-output --to "http://127.0.0.1:$port/key/slug/?create=1" -- \
		printf '%s\xff\xe2\x82' "$(printf '€%.0s' {1..400})" >out
	assert_equal "$(paths)" '/key/slug/start /key/slug/0'
	[[ $(jq -r .path requests | cut -d '?' -f 2 | uniq) =~ ^create=1\&rid=$uuid$ ]]
	[[ $(jq -j .body requests) =~ ^(€)+'\xff\xe2\x82'$ ]]
}

@test "hbmon run: --to-file reads the URL as editors and Windows save it" {
	record
	(umask 077 && echo "http://127.0.0.1:$port/s3cret" >url)
	reads_variants url 'hbmon run --to-file url -- echo ran 2>err && ! grep . err >&2'
	assert_equal "$(jq -r .path requests | cut -d '?' -f 1 | sort -u | xargs)" \
		'/s3cret/0 /s3cret/start'
}

@test "hbmon run: an unusable ping URL does not stop the job, and is not printed" {
	local server

	server=127.0.0.1:$(free_port)
	for url in '' "$server/s3cret" "htp://$server/s3cret" "http://$server/s3cret x" \
		http:/s3cret http://127.0.0.1:x/s3cret; do
		warns 'the job is not monitored: --to' --to "$url"
	done
	echo "http://$server/s3cret" >public
	(umask 077 && cat public public >two && : >empty)
	for file in '' - public two empty "http://$server/s3cret"; do
		warns 'the job is not monitored: --to-file' --to-file "$file"
	done
	warns 'write --to URL' -k "http://$server/s3cret"
	echo "monitor = http://$server/s3cret" >holdfast.conf
	XDG_CONFIG_HOME=$PWD warns 'a ping URL belongs to one job' backup
}

@test "hbmon run: a URL in place of the job's name is refused, without printing it" {
	local url words

	url=http://127.0.0.1:$(free_port)/s3cret
	make_key key
	for words in "$url" "--name $url" "-k key $url" "${url#*//}" "-n ${url#*//}"; do
		# shellcheck disable=SC2086 # several words
		run -64 hbmon run --spool spool $words -- touch ran
		assert_output_has 'write hbmon run --to URL -- COMMAND'
		[[ $output != *s3cret* ]]
		[ ! -e ran ]
	done
}

@test "hbmon send: refuses a ping URL without printing it" {
	local url

	url=http://127.0.0.1:$(free_port)/s3cret
	run -64 hbmon send "$url"
	assert_output_has 'hbmon run --to URL'
	[[ $output != *s3cret* ]]
	run -3 hbmon send "$url" -- sh -c 'exit 3'
	assert_output_has 'hbmon run --to URL'
	[[ $output != *s3cret* ]]
}

@test "hbmon run: a report that the server refuses or ignores gives a warning" {
	record
	for row in '200 OK (not found)|knows no check' '200 OK (rate limited)|rate limit' \
		'400 /s3cret|HTTP status 400' '302|HTTP status 302'; do
		echo "${row%|*}" >"$port.response"
		: >requests
		trace=1 warns "${row#*|}" --to "http://127.0.0.1:$port/s3cret"
		assert_equal "$(paths)" '/s3cret/start /s3cret/3'
	done
}

@test "hbmon run: retries the start only while the job runs" {
	record
	echo 503 >"$port.response"
	hbmon run --to "http://127.0.0.1:$port/id" -- true 2>err 3>&- 4>&- &
	wait_until 60 grep -q /id/0 requests
	rm "$port.response"
	wait "$!"
	[[ $(paths) =~ ^(/id/start )+/id/0( /id/0)+$ ]]
	echo 503 >"$port.response"
	: >requests
	run -0 hbmon run --to "http://127.0.0.1:$port/id" -- hbmon until --interval 10ms -c \
		"[ \$(wc -l <requests) -ge 2 ] && rm $port.response"
	[[ $(paths) == '/id/start /id/start '*/id/0 ]]
}

# bats test_tags=slow,ci
@test "hbmon run: retries the result until the server is back" {
	record
	echo 502 >"$port.response"
	within_ideal_time 31 hbmon run --to "http://127.0.0.1:$port/id" -- true 2>err 3>&- 4>&- &
	wait_until 60 eval '(($(grep -c /id/0 requests) >= 5)) || [ -s err ]'
	rm "$port.response"
	wait "$!"
	assert_equal "$(jq -r 'select(.status == 204).path' requests | cut -d '?' -f 1)" /id/0
}

# bats test_tags=slow,ci
@test "hbmon run: reports the result although the first source of names is silent" {
	unshare --map-root-user --net --mount true || skip_denied 'a network namespace'
	printf '%s\n' 'nameserver 127.0.0.1' 'options timeout:6 attempts:1' >resolv.conf
	echo 'hosts: dns files' >nsswitch.conf
	echo '127.0.0.1 ping.test' >hosts
	cat >inside <<-'END'
		for file in resolv.conf nsswitch.conf hosts; do mount --bind $file /etc/$file; done
		ip link set lo up
		python3 "$HOLDFAST_SOURCE/tests/lib/servers/record_requests.py" 80 >requests &
		trap "kill $!" EXIT
		hbmon until --wait 60s -- test -e 80.ready
		perl -MIO::Socket::INET -e '$^F = 99;
			$silent = IO::Socket::INET->new(LocalAddr => "127.0.0.1:53",
				Proto => "udp") or die;
			exec @ARGV' env no_proxy=ping.test \
				hbmon run --to http://ping.test/id -- true
	END
	run -0 unshare --map-root-user --net --mount sh -e inside
	[[ $(paths) == */id/0 ]] || fail "$output"
}

# bats test_tags=slow,ci
@test "hbmon run: retries the result for five seconds if its job has been terminated" {
	record
	echo 503 >"$port.response"
	run -143 within_ideal_time 6 hbmon run --to "http://127.0.0.1:$port/s3cret" -- \
		sh -c 'kill $PPID; exec tail -f /dev/null'
	assert_output_has "cannot report the job's result"
	assert_compare "$(grep -c /s3cret/143 requests)" -ge 2
	[[ $output != *s3cret* ]]
}

# bats test_tags=slow,ci
@test "hbmon run: a signal after the job leaves five seconds for the result" {
	record
	for server in hang/id id; do
		echo 503 >"$port.response"
		: >requests
		within_ideal_time 20 hbmon run --to "http://127.0.0.1:$port/$server" -- \
			sh -c 'echo $PPID >hbmon.pid' 2>err 3>&- 4>&- &
		wait_until 60 grep -q /id/0 requests
		kill "$(<hbmon.pid)"
		[ "$server" = hang/id ] || rm "$port.response"
		wait "$!" || assert_equal "$?" 143
		[ "$server" = id ] || grep "cannot report the job's result: no response in time" err
	done
	assert_equal "$(jq -r 'select(.status == 204).path' requests | cut -d '?' -f 1)" /id/0
}

# bats test_tags=slow
@test "hbmon run: a server that hangs delays the end of a job by 30 seconds at most" {
	record
	run -3 within_ideal_time 31 \
		hbmon run --to "http://127.0.0.1:$port/hang/id" -- sh -c 'exit 3'
	assert_output_has "cannot report the job's result: no response in time"
}

@test "hbmon run: does not wait for the end of an endless response" {
	record
	run -0 hbmon run --to "http://127.0.0.1:$port/endless/id" -- true
}

@test "hbmon run: verifies the server of a ping URL, and uses the proxy of the environment" {
	local server

	make_ca ca
	make_certificate ca server server
	record server.pem server.key
	server=127.0.0.1:$port
	warns certificate --to "https://$server/s3cret"
	[ ! -s requests ]
	run -0 env SSL_CERT_FILE="$PWD/ca.pem" hbmon run --to "https://$server/id" -- true
	assert_equal "$output$(paths)" '/id/start /id/0'
	https_proxy=http://127.0.0.1:$(free_port) \
		warns 'through the proxy in https_proxy' --to "https://$server/s3cret"
}
