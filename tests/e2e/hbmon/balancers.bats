#!/usr/bin/env bats
# examples/route-live.sh. For a longer search with tests/lib/route_model.py, set SEED and
# MODEL_STEPS, or use `make test-long TOOL=hbmon`.

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "route-live.sh: the guide shows the script's core, which has at most 12 lines" {
	sed -n '/^hbmon live/,$p' "$HOLDFAST_SOURCE/examples/route-live.sh" >core
	sed -n '/^hbmon live/,/^exit/p' \
		"$HOLDFAST_SOURCE/docs/guide/howto/route-to-live-backends.md" | diff core -
	[ -s core ]
	[ "$(wc -l <core)" -le 12 ]
}

# bats test_tags=slow,ci
@test "examples: route-live.sh keeps two balancers on the live backends through random kills" {
	needs_program nginx
	PORTS=$(for _ in {1..7}; do free_port; done) PATH=$HOLDFAST_SOURCE/examples:$PATH \
		/usr/bin/python3 -Bu "$HOLDFAST_SOURCE/tests/lib/route_model.py" "${SEED:-1}" \
		"${MODEL_STEPS:-3}" >log 2>&1 3>&- 4>&- || fail "$(tail -n 40 monitor.log log)"
}
