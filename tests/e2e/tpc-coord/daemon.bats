#!/usr/bin/env bats
# serve and recover --every as daemons: their configuration file, reload, signals and metrics.
# shellcheck disable=SC2154 # set by run
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/metrics
load ../../lib/tls
load ../../lib/postgres
load ../../lib/database_plan

setup()
{
	setup_directory
	mkdir state
	export HOOK_DIR=$PWD/state
	cp "$HOLDFAST_SOURCE/tests/lib/participant.sh" hook
	cp hook other
	printf '%s\n' 'one exec:./hook' ' hello' 'two exec:./other' ' world' >plan
	mkfifo ready
	metrics=127.0.0.1:$(free_port)
}

teardown()
{
	rm -f state/down
	end_jobs
	postgres_stop
}

# start VERB LINE...: start a daemon with these lines as its configuration file.
start()
{
	printf '%s\n' 'log = log' "${@:2}" >conf
	tpc-coord "$1" --config conf --metrics "$metrics" --ready-fd 9 9>ready >output 2>errors \
		3>&- 4>&- &
	daemon=$!
	read -r _ <ready
}

has_reloads()
{
	assert_compare "$(grep -cE 'config: (reloaded|reload failed)' errors)" -ge "$1"
}

# reload LINE...: replace the configuration file, and wait until the daemon has tried to load it.
reload()
{
	printf '%s\n' 'log = log' "$@" >conf
	kill -HUP "$daemon"
	reloads=$((${reloads:-0} + 1))
	wait_until 60 has_reloads "$reloads"
}

# exports PATTERN: succeed if a whole line of the metrics matches.
exports()
{
	curl -sf -m 30 "http://$metrics/metrics" | grep -x "tpc_coord_$1" >/dev/null
}

# Leave transaction x committed, with participant "two" pending.
leave_pending()
{
	HOOK_KILL=commit:two run -137 tpc-coord run --log log --id x plan
}

# Make the next commit of participant "two" hang, and write its process ID to `hung`.
hang_commit()
{
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' '[ "$1" != commit ] || echo $$ >hung' 'exec ./hook "$@"' >other
	touch state/down
}

# Write the plan `mixed`, whose participant does not follow a commit decision.
write_mixed_plan()
{
	# shellcheck disable=SC2016
	printf '%s\n' '#!/bin/sh' '[ "$1" != commit ] || exec echo tpc-answer: heuristic-rollback' \
		'exec ./hook "$@"' >rebel
	chmod +x rebel
	printf 'one exec:./rebel\n\thello\n' >mixed
}

@test "tpc-coord: each daemon checks its own section, and creates nothing" {
	printf '%s\n' 'log = log' '[serve]' 'keep-for = 1h' '[recover]' 'every = soon' >conf
	run_tool tpc-coord serve --config conf --check-config
	assert_status 0
	assert_stderr_is ''
	[ ! -e log ]
	run_tool tpc-coord recover --config conf --check-config
	assert_status 64
	assert_stderr_has 'conf:5:'
	run_tool tpc-coord serve --config conf --check-config --log missing/log
	assert_status 66
	run_tool tpc-coord serve --config conf --check-config -s https://127.0.0.1:1 --tls-ca none
	assert_status 66
	run_tool tpc-coord recover --log . --metrics "$metrics"
	assert_status 64
	assert_stderr_has 'require --every'
}

@test "tpc-coord: only a recovery service reads the default file" {
	unshare -rm true 2>/dev/null || skip 'needs user namespaces'
	mkdir log
	# shellcheck disable=SC2016
	set -- timeout 60 unshare -rm sh -c 'mount -t tmpfs -o mode=755 none /etc &&
		mkdir /etc/holdfast && cp conf /etc/holdfast/tpc-coord.conf && exec "$@"' -
	printf '%s\n' '[recover]' 'every = 1s' >conf
	run -0 "$@" tpc-coord recover --log log
	echo 'timeout = never' >>conf
	run -64 "$@" tpc-coord recover --log log --every 1s
	run -64 "$@" tpc-coord recover --log log --check-config
}

