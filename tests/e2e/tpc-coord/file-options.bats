#!/usr/bin/env bats
# file:DIR with mkdir, mode=, owner= and validate, and the checks that precede its vote.
# shellcheck disable=SC2154,SC2016 # set by run; validators expand their own variables

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	umask 022
	mkdir app
	echo old >app/conf
	echo new >source
}

teardown()
{
	chattr -R -ia app 2>/dev/null || :
	umount app/conf 2>/dev/null || :
	umount app 2>/dev/null || :
}

# change LINE...: run a transaction with these changes to app, through the command in $as.
change()
{
	{
		echo 'app file:app'
		printf '\t%s\n' "$@"
	} >plan
	# shellcheck disable=SC2086 # a command with arguments, or nothing
	run_tool ${as:-} tpc-coord run --log log plan
}

shown()
{
	(cd app && find . -mindepth 1 -name .tpc -prune -o -printf '%P %m %l\n' | LC_ALL=C sort)
	cat app/conf
}

# refused MESSAGE LINE...: the changes abort with this message, and leave nothing behind.
refused()
{
	local message=$1 before

	shift
	before=$(shown)
	change "$@"
	assert_status 1
	assert_stderr_has "$message"
	[ "$(shown)" = "$before" ] || fail "$(shown)"
	assert_no_output find app/.tpc -mindepth 1 ! -name .name ! -name .guard
}

needs_second_user()
{
	touch probe
	needs_root
	chown 65534:65534 probe 2>/dev/null || skip_denied 'other users'
}

@test "tpc-coord: mkdir creates a tree with its contents, and accepts an existing directory" {
	for _ in 1 2; do
		change 'mkdir a mode=2750' 'mkdir a/b' 'put a/b/f source mode=600' \
			'link ./a//l b/f' 'mkdir empty mode=700' 'put conf source mode=640'
		assert_status 0
		run shown
		assert_output_is "$(printf '%s\n' 'a 2750 ' 'a/b 2755 ' 'a/b/f 600 ' 'a/l 777 b/f' \
			'conf 640 ' 'empty 700 ' new)"
	done
	assert_file_is app/a/l new
	refused 'the directory exists with mode=2750' 'mkdir a mode=755'
	refused 'exists and is not a directory' 'mkdir conf'
	refused 'appears twice' 'mkdir n' 'put n/f source' 'put n/f source'
	refused 'no such file' 'mkdir n' 'mkdir n/b' 'put n/b/f source' 'delete n/x'
	refused 'is a directory' 'put a source'
	refused 'name too long' "put $(printf 'x%.0s' {1..256}) source"
	refused 'set-ID' 'put f source mode=4755'
	refused 'unknown user' 'put f source owner=no-such-user'
}

# bats test_tags=slow,ci
@test "tpc-coord: a new tree appears whole or not at all after a kill at any step" {
	compile_preload die_at
	printf '%s\n' 'app file:app' ' mkdir a' ' mkdir a/b' ' put a/b/f source' \
		' put conf source' ' validate cat conf a/b/f' >plan
	for ((step = 1, code = 137; code == 137; step++)); do
		rm -rf app/a
		echo old >app/conf
		code=0
		DIE_AT=$step LD_PRELOAD=$PWD/die_at.so tpc-coord run --log log plan || code=$?
		[ ! -e app/a ] || assert_file_is app/a/b/f new
		[ ! -e log/0 ] || tpc-coord recover --log log
		assert_file_is app/conf "$([ -e app/a ] && echo new || echo old)"
		[ "$(find app -name '.tpc?*' -o -name '*tpc.*')" = '' ] || fail "$(find app)"
	done
	assert_file_is app/a/b/f new
}

@test "tpc-coord: a plan with delete missing=ok can be deployed again" {
	touch app/gone
	for _ in 1 2; do
		change 'delete gone missing=ok' 'mkdir d' 'delete d/gone missing=ok'
		assert_status 0
		assert_stderr_is ''
		assert_equal "$(shown)" $'conf 644 \nd 755 \nold'
	done
	refused 'add missing=ok' 'delete gone'
	refused 'add missing=ok' 'mkdir n' 'delete n/gone'
	refused 'no such file' 'delete typo/gone missing=ok'
	refused 'is a directory' 'delete d missing=ok'
	refused 'appears twice' 'delete gone missing=ok' 'put gone source'
	refused 'appears twice' 'mkdir n' 'put n/f source' 'delete n/f missing=ok'
	refused 'expected delete NAME [missing=ok]' 'delete conf missing=no'
	refused 'expected at most one mode=' 'put conf source missing=ok'
}

