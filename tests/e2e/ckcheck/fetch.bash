# shellcheck shell=bash
# Helpers for the tests of ckcheck fetch. A test starts with two files in src, their manifest S, and
# the empty directory dst.

setup()
{
	setup_directory
	umask 022
	mkdir -p src/sub dst
	echo one >src/a
	echo two >src/sub/b
	publish a sub/b
}

teardown()
{
	end_jobs
}

# publish NAME...: list these files of src in S.
publish()
{
	(cd src && sha256sum -- "$@") >S
}

# Publish only the file "large", which is too large for a batch.
publish_large()
{
	head -c 20M /dev/urandom >src/large
	publish large
}

# publish_many COUNT: publish only that many new small files.
publish_many()
{
	seq "$1" | split -l 1 - src/x
	(cd src && sha256sum x*) >S
}

# Serve src at $url, and log to the file "requests". The server describes its mirrors.
serve()
{
	local port

	port=$(free_port)
	url=http://127.0.0.1:$port
	"$HOLDFAST_SOURCE/tests/lib/servers/mirror_server.py" src "$port" >>requests 3>&- 4>&- &
	wait_until 60 curl -f "$url/200/"
	: >requests
}

# fetch STATUS ARGUMENT...: fetch into dst, and assert the status.
fetch()
{
	run_tool ckcheck fetch -C dst "${@:2}"
	assert_status "$1"
}

assert_intact()
{
	env -C dst sha256sum --quiet -c <S
}

# assert_files NAME...: assert that dst has exactly these files and links, hidden or not.
assert_files()
{
	local found

	found=$(find dst ! -type d -printf '%P\n' | sort | xargs)
	[ "$found" = "$*" ] || fail "dst has: $found" "$(show_run)"
}

# Set partial to the partial file, or fail if it does not have 1 MiB yet.
find_partial()
{
	partial=$(find dst -name '.holdfast-*.tmp' -size +1M)
	[ -n "$partial" ]
}

# hold_download [OPTION...]: start a run, $held, that cannot finish before the file "go" exists.
# shellcheck disable=SC2120 # the tests pass options
hold_download()
{
	ckcheck fetch -C dst "$@" S "$url/held/" 3>&- 4>&- &
	held=$!
	wait_until 60 find_partial
}

# Leave a partial file, as a crash does.
kill_download()
{
	rm -f dst/large
	hold_download
	kill -KILL "$held"
	assert_job_status "$held" 137
	: >requests
}
