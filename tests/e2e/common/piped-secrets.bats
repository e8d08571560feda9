#!/usr/bin/env bats
# A process reads a piped secret once and keeps it: SECRETS in holdfast(7).
# shellcheck disable=SC2034,SC2154,SC2030,SC2031 # shared with helpers; each test has its own daemon
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/reload
load ../../lib/tls

setup()
{
	setup_directory
	umask 077
	make_ca ca
	make_certificate ca own own
	make_crl ca
	make_key key
	make_key other
	cat own.pem own.key >both
	echo 'X-Token: secret' >header
	echo '{}' >body
	echo http://127.0.0.1:1/ >url
}

teardown()
{
	end_jobs
}

# choose DAEMON LINES: configure a daemon. Semicolons separate the lines, and @ is descriptor 7.
choose()
{
	local state

	state=$(mktemp -d state.XXXXXX)
	address=127.0.0.1:$(free_port) metrics=http://127.0.0.1:$(free_port) log=$state.log
	case $1 in
	hbmon) daemon=(hbmon watch -l 127.0.0.1:0 --control "$state/s" --http "$address") ;;
	paxosd) daemon=(paxosd --new --data "$state" -l "$address") ;;
	rpc) daemon=(rpc serve -l "$address" -m echo=cat --state-dir "$state") ;;
	tpc-coord) daemon=(tpc-coord serve --log "$state" --store "https://$address") ;;
	esac
	daemon+=(--metrics "${metrics#http://}")
	tr ";" "\n" <<<"${2//@//dev/fd/7}" >conf
	echo "$1: $2"
}

# Print each secret of each daemon: the daemon, the file to pipe, and the configuration.
secrets()
{
	local name hook='key-file=other;hook-listen=127.0.0.1:0' url=http://127.0.0.1:1/
	local method='[method a];command=true;webhook=github' receiver='[receiver a];type=webhook'

	for name in hbmon paxosd rpc tpc-coord; do
		echo "$name own.key tls-ca=ca.pem;tls-cert=own.pem;tls-key=@"
		echo "$name own.pem tls-ca=ca.pem;tls-cert=@;tls-key=own.key"
		echo "$name both tls-ca=ca.pem;tls-cert=@"
	done
	cat <<-END
		hbmon key key-file=@
		hbmon key key-file=other;old-key-file=@
		hbmon url [probe a];target-file=@
		hbmon header [probe a];target=$url;header-file=@
		hbmon body [probe a];target=$url;body-file=@
		hbmon url $receiver;url-file=@
		hbmon header $receiver;url=$url;header-file=@
		hbmon key $receiver;url=$url;key-file=@
		hbmon body $receiver;url=$url;body-file=@
		paxosd key key-file=@
		rpc key key-file=@
		rpc key [key a];file=@
		rpc key $hook;$method @
		rpc own.key $hook;hook-tls-cert=own.pem;hook-tls-key=@;$method key
	END
}

@test "piped secrets: each reload keeps every kind of secret, and warns" {
	while read -r name file lines; do
		choose "$name" "$lines"
		"${daemon[@]}" --config conf --check-config 7< <(cat "$file")
		launch --config conf 7< <(cat "$file")
		reload reloaded
		reload reloaded
		assert_equal "$(grep -c 'warning.*piped secrets kept files=/dev/fd/7 ' "$log")" 2
		end_jobs
	done < <(secrets)
}

@test "piped secrets: a reload revokes a client although the server's key was piped" {
	for name in hbmon paxosd rpc; do
		make_certificate ca client "$name"
		choose "$name" 'tls-ca=ca.pem;tls-crl=ca.crl;tls-cert=own.pem;tls-key=@'
		get=(curl -sSf -m 60 --cacert ca.pem "https://$address/livez")
		launch --config conf 7< <(cat own.key)
		"${get[@]}" --cert client.pem --key client.key
		make_crl ca client
		reload 'changed=tls-crl$'
		run ! "${get[@]}" --cert client.pem --key client.key
		"${get[@]}" --cert both
	done
}

@test "piped secrets: a file can replace the pipe, which ends the warning" {
	choose rpc key-file=@
	launch --config conf 7< <(cat key)
	reload reloaded
	rpc call --no-input -k key "$address" echo
	echo key-file=other >conf
	reload reloaded
	run -77 rpc call --no-input -k key "$address" echo
	assert_equal "$(grep -c 'piped secrets kept' "$log")" 1
}

@test "piped secrets: a CA, revocation list or configuration is never kept" {
	for name in hbmon paxosd rpc; do
		while read -r file lines; do
			choose "$name" "tls-cert=both;$lines"
			launch --config conf 7< <(cat "$file")
			reload 'reload failed.*/dev/fd/7.*a pipe can be read only once'
			end_jobs
		done <<-END
			ca.pem tls-ca=@
			ca.crl tls-ca=ca.pem;tls-crl=@
		END
		run ! "${daemon[@]}" --check-config --config <(:)
		assert_output_has 'not a regular file'
	done
}

@test "piped secrets: every target of a client gets the secret" {
	port=$(free_port)
	python3 "$BATS_TEST_DIRNAME/../../lib/servers/record_requests.py" "$port" own.pem own.key \
		>>requests 3>&- 4>&- &
	wait_until 60 test -e "$port.ready"
	for verb in 'live -t 60' 'wait --check-timeout 60'; do
		while read -r options; do
			echo "$verb $options"
			: >requests
			eval "hbmon $verb --tls-ca ca.pem $options" \
				"https://127.0.0.1:$port/"{a,b}
			assert_equal "$(grep -c secret requests)" 2
		done <<-END
			--header-file <(cat header)
			--header-file - <header
			--body-file <(cat header)
			--body secret --tls-cert <(cat own.pem) --tls-key <(cat own.key)
		END
	done
}
