#!/usr/bin/env bats
# The evidence that validators must give for each change, mostly with nginx as the validator.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	umask 022
	mkdir -p app/enabled app/available
	cat >app/nginx.conf <<-END
		pid $PWD/nginx.pid; error_log stderr;
		include $PWD/app/enabled/*.conf;
	END
	echo 'events {}' >app/enabled/events.conf
	echo 'worker_processes 1;' | tee app/enabled/site.conf >app/available/site.conf
	echo 'worker_priority 1;' >good
	echo 'broken;' >bad
	check="nginx -p $PWD/app -e stderr -c nginx.conf -tq"
}

teardown()
{
	end_jobs
}

needs_namespace()
{
	unshare -m mount --bind app app 2>/dev/null || skip_denied mounts
}

without_namespace()
{
	[ "$EUID" != 0 ] || as='setpriv --bounding-set -sys_admin'
}

# change LINE...: run a transaction with these changes to $address, through the command in $as.
change()
{
	{
		echo "app ${address:-file:app}"
		printf '\t%s\n' "$@"
	} >plan
	# shellcheck disable=SC2086 # a command with arguments, or nothing
	run_tool ${as:-} tpc-coord run --log "${log:-log}" plan
}

committed()
{
	change "$@"
	assert_status 0
	assert_stderr_is ''
}

# refused MESSAGE LINE...: the changes abort with this message, and leave app as it was.
refused()
{
	local list=(find app -mindepth 1 -name .tpc -prune -o -printf '%P %i\n') before

	before=$("${list[@]}" | sort)
	change "${@:2}"
	assert_status 1
	assert_stderr_has "$1"
	assert_equal "$("${list[@]}" | sort)" "$before"
}

# Set $outside to a validator like `docker compose exec nginx nginx -t`. It opens compose.yaml in
# its working directory, and asks a daemon to run nginx, which therefore sees the live files.
start_daemon()
{
	printf '%s\n' '[method check]' "command = $(command -v nginx) ${check#nginx }" >rpc.conf
	rpc serve -l "unix:$PWD/socket" --config rpc.conf 2>rpc.log 3>&- &
	wait_until 60 rpc call --no-input "unix:$PWD/socket" check
	outside="cat compose.yaml && rpc call --no-input unix:$PWD/socket check"
}

@test "tpc-coord: one opened file does not validate the changes that a daemon did not see" {
	needs_program nginx
	needs_namespace
	start_daemon
	cp bad app/available/bad.conf
	compose=('put compose.yaml good' "validate $outside")
	refused 'opened the new enabled/site.conf' "${compose[@]}" 'put enabled/site.conf bad'
	assert_stderr_has "'unchecked GLOB'"
	refused 'the deletion of enabled/events.conf: no validator listed' "${compose[@]}" \
		'delete enabled/events.conf'
	refused 'the link enabled/bad.conf: no validator listed' "${compose[@]}" \
		'link enabled/bad.conf ../available/bad.conf'
	address="remote-file:tpc-coord file-hook --validate '$outside' app" \
		refused 'opened the new enabled/site.conf' 'put compose.yaml good' \
		'put enabled/site.conf bad'
	$check
}

@test "tpc-coord: nginx gives the evidence for a put, a link and a deletion" {
	needs_program nginx
	needs_namespace
	others=('link enabled/new.conf ../available/new.conf' 'delete enabled/site.conf'
		"validate $check")
	refused 'unknown directive "broken"' 'put available/new.conf bad' "${others[@]}"
	others+=('put available/new.conf good' 'put .htpasswd good')
	refused 'no validator opened the new .htpasswd' "${others[@]}"
	assert_stderr_has 'hint: if no validator is meant to see a change'
	committed "${others[@]}" 'delete available/site.conf' 'unchecked .htpasswd'
	$check
}

@test "tpc-coord: without a mount namespace, listing the copy validates no link or deletion" {
	needs_program nginx
	without_namespace
	cp bad app/available/bad.conf
	lint="validate grep -r . . && $check"
	refused 'the link enabled/bad.conf without a mount namespace' "$lint" \
		'link enabled/bad.conf ../available/bad.conf'
	assert_stderr_has 'sudo tpc-coord file-hook'
	refused 'the deletion of enabled/events.conf without' "$lint" 'delete enabled/events.conf'
	refused 'no validator opened the new enabled/site.conf:' 'put enabled/site.conf bad' \
		'validate nginx -p . -e stderr -c nginx.conf -tq'
	assert_stderr_has 'sudo tpc-coord file-hook'
	committed "$lint" 'delete available/bad.conf' 'link l nginx.conf' 'unchecked available/*' \
		'unchecked l'
}

@test "tpc-coord: a file that no validator reads can be deleted" {
	without_namespace
	touch app/{old,used}.pem
	ln -s used.pem app/current.pem
	reads=("validate cat nginx.conf $PWD/app/current.pem" 'validate cat nginx.conf')
	committed 'delete old.pem' 'delete absent missing=ok' "${reads[@]}"
	refused 'the live file may be in use' 'delete used.pem' "${reads[@]}"
	refused 'the live file may be in use' 'delete current.pem' "${reads[@]}"
	refused 'opened no file' 'delete used.pem' "validate cat $PWD/app/used.pem"
	refused 'opened no file' 'delete used.pem' 'validate true'
	committed 'delete available/site.conf' 'validate find available -type f -exec cat {} +'
}

@test "tpc-coord: listing the copy does not excuse reading only the live file of a deletion" {
	needs_namespace
	touch app/used.pem
	ln app/used.pem live.pem # the mount does not cover this name
	lists="validate ls; cat $PWD/live.pem"
	refused 'the live used.pem was opened' 'delete used.pem' "$lists"
	refused 'used.pem was opened' 'delete used.pem' 'validate ls; cat nginx.conf' "$lists"
	committed 'delete used.pem' "$lists nginx.conf"
}

@test "tpc-coord: root's file-hook works after the hint about a refused user's .tpc" {
	local user='setpriv --reuid=65534 --regid=65534 --clear-groups' hint

	needs_program nginx
	needs_namespace
	user+=' --inh-caps=+dac_override --ambient-caps=+dac_override'
	$user true || skip_denied 'other users'
	chown -R 65534:65534 app
	as=$user log=user-log refused 'opened no file' 'put enabled/site.conf bad' "validate $check"
	assert_stderr_has 'sudo tpc-coord file-hook'
	address="remote-file:tpc-coord file-hook --validate '$check' app"
	refused '.tpc must belong to uid 0' 'put enabled/site.conf good'
	hint=${stderr#*run: sudo }
	eval "${hint%%$'\n'*}"
	refused 'unknown directive "broken"' 'put enabled/site.conf bad'
	committed 'put enabled/site.conf good'
}

@test "tpc-coord: a put needs no evidence only if contents, mode and owner stay the same" {
	head -c 1100000 /dev/zero | tee large >app/key
	ln -s key app/link
	committed 'put key large' 'validate cat nginx.conf'
	refused 'opened the new key' 'put key large mode=600' 'validate cat nginx.conf'
	refused 'opened the new link' 'put link large' 'validate cat nginx.conf'
	refused 'opened the new d/key' 'mkdir d' 'put d/key large' 'validate cat nginx.conf'
	if chown 65534:65534 app/key 2>/dev/null; then
		refused 'opened the new key' 'put key large owner=0' 'validate cat nginx.conf'
		refused 'opened the new key' 'put key large owner=:0' 'validate cat nginx.conf'
	fi
	printf x | dd of=large bs=1 seek=1099999 conv=notrunc status=none
	refused 'opened the new key' 'put key large' 'validate cat nginx.conf'
}

@test "tpc-coord: a deletion or a link needs evidence from its own directory or target" {
	needs_namespace
	touch outside
	ln -s available app/gone
	near='validate cat nginx.conf available/site.conf; ls enabled; : <.'
	refused 'the deletion of gone:' 'delete gone' "$near"
	refused 'the link a, b, c and 1 more:' 'link a enabled' 'link b enabled/site.conf' \
		'link c nowhere' "link d $PWD/outside" "$near; cat $PWD/outside"
	committed 'link a available' "link b $PWD/app/nginx.conf" 'link c a/site.conf' \
		'delete enabled/site.conf' "$near"
	committed 'delete gone' 'link d nowhere' 'validate cat nginx.conf; ls' "$near"
}

@test "tpc-coord: each validator must open a file of its copy, unless * is unchecked" {
	refused 'opened no file' 'put f good' 'validate cat f' 'validate ls -lR >listing'
	refused 'opened no file' 'put f good' 'unchecked f' 'validate rm f'
	refused 'opened the new a, b, c and 2 more' 'put '{a..f}' good' 'validate cat f'
	refused 'opened the new enabled/f' 'put enabled/f good' 'unchecked f' \
		'validate cat nginx.conf'
	refused 'failed with status 1' 'put f good' 'unchecked *' 'validate false'
	committed 'mkdir d' 'validate cat nginx.conf'
	committed 'put a good' 'mkdir n' 'put n/b good' 'validate cat a' 'validate cat n/b'
	committed 'put d/.f good' 'unchecked *f' 'validate cat nginx.conf'
	committed 'put f good' 'delete a' "unchecked '*'" 'validate true'
}

@test "validators: a pipeline has the status of its last command, as in /bin/sh" {
	seq -f 'broken %g' 100000 >long
	change 'put conf long' 'validate if cat conf | grep -q broken; then exit 1; fi'
	assert_status 1
	change 'put conf bad' "validate bash -o pipefail -c 'grep worker conf | tail -n 1'"
	assert_status 1
	[ ! -e app/conf ]
	address="remote-file:tpc-coord file-hook --validate 'cat conf | head -n 1' app" \
		change 'put conf long'
	assert_status 0
	# shellcheck disable=SC2016 # the validator expands it
	change 'put conf good' 'validate false; grep worker conf $UNSET | tail -n 1'
	assert_status 0
}
