# shellcheck shell=bash
# Simulates silent corruption, which changes the contents of a file but not its timestamps.

# keep_mtime FILE COMMAND...: run COMMAND, then give FILE the mtime that it had before.
keep_mtime()
{
	local mtime

	mtime=$(stat -L -c %y "$1")
	"${@:2}"
	touch -d "$mtime" "$1"
}

# keep_times FILE COMMAND...: like keep_mtime, but the states below the test's directory or the
# working directory do not notice the new ctime either.
keep_times()
{
	local ctime

	ctime=$(stat -L -c %.9Z "$1")
	keep_mtime "$@"
	find "${BATS_TEST_TMPDIR:-.}" . -type f -name '*state' \
		-exec "$HOLDFAST_BUILD/tests/lib/rewind_ctime" "$1" "${ctime/[.,]/}" {} + \
		2>/dev/null || :
}

# change_byte FILE OFFSET: add one to a byte, so that it changes whatever its value was, and a
# second call does not undo the first.
change_byte()
{
	local byte

	byte=$(od -An -tu1 -j "$2" -N 1 "$1")
	printf %b "\\x$(printf %x $(((byte + 1) % 256)))" |
		dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

# tamper FILE [OFFSET]: change one byte of a file and keep its mtime. The new ctime makes update
# read the file, as after corruption and a chmod.
tamper()
{
	keep_mtime "$1" change_byte "$1" "${2:-10}"
}

# rot FILE [OFFSET]: change one byte of a file, as a failing disk does.
rot()
{
	keep_times "$1" change_byte "$1" "${2:-10}"
}

# postdate SETFILE...: make a set newer than the ctimes of its files. Real corruption leaves the
# ctime alone, which a test cannot do.
postdate()
{
	touch -d '+1 hour' "$@"
}
