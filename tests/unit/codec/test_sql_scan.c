/*
 * Tests of scanning SQL work for statements, directives, references and long quotes.
 */
#include "codec/sql_scan.h"

#include <errno.h>
#include <inttypes.h>

#include "base/buf.h"
#include "unit/unit.h"

static bool is_parameter(const void *arg, struct span name)
{
	(void)arg;
	return span_equal(name, SPAN_LITERAL("a")) || span_equal(name, SPAN_LITERAL("bc"));
}

/* Describe a statement as LINE[TEXT]MIN-MAX, with its references in angle brackets. */
static void describe(const struct sql_scan *scan, const struct sql_statement *s, struct buf *out)
{
	struct sql_reference reference = { 0 };
	size_t at = 0;

	buf_addf(out, "%" PRIu64 "[", s->line);
	while (sql_scan_next_reference(scan, s, &reference)) {
		buf_add(out, span_of(s->text.data + at, reference.start - at));
		buf_addf(out, "<%.*s>", (int)reference.name.len, reference.name.data);
		at = reference.end;
	}
	buf_add(out, span_from(s->text, at));
	buf_add_char(out, ']');
	if (s->has_expectation)
		buf_addf(out, "%" PRIu64 "-%" PRId64 " ", s->rows_min, (int64_t)s->rows_max);
}

static void assert_scan_as(struct sql_scan scan, const char *expected)
{
	struct buf got = BUF_INIT(1000);
	struct sql_statement statement;
	struct err err;
	int r;

	scan.is_parameter = is_parameter;
	while ((r = sql_scan_next(&scan, &statement, &err)) > 0)
		describe(&scan, &statement, &got);
	if (r < 0)
		buf_addf(&got, "!%" PRIu64 " %.12s", scan.error_line, err.text);
	assert_string_equal(got.data != NULL ? got.data : "", expected);
	buf_release(&got);
}

static void assert_scan(const char *work, enum sql_text_kind kind, const char *expected)
{
	assert_scan_as((struct sql_scan){ .work = span_str(work), .kind = kind }, expected);
}

static void assert_scan_by_all(const char *work, const char *expected)
{
	assert_scan(work, SQL_TEXT_POSTGRES, expected);
	assert_scan(work, SQL_TEXT_MARIADB, expected);
	assert_scan(work, SQL_TEXT_SQLITE, expected);
}

static void test_sql_scan__a_statement_has_the_line_of_its_first_token(void **state)
{
	(void)state;
	assert_scan_by_all("", "");
	assert_scan_by_all("\nx; y\nz;\n-- c\n\nw -- d", "2[x]2[y\nz]6[-- c\n\nw]");
}

static void test_sql_scan__a_directive_applies_to_the_statement_before_it(void **state)
{
	(void)state;
	assert_scan_by_all("x; y; -- c\n\n \\expect 1\nz", "1[x]1[y]1-1 4[z]");
	assert_scan_by_all("x\n\\expect 2..\r\ny\n\\expect\t0..3", "1[x]2--1 3[y]0-3 ");
	assert_scan_by_all("x '\n\\expect 1\n' /*\n\\expect 1\n*/", "1[x '\n\\expect 1\n']");
	assert_scan("x\n\\N", SQL_TEXT_MARIADB, "1[x\n\\N]");
}

static void test_sql_scan__a_bad_directive_is_an_error(void **state)
{
	static const char *const ranges[] = { "",   "x",   "-1", "2..1", "..1",
					      "1.", "1 2", "1;", "1...", "99999999999999999999" };
	struct buf work = BUF_INIT(100);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(ranges); i++) {
		buf_addf(&work, "x;\n\\expect %s\n", ranges[i]);
		assert_scan_by_all(work.data, "!2 invalid \\exp");
		buf_release(&work);
	}
	assert_scan_by_all("x; \\expect 1", "!1 \\expect must");
	assert_scan_by_all(";\n\\expect 1\nx", "!2 \\expect must");
	assert_scan_by_all("x\n\\expect 1\n;\n\\expect 1", "1[x]1-1 !4 a statement ");
	assert_scan_by_all("x\n\\expects 1", "!2 unknown dire");
	assert_scan_by_all("x;\n/* y;\n\\expect 1", "1[x]!2 the comment ");
}

