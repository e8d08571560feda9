/*
 * Prints the results of lincheck (linearizable, not linearizable or undecided) as TSV or JSON.
 * lincheck(1) describes the fields.
 */
#ifndef LINCHECK_VERBS_REPORT_H
#define LINCHECK_VERBS_REPORT_H

#include "core/history/window.h"
#include "os/out.h"

struct report {
	struct out *out;
	const struct history *history;
	bool is_json;
};

/* Report that the whole history is linearizable. */
void report_ordered(const struct report *r);

/*
 * Report that a key is not linearizable, followed by the operations in window, which are those that
 * cannot be ordered.
 */
void report_broken(const struct report *r, struct history_part part,
		   const struct history_window *window);

/* Report that a key is undecided. why names what ran out: "time" or "memory". */
void report_undecided(const struct report *r, struct history_part part, const char *why);

/*
 * Append an operation's argument (report_add_in) or result (report_add_out) to text in readable
 * form, or "-" if it has none.
 */
void report_add_in(const struct history *h, const struct history_op *op, struct buf *text);
void report_add_out(const struct history *h, const struct history_op *op, struct buf *text);

#endif
