/*
 * A script need not reach every step that is done, because it may skip a whole block whose work is
 * complete. It must not skip the block in which it stopped.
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

/*
 * Return whether the script still has to finish the step. A failed step is void after a rollback,
 * but is due again if an earlier step has stayed done.
 */
static bool is_due(const struct runbook *b, const struct runbook_step *step)
{
	if (!step->record.is_void || step->record.state != STEP_FAILED)
		return step_record_is_unfinished(&step->record);
	for (size_t i = 0; i < b->count; i++) {
		const struct step_record *r = &b->steps[i]->record;

		if (r->is_repeated ||
		    (step_record_is_finished(r) && r->sequence < step->record.sequence))
			return true;
	}
	return false;
}

/* Find where the last attempt stopped, before this one changes any step. */
static void survey(struct scope *s, const struct runbook *b)
{
	for (size_t i = 0; i < b->count && !s->is_surveyed; i++) {
		struct runbook_step *step = b->steps[i];
		const struct step_record *r = &step->record;

		if (step->outer != s->step)
			continue;
		if (s->first_unfinished == NULL && is_due(b, step))
			s->first_unfinished = step;
		if (r->state != STEP_NONE && !r->is_void &&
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

const struct runbook_step *scope_awaited(const struct scope *s)
{
	return if_unreached(s, s->first_unfinished != NULL ? s->first_unfinished : s->latest);
}

const struct runbook_step *scope_missed(struct scope *s, const struct runbook *b)
{
	if (s->step != NULL && !s->step->has_steps)
		return NULL;
	survey(s, b);
	for (size_t i = 0; i < b->count; i++)
		if (b->steps[i]->outer == s->step && is_due(b, b->steps[i]))
			return b->steps[i];
	return if_unreached(s, s->latest);
}
