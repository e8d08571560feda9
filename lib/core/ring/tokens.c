/*
 * Parses Cassandra tokens, which are positions on the hash ring, and assigns them to nodes.
 *
 * Tokens are signed 64-bit integers. They are stored with an offset of 2^63, so that they sort like
 * the unsigned positions of other rings.
 */
#include "core/ring/tokens.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

enum {
	SHOWN_BYTES_MAX = 40 /* of invalid text in an error message */
};

static const uint64_t middle = (uint64_t)1 << 63; /* position of token 0 */

bool ring_token_parse(struct span text, uint64_t *at)
{
	bool is_negative = span_starts(text, SPAN_LITERAL("-"));
	size_t sign_len = is_negative ? 1 : 0;
	uint64_t magnitude, magnitude_max = is_negative ? middle : middle - 1;

	if (num_parse(span_from(text, sign_len), 0, magnitude_max, &magnitude) < 0)
		return false;
	*at = is_negative ? middle - magnitude : middle + magnitude;
	return true;
}

static void add_token(struct ring_spec *spec, uint64_t at, uint32_t node)
{
	spec->tokens = mem_room(spec->tokens, spec->token_count, &spec->tokens_cap,
				sizeof(spec->tokens[0]));
	spec->tokens[spec->token_count++] = (struct point){ .at = at, .node = node };
}

int ring_tokens_add(struct ring_spec *spec, struct span text, uint32_t node, struct map *known,
		    struct err *err)
{
	struct span word;
	uint64_t at;

	while (span_cut(&text, ',', &word)) {
		int shown = (int)(word.len > SHOWN_BYTES_MAX ? SHOWN_BYTES_MAX : word.len);

		if (!ring_token_parse(word, &at))
			return err_set(err, -EBADMSG,
				       "tokens must be numbers from -2^63 to 2^63 - 1, not %.*s",
				       shown, word.data);
		if (!map_add(known, span_of(&at, sizeof(at)), node))
			return err_set(err, -EBADMSG, "token %.*s already has an owner", shown,
				       word.data);
		if (spec->token_count == LIMIT_RING_POINTS)
			return err_set(err, -EBADMSG, "more than %d tokens", LIMIT_RING_POINTS);
		add_token(spec, at, node);
	}
	return 0;
}

int ring_tokens_settle(struct ring_spec *spec, struct err *err)
{
	uint64_t count = spec->node_count;
	/* Compute 2^64 / count. That exceeds UINT64_MAX / count only if count divides 2^64. */
	bool divides_circle = UINT64_MAX % count == count - 1;
	uint64_t step = UINT64_MAX / count + (divides_circle ? 1 : 0);
	bool *has_token;
	int r = 0;

	if (spec->tokens == NULL) {
		spec->is_shared_out = true; /* records that the tokens were not specified */
		for (uint32_t i = 0; i < spec->node_count; i++)
			add_token(spec, step * i, i);
		return 0;
	}
	has_token = mem_zalloc(spec->node_count, sizeof(*has_token));
	for (size_t i = 0; i < spec->token_count; i++)
		has_token[spec->tokens[i].node] = true;
	for (uint32_t i = 0; r == 0 && i < spec->node_count; i++)
		if (!has_token[i])
			r = err_set(err, -EBADMSG,
				    "line %u: node %s has no tokens=", spec->nodes[i].line,
				    spec->nodes[i].address);
	mem_free(has_token);
	return r;
}

int64_t ring_token_at(uint64_t at)
{
	return at >= middle ? (int64_t)(at - middle) : -(int64_t)(middle - 1 - at) - 1;
}
