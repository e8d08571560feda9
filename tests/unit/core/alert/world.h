/*
 * A simulated world for core/alert: monitors with disks and skewed clocks, a network that delays
 * and reorders entries, and receivers that record their messages.
 */
#ifndef UNIT_CORE_ALERT_WORLD_H
#define UNIT_CORE_ALERT_WORLD_H

#include "base/mem.h"
#include "collections/tree.h"
#include "core/alert/alert.h"
#include "unit/unit.h"

enum {
	MONITORS = 3,
	RECEIVERS = 2,
	STEP_MS = 50,
	DETECT_MS = 3000,
	GRACE_MS = 10000,
	TIMEOUT_MS = 4000,
	DEPENDENCY_WAIT_MS = 4000,
	DEPENDENTS = 8, /* only the first subjects can have or be dependencies */
	SECOND = 1000
};

static const uint64_t epoch_ms = 1700000000000;

/* The details of an observation. Only the tests interpret them. */
struct tag {
	uint32_t subject, outage, kind;
	uint32_t receivers, group; /* the result of routing */
};

struct value {
	uint64_t version, expires_ms;
	char *bytes;
	size_t size;
};

/* A monitor's replica of one key, whose first byte is the table. */
struct item {
	struct value memory[MONITORS], disk[MONITORS];
	bool is_queued[MONITORS + 1]; /* for each monitor, and for the disk */
	uint64_t queued_ms[MONITORS + 1];
};

struct nodes {
	struct tree_node **items;
	size_t count, cap;
};

/* One incident in a message that a receiver has accepted. */
struct notice {
	uint64_t at_ms, id, message_id, round, started_ms, ended_ms;
	size_t message, receiver, monitor;
	struct tag tag;
	bool is_resolved;
};

enum fault {
	WORKS,
	REFUSES,
	HANGS,
	LOSES_RESPONSE
};

struct attempt {
	struct notice *notices; /* NULL if there is no attempt */
	size_t count;
	enum fault fault;
	uint64_t ends_ms;
};

struct node {
	struct world *world;
	size_t index;
	char name[2];
	struct alert_core *core; /* NULL while it is down */
	struct tree items;
	struct nodes queues[MONITORS + 1];
	uint64_t booted_ms, skew_ms, current_ms[MONITORS];
	bool is_live[MONITORS], is_settled, is_isolated;
	uint32_t receivers; /* unless 0, its configuration gives all incidents these receivers */
	struct attempt attempts[RECEIVERS];
	enum fault faults[RECEIVERS];
};

struct world {
	uint64_t random, now_ms, version;
	size_t count, receiver_count;
	size_t history_max; /* 0 means no limit */
	struct node nodes[MONITORS];
	struct alert_route routes[RECEIVERS];
	uint32_t dependencies[DEPENDENTS]; /* a bit for each subject that it depends on */
	bool is_warning[DEPENDENTS];
	char routed[DEPENDENTS * (1 + sizeof(uint32_t))]; /* those of the last host_route */
	uint32_t poison; /* a message about this subject is rejected, unless it is 0 */
	bool does_poison_fail; /* such a message fails instead */
	struct notice *notices;
	size_t notice_count, notice_cap, message_count, attempt_count, unrouted_count, get_count;
};

static inline bool one_in(struct world *w, size_t n)
{
	return unit_below(&w->random, n) == 0;
}

static inline struct alert_time time_of(const struct node *n)
{
	return (struct alert_time){ n->world->now_ms - n->booted_ms,
				    epoch_ms + n->world->now_ms + n->skew_ms };
}

static inline bool are_connected(const struct node *a, const struct node *b)
{
	return a != b && a->core != NULL && b->core != NULL && !a->is_isolated && !b->is_isolated;
}

/* --- The store. */

static inline void copy_value(struct value *to, const struct value *from)
{
	struct value copy = *from;

	copy.bytes = from->bytes == NULL ? NULL : mem_copy(from->bytes, from->size);
	mem_free(to->bytes);
	*to = copy;
}

static inline void enqueue(struct node *n, size_t to, struct tree_node *node)
{
	struct item *item = node->value;
	struct nodes *q = &n->queues[to];

	if (to == n->index || item->is_queued[to])
		return;
	item->is_queued[to] = true;
	item->queued_ms[to] = n->world->now_ms;
	q->items = mem_room(q->items, q->count, &q->cap, sizeof(q->items[0]));
	q->items[q->count++] = node;
}

static inline bool merge_value(struct node *n, struct span key, size_t writer,
			       const struct value *v)
{
	struct tree_node *node = tree_add(&n->items, key);
	struct item *item = node->value;

	if (item == NULL)
		item = node->value = mem_zalloc(1, sizeof(*item));
	if (v->version <= item->memory[writer].version)
		return false;
	copy_value(&item->memory[writer], v);
	for (size_t to = 0; to <= MONITORS; to++)
		if (to < n->world->count || to == MONITORS)
			enqueue(n, to, node);
	return true;
}

