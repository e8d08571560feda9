/*
 * A notification is one message to a receiver, about one or more incidents.
 */
#ifndef HBMON_NOTIFY_NOTIFICATION_H
#define HBMON_NOTIFY_NOTIFICATION_H

#include <stddef.h>
#include <stdint.h>

#include "bin/hbmon/event/incident.h"

enum {
	NOTIFICATION_URL_BYTES = 256 /* for page_url and its NUL */
};

/* Its incidents are either all firing or all resolved. */
struct notification {
	const char *monitor; /* name of the sending monitor */
	const char *page_url; /* of the status page, with a final slash; NULL or empty if none */
	bool is_resolved;
	bool is_test;
	/*
	 * 0 for the first alert, and a different number for each reminder of it. A recovery notice
	 * that is sent again after a late reminder has a different number too.
	 */
	uint64_t reminder;
	/* The incident's ID, or an ID that stands for the batch. */
	char id[INCIDENT_ID_BYTES];
	const struct incident *incidents;
	size_t incident_count; /* at least 1 */
};

#endif
