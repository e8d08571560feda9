#!/usr/bin/env bats
# Ordinary mistakes in a wait are answered with what to type, and that advice works.
# shellcheck disable=SC2154 # set by run and by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/hbmon

@test "hbmon wait: a port in the spelling of wait-on is refused, unless a monitor is asked" {
	for name in tcp:127.0.0.1:1 tcp:localhost:1 'tcp:[::1]:1'; do
		run -64 hbmon wait -w 1s "$name"
		assert_output_has 'write tcp://HOST:PORT'
	done
	run -64 unshare -rn hbmon wait -w 1s tcp:1
	run -64 hbmon live -t 1s tcp:127.0.0.1:1
	watch --detect 10m
	send tcp:db:1
	hbmon wait --listen "$monitor" tcp:db:1
}

@test "hbmon: --wait forever is answered with the longest wait" {
	for option in --wait -w; do
		run -64 hbmon wait "$option" forever --probe exec:true app
		assert_output_has '-t 0 to wait forever'
		run -64 hbmon until "$option" forever -- true
		assert_output_has '--wait 365d'
	done
	hbmon wait -t 0 --probe exec:true app
	hbmon until --wait 365d -- true
}

@test "hbmon: a wait names a shell function that is not exported" {
	is_ready() { echo ready; }

	run -127 hbmon until -- is_ready
	assert_output_has 'export -f FUNCTION'
	run -127 hbmon until --unless is_ready -- false
	assert_output_has 'export -f FUNCTION'
	run -1 hbmon until --unless true -c is_ready
	assert_output_has 'export -f FUNCTION'
	run -69 hbmon wait --check-timeout 1m --probe exec:is_ready app
	assert_output_has 'export -f FUNCTION'
	run -1 hbmon until --unless true -c false
	[[ $output != *export* ]]
	export -f is_ready
	assert_equal "$(hbmon until -c is_ready)" ready
}

@test "hbmon wait: a status of 4xx is answered with the option that accepts it" {
	local port

	port=$(free_port)
	python3 -m http.server -b 127.0.0.1 "$port" &>server.log 3>&- 4>&- &
	pids+=("$!")
	hbmon wait "127.0.0.1:$port"
	run -1 hbmon wait --unless true --check-timeout 1m "http://127.0.0.1:$port/health"
	assert_output_has 'add --http-status 404'
	hbmon wait --http-status 404 "http://127.0.0.1:$port/health"
	run -1 hbmon wait --unless true --check-timeout 1m --body text "http://127.0.0.1:$port/"
	assert_output_has 'status 501'
	[[ $output != *hint* ]]
}

@test "hbmon wait: icmp:// without permission names the command that grants it" {
	unshare -rn true || skip_denied namespaces
	cat >script <<-'END'
		ip link set lo up
		set -- setpriv --bounding-set -all --inh-caps -all hbmon wait icmp://127.0.0.1
		"$@" 2>log || echo "status $?"
		eval "$(sed -n 's/^hint: .*let root run: //p' log)" >/dev/null
		"$@"
	END
	run_tool unshare -rn sh -e script
	assert_status 0
	assert_output_is 'status 69'
}