@test "tpc-coord: owner= sets the owner, also in a sticky directory" {
	needs_second_user
	chmod 1777 app
	chmod 640 app/conf source
	change 'put conf source owner=:65534' 'put f source owner=65534:65534' \
		'mkdir d owner=65534' 'put d/f source mode=400 owner=65534'
	assert_status 0
	run stat -c '%u:%g %a' app/conf app/f app/d app/d/f
	assert_output_is $'0:65534 640\n65534:65534 640\n65534:0 755\n65534:0 400'
	as='setpriv --bounding-set -chown' refused 'cannot set owner' 'put g source owner=65534'
}

@test "tpc-coord: options do not override the rules for shared directories" {
	needs_second_user
	chmod 777 app
	chown 65534 app/conf
	refused 'readable by more users' 'put conf source mode=600'
	chmod +t app
	refused 'in a sticky directory' 'put conf source mode=644'
	install -d -o 65534 app/planted
	refused 'in a sticky directory' 'mkdir planted' 'put planted/f source'
	mkdir app/planted/below
	refused 'in a sticky directory' 'put planted/f source'
	refused 'in a sticky directory' 'put planted/below/f source'
	change 'mkdir planted owner=65534' 'put planted/below/f source'
	assert_status 0
}

@test "tpc-coord: a directory that was renamed to a staging name is not deleted" {
	change 'mkdir a' "validate ls -d /proc/$$/cwd/app/.tpc-*.new >$PWD/name; false"
	assert_status 1
	mkdir -m 700 "$(cat name)"
	touch "$(cat name)/precious"
	change 'mkdir a'
	assert_status 1
	assert_stderr_has 'directory not empty'
	[ -e "$(cat name)/precious" ]
}

@test "tpc-coord: a validator sees the result, and what it writes is discarded" {
	echo kept | tee app/kept app/gone >outside
	ln -s "$(pwd -P)/app/conf" app/absolute
	ln -s ../app/conf app/around
	ln -s ../outside app/out
	changes=('put conf source' 'delete gone' 'mkdir d' 'put d/f source' 'link l d/f'
		'unchecked gone' 'unchecked l'
		'validate [ ! -e gone ] && [ "$(cat conf absolute around l | uniq)" = new ]'
		'validate for f in conf kept absolute around l; do echo bad >$f; done; chmod 0 d'
		'validate [ "$(cat kept out)" = "$(printf "kept\nkept")" ]')
	# Without this capability there is no mount namespace.
	[ "$(id -u)" != 0 ] || as='setpriv --bounding-set -sys_admin'
	refused "failed with status 3: one | two" "${changes[@]}" \
		'validate echo one; echo two >&2; exit 3'
	change "${changes[@]}"
	assert_status 0
	run cat app/conf app/d/f app/kept
	assert_output_is $'new\nnew\nkept'
	refused '99999 | 100000' 'validate seq 100000; false'
}

@test "tpc-coord: a user's link does not become root's in the validator's copy" {
	needs_root
	ln -s /etc/shadow app/link
	chown -h 12345:12346 app/link
	change 'put conf source' 'unchecked *' \
		'validate [ "$(stat -c %u:%g link)" = 12345:12346 ]'
	assert_status 0
}

@test "tpc-coord: a privileged validator sees the result at the directory's own path" {
	unshare -m mount --bind app app 2>/dev/null || skip_denied mounts
	change 'put conf source' "validate grep new $PWD/app/conf && touch $PWD/app/litter"
	assert_status 0
	[ ! -e app/litter ]
}

@test "tpc-coord: a validator is stopped at the deadline" {
	printf '%s\n' 'app file:app' ' put conf source' ' validate tail -f /dev/null' >plan
	run -124 timeout -s KILL 60 tpc-coord run --log log -t 0.3 plan
	tpc-coord recover --log log
	assert_file_is app/conf old
	[ "$(find app -name '.tpc?*' -o -name '*tpc.*')" = '' ] || fail "$(find app)"
}

@test "tpc-coord: an immutable or append-only file or directory is a no vote" {
	mkdir app/sub
	chattr +i app/conf 2>/dev/null || skip_denied capabilities
	refused 'conf: the file is immutable' 'put conf source'
	chattr -i +a app/conf
	refused 'conf: the file is append-only' 'delete conf'
	chattr +a app/sub
	refused 'sub/f: the directory is append-only' 'put sub/f source'
	chattr -a +i app/sub
	refused 'sub/d: the directory is immutable' 'mkdir sub/d'
	chattr +a app/.tpc
	refused '.tpc: the directory is append-only' 'put conf source'
}

