#!/usr/bin/env bats
# Random calls, jobs, fleet runs and webhook deliveries, while processes are killed, connections
# are cut and credentials are revoked. The commands record where they really ran; see
# tests/lib/models/rpc_model/__main__.py.
#
# For a longer search, set SEED (the first seed), MODEL_SEEDS (how many) and MODEL_STEPS (the
# requests for each seed), or use `make test-long TOOL=rpc`.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "rpc: every response is true, and no key runs twice, through kills and lost replies" {
	local first=${SEED:-1} seed

	for ((seed = first; seed < first + ${MODEL_SEEDS:-1}; seed++)); do
		mkdir "$seed"
		env -C "$seed" /usr/bin/python3 -B "$HOLDFAST_SOURCE/tests/lib/models/rpc_model" \
			"$seed" "${MODEL_STEPS:-72}" >log 2>&1 3>&- 4>&- || fail \
			"$(tail -n 150 log)"
		echo "# $(tail -n 1 log)" >&3
		rm -r "$seed"
	done
}