@test "tpc-coord: recover serves metrics and reloads during a slow pass" {
	leave_pending
	hang_commit
	start recover 'every = 1h'
	wait_until 60 test -s hung
	exports 'in_doubt_transactions 1'
	exports 'in_doubt_oldest_age_seconds [0-9.]*[1-9][0-9.]*'
	exports 'recovery_last_success_timestamp_seconds 0'
	curl -sf "http://$metrics/readyz"
	reload 'every = 1h' 'timeout = 1m'
	rm state/down
	wait_until 60 exports 'recovered_transactions_total{outcome="committed"} 1'
	assert_file_is output $'x\tcommitted\t-'
	exports 'in_doubt_transactions 0'
	exports 'recovery_last_success_timestamp_seconds [1-9][0-9]*'
	write_mixed_plan
	run -123 tpc-coord run --log log mixed
	reload ''
	grep -q 'reload failed.*requires --every' errors
	exports 'recovery_passes_total{result="success"} 1'
	reload 'every = 50ms'
	wait_until 60 exports 'mixed_transactions 1'
	curl -sf "http://$metrics/metrics" >scraped
	assert_metrics_match_manual scraped tpc-coord-recover.1 tpc_coord
	kill "$daemon"
	wait "$daemon"
}

@test "tpc-coord: SIGTERM interrupts a pass, and leaves no hook running" {
	leave_pending
	hang_commit
	start recover 'every = 1h' 'timeout = 1h'
	wait_until 60 test -s hung
	kill "$daemon"
	wait "$daemon"
	grep -q $'^x\tcommitted\tpending:.*two' output
	run ! kill -0 "$(cat hung)"
	rm state/down
	run -0 tpc-coord recover --log log
	assert_output_is $'x\tcommitted\t-'
}

@test "tpc-coord: a recover that is interrupted while it looks for orphans does not succeed" {
	tpc-coord run --log log plan
	printf '%s\n' '#!/bin/sh' 'touch hung' 'exec tail -f /dev/null' >other
	tpc-coord recover --log log --timeout 1h 3>&- 4>&- &
	wait_until 60 test -e hung
	kill "$!"
	assert_job_status "$!" 75
}

@test "tpc-coord: serve is not ready once it has found the branches of a lost log" {
	leave_pending
	rm -r log
	start serve
	run -1 tpc-coord begin --log log plan
	exports 'log_failed 1'
	run -22 curl -sf -m 30 "http://$metrics/readyz"
}

@test "tpc-coord: serve reports in-doubt and mixed transactions, and logs who forgets one" {
	leave_pending
	hang_commit
	write_mixed_plan
	start serve
	exports 'in_doubt_transactions 1'
	tpc-coord begin --log log --id y plan
	exports 'active_transactions 1'
	exports 'in_doubt_transactions 1'
	tpc-coord commit --log log y >committed 2>&1 3>&- &
	wait_until 60 exports 'in_doubt_transactions 2'
	rm state/down
	wait_until 60 exports 'transactions_total{outcome="committed"} 1'
	wait_until 60 exports 'recovered_transactions_total{outcome="committed"} 1'
	exports 'in_doubt_oldest_age_seconds 0[.0]*'
	tpc-coord begin --log log --id z mixed
	run -123 tpc-coord commit --log log z
	wait_until 60 exports 'mixed_transactions 1'
	tpc-coord forget --log log z
	grep -q "audit: transaction forgotten .*identity=uid:$UID detail=z" errors
	assert_equal "$(grep -c 'info transaction: recovered gid=x outcome=committed$' errors)" 1
	grep -q 'warning transaction: decided gid=z outcome=mixed ' errors
	exports 'mixed_transactions 0'
	exports 'transaction_duration_seconds_count 2'
	exports 'log_fsync_duration_seconds_count [1-9][0-9]*'
	curl -sf "http://$metrics/metrics" >scraped
	assert_metrics_match_manual scraped tpc-coord-serve.1 tpc_coord
}

@test "tpc-coord: a reload of serve keeps an open transaction" {
	start serve 'every = 1h'
	wait_until 60 exports 'recovery_passes_total{result="success"} 1'
	tpc-coord begin --log log --id x plan
	reload 'tls-ca = missing'
	exports 'config_last_reload_successful 0'
	reload '[serve]' 'every = 50ms' 'store = http://127.0.0.1:1'
	grep -q 'restart required settings=store' errors
	wait_until 60 exports 'recovery_passes_total{result="success"} \([2-9]\|[0-9][0-9]\+\)'
	run -0 tpc-coord commit --log log x
	assert_output_is $'x\tcommitted\t-'
}

