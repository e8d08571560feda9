/*
 * Fuzzes the parsers of probes. The input serves as a Location header, as a configured header and
 * list of statuses, and as another monitor's vote. No redirect may add a line to the next request.
 */
#include <string.h>

#include "base/mem.h"
#include "monitor/probe/probe_health.h"
#include "monitor/probe/probe_http.h"
#include "monitor/probe/probe_spec.h"

#include "fuzz/fuzz.h"

/* Return the number of lines in a request for url. */
static size_t count_lines(const struct probe_url *url)
{
	struct buf request = BUF_INIT(PROBE_HTTP_REQUEST_BYTES);
	size_t count = 0;

	probe_http_write(&(struct probe_http_request){ .method = "GET",
						       .url = url,
						       .userinfo = url->userinfo },
			 &request);
	fuzz_require(buf_error(&request) == 0);
	for (size_t i = 0; i < request.size; i++)
		count += request.data[i] == '\n';
	buf_release(&request);
	return count - (url->userinfo.len > 0);
}

static void follow(struct span location)
{
	struct buf text = BUF_INIT(PROBE_URL_BYTES);
	struct probe_url base, url;

	fuzz_require(probe_url_parse(SPAN_LITERAL("https://a/b/c?d"), &base) == NULL);
	probe_url_resolve(&base, location, &text);
	if (probe_url_parse(buf_span(&text), &url) == NULL && probe_url_is_http(&url)) {
		fuzz_require(url.host.len > 0 && url.host.len <= PROBE_URL_HOST_BYTES);
		fuzz_require(count_lines(&url) == count_lines(&base));
		fuzz_require(!probe_url_is_trusted(&base, &url) ||
			     (url.scheme == PROBE_HTTPS && url.port == 443 && url.host.len == 1));
	}
	buf_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf headers = BUF_INIT(PROBE_HTTP_HEADERS_BYTES);
	struct span input = span_of(data, size);
	struct probe_result failure;
	char *text;

	if (size == 0)
		return 0;
	follow(input);
	if (probe_http_add_header(&headers, input) == NULL)
		fuzz_require(strchr(headers.data, '\n') == headers.data + headers.size - 1);
	buf_release(&headers);
	if (probe_health_read_vote(input, &failure) == PROBE_VOTE_FAILING)
		fuzz_require(strpbrk(failure.detail.text, "\t\n") == NULL);
	text = mem_copy(data, size);
	(void)probe_http_status_is_listed(text, 200);
	(void)probe_spec_validate_target(text);
	mem_free(text);
	return 0;
}
