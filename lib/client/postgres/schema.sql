-- The tables and functions of a holdfast store, for PostgreSQL 13 or later.
--
-- The first client that writes runs this script. Its role needs the CREATE privilege on the
-- database, or on an empty schema that an administrator has created:
--
--     CREATE SCHEMA holdfast AUTHORIZATION app;
--
-- If an administrator runs the script, or if several roles use the store, the owner of the database
-- (here db_owner) must own the schema. After the script, run the following, and repeat the grants
-- for each role that uses the store, including the one that created it. This takes a superuser, or
-- a member of both db_owner and the creating role (GRANT db_owner TO CURRENT_USER).
--
--     ALTER SCHEMA holdfast OWNER TO db_owner;
--     GRANT USAGE ON SCHEMA holdfast TO app;
--     GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA holdfast TO app;
--     GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA holdfast TO app;
--
-- Clients call only holdfast.supersede and holdfast.request_v1. docs/design/DATABASES.md in the
-- holdfast source describes the requests and replies. Error numbers are those of enum kv_error.
--
-- Writes are serialized by locking the single row of holdfast.head. Reads normally take no lock:
-- they run in STABLE functions, whose queries all see the same snapshot. Most sessions make only a
-- few requests, and PL/pgSQL compiles a function and plans a statement on first use, so rare cases
-- have their own functions.

BEGIN;
SET LOCAL search_path = pg_catalog, pg_temp;

-- CREATE SCHEMA IF NOT EXISTS needs the CREATE privilege even if the schema exists.
DO $$
DECLARE
    publication name := (SELECT min(pubname::text) FROM pg_publication WHERE puballtables);
BEGIN
    IF publication IS NOT NULL THEN
        RAISE SQLSTATE 'HF103' USING MESSAGE = format(
            'the publication %I is FOR ALL TABLES, so new tables would stop its subscribers',
            publication);
    ELSIF to_regnamespace('holdfast') IS NULL THEN
        CREATE SCHEMA holdfast;
    ELSIF EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass
                  AND refobjid = to_regnamespace('holdfast') AND deptype = 'n')
          AND to_regclass('holdfast.head') IS NULL THEN -- an existing store is an error below
        -- An existing function could overload one of the store's.
        RAISE SQLSTATE 'HF102' USING MESSAGE = 'the schema exists and is not empty';
    END IF;
END $$;

---- Tables

-- The state of the store as a whole, in one row.
CREATE TABLE holdfast.head (
    revision        bigint NOT NULL DEFAULT 0,
    compacted       bigint NOT NULL DEFAULT 0,      -- the oldest revision that can be read
    trimmed         bigint NOT NULL DEFAULT 0,      -- the changes of all later revisions are stored
    history_bytes   bigint NOT NULL DEFAULT 0,      -- the sum of change_bytes over all changes
    milestones      bigint[] NOT NULL DEFAULT '{}', -- every 1,000th revision, oldest first
    since_milestone integer NOT NULL DEFAULT 0,     -- the number of revisions since the last one
    next_expiry     timestamptz NOT NULL DEFAULT 'infinity', -- no lease has an earlier deadline
    failover_wait_s bigint NOT NULL DEFAULT 60,
    recovery_end    timestamptz NOT NULL DEFAULT '-infinity',
    is_restored     boolean NOT NULL DEFAULT false, -- cleared only by the verb accept-loss
    superseded_by   text, -- a later primary; while this is set, all requests are refused
    -- The server that served the last write. These columns are null before the first request.
    started_at      timestamptz,
    location        text,
    timeline        text,
    has_synced      boolean,    -- fsync has been on since started_at
    standby_seen_at timestamptz -- when a standby was last seen, to within an hour
);
CREATE UNIQUE INDEX head_is_single ON holdfast.head ((true));
INSERT INTO holdfast.head DEFAULT VALUES;

-- A copy of head.started_at. An unlogged table survives a clean restart, but it is empty after a
-- crash, on a standby and in a base backup.
CREATE UNLOGGED TABLE holdfast.marker (started_at timestamptz NOT NULL);

-- Two rows that show whether the store has been loaded from a dump. What matters is xmin, the ID of
-- the transaction that wrote a row; see replace_witnesses.
CREATE TABLE holdfast.witnesses (number integer NOT NULL);

CREATE TABLE holdfast.keys (
    key             bytea NOT NULL,
    value           bytea NOT NULL,
    create_revision bigint NOT NULL,
    mod_revision    bigint NOT NULL,
    version         bigint NOT NULL,
    lease           bigint NOT NULL -- 0: none
);
-- A key can have 64 KiB, but an index entry only 2,700 bytes.
CREATE UNIQUE INDEX keys_by_prefix ON holdfast.keys (substr(key, 1, 2000), sha256(key));
CREATE INDEX keys_by_lease ON holdfast.keys (lease) WHERE lease <> 0;

