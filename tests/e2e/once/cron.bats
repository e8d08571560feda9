# The cron lines of the documents for once, hbmon run and paxosctl, run by cron.
# bats file_tags=slow
# shellcheck disable=SC2016 # expanded by the jobs
# shellcheck disable=SC2154 # hbmon.bash sets monitor

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cron
load ../../lib/hbmon

teardown()
{
	stop_cron_host
	end_jobs "${pids[@]}"
}

# Create a host whose backup fails once. Its local time is noon, so no day ends during a test.
make_host()
{
	make_cron_host mon mon1 mon2 monitor
	echo 'store = local:/srv/store.db' >host/etc/holdfast.conf
	cp "/usr/share/zoneinfo/Etc/GMT$(printf %+d $((10#$(date -u +%H) - 12)))" host/etc/localtime
	install_job backup <<-'END'
		[ -e failed ] || { touch failed; echo 'disk full' >&2; exit 3; }
		echo saved >>saved
	END
}

# start_monitor [OPTION...]: watch the job, and give its key to the host.
start_monitor()
{
	make_key hbmon.key
	(umask 077 && hbmon key -k hbmon.key backup |
		tee host/root/backup.key >host/etc/holdfast/backup.key)
	add_job backup
	echo "monitor = mon1:${monitor#*:},mon2:${monitor#*:}" >>host/etc/holdfast.conf
	watch --config hbmon.conf -k hbmon.key "$@"
}

# Install a crontab from standard input, with the port of the monitor.
install_with_port()
{
	sed "s/:7788/:${monitor#*:}/g" | install_crontab
}

# fails_and_recovers TIME [STATE]: cron mails the failure, and nothing for the next run. With a
# STATE, the monitor also learns of both.
fails_and_recovers()
{
	run -0 run_cron "$1"
	assert_output_has 'disk full'
	[ -z "${2:-}" ] || wait_until 60 has backup "$2" exit:3
	run -0 run_cron "$1"
	assert_output_is ''
	assert_file_is host/root/saved saved
	[ -z "${2:-}" ] || wait_until 60 has_succeeded
}

# has_succeeded [JOB]
has_succeeded()
{
	assert_equal "$(hbmon status -l "$monitor" "${1:-backup}" | cut -f 2,3)" $'up\theard'
}

# is_not_repeated TIME
is_not_repeated()
{
	run -0 run_cron "$1"
	assert_file_is host/root/saved saved
}

# console_crontab PAGE NAME: install the file of /etc/cron.d that a page writes in a console block.
console_crontab()
{
	console_command "$1" "cat >/etc/cron.d/$2 "
}

# console_command GUIDE START: on the host, run the guide's first command that begins with START.
console_command()
{
	local directory=docs/guide

	[[ $1 != rc.* ]] || directory=tests/transcripts
	"$HOLDFAST_SOURCE/dev/test/run-guide" --extract "$HOLDFAST_SOURCE/$directory/$1.md" |
		jq -rs --arg start "$2" 'map(.command | select(startswith($start)))[0]' |
		in_cron_host sh -e
}

# bats test_tags=ci
@test "cron: the line of run-once repeats a failed backup, but not a successful one" {
	make_host
	start_monitor
	doc_block run-once 'hbmon run backup' | install_with_port
	fails_and_recovers 01:30 down
	is_not_repeated 01:30
	assert_output_is ''
	HOLDFAST_STORE=local:/exported run -0 in_cron_host sh -c \
		"$(doc_block run-once '--show-store')"
	assert_output_has /srv/store.db
}

# Install the lines of watch.md that need no daemon.
install_daily_check()
{
	make_host
	doc_block watch '--exit-code' | install_crontab
}

# check_mails TEXT
check_mails()
{
	run -0 run_cron 06:00
	assert_output_has "$1"
}

check_is_silent()
{
	run -0 run_cron 06:00
	assert_output_is ''
}

# bats test_tags=ci
@test "cron: the daily check of watch.md is silent only after today's success" {
	install_daily_check
	check_mails 'no run is recorded'
	in_cron_host once -s local: "backup.$(in_cron_host date -I -d yesterday)" -- true
	in_cron_host once --slot day backup -- true # another host, in the configured store
	check_mails 'no run is recorded'
	run_cron 01:30
	check_mails 'failed with status 3'
	run -0 run_cron 01:30
	assert_output_is ''
	check_is_silent
}

