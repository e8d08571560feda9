/*
 * Decides which message each receiver gets next, and records the result. This header is private to
 * the directory.
 *
 * A receiver has at most one attempt at a time, which goes through the phases of enum alert_phase.
 */
#ifndef CORE_ALERT_ALERT_QUEUE_H
#define CORE_ALERT_ALERT_QUEUE_H

#include "core/alert/alert_state.h"

/* Advance the queue with this index. */
void alert_queue_tick(struct alert_core *c, size_t index);

/* Record the result of the queue's attempt. */
void alert_queue_finish(struct alert_core *c, size_t index, enum alert_result result);

/* Return whether any receiver still needs a message about an ended incident. */
bool alert_queue_has_work(const struct alert_core *c, const struct alert_incident *incident);

#endif
