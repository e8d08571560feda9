/*
 * Steps are changed in batches, because a store limits the size of a transaction and of a deletion.
 */
#include "client/recipes/runbook.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "core/kv/limit.h"

#include "base/banned.h"

#define STEP_KIND "once-step"

enum {
	LINES_PER_BATCH = 120, /* a transaction has at most 128 operations */
	OUTPUTS_PER_BATCH = 16, /* a store rewrites each value, which counts as work */
	UNKNOWN_MAX = 5 /* lost responses, after which the outcome is reported as unknown */
};

bool runbook_key_is_valid(const char *key)
{
	return strchr(key, '\t') == NULL;
}

void runbook_record_init(struct request_record *r, struct store *s, const char *key,
			 const char *path)
{
	struct buf step = BUF_INIT(LIMIT_KV_KEY_BYTES);

	if (path == NULL) {
		request_record_init(r, s, RUNBOOK_RUN_KIND, key);
		if (runbook_key_is_valid(key))
			buf_addf(&r->steps_prefix, "holdfast/" STEP_KIND "/%s\t", key);
		return;
	}
	buf_addf(&step, "%s\t%s", key, path);
	request_record_init(r, s, STEP_KIND, step.data);
	buf_addf(&r->steps_prefix, "%s/", r->key.data);
	buf_release(&step);
}

/* --- Listing. */

struct step_list {
	struct runbook_step *items;
	size_t count, cap;
	struct arena *arena;
};

static void add_step(void *arg, const char *key, const struct request_record *r)
{
	struct step_list *list = arg;

	list->items = mem_room(list->items, list->count, &list->cap, sizeof(list->items[0]));
	list->items[list->count++] = (struct runbook_step){
		.path = arena_copy(list->arena, span_str(strchr(key, '\t') + 1)), .record = *r
	};
}

static int by_creation(const void *a, const void *b)
{
	const struct runbook_step *p = a, *q = b;

	if (p->record.created != q->record.created)
		return p->record.created < q->record.created ? -1 : 1;
	return strcmp(p->path, q->path);
}

enum store_result runbook_list(struct store *s, const char *key, struct arena *arena,
			       struct runbook_step **out, size_t *count_out, struct err *err)
{
	struct buf prefix = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct step_list list = { .arena = arena };
	enum store_result result = STORE_DONE;

	buf_addf(&prefix, "%s\t", key);
	if (runbook_key_is_valid(key))
		result = request_record_list(s, STEP_KIND, prefix.data, add_step, &list, err);
	*out = arena_alloc(arena, list.count + 1, sizeof(list.items[0]));
	*count_out = list.count;
	for (size_t i = 0; i < list.count; i++)
		(*out)[i] = list.items[i];
	qsort(*out, list.count, sizeof(list.items[0]), by_creation);
	mem_free(list.items);
	buf_release(&prefix);
	return result;
}

/* --- Changing all steps. */

struct batch_change {
	struct request_record *run;
	struct store *store;
	struct kv_op op; /* applied to each key */
	struct buf from; /* the first key of the next batch */
	bool is_ours;
};

/* Apply the operation to the keys in reply, and set c->from to the key after them. */
static enum store_result change_batch(struct batch_change *c, struct kv_reply *reply)
{
	struct kv_op txn = { .type = KV_OP_TXN, .txn = { 1, (uint32_t)reply->item_count, 0 } };
	struct arena keys = ARENA_INIT;
	struct kv_program p = { 0 };
	enum store_result result;
	struct span key = { 0 };
	unsigned unknown = 0;

	kv_program_add_op(&p, txn);
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = buf_span(&c->run->key),
							.target = KV_COMPARE_MOD,
							.number = (int64_t)c->run->revision });
	for (size_t i = 0; i < reply->item_count; i++) {
		key = span_of(arena_copy(&keys, reply->items[i].key), reply->items[i].key.len);
		if (c->op.type == KV_OP_PUT)
			c->op.put.key = key;
		else
			c->op.del.keys.key = key;
		kv_program_add_op(&p, c->op);
	}
	buf_reset(&c->from);
	buf_add(&c->from, key);
	buf_add_char(&c->from, '\0');
	do
		result = store_run(c->store, &p, reply, &c->run->why);
	while (result == STORE_UNKNOWN && ++unknown < UNKNOWN_MAX);
	c->is_ours = result == STORE_DONE && reply->results[0].succeeded;
	kv_program_release(&p);
	arena_release(&keys);
	return result;
}

static enum store_result change_prefix(struct batch_change *c, struct span prefix, uint64_t limit)
{
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op list = { .type = KV_OP_RANGE,
			      .range = { .keys = store_prefix(prefix, &end),
					 .limit = limit,
					 .is_keys_only = true } };
	enum store_result result;
	struct kv_reply reply;

	kv_reply_init(&reply);
	do {
		result = store_run_op(c->store, list, &reply, &c->run->why);
		if (result != STORE_DONE || reply.item_count == 0)
			break;
		result = change_batch(c, &reply);
		list.range.keys.key = buf_span(&c->from);
	} while (c->is_ours);
	kv_reply_release(&reply);
	buf_release(&end);
	return result;
}

static enum store_result change_steps(struct request_record *run, struct store *s, const char *key,
				      struct kv_op op, bool *is_ours)
{
	static const char *const suffixes[] = { "", "-out", "-err" };
	struct batch_change c = { .run = run,
				  .store = s,
				  .op = op,
				  .from = BUF_INIT(LIMIT_KV_KEY_BYTES),
				  .is_ours = true };
	struct buf prefix = BUF_INIT(LIMIT_KV_KEY_BYTES);
	enum store_result result = STORE_DONE;

	for (size_t i = 0; i < 3 && result == STORE_DONE && c.is_ours; i++) {
		bool is_small = i == 0 || op.type == KV_OP_DELETE;

		buf_reset(&prefix);
		buf_addf(&prefix, "holdfast/" STEP_KIND "%s/%s\t", suffixes[i], key);
		result = change_prefix(&c, buf_span(&prefix),
				       is_small ? LINES_PER_BATCH : OUTPUTS_PER_BATCH);
	}
	*is_ours = c.is_ours;
	buf_release(&prefix);
	buf_release(&c.from);
	return result;
}

enum store_result runbook_set_lease(struct request_record *run, struct store *s, const char *key,
				    uint64_t lease, bool *is_ours)
{
	struct kv_op put = { .type = KV_OP_PUT, .put = { .lease = lease, .ignores_value = true } };

	return change_steps(run, s, key, put, is_ours);
}

enum store_result runbook_delete_steps(struct request_record *run, struct store *s, const char *key,
				       bool *is_ours)
{
	return change_steps(run, s, key, (struct kv_op){ .type = KV_OP_DELETE }, is_ours);
}
