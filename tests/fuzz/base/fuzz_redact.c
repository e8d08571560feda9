/*
 * Input: a message or an address. Redaction never makes a message longer, and changes nothing
 * unless it contains an '@' or '='.
 */
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = mem_copy(data, size);
	size_t before = strlen(text);
	bool may_change = strchr(text, '@') != NULL || strchr(text, '=') != NULL;

	redact_urls(text);
	fuzz_require(strlen(text) <= before);
	fuzz_require(may_change || span_equal(span_str(text), span_of(data, before)));
	fuzz_require(strlen(redact_address(span_of(data, size)).text) <= size + 4);
	mem_free(text);
	return 0;
}
