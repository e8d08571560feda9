#!/usr/bin/env bats
# A small image may lack /bin/sh or the interpreter of a script. The error must name that file.

load ../../lib/common
load ../../lib/images

setup()
{
	setup_directory
	export HOLDFAST_STORE=local:$PWD/store.db
}

# Run a command in a mount namespace in which the directory of /bin/sh is empty.
without_shell()
{
	# shellcheck disable=SC2016 # the inner shell expands it
	unshare --map-root-user --mount sh -c 'mount -t tmpfs none /bin/ && exec "$@"' sh "$@"
}

@test "missing shell: a script is not reported as missing if its interpreter is" {
	local call name

	mkdir scripts
	echo '#!/no/such/shell' >scripts/migrate
	chmod 755 scripts/migrate
	PATH=$PATH:$PWD/scripts
	for name in scripts/migrate migrate; do
		for call in 'dlock job' 'once job' 'hbmon live --probe exec:true a'; do
			# shellcheck disable=SC2086 # several words
			run -127 $call -- "$name"
			assert_output_has "cannot run $name: its interpreter is missing"
		done
	done
}

@test "missing shell: a command that is given as text names /bin/sh" {
	unshare --map-root-user --mount true 2>/dev/null || skip_denied namespaces
	run -127 without_shell "$(command -v dlock)" job -c true
	assert_output_has '/bin/sh: no such file or directory'
	run -69 without_shell "$(command -v hbmon)" wait --probe 'exec:true {}' a
	assert_output_has '/bin/sh: no such file or directory'
}

@test "missing shell: a script with CRLF line endings gets a hint that repairs it" {
	local call

	for call in 'dlock job' 'dlock guard file 1' 'once job' 'hbmon live --probe exec:true a'; do
		printf '#!/bin/sh\r\ntrue\r\n' >'my job'
		chmod 755 'my job'
		# shellcheck disable=SC2086 # several words
		run -127 $call -- './my job'
		assert_output_has 'my job: the script has CRLF line endings'
		sh -c "$(sed -n 's/.*convert them with: //p' <<<"$output")"
		'./my job'
	done
}

# bats test_tags=slow
@test "missing shell: commands run in an empty image, and shell text in one with only BusyBox" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	unshare --map-root-user --mount true 2>/dev/null || skip_denied namespaces
	add_programs dlock hbmon once paxosctl
	check_empty_image
	check_busybox_image
}
