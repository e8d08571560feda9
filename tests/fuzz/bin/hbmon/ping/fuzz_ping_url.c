/*
 * Fuzzes the parser of ping URLs. The input is a path and a query. The parts of an accepted URL
 * must be tokens.
 */
#include "bin/hbmon/ping/ping_url.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span input = span_of(data, size);
	size_t end = span_find(input, '?');
	struct ping_url url;

	if (ping_url_parse(span_of(data, end), span_from(input, end + 1), &url) < 0)
		return 0;
	fuzz_require(ping_url_is_token(url.id));
	fuzz_require(url.run_id.len == 0 || ping_url_is_token(url.run_id));
	fuzz_require(url.status == 0 || url.action == PING_END);
	return 0;
}
