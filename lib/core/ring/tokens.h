/*
 * The tokens of a Cassandra cluster and the nodes that own them. A node has the keys whose tokens
 * lie behind the token before its own, up to its own.
 */
#ifndef CORE_RING_TOKENS_H
#define CORE_RING_TOKENS_H

#include "base/err.h"
#include "base/span.h"
#include "collections/map.h"
#include "core/ring/spec.h"

/*
 * Gives "-9223372036854775808,42" to the node. `known` has the tokens of all nodes so far. -EBADMSG
 * for what is no list of tokens, or has another owner.
 */
int ring_tokens_add(struct ring_spec *spec, struct span text, uint32_t node, struct map *known,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Checks that every node has a token. Where no node was given any, each gets one, at equal
 * distances, as the manual of Cassandra computes initial_token.
 */
int ring_tokens_settle(struct ring_spec *spec, struct err *err) __attribute__((warn_unused_result));

/* The token that stands at this place of the circle. */
int64_t ring_token_at(uint64_t at);

#endif
