/*
 * Checks that every snapshot a member takes also works as a backup.
 *
 * The check adds users to the saved store, saves and restores it with a revision bump, and verifies
 * that the result serves requests. The store's own entries, lease expiry and compaction, carry no
 * user and must succeed although authentication is enabled.
 */
#include <stdlib.h>

#include "base/array.h"
#include "codec/wire_buf.h"
#include "core/kv/snapshot/bump_revision.h"
#include "core/kv/lease.h"
#include "sim/consensus/sim.h"

enum {
	BUMP = 1000000
};

static const struct span root = { "root", 4 };

static struct kv *restore(struct sim *s, struct span bytes, uint64_t bump)
{
	struct kv_restore *r = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct err err = { .text = "" };
	struct kv *kv = NULL;

	if (kv_restore_add(r, bytes, &err) < 0 || kv_restore_end(r, &kv, &err) < 0)
		sim_fail(s, "backup: it cannot be read: %s", err.text);
	else if (bump > 0)
		kv_bump_revision(kv, bump, 0);
	kv_restore_free(r);
	return kv;
}

static void apply(struct sim *s, struct kv *kv, const struct kv_entry *entry, const char *what)
{
	struct kv_status status;
	struct wire_writer w;

	kv_status(kv, &status);
	buf_reset(&s->scratch);
	w = wire_buf(&s->scratch);
	kv_entry_encode(entry, &w);
	if (wire_end(&w) < 0)
		abort();
	kv_apply(kv, status.applied_index + 1, buf_span(&s->scratch), &s->reply);
	if (s->reply.error != KV_OK)
		sim_fail(s, "backup: to %s: %s", what, kv_error_text(s->reply.error));
}

static void add_users(struct sim *s, struct kv *kv)
{
	static const struct kv_auth_change changes[] = {
		{ .op = KV_AUTH_ROLE_ADD, .role = { "root", 4 } },
		{ .op = KV_AUTH_USER_ADD, .user = { "root", 4 } },
		{ .op = KV_AUTH_USER_GRANT, .user = { "root", 4 }, .role = { "root", 4 } },
		{ .op = KV_AUTH_USER_ADD, .user = { "guest", 5 } },
		{ .op = KV_AUTH_ENABLE, .secret = { "secret", 6 } },
	};

	for (size_t i = 0; i < ARRAY_COUNT(changes); i++)
		apply(s, kv, &(struct kv_entry){ .type = KV_ENTRY_AUTH, .auth = changes[i] },
		      "add a user");
	apply(s, kv, &(struct kv_entry){ .type = KV_ENTRY_LIMIT, .work_max = 1 << 20 },
	      "limit work");
	apply(s, kv,
	      &(struct kv_entry){ .type = KV_ENTRY_LEASE_GRANT,
				  .caller.user = { "guest", 5 },
				  .lease = UINT64_MAX,
				  .ttl_s = 60 },
	      "grant a lease");
}

static void put(struct sim *s, struct kv *kv)
{
	struct kv_entry entry = { .type = KV_ENTRY_WRITE, .caller.user = root };

	kv_program_add_op(&entry.program,
			  (struct kv_op){ .type = KV_OP_PUT, .put = { .key = op_key(0) } });
	apply(s, kv, &entry, "put a key");
	kv_program_release(&entry.program);
}

/*
 * A watch from before the restore must be cancelled, or it would mistake new changes for the ones
 * that it missed.
 */
static void check_watch(struct sim *s, const struct kv *kv)
{
	struct kv_watch old = { .keys = { .key = op_key(0) }, .next_revision = 1 };
	struct kv_watch now = { .keys = old.keys, .next_revision = s->reply.revision };

	if (kv_watch_read(kv, &old, &s->events_read) != KV_ERR_COMPACTED)
		sim_fail(s, "backup: an old watch is not told");
	if (kv_watch_read(kv, &now, &s->events_read) != KV_OK || s->events_read.count != 1)
		sim_fail(s, "backup: a new watch does not see the last change");
}

static void serve(struct sim *s, struct kv *kv, uint64_t lease_count)
{
	const struct kv_lease *lease;
	struct kv_status status;

	kv_status(kv, &status);
	if (status.lease_count != lease_count)
		sim_fail(s, "backup: it has %llu leases of %llu",
			 (unsigned long long)status.lease_count, (unsigned long long)lease_count);
	put(s, kv);
	check_watch(s, kv);
	while ((lease = kv_lease_first(kv)) != NULL && s->failure[0] == '\0') {
		s->stats.restored_leases++;
		apply(s, kv,
		      &(struct kv_entry){ .type = KV_ENTRY_LEASE_EXPIRE,
					  .lease = lease->id,
					  .renewal = lease->renewal },
		      "end a lease");
	}
	apply(s, kv, &(struct kv_entry){ .type = KV_ENTRY_COMPACT, .revision = s->reply.revision },
	      "compact");
	put(s, kv);
	if (kv_check_invariants(kv) != NULL)
		sim_fail(s, "backup: %s", kv_check_invariants(kv));
}

void backup_check(struct sim *s, const struct sim_snapshot *saved)
{
	struct kv *kv = restore(s, span_of(saved->bytes, saved->size), 0), *restored = NULL;
	struct buf bytes = BUF_INIT(64 << 20);
	struct kv_snapshot *snapshot;
	struct kv_status status;

	if (kv != NULL) {
		add_users(s, kv);
		kv_status(kv, &status);
		snapshot = kv_snapshot_open(kv);
		while (kv_snapshot_read(snapshot, &bytes, 1 << 20))
			;
		kv_snapshot_close(snapshot);
		restored = restore(s, buf_span(&bytes), BUMP);
	}
	if (restored != NULL)
		serve(s, restored, status.lease_count);
	kv_free(kv);
	kv_free(restored);
	buf_release(&bytes);
}
