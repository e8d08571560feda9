# shellcheck shell=bash
# Runs parts of the transcript of a page in docs/guide/howto, so that a test can add a failure that
# the page does not show. Load it after common: `load ../../lib/console`.

# console_command PAGE TEXT: print the only command in the console blocks that contains TEXT.
console_command()
{
	"$HOLDFAST_SOURCE/dev/test/run-guide" --extract "$HOLDFAST_SOURCE/docs/guide/howto/$1.md" |
		jq -rs --arg text "$2" 'map(.command | select(contains($text))) |
			if length == 1 then .[0] else error("\(length) commands have \($text)") end'
}

# type_commands PAGE PATTERN: run the commands in the console blocks that match a regular
# expression. Fail if one of them fails, or if none matches.
type_commands()
{
	local commands

	commands=$("$HOLDFAST_SOURCE/dev/test/run-guide" --extract \
		"$HOLDFAST_SOURCE/docs/guide/howto/$1.md" |
		jq -r --arg pattern "$2" '.command | select(test($pattern))')
	bash -ec "${commands:?}"
}

# run_edited_guide PAGE SED-SCRIPT: run a changed copy of the page, and set $status and $output.
run_edited_guide()
{
	local page=$HOLDFAST_SOURCE/docs/guide/howto/$1.md

	sed "$2" "$page" >"$1.md"
	! cmp -s "$page" "$1.md" || fail "nothing in $1.md matches: $2" || return 1
	run "$HOLDFAST_SOURCE/dev/test/run-guide" "$1.md"
}
