# shellcheck shell=bash
# Kills a coordinator at every externally visible step of a transaction. Load it after common: `load
# ../../lib/dies`.
# shellcheck disable=SC2154 # set by run

# dies_everywhere STEP NAME CHECK: run ./plan repeatedly, killing the coordinator STEP steps later
# each time. EVERY=1 overrides STEP. After each recovery, call `CHECK COUNT`, which must assert that
# the plan has been applied COUNT times.
dies_everywhere()
{
	local at step=${EVERY:-$1} name=$2 count=0

	compile_preload die_at
	export LD_PRELOAD=$PWD/die_at.so DIE_OF=tpc-coord
	for ((at = 1; at < 200; at += step)); do
		DIE_AT=$at run_tool tpc-coord run --log log --id "$name-$at" plan
		[ "$status" = 137 ] || break
		# Sometimes kill the recovery too.
		((at % 2 == 0)) || DIE_AT=$((at % 9 + 1)) run_tool tpc-coord recover --log log
		run_tool tpc-coord recover --log log
		assert_status 0
		run_tool tpc-coord run --log log --id "$name-$at" plan
		assert_status 0
		count=$((count + 1))
		"$3" "$count"
	done
	assert_status 0
	((at > 15))
}

# run_script NAME STEP [OPTION...]: run ./plan under two names, and kill the second at this step.
run_script()
{
	tpc-coord run --log log -t 10m "${@:3}" --id "first-$1" plan &&
		DIE_AT=$2 tpc-coord run --log log -t 10m "${@:3}" --id "second-$1" plan
}

# script_dies_everywhere CHECK [OPTION...]: repeat a script after a kill at each step. `CHECK STEP`
# must assert that both of its transactions have been applied once, and undo them.
script_dies_everywhere()
{
	local at

	compile_preload die_at
	export LD_PRELOAD=$PWD/die_at.so DIE_OF=tpc-coord
	for ((at = 1; ; at++)); do
		run run_script "$at" "$at" "${@:2}"
		[ "$status" = 137 ] || break
		run -0 run_script "$at" 1000000 "${@:2}"
		run -0 tpc-coord recover --log log -t 10m "${@:2}"
		"$1" "$at"
	done
	((status == 0 && at > 5)) || fail "status $status at step $at: $output"
}