@test "tpc-coord: run, recover, forget and serve reach a store over mutual TLS" {
	local store
	local -a tls=(--tls-ca ca.pem --tls-cert app.pem --tls-key app.key)

	compile_preload die_at
	postgres_start max_prepared_transactions=10
	write_database_plan
	make_ca ca
	make_ca stranger
	make_certificate ca server server
	make_certificate ca app app
	store=https://127.0.0.1:$(free_port)
	paxosd --new -d data -l "${store#https://}" --tls-ca ca.pem --tls-cert server.pem \
		--tls-key server.key --ready-fd 9 9>ready 2>paxosd.log 3>&- 4>&- &
	read -r _ <ready
	run -64 tpc-coord run --log log -s "${store/https/http}" "${tls[@]}" plan
	run -77 tpc-coord run --log log -s "$store" --tls-ca ca.pem --id refused plan
	run -137 die_before "COMMIT PREPARED" \
		tpc-coord run --log log -s "$store" "${tls[@]}" --id x plan
	run -0 tpc-coord recover --log log -s "$store" "${tls[@]}"
	assert_output_has $'x\tcommitted\t-'
	run -137 die_before "COMMIT PREPARED" \
		tpc-coord run --log log -s "$store" "${tls[@]}" --id y plan
	run -120 tpc-coord outcome -s "$store" "${tls[@]}" y
	tpc-coord forget --log log --unfinished "${tls[@]}" y
	postgres_sql "ROLLBACK PREPARED '$(postgres_sql 'SELECT gid FROM pg_prepared_xacts')'"
	rm -r log
	set -- "store = $store" 'tls-cert = app.pem' 'tls-key = app.key'
	start serve "$@" 'tls-ca = stranger.pem'
	run_tool tpc-coord begin --log log plan
	assert_stderr_has certificate
	grep -q 'error store: request failed .*certificate' errors
	exports 'store_failed 1'
	reload "$@" 'tls-ca = ca.pem'
	wait_until 60 exports 'store_failed 0'
	tpc-coord begin --log log --id z plan
	tpc-coord commit --log log z
	exports 'tls_expiry_timestamp_seconds{file="cert"} [1-9][0-9]*'
}

@test "tpc-coord: serve logs that it is ready, and each outcome with its callers" {
	local me=uid:$UID stopped='the coordinator was stopped'

	start serve
	grep -q 'info daemon: ready log=.*log store=none version=' errors
	curl -sf "http://$metrics/readyz"
	tpc-coord begin --log log --id x plan
	tpc-coord commit --log log x
	tpc-coord commit --log log x
	tpc-coord begin --log log --id y plan
	tpc-coord abort --log log y
	tpc-coord begin --log log --id z plan
	kill "$daemon"
	wait "$daemon"
	diff - <(sed -n 's/ duration_ms=[0-9]*//; s/.*info transaction: decided //p' errors) <<-END
		gid=x outcome=committed begun_by=$me ended_by=$me
		gid=y outcome=aborted begun_by=$me ended_by=$me reason="requested by the client"
		gid=z outcome=aborted begun_by=$me ended_by=server reason="$stopped"
	END
}

@test "tpc-coord: an idle serve reports a dead store, and becomes ready when it returns" {
	local address store

	address=127.0.0.1:$(free_port)
	paxosd --new -d data -l "$address" 2>paxosd.log 3>&- 4>&- &
	store=$!
	start serve "store = http://$address" 'every = 100ms'
	wait_until 60 curl -sf "http://$metrics/readyz"
	run -1 paxosctl get -s "http://$address" --prefix holdfast/
	assert_output_is ''
	kill "$store"
	wait "$store"
	wait_until 60 exports 'store_failed 1'
	exports 'store_errors_total [1-9][0-9]*'
	grep -q "error store: request failed store=http://$address reason=" errors
	run -0 curl -s -w '%{http_code}' "http://$metrics/readyz"
	assert_output_is $'not ready: cannot use the store\n503'
	paxosd -d data -l "$address" 2>paxosd.log 3>&- 4>&- &
	wait_until 60 curl -sf "http://$metrics/readyz"
	exports 'store_failed 0'
	grep -q 'info store: recovered' errors
}

@test "recover: a systemd service without the key every fails and names it" {
	echo 'log = .' >conf
	NOTIFY_SOCKET=$PWD/notify run_tool tpc-coord recover --config conf
	assert_status 64
	assert_stderr_has 'requires the key "every"'
	# A script that is itself a service can still run a single pass.
	NOTIFY_SOCKET=$PWD/notify tpc-coord recover --log .
}
