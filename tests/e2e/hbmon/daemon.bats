#!/usr/bin/env bats
# hbmon watch as a daemon: its configuration file, reload, TLS, audit log and metrics.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run; each test has its own pids
# shellcheck disable=SC2016 # the variables of hooks are expanded by their own shell
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon
load ../../lib/metrics
load ../../lib/tls

# start LINE...: start a monitor with these lines as its configuration file.
start()
{
	metrics=127.0.0.1:$(free_port)
	printf '%s\n' "$@" >conf
	watch --config conf --metrics "$metrics"
}

has_reloads()
{
	assert_compare "$(grep -cE 'config"?[:,].*(reloaded|reload failed)' log)" -ge "$1"
}

# reload LINE...: replace the configuration file, and wait until the monitor has tried to load it.
reload()
{
	printf '%s\n' "$@" >conf
	kill -HUP "$watcher"
	reloads=$((${reloads:-0} + 1))
	wait_until 60 has_reloads "$reloads"
}

# exports PATTERN: succeed if a whole line of the metrics matches.
exports()
{
	curl -sf "http://$metrics/metrics" | grep -x "hbmon_$1" >/dev/null
}

# send_as NAME MONITOR-KEY
send_as()
{
	(umask 077 && hbmon key -k "$2" "$1" >"$1.$2")
	send "$1" -k "$1.$2" --interval 100ms
}

# start_tls_receiver NAME CA: start an HTTPS server at $url, which lists its requests in `received`.
start_tls_receiver()
{
	local port

	port=$(free_port)
	url=https://127.0.0.1:$port/
	python3 "$HOLDFAST_SOURCE/tests/lib/servers/tls_receiver.py" "$port" "$@" \
		>received 2>receiver.log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -q ready received
}

@test "hbmon: --check-config validates all files, also while the monitor runs" {
	local status_wanted line message

	mkdir state
	make_key key
	start 'state = state' 'key-file = key'
	run_tool hbmon watch --config conf --check-config --listen "$monitor" --metrics "$metrics"
	assert_status 0
	assert_output_is ''
	assert_stderr_is ''
	while IFS='|' read -r status_wanted line message; do
		printf '%s\n' '# a comment' "$line" >other
		run_tool hbmon watch --config other --check-config
		assert_status "$status_wanted"
		assert_stderr_has "$message"
	done <<-'END'
		64|detect = soon|other:2:
		64|canary = router|other:2:
		64|quorum = 2|other:2: --quorum requires --observers
		64|observers = mon1|expected HOST:PORT
		64|listen = 0.0.0.0:7788|requires --key-file
		64|http = nowhere|--http nowhere
		64|tls-client-auth = required|requires --http and --tls-cert
		64|[sendr web]|other:2: unknown section type sendr: did you mean sender
		64|[sender a b]|other:2: a name must be
		64|[sender]|other:2: the section needs a name
		66|key-file = missing|missing
		66|tls-ca = missing|missing
		66|state = missing|--state missing
		64|metrics = 127.0.0.1:7788|other:2: --metrics 127.0.0.1:7788: conflicts with
		64|http = *:7788|conflicts with --listen
		64|hook = echo "unclosed|other:2: --hook is not a valid shell command: sh:
		64|hook = if true|other:2: --hook is not a valid
		0|hook = /no/such/prog|warning: --hook: cannot find the program /no/such/prog
		0|hook = ./key now|warning: --hook: cannot find the program ./key
		0|hook = no-such-prog; true|warning: --hook: cannot find
		0|control = missing/s|warning: --control missing/s: cannot use the directory
	END
	for line in 'touch ran' 'if true; then :; fi' 'A=b env' 'f () { :; }; f' '"$X" y' 'cd /'; do
		run_tool hbmon watch --config /dev/null --check-config --hook "$line"
		assert_status 0
		assert_stderr_is ''
	done
	[ ! -e ran ]
}

@test "hbmon: a shell that succeeds after its timeout does not make a hook invalid" {
	compile_preload late_shell
	LD_PRELOAD=$PWD/late_shell.so run_tool hbmon watch --config /dev/null --check-config \
		--hook true
	assert_status 0
	[ -e timed-out ]
}

