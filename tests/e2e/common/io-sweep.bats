# Runs tests/lib/io_sweep.py. To repeat a case or one of its points, set SWEEP=CASE[:POINT].

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/member

# The complete sweep takes several minutes.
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
@test "I/O errors: at a sample of points, no verb reports a false success or loses data" {
	"$HOLDFAST_SOURCE/tests/lib/io_sweep.py" 20 ${SWEEP:+"$SWEEP"}
}

# bats test_tags=slow
@test "I/O errors: at every point, no verb reports a false success or loses data" {
	"$HOLDFAST_SOURCE/tests/lib/io_sweep.py" 1 ${SWEEP:+"$SWEEP"}
}
