/*
 * Reports the changes to a range of keys, optionally across compactions and restores.
 */
#ifndef ENGINE_PAXOSCTL_KEYS_KEY_WATCH_H
#define ENGINE_PAXOSCTL_KEYS_KEY_WATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"
#include "os/out.h"

struct key_watch {
	struct store_watch_options wanted;
	bool starts_now; /* report existing keys first, and resynchronize after a gap */
	uint64_t count, idle_ms; /* 0: no limit */
	/* Any status but EXIT_YES ends the watch, and becomes its result. */
	enum exit_code (*on_change)(void *arg, const struct kv_event *event);
	void *arg;
	struct out *out; /* flushed before each wait */
	bool needs_reader; /* end as soon as out is a closed pipe */
};

/*
 * Return EXIT_YES after count changes, EXIT_DEADLINE after idle_ms without one, EXIT_IO if out
 * fails, and EXIT_NO if the next revision is gone and starts_now is not set. Store errors are
 * logged. This changes the store's wake descriptor.
 */
enum exit_code key_watch_run(const struct key_watch *c, struct store *s);

#endif
