/*
 * Input: a URL. A file name that fetch takes from it is one plain component.
 */
#include "base/limit.h"
#include "bin/ckcheck/fetch/rules.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf name = BUF_INIT(LIMIT_RECORD_BYTES), normal = BUF_INIT(LIMIT_RECORD_BYTES);

	if (rules_name_of_url(span_of(data, size), &name)) {
		fuzz_require(rules_classify_name(buf_span(&name), &normal) == RULES_NAME_PLAIN);
		fuzz_require(span_equal(buf_span(&name), buf_span(&normal)));
		fuzz_require(span_find(buf_span(&name), '/') == name.size);
		fuzz_require(span_find(buf_span(&name), '\0') == name.size);
	}
	buf_release(&name);
	buf_release(&normal);
	return 0;
}
