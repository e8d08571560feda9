/*
 * Records the incarnation of every other member's data directory.
 *
 * A member that reconnects with a different incarnation has lost its directory, and with it the
 * promises it made. This member's own incarnation is recorded once enough members have confirmed
 * that it is new (core/cluster/newcomer).
 *
 * An added member always gets an unused ID, so entries of removed members cause no conflicts.
 */
#ifndef PAXOSD_INCARNATIONS_H
#define PAXOSD_INCARNATIONS_H

#include <stdbool.h>

#include "base/err.h"
#include "core/cluster/members.h"

#define INCARNATIONS_FILE "incarnations" /* in the data directory */

enum {
	INCARNATIONS_MAX = 4 * CORE_MEMBERS_MAX
};

struct incarnations {
	uint32_t count;
	struct {
		uint64_t id, incarnation;
	} all[INCARNATIONS_MAX];
};

/* Return the incarnation of member id, or 0 if it is unknown. */
uint64_t incarnations_find(const struct incarnations *known, uint64_t id);

/*
 * Record an incarnation in memory. Return false, without a change, if id is already known. If the
 * table is full, first drop the entries that are not in members.
 */
bool incarnations_put(struct incarnations *known, const struct cluster_members *members,
		      uint64_t id, uint64_t incarnation);

/*
 * Load the table from dir. A missing file yields an empty table. The file holds two copies, and is
 * rewritten if one is corrupt. Return 0, -EBADMSG if both copies are corrupt or the format is
 * unsupported, or another negative errno.
 */
int incarnations_load(struct incarnations *out, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* Write the table durably to dir. Return 0 or a negative errno. */
int incarnations_save(const struct incarnations *known, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

#endif
