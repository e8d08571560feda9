/*
 * Checks linearizability with core/history, independently of the judge. The check sees only the
 * workers' calls and returns, and omits locks, pairs and lists, which involve several keys.
 */
#include <string.h>

#include "base/mem.h"
#include "core/history/check.h"
#include "sim/consensus/sim.h"

enum {
	MEMORY_MAX = 64 << 20
};

static bool is_searched(const struct sim_op *op)
{
	return op->type == OP_GET || op->type == OP_PUT || op->type == OP_SWAP ||
	       op->type == OP_DELETE;
}

static void remember(struct sim *s, enum history_event_type type, const struct sim_op *op,
		     uint64_t value)
{
	struct judge *j = &s->judge;

	if (j->event_count == j->event_cap) {
		j->event_cap = j->event_cap == 0 ? 2048 : j->event_cap * 2;
		j->events = mem_resize(j->events, j->event_cap, sizeof(j->events[0]));
	}
	j->events[j->event_count++] = (struct search_event){ .type = (uint8_t)type,
							     .op = (uint8_t)op->type,
							     .client = (uint8_t)op->client,
							     .key = (uint8_t)op->key,
							     .value = value,
							     .expected = op->expected };
}

void search_invoked(struct sim *s, const struct sim_op *op)
{
	if (is_searched(op))
		remember(s, HISTORY_EVENT_INVOKE, op, op->value);
}

void search_returned(struct sim *s, const struct sim_op *op, const struct client_answer *a)
{
	enum history_event_type type = a == NULL ? HISTORY_EVENT_INFO
				       : op->type == OP_SWAP && !a->result.succeeded
					       ? HISTORY_EVENT_FAIL
					       : HISTORY_EVENT_OK;

	if (is_searched(op))
		remember(s, type, op, op->type == OP_GET && a != NULL ? a->value : op->value);
}

/* Convert a value to a history word. 0 becomes nil. */
static struct history_event_word word(const uint64_t *value)
{
	return *value == 0 ? (struct history_event_word){ .is_nil = true }
			   : (struct history_event_word){ .text = span_of(value, sizeof(*value)) };
}

static struct history_event event_of(const struct search_event *e)
{
	struct history_event event = { .type = (enum history_event_type)e->type,
				       .process = span_of(&e->client, 1),
				       .key = { .text = span_of(&e->key, 1) },
				       .value = { .is_nil = true },
				       .second = { .is_nil = true } };

	if (e->op == OP_GET) {
		event.op = SPAN_LITERAL("get");
		if (e->type == HISTORY_EVENT_OK)
			event.value = word(&e->value);
	} else if (e->op == OP_PUT) {
		event.op = SPAN_LITERAL("put");
		event.value = word(&e->value);
	} else if (e->op == OP_SWAP) {
		event.op = SPAN_LITERAL("cas");
		event.is_pair = true;
		event.value = word(&e->expected);
		event.second = word(&e->value);
	} else {
		event.op = SPAN_LITERAL("delete");
	}
	return event;
}

void search_end(struct sim *s)
{
	const struct history_limits limits = { .memory_max = MEMORY_MAX };
	struct history *h = history_new(HISTORY_KV, s->judge.event_count + 1);
	struct err err = { .text = "" };
	uint64_t line = 0;
	int error = 0;

	for (uint32_t i = 0; i < s->judge.event_count && error == 0; i++) {
		struct history_event event = event_of(&s->judge.events[i]);

		error = history_add(h, &event, i + 1, &err);
	}
	if (error == 0)
		error = history_end(h, &line, &err);
	if (error < 0)
		sim_fail(s, "search: the history is none: %s", err.text);
	for (size_t i = 0; error == 0 && i < history_part_count(h); i++) {
		struct history_slice slice = { .part = history_part(h, i),
					       .initial = history_initial(h),
					       .end = HISTORY_NEVER };
		struct history_answer a = history_check(&slice, &limits);

		if (a.verdict == HISTORY_BROKEN)
			sim_fail(s, "search: what clients saw of a key has no order");
		s->stats.undecided += a.verdict == HISTORY_NO_MEMORY;
		history_answer_release(&a);
	}
	history_free(h);
}
