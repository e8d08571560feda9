/*
 * Fuzzes the parsers of probes. The input serves as a Location header, as a configured header and
 * list of statuses, as a reply to STARTTLS, and as another monitor's vote. No redirect may add a
 * line to the next request.
 */
#include <string.h>

#include "base/mem.h"
#include "bin/hbmon/probe/probe_health.h"
#include "bin/hbmon/probe/probe_http.h"
#include "bin/hbmon/probe/probe_spec.h"

#include "fuzz/fuzz.h"

static void check_request(const struct url *url)
{
	struct buf text = BUF_INIT(PROBE_HTTP_URL_BYTES);

	probe_http_write_url(url, url, &text);
	fuzz_require(buf_error(&text) == 0);
	fuzz_require(strpbrk(text.data, " \r\n") == NULL);
	buf_release(&text);
}

static void follow(struct span location)
{
	struct buf text = BUF_INIT(PROBE_URL_BYTES);
	struct url base, url;

	fuzz_require(probe_url_parse(SPAN_LITERAL("https://a/b/c?d"), &base) == NULL);
	probe_url_resolve(&base, location, &text);
	if (probe_url_parse(buf_span(&text), &url) == NULL && url_scheme_is_http(url.scheme)) {
		fuzz_require(url.host.name.len > 0 && url.host.name.len <= URL_HOST_BYTES_MAX);
		check_request(&url);
		fuzz_require(!probe_url_is_trusted(&base, &url) ||
			     (url.scheme == URL_HTTPS && url_port(&url) == 443 &&
			      url.host.name.len == 1));
	}
	buf_release(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span input = span_of(data, size), request;
	struct probe_result failure;
	char *text;

	if (size == 0)
		return 0;
	follow(input);
	(void)probe_http_starttls(PROBE_DIALOG_FTP, input, &request);
	(void)probe_http_starttls(PROBE_DIALOG_LDAP, input, &request);
	if (probe_health_read_vote(input, &failure) == PROBE_VOTE_FAILING)
		fuzz_require(strpbrk(failure.detail.text, "\t\n") == NULL);
	text = mem_copy(data, size);
	(void)probe_http_status_is_listed(text, 200);
	(void)probe_spec_validate_target(text);
	mem_free(text);
	return 0;
}
