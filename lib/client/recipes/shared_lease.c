/*
 * Finds a lease that keys can share. Its ID is published in a key that expires after the sharing
 * period, so even the last client to find the lease there can rely on it for the retention period.
 */
#include "client/recipes/shared_lease.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/num.h"
#include "codec/hex.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

static enum store_result grant(struct store *s, const struct shared_lease_request *request,
			       uint64_t *ttl_s, uint64_t *lease_out, struct err *err)
{
	enum store_result result = store_lease_grant(s, STORE_KEYS, ttl_s, lease_out, err);

	if (result != STORE_REFUSED || !request->may_use_reserve)
		return result;
	if (store_has_failover_wait(s))
		return result; /* a database has no reserve */
	return store_lease_grant(s, STORE_HOLDER, ttl_s, lease_out, err);
}

/* Grant a new lease, and publish its ID in key. */
static enum store_result publish(struct store *s, const struct shared_lease_request *request,
				 struct span key, uint64_t *lease_out, struct err *err)
{
	uint64_t period_s = num_min(request->retain_s, SHARED_LEASE_PERIOD_S), ttl_s;
	struct kv_op put = { .type = KV_OP_PUT, .put.key = key };
	enum store_result result = grant(s, request, &period_s, &put.put.lease, err);
	char digits[2 * sizeof(uint64_t) + 1];
	struct kv_reply reply;

	if (result != STORE_DONE)
		return result;
	ttl_s = request->retain_s + period_s + SHARED_LEASE_MARGIN_S;
	result = grant(s, request, &ttl_s, lease_out, err);
	if (result != STORE_DONE)
		return result;
	(void)snprintf(digits, sizeof(digits), "%016" PRIx64, *lease_out);
	put.put.value = span_str(digits);
	kv_reply_init(&reply);
	result = store_run_op(s, put, &reply, err);
	kv_reply_release(&reply);
	return result;
}

enum store_result shared_lease_find(struct store *s, struct shared_lease_request request,
				    uint64_t *lease_out, struct err *err)
{
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op get = { .type = KV_OP_RANGE };
	enum store_result result;
	struct kv_reply reply;
	bool is_found;

	buf_addf(&key, "%s%" PRIu64, request.prefix, request.retain_s);
	get.range.keys.key = buf_span(&key);
	kv_reply_init(&reply);
	result = store_run_op(s, get, &reply, err);
	is_found = result == STORE_DONE && reply.item_count > 0 &&
		   hex_number(reply.items[0].value, lease_out) == 0;
	if (result == STORE_DONE && (request.needs_new || !is_found))
		result = publish(s, &request, buf_span(&key), lease_out, err);
	kv_reply_release(&reply);
	buf_release(&key);
	return result;
}
