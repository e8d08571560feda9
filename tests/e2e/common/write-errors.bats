#!/usr/bin/env bats
# A write error that another run has seen affects only the commands that were running at that time.
# A preloaded library causes the error, so these tests need no loop device, unlike
# once/lost-writes.bats. They record the error in a /dev/shm of their own.
# shellcheck disable=SC2016,SC2154 # scripts expand their own variables; run and setup set others

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook

# isolate: set ${inside[@]} to a prefix that runs a command with the private /dev/shm, and write the
# script `neighbor`, whose run meets an error of the root file system.
isolate()
{
	needs_root
	unshare -m mount -t tmpfs none /dev/shm || skip_denied mounts
	unshare -m sh -ec 'mount -t tmpfs none /dev/shm; touch isolated
		exec tail --pid "$0" -f /dev/null' $$ 3>&- 4>&- &
	inside=(nsenter -t "$!" -m env -C "$PWD")
	compile_preload failing_sync
	cat >neighbor <<-END
		LD_PRELOAD=$PWD/failing_sync.so FAILING_SYNC_DIR=/ FAILING_SYNC_COUNT=1 \\
			FAILING_SYNC_IS_RECORDED=1 \\
			$(command -v once) -s local:$PWD/other \$\$ -- true
		[ \$? = 120 ]
	END
	wait_until 60 test -e isolated
}

# serve_inside COMMAND: serve the method `deploy`. Its webhooks have no runner.
serve_inside()
{
	# shellcheck disable=SC2317 # called by start_server, in the background
	rpc() { exec "${inside[@]}" rpc "$@"; }
	serve_hooks "command = $1" 'allow = any' 'concurrency = 2' 'webhook = bearer secret' \
		'webhook-reply = output'
	unset -f rpc
}

@test "write errors: once and a job of rpc learn of an error that another run has seen" {
	isolate
	run -120 "${inside[@]}" once k -- sh neighbor
	assert_output_has 'exited with status 0, but'
	serve_inside 'sh neighbor'
	run -120 rpc call --no-input --id k "$server" deploy
	: >neighbor
	rpc call --no-input --id later "$server" deploy
}

@test "write errors: webhooks that end together are judged by when each has started" {
	isolate
	mkfifo finish
	exec 8<>finish
	echo 'echo $$ >>started; read -r _ <finish' >script
	serve_inside 'sh script'
	has_started() { [ "$(wc -l <started)" = "$1" ]; }
	bearer early -d '' 3>&- &
	wait_until 60 has_started 1
	early=$(rpc jobs "$server" | cut -f 1)
	"${inside[@]}" sh neighbor
	bearer late -d '' 3>&- &
	wait_until 60 has_started 2
	late=$(rpc jobs "$server" | cut -f 1 | grep -vx "$early")
	kill -STOP "$served"
	printf '\n\n' >&8
	wait_until 60 eval '! ps -o stat= -p "$(paste -s -d , started)" | grep -v ^Z'
	kill -CONT "$served"
	run -120 rpc attach "$server" "$early"
	run -0 rpc attach "$server" "$late"
}
