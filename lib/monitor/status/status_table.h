/*
 * Writes the table of all senders and jobs that hbmon status requests.
 */
#ifndef MONITOR_STATUS_STATUS_TABLE_H
#define MONITOR_STATUS_STATUS_TABLE_H

#include "monitor/event/subject_table.h"
#include "monitor/heartbeat/monitor.h"
#include "os/out.h"

struct status_table {
	const struct monitor *monitor; /* NULL if there is none, as in hbmon gossip */
	const struct subject_table *subjects;
};

/*
 * Write one line per subject, with the fields of enum status_field (monitor/status_line.h)
 * separated by tabs. The fields are not escaped.
 */
void status_table_write(const struct status_table *s, struct out *out);

#endif
