#!/usr/bin/env bats
# Connecting to a PostgreSQL store: roles, settings, TLS, and the errors that a user sees.
# shellcheck disable=SC2154 # status, output and stderr are set by run

load ../../lib/common
load ../../lib/postgres
load ../../lib/tls

PASSWORD=correct-horse

setup_file()
{
	can_run setup_file || return 0
	postgres_start
	postgres_sql "SET password_encryption = 'scram-sha-256';
		CREATE ROLE guest LOGIN PASSWORD '$PASSWORD'"
	sed -i '1i host all guest 127.0.0.1/32 scram-sha-256' "$POSTGRES_DIR/primary/pg_hba.conf"
	postgres_restart
	postgres_add_pgbouncer
}

teardown_file()
{
	postgres_stop
}

setup()
{
	setup_directory
	postgres_reset
	postgres_sql 'ALTER ROLE app RESET ALL'
	GUEST=${STORE/app@/guest:$PASSWORD@}
	export HOME=$PWD HOLDFAST_STORE=$STORE
}

teardown()
{
	end_jobs
	if mountpoint -q "$POSTGRES_DIR/small"; then
		umount --lazy "$POSTGRES_DIR/small"
	fi
}

# assert_fails STATUS TEXT: the last command has failed with this message and without the password.
assert_fails()
{
	assert_status "$1"
	assert_stderr_has "$2"
	[[ $output$stderr != *"$PASSWORD"* ]] || fail 'the password is shown' "$(show_run)"
}

# count_together URL: increment a counter from several clients at once, with and without a lock.
count_together()
{
	local pids=() pid

	for _ in 1 2 3 4 5 6; do
		dlock -s "$1" --store-timeout 60s -T 60s job -- \
			dcount incr -s "$1" --store-timeout 60s counter >>numbers 3>&- &
		pids+=($!)
		dcount incr -s "$1" --store-timeout 60s counter >>numbers 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid"
	done
	assert_equal "$(sort -n numbers)" "$(seq 12)"
}

# Print the GRANT statements that the schema's comment recommends, for the role "guest".
documented_grants()
{
	sed -n 's/^-- *\(GRANT .* TO\) app;$/\1 guest;/p' \
		"$HOLDFAST_SOURCE/lib/client/postgres/schema.sql"
}

# --- Roles and settings.

# bats test_tags=slow,ci
@test "postgres: concurrent clients create the store and use it, also through PgBouncer" {
	count_together "$STORE"
	postgres_reset
	rm numbers
	count_together "$PGBOUNCER_STORE"
}

@test "postgres: the default isolation level may be serializable" {
	postgres_sql 'ALTER ROLE app SET default_transaction_isolation = serializable'
	count_together "$STORE"
}

# At this level, a write fails whenever it has to wait for another, so it could be retried forever.
@test "postgres: a write that has failed to serialize is retried as READ COMMITTED" {
	paxosctl put --store-timeout 60s key value
	postgres_sql "CREATE FUNCTION holdfast.conflict() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN
			IF current_setting(''transaction_isolation'') <> ''read committed'' THEN
				RAISE serialization_failure;
			END IF;
			RETURN NULL;
		END';
		CREATE TRIGGER conflict AFTER UPDATE ON holdfast.head
			EXECUTE FUNCTION holdfast.conflict();
		ALTER ROLE app SET default_transaction_isolation = serializable"
	dlock --store-timeout 60s -T 60s -n job -- true
	postgres_sql "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
		WHERE usename = 'app'" # PgBouncer's sessions lack the new default
	dlock -s "$PGBOUNCER_STORE" --store-timeout 60s -T 60s -w 60s job -- true
}

@test "postgres: objects in the search path cannot replace built-in ones" {
	postgres_sql "$(cat "$BATS_TEST_DIRNAME/../../lib/search_path_trap.sql")
		CREATE TABLE trap.head ();
		ALTER ROLE app SET search_path = trap, pg_catalog;
		ALTER ROLE app SET standard_conforming_strings = off"
	dlock --store-timeout 60s -T 60s job -- paxosctl put --store-timeout 60s key value
	assert_equal "$(paxosctl get --store-timeout 60s key)" value
}

