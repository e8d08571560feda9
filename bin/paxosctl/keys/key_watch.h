/*
 * Reports the changes to a range of keys, for `paxosctl watch`. Optionally, the watch continues
 * even if it has missed changes because the store was compacted or restored.
 */
#ifndef PAXOSCTL_KEYS_KEY_WATCH_H
#define PAXOSCTL_KEYS_KEY_WATCH_H

#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"
#include "os/out.h"

struct key_watch {
	struct store_watch_options wanted;
	bool starts_now; /* report existing keys first, and resynchronize after a gap */
	uint64_t count, idle_ms; /* 0: no limit */
	/*
	 * Any result but EXIT_YES ends the watch, and becomes its result. If a command has failed,
	 * set *status_out to its exit status; the event is then retried (key_retries.h).
	 */
	enum exit_code (*on_change)(void *arg, const struct kv_event *event, unsigned *status_out);
	void *arg;
	struct out *out; /* flushed before each wait */
	bool needs_reader; /* end as soon as out is a closed pipe */
};

/*
 * Run the watch, log errors, and return:
 *
 * - after count changes, EXIT_YES, or the status of a command that still awaits its retry;
 * - EXIT_DEADLINE after waiting idle_ms for a change;
 * - EXIT_IO if out fails;
 * - EXIT_NO if the next revision is gone and starts_now is not set;
 * - EXIT_RETRY if too many events await a retry.
 *
 * This changes the store's wake descriptor.
 */
enum exit_code key_watch_run(const struct key_watch *watch, struct store *s);

#endif
