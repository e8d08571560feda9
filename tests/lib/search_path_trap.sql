-- Creates the schema trap, which hides the functions, operators, types and tables of pg_catalog if
-- it comes first in the search path. A statement that resolves a name there fails.
CREATE SCHEMA trap;
GRANT USAGE ON SCHEMA trap TO PUBLIC;
SET check_function_bodies = off;
DO $$
DECLARE
	statement text;
BEGIN
	FOR statement IN
		-- A procedure in an expression is an error even if it is never evaluated.
		SELECT format('CREATE PROCEDURE trap.%I(%s) LANGUAGE sql AS ''trapped''',
			proname, oidvectortypes(proargtypes))
		FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace
			AND oidvectortypes(proargtypes) !~ 'internal|cstring'
		UNION ALL
		SELECT format('CREATE FUNCTION trap.f%s(%s, %s) RETURNS void LANGUAGE sql '
			'AS ''trapped''; CREATE OPERATOR trap.%s '
			'(FUNCTION = trap.f%1$s, LEFTARG = %2$s, RIGHTARG = %3$s)',
			oid, oprleft::regtype, oprright::regtype, oprname)
		FROM pg_operator WHERE oprnamespace = 'pg_catalog'::regnamespace AND oprkind = 'b'
		UNION ALL
		SELECT format('CREATE TYPE trap.%I AS ()', typname)
		FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace AND typname !~ '^_'
	LOOP
		BEGIN
			EXECUTE statement;
		EXCEPTION WHEN invalid_function_definition THEN -- an argument has a pseudo-type
		END;
	END LOOP;
END $$;
