/*
 * Advances the revision of a store that is restored from a backup, and compacts its history, so
 * that clients of the old cluster cannot mistake new revisions for those they have seen.
 *
 * The compaction is applied in the form of ordinary log entries, which preserves the store's
 * invariants.
 */
#include "core/kv/snapshot/bump_revision.h"

#include "base/assert.h"
#include "base/num.h"
#include "codec/wire.h"
#include "core/kv/clock_revision.h"
#include "core/kv/compact.h"
#include "core/kv/state.h"

#include "base/banned.h"

enum {
	ENTRY_BYTES = 256 /* enough for an entry without a program */
};

static void apply(struct kv *kv, const struct kv_entry *entry, struct kv_reply *reply)
{
	char room[ENTRY_BYTES];
	struct wire_writer w = wire_writer(room, sizeof(room));
	int r;

	kv_entry_encode(entry, &w);
	r = wire_end(&w);
	assert(r == 0);
	kv_apply(kv, kv->applied_index + 1, span_of(room, w.used), reply);
	assert(reply->error == KV_OK);
}

/*
 * Return the amount to add to the revision. It includes the age of the snapshot, so that a later
 * restore gets a higher revision even if the store is ahead of the clock.
 */
static uint64_t bump_of(const struct kv *kv, uint64_t bump_min, uint64_t now)
{
	uint64_t then = kv_clock_revision(kv->time_ms);
	uint64_t age = kv->time_ms > 0 && now > then ? now - then : 0;
	uint64_t gap = now > kv->revision ? now - kv->revision : 0;

	return num_max(bump_min + age, gap);
}

void kv_bump_revision(struct kv *kv, uint64_t bump_min, uint64_t clock_revision)
{
	struct kv_entry compaction = { .type = KV_ENTRY_COMPACT, .is_automatic = true };
	struct kv_reply reply;

	assert(bump_min > 0);
	kv_reply_init(&reply);
	kv->revision += bump_of(kv, bump_min, clock_revision);
	compaction.revision = kv->revision;
	apply(kv, &compaction, &reply);
	/*
	 * No watch may resume from an earlier revision, because any key may have had changes that
	 * the backup lacks.
	 */
	kv_set_watch_floor(kv, kv->revision);
	/* Finish the compaction, so that the change queue has no gap where the revision jumped. */
	while (kv_scrub_left(kv) > 0)
		apply(kv, &(struct kv_entry){ .type = KV_ENTRY_NOOP }, &reply);
	kv_reply_release(&reply);
}
