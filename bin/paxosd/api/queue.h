/*
 * The queue of waiting clients that implements the lock and election methods of the API. Private to
 * bin/paxosd.
 *
 * To add a client to the queue for NAME, the server puts the key NAME/LEASE (the lease ID in
 * hexadecimal) and attaches the key to that lease. The client whose key has the lowest create
 * revision holds the lock. The queue is thus kept entirely in the store, and is compatible with
 * etcd clients that build the same queue from transactions and watches. A key is deleted when its
 * lease ends or its client stops waiting, unless a retry may hold the lock with that key.
 */
#ifndef PAXOSD_API_QUEUE_H
#define PAXOSD_API_QUEUE_H

#include "bin/paxosd/api/call.h"

struct api_waiter {
	struct api_waiter *next, **prev_next;
	struct fifo_link unchecked_link; /* in the API's unchecked_waiters */
	struct api_call *call;
	struct span name, key, value;
	struct kv_keys keys; /* the range of all keys under the name */
	uint64_t lease;
	uint64_t revision; /* the key's create revision; 0: its write is pending */
	uint64_t old_revision; /* create revision of an existing key whose value is being updated */
	bool is_gone; /* the client disconnected while a write was pending */
	bool has_client_lease; /* the client chose the lease, so its retries share the key */
	bool keeps_value; /* do not update the value of an existing key */
	struct buf predecessor; /* the key just ahead in the queue, when last looked up */
	uint64_t predecessor_revision; /* its create revision; 0: unknown */
	struct kv_watch watch; /* for deletions under the name */
	struct loop_timer *timer; /* NULL if the call has no deadline */
	uint64_t deadline_ms;
	void (*on_turn)(struct api_waiter *waiter); /* responds to the call */
	size_t size; /* private: the size of `bytes` */
	char *bytes; /* private: storage for the spans */
};

struct api_queue_options {
	struct span name, value;
	uint64_t lease; /* 0: grant a new lease of 60 seconds */
	bool keeps_value;
	void (*on_turn)(struct api_waiter *waiter);
};

/*
 * Enqueue the call, copying options. on_turn is called when it reaches the head of the queue, and
 * must respond to the call. It is not called if the call fails, times out or loses its client
 * first. The call occupies a stream slot (see bin/paxosd/api/slots.h), and fails if none is free.
 */
void api_queue_join(struct api_call *call, const struct api_queue_options *options);

/* Return true if keys can exist under name. Otherwise, fail the call and return false. */
[[nodiscard]] bool api_queue_check_name(struct api_call *call, struct span name);

/*
 * Return the range of keys under name. The range points into bytes, which must have room for
 * API_QUEUE_KEYS_BYTES(name.len).
 */
#define API_QUEUE_KEYS_BYTES(size) (2 * ((size) + 1))
struct kv_keys api_queue_keys(char *bytes, struct span name);

/*
 * Return the head of the queue at a revision (0: current), or NULL if the queue is empty or the
 * revision cannot be read. The item is valid until api->reply is reused.
 */
const struct kv_item *api_queue_first(struct api *api, struct kv_keys keys, uint64_t revision);

/*
 * Start a transaction in program whose single operation, added next, runs only if key was created
 * at revision.
 */
void api_add_guard(struct kv_program *program, struct span key, uint64_t revision);

/* Called by api_new and api_free. */
void api_queue_open(struct api *api);
void api_queue_close(struct api *api);

#endif
