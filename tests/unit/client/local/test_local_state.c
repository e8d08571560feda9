/*
 * Tests of a local store that has reached its quota (1 MB here) or whose file is corrupt.
 */
#include "client/local/local_state.h"

#include <errno.h>

#include "base/mem.h"
#include "core/kv/entry.h"

#include "unit/unit.h"

enum {
	VALUE_BYTES = 50000,
	BYTES_MAX = 1000000,
	MANY = 600 /* enough to cause a snapshot */
};

/* Run one operation in its own transaction. */
static int change(struct local_state *l, const struct kv_op *op)
{
	struct kv_entry entry = { .type = KV_ENTRY_WRITE };
	struct kv_reply reply;
	struct err err;
	int r;

	kv_program_add_op(&entry.program, *op);
	kv_reply_init(&reply);
	r = local_state_begin(l, true, &err);
	if (r == 0)
		r = local_state_write(l, &entry, &reply, &err);
	if (r == 0)
		r = local_state_commit(l, &err);
	rows_end(l->log);
	if (r < 0)
		local_state_invalidate(l);
	kv_reply_release(&reply);
	kv_program_release(&entry.program);
	return r;
}

static int put(struct local_state *l, unsigned number)
{
	static char value[VALUE_BYTES];
	struct kv_op op = { .type = KV_OP_PUT };
	char key[16];

	(void)snprintf(key, sizeof(key), "%u", number);
	op.put.key = span_str(key);
	op.put.value = span_of(value, sizeof(value));
	return change(l, &op);
}

static void test_local_state__a_full_store_compacts_history_then_rejects_writes(void **state)
{
	const struct kv_op clear = { .type = KV_OP_DELETE, .del.keys.key = SPAN_LITERAL("1") };
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "store.db");
	struct rows_config config = { .path = path, .timeout_ms = 60000 };
	struct local_state l = { .log = NULL };
	unsigned number = 1;
	struct err err;
	int r = 0;

	(void)state;
	assert_int_equal(local_state_open(&l, &config, &err), 0);
	l.bytes_max = BYTES_MAX;
	for (unsigned i = 0; i < MANY; i++)
		assert_int_equal(put(&l, 1), 0);
	assert_true(l.saved_bytes < 2 * BYTES_MAX);
	while (r == 0)
		r = put(&l, ++number);
	assert_int_equal(r, -EDQUOT);
	assert_in_range(number, BYTES_MAX / VALUE_BYTES - 1, BYTES_MAX / VALUE_BYTES + 2);
	assert_int_equal(change(&l, &clear), 0);
	assert_int_equal(put(&l, 1), 0);
	local_state_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_local_state__a_log_with_a_gap_is_rejected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "store.db");
	struct rows_config config = { .path = path, .timeout_ms = 60000 };
	struct local_state l = { .log = NULL }, later = { .log = NULL };
	struct err err;

	(void)state;
	assert_int_equal(local_state_open(&l, &config, &err), 0);
	for (unsigned i = 1; i <= 3; i++)
		assert_int_equal(put(&l, i), 0);
	assert_int_equal(rows_begin(l.log, ROWS_WRITE, &err), 0);
	assert_int_equal(rows_delete(l.log, 2, 2, &err), 0);
	assert_int_equal(rows_commit(l.log, &err), 0);
	assert_int_equal(local_state_open(&later, &config, &err), 0);
	assert_int_equal(local_state_refresh(&later, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "corrupt: a log entry is missing"));
	local_state_release(&l);
	local_state_release(&later);
	mem_free(path);
	unit_dir_remove(&dir);
}
