# Random histories of an archive, checked against archive_model.c, backup_model.py,
# history_model.py, nightly_model.py, rename_model.py and restic_model.py in tests/lib/models. For a
# longer search, set SEED (the first seed), MODEL_SEEDS (how many) and MODEL_NIGHTS.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load restic

teardown()
{
	[ -z "${tmpfs:-}" ] || rm -rf "$tmpfs"
}

run_model()
{
	"$HOLDFAST_BUILD/tests/lib/models/archive_model" "$1" "${SEED:-1}" "${MODEL_SEEDS:-$2}" \
		>log 2>&1 || fail "$(tac log | sed '/^seed /q' | tac)"
}

# The Python models need tmpfs to corrupt a file without changing its ctime.
run_on_tmpfs()
{
	tmpfs=$(mktemp -d /dev/shm/holdfast-model-XXXXXX) || skip '/dev/shm is not writable'
	run env -C "$tmpfs" "$@"
	[ "$status" -ne 77 ] || skip "$output"
	[ "$status" -eq 0 ] || fail "$(tail -n 60 <<<"$output")"
	echo "# ${lines[-1]}" >&3
}

# run_rename_model KIND SEEDS
run_rename_model()
{
	run "$HOLDFAST_SOURCE/tests/lib/models/rename_model.py" "$1" "${SEED:-1}" \
		"${MODEL_SEEDS:-$2}"
	[ "$status" -ne 77 ] || skip "$output"
	[ "$status" -eq 0 ] || fail "$output"
}

@test "ckcheck update: no random history gets a corrupt file recorded" {
	run_model update 25
}

# `history_model.py 2` runs all of these histories.
@test "ckcheck: no verb gives a wrong verdict in a sample of all short histories" {
	run_on_tmpfs "$HOLDFAST_SOURCE/tests/lib/models/history_model.py" 2 "${SEED:-1}" \
		"${MODEL_SEEDS:-120}"
}

@test "ckcheck scrub: a backup by rsync, cp or tar passes exactly if it matches its manifest" {
	needs_program rsync
	run_on_tmpfs PYTHONDONTWRITEBYTECODE=1 "$HOLDFAST_SOURCE/tests/lib/models/backup_model.py" \
		"${SEED:-1}" "${MODEL_SEEDS:-18}"
}

@test "ckcheck update: no renames and links around a FAILED file lose a checksum" {
	run_rename_model moves 20
}

@test "ckcheck update: no history of hard-linked snapshots gets damage recorded" {
	run_rename_model snapshots 6
	SEED=179 MODEL_SEEDS=1 run_rename_model snapshots 1 # an intact link takes a FAILED name
}

@test "ckcheck update: an accepted file does not fail again in rotating snapshots" {
	run_rename_model accepted 6
}

@test "ckcheck: no change of the manifest by another program gets damage recorded" {
	run_rename_model manifests 12
}

@test "ckcheck update: no history of rotations spreads a failure along the chain" {
	run_rename_model rotations 6
	run_rename_model chains 8
}

@test "ckcheck update: no history of renumbered photos raises a false alarm" {
	run_rename_model photos 8
}

@test "ckcheck repair: no random history loses an edit or a repairable file (PAR2)" {
	run_model par2 25
}

@test "ckcheck repair: no random history loses an edit or a repairable file (parity)" {
	run_model parity 25
}

@test "ckcheck: the nightly jobs keep an archive and its backup intact through damage and kills" {
	compile_preload die_at
	compile_preload instant_sleep
	run_on_tmpfs "$HOLDFAST_SOURCE/tests/lib/models/nightly_model.py" "${SEED:-1}" \
		"${MODEL_SEEDS:-2}" "${MODEL_NIGHTS:-18}" "$PWD/die_at.so" "$PWD/instant_sleep.so"
}

@test "ckcheck: the nightly jobs remember damage through partial restores and lost states" {
	run_on_tmpfs "$HOLDFAST_SOURCE/tests/lib/models/nightly_model.py" "${SEED:-1}" \
		"${MODEL_SEEDS:-4}" 3 accidents
}

@test "ckcheck: an operator who follows the hints loses no file to moves, mistakes and kills" {
	compile_preload die_at
	run_on_tmpfs "$HOLDFAST_SOURCE/tests/lib/models/nightly_model.py" "${SEED:-1}" \
		"${MODEL_SEEDS:-8}" 3 hints "$PWD/die_at.so"
}

@test "ckcheck: the nightly jobs remember damage while a disk is absent, and resume on its return" {
	unshare -m mount -t tmpfs none . || skip_denied mounts
	run_on_tmpfs unshare -m "$HOLDFAST_SOURCE/tests/lib/models/nightly_model.py" "${SEED:-1}" \
		"${MODEL_SEEDS:-6}" 3 mounts
}

# restic derives its key for half a second in every call, so the default history is short.
@test "ckcheck: the guide's restic job keeps a good version of every file" {
	prepare_restic nightly.sh
	run_on_tmpfs PYTHONDONTWRITEBYTECODE=1 "$HOLDFAST_SOURCE/tests/lib/models/restic_model.py" \
		"$PWD/nightly.sh" "${SEED:-1}" "${MODEL_SEEDS:-1}" "${MODEL_NIGHTS:-1}"
}