@test "hbmon: the monitor logs that it is ready, and a reload refuses a malformed hook" {
	start 'name = m' 'hook = true'
	grep -q "info daemon: ready name=m address=$monitor version=" log
	reload 'name = m' 'hook = echo "unclosed'
	grep -q 'reload failed.*conf:2: --hook is not a valid' log
}

@test "hbmon: a reload keeps senders and queued events, and gives them the new hook" {
	start 'hook = exit 75'
	send web
	hbmon send -n db "$monitor" -- false || :
	wait_until 60 has db down exit:1
	wait_until 60 has web hook exit:75
	hbmon set -l "$monitor" web maintenance=on
	exports 'actions_left 3'
	reload 'hook = echo "$HBMON_NAME $HBMON_STATE" >>hooks' 'log-format = json' 'name = other'
	wait_until 60 exports 'actions_left 1'
	hbmon status -l "$monitor" web | grep -q maintenance
	hbmon set -l "$monitor" web maintenance=off
	wait_until 60 exports 'actions_left 0'
	assert_equal "$(sort -s -k 1,1 hooks | paste -s -d ,)" 'db up,db down,web up'
	assert_equal "$(grep -c $'web\tup\tunknown' events)" 1
	grep -q '^{.*restart required.*"name"' log
	run -1 grep -q '^{' events
}

# stop: stop the monitor, which first waits for the hooks that are running or ready.
stop()
{
	kill "$watcher"
	wait "$watcher"
	rm ready
}

# start_paused: start a monitor whose hook for the sender db awaits the end of maintenance.
start_paused()
{
	mkdir state
	start 'state = state' 'hook = exit 75'
	hbmon send -n db "$monitor" -- false || :
	wait_until 60 has db down exit:1
	hbmon set -l "$monitor" db maintenance=on
	wait_until 60 exports 'actions_left 2'
}

@test "hbmon: a reload that removes the hook discards its events" {
	start_paused
	reload 'state = state'
	wait_until 60 exports 'actions_left 0'
	hbmon set -l "$monitor" db maintenance=off
	stop
	watch --state state --hook 'touch ran'
	stop
	run -1 grep -q $'db\thook\tdown' events
	[ ! -e ran ]
}

@test "hbmon: a restart that removes the hook discards its events" {
	start_paused
	stop
	watch --state state
	stop
	watch --state state --hook 'touch ran'
	hbmon set -l "$monitor" db maintenance=off
	stop
	[ ! -e ran ]
}

@test "hbmon: forgetting a subject discards its paused hooks, also for the next start" {
	start_paused
	hbmon forget -l "$monitor" db
	wait_until 60 exports 'actions_left 0'
	stop
	watch --state state --hook 'touch ran'
	stop
	run -1 grep -q $'db\thook\tdown' events
	[ ! -e ran ]
}

@test "hbmon: no retry of a hook starts after its subject's section has been deleted" {
	local hook='hook = echo "$HBMON_ATTEMPT" >>attempts; exit 75' section

	for section in $'[job a]\nevery = 1h' $'[probe a]\ntarget = exec:true'; do
		mkdir state
		start 'state = state' "$hook" "$section"
		wait_until 60 test -s attempts
		reloads=0 # the log is new
		reload 'state = state' 'hook = touch ran; exit 75'
		wait_until 60 exports 'actions_left 0'
		stop
		[ ! -e ran ]
		rm -r state attempts

		mkdir state
		start 'state = state' "$hook" "$section"
		wait_until 60 test -s attempts
		stop
		start 'state = state' 'hook = touch ran; exit 75'
		wait_until 60 exports 'actions_left 0'
		stop
		[ ! -e ran ]
		rm -r state attempts
	done
}

# pad_journal ROOM: append a corrupt line that leaves about ROOM bytes until the next rotation.
pad_journal()
{
	local size

	size=$(stat -c %s state/events)
	head -c "$(((16 << 20) - size - $1))" /dev/zero >>state/events
	echo >>state/events
}