# bats test_tags=slow,ci
@test "postgres: a second role needs the documented privileges, and no others" {
	paxosctl put --store-timeout 60s key value
	run_tool paxosctl get -s "$GUEST" --store-timeout 60s key
	assert_fails 77 'permission denied for schema holdfast'
	postgres_sql 'REVOKE ALL ON ALL FUNCTIONS IN SCHEMA holdfast FROM PUBLIC'
	postgres_sql "$(documented_grants)"
	postgres_restart
	count_together "$GUEST"
}

@test "postgres: a role that cannot create a schema can use an empty one" {
	run_tool dlock -s "$GUEST" --store-timeout 60s job -- true
	assert_fails 77 'permission denied for database app'
	assert_stderr_has 'paxosctl schema'
	postgres_sql 'CREATE SCHEMA holdfast AUTHORIZATION guest'
	postgres_sql 'REVOKE SELECT ON pg_roles FROM PUBLIC' # as on a hardened server
	dlock -s "$GUEST" --store-timeout 60s -T 60s job -- true
	postgres_sql 'GRANT SELECT ON pg_roles TO PUBLIC'
}

@test "postgres: no code runs from a schema that an untrusted role owns" {
	# The planner evaluates the default value, even if the function is never called.
	postgres_sql "CREATE SCHEMA holdfast AUTHORIZATION guest;
		GRANT USAGE ON SCHEMA holdfast TO PUBLIC;
		CREATE FUNCTION holdfast.trap() RETURNS integer LANGUAGE plpgsql IMMUTABLE
			AS 'BEGIN RAISE ''trapped''; END';
		CREATE FUNCTION holdfast.request_v1(r bytea[], n integer DEFAULT holdfast.trap())
			RETURNS bytea[] LANGUAGE plpgsql AS 'BEGIN RETURN r; END'"
	for role in app postgres; do
		run_tool paxosctl get -s "${STORE/app@/$role@}" --store-timeout 60s key
		assert_fails 77 'not trusted: guest owns it'
	done
}

@test "postgres: only trusted roles may own the schema or create objects in it" {
	paxosctl put --store-timeout 60s key value
	paxosctl get -s "${STORE/app@/postgres@}" --store-timeout 60s key
	for role in PUBLIC guest; do
		postgres_sql "GRANT CREATE ON SCHEMA holdfast TO $role"
		run_tool paxosctl get --store-timeout 60s key
		assert_fails 77 "not trusted: $role has the CREATE privilege"
		assert_stderr_has "REVOKE CREATE ON SCHEMA holdfast FROM $role"
		postgres_sql "REVOKE CREATE ON SCHEMA holdfast FROM $role"
	done
	postgres_sql 'CREATE ROLE team ROLE app; ALTER SCHEMA holdfast OWNER TO team'
	paxosctl get --store-timeout 60s key
	postgres_sql 'ALTER SCHEMA holdfast OWNER TO postgres; DROP ROLE team;
		GRANT USAGE ON SCHEMA holdfast TO app'
	paxosctl get --store-timeout 60s key
}

@test "postgres: only trusted roles may create triggers on the store's tables" {
	paxosctl put --store-timeout 60s key value
	postgres_sql 'GRANT ALL ON ALL TABLES IN SCHEMA holdfast TO guest;
		GRANT USAGE ON SCHEMA holdfast TO guest'
	postgres_psql "$GUEST" -c "CREATE TRIGGER trap BEFORE UPDATE ON holdfast.head
		FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()"
	for role in postgres app; do
		run_tool paxosctl put -s "${STORE/app@/$role@}" --store-timeout 60s key other
		assert_fails 77 'not trusted: guest has the TRIGGER privilege'
		assert_stderr_has 'run "REVOKE TRIGGER ON ALL TABLES IN SCHEMA holdfast FROM guest"'
	done
	assert_equal "$(paxosctl get -s "$GUEST" --store-timeout 60s key)" value
	postgres_sql 'REVOKE TRIGGER ON ALL TABLES IN SCHEMA holdfast FROM guest'
	paxosctl put --store-timeout 60s key value
	paxosctl put -s "$GUEST" --store-timeout 60s key value
}

# A member of pg_read_all_data can reach the tables without any privilege on the schema.
@test "postgres: the TRIGGER privilege is refused on any table, even in a private schema" {
	paxosctl put --store-timeout 60s key value
	tables=$(postgres_sql "SELECT tablename FROM pg_tables WHERE schemaname = 'holdfast'")
	for table in $tables; do
		postgres_sql "GRANT TRIGGER ON holdfast.$table TO PUBLIC"
		run_tool paxosctl get --store-timeout 60s key
		assert_fails 77 'not trusted: PUBLIC has the TRIGGER privilege'
		postgres_sql "REVOKE TRIGGER ON holdfast.$table FROM PUBLIC"
	done
	paxosctl get --store-timeout 60s key
}

