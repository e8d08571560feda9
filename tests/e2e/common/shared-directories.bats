#!/usr/bin/env bats
# Tools that run as root in a directory that another user can write. That user is uid 65534.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/coordinator
load ../../lib/member
load ../../lib/tls

setup()
{
	setup_directory
	needs_root
	umask 022
	mkdir -m 777 shared
	mkdir private
	needs_root
	chown 65534 shared 2>/dev/null || skip_denied 'other users'
	echo original >private/victim
	echo public >source
	(umask 077 && echo secret >secret)
}

teardown()
{
	kill_all
}

# plant_link TARGET NAME: creates a symbolic link that belongs to the other user.
plant_link()
{
	ln -sfn "$1" "$2"
	chown -h 65534:65534 "$2"
}

# plant_file NAME MODE: creates a file that belongs to the other user.
plant_file()
{
	echo planted >"$1"
	chown 65534:65534 "$1"
	chmod "$2" "$1"
}

# change LINE...: runs a transaction with these changes in $dir (default: shared).
change()
{
	{
		echo "files file:${dir:-shared}"
		printf '\t%s\n' "$@"
	} >plan
	run_tool tpc-coord run --log log plan
}

# Prints the name under which tpc-coord stages the file NAME.
staging_name()
{
	echo ".tpc-$(printf %s "$1" | xxhsum -H1 | cut -c 1-16).new"
}

require_acls()
{
	setfacl -m u:65534:r source 2>/dev/null || skip 'needs ACLs'
	setfacl -b source
}

assert_private_is_unchanged()
{
	[ "$(ls -A private)" = victim ] || fail "$(ls -lA private)"
	assert_file_is private/victim original
}

@test "tpc-coord: put never creates a set-ID file" {
	plant_file upload 6755
	plant_file shared/existing 6755
	change 'put new upload' 'put existing source'
	assert_status 0
	assert_equal "$(stat -c '%u %a' shared/new shared/existing | xargs)" '0 755 65534 755'
}

@test "a link planted in a sticky directory does not give its owner the output" {
	mkdir -m 1777 sticky
	plant_file shared/loot 600
	plant_link "$PWD/shared/loot" sticky/out
	for command in 'once try -o sticky/out -- cat secret' 'ckcheck sum -o sticky/out secret'; do
		# shellcheck disable=SC2086 # split into words
		run ! $command </dev/null
		assert_output_has 'symbolic link of another user (uid 65534) in a sticky directory'
		assert_file_is shared/loot planted
	done
	ln -s ../private/victim sticky/own
	once try -o sticky/own -- cat source </dev/null
	assert_file_is private/victim public
}

@test "tpc-coord: a file planted under the staging name is not written" {
	plant_file "shared/$(staging_name key)" 666
	ln "shared/$(staging_name key)" loot
	change 'put key secret'
	assert_status 0
	assert_file_is loot planted
	assert_equal "$(stat -c '%u %a' shared/key)" '0 600'
}

@test "tpc-coord: a planted target does not gain access to a private source" {
	plant_file shared/owned 600
	echo old >shared/readable
	for name in owned readable; do
		change "put $name secret"
		assert_status 1
		assert_stderr_has 'readable by more users than'
	done
	run ! grep -r secret shared
	chmod 1777 shared
	chown 0 shared
	change 'put owned source'
	assert_status 1
	assert_stderr_has 'in a sticky directory'
}

@test "tpc-coord: the ACL of a planted target does not expose a private source" {
	chmod 640 secret
	(umask 027 && echo old >shared/log)
	setfacl -m u:65534:r shared/log 2>/dev/null || skip 'needs ACLs'
	change 'put log secret'
	assert_status 1
	assert_stderr_has 'has an ACL'
	run ! grep -r secret shared
}

@test "tpc-coord: another user's link redirects neither a source nor the directory" {
	plant_link ../secret shared/upload
	change 'put fresh shared/upload'
	assert_status 1
	assert_stderr_has 'symbolic link of another user'
	plant_link ../private shared/current
	dir=shared/current change 'put victim source'
	assert_status 69
	assert_private_is_unchanged
	mkdir shared/v1
	chown 65534 shared/v1
	plant_link v1 shared/current
	dir=shared/current change 'put page source'
	assert_status 0
}

