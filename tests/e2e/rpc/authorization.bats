#!/usr/bin/env bats
# Runs authorization.table, and checks that it covers every way of making a request.
# shellcheck disable=SC2154,SC2030,SC2031 # set by serve; each test has its own pids
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/tls

table=$BATS_TEST_DIRNAME/authorization.table
token=0123456789abcdef0123456789abcdef

teardown()
{
	rm -f holding
	end_jobs "${pids[@]}"
	[ -z "${public:-}" ] || rm -rf "$public"
}

# start [OPTION...]: start a server with the methods of the table. Its standard input is added to
# the global keys of the configuration.
start()
{
	cat >script <<-END
		#!/bin/sh
		[ ! -e "$PWD/broken" ] || exit 1
		echo "\$RPC_METHOD \$RPC_CALLER" >>"$PWD/runs"
		echo classified
	END
	echo 'while [ -e holding ]; do timeout 0.05 tail -f /dev/null; done' >hold
	chmod 755 script
	touch holding runs
	(umask 077 && echo "$token" >hooked.secret)
	make_key other.secret
	cat - /dev/fd/5 >rpc.conf 5<<-END
		[method deploy]
		command = $PWD/script
		allow = $granted
		[method private]
		command = $PWD/script
		[method hold]
		command = sh hold
		concurrency = 1
		allow = $granted
		[method hooked]
		command = $PWD/script
		webhook = bearer $PWD/hooked.secret
		webhook-reply = output
		[method other]
		command = $PWD/script
		webhook = bearer $PWD/other.secret
	END
	hook=127.0.0.1:$(free_port)
	serve_from_file --listen "unix:$PWD/socket" --hook-listen "$hook" --state-dir "$PWD/state" \
		"$@" || fail "$(cat log)"
	job=$(peer=$submitter verb call --detach deploy)
	peer=$submitter verb attach "$job" >/dev/null
}

# Set address, url, client and the options for rpc and curl that identify $peer.
identify()
{
	address=$server url=https://$server client=() rpc_options=() curl_options=()
	case $peer in
	none) url=http://$server ;;
	cert | owner)
		rpc_options=(--tls-ca ca.pem --tls-cert "$peer.pem" --tls-key "$peer.key")
		curl_options=(--cert "$peer.pem" --key "$peer.key")
		;;
	key) rpc_options=(--key-file guest.secret) ;;
	esac
	if [ "$peer" = admin ] || [ -n "${public:-}" ]; then
		address=unix:$PWD/socket url=http://localhost
	fi
	case $peer,${public:+local} in
	none,local) client=(setpriv --reuid=65533 --regid=65534 --clear-groups) ;;
	user,local) client=(setpriv --reuid=65534 --regid=65534 --clear-groups) ;;
	esac
}

# verb VERB [OPTION...] [OPERAND...]: run a verb as $peer. Only --id has a separate argument.
verb()
{
	local words=("$1") hosts=

	identify
	shift
	while [[ ${1:-} == --* ]]; do
		words+=("$1")
		[ "$1" != --id ] || { words+=("$2") && shift; }
		shift
	done
	[ "${words[0]}" != fleet ] || hosts=$address address=-
	printf '%s' "$hosts" |
		"${client[@]}" rpc "${words[@]}" "${rpc_options[@]}" ${address:+"$address"} "$@"
}

# with_new_job COMMAND...: run the command on the ID of an unfinished job, and show the job.
with_new_job()
{
	local id code=0

	id=$(peer=$submitter verb call --detach hold)
	"$@" "$id" >&2 || code=$?
	peer='admin' verb jobs "$id"
	peer='admin' verb cancel "$id" >/dev/null 2>&1 || : # it may already be canceled
	return "$code"
}

# with_failed_job COMMAND...: run the command on the ID of a job that has failed.
with_failed_job()
{
	local id

	touch broken
	id=$(peer=$submitter verb call --detach deploy)
	peer=$submitter verb attach "$id" >/dev/null || :
	rm broken
	"$@" "$id"
}

# http LISTENER HTTP-METHOD PATH [BODY [TOKEN]]: make a request as $peer. Print the response, and
# then the HTTP status on a line of its own.
http()
{
	identify
	case $1 in
	main) [[ $address != unix:* ]] || curl_options+=(--unix-socket socket) ;;
	metrics) url=http://$metrics ;;
	hook) url=https://$hook ;;
	esac
	[ -z "${4:-}" ] || curl_options+=(-d "$4")
	[ -z "${5:-}" ] || curl_options+=(-H "Authorization: Bearer $5")
	[[ $url != https:* ]] || curl_options+=(--cacert ca.pem)
	"${client[@]}" curl -qsS -w '\n%{http_code}' -X "$2" "${curl_options[@]}" "$url$3"
}

