/*
 * The client interface to a store: keys with revisions, transactions, leases and watches. A store
 * is identified by its URL:
 *
 *	http://h1:2379,h2:2379	servers of the etcd v3 JSON API (also https://)
 *	local:PATH		a file shared by the processes of this host
 *	postgres://HOST/DB	a PostgreSQL database (also postgresql://)
 *	redis://HOST		a Redis or Valkey server (also rediss://)
 *
 * Each of them may have the parameter namespace=NAME; see client/namespace.h.
 *
 * Requests and replies use the types of core/kv:
 *
 *	store_open(&s, url, 5000, &err);
 *	op = (struct kv_op){ .type = KV_OP_PUT, .put = { .key = k, .value = v } };
 *	result = store_run_op(s, op, &reply, &err);
 *	if (result != STORE_DONE)
 *		return store_exit(result);
 *
 * Each request is limited by the timeout passed to store_open, unless store_set_wait extends it. A
 * request is retried, possibly on another server, only if that cannot apply it twice. After any
 * result other than STORE_DONE, err describes the reason.
 */
#ifndef CLIENT_STORE_H
#define CLIENT_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "core/kv/program.h"
#include "core/kv/reply.h"
#include "core/kv/watch.h"

struct store;

enum store_result {
	STORE_DONE,
	STORE_REFUSED, /* the store rejected the request; no effect */
	STORE_DENIED, /* authentication or authorization failed */
	STORE_FULL, /* the store's disk or memory is full; no effect */
	STORE_LOST, /* the local files are missing or corrupt; their locks are lost */
	STORE_UNAVAILABLE, /* no server accepted the request, or a read timed out; no effect */
	STORE_UNKNOWN /* the request may have taken effect, or may still do so */
};

/*
 * Return the exit status for result: 0 for DONE, 1 for REFUSED, 77 for DENIED, 74 for FULL and
 * LOST, 69 for UNAVAILABLE, and 120 for UNKNOWN.
 */
enum exit_code store_exit(enum store_result result);

void store_free(struct store *s); /* s may be NULL */

/*
 * Confine later requests to the keys that start with prefix, which is that of a namespace or empty.
 * The prefix is copied. No watch may be open.
 */
void store_set_key_prefix(struct store *s, struct span prefix);

/* Return that prefix, which is empty if the store has no namespace. */
struct span store_key_prefix(const struct store *s);

/*
 * Interrupt waits whenever fd is readable, for callers that also wait for other events. An
 * interrupted request returns STORE_UNKNOWN or STORE_UNAVAILABLE. Pass -1 to turn this off.
 */
void store_wake_on(struct store *s, int fd);

/*
 * Wait for an unavailable store until wait_ms from now: store_run, store_lease_grant and
 * store_watch_open retry instead of returning STORE_UNAVAILABLE, which is safe because the request
 * had no effect. The retries stop early when the descriptor of store_wake_on is readable, or when a
 * blocked SIGTERM, SIGINT or SIGHUP is pending. The wait is reported once if standard error is a
 * terminal, if the store is recovering, or if wait_ms is UINT64_MAX, which means no limit.
 */
void store_set_wait(struct store *s, uint64_t wait_ms);

/* Extend that wait to the end of any recovery period, until the next call of store_set_wait. */
void store_wait_for_recovery(struct store *s);

/* Return whether a server has responded, if only to say that it is busy or recovering. */
bool store_has_responded(const struct store *s);

/*
 * Run a program. The caller initializes reply with kv_reply_init. On STORE_DONE, reply is filled,
 * and its items are valid until the next call on the store. On STORE_REFUSED, reply->error is the
 * reason, or KV_OK if core/kv has no code for it.
 *
 * The count of a range with a limit may be too low if has_more is set, because a store need not
 * count the keys that it does not return. With is_count_only, the count is exact.
 */
enum store_result store_run(struct store *s, const struct kv_program *program,
			    struct kv_reply *reply, struct err *err);

/* Run a single operation, like store_run. */
enum store_result store_run_op(struct store *s, struct kv_op op, struct kv_reply *reply,
			       struct err *err);

/*
 * Return the range of all keys that start with prefix; an empty prefix matches every key. The end
 * of the range is appended to b, which must have room for prefix.len more bytes. The result points
 * into prefix and b.
 */
struct kv_keys store_prefix(struct span prefix, struct buf *b);

/*
 * The owner of a lease. A local store revokes a lease when its owner terminates for any reason;
 * other stores only let it expire. Those of STORE_HOST and STORE_PROCESS are not synced to disk.
 */
enum store_owner {
	STORE_NOBODY, /* the lease ends only by expiry or revocation */
	STORE_KEYS, /* the keys written next; the grant is deferred until that write */
	STORE_HOLDER, /* like STORE_KEYS, for a held lock: the failover wait limits the TTL */
	STORE_HOST, /* this host: the lease outlives the process */
	STORE_PROCESS /* this process and those that share its store_set_liveness descriptor */
};

/*
 * Grant a lease for *ttl_s seconds, and update *ttl_s, because the store may grant more. The store
 * deletes a lease's keys if the lease is not renewed within its TTL. See client/recipes/lease.h for
 * keeping a lease alive.
 */
enum store_result store_lease_grant(struct store *s, enum store_owner owner, uint64_t *ttl_s,
				    uint64_t *lease_out, struct err *err);

/*
 * Use a descriptor from store_options_liveness to show that this process is alive. The caller keeps
 * ownership of fd. A negative fd is ignored. This is not a setting of store_open_with, because the
 * descriptor of a new store does not exist until the store has been opened.
 */
