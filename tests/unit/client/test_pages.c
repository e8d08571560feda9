/*
 * Tests of paginated range reads: every key is returned exactly once, and all pages come from the
 * same revision.
 */
#include "client/pages.h"

#include "core/kv/request/limit.h"
#include "unit/open_store.h"
#include "unit/unit.h"

enum {
	KEYS = 600
};

static void put(struct store *s, unsigned number)
{
	struct kv_op op = { .type = KV_OP_PUT };
	struct kv_reply reply;
	char key[8];
	struct err err;

	(void)snprintf(key, sizeof(key), "k%04u", number);
	op.put.key = span_str(key);
	kv_reply_init(&reply);
	assert_int_equal(store_run_op(s, op, &reply, &err), STORE_DONE);
	kv_reply_release(&reply);
}

/* Read a whole range and return the number of keys. Inserts a new key after each page. */
static unsigned count(struct store *s, struct kv_range range, unsigned *pieces_out)
{
	struct pages pages = pages_of(range);
	unsigned seen = 0, pieces = 0;
	struct kv_reply reply;
	char key[8];
	struct err err;

	kv_reply_init(&reply);
	while (!pages.is_over) {
		assert_int_equal(pages_next(&pages, s, &reply, &err), STORE_DONE);
		for (size_t i = 0; i < reply.item_count; i++) {
			(void)snprintf(key, sizeof(key), "k%04u", seen++);
			assert_span(reply.items[i].key, key);
		}
		put(s, KEYS + pieces++);
	}
	kv_reply_release(&reply);
	pages_release(&pages);
	*pieces_out = pieces;
	return seen;
}

static void test_pages__a_range_is_read_completely_at_one_revision(void **state)
{
	struct kv_range range = { .keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") } };
	struct unit_dir dir = unit_dir_make_fast();
	char url[UNIT_PATH_BYTES + 16];
	unsigned pieces;
	struct store *s;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	s = open_store(url);
	for (unsigned i = 0; i < KEYS; i++)
		put(s, i);
	assert_int_equal(count(s, range, &pieces), KEYS);
	assert_true(pieces > 1);
	range.limit = KEYS - 7;
	assert_int_equal(count(s, range, &pieces), KEYS - 7);
	assert_true(pieces > 1);
	range.limit = 5;
	assert_int_equal(count(s, range, &pieces), 5);
	assert_int_equal(pieces, 1);
	range = (struct kv_range){ .keys.key = SPAN_LITERAL("nothing") };
	assert_int_equal(count(s, range, &pieces), 0);
	store_free(s);
	unit_dir_remove(&dir);
}

/* Every key has the maximum size, so no page can continue at an extension of its last key. */
static void test_pages__a_page_may_end_with_a_key_of_the_maximum_size(void **state)
{
	static char key[LIMIT_KV_KEY_BYTES];
	const size_t key_count = 12; /* more than the first page has */
	struct kv_op op = { .type = KV_OP_PUT, .put.key = span_of(key, sizeof(key)) };
	struct pages pages =
		pages_of((struct kv_range){ .keys = { SPAN_LITERAL("k"), SPAN_LITERAL("l") } });
	struct unit_dir dir = unit_dir_make_fast();
	char url[UNIT_PATH_BYTES + 16];
	struct kv_reply reply;
	struct store *s;
	struct err err;
	size_t seen = 0;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	s = open_store(url);
	kv_reply_init(&reply);
	memset(key, 'k', sizeof(key));
	for (size_t i = 0; i < key_count; i++) {
		key[sizeof(key) - 1] = (char)('a' + i);
		assert_int_equal(store_run_op(s, op, &reply, &err), STORE_DONE);
	}
	while (!pages.is_over) {
		assert_int_equal(pages_next(&pages, s, &reply, &err), STORE_DONE);
		seen += reply.item_count;
	}
	assert_int_equal(seen, key_count);
	kv_reply_release(&reply);
	pages_release(&pages);
	store_free(s);
	unit_dir_remove(&dir);
}
