/*
 * Membership of protocols whose latest configuration in the log rules from the moment when it is
 * appended (Ongaro's thesis, 4.1). One change of one voter at a time, so that every majority of one
 * configuration meets every majority of the next. The one before is kept for a log that is cut.
 */
#ifndef CORE_CONSENSUS_LOG_MEMBERS_H
#define CORE_CONSENSUS_LOG_MEMBERS_H

#include "core/consensus/core.h"

struct log_members {
	struct core_members now, before;
	uint64_t index, before_index; /* of their entries; 0: the cluster began with it */
};

/* A configuration entry was appended, or its lost body came back. */
void log_members_append(struct log_members *m, const struct core_entry *entry);

/* The log was cut in front of index. */
void log_members_truncate(struct log_members *m, uint64_t index);

/* A snapshot up to index has these members; `last` is the end of the log. */
void log_members_restore(struct log_members *m, uint64_t index, const struct core_members *members,
			 uint64_t last);

/*
 * Whether `self` may lead: a voter, also one that an entry takes out which is not committed yet. It
 * may be needed to commit that entry, as the only member that has it (thesis 4.2.2).
 */
bool log_members_may_lead(const struct log_members *m, uint64_t self, uint64_t commit);

/* Whether a leader may accept what is proposed, as far as members are concerned. */
enum core_outcome log_members_check(const struct log_members *m, const struct core_event *event,
				    uint64_t commit);

#endif
