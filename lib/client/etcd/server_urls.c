/*
 * Splits a store URL into the URLs of its servers.
 *
 * Only their syntax is checked; host names are not resolved here.
 */
#include "client/etcd/server_urls.h"

#include <errno.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/span.h"
#include "base/url.h"

#include "base/banned.h"

/*
 * Add one entry of the list to out, as a URL with a scheme. *scheme is that of the previous entry,
 * and is updated if this entry has its own.
 */
static int add_url(struct server_urls *out, enum url_scheme *scheme, struct span entry,
		   struct err *err)
{
	struct buf url = BUF_INIT(LIMIT_URL_BYTES);
	struct url parts = url_split(entry);
	struct span host = entry;

	if (url_scheme_is_http(parts.scheme))
		host = url_after_scheme(entry);
	if (parts.scheme != URL_NO_SCHEME)
		*scheme = parts.scheme;
	while (span_ends(host, SPAN_LITERAL("/")))
		host.len--;
	if (host.len == 0 || out->count == LIMIT_ENDPOINTS)
		return err_set(err, -EINVAL, host.len == 0 ? "missing host" : "too many hosts");
	/* An entry may have no other scheme, no query and no fragment, and needs a valid host. */
	if (!url_scheme_is_http(*scheme) || parts.query.data != NULL ||
	    parts.fragment.data != NULL || url_parse_host(parts.authority, &parts.host) != NULL)
		return err_set(err, -EINVAL, "%.*s is not HOST:PORT", (int)host.len, host.data);
	buf_add_str(&url, url_scheme_prefix(*scheme));
	buf_add(&url, host);
	if (buf_error(&url) < 0)
		return err_set(err, -EINVAL, "URL is too long");
	out->all[out->count++] = buf_detach(&url, NULL);
	return 0;
}

int server_urls_read(struct server_urls *out, const char *urls, struct err *err)
{
	struct span rest = span_str(urls), part;
	enum url_scheme scheme = URL_HTTP;
	int r = 0;

	*out = (struct server_urls){ .count = 0 };
	if (span_find(rest, '@') < rest.len)
		return err_set_hinted(err, -EINVAL,
				      ERR_TEXT("store %s: a URL cannot contain credentials",
					       redact_address(rest).text),
				      "set HOLDFAST_USER instead");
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

bool server_urls_has_https(const char *urls)
{
	struct span rest = span_str(urls), part;

	while (span_cut(&rest, ',', &part))
		if (url_split(span_trim(part)).scheme == URL_HTTPS)
			return true;
	return false;
}
