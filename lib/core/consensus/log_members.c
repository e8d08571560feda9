/*
 * The latest configuration in the log and the one before it.
 */
#include "core/consensus/log_members.h"

#include "base/assert.h"

#include "base/banned.h"

void log_members_append(struct log_members *m, const struct core_entry *entry)
{
	struct core_members next;

	assert(entry->kind == CORE_CONFIG);
	assert(m->before_index <= m->index);
	/* A body that is lost or no configuration changes nothing; one that comes back will. */
	if (entry->blob == NULL ||
	    !core_members_decode(entry->blob->data, entry->blob->size, &next))
		return;
	if (entry->index < m->index) {
		/* A body that came back: a later one rules, this one may be the one before. */
		if (entry->index > m->before_index) {
			m->before = next;
			m->before_index = entry->index;
		}
		return;
	}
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
	/* The one before was committed before this one was proposed: it is never cut. */
	assert(m->before_index < index);
	m->now = m->before;
	m->index = m->before_index;
}

void log_members_restore(struct log_members *m, uint64_t index, const struct core_members *members,
			 uint64_t last)
{
	assert(members->count > 0);
	assert(members->count <= CORE_MEMBERS_MAX);
	m->before = *members;
	m->before_index = index;
	if (m->index > index && last >= m->index)
		return; /* a later one is still in the log and goes on to rule */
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

/* At most one voter more or less, and not none. */
static bool may_follow(const struct core_members *now, const struct core_members *next)
{
	uint32_t changed = 0;

	assert(now->count > 0);
	assert(next->count > 0);
	for (uint32_t i = 0; i < next->count; i++)
		changed += (next->all[i].role == CORE_VOTER) !=
			   (core_role_of(now, next->all[i].id) == CORE_VOTER);
	for (uint32_t i = 0; i < now->count; i++)
		changed += now->all[i].role == CORE_VOTER &&
			   core_role_of(next, now->all[i].id) == (enum core_role)0;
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
		return CORE_FULL; /* one change in flight */
	if (!core_members_decode(event->blob->data, event->blob->size, &next) ||
	    !may_follow(&m->now, &next))
		return CORE_REFUSED;
	return CORE_ACCEPTED;
}
