/*
 * The SWIM membership table. The constants are the field-tested defaults of HashiCorp's memberlist.
 */
#include "core/detect/membership.h"

#include <math.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

enum {
	SENDS = 4, /* transmissions of an update, times log10 of the group size */
	SUSPICION_MIN = 4, /* minimum suspicion timeout in intervals, times the same factor */
	SUSPICION_MAX = 6 /* multiplier for the timeout of an unconfirmed suspicion */
};

/* --- The table. */

static double logarithm(const struct membership *m)
{
	return fmax(log10((double)m->alive_count), 1);
}

static uint32_t hash_of(struct span name)
{
	return (uint32_t)xxh3(name, 0);
}

static void spread(const struct membership *m, struct membership_entry *e)
{
	e->sends = (uint8_t)(SENDS * ceil(logarithm(m)));
}

static bool is_alive(const struct membership_entry *e)
{
	return e->is_known && (e->state == GOSSIP_ALIVE || e->state == GOSSIP_SUSPECT);
}

/* Evict dead and departed members, which would fill the table if names are never reused. */
static void forget_gone(struct membership *m)
{
	size_t kept = 1;

	map_release(&m->names);
	map_init(&m->names, m->all[0].incarnation);
	(void)map_add(&m->names, span_str(m->all[0].name), 0); /* the map is empty */
	for (size_t i = 1; i < m->count; i++) {
		if (!is_alive(&m->all[i]))
			continue;
		(void)map_add(&m->names, span_str(m->all[i].name), kept); /* names are unique */
		m->all[kept++] = m->all[i];
	}
	m->count = kept;
	m->cursor = 0;
	m->generation++;
}

/* Add an entry. Return NULL if the table is full of live members. */
static struct membership_entry *add(struct membership *m, struct span name)
{
	struct membership_entry *e;

	if (m->count == MEMBERSHIP_MAX)
		forget_gone(m);
	if (m->count == MEMBERSHIP_MAX)
		return NULL;
	m->all = mem_room(m->all, m->count, &m->cap, sizeof(m->all[0]));
	e = &m->all[m->count];
	memset(e, 0, sizeof(*e));
	memcpy(e->name, name.data, name.len);
	(void)map_add(&m->names, name, m->count++); /* the name is new */
	return e;
}

void membership_init(struct membership *m, struct span name, uint64_t incarnation)
{
	struct membership_entry *self;

	assert(heartbeat_name_is_valid(name));
	m->all = NULL;
	m->count = m->cap = m->cursor = 0;
	m->is_leaving = false;
	m->own_hash = hash_of(name);
	map_init(&m->names, incarnation);
	self = add(m, name);
	self->is_known = true;
	self->incarnation = incarnation;
	m->alive_count = 1;
	spread(m, self);
}

void membership_release(struct membership *m)
{
	mem_free(m->all);
	map_release(&m->names);
}

struct membership_entry *membership_find(const struct membership *m, struct span name)
{
	const uint64_t *index = map_find(&m->names, name);

	return index == NULL ? NULL : &m->all[*index];
}

/* --- Changes. */

static void change(struct membership *m, struct membership_entry *e, enum gossip_state state)
{
	bool was_alive = is_alive(e);
	bool is_reported = e->is_known ? e->state != state : state != GOSSIP_LEFT;

	e->previous = e->state;
	e->state = state;
	spread(m, e);
	if (is_reported) {
		e->changes++;
		m->on_change(m->arg, e);
	}
	e->is_known = true;
	m->alive_count = m->alive_count + is_alive(e) - was_alive;
}

static void accuse(struct membership *m, struct membership_entry *e, uint32_t accuser)
{
	for (int i = 0; i < e->accuser_count; i++)
		if (e->accusers[i] == accuser)
			return;
	if (e->accuser_count == MEMBERSHIP_ACCUSERS)
		return;
	e->accusers[e->accuser_count++] = accuser;
	spread(m, e); /* disseminate the confirmation */
}

static void suspect(struct membership *m, struct membership_entry *e, uint32_t accuser,
		    uint64_t now_us)
{
	if (!e->is_known || e->state != GOSSIP_SUSPECT) {
		e->suspected_us = now_us;
		e->accuser_count = 0;
		change(m, e, GOSSIP_SUSPECT);
	}
	accuse(m, e, accuser);
}

void membership_suspect(struct membership *m, struct membership_entry *e, uint64_t now_us)
{
	if (e->state == GOSSIP_ALIVE || e->state == GOSSIP_SUSPECT)
		suspect(m, e, m->own_hash, now_us);
}

