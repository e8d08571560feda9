/*
 * The [sender] and [monitor] sections of hbmon.conf: which senders are expected, where senders and
 * monitors are located, and when the name of a sender expires. See hbmon.conf(5).
 *
 * In all functions, sections may be NULL.
 */
#ifndef MONITOR_HEARTBEAT_INVENTORY_H
#define MONITOR_HEARTBEAT_INVENTORY_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "monitor/event/subject_labels.h"

extern const struct config_section_type sender_section, monitor_section;

/* Validate the sections. Return 0 or -EINVAL. */
int inventory_check(const struct config_sections *sections, struct err *err)
	__attribute__((warn_unused_result));

/* Return whether a section declares this sender, which is therefore expected to appear. */
bool inventory_declares(const struct config_sections *sections, struct span name);

/*
 * Return how long a sender stays in a state other than PEER_UP. An undeclared one is then
 * forgotten, and a declared one that has left is then down. UINT64_MAX means forever.
 */
uint64_t inventory_expiry_ms(const struct config_sections *sections, struct span name,
			     enum peer_state state);

/* Return a lower bound of inventory_expiry_ms for all names. */
uint64_t inventory_shortest_expiry_ms(const struct config_sections *sections);

#endif
