/*
 * Fuzzes the scanner of SQL work. The first byte selects the dialect and whether the work is
 * verbatim. Statements, references and long quotes must be ordered parts of the input, with the
 * right line numbers.
 */
#include "codec/sql_scan.h"

#include "fuzz/fuzz.h"

static bool is_parameter(const void *arg, struct span name)
{
	(void)arg;
	return name.len < 3;
}

static uint64_t line_of(struct span work, const char *place)
{
	uint64_t line = 1;

	for (const char *p = work.data; p < place; p++)
		line += *p == '\n';
	return line;
}

static void check_statement(const struct sql_scan *scan, const struct sql_statement *s)
{
	struct sql_reference reference = { 0 };
	size_t end = 0;

	fuzz_require(s->text.len > 0);
	fuzz_require(s->text_line == line_of(scan->work, s->text.data));
	fuzz_require(s->line >= s->text_line);
	fuzz_require(s->rows_min <= s->rows_max);
	fuzz_require(!s->is_verbatim || !s->has_expectation);
	while (sql_scan_next_reference(scan, s, &reference)) {
		fuzz_require(!s->is_verbatim);
		fuzz_require(reference.start >= end);
		fuzz_require(s->text.data[reference.start] == ':');
		end = reference.end;
		fuzz_require(end <= s->text.len);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct sql_scan scan = { .is_parameter = is_parameter };
	struct sql_statement statement;
	struct sql_long_quote quote = { 0 };
	const char *end;
	int r;

	if (size == 0)
		return 0;
	scan.kind = (enum sql_text_kind)(data[0] % 4);
	scan.is_verbatim = (data[0] & 4) != 0;
	scan.work = span_of(data + 1, size - 1);
	scan.inline_size = scan.is_verbatim ? scan.work.len * (size_t)(data[0] >> 5) / 7 : 0;
	end = scan.work.data;
	while ((r = sql_scan_next(&scan, &statement, NULL)) > 0) {
		fuzz_require(statement.text.data >= end);
		end = statement.text.data + statement.text.len;
		fuzz_require(end <= (const char *)data + size);
		check_statement(&scan, &statement);
	}
	fuzz_require(r == 0 || scan.error_line > 0);
	while (sql_scan_next_long_quote(scan.work, scan.kind, &quote))
		fuzz_require(quote.line == line_of(scan.work, quote.token.text.data));
	return 0;
}
