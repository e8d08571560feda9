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

# tamper FILE [OFFSET]: overwrite one byte of a text file and keep its mtime. The new ctime makes
# update read the file, as after corruption and a chmod.
tamper()
{
	printf '\377' | keep_mtime "$1" dd of="$1" bs=1 seek="${2:-10}" conv=notrunc status=none
}

# rot FILE [OFFSET]: overwrite one byte of a text file, as a failing disk does.
rot()
{
	printf '\377' | keep_times "$1" dd of="$1" bs=1 seek="${2:-10}" conv=notrunc status=none
}

# postdate SETFILE...: make a set newer than the ctimes of its files. Real corruption leaves the
# ctime alone, which a test cannot do.
postdate()
{
	touch -d '+1 hour' "$@"
}