/* Return whether the update overrides the entry, or may confirm its suspicion. */
static bool supersedes(const struct membership_entry *e, const struct gossip_update *u)
{
	static const int rank[] = {
		[GOSSIP_ALIVE] = 0, [GOSSIP_SUSPECT] = 1, [GOSSIP_DEAD] = 2, [GOSSIP_LEFT] = 3
	};

	if (!e->is_known || u->incarnation != e->incarnation)
		return !e->is_known || u->incarnation > e->incarnation;
	return rank[u->state] > rank[e->state] ||
	       (u->state == GOSSIP_SUSPECT && e->state == u->state);
}

/*
 * Raise the local incarnation above that of an accusation, or of a previous process with this name.
 * Return true for an accusation.
 */
static bool refute(struct membership *m, struct membership_entry *self,
		   const struct gossip_update *u)
{
	if (u->incarnation < self->incarnation || m->is_leaving ||
	    (u->state == GOSSIP_ALIVE && u->incarnation == self->incarnation))
		return false;
	self->incarnation = u->incarnation + 1;
	spread(m, self);
	return u->state != GOSSIP_ALIVE;
}

bool membership_update(struct membership *m, const struct gossip_update *u, bool is_of_list,
		       uint64_t now_us)
{
	struct membership_entry *e = membership_find(m, u->name);
	enum gossip_state state = u->state;

	if (e != NULL && e == &m->all[0])
		return refute(m, e, u);
	if (e == NULL)
		e = add(m, u->name);
	if (e == NULL || !supersedes(e, u))
		return false;
	if (is_of_list && state == GOSSIP_DEAD && is_alive(e))
		state = GOSSIP_SUSPECT;
	if (u->incarnation > e->incarnation) { /* earlier suspicions have been refuted */
		e->accuser_count = 0;
		e->suspected_us = now_us;
	}
	e->incarnation = u->incarnation;
	if (u->address.size > 0)
		e->address = u->address;
	if (state == GOSSIP_SUSPECT)
		suspect(m, e, u->accuser, now_us);
	else
		change(m, e, state);
	return false;
}

void membership_leave(struct membership *m)
{
	m->is_leaving = true;
	m->all[0].state = GOSSIP_LEFT;
	spread(m, &m->all[0]);
}

/* --- Time. */

/* Return when a suspicion expires. Confirmations shorten the timeout; a group of two has none. */
static uint64_t suspicion_deadline(const struct membership *m, const struct membership_entry *e)
{
	double least = SUSPICION_MIN * logarithm(m) * (double)m->interval_us;
	double most = SUSPICION_MAX * least, wanted = MEMBERSHIP_ACCUSERS - 1, time = least;

	if (m->alive_count < MEMBERSHIP_ACCUSERS + 1)
		wanted = (double)m->alive_count - 2;
	if (wanted > 0)
		time = most - (most - least) * log(e->accuser_count) / log(wanted + 1);
	return e->suspected_us + (uint64_t)fmax(time, least);
}

void membership_tick(struct membership *m, uint64_t now_us)
{
	for (size_t i = 1; i < m->count; i++)
		if (m->all[i].state == GOSSIP_SUSPECT &&
		    now_us >= suspicion_deadline(m, &m->all[i]))
			change(m, &m->all[i], GOSSIP_DEAD);
}

uint64_t membership_due_us(const struct membership *m)
{
	uint64_t due_us = UINT64_MAX;

	for (size_t i = 1; i < m->count; i++)
		if (m->all[i].state == GOSSIP_SUSPECT) {
			uint64_t end_us = suspicion_deadline(m, &m->all[i]);

			due_us = end_us < due_us ? end_us : due_us;
		}
	return due_us;
}

/* --- Dissemination. */

bool membership_has_updates(const struct membership *m)
{
	for (size_t i = 0; i < m->count; i++)
		if (m->all[i].sends > 0)
			return true;
	return false;
}

static bool write_entry(const struct membership_entry *e, struct wire_writer *w)
{
	struct gossip_update u = { .state = e->state,
				   .incarnation = e->incarnation,
				   .address = e->address,
				   .name = span_str(e->name) };

	if (e->state == GOSSIP_SUSPECT && e->accuser_count > 0)
		u.accuser = e->accusers[e->accuser_count - 1];
	return gossip_write_update(w, &u);
}

void membership_write_updates(struct membership *m, const struct membership_entry *to,
			      struct wire_writer *w)
{
	if (to != NULL && to->state != GOSSIP_ALIVE && !write_entry(to, w))
		return;
	for (size_t i = 0; i < m->count; i++) {
		struct membership_entry *e = &m->all[(m->cursor + i) % m->count];

		if (e->sends == 0 || e == to)
			continue;
		if (!write_entry(e, w)) {
			m->cursor = (m->cursor + i) % m->count; /* resume here next time */
			return;
		}
		e->sends--;
	}
}

bool membership_write_list(const struct membership *m, size_t *index, struct wire_writer *w)
{
	while (*index < m->count && write_entry(&m->all[*index], w))
		++*index;
	return *index < m->count;
}
