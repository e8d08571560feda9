# shellcheck shell=bash
# A plan for tests of tpc-coord --store, which accepts only databases as participants. Load it after
# postgres, and call postgres_stop in teardown.
#
#	write_database_plan            write the file `plan`, which adds a row to a new table. The
#	                               server must have max_prepared_transactions above 0
#	has_rows COUNT                 succeed if that many transactions have committed
#	die_before TEXT COMMAND...     kill COMMAND just before it sends TEXT to a server; call
#	                               `compile_preload die_at` first

write_database_plan()
{
	postgres_psql "$STORE" -c 'CREATE TABLE entry (n int)'
	printf 'ledger pg:%s\n\tINSERT INTO entry VALUES (1)\n' "$STORE" >plan
	allow_participants "pg:$STORE"
}

has_rows()
{
	assert_equal "$(postgres_sql 'SELECT count(*) FROM entry')" "$1"
}

die_before()
{
	DIE_BEFORE=$1 LD_PRELOAD=$PWD/die_at.so "${@:2}"
}