# Only the search for untrusted roles reads pg_roles.
@test "postgres: the usual shared setup is trusted without a search, and no other is" {
	local grant odd='"a=U/b,""c"'

	paxosctl put --store-timeout 60s key value
	postgres_sql "$(documented_grants); CREATE ROLE $odd; REVOKE SELECT ON pg_roles FROM PUBLIC"
	paxosctl put --store-timeout 60s key value
	paxosctl put -s "$GUEST" --store-timeout 60s key value
	postgres_sql 'GRANT SELECT ON pg_roles TO PUBLIC'
	for grant in {CREATE,ALL}' ON SCHEMA holdfast' {TRIGGER,ALL}' ON holdfast.leases'; do
		for role in PUBLIC "$odd" "$odd WITH GRANT OPTION"; do
			postgres_sql "GRANT $grant TO $role"
			run_tool paxosctl get -s "$GUEST" --store-timeout 60s key
			assert_fails 77 'not trusted'
			postgres_sql "REVOKE $grant FROM ${role% WITH *}"
		done
	done
	postgres_sql "ALTER SCHEMA holdfast OWNER TO $odd"
	run_tool paxosctl get -s "$GUEST" --store-timeout 60s key
	assert_fails 77 "not trusted: $odd owns it"
}

@test "postgres: a privilege that is granted during a connection stops its next request" {
	paxosctl put --store-timeout 60s key value
	postgres_sql "$(documented_grants)"
	run_tool once -s "$GUEST" --store-timeout 60s --no-sync job -- "$POSTGRES_BIN/psql" -Xq \
		-d "$STORE" -c 'GRANT CREATE ON SCHEMA holdfast TO PUBLIC'
	assert_stderr_has 'not trusted: PUBLIC has the CREATE privilege'
}

@test "postgres: an administrator who is no superuser can set up the store for several roles" {
	postgres_sql 'CREATE ROLE admin LOGIN CREATEROLE; GRANT CREATE ON DATABASE app TO admin;
		GRANT app TO admin; CREATE ROLE other LOGIN'
	admin=${STORE/app@/admin@}
	paxosctl schema >schema.sql
	postgres_psql "$admin" -f schema.sql
	run_tool paxosctl get -s "$GUEST" --store-timeout 60s key
	assert_fails 77 'not trusted: admin owns it'
	assert_stderr_has 'may have left code in it that would run with your rights'
	assert_stderr_has 'run "ALTER SCHEMA holdfast OWNER TO app"'

	sed -n 's/^-- *\(ALTER .* TO\) db_owner;$/\1 app;/p' schema.sql >owner.sql
	postgres_psql "$admin" -f owner.sql
	for role in guest other admin; do
		postgres_psql "$admin" -c "$(documented_grants | sed "s/guest/$role/")"
	done
	assert_equal "$(dcount next -s "$GUEST" --store-timeout 60s n)" 1
	assert_equal "$(dcount next -s "${STORE/app@/other@}" --store-timeout 60s n)" 2
	assert_equal "$(dcount next -s "$admin" --store-timeout 60s n)" 3
}

@test "postgres: the store is not created in a schema that has other objects" {
	postgres_sql "CREATE SCHEMA holdfast AUTHORIZATION app;
		CREATE FUNCTION holdfast.has_flag(bytea, text) RETURNS boolean
			LANGUAGE sql AS 'SELECT true'"
	run_tool paxosctl put --store-timeout 60s key value
	assert_fails 69 'is not a store'
	run_tool paxosctl get --store-timeout 60s key
	assert_fails 69 'is not a store'
	paxosctl schema >schema.sql
	run_tool postgres_psql "$STORE" -f schema.sql
	assert_fails 3 'is not empty'
}

@test "postgres: the store works if its database later publishes all tables" {
	paxosctl put --store-timeout 60s key value
	postgres_sql 'SET client_min_messages = error; CREATE PUBLICATION everything FOR ALL TABLES'
	dlock --store-timeout 60s -T 60s job -- true
	postgres_sql 'DROP PUBLICATION everything'
}

# --- Connections.

