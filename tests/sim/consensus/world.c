/*
 * Runs one seed: builds the cluster, runs the fault phase, and then runs a calm phase without
 * faults, in which the cluster must recover.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "sim/consensus/sim.h"

enum {
	SECOND = 1000000,
	CALM_SECONDS = 10,
	CALM_SECONDS_MAX = 60,
	STALL_SECONDS = 8,
	LAST_SECONDS =
		7 + STALL_SECONDS, /* no new operations: members catch up and leases expire */
};

void sim_fail(struct sim *s, const char *format, ...)
{
	va_list args;

	if (s->failure[0] != '\0')
		return;
	va_start(args, format);
	(void)vsnprintf(s->failure, sizeof(s->failure), format, args);
	va_end(args);
}

void sim_note(struct sim *s, const char *format, ...)
{
	va_list args;

	if (!s->shows)
		return;
	printf("[%9.6f] ", (double)s->now_us / SECOND);
	va_start(args, format);
	vprintf(format, args);
	va_end(args);
	putchar('\n');
}

/* --- Events */

static void member_event(struct sim *s, const struct sim_event *e)
{
	struct sim_member *m = &s->members[e->to];
	const struct net_packet *packet = e->data;

	switch ((int)e->type) {
	case EVENT_TIMER:
		if (m->timer_us == 0 || s->now_us < m->timer_us)
			break; /* a later step replaced this timer */
		m->timer_us = 0;
		member_step(s, e->to, (struct core_event){ .type = CORE_TIMEOUT });
		break;
	case EVENT_SYNCED:
		disk_synced(s, e->to, e);
		break;
	case EVENT_LOADED:
		member_step(s, e->to,
			    (struct core_event){ .type = CORE_LOADED,
						 .peer = e->a,
						 .entries = packet->entries,
						 .entry_count = packet->entry_count });
		break;
	case EVENT_PIECE:
		snapshot_piece(s, e->to);
		break;
	case EVENT_INSTALLED:
		snapshot_installed(s, e->to);
		break;
	case EVENT_TICK:
		lease_tick(s, e->to);
		break;
	case EVENT_LINK:
		net_told(s, e);
		break;
	case EVENT_SNAPSHOT_SENT:
		net_snapshot_sent(s, e);
		break;
	case EVENT_HAND_OVER:
		trouble_hand_over(s, e);
		break;
	case EVENT_REBOOT:
		member_crash(s, e->to);
		if (s->is_calm)
			member_boot(s, e->to);
		break;
	case EVENT_MESSAGE:
		net_deliver(s, e);
		break;
	case EVENT_REQUEST:
		request_arrives(s, e->to, e->op, e->a);
		break;
	case EVENT_SNAPSHOT_ARRIVES:
		net_snapshot_arrives(s, e);
		break;
	}
}

/* If the member is paused, append the event to its backlog and return true. */
static bool is_postponed(struct sim *s, struct sim_event *e)
{
	struct sim_member *m = &s->members[e->to];

	if (m->paused_until_us == 0)
		return false;
	if (m->backlog_count == m->backlog_cap) {
		m->backlog_cap = m->backlog_cap == 0 ? 64 : m->backlog_cap * 2;
		m->backlog = mem_resize(m->backlog, m->backlog_cap, sizeof(m->backlog[0]));
	}
	m->backlog[m->backlog_count++] = *e;
	e->data = NULL;
	return true;
}

static void resume(struct sim *s, uint32_t at)
{
	struct sim_member *m = &s->members[at];
	struct sim_event *backlog = m->backlog;
	uint32_t count = m->backlog_count;
	uint64_t generation = m->generation;

	m->backlog = NULL;
	m->backlog_count = m->backlog_cap = 0;
	m->paused_until_us = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (m->generation == generation && s->failure[0] == '\0')
			member_event(s, &backlog[i]);
		mem_free(backlog[i].data);
	}
	mem_free(backlog);
}

