/*
 * Input: the output of a job. It reaches a terminal without control sequences, and a page as valid
 * UTF-8 without markup.
 */
#include "base/utf8.h"
#include "codec/xml.h"
#include "bin/hbmon/job/job_outputs.h"

#include "fuzz/fuzz.h"

static bool has_any(struct span text, struct span bytes)
{
	for (size_t i = 0; i < bytes.len; i++)
		if (span_find(text, bytes.data[i]) < text.len)
			return true;
	return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char escaped[JOB_OUTPUTS_ESCAPED_BYTES];
	const struct span output = span_of(data, size);
	struct buf page = BUF_INIT(SIZE_MAX);

	fuzz_require(!has_any(job_outputs_escape(output, escaped), SPAN_LITERAL("\0\a\b\r\033")));
	xml_add_text(&page, output);
	fuzz_require(utf8_is_valid(buf_span(&page)));
	fuzz_require(!has_any(buf_span(&page), SPAN_LITERAL("\0<>\"")));
	buf_release(&page);
	return 0;
}
