/*
 * Limits the number of log lines per period, so that clients cannot flood a daemon's log.
 *
 * The caller divides its events into categories, and identifies each category by a number, its
 * slot. Each slot has its own quota of lines per period.
 */
#ifndef DAEMON_LOG_LIMIT_H
#define DAEMON_LOG_LIMIT_H

#include <stddef.h>

#include "net/loop.h"

struct log_limit;

/* Called at the end of a period for each slot with suppressed lines. count is in decimal. */
typedef void log_limit_fn(void *arg, size_t slot, const char *count);

/* Create a limiter for the slots 0 to slot_count - 1. */
struct log_limit *log_limit_new(struct loop *loop, uint64_t period_ms, size_t slot_count,
				log_limit_fn *on_suppressed, void *arg);

/* Report the pending counts of suppressed lines, and free the limiter. */
void log_limit_free(struct log_limit *l);

/* Count an event, and return whether it is among the slot's first lines_max in this period. */
bool log_limit_admit(struct log_limit *l, size_t slot, uint64_t lines_max);

/* Return whether the slot has admitted a line in this period. */
bool log_limit_is_used(const struct log_limit *l, size_t slot);

#endif