static void world_event(struct sim *s, const struct sim_event *e)
{
	switch ((int)e->type) {
	case EVENT_RESTART:
		if (!s->members[e->to].is_up && s->members[e->to].generation == e->generation)
			member_boot(s, e->to);
		break;
	case EVENT_ROLLBACK:
		rollback_tick(s);
		break;
	case EVENT_RETRY:
		net_retry(s, e);
		break;
	case EVENT_CLIENT:
		client_wake(s, e);
		break;
	case EVENT_ANSWER:
		client_answered(s, e);
		break;
	case EVENT_WATCH:
		watcher_wake(s, e->to);
		break;
	case EVENT_TROUBLE:
		trouble_begins(s, (uint32_t)e->a);
		break;
	case EVENT_TROUBLE_ENDS:
		trouble_ends(s, (uint32_t)e->a);
		break;
	case EVENT_MEMBERS:
		if (s->is_calm)
			break;
		trouble_members(s);
		sim_push(s, *e, SECOND / 2 + sim_random(s, 4 * SECOND));
		break;
	}
}

static void happen(struct sim *s, struct sim_event *e)
{
	const struct sim_member *m = &s->members[e->to];

	if (e->type > EVENT_SNAPSHOT_ARRIVES)
		world_event(s, e);
	else if (e->type == EVENT_SNAPSHOT_ARRIVES && !m->is_up)
		net_snapshot_arrives(s, e); /* the sender must learn of the failure */
	else if (!m->is_up || (e->type <= EVENT_RESUME && m->generation != e->generation))
		return;
	else if (e->type == EVENT_RESUME)
		resume(s, e->to);
	else if (!is_postponed(s, e))
		member_event(s, e);
}

static void run_until(struct sim *s, uint64_t end_us)
{
	struct sim_event e;

	while (s->failure[0] == '\0' && sim_pop(s, end_us, &e)) {
		s->trace = s->trace * 1099511628211u ^ s->now_us ^ (uint64_t)e.type << 56;
		happen(s, &e);
		mem_free(e.data);
	}
	if (s->failure[0] == '\0')
		s->now_us = end_us;
}

/* --- Setup and teardown */

static void draw_habits(struct sim *s)
{
	uint64_t habits = s->plan.habits;

	s->loss = (habits & HABIT_LOSS) != 0 ? 0.01 * (double)sim_random(s, 100) / 100 : 0;
	s->has_ghosts = (habits & HABIT_GHOSTS) != 0;
	s->has_jumps = (habits & HABIT_JUMPS) != 0;
	s->loses_replies = (habits & HABIT_LOST_REPLIES) != 0;
	s->delay_us = (habits & HABIT_FAR) != 0 ? 20000 : 800;
	s->reconnect_us = sim_happens(s, 0.5) ? 20000 : 400000;
	s->restart_us = sim_happens(s, 0.5) ? 100000 : 3 * SECOND;
	s->think_us = 900000;
	s->snapshot_every = 30;
	/*
	 * Each leader rewrites uncommitted entries, and a large commit quorum keeps them
	 * uncommitted.
	 */
	s->records_max = s->config.quorum_commit != 0 ? 8000 : 2000;
	if ((habits & HABIT_RARE_SNAPSHOTS) != 0) {
		s->snapshot_every = 600;
		s->think_us = 100000;
		s->restart_us = 20 * SECOND;
		s->records_max = 8000;
	}
	if ((habits & HABIT_CHURN) != 0) {
		s->churn_until_us = s->plan.size.seconds * SECOND;
		s->reconnect_us = 20000;
		s->think_us = 100000;
		s->config.batch_bytes = 1;
		/* Each new leader may rewrite the pending entries, and few of them commit. */
		s->records_max = 16000;
		/* A member with a corrupt entry may refetch all later entries at every restart. */
		if ((habits & HABIT_DAMAGE) != 0)
			s->records_max = 64000;
	}
	/* Inject corruption only if at least two intact copies always remain. */
	if ((habits & HABIT_DAMAGE) != 0 && s->first_count > 2 && (habits & HABIT_MEMBERS) == 0)
		s->damaged_member = 1 + sim_random(s, s->first_count);
	/* A longer run needs a proportionally higher limit. */
	if (s->plan.size.seconds > plan_size_whole().seconds)
		s->records_max *= (uint32_t)(s->plan.size.seconds / plan_size_whole().seconds + 1);
}

/*
 * Use flexible quorums for one seed in five, if the protocol supports them. This draws no random
 * numbers, so the rest of the run is the same for every protocol.
 */
