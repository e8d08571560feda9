/*
 * Stores the changes (events) for which the command of `paxosctl watch --exec` has failed, and
 * schedules their retries.
 *
 * Each key has at most one stored event. It also has its own retry delay, which doubles from one
 * second up to a minute. To replace a key's event and reset its delay, the caller first removes the
 * key.
 */
#ifndef PAXOSCTL_KEYS_KEY_RETRIES_H
#define PAXOSCTL_KEYS_KEY_RETRIES_H

#include <stddef.h>
#include <stdint.h>

#include "collections/timer_heap.h"
#include "collections/tree.h"
#include "core/kv/watch.h"

enum {
	KEY_RETRIES_BYTES_MAX = 256 << 20
};

/* A zeroed struct is empty. All members are private. */
struct key_retries {
	struct tree keys;
	struct timer_heap timers;
	size_t bytes;
};

void key_retries_release(struct key_retries *r);

/* Forget the event of a key, if it has one. */
void key_retries_remove(struct key_retries *r, struct span key);

/*
 * Record that the command for an event has failed with `status`, and return the delay until its
 * retry in milliseconds. The event is copied, unless its key already has a stored event, which is
 * then kept. Return 0 and record nothing if the events would exceed KEY_RETRIES_BYTES_MAX.
 */
uint64_t key_retries_add(struct key_retries *r, const struct kv_event *event, unsigned status,
			 uint64_t now_ms);

/* Return the time of the next retry, or UINT64_MAX if there is none. */
uint64_t key_retries_next_ms(const struct key_retries *r);

/* Return the event that has been due longest, or NULL. It is valid until its key is removed. */
const struct kv_event *key_retries_due(const struct key_retries *r, uint64_t now_ms);

/* Return the last exit status recorded for the first key in sort order, or 0 if r is empty. */
unsigned key_retries_status(const struct key_retries *r);

#endif
