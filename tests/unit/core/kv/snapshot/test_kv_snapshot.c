/*
 * Tests for snapshots: equal states encode identically, the store stays writable while it is saved,
 * and corrupt snapshots are rejected. See test_kv_random.c for long randomized runs.
 */
#include "core/kv/snapshot/snapshot.h"

#include <errno.h>

#include "core/kv/snapshot/bump_revision.h"
#include "core/kv/compact.h"
#include "core/kv/lease.h"
#include "core/kv/request/limit.h"
#include "core/kv/state.h"
#include "core/kv/watch.h"

#include "unit/unit.h"

#include "unit/kvs.h"

enum {
	SAVED_MAX = 1 << 24
};

/* Create a store with keys, deletions, leases and a compaction. */
static struct kvs filled(void)
{
	struct kvs s = kvs_new();

	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, 7, 60), KV_OK);
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_GRANT, 8, 90), KV_OK);
	for (int i = 0; i < 50; i++) {
		char key[8];

		(void)snprintf(key, sizeof(key), "k%d", i % 20);
		(void)kvs_put(&s, key, "value");
	}
	(void)kvs_delete(&s, "k3", "k5");
	assert_int_equal(kvs_put_leased(&s, "k1", 7), KV_OK);
	assert_int_equal(kvs_compact(&s, 30), KV_OK);
	for (int i = 0; i < 15; i++)
		(void)kvs_put(&s, "watched", "x");
	return s;
}

static struct buf save(struct kv *kv, size_t piece)
{
	struct buf saved = BUF_INIT(SAVED_MAX);
	struct kv_snapshot *snapshot = kv_snapshot_open(kv);

	assert_non_null(snapshot);
	while (kv_snapshot_read(snapshot, &saved, piece))
		;
	kv_snapshot_close(snapshot);
	return saved;
}

static int restore(struct kv **kv, struct span saved, size_t piece, struct err *err)
{
	struct kv_restore *r = kv_restore_open(&(struct kv_restore_config){ 0 });
	int error = 0;

	while (saved.len > 0 && error == 0) {
		size_t size = piece < saved.len ? piece : saved.len;

		error = kv_restore_add(r, span_of(saved.data, size), err);
		saved = span_from(saved, size);
	}
	if (error == 0)
		error = kv_restore_end(r, kv, err);
	kv_restore_free(r);
	return error;
}

static void test_kv_snapshot__a_snapshot_round_trips(void **state)
{
	static const size_t pieces[] = { 1, 3, 4, 5, 100, SAVED_MAX };
	struct kvs s = filled();
	struct buf saved = save(s.kv, 1 << 20);

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(pieces); i++) {
		struct buf again;
		struct kv *kv;

		assert_int_equal(restore(&kv, buf_span(&saved), pieces[i], NULL), 0);
		assert_true(kv_hash(kv) == kv_hash(s.kv));
		assert_null(kv_check_invariants(kv));
		again = save(kv, pieces[i]);
		assert_true(span_equal(buf_span(&again), buf_span(&saved)));
		buf_release(&again);
		kv_free(kv);
	}
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__an_empty_store_can_be_saved(void **state)
{
	struct kv *kv = kv_new(), *restored;
	struct buf saved = save(kv, 1);

	(void)state;
	assert_int_equal(restore(&restored, buf_span(&saved), 1000, NULL), 0);
	assert_true(kv_hash(restored) == kv_hash(kv));
	kv_free(restored);
	kv_free(kv);
	buf_release(&saved);
}

