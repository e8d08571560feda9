#!/bin/bash
# Runs two stores of one kind for the duration of a benchmark.
#
#	servers.bash postgres|pgbouncer|distant|redis|paxosd|etcd READY STOP
#
# READY and STOP are FIFOs. The script writes the two URLs to READY, and exits when it reads a line
# from STOP. Both stores sync every write. "distant" is PostgreSQL at a round trip of 20 ms.
# shellcheck disable=SC2154 # set by start_store
set -eu

bats_require_minimum_version()
{
	: # this script does not run under bats
}
for library in common store postgres redis distant_proxy; do
	# shellcheck source=/dev/null
	. "tests/lib/$library.bash"
done
trap 'exit 130' INT TERM

case $1 in
postgres | pgbouncer | distant)
	trap 'postgres_stop; jobs -pr | xargs -r kill' EXIT
	postgres_start shared_buffers=128MB
	postgres_sql 'CREATE DATABASE second OWNER app'
	if [ "$1" = pgbouncer ]; then
		postgres_add_pgbouncer
		STORE=$PGBOUNCER_STORE
	elif [ "$1" = distant ]; then
		start_distant_proxy "$STORE" 20 "$POSTGRES_DIR/trips"
		STORE=$distant_url
	fi
	echo "$STORE ${STORE%/*}/second" >"$2"
	;;
redis)
	trap redis_stop EXIT
	redis_start
	redis_add_server second
	echo "$STORE $(redis_url second)" >"$2"
	;;
paxosd | etcd)
	export BATS_FILE_TMPDIR
	BATS_FILE_TMPDIR=$(dirname "$2")
	trap 'kill $(jobs -p); wait' EXIT
	start_store "$1"
	first=$store_url
	start_store "$1"
	echo "$first $store_url" >"$2"
	;;
esac
read -r _ <"$3"
