#!/usr/bin/env bats
# A counter that remembers more IDs than its store can delete in one request.
# shellcheck disable=SC2154 # set by the libraries

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/redis

teardown()
{
	[ -z "${redis_dir:-}" ] || redis_stop
}

# remember_ids COUNTER COUNT: write idempotency keys, 120 per transaction.
remember_ids()
{
	python3 - "$@" <<-'END'
		import subprocess, sys
		prefix = b"holdfast/count-call/%s\0" % sys.argv[1].encode()
		lines = ["put %s 31" % (prefix + b"%d" % i).hex() for i in range(int(sys.argv[2]))]
		for i in range(0, len(lines), 120):
		    subprocess.run(["paxosctl", "txn", "--store-timeout", "1m", "--hex"],
		                   check=True, text=True,
		                   input="\n".join(lines[i : i + 120]), stdout=subprocess.DEVNULL)
	END
}

# bats test_tags=slow
@test "dcount del: it deletes a counter with 12,000 IDs on Redis" {
	needs_program redis-server
	setup_directory
	redis_start
	export HOLDFAST_STORE=$STORE
	dcount incr --id a orders
	dcount incr --id a orders2
	remember_ids orders 12000
	dcount del --store-timeout 1m orders
	assert_equal "$(dcount list)" $'orders2\t1'
	assert_equal "$(paxosctl get --prefix holdfast/count-call/ | wc -l)" 1
}
