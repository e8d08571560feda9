/*
 * Watchers read the changes to a key range from a member's store, and resume on another member if
 * that one fails.
 *
 * The events are checked against the model. Every matching change must arrive exactly once, in
 * order, in whole revisions and with the correct previous value. The resume revision must never
 * skip an event.
 */
#include "sim/consensus/sim.h"

void watcher_init(struct sim *s, uint32_t number)
{
	struct sim_watcher *w = &s->watchers[number];

	*w = (struct sim_watcher){ .watch = { .next_revision = 1 } };
	w->first_key = number == 0 ? 0 : sim_random(s, SIM_KEYS);
	w->key_count = number == 0 ? SIM_KEYS : 1 + sim_random(s, SIM_KEYS - w->first_key);
	w->watch.keys.key = op_key(w->first_key);
	w->watch.keys.end = w->first_key + w->key_count == SIM_KEYS
				    ? SPAN_LITERAL("\0")
				    : op_key(w->first_key + w->key_count);
	w->watch.no_puts = number != 0 && sim_happens(s, 0.2);
	w->watch.no_deletes = !w->watch.no_puts && number != 0 && sim_happens(s, 0.3);
	w->watch.wants_prev = sim_happens(s, 0.5);
	w->watch.may_fragment = sim_happens(s, 0.3);
	w->watch.bytes_max = sim_happens(s, 0.5) ? 0 : 20 + sim_random(s, 100);
	w->watch.changes_max = sim_happens(s, 0.5) ? 0 : 1 + sim_random(s, 10);
}

static bool wants(const struct sim_watcher *w, const struct model_change *c)
{
	bool is_deletion = c->now.create == 0;

	return c->key >= w->first_key && c->key < w->first_key + w->key_count &&
	       !(is_deletion ? w->watch.no_deletes : w->watch.no_puts);
}

static bool is_item(const struct kv_item *item, uint64_t key, const struct model_cell *cell)
{
	return span_equal(item->key, op_key(key)) && item->mod_revision == cell->mod &&
	       item->create_revision == cell->create && item->version == cell->version &&
	       item->lease == cell->lease && op_value(item->value) == cell->value;
}

static const char *compare(const struct sim *s, const struct sim_watcher *w,
			   const struct model_change *c, const struct kv_event *e)
{
	if (e->item.mod_revision != c->revision)
		return e->item.mod_revision < c->revision ? "one again" : "one left out";
	if (e->is_deletion != (c->now.create == 0) || !is_item(&e->item, c->key, &c->now))
		return "another change";
	if (e->has_prev ? !is_item(&e->prev, c->key, &c->before)
			: w->watch.wants_prev && c->before.create != 0 &&
				  c->revision > s->judge.model.compact)
		return "another value before";
	return NULL;
}

/*
 * Compare one batch of events with the model's changes from w->place on. Return NULL if they match,
 * or a description of the error.
 */
static const char *check(struct sim *s, struct sim_watcher *w, const struct kv_events *events)
{
	const struct model *m = &s->judge.model;
	const char *why = NULL;

	for (size_t i = 0; i < events->count && why == NULL; i++) {
		while (w->place < m->change_count && !wants(w, &m->changes[w->place]))
			w->place++;
		if (w->place == m->change_count)
			return "one that never was";
		why = compare(s, w, &m->changes[w->place++], &events->events[i]);
	}
	for (; w->place < m->change_count &&
	       m->changes[w->place].revision < w->watch.next_revision && why == NULL;
	     w->place++)
		if (wants(w, &m->changes[w->place]))
			return "the place to resume from is ahead";
	if (why == NULL && events->count > 0 && !events->is_fragment &&
	    events->events[events->count - 1].item.mod_revision >= w->watch.next_revision)
		return "a part of a revision";
	return why;
}

/* Handle a watch whose next revision was compacted, by restarting it at the compact revision. */
static const char *cancel(struct sim *s, struct sim_watcher *w, const struct kv_events *events)
{
	if (events->compact_revision <= w->watch.next_revision ||
	    events->compact_revision > s->judge.model.compact)
		return "cancelled without a compaction";
	s->stats.watches_cancelled++;
	w->watch.next_revision = events->compact_revision;
	w->watch.next_sub = 0;
	w->place = model_from(&s->judge.model, events->compact_revision);
	return NULL;
}

/* Read up to `reads` batches. Return true if there may be more. */
static bool read_on(struct sim *s, struct sim_watcher *w, uint32_t reads)
{
	const struct kv *kv = s->members[w->at].kv;
	const char *why = NULL;

	while (reads-- > 0 && why == NULL) {
		uint64_t before = w->watch.next_revision;
		enum kv_error error = kv_watch_read(kv, &w->watch, &s->events_read);

		if (error == KV_ERR_COMPACTED) {
			why = cancel(s, w, &s->events_read);
			continue;
		}
		why = check(s, w, &s->events_read);
		s->stats.watched += s->events_read.count;
		if (s->events_read.count == 0 && w->watch.next_revision == before)
			return false;
	}
	if (why != NULL)
		sim_fail(s, "watch: watcher %u at member %u: %s, before revision %llu",
			 (unsigned)(w - s->watchers), w->at + 1, why,
			 (unsigned long long)w->watch.next_revision);
	return why == NULL;
}

void watcher_wake(struct sim *s, uint32_t number)
{
	struct sim_watcher *w = &s->watchers[number];
	const struct sim_member *m = &s->members[w->at];

	if (!m->is_up || m->paused_until_us > s->now_us || sim_happens(s, 0.05)) {
		w->at = (uint32_t)sim_random(s, s->member_count);
		w->watch.next_sub = 0; /* a partly read revision is read again */
		w->place = model_from(&s->judge.model, w->watch.next_revision);
		s->stats.watches_resumed++;
	}
	if (s->members[w->at].is_up && s->members[w->at].paused_until_us <= s->now_us)
		/* Any remaining events are read later. */
		(void)read_on(s, w, 1 + (uint32_t)sim_random(s, 8));
	sim_push(s, (struct sim_event){ .type = EVENT_WATCH, .to = number },
		 10000 + sim_random(s, 400000));
}

void watcher_end(struct sim *s, uint32_t number)
{
	struct sim_watcher *w = &s->watchers[number];

	while (s->failure[0] == '\0' && read_on(s, w, 100))
		;
	if (s->failure[0] == '\0' && w->watch.next_revision != s->judge.model.revision + 1)
		sim_fail(s, "watch: watcher %u has come to %llu of %llu", number,
			 (unsigned long long)w->watch.next_revision - 1,
			 (unsigned long long)s->judge.model.revision);
}