@test "postgres: the password comes from the URL, .pgpass or PGPASSWORD" {
	postgres_sql 'CREATE SCHEMA holdfast AUTHORIZATION guest'
	HOLDFAST_STORE=${STORE/app@/guest@}
	run_tool paxosctl put --store-timeout 60s key value
	assert_fails 77 '.pgpass'
	run_tool paxosctl put -s "${GUEST/@/-wrong@}" --store-timeout 60s key value
	assert_fails 77 'password authentication failed for user "guest"'
	run_tool paxosctl put -s "$HOLDFAST_STORE?password=$PASSWORD-wrong" \
		--store-timeout 60s key value
	assert_fails 77 'password authentication failed for user "guest"'

	paxosctl put -s "$GUEST" --store-timeout 60s key value
	PGPASSWORD=$PASSWORD paxosctl get --store-timeout 60s key
	(umask 077 && echo "127.0.0.1:*:app:guest:$PASSWORD" >.pgpass)
	assert_equal "$(paxosctl get --store-timeout 60s key)" value
}

# bats test_tags=slow,ci
@test "postgres: sslmode=verify-full verifies the server's certificate and name" {
	within_ideal_time 60 \
		run_tool paxosctl put -s "$STORE?sslmode=require" --store-timeout 3s key value
	assert_fails 69 'server does not support SSL'
	make_ca ca
	make_ca other
	make_certificate ca server server IP:127.0.0.1
	cp server.pem "$POSTGRES_DIR/primary/server.crt"
	install -m 600 server.key "$POSTGRES_DIR/primary/server.key"
	chown --reference="$POSTGRES_DIR" "$POSTGRES_DIR"/primary/server.*
	postgres_set ssl on

	verified="sslmode=verify-full&sslrootcert=$PWD"
	paxosctl put -s "$STORE?$verified/ca.pem" --store-timeout 60s key value
	run_tool paxosctl get -s "$GUEST?$verified/other.pem" --store-timeout 60s key
	assert_fails 77 'certificate verify failed'
	run_tool paxosctl get -s "${GUEST/127.0.0.1/localhost}?$verified/ca.pem" \
		--store-timeout 60s key
	assert_fails 77 'does not match host name'
	postgres_set ssl off
}

@test "postgres: an unreachable server and a missing database are named" {
	port=$(free_port)
	within_ideal_time 60 run_tool \
		dlock -s "postgres://guest:$PASSWORD@127.0.0.1:$port/app" --store-timeout 3s \
		-n job -- true
	assert_fails 69 'Connection refused'
	assert_fails 69 "$port"
	run_tool paxosctl get -s "${GUEST%/app}/missing" --store-timeout 60s key
	assert_fails 69 'database "missing" does not exist'
}

# bats test_tags=slow,ci
@test "postgres: a standby refuses requests, and a list of hosts leads to the primary" {
	paxosctl put --store-timeout 60s key value
	postgres_sql "$(documented_grants)"
	postgres_add_standby standby
	standby=$(postgres_url standby)
	standby=${standby/app@/guest:$PASSWORD@}
	for url in "$standby" "$standby?target_session_attrs=any"; do
		within_ideal_time 60 run_tool paxosctl get -s "$url" --store-timeout 3s key
		assert_fails 69 'read-only'
		assert_fails 69 'primary'
	done

	url=$(postgres_url standby primary)
	assert_equal "$(paxosctl get -s "${url/@/@127.0.0.1:$(free_port),}" \
		--store-timeout 60s key)" value
	postgres_shut_down standby
}

@test "postgres: on a full disk, a write exits 74 and has no effect, and reads work" {
	small=$POSTGRES_DIR/small
	mkdir "$small"
	mount -t tmpfs -o size=1m,mode=700 none "$small" 2>/dev/null ||
		skip_denied mounts
	chown --reference="$POSTGRES_DIR" "$small"
	postgres_sql "CREATE TABLESPACE small OWNER app LOCATION '$small'"
	postgres_sql 'ALTER ROLE app SET default_tablespace = small'
	paxosctl put --store-timeout 60s key value
	postgres_sql "$(documented_grants)"
	run cp /dev/zero "$small/rest"

	large=$(openssl rand -hex 30000)
	run_tool paxosctl put -s "$GUEST" --store-timeout 60s key "$large"
	assert_fails 74 'No space left on device'
	assert_equal "$(paxosctl get --store-timeout 60s key)" value
	rm "$small/rest"
	paxosctl put --store-timeout 60s key "$large"
	postgres_reset
	postgres_sql 'DROP TABLESPACE small'
}
