/*
 * Parses the target URLs of health checks, resolves redirects, and decides whether the target's
 * credentials may be sent to a redirect's URL.
 *
 * Paths are not normalized, except that "." and ".." are resolved at the start of a relative
 * redirect.
 */
#include "bin/hbmon/probe/probe_url.h"

#include <string.h>

#include "base/array.h"
#include "bin/hbmon/probe/probe_mysql.h"
#include "bin/hbmon/probe/probe_postgres.h"
#include "bin/hbmon/probe/probe_redis.h"

#include "base/banned.h"

#define SOCKET_PREFIX SPAN_LITERAL("unix:")

enum {
	HTTP_PORT = 80,
	HTTPS_PORT = 443
};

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

bool probe_url_is_socket(struct span text)
{
	return span_starts(text, SOCKET_PREFIX);
}

struct span probe_url_skip_jdbc(struct span text)
{
	const struct span prefix = SPAN_LITERAL("jdbc:");

	return span_case_starts(text, prefix) ? span_from(text, prefix.len) : text;
}

/* Return the scheme of a target. Frameworks have further names for those of SQL databases. */
static enum url_scheme scheme_of(struct span text)
{
	static const struct {
		const char *name; /* which +DRIVER may follow */
		enum url_scheme scheme;
	} databases[] = {
		{ "postgres", URL_POSTGRES }, { "postgresql", URL_POSTGRES },
		{ "postgis", URL_POSTGRES },  { "pgsql", URL_POSTGRES },
		{ "mysql", URL_MYSQL },       { "mysql2", URL_MYSQL },
		{ "mariadb", URL_MYSQL },     { "trilogy", URL_MYSQL },
	};
	struct span rest = probe_url_skip_jdbc(text);
	const enum url_scheme scheme = url_split(rest).scheme;
	const struct span name = cut_before(&rest, "+:");

	for (size_t i = 0; scheme != URL_NO_SCHEME && i < ARRAY_COUNT(databases); i++)
		if (span_case_equal(name, span_str(databases[i].name)))
			return databases[i].scheme;
	return probe_kind_of(scheme)->goal == PROBE_GOAL_DATABASE ? scheme : url_split(text).scheme;
}

bool probe_url_is_supported(struct span text)
{
	return probe_url_is_socket(text) || probe_kind_of(scheme_of(text))->goal != PROBE_GOAL_NONE;
}

static const char *parse_socket(struct span text, struct url *out)
{
	struct span path = span_from(text, SOCKET_PREFIX.len);

	if (span_starts(path, SPAN_LITERAL("///"))) /* as in DOCKER_HOST */
		path = span_from(path, strlen("//"));
	if (path.len == 0)
		return "expected a path after unix:";
	*out = (struct url){ .scheme = URL_TCP, .authority = path, .host.name = path };
	return NULL;
}

void probe_url_write_socket(struct span text, const struct url *url, struct buf *out)
{
	if (probe_url_is_socket(text))
		buf_add(out, url->host.name);
	else if (url->scheme == URL_POSTGRES)
		probe_postgres_write_socket(url, out);
	else if (url->scheme == URL_MYSQL)
		probe_mysql_write_socket(url, out);
}

const char *probe_url_parse(struct span text, struct url *out)
{
	const enum url_scheme scheme = scheme_of(text);
	const enum probe_goal goal = probe_kind_of(scheme)->goal;
	const char *why;

	if (!probe_url_is_supported(text))
		return "expected " PROBE_URL_FORMS;
	if (text.len > PROBE_URL_BYTES)
		return "the URL is too long";
	if (probe_url_is_socket(text))
		return parse_socket(text, out);
	text = probe_url_skip_jdbc(text);
	if (scheme == URL_POSTGRES)
		return probe_postgres_parse(text, out);
	if (scheme == URL_MYSQL)
		return probe_mysql_parse(text, out);
	if (scheme == URL_REDIS || scheme == URL_REDISS)
		return probe_redis_parse(text, out);
	why = url_parse(text, out);
	/* An HTTP URL needs no further checks. */
	if (why != NULL || goal == PROBE_GOAL_RESPONSE)
		return why;
	/* Other targets must have nothing but HOST[:PORT] after the scheme. */
	if (out->authority.len < url_after_scheme(text).len)
		return "only the URL of a web server or a database can have a user or a path";
	if (goal == PROBE_GOAL_ECHO)
		return out->host.port != 0 ? "expected icmp://HOST, without a port" : NULL;
	return url_port(out) == 0 ? "expected a port after the host" : NULL;
}

void probe_url_write_origin(const struct url *url, struct buf *out)
{
	buf_add_str(out, url_scheme_prefix(url->scheme));
	buf_add(out, url->authority);
}

/*
 * Append the path that results from resolving a relative path against the directory of base_path.
 */
static void write_relative(struct span base_path, struct span path, struct buf *out)
{
	struct span directory =
		base_path.len == 0 ? SPAN_LITERAL("/") : through_last(base_path, '/');

	/* Consume the leading "." and ".." segments. Each ".." goes up one directory, up to "/". */
	for (;;) {
		struct span rest = path, segment = cut_before(&rest, "/?#");
		bool is_parent = span_equal(segment, SPAN_LITERAL(".."));

		if (!is_parent && !span_equal(segment, SPAN_LITERAL(".")))
			break;
		if (is_parent && directory.len > 1)
			directory = through_last(span_of(directory.data, directory.len - 1), '/');
		path = span_from(rest, span_starts(rest, SPAN_LITERAL("/")) ? 1 : 0);
	}
	buf_add(out, directory);
	buf_add(out, path);
}

void probe_url_resolve(const struct url *base, struct span location, struct buf *out)
{
	struct span rest = location, first_segment = cut_before(&rest, "/?#");

	if (span_find(first_segment, ':') < first_segment.len) { /* SCHEME:..., which is absolute */
		buf_add(out, location);
		return;
	}
	if (span_starts(location, SPAN_LITERAL("//"))) { /* //HOST/PATH */
		buf_add_str(out, url_scheme_prefix(base->scheme));
		buf_add(out, span_from(location, 2));
		return;
	}
	probe_url_write_origin(base, out);
	if (first_segment.len > 0) { /* a relative path */
		write_relative(base->path, location, out);
		return;
	}
	/* What remains is /PATH, ?QUERY, #FRAGMENT or empty. Parts that it lacks come from base. */
	if (!span_starts(location, SPAN_LITERAL("/")))
		buf_add(out, base->path);
	if (base->query.data != NULL && (location.len == 0 || location.data[0] == '#'))
		buf_addf(out, "?%.*s", (int)base->query.len, base->query.data);
	buf_add(out, location);
}

bool probe_url_is_trusted(const struct url *target, const struct url *url)
{
	struct span a = target->host.name, b = url->host.name;

	if (!span_case_equal(a, b))
		return false;
	if (target->scheme == url->scheme)
		return url_port(target) == url_port(url);
	return target->scheme == URL_HTTP && url_port(target) == HTTP_PORT &&
	       url->scheme == URL_HTTPS && url_port(url) == HTTPS_PORT;
}