void store_set_liveness(struct store *s, int fd);

/* Renew a lease. *ttl_s_out is its new TTL in seconds, or 0 if the lease does not exist. */
enum store_result store_lease_renew(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				    struct err *err);

/*
 * Confirm that the lease of a lock has not lapsed, and renew it if renews is set. This is for a
 * caller that has just read the lease's key, but has no deadline of its own.
 *
 * *is_held_out is false if the lease is gone. A failover can bring back an expired lease, so one
 * that is past its deadline in a recovery period gives STORE_UNAVAILABLE; see store_recovery_ms.
 */
enum store_result store_lease_confirm(struct store *s, uint64_t lease, bool renews,
				      bool *is_held_out, struct err *err);

/*
 * Revoke a lease and delete its keys. Return STORE_REFUSED if the lease does not exist, which can
 * also mean that this call revoked it and then retried after a lost response.
 */
enum store_result store_lease_revoke(struct store *s, uint64_t lease, struct err *err);

/*
 * Return a lease's TTL and the time until it expires, in seconds, without renewing it. Return
 * STORE_REFUSED if the lease does not exist.
 */
enum store_result store_lease_remaining(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
					uint64_t *left_s_out, struct err *err);

/* Discard the values that were superseded before revision. */
enum store_result store_compact(struct store *s, uint64_t revision, struct err *err);

/*
 * Give all later changes a revision higher than this one. A store that is already there does not
 * change. Return STORE_REFUSED if the store cannot skip revisions, which is the case for etcd.
 */
enum store_result store_raise_revision(struct store *s, uint64_t revision, struct err *err);

/* --- Durability and failover. */

/*
 * After a failover, a database may have forgotten the holders of locks. It then grants no lease
 * during a recovery period, whose length is the failover wait. The TTL of a lease that is owned by
 * a process or a host cannot exceed that wait.
 */
enum {
	STORE_PRODUCT_BYTES = 64,
	STORE_WARNING_BYTES = 256,
	STORE_WARNINGS_MAX = 8
};

struct store_info {
	char product[STORE_PRODUCT_BYTES]; /* name and version, such as "PostgreSQL 15.4" */
	uint64_t revision; /* 0: the first write will create the store; its risks are unknown */
	bool can_lose_writes; /* a crash or failover can lose an acknowledged write */
	uint64_t failover_wait_s; /* 0: the store needs no recovery period */
	uint64_t recovery_ms; /* time left in the current recovery period */
	/* Positions in the server's log: its end, and how far all known replicas have it. */
	uint64_t written, replicated;
	bool knows_replicated; /* false: the server cannot tell, or a replica is disconnected */
	/* Risks in the server's configuration. If writes can be lost, the first one says why. */
	char warnings[STORE_WARNINGS_MAX][STORE_WARNING_BYTES];
	size_t warning_count;
};

/* Return whether the store is a file on this host. */
bool store_is_local(const struct store *s);

/* Return whether this kind of store has a failover wait. The store is not contacted. */
bool store_has_failover_wait(const struct store *s);

/* Ask the store what it is and what it guarantees. *out is valid only after STORE_DONE. */
enum store_result store_inspect(struct store *s, struct store_info *out, struct err *err);

/*
 * Set the failover wait for all clients. Return STORE_REFUSED if the store has none, or if an
 * existing lock has a longer TTL.
 */
enum store_result store_set_failover_wait(struct store *s, uint64_t wait_s, struct err *err);

/*
 * Return the time left in the recovery period that a refusal (STORE_UNAVAILABLE), a program or a
 * renewal has revealed, or 0 if there is none. The store is not contacted.
 */
uint64_t store_recovery_ms(const struct store *s);

/*
 * Return STORE_UNAVAILABLE if store_recovery_ms is not 0, and otherwise STORE_DONE. Call this
 * before reporting that a lock is free or taken: a recovering store may have forgotten a holder
 * that is running, or may keep one that is gone.
 */
enum store_result store_check_recovery(const struct store *s, struct err *err);

/* --- Watches deliver every change to a range exactly once and in order. */

struct store_watch_options {
	struct kv_keys keys; /* copied */
	uint64_t from_revision; /* inclusive; 0: only future changes */
	bool wants_prev; /* include each key's previous value in its events */
	bool is_delete_only; /* single key: events other than its deletion may be delayed */
	/*
	 * A hint for stores that poll: the caller waits behind the keys of this range (copied) that
	 * were created before queue_revision. The more of them there are, the longer events may be
	 * delayed. queue_revision 0: the caller is not in a queue.
	 */
	struct kv_keys queue;
	uint64_t queue_revision;
};

/* The changes of one or more complete revisions. */
struct store_events {
	const struct kv_event *items; /* valid until the next call on the watch or its store */
	size_t count;
};

struct store_watch;

/*
 * Open a watch, which sees every change made after this call returns, or every change from
 * from_revision on if that is set. Free the watch before its store.
 */
enum store_result store_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err);
void store_watch_free(struct store_watch *w); /* w may be NULL */

/*
 * Wait up to timeout_ms for changes, or until the store_wake_on descriptor is readable. out->count
 * is 0 if there were none. A watch survives the failure of its server. STORE_REFUSED ends the
 * watch, usually because the next revision has been compacted.
 */
enum store_result store_watch_next(struct store_watch *w, uint64_t timeout_ms,
				   struct store_events *out, struct err *err);

#endif
