#!/bin/sh
# Apply the migrations that each PostgreSQL shard lacks, on all shards or on none.
#
#	migrate-shards.sh DIRECTORY LIST CONNINFO [OPTION]...
#	migrate-shards.sh migrations shards.txt 'host={} dbname=app' --timeout 10m
#
# Each line of the file LIST replaces {} in CONNINFO. The options and the exit status are those of
# `tpc-coord run`. A directory that the script does not understand is refused with status 65.
# docs/guide/howto/migrate-shards.md lists the layouts.
#
# A migration runs only if its name can be inserted into the shard's table public.migration. The
# record and the change commit together, so the script is safe to repeat. Nothing is committed if
# a recorded file has been edited or renamed, or if a new file precedes it.
set -eu

if [ $# -lt 3 ]; then
	echo "usage: ${0##*/} DIRECTORY LIST CONNINFO [OPTION]..." >&2
	exit 64
fi
directory=$1 list=$2 conninfo=$3
shift 3

refuse()
{
	printf '%s: cannot use %s: %s\n' "${0##*/}" "$1" "$2" >&2
	exit 65
}

# Print "VERSION NAME" for the file $1, unless it is known not to be a forward migration.
classify()
{
	case $1 in
	README* | *.md | migration_lock.toml | *.down.sql | */down.sql | U[0-9]*__*.sql) return 0 ;;
	*[!A-Za-z0-9_./-]*) refuse "$1" 'a name may contain only letters, digits and "_.-"' ;;
	*[._-]down.sql | *[._-]undo.sql | *[._-]rollback.sql)
		refuse "$1" 'the name suggests a rollback, but does not end in .down.sql' ;;
	[0-9]*/migration.sql) version=${1%%[!0-9]*} ;;
	*/*) refuse "$1" 'a subdirectory must be numbered, and contain only migration.sql' ;;
	V[0-9]*__*.sql) version=${1%%__*} ;;
	[0-9]*.sql) version=${1%%[!0-9]*} ;;
	*) refuse "$1" 'not an SQL file whose name starts with a version' ;;
	esac
	case ${version#V} in
	*[!0-9._]* | *[._][._]* | *.) refuse "$1" 'the version is not numeric' ;;
	esac
	echo "$(echo "${version#V}" | sed -E 's/_/./g; s/(^|\.)0+([0-9])/\1\2/g; s/(\.0)+$//') $1"
}

# The words that suggest a rollback in a comment, and the advice for such a comment.
rollback='[^a-z](down[^a-z]|downgrad|undo|roll[a-z]*[- ]?back|rever[st]|back[- ]?out|teardown)'
hint='hint: move any statements that undo the migration to a .down.sql file; '
hint=$hint'if there are none, reword the comment'

# Print the forward part of the file $1, without BEGIN and COMMIT. The server rejects any other
# statement that would end the transaction.
forward_sql()
{
	awk -v program="${0##*/}" -v q="'" -v rollback="$rollback" -v hint="$hint" '
	function refuse(reason) {
		print program ": cannot use " FILENAME ":" FNR ": " reason | "cat >&2"
		has_failed = 1
		exit 65
	}
	function check_comment(s) {
		if (has_sql && !in_statement && !part && (" " tolower(s) " ") ~ rollback)
			heading = FNR
	}
	# Return the length of the token that starts s, and track open quotes and comments.
	function scan(s) {
		if (quote != "") {
			if (has_escapes && s ~ "^(\\\\|" q q ")") return 2
			if (substr(s, 1, length(quote)) != quote) return 1
			s = quote; quote = ""
			return length(s)
		}
		if (s ~ /^\/\*/) { check_comment(s); depth++; return 2 }
		if (depth && s ~ /^\*\//) { depth--; return 2 }
		if (depth || s ~ /^[ \t\r]/) return 1
		if (s ~ /^--/) { check_comment(s); return length(s) }
		if (heading) refuse("this statement follows a comment about a rollback, on line " \
			heading "; " hint)
		has_sql = 1; in_statement = s !~ /^;/; has_escapes = s ~ "^[eE]" q
		if (match(s, "^([eE]?" q "|\"|[$]([" letter "][0-9" letter "]*)?[$])")) {
			quote = has_escapes ? q : substr(s, 1, RLENGTH)
			return RLENGTH
		}
		return match(s, "^[" letter "][0-9$" letter "]*") ? RLENGTH : 1
	}
	BEGIN {
		letter = "A-Za-z_\200-\377"
		control = "^(begin|start|commit)([ \t]+(transaction|work))?[ \t]*;"
		marker = "^--+([+](goose|migrate)|migrate:(up|down)|!downs|//@undo|liquibase|" \
			"createabove|(down|undo|rollback)(migration)?[-:]*$)"
	}
	NR == 1 { sub(/^\357\273\277/, "") }
	{ bare = tolower($0); gsub(/[ \t\r]/, "", bare) }
	bare ~ marker {
		if (quote != "" || depth) refuse("an annotation is inside quotes or a comment; " \
			hint)
		if (bare ~ /^--([+]goose|migrate:)up(transaction:true)?$/ && !part && !has_sql)
			part = "up"
		else if (bare ~ /^--([+]goose|migrate:)down/ && part == "up")
			part = "down"
		else if (bare !~ /^--[+]goosestatement(begin|end)$/)
			refuse("unsupported or misplaced annotation: " $0 "; " hint)
		next
	}
	part == "down" { next }
	/[$]holdfast_/ { refuse("$holdfast_ is reserved") }
	FILENAME ~ /^V/ && /[$][{]/ { refuse("Flyway placeholders are not supported") }
	depth { check_comment($0) }
	{
		for (rest = $0; rest != ""; rest = substr(rest, size + 1))
			if (!in_statement && !depth && match(tolower(rest), control)) {
				size = RLENGTH
			} else {
				size = scan(rest)
				printf "%s", substr(rest, 1, size)
			}
		print ""
	}
	END { if (!has_failed && (quote != "" || depth)) refuse("unclosed quote or comment") }
	' "$1"
}

# Print the SQL that creates the table of applied migrations. Here and in order_sql, only a run
# with work to do takes a lock, because runs that lock shards in parallel can deadlock.
history_sql()
{
	cat <<-'SQL'
		SET LOCAL client_min_messages = warning;
		SELECT pg_advisory_xact_lock(hashtext('public.migration'))
		  WHERE to_regclass('public.migration') IS NULL;
		CREATE TABLE IF NOT EXISTS public.migration
		  (name text PRIMARY KEY, checksum text, applied timestamptz DEFAULT now());
		DO $$ BEGIN
		  IF NOT EXISTS (SELECT FROM public.migration) AND EXISTS (SELECT FROM pg_tables
		    WHERE tablename IN ('flyway_schema_history', 'schema_version',
		      'goose_db_version', 'schema_migrations', '_prisma_migrations')) THEN
		    RAISE 'another tool has migrated this database'
		      USING HINT = 'record the files that it has applied in public.migration';
		  END IF;
		END $$;
	SQL
}

# Print a block that compares the recorded migrations with the comma-separated names in $1. One
# list must be a prefix of the other, so that all shards run the same files in the same order.
# An older release passes, because it lacks only the last files.
order_sql()
{
	cat <<-SQL
		DO \$\$ DECLARE files text[] := string_to_array('$1', ','); done text[]; BEGIN
		  IF NOT files <@ ARRAY(SELECT name FROM public.migration) THEN
		    LOCK public.migration IN SHARE ROW EXCLUSIVE MODE;
		  END IF;
		  done := ARRAY(SELECT name FROM public.migration ORDER BY regexp_split_to_array(
		    ltrim(substring(name, '^\d+|^V\d+(?:[._]\d+)*'), 'V'), '[._]')::numeric[]);
		  FOR i IN 1..least(cardinality(files), cardinality(done)) LOOP
		    CONTINUE WHEN files[i] = done[i];
		    IF done[i] = ANY (files) THEN
		      RAISE '% is pending, but the later % was applied', files[i], done[i]
		        USING HINT = 'if it has never run, give it the highest version';
		    END IF;
		    RAISE '% was applied, but is missing from the directory', done[i]
		      USING HINT = 'restore it, and remove any renamed copy';
		  END LOOP;
		END \$\$;
	SQL
}

# Print a block that applies the file $1 unless it is recorded, and that names it in any error.
# A record that was inserted by hand gets its checksum here.
migration_sql()
{
	checksum=$(forward_sql "$1" 2>/dev/null | tr -d '\r' | sha256sum | cut -d ' ' -f 1)
	cat <<-SQL
		DO \$holdfast_block\$ DECLARE detail text; hint text; BEGIN
		  INSERT INTO public.migration VALUES ('$1') ON CONFLICT DO NOTHING;
		  IF FOUND THEN EXECUTE \$holdfast_file\$
	SQL
	forward_sql "$1"
	cat <<-SQL
		  \$holdfast_file\$; RESET search_path; END IF;
		  UPDATE public.migration SET checksum = '$checksum'
		    WHERE name = '$1' AND checksum IS NULL;
		  PERFORM FROM public.migration WHERE name = '$1' AND checksum <> '$checksum';
		  IF FOUND THEN RAISE 'the file has changed since it was applied'
		    USING HINT = 'restore it, and put the change in a new migration';
		  END IF;
		EXCEPTION WHEN OTHERS THEN
		  GET STACKED DIAGNOSTICS detail = PG_EXCEPTION_DETAIL, hint = PG_EXCEPTION_HINT;
		  RAISE '$1: %', SQLERRM USING ERRCODE = SQLSTATE, DETAIL = detail, HINT = hint;
		END \$holdfast_block\$;
	SQL
}

# The work is in an unlinked file, which no other run can change and no crash can leave behind.
work=$(mktemp)
# shellcheck disable=SC2094 # it is read only after it has been written
exec 8>"$work" 9<"$work"
rm "$work"
(
	export LC_ALL=C
	CDPATH='' cd -- "$directory" || exit 66
	files=$(find -L . -name '.?*' -prune -o ! -type d -print)
	migrations=$(printf '%s\n' "$files" | while IFS= read -r file; do
		[ -z "$file" ] || classify "${file#./}"
	done)
	[ -n "$migrations" ] || refuse "$directory" 'it contains no migrations'
	migrations=$(echo "$migrations" | sort -k 1,1V)
	history_sql
	order_sql "$(echo "$migrations" | cut -d ' ' -f 2 | paste -s -d , -)"
	previous=
	echo "$migrations" | while read -r version file; do
		[ "$version" != "${previous% *}" ] ||
			refuse "$file" "it has the same version as ${previous#* }"
		previous="$version $file"
		migration_sql "$file"
	done
) >&8
exec tpc-coord run "$@" - 8>&- <<END
shard@$list pg:$conninfo < /dev/fd/9
END