@test "tpc-coord: a planted .tpc is refused" {
	plant_link ../private shared/.tpc
	change 'put page source'
	assert_status 1
	assert_private_is_unchanged
	rm shared/.tpc
	install -d -o 65534 -m 700 shared/.tpc
	change 'put page source'
	assert_status 1
	assert_stderr_has '.tpc must belong to uid 0'
}

@test "tpc-coord: a subdirectory replaced by a link after prepare is not followed" {
	mkdir shared/sub
	echo old >shared/sub/victim
	# The copy of the lock is part of the attack.
	cat >swap <<-'END'
		#!/bin/sh
		cp -P shared/sub/.tpc-* private && mv shared/sub moved &&
			ln -s ../private shared/sub
	END
	chmod +x swap
	after_prepare ./swap files file:shared 'delete sub/victim' >plan
	hold_clock_until moved run_tool tpc-coord run --log log --jobs 1 -t 2s --id swap plan
	assert_file_is private/victim original
	[ "$output" != $'swap\tcommitted\t-' ]
}

@test "tpc-coord: a commit in a sticky directory does not install a planted file" {
	chown 0 shared
	chmod 1777 shared
	echo old >shared/page
	# The same state as after a crash between the rename and its record.
	cat >step <<-END
		#!/bin/sh
		cd shared && staged=$(staging_name page) && mv "\$staged" page &&
			echo planted >"\$staged" && chown 65534 "\$staged"
	END
	chmod +x step
	after_prepare ./step files file:shared 'put page source' >plan
	run_tool tpc-coord run --log log --jobs 1 plan
	assert_file_is shared/page public
}

