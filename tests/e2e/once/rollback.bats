#!/usr/bin/env bats
# The rollback recipes of the guides under faults; see tests/lib/models/rollback_model.py.
#
# For a longer search, set SEED and MODEL_TRIALS, or use `make test-long TOOL=once`.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres

setup()
{
	setup_directory
}

teardown()
{
	[ -z "${POSTGRES_DIR:-}" ] || postgres_stop
}

model()
{
	/usr/bin/python3 -Bu "$HOLDFAST_SOURCE/tests/lib/models/rollback_model.py" "$@" \
		>log 2>&1 3>&- 4>&- || fail "$(tail -n 100 log)"
	grep '^# ' log >&3
}

search()
{
	model "$1" "${SEED:-1}" "${MODEL_TRIALS:-5}"
}

@test "once: an interrupted upgrade ends on a healthy version" {
	search upgrade
}

@test "once: an interrupted order is either shipped or fully compensated" {
	search order
}

@test "once: an interrupted conversion never switches to stale data" {
	postgres_start fsync=off
	PGPORT=$(cat "$POSTGRES_DIR/primary.port")
	export PGPORT PGHOST=$POSTGRES_DIR PGUSER=postgres
	search convert
}

@test "once: the shortcuts that the guides warn against give wrong data" {
	model shortcuts
}
