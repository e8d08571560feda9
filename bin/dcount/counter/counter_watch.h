/*
 * Implements `dcount watch`, which prints a counter's value whenever it changes. If given a
 * condition, the watch ends when the value satisfies it, so a script can use it as a barrier.
 *
 * If the store has already compacted changes that the watch has not seen, the watch skips to the
 * current value.
 */
#ifndef DCOUNT_COUNTER_COUNTER_WATCH_H
#define DCOUNT_COUNTER_COUNTER_WATCH_H

#include <stdint.h>

#include "os/out.h"
#include "bin/dcount/counter/counter.h"

struct wait_condition {
	bool is_set; /* false: never satisfied */
	bool less, equal, greater; /* which comparisons with number satisfy it */
	int64_t number;
};

struct counter_watch {
	const char *name;
	struct wait_condition until;
	uint64_t wait_ms; /* 0: no limit */
	counter_fn *print;
	void *arg;
	struct out *out; /* where print writes; flushed after each value */
};

/*
 * Print the current value and each later one, and return EXIT_YES once the condition holds. Return
 * EXIT_NO after wait_ms, and EXIT_IO if out fails or loses its reader. Other failures are
 * logged. This changes the store's wait and wake descriptor.
 */
enum exit_code counter_watch_run(const struct counter_watch *watch, struct store *s);

#endif
