/*
 * Evaluates one condition of a transaction against a key.
 *
 * Numbers are compared as signed, as in the etcd API.
 */
#include "core/kv/request/compare.h"

#include "base/banned.h"

static bool matches_order(enum kv_compare_result wanted, int order)
{
	switch (wanted) {
	case KV_COMPARE_EQUAL:
		return order == 0;
	case KV_COMPARE_GREATER:
		return order > 0;
	case KV_COMPARE_LESS:
		return order < 0;
	case KV_COMPARE_NOT_EQUAL:
		return order != 0;
	}
	return false;
}

static int64_t number_of(const struct kv_item *item, enum kv_compare_target target)
{
	switch (target) {
	case KV_COMPARE_VERSION:
		return (int64_t)item->version;
	case KV_COMPARE_CREATE:
		return (int64_t)item->create_revision;
	case KV_COMPARE_MOD:
		return (int64_t)item->mod_revision;
	case KV_COMPARE_LEASE:
		return (int64_t)item->lease;
	case KV_COMPARE_VALUE:
		break;
	}
	return 0;
}

bool kv_compare_holds(const struct kv_compare *c, const struct kv_item *item)
{
	int64_t number;

	if (c->target == KV_COMPARE_VALUE)
		return item != NULL &&
		       matches_order(c->result, span_compare(item->value, c->value));
	number = item == NULL ? 0 : number_of(item, c->target);
	return matches_order(c->result, number < c->number ? -1 : number > c->number);
}
