#!/usr/bin/env bats
# The lock that outlasts a reboot in examples/reboot.cron, with paxosd.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/cron
load ../../lib/member

setup()
{
	setup_directory
	mkdir bin
	# shellcheck disable=SC2016 # the scripts expand it
	{
		printf '#!/bin/sh\necho "$HOST"\n' >bin/hostname
		printf '#!/bin/sh\necho "$HOST" >>rebooted\n' >bin/reboot
	}
	chmod +x bin/*
	PATH=$PWD/bin:$PATH
	grep -v '^#' "$HOLDFAST_SOURCE/examples/reboot.cron" >cron-file
	sed -n 's|.*/run/reboot-required && ||p' cron-file >before-boot
	sed -n 's/^@reboot root //p' cron-file >after-boot
	start --data data
}

teardown()
{
	kill_all
}

# after_boot HOST URL WAIT: run the release command of the example with this health check.
after_boot()
{
	HOST=$1 sh -c "$(sed "s|http://[^ ]*|$2|; s/10m/$3/" after-boot)"
}

@test "reboot lock: one host reboots, and only that host releases the lock, once it is healthy" {
	run xargs -P 4 -I {} env HOST={} sh before-boot < <(printf 'host%s\n' 1 2 3 4)
	assert_equal "$(wc -l <rebooted)" 1
	holder=$(cat rebooted)
	run -1 after_boot other "$HOLDFAST_STORE/health" 60s
	run -1 after_boot "$holder" "http://127.0.0.1:$(free_port)/health" 200ms
	assert_output_has 'is not live'
	HOST=other run -1 sh before-boot
	assert_file_is rebooted "$holder"
	run -0 after_boot "$holder" "$HOLDFAST_STORE/health" 60s
	run -1 after_boot "$holder" "$HOLDFAST_STORE/health" 60s
	HOST=other run -0 sh before-boot
	assert_file_is rebooted "$holder"$'\nother'
}

@test "reboot lock: no host reboots while the store is down, and the lock survives its crash" {
	HOST=host1 run -0 sh before-boot
	kill -KILL "$pid"
	wait "$pid" || true
	HOST=host2 run ! sh -c "$(sed 's/--exit-code/& --store-timeout 200ms/' before-boot)"
	start_joined --data data -l 127.0.0.1:0
	HOST=host2 run -1 sh before-boot
	assert_equal "$(paxosctl decide reboot)" host1
	assert_file_is rebooted host1
}

@test "reboot lock: cron finds reboot in /usr/sbin, and runs it only if the host needs it" {
	make_cron_host
	# The stand-in has another name, so that no mistake can reboot this machine.
	printf '#!/bin/sh\necho rebooting\n' >host/sbin.extra/stand-in
	chmod +x host/sbin.extra/stand-in
	{
		echo "HOLDFAST_STORE=$HOLDFAST_STORE"
		sed '/^@reboot/d; s|/run/|/srv/|; s/&& reboot$/\&\& stand-in/' cron-file
	} >host/etc/cron.d/reboot
	chmod 644 host/etc/cron.d/reboot
	run -0 run_cron 02:30
	[ -z "$output" ]
	run -1 paxosctl decide reboot
	touch host/srv/reboot-required
	run -0 run_cron 02:30
	[ "$output" = rebooting ]
}