static void test_kv_snapshot__a_snapshot_captures_the_state_when_it_was_opened(void **state)
{
	struct kvs s = filled();
	struct buf before = save(s.kv, SAVED_MAX), saved = BUF_INIT(SAVED_MAX);
	struct kv_snapshot *snapshot = kv_snapshot_open(s.kv);
	struct kv_status status;

	(void)state;
	/* Modify and compact the store between the chunks. */
	for (int i = 0; kv_snapshot_read(snapshot, &saved, 100); i++) {
		char key[8];

		(void)snprintf(key, sizeof(key), "k%d", 19 - i % 20);
		(void)kvs_put(&s, key, "later");
		(void)kvs_delete(&s, "k0", "k2");
		if (i % 3 == 0)
			assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
		(void)kvs_lease(&s, KV_ENTRY_LEASE_REVOKE, 7, 0); /* succeeds only the first time */
		assert_null(kv_check_invariants(s.kv));
	}
	kv_snapshot_close(snapshot);
	assert_true(span_equal(buf_span(&saved), buf_span(&before)));
	assert_null(kv_check_invariants(s.kv));
	kv_status(s.kv, &status);
	assert_int_equal(status.scrub_left, 0);
	buf_release(&before);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__only_one_can_be_open_and_it_may_be_abandoned(void **state)
{
	struct kvs s = filled();
	struct kv_snapshot *snapshot = kv_snapshot_open(s.kv);

	(void)state;
	assert_null(kv_snapshot_open(s.kv));
	(void)kvs_delete(&s, "a", "z");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	kv_snapshot_close(snapshot);
	kv_snapshot_close(NULL);
	snapshot = kv_snapshot_open(s.kv);
	assert_non_null(snapshot);
	kv_snapshot_close(snapshot);
	kvs_release(&s);
}

static void test_kv_snapshot__an_unfinished_compaction_resumes_after_a_restore(void **state)
{
	struct kvs s = kvs_new(), t = kvs_new();
	struct kv_status status;
	struct buf saved;

	(void)state;
	for (int i = 0; i < 2 * LIMIT_KV_SCRUB_STEP; i++)
		(void)kvs_put(&s, i % 3 == 0 ? "a" : "b", "v");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	saved = save(s.kv, SAVED_MAX);
	kv_free(t.kv);
	assert_int_equal(restore(&t.kv, buf_span(&saved), SAVED_MAX, NULL), 0);
	t.index = s.index;
	kv_status(t.kv, &status);
	assert_int_equal(status.scrub_left, LIMIT_KV_SCRUB_STEP);
	for (int i = 0; i < 3; i++) {
		(void)kvs_put(&s, "c", "v");
		(void)kvs_put(&t, "c", "v");
		assert_true(kv_hash(s.kv) == kv_hash(t.kv));
	}
	kv_status(t.kv, &status);
	assert_int_equal(status.scrub_left, 0);
	buf_release(&saved);
	kvs_release(&s);
	kvs_release(&t);
}

static void test_kv_snapshot__tombstones_of_the_previous_compaction_are_restored(void **state)
{
	struct kvs s = kvs_new();
	struct buf saved;
	struct kv *kv;
	char key[16];

	(void)state;
	for (int i = 0; i <= LIMIT_KV_SCRUB_STEP; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i);
		(void)kvs_put(&s, key, "v");
	}
	(void)kvs_delete(&s, "k", "l");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	for (int i = 0; i < 2; i++) /* these entries finish the first compaction */
		(void)kvs_put(&s, "other", "v");
	assert_int_equal(kvs_compact(&s, kvs_revision(&s)), KV_OK);
	saved = save(s.kv, SAVED_MAX);
	assert_int_equal(restore(&kv, buf_span(&saved), SAVED_MAX, NULL), 0);
	assert_true(kv_hash(kv) == kv_hash(s.kv));
	kv_free(kv);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__a_restore_keeps_the_watch_history(void **state)
{
	struct kvs s = filled(), t = kvs_new();
	struct kv_watch w = { .keys = { SPAN_LITERAL("watched"), SPAN_LITERAL("") },
			      .next_revision = 30 };
	struct kv_events events;
	struct buf saved = save(s.kv, SAVED_MAX);

	(void)state;
	kv_free(t.kv);
	assert_int_equal(restore(&t.kv, buf_span(&saved), SAVED_MAX, NULL), 0);
	kv_events_init(&events);
	assert_int_equal(kv_watch_read(t.kv, &w, &events), KV_OK);
	assert_int_equal(events.count, 15);
	kv_events_release(&events);
	buf_release(&saved);
	kvs_release(&s);
	kvs_release(&t);
}

static void test_kv_snapshot__every_truncation_is_rejected(void **state)
{
	struct kvs s = filled();
	struct buf saved = save(s.kv, SAVED_MAX);
	struct err err;
	struct kv *kv;

	(void)state;
	for (size_t size = 0; size < saved.size; size++)
		assert_int_equal(restore(&kv, span_of(saved.data, size), 512, &err), -EBADMSG);
	assert_string_equal(err.text, "invalid snapshot: unexpected end of data");
	buf_add_char(&saved, '\0');
	assert_int_equal(restore(&kv, buf_span(&saved), 512, &err), -EBADMSG);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__every_corrupt_byte_is_rejected(void **state)
{
	struct kvs s = filled();
	struct buf saved = save(s.kv, SAVED_MAX);
	struct err err = { .text = "" };
	struct kv *kv;

	(void)state;
	for (size_t at = 0; at < saved.size; at += unit_is_few() ? 61 : 1)
		for (unsigned bit = 0; bit < 8; bit += 3) {
			saved.data[at] = (char)(saved.data[at] ^ 1 << bit);
			assert_int_equal(restore(&kv, buf_span(&saved), 4096, &err), -EBADMSG);
			assert_true(err.text[0] != '\0');
			saved.data[at] = (char)(saved.data[at] ^ 1 << bit);
		}
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__the_largest_value_fits(void **state)
{
	enum {
		SIZE = LIMIT_KV_ENTRY_BYTES - 45
	};
	struct kvs s = kvs_new();
	char *bytes = calloc(1, SIZE);
	struct kv_op op = { .type = KV_OP_PUT,
			    .put = { .key = SPAN_LITERAL("k"), .value = span_of(bytes, SIZE) } };
	struct buf saved = BUF_INIT(10 + KV_SNAPSHOT_ROOM_BYTES);
	struct kv_snapshot *snapshot;
	struct kv *kv;

	(void)state;
	assert_int_equal(kvs_op(&s, op), KV_OK);
	snapshot = kv_snapshot_open(s.kv);
	while (kv_snapshot_read(snapshot, &saved, 10))
		;
	kv_snapshot_close(snapshot);
	assert_int_equal(restore(&kv, buf_span(&saved), 1000, NULL), 0);
	kv_free(kv);
	free(bytes);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__a_revision_bump_hides_old_revisions_and_keeps_leases(void **state)
{
	struct kvs s = filled();
	struct buf saved = save(s.kv, SAVED_MAX);
	struct kv_range range = { .keys.key = SPAN_LITERAL("k1"), .revision = kvs_revision(&s) };
	struct kv_status status;
	struct kv *kv;

	(void)state;
	assert_int_equal(restore(&kv, buf_span(&saved), SAVED_MAX, NULL), 0);
	kv_bump_revision(kv, 1000000000, 0);
	kv_status(kv, &status);
	assert_true(status.revision >= kvs_revision(&s) + 1000000000);
	assert_int_equal(status.lease_count, 2);
	assert_null(kv_check_invariants(kv));
	assert_int_equal(kv_range(kv, &range, &s.reply), KV_ERR_COMPACTED);
	range.revision = 0;
	assert_int_equal(kv_range(kv, &range, &s.reply), KV_OK);
	assert_int_equal(s.reply.item_count, 1);
	kv_free(kv);
	buf_release(&saved);
	kvs_release(&s);
}

static void test_kv_snapshot__a_restored_store_can_be_saved_too(void **state)
{
	struct kvs old = kvs_new(), young;
	struct buf saved;
	struct kv *again;
	char key[16];

	(void)state;
	/*
	 * Make more changes than one entry can scrub, none of them in the restored store's
	 * revision.
	 */
	for (int i = 0; i < 3 * LIMIT_KV_SCRUB_STEP; i++) {
		(void)snprintf(key, sizeof(key), "k%d", i % 100);
		(void)kvs_put(&old, key, "value");
	}
	saved = save(old.kv, SAVED_MAX);
	young = kvs_new();
	kv_free(young.kv);
	assert_int_equal(restore(&young.kv, buf_span(&saved), SAVED_MAX, NULL), 0);
	kv_bump_revision(young.kv, 1000000000, 0);
	young.index = old.index + 100;
	for (int i = 0; i < 3; i++) {
		assert_null(kv_check_invariants(young.kv));
		buf_release(&saved);
		saved = save(young.kv, SAVED_MAX);
		assert_int_equal(restore(&again, buf_span(&saved), 1000, NULL), 0);
		assert_int_equal(kv_hash(again), kv_hash(young.kv));
		kv_free(again);
		(void)kvs_put(&young, "k1", "new");
	}
	buf_release(&saved);
	kvs_release(&old);
	kvs_release(&young);
}

static void tick(struct kvs *s, uint64_t seen)
{
	assert_int_equal(kvs_apply(s, (struct kv_entry){ .type = KV_ENTRY_TICK, .ticks = seen }),
			 KV_OK);
}

static uint64_t age_s(const struct kv *kv, uint64_t lease)
{
	return kv_lease_min_age_s(kv, kv_lease_find(kv, lease));
}

static void test_kv_snapshot__the_proven_ages_of_leases_are_kept(void **state)
{
	struct kvs s = filled();
	const uint64_t revision = kvs_revision(&s);
	struct buf saved;
	struct kv *copy;
	struct err err;

	(void)state;
	tick(&s, 0);
	tick(&s, 0); /* a second leader proposed the same tick */
	tick(&s, 5);
	assert_int_equal(age_s(s.kv, 7), 0); /* the first tick proves nothing */
	assert_int_equal(kvs_lease(&s, KV_ENTRY_LEASE_RENEW, 8, 0), KV_OK);
	tick(&s, 1);
	tick(&s, 2);
	assert_int_equal(kvs_revision(&s), revision);
	saved = save(s.kv, 100);
	assert_int_equal(restore(&copy, buf_span(&saved), 100, &err), 0);
	assert_int_equal(kv_hash(copy), kv_hash(s.kv));
	assert_int_equal(age_s(copy, 7), 2 * KV_TICK_S);
	assert_int_equal(age_s(copy, 8), KV_TICK_S);
	kv_lease_reset_ages(copy);
	assert_int_equal(age_s(copy, 7), 0);
	assert_null(kv_check_invariants(copy));
	assert_int_not_equal(kv_hash(copy), kv_hash(s.kv));
	kv_free(copy);
	buf_release(&saved);
	kvs_release(&s);
}

/* Grant, renew or revoke one of 64 leases, which include the lowest and the highest ID. */
static void change_a_lease(struct kvs *s, uint64_t *random)
{
	static const enum kv_entry_type types[] = { KV_ENTRY_LEASE_GRANT, KV_ENTRY_LEASE_RENEW,
						    KV_ENTRY_LEASE_REVOKE };
	uint64_t id = unit_below(random, 64);

	(void)kvs_lease(s, types[unit_below(random, ARRAY_COUNT(types))], id == 0 ? UINT64_MAX : id,
			1 + unit_below(random, 1000));
}

static void test_kv_snapshot__leases_are_saved_as_they_were_at_the_opening(void **state)
{
	uint64_t random = unit_seed(1);
	struct kvs s = filled();

	(void)state;
	for (size_t round = 0; round < 300; round++) {
		struct buf before = save(s.kv, SAVED_MAX), saved = BUF_INIT(SAVED_MAX);
		struct kv_snapshot *snapshot = kv_snapshot_open(s.kv);
		const bool is_abandoned = round % 7 == 0;
		bool has_more = true;

		for (int piece = 0; has_more && (piece < 5 || !is_abandoned); piece++) {
			for (size_t i = unit_below(&random, 1 + round % 30); i > 0; i--)
				change_a_lease(&s, &random);
			has_more = kv_snapshot_read(snapshot, &saved, 40);
		}
		kv_snapshot_close(snapshot);
		assert_true(is_abandoned || span_equal(buf_span(&saved), buf_span(&before)));
		buf_release(&before);
		buf_release(&saved);
	}
	kvs_release(&s);
}

/* Return a store whose snapshot has just been closed, after all of `count` keys were compacted. */
static struct kvs with_hidden_keys(size_t count)
{
	struct kvs s = kvs_new();
	struct kv_snapshot *snapshot;
	char key[16];

	for (size_t i = 0; i < count; i++) {
		(void)snprintf(key, sizeof(key), "k%zu", i);
		(void)kvs_put(&s, key, "value");
	}
	snapshot = kv_snapshot_open(s.kv);
	(void)kvs_delete(&s, "k", "l");
	assert_int_equal(kvs_compact(&s, kvs_put(&s, "last", "value")), KV_OK);
	while (kv_scrub_left(s.kv) > 0)
		(void)kvs_apply(&s, (struct kv_entry){ .type = KV_ENTRY_NOOP });
	kv_snapshot_close(snapshot);
	return s;
}

static void test_kv_snapshot__the_keys_that_it_has_retained_are_freed_in_steps(void **state)
{
	const size_t count = 8 * LIMIT_KV_SCRUB_STEP;
	struct kvs s = with_hidden_keys(count);
	struct kv *copy;
	struct buf saved;

	(void)state;
	assert_int_equal(s.kv->keys.count, 1 + count - LIMIT_KV_SCRUB_STEP);
	/* A key whose old versions are still hidden can be written and compacted again. */
	for (int i = 0; i < 2; i++) {
		assert_int_equal(kvs_compact(&s, kvs_put(&s, "k0", "again")), KV_OK);
		assert_null(kv_check_invariants(s.kv));
	}
	assert_int_equal(s.kv->keys.count, 2);
	kvs_release(&s);
	/* The next snapshot must not contain them, and the store may be freed before they are. */
	s = with_hidden_keys(count);
	saved = save(s.kv, SAVED_MAX);
	assert_int_equal(restore(&copy, buf_span(&saved), SAVED_MAX, NULL), 0);
	assert_int_equal(copy->keys.count, 1);
	kv_free(copy);
	buf_release(&saved);
	kvs_release(&s);
	s = with_hidden_keys(count);
	kvs_release(&s);
}