static inline struct span table_key(enum alert_table table, struct span key, char room[static 16])
{
	room[0] = (char)table;
	memcpy(room + 1, key.data, key.len);
	return span_of(room, key.len + 1);
}

static inline size_t host_get(void *arg, enum alert_table table, struct span key,
			      struct alert_entry out[static ALERT_MONITORS_MAX])
{
	const struct node *n = arg;
	char room[16];
	const struct tree_node *node = tree_find(&n->items, table_key(table, key, room));
	size_t count = 0;

	n->world->get_count++;
	for (size_t i = 0; node != NULL && i < MONITORS; i++) {
		const struct value *v = &((const struct item *)node->value)->memory[i];

		if (v->expires_ms > time_of(n).wall_ms)
			out[count++] = (struct alert_entry){ n->world->nodes[i].name, i == n->index,
							     i == n->index || n->is_live[i],
							     span_of(v->bytes, v->size) };
	}
	return count;
}

static inline void host_put(void *arg, enum alert_table table, struct span key, struct span value,
			    uint64_t expires_ms)
{
	struct node *n = arg;
	struct value v = { ++n->world->version, expires_ms, mem_copy(value.data, value.len),
			   value.len };
	char room[16];

	assert_true(merge_value(n, table_key(table, key, room), n->index, &v));
	mem_free(v.bytes);
}

/* The disk keeps the entries, like a log before its next checkpoint. */
static inline void host_forget(void *arg, struct span key)
{
	const struct node *n = arg;
	char room[16];
	struct item *item =
		tree_find(&n->items, table_key(ALERT_TABLE_INCIDENTS, key, room))->value;

	for (size_t i = 0; i < MONITORS; i++)
		copy_value(&item->memory[i], &(struct value){ .version = 0 });
}

static inline bool host_is_durable(void *arg)
{
	const struct node *n = arg;

	return n->queues[MONITORS].count == 0;
}

static inline bool host_is_replicated(void *arg)
{
	const struct node *n = arg;

	for (size_t i = 0; i < MONITORS; i++)
		if (n->is_live[i] && n->queues[i].count > 0)
			return false;
	return true;
}

static inline struct alert_view host_view(void *arg)
{
	const struct node *n = arg;
	struct alert_view v = { (uint32_t)n->world->count, 1, n->is_settled };

	for (size_t i = 0; i < MONITORS; i++)
		v.live += n->is_live[i];
	return v;
}

static inline void announce(struct node *n, struct span key, const struct value *v)
{
	if (key.data[0] == ALERT_TABLE_CLAIMS)
		alert_wake(n->core);
	else if (v->bytes != NULL)
		alert_notice(n->core, span_from(key, 1), span_of(v->bytes, v->size));
}

/* Deliver most of the queued entries, so that the others are overtaken. */
static inline void transfer(struct node *from, struct node *to)
{
	struct nodes *q = &from->queues[to->index];
	uint64_t current_ms = from->world->now_ms; /* all that is older has arrived */
	size_t kept = 0;

	for (size_t i = 0; i < q->count; i++) {
		struct item *item = q->items[i]->value;
		struct span key = tree_key(q->items[i]);

		if (one_in(from->world, 3)) {
			q->items[kept++] = q->items[i];
			if (item->queued_ms[to->index] < current_ms)
				current_ms = item->queued_ms[to->index];
			continue;
		}
		item->is_queued[to->index] = false;
		for (size_t writer = 0; writer < MONITORS; writer++)
			if (merge_value(to, key, writer, &item->memory[writer]))
				announce(to, key, &item->memory[writer]);
	}
	q->count = kept;
	if (current_ms > to->booted_ms && current_ms > from->booted_ms)
		to->current_ms[from->index] = current_ms;
}

static inline void sync_disk(struct node *n)
{
	struct nodes *q = &n->queues[MONITORS];

	if (q->count > 0)
		alert_wake(n->core);
	while (q->count > 0) {
		struct item *item = q->items[--q->count]->value;

		item->is_queued[MONITORS] = false;
		for (size_t i = 0; i < MONITORS; i++)
			copy_value(&item->disk[i], &item->memory[i]);
	}
}

