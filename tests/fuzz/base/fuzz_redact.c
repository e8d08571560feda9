/*
 * Input: a message or an address. Redaction never makes a message longer, and changes nothing
 * unless it contains an '@' or '='.
 */
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"

#include "fuzz/fuzz.h"

/* A message that does not fit is cut, and one that fits is redacted as a whole. */
static void check_format(const char *text)
{
	char cut[32], *whole = mem_copy(text, strlen(text));
	const bool is_complete = redact_format(cut, sizeof(cut), "%s", text);

	redact_urls(whole);
	fuzz_require(is_complete == (strlen(text) < sizeof(cut)));
	fuzz_require(is_complete ? strcmp(cut, whole) == 0 : strlen(cut) < sizeof(cut));
	mem_free(whole);
}

static void check_log(struct span text)
{
	struct buf log = BUF_INIT(text.len + 1);

	buf_add(&log, text);
	redact_log(&log);
	fuzz_require(log.size <= text.len);
	if (span_find(text, '@') == text.len && span_find(text, '=') == text.len)
		fuzz_require(span_equal(buf_span(&log), text));
	buf_release(&log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = mem_copy(data, size);
	size_t before = strlen(text);
	bool may_change = strchr(text, '@') != NULL || strchr(text, '=') != NULL;

	check_format(text);
	check_log(span_of(data, size));
	redact_urls(text);
	fuzz_require(strlen(text) <= before);
	fuzz_require(may_change || span_equal(span_str(text), span_of(data, before)));
	fuzz_require(strlen(redact_address(span_of(data, size)).text) <= size + 4);
	mem_free(text);
	return 0;
}
