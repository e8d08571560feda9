#!/usr/bin/env bats
# A stored result must not outlive the work of its command in a power failure.
# shellcheck disable=SC2154 # set by run and setup
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/rpc
load ../../lib/webhook
load ../../lib/power_cut

teardown()
{
	end_jobs "${pids[@]}"
	unmount_disks
}

# start LINE...: serve the method `deploy`, which copies a file to the disk, with these lines.
start()
{
	mount_disk m
	seq 50000 >orders
	make_key secret
	printf '%s\n' 'hook-listen = 127.0.0.1:0' '[method deploy]' 'command = cp orders m/' \
		'allow = any' 'webhook = bearer secret' "$@" >rpc.conf
	start_hooks
}

@test "power cut: the work of a call with a key survives" {
	start
	rpc call --no-input --id k "$server" deploy
	cut_power m
	cmp orders m/orders
}

@test "power cut: the work of a job survives" {
	start
	rpc attach "$server" "$(rpc call --no-input --detach "$server" deploy)"
	cut_power m
	cmp orders m/orders
}

@test "power cut: the work of a webhook that is answered with its output survives" {
	start 'webhook-reply = output'
	bearer k -d ''
	[ "$code" = 200 ]
	cut_power m
	cmp orders m/orders
}

@test "power cut: sync = no flushes nothing" {
	start 'webhook-reply = output' 'sync = no'
	rpc call --no-input --id k "$server" deploy
	rpc attach "$server" "$(rpc call --no-input --detach "$server" deploy)"
	bearer w -d ''
	[ "$code" = 200 ]
	cut_power m
	[ ! -s m/orders ]
}
