/*
 * The hosts of the measurement simulation. They apply committed entries immediately. The runs are
 * short, so snapshots and loads of old entries are never needed.
 */
#include "sim/figures/world.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

enum event_type {
	EVENT_EFFECT, /* an effect that waits for the disk */
	EVENT_MESSAGE,
	EVENT_SYNCED,
	EVENT_TIMER,
	EVENT_LINK
};

struct event {
	struct event *next;
	uint64_t at_us, order;
	enum event_type type;
	struct host *to;
	uint64_t peer;
	bool is_up;
	struct core_effect effect; /* points into head and entries below */
	uint8_t head[CORE_HEAD_BYTES_MAX];
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
};

static const struct core_blob body = { .data = (const uint8_t *)"payload", .size = 7 };

static struct event *event_new(const struct core_effect *effect)
{
	struct event *e = mem_alloc(sizeof(*e));

	memset(e, 0, offsetof(struct event, head));
	if (effect == NULL)
		return e;
	e->effect = *effect;
	assert(effect->head_size <= sizeof(e->head));
	assert(effect->entry_count <= CORE_BATCH_ENTRIES_MAX);
	if (effect->head_size > 0)
		memcpy(e->head, effect->head, effect->head_size);
	if (effect->entry_count > 0)
		memcpy(e->entries, effect->entries, effect->entry_count * sizeof(e->entries[0]));
	e->effect.head = e->head;
	e->effect.entries = e->entries;
	return e;
}

static void push(struct world *w, struct event *e, enum event_type type, struct host *to,
		 uint64_t delay_us)
{
	struct event **at = &w->queue;

	e->type = type;
	e->to = to;
	e->at_us = w->now_us + delay_us;
	while (*at != NULL && (*at)->at_us <= e->at_us)
		at = &(*at)->next;
	e->next = *at;
	*at = e;
}

static void step(struct world *w, struct host *h, struct core_event event);

/* --- Clients */

static void ask(struct world *w, struct client *c, struct host *leader)
{
	c->cookie = ++w->next_cookie;
	c->index = 0;
	step(w, leader,
	     (struct core_event){ .type = w->work == WORK_READS ? CORE_READ : CORE_PROPOSE,
				  .cookie = c->cookie,
				  .kind = CORE_DATA,
				  .blob = &body });
}

static void answer(struct world *w, const struct host *h)
{
	for (uint32_t i = 0; i < w->client_count; i++) {
		struct client *c = &w->clients[i];

		if (c->cookie == 0 || c->index == 0 || c->index > h->commit || !h->is_leader)
			continue;
		w->done++;
		w->waited_us += w->now_us - c->since_us;
		w->last_done_us = w->now_us;
		c->cookie = 0;
		c->since_us = w->now_us;
	}
}

/* Make every idle client send a request to the leader. */
static void ask_all(struct world *w)
{
	for (uint32_t i = 0; i < w->client_count; i++) {
		struct host *leader = world_leader(w);

		if (w->clients[i].cookie == 0 && leader != NULL)
			ask(w, &w->clients[i], leader);
	}
}

static void on_answer(struct world *w, const struct core_effect *e)
{
	for (uint32_t i = 0; i < w->client_count; i++)
		if (w->clients[i].cookie == e->cookie && e->cookie != 0) {
			if (e->type == CORE_READ_OK || e->outcome == CORE_ACCEPTED)
				w->clients[i].index = e->index;
			else
				w->clients[i].cookie = 0; /* the client retries */
		}
}

/* --- Hosts */

static void force(struct world *w, struct host *h)
{
	if (h->is_syncing || h->durable_seq == h->seq)
		return;
	h->is_syncing = true;
	h->syncing_seq = h->seq;
	w->forced_writes++;
	push(w, event_new(NULL), EVENT_SYNCED, h, DISK_US);
}

