/*
 * Tests of importing and exporting etcd snapshots, for the cases that a running etcd rarely
 * produces. tests/e2e/paxosd/migrate.bats tests against etcd itself.
 */
#include "core/kv/etcd/export.h"

#include <errno.h>

#include "codec/bolt/bolt_write.h"
#include "codec/protocol/flat_message.h"
#include "core/kv/etcd/import.h"
#include "core/kv/request/limit.h"

#include "unit/unit.h"

#include "unit/kvs.h"

#define REVISION(main, sub) "\0\0\0\0\0\0\0" main "_\0\0\0\0\0\0\0" sub
#define BYTES(text) { text, sizeof(text) - 1 }
/* A KeyValue message whose key and value have one byte. */
#define PUT(key, create, mod, version, value) \
	"\x0a\1" key "\x10" create "\x18" mod "\x20" version "\x2a\1" value
#define HASH "abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"

/* A list of these ends with a NULL bucket. The buckets `key` and `meta` always exist. */
struct item {
	const char *bucket;
	struct span key, value;
};

static void add_items(struct bolt_writer *w, const struct item *items, struct buf *out)
{
	bolt_end_bucket(w, "key", out);
	bolt_end_bucket(w, "meta", out);
	for (; items->bucket != NULL; items++) {
		bolt_add(w, items->key, &items->value, 1, out);
		if (items[1].bucket == NULL || strcmp(items->bucket, items[1].bucket) != 0)
			bolt_end_bucket(w, items->bucket, out);
	}
	(void)bolt_end(w, out);
}

static struct kv_etcd_import_report report;
static struct err err;

/* Replace the store of s with the contents of file, and release file. */
static int import_file(struct kvs *s, struct buf *file)
{
	struct kv *kv;
	int r = kv_etcd_import(buf_span(file), &kv, &report, &err);

	if (r == 0) {
		kv_free(s->kv);
		s->kv = kv;
		s->index = 1;
	}
	buf_release(file);
	return r;
}

static int import_items(struct kvs *s, const struct item *items)
{
	struct bolt_writer *w = bolt_writer_new();
	struct buf file = BUF_INIT(1 << 24);

	add_items(w, items, NULL);
	bolt_start_output(w, &file);
	add_items(w, items, &file);
	bolt_writer_free(w);
	return import_file(s, &file);
}

