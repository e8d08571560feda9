/*
 * Serializes the reports of participants (result rows, warnings and failures) into a buffer, so
 * that they can be passed to another thread or process and delivered there. The format is not meant
 * to be stored on disk.
 */
#ifndef TPC_COORD_PARTICIPANT_REPORT_QUEUE_H
#define TPC_COORD_PARTICIPANT_REPORT_QUEUE_H

#include "base/buf.h"
#include "bin/tpc-coord/participant/report.h"

/* name identifies the participant. Both arguments are valid only during the call. */
typedef void report_queue_fn(void *arg, const char *name, const struct participant_report *report);

/*
 * Append a report, without its has_lasting_changes. Return false, and leave the queue unchanged, if
 * it does not fit.
 */
[[nodiscard]] bool report_queue_add(struct buf *queue, const char *name,
				    const struct participant_report *report);

/* Call on_report for each report, in order. Return 0, or -EBADMSG at the first malformed one. */
[[nodiscard]] int report_queue_deliver(struct span queue, report_queue_fn *on_report, void *arg);

#endif
