/*
 * Defines and queries the [sender] and [monitor] sections of hbmon.conf. They say which senders are
 * expected, in which zones senders and monitors are, and when a sender that has stopped is declared
 * down or forgotten. See hbmon.conf(5).
 *
 * Every function accepts NULL for its `sections` argument.
 */
#ifndef HBMON_HEARTBEAT_INVENTORY_H
#define HBMON_HEARTBEAT_INVENTORY_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "bin/hbmon/event/subject_labels.h"

extern const struct config_section_type sender_section, monitor_section;

/* Validate the sections. Return 0 or -EINVAL. */
[[nodiscard]] int inventory_check(const struct config_sections *sections, struct err *err);

/* Return whether a section declares this sender, which is therefore expected to appear. */
bool inventory_declares(const struct config_sections *sections, struct span name);

/* Return how long after leaving a sender is down, or 0 if it may leave permanently. */
uint64_t inventory_absence_ms(const struct config_sections *sections, struct span name);

/* Return whether a sender must return after it has left. */
bool inventory_expects_back(const struct config_sections *sections, struct span name);

/* Return after how long a sender that is down or has left is forgotten; UINT64_MAX for never. */
uint64_t inventory_expiry_ms(const struct config_sections *sections, struct span name,
			     enum peer_state state);

/* Return a lower bound of all senders' times of expiry and absence. */
uint64_t inventory_shortest_expiry_ms(const struct config_sections *sections);

#endif
