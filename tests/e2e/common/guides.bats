#!/usr/bin/env bats
# Runs the commands of every page in docs/guide that needs only one host.
# Takes long: starts first.

load ../../lib/dev

@test "guides: every page works as printed, or is run by a system test" {
	only_in_release
	accepts "$HOLDFAST_SOURCE/dev/check-guides"
	grep '# SKIP port' <<<"$output" | sed 's/^ok - /# not run: /' >&3
}

@test "guides: the session in README.md works as printed" {
	only_in_release
	"$HOLDFAST_SOURCE/dev/run-guide" "$HOLDFAST_SOURCE/README.md"
}
