/*
 * Explains the limit on the TTL of a lock.
 *
 * The limit is normally the failover wait. A Redis server that can lose the whole store would lose
 * a raised failover wait with it, and then wait only for the default time. A longer failover wait
 * therefore allows no longer TTL on such a server.
 */
#include "client/store_ttl.h"

#include <inttypes.h>

#include "base/shell_quote.h"
#include "client/backend.h"

#include "base/banned.h"

uint64_t store_ttl_limit_s(const struct store_info *info)
{
	if (info->ttl_max_s > 0 && info->ttl_max_s < info->failover_wait_s)
		return info->ttl_max_s;
	return info->failover_wait_s;
}

void store_ttl_explain(const struct store *s, const struct store_info *info,
		       struct store_ttl_excess excess, struct err *err)
{
	if (s->is_kubernetes) {
		err_set(err, 0,
			"%s is %" PRIu64 "s, but a kubernetes: store allows at most %" PRIu64 "s",
			excess.subject, excess.ttl_s, store_ttl_limit_s(info));
		err_hint(err, 0, "%s", excess.remedy);
		return;
	}
	/* Only a Redis store sets ttl_max_s, which a longer failover wait does not raise. */
	if (info->ttl_max_s > 0 && excess.ttl_s > info->ttl_max_s) {
		err_set(err, 0,
			"%s is %" PRIu64 "s, but a Redis server that can forget or evict its data "
			"allows at most %" PRIu64 "s",
			excess.subject, excess.ttl_s, store_ttl_limit_s(info));
		err_hint(err, 0,
			 "%s; a longer time needs a server that has an append-only file and is not "
			 "a cache",
			 excess.remedy);
		return;
	}
	err_set(err, 0,
		"%s is %" PRIu64 "s, but the store's failover wait allows at most %" PRIu64 "s",
		excess.subject, excess.ttl_s, info->failover_wait_s);
	err_hint(err, 0,
		 "%s; only if all locks and once jobs may wait for %" PRIu64 "s after each "
		 "failover or Redis restart, run: paxosctl failover-wait %" PRIu64 "s --store %s",
		 excess.remedy, excess.ttl_s, excess.ttl_s, HINT_WORD(s->shown_url));
}
