/*
 * Injects the planned faults and random membership changes.
 */
#include "sim/consensus/sim.h"

enum {
	SECOND = 1000000
};

/*
 * Choose the affected member: the leader if the trouble targets it, otherwise preferably a member
 * that is up.
 */
static uint32_t victim(const struct sim *s, const struct plan_trouble *t)
{
	uint32_t at = (uint32_t)(t->number % s->member_count);

	for (uint32_t i = 0; t->hits_leader && i < s->member_count; i++)
		if (s->members[i].is_leader)
			return i;
	for (uint32_t i = 0; i < s->member_count && !s->members[at].is_up; i++)
		at = (at + 1) % s->member_count;
	return at;
}

/*
 * Start or end a partition into two sides. It may be one-way, and may also cut off one side from
 * the clients.
 */
static void cut(struct sim *s, const struct plan_trouble *t, bool ends)
{
	uint32_t n = s->member_count, all = (1u << n) - 1;
	uint32_t side = n == 1 ? 1 : 1 + (uint32_t)(t->number >> 8) % (all - 1);
	bool is_one_way = t->number % 10 < 3, has_clients = n == 1 || t->number % 10 > 7;

	for (uint32_t a = 0; a < n; a++) {
		bool is_inside = (side >> a & 1) != 0;

		if (is_inside && has_clients)
			s->members[a].client_cuts += ends ? -1u : 1u;
		for (uint32_t b = 0; b < n; b++)
			if (is_inside != ((side >> b & 1) != 0) && (is_inside || !is_one_way))
				s->links[a][b].cuts += ends ? -1u : 1u;
	}
	if (!ends) {
		s->stats.cuts++;
		return;
	}
	for (uint32_t a = 0; a < n; a++)
		for (uint32_t b = 0; b < a; b++)
			net_connect(s, a, b);
}

static void pause(struct sim *s, uint32_t at, uint64_t lasts_us)
{
	struct sim_member *m = &s->members[at];

	if (!m->is_up || m->paused_until_us > s->now_us)
		return;
	s->stats.pauses++;
	m->paused_until_us = s->now_us + lasts_us;
	sim_push(s,
		 (struct sim_event){ .type = EVENT_RESUME, .to = at, .generation = m->generation },
		 lasts_us);
}

static void transfer(struct sim *s, uint64_t number)
{
	for (uint32_t i = 0; i < s->member_count; i++)
		if (s->members[i].is_leader && s->members[i].paused_until_us <= s->now_us) {
			member_step(s, i,
				    (struct core_event){ .type = CORE_TRANSFER,
							 .peer = 1 + number % s->member_count });
			return;
		}
}

void trouble_stall(struct sim *s, uint32_t at, uint64_t lasts_us)
{
	struct sim_member *m = &s->members[at];
	struct sim_event event = { .type = EVENT_REBOOT, .to = at, .generation = m->generation };

	if (!m->is_up || m->is_stalled)
		return;
	sim_note(s, "%llu: disk stalls", (unsigned long long)m->id);
	s->stats.stalls++;
	m->is_stalled = true;
	sim_push(s, event, lasts_us);
	event.type = EVENT_HAND_OVER;
	sim_push(s, event, SECOND);
}

void trouble_hand_over(struct sim *s, const struct sim_event *event)
{
	struct sim_event next = *event;

	next.a++;
	sim_push(s, next, 3 * s->config.election_ms * 1000);
	if (!s->members[event->to].is_leader)
		return;
	s->stats.hand_overs++;
	member_step(s, event->to,
		    (struct core_event){ .type = CORE_TRANSFER,
					 .peer = 1 + (event->to + next.a) % s->member_count });
}

void trouble_begins(struct sim *s, uint32_t number)
{
	const struct plan_trouble *t = &s->plan.troubles[number];
	uint32_t at = victim(s, t);
	struct sim_member *m = &s->members[at];

	sim_note(s, "trouble %u of type %d at %u for %.3f s", number, (int)t->type, at + 1,
		 (double)t->lasts_us / SECOND);
	switch (t->type) {
	case TROUBLE_CRASH:
		m->crash_in = m->is_up ? 1 + (uint32_t)(t->number >> 8) % 30 : 0;
		break;
	case TROUBLE_POWER:
		for (uint32_t i = 0; i < s->member_count; i++)
			member_crash(s, i);
		break;
	case TROUBLE_CUT:
		cut(s, t, false);
		sim_push(s, (struct sim_event){ .type = EVENT_TROUBLE_ENDS, .a = number },
			 t->lasts_us);
		break;
	case TROUBLE_PAUSE:
		pause(s, at, t->number % 2 == 0 ? t->lasts_us / 8 : t->lasts_us);
		break;
	case TROUBLE_JUMP:
		m->clock_offset_us += (int64_t)(t->number % (3 * SECOND));
		break;
	case TROUBLE_FULL:
		s->stats.full_disks++;
		m->full_until_us = s->now_us + t->lasts_us;
		break;
	case TROUBLE_SICK:
		m->is_sick = m->is_up;
		break;
	case TROUBLE_CHURN:
		s->churn_until_us = s->now_us + t->lasts_us;
		break;
	case TROUBLE_TRANSFER:
		transfer(s, t->number);
		break;
	case TROUBLE_STALL:
		trouble_stall(s, at, 2 * t->lasts_us);
		break;
	}
}

void trouble_ends(struct sim *s, uint32_t number)
{
	const struct plan_trouble *t = &s->plan.troubles[number];

	if (t->type == TROUBLE_CUT && !s->is_calm)
		cut(s, t, true);
}

/* Change one member: remove a voter, promote a learner, or add a non-member. */

static void change(const struct sim *s, struct core_members *members, uint64_t id)
{
	struct core_members next = { .count = 0 };

	for (uint32_t i = 0; i < s->member_count; i++) {
		enum core_role role = (enum core_role)0;

		for (uint32_t j = 0; j < members->count; j++)
			if (members->all[j].id == i + 1)
				role = members->all[j].role;
		if (i + 1 == id)
			role = role == CORE_VOTER     ? (enum core_role)0
			       : role == CORE_LEARNER ? CORE_VOTER
			       : id % 2 == 0          ? CORE_LEARNER
						      : CORE_VOTER;
		if (role != (enum core_role)0)
			next.all[next.count++] = (struct core_member){ .id = i + 1, .role = role };
	}
	*members = next;
}

void trouble_members(struct sim *s)
{
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct sim_member *m = &s->members[i];
		struct core_members members = m->membership.now;
		uint64_t changes = 1 + sim_random(s, 3), generation = m->generation;

		while (changes-- > 0 && m->generation == generation && m->is_leader &&
		       m->paused_until_us <= s->now_us) {
			uint8_t bytes[CORE_HEAD_BYTES_MAX];
			struct sim_blob *blob;
			size_t size;

			change(s, &members, 1 + sim_random(s, s->member_count));
			if (members.count == 0)
				break;
			size = core_members_encode(&members, bytes);
			blob = sim_keep(s, sizeof(*blob) + size);
			*blob = (struct sim_blob){ .blob = { blob->bytes, (uint32_t)size } };
			for (size_t b = 0; b < size; b++)
				blob->bytes[b] = bytes[b];
			member_step(s, i,
				    (struct core_event){ .type = CORE_PROPOSE,
							 .kind = CORE_CONFIG,
							 .blob = &blob->blob });
		}
	}
}
