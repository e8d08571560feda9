# shellcheck shell=bash
# Simulates silent corruption, which changes the contents of a file but not its mtime.

# keep_mtime FILE COMMAND...: run COMMAND, then give FILE the mtime that it had before.
keep_mtime()
{
	local mtime

	mtime=$(stat -L -c %y "$1")
	"${@:2}"
	touch -d "$mtime" "$1"
}

# rot FILE [OFFSET]: overwrite one byte of a text file.
rot()
{
	printf '\377' | keep_mtime "$1" dd of="$1" bs=1 seek="${2:-10}" conv=notrunc status=none
}

# postdate SETFILE...: make a set newer than the ctimes of its files. Real corruption leaves the
# ctime alone, which a test cannot do.
postdate()
{
	touch -d '+1 hour' "$@"
}
