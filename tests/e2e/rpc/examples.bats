#!/usr/bin/env bats
# The recipes in examples/ that use rpc.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; pids are per test

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

@test "examples: deploy-once.sh deploys once, even if the client and the server are killed" {
	cat >deploy <<-'END'
		echo "$1" >>runs
		read -r _ <proceed
		echo "deployed $1"
	END
	mkfifo proceed
	server=unix:socket
	offer deploy 'sh deploy' 'argument = word? any'
	serve
	rpc call --no-input --id deploy-812 "$server" deploy v17 2>/dev/null 3>&- &
	client=$!
	wait_until 30 test -s runs
	kill -9 "$client" "$served"
	wait "$client" "$served" 2>/dev/null || :
	echo | timeout 30 tee proceed

	offer deploy 'sh deploy' 'argument = word? any'
	serve
	run -0 --separate-stderr "$HOLDFAST_SOURCE/examples/deploy-once.sh" "$server" 812 v17
	assert_output_is 'deployed v17'
	[ "$(cat runs)" = v17 ]

	sed -i /proceed/d deploy
	"$HOLDFAST_SOURCE/examples/deploy-once.sh" "$server" 813 v18
	"$HOLDFAST_SOURCE/examples/deploy-once.sh" "$server" 814 v17
	[ "$(xargs <runs)" = 'v17 v18 v17' ]
}
