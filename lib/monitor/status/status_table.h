/*
 * The state of all senders and jobs, as `hbmon status` asks for it.
 */
#ifndef MONITOR_STATUS_STATUS_TABLE_H
#define MONITOR_STATUS_STATUS_TABLE_H

#include "monitor/event/subject_table.h"
#include "monitor/receiver/monitor.h"
#include "os/out.h"

struct states {
	const struct monitor *monitor; /* NULL: it has ended */
	const struct subjects *subjects;
};

/* A line for each of them. */
void states_write(const struct states *s, struct out *out);

#endif
