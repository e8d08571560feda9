/*
 * The state of all senders and jobs, as `hbmon status` asks for it.
 */
#ifndef MONITOR_STATUS_STATUS_TABLE_H
#define MONITOR_STATUS_STATUS_TABLE_H

#include "monitor/event/subject_table.h"
#include "monitor/receiver/monitor.h"
#include "os/out.h"

struct status_table {
	const struct monitor *monitor; /* NULL: it has ended */
	const struct subject_table *subjects;
};

/* A line for each of them. */
void status_table_write(const struct status_table *s, struct out *out);

#endif
