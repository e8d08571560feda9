#!/usr/bin/env bats
# hbmon masks credentials in all output of a command that it reports or stores.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and the library; each test has its own pids
# shellcheck disable=SC2016 # inner shells expand the scripts

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

MASKED='deploy ************ postgres://app:***@db/app'

# Export two credentials, and write a program `leak` that traces them and fails.
export_secrets()
{
	export API_TOKEN=s3cret-token DATABASE_URL=postgres://app:s3cret-word@db/app
	echo 'set -x; : deploy $API_TOKEN $DATABASE_URL; exit 3' | install -m 755 /dev/stdin leak
}

# start_monitor: start a monitor without those credentials, and set url to the job's ping URL.
start_monitor()
{
	local pings

	pings=127.0.0.1:$(free_port)
	page=127.0.0.1:$(free_port)
	make_key key
	(umask 077 && hbmon key -k key backup >backup.key)
	url=http://$pings/ping/$(hbmon key --ping -k key backup)
	add_job backup
	printf '%s\n' '[receiver ops]' 'type = command' 'group-wait = 0' 'command = cat >>alerts' \
		>>hbmon.conf
	mkdir -m 700 state
	watch --config hbmon.conf -k key --ping-listen "$pings" --http "$page" --state state
}

# is_published TEXT: assert that the monitor shows TEXT, and has no secret anywhere.
is_published()
{
	wait_until 60 grep -sF "$1" alerts
	curl -sf "http://$page/status.json" >status
	grep -F "$1" status
	run -1 grep -ra s3cret alerts status events log state
}

@test "hbmon run: masks credentials in its report, and leaves the job's own output as it is" {
	start_monitor
	export_secrets
	run -3 hbmon run -k backup.key --to "$monitor" --spool spool -- ./leak
	assert_output_has "deploy $API_TOKEN $DATABASE_URL"
	is_published "$MASKED"
}

@test "hbmon run: masks credentials in the spool" {
	export_secrets
	run -3 within_ideal_time 60 hbmon run -n backup --to "$monitor" --spool spool \
		--retry-for 0 -- ./leak
	grep -raF "$MASKED" spool
	run -1 grep -ra s3cret spool
}

@test "hbmon run: masks credentials with --send-output" {
	start_monitor
	export_secrets
	run -3 hbmon run --send-output --to "$url" -- ./leak
	is_published "$MASKED"
}

@test "hbmon run: masks a credential whose start is not reported" {
	start_monitor
	export API_TOKEN=a-long-token-that-is-s3cret
	run -3 hbmon run -k backup.key --to "$monitor" --spool spool -- \
		sh -c 'printf "%s%0985d end\n" "$API_TOKEN" 0; exit 3'
	is_published '00 end'
	grep -F '**********0' status
}

@test "hbmon watch: masks the password of a URL in the output that curl has sent" {
	start_monitor
	curl -sf -d 'cannot reach postgres://app:s3cret-word@db/app' "$url/log"
	curl -sf -d 'cannot reach postgres://app:s3cret-word@db/app' "$url/3"
	is_published 'postgres://app:***@db/app'
}

@test "hbmon watch: masks credentials in the output of probes, hooks and receivers" {
	export_secrets
	printf '%s\n' 'hook = ./leak' '[probe web]' 'target = exec:./leak 2>&1' 'interval = 50ms' \
		'timeout = 60s' '[receiver ops]' 'type = command' 'group-wait = 0' \
		'command = ./leak' >conf
	mkdir -m 700 state
	watch --config conf --state state
	wait_until 60 eval 'grep -P "\tweb\tdown\t" events | grep -F "$MASKED"'
	wait_until 60 eval 'grep -P "\tweb\thook\t" events | grep -F "$MASKED"'
	run -1 hbmon test-alert --listen "$monitor"
	assert_output_has "$MASKED"
	wait_until 60 grep -F "$MASKED" log
	run -1 grep -ra s3cret events log state
}

@test "hbmon probe: masks a credential that has a bar, where the performance data would begin" {
	API_TOKEN='s3cret|token' run -2 \
		hbmon probe --once --timeout 60s 'exec:echo "bad $API_TOKEN"; exit 2'
	assert_output_has 'bad ************'
}

@test "hbmon watch: masks credentials in the standard error of a probe, which goes to its log" {
	export_secrets
	printf '%s\n' '[probe web]' 'target = exec:./leak' 'interval = 50ms' 'timeout = 60s' >conf
	watch --config conf
	wait_until 60 grep -F ': deploy' log
	grep -F "$MASKED" log
	run -1 grep s3cret log
}
