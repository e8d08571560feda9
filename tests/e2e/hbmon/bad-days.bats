#!/usr/bin/env bats
# The production lines of the docs, with jobs that fail or hang, and services in a restart loop.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # expanded by the job

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

teardown()
{
	[ ! -e children ] || xargs kill <children 2>/dev/null || :
	end_jobs "${pids[@]}"
}

# watch_section LINE...: start a monitor with this section. Its alerts go to the file `alerts`.
watch_section()
{
	ping=127.0.0.1:$(free_port)
	(umask 077 && echo 0123456789abcdef0123456789abcdef >hbmon.key)
	(umask 077 && hbmon key -k hbmon.key backup >backup.key)
	printf '%s\n' "$@" '[receiver ops]' 'type = command' 'group-wait = 0' \
		'command = echo "$HBMON_SUMMARY" >>alerts' >hbmon.conf
	watch --config hbmon.conf -k hbmon.key --ping-listen "$ping" --flap-half-life 0
}

# install_line <BLOCK: write a block of a guide to `nightly`, adapted to this host.
install_line()
{
	export HOLDFAST_STORE=local:$PWD/store.db
	sed -E -e '/^PATH=/d; s/^([-0-9*]+ ){5}/exec /' \
		-e 's,/usr/local/bin/backup,sh backup.sh,; s/-- backup$/-- sh backup.sh/' \
		-e "s/hbmon run /&-k backup.key --to $monitor --spool . /" \
		-e "s,https://mon1:7789/ping/ID,http://$ping/ping/$(
			hbmon key --ping -k hbmon.key backup)," >nightly
	grep -q backup.sh nightly
}

shows()
{
	assert_equal "$(hbmon status -l "$monitor" backup | cut -f 2,3)" "$1	$2"
}

# Start another run that never ends, and succeed if the job has been reported as hung.
pile_up()
{
	echo 'echo $$ >>children; exec tail -f /dev/null' >backup.sh
	sh nightly >>nightly.log 2>&1 3>&- 4>&- &
	pids+=("$!")
	pass 0.5
	shows down hung && grep -qs 'CRITICAL: job backup' alerts
}

# Let the job fail, be killed and be unable to start, and then let it succeed.
check_failures()
{
	for day in '3 exit 3' '137 kill -KILL $$' '126 /'; do
		echo "${day#* }" >backup.sh
		run "-${day%% *}" sh nightly
		wait_until 60 shows down "exit:${day%% *}"
	done
	wait_until 60 grep -s 'CRITICAL: job backup' alerts
	echo true >backup.sh
	sh nightly
	wait_until 60 grep RESOLVED alerts
}

# bats test_tags=slow
@test "bad days: the crontab line reports runs that never end, without max-run-time" {
	watch_section '[job backup]' 'every = 1s' 'grace = 2s'
	install_line < <(man_block hbmon.conf.5 'hbmon run')
	wait_until 20 pile_up
}

# bats test_tags=slow
@test "bad days: the line for several hosts reports runs that never end" {
	watch_section '[job backup]' 'every = 1s' 'deadline = 2s'
	install_line < <(doc_block run-once 'hbmon run backup')
	wait_until 20 pile_up
}

# bats test_tags=slow
@test "bad days: the curl script reports runs that never end" {
	needs_program curl
	watch_section '[job backup]' 'every = 1s' 'grace = 2s'
	install_line < <(man_block hbmon.conf.5 curl)
	wait_until 20 pile_up
}

@test "bad days: the crontab line reports each kind of failure" {
	watch_section '[job backup]' 'every = 1h'
	install_line < <(man_block hbmon.conf.5 'hbmon run')
	check_failures
}

@test "bad days: the curl script reports each kind of failure" {
	needs_program curl
	watch_section '[job backup]' 'every = 1h'
	install_line < <(man_block hbmon.conf.5 curl)
	check_failures
}

# bats test_tags=slow
@test "bad days: the crontab line survives a job that starts a daemon, and a lost key" {
	watch_section '[job backup]' 'every = 1s' 'grace = 2s'
	install_line < <(man_block hbmon.conf.5 'hbmon run')
	echo 'tail -f /dev/null & echo $! >>children' >backup.sh
	timeout 60 sh nightly >nightly.log 2>&1 3>&- 4>&-
	wait_until 60 has backup up heard
	rm backup.key
	echo ': >saved' >backup.sh
	sh nightly
	[ -e saved ]
	wait_until 60 shows down missed
}

# Run a service that exits with status 0 soon after its start, and succeed if there is an alert.
restart_service()
{
	hbmon send -k backup.key "$monitor" -- sh -c 'timeout 0.1 tail -f /dev/null; exit 0'
	pass 0.3
	grep -qs 'CRITICAL.*backup' alerts
}

# bats test_tags=slow
@test "bad days: a service that keeps exiting with status 0 is down after its absence" {
	watch_section '[sender backup]' 'absence = 4s'
	wait_until 20 restart_service
	has backup down leave
}
