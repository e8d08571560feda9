/*
 * Paths are not normalized, except for the leading dot segments of a relative redirect.
 */
#include "monitor/probe/probe_url.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/num.h"

#include "base/banned.h"

enum {
	HTTP_PORT = 80,
	HTTPS_PORT = 443
};

static const char *const prefixes[] = { [PROBE_TCP] = "tcp://",
					[PROBE_ICMP] = "icmp://",
					[PROBE_HTTP] = "http://",
					[PROBE_HTTPS] = "https://" };

/* Remove from *rest everything before the first of the delimiters, and return it. */
static struct span cut_before(struct span *rest, const char *delimiters)
{
	struct span part = *rest;

	for (; *delimiters != '\0'; delimiters++)
		part.len = span_find(part, *delimiters);
	*rest = span_from(*rest, part.len);
	return part;
}

/* Return the part of text up to and including the last c, which is empty if there is none. */
static struct span through_last(struct span text, char c)
{
	while (text.len > 0 && text.data[text.len - 1] != c)
		text.len--;
	return text;
}

static bool cut_scheme(struct span *rest, enum probe_scheme *out)
{
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++) {
		size_t size = strlen(prefixes[i]);

		if (rest->len >= size && strncasecmp(rest->data, prefixes[i], size) == 0) {
			*rest = span_from(*rest, size);
			*out = (enum probe_scheme)i;
			return true;
		}
	}
	return false;
}

static bool is_valid_host(struct span host)
{
	const char *punctuation = "-._";

	if (host.len > PROBE_URL_HOST_BYTES)
		return false;
	if (span_starts(host, SPAN_LITERAL("[")) && span_ends(host, SPAN_LITERAL("]"))) {
		host = span_of(host.data + 1, host.len - 2);
		punctuation = "-._:%";
	}
	for (size_t i = 0; i < host.len; i++)
		if (!isalnum((unsigned char)host.data[i]) &&
		    strchr(punctuation, host.data[i]) == NULL)
			return false;
	return host.len > 0;
}

static const char *parse_authority(struct probe_url *url)
{
	size_t port_at = through_last(url->authority, ':').len;
	bool has_port = port_at > 0 && !span_ends(url->authority, SPAN_LITERAL("]"));
	uint64_t port = url->scheme == PROBE_HTTP    ? HTTP_PORT
			: url->scheme == PROBE_HTTPS ? HTTPS_PORT
						     : 0;

	url->host = has_port ? span_of(url->authority.data, port_at - 1) : url->authority;
	if (!is_valid_host(url->host))
		return "the host is not a name, an IPv4 address or an IPv6 address in brackets";
	if (has_port && url->scheme == PROBE_ICMP)
		return "expected icmp://HOST, without a port";
	if (has_port && num_parse(span_from(url->authority, port_at), 1, UINT16_MAX, &port) < 0)
		return "the port is not a number from 1 to 65535";
	if (port == 0 && url->scheme == PROBE_TCP)
		return "expected tcp://HOST:PORT";
	url->port = (uint16_t)port;
	return NULL;
}

const char *probe_url_parse(struct span text, struct probe_url *out)
{
	struct probe_url url = { .port = 0 };
	struct span rest = text, server;
	const char *why;

	if (!cut_scheme(&rest, &url.scheme))
		return "expected http[s]://HOST/PATH, tcp://HOST:PORT, icmp://HOST or exec:COMMAND";
	if (text.len > PROBE_URL_BYTES)
		return "the URL is too long";
	for (size_t i = 0; i < text.len; i++)
		if (iscntrl((unsigned char)text.data[i]))
			return "the URL contains a control character";
	server = cut_before(&rest, "/?#");
	url.userinfo = through_last(server, '@');
	url.authority = span_from(server, url.userinfo.len);
	url.userinfo.len -= url.userinfo.len > 0;
	if (!probe_url_is_http(&url) && (rest.len > 0 || url.authority.len < server.len))
		return "only http and https URLs can have a user or a path";
	url.path = cut_before(&rest, "?#");
	url.query = cut_before(&rest, "#");
	why = parse_authority(&url);
	if (why == NULL)
		*out = url;
	return why;
}

const char *probe_url_validate_proxy(const char *text)
{
	struct probe_url url;

	/* Programs disagree about the default port of a proxy. */
	if (probe_url_parse(span_str(text), &url) != NULL || url.scheme != PROBE_HTTP ||
	    url.host.len == url.authority.len || url.path.len > 1 || strpbrk(text, "?# ") != NULL)
		return "expected http://[USER:PASSWORD@]HOST:PORT";
	return NULL;
}

bool probe_url_is_http(const struct probe_url *url)
{
	return url->scheme == PROBE_HTTP || url->scheme == PROBE_HTTPS;
}

void probe_url_write_origin(const struct probe_url *url, struct buf *out)
{
	buf_add_str(out, prefixes[url->scheme]);
	buf_add(out, url->authority);
}

/* Append a relative path to the directory of base_path. */
static void write_relative(struct span base_path, struct span path, struct buf *out)
{
	struct span directory =
		base_path.len == 0 ? SPAN_LITERAL("/") : through_last(base_path, '/');

	for (;;) {
		struct span rest = path, segment = cut_before(&rest, "/?#");
		bool is_parent = span_equal(segment, SPAN_LITERAL(".."));

		if (!is_parent && !span_equal(segment, SPAN_LITERAL(".")))
			break;
		if (is_parent && directory.len > 1)
			directory = through_last(span_of(directory.data, directory.len - 1), '/');
		path = span_from(rest, span_starts(rest, SPAN_LITERAL("/")));
	}
	buf_add(out, directory);
	buf_add(out, path);
}

void probe_url_resolve(const struct probe_url *base, struct span location, struct buf *out)
{
	struct span rest = location, first = cut_before(&rest, "/?#");

	if (span_find(first, ':') < first.len) {
		buf_add(out, location);
		return;
	}
	if (span_starts(location, SPAN_LITERAL("//"))) {
		buf_add_str(out, prefixes[base->scheme]);
		buf_add(out, span_from(location, 2));
		return;
	}
	probe_url_write_origin(base, out);
	if (first.len > 0) {
		write_relative(base->path, location, out);
		return;
	}
	if (!span_starts(location, SPAN_LITERAL("/")))
		buf_add(out, base->path);
	if (location.len == 0 || location.data[0] == '#')
		buf_add(out, base->query);
	buf_add(out, location);
}

bool probe_url_is_same_host(const struct probe_url *a, const struct probe_url *b)
{
	return a->host.len == b->host.len &&
	       strncasecmp(a->host.data, b->host.data, a->host.len) == 0;
}

bool probe_url_is_trusted(const struct probe_url *target, const struct probe_url *url)
{
	if (!probe_url_is_same_host(target, url))
		return false;
	if (target->scheme == url->scheme)
		return target->port == url->port;
	return target->scheme == PROBE_HTTP && target->port == HTTP_PORT &&
	       url->scheme == PROBE_HTTPS && url->port == HTTPS_PORT;
}
