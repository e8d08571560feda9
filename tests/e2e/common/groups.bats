#!/usr/bin/env bats
# A user replaces a file whose group or owner they cannot keep.
# shellcheck disable=SC2154 # set by run

bats_require_minimum_version 1.5.0
load ../../lib/common

setup()
{
	setup_directory
	needs_root
	others_can_run once || skip 'other users cannot run the tools'
	mkdir site good
	echo new >good/page
	chown -R 65534:65534 . 2>/dev/null || skip_denied 'other users'
	chmod a+x "$BATS_RUN_TMPDIR" "$BATS_RUN_TMPDIR/test"
	printf '%s\n' 'site file:site' ' put page good/page' >plan
}

as_user()
{
	setpriv --reuid=65534 --regid=65534 --clear-groups "$@"
}

# old_page MODE [OWNER:GROUP]
old_page()
{
	rm -f site/page
	echo old >site/page
	chown "${2:-65534:65500}" site/page
	chmod "$1" site/page
}

# replace_with TOOL
replace_with()
{
	case $1 in
	once) as_user once try -o site/page -c 'touch ran; cat good/page' </dev/null ;;
	tpc-coord) as_user tpc-coord run --log log plan ;;
	esac
}

@test "groups: once try -o and put refuse to take a group's access away" {
	for tool in once tpc-coord; do
		for mode in 640 664; do
			old_page "$mode"
			run ! replace_with "$tool"
			assert_output_has 'cannot keep group 65500'
			assert_file_is site/page old
		done
	done
	[ ! -e ran ]
}

@test "groups: only the file's owner is advised to use chgrp, and that advice works" {
	for tool in once tpc-coord; do
		old_page 664 0:65500
		run ! replace_with "$tool"
		[[ $output != *chgrp* ]]
		old_page 640 65534:0
		run ! replace_with "$tool"
		assert_output_has 'chgrp 65534 FILE'
		as_user chgrp 65534 site/page
		replace_with "$tool"
	done
}

@test "groups: a file is replaced if its group has no special rights, or can be kept" {
	for tool in once tpc-coord; do
		for mode in 600 644; do
			old_page "$mode"
			run -0 replace_with "$tool"
			assert_file_is site/page new
			[[ $output != *group* ]]
		done
	done
	chgrp 65500 site
	chmod g+s site
	for tool in once tpc-coord; do
		old_page 640
		run -0 replace_with "$tool"
		assert_equal "$(stat -c %g:%a site/page)" 65500:640
	done
}

@test "groups: with an ACL, the entry of the group counts, and not the mask" {
	needs_program setfacl
	for tool in once tpc-coord; do
		old_page 600
		setfacl -m u:65533:r site/page 2>/dev/null || skip 'needs ACLs'
		run -0 replace_with "$tool"
		old_page 640
		setfacl -m u:65533:r site/page
		run ! replace_with "$tool"
	done
}

@test "groups: a repair and other outputs continue with a warning" {
	as_user sh -ec 'cp good/page site; cd site; ckcheck sum -o ../SUMS page
		ckcheck protect --redundancy 100% -o set.par2 page'
	for command in 'fetch --repair -C site SUMS good' 'repair --overwrite-newer site/set.par2' \
		'scrub --restore page -C site --from good SUMS'; do
		old_page 640
		# shellcheck disable=SC2086 # split into words
		run -0 as_user ckcheck $command
		[[ $output == *'cannot keep group 65500'* ||
			$output == *'gid 65534 and mode 600'* ]]
		assert_file_is site/page new
	done
	old_page 640
	run -0 as_user ckcheck sum -o site/page good/page
	assert_output_has 'site/page: the new file cannot keep group 65500'
}

# Set `owner` and `group` to the IDs of a user of the user database who is not in group 65534.
choose_owner()
{
	owner=$(id -u daemon) || skip 'needs the user daemon'
	group=$(id -g daemon)
}

@test "groups: once try -o and put refuse to take the owner's read access away" {
	choose_owner
	for tool in once tpc-coord; do
		# Without any reader but the owner, the user database does not matter.
		for file in "660 $owner:65534" "640 $owner:65534" '620 65501:65534'; do
			# shellcheck disable=SC2086 # split into words
			old_page $file
			run ! replace_with "$tool"
			assert_output_has "cannot keep owner $(stat -c %u site/page)"
			assert_file_is site/page old
		done
	done
	[ ! -e ran ]
}

@test "groups: a file changes its owner if the old owner may still read it" {
	choose_owner
	run ! getent passwd 65501
	for tool in once tpc-coord; do
		for file in "664 $owner:65534" "604 $owner:65534" '660 0:65534' \
			'660 65501:65534'; do
			# shellcheck disable=SC2086 # split into words
			old_page $file
			run -0 replace_with "$tool"
			assert_file_is site/page new
			[[ $output != *owner* ]]
		done
	done
}

@test "groups: an old owner in the file's group has the rights of that group" {
	choose_owner
	chgrp "$group" site
	chmod g+s site
	for tool in once tpc-coord; do
		old_page 660 "$owner:$group"
		run -0 replace_with "$tool"
		assert_equal "$(stat -c %u:%g:%a site/page)" "65534:$group:660"
		old_page 604 "$owner:$group"
		run ! replace_with "$tool"
		assert_output_has "cannot keep owner $owner"
	done
}

@test "groups: the owner of a file with an ACL is not checked" {
	needs_program setfacl
	choose_owner
	for tool in once tpc-coord; do
		old_page 660 "$owner:65534"
		setfacl -m "u:$owner:r" site/page 2>/dev/null || skip 'needs ACLs'
		run -0 replace_with "$tool"
		assert_file_is site/page new
	done
}

@test "groups: a repair and other outputs warn if the old owner loses read access" {
	choose_owner
	as_user sh -ec 'cp good/page site; cd site; ckcheck sum -o ../SUMS page
		ckcheck protect --redundancy 100% -o set.par2 page'
	printf '%s\n' '{:process 0, :type :invoke, :f :read, :value nil}' \
		'{:process 0, :type :ok, :f :read, :value 1}' >history
	echo "unix:$PWD/absent" >hosts
	for command in 'ckcheck repair --overwrite-newer site/set.par2' \
		'ckcheck sum -o site/page good/page' 'lincheck check --svg site/page history' \
		'hashring split -N page -o site/%n good/page' \
		'rpc fleet --no-input --retry-file site/page hosts ping'; do
		old_page 660 "$owner:65534"
		# shellcheck disable=SC2086 # split into words
		run as_user $command
		assert_output_has "warning: site/page: the new file cannot keep owner $owner"
		assert_equal "$(stat -c %u site/page)" 65534
	done
	old_page 660 "$owner:65534"
	run -0 as_user ckcheck scrub --restore page -C site --from good SUMS
	assert_output_has 'the repaired file gets uid 65534'
	old_page 660 "$owner:65534"
	run -1 as_user ckcheck fetch --repair -C site SUMS good
	assert_file_is site/page old
}
