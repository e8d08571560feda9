/*
 * Examines the parts of a connection URL, and words a refusal, for the health checks of databases.
 */
#include "bin/hbmon/probe/probe_database.h"

#include "base/printable.h"

#include "base/banned.h"

static bool has_at_sign(struct span text)
{
	return span_find(text, '@') < text.len;
}

struct span probe_database_parameter(const struct url *url, const char *name, struct span fallback)
{
	struct span query = url->query, value, key;

	while (query.len > 0 && span_cut(&query, '&', &value))
		if (span_cut(&value, '=', &key) && span_equal(key, span_str(name)))
			fallback = value;
	return fallback;
}

size_t probe_database_count(const struct url *url, const char *name)
{
	struct span query = url->query, value, key;
	size_t count = 0;

	while (query.len > 0 && span_cut(&query, '&', &value))
		if (span_cut(&value, '=', &key) && span_equal(key, span_str(name)))
			count++;
	return count;
}

const char *probe_database_check_url(struct span text, const struct url *url)
{
	/* In USER:12?34@HOST, the query is the rest of a password, and has no parameter. */
	const struct span first_name = span_of(url->query.data, span_find(url->query, '='));

	if (printable_prefix_size(text) < text.len)
		return "the URL contains a control character";
	if (has_at_sign(url->authority) || has_at_sign(url->path) || has_at_sign(url->fragment) ||
	    has_at_sign(first_name))
		return "in a user or password, write / as %2F, ? as %3F, # as %23 and @ as %40";
	if (probe_database_count(url, "host") > 1) /* libpq uses the last, and SQLAlchemy all */
		return "host= is repeated; write HOST:PORT,HOST:PORT before the database";
	return NULL;
}

const char *probe_database_set_host(struct url *url, uint16_t default_port)
{
	const char *why = url_parse_host(url->authority, &url->host);

	if (why == NULL && url->host.port == 0)
		url->host.port = default_port;
	return why;
}

enum probe_verdict probe_database_reject(struct span message, struct err *detail)
{
	(void)err_set(detail, 0, "rejecting connections: %.*s", (int)printable_prefix_size(message),
		      message.data);
	return PROBE_VERDICT_REJECTING;
}
