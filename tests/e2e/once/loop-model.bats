# Runs tests/lib/models/loop_model.py. For a longer search, set SEED and MODEL_CASES.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common

@test "once try: random attempts lose no input, mix no output and leave no process" {
	"$HOLDFAST_SOURCE/tests/lib/models/loop_model.py" "${SEED:-1}" "${MODEL_CASES:-50}" try
}

@test "hbmon until: random checks read no input, mix no output and leave no process" {
	"$HOLDFAST_SOURCE/tests/lib/models/loop_model.py" "${SEED:-1}" "${MODEL_CASES:-30}" until
}

@test "the model of both verbs rejects a plain shell loop" {
	local verb rule

	cat >loop <<-'END'
		retries=$1
		shift
		until "$@"; do
			status=$?
			[ $((retries -= 1)) -ge 0 ] || exit "$status"
		done
	END
	for verb in try until; do
		run -1 "$HOLDFAST_SOURCE/tests/lib/models/loop_model.py" 1 20 "$verb" sh "$PWD/loop"
		for rule in input output processes; do
			grep -q "^$rule: " <<<"$output"
		done
	done
}
