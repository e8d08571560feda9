# Runs tests/lib/cancel_sweep.py. To repeat a case or one of its trials, set
# SWEEP=CASE[:MODE[:POINT]]. SEED selects the sample.

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

# The large sample takes several minutes.
BATS_TEST_TIMEOUT=${BATS_TEST_TIMEOUT:+1800}

setup()
{
	setup_directory
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	run "$HOLDFAST_BUILD/tests/lib/fail_io" "$PWD" "$PWD" none 0 calls true
	[ "$status" -ne 125 ] || skip 'needs ptrace on x86-64'
	start --data member
}

teardown()
{
	kill_all
}

# bats test_tags=slow,ci
@test "signals and dead outputs: at a few points, each verb stops and cleans up" {
	"$HOLDFAST_SOURCE/tests/lib/cancel_sweep.py" 3 ${SWEEP:+"$SWEEP"}
}

# bats test_tags=slow
@test "signals and dead outputs: at thousands of points, each verb stops and cleans up" {
	"$HOLDFAST_SOURCE/tests/lib/cancel_sweep.py" 60 ${SWEEP:+"$SWEEP"}
}
