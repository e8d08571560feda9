/*
 * Limits the number of finished incidents that an hbmon monitor keeps. An incident is finished when
 * it has ended and no receiver needs a message about it. This header is private to the directory.
 *
 * Each monitor removes the oldest finished incidents from its own copy of the shared table. It
 * writes no tombstones, so the other monitors do not learn of the removal. Three rules make that
 * safe:
 *
 * - An incident is kept while any monitor that has written an entry for it is not live, because
 *   that monitor may return with the incident still open. An absent monitor adds no entries, so the
 *   number of these incidents is bounded too.
 * - Another monitor may send a removed incident back, one entry at a time, and a partial set of
 *   entries can suggest that an alert is still due. Messages about an old incident therefore wait
 *   for its other entries; see alert_incident.complete_at.
 * - The ID of an incident is derived from a counter, the generation. The monitors share the highest
 *   generation that they have removed, and new incidents start above it, so that no ID is reused.
 */
#ifndef CORE_ALERT_ALERT_HISTORY_H
#define CORE_ALERT_ALERT_HISTORY_H

#include "core/alert/alert_state.h"

/* Remove the finished incidents beyond the host's history_max, if a review is due. */
void alert_history_tick(struct alert_core *c);

#endif
