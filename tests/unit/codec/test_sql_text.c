/*
 * Tests of splitting SQL into statements, under the rules of PostgreSQL, MariaDB and SQLite.
 */
#include "codec/sql_text.h"

#include <string.h>

#include "base/buf.h"
#include "unit/unit.h"

/* Split text and compare the statements, each enclosed in brackets, with expected. */
static void assert_cut(const char *text, enum sql_text_kind kind, const char *expected)
{
	struct span rest = span_str(text), statement;
	struct buf got = BUF_INIT(1000);

	while (sql_text_next_statement(&rest, kind, &statement)) {
		buf_add_char(&got, '[');
		buf_add(&got, span_trim(statement));
		buf_add_char(&got, ']');
	}
	assert_int_equal(buf_error(&got), 0);
	assert_string_equal(got.data != NULL ? got.data : "", expected);
	buf_release(&got);
}

static void assert_cut_by_both(const char *text, const char *expected)
{
	assert_cut(text, SQL_TEXT_POSTGRES, expected);
	assert_cut(text, SQL_TEXT_MARIADB, expected);
}

static void test_sql_text__empty_statements_are_omitted(void **state)
{
	(void)state;
	assert_cut_by_both("", "");
	assert_cut_by_both(" ;; \n; ", "");
	assert_cut_by_both("a;b", "[a][b]");
	assert_cut_by_both("a; -- the end\n", "[a]");
	assert_cut_by_both("a; /* the ; end */ ;", "[a]");
	assert_cut_by_both("-- first; of all\na", "[-- first; of all\na]");
}

static void test_sql_text__strings_names_and_comments_hide_semicolons(void **state)
{
	(void)state;
	assert_cut_by_both("a 'x;''y;' b;c", "[a 'x;''y;' b][c]");
	assert_cut_by_both("a \"x;\";c", "[a \"x;\"][c]");
	assert_cut_by_both("a -- x;\nb;c", "[a -- x;\nb][c]");
	assert_cut_by_both("a /* ; */ b;c", "[a /* ; */ b][c]");
	assert_cut_by_both("a 'x;", "[a 'x;]");
	assert_cut_by_both("a /* ;", "[a /* ;]");
}

static void test_sql_text__each_dialect_has_its_own_lexical_rules(void **state)
{
	(void)state;
	assert_cut("'\\';b", SQL_TEXT_POSTGRES, "['\\'][b]");
	assert_cut("'\\';b", SQL_TEXT_MARIADB, "['\\';b]");
	assert_cut("'\\'';\"\\\";b", SQL_TEXT_POSTGRES_ESCAPES, "['\\''][\"\\\"][b]");
	assert_cut("E'\\';b'", SQL_TEXT_POSTGRES, "[E'\\';b']");
	assert_cut("a /* /* */ ; */ b;c", SQL_TEXT_POSTGRES, "[a /* /* */ ; */ b][c]");
	assert_cut("a /* /* */ ;b", SQL_TEXT_MARIADB, "[a /* /* */][b]");
	assert_cut("do $x$ a; $$ b; $x$;c", SQL_TEXT_POSTGRES, "[do $x$ a; $$ b; $x$][c]");
	assert_cut("select $1;a$b$;c", SQL_TEXT_POSTGRES, "[select $1][a$b$][c]");
	assert_cut("a # b;\n;c", SQL_TEXT_MARIADB, "[a # b;\n][c]");
	assert_cut("a # b;c", SQL_TEXT_POSTGRES, "[a # b][c]");
	assert_cut("`a;`;c", SQL_TEXT_MARIADB, "[`a;`][c]");
	assert_cut("1--1;c", SQL_TEXT_MARIADB, "[1--1][c]");
	assert_cut("/*! a */;/* b */", SQL_TEXT_MARIADB, "[/*! a */]");
}

static void test_sql_text__transaction_control_statements_are_recognized(void **state)
{
	static const char *const yes[] = {
		"begin",         " COMMIT work",      "End",
		"/* x */ abort", "start transaction", "prepare transaction 'x'",
		"rollback",      "rollback work",     "-- x\nrollback prepared 'x'"
	};
	static const char *const no[] = { "select 'commit'", "prepare x as select 1",
					  "savepoint x",     "rollback to x",
					  "release x",       "rollback work to savepoint x",
					  "commits",         "" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(yes); i++)
		assert_true(sql_text_ends_transaction(span_str(yes[i])));
	for (size_t i = 0; i < ARRAY_COUNT(no); i++)
		assert_false(sql_text_ends_transaction(span_str(no[i])));
}

