/*
 * The queue behind locks and elections. Private to api/api.
 *
 * To join the queue of NAME, a client's call puts the key NAME/LEASE (the lease in hexadecimal),
 * bound to that lease. The key with the lowest create revision has the turn. So the store itself is
 * the queue, and etcd clients that build it from transactions and watches share it. A key ends with
 * its lease, or when its owner gives up.
 */
#ifndef API_QUEUE_H
#define API_QUEUE_H

#include "api/call.h"

struct api_waiter {
	struct api_waiter *next, **prev_next;
	struct api_call *call;
	struct span name, key, value; /* the key is empty until the lease is known */
	struct kv_keys keys; /* all that stand under the name */
	uint64_t lease;
	uint64_t revision; /* of the key's creation; 0: the key is on its way */
	uint64_t old_revision; /* of a key that was there already, while its value changes */
	bool is_gone; /* the client hung up while the key was on its way */
	bool keeps_value; /* a key that is there already stays as it is */
	struct buf predecessor; /* the key just ahead in the queue, when last looked up */
	uint64_t predecessor_revision; /* of its creation; 0: not known */
	struct kv_watch watch; /* of keys that go */
	uint64_t deadline_ms; /* UINT64_MAX: none */
	void (*on_turn)(struct api_waiter *waiter); /* answers the call */
	char *bytes; /* private: what the spans view */
};

struct api_queue_options {
	struct span name, value;
	uint64_t lease; /* 0: a new one of a minute */
	bool keeps_value;
	void (*on_turn)(struct api_waiter *waiter);
};

/* Stands in line for the call, until it is answered or its client has gone. */
void api_queue_join(struct api_call *call, const struct api_queue_options *options);

/* The keys that stand under a name, written to API_QUEUE_KEYS_BYTES(name.len) bytes. */
#define API_QUEUE_KEYS_BYTES(size) (2 * ((size) + 1))
struct kv_keys api_queue_keys(char *bytes, struct span name);

/* The key that has the turn at a revision (0: now), in api->reply; NULL: none. */
const struct kv_item *api_queue_first(struct api *api, struct kv_keys keys, uint64_t revision);

/*
 * Begins a program: the one operation that follows runs if the key was created at that revision.
 */
void api_add_guard(struct kv_program *program, struct span key, uint64_t revision);

/* For api_new and api_free. */
void api_queue_open(struct api *api);
void api_queue_close(struct api *api);

#endif
