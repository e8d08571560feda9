/*
 * Makes maintenance (`hbmon set NAME maintenance=on`), which suppresses hooks and alerts, take
 * effect on all monitors.
 *
 * A request selects its subjects (such as senders, jobs and probes) by name, pattern, group or
 * zone. It is stored in the shared state as a rule with that selector, so it also covers subjects
 * that appear later. A new rule replaces the previous rule with the same selector.
 *
 * If several rules select a subject, its maintenance lasts until the last of them ends. However, a
 * rule that turns maintenance off cancels all earlier rules for the subjects that it selects.
 */
#ifndef HBMON_CLUSTER_MAINTENANCE_H
#define HBMON_CLUSTER_MAINTENANCE_H

#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/event/subject_table.h"

enum {
	MAINTENANCE_SELECTOR_BYTES = SHARED_KEY_BYTES - 1
};

#define MAINTENANCE_MS_MAX ((uint64_t)365 * 24 * 3600000)

struct maintenance;

/* Create the rules, and apply those in `shared` to the subjects that exist. */
struct maintenance *maintenance_new(struct loop *loop, struct shared_state *shared,
				    struct subject_table *subjects);

/* Free m, which may be NULL, after the loop has stopped. */
void maintenance_free(struct maintenance *m);

/*
 * Return whether a selector selects the subject. A selector is a name, a shell pattern for names,
 * group=PATTERN or zone=PATTERN.
 */
bool maintenance_selects(const char *selector, const struct subject *s);

/* Return whether a selector is a plain name. */
bool maintenance_is_name(const char *selector);

/*
 * Start maintenance for for_ms, at most MAINTENANCE_MS_MAX, or end it with 0. Return the position
 * of the rule in the shared state.
 */
uint64_t maintenance_set(struct maintenance *m, const char *selector, uint64_t for_ms);

/* Return for how many milliseconds the rules put the subject in maintenance, or 0. */
uint64_t maintenance_remaining_ms(const struct maintenance *m, const struct subject *s);

/* Apply the rules to all subjects again, because their labels may have changed. */
void maintenance_refresh(struct maintenance *m);

#endif
