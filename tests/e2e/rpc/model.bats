#!/usr/bin/env bats
# Random calls, jobs, fleet runs and webhook deliveries, while processes are killed, connections
# are cut and credentials are revoked. The commands record where they really ran; see
# tests/lib/models/rpc_model/__main__.py.
#
# For a longer search, set SEED (the first seed), MODEL_SEEDS (how many) and MODEL_STEPS (the
# requests for each seed), or use `make test-long TOOL=rpc`.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

# run_model STEPS|retention: run the model once for each seed.
run_model()
{
	local first=${SEED:-1} seed

	for ((seed = first; seed < first + ${MODEL_SEEDS:-1}; seed++)); do
		mkdir "$seed"
		env -C "$seed" /usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/rpc_model" \
			"$seed" "$1" >log 2>&1 3>&- 4>&- || fail \
			"$(tail -n 150 log)"
		echo "# $(tail -n 1 log)" >&3
		rm -r "$seed"
	done
}

@test "rpc: every response is true, and no key runs twice, through kills and lost replies" {
	run_model "${MODEL_STEPS:-72}"
}

@test "rpc: no response becomes false when jobs expire, and a full server refuses work visibly" {
	with_clock old_clock run_model retention
}
