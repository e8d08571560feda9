#!/usr/bin/env bats
# rpc resolve, and the hints that name it.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by run and serve; scripts expand later

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# Start a server whose method `work` kills its supervisor, unless the file `fixed` exists.
serve_crashing()
{
	echo 'echo ran | tee -a runs; [ -e fixed ] || kill -9 "$PPID"' >work
	serve -m 'work=sh work' "$@"
}

@test "rpc resolve: an answer is durable, and can be repeated but not changed" {
	serve_crashing
	job=$(rpc call --detach --no-input "$server" work)
	run -120 rpc attach "$server" "$job"
	assert_output_has "run: rpc resolve $server $job done; otherwise: "
	run -64 rpc resolve "$server" "$job" maybe
	run -120 rpc cancel "$server" "$job"
	run -0 rpc resolve "$server" "$job" 'done'
	kill -9 "$served"
	wait "$served" || :
	serve_crashing
	run -0 rpc resolve "$server" "$job" 'done'
	run -1 rpc resolve "$server" "$job" failed
	run -0 rpc attach "$server" "$job"
	assert_output_is ''
}

@test "rpc resolve: a running job is refused" {
	serve -m 'work=tail -f /dev/null'
	job=$(rpc call --detach --no-input "$server" work)
	run rpc resolve "$server" "$job" failed
	rpc cancel "$server" "$job"
	assert_status 77
}

# follow_hint done|failed: run that command of the hint in $output.
follow_hint()
{
	local command

	command=$(grep -o "rpc resolve [^;]* $1" <<<"$output")
	eval "$command"
}

@test "rpc resolve: the hints finish a fleet, and an old one does not affect a later attempt" {
	make_key 'my key'
	serve_crashing -k 'my key'
	echo "$server" >hosts
	fleet=(rpc fleet -k 'my key' --id k --input hosts hosts work)
	run -120 "${fleet[@]}"
	first=$output
	follow_hint failed
	run -120 "${fleet[@]}"
	output=$first
	run -77 follow_hint failed
	run -120 "${fleet[@]}"
	follow_hint 'done'
	run -0 "${fleet[@]}"
	assert_equal "$(wc -l <runs)" 2
}

@test "rpc resolve: the hints clear the key of a call whose command was killed or canceled" {
	serve_crashing
	echo 'kill -9 $$' >work
	call=(rpc call --no-input --id k "$server" work)
	run ! "${call[@]}"
	run -120 "${call[@]}"
	follow_hint failed

	echo 'touch started; exec tail -f /dev/null' >work
	job=$(rpc call --detach --no-input --id k "$server" work)
	wait_until 30 test -e started
	rpc cancel "$server" "$job"
	run -120 "${call[@]}"
	follow_hint 'done'
	run -0 "${call[@]}"
}

@test "rpc resolve: a command that was terminated at its deadline leaves its key in doubt" {
	offer work 'tail -f /dev/null' 'timeout = 100ms'
	serve
	echo "$server" >hosts
	call=(rpc call --no-input --id k "$server" work)
	run -124 "${call[@]}"
	run -120 "${call[@]}"
	follow_hint failed
	run -124 "${call[@]}"
	run -120 rpc fleet --id k hosts work
	follow_hint 'done'
	run -0 "${call[@]}"
}

@test "rpc resolve: a job that a rerun has superseded is refused" {
	serve_crashing
	job=$(rpc call --detach --no-input --id k "$server" work)
	run -120 rpc attach "$server" "$job"
	run -120 rpc rerun "$server" "$job"
	latest=$(sed -n 's/.* again as job //p' <<<"$output")
	run -77 rpc resolve "$server" "$job" 'done'
	assert_output_has "the latest job with its key is $latest"
	run -0 rpc resolve "$server" "$latest" 'done'
	run -0 rpc call --no-input --id k "$server" work
	assert_equal "$(wc -l <runs)" 2
}

@test "rpc resolve: a rerun that was canceled in the queue can still be resolved" {
	offer work 'sh work' 'concurrency = 1'
	echo 'kill -9 $$' >work
	serve
	job=$(rpc call --detach --no-input --id k "$server" work)
	run ! rpc attach "$server" "$job"
	echo 'exec tail -f /dev/null' >work
	blocker=$(rpc call --detach --no-input "$server" work)
	rpc rerun "$server" "$job" 2>err 3>&- &
	rerun=$!
	wait_until 30 grep -q 'again as job' err
	latest=$(sed -n 's/.* again as job //p' err)
	rpc cancel "$server" "$latest"
	wait "$rerun" || :
	rpc cancel "$server" "$blocker"
	run -120 rpc call --no-input --id k "$server" work # the first job may have taken effect
	assert_output_has "rpc resolve $server $latest done"
	run -0 rpc resolve "$server" "$latest" 'done'
	run -0 rpc call --no-input --id k "$server" work
}

@test "rpc jobs: a default state directory that cannot be read does not count as empty" {
	mkdir home
	STATE_DIRECTORY=$PWD/home/state serve -m ok=true
	job=$(rpc call --detach --no-input "$server" ok)
	run -0 rpc attach "$server" "$job"
	kill "$served"
	wait "$served"
	mv home moved
	ln -s home home # unlike a missing permission, a loop stops root too
	STATE_DIRECTORY=$PWD/home/state serve -m ok=true
	run -0 rpc call --no-input "$server" ok
	run -69 rpc jobs "$server"
	assert_output_has 'cannot use the state directory'
	run -69 rpc attach "$server" "$job"
	rm home
	mv moved home
	run -0 rpc attach "$server" "$job"
}
