/*
 * Limits the number of finished incidents. This header is private to the directory.
 *
 * An incident is finished when it has ended and no receiver needs a message about it. Each monitor
 * removes the oldest from its own replica, without tombstones. Three rules make up for those:
 *
 * - An incident is kept while one of its writers is not live, because that monitor may return with
 *   the incident still open. An absent monitor adds no entries, so these incidents are bounded too.
 * - Another monitor may send a removed incident back, one entry at a time. Messages about an old
 *   incident therefore wait for its other entries; see alert_incident.complete_at.
 * - The monitors share the highest generation that they have removed, and new incidents start above
 *   it, so that no ID is reused.
 */
#ifndef CORE_ALERT_ALERT_HISTORY_H
#define CORE_ALERT_ALERT_HISTORY_H

#include "core/alert/alert_state.h"

/* Remove the finished incidents beyond the host's history_max, if a review is due. */
void alert_history_tick(struct alert_core *c);

#endif
