/*
 * Tests of corruption in a local store. Bits are flipped one at a time while the store is closed.
 * The store must then either fail or return the same data as before; it must never silently lose an
 * acknowledged write. storage/test_rows_damage covers files that are in use, and truncation.
 */
#include "client/open/store_open.h"
#include "client/store.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>

#include "base/mem.h"
#include "storage/page_format.h"

#include "unit/unit.h"

enum {
	TIMEOUT_MS = 60000,
	FILES = 3,
	FILE_BYTES = 1 << 20,
	BITS = 8,
	REPAIR_EVERY = 499, /* about two corrupt bytes per page are also repaired */
	KEY_COUNT = 12, /* enough for several pages */
	LARGE_BYTES = 1200, /* a value that needs a blob with an overflow page */
	INTERIOR_PAGE = 2 /* the first byte of an interior page of an SQLite index */
};

static const char *const suffixes[FILES] = { "", "-wal", "-made" };

struct image {
	char *bytes[FILES];
	size_t sizes[FILES];
};

static void read_file(const char *path, struct image *image, int i)
{
	int fd = open(path, O_RDONLY);
	ssize_t size;

	image->bytes[i] = mem_alloc(FILE_BYTES);
	assert_true(fd >= 0);
	size = read(fd, image->bytes[i], FILE_BYTES);
	assert_true(size >= 0 && size < FILE_BYTES);
	image->sizes[i] = (size_t)size;
	close(fd);
}

static void write_file(const char *path, const char *bytes, size_t size)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, bytes, size), size);
	close(fd);
}

static void put(struct store *s, const char *key, const char *value, uint64_t lease)
{
	struct kv_op op = { .type = KV_OP_PUT };
	struct kv_reply reply;
	struct err err;

	op.put = (struct kv_put){ span_str(key), span_str(value), lease, false, false, false };
	kv_reply_init(&reply);
	if (store_run_op(s, op, &reply, &err) != STORE_DONE)
		fail_msg("%s", err.text);
	kv_reply_release(&reply);
}

/* Append the result of a range to out as text, with the TTL of the first lease. */
static enum store_result describe(struct store *s, struct kv_range range, struct buf *out,
				  struct err *err)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range = range };
	uint64_t lease = 0, ttl_s = 0, left_s;
	enum store_result result;
	struct kv_reply reply;

	op.range.keys = (struct kv_keys){ SPAN_LITERAL("\0"), SPAN_LITERAL("\0") };
	kv_reply_init(&reply);
	result = store_run_op(s, op, &reply, err);
	buf_addf(out, "\n%llu", (unsigned long long)reply.revision);
	for (size_t i = 0; result == STORE_DONE && i < reply.item_count; i++) {
		const struct kv_item *item = &reply.items[i];

		lease = lease == 0 ? item->lease : lease;
		buf_addf(out, " %.*s=%.*s@%llu/%llx", (int)item->key.len, item->key.data,
			 (int)item->value.len, item->value.data,
			 (unsigned long long)item->mod_revision, (unsigned long long)item->lease);
	}
	kv_reply_release(&reply);
	if (result == STORE_DONE)
		result = store_lease_remaining(s, lease, &ttl_s, &left_s, err);
	buf_addf(out, " %llu", (unsigned long long)ttl_s);
	return result;
}

/*
 * Write the store's current and earlier contents to out as text. Return false if the store is
 * reported as corrupt, and fail the test after any other error.
 */
static bool ask(const char *url, struct buf *out)
{
	enum store_result result = STORE_LOST;
	struct store *s;
	struct err err;
	int r = store_open(&s, url, TIMEOUT_MS, &err);

	buf_reset(out);
	if (r == 0) {
		result = describe(s, (struct kv_range){ .revision = 0 }, out, &err);
		if (result == STORE_DONE)
			result = describe(s, (struct kv_range){ .revision = KEY_COUNT }, out, &err);
		store_free(s);
	}
	if (result != STORE_DONE &&
	    (result != STORE_LOST || (r < 0 && r != -EBADMSG) || !strstr(err.hint, "--new-store")))
		fail_msg("not reported as corrupt: %s", err.text);
	return result == STORE_DONE;
}

static void checkpoint(const char *url)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(url + strlen("local:"), &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "PRAGMA wal_checkpoint(TRUNCATE)", NULL, NULL, NULL),
			 SQLITE_OK);
	(void)sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	sqlite3_close_v2(db);
}

/*
 * Create a store with some rows checkpointed into the database file and some in the WAL. The last
 * commit takes a lock, so it is not synced.
 */
