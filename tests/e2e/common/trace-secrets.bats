#!/usr/bin/env bats
# No tool writes a secret to its trace. Every secret contains the word PLANTED.
# The names of keys and the headers that docs/SECURITY.md lists are shown, and so hold none.
# shellcheck disable=SC2154,SC2016 # set by run and the helpers; commands expand later
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/databases
load ../../lib/member
load ../../lib/redis
load ../../lib/tls
load ../ckcheck/nginx

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db HOLDFAST_TRACE=$PWD/daemon.trace TOKEN=PLANTED
	export XDG_RUNTIME_DIR=$PWD XDG_CONFIG_HOME=$PWD STATE_DIRECTORY=$PWD/state
	write_private key "$(printf 'PLANTED%s' {1..8})"
	write_private headers 'Private-Token: PLANTED' 'X-PLANTED: 1'
}

teardown()
{
	kill_all
	redis_stop
	if [ -n "${db_dir:-}" ]; then stop_databases; else end_jobs; fi
}

# write_private FILE LINE...
write_private()
{
	(umask 077 && printf '%s\n' "${@:2}" >"$1")
}

# assert_clean FILE TOOL: TOOL has traced to FILE, which lacks the word, also in hex and base64.
assert_clean()
{
	grep -q " $2\[.* trace: start " "$1" || fail "$2 wrote no trace"
	! grep -iE 'PLANTED|504c414e544544|UExBTlRF|BMQU5URU|QTEFOVEVE|PRIVATE KEY' "$1"
}

# traced STATUS TOOL ARGUMENT...: run a tool, and check its trace. STATUS is a pattern.
traced()
{
	echo "${*:2}"
	rm -f trace
	status=0
	output=$(HOLDFAST_TRACE=$PWD/trace "${@:2}" 2>&1) || status=$?
	# shellcheck disable=SC2053 # a pattern
	[[ $status == $1 ]] || fail "expected status $1" "$(show_run)"
	assert_clean trace "$2"
}

# start_daemon TOOL ARGUMENT...
start_daemon()
{
	mkfifo ready
	"$@" --ready-fd 9 9>ready >log 2>&1 3>&- 4>&- &
	read -r _ <ready || fail "$(cat log)"
}

use_store()
{
	traced 0 paxosctl put name PLANTED
	traced 0 paxosctl get name
	traced 0 paxosctl decide choice PLANTED
	traced 0 dcount incr --id id name
	traced 0 dlock name -- echo PLANTED
	traced '[1-9]*' dlock --pass-credentials name -- dlock -w 0.1 name -- echo PLANTED
	for _ in run replay; do
		traced 0 once --stdin --match PLANTED name -c 'cat; echo PLANTED >&2' <key
	done
	traced 122 once name -- echo PLANTED
}

@test "trace secrets: values, arguments and input" {
	use_store
	traced 0 once book -c 'once step --value PLANTED -c "echo \$TOKEN" | cat'
	traced 1 once try --retries 1 --retry-delay 1ms -c 'echo PLANTED >&2; false'
	traced 0 hbmon until -- env A=PLANTED echo PLANTED
	traced 0 hbmon probe --once 'exec:A=PLANTED echo PLANTED'
	traced 0 hashring map --nodes PLANTED,b <key
	printf '0\t%s\twrite\tPLANTED\tPLANTED\n' invoke ok >operations
	traced 0 lincheck operations
	traced 65 lincheck key
	traced 0 ckcheck sum key
}

@test "trace secrets: a secret in place of a verb, an option, a file or a program" {
	for tool in "$HOLDFAST_BIN"/*; do
		traced '[1-9]*' "${tool##*/}" PLANTED
		traced 64 "${tool##*/}" --PLANTED=PLANTED
	done
	traced 66 ckcheck fetch --header-file 'Token: PLANTED' key http://127.0.0.1:1/
	traced '[1-9]*' rpc call -k PLANTED 127.0.0.1:1 method
	# The last two remain of "$EMPTY ARGUMENT".
	for program in 'echo PLANTED' A=PLANTED -pPLANTED PLANTED@host; do
		traced 127 dlock name -- "$program"
		traced 127 once try --retries 0 -- "$program"
	done
}

@test "trace secrets: malformed and unreachable addresses" {
	local offline=127.0.0.1:1

	for login in PLANTED u:PLANTED{,/PLANTED,@PLANTED,' PLANTED',%zz,',PLANTED#PLANTED'}; do
		for scheme in {http,https,redis,postgres,htp}:// ''; do
			# libpq would look up a part of such a password as a host name.
			[[ $scheme$login != postgres*:*:*[/@]* ]] || continue
			traced '[1-9]*' dcount get --store-timeout 0.05 \
				--store "$scheme$login@$offline" n
		done
		traced '[1-9]*' hbmon probe --once "http://$login@$offline/PLANTED"
	done
	for url in {http,redis,postgres}://$offline{,/0}'?password=PLANTED' password=PLANTED; do
		traced '[1-9]*' dcount get --store-timeout 0.05 --store "$url" n
	done
}

