/*
 * The interface that each store backend implements. Private to lib/client. A backend embeds struct
 * store and struct store_watch as the first members of its own structs.
 */
#ifndef CLIENT_BACKEND_H
#define CLIENT_BACKEND_H

#include "cli/wait_notice.h"
#include "client/namespace.h"
#include "client/store.h"

/*
 * Each member implements the store_ function of that name in client/store.h, except that `end`
 * implements store_free.
 */
struct store_backend {
	void (*end)(struct store *s);
	enum store_result (*run)(struct store *s, const struct kv_program *program,
				 struct kv_reply *reply, struct err *err);
	enum store_result (*lease_grant)(struct store *s, enum store_owner owner, uint64_t *ttl_s,
					 uint64_t *lease_out, struct err *err);
	enum store_result (*lease_renew)(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
					 struct err *err);
	enum store_result (*lease_revoke)(struct store *s, uint64_t lease, struct err *err);
	enum store_result (*lease_remaining)(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
					     uint64_t *left_s_out, struct err *err);
	enum store_result (*compact)(struct store *s, uint64_t revision, struct err *err);
	enum store_result (*raise_revision)(struct store *s, uint64_t revision, struct err *err);
	/* *out is zeroed before the call. */
	enum store_result (*inspect)(struct store *s, struct store_info *out, struct err *err);
	/* NULL if the store needs no recovery period. */
	enum store_result (*set_failover_wait)(struct store *s, uint64_t wait_s, struct err *err);
	/* Required if set_failover_wait is set. */
	enum store_result (*end_recovery)(struct store *s, uint64_t left_s, uint64_t revision,
					  struct err *err);
	/* NULL if the store records no loss. See store_loss_accept. */
	enum store_result (*accept_loss)(struct store *s, struct err *err);
	/* Required if set_failover_wait is set. */
	enum store_result (*lease_confirm)(struct store *s, uint64_t lease, bool renews,
					   bool *is_held_out, struct err *err);
	enum store_result (*watch_open)(struct store *s, const struct store_watch_options *options,
					struct store_watch **out, struct err *err);
	enum store_result (*watch_next)(struct store_watch *w, uint64_t timeout_ms,
					struct store_events *out, struct err *err);
	void (*watch_free)(struct store_watch *w);
	void (*wake_on)(struct store *s, int fd); /* NULL if setting wake_fd is enough */
	void (*set_liveness)(struct store *s, int fd); /* NULL if it cannot observe processes */
	/* See client/store_space.h. Both are NULL if a server manages the space. */
	bool (*make_room)(struct store *s);
	enum store_result (*shrink)(struct store *s, struct err *err);
};

struct store {
	const struct store_backend *backend;
	char prefix[NAMESPACE_PREFIX_BYTES]; /* set by store_set_key_prefix */
	struct arena events; /* the latest events of a watch, without the prefix */
	bool may_be_stale; /* see struct store_settings */
	/*
	 * The failover wait is fixed, and also delays the first use. A lease is stored only with
	 * its first key, and no lease survives the start of a recovery period.
	 */
	bool is_kubernetes;
	int wake_fd; /* set by store_wake_on; -1: none */
	uint64_t wait_end_ms; /* set by store_set_wait; 0: report an outage immediately */
	bool waits_for_recovery; /* set by store_wait_for_recovery */
	bool is_waiting, has_reported_wait;
	struct wait_notice notice; /* valid if is_waiting */
	bool has_responded; /* a backend sets this if a response gives STORE_UNAVAILABLE */
	uint64_t recovery_end_ms; /* set by the backend; see store_recovery_ms */
	char loss[STORE_WARNING_BYTES]; /* set by the backend: why data may be missing, or empty */
	char label[200]; /* for messages: the start of its URL, without a password */
	char *shown_url; /* of a database, without its namespace and password */
};

struct store_watch {
	struct store *store;
};

#endif
