/*
 * Takes reports of a job to the monitor, one after the other; each stays until the monitor has it.
 */
#ifndef MONITOR_SENDER_JOB_REPORT_H
#define MONITOR_SENDER_JOB_REPORT_H

#include "base/buf.h"
#include "monitor/sender/target.h"

struct delivery;

/* The sender and the text, HOST:PORT, stay the caller's. on_idle: all are there, or it failed. */
struct delivery *delivery_new(struct sender *sender, struct span text, loop_fn *on_idle, void *arg);

/* Not while the loop has background work. NULL is fine. */
void delivery_free(struct delivery *d);

/*
 * The reports that the monitor does not have, one behind the other, unsealed; their `sent_us` is a
 * point since 1970. To be changed while it is idle.
 */
struct buf *delivery_reports(struct delivery *d);

/* Adds what was kept of earlier runs. Returns how many bytes are no reports, or too many. */
size_t delivery_load(struct delivery *d, struct span reports);

/* Begins, where there is something and it is idle. on_idle is called later. */
void delivery_begin(struct delivery *d);

bool delivery_is_idle(const struct delivery *d);

/* Why there are reports left; "" where nothing failed. */
const char *delivery_reason(const struct delivery *d);

#endif