@test "tpc-coord: a mount point or a read-only file system is a no vote" {
	mount --bind source app/conf 2>/dev/null || skip_denied mounts
	refused 'conf: the file is a mount point' 'put conf source'
	umount app/conf
	mount --bind -o ro app app
	refused 'app/.tpc: read-only file system' 'put conf source'
}

@test "tpc-coord: another user's file in a sticky directory is a no vote" {
	needs_second_user
	chown 65534 app app/conf
	chmod 1777 app
	for line in 'delete conf' 'link conf x'; do
		as='setpriv --bounding-set -fowner' refused 'in a sticky directory' "$line"
	done
}

@test "tpc-coord: another user's link does not redirect an input file" {
	needs_second_user
	install -d -o 65534 theirs
	ln -s ../source theirs/link
	chown -h 65534 theirs/link
	echo 'h exec:true < theirs/link' >work.plan
	printf '%s\n' 'h@theirs/link exec:true {}' ' x' >list.plan
	printf '%s\n' 'h exec:true' ' x' >plan
	for arguments in 'run work.plan' 'run list.plan' 'run -v x@theirs/link plan' \
		'exec --file theirs/link x h'; do
		# shellcheck disable=SC2086 # several arguments
		run_tool tpc-coord $arguments --log log
		[ "$status" -ne 0 ]
		assert_stderr_has 'symbolic link'
	done
}

@test "tpc-coord: put keeps user attributes, also of a read-only file" {
	setfattr -n user.origin -v here app/conf || skip 'needs extended attributes'
	setfattr -n user.empty app/conf
	chmod 444 app/conf
	for options in '' mode=400; do
		change "put conf source $options"
		assert_status 0
		assert_stderr_is ''
		assert_equal "$(getfattr -d app/conf | sed 1d | xargs)" \
			'user.empty= user.origin=here'
	done
}

@test "tpc-coord: put keeps the SELinux label, and warns that it drops capabilities" {
	local label=system_u:object_r:etc_t:s0

	setfattr -n security.selinux -v "$label" app/conf || skip_denied capabilities
	setfattr -n security.capability -v 0sAQAAAgAgAAAAAAAAAAAAAAAAAAA= app/conf ||
		skip_denied capabilities
	change 'put conf source'
	assert_status 0
	assert_stderr_has 'conf: extended attribute security.capability is not kept'
	assert_equal "$(getfattr --only-values -n security.selinux app/conf | tr -d '\0')" "$label"
	run -1 getfattr -n security.capability app/conf
}

@test "tpc-coord: put needs mode= to replace a link with a file that more users can read" {
	ln -s conf app/link
	for mode in 640 600; do
		chmod $mode app/conf
		refused 'add mode=' 'put link source'
		refused 'add mode=' "put link source owner=$(id -u)"
	done
	ln -s conf app/private
	ln -s nowhere app/dangling
	install -m 600 source secret
	change 'put link source mode=640' 'put private secret' 'put dangling source'
	assert_status 0
	assert_equal "$(shown)" $'conf 600 \ndangling 644 \nlink 640 \nprivate 600 \nold'
}

@test "tpc-coord: put warns that it replaces a symbolic link, and does not follow it" {
	ln -s conf app/link
	change 'put link source'
	assert_status 0
	assert_stderr_has 'link: replacing a symbolic link with a regular file'
	[ ! -L app/link ]
	assert_equal "$(cat app/link app/conf)" $'new\nold'
}

@test "tpc-coord: put adds no readers in a directory that its group can write" {
	chmod g+w app
	chmod 600 source
	refused 'readable by more users' 'put conf source'
}

@test "tpc-coord: put with owner= needs mode= to replace a file that has an ACL" {
	setfacl -m "u:$UID:r" app/conf 2>/dev/null || skip 'needs ACLs'
	refused 'has an ACL' "put conf source owner=$UID"
	change "put conf source owner=$UID mode=600"
	assert_status 0
}

@test "tpc-coord: a .tpc that its group can write is refused" {
	mkdir -m 770 app/.tpc
	refused 'not be writable by others' 'put conf source'
}

@test "tpc-coord: a new directory is not created without one of its files" {
	refused 'no such file' 'mkdir new' 'put new/first source' 'put new/second missing'
}