static void test_sql_text__a_string_keeps_its_escapes_on_the_next_line(void **state)
{
	(void)state;
	assert_cut("E'a'\n'\\'';b", SQL_TEXT_POSTGRES, "[E'a'\n'\\''][b]");
	assert_cut("E'a' -- '\r--\n '\\'';b", SQL_TEXT_POSTGRES, "[E'a' -- '\r--\n '\\''][b]");
	assert_cut("E'a' '\\';b", SQL_TEXT_POSTGRES, "[E'a' '\\'][b]");
	assert_cut("'a'\n'\\';b", SQL_TEXT_POSTGRES, "['a'\n'\\'][b]");
}

static void test_sql_text__the_body_of_a_function_belongs_to_its_statement(void **state)
{
	(void)state;
	assert_cut("create function f() begin atomic case a end; b; end;end", SQL_TEXT_POSTGRES,
		   "[create function f() begin atomic case a end; b; end][end]");
	assert_cut("CREATE OR REPLACE PROCEDURE p() BEGIN /**/ ATOMIC END;end", SQL_TEXT_POSTGRES,
		   "[CREATE OR REPLACE PROCEDURE p() BEGIN /**/ ATOMIC END][end]");
	assert_cut("create function f(begin atomic) return 1;end", SQL_TEXT_POSTGRES,
		   "[create function f(begin atomic) return 1][end]");
	assert_cut("select begin atomic;end", SQL_TEXT_POSTGRES, "[select begin atomic][end]");
}

static void test_sql_text__finds_whole_words_everywhere(void **state)
{
	(void)state;
	assert_true(sql_text_has_word(span_str("NOTIFY"), "notify"));
	assert_true(sql_text_has_word(span_str("do 'begin notify\"b\"; end'"), "notify"));
	assert_false(sql_text_has_word(span_str("notifying pg_notify v2notify not"), "notify"));
}

static void test_sql_text__rules_triggers_and_blocks_are_one_statement(void **state)
{
	(void)state;
	assert_cut("create rule r do (a; b);c", SQL_TEXT_POSTGRES, "[create rule r do (a; b)][c]");
	assert_cut("create temp trigger t begin case a end; b; end ;c", SQL_TEXT_SQLITE,
		   "[create temp trigger t begin case a end; b; end][c]");
	assert_cut("begin not atomic if a then begin b; end; end if; begin end; end;c",
		   SQL_TEXT_MARIADB,
		   "[begin not atomic if a then begin b; end; end if; begin end; end][c]");
}

static void test_sql_text__a_control_statement_is_one_statement(void **state)
{
	(void)state;
	assert_cut("if a then if b then c; end if; set x = if(a, 1, 2); end if;d", SQL_TEXT_MARIADB,
		   "[if a then if b then c; end if; set x = if(a, 1, 2); end if][d]");
	assert_cut("repeat repeat a; until b end repeat; until c end repeat;d", SQL_TEXT_MARIADB,
		   "[repeat repeat a; until b end repeat; until c end repeat][d]");
	assert_cut("while a do b; end while;c", SQL_TEXT_MARIADB, "[while a do b; end while][c]");
}

static void test_sql_text__an_expression_does_not_start_a_control_statement(void **state)
{
	(void)state;
	assert_cut("if a then set x = case when b then if(a, b, c) end; end if;d", SQL_TEXT_MARIADB,
		   "[if a then set x = case when b then if(a, b, c) end; end if][d]");
	assert_cut("if case a when 1 then 2 end then if(b) then c; end if; end if;d",
		   SQL_TEXT_MARIADB,
		   "[if case a when 1 then 2 end then if(b) then c; end if; end if][d]");
	assert_cut("if a then do if(a, b, c); end if;d", SQL_TEXT_MARIADB,
		   "[if a then do if(a, b, c); end if][d]");
}

static void test_sql_text__sqlite_has_brackets_but_no_escapes(void **state)
{
	(void)state;
	assert_cut("[a;]`;`'\\';$$;/* /* */ b -- \r;", SQL_TEXT_SQLITE,
		   "[[a;]`;`'\\'][$$][/* /* */ b -- \r;]");
}

static void test_sql_text__an_unclosed_comment_is_not_dropped(void **state)
{
	(void)state;
	assert_cut_by_both("a; /* b; c", "[a][/* b; c]");
}
