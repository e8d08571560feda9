# The main commands and remedies of holdfast-troubleshooting(7).
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; each test has its own store

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/probes

teardown()
{
	end_jobs
}

# advised COMMAND...: run a command that the manual must contain.
advised()
{
	grep -qF -- "$*" "$BATS_TEST_DIRNAME/../../../man/holdfast-troubleshooting.7" && "$@"
}

@test "the manual's commands free a held lock and rerun a replayed job" {
	export HOLDFAST_STORE=local:$PWD/store.db
	dlock --help | grep 'man holdfast-troubleshooting'
	dlock acquire --ttl 1h job
	advised dlock list | grep job
	advised dlock who job
	dlock break --if-token "$(dlock who job | cut -f 3)" job
	dlock --no-wait job -- true
	once job -- touch ran
	rm ran
	advised once status job | grep 'done'
	advised once forget job
	once job -- touch ran
	[ -e ran ]
	advised once --show-store | grep store.db
	advised paxosctl health
}

@test "the manual has an entry for every status of a failure" {
	cd "$BATS_TEST_DIRNAME/../../../man"
	diff <(sed -n 's/^\.It \([1-9][0-9]*\)$/\1/p' holdfast.7) \
		<(sed -n 's/^\.Ss \([0-9]*\):.*/\1/p' holdfast-troubleshooting.7)
}

@test "the manual's remedies end statuses 75 and 122, and a halted lock" {
	export HOLDFAST_STORE=local:$PWD/store.db
	token=$(dlock acquire --ttl 1h job)
	run -75 dlock --no-wait job -- true
	dlock --wait 5m job -- true 3>&- &
	wait_until 60 sh -c 'dlock list | grep -q waits'
	dlock release job "$token"
	wait "$!"
	once job -- echo first
	run -122 once job -- echo second
	advised once status job
	once job -- echo first
	once new -- echo second
	run -1 dlock --slots 1 --stop-on-failure job -- false
	run -123 dlock --slots 1 --stop-on-failure job -- true
	sh -c "${output##*then run: }"
	dlock --slots 1 --stop-on-failure job -- true
}

@test "the manual's remedies keep a job from running twice" {
	for store in a b; do
		export HOLDFAST_STORE=local:$PWD/$store
		advised once --show-store | grep -F "$PWD/$store"
		once job -c 'echo >>runs'
	done
	once job -c 'echo >>runs'
	assert_compare "$(wc -l <runs)" -eq 2
	run -3 once --keep 3 failing -c 'echo >>failures; exit 3'
	run -3 once --keep 3 failing -c 'echo >>failures; exit 3'
	assert_compare "$(wc -l <failures)" -eq 1
}

# bats test_tags=slow
@test "the manual's remedies end status 69, and status 121 after a missed renewal" {
	HOLDFAST_STORE=redis://127.0.0.1:1 run -69 dlock -n job -- true
	HOLDFAST_STORE=redis://127.0.0.1:1 run ! advised paxosctl health
	assert_output_has 127.0.0.1:1
	start_store paxosd
	export HOLDFAST_STORE=$store_url
	mkfifo finish
	dlock --ttl 10m long -c 'touch held; cat finish' 3>&- &
	wait_until 60 test -e held
	run dlock --ttl 5s short -c "kill -STOP $store_pid; exec tail -f /dev/null"
	kill -CONT "$store_pid"
	assert_status 121
	assert_output_has 'its lease was not renewed in time'
	assert_output_has 'set --ttl to four times'
	wait_until 60 advised paxosctl health
	: >finish
	wait "$!"
	stop_store "$store_pid"
}

@test "test-alert finds the receiver that refuses alerts" {
	serve requests
	umask 077
	printf '%s\n' '[receiver r]' 'type = webhook' "url = $url/status/404" >conf
	run ! hbmon test-alert --no-monitor --config conf
	assert_output_has 'HTTP status 404'
	sed -i 's,/404$,/200,' conf
	hbmon test-alert --no-monitor --config conf
}

@test "the trace and the manual's curl reveal a server that filters by User-Agent" {
	serve requests
	url=$url/refuse-agent/holdfast
	curl -f --noproxy '*' "$url"
	HOLDFAST_TRACE=1 run ! hbmon probe --once -t 60s "$url"
	assert_output_has 'status 403'
	grep -i 'trace: .*user.agent.*holdfast/' <<<"$output"
	no_proxy='*' curl -i -A holdfast "$url" | grep ' 403 '
}
