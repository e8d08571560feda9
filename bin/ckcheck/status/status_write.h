/*
 * Writes the status of an archive in the formats of `ckcheck status` (ckcheck-maintain(1)).
 */
#ifndef CKCHECK_STATUS_STATUS_WRITE_H
#define CKCHECK_STATUS_STATUS_WRITE_H

#include "os/out.h"
#include "bin/ckcheck/status/archive_status.h"

/* Write one row for each field, and then one for each file that has failed. */
void status_write_text(const struct archive_status *s, struct out *out);

/* Write the fields, the problems and the files that have failed as one JSON object. */
void status_write_json(const struct archive_status *s, struct out *out);

/*
 * Write Prometheus metrics that are labeled with the paths in `edit`. If s is NULL, write only the
 * health, which is `level`.
 */
void status_write_metrics(const struct archive_status *s, enum nagios level,
			  const struct manifest_edit *edit, struct out *out);

/* Write the line of a Nagios plugin, with performance data. */
void status_write_nagios(const struct archive_status *s, struct out *out);

/* Write the line of a Nagios plugin that could not load the archive. */
void status_write_nagios_error(enum nagios level, const char *error, struct out *out);

/* Write one row for each recovery set. */
void status_write_sets(const struct recovery *r, bool is_json, struct out *out);

#endif
