# shellcheck shell=bash
# Helpers for the tests of dev/: a copy of the tree to modify, and assertions on a checker's output.
# The checks do not depend on the build mode, so they are tested only in release mode.

# shellcheck disable=SC2154 # status and output are set by run
load ../../lib/common

only_in_release()
{
	[ "$HOLDFAST_MODE" = release ] || skip 'needs a release build'
}

# copy_tree PATH...: copy these paths from the checkout into ./tree, and change to that directory.
copy_tree()
{
	local dir

	mkdir tree
	for dir; do
		mkdir -p "tree/$(dirname "$dir")"
		cp -r "$HOLDFAST_SOURCE/$dir" "tree/$dir"
	done
	cd tree || return 1
	unset HOLDFAST_ROOT
}

# prepend FILE LINE...: insert lines at the start of FILE.
prepend()
{
	printf '%s\n' "${@:2}" | cat - "$1" >"$1.new"
	mv "$1.new" "$1"
}

append()
{
	printf '%s\n' "${@:2}" >>"$1"
}

# refuses TEXT COMMAND...: assert that the checker fails with a `not ok` line that contains TEXT.
refuses()
{
	run "${@:2}"
	[ "$status" -ne 0 ] || fail "passed: ${*:2}" "$output" || return 1
	grep '^not ok' <<<"$output" | grep -qF -e "$1" || fail "no 'not ok' line with: $1" "$output"
}

# accepts COMMAND...: assert that the checker succeeds and prints only passing TAP results.
accepts()
{
	run "$@"
	[ "$status" -eq 0 ] || fail "failed: $*" "$output" || return 1
	grep -q '^ok' <<<"$output" || fail "no 'ok' line" "$output" || return 1
	! grep '^not ok' <<<"$output"
}
