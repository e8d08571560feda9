/*
 * Tests of a local store that is large or old: what a call costs, how the history and expired
 * leases are cleaned up, and what a repair keeps.
 */
#include "client/local/local_state.h"

#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "client/open/store_open.h"
#include "client/store.h"
#include "storage/page_format.h"

#include "unit/unit.h"

enum {
	TIMEOUT_MS = 60000,
	TTL_S = 36000,
	BATCH = 100,
	KEY_BYTES = 16,
	MIB = 1 << 20,
	KEPT_REVISIONS = 10000
};

struct fixture {
	struct unit_dir dir;
	char url[UNIT_PATH_BYTES + 16];
	const char *path;
	struct store *store;
	struct kv_reply reply;
};

static const struct kv_keys all = { { "", 1 }, { "", 1 } };

static void reopen(struct fixture *f, bool may_recreate)
{
	struct store_settings settings = { .url = f->url,
					   .timeout_ms = TIMEOUT_MS,
					   .may_recreate = may_recreate };
	struct err err;

	store_free(f->store);
	if (store_open_with(&f->store, settings, &err) < 0)
		fail_msg("%s", err.text);
}

static void start_in(struct fixture *f, struct unit_dir dir)
{
	*f = (struct fixture){ .dir = dir };
	(void)snprintf(f->url, sizeof(f->url), "local:%s/store.db", f->dir.path);
	f->path = f->url + strlen("local:");
	kv_reply_init(&f->reply);
	reopen(f, false);
}

static void start(struct fixture *f)
{
	start_in(f, unit_dir_make_fast());
}

static void close_store(struct fixture *f)
{
	store_free(f->store);
	f->store = NULL;
}

static void stop(struct fixture *f)
{
	close_store(f);
	kv_reply_release(&f->reply);
	unit_dir_remove(&f->dir);
}

static uint64_t file_size(const struct fixture *f, const char *name)
{
	char *path = unit_path(&f->dir, name);
	struct stat info;

	assert_int_equal(stat(path, &info), 0);
	mem_free(path);
	return (uint64_t)info.st_size;
}

static uint64_t grant(struct fixture *f, enum store_owner owner)
{
	uint64_t ttl_s = TTL_S, lease;

	assert_int_equal(store_lease_grant(f->store, owner, &ttl_s, &lease, NULL), STORE_DONE);
	return lease;
}

static void put(struct fixture *f, const char *key, struct span value, uint64_t lease)
{
	struct kv_op op = { .type = KV_OP_PUT,
			    .put = { .key = span_str(key), .value = value, .lease = lease } };

	assert_int_equal(store_run_op(f->store, op, &f->reply, NULL), STORE_DONE);
}

/* Write the keys k00000 and so on, with a lease each. count is a multiple of BATCH. */
static void fill(struct fixture *f, unsigned count, enum store_owner owner)
{
	struct kv_program p = { 0 };
	char keys[BATCH][KEY_BYTES];

	for (unsigned first = 0; first < count; first += BATCH) {
		kv_program_reset(&p);
		kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 0, BATCH, 0 } });
		for (unsigned i = 0; i < BATCH; i++) {
			struct kv_op op = { .type = KV_OP_PUT, .put.lease = grant(f, owner) };

			(void)snprintf(keys[i], KEY_BYTES, "k%05u", first + i);
			op.put.key = span_str(keys[i]);
			op.put.value = SPAN_LITERAL("value");
			kv_program_add_op(&p, op);
		}
		assert_int_equal(store_run(f->store, &p, &f->reply, NULL), STORE_DONE);
	}
	kv_program_release(&p);
}

static enum store_result read_range(struct fixture *f, struct kv_range range)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range = range };

	return store_run_op(f->store, op, &f->reply, NULL);
}

static size_t count_items(struct fixture *f, struct kv_range range)
{
	assert_int_equal(read_range(f, range), STORE_DONE);
	return f->reply.item_count;
}

static bool has_key(struct fixture *f, const char *key)
{
	return count_items(f, (struct kv_range){ .keys.key = span_str(key) }) == 1;
}

