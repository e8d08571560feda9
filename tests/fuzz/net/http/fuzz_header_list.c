/*
 * Input: one header, or a file of them. Each resulting line has a name, and one CR, at its end.
 */
#include "net/http/header_list.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf headers = BUF_INIT(4096);
	struct span rest, line;

	if (header_list_add(&headers, span_of(data, size)) == NULL)
		fuzz_require(span_find(buf_span(&headers), '\n') == headers.size - 1);
	buf_reset(&headers);
	if (header_list_add_file(&headers, "file", span_of(data, size), NULL) < 0)
		buf_reset(&headers);
	rest = buf_span(&headers);
	while (rest.len > 0 && span_cut(&rest, '\n', &line)) {
		fuzz_require(header_list_is_token(span_of(line.data, span_find(line, ':'))));
		fuzz_require(span_find(line, '\r') + 1 == line.len);
		fuzz_require(span_find(line, '\0') == line.len);
	}
	buf_release(&headers);
	return 0;
}
