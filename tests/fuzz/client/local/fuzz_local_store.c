/*
 * Fuzzes the decoding of a local store's rows. The input is a sequence of edits to the rows of a
 * small store. The store may reject them, but if it acknowledges a write, it must not return
 * another value.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "client/open/store_open.h"
#include "client/store.h"
#include "storage/rows.h"

#include "fuzz/fuzz.h"

enum {
	PATH_BYTES = 64,
	EDIT_BYTES = 4,
	ROW_BYTES = 1024,
	LARGE_BYTES = 300, /* a value of this size is in a blob */
	TIMEOUT_MS = 1000
};

static const struct kv_keys all = { { "", 1 }, { "", 1 } };

static bool put(struct store *s, const char *key, size_t size, uint64_t lease)
{
	static const char value[LARGE_BYTES];
	struct kv_op op = { .type = KV_OP_PUT };
	struct kv_reply reply;
	bool is_done;

	op.put = (struct kv_put){ .key = span_str(key), .value = { value, size }, .lease = lease };
	kv_reply_init(&reply);
	is_done = store_run_op(s, op, &reply, NULL) == STORE_DONE;
	kv_reply_release(&reply);
	return is_done;
}

/* Write rows of every kind. */
static void populate(const char *url)
{
	uint64_t ttl_s = 600, durable, ephemeral;
	struct store *s;
	struct err err;

	fuzz_require(store_open(&s, url, TIMEOUT_MS, &err) == 0);
	fuzz_require(store_lease_grant(s, STORE_NOBODY, &ttl_s, &durable, &err) == STORE_DONE);
	fuzz_require(store_lease_grant(s, STORE_PROCESS, &ttl_s, &ephemeral, &err) == STORE_DONE);
	fuzz_require(put(s, "a", LARGE_BYTES, 0) && put(s, "a", 1, durable) &&
		     put(s, "b", LARGE_BYTES, ephemeral));
	store_free(s);
}

/*
 * Apply an edit: the number of a row, an action, an offset and a byte. The actions delete the row,
 * or change a byte or the length of its key or value.
 */
static void edit_row(struct rows *rows, const uint8_t edit[EDIT_BYTES])
{
	char parts[2][ROW_BYTES] = { { 0 } };
	size_t sizes[2], part = edit[1] % 2;
	struct rows_entry row;
	int r = rows_seek(rows, all.key, ROWS_FORWARD, &row, NULL);

	for (int i = 0; r > 0 && i < edit[0] % 16; i++)
		r = rows_next(rows, &row, NULL);
	if (r <= 0)
		return;
	memcpy(parts[0], row.key.data, sizes[0] = row.key.len);
	memcpy(parts[1], row.value.data, sizes[1] = row.value.len);
	fuzz_require(rows_remove(rows, span_of(parts[0], sizes[0]), NULL) == 0);
	if (edit[1] % 5 < 2)
		parts[part][edit[2]] = (char)edit[3];
	else
		sizes[part] = edit[2];
	if (edit[1] % 5 < 4 && sizes[0] > 0)
		fuzz_require(rows_set(rows, span_of(parts[0], sizes[0]),
				      span_of(parts[1], sizes[1]), NULL) == 0);
}

static void edit_rows(const char *path, const uint8_t *data, size_t size)
{
	struct rows_config config = { .path = path, .timeout_ms = TIMEOUT_MS };
	struct rows *rows;

	fuzz_require(rows_open(&rows, &config, NULL) == 0);
	fuzz_require(rows_begin(rows, ROWS_WRITE_NO_SYNC, NULL) == 0);
	for (size_t at = 0; at + EDIT_BYTES <= size; at += EDIT_BYTES)
		edit_row(rows, data + at);
	fuzz_require(rows_commit(rows, NULL) == 0);
	rows_end(rows);
	rows_free(rows);
}

/* Any result is acceptable here. */
static void read_all(struct store *s, struct kv_reply *reply)
{
	struct store_watch_options options = { .keys = all,
					       .from_revision = 1,
					       .wants_prev = true };
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys = all };
	struct store_events events;
	struct store_watch *w;

	for (; op.range.revision < 4; op.range.revision++)
		(void)store_run_op(s, op, reply, NULL);
	if (store_watch_open(s, &options, &w, NULL) == STORE_DONE) {
		(void)store_watch_next(w, 0, &events, NULL);
		store_watch_free(w);
	}
	(void)store_compact(s, 4, NULL);
}

static void use(const char *url)
{
	struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = SPAN_LITERAL("a") };
	struct kv_reply reply;
	struct store *s;
	struct err err;

	if (store_open(&s, url, TIMEOUT_MS, &err) < 0)
		return;
	kv_reply_init(&reply);
	read_all(s, &reply);
	if (put(s, "a", 2, 0)) {
		enum store_result result = store_run_op(s, get, &reply, &err);

		fuzz_require(result == STORE_LOST ||
			     (result == STORE_DONE && reply.item_count == 1 &&
			      reply.items[0].value.len == 2));
	}
	kv_reply_release(&reply);
	store_free(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const endings[] = { "", "-wal", "-shm", "-made" };
	char dir[] = "/dev/shm/holdfast-fuzz-XXXXXX", path[PATH_BYTES], url[PATH_BYTES + 8];

	if (mkdtemp(dir) == NULL)
		return 0;
	(void)snprintf(path, sizeof(path), "%s/db", dir);
	(void)snprintf(url, sizeof(url), "local:%s", path);
	populate(url);
	edit_rows(path, data, size);
	use(url);
	for (size_t i = 0; i < ARRAY_COUNT(endings); i++) {
		(void)snprintf(path, sizeof(path), "%s/db%s", dir, endings[i]);
		(void)unlink(path);
	}
	fuzz_require(rmdir(dir) == 0);
	return 0;
}
