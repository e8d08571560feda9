/*
 * Serializes the description of an incident: what has failed, the cause, and any output. core/alert
 * stores the result with the incident, and shares it with the other monitors.
 */
#ifndef HBMON_ALERT_INCIDENT_DETAILS_H
#define HBMON_ALERT_INCIDENT_DETAILS_H

#include "core/alert/alert.h"
#include "bin/hbmon/event/incident.h"

/*
 * Encode all of an incident but its ID, title, times and acknowledgement, and return the used part
 * of room. Long strings are truncated, and only the end of a long output is kept.
 */
struct span incident_details_encode(const struct incident *i,
				    char room[static ALERT_DETAILS_BYTES]);

/*
 * Decode an incident of the core. Its strings point into from->details. Malformed details yield an
 * incident with the name "unknown", so that the failure is still reported.
 */
struct incident incident_details_decode(const struct alert_summary *from);

/* Format an ID as hexadecimal digits. */
void incident_details_format_id(uint64_t id, char text[static INCIDENT_ID_BYTES]);

#endif
