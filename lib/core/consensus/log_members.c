/*
 * Tracks the cluster membership for Raft and Zab. It keeps the latest configuration (member list)
 * in the log, and the previous configuration in case the log is truncated.
 */
#include "core/consensus/log_members.h"

#include "base/assert.h"

#include "base/banned.h"

void log_members_append(struct log_members *m, const struct core_entry *entry)
{
	struct core_members next;

	assert(entry->kind == CORE_CONFIG);
	assert(m->before_index <= m->index);
	/* Ignore a malformed or lost body. A lost one takes effect when it is repaired. */
	if (entry->blob == NULL ||
	    !core_members_decode(entry->blob->data, entry->blob->size, &next))
		return;
	if (entry->index < m->index) {
		/*
		 * This old entry was just repaired. A later configuration stays in effect (m->now),
		 * but this one may be its predecessor (m->before).
		 */
		if (entry->index > m->before_index) {
			m->before = next;
			m->before_index = entry->index;
		}
		return;
	}
	/* Unless this entry is already the one in effect, it supersedes that one. */
	if (entry->index != m->index) {
		m->before = m->now;
		m->before_index = m->index;
	}
	m->now = next;
	m->index = entry->index;
}

void log_members_truncate(struct log_members *m, uint64_t index)
{
	assert(index > 0);
	if (m->index < index)
		return;
	/*
	 * The predecessor was committed before its successor was proposed, so it is never removed.
	 */
	assert(m->before_index < index);
	m->now = m->before;
	m->index = m->before_index;
}

void log_members_restore(struct log_members *m, uint64_t index, const struct core_members *members,
			 uint64_t last)
{
	bool is_latest_kept = m->index > index && last >= m->index;

	assert(members->count > 0);
	assert(members->count <= CORE_MEMBERS_MAX);
	if (is_latest_kept && m->before_index > index)
		return; /* the snapshot is older than both configurations */
	m->before = *members;
	m->before_index = index;
	if (is_latest_kept)
		return; /* a later configuration is still in the log and stays in effect */
	m->now = *members;
	m->index = index;
}

bool log_members_may_lead(const struct log_members *m, uint64_t self, uint64_t commit)
{
	assert(self != 0);
	assert(m->before_index <= m->index);
	return core_role_of(&m->now, self) == CORE_VOTER ||
	       (m->index > commit && core_role_of(&m->before, self) == CORE_VOTER);
}

/* Return true if next adds or removes at most one voter and has at least one. */
static bool may_follow(const struct core_members *now, const struct core_members *next)
{
	uint32_t changed = 0;

	assert(now->count > 0);
	assert(next->count > 0);
	/* Count the members of next that become voters or stop being voters. */
	for (uint32_t i = 0; i < next->count; i++)
		changed += (next->all[i].role == CORE_VOTER) !=
			   (core_role_of(now, next->all[i].id) == CORE_VOTER);
	/* Count the voters that are removed altogether. */
	for (uint32_t i = 0; i < now->count; i++)
		changed += now->all[i].role == CORE_VOTER &&
			   core_role_of(next, now->all[i].id) == CORE_NOT_A_MEMBER;
	return changed <= 1 && core_voters(next) > 0;
}

enum core_outcome log_members_check(const struct log_members *m, const struct core_event *event,
				    uint64_t commit)
{
	struct core_members next;

	assert(event->type == CORE_PROPOSE);
	assert(event->blob != NULL);
	if (event->kind != CORE_CONFIG)
		return CORE_ACCEPTED;
	if (m->index > commit)
		return CORE_FULL; /* only one change at a time */
	if (!core_members_decode(event->blob->data, event->blob->size, &next) ||
	    !may_follow(&m->now, &next))
		return CORE_REFUSED;
	return CORE_ACCEPTED;
}