static inline void update_view(struct node *n)
{
	const struct world *w = n->world;
	bool has_changed = false, has_all = true;

	for (size_t i = 0; i < w->count; i++) {
		bool is_live = n->current_ms[i] != 0 && w->now_ms < n->current_ms[i] + DETECT_MS;

		has_changed |= is_live != n->is_live[i];
		has_all &= is_live || i == n->index;
		n->is_live[i] = is_live;
	}
	if (!n->is_settled && (has_all || w->now_ms >= n->booted_ms + DETECT_MS))
		n->is_settled = has_changed = true;
	if (has_changed)
		alert_notice_view(n->core);
}

/* --- The receivers. */

static inline struct tag tag_of(struct span details)
{
	struct tag tag;

	assert_int_equal(details.len, sizeof(tag));
	memcpy(&tag, details.data, sizeof(tag));
	return tag;
}

static inline struct alert_routing host_route(void *arg, struct span details)
{
	struct world *w = ((const struct node *)arg)->world;
	struct tag tag = tag_of(details);
	size_t size = 0;

	for (uint32_t i = 0; i < DEPENDENTS && tag.subject < DEPENDENTS; i++) {
		if ((w->dependencies[tag.subject] >> i & 1) == 0)
			continue;
		w->routed[size] = sizeof(i);
		memcpy(w->routed + size + 1, &i, sizeof(i));
		size += 1 + sizeof(i);
	}
	return (struct alert_routing){ .receivers = tag.receivers & ((1U << w->receiver_count) - 1),
				       .group = tag.group,
				       .is_warning = tag.subject < DEPENDENTS &&
						     w->is_warning[tag.subject],
				       .dependencies = span_of(w->routed, size),
				       .dependency_wait_ms = size == 0 ? 0 : DEPENDENCY_WAIT_MS };
}

static inline struct span host_relabel(void *arg, struct span details,
				       char room[static ALERT_DETAILS_BYTES])
{
	const struct node *n = arg;
	struct tag tag;

	if (n->receivers == 0)
		return details;
	tag = tag_of(details);
	tag.receivers = n->receivers;
	memcpy(room, &tag, sizeof(tag));
	return span_of(room, sizeof(tag));
}

static inline void host_on_unrouted(void *arg, struct span details)
{
	const struct node *n = arg;

	(void)details;
	n->world->unrouted_count++;
}

static inline void host_send(void *arg, size_t receiver, const struct alert_message *m)
{
	struct node *n = arg;
	struct world *w = n->world;
	struct attempt *a = &n->attempts[receiver];

	assert_null(a->notices);
	assert_true(m->count > 0);
	w->attempt_count++;
	a->notices = mem_zalloc(m->count, sizeof(a->notices[0]));
	a->count = m->count;
	a->fault = n->faults[receiver];
	a->ends_ms = w->now_ms + (a->fault >= HANGS ? TIMEOUT_MS : unit_below(&w->random, 300));
	for (size_t i = 0; i < m->count; i++) {
		const struct alert_summary *from = &m->incidents[i];

		assert_int_equal(from->ended_ms != 0, m->is_resolved);
		if (w->routes[receiver].refresh_ms == 0)
			assert_int_equal(tag_of(from->details).group,
					 tag_of(m->incidents->details).group);
		a->notices[i] = (struct notice){ .id = from->id,
						 .message_id = m->id,
						 .round = m->round,
						 .started_ms = from->started_ms - epoch_ms,
						 .ended_ms = from->ended_ms - epoch_ms,
						 .receiver = receiver,
						 .monitor = n->index,
						 .tag = tag_of(from->details),
						 .is_resolved = m->is_resolved };
	}
}

/* End an attempt. Its message arrives at this last moment, which is the worst for the order. */
static inline enum alert_result end_attempt(struct world *w, struct attempt *a)
{
	enum alert_result result = a->fault == WORKS ? ALERT_DELIVERED : ALERT_FAILED;
	bool arrives = a->fault == WORKS || a->fault == LOSES_RESPONSE;

	for (size_t i = 0; i < a->count; i++)
		if (w->poison != 0 && a->notices[i].tag.subject == w->poison) {
			result = w->does_poison_fail ? ALERT_FAILED : ALERT_REJECTED;
			arrives = false;
		}
	for (size_t i = 0; i < a->count && arrives; i++) {
		w->notices = mem_room(w->notices, w->notice_count, &w->notice_cap,
				      sizeof(w->notices[0]));
		a->notices[i].at_ms = w->now_ms;
		a->notices[i].message = w->message_count;
		w->notices[w->notice_count++] = a->notices[i];
	}
	w->message_count += arrives;
	mem_free(a->notices);
	a->notices = NULL;
	return result;
}

/* --- The monitors. */

