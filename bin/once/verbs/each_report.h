/*
 * Writes the messages of `once each` that concern the whole batch: its progress, its summary, and
 * the reason why a key refuses it.
 */
#ifndef ONCE_VERBS_EACH_REPORT_H
#define ONCE_VERBS_EACH_REPORT_H

#include "bin/once/batch/batch.h"

/* The callbacks of struct once_batch and struct batch_survey. */
void each_report_progress(const struct once_batch *b);
void each_report_refusal(struct once_call *call);

/* Print the summary, the first failures and one hint. code is the result of batch_run. */
void each_report_end(const struct once_batch *b, enum exit_code code);

/* Return the prefix without its slash, as the subject of a message. */
const char *each_report_name(const struct batch_survey *s);

/* Append ", 1,204 WHAT" to a list of counts, unless the count is 0. The first has no comma. */
void each_report_add_count(struct buf *line, size_t count, const char *what);

#endif
