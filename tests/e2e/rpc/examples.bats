#!/usr/bin/env bats
# The recipes in examples/ that use rpc.
# shellcheck disable=SC2154,SC2030,SC2031 # set by run and serve; pids are per test

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

@test "examples: run-on-fleet.sh runs once on each host, even when it is restarted" {
	cat >restart <<-'END'
		echo "$1" >>runs
		echo "restarted $1"
	END
	for host in web1 web2 web3 web4; do
		server=unix:$host serve -m "restart=sh restart $host"
		echo "unix:$host" >>hosts
	done

	# The first run reaches only two hosts.
	head -n 2 hosts | RUN=today "$HOLDFAST_SOURCE/examples/run-on-fleet.sh" restart
	RUN=today run -0 --separate-stderr \
		"$HOLDFAST_SOURCE/examples/run-on-fleet.sh" restart <hosts
	[ "$(cut -f 3 <<<"$output")" = "$(printf 'restarted web%s\n' 1 2 3 4)" ]
	[ "$(sort runs | xargs)" = 'web1 web2 web3 web4' ]
}

@test "examples: deploy-once.sh deploys once, even if the client and the server are killed" {
	cat >deploy <<-'END'
		echo "$1" >>runs
		read -r _ <proceed
		echo "deployed $1"
	END
	mkfifo proceed
	server=unix:socket
	serve -m 'deploy,args=1=sh deploy'
	rpc call --no-input --id deploy-v17 "$server" deploy v17 2>/dev/null 3>&- &
	client=$!
	wait_until 30 test -s runs
	kill -9 "$client" "$served"
	wait "$client" "$served" 2>/dev/null || :
	echo | timeout 30 tee proceed

	serve -m 'deploy,args=1=sh deploy'
	run -0 --separate-stderr "$HOLDFAST_SOURCE/examples/deploy-once.sh" "$server" v17
	assert_output_is 'deployed v17'
	[ "$(cat runs)" = v17 ]
}
