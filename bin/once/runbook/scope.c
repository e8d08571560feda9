/*
 * A script need not reach every step that is done, because it may skip a whole block whose work is
 * complete. It must not skip the block in which it stopped, or what a partial rollback has undone.
 */
#include "scope.h"

#include <stdio.h>

#include "base/banned.h"

void scope_init(struct scope *s, uint64_t id, struct runbook_step *step)
{
	*s = (struct scope){ .id = id, .step = step };
	map_init(&s->reached, 0);
}

void scope_release(struct scope *s)
{
	map_release(&s->reached);
}

/* Find where the last attempt stopped, before this one changes any step. */
static void survey(struct scope *s, const struct runbook *b)
{
	for (size_t i = 0; i < b->count && !s->is_surveyed; i++) {
		struct runbook_step *step = b->steps[i];
		const struct step_record *r = &step->record;

		if (step->outer != s->step)
			continue;
		if (s->first_unfinished == NULL && step_record_is_unfinished(r))
			s->first_unfinished = step;
		if (r->state != STEP_NONE && (!r->is_void || r->is_due) &&
		    (s->latest == NULL || r->sequence > s->latest->record.sequence))
			s->latest = step;
	}
	s->is_surveyed = true;
}

bool scope_reach(struct scope *s, const struct runbook *b, const struct runbook_step *step)
{
	survey(s, b);
	return map_add(&s->reached, span_str(step->path), 0);
}

bool scope_has_reached(const struct scope *s, const struct runbook_step *step)
{
	return map_find(&s->reached, span_str(step->path)) != NULL;
}

void scope_stop(struct scope *s, struct span name)
{
	if (!s->is_stopped && name.len > 0)
		(void)snprintf(s->stopped_at, sizeof(s->stopped_at), "%.*s", (int)name.len,
			       name.data);
	s->is_stopped = true;
}

void scope_close(struct scope *s)
{
	s->is_closed = true;
	s->has_stragglers = s->has_stragglers || s->active > 0;
}

static const struct runbook_step *if_unreached(const struct scope *s,
					       const struct runbook_step *step)
{
	return step == NULL || scope_has_reached(s, step) ? NULL : step;
}

/* Return the first step that is due, and that the script has not reached; or NULL. */
static const struct runbook_step *next_due(struct scope *s, const struct runbook *b)
{
	for (; s->due_index < b->count; s->due_index++) {
		const struct runbook_step *step = b->steps[s->due_index];

		if (step->outer == s->step && step->record.is_due && !scope_has_reached(s, step))
			return step;
	}
	return NULL;
}

const struct runbook_step *scope_awaited(struct scope *s, const struct runbook *b,
					 const struct runbook_step *step)
{
	const struct runbook_step *due = next_due(s, b);
	const struct step_record *r = &step->record;

	if (r->state != STEP_NONE && !r->is_void)
		return NULL;
	if (due != NULL && (!r->is_due || due->record.position < r->position))
		return due;
	return if_unreached(s, s->first_unfinished != NULL || r->is_due ? s->first_unfinished
									: s->latest);
}

const struct runbook_step *scope_missed(struct scope *s, const struct runbook *b)
{
	if (s->step != NULL && !s->step->has_steps)
		return NULL;
	survey(s, b);
	for (size_t i = 0; i < b->count; i++) {
		const struct step_record *r = &b->steps[i]->record;

		if (b->steps[i]->outer == s->step && (step_record_is_unfinished(r) || r->is_due))
			return b->steps[i];
	}
	return if_unreached(s, s->latest);
}
