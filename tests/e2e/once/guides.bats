#!/usr/bin/env bats
# Runs the guide to dumping and restoring against a real PostgreSQL server.
# bats file_tags=slow,ci

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/postgres

setup_file()
{
	postgres_start fsync=off
}

teardown_file()
{
	postgres_stop
}

# follow NAME: run the guide of this name, with the server as the clients' default.
follow()
{
	local port

	port=$(cat "$POSTGRES_DIR/primary.port")
	"$HOLDFAST_SOURCE/dev/run-guide" \
		--host "db=env HOME=$PWD PGHOST=$POSTGRES_DIR PGPORT=$port PGUSER=postgres" \
		"$HOLDFAST_SOURCE/docs/guide/howto/$1.md"
}

@test "once: the guide to dumping and restoring works" {
	follow dump-and-restore
}
