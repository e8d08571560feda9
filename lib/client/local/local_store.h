/*
 * Opens a local: store, which is a file shared by the processes of one host. This header also has
 * the declarations that local_store.c shares with local_watch.c and local_space.c. Private to
 * lib/client.
 */
#ifndef CLIENT_LOCAL_LOCAL_STORE_H
#define CLIENT_LOCAL_LOCAL_STORE_H

#include <stddef.h>

#include "base/assert.h"
#include "client/backend.h"
#include "client/local/local_leases.h"
#include "client/local/local_state.h"

/* A lease that this handle has granted, and that is ephemeral or not yet written. */
struct local_grant {
	struct local_lease lease;
	bool is_written;
};

struct local_store {
	struct store store;
	struct local_state state;
	struct local_leases leases;
	struct local_grant *grants;
	size_t grant_count, grant_cap;
	uint64_t turn_end_ms; /* when a series of deletions must pause; 0 before the first */
};

static_assert(offsetof(struct local_store, store) == 0, "the two are cast to each other");

/*
 * Open the store in the file at path. timeout_ms limits how long a write waits for other writers.
 * With may_replace, a lost file is replaced by a new store; see struct store_settings.
 *
 * Return 0 or a negative errno. The caller frees *out with store_free.
 */
[[nodiscard]] int local_store_open(struct store **out, const char *path, uint64_t timeout_ms,
				   bool may_replace, struct err *err);

/* Return this handle's grant of a lease, or NULL. */
struct local_grant *local_store_find_grant(const struct local_store *l, uint64_t lease);

/*
 * Delete the history that is compacted or has expired, and all changes up to `revision`, which is 0
 * or a revision that the store has reached.
 */
enum store_result local_space_trim(struct local_store *l, uint64_t revision, struct err *err);

/* Implement store_make_room and store_shrink for this backend. */
bool local_space_make_room(struct store *s);
enum store_result local_space_shrink(struct store *s, struct err *err);

/* Implement store_watch_open, store_watch_next and store_watch_free for this backend. */
enum store_result local_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err);
enum store_result local_watch_next(struct store_watch *watch, uint64_t timeout_ms,
				   struct store_events *out, struct err *err);
void local_watch_free(struct store_watch *watch);

#endif
