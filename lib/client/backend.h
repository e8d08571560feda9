/*
 * What each kind of store implements. Only for the modules behind client/store.h. A backend embeds
 * struct store, and struct store_watch, as the first member of its own struct.
 */
#ifndef CLIENT_BACKEND_H
#define CLIENT_BACKEND_H

#include "client/store.h"

struct store_backend {
	void (*end)(struct store *s);
	enum store_result (*run)(struct store *s, const struct kv_program *program,
				 struct kv_reply *reply, struct err *err);
	enum store_result (*lease_grant)(struct store *s, uint64_t *ttl_s, uint64_t *lease_out,
					 struct err *err);
	enum store_result (*lease_renew)(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
					 struct err *err);
	enum store_result (*lease_revoke)(struct store *s, uint64_t lease, struct err *err);
	enum store_result (*compact)(struct store *s, uint64_t revision, struct err *err);
	enum store_result (*watch_open)(struct store *s, const struct store_watch_options *options,
					struct store_watch **out, struct err *err);
	enum store_result (*watch_next)(struct store_watch *w, uint64_t timeout_ms,
					struct store_events *out, struct err *err);
	void (*watch_free)(struct store_watch *w);
	void (*wake_on)(struct store *s, int fd); /* NULL: wake_fd is all it needs */
	void (*require)(struct store *s, uint64_t cluster); /* NULL: it is of none */
	void (*set_liveness)(struct store *s, int fd); /* NULL: it cannot see processes */
};

struct store {
	const struct store_backend *backend;
	bool may_be_stale;
	enum store_owner owner; /* of new leases */
	int wake_fd; /* -1: none */
	uint64_t wait_end_ms; /* set by store_set_wait; 0: an outage is reported at once */
	bool has_reported_wait;
};

struct store_watch {
	struct store *store;
};

#endif
