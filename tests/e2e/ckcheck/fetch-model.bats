# Runs tests/lib/models/fetch_model.py. For a longer search, set SEED and MODEL_ROUNDS.

bats_require_minimum_version 1.5.0
load ../../lib/common

# bats test_tags=slow,ci
@test "ckcheck fetch: a kill at any point names no wrong file and loses no edit" {
	compile_preload die_at
	compile_preload instant_sleep
	"$HOLDFAST_SOURCE/tests/lib/models/fetch_model.py" "${SEED:-1}" "${MODEL_ROUNDS:-5}" \
		"$PWD/die_at.so" "$PWD/instant_sleep.so"
}
