/*
 * Formats the blame field of a sender's event, which says where the monitor has located a fault.
 */
#ifndef HBMON_HEARTBEAT_BLAME_H
#define HBMON_HEARTBEAT_BLAME_H

#include "codec/protocol/heartbeat.h"
#include "core/detect/locate.h"

enum {
	BLAME_TEXT_BYTES = 2 * HEARTBEAT_NAME_BYTES + 16
};

/*
 * Return the field, given the names of the sender and the monitor. It is formatted in text if it
 * names a link or an observer.
 */
const char *blame_text(enum locate_blame blame, const char *sender, const char *monitor,
		       char text[static BLAME_TEXT_BYTES]);

#endif