static void lock_and_unlock(struct fixture *f)
{
	uint64_t lease = grant(f, STORE_PROCESS);
	char key[32];

	(void)snprintf(key, sizeof(key), "lock/%llx", (unsigned long long)lease);
	put(f, key, SPAN_LITERAL("holder"), lease);
	assert_int_equal(store_lease_revoke(f->store, lease, NULL), STORE_DONE);
}

/* Advance the store's clock, optionally simulate a reboot after that, and reopen the store. */
static void pass_time(struct fixture *f, uint64_t time_s, bool reboots)
{
	struct rows_config config = { .path = f->path, .timeout_ms = TIMEOUT_MS };
	struct local_state l = { .path = NULL };

	assert_int_equal(local_state_open(&l, &config, NULL), 0);
	assert_int_equal(local_state_begin(&l, ROWS_WRITE, NULL), 0);
	l.head.clock.offset_ms += (int64_t)time_s * 1000;
	if (reboots)
		l.head.clock.boot_id[0] ^= 1;
	l.has_written = true;
	assert_int_equal(local_state_commit(&l, NULL), 0);
	local_state_release(&l);
	reopen(f, false);
}

/* --- Cost. */

/* Return the number of bytes that this process has read. */
static uint64_t bytes_read(void)
{
	char text[512] = "";
	int fd = open("/proc/self/io", O_RDONLY);

	if (fd < 0)
		skip();
	assert_true(read(fd, text, sizeof(text) - 1) > 0);
	close(fd);
	return strtoull(text + strlen("rchar: "), NULL, 10);
}

static void test_local_rows__a_call_reads_little_of_a_large_store(void **state)
{
	uint64_t before;
	struct fixture f;

	(void)state;
	(void)bytes_read();
	start(&f);
	fill(&f, 20000, STORE_KEYS);
	pass_time(&f, 0, true);
	close_store(&f);
	assert_true(file_size(&f, "store.db") > 4 * MIB);
	before = bytes_read();
	reopen(&f, false);
	lock_and_unlock(&f);
	assert_int_equal(count_items(&f, (struct kv_range){ .keys = all, .limit = 5 }), 5);
	assert_int_equal(
		count_items(&f,
			    (struct kv_range){ .keys = all, .limit = 5, .order = KV_SORT_DESCEND }),
		5);
	assert_in_range(bytes_read() - before, 1, MIB);
	stop(&f);
}

static void test_local_rows__repeated_use_does_not_grow_the_file(void **state)
{
	struct kv_range range = { .keys = all };
	struct fixture f;
	uint64_t size;

	(void)state;
	start(&f);
	for (unsigned i = 0; i < KEPT_REVISIONS / 2 + 500; i++)
		lock_and_unlock(&f);
	size = file_size(&f, "store.db");
	/* A leap must not count as revisions that have history. */
	assert_int_equal(store_raise_revision(f.store, f.reply.revision + MIB, NULL), STORE_DONE);
	range.revision = f.reply.revision;
	for (unsigned i = 0; i < KEPT_REVISIONS / 2 - 100; i++)
		lock_and_unlock(&f);
	assert_int_equal(count_items(&f, range), 1);
	for (unsigned i = 0; i < 200; i++)
		lock_and_unlock(&f);
	assert_int_equal(read_range(&f, range), STORE_REFUSED);
	assert_int_equal(f.reply.error, KV_ERR_COMPACTED);
	assert_in_range(file_size(&f, "store.db"), size, size + size / 4);
	stop(&f);
}

static void test_local_rows__the_history_of_large_values_is_limited_in_size(void **state)
{
	static const char value[MIB];
	struct fixture f;

	(void)state;
	start_in(&f, unit_dir_make()); /* a container may have only 64 MiB of shared memory */
	for (unsigned i = 0; i < 80; i++)
		put(&f, "a", span_of(value, sizeof(value)), 0);
	assert_in_range(file_size(&f, "store.db"), 60 * MIB, 72 * MIB);
	stop(&f);
}

