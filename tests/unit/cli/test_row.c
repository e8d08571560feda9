/*
 * Tests of record output in each format: TSV, hex, NUL-terminated, JSON and table.
 */
#include "cli/row.h"

#include "unit/unit.h"
#include "unit/written.h"

static void expect_row(unsigned form, struct span wanted)
{
	struct written w;
	struct row row;

	written_start(&w);
	row_open(&row, &w.out, form);
	row_text(&row, "text", SPAN_LITERAL("a\tb"));
	row_number(&row, "number", 7);
	row_integer(&row, "integer", INT64_MIN);
	row_decimal(&row, "decimal", 12.5);
	row_nothing(&row, "nothing");
	row_id(&row, "id", 8);
	row_bytes(&row, "bytes", SPAN_LITERAL("c"));
	row_close(&row);
	assert_true(unit_same(written_end(&w), wanted));
}

static void test_row__a_record_is_written_in_the_requested_format(void **state)
{
	(void)state;
	expect_row(ROW_TSV, SPAN_LITERAL("a\\tb\t7\t-9223372036854775808\t12.500\t-\t8\tc\n"));
	expect_row(ROW_HEX, SPAN_LITERAL("a\\tb\t7\t-9223372036854775808\t12.500\t-\t8\t63\n"));
	expect_row(ROW_ZERO, SPAN_LITERAL("a\tb\t7\t-9223372036854775808\t12.500\t-\t8\tc\0"));
	expect_row(ROW_JSON, SPAN_LITERAL("{\"text\":\"a\\u0009b\",\"number\":7,"
					  "\"integer\":-9223372036854775808,\"decimal\":12.500,"
					  "\"nothing\":null,\"id\":\"8\",\"bytes\":\"c\"}\n"));
	expect_row(ROW_JSON | ROW_HEX,
		   SPAN_LITERAL("{\"text\":\"a\\u0009b\",\"number\":7,"
				"\"integer\":-9223372036854775808,\"decimal\":12.500,"
				"\"nothing\":null,\"id\":\"8\",\"bytes_hex\":\"63\"}\n"));
}

static void test_row__a_time_is_written_in_rfc_3339_format(void **state)
{
	struct written w;
	struct row row;

	(void)state;
	written_start(&w);
	row_open(&row, &w.out, ROW_TSV);
	row_time(&row, "time", 1798081965);
	row_close(&row);
	assert_true(unit_same(written_end(&w), SPAN_LITERAL("2026-12-24T03:12:45Z\n")));
}

static void write_pair(struct out *out, unsigned form, const char *name, const char *text)
{
	struct row row;

	row_open(&row, out, form);
	row_text(&row, name, span_str(text));
	row_number(&row, "n", 7);
	row_close(&row);
}

static void test_row__a_table_aligns_escaped_and_multibyte_text(void **state)
{
	struct written w;

	(void)state;
	written_start(&w);
	row_tables_begin(&w.out);
	write_pair(&w.out, ROW_TABLE, "key", "\xc3\xa4");
	write_pair(&w.out, ROW_TABLE, "key", "a\033");
	write_pair(&w.out, ROW_TABLE, "key", "");
	row_tables_end();
	assert_true(unit_same(written_end(&w),
			      SPAN_LITERAL("KEY    N\n\xc3\xa4      7\na\\x1b  7\n-      7\n")));
}

static void test_row__a_change_of_fields_or_format_ends_a_table(void **state)
{
	struct written w;

	(void)state;
	written_start(&w);
	row_tables_begin(&w.out);
	write_pair(&w.out, ROW_TABLE, "key", "a");
	write_pair(&w.out, ROW_TABLE, "x", "b");
	write_pair(&w.out, ROW_TSV, "x", "c");
	row_tables_end();
	write_pair(&w.out, ROW_TABLE, "x", "d");
	assert_true(unit_same(written_end(&w),
			      SPAN_LITERAL("KEY  N\na    7\nX  N\nb  7\nc\t7\nd\t7\n")));
}
