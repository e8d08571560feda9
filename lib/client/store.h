/*
 * The shared state that tools stand on: keys with revisions, transactions, leases and watches,
 * wherever they are kept. A store is named by its URL:
 *
 *	http://h1:2379,h2:2379	servers of the etcd v3 JSON API (https:// too)
 *	local:PATH		a file that the processes of this host share
 *
 * Requests and replies are the values of core/kv, whose program can say everything:
 *
 *	store_open(&s, url, 5000, &err);
 *	op = (struct kv_op){ .type = KV_OP_PUT, .put = { .key = k, .value = v } };
 *	result = store_run_op(s, op, &reply, &err);
 *	if (result != STORE_DONE)
 *		return store_exit(result);
 *
 * Calls block, at most as long as the time that was given at the start. A request is repeated, on
 * another server too, only where that cannot make it happen twice.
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
	STORE_REFUSED, /* the store says no: nothing happened */
	STORE_DENIED, /* it refuses the user */
	STORE_FULL, /* the disk of this host is: nothing happened */
	STORE_LOST, /* its files were removed or damaged: what was held in it no longer is */
	STORE_UNAVAILABLE, /* no server took it, or a read got no answer: nothing happened */
	STORE_UNKNOWN /* it may have happened, or happen later */
};

/* The exit status that says it; a refusal is EXIT_NO. */
enum exit_code store_exit(enum store_result result);

void store_free(struct store *s); /* NULL is fine */

/*
 * From now on only servers of this cluster are the store. -EINVAL for a store on this host, which
 * has none.
 */
int store_require_cluster(struct store *s, uint64_t cluster, struct err *err)
	__attribute__((warn_unused_result));

/* From now on a lone range may be answered by one server from what it has, which may be old. */
void store_allow_stale(struct store *s);

/*
 * From now on waits end while fd can be read, and so does a request that hangs, with STORE_UNKNOWN
 * or STORE_UNAVAILABLE; -1: no longer. For callers that also wait for other things.
 */
void store_wake_on(struct store *s, int fd);

/*
 * Ride out an outage for the next wait_ms: store_run, store_lease_grant and store_watch_open retry
 * instead of returning STORE_UNAVAILABLE, which is safe because the request had no effect. The
 * retries stop early when the descriptor of store_wake_on is readable, or when a blocked SIGTERM,
 * SIGINT or SIGHUP is pending. If standard error is a terminal, the wait is reported there once.
 */
void store_set_wait(struct store *s, uint64_t wait_ms);

/*
 * Runs a program. With STORE_DONE the reply is filled; its items are valid until the next call on
 * the store. With STORE_REFUSED reply->error says why where core/kv knows the reason (KV_OK: it
 * does not), and err does in words, as for all that follows here.
 */
enum store_result store_run(struct store *s, const struct kv_program *program,
			    struct kv_reply *reply, struct err *err);
enum store_result store_run_op(struct store *s, struct kv_op op, struct kv_reply *reply,
			       struct err *err);

/*
 * All keys that start with a prefix; an empty one means all keys. The end is put into b, behind
 * what is there, and viewed.
 */
struct kv_keys store_prefix(struct span prefix, struct buf *b);

/*
 * Leases: a store deletes the keys of a lease that was not renewed for its time. The store may give
 * more time than was asked for. client/recipes/lease.h keeps one alive.
 */
enum store_result store_lease_grant(struct store *s, uint64_t *ttl_s, uint64_t *lease_out,
				    struct err *err);

/*
 * The owner of leases that are granted from now on. A store on the same host ends them when their
 * owner ends, however it ends; other stores only when they expire. Leases that cannot outlive the
 * host are not synced to its disk.
 */
enum store_owner {
	STORE_NOBODY,
	STORE_KEYS, /* that are put next: there may be none before them */
	STORE_HOST,
	STORE_PROCESS /* and those that share its descriptor of store_set_liveness */
};
void store_own_leases(struct store *s, enum store_owner owner);

/* A descriptor of store_options_liveness, which stays the caller's; -1 changes nothing. */
void store_set_liveness(struct store *s, int fd);

/* The time that it has from now on; 0: there is no such lease. */
enum store_result store_lease_renew(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				    struct err *err);

/* STORE_REFUSED where there is no such lease. */
enum store_result store_lease_revoke(struct store *s, uint64_t lease, struct err *err);

/* Forgets values that were replaced before a revision. */
enum store_result store_compact(struct store *s, uint64_t revision, struct err *err);

/* --- Watches: all changes of a range, in order, none missing and none twice. */

struct store_watch_options {
	struct kv_keys keys; /* copied */
	uint64_t from_revision; /* included; 0: what comes from now on */
	bool wants_prev;
	bool is_delete_only; /* single key: events other than its deletion may be delayed */
};

/* Changes of whole revisions. */
struct store_events {
	const struct kv_event *items; /* valid until the next call on the watch or its store */
	size_t count;
};

struct store_watch;

/* From when it returns every change is seen. Free a watch before its store. */
enum store_result store_watch_open(struct store *s, const struct store_watch_options *options,
				   struct store_watch **out, struct err *err);
void store_watch_free(struct store_watch *w); /* NULL is fine */

/*
 * Waits for changes, at most timeout_ms, or until woken; none came where count is 0. A watch
 * outlives the server that it hangs on. STORE_REFUSED ends it: what it needed next is compacted.
 */
enum store_result store_watch_next(struct store_watch *w, uint64_t timeout_ms,
				   struct store_events *out, struct err *err);

#endif