# watch_rotating INJECTION [OPTION...]: start a monitor whose journal is due for rotation, with this
# fault of strace in linkat. The sender "db" is already down.
watch_rotating()
{
	needs_strace
	mkdir state
	watch --state state
	hbmon send -n db "$monitor" -- false || :
	wait_until 60 has db down exit:1
	kill "$watcher"
	wait "$watcher"
	pad_journal 0
	strace -D -f -o trace -e trace=linkat -e "inject=linkat:$1" \
		hbmon watch --listen "$monitor" --ready-fd 9 --state state "${@:2}" \
		9>ready >events 2>log 3>&- 4>&- &
	watcher=$!
	pids+=("$watcher")
	read -r _ <ready
	wait_until 60 grep -q linkat trace
}

# bats test_tags=slow,ci
@test "hbmon: hooks run while the disk hangs in a rotation of the journal" {
	watch_rotating delay_enter=600s --hook 'echo "$HBMON_NAME" >>hooks'
	tracer=$(awk '/^TracerPid/ { print $2 }' "/proc/$watcher/status")
	pids+=("$tracer")
	send web
	wait_until 60 grep -qsx web hooks
	grep -q 'the disk is slow' log
	kill -KILL "$tracer"
}

# bats test_tags=ci
@test "hbmon: the journal rotates on a file system without hard links" {
	watch_rotating error=EPERM
	wait_until 60 test -e state/events.1
	kill "$watcher"
	wait "$watcher"
	mv state/events state/events.new # as after a crash between the two renames
	rm ready
	watch --state state
	assert_equal "$(hbmon status -l "$monitor" db | cut -f 2)" down
}

@test "hbmon: a hook that a reload adds does not run for earlier events after a restart" {
	mkdir state
	start 'state = state'
	hbmon send -n db "$monitor" -- false || :
	wait_until 60 has db down exit:1
	kill "$watcher" # otherwise the event may still be on its way to the disk, and to the hook
	wait "$watcher"
	rm ready
	watch --config conf
	reload 'state = state' 'hook = echo "$HBMON_NAME" >>hooks'
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch --config conf
	send web
	wait_until 60 has web hook exit:0
	kill "$watcher"
	wait "$watcher"
	assert_file_is hooks web
}

@test "hbmon: a hook that is added at a restart does not run for earlier events" {
	mkdir state
	for name in before after; do
		rm -f ready
		watch --state state
		hbmon send -n "$name" "$monitor" -- false || :
		wait_until 60 has "$name" down exit:1
		kill "$watcher"
		wait "$watcher"
		# The next start rotates the journal, so "before" remains only in a checkpoint.
		[ "$name" = after ] || pad_journal 0
	done
	[ -e state/events.1 ]
	rm ready
	watch --state state --hook 'echo "$HBMON_NAME" >>hooks'
	send web
	wait_until 60 has web hook exit:0
	kill "$watcher"
	wait "$watcher"
	assert_file_is hooks web
}

# bats test_tags=ci
@test "hbmon: a hook whose result rotates the journal does not run again after a restart" {
	mkdir state
	watch --state state
	kill "$watcher"
	wait "$watcher"
	pad_journal 4000
	add_job job
	set -- --config hbmon.conf --state state --hook 'echo "$HBMON_NAME" >>hooks; seq 2000'
	rm ready
	watch "$@"
	wait_until 60 test -e state/events.1
	kill "$watcher"
	wait "$watcher"
	rm ready
	watch "$@"
	kill "$watcher"
	wait "$watcher"
	assert_file_is hooks job
}

@test "hbmon: a failed reload changes nothing" {
	make_key key
	start 'hook = echo old >>hooks'
	reload 'hook = echo new >>hooks' 'key-file = key' '[sender web]' 'zon = east'
	grep -q 'reload failed.*conf:4: unknown key zon in .sender web.: did you mean zone' log
	exports 'config_last_reload_successful 0'
	send web
	wait_until 60 has web hook exit:0
	assert_equal "$(sort -u hooks)" old # the hook also runs for the degraded monitor
}

