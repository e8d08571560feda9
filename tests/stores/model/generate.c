/*
 * Random programs for the comparison of a store with core/kv.
 */
#include "stores/model/generate.h"

#include "base/array.h"
#include "base/splitmix.h"

#define TEXT(literal) { .data = (literal), .len = sizeof(literal) - 1 }

enum {
	DEPTH_MAX = 3
};

static const struct span keys[] = {
	TEXT("\0"),    TEXT("\0\0"),     TEXT(" a"),   TEXT("'\"\\"),   TEXT("(a"),
	TEXT("+"),     TEXT("-"),        TEXT("10"),   TEXT("9"),       TEXT("B"),
	TEXT("[a"),    TEXT("a"),        TEXT("a\0"),  TEXT("a\0\0"),   TEXT("a\0b"),
	TEXT("a\1"),   TEXT("a\tb"),     TEXT("a/"),   TEXT("a\xff"),   TEXT("b"),
	TEXT("b\r\n"), TEXT("\xc3\xa4"), TEXT("\xff"), TEXT("\xff\xff")
};

static const struct span values[] = { TEXT(""),     TEXT("\0"),   TEXT("1"),    TEXT("1.0"),
				      TEXT("10"),   TEXT("9"),    TEXT("NULL"), TEXT("Z"),
				      TEXT("a"),    TEXT("a\0b"), TEXT("a\0c"), TEXT("\\x00"),
				      TEXT("\x80"), TEXT("\xff") };

uint64_t generate_below(struct generator *g, uint64_t bound)
{
	return splitmix_below(&g->random, bound);
}

static bool one_in(struct generator *g, uint64_t count)
{
	return generate_below(g, count) == 0;
}

static struct span any_key(struct generator *g)
{
	return keys[generate_below(g, ARRAY_COUNT(keys))];
}

static struct span any_value(struct generator *g)
{
	return values[generate_below(g, ARRAY_COUNT(values))];
}

static uint64_t any_lease(struct generator *g)
{
	return g->leases[generate_below(g, LEASES)];
}

struct kv_keys generate_keys(struct generator *g)
{
	struct kv_keys range = { .key = any_key(g) };

	if (one_in(g, 2))
		range.end = one_in(g, 3) ? keys[0] : any_key(g);
	return range;
}

uint64_t generate_revision(struct generator *g)
{
	uint64_t back = generate_below(g, one_in(g, 4) ? HISTORY_REVISIONS : 20);

	if (one_in(g, 12))
		return g->revision + 1 + generate_below(g, 2);
	return g->revision - g->first_revision < back ? g->first_revision : g->revision - back;
}

static uint64_t optional_revision(struct generator *g, uint64_t rarity)
{
	return one_in(g, rarity) ? generate_revision(g) : 0;
}

static void fill_range(struct generator *g, struct kv_range *range)
{
	range->keys = generate_keys(g);
	range->revision = optional_revision(g, 4);
	range->limit = one_in(g, 2) ? generate_below(g, 5) : 0;
	range->order = (enum kv_sort_order)generate_below(g, 3);
	range->target = one_in(g, 2) ? (enum kv_sort_target)generate_below(g, 5) : KV_SORT_KEY;
	range->is_keys_only = one_in(g, 5);
	range->is_count_only = one_in(g, 8);
	range->min_mod = optional_revision(g, 10);
	range->max_mod = optional_revision(g, 10);
	range->min_create = optional_revision(g, 10);
	range->max_create = optional_revision(g, 6);
}

static void fill_put(struct generator *g, struct kv_put *put)
{
	put->key = any_key(g);
	put->wants_prev = one_in(g, 3);
	put->ignores_value = one_in(g, 16);
	put->ignores_lease = one_in(g, 16);
	if (!put->ignores_value || one_in(g, 10))
		put->value = any_value(g);
	if (one_in(g, put->ignores_lease ? 10 : 4))
		put->lease = any_lease(g);
}

static struct kv_compare any_compare(struct generator *g)
{
	struct kv_compare c = { .keys = generate_keys(g) };

	c.result = (enum kv_compare_result)generate_below(g, 4);
	c.target = (enum kv_compare_target)generate_below(g, 5);
	if (c.target == KV_COMPARE_VALUE)
		c.value = any_value(g);
	else if (c.target == KV_COMPARE_VERSION || one_in(g, 3))
		c.number = (int64_t)generate_below(g, 4) - 1;
	else if (c.target == KV_COMPARE_LEASE) /* neighbors are equal as doubles */
		c.number = (int64_t)(any_lease(g) ^ generate_below(g, 2));
	else
		c.number = (int64_t)generate_revision(g);
	return c;
}

/* Append one operation, and return the number of operations that are nested directly in it. */
static unsigned add_op(struct generator *g, struct kv_program *p, unsigned depth)
{
	uint64_t choice = generate_below(g, depth == 0 ? 16 : depth < DEPTH_MAX ? 11 : 10);
	struct kv_op op = { .type = KV_OP_TXN };

	if (choice < 4) {
		op.type = KV_OP_RANGE;
		fill_range(g, &op.range);
	} else if (choice < 9) {
		op.type = KV_OP_PUT;
		fill_put(g, &op.put);
	} else if (choice < 10) {
		op.type = KV_OP_DELETE;
		op.del.keys = generate_keys(g);
		op.del.wants_prev = one_in(g, 2);
	} else {
		op.txn.compare_count = (uint32_t)generate_below(g, 3);
		op.txn.success_count = (uint32_t)generate_below(g, 4);
		op.txn.failure_count = (uint32_t)generate_below(g, 4);
		for (uint32_t i = 0; i < op.txn.compare_count; i++)
			kv_program_add_compare(p, any_compare(g));
	}
	kv_program_add_op(p, op);
	return op.type == KV_OP_TXN ? op.txn.success_count + op.txn.failure_count : 0;
}

void generate_program(struct generator *g, struct kv_program *p)
{
	unsigned left[DEPTH_MAX + 2] = { 1 }, depth = 0; /* operations still to add at each depth */

	kv_program_reset(p);
	while (depth > 0 || left[0] > 0) {
		if (left[depth] == 0) {
			depth--;
			continue;
		}
		left[depth]--;
		left[depth + 1] = add_op(g, p, depth);
		depth++;
	}
}
