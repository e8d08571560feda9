/*
 * The table that maps the URL scheme of a probe's target to the kind of health check to perform.
 */
#include "bin/hbmon/probe/probe_kind.h"

#include "base/array.h"
#include "bin/hbmon/probe/probe_postgres.h"
#include "bin/hbmon/probe/probe_redis.h"

#include "base/banned.h"

/* The rows of the omitted schemes are zero, like the first. */
static const struct probe_kind kinds[] = {
	[URL_NO_SCHEME] = { .goal = PROBE_GOAL_NONE },
	[URL_ICMP] = { .goal = PROBE_GOAL_ECHO },
	[URL_TCP] = { .goal = PROBE_GOAL_CONNECTION },
	[URL_POSTGRES] = { PROBE_GOAL_DATABASE, .converse = probe_postgres_converse },
	[URL_MYSQL] = { .goal = PROBE_GOAL_DATABASE },
	[URL_REDIS] = { PROBE_GOAL_DATABASE, .converse = probe_redis_converse },
	[URL_REDISS] = { PROBE_GOAL_DATABASE, .has_tls = true, .converse = probe_redis_converse },
	[URL_HTTP] = { PROBE_GOAL_RESPONSE, .curl_scheme = URL_HTTP },
	[URL_HTTPS] = { PROBE_GOAL_RESPONSE, .has_tls = true, .curl_scheme = URL_HTTPS },
	[URL_TLS] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, .curl_scheme = URL_HTTPS },
	[URL_IMAP] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, .curl_scheme = URL_IMAP },
	[URL_POP3] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, .curl_scheme = URL_POP3 },
	[URL_SMTP] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, .curl_scheme = URL_SMTP },
	[URL_FTP] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, PROBE_DIALOG_FTP, URL_HTTPS },
	[URL_LDAP] = { PROBE_GOAL_HANDSHAKE, .has_tls = true, PROBE_DIALOG_LDAP, URL_HTTPS },
};

const struct probe_kind *probe_kind_of(enum url_scheme scheme)
{
	return &kinds[(size_t)scheme < ARRAY_COUNT(kinds) ? scheme : URL_NO_SCHEME];
}

bool probe_kind_uses_curl(const struct probe_kind *kind)
{
	return kind->curl_scheme != URL_NO_SCHEME;
}

bool probe_kind_may_use_tls(const struct probe_kind *kind)
{
	return kind->has_tls || kind->goal == PROBE_GOAL_RESPONSE;
}
