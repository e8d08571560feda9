/*
 * Calls of a hook that wait for their turn. After a crash these may be thousands, and to start the
 * hook takes longer than most of what it does: so commits and rollbacks that wait are done by one
 * start, if the hook can (commit-many, rollback-many). What it does not confirm is asked for
 * singly.
 */
#include <string.h>

#include "base/exit.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "coordinator/participant/hook_state.h"

#include "base/banned.h"

enum {
	MANY_MIN = 4,
	MANY_MAX = 500
};

const char *hook_many_name(enum txn_verb verb)
{
	return verb == TXN_COMMIT ? "commit-many" : "rollback-many";
}

static bool is_second_phase(const struct participant_call *call)
{
	return call->verb == TXN_COMMIT || call->verb == TXN_ROLLBACK;
}

static void append(struct hook *h, struct hook_call *c)
{
	c->next = NULL;
	*h->last_waiting = c;
	h->last_waiting = &c->next;
	h->waiting_prepares += c->call->verb == TXN_PREPARE;
}

void hook_enqueue(struct hook *h, const struct participant_call *call)
{
	uint64_t now_ms = loop_now_ms(h->host->loop);
	struct hook_call *c = mem_zalloc(1, sizeof(*c));

	c->owner = h;
	c->call = call;
	c->deadline_ms = call->deadline_ms > now_ms ? call->deadline_ms - now_ms : 0;
	append(h, c);
}

static void dequeue(struct hook *h, struct hook_call **at)
{
	struct hook_call *c = *at;

	*at = c->next;
	if (c->next == NULL)
		h->last_waiting = at;
	h->waiting_prepares -= c->call->verb == TXN_PREPARE;
	c->next = NULL;
}

bool hook_cancel_waiting(struct hook *h, const struct participant_call *rollback)
{
	struct hook_call **at = &h->waiting, *c;
	const struct participant_call *call;

	if (h->waiting_prepares == 0)
		return false;
	while (*at != NULL && strcmp((*at)->call->id, rollback->id) != 0)
		at = &(*at)->next;
	c = *at;
	if (c == NULL)
		return false;
	call = c->call;
	dequeue(h, at);
	mem_free(c);
	call->on_answer(call->arg, TXN_REFUSED, "");
	rollback->on_answer(rollback->arg, TXN_DONE, "");
	return true;
}

void hook_free_waiting(struct hook_call *c)
{
	while (c != NULL) {
		struct hook_call *next = c->next;

		mem_free(c);
		c = next;
	}
}

/* --- Many at once. */

/* A line without an end may be a part of one. */
static void read_ids(struct span output, struct tree *ids)
{
	struct span line;

	while (span_find(output, '\n') < output.len && span_cut(&output, '\n', &line))
		if (line.len > 0)
			(void)tree_add(ids, line);
}

/*
 * Branches that the hook did not confirm are retried individually, unless it timed out. The output
 * of a failed batch confirms nothing.
 */
static void on_many_end(void *arg, const struct child_result *result)
{
	struct hook_call *c = arg, *many = c->many, *next;
	size_t count = 0;
	bool was_asked = !result->is_late;
	struct tree done = TREE_INIT;
	struct err why = { "" };
	struct hook *h = c->owner;
	struct span word;

	if (hook_finish(c, result, &word, &why) == 0 && word.len == 0)
		read_ids(buf_span(&c->output), &done);
	for (next = many; next != NULL; next = next->next)
		count += tree_find(&done, span_str(next->call->id)) != NULL;
	h->has_no_many = h->has_no_many || (result->code == 0 && count == 0);
	c->many = NULL;
	hook_free_call(c);
	h->count--;
	for (; many != NULL; many = next) {
		const struct participant_call *call = many->call;
		bool is_done = tree_find(&done, span_str(call->id)) != NULL;

		next = many->next;
		if (!is_done && was_asked) {
			many->is_single = true;
			append(h, many);
			continue;
		}
		mem_free(many);
		call->on_answer(call->arg, is_done ? TXN_DONE : TXN_UNKNOWN, why.text);
	}
	tree_release(&done);
	hook_start_waiting(h);
}

/* How many calls at the head of the queue are of the same kind. */
static size_t count_alike(const struct hook *h)
{
	enum txn_verb verb = h->waiting->call->verb;
	size_t count = 0;

	for (const struct hook_call *c = h->waiting;
	     c != NULL && count < MANY_MAX && c->call->verb == verb && !c->is_single; c = c->next)
		count++;
	return count;
}

static void start_many(struct hook *h, size_t count)
{
	struct hook_call *c = hook_add_call(h), **last = &c->many;
	const struct child_callbacks calls = { .on_end = on_many_end,
					       .on_output = hook_keep_output,
					       .on_room = hook_write_input,
					       .arg = c };
	const struct child_result failure = { .code = EXIT_RETRY };

	for (; count > 0; count--) {
		struct hook_call *one = h->waiting;

		dequeue(h, &h->waiting);
		buf_addf(&c->ids, "%s\t%s\t%s\n", one->call->id, one->call->gid, one->call->name);
		*last = one;
		last = &one->next;
	}
	h->count++;
	if (hook_start(c, &calls, loop_now_ms(h->host->loop) + c->many->deadline_ms) < 0)
		on_many_end(c, &failure);
	else
		hook_write_input(c);
}

/* The time that a hook has for a second phase begins with its start. */
static void start_one(struct hook *h)
{
	struct hook_call *c = h->waiting;
	const struct participant_call *call = c->call;
	uint64_t deadline_ms = is_second_phase(call) ? loop_now_ms(h->host->loop) + c->deadline_ms
						     : call->deadline_ms;

	dequeue(h, &h->waiting);
	mem_free(c);
	hook_start_call(h, call, deadline_ms);
}

void hook_start_waiting(struct hook *h)
{
	while (h->waiting != NULL && h->count < HOOK_RUNNING_MAX) {
		size_t count =
			is_second_phase(h->waiting->call) && !h->has_no_many && !h->compensates
				? count_alike(h)
				: 0;

		if (count < MANY_MIN)
			start_one(h);
		else
			start_many(h, count);
	}
}
