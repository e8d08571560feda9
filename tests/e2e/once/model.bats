#!/usr/bin/env bats
# Random runbooks inside random wrappers, while commands, wrappers and servers are killed and
# stopped. The effects are recorded outside the tools; see tests/lib/models/runbook_model.py.
# tests/lib/models/runbook_resume.py interrupts ordinary scripts, and compares them with a plain
# run. tests/lib/models/runbook_days.py resumes a runbook after its records may have expired.
# tests/lib/models/lease_model.py stores more results than the store has leases.
#
# For a longer search, set SEED, MODEL_RUNBOOKS (how many for each store) and
# MODEL_SEARCH=complete, or use `make test-long TOOL=once`.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/store
load ../../lib/postgres
load ../../lib/redis
load ../../lib/any_store

# The million requests that fill paxosd with leases take several minutes on a busy host.
BATS_TEST_TIMEOUT=${BATS_TEST_TIMEOUT:+1800}

teardown()
{
	any_store_stop
	end_jobs
}

# agrees_with_model KIND
agrees_with_model()
{
	local seed=$((${SEED:-1} * 10000 + BATS_TEST_NUMBER * 1000))
	local -a size=(1 7) # by default, one runbook with about half of the kinds of fault

	[ -z "${MODEL_RUNBOOKS:-}" ] || size=("$MODEL_RUNBOOKS")
	any_store_run_model "$1" runbook_model.py "$seed" "${size[@]}"
}

# resumes_like_plain_script SHELL
resumes_like_plain_script()
{
	/usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/runbook_resume.py" "${SEED:-1}" \
		"${MODEL_SEARCH:-sample}" "$1" 2>log 3>&- 4>&- || fail "$(tail -n 200 log | tac)"
	echo "# $(tail -n 1 log)" >&3
}

@test "once: random runbooks survive faults, on a local store" {
	agrees_with_model local
}

@test "once: random runbooks survive faults, on paxosd" {
	agrees_with_model paxosd
}

@test "once: random runbooks survive faults and late requests" {
	MODEL_LATE=1 agrees_with_model paxosd
}

@test "once: random runbooks survive faults, on etcd" {
	stores | grep -qx etcd || skip 'needs etcd and a release build'
	agrees_with_model etcd
}

@test "once: random runbooks survive faults, on PostgreSQL" {
	agrees_with_model postgres
}

@test "once: random runbooks survive faults, on Redis" {
	agrees_with_model redis
}

@test "once: a runbook that is resumed after days or months repeats no work" {
	with_clock fixed_clock /usr/bin/python3 -B \
		"$HOLDFAST_SOURCE/tests/lib/models/runbook_days.py" "${SEED:-1}" \
		"${MODEL_SEARCH:-sample}" 2>log 3>&- 4>&- || fail "$(tail -n 200 log | tac)"
	echo "# $(tail -n 1 log)" >&3
}

@test "once: a resumed runbook has the effects of the plain script, in dash" {
	resumes_like_plain_script dash
}

@test "once: a resumed runbook has the effects of the plain script, in bash" {
	resumes_like_plain_script bash
}

@test "once: results and locks work when paxosd runs out of leases" {
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
	needs_program faketime
	any_store_start paxosd
	/usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/lease_model.py" "${SEED:-1}" \
		3>&- 4>&-
}
