/*
 * Validates operands and prints values for all dcount verbs.
 */
#include "bin/dcount/verbs/common.h"

#include "base/limit.h"
#include "base/num.h"
#include "cli/row.h"
#include "os/log.h"

#include "base/banned.h"

bool common_check_call_id(const char *call)
{
	if (call == NULL || (call[0] != '\0' && strlen(call) <= LIMIT_NAME_BYTES))
		return true;
	log_error("--id: must be 1 to %d bytes", LIMIT_NAME_BYTES);
	return false;
}

bool common_parse_number(const char *text, int64_t *out)
{
	if (num_parse_signed(span_str(text), out) == 0)
		return true;
	log_error("%s: not a 64-bit integer", text);
	return false;
}

void common_print(const struct dcount_options *options, struct out *out, struct span name,
		  int64_t value, bool is_list)
{
	struct row row;

	if (options->is_json)
		row_open(&row, out, ROW_JSON);
	else
		row_open(&row, out, is_list ? ROW_TABLE : ROW_TSV);
	if (is_list || options->is_json)
		row_text(&row, "name", name);
	row_integer(&row, "value", value);
	row_close(&row);
}
