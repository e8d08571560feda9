/*
 * Cluster membership for Raft and Zab, in which a configuration takes effect as soon as it is
 * appended to the log (Ongaro's thesis, 4.1).
 *
 * Only one voter changes at a time, so every majority of a configuration intersects every majority
 * of the next. The previous configuration is kept in case the log is truncated.
 */
#ifndef CORE_CONSENSUS_LOG_MEMBERS_H
#define CORE_CONSENSUS_LOG_MEMBERS_H

#include "core/consensus/core.h"

struct log_members {
	struct core_members now, before;
	uint64_t index, before_index; /* of their entries; 0: the initial configuration */
};

/*
 * Update m after a configuration entry was appended or its lost body was repaired. An entry whose
 * body is lost or malformed is ignored.
 */
void log_members_append(struct log_members *m, const struct core_entry *entry);

/* Update m after the entries from index onward were removed. */
void log_members_truncate(struct log_members *m, uint64_t index);

/*
 * Update m from a snapshot that ends at index and has these members. last is the log's last index.
 */
void log_members_restore(struct log_members *m, uint64_t index, const struct core_members *members,
			 uint64_t last);

/*
 * Return true if self may become leader. This holds for a voter, including one whose removal is not
 * yet committed: it may be the only member that has that entry and can commit it (thesis 4.2.2).
 */
bool log_members_may_lead(const struct log_members *m, uint64_t self, uint64_t commit);

/*
 * Check a CORE_PROPOSE against the membership rules, given the commit index. Return CORE_FULL for a
 * configuration while another is uncommitted, CORE_REFUSED for one that is malformed, has no voter
 * or changes more than one voter, and CORE_ACCEPTED otherwise.
 */
enum core_outcome log_members_check(const struct log_members *m, const struct core_event *event,
				    uint64_t commit);

#endif