static void carry_out(struct world *w, struct host *h, struct event *e)
{
	const struct core_effect *effect = &e->effect;

	switch ((int)effect->type) {
	case CORE_SEND:
		if (w->hosts[effect->peer - 1].is_up) {
			w->messages++;
			e->peer = h->id;
			push(w, e, EVENT_MESSAGE, &w->hosts[effect->peer - 1], HOP_US);
			return;
		}
		break;
	case CORE_COMMIT:
		h->commit = effect->index;
		break;
	case CORE_ROLE:
		h->is_leader = effect->is_leader;
		break;
	case CORE_READ_OK:
	case CORE_OUTCOME:
		on_answer(w, effect);
		break;
	}
	mem_free(e);
}

static void take(struct world *w, struct host *h, const struct core_effect *effect)
{
	struct event *e, **last = &h->held;

	if (effect->type == CORE_PERSIST) {
		h->seq = effect->seq;
		return;
	}
	e = event_new(effect);
	if (effect->seq <= h->durable_seq) {
		carry_out(w, h, e);
		return;
	}
	while (*last != NULL)
		last = &(*last)->next;
	*last = e;
}

static void set_timer(struct world *w, struct host *h)
{
	uint64_t deadline_ms = w->ops->deadline(h->core), at_us;

	if (deadline_ms == UINT64_MAX)
		return;
	at_us = deadline_ms * 1000 > w->now_us ? deadline_ms * 1000 : w->now_us + 1000;
	if (h->timer_us > w->now_us && h->timer_us <= at_us)
		return;
	h->timer_us = at_us;
	push(w, event_new(NULL), EVENT_TIMER, h, at_us - w->now_us);
}

static void step(struct world *w, struct host *h, struct core_event event)
{
	uint64_t applied = h->commit;

	do {
		event.now_ms = w->now_us / 1000;
		w->ops->step(h->core, &event, &h->out);
		for (uint32_t i = 0; i < h->out.count; i++)
			take(w, h, &h->out.effects[i]);
		event = (struct core_event){ .type = CORE_TIMEOUT };
	} while (h->out.more);
	if (h->commit > applied)
		step(w, h, (struct core_event){ .type = CORE_APPLIED, .index = h->commit });
	force(w, h);
	set_timer(w, h);
	answer(w, h);
}

static void synced(struct world *w, struct host *h)
{
	struct event *e = h->held, *next;
	uint64_t applied = h->commit;

	h->is_syncing = false;
	h->durable_seq = h->syncing_seq;
	h->held = NULL;
	for (; e != NULL; e = next) {
		next = e->next;
		e->next = NULL;
		if (e->effect.seq <= h->durable_seq) {
			carry_out(w, h, e);
			continue;
		}
		take(w, h, &e->effect);
		mem_free(e);
	}
	if (h->commit > applied)
		step(w, h, (struct core_event){ .type = CORE_APPLIED, .index = h->commit });
	step(w, h, (struct core_event){ .type = CORE_PERSISTED, .seq = h->durable_seq });
}

static void deliver(struct world *w, const struct event *e)
{
	const struct core_blob *blobs[CORE_BATCH_ENTRIES_MAX];

	for (uint32_t i = 0; i < e->effect.entry_count; i++)
		blobs[i] = e->entries[i].blob;
	step(w, e->to,
	     (struct core_event){ .type = CORE_RECV,
				  .peer = e->peer,
				  .session = 1,
				  .head = e->head,
				  .head_size = e->effect.head_size,
				  .blobs = blobs,
				  .blob_count = e->effect.entry_count });
}

static void happen(struct world *w, const struct event *e)
{
	if (!e->to->is_up)
		return;
	switch (e->type) {
	case EVENT_MESSAGE:
		deliver(w, e);
		break;
	case EVENT_SYNCED:
		synced(w, e->to);
		break;
	case EVENT_TIMER:
		if (e->at_us == e->to->timer_us)
			step(w, e->to, (struct core_event){ .type = CORE_TIMEOUT });
		break;
	case EVENT_LINK:
		step(w, e->to,
		     (struct core_event){
			     .type = CORE_LINK, .peer = e->peer, .session = 1, .is_up = e->is_up });
		break;
	case EVENT_EFFECT:
		break;
	}
}

