/*
 * Writes the table with which a monitor answers `hbmon status`. It has one line for each monitored
 * subject, such as a sender, job or probe.
 */
#ifndef HBMON_STATUS_STATUS_TABLE_H
#define HBMON_STATUS_STATUS_TABLE_H

#include "os/out.h"
#include "bin/hbmon/status/status_source.h"

/*
 * Write one line per subject, with the fields of enum status_field (control/status_line.h)
 * separated by tabs. The fields are not escaped. A further field, "stale", marks a restored state
 * that has not been confirmed, and ends its line. Any other line may continue with the field "-"
 * and those of enum status_detail.
 */
void status_table_write(const struct status_source *s, struct out *out);

#endif