@test "trace secrets: a token that parses as a host name" {
	unshare -rn true || skip_denied namespaces
	for login in PLANTED{/PLANTED,:12/PLANTED,'?x','#x'} u:PLANTED@PLANTED; do
		for scheme in http redis postgres; do
			run ! unshare -rn dcount get --store-timeout 0.05 \
				--store "$scheme://$login@127.0.0.1:1" n
		done
		run ! unshare -rn hbmon probe --once "http://$login@127.0.0.1:1/"
		http_proxy=http://$login@127.0.0.1:1 run ! unshare -rn hbmon probe --once http://a/
		run ! unshare -rn rpc call -r 0 "$login@127.0.0.1:1" method
	done
	assert_clean daemon.trace dcount
}

@test "trace secrets: URLs, headers, bodies, redirects and proxies" {
	mkdir src dst
	cp key src/PLANTED
	env -C src sha256sum PLANTED >S
	start_nginx <<-'END'
		add_header Set-Cookie PLANTED always; add_header Server-Timing PLANTED always;
		add_header WWW-Authenticate PLANTED always;
		location /away { return 302 $other_port/PLANTED?PLANTED; }
		location /login { return 302 https://u:PLANTED@127.0.0.1:$server_port/PLANTED; }
		location /scheme { return 302 PLANTED:PLANTED; }
		location /deny { return 401 PLANTED; }
		location /accept { return 200 PLANTED; }
	END
	make_certificate ca alice alice
	login=https://PLANTED:PLANTED@${origin#*//}
	for path in away login scheme deny; do
		traced '[01]' ckcheck fetch -C dst S "$login/$path/PLANTED/"
		rm -f dst/PLANTED
		traced '[01]' ckcheck fetch -C dst --header-file headers --tls-cert alice.pem \
			--tls-key alice.key S "$origin/$path/"
		rm -f dst/PLANTED
		traced '[02]' hbmon probe --once --redirects 3 --header 'A: PLANTED' \
			--body PLANTED --header-file headers --body-match PLANTED \
			"$login/$path?PLANTED#PLANTED"
		grep 'http-response' trace
	done
	traced 2 hbmon probe --once "$origin?PLANTED"
	printf 'Server: PLANTED\r\n%.0s' {1..2000} >body
	traced 0 hbmon probe --once --body-file body "$origin/accept"
	traced 0 ckcheck sum "$login/PLANTED?PLANTED"
	traced '[1-9]*' paxosctl get --store-timeout 1 --store "$origin" name
	traced 2 hbmon probe --once --proxy http://PLANTED:PLANTED@127.0.0.1:1 "$origin"
	https_proxy=PLANTED:PLANTED@127.0.0.1:1 traced '[02]' hbmon probe --once "$origin/PLANTED"
	write_private hbmon.conf '[receiver r]' 'type = webhook' 'tls-ca = ca.pem' \
		"url = $login/accept/PLANTED?PLANTED"
	traced 0 hbmon test-alert --config hbmon.conf --no-monitor
}

@test "trace secrets: paxosd with authentication" {
	start --data data
	traced 0 paxosctl user add root <<<PLANTED
	traced 0 paxosctl user grant-role root root
	traced 0 paxosctl auth enable
	HOLDFAST_USER=root:PLANTED use_store
	HOLDFAST_USER=PLANTED:PLANTED traced 77 paxosctl get name
	finish
	assert_clean daemon.trace paxosd
}

@test "trace secrets: Redis, with the password in a configuration file" {
	redis_start 'requirepass PLANTED'
	unset HOLDFAST_STORE
	write_private holdfast.conf "store = redis://:PLANTED@${STORE#*//}"
	use_store
	grep 'url=redis' trace
	traced 77 dcount get --store "redis://PLANTED:PLANTED@${STORE#*//}" n
	write_private holdfast.conf PLANTED
	traced '[1-9]*' dcount get n
}

@test "trace secrets: SQL, its parameters and its errors" {
	local table='create table t(a varchar(20) primary key)'

	db_sync=on start_databases
	pg "$table"
	my "create database d; use d; $table;
		create user u@localhost identified by 'PLANTED'; grant all on *.* to u@localhost"
	sqlite3 lite.db "$table"
	write_private my.cnf "$(sed s/=root/=u/ "$db_dir/my.cnf")" password=PLANTED database=d
	export PGPASSWORD=PLANTED
	for address in "$pg_address" "mysql:$PWD/my.cnf" sqlite:lite.db; do
		write_private plan ':x text' "a $address" \
			$'\t'"insert into t values (:x), ('PLANTED2')"
		traced 0 tpc-coord run --log logs --id "PLANTED-${address%%:*}" -v x=PLANTED plan
		grep participant-answer trace
		traced 1 tpc-coord run --log logs -v x=PLANTED plan
		write_private plan "a $address" $'\tinsert into "PLANTED" values (1)'
		traced 1 tpc-coord run --log logs plan
		assert_output_has PLANTED
	done
	printf '%s\n' '#!/bin/sh' 'echo PLANTED >&2' '[ "$1" != prepare ]' >hook
	chmod +x hook
	for address in "$pg_address password=PLANTED" pg:postgres://u:PLANTED@127.0.0.1:1 \
		exec:./hook; do
		write_private plan "a $address" $'\tselect PLANTED'
		traced '[1-9]*' tpc-coord run --log logs plan
	done
	HOLDFAST_STORE="postgres://test:PLANTED@/postgres?host=$db_dir&port=5439" use_store
}

@test "trace secrets: calls, jobs and webhooks of rpc" {
	server=127.0.0.1:$(free_port) hooks=127.0.0.1:$(free_port)
	write_private secret "hook-$(cat key)"
	write_private rpc.conf '[method say]' 'command = env A=PLANTED echo' 'argument = text any' \
		'allow = any' '[method hook]' 'command = cat' 'webhook = bearer secret'
	start_daemon rpc serve --config rpc.conf -l "$server" -k key --hook-listen "$hooks"
	traced 0 rpc call -k key "$server" say PLANTED <headers
	traced 0 rpc call -k key --id PLANTED "$server" say PLANTED <headers
	traced 0 rpc call -k key --detach "$server" say PLANTED <headers
	traced 0 rpc attach -k key "$server" "$output"
	traced 77 rpc call -k secret "$server" say PLANTED <headers
	curl -fsS -H "Authorization: Bearer $(cat secret)" -H 'Idempotency-Key: PLANTED' \
		-d PLANTED "http://$hooks/hooks/hook?PLANTED"
	end_jobs
	assert_clean daemon.trace rpc
}

@test "trace secrets: keys, ping URLs, job output and hooks of hbmon" {
	monitor=127.0.0.1:$(free_port) pings=127.0.0.1:$(free_port)
	write_private conf '[job backup]' 'every = 1d' 'ping-id = PLANTED-PLANTED-PLANTED-PLANTED-1'
	start_daemon hbmon watch --config conf -l "$monitor" -k key --ping-listen "$pings" \
		--hook 'A=PLANTED env >new; mv new variables'
	traced 0 hbmon key -k key backup
	write_private sender.key "$output"
	traced 1 hbmon run -k sender.key --spool spool --name backup --to "$monitor" -- \
		sh -c 'echo PLANTED; false'
	curl -fsS -d PLANTED "http://$pings/ping/PLANTED-PLANTED-PLANTED-PLANTED-1/fail"
	wait_until 60 test -s variables
	end_jobs
	run -1 grep HOLDFAST_TRACE variables
	assert_clean daemon.trace hbmon
}

@test "trace secrets: a password that has slipped into a host or a database" {
	unshare -rn true || skip_denied namespaces
	# The first two result from an empty variable.
	for address in {host,'host=a port'}'= password=PLANTED' 'host=a;password=PLANTED' \
		'host=/run,password=PLANTED' host=postgres://u:PLANTED@a host=u:PLANTED \
		postgres://{u:x@PLANTED@a,PLANTED/x@a,u:PLANTED,'u:1,PLANTED/x@a'}; do
		write_private plan "a pg:$address" $'\tselect 1'
		run ! unshare -rn tpc-coord run --log logs plan
	done
	for setting in {host,socket}={mysql://u:PLANTED@a,'a password=PLANTED'}; do
		write_private my.cnf '[client]' "$setting"
		write_private plan "a mysql:$PWD/my.cnf" $'\tselect 1'
		run ! unshare -rn tpc-coord run --log logs plan
	done
	for rest in {,/0}{{\,,\;,\&,' '}password=,\#,:,' -a '}PLANTED \
		'?host=a;password=PLANTED'; do
		for scheme in http redis postgres; do
			run ! unshare -rn dcount get --store-timeout 0.05 \
				--store "$scheme://a$rest" n
		done
	done
	assert_clean daemon.trace tpc-coord
}
