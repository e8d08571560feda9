#!/usr/bin/env bats
# What happens to the jobs of a credential that is revoked.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and serve; scripts expand later

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls
load ../../lib/webhook

# configure SETTINGS LINE...: offer `deploy`, which records its input, or else its key, in `runs`.
# Its first run waits for the FIFO `go`.
configure()
{
	mkfifo go
	printf '%s\n' 'input=$(cat); echo "${input:-$RPC_KEY}" >>runs' \
		'[ "$(wc -l <runs)" != 1 ] || timeout 300 cat go' >step
	printf '%s\n' 'listen = unix:socket' "$1" '[method deploy]' 'command = sh step' \
		'concurrency = 1' 'allow = any' "${@:2}" >rpc.conf
}

restart()
{
	stop_server
	serve_from_file
}

# assert_revocation APPLY COMMAND...: submit jobs with `send CREDENTIAL KEY`. Then COMMAND revokes
# the credential "old" but not "other", and APPLY makes the server notice.
assert_revocation()
{
	local running queued kept

	running=$(send old running)
	wait_until 30 test -s runs
	queued=$(send old queued)
	kept=$(send other kept)
	"$1"
	assert_equal "$(rpc jobs unix:socket "$queued" | cut -f 2)" queued
	"${@:2}"
	"$1"
	run -77 rpc attach -t 30s unix:socket "$queued"
	[[ $output == *withdrawn* ]]
	log_has "job: still running with a withdrawn credential id=$running "
	: >go
	rpc attach unix:socket "$running"
	rpc attach unix:socket "$kept"
	assert_equal "$(cat runs)" $'running\nkept'
}

serve_keys()
{
	make_key old.key
	make_key other.key
	configure "listen = $server" '[key ci]' 'file = old.key' 'file = other.key'
	serve_from_file
	send() { rpc call --detach --no-input -k "$1.key" --id "$2" "$server" deploy; }
}

# serve_certificates CA: both certificates have the same name. CA issues the other one.
serve_certificates()
{
	make_ca ca
	make_ca second
	make_crl ca
	make_crl second
	make_certificate ca server server
	make_certificate ca old alice
	make_certificate "$1" other alice
	cat ca.pem second.pem >all.pem
	cat ca.crl second.crl >all.crl
	configure "$(printf '%s\n' "listen = $server" 'tls-cert = server.pem' \
		'tls-key = server.key' 'tls-ca = all.pem' 'tls-crl = all.crl')"
	serve_from_file
	send() {
		rpc call --detach --no-input --tls-ca ca.pem --tls-cert "$1.pem" \
			--tls-key "$1.key" --id "$2" "$server" deploy
	}
}

revoke_certificate()
{
	make_crl ca old
	cat ca.crl second.crl >all.crl
}

# serve_secrets SCHEME LINE...
serve_secrets()
{
	scheme=$1
	hooks=http://127.0.0.1:$(free_port)
	make_key old.key
	make_key other.key
	configure "hook-listen = ${hooks#http://}" "webhook = $1 old.key" "webhook = $1 other.key" \
		"${@:2}"
	serve_from_file
	send() {
		cp "$1.key" secret
		case $scheme in
		github) github push "$2" "$2" ;;
		*) bearer "$2" -d '' ;;
		esac
		echo "$job"
	}
}

@test "revocation: a key is replaced under the same name by a reload" {
	serve_keys
	assert_revocation reload make_key old.key
}

@test "revocation: a key is replaced under the same name by a restart" {
	serve_keys
	assert_revocation restart make_key old.key
}

@test "revocation: a certificate is revoked by a reload" {
	serve_certificates ca
	assert_revocation reload revoke_certificate
}

@test "revocation: a certificate is revoked by a restart" {
	serve_certificates ca
	assert_revocation restart revoke_certificate
}

@test "revocation: the CA of a certificate is removed" {
	serve_certificates second
	assert_revocation reload cp second.pem all.pem
}

@test "revocation: a webhook secret is replaced by a reload" {
	serve_secrets github
	assert_revocation reload make_key old.key
}

@test "revocation: a token is replaced by a restart" {
	serve_secrets bearer
	assert_revocation restart make_key old.key
}

@test "revocation: a queued delivery that waits for its output is refused" {
	has_job() { rpc jobs unix:socket | grep -q "	$1	"; }
	serve_secrets bearer 'webhook-reply = output'
	for key in running queued; do
		curl -s -o "$key" -H "Authorization: Bearer $(cat old.key)" \
			-H "Idempotency-Key: $key" -d '' "$hooks/hooks/deploy" 3>&- &
		pids+=("$!")
		wait_until 30 test -s runs
		wait_until 30 has_job "$key"
	done
	make_key old.key
	reload
	wait_until 30 grep -qs withdrawn queued
	log_has 'job: still running with a withdrawn credential'
	: >go
	wait_until 30 has_job exited
	assert_equal "$(cat runs)" running
}

@test "revocation: a job whose runner has not started the command yet does not run" {
	compile_preload hung_disk
	HUNG_DISK=$PWD/hung HUNG_DISK_FILES='*.out' LD_PRELOAD=$PWD/hung_disk.so serve_keys
	echo 'touch ran' >step
	touch hung
	job=$(send old starting)
	wait_until 60 test -s hung
	make_key old.key
	reload
	log_has "job: still running with a withdrawn credential id=$job "
	rm hung
	run -77 rpc attach unix:socket "$job"
	assert_output_has withdrawn
	[ ! -e ran ]
}

@test "revocation: a call that waits for another with its key does not run" {
	make_key old.key
	configure "listen = $server" 'idempotent = yes' '[key ci]' 'file = old.key'
	sed -i '/^concurrency/d' rpc.conf
	echo 'exit 3' >>step
	serve_from_file
	for count in running waiting; do
		rpc call --no-input -k old.key --id same "$server" deploy 3>&- &
		pids+=("$!")
		wait_until 30 test -s runs
		server=unix:socket wait_until 30 has_count "$count" 1
	done
	make_key old.key
	reload
	log_has 'job: still running with a withdrawn credential .*caller=key:ci'
	: >go
	log_has 'call: finished caller=key:ci .* status=3 '
	assert_equal "$(cat runs)" same
}

@test "revocation: a caller that is no longer allowed loses access to its jobs" {
	serve_keys
	export RPC_KEY_FILE=old.key
	job=$(send old running)
	wait_until 30 test -s runs
	rpc attach "$server" "$job" >attached 3>&- &
	follower=$!
	pids+=("$follower")
	exec 8>go
	echo before >&8
	wait_until 30 test -s attached
	sed -i 's/^allow = any/allow = key:another/' rpc.conf
	reload
	echo after >&8
	exec 8>&-
	rpc attach unix:socket "$job"
	for verb in jobs attach cancel rerun; do
		run -66 rpc "$verb" "$server" "$job"
	done
	run -66 rpc resolve "$server" "$job" 'done'
	run -0 rpc jobs "$server"
	assert_output_is ''
	wait "$follower" || status=$?
	assert_status 77
	assert_equal "$(cat attached)" before

	sed -i s/key:another/key:ci/ rpc.conf
	reload
	run -0 rpc attach "$server" "$job"
}
