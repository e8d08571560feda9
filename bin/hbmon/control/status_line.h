/*
 * Parses the status table that a monitor returns on its control socket (control.h) to clients such
 * as `hbmon status`. Each line describes one monitored item, such as a sender, job or probe.
 */
#ifndef HBMON_CONTROL_STATUS_LINE_H
#define HBMON_CONTROL_STATUS_LINE_H

#include <stdint.h>

#include "base/span.h"

enum status_field {
	STATUS_NAME,
	STATUS_STATE,
	STATUS_CAUSE,
	STATUS_SINCE,
	STATUS_SILENT_MS,
	STATUS_NUMBER,
	STATUS_ADDRESS,
	STATUS_CONDITION,
	STATUS_BLAME,
	STATUS_TYPE,
	STATUS_GROUP,
	STATUS_ZONE,
	STATUS_ACKNOWLEDGED,
	STATUS_HEALTH,
	STATUS_SEVERITY,
	STATUS_FIELDS
};

/* What the monitor adds about a job, or about a subject that has a problem. */
enum status_detail {
	STATUS_LAST_SUCCESS,
	STATUS_DURATION_MS, /* of that success */
	STATUS_NEXT_DUE,
	STATUS_RUNNING, /* the number of runs in progress */
	STATUS_LAST_START,
	STATUS_REASON, /* for the present health, in words */
	STATUS_DETAILS
};

struct status_line {
	/* Views of the text, which has no escapes; empty if there is no value. */
	struct span field[STATUS_FIELDS];
	struct span detail[STATUS_DETAILS];
	bool is_stale; /* the state was restored, and has not been confirmed */
};

extern const char *const status_field_names[STATUS_FIELDS];

/* Parse the next line and remove it from *text. Return false at the end of the table. */
bool status_line_read(struct span *text, struct status_line *out);

/*
 * Convert a timestamp such as "2026-12-24T03:12:45.678Z" to Unix milliseconds. Return 0 if it is
 * too short or a field is not a number.
 */
uint64_t status_time_ms(struct span text);

#endif