static void assert_refused(const struct item *items, const char *text)
{
	struct kvs s = kvs_new();

	assert_int_equal(import_items(&s, items), -EBADMSG);
	if (strstr(err.text, text) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", err.text, text);
	kvs_release(&s);
}

static void test_kv_etcd__an_unfinished_compaction_is_completed(void **state)
{
	static const struct item items[] = {
		{ "key", BYTES(REVISION("\3", "\0") "t"), BYTES("\x0a\1z") },
		{ "key", BYTES(REVISION("\4", "\0")), BYTES(PUT("a", "\2", "\4", "\2", "x")) },
		{ "key", BYTES(REVISION("\5", "\1")), BYTES(PUT("a", "\2", "\5", "\3", "y")) },
		{ "key", BYTES(REVISION("\5", "\3")), BYTES(PUT("b", "\5", "\5", "\1", "y")) },
		{ "key", BYTES(REVISION("\6", "\0") "t"), BYTES("\x0a\1a") },
		{ "key", BYTES(REVISION("\7", "\0")), BYTES("") },
		{ "meta", BYTES("finishedCompactRev"), BYTES(REVISION("\2", "\0")) },
		{ "meta", BYTES("scheduledCompactRev"), BYTES(REVISION("\5", "\0")) },
		{ NULL },
	};
	struct kvs s = kvs_new();
	struct kv_status status;

	(void)state;
	assert_int_equal(import_items(&s, items), 0);
	kv_status(s.kv, &status);
	assert_int_equal(status.revision, 7);
	assert_int_equal(status.compact_revision, 5);
	assert_int_equal(status.version_count, 3);
	assert_string_equal(kvs_all(&s, 5), "a=y b=y");
	assert_string_equal(kvs_all(&s, 0), "b=y");
	assert_int_equal(kvs_compact(&s, kvs_put(&s, "a", "z")), KV_OK);
	kvs_release(&s);
}

static void test_kv_etcd__what_a_store_cannot_hold_is_refused(void **state)
{
	static const struct {
		struct item items[3];
		const char *text;
	} cases[] = {
		{ { { "other", BYTES("a"), BYTES("") } }, "unknown bucket 'other'" },
		{ { { "meta", BYTES("news"), BYTES("") } }, "unknown metadata 'news'" },
		{ { { "key", BYTES(REVISION("\2", "\0")),
		      BYTES(PUT("a", "\2", "\2", "\1", "x") "\x38\1") } },
		  "unknown field" },
		{ { { "key", BYTES(REVISION("\2", "\0")),
		      BYTES(PUT("a", "\2", "\2", "\1", "x") "\x30\1") } },
		  "key 'a' at revision 2 has a lease that does not exist" },
		{ { { "key", BYTES(REVISION("\2", "\0")), BYTES(PUT("a", "\2", "\2", "\1", "x")) },
		    { "key", BYTES(REVISION("\2", "\1") "t"), BYTES("\x0a\1a") } },
		  "changes twice" },
		{ { { "key", BYTES(REVISION("\3", "\0")),
		      BYTES(PUT("a", "\2", "\3", "\2", "x")) } },
		  "versions are missing" },
		{ { { "authUsers", BYTES("u"), BYTES("\x12\x3c$2a$15$" HASH) } }, "bcrypt cost" },
		{ { { "authUsers", BYTES("root\0x"), BYTES("") } }, "contains a NUL" },
		{ { { "authUsers", BYTES("u"), BYTES("\x1a\1r") } }, "user 'u'" },
		{ { { "auth", BYTES("authEnabled"), BYTES("\1") } }, "cannot enable" },
	};
	struct item large[] = { { "key", BYTES(REVISION("\2", "\0")), BYTES("") }, { NULL } };
	struct buf message = BUF_INIT(2 * LIMIT_KV_ENTRY_BYTES);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_refused(cases[i].items, cases[i].text);
	buf_add(&message, SPAN_LITERAL(PUT("a", "\2", "\2", "\1", "x")));
	flat_message_start_bytes(&message, 5, LIMIT_KV_ENTRY_BYTES + 1);
	buf_addf(&message, "%*s", LIMIT_KV_ENTRY_BYTES + 1, "");
	large[0].value = buf_span(&message);
	assert_refused(large, "more than 5 MiB");
	buf_release(&message);
}

static void test_kv_etcd__what_is_left_out_is_reported(void **state)
{
	static const struct item items[] = {
		{ "alarm", BYTES("\x08\1\x10\2"), BYTES("") },
		{ "lease", BYTES("\0\0\0\0\0\0\0\1"), BYTES("\x08\1\x10\x3c\x18\5") },
		{ "authUsers", BYTES("u"), BYTES("\x12\3bad") },
		/* The same key, once for reading and once for writing. */
		{ "authRoles", BYTES("r"), BYTES("\x12\3\x12\1k\x12\5\x08\1\x12\1k") },
		{ NULL },
	};
	struct kvs s = kvs_new();

	(void)state;
	assert_int_equal(import_items(&s, items), 0);
	assert_true(report.has_corrupt_alarm && !report.has_no_space_alarm && !report.has_hash);
	assert_int_equal(report.extended_leases, 1);
	assert_int_equal(report.invalid_passwords, 1);
	assert_int_equal(kv_auth_user(s.kv, SPAN_LITERAL("u"))->password.len, 0);
	assert_int_equal(kv_auth_role(s.kv, SPAN_LITERAL("r"))->permissions[0].access,
			 KV_ACCESS_BOTH);
	kvs_release(&s);
}

/* Export the store of s. If is_busy, overwrite, delete and compact between the steps. */
static struct buf export(struct kvs *s, bool is_busy)
{
	struct kv_etcd_export *e = kv_etcd_export_open(s->kv);
	struct buf file = BUF_INIT(1 << 26);
	uint64_t total = 0;

	assert_null(kv_etcd_export_open(s->kv));
	do {
		if (file.size > 0 && total == 0)
			total = file.size + kv_etcd_export_remaining(e);
		if (is_busy) {
			(void)kvs_delete(s, "k2", "k7");
			assert_int_equal(kvs_compact(s, kvs_put(s, "k1", "later")), KV_OK);
		}
	} while (kv_etcd_export_read(e, &file, 1 << 14));
	assert_true(total == 0 || file.size == total);
	kv_etcd_export_close(e);
	return file;
}

static void test_kv_etcd__an_export_shows_the_store_as_it_was_opened(void **state)
{
	struct kvs s = kvs_new(), copy = kvs_new();
	struct buf quiet, busy;
	struct kv_status status;
	char key[16];

	(void)state;
	for (int i = 0; i < 9000; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i * 7 % 3000);
		(void)kvs_put(&s, key, "value");
	}
	/* This leaves most of the compaction unfinished. */
	assert_int_equal(kvs_compact(&s, 6001), KV_OK);
	quiet = export(&s, false);
	busy = export(&s, true);
	assert_true(span_equal(buf_span(&quiet), buf_span(&busy)));
	assert_int_equal(import_file(&copy, &busy), 0);
	kv_status(copy.kv, &status);
	assert_int_equal(status.revision, 9001);
	assert_int_equal(status.version_count, 6000);
	busy = export(&copy, false);
	assert_true(span_equal(buf_span(&quiet), buf_span(&busy)));
	buf_release(&quiet);
	buf_release(&busy);
	kvs_release(&copy);
	kvs_release(&s);
}

static void test_kv_etcd__compacted_versions_of_one_revision_stay_distinct(void **state)
{
	static const struct item items[] = {
		{ "key", BYTES(REVISION("\2", "\0")), BYTES(PUT("b", "\2", "\2", "\1", "x")) },
		{ "key", BYTES(REVISION("\2", "\1")), BYTES(PUT("a", "\2", "\2", "\1", "y")) },
		{ "meta", BYTES("finishedCompactRev"), BYTES(REVISION("\5", "\0")) },
		{ NULL },
	};
	struct kvs s = kvs_new();
	struct buf file;

	(void)state;
	assert_int_equal(import_items(&s, items), 0);
	file = export(&s, false);
	assert_int_equal(import_file(&s, &file), 0);
	assert_string_equal(kvs_all(&s, 0), "a=y b=x");
	assert_int_equal(kvs_revision(&s), 5);
	kvs_release(&s);
}
