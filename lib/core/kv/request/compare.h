/*
 * Evaluates the condition of a transaction for one key.
 */
#ifndef CORE_KV_REQUEST_COMPARE_H
#define CORE_KV_REQUEST_COMPARE_H

#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"

/*
 * Return whether a condition holds for an item. NULL stands for a range without keys, in which
 * numbers count as 0 and a value comparison is false.
 */
bool kv_compare_holds(const struct kv_compare *c, const struct kv_item *item);

#endif