# bats test_tags=ci
@test "hbmon: a reload cannot remove the key of a monitor that faces the network" {
	make_key key
	monitor=0.0.0.0:${monitor#*:}
	start 'key-file = key'
	reload ''
	grep -q 'reload failed.*requires --key-file' log
}

# bats test_tags=ci
@test "hbmon: a reload rotates the key, and locks out a sender whose key was removed" {
	make_key old
	make_key new
	start 'key-file = old' 'detect = 1h'
	send_as stale old
	wait_until 60 has stale up heard
	reload 'key-file = new' 'old-key-file = old' 'detect = 1h'
	send_as fresh new
	wait_until 60 has fresh up heard
	exports 'heartbeats_rejected_total{reason="unauthenticated"} 0'
	reload 'key-file = new' 'detect = 1s'
	wait_until 60 grep -q $'stale\tdown' events
	grep -q 'key is not derived.* address=127.0.0.1:[0-9]* identity=stale' log
	run -1 grep -q 'identity=fresh' log
}

@test "hbmon: a sender that a reload declares is missed, despite further reloads" {
	start 'detect = 100ms'
	mkdir -m 755 conf.d
	printf '%s\n' '[monitor mon2]' '[sender w*]' '[sender web]' >conf.d/web.conf
	chmod 644 conf.d/web.conf
	reload 'detect = 100ms'
	grep -q 'reloaded.*changed=sections' log
	reload 'detect = 1h'
	wait_until 60 has web down missed
	run -1 grep -F -e mon2 -e 'w*' events
}

@test "hbmon: the audit log has rejected heartbeats and the user behind each change" {
	start ''
	send web
	wait_until 60 has web up heard
	hbmon set -l "$monitor" web maintenance=on until=+1m
	grep -q "audit: operator request .*identity=uid:$UID detail=\"maintain 60000 web\"" log
	for _ in {1..50}; do
		echo garbage >"/dev/udp/${monitor/://}"
	done
	wait_until 60 exports 'heartbeats_rejected_total{reason="malformed"} 50'
	kill "$watcher"
	wait "$watcher"
	grep -q 'audit: malformed heartbeat address=127.0.0.1:' log
	assert_compare "$(grep -c 'malformed heartbeat' log)" -lt 25
}

# bats test_tags=ci
@test "hbmon: the page requires a valid client certificate, and a reload replaces the TLS files" {
	local page
	local -a client=(curl -sf --cacert ca.pem --cert anna.pem --key anna.key)

	make_ca ca
	make_certificate ca mon mon
	make_certificate ca anna anna
	page=127.0.0.1:$(free_port)
	start "http = $page"
	curl -sf "http://$page/readyz"
	set -- "http = $page" 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key'
	reload "$@" 'allow-plaintext = yes'
	curl -sf "http://$page/livez"
	reload "$@"
	[[ $(curl -s "http://$page/") == *'requires TLS'* ]]
	run ! curl -sf --cacert ca.pem "https://$page/"
	[[ $("${client[@]}" "https://$page/") == *'<h1'* ]]
	[[ $("${client[@]}" "https://$page/metrics") == *'timestamp_seconds{file="cert"}'* ]]
	assert_equal "$(curl -s -o /dev/null -w '%{http_code}' "http://$metrics/")" 404
	make_crl ca anna
	reload "$@" 'tls-crl = ca.crl'
	run ! "${client[@]}" "https://$page/"
	wait_until 60 grep -q 'audit: certificate refused .*identity=anna.*is revoked' log
	make_ca next
	make_certificate next mon mon
	reload "$@" 'tls-client-auth = none'
	curl -sf --cacert next.pem "https://$page/readyz"
}

@test "hbmon: a page certificate that is only for servers does not prevent the canary" {
	make_ca ca
	make_restricted_certificate ca mon mon serverAuth
	make_certificate ca hook hook
	start_tls_receiver hook ca
	set -- 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key' "canary = $url"
	start "$@" "http = 127.0.0.1:$(free_port)" 'detect = 1s'
	send web --interval 100ms
	wait_until 60 has web up heard
	kill -STOP "$sender"
	wait_until 60 grep -q 'GET -' received
	kill -CONT "$sender"
	printf '%s\n' "$@" >client.conf
	run -77 hbmon watch --config client.conf --check-config
}

@test "hbmon: the canary uses the TLS options" {
	make_ca ca
	make_certificate ca mon mon
	make_certificate ca hook hook
	start_tls_receiver hook ca
	start 'tls-ca = ca.pem' 'tls-cert = mon.pem' 'tls-key = mon.key' \
		"canary = $url" 'detect = 1s'
	send web --interval 100ms
	wait_until 60 has web up heard
	kill -STOP "$sender"
	wait_until 60 grep -q 'GET mon' received
	kill -CONT "$sender"
}

@test "hbmon: the metrics are valid and documented, and a stopping monitor is not ready" {
	mkdir state
	mkfifo release
	start 'state = state' 'hook = [ "$HBMON_NAME" = web ] || { : >started; cat release; }'
	send web
	wait_until 60 exports 'action_duration_seconds_count 1'
	exports 'journal_fsync_duration_seconds_count [1-9][0-9]*'
	curl -sf "http://$metrics/metrics" >scraped
	assert_metrics_match_manual scraped hbmon-status.1 hbmon
	send db
	wait_until 60 test -e started
	curl -sf "http://$metrics/readyz"
	kill "$watcher"
	wait_until 60 grep -q 'waiting for hooks' log
	assert_equal "$(curl -s "http://$metrics/readyz")" 'not ready: shutting down'
	exports 'actions_left 1'
	: >release
	wait "$watcher"
}

@test "tls: a CA without a certificate is fine for a page on loopback" {
	make_ca ca
	make_certificate ca server server
	common=("http = 127.0.0.1:$(free_port)" 'tls-ca = ca.pem')
	start "${common[@]}"
	run_tool hbmon watch --config conf --check-config
	assert_status 0
	[ -z "$stderr" ]
	for mode in required optional; do
		run_tool hbmon watch --config conf --check-config --tls-client-auth "$mode"
		assert_status 64
	done
	reload "${common[@]}" 'tls-cert = server.pem' 'tls-key = server.key'
	run -1 grep 'any client' log
	reload "${common[@]}"
	grep -q 'warning.*--tls-cert was removed' log
}

@test "hbmon: a request for the status page from another origin is audited" {
	local http

	http=127.0.0.1:$(free_port)
	start "http = $http"
	run -22 curl -sf -H 'Origin: http://bad.example' "http://$http/"
	grep -q 'audit: origin not allowed .*detail=http://bad.example' log
}

@test "hbmon: the example sections of the installed file and of the manual are valid" {
	sed -n '/^# Sections follow/,$s/^#\([^ ]\)/\1/p' \
		"$HOLDFAST_SOURCE/contrib/etc/hbmon.conf" >conf
	grep -q '^\[sender' conf
	hbmon watch --config conf --check-config
	make_key key
	sed '1,/^\.Bd/d;/^\.Ed/,$d' "$HOLDFAST_SOURCE/man/hbmon.conf.5" >conf
	grep -q '^\[sender' conf
	hbmon watch --config conf --check-config --key-file key --state .
}

@test "hbmon watch: feeds the service manager's watchdog, and hides it from children" {
	perl -MIO::Socket::UNIX -e '$| = 1; $s = IO::Socket::UNIX->new(Local => "manager",
		Type => SOCK_DGRAM) or die; print "$_\n" while defined $s->recv($_, 4096)' \
		>messages 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 test -S manager
	printf '%s\n' '[probe p]' 'target = exec:env >new && mv new probe.env' >conf
	NOTIFY_SOCKET=$PWD/manager WATCHDOG_USEC=50000 WATCHDOG_PID=1 \
		watch --config conf --hook 'env >next && mv next hook.env'
	wait_until 60 awk '$0 == "WATCHDOG=1" { n++ } END { exit n < 3 }' messages
	wait_until 60 test -e hook.env
	run -1 grep -E '^(NOTIFY_SOCKET|WATCHDOG_USEC|WATCHDOG_PID)=' probe.env hook.env
	grep -x READY=1 messages
}

@test "hbmon: a step of the clock does not change the exported start time" {
	local page before

	unshare -m mount --bind /proc/stat /proc/stat || skip_denied mounts
	page=127.0.0.1:$(free_port)
	echo 'btime 1700000000' >stat
	# shellcheck disable=SC2016 # the inner shell expands it
	unshare -m sh -c 'mount --bind stat /proc/stat && exec "$@"' sh \
		hbmon watch --listen "$monitor" --metrics "$page" >events 2>log 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 curl -sf "$page/readyz"
	before=$(curl -sf "$page/metrics" | grep '^process_start_time_seconds 1[78]')
	echo 'btime 1700003600' >stat
	curl -sf "$page/metrics" | grep -x "$before"
}
