/*
 * Opens and ends the incidents of zones. This header is private to the directory.
 *
 * A zone's incident opens when a new failure is blamed on the zone, or when all its subjects are
 * down. It ends when all members have recovered, or when some have and no other follows within the
 * grace period and it is not acknowledged. Members keep their own incidents, but the zone's
 * messages stand for theirs.
 */
#ifndef CORE_ALERT_ALERT_ZONE_H
#define CORE_ALERT_ALERT_ZONE_H

#include "core/alert/alert_state.h"

/* Review the listed zones. The view must be settled. */
void alert_zone_tick(struct alert_core *c);

/* Return whether a member's incident began or ended within the zone's, and does not outlast it. */
bool alert_zone_contains(const struct alert_incident *zone, const struct alert_incident *member);

/* Return whether a member's incident overlaps the zone's, allowing for clock skew. */
bool alert_zone_overlaps(const struct alert_incident *zone, const struct alert_incident *member);

/* Return whether a message about a zone's incident would have a member for this receiver bit. */
bool alert_zone_has_member(const struct alert_incident *zone, uint32_t receiver);

/* Return whether a zone's messages stand for the incident at the receiver with this index. */
bool alert_zone_covers(const struct alert_core *c, const struct alert_incident *incident,
		       size_t index);

#endif