void world_run(struct world *w, uint64_t for_us)
{
	uint64_t end_us = w->now_us + for_us;

	while (w->queue != NULL && w->queue->at_us <= end_us) {
		struct event *e = w->queue;

		w->queue = e->next;
		w->now_us = e->at_us;
		happen(w, e);
		mem_free(e);
		ask_all(w);
	}
	w->now_us = end_us;
}

/* --- The world */

static void link_hosts(struct world *w, const struct host *from, struct host *to, bool is_up)
{
	struct event *e = event_new(NULL);

	e->peer = from->id;
	e->is_up = is_up;
	push(w, e, EVENT_LINK, to, is_up ? 0 : HOP_US);
}

struct world *world_new(const struct core_ops *ops, uint32_t members, uint64_t seed)
{
	struct world *w = mem_alloc(sizeof(*w));
	struct core_config config = { .cluster = 1,
				      .members = { .count = members },
				      .election_ms = ELECTION_MS,
				      .heartbeat_ms = HEARTBEAT_MS,
				      .window = 1 << 10,
				      .pending_max = 1 << 8,
				      .inflight_max = 64,
				      .batch_bytes = 1 << 16 };

	memset(w, 0, sizeof(*w));
	assert(members <= MEMBERS_MAX);
	w->ops = ops;
	w->member_count = members;
	for (uint32_t i = 0; i < members; i++)
		config.members.all[i] = (struct core_member){ .id = i + 1, .role = CORE_VOTER };
	for (uint32_t i = 0; i < members; i++) {
		struct host *h = &w->hosts[i];

		config.self = h->id = i + 1;
		config.seed = seed * MEMBERS_MAX + i;
		h->core = mem_alloc(ops->size(&config));
		ops->init(h->core, &config);
		h->is_up = true;
	}
	for (uint32_t i = 0; i < members; i++)
		step(w, &w->hosts[i], (struct core_event){ .type = CORE_START });
	for (uint32_t i = 0; i < members; i++)
		for (uint32_t j = 0; j < members; j++)
			if (i != j)
				link_hosts(w, &w->hosts[i], &w->hosts[j], true);
	while (world_leader(w) == NULL)
		world_run(w, HOP_US);
	return w;
}

static void free_events(struct event *e)
{
	while (e != NULL) {
		struct event *next = e->next;

		mem_free(e);
		e = next;
	}
}

void world_free(struct world *w)
{
	free_events(w->queue);
	for (uint32_t i = 0; i < w->member_count; i++) {
		free_events(w->hosts[i].held);
		mem_free(w->hosts[i].core);
	}
	mem_free(w);
}

struct host *world_leader(struct world *w)
{
	for (uint32_t i = 0; i < w->member_count; i++)
		if (w->hosts[i].is_up && w->hosts[i].is_leader)
			return &w->hosts[i];
	return NULL;
}

void world_load(struct world *w, uint32_t clients, enum work work)
{
	assert(clients <= CLIENTS_MAX);
	w->client_count = clients;
	w->work = work;
	for (uint32_t i = 0; i < clients; i++)
		w->clients[i] = (struct client){ .since_us = w->now_us };
	ask_all(w);
}

void world_count(struct world *w)
{
	w->done = w->waited_us = w->messages = w->forced_writes = 0;
}

/* Drop the requests pending at the old leader, so that the clients retry with the next one. */
static void forget(struct world *w)
{
	for (uint32_t i = 0; i < w->client_count; i++)
		w->clients[i] = (struct client){ .since_us = w->now_us };
}

void world_crash(struct world *w, struct host *host, bool is_silent)
{
	bool was_leader = host->is_leader;

	host->is_up = false;
	for (uint32_t i = 0; i < w->member_count && !is_silent; i++)
		if (w->hosts[i].is_up)
			link_hosts(w, host, &w->hosts[i], false);
	if (was_leader)
		forget(w);
}

void world_transfer(struct world *w)
{
	struct host *leader = world_leader(w);

	if (leader != NULL)
		step(w, leader,
		     (struct core_event){ .type = CORE_TRANSFER,
					  .peer = leader->id % w->member_count + 1 });
}
