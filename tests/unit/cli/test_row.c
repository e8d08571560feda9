/*
 * The same record in each form.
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

static void test_row__a_record_has_the_form_that_is_wanted(void **state)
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