static void set_quorums(struct sim *s)
{
	if (s->seed % 5 != 0 || (s->plan.habits & HABIT_DAMAGE) != 0)
		return;
	s->config.quorum_elect = 1 + (uint32_t)(s->seed / 5 % s->first_count);
	s->config.quorum_commit = s->first_count + 1 - s->config.quorum_elect;
	if (s->ops->size(&s->config) == 0)
		s->config.quorum_elect = s->config.quorum_commit = 0;
}

/* Choose a clock rate. With HABIT_JUMPS, clocks are unreliable and some run far too slowly. */
static double clock_rate(struct sim *s)
{
	if ((s->plan.habits & HABIT_JUMPS) != 0 && sim_happens(s, 0.5))
		return 0.3 + (double)sim_random(s, 800) / 1000;
	return (s->plan.habits & HABIT_SKEW) != 0 ? 0.98 + (double)sim_random(s, 40) / 1000 : 1;
}

static void make_members(struct sim *s)
{
	uint64_t habits = s->plan.habits;

	s->first_count = s->member_count = s->plan.members;
	if ((habits & HABIT_MEMBERS) != 0)
		s->member_count += 2;
	s->config = (struct core_config){ .cluster = 77,
					  .election_ms = 200,
					  .heartbeat_ms = 50,
					  .window = 256,
					  .pending_max = 64,
					  .inflight_max = 8,
					  .batch_bytes = 4096 };
	if ((habits & HABIT_SMALL_BATCHES) != 0)
		s->config.batch_bytes = 1 + (uint32_t)sim_random(s, 200);
	s->config.members.count = s->first_count;
	for (uint32_t i = 0; i < s->first_count; i++)
		s->config.members.all[i] = (struct core_member){ .id = i + 1, .role = CORE_VOTER };
	set_quorums(s);
	s->first_membership = core_membership_of(&s->config.members);
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct sim_member *m = &s->members[i];

		m->id = i + 1;
		m->clock_offset_us = (int64_t)sim_random(s, 100 * SECOND);
		m->clock_rate = clock_rate(s);
		m->disk_slow = (habits & HABIT_SLOW) != 0 && sim_happens(s, 0.5) ? 20 : 1;
		buf_init(&m->saved_bytes, 64 << 20);
	}
}

static void begin(struct sim *s)
{
	make_members(s);
	draw_habits(s);
	rollback_begin(s);
	for (uint32_t i = 0; i < s->member_count; i++)
		member_boot(s, i);
	for (uint32_t i = 0; i < CLIENTS; i++)
		sim_push(s, (struct sim_event){ .type = EVENT_CLIENT, .to = i },
			 sim_random(s, SECOND));
	for (uint32_t i = 0; i < CLIENT_WATCHERS; i++) {
		watcher_init(s, i);
		sim_push(s, (struct sim_event){ .type = EVENT_WATCH, .to = i }, SECOND);
	}
	for (uint32_t i = 0; i < s->plan.trouble_count; i++)
		sim_push(s, (struct sim_event){ .type = EVENT_TROUBLE, .a = i },
			 s->plan.troubles[i].at_us);
	if ((s->plan.habits & HABIT_MEMBERS) != 0)
		sim_push(s, (struct sim_event){ .type = EVENT_MEMBERS }, 2 * SECOND);
}

/* Remove all faults and restart every member that is down. */
static void calm_down(struct sim *s)
{
	s->is_calm = true;
	s->churn_until_us = 0;
	rollback_end(s);
	for (uint32_t i = 0; i < s->member_count; i++) {
		struct sim_member *m = &s->members[i];

		m->clock_offset_us += (int64_t)((double)s->now_us * (m->clock_rate - 1));
		m->clock_rate = m->disk_slow = 1;
		m->full_until_us = 0;
		if (m->is_stalled)
			member_crash(s, i);
		m->is_sick = false;
		m->crash_in = m->client_cuts = 0;
		m->fate = FATE_OPEN;
		for (uint32_t b = 0; b < s->member_count; b++)
			s->links[i][b].cuts = 0;
	}
	for (uint32_t i = 0; i < s->member_count; i++)
		if (!s->members[i].is_up)
			member_boot(s, i);
	for (uint32_t a = 0; a < s->member_count; a++)
		for (uint32_t b = 0; b < a; b++)
			net_connect(s, a, b);
}

