/*
 * Checks only the syntax of server URLs; host names are not resolved here.
 */
#include "client/etcd/server_urls.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/redact.h"
#include "base/span.h"

#include "base/banned.h"

/* Return whether text has the form "host", "host:2379" or "[::1]:2379". Any path is ignored. */
static bool is_authority(struct span text)
{
	struct span host;
	uint64_t port;

	text.len = span_find(text, '/');
	for (size_t i = 0; i < text.len; i++)
		if ((unsigned char)text.data[i] <= ' ' || strchr("\"<>\\^`{|}?#", text.data[i]))
			return false;
	if (span_starts(text, SPAN_LITERAL("["))) {
		host = span_from(text, 1);
		host.len = span_find(host, ']');
		text = span_from(text, 1 + host.len);
		if (!span_starts(text, SPAN_LITERAL("]")) || span_find(host, ':') == host.len)
			return false;
		text = span_from(text, 1);
	} else {
		host = text;
		host.len = span_find(text, ':');
		text = span_from(text, host.len);
	}
	return host.len > 0 &&
	       (text.len == 0 ||
		(text.data[0] == ':' && num_parse(span_from(text, 1), 1, UINT16_MAX, &port) == 0));
}

static int add_url(struct server_urls *out, struct span *scheme, struct span part, struct err *err)
{
	const struct span schemes[] = { SPAN_LITERAL("http://"), SPAN_LITERAL("https://") };
	struct buf url = BUF_INIT(LIMIT_URL_BYTES);
	struct span host = part;

	for (size_t i = 0; i < 2; i++)
		if (span_starts(part, schemes[i])) {
			*scheme = schemes[i];
			host = span_from(part, schemes[i].len);
		}
	while (span_ends(host, SPAN_LITERAL("/")))
		host.len--;
	if (host.len == 0 || out->count == LIMIT_ENDPOINTS)
		return err_set(err, -EINVAL, host.len == 0 ? "missing host" : "too many hosts");
	if (!is_authority(host))
		return err_set(err, -EINVAL, "%.*s is not HOST:PORT", (int)host.len, host.data);
	buf_add(&url, *scheme);
	buf_add(&url, host);
	if (buf_error(&url) < 0)
		return err_set(err, -EINVAL, "URL is too long");
	out->all[out->count++] = buf_detach(&url, NULL);
	return 0;
}

int server_urls_read(struct server_urls *out, const char *urls, struct err *err)
{
	struct span rest = span_str(urls), scheme = SPAN_LITERAL("http://"), part;
	int r = 0;

	*out = (struct server_urls){ .count = 0 };
	if (span_find(rest, '@') < rest.len)
		return err_set(
			err, -EINVAL,
			"store %s: a URL cannot contain credentials; hint: set HOLDFAST_USER "
			"instead",
			redact_address(rest).text);
	while (r == 0 && span_cut(&rest, ',', &part))
		r = add_url(out, &scheme, span_trim(part), err);
	return r < 0 ? err_wrap(err, r, "store %s", urls) : 0;
}

void server_urls_release(struct server_urls *u)
{
	for (size_t i = 0; i < u->count; i++)
		mem_free(u->all[i]);
	u->count = 0;
}
