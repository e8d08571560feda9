# examples/archive-wal.sh and the commands in its comments, with a real server and a real recovery.
# bats file_tags=slow

bats_require_minimum_version 1.5.0
load ../../lib/common
load ../../lib/console
load ../../lib/postgres

setup()
{
	local pg_ctl

	setup_directory
	postgres_start fsync=off autovacuum=off max_prepared_transactions=1
	# The server's user may be unable to reach the build directory.
	install -d -m 755 "$POSTGRES_DIR/bin"
	install "$HOLDFAST_BIN/ckcheck" "$HOLDFAST_BIN/hbmon" "$POSTGRES_DIR/bin"
	pg_ctl=$(server_program "$POSTGRES_DIR" "$POSTGRES_BIN/pg_ctl")
	PATH=$POSTGRES_DIR/bin:${pg_ctl%/*}:$PATH
	PGPORT=$(cat "$POSTGRES_DIR/primary.port")
	export PGPORT PGHOST=$POSTGRES_DIR PGUSER=postgres PGDATA=$POSTGRES_DIR/primary
	archive=$POSTGRES_DIR/wal
	script=$POSTGRES_DIR/archive-wal.sh
	localize <"$HOLDFAST_SOURCE/examples/archive-wal.sh" >"$script"
	chmod a+r "$script"
}

localize()
{
	sed "s|/mnt/backup|$POSTGRES_DIR|g"
}

teardown()
{
	local name

	for name in primary drill; do
		(postgres_exec pg_ctl stop -s -m immediate -D "$POSTGRES_DIR/$name") || :
	done 2>/dev/null
	postgres_stop
}

# follow RELEASE/NAME: run this transcript as the server's user.
follow()
{
	local enter

	enter="env -C $POSTGRES_DIR HOME=$POSTGRES_DIR PATH=${PATH@Q} PGDATA=$PGDATA"
	enter+=" PGHOST=$PGHOST PGPORT=$PGPORT PGUSER=$PGUSER"
	[ "$(id -u)" -ne 0 ] ||
		enter+=" setpriv --reuid nobody --regid $(id -g nobody) --clear-groups"
	localize <"$(guide_path "$1")" >transcript.md
	"$HOLDFAST_SOURCE/dev/test/run-guide" --host "db=$enter" transcript.md
}

# Apply the example's settings, and set segment to the name of a completed segment.
start_archiving()
{
	example_block archive-wal.sh ALTER | localize | sed '1,/<<.END/d; /^END/,$d' |
		postgres_psql postgres
	postgres_restart
	complete_segment
}

complete_segment()
{
	postgres_sql 'CREATE TABLE t (); DROP TABLE t'
	segment=$(postgres_sql 'SELECT pg_walfile_name(pg_switch_wal())')
	marker=$PGDATA/pg_wal/archive_status/$segment
}

# Make the server forget that it has archived the segment, as a crash can.
send_again()
{
	wait_until 120 test -e "$marker.done"
	postgres_shut_down
	mv "$marker.done" "$marker.ready"
	postgres_resume
}

back_up()
{
	(postgres_exec mkdir "$archive")
	start_archiving
	(postgres_exec pg_basebackup -N -c fast -D "$POSTGRES_DIR/base")
}

drill()
{
	(postgres_exec env HOME="$POSTGRES_DIR" bash "$script")
}

# Assert that the drill fails before it starts a server, and removes its copy.
assert_drill_stops()
{
	rm -f "$POSTGRES_DIR/drill.log"
	run ! drill
	[ ! -e "$POSTGRES_DIR/drill.log" ]
	[ ! -e "$POSTGRES_DIR/drill" ]
}

# Assert that the drill refuses a tablespace, and changes nothing in its directory.
assert_tablespace_is_refused()
{
	postgres_sql CHECKPOINT
	find "$space" -printf '%p %C@\n' >before
	assert_drill_stops
	assert_output_has 'could overwrite live files'
	find "$space" -printf '%p %C@\n' | diff before -
}

create_tablespace()
{
	space=$POSTGRES_DIR/space
	(postgres_exec mkdir "$space")
	postgres_sql "CREATE TABLESPACE space LOCATION '$space'"
	postgres_sql 'CREATE TABLE live TABLESPACE space AS SELECT 1'
}

# bats test_tags=ci
@test "WAL archive: the drill can be repeated, also with a prepared transaction" {
	follow rc.10/archive-wal
	postgres_resume
	postgres_sql "BEGIN; CREATE TABLE t (); PREPARE TRANSACTION 'open'"
	run -0 drill
	grep -q 'recovering prepared transaction' "$POSTGRES_DIR/drill.log"
	assert_output_has '1000 rows recovered'
	[ ! -e "$POSTGRES_DIR/drill" ]
	grep -q 'restored log file' "$POSTGRES_DIR/drill.log"
	[ ! -e "$archive/00000002.history" ]
}

# bats test_tags=ci
@test "WAL archive: a repeated segment is accepted, and a conflicting one is refused" {
	(postgres_exec mkdir "$archive")
	start_archiving
	send_again
	wait_until 120 test -e "$marker.done"
	cmp "$archive/$segment" "$PGDATA/pg_wal/$segment"

	echo other >"$archive/$segment"
	send_again
	wait_until 120 postgres_is_true "last_failed_wal = '$segment' FROM pg_stat_archiver"
	grep -q "FAILED.$segment" "$POSTGRES_DIR/primary.log"
	assert_file_is "$archive/$segment" other
	[ -e "$marker.ready" ]
}

@test "WAL archive: the query reports a missing disk, and archiving resumes when it is back" {
	start_archiving
	wait_until 120 postgres_is_true 'failed_count > 0 FROM pg_stat_archiver'
	[ ! -e "$archive" ]
	touch -c -d '-6 minutes' "$marker.ready"
	assert_equal "$(example_block archive-wal.sh pg_ls_archive_statusdir | sh)" t

	(postgres_exec mkdir "$archive")
	postgres_sql 'SELECT pg_reload_conf()'
	wait_until 120 test -e "$marker.done"
	cmp "$archive/$segment" "$PGDATA/pg_wal/$segment"
}

# bats test_tags=ci
@test "WAL archive: a later drill fails if a segment is missing, truncated or corrupt" {
	commands=$(example_block archive-wal.sh pg_basebackup | localize)
	(postgres_exec env HOME="$POSTGRES_DIR" bash -ec "$commands")
	drill
	complete_segment
	wait_until 120 test -e "$marker.done"
	mv "$archive/$segment" intact
	assert_drill_stops
	cp -p intact "$archive/$segment"
	truncate -s 8192 "$archive/$segment"
	assert_drill_stops
	cp -p intact "$archive/$segment"
	echo corrupt | dd of="$archive/$segment" bs=1 seek=60 conv=notrunc
	assert_drill_stops
	cp -p intact "$archive/$segment"
	drill
}

# bats test_tags=ci
@test "WAL archive: the drill refuses a tablespace that is newer than the backup, even if dropped" {
	back_up
	create_tablespace
	assert_tablespace_is_refused
	postgres_sql 'DROP TABLE live'
	postgres_sql 'DROP TABLESPACE space'
	assert_tablespace_is_refused
}

@test "WAL archive: the drill refuses a tablespace in the backup, as a link or in the map" {
	local base=$POSTGRES_DIR/base

	back_up
	create_tablespace
	rm -r "$base"
	(postgres_exec pg_basebackup -N -c fast -D "$base" -T "$space=$space.copy")
	assert_tablespace_is_refused
	rm -r "$base"
	(postgres_exec pg_basebackup -N -c fast -D "$base" -F tar)
	(postgres_exec tar -C "$base" -xf "$base/base.tar")
	assert_tablespace_is_refused
}

@test "WAL archive: the drill starts no server after a failed command, and keeps an existing copy" {
	back_up
	drill
	for program in date mkdir psql hbmon cp awk find pg_waldump cat touch; do
		rm -f "$POSTGRES_DIR/drill.log"
		run -42 postgres_exec env HOME="$POSTGRES_DIR" \
			bash -c "$program() { return 42; }; . $script"
		[ ! -e "$POSTGRES_DIR/drill.log" ]
		[ ! -e "$POSTGRES_DIR/drill" ]
	done
	(postgres_exec mkdir -p "$POSTGRES_DIR/drill/kept")
	run ! drill
	assert_equal "$(ls "$POSTGRES_DIR/drill")" kept
}

# bats test_tags=ci
@test "WAL archive: the drill fails if a file of the backup is damaged" {
	postgres_sql 'CREATE TABLE old AS SELECT 1'
	back_up
	truncate -c -s 0 "${archive%/*}/base/$(postgres_sql "SELECT pg_relation_filepath('old')")"
	assert_drill_stops
}

# bats test_tags=ci
@test "WAL archive: the drill fails if the recovery ends before its target" {
	back_up
	sed -i "s/^recovery_target_name = '/&other/" "$script"
	run ! drill
	grep -q 'recovery ended before configured recovery target' "$POSTGRES_DIR/drill.log"
	[ ! -e "$POSTGRES_DIR/drill" ]
}