static inline void node_start(struct node *n)
{
	struct world *w = n->world;
	size_t history_max = w->history_max == 0 ? SIZE_MAX : w->history_max;

	n->core = alert_new(&(struct alert_host){ .name = n->name,
						  .history_max = history_max,
						  .arg = n,
						  .get = host_get,
						  .put = host_put,
						  .forget = host_forget,
						  .is_durable = host_is_durable,
						  .is_replicated = host_is_replicated,
						  .view = host_view,
						  .route = host_route,
						  .relabel = host_relabel,
						  .on_unrouted = host_on_unrouted,
						  .send = host_send });
	n->booted_ms = w->now_ms;
	n->is_settled = w->count == 1;
	alert_set_receivers(n->core, w->routes, w->receiver_count);
	alert_set_grace_period(n->core, GRACE_MS);
	for (size_t i = 0; i < w->count; i++) {
		struct node *other = &w->nodes[i];

		n->current_ms[i] = 0;
		n->is_live[i] = false;
		for (struct tree_node *t = tree_first(&other->items); t != NULL; t = tree_next(t))
			enqueue(other, n->index, t);
		for (struct tree_node *t = tree_first(&n->items); t != NULL; t = tree_next(t)) {
			enqueue(n, i, t);
			announce(n, tree_key(t), &((const struct item *)t->value)->memory[i]);
		}
	}
}

static inline void node_crash(struct node *n, bool loses_disk)
{
	const struct value none = { .version = 0 };

	for (size_t i = 0; i < RECEIVERS; i++)
		if (n->attempts[i].notices != NULL)
			(void)end_attempt(n->world, &n->attempts[i]);
	alert_free(n->core);
	n->core = NULL;
	for (struct tree_node *t = tree_first(&n->items); t != NULL; t = tree_next(t)) {
		struct item *item = t->value;

		for (size_t i = 0; i < MONITORS; i++) {
			if (loses_disk)
				copy_value(&item->disk[i], &none);
			copy_value(&item->memory[i], &item->disk[i]);
		}
	}
}

static inline void world_step(struct world *w)
{
	w->now_ms += STEP_MS;
	for (struct node *n = w->nodes; n < w->nodes + w->count; n++) {
		if (n->core == NULL)
			continue;
		for (struct node *from = w->nodes; from < w->nodes + w->count; from++)
			if (are_connected(from, n))
				transfer(from, n);
		update_view(n);
		if (!one_in(w, 3))
			sync_disk(n);
		for (size_t i = 0; i < RECEIVERS; i++)
			if (n->attempts[i].notices != NULL && n->attempts[i].ends_ms <= w->now_ms)
				alert_sent(n->core, i, end_attempt(w, &n->attempts[i]), time_of(n));
	}
	for (struct node *n = w->nodes; n < w->nodes + w->count; n++) {
		for (int i = 0; n->core != NULL && alert_due_ms(n->core) <= time_of(n).now_ms;
		     i++) {
			assert_true(i < 10); /* the core must come to rest */
			alert_tick(n->core, time_of(n));
		}
	}
}

static inline void world_run(struct world *w, uint64_t for_ms)
{
	for (uint64_t until_ms = w->now_ms + for_ms; w->now_ms < until_ms;)
		world_step(w);
}

/* Start a world whose count, receiver_count, routes and random the caller has set. */
static inline void world_start(struct world *w)
{
	w->now_ms = SECOND;
	for (size_t i = 0; i < RECEIVERS; i++) {
		w->routes[i].key = i + 1;
		w->routes[i].timeout_ms = TIMEOUT_MS;
	}
	for (size_t i = 0; i < MONITORS; i++)
		w->nodes[i] = (struct node){ .world = w,
					     .index = i,
					     .name = { (char)('a' + i) },
					     .skew_ms = unit_below(&w->random, SECOND) };
	for (size_t i = 0; i < w->count; i++)
		node_start(&w->nodes[i]);
	world_run(w, SECOND);
}

static inline void world_release(struct world *w)
{
	for (struct node *n = w->nodes; n < w->nodes + MONITORS; n++) {
		node_crash(n, true);
		for (struct tree_node *t = tree_first(&n->items); t != NULL; t = tree_next(t))
			mem_free(t->value);
		tree_release(&n->items);
		for (size_t i = 0; i <= MONITORS; i++)
			mem_free(n->queues[i].items);
	}
	mem_free(w->notices);
}

/* Pass an observation to a monitor, after filling in its subject, kind and details from tag. */
static inline void node_observe(struct node *n, struct tag tag, struct alert_observation o)
{
	o.failure.kind = (enum alert_kind)tag.kind;
	o.failure.subject = span_of(&tag.subject, sizeof(tag.subject));
	o.failure.details = span_of(&tag, sizeof(tag));
	o.failure.is_local |= tag.kind != ALERT_DOWN;
	if (o.since_ms == 0)
		o.since_ms = time_of(n).wall_ms;
	alert_observe(n->core, &o, time_of(n));
}

#endif
