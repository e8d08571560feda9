#!/usr/bin/env bats
# Running processes whose executables are replaced and deleted, as during an upgrade.
# shellcheck disable=SC2154,SC2030,SC2031,SC2016 # set by helpers; pids are per test; sh expands

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc

# install_tool TOOL: copy the tool into the directory `installed`.
install_tool()
{
	mkdir -p installed
	cp "$(command -v "$1")" installed/.new
	mv installed/.new "installed/$1"
}

# after_each_change TOOL COMMAND...: replace the installed tool with a copy, then with the empty
# file that a full disk leaves, and then delete it. Run COMMAND with the name of each change.
after_each_change()
{
	install_tool "$1"
	"${@:2}" replaced
	rm "installed/$1"
	install -m 755 /dev/null "installed/$1"
	"${@:2}" emptied
	rm -r installed
	"${@:2}" deleted
}

# start TOOL ARG...: run the installed tool in the background, and set `started`.
start()
{
	"installed/$1" "${@:2}" 3>&- 4>&- &
	started=$!
	pids+=("$started")
}

is_locked()
{
	run -75 dlock -n lock -- true
}

@test "replaced tools: a lock stays held, and then passes to a waiter" {
	mkfifo gate
	install_tool dlock
	start dlock --ttl 5m lock -- sh -c ': >held; read -r _ <gate; echo holder >>order'
	holder=$started
	wait_until 60 test -e held
	start dlock --ttl 5m --wait 5m lock -- sh -c 'echo waiter >>order'
	wait_until 60 test "/proc/$started/exe" -ef installed/dlock
	after_each_change dlock is_locked
	echo >gate
	wait "$holder"
	wait "$started"
	assert_equal "$(xargs <order)" 'holder waiter'
}

runs_step()
{
	echo >"$1"
	wait_until 60 grep -qx "$1" steps
}

@test "replaced tools: a runbook and its running step finish" {
	mkfifo replaced emptied deleted
	cat >inner <<-'EOF'
		: >steps
		for name in replaced emptied deleted; do
			read -r _ <"$name"
			once step "$name" -c "echo $name >>steps"
		done
	EOF
	install_tool once
	start once upgrade -- sh -c 'installed/once step outer -- sh -e inner'
	wait_until 60 test -e steps
	after_each_change once runs_step
	wait "$started"
	once upgrade -- sh -c 'installed/once step outer -- sh -e inner'
	assert_equal "$(xargs <steps)" 'replaced emptied deleted'
}

runs_calls()
{
	local id

	id=$(rpc call --detach --no-input "$server" greet)
	assert_equal "$(rpc attach "$server" "$id")" hello
	assert_equal "$(rpc call --no-input --id "$1" "$server" greet)" hello
	assert_equal "$(rpc call --no-input "$server" where)" /
}

@test "replaced tools: a job finishes, and its server runs new jobs and calls" {
	mkfifo gate
	echo 'echo "$PPID" >runner; read -r _ <gate; echo finished' >work
	offer work 'sh work'
	offer greet 'echo hello'
	offer where pwd 'directory = /'
	install_tool rpc
	PATH=$PWD/installed:$PATH serve
	id=$(rpc call --detach --no-input "$server" work)
	wait_until 60 test -s runner
	pids+=("$(<runner)")
	assert_equal "$(cat "/proc/$(<runner)/comm")" holdfast-job
	grep -qzxF "$(pwd -P)/installed/rpc" "/proc/$(<runner)/cmdline"
	after_each_change rpc runs_calls
	echo >gate
	assert_equal "$(rpc attach "$server" "$id")" finished
}

runs_hook()
{
	hbmon send --name "$1" "$server" 3>&- 4>&- &
	pids+=("$!")
	wait_until 60 grep -qx "$1" hooks
}

@test "replaced tools: a monitor sees new senders, and runs its hook" {
	install_tool hbmon
	start hbmon watch --listen "$server" --hook 'echo "$HBMON_NAME" >>hooks' \
		--ready-fd 9 9>ready
	wait_until 60 test -s ready
	after_each_change hbmon runs_hook
}

# bats test_tags=slow
@test "replaced tools: an emulated server uses its path, and refuses jobs once that is gone" {
	needs_program valgrind
	[ "$HOLDFAST_MODE" = release ] || skip 'valgrind needs the release build'
	offer greet 'echo hello'
	install_tool rpc
	valgrind -q --tool=none installed/rpc serve --listen "$server" --insecure \
		--config offered.conf --ready-fd 9 9>ready 2>log 3>&- 4>&- &
	wait_until 60 test -s ready
	id=$(rpc call --detach --no-input "$server" greet)
	assert_equal "$(rpc attach "$server" "$id")" hello
	rm -r installed
	id=$(rpc call --detach --no-input "$server" greet)
	run -126 timeout 120 rpc attach "$server" "$id"
}