# bats test_tags=ci
@test "cron: the daily check of watch.md reports a hang and a crash" {
	install_daily_check
	install_job backup <<<'touch started; exec tail -f /dev/null'
	run_cron 01:30 >/dev/null 3>&- 4>&- &
	night=$!
	wait_until 60 test -e host/root/started
	check_mails 'ONCE WARNING'
	wait_until 60 cron_host_pids tail
	kill -KILL "$(cron_host_pids tail)"
	wait "$night"
	check_mails ': crashed'
}

# bats test_tags=ci
@test "cron: the daily check of watch.md reports a corrupt or lost store, and a lost tool" {
	install_daily_check
	touch host/root/failed
	run_cron 01:30
	check_is_silent
	find host/var/lib/holdfast -type f -exec shred -x -n 1 {} +
	check_mails 'ONCE UNKNOWN'
	rm -r host/var/lib/holdfast
	check_mails 'backup check failed'
	rm host/local/bin/once
	check_mails 'backup check failed'
}

# bats test_tags=ci
@test "cron: both daily lines of watch.md use the local date, whatever the date in UTC" {
	install_daily_check
	touch host/root/failed
	# In this zone, the date differs from that in UTC, and it is about noon.
	hour=$((10#$(date -u +%H)))
	offset=$((hour < 12 ? hour + 12 : hour - 36))
	offset=$((offset < -23 ? -23 : offset))
	{ echo "TZ=FAR$offset" && doc_block watch '--exit-code'; } | install_crontab
	run_cron 01:30
	check_is_silent
}

# bats test_tags=ci
@test "cron: the line of the guide to watching reports a failed backup, and succeeds once a day" {
	make_host
	start_monitor
	doc_block watch 'hbmon run backup' | install_crontab
	fails_and_recovers 01:30 down
	is_not_repeated 01:30
	assert_output_is ''
}

@test "cron: a line with the key and the monitors as options reports a failed backup" {
	make_host
	start_monitor
	install_with_port <<-END
		PATH=/usr/local/bin:/usr/bin:/bin
		30 2 * * 1-5 hbmon run -k backup.key --to mon1:7788,mon2:7788 -- backup
	END
	fails_and_recovers 'Mon 02:30' down
}

@test "cron: the curl script of hbmon.conf(5) reports a failed backup through TLS" {
	make_host
	port=$(free_port)
	mkdir -p host/etc/ssl/certs
	(umask 077 && openssl req -x509 -newkey ed25519 -nodes -subj /CN=mon1 -keyout mon1.key \
		-addext subjectAltName=DNS:mon1 -out mon1.pem)
	cp mon1.pem host/etc/ssl/certs/ca-certificates.crt
	printf '%s\n' 'tls-cert = mon1.pem' 'tls-key = mon1.key' >hbmon.conf
	start_monitor --ping-listen "127.0.0.1:$port"
	man_block hbmon.conf.5 curl |
		sed "s,7789/ping/ID,$port/ping/$(hbmon key --ping -k hbmon.key backup)," |
		install_job nightly
	install_crontab <<<'30 2 * * * /usr/local/bin/nightly'
	run -0 run_cron 02:30
	wait_until 60 has backup down exit:3
	run -0 run_cron 02:30
	assert_output_is ''
	wait_until 60 has_succeeded
}

@test "cron: the line of hbmon.conf(5) reports a failed backup, and rests on Sunday" {
	make_host
	start_monitor
	manual_crontab hbmon.conf.5 | install_with_port
	run_cron 'Sun 02:30'
	[ ! -e host/root/failed ]
	fails_and_recovers 'Mon 02:30' down
}

@test "cron: the line of hbmon(1) reports a failed backup" {
	make_host
	start_monitor
	manual_crontab hbmon.1 | install_with_port
	fails_and_recovers 02:00 down
}

# bats test_tags=ci
@test "cron: the line of once(1) retries a failed backup, but does not repeat a successful one" {
	make_host
	manual_crontab once.1 | install_crontab
	run -0 run_cron 01:30
	assert_output_has 'exited with status 3; retry 1 of 2'
	assert_file_is host/root/saved saved
	is_not_repeated 01:30
}

# bats test_tags=ci
@test "cron: the nightly line of the production guide repeats only a failed backup" {
	make_host
	doc_block production '--slot day' >host/etc/cron.d/nightly
	fails_and_recovers 01:30
	is_not_repeated 01:30
	assert_output_is ''
}

@test "cron: the report of the production guide mails a failure, and then succeeds" {
	make_host
	console_crontab production report
	mkdir host/var/log/report.log
	run -0 run_cron 12:00
	assert_output_has report.log
	rmdir host/var/log/report.log
	run -0 run_cron 12:01
	assert_output_is ''
	[ -s host/var/log/report.log ]
}

# start_nightly_backup GUIDE: set up its nightly backup, a monitor and a server, and run it once.
start_nightly_backup()
{
	make_host
	console_crontab "$1" holdfast-backup
	if [ "$1" = rc.10/backup ]; then
		console_command "$1" 'cat >/usr/local/bin/back-up-store '
		console_command "$1" 'chmod 755 '
	fi
	make_key host/etc/holdfast/hbmon.key
	doc_block production 'hbmon key' | in_cron_host sh -e
	mv host/root/snapshot.key host/etc/holdfast
	doc_block production '[job snapshot]' >hbmon.conf
	watch --config hbmon.conf -k host/etc/holdfast/hbmon.key
	sed -i "s/:7788/:${monitor#*:}/" host/etc/cron.d/holdfast-backup
	mkdir host/var/backups
	console_command "$1" 'mkdir -m 700 /var/backups'
	backups=host/var/backups/holdfast
	url=http://127.0.0.1:$(free_port)
	echo "store = $url" >host/etc/holdfast.conf
	paxosd --new -d data -l "${url#*//}" 2>paxosd.log 3>&- 4>&- &
	server=$!
	pids+=("$server")
	wait_until 60 paxosctl put -s "$url" key value
	run -0 run_cron 03:15
	assert_output_is ''
	wait_until 60 has_succeeded snapshot
	sha256sum "$backups"/???.snapshot >before
	paxosctl put -s "$url" key changed
}

# bats test_tags=ci
@test "cron: the nightly snapshot reports a failure, and keeps the existing file" {
	start_nightly_backup production
	kill "$server"
	wait "$server"
	run -0 run_cron 03:15
	assert_output_has "${url#*//}"
	wait_until 60 has snapshot down exit:69
	sha256sum -c before
}

# before_restore COMMAND: make the host's paxosctl run COMMAND before it restores the file in $2.
before_restore()
{
	rm host/local/bin/paxosctl
	install_job paxosctl <<-END
		[ "\$1" != restore ] || { $1; }
		exec "$HOLDFAST_BIN/paxosctl" "\$@"
	END
}

@test "cron: the backup script of rc.10 replaces a file only after a trial restore" {
	start_nightly_backup rc.10/backup
	script=(env PATH=/usr/local/bin:/usr/bin:/bin back-up-store)
	before_restore 'truncate -s -1 "$2"'
	run -0 run_cron 03:15
	assert_output_has 'the trial restore failed with status 65'
	assert_output_has 'invalid snapshot'
	wait_until 60 has snapshot down exit:1
	before_restore 'kill -KILL $$' # as when memory runs out
	run -1 in_cron_host "${script[@]}"
	assert_output_has 'failed with status 137'
	[ ! -e "$backups/nightly.tmp" ]
	before_restore 'kill -KILL $PPID; exit'
	run -137 in_cron_host "${script[@]}"
	[ -s "$backups/nightly.tmp/new" ]
	run -75 in_cron_host flock /var/backups/holdfast/nightly.lock "${script[@]}"
	[ -s "$backups/nightly.tmp/new" ] # it may belong to the run that has the lock
	sha256sum -c before
	before_restore true
	run -0 run_cron 03:15
	assert_output_is ''
	[ ! -e "$backups/nightly.tmp" ]
	run -1 sha256sum -c before
	paxosctl restore "$backups"/???.snapshot restored
}
