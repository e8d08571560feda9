/*
 * Declarations shared by the two modules of the local: backend. Private to lib/client.
 */
#ifndef CLIENT_LOCAL_LOCAL_STORE_H
#define CLIENT_LOCAL_LOCAL_STORE_H

#include "client/backend.h"
#include "client/local/local_state.h"

struct local_store {
	struct store store;
	struct local_state state;
	/* The lease most recently granted with the owner STORE_PROCESS or STORE_HOST; 0: none. */
	uint64_t own_lease;
	enum store_owner owner; /* owner of own_lease */
	struct kv_entry grant; /* a grant deferred until the next write; lease 0: none */
};

/*
 * Open the store in the file at path. timeout_ms limits how long a write waits for other writers.
 * With may_replace, a lost file is replaced by a new store; see struct store_settings.
 *
 * Return 0 or a negative errno. The caller frees *out with store_free.
 */
int local_store_open(struct store **out, const char *path, uint64_t timeout_ms, bool may_replace,
		     struct err *err) __attribute__((warn_unused_result));

/*
 * Convert the negative errno of an operation that committed nothing. Return STORE_FULL for -ENOSPC,
 * STORE_LOST for -ESTALE and -EBADMSG, and otherwise STORE_UNAVAILABLE.
 */
enum store_result local_store_failure(int error);

/* Implement store_watch_open, store_watch_next and store_watch_free for this backend. */
enum store_result local_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err);
enum store_result local_watch_next(struct store_watch *watch, uint64_t timeout_ms,
				   struct store_events *out, struct err *err);
void local_watch_free(struct store_watch *watch);

#endif
