/*
 * A line of what a monitor says of its senders (control.h), for those who read it.
 */
#ifndef MONITOR_STATUS_LINE_H
#define MONITOR_STATUS_LINE_H

#include <stdbool.h>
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
	STATUS_FIELDS
};

struct status_line {
	struct span field[STATUS_FIELDS]; /* they need no escapes */
};

extern const char *const status_field_names[STATUS_FIELDS];

/* Cuts the next one off the text; false at the end. */
bool status_line_read(struct span *text, struct status_line *out);

/* Such a time, since 1970; 0 where it is none. */
uint64_t status_time_ms(struct span text);

#endif