static void release(struct sim *s)
{
	for (uint32_t i = 0; i < s->member_count; i++)
		member_release(&s->members[i]);
	for (uint32_t i = 0; i < s->heap_count; i++)
		mem_free(s->events[s->heap[i].event].data);
	while (s->chunks != NULL) {
		struct sim_chunk *next = s->chunks->next;

		mem_free(s->chunks);
		s->chunks = next;
	}
	rollback_release(&s->rollback);
	mem_free(s->heap);
	mem_free(s->events);
	mem_free(s->unused);
	mem_free(s->judge.slots);
	mem_free(s->judge.events);
	model_release(&s->judge.model);
	kv_reply_release(&s->reply);
	kv_events_release(&s->events_read);
	kv_program_release(&s->program);
	buf_release(&s->scratch);
}

/*
 * Stall one disk of a cluster that can spare a member. The others must take over and make progress,
 * although the stalled member keeps running. For some seeds, the leader also restarts, so that the
 * stalled member takes part in an election.
 */
static void run_stalled(struct sim *s)
{
	uint64_t start_us = s->now_us, before;
	uint32_t leader = 0, at;

	if (s->first_count < 3 || s->config.quorum_commit != 0 ||
	    (s->plan.habits & HABIT_MEMBERS) != 0)
		return;
	for (uint32_t i = 0; i < s->member_count; i++)
		leader = s->members[i].is_leader ? i : leader;
	at = sim_happens(s, 0.5) ? leader : (uint32_t)sim_random(s, s->member_count);
	trouble_stall(s, at, STALL_SECONDS * SECOND);
	/* A restart can damage the leader's disk, and two faulty members may stop the cluster. */
	if (at != leader && sim_happens(s, 0.5) && leader + 1 != s->damaged_member) {
		member_crash(s, leader);
		member_boot(s, leader);
	}
	run_until(s, start_us + STALL_SECONDS / 2 * SECOND);
	before = s->judge.highest;
	run_until(s, start_us + STALL_SECONDS * SECOND - 1);
	if (s->members[at].is_leader)
		sim_fail(s, "progress: member %u still leads with a stalled disk", at + 1);
	if (s->judge.highest == before)
		sim_fail(s, "progress: no write while the disk of member %u is stalled", at + 1);
}

/*
 * Run the calm phase and require progress in it. Extend it until the minimum operation count is
 * reached, then let the cluster settle.
 */
static void run_calm(struct sim *s)
{
	uint64_t calm_us = s->now_us, before;

	calm_down(s);
	run_until(s, calm_us + CALM_SECONDS / 2 * SECOND);
	before = s->stats.operations;
	run_until(s, calm_us + CALM_SECONDS * SECOND);
	if (s->stats.operations < before + CLIENTS)
		sim_fail(s, "progress: %llu operations in the calm at the end",
			 (unsigned long long)(s->stats.operations - before));
	for (uint64_t i = CALM_SECONDS; i < CALM_SECONDS_MAX && s->failure[0] == '\0' &&
					s->stats.operations < s->plan.size.operations;
	     i++)
		run_until(s, calm_us + (i + 1) * SECOND);
	if (s->failure[0] == '\0')
		run_stalled(s);
	s->is_over = true;
	run_until(s, s->now_us + LAST_SECONDS * SECOND);
}

bool sim_run(struct sim *s, const struct sim_run *run)
{
	memset(s, 0, sizeof(*s));
	s->seed = run->seed;
	s->draws = random_from(run->seed, UINT64_MAX);
	s->ops = run->ops;
	s->broken_rule = run->broken_rule;
	s->shows = run->shows;
	buf_init(&s->scratch, 1 << 20);
	kv_reply_init(&s->reply);
	kv_events_init(&s->events_read);
	model_init(&s->judge.model);
	plan_draw(&s->plan, run->seed, &run->size);
	begin(s);
	run_until(s, run->size.seconds * SECOND);
	/* A full run has at least two crashes, so add them if the planned ones did not happen. */
	for (uint32_t i = 0; i < 2 && s->stats.crashes < 2 && s->failure[0] == '\0' &&
			     run->size.troubles == UINT64_MAX;
	     i++)
		member_crash(s, i % s->member_count);
	if (s->failure[0] == '\0')
		run_calm(s);
	if (s->failure[0] == '\0')
		judge_end(s);
	if (s->failure[0] == '\0')
		search_end(s);
	release(s);
	return s->failure[0] == '\0';
}