# Print the cell that $peer gets for a request.
cell_of()
{
	local text code=0

	trap - DEBUG # the tracing of Bats would take longer than the request
	text=$(eval "$2" 2>errors) || code=$?
	if [[ $2 == http* ]]; then
		code=${text##*$'\n'} text=${text%$'\n'*}
	fi
	[[ $text =~ $1 ]] && code+=+
	echo "$code"
}

# check_columns PEER...: run the table for these peers, and report every cell that differs.
check_columns()
{
	local -A cells
	local evidence request got checked=0 is_wrong=

	while read -r 'cells[none]' 'cells[cert]' 'cells[key]' 'cells[user]' 'cells[owner]' \
		'cells[admin]' evidence request <&5; do
		[[ $request != http* ]] || [[ $request =~ ^http\ ($listeners) ]] || continue
		for peer; do
			[ "${cells[$peer]}" != - ] || continue
			got=$(cell_of "$evidence" "$request")
			checked=$((checked + 1))
			[ "$got" != "${cells[$peer]}" ] || continue
			echo "$request: $peer got $got, not ${cells[$peer]}: $(cat errors)"
			is_wrong=yes
		done
	done 5< <(grep '^[0-9]' "$table")
	[ -z "$is_wrong" ]
	[ "$checked" -gt 30 ]
}

@test "authorization: peers with and without a certificate, and an administrator" {
	make_ca ca
	for name in server cert owner; do
		make_certificate ca "$name" "$name"
	done
	metrics=127.0.0.1:$(free_port)
	granted=cert:owner submitter=owner listeners='main|metrics|hook'
	start --listen "$server" --tls-ca ca.pem --tls-cert server.pem --tls-key server.key \
		--metrics "$metrics" --hook-tls-cert server.pem --hook-tls-key server.key </dev/null
	check_columns none cert owner admin
	wait "$served"
	admin="(user|uid):[^ ]*"
	run -1 grep -Ev "^(deploy cert:owner|hooked webhook:bearer|[a-z]* $admin)\$" runs
}

@test "authorization: peers with and without a shared key" {
	make_key guest.secret
	make_key ci.secret
	granted=key:ci submitter=admin listeners=main
	start --listen "$server" <<-END
		[key guest]
		file = $PWD/guest.secret
		[key ci]
		file = $PWD/ci.secret
	END
	check_columns none key
	assert_equal "$(wc -l <runs)" 1 # the administrator's job
}

@test "authorization: local users" {
	needs_root
	public=$(mktemp -d /tmp/rpc-authorization.XXXXXX)
	chmod 755 "$public"
	cp "$HOLDFAST_BIN/rpc" "$public"
	PATH=$public:$PATH
	cd "$public"
	granted=uid:65532 submitter=admin listeners=main
	start <<-END
		[method unrelated]
		command = true
		allow = uid:65534
	END
	check_columns none user
	assert_equal "$(wc -l <runs)" 1 # the administrator's job
}

# need_rows FORMAT EXAMPLE: fail unless the table matches FORMAT for each name on standard input.
# EXAMPLE must be among the names, in case the way of finding them no longer works.
need_rows()
{
	local name names pattern

	names=$(sort -u)
	grep -qxF -- "$2" <<<"$names" || fail "cannot find $2 among: $names" || return 1
	for name in $names; do
		pattern=${1//NAME/$name}
		grep -Eq -- "$pattern" "$table" ||
			fail "authorization.table has no row for $name ($pattern)" || return 1
	done
}

@test "authorization: every verb, built-in method, frame type and route has a row" {
	cd "$HOLDFAST_SOURCE"
	rpc --help | sed -n '/^Options:/q; s/^  \([a-z][a-z-]*\).*/\1/p' | grep -vx serve |
		need_rows '^[0-9].* verb NAME( |$)' call
	sed -n '/^static bool call_builtin/,/^}/p' bin/rpc/verbs/serve*.c |
		sed -n 's/.*SPAN_LITERAL("\([^"]*\)").*/\1/p' |
		need_rows '^[0-9].* rpc\.NAME$' drain
	sed -n '/^enum call_\(type\|job_action\) {/,/^}/p' lib/codec/protocol/call.h |
		sed -n 's/^\t\(CALL_[A-Z_]*\).*/\1/p' | grep -vx CALL_TYPES |
		need_rows '#.* NAME( |$)' CALL_JOB_CANCEL
	# Every path that a file with an HTTP handler mentions is tried on all three listeners.
	for listener in main metrics hook; do
		grep -rl 'struct http_request' bin/rpc lib/daemon/metrics_* |
			xargs grep -ho '"/[a-z][a-z0-9/_.-]*"' | tr -d '"' |
			need_rows "^[0-9].* http $listener [A-Z]+ NAME" /hooks/
	done
	cd "$OLDPWD"
}
