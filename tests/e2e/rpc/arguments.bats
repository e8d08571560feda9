#!/usr/bin/env bats
# Arguments that look like options, host ranges, and what reaches a caller's standard error.
# shellcheck disable=SC2154 # set by run and serve

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

@test "rpc: an argument may start with a dash only if its condition spells that out" {
	local count=0 rows

	rows=$(
		cat <<-'END'
			77	v any
			77	v... any
			77	v matches [a-z0-9-]{8,40}
			77	v matches (?-i).*
			0	v is --version
			0	v in a --version
			0	v matches --[a-z]+
			0	v matches ^-?.*
		END
	)
	while read -r _ condition; do
		offer "m$((++count))" 'printf %s' "argument = $condition"
	done <<<"$rows"
	serve
	count=0
	while read -r code _; do
		run_tool rpc call --no-input "$server" "m$((++count))" --version
		assert_status "$code"
		((code == 0)) || assert_stderr_has 'argument 1: v must not start with "-"'
	done <<<"$rows"
	run_tool rpc call --no-input "$server" m2 a-b '' -
	assert_status 77
	assert_stderr_has 'argument 3: '
}

@test "rpc: a range stands for several hosts, in a hosts file and in a list" {
	for name in a09x1 a09x2 a10x1 a10x2 b9 b10; do
		server=unix:$name serve -m "name=echo $name"
	done
	printf '%s\n' 'unix:a[09-10]x[1-2]' 'unix:b[9-11] # a comment' >hosts
	run_tool rpc fleet --no-input --retries 0 --retry-file rest hosts name
	assert_equal "$(awk '{ print $NF }' <<<"$output" | sort | xargs)" \
		'a09x1 a09x2 a10x1 a10x2 b10 b9'
	assert_equal "$(awk '!/^#/ { print $1 }' rest)" unix:b11
	run_tool rpc call --no-input --via 'unix:b[8-9]' name
	assert_status 0
	[ "$output" = b9 ]
}

@test "rpc fleet: a bad range is refused before any host is called" {
	server=unix:a1 serve -m 'mark=touch ran'
	while IFS='|' read -r line message; do
		printf '%s\n' unix:a1 "$line" >hosts
		run_tool rpc fleet --no-input hosts mark
		assert_status 65
		assert_stderr_has "hosts:2: $message"
	done <<-'END'
		web[20-01]|web[20-01]: the range must be ascending
		unix:a[1-2]|unix:a1 is already listed on line 1
		web[0-18446744073709551615]|more than 10000 hosts
		web[1-]|web[1-]: must be HOST
		web[1,2]|web[1,2]: must be HOST
	END
	[ ! -e ran ]
}

@test "rpc call: a list or range is refused as HOST, so that a transaction aborts" {
	for name in a1 a2; do
		mkdir "$name.d"
		offer files "tpc-coord file-hook $name.d" 'argument = verb any' 'argument = id? any'
		server=unix:$name serve -m 'mark=touch ran'
	done
	echo new >new
	printf '%s\n' 'app@hosts remote-file:rpc call {} files' '  put x new' >plan
	for hosts in 'unix:a[1-2]' unix:a1,unix:a2; do
		echo "$hosts" >hosts
		run -1 tpc-coord run --log tpc plan
		assert_output_has 'exactly one server'
		run -64 rpc call --no-input "$hosts" mark
		run -64 rpc call --no-input --detach "$hosts" mark
	done
	assert_no_output find . -name ran -o -name x
}