static void test_sql_scan__only_known_names_outside_quotes_are_references(void **state)
{
	(void)state;
	assert_scan_by_all(":a+:bc,(:a) :b :A :ab :a$ : a", "1[<a>+<bc>,(<a>) :b :A :ab :a$ : a]");
	assert_scan_by_all("':a' \":a\" /* :a */:a -- :a\n", "1[':a' \":a\" /* :a */<a>]");
	assert_scan("$$:a$$ $x$ :a $x$ E'\\' :a'", SQL_TEXT_POSTGRES,
		    "1[$$:a$$ $x$ :a $x$ E'\\' :a']");
	assert_scan("`:a` '\\' :a' # :a\n:a", SQL_TEXT_MARIADB, "1[`:a` '\\' :a' # :a\n<a>]");
	assert_scan("[:a] '\\' :a", SQL_TEXT_SQLITE, "1[[:a] '\\' <a>]");
}

static void test_sql_scan__casts_assignments_and_slices_are_not_references(void **state)
{
	(void)state;
	assert_scan("x::a x ::a :a::bc f(x:=:a)", SQL_TEXT_POSTGRES,
		    "1[x::a x ::a <a>::bc f(x:=<a>)]");
	assert_scan("x[1:a] x[f():a] x[:a] x[:a:bc] x[:a : :bc]", SQL_TEXT_POSTGRES,
		    "1[x[1:a] x[f():a] x[<a>] x[<a>:bc] x[<a> : <bc>]]");
}

static void test_sql_scan__verbatim_work_has_no_references_or_directives(void **state)
{
	(void)state;
	assert_scan_as(
		(struct sql_scan){ .work = span_str("x :a\n\\expect 1;y"), .is_verbatim = true },
		"1[x :a\n\\expect 1]2[y]");
}

static void test_sql_scan__a_row_count_outside_the_range_is_described(void **state)
{
	struct sql_statement s = { .rows_min = 1, .rows_max = 1 };
	struct err err;

	(void)state;
	assert_int_equal(sql_statement_check_rows(&s, 1, &err), 0);
	assert_int_equal(sql_statement_check_rows(&s, 0, &err), -ERANGE);
	assert_string_equal(err.text, "expected 1 row, got 0");
	s.rows_max = 3;
	assert_int_equal(sql_statement_check_rows(&s, 4, &err), -ERANGE);
	assert_string_equal(err.text, "expected 1 to 3 rows, got 4");
}

static void test_sql_scan__finds_quotes_that_span_lines_or_are_not_closed(void **state)
{
	struct span work = span_str("'a' -- it's\n'b\nc' $$\n\n$$\n'd''");
	struct sql_long_quote quote = { 0 };

	(void)state;
	assert_true(sql_scan_next_long_quote(work, SQL_TEXT_POSTGRES, &quote));
	assert_true(quote.token.type == SQL_TOKEN_QUOTED && quote.line == 2 &&
		    quote.last_line == 3);
	assert_true(sql_scan_next_long_quote(work, SQL_TEXT_POSTGRES, &quote));
	assert_true(quote.token.type == SQL_TOKEN_DOLLAR_QUOTED && quote.token.is_closed);
	assert_true(quote.line == 3 && quote.last_line == 5);
	assert_true(sql_scan_next_long_quote(work, SQL_TEXT_POSTGRES, &quote));
	assert_true(!quote.token.is_closed && quote.line == 6);
	assert_false(sql_scan_next_long_quote(work, SQL_TEXT_POSTGRES, &quote));
}