@test "a replaced file keeps its ACL, and gains none from its directory" {
	require_acls
	for name in with-acl sums-with-acl plain sums-plain; do
		install -m 640 /dev/null "shared/$name"
	done
	setfacl -m g::-,u:1234:rw shared/*with-acl
	setfacl -d -m u:4321:rwx shared
	before=$(getfacl shared/*)
	change 'put with-acl source' 'put plain source'
	assert_status 0
	ckcheck sum -o shared/sums-with-acl source
	ckcheck sum -o shared/sums-plain source
	[ "$(getfacl shared/*)" = "$before" ] || fail "$(getfacl shared/*)"
}

@test "tpc-coord: a new file does not open its source to another group" {
	require_acls
	install -m 640 -g 1234 secret other-group
	install -m 600 secret with-acl
	setfacl -m u:1234:r with-acl
	change 'put a other-group' 'put b with-acl'
	assert_status 0
	assert_equal "$(stat -c %a shared/a shared/b | xargs)" '600 600'
}

@test "output files are not redirected by another user's link" {
	plant_link ../private/victim shared/file
	plant_link ../private shared/dir
	for path in shared/file shared/dir/victim shared/dir/new; do
		run ! ckcheck sum -o "$path" source
		assert_output_has 'symbolic link of another user'
	done
	run ! hashring split -N victim -o 'shared/dir/%n' <source
	assert_output_has 'symbolic link of another user'
	assert_private_is_unchanged
	plant_link own shared/latest
	plant_file shared/own 644
	ckcheck sum -o shared/latest source
	grep -q source shared/own
}

@test "stores and state files are not created through another user's link" {
	plant_link ../private/new shared/link
	run ! once -s local:shared/link key -- true
	assert_output_has 'symbolic link of another user'
	run ! dlock guard shared/link 1 -- true
	run ! dcount next -s local:store --file shared/link ids
	assert_private_is_unchanged
}

@test "an output file planted in a sticky directory is refused" {
	chown 0 shared
	chmod 1777 shared
	plant_file shared/sums 666
	run ! ckcheck sum -o shared/sums source
	assert_output_has 'in a sticky directory'
}

@test "ckcheck: recovery data does not inherit the owner of a planted file" {
	ckcheck parity -o shared/parity secret source
	chown 65534 shared/parity
	ckcheck parity --replace -o shared/parity secret source
	assert_equal "$(stat -c '%u %a' shared/parity)" '0 600'
}

@test "paxosctl: a snapshot does not inherit the permissions of a planted file" {
	plant_file shared/backup 666
	start --data data
	paxosctl snapshot shared/backup
	finish
	assert_equal "$(stat -c '%u %a' shared/backup)" '0 600'
}

@test "root's link in another user's directory counts as that user's link" {
	ln -s ../private/victim shared/renamed
	run ! --separate-stderr ckcheck sum -o shared/renamed source
	assert_stderr_has 'in a directory of another user'
	assert_private_is_unchanged
}

@test "a secret is not read through another user's link" {
	make_key real
	plant_link "$PWD/real" shared/key
	while read -r call; do
		# shellcheck disable=SC2086 # split into words
		run -77 timeout 60 $call </dev/null
		assert_output_has 'is a symbolic link of another user'
	done <<-'END'
		ckcheck sum --hmac shared/key -o SUMS source
		hbmon key -k shared/key web1
		rpc call --key-file shared/key 127.0.0.1:1 x
	END
	printf '[receiver r]\ntype = webhook\nurl-file = shared/key\n' >hbmon.conf
	run ! hbmon watch --config hbmon.conf --check-config
	assert_output_has 'is a symbolic link of another user'
	# A link to the user's own file, and the descriptors of the process, remain usable.
	cp -p real shared/own
	plant_link own shared/key
	hbmon key -k shared/key web1 >expected
	hbmon key -k /dev/stdin web1 <real | cmp - expected
	hbmon key -k /dev/fd/5 web1 5<real | cmp - expected
	hbmon key -k <(cat real) web1 | cmp - expected
}

@test "a request body is not read through another user's link" {
	plant_link "$PWD/secret" shared/body
	for section in $'[receiver r]\ntype = webhook\nurl' $'[probe p]\ntarget'; do
		printf '%s = http://127.0.0.1:1/\nbody-file = shared/body\n' "$section" >hbmon.conf
		run ! hbmon watch --config hbmon.conf --check-config
		assert_output_has 'is a symbolic link of another user'
	done
}

@test "a TLS private key is not read through another user's link" {
	make_ca ca
	make_certificate ca admin admin
	(umask 077 && cat admin.pem admin.key >both.pem)
	plant_link "$PWD/admin.key" shared/key
	plant_link "$PWD/both.pem" shared/both.pem
	while read -r call; do
		# shellcheck disable=SC2086 # split into words
		run ! timeout 60 $call </dev/null
		assert_output_has 'is a symbolic link of another user'
	done <<-'END'
		paxosctl get -s https://127.0.0.1:1 --tls-cert admin.pem --tls-key shared/key k
		paxosctl get -s https://127.0.0.1:1 --tls-cert shared/both.pem k
		paxosd --check-config --tls-cert admin.pem --tls-key shared/key
		rpc call --tls-ca ca.pem --tls-cert admin.pem --tls-key shared/key 127.0.0.1:1 x
	END
	# Root's own links, as certbot makes them, and the descriptors of the process remain usable.
	ln -s ../admin.key private/key
	paxosd --check-config --tls-cert admin.pem --tls-key private/key
	paxosd --check-config --tls-cert admin.pem --tls-key <(cat admin.key)
}

# plant_journal DATABASE: makes SQLite's next rollback in DATABASE delete private/victim.
plant_journal()
{
	python3 "$HOLDFAST_SOURCE/tests/lib/plant_journal.py" "$1" private/victim
}

@test "a planted SQLite journal does not make a local store delete a file" {
	dcount next --store local:shared/store n
	plant_journal shared/store
	run_tool dcount next --store local:shared/store n
	assert_private_is_unchanged
	run_tool dcount next --store local:shared/store n
	assert_status 0
	((output > 1))
}

@test "tpc-coord: a planted SQLite journal does not make a participant delete a file" {
	sqlite3 shared/db 'create table t (a)'
	printf 'lite sqlite:shared/db\n\tinsert into t values (1)\n' >plan
	plant_journal shared/db
	run_tool tpc-coord run --log log plan
	assert_private_is_unchanged
	assert_status 1
	tpc-coord run --log log plan
	assert_equal "$(sqlite3 shared/db 'select count(*) from t')" 1
}

@test "tpc-coord: another user's link does not redirect an SQLite participant" {
	mkdir hidden
	sqlite3 hidden/db 'create table t (a)'
	plant_link ../hidden/db shared/file
	plant_link ../hidden shared/directory
	for path in shared/file shared/directory/db; do
		printf 'lite sqlite:%s\n\tinsert into t values (1)\n' $path >plan
		run_tool tpc-coord run --log log plan
		assert_status 1
		assert_stderr_has 'symbolic link of another user'
	done
	assert_equal "$(sqlite3 hidden/db 'select count(*) from t')" 0
	# The same link may lead to the user's own database.
	chown 65534 hidden
	tpc-coord run --log log plan
}
