# shellcheck shell=bash
# Runs the script of back-up-with-restic.md with the real restic.

# prepare_restic FILE: write the guide's script to FILE, and keep restic in the test's directory.
prepare_restic()
{
	needs_program restic
	unset "${!RESTIC_@}"
	export RESTIC_REPOSITORY=$PWD/backup/restic RESTIC_PASSWORD=test RESTIC_CACHE_DIR=$PWD/cache
	sed -n '/^> EOF/q; s/^> //p' \
		"$HOLDFAST_SOURCE/docs/guide/howto/back-up-with-restic.md" >"$1"
}