static void test_local_rows__a_write_trims_history_after_an_hour(void **state)
{
	struct kv_range first = { .keys = all }, last = first;
	struct store_watch_options options = { .keys = all };
	struct store_events events;
	struct store_watch *watch;
	struct fixture f;

	(void)state;
	start(&f);
	put(&f, "a", SPAN_LITERAL("secret"), 0);
	first.revision = f.reply.revision;
	put(&f, "a", SPAN_LITERAL("old"), 0);
	pass_time(&f, 1800, false);
	lock_and_unlock(&f);
	assert_int_equal(count_items(&f, first), 1);
	options.from_revision = last.revision = f.reply.revision;
	pass_time(&f, 3601, false);
	put(&f, "a", SPAN_LITERAL("new"), 0);
	assert_int_equal(read_range(&f, first), STORE_REFUSED);
	/* A paged read may have begun just before the write. */
	assert_int_equal(count_items(&f, last), 1);
	assert_int_equal(store_watch_open(f.store, &options, &watch, NULL), STORE_DONE);
	assert_int_equal(store_watch_next(watch, 0, &events, NULL), STORE_REFUSED);
	store_watch_free(watch);
	stop(&f);
}

static void test_local_rows__opening_cuts_back_a_wal_that_was_left_large(void **state)
{
	static const char value[MIB];
	struct fixture f;
	sqlite3 *reader;

	(void)state;
	start(&f);
	assert_int_equal(sqlite3_open(f.path, &reader), SQLITE_OK);
	assert_int_equal(sqlite3_exec(reader, "BEGIN; SELECT * FROM entries", NULL, NULL, NULL),
			 SQLITE_OK);
	put(&f, "a", span_of(value, sizeof(value)), 0);
	put(&f, "b", span_of(value, sizeof(value)), 0);
	(void)sqlite3_db_config(reader, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	sqlite3_close_v2(reader);
	close_store(&f);
	assert_true(file_size(&f, "store.db-wal") > 2 * MIB);
	reopen(&f, false);
	assert_true(file_size(&f, "store.db-wal") <= MIB);
	reopen(&f, false);
	assert_true(has_key(&f, "b"));
	stop(&f);
}

/* --- Leases. */

static void test_local_rows__a_backlog_of_expired_leases_is_invisible(void **state)
{
	struct kv_op take = { .type = KV_OP_PUT,
			      .put = { .key = SPAN_LITERAL("k00777"), .wants_prev = true } };
	uint64_t revision;
	struct fixture f;

	(void)state;
	start(&f);
	fill(&f, 1000, STORE_KEYS);
	revision = f.reply.revision;
	pass_time(&f, TTL_S, false);
	assert_false(has_key(&f, "k00999"));
	assert_int_equal(store_run_op(f.store, take, &f.reply, NULL), STORE_DONE);
	assert_int_equal(f.reply.item_count, 0);
	assert_in_range(f.reply.revision - revision, 3, 20); /* each lease that ends takes one */
	assert_int_equal(count_items(&f, (struct kv_range){ .keys = all, .limit = 2 }), 1);
	assert_int_equal(f.reply.revision, revision + 1001);
	stop(&f);
}

/* Later pages are read at the revision of the first, whose own keys need not be locks. */
static void test_local_rows__a_paged_read_shows_no_lock_of_a_dead_owner(void **state)
{
	struct kv_range range = { .keys = all, .limit = 1 };
	struct fixture f;

	(void)state;
	start(&f);
	put(&f, "a", SPAN_LITERAL("1"), 0);
	put(&f, "b", SPAN_LITERAL("1"), 0);
	put(&f, "host", SPAN_LITERAL("1"), grant(&f, STORE_HOST));
	fill(&f, BATCH, STORE_PROCESS);
	assert_int_equal(count_items(&f, (struct kv_range){ .keys = all }), BATCH + 3);
	reopen(&f, false);
	assert_int_equal(count_items(&f, range), 1);
	range = (struct kv_range){ .keys = all, .revision = f.reply.revision };
	assert_int_equal(count_items(&f, range), 3);
	stop(&f);
}

static void test_local_rows__a_reboot_changes_no_deadline(void **state)
{
	uint64_t lease, ttl_s, left_s;
	struct fixture f;

	(void)state;
	start(&f);
	lease = grant(&f, STORE_NOBODY);
	put(&f, "durable", SPAN_LITERAL("1"), lease);
	put(&f, "host", SPAN_LITERAL("1"), grant(&f, STORE_HOST));
	pass_time(&f, TTL_S / 2, true);
	assert_true(has_key(&f, "host"));
	assert_true(has_key(&f, "durable"));
	assert_int_equal(store_lease_remaining(f.store, lease, &ttl_s, &left_s, NULL), STORE_DONE);
	assert_int_equal(ttl_s, TTL_S);
	assert_in_range(left_s, TTL_S / 3, TTL_S / 2);
	pass_time(&f, TTL_S / 2, false);
	assert_false(has_key(&f, "durable"));
	assert_false(has_key(&f, "host"));
	assert_int_equal(store_lease_remaining(f.store, lease, &ttl_s, &left_s, NULL),
			 STORE_REFUSED);
	stop(&f);
}

/* --- Damage. */

/* Close the store, and move everything from its WAL to its main file. */
static void checkpoint(struct fixture *f)
{
	sqlite3 *db;

	close_store(f);
	assert_int_equal(sqlite3_open(f->path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "PRAGMA wal_checkpoint(TRUNCATE)", NULL, NULL, NULL),
			 SQLITE_OK);
	sqlite3_close_v2(db);
}

static void test_local_rows__the_file_of_another_store_is_detected(void **state)
{
	struct fixture f, other;
	struct store *s;
	struct err err;

	(void)state;
	start(&f);
	start(&other);
	put(&other, "a", SPAN_LITERAL("1"), 0); /* it has more commits, so none seem missing */
	checkpoint(&f);
	checkpoint(&other);
	assert_int_equal(rename(other.path, f.path), 0);
	assert_int_equal(store_open(&s, f.url, TIMEOUT_MS, &err), -EBADMSG);
	assert_non_null(strstr(err.text, "replaced by that of another store"));
	reopen(&f, true);
	reopen(&f, false);
	assert_true(has_key(&f, "a"));
	stop(&f);
	stop(&other);
}

/* Damage the leaf page with the current version of a key. Return false if there is none. */
static bool damage_key(const struct fixture *f, unsigned number)
{
	const char leaf = 10; /* the type of an SQLite page */
	char page[PAGE_BYTES], row_key[KEY_BYTES];
	int fd = open(f->path, O_RDWR);
	bool is_found = false;

	/* The search includes the zero byte at the start of the row's value. */
	(void)snprintf(row_key, sizeof(row_key), "%ck%05u", LOCAL_KEY, number);
	for (off_t at = 0; pread(fd, page, sizeof(page), at) == sizeof(page); at += PAGE_BYTES) {
		if (page[0] != leaf ||
		    memmem(page, sizeof(page), row_key, strlen(row_key) + 1) == NULL)
			continue;
		page[PAGE_BYTES / 2] ^= 1;
		assert_int_equal(pwrite(fd, page, sizeof(page), at), sizeof(page));
		is_found = true;
	}
	close(fd);
	return is_found;
}

static void test_local_rows__a_repair_keeps_the_keys_around_damaged_pages(void **state)
{
	uint64_t revision;
	struct fixture f;

	(void)state;
	start(&f);
	fill(&f, 2000, STORE_KEYS);
	revision = f.reply.revision;
	checkpoint(&f);
	/* A key may be in an interior page instead. */
	assert_true(damage_key(&f, 500) || damage_key(&f, 501));
	assert_true(damage_key(&f, 1500) || damage_key(&f, 1501));
	reopen(&f, false);
	assert_int_equal(read_range(&f, (struct kv_range){ .keys = all }), STORE_LOST);
	reopen(&f, true);
	assert_in_range(count_items(&f, (struct kv_range){ .keys = all }), 1850, 1998);
	assert_true(f.reply.revision > revision + 100000);
	assert_true(has_key(&f, "k01000") && has_key(&f, "k01999"));
	assert_int_equal(f.reply.items[0].mod_revision, revision);
	assert_span(f.reply.items[0].value, "value");
	pass_time(&f, TTL_S, false);
	assert_int_equal(count_items(&f, (struct kv_range){ .keys = all }), 0);
	stop(&f);
}