-- The recent changes, for watches and for reads of old revisions. The new columns are empty or 0
-- for a deletion, and the old columns are null if the key did not exist.
CREATE TABLE holdfast.changes (
    revision    bigint NOT NULL,
    step        integer NOT NULL, -- orders the operations of a revision
    key         bytea NOT NULL,
    new_value   bytea NOT NULL,
    new_create  bigint NOT NULL,
    new_version bigint NOT NULL,
    new_lease   bigint NOT NULL,
    old_value   bytea,
    old_create  bigint,
    old_mod     bigint,
    old_version bigint,
    old_lease   bigint,
    made_at     timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE UNIQUE INDEX changes_by_revision ON holdfast.changes (revision, step, sha256(key));

CREATE TABLE holdfast.leases (
    id       bigint PRIMARY KEY,
    ttl_s    bigint NOT NULL,
    deadline timestamptz NOT NULL,
    is_lock  boolean NOT NULL
);
CREATE INDEX leases_by_deadline ON holdfast.leases (is_lock, deadline);

-- Every lock leaves dead index entries in a small part of each index. By default, they would stay
-- until they amount to a fifth of the table, and slow down the locks of a large store.
ALTER TABLE holdfast.keys SET (autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 2000, vacuum_index_cleanup = true);
ALTER TABLE holdfast.leases SET (autovacuum_vacuum_scale_factor = 0,
    autovacuum_vacuum_threshold = 2000, vacuum_index_cleanup = true);

-- Without this, a publication FOR ALL TABLES would forbid updates of tables without a primary key.
ALTER TABLE holdfast.head REPLICA IDENTITY FULL;
ALTER TABLE holdfast.witnesses REPLICA IDENTITY FULL;
ALTER TABLE holdfast.keys REPLICA IDENTITY FULL;
ALTER TABLE holdfast.changes REPLICA IDENTITY FULL;

-- pg_dump fails if it cannot read a table, so let the owner of the database read these.
DO $$
DECLARE
    owner regrole := (SELECT datdba FROM pg_database WHERE datname = current_database());
BEGIN
    IF NOT pg_has_role(owner, current_user, 'USAGE') THEN
        EXECUTE format('GRANT USAGE ON SCHEMA holdfast TO %s', owner);
        EXECUTE format('GRANT SELECT ON ALL TABLES IN SCHEMA holdfast TO %s', owner);
    END IF;
END $$;

---- Fields and key ranges. The planner inlines the SQL functions.

CREATE FUNCTION holdfast.number(field bytea) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$ SELECT encode(field, 'escape')::bigint $$;

CREATE FUNCTION holdfast.field(number bigint) RETURNS bytea
LANGUAGE sql IMMUTABLE AS $$ SELECT number::text::bytea $$;

CREATE FUNCTION holdfast.has_flag(flags bytea, flag bytea) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT position(flag IN flags) > 0 $$;

CREATE FUNCTION holdfast.item(k holdfast.keys) RETURNS bytea[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN ARRAY[k.key, k.value, k.create_revision::text::bytea, k.mod_revision::text::bytea,
                 k.version::text::bytea, k.lease::text::bytea];
END $$;

-- Return the exclusive upper bound of the range KEY END.
CREATE FUNCTION holdfast.upper_bound(key bytea, range_end bytea) RETURNS bytea
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF range_end = '' THEN
        RETURN byteacat(key, E'\\x00');
    ELSIF range_end = E'\\x00' THEN
        RETURN decode(repeat('ff', 65537), 'hex'); -- above the longest key
    END IF;
    RETURN range_end;
END $$;

-- Return whether low <= key < high, in a form that can use keys_by_prefix.
CREATE FUNCTION holdfast.in_range(key bytea, low bytea, high bytea) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
    SELECT substr(key, 1, 2000) BETWEEN substr(low, 1, 2000) AND substr(high, 1, 2000)
       AND key >= low AND key < high
$$;

---- Reading
--
-- A request removes only a limited number of expired leases. If more are left, "cutoff" is the time
-- of the request, and the leases that ended by then are hidden together with their keys. Normally,
-- cutoff is null.

-- Return a lease, or nulls if it does not exist or is hidden.
CREATE FUNCTION holdfast.find_lease(lease bigint, cutoff timestamptz) RETURNS holdfast.leases
LANGUAGE plpgsql STABLE AS $$
DECLARE
    l holdfast.leases;
BEGIN
    SELECT * INTO l FROM holdfast.leases WHERE id = lease;
    IF l.deadline <= cutoff THEN
        RETURN NULL;
    END IF;
    RETURN l;
END $$;

CREATE FUNCTION holdfast.is_visible(lease bigint, cutoff timestamptz) RETURNS boolean
LANGUAGE sql STABLE AS $$
    SELECT cutoff IS NULL OR lease = 0 OR (holdfast.find_lease(lease, cutoff)).id IS NOT NULL
$$;

-- Return the visible keys of a range one by one, in no particular order, so that the caller can
-- stop early. The planner inlines this function too.
CREATE FUNCTION holdfast.scan(low bytea, high bytea, cutoff timestamptz)
RETURNS SETOF holdfast.keys LANGUAGE sql STABLE AS $$
    SELECT * FROM holdfast.keys
    WHERE holdfast.in_range(key, low, high) AND holdfast.is_visible(lease, cutoff)
$$;

-- Return the keys of a range that existed at a revision and have been changed or deleted since.
CREATE FUNCTION holdfast.scan_replaced(low bytea, high bytea, as_of bigint)
RETURNS SETOF holdfast.keys LANGUAGE sql STABLE AS $$
    SELECT key, old_value, old_create, old_mod, old_version, old_lease FROM holdfast.changes
    WHERE revision > as_of AND old_mod <= as_of AND key >= low AND key < high
$$;

-- Return a key, or nulls if it does not exist or is hidden.
CREATE FUNCTION holdfast.find_key(wanted bytea, cutoff timestamptz) RETURNS holdfast.keys
LANGUAGE plpgsql STABLE AS $$
DECLARE
    k holdfast.keys;
BEGIN
    SELECT * INTO k FROM holdfast.keys
    WHERE substr(key, 1, 2000) = substr(wanted, 1, 2000) AND key = wanted;
    IF cutoff IS NOT NULL THEN
        IF NOT holdfast.is_visible(k.lease, cutoff) THEN
            RETURN NULL;
        END IF;
    END IF;
    RETURN k;
END $$;

-- Evaluate the condition KEY END TARGET RESULT OPERAND for one key. If the key is null, numbers
-- count as 0, and a comparison of the value is false.
CREATE FUNCTION holdfast.holds_for(k holdfast.keys, c bytea[]) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    ordering integer;
BEGIN
    IF c[3] = '3' THEN
        ordering := byteacmp(k.value, c[5]);
    ELSE
        ordering := btint8cmp(coalesce(CASE c[3] WHEN '0' THEN k.version
                                                 WHEN '1' THEN k.create_revision
                                                 WHEN '2' THEN k.mod_revision
                                                 ELSE k.lease END, 0), holdfast.number(c[5]));
    END IF;
    RETURN CASE c[4] WHEN '0' THEN ordering = 0 WHEN '1' THEN ordering > 0
                     WHEN '2' THEN ordering < 0 ELSE ordering <> 0 END IS TRUE;
END $$;

-- Evaluate a condition, which must hold for every key of its range.
CREATE FUNCTION holdfast.holds(c bytea[], cutoff timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
    high bytea;
    k holdfast.keys;
BEGIN
    IF c[2] = '' THEN
        RETURN holdfast.holds_for(holdfast.find_key(c[1], cutoff), c);
    END IF;
    high := holdfast.upper_bound(c[1], c[2]);
    FOR k IN SELECT * FROM holdfast.scan(c[1], high, cutoff) LOOP
        IF NOT holdfast.holds_for(k, c) THEN
            RETURN false;
        END IF;
    END LOOP;
    RETURN FOUND OR holdfast.holds_for(NULL, c);
END $$;

-- The instruction "op" of the following functions has these fields:
--
--     1     2   3   4        5     6     7      8     9       10      11         12
--     range KEY END REVISION LIMIT ORDER TARGET FLAGS MIN_MOD MAX_MOD MIN_CREATE MAX_CREATE

-- Return the WHERE clause for the revision filters, or '' if there are none.
CREATE FUNCTION holdfast.range_filter(op bytea[]) RETURNS text
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF '0' = ALL (op[9:12]) THEN
        RETURN '';
    END IF;
    RETURN format('WHERE mod_revision >= %1$s AND (mod_revision <= %2$s OR %2$s = 0)
                     AND create_revision >= %3$s AND (create_revision <= %4$s OR %4$s = 0)',
                  holdfast.number(op[9]), holdfast.number(op[10]),
                  holdfast.number(op[11]), holdfast.number(op[12]));
END $$;

-- Return the ORDER BY clause. Ties are in ascending key order in both directions.
CREATE FUNCTION holdfast.range_order(op bytea[]) RETURNS text
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN format(CASE op[7] WHEN '0' THEN 'ORDER BY substr(key, 1, 2000) %1$s, key %1$s'
                             WHEN '1' THEN 'ORDER BY version %s, key'
                             WHEN '2' THEN 'ORDER BY create_revision %s, key'
                             WHEN '3' THEN 'ORDER BY mod_revision %s, key'
                             ELSE 'ORDER BY value %s, key' END,
                  CASE op[6] WHEN '2' THEN 'DESC' ELSE 'ASC' END);
END $$;

-- Return a query that applies clauses to the keys of the range at the requested revision. Its
-- parameters are the bounds of the range and the cutoff. Keys and values never become part of it.
CREATE FUNCTION holdfast.range_query(op bytea[], clauses text) RETURNS text
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF op[4] = '0' THEN
        RETURN format('SELECT * FROM holdfast.scan($1, $2, $3) %s', clauses);
    END IF;
    RETURN format('WITH unchanged AS (SELECT * FROM holdfast.scan($1, $2, $3)
                                      WHERE mod_revision <= %1$s)
                   SELECT * FROM ((SELECT * FROM unchanged %2$s) UNION ALL
                                  SELECT * FROM holdfast.scan_replaced($1, $2, %1$s)) AS k %2$s',
                  holdfast.number(op[4]), clauses);
END $$;

-- Count the keys of the range, regardless of the limit and the filters.
CREATE FUNCTION holdfast.count_range(op bytea[], cutoff timestamptz) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    total bigint;
BEGIN
    EXECUTE format('SELECT count(*) FROM (%s) AS k', holdfast.range_query(op, ''))
    INTO total USING op[2], holdfast.upper_bound(op[2], op[3]), cutoff;
    RETURN total;
END $$;

-- Return COUNT MORE N and the items. If the limit excludes keys, COUNT is the limit plus 1.
CREATE FUNCTION holdfast.read_range(op bytea[], cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    wanted bigint := nullif(least(holdfast.number(op[5]), 2000000000), 0);
    filter text := holdfast.range_filter(op);
    clauses text := concat(filter, ' ', holdfast.range_order(op), ' LIMIT $4');
    n bigint := 0;
    more bytea := '0';
    total bigint;
    items bytea[];
    field bytea;
    k holdfast.keys;
BEGIN
    IF holdfast.has_flag(op[8], 'c') THEN
        RETURN ARRAY[holdfast.field(holdfast.count_range(op, cutoff)), '0', '0'];
    END IF;
    FOR k IN EXECUTE holdfast.range_query(op, clauses)
             USING op[2], holdfast.upper_bound(op[2], op[3]), cutoff, wanted + 1 LOOP
        IF n = wanted THEN
            more := '1';
            total := n + 1;
            EXIT;
        END IF;
        IF holdfast.has_flag(op[8], 'k') THEN
            k.value := '';
        END IF;
        -- Unlike array_cat, array_append does not copy the array.
        FOREACH field IN ARRAY holdfast.item(k) LOOP
            items := array_append(items, field);
        END LOOP;
        n := n + 1;
    END LOOP;
    IF total IS NULL AND filter <> '' THEN
        total := holdfast.count_range(op, cutoff);
    END IF;
    RETURN array_cat(ARRAY[holdfast.field(coalesce(total, n)), more, holdfast.field(n)], items);
END $$;

---- Programs

-- The result of the first pass over a program.
CREATE TYPE holdfast.path AS (
    steps   integer[], -- the positions of the instructions to run; negative for a false "if"
    writes  boolean,
    refusal bytea[]    -- STATUS and RESULTS if the program must not run
);

-- Return the refusal that a recovery period causes, or null if there is no recovery period.
CREATE FUNCTION holdfast.recovering(h holdfast.head, clock timestamptz) RETURNS bytea[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    IF h.recovery_end <= clock THEN
        RETURN NULL;
    END IF;
    RETURN ARRAY['recovering', holdfast.field(holdfast.ms_until(h.recovery_end, clock))];
END $$;

CREATE FUNCTION holdfast.ms_until(moment timestamptz, clock timestamptz) RETURNS bigint
LANGUAGE sql IMMUTABLE AS $$
    SELECT ceil(1000 * date_part('epoch', greatest(moment, clock) - clock))::bigint
$$;

-- Return the reason for which "put KEY VALUE LEASE FLAGS" cannot run, or null.
CREATE FUNCTION holdfast.check_put(h holdfast.head, op bytea[], clock timestamptz,
                                   cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    l holdfast.leases;
BEGIN
    IF op[4] <> '0' THEN
        l := holdfast.find_lease(holdfast.number(op[4]), cutoff);
        IF l.id IS NULL THEN
            RETURN '{error,10}'; -- lease not found
        END IF;
    END IF;
    IF holdfast.has_flag(op[5], 'v') OR holdfast.has_flag(op[5], 'l') THEN
        IF (holdfast.find_key(op[2], cutoff)).key IS NULL THEN
            RETURN '{error,2}'; -- key not found
        END IF;
    END IF;
    -- A failover may have kept this lease, and lost the entry of the lock's holder.
    IF l.is_lock AND clock < h.recovery_end THEN
        IF (holdfast.find_key(op[2], cutoff)).key IS NULL THEN
            RETURN holdfast.recovering(h, clock);
        END IF;
    END IF;
    RETURN NULL;
END $$;

-- Return the reason for which a revision cannot be read, or null.
CREATE FUNCTION holdfast.check_revision(h holdfast.head, revision bigint) RETURNS bytea[]
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN CASE WHEN revision > h.revision THEN '{error,8}' -- a future revision
                WHEN revision < greatest(h.compacted, h.trimmed) THEN '{error,7}' END; -- compacted
END $$;

-- Evaluate "if N ELSE CONDITIONS..." at a position.
CREATE FUNCTION holdfast.all_hold(program bytea[], at integer, cutoff timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    FOR i IN 1 .. holdfast.number(program[at + 1]) LOOP
        IF NOT holdfast.holds(program[at + 5 * i - 2 : at + 5 * i + 2], cutoff) THEN
            RETURN false;
        END IF;
    END LOOP;
    RETURN true;
END $$;

-- Follow the jumps of a program on the initial state, and find its first error.
CREATE FUNCTION holdfast.choose_path(h holdfast.head, program bytea[], clock timestamptz,
                                     cutoff timestamptz) RETURNS holdfast.path
LANGUAGE plpgsql STABLE AS $$
DECLARE
    steps integer[] := '{}';
    writes boolean := false;
    refusal bytea[];
    at integer := 1;
    step integer;
BEGIN
    WHILE at <= cardinality(program) AND refusal IS NULL LOOP
        step := at;
        IF program[at] = 'if' THEN
            IF holdfast.all_hold(program, at, cutoff) THEN
                at := at + 3 + 5 * holdfast.number(program[at + 1]);
            ELSE
                step := -at;
                at := holdfast.number(program[at + 2]);
            END IF;
        ELSIF program[at] = 'range' THEN
            IF program[at + 3] <> '0' THEN
                refusal := holdfast.check_revision(h, holdfast.number(program[at + 3]));
            END IF;
            at := at + 12;
        ELSIF program[at] = 'put' THEN
            refusal := holdfast.check_put(h, program[at : at + 4], clock, cutoff);
            writes := true;
            at := at + 5;
        ELSIF program[at] = 'delete' THEN
            writes := true;
            at := at + 4;
        ELSIF program[at] = 'goto' THEN
            at := holdfast.number(program[at + 1]);
        END IF;
        IF at <= abs(step) THEN
            RETURN (steps, writes, '{error,15}'::bytea[]); -- malformed
        END IF;
        steps := array_append(steps, step);
    END LOOP;
    RETURN (steps, writes, refusal);
END $$;

-- Return the results of a step that does not write.
CREATE FUNCTION holdfast.read_step(program bytea[], step integer, revision bigint,
                                   cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF step < 0 THEN
        RETURN '{0}';
    ELSIF program[step] = 'range' THEN
        RETURN array_prepend(holdfast.field(revision),
                             holdfast.read_range(program[step : step + 11], cutoff));
    ELSIF program[step] = 'if' THEN
        RETURN '{1}';
    END IF;
    RETURN '{}';
END $$;

---- Writing. The caller has locked head, and saves it afterwards.

-- Run "put KEY VALUE LEASE FLAGS", and return N and the previous item.
CREATE FUNCTION holdfast.put(op bytea[], revision bigint, step integer) RETURNS bytea[]
LANGUAGE plpgsql AS $$
DECLARE
    was holdfast.keys := holdfast.find_key(op[2], NULL);
    k holdfast.keys := (
        op[2],
        CASE WHEN holdfast.has_flag(op[5], 'v') THEN was.value ELSE op[3] END,
        coalesce(was.create_revision, revision),
        revision,
        coalesce(was.version, 0) + 1,
        CASE WHEN holdfast.has_flag(op[5], 'l') THEN was.lease ELSE holdfast.number(op[4]) END);
BEGIN
    INSERT INTO holdfast.changes
    VALUES (revision, step, k.key, k.value, k.create_revision, k.version, k.lease,
            was.value, was.create_revision, was.mod_revision, was.version, was.lease);
    IF was.key IS NULL THEN
        INSERT INTO holdfast.keys VALUES (k.*);
        RETURN '{0}';
    END IF;
    UPDATE holdfast.keys
    SET value = k.value, mod_revision = revision, version = k.version, lease = k.lease
    WHERE substr(key, 1, 2000) = substr(k.key, 1, 2000) AND key = k.key;
    IF holdfast.has_flag(op[5], 'p') THEN
        RETURN array_prepend('1'::bytea, holdfast.item(was));
    END IF;
    RETURN '{0}';
END $$;

-- Run "delete KEY END FLAGS", and return COUNT N and the previous items.
CREATE FUNCTION holdfast.delete(op bytea[], revision bigint, step integer, cutoff timestamptz)
RETURNS bytea[] LANGUAGE plpgsql AS $$
DECLARE
    high bytea := holdfast.upper_bound(op[2], op[3]);
    items bytea[];
    n bigint;
BEGIN
    IF holdfast.has_flag(op[4], 'p') THEN
        items := holdfast.read_range(
            array_cat(ARRAY['range', op[2], op[3]], '{0,0,0,0,"",0,0,0,0}'), cutoff);
    END IF;
    WITH was AS (DELETE FROM holdfast.keys
                 WHERE holdfast.in_range(key, op[2], high) AND holdfast.is_visible(lease, cutoff)
                 RETURNING *)
    INSERT INTO holdfast.changes
    SELECT revision, step, key, '', 0, 0, 0, value, create_revision, mod_revision, version, lease
    FROM was;
    GET DIAGNOSTICS n = ROW_COUNT;
    RETURN array_prepend(holdfast.field(n), coalesce(items[3:], '{0}'));
END $$;

-- Return the approximate size of a change. This does not fetch its values.
CREATE FUNCTION holdfast.change_bytes(key bytea, new_value bytea, old_value bytea) RETURNS integer
LANGUAGE sql IMMUTABLE AS $$
    SELECT 128 + length(key) + length(new_value) + coalesce(length(old_value), 0)
$$;

-- Advance the revision after a change, and compact all but the last 10,000 to 11,000 revisions.
-- They are counted, because revisions can leap.
CREATE FUNCTION holdfast.end_revision(h holdfast.head) RETURNS holdfast.head
LANGUAGE plpgsql AS $$
BEGIN
    h.revision := h.revision + 1;
    h.history_bytes := h.history_bytes + (
        SELECT sum(holdfast.change_bytes(key, new_value, old_value)) FROM holdfast.changes
        WHERE revision = h.revision);
    h.since_milestone := (h.since_milestone + 1) % 1000;
    IF h.since_milestone = 0 THEN
        h.milestones := array_append(h.milestones, h.revision);
        IF cardinality(h.milestones) > 10 THEN
            h.compacted := greatest(h.compacted, h.milestones[1]);
            h.milestones := h.milestones[2:];
        END IF;
    END IF;
    RETURN h;
END $$;

-- Delete some of the changes that are compacted, older than an hour or beyond 64 MiB: more than a
-- request normally adds. A read needs only the changes after its revision, so the last revision
-- that is trimmed stays readable. In a quiet store, it was the current one until this request.
CREATE FUNCTION holdfast.trim_changes(h holdfast.head, clock timestamptz) RETURNS holdfast.head
LANGUAGE plpgsql AS $$
DECLARE
    c record;
BEGIN
    FOR c IN SELECT ctid, revision, made_at,
                    holdfast.change_bytes(key, new_value, old_value) AS bytes
             FROM holdfast.changes WHERE revision >= h.trimmed ORDER BY revision LIMIT 500 LOOP
        EXIT WHEN c.revision >= h.compacted AND c.revision > h.trimmed
              AND c.made_at >= clock - interval '1 hour'
              AND (h.history_bytes <= 64 << 20 OR c.revision = h.revision);
        DELETE FROM holdfast.changes WHERE ctid = c.ctid;
        h.history_bytes := h.history_bytes - c.bytes;
        h.trimmed := c.revision;
        h.compacted := greatest(h.compacted, c.revision);
    END LOOP;
    RETURN h;
END $$;

-- Remove a lease, and delete its keys in one revision.
CREATE FUNCTION holdfast.end_lease(h holdfast.head, ended bigint) RETURNS holdfast.head
LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM holdfast.leases WHERE id = ended;
    WITH was AS (DELETE FROM holdfast.keys WHERE lease = ended AND lease <> 0 RETURNING *)
    INSERT INTO holdfast.changes
    SELECT h.revision + 1, 0, key, '', 0, 0, 0, value, create_revision, mod_revision, version, lease
    FROM was;
    IF FOUND THEN
        RETURN holdfast.end_revision(h);
    END IF;
    RETURN h;
END $$;

-- Remove the expired leases of locks and up to 50 others, and advance next_expiry. Starting the scan
-- there skips the dead index entries of earlier leases. A lock is never left hidden, because a
-- restart would bring it back.
CREATE FUNCTION holdfast.expire_leases(h holdfast.head, clock timestamptz) RETURNS holdfast.head
LANGUAGE plpgsql AS $$
DECLARE
    earliest timestamptz := h.next_expiry;
    allowed integer := 50;
    of_locks boolean;
    l holdfast.leases;
BEGIN
    h.next_expiry := 'infinity';
    FOREACH of_locks IN ARRAY '{true,false}'::boolean[] LOOP
        FOR l IN SELECT * FROM holdfast.leases WHERE is_lock = of_locks AND deadline >= earliest
                 ORDER BY deadline LOOP
            IF l.deadline > clock OR (allowed <= 0 AND NOT of_locks) THEN
                h.next_expiry := least(h.next_expiry, l.deadline);
                EXIT;
            END IF;
            h := holdfast.end_lease(h, l.id);
            allowed := allowed - 1;
        END LOOP;
    END LOOP;
    RETURN h;
END $$;

-- Remove the hidden keys that a program is about to put, so that their deletions come first.
CREATE FUNCTION holdfast.expire_before_puts(h holdfast.head, program bytea[], steps integer[],
                                            cutoff timestamptz) RETURNS holdfast.head
LANGUAGE plpgsql AS $$
DECLARE
    step integer;
    lease bigint;
BEGIN
    FOREACH step IN ARRAY steps LOOP
        CONTINUE WHEN program[step] IS DISTINCT FROM 'put';
        lease := (holdfast.find_key(program[step + 1], NULL)).lease;
        IF NOT holdfast.is_visible(lease, cutoff) THEN
            h := holdfast.end_lease(h, lease);
        END IF;
    END LOOP;
    RETURN h;
END $$;

---- Verbs that write

-- What a verb returns: the new head, and a reply without its REVISION.
CREATE TYPE holdfast.outcome AS (h holdfast.head, answer bytea[]);

CREATE FUNCTION holdfast.run(INOUT h holdfast.head, program bytea[], clock timestamptz,
                             cutoff timestamptz, OUT answer bytea[])
LANGUAGE plpgsql AS $$
DECLARE
    path holdfast.path := holdfast.choose_path(h, program, clock, cutoff);
    revision bigint;
    results bytea[];
    step integer;
BEGIN
    answer := coalesce(path.refusal, '{ok}');
    IF path.refusal IS NOT NULL THEN
        RETURN;
    ELSIF cutoff IS NOT NULL THEN
        h := holdfast.expire_before_puts(h, program, path.steps, cutoff);
    END IF;
    revision := h.revision;
    FOREACH step IN ARRAY path.steps LOOP
        IF program[step] = 'put' THEN
            revision := h.revision + 1;
            results := array_prepend(holdfast.field(revision),
                                     holdfast.put(program[step : step + 4], revision, step));
        ELSIF program[step] = 'delete' THEN
            results := holdfast.delete(program[step : step + 3], h.revision + 1, step, cutoff);
            IF results[1] <> '0' THEN
                revision := h.revision + 1;
            END IF;
            results := array_prepend(holdfast.field(revision), results);
        ELSE
            results := holdfast.read_step(program, step, revision, cutoff);
        END IF;
        answer := array_cat(answer, results);
    END LOOP;
    IF revision > h.revision THEN
        h := holdfast.end_revision(h);
    END IF;
END $$;

CREATE FUNCTION holdfast.renew(INOUT h holdfast.head, lease bigint, clock timestamptz,
                               cutoff timestamptz, OUT answer bytea[])
LANGUAGE plpgsql AS $$
DECLARE
    l holdfast.leases := holdfast.find_lease(lease, cutoff);
BEGIN
    answer := ARRAY['ok', holdfast.field(coalesce(l.ttl_s, 0))];
    IF l.id IS NOT NULL THEN
        l.deadline := clock + make_interval(secs => l.ttl_s);
        UPDATE holdfast.leases SET deadline = l.deadline WHERE id = lease;
        h.next_expiry := least(h.next_expiry, l.deadline); -- the clock may have been set back
    END IF;
END $$;

-- Return the TTL of a lease, unless only a recovery period keeps the lease from expiring.
CREATE FUNCTION holdfast.confirm(h holdfast.head, lease bigint, clock timestamptz,
                                 cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    l holdfast.leases := holdfast.find_lease(lease, cutoff);
BEGIN
    IF l.deadline <= clock AND clock < h.recovery_end THEN
        RETURN holdfast.recovering(h, clock);
    END IF;
    RETURN ARRAY['ok', holdfast.field(coalesce(l.ttl_s, 0))];
END $$;

-- Confirm a lease, and renew it.
CREATE FUNCTION holdfast.extend(INOUT h holdfast.head, lease bigint, clock timestamptz,
                                cutoff timestamptz, OUT answer bytea[])
LANGUAGE plpgsql AS $$
BEGIN
    answer := holdfast.confirm(h, lease, clock, cutoff);
    IF answer[1] = 'ok' THEN
        h := (holdfast.renew(h, lease, clock, cutoff)).h;
    END IF;
END $$;

-- grant ID TTL KIND
CREATE FUNCTION holdfast.grant(INOUT h holdfast.head, args bytea[], clock timestamptz,
                               cutoff timestamptz, OUT answer bytea[])
LANGUAGE plpgsql AS $$
DECLARE
    l holdfast.leases := (holdfast.number(args[1]), holdfast.number(args[2]), NULL::timestamptz,
                          args[3] IN ('lock', 'held'));
BEGIN
    IF l.ttl_s > 366 * 24 * 3600 THEN
        answer := '{error,12}'; -- TTL too large
    ELSIF (holdfast.find_lease(l.id, NULL)).id IS NOT NULL THEN
        h := (holdfast.renew(h, l.id, clock, NULL)).h; -- a retry
        answer := '{ok}';
    ELSIF l.is_lock AND l.ttl_s > h.failover_wait_s THEN
        answer := ARRAY['ttl', holdfast.field(h.failover_wait_s)];
    ELSIF clock < h.recovery_end AND args[3] NOT IN ('keys', 'held') THEN
        answer := holdfast.recovering(h, clock);
    ELSE
        l.deadline := clock + make_interval(secs => l.ttl_s);
        INSERT INTO holdfast.leases VALUES (l.*);
        h.next_expiry := least(h.next_expiry, l.deadline);
        answer := '{ok}';
    END IF;
END $$;

CREATE FUNCTION holdfast.revoke(INOUT h holdfast.head, lease bigint, cutoff timestamptz,
                                OUT answer bytea[])
LANGUAGE plpgsql AS $$
BEGIN
    IF (holdfast.find_lease(lease, cutoff)).id IS NULL THEN
        answer := '{error,10}'; -- lease not found
    ELSE
        h := holdfast.end_lease(h, lease);
        answer := '{ok}';
    END IF;
END $$;

-- compact REVISION, raise REVISION, and set-wait SECONDS
CREATE FUNCTION holdfast.administer(INOUT h holdfast.head, verb bytea, number bigint,
                                    OUT answer bytea[])
LANGUAGE plpgsql AS $$
DECLARE
    longest bigint;
BEGIN
    IF verb = 'raise' THEN
        h.revision := greatest(h.revision, number);
    ELSIF verb = 'compact' AND number <= h.compacted THEN
        answer := '{error,7}'; -- compacted
    ELSIF verb = 'compact' AND number > h.revision THEN
        answer := '{error,8}'; -- a future revision
    ELSIF verb = 'compact' THEN
        h.compacted := number;
    ELSIF number > 366 * 24 * 3600 THEN
        answer := '{error,12}'; -- TTL too large
    ELSE
        SELECT max(ttl_s) INTO longest FROM holdfast.leases WHERE is_lock;
        IF number < longest THEN
            answer := ARRAY['ttl', holdfast.field(longest)];
        ELSE
            h.failover_wait_s := number;
        END IF;
    END IF;
    answer := coalesce(answer, '{ok}');
END $$;

-- end-recovery SECONDS REVISION
CREATE FUNCTION holdfast.end_recovery(INOUT h holdfast.head, seconds bigint, revision bigint,
                                      clock timestamptz, OUT answer bytea[])
LANGUAGE plpgsql AS $$
DECLARE
    longest_overdue bigint := (SELECT max(ttl_s) FROM holdfast.leases
                               WHERE is_lock AND deadline <= clock);
BEGIN
    IF seconds >= holdfast.ms_until(h.recovery_end, clock) / 1000.0 THEN
        answer := '{ok}';
    ELSIF revision < h.compacted THEN
        -- Every recovery period compacts the history, so the request may be for an earlier one.
        answer := '{error,7}'; -- compacted
    ELSIF seconds < longest_overdue THEN
        -- This lock must not expire early, because its renewals may have been lost. It must not get
        -- a new deadline either, because it may have had another holder since.
        answer := ARRAY['ttl', holdfast.field(longest_overdue)];
    ELSE
        -- The rest of the period would have made up for any renewals that were lost.
        UPDATE holdfast.leases
        SET deadline = greatest(deadline,
                                least(h.recovery_end, clock + make_interval(secs => ttl_s)))
        WHERE is_lock AND ttl_s > seconds;
        h.recovery_end := clock + make_interval(secs => seconds);
        answer := '{ok}';
    END IF;
END $$;

---- Failover
--
-- Managed services lack or forbid some of the functions that describe the server. What cannot be
-- found out is assumed to be unsafe.

-- Return the result of a query, or null if this server does not allow it.
CREATE FUNCTION holdfast.try_query(query text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
    result text;
BEGIN
    EXECUTE query INTO result;
    RETURN result;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR feature_not_supported
            OR object_not_in_prerequisite_state OR internal_error THEN
    RETURN NULL;
END $$;

-- Write the witnesses so that the first row has a later transaction ID than the second. No restore
-- can reproduce these IDs, not even by coincidence: COPY gives both rows the same ID, and separate
-- INSERT statements give them ascending IDs. Physical replication, pg_upgrade and every kind of
-- VACUUM keep the IDs, because freezing a row only sets a flag.
CREATE FUNCTION holdfast.replace_witnesses() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM holdfast.witnesses;
    -- The handler makes this block a subtransaction, which gets a later ID than its parent.
    BEGIN
        INSERT INTO holdfast.witnesses VALUES (1);
    EXCEPTION WHEN OTHERS THEN
        RAISE;
    END;
    INSERT INTO holdfast.witnesses VALUES (2);
END $$;

-- Make a restore into the existing tables noticeable even if it omits the witnesses. It must empty
-- head first, because that table can have only one row.
CREATE FUNCTION holdfast.delete_witnesses() RETURNS trigger
LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM holdfast.witnesses;
    RETURN NULL;
END $$;
CREATE TRIGGER head_is_emptied AFTER DELETE OR TRUNCATE ON holdfast.head
EXECUTE FUNCTION holdfast.delete_witnesses();

-- Return the OID of the database and the transaction IDs of the witnesses. The result differs from
-- head.location if the store has been restored, which changes the IDs, or copied from a template
-- database, which changes the OID. Moving the files to another tablespace changes neither.
CREATE FUNCTION holdfast.location() RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN concat((SELECT oid FROM pg_database WHERE datname = current_database()),
                  ARRAY(SELECT xmin FROM holdfast.witnesses ORDER BY number));
END $$;

-- Return "CLUSTER/TIMELINE", or null. Every promotion starts a new timeline.
CREATE FUNCTION holdfast.timeline() RETURNS text
LANGUAGE sql STABLE AS $$
    SELECT holdfast.try_query('SELECT system_identifier FROM pg_control_system()') || '/' ||
           holdfast.try_query('SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)')
$$;

-- Return whether head was written by this server since it started, and no client has seen a later
-- revision. A promoted standby has a start time of its own, so the timeline need not be checked.
-- A server that restarts itself after the crash of a backend keeps its start time, but not the marker.
CREATE FUNCTION holdfast.is_current(h holdfast.head, seen bytea) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN (h.started_at = pg_postmaster_start_time() AND h.location = holdfast.location()
            AND holdfast.number(seen) <= h.revision
            AND EXISTS (SELECT FROM holdfast.marker)) IS TRUE;
END $$;

-- Return whether this server was a standby recently, so that it may have missed a whole store. A
-- standby that replays an archive receives nothing, and a server that crashed also replays its log.
CREATE FUNCTION holdfast.was_promoted(h holdfast.head, clock timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
    has_received text := holdfast.try_query('SELECT pg_last_wal_receive_lsn() IS NOT NULL');
    has_replayed text := holdfast.try_query('SELECT pg_last_wal_replay_lsn() IS NOT NULL');
    uptime interval := clock - pg_postmaster_start_time();
BEGIN
    IF has_received = 'true' THEN
        RETURN true;
    ELSIF holdfast.timeline() LIKE '%/00000001' THEN
        RETURN false;
    END IF;
    RETURN uptime < make_interval(secs => h.failover_wait_s) OR has_replayed IS DISTINCT FROM 'false';
END $$;

-- Return whether it is certain that this is the same server as before, with all its data.
CREATE FUNCTION holdfast.is_intact(h holdfast.head) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF h.location <> holdfast.location() OR h.timeline <> holdfast.timeline()
       OR NOT h.has_synced OR NOT current_setting('fsync')::boolean THEN
        RETURN false;
    ELSIF EXISTS (SELECT FROM holdfast.marker WHERE started_at = h.started_at) THEN
        RETURN true; -- a clean restart
    END IF;
    -- A crash cannot be told from a standby that was started as a primary without a promotion.
    RETURN (h.timeline = holdfast.timeline() AND h.standby_seen_at IS NULL) IS TRUE;
END $$;

-- Refuse all further requests if another server of this cluster accepts writes on a later timeline.
-- If superseded_by is cleared, the next request takes over and starts a recovery period.
CREATE FUNCTION holdfast.supersede(server text, its_timeline text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    own text := holdfast.timeline();
BEGIN
    IF split_part(its_timeline, '/', 1) = split_part(own, '/', 1)
       AND its_timeline COLLATE "C" > own THEN
        UPDATE holdfast.head SET superseded_by = server, started_at = '-infinity', has_synced = false;
        -- The synchronous standby may be the very server that was promoted.
        PERFORM set_config('synchronous_commit', 'local', true);
    END IF;
END $$;

-- Raise an error if this server must not take over, or not before the client has probed the others.
CREATE FUNCTION holdfast.check_take_over(h holdfast.head, must_probe boolean) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
    IF h.superseded_by IS NOT NULL THEN
        RAISE SQLSTATE 'HF002' USING
            MESSAGE = format('this server is a former primary, superseded by %s', h.superseded_by);
    -- A restore creates the indexes of a table after it has loaded the rows.
    ELSIF num_nulls(to_regclass('holdfast.head_is_single'), to_regclass('holdfast.keys_by_prefix'),
                    to_regclass('holdfast.changes_by_revision'),
                    to_regclass('holdfast.leases_by_deadline')) > 0 THEN
        RAISE no_data_found USING MESSAGE = 'the store is incomplete';
    -- A dump was loaded into a new store, which already had a row in head.
    ELSIF h.location IS NULL AND EXISTS (SELECT FROM holdfast.keys) THEN
        RAISE no_data_found USING
            MESSAGE = 'the store is incomplete: its keys were restored without holdfast.head';
    ELSIF must_probe THEN
        RAISE SQLSTATE 'HF001' USING
            MESSAGE = 'the store is new on this server or was restarted; checking for another primary';
    END IF;
END $$;

-- Start the TTL of every lock again, because no holder could renew it while the server was down.
-- The server does not tell when it began to accept connections. That is taken to be now, but at most
-- one failover wait after its start, so that a much later request does not find a dead holder.
CREATE FUNCTION holdfast.resume_locks(h holdfast.head, clock timestamptz) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
    resumed timestamptz := clock;
BEGIN
    IF h.started_at <> pg_postmaster_start_time() THEN
        resumed := least(clock, pg_postmaster_start_time() + make_interval(secs => h.failover_wait_s));
    END IF;
    UPDATE holdfast.leases SET deadline = greatest(deadline, resumed + make_interval(secs => ttl_s))
    WHERE is_lock;
END $$;

-- Adopt the store on first use, or after a restart, a failover or a restore. The revision leaps to
-- 100 for each millisecond since 2026, which is above every revision that may have been lost.
CREATE FUNCTION holdfast.take_over(h holdfast.head, seen bigint, clock timestamptz)
RETURNS holdfast.head LANGUAGE plpgsql AS $$
DECLARE
    is_new boolean := h.started_at IS NULL;
    has_lost boolean := seen > h.revision; -- the client has seen a write that this server lacks
    may_have_lost boolean := has_lost
        OR h.next_expiry <= h.recovery_end -- the restart has interrupted a recovery period
        OR CASE WHEN is_new THEN holdfast.was_promoted(h, clock) ELSE NOT holdfast.is_intact(h) END;
BEGIN
    h.revision := greatest((1e5 * (date_part('epoch', clock) - 1767225600))::bigint,
                           h.revision, seen) + 1;
    IF may_have_lost THEN
        h.compacted := h.revision;
    END IF;
    IF is_new THEN
        h.trimmed := h.revision - 1;
    END IF;
    IF may_have_lost THEN
        h.recovery_end := greatest(h.recovery_end,
                                   clock + make_interval(secs => h.failover_wait_s));
    ELSE
        PERFORM holdfast.resume_locks(h, clock);
    END IF;
    h.started_at := pg_postmaster_start_time();
    -- A new timeline may lack any number of writes, unless the server had streamed the log, and has
    -- replayed all that it received. A recovery target stops the replay early. A server has not
    -- streamed if it has replayed more than it has received. Until it streams, the received position
    -- is the start of a segment. An idle log can rest there too, so that position is accepted if the
    -- server has replayed a transaction that committed after the server's own start.
    IF h.timeline <> holdfast.timeline()
       AND split_part(h.timeline, '/', 1) = split_part(holdfast.timeline(), '/', 1) THEN
        has_lost := has_lost OR EXISTS (
            SELECT FROM unnest(ARRAY['', '_lsn', '_name', '_time', '_xid']) AS kind
            WHERE current_setting('recovery_target' || kind, true) <> '');
        has_lost := has_lost OR holdfast.try_query($q$
            SELECT (received >= pg_last_wal_replay_lsn()
                    AND ((received - '0/0') % pg_size_bytes(current_setting('wal_segment_size')) > 0
                         OR pg_last_xact_replay_timestamp() > pg_postmaster_start_time())) IS TRUE
            FROM pg_last_wal_receive_lsn() AS received $q$) IS NOT DISTINCT FROM 'false';
    END IF;
    h.is_restored := h.is_restored OR has_lost OR (h.location <> holdfast.location()) IS TRUE;
    PERFORM holdfast.replace_witnesses();
    h.location := holdfast.location();
    h.timeline := holdfast.timeline();
    h.has_synced := true;
    DELETE FROM holdfast.marker;
    INSERT INTO holdfast.marker VALUES (h.started_at);
    RETURN h;
END $$;

-- Return the names of the connected standbys, or null if this role may not know them. Backups and
-- logical replication use the same kind of connection, but their receivers cannot be promoted.
CREATE FUNCTION holdfast.standbys() RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
    PERFORM FROM pg_stat_get_wal_senders(); -- much cheaper than the query below
    IF NOT FOUND THEN
        RETURN '{}';
    END IF;
    RETURN ARRAY(SELECT a.application_name
                 FROM pg_stat_get_wal_senders() AS s, pg_stat_get_activity(s.pid) AS a
                 WHERE a.datid IS NULL
                   AND a.application_name NOT IN ('pg_basebackup', 'pg_receivewal'));
EXCEPTION WHEN syntax_error_or_access_rule_violation OR feature_not_supported THEN
    RETURN NULL;
END $$;

-- Return whether standby_seen_at should be set to the current time.
CREATE FUNCTION holdfast.has_unrecorded_standby(h holdfast.head, clock timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF h.standby_seen_at IS NOT NULL THEN
        IF h.standby_seen_at > clock - interval '1 hour' THEN
            RETURN false;
        END IF;
    END IF;
    RETURN coalesce(cardinality(holdfast.standbys()), 1) > 0;
END $$;

---- Verbs that only read

-- Return how a failover can lose acknowledged writes, or null if no way is known.
CREATE FUNCTION holdfast.replication_risk(h holdfast.head, clock timestamptz) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
    standbys text[] := holdfast.standbys();
    setting text := lower(current_setting('synchronous_standby_names'));
    listed text[] := ARRAY(SELECT coalesce(replace(m[1], '""', '"'), m[2])
                           FROM regexp_matches(setting, '"((?:[^"]|"")*)"|([^ ,()]+)', 'g') AS m);
    unlisted text := (SELECT min(name) FROM unnest(standbys) AS name
                      WHERE lower(name) <> ALL (listed) AND '*' <> ALL (listed));
BEGIN
    IF unlisted IS NOT NULL THEN
        RETURN format('standby "%s" is asynchronous', unlisted);
    ELSIF setting <> '' THEN
        RETURN NULL;
    ELSIF standbys IS NULL THEN
        RETURN 'the server does not tell whether it has asynchronous standbys';
    ELSIF h.standby_seen_at > clock - interval '7 days' THEN
        RETURN 'an asynchronous standby was connected within the last 7 days';
    ELSIF holdfast.try_query($q$ SELECT count(*) FROM pg_replication_slots
                                 WHERE slot_type = 'physical' AND NOT active $q$) <> '0' THEN
        RETURN 'a replication slot is reserved for an asynchronous standby';
    END IF;
    RETURN NULL;
END $$;

-- Return the fields "written" and "replicated" of inspect, or null if they are unknown. Only members
-- of pg_read_all_stats see the positions of standbys.
CREATE FUNCTION holdfast.positions(h holdfast.head, clock timestamptz) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
    IF holdfast.replication_risk(h, clock) IS NULL THEN
        RETURN '{replicated,0}';
    END IF;
    RETURN holdfast.try_query($q$
        SELECT ARRAY['written', (pg_current_wal_flush_lsn() - '0/0')::text,
                     'replicated', min(s.flush_lsn - '0/0')::text]
        FROM pg_stat_get_wal_senders() AS s, pg_stat_get_activity(s.pid) AS a
        WHERE a.datid IS NULL AND a.application_name NOT IN ('pg_basebackup', 'pg_receivewal')
          AND NOT EXISTS (SELECT FROM pg_replication_slots
                          WHERE slot_type = 'physical' AND NOT active)
        HAVING bool_and(s.flush_lsn IS NOT NULL) $q$)::text[];
END $$;

CREATE FUNCTION holdfast.inspect(h holdfast.head, clock timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    risks text[] := array_remove(ARRAY[
        CASE WHEN NOT current_setting('fsync')::boolean
             THEN 'fsync is off, so a power failure can lose acknowledged writes' END,
        holdfast.replication_risk(h, clock) ||
            ', so a failover can lose acknowledged writes; see synchronous_standby_names'], NULL);
    warnings text[] := array_remove(risks || ARRAY[
        CASE WHEN NOT current_setting('autovacuum')::boolean
             THEN 'autovacuum is off, so the store becomes slower with every lock' END,
        CASE WHEN h.timeline IS NULL
             THEN 'the timeline is unknown, so a crash is treated like a failover' END], NULL);
    fields text[] := ARRAY[
        'ok',
        'version', split_part(current_setting('server_version'), ' ', 1),
        'failover_wait_s', h.failover_wait_s::text,
        'recovery_ms', holdfast.ms_until(h.recovery_end, clock)::text,
        'can_lose', least(cardinality(risks), 1)::text];
    warning text;
BEGIN
    fields := fields[:3] || holdfast.positions(h, clock) || fields[4:];
    FOREACH warning IN ARRAY warnings LOOP
        fields := fields || ARRAY['warning', warning];
    END LOOP;
    RETURN ARRAY(SELECT convert_to(field, 'UTF8') FROM unnest(fields) AS field);
END $$;

CREATE FUNCTION holdfast.remaining(h holdfast.head, lease bigint, clock timestamptz,
                                   cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    l holdfast.leases := holdfast.find_lease(lease, cutoff);
BEGIN
    IF l.id IS NULL THEN
        RETURN '{error,10}'; -- lease not found
    END IF;
    RETURN ARRAY['ok', holdfast.field(l.ttl_s),
                 holdfast.field(holdfast.ms_until(greatest(l.deadline, h.recovery_end), clock))];
END $$;

-- Return IS_DELETION HAS_PREV and one or two items.
CREATE FUNCTION holdfast.event(c holdfast.changes, wants_previous boolean) RETURNS bytea[]
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    has_previous boolean := wants_previous AND c.old_mod IS NOT NULL;
    fields bytea[] := array_cat(
        ARRAY[holdfast.field((c.new_version = 0)::integer), holdfast.field(has_previous::integer)],
        holdfast.item((c.key, c.new_value, c.new_create, c.revision, c.new_version, c.new_lease)));
BEGIN
    IF has_previous THEN
        RETURN array_cat(fields, holdfast.item(
            (c.key, c.old_value, c.old_create, c.old_mod, c.old_version, c.old_lease)));
    END IF;
    RETURN fields;
END $$;

-- Read the events of a range from revision "next" on, and advance it. Stop at the end of a revision
-- after examining 2,000 changes or collecting 1 MB. "events" is N followed by the events.
CREATE FUNCTION holdfast.read_events(h holdfast.head, low bytea, high bytea, wants_previous boolean,
                                     INOUT next bigint, OUT events bytea[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
    last bigint := coalesce((SELECT revision FROM holdfast.changes WHERE revision >= next
                             ORDER BY revision OFFSET 2000 LIMIT 1), h.revision);
    n bigint := 0;
    bytes bigint := 0;
    field bytea;
    c holdfast.changes;
BEGIN
    FOR c IN SELECT * FROM holdfast.changes
             WHERE revision BETWEEN next AND last AND key >= low AND key < high
             ORDER BY revision, step, key LOOP
        EXIT WHEN c.revision > last;
        -- What preceded the compacted revision counts as discarded.
        FOREACH field IN ARRAY holdfast.event(c, wants_previous AND c.revision > h.compacted) LOOP
            events := array_append(events, field);
            bytes := bytes + length(field);
        END LOOP;
        n := n + 1;
        IF bytes > 1000000 THEN
            last := c.revision;
        END IF;
    END LOOP;
    next := last + 1;
    events := array_prepend(holdfast.field(n), events);
END $$;

-- watch KEY END FROM FLAGS QUEUE_KEY QUEUE_END QUEUE_REVISION
CREATE FUNCTION holdfast.watch(h holdfast.head, args bytea[], cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    next bigint := coalesce(nullif(holdfast.number(args[3]), 0), h.revision + 1);
    events bytea[] := '{0}';
    ahead bigint := 0;
    high bytea;
BEGIN
    -- A watch from revision 1 may have begun before the store existed, and has missed nothing.
    IF next < h.compacted OR next BETWEEN 2 AND h.trimmed THEN
        RETURN '{error,7}'; -- compacted
    ELSIF next <= h.revision THEN
        SELECT * INTO next, events
        FROM holdfast.read_events(h, args[1], holdfast.upper_bound(args[1], args[2]),
                                  holdfast.has_flag(args[4], 'p'), next);
    END IF;
    IF args[7] <> '0' THEN
        high := holdfast.upper_bound(args[5], args[6]);
        SELECT count(*) INTO ahead
        FROM (SELECT FROM holdfast.scan(args[5], high, cutoff)
              WHERE create_revision < holdfast.number(args[7]) LIMIT 200) AS k;
    END IF;
    RETURN array_cat(ARRAY['ok', holdfast.field(next), holdfast.field(ahead)], events);
END $$;

-- Answer a request that only reads. Return null for a program that turns out to write.
CREATE FUNCTION holdfast.read(h holdfast.head, verb bytea, args bytea[], clock timestamptz,
                              cutoff timestamptz) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    answer bytea[] := '{ok}';
    path holdfast.path;
    step integer;
BEGIN
    IF verb = 'run' THEN
        path := holdfast.choose_path(h, args, clock, cutoff);
        IF path.writes OR path.refusal IS NOT NULL THEN
            RETURN path.refusal;
        END IF;
        FOREACH step IN ARRAY path.steps LOOP
            answer := array_cat(answer, holdfast.read_step(args, step, h.revision, cutoff));
        END LOOP;
        RETURN answer;
    ELSIF verb = 'watch' THEN
        RETURN holdfast.watch(h, args, cutoff);
    ELSIF verb = 'confirm' THEN
        RETURN holdfast.confirm(h, holdfast.number(args[1]), clock, cutoff);
    ELSIF verb = 'remaining' THEN
        RETURN holdfast.remaining(h, holdfast.number(args[1]), clock, cutoff);
    ELSIF verb = 'inspect' THEN
        RETURN holdfast.inspect(h, clock);
    END IF;
    RETURN '{error,15}'; -- malformed
END $$;

---- Requests

-- Insert the REVISION into an answer, and append the notices of a recovery period and a loss.
CREATE FUNCTION holdfast.reply(h holdfast.head, verb bytea, answer bytea[], clock timestamptz)
RETURNS bytea[]
LANGUAGE plpgsql IMMUTABLE STRICT AS $$
BEGIN
    IF clock < h.recovery_end AND answer[1] = 'ok' AND verb IN ('run', 'renew') THEN
        answer := array_cat(answer, holdfast.recovering(h, clock));
    END IF;
    IF h.is_restored AND answer[1] = 'ok' AND verb IN ('run', 'renew', 'inspect') THEN
        answer := array_cat(answer, ARRAY[
            'lost', 'the store was restored or copied, or may have lost its latest changes in a '
                    'failover or crash']::bytea[]);
    END IF;
    RETURN array_cat(ARRAY[answer[1], holdfast.field(h.revision)], answer[2:]);
END $$;

-- Return whether a lease may be due for removal. None expires during a recovery period, because its
-- renewals may have been lost.
CREATE FUNCTION holdfast.may_expire(h holdfast.head, clock timestamptz) RETURNS boolean
LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
    RETURN h.next_expiry <= clock AND h.recovery_end <= clock;
END $$;

-- Answer a request from one snapshot. Return null if the request or the upkeep must write.
--
-- A commit becomes visible without its synchronous standby if its session is terminated. So on a
-- server with such a standby, a client learns of a new revision only from a request that writes,
-- because that commit waits for all earlier ones. A poll without events reveals no revision.
CREATE FUNCTION holdfast.serve_unlocked(request bytea[]) RETURNS bytea[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    clock timestamptz := clock_timestamp();
    h holdfast.head;
    answer bytea[];
BEGIN
    SELECT * INTO STRICT h FROM holdfast.head;
    IF NOT holdfast.is_current(h, request[1]) THEN
        RETURN NULL;
    ELSIF holdfast.may_expire(h, clock) THEN
        PERFORM FROM holdfast.leases
        WHERE is_lock = ANY ('{false,true}') AND deadline BETWEEN h.next_expiry AND clock LIMIT 1;
        IF FOUND THEN
            RETURN NULL;
        END IF;
    END IF;
    IF request[2] = 'inspect' THEN
        IF holdfast.has_unrecorded_standby(h, clock) THEN
            RETURN NULL;
        END IF;
    END IF;
    IF current_setting('synchronous_standby_names') = ''
       OR holdfast.number(request[1]) = h.revision THEN
        RETURN holdfast.reply(h, request[2], holdfast.read(h, request[2], request[3:], clock, NULL),
                              clock);
    ELSIF request[2] = 'watch' THEN
        answer := holdfast.watch(h, request[3:], NULL);
        IF answer[4] = '0' AND holdfast.number(answer[2]) > h.revision THEN
            RETURN array_cat(ARRAY[answer[1], request[1]], answer[2:]);
        END IF;
    END IF;
    RETURN NULL;
END $$;

-- Run any verb while head is locked.
CREATE FUNCTION holdfast.dispatch(h holdfast.head, verb bytea, args bytea[], clock timestamptz,
                                  cutoff timestamptz) RETURNS holdfast.outcome
LANGUAGE plpgsql AS $$
BEGIN
    IF verb = 'run' THEN
        RETURN holdfast.run(h, args, clock, cutoff);
    ELSIF verb = 'grant' THEN
        RETURN holdfast.grant(h, args, clock, cutoff);
    ELSIF verb = 'revoke' THEN
        RETURN holdfast.revoke(h, holdfast.number(args[1]), cutoff);
    ELSIF verb = 'extend' THEN
        RETURN holdfast.extend(h, holdfast.number(args[1]), clock, cutoff);
    ELSIF verb = 'renew' THEN
        RETURN holdfast.renew(h, holdfast.number(args[1]), clock, cutoff);
    ELSIF verb = 'accept-loss' THEN
        -- Every loss compacts the history, so this refuses a request from before the latest one.
        IF h.is_restored AND holdfast.number(args[1]) < h.compacted THEN
            RETURN (h, '{error,7}'::bytea[]); -- compacted
        END IF;
        h.is_restored := false;
        RETURN (h, '{ok}'::bytea[]);
    ELSIF verb = 'end-recovery' THEN
        RETURN holdfast.end_recovery(h, holdfast.number(args[1]), holdfast.number(args[2]), clock);
    ELSIF verb IN ('compact', 'raise', 'set-wait') THEN
        RETURN holdfast.administer(h, verb, holdfast.number(args[1]));
    END IF;
    RETURN (h, holdfast.read(h, verb, args, clock, cutoff));
END $$;

-- Lock head, do the upkeep, and answer a request.
CREATE FUNCTION holdfast.serve_locked(request bytea[], must_probe boolean) RETURNS bytea[]
LANGUAGE plpgsql AS $$
DECLARE
    clock timestamptz;
    cutoff timestamptz;
    h holdfast.head;
    outcome holdfast.outcome;
BEGIN
    SELECT * INTO STRICT h FROM holdfast.head FOR UPDATE;
    clock := clock_timestamp(); -- after the wait for the lock
    IF NOT holdfast.is_current(h, request[1]) THEN
        PERFORM holdfast.check_take_over(h, must_probe);
        h := holdfast.take_over(h, holdfast.number(request[1]), clock);
    END IF;
    IF holdfast.has_unrecorded_standby(h, clock) THEN
        h.standby_seen_at := clock;
    END IF;
    IF holdfast.may_expire(h, clock) THEN
        h := holdfast.expire_leases(h, clock);
        cutoff := CASE WHEN h.next_expiry <= clock THEN clock END;
    END IF;
    outcome := holdfast.dispatch(h, request[2], request[3:], clock, cutoff);
    h := holdfast.trim_changes(outcome.h, clock);
    h.has_synced := h.has_synced AND current_setting('fsync') = 'on';
    -- The row is updated even if it is unchanged. At isolation levels above READ COMMITTED, that
    -- makes a concurrent request fail and retry instead of acting on an outdated snapshot.
    UPDATE holdfast.head
    SET (revision, compacted, trimmed, history_bytes, milestones, since_milestone, next_expiry,
         failover_wait_s, recovery_end, is_restored, superseded_by, started_at, location, timeline,
         has_synced, standby_seen_at) = ROW(h.*);
    -- This lasts until the commit, unlike a SET clause.
    IF current_setting('synchronous_commit') NOT IN ('on', 'remote_apply') THEN
        PERFORM set_config('synchronous_commit', 'on', true);
    END IF;
    -- Only a warning tells the client that the wait for a synchronous standby was canceled.
    IF current_setting('client_min_messages') = 'error' THEN
        PERFORM set_config('client_min_messages', 'warning', true);
    END IF;
    RETURN holdfast.reply(h, request[2], outcome.answer, clock);
END $$;

-- Answer the request SEEN VERB ARGUMENTS... with STATUS REVISION RESULTS...
-- A client sets must_probe if it knows other servers and has not just probed them.
--
-- The settings make each statement use its index, whatever the statistics say, and be planned only
-- once in a session. Unlike a bitmap scan, an index scan marks dead entries, so that later scans
-- skip them. The high cost of the sorts and scans that remain would otherwise trigger JIT.
CREATE FUNCTION holdfast.request_v1(request bytea[], must_probe boolean DEFAULT false) RETURNS bytea[]
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off
SET enable_bitmapscan = off
SET enable_sort = off
SET max_parallel_workers_per_gather = 0
SET jit = off
AS $$
DECLARE
    -- Version 3 of all functions. Raise it with each change, so that clients replace older ones.
    reply bytea[];
BEGIN
    IF pg_is_in_recovery() THEN
        RAISE read_only_sql_transaction USING
            MESSAGE = 'the server is a read-only standby',
            HINT = 'Connect to the primary, or list all servers in the URL.';
    END IF;
    IF request[2] IN ('run', 'watch', 'confirm', 'remaining', 'inspect') THEN
        reply := holdfast.serve_unlocked(request);
    END IF;
    RETURN coalesce(reply, holdfast.serve_locked(request, must_probe));
END $$;

COMMIT;
