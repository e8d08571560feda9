/*
 * Makes `hbmon ack` and `hbmon forget` take effect on all monitors. Each request is stored in the
 * shared state as a mark, which says that a failure is acknowledged or forgotten.
 *
 * A mark applies to a single failure of one subject, such as a sender or job. A monitor that sees
 * the subject recover withdraws the mark on all monitors, so that the mark does not apply to the
 * next failure. If a monitor was absent when the mark was set, it applies the mark only if it
 * detects the failure soon after receiving the mark.
 */
#ifndef HBMON_CLUSTER_FAILURE_MARKS_H
#define HBMON_CLUSTER_FAILURE_MARKS_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"

/* The numbers are stored and sent. */
enum failure_mark {
	FAILURE_MARK_NONE,
	FAILURE_MARK_ACKNOWLEDGED, /* lapses after 30 days, or after 24 hours for a job */
	FAILURE_MARK_FORGOTTEN
};

struct failure_marks;

/* Create the marks, and apply those in `shared` to the subjects that exist. */
struct failure_marks *failure_marks_new(struct loop *loop, struct shared_state *shared,
					struct subject_table *subjects);

/* Free f, which may be NULL, after the loop has stopped. */
void failure_marks_free(struct failure_marks *f);

/*
 * Acknowledge or forget the subject here and on the other monitors, and store the mark's position
 * in the shared state. Return false if subject_acknowledge or subject_forget refuses.
 */
bool failure_marks_set(struct failure_marks *f, struct subject *s, enum failure_mark mark,
		       uint64_t *position_out);

/* Withdraw or apply the subject's mark as a state change requires. See subject_prepare_fn. */
void failure_marks_prepare(struct failure_marks *f, struct subject *s, struct event *e,
			   bool is_new);

#endif
