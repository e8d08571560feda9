# shellcheck shell=bash
# A coordinator that dies at every moment that anybody could notice: `load ../../lib/dies` behind
# common.
# shellcheck disable=SC2154 # set by run

# dies_everywhere STEP NAME CHECK: runs ./plan again and again, and each time it dies STEP moments
# later; EVERY=1 leaves none out. What it has left is cleared up, and CHECK COUNT sees whether the
# plan has been done so often.
dies_everywhere()
{
	local at step=${EVERY:-$1} name=$2 count=0

	compile_preload die_at
	export LD_PRELOAD=$PWD/die_at.so DIE_OF=tpc-coord
	for ((at = 1; at < 200; at += step)); do
		DIE_AT=$at run_tool tpc-coord run --log log --gid "$name-$at" plan
		[ "$status" = 137 ] || break
		# Sometimes the one that clears up dies too.
		((at % 2 == 0)) || DIE_AT=$((at % 9 + 1)) run_tool tpc-coord recover --log log
		run_tool tpc-coord recover --log log
		assert_status 0
		run_tool tpc-coord run --log log --gid "$name-$at" plan
		[ "$status" != 0 ] || count=$((count + 1))
		"$3" "$count"
	done
	assert_status 0
	((at > 15))
}