static void make_store(const char *url)
{
	char key[16], large[LARGE_BYTES + 1] = { 0 };
	uint64_t ttl_s = 6000, lease;
	struct store *s;
	struct err err;

	assert_int_equal(store_open(&s, url, TIMEOUT_MS, &err), 0);
	assert_int_equal(store_lease_grant(s, STORE_NOBODY, &ttl_s, &lease, &err), STORE_DONE);
	put(s, "a", "1", 0);
	put(s, "b", "2", lease);
	put(s, "large", memset(large, 'x', LARGE_BYTES), 0);
	for (unsigned i = 0; i < KEY_COUNT; i++) {
		(void)snprintf(key, sizeof(key), "key/%u", i);
		put(s, key, "a value that helps to fill the pages of the table", 0);
	}
	store_free(s);
	checkpoint(url);
	assert_int_equal(store_open(&s, url, TIMEOUT_MS, &err), 0);
	put(s, "a", "3", 0);
	assert_int_equal(store_lease_grant(s, STORE_HOST, &ttl_s, &lease, &err), STORE_DONE);
	put(s, "lock", "4", lease);
	store_free(s);
}

/* Restore the store's files from image, with one bit flipped. */
static void write_store(const struct unit_dir *dir, struct image *image, int file, size_t bit)
{
	char path[UNIT_PATH_BYTES + 16], *byte = &image->bytes[file][bit / BITS];

	*byte ^= (char)(1 << bit % BITS);
	for (int i = 0; i < FILES; i++) {
		(void)snprintf(path, sizeof(path), "%s/store.db%s", dir->path, suffixes[i]);
		write_file(path, image->bytes[i], image->sizes[i]);
	}
	*byte ^= (char)(1 << bit % BITS);
}

/* Check that a corrupt store can be replaced, and that revisions continue above the old ones. */
static void check_repair(const char *url)
{
	struct store_settings settings = { .url = url,
					   .timeout_ms = TIMEOUT_MS,
					   .may_recreate = true };
	struct kv_op op = { .type = KV_OP_RANGE,
			    .range.keys = { SPAN_LITERAL("\0"), SPAN_LITERAL("\0") } };
	struct kv_reply reply;
	struct store *s;
	struct err err;

	kv_reply_init(&reply);
	if (store_open_with(&s, settings, &err) < 0 ||
	    store_run_op(s, op, &reply, &err) != STORE_DONE)
		fail_msg("%s", err.text);
	assert_true(reply.revision > 2 * KEY_COUNT);
	kv_reply_release(&reply);
	store_free(s);
}

/*
 * Flip one bit in each byte. The bit rotates from byte to byte, because testing all eight takes a
 * minute. HOLDFAST_SEED selects the bit of the first byte; 8 selects all.
 */
static void flip_each_byte(bool is_checkpointed)
{
	uint64_t seed = unit_seed(0);
	size_t step = seed == BITS ? 1 : unit_is_few() ? 61 * BITS : BITS;
	struct buf before = BUF_INIT(FILE_BYTES), after = BUF_INIT(FILE_BYTES);
	char url[UNIT_PATH_BYTES + 16], path[UNIT_PATH_BYTES + 16];
	struct unit_dir dir = unit_dir_make_fast();
	struct image image;
	size_t refused = 0;

	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	make_store(url);
	if (is_checkpointed)
		checkpoint(url);
	for (int i = 0; i < FILES; i++) {
		(void)snprintf(path, sizeof(path), "%s/store.db%s", dir.path, suffixes[i]);
		read_file(path, &image, i);
	}
	assert_int_equal(image.bytes[0][PAGE_BYTES], INTERIOR_PAGE); /* the root of the rows */
	assert_true(ask(url, &before));
	for (int i = 0; i < FILES; i++)
		for (size_t at = seed % BITS; at < image.sizes[i] * BITS; at += step) {
			size_t byte = at / BITS, bit = byte * BITS + (at + byte) % BITS;

			write_store(&dir, &image, i, bit);
			if (!ask(url, &after)) {
				if (refused++ % REPAIR_EVERY == 0)
					check_repair(url);
			} else if (!span_equal(buf_span(&before), buf_span(&after))) {
				fail_msg("byte %zu, bit %zu of store.db%s: %s, not %s", bit / BITS,
					 bit % BITS, suffixes[i], after.data, before.data);
			}
		}
	assert_true(refused > 0);
	for (int i = 0; i < FILES; i++)
		mem_free(image.bytes[i]);
	buf_release(&before);
	buf_release(&after);
	unit_dir_remove(&dir);
}

static void test_store_damage__a_flipped_bit_is_detected_or_harmless(void **state)
{
	(void)state;
	flip_each_byte(false);
}

/* Without a WAL to supersede them, the interior pages of the file are read too. */
static void test_store_damage__so_is_a_flipped_bit_after_a_checkpoint(void **state)
{
	(void)state;
	flip_each_byte(true);
}
