/*
 * Fuzzes the health checks of databases. The input is a connection URL, a newline, and the server's
 * replies. More input changes neither a verdict nor what the check has already sent.
 */
#include <string.h>

#include "bin/hbmon/probe/probe_postgres.h"
#include "bin/hbmon/probe/probe_url.h"

#include "fuzz/fuzz.h"

static void converse(const struct url *url, struct span input)
{
	struct buf earlier = BUF_INIT(SIZE_MAX), later = BUF_INIT(SIZE_MAX);
	probe_database_fn *dialog = probe_kind_of(url->scheme)->converse;
	struct err detail;
	const enum probe_verdict first =
		dialog(url, span_of(input.data, input.len / 2), &earlier, &detail);
	const enum probe_verdict last = dialog(url, input, &later, &detail);

	fuzz_require(span_starts(buf_span(&later), buf_span(&earlier)));
	fuzz_require(first == PROBE_VERDICT_INCOMPLETE || first == last);
	fuzz_require(last == PROBE_VERDICT_INCOMPLETE || strpbrk(detail.text, "\r\n\033") == NULL);
	buf_release(&earlier);
	buf_release(&later);
}

static void check_server(struct span target, const struct url *url)
{
	struct buf path = BUF_INIT(2 * PROBE_URL_BYTES);

	fuzz_require(url->host.name.len > 0);
	probe_url_write_socket(target, url, &path);
	fuzz_require(path.size > 0 || url->host.port != 0);
	buf_release(&path);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span replies = span_of(data, size), target;
	struct url url;

	if (!span_cut(&replies, '\n', &target) || probe_url_parse(target, &url) != NULL ||
	    probe_kind_of(url.scheme)->goal != PROBE_GOAL_DATABASE)
		return 0;
	check_server(target, &url);
	if (url.scheme != URL_MYSQL) /* libmariadb conducts that dialog */
		converse(&url, replies);
	if (url.scheme != URL_POSTGRES)
		return 0;
	for (size_t i = 0; probe_postgres_server(probe_url_skip_jdbc(target), i, &url); i++) {
		fuzz_require(i < PROBE_POSTGRES_HOSTS_MAX);
		check_server(target, &url);
	}
	return 0;
}
