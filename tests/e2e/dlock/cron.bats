# The cron lines of the guide to locks, run by cron.
# bats file_tags=slow,ci
# shellcheck disable=SC2016 # expanded by the jobs

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cron

setup()
{
	setup_directory
	make_cron_host
	echo 'store = local:/srv/store.db' >host/etc/holdfast.conf
}

teardown()
{
	stop_cron_host
	end_jobs
}

# Let the current time limit of every timeout(1) on the host expire.
expire_timeouts()
{
	cron_host_pids timeout | xargs -r kill -ALRM
}

has_ended()
{
	! kill -0 "$1"
}

# next_run_works JOB
next_run_works()
{
	install_job "$1" <<<'echo ran >>runs'
	run -0 run_cron 12:10
	assert_output_is ''
	assert_file_is host/root/runs ran
}

# survives_a_tunnel JOB: let the job fail before it closes its tunnel.
survives_a_tunnel()
{
	start_cron_host_sshd
	install_job "$1" <<-'END'
		ssh -N -L "$PWD/tunnel:/nowhere" files &
		hbmon wait --probe 'exec:test -S {}' tunnel >/dev/null 2>&1
		echo 'cannot copy the files' >&2
		echo $$ >>failed
		exit 1
	END
	run_cron 12:00 >mail 3>&- &
	first=$!
	wait_until 60 test -s host/root/failed
	wait_until 60 has_ended "$(<host/root/failed)"
	run -0 run_cron 12:05
	assert_output_is ''
	assert_equal "$(wc -l <host/root/failed)" 1
	expire_timeouts
	wait_until 60 has_ended "$first"
	grep 'cannot copy the files' mail
	grep ^timeout: mail
	wait_until 60 eval '! cron_host_pids ssh'
	next_run_works "$1"
}

# survives_a_hang JOB: let the job hang silently, and ignore SIGTERM.
survives_a_hang()
{
	install_job "$1" <<<'trap "" TERM; touch started; exec tail -f /dev/null'
	run_cron 12:00 >mail 3>&- &
	first=$!
	wait_until 60 test -e host/root/started
	wait_until 60 eval 'expire_timeouts; has_ended "$first"'
	grep ^timeout: mail
	wait_until 60 eval '! cron_host_pids tail'
	next_run_works "$1"
}

@test "dlock cron: use-locks ends and reports a tunnel that a failed job has left" {
	doc_block use-locks 'sync-files' | install_crontab
	survives_a_tunnel sync-files
}

@test "dlock cron: use-locks ends and reports a job that hangs" {
	doc_block use-locks 'sync-files' | install_crontab
	survives_a_hang sync-files
}

@test "dlock cron: use-locks does the same without a configured store" {
	rm host/etc/holdfast.conf
	{
		echo HOLDFAST_STORE=local:
		doc_block use-locks 'sync-files'
	} | install_crontab
	survives_a_tunnel sync-files
}

@test "dlock cron: use-locks keeps one copy of a daemon running" {
	local first

	doc_block use-locks 'start-app' | install_crontab
	install_job start-app <<-'END'
		setsid -f sh -c 'echo started >>starts; hbmon until --wait 10m -- test -e stop' \
			</dev/null >/dev/null 2>&1
	END
	run_cron 12:00 >first.log 3>&- &
	first=$!
	wait_until 60 test -s host/root/starts
	run -0 run_cron 12:01
	assert_output_is ''
	assert_file_is host/root/starts started
	touch host/root/stop
	wait "$first"
	run -0 run_cron 12:02
	assert_file_is host/root/starts $'started\nstarted'
}

@test "dlock cron: the guide's check prints the store that a cron job gets" {
	check=$(doc_block use-locks '--show-store')
	HOLDFAST_STORE=local:/exported run -0 in_cron_host sh -c "$check"
	assert_output_has /srv/store.db
	shown=$output
	doc_block use-locks 'sync-files' | install_crontab
	install_job sync-files <<<'dlock --show-store | cut -f 1'
	run -0 run_cron 12:00
	assert_output_is "$(cut -f 1 <<<"$shown")"
}
