# Runs tests/lib/models/variables_model.py. For a longer search, set SEED and MODEL_CASES.
# bats file_tags=slow,ci

load ../../lib/common

@test "once: random calls pass only if they agree with every attempt that binds their key" {
	"$HOLDFAST_SOURCE/tests/lib/models/variables_model.py" "${SEED:-1}" "${MODEL_CASES:-20}"
}
