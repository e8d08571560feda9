/*
 * The run itself starts each undo, because the script has ended by then.
 */
#include "rollback.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

struct undo {
	struct undo *next;
	const struct call *call;
	const struct runbook_step *step;
	struct command_options options;
	char **argv, **environment;
	const char *directory;
	mode_t umask;
};

static char **split_environment(struct arena *arena, struct span all)
{
	struct span variable;
	size_t count = 0;
	char **list;

	for (size_t i = 0; i < all.len; i++)
		count += all.data[i] == '\0';
	list = arena_zalloc(arena, count + 1, sizeof(list[0]));
	for (size_t i = 0; i < count && span_cut(&all, '\0', &variable); i++)
		list[i] = arena_copy(arena, variable);
	return list;
}

void rollback_register(struct call *call, const struct runbook_step *step,
		       const struct step_message *enter, struct span value)
{
	struct arena *arena = &call->arena;
	struct undo *u = arena_alloc(arena, 1, sizeof(*u));
	/* A step that answered no has nothing to undo, as when mkdir finds its directory. */
	const char *text = step->record.code == 0 ? arena_copy(arena, enter->undo) : ":";
	char *args[2] = { NULL, NULL };

	while (span_ends(value, SPAN_LITERAL("\n"))) /* as $(...) does */
		value.len--;
	if ((enter->flags & STEP_WANTS_VALUE) != 0)
		args[0] = arena_copy(arena, value);
	*u = (struct undo){ .next = call->undos,
			    .call = call,
			    .step = step,
			    .options = { .output_max = enter->log_max, .limit_ms = enter->time_ms },
			    .argv = command_for_text(arena, text, step->path, args),
			    .environment = split_environment(arena, enter->environment),
			    .directory = arena_copy(arena, enter->directory),
			    .umask = enter->umask };
	call->undos = u;
}

/* A step that answered no may still contain steps that are done. */
static bool is_partly_done(const struct runbook_step *step)
{
	return step->record.code != 0 && step->has_steps;
}

static struct undo *undo_of(const struct call *call, const struct runbook_step *step)
{
	struct undo *u = is_partly_done(step) ? NULL : call->undos;

	while (u != NULL && u->step != step)
		u = u->next;
	return u;
}

/* Log any failure, and return whether the record was written. */
static bool write_step(struct call *call, struct runbook_step *step, const struct span *log)
{
	const struct runbook_change change = { .log = log, .ignores_step = true };

	return once_target_write(call->config.target, step, change) == EXIT_YES;
}

/* --- The decision. */

static bool is_in_effect(const struct runbook_step *step)
{
	return step_record_is_finished(&step->record) && !runbook_is_covered(step);
}

/* Return the pivot, which is the latest step with an effect that cannot be undone, or NULL. */
static const struct runbook_step *find_pivot(const struct call *call)
{
	const struct runbook_step *pivot = NULL;

	for (size_t i = 0; i < call->book->count; i++) {
		const struct runbook_step *step = call->book->steps[i];
		bool must_stay = step->record.is_repeated ||
				 (is_in_effect(step) && undo_of(call, step) == NULL);

		if (must_stay && (pivot == NULL || step->record.sequence > pivot->record.sequence))
			pivot = step;
	}
	return pivot;
}

/* Return the first step that finished after the event `sequence`, or NULL. */
static struct runbook_step *first_after(const struct runbook *b, uint64_t sequence)
{
	struct runbook_step *first = NULL;

	for (size_t i = 0; i < b->count; i++) {
		uint64_t finish = b->steps[i]->record.sequence;

		if (is_in_effect(b->steps[i]) && finish > sequence &&
		    (first == NULL || finish < first->record.sequence))
			first = b->steps[i];
	}
	return first;
}

/* Return a step that was cut short, and so may have taken effect, or NULL. */
static const struct runbook_step *find_doubt(const struct runbook *b)
{
	for (size_t i = 0; i < b->count; i++) {
		const struct step_record *r = &b->steps[i]->record;

		if (step_record_is_unfinished(r) && !runbook_is_covered(b->steps[i]) &&
		    r->state != STEP_PENDING && step_record_was_cut_short(r))
			return b->steps[i];
	}
	return NULL;
}

static const char *why_pivot_stays(const struct call *call, const struct runbook_step *pivot)
{
	if (pivot->record.is_repeated)
		return "it was forgotten after it had taken effect";
	if (is_partly_done(pivot))
		return "its inner steps have no --undo";
	if (pivot->outer == NULL && !scope_has_reached(&call->top, pivot))
		return "this call has not reached it";
	return "it has no --undo";
}

static void report_remainder(const struct call *call)
{
	const struct runbook_step *pivot = find_pivot(call);

	if (pivot != NULL)
		log_error("%s: step %s and the steps that ran before it are not undone, because %s",
			  call->book->key, pivot->path, why_pivot_stays(call, pivot));
}

static bool begin(struct call *call)
{
	const struct runbook_step *doubt = find_doubt(call->book), *pivot;
	struct runbook_step *earliest;

	if (!call->top.has_failure || call->undos == NULL)
		return false;
	if (doubt != NULL) {
		log_error("%s: not rolled back, because step %s may have taken effect",
			  call->book->key, doubt->path);
		return false;
	}
	pivot = find_pivot(call);
	earliest = first_after(call->book, pivot == NULL ? 0 : pivot->record.sequence);
	if (earliest == NULL) {
		report_remainder(call);
		return false;
	}
	display_line(call->config.display, DISPLAY_RUN, "%s: rolling back", call->book->key);
	earliest->record.state = STEP_UNDOING;
	return write_step(call, earliest, NULL);
}

/* --- Undoing a step. */

static int enter_context(void *arg)
{
	const struct undo *u = arg;
	int null = fd_open("/dev/null", O_RDONLY, 0);

	environ = u->environment;
	(void)umask(u->umask);
	if (null < 0)
		return null;
	return dup2(null, STDIN_FILENO) < 0 || chdir(u->directory) < 0 ? -errno : 0;
}

static uint64_t renew_lease(void *arg)
{
	const struct recorded_run *script = &((const struct undo *)arg)->call->config.script->run;

	return script->on_wait(script->arg);
}

/* The ID of an undo is that of its step in reverse, so it is as random and as durable. */
static void run_undo(struct call *call, struct undo *u, struct command *c)
{
	struct command *script = call->config.script;
	char *id = arena_zalloc(&call->arena, REQUEST_ID_BYTES, 1);

	for (size_t i = 0; i < REQUEST_ID_BYTES - 1; i++)
		id[i] = u->step->record.id[REQUEST_ID_BYTES - 2 - i];
	c->run = (struct recorded_run){ .argv = u->argv,
					.grace_ms = script->run.grace_ms,
					.liveness_fd = script->run.liveness_fd,
					.shelters = true,
					.before_exec = enter_context,
					.on_wait = renew_lease,
					.arg = u };
	c->output.out = &c->err;
	c->key = arena_join(&call->arena, call->book->key, "/", u->step->path);
	c->id = id;
	c->attempt = u->step->record.attempts;
	call->config.display->command = c;
	store_set_wait(call->book->store, 0);
	if (!command_attempt(c))
		log_error("step %s: its undo needs bash, and the directory %s", u->step->path,
			  u->directory);
	script->result.end_signal = c->result.end_signal;
	store_set_wait(call->book->store, c->result.end_signal == 0 ? UINT64_MAX : c->run.grace_ms);
	call->config.display->command = script;
}

/* Return whether the step is now undone. */
static bool undo_step(struct call *call, struct runbook_step *step)
{
	struct undo *u = undo_of(call, step);
	bool is_undone = false, is_ours = false;
	struct command c;
	struct span log;

	if (u == NULL) {
		log_error(
			"step %s: cannot be undone, because the script has not reached its --undo",
			step->path);
		return false;
	}
	runbook_begin_event(call->book, step, STEP_EVENT_UNDO, getpid());
	if (!write_step(call, step, NULL))
		return false;
	display_line(call->config.display, DISPLAY_UNDO, "%s", step->path);
	command_init(&c, &u->options, step->path);
	run_undo(call, u, &c);
	if (command_lacked_variable(&c))
		log_error(
			"%s: --undo sees only exported variables; hint: export the variable before "
			"the step",
			step->path);
	log = buf_span(&c.err.kept);
	runbook_end_event(call->book, step, c.result.code == 0 ? STEP_DONE : STEP_FAILED,
			  c.result.code);
	call_note_error(step, SPAN_LITERAL(""), log);
	if (c.result.code != 0)
		(void)write_step(call, step, &log);
	else
		is_undone = once_target_report(call->config.target,
					       runbook_finish_undo(call->book, step, &is_ours),
					       &is_ours) == EXIT_YES;
	call_show_end(call, step, SPAN_LITERAL(""));
	command_release(&c);
	return is_undone;
}

/* Make the call end with the failure that began the rollback, even in an earlier call. */
static unsigned adopt_failure(struct call *call)
{
	uint64_t latest = 0;
	unsigned code = EXIT_NO;

	for (size_t i = 0; i < call->book->count; i++) {
		const struct runbook_step *step = call->book->steps[i];

		if (step->record.state != STEP_FAILED || step->record.sequence < latest ||
		    step->record.code == 0)
			continue;
		latest = step->record.sequence;
		code = step->record.code;
		(void)snprintf(call->top.stopped_at, sizeof(call->top.stopped_at), "%s",
			       step->path);
	}
	return code;
}

bool rollback_run(struct call *call)
{
	struct recorded_result *result = &call->config.script->result;
	struct runbook_step *step;

	if (result->end_signal != 0 || result->end == RECORDED_TIMED_OUT ||
	    result->end == RECORDED_INTERRUPTED || !(call->is_rolling_back || begin(call)))
		return false;
	result->end = RECORDED_EXITED;
	while ((step = runbook_next_undo(call->book)) != NULL) {
		if (result->end_signal == 0 && undo_step(call, step))
			continue;
		result->code =
			result->end_signal == 0 ? EXIT_MIXED : 128U + (unsigned)result->end_signal;
		return false;
	}
	result->code = adopt_failure(call);
	report_remainder(call);
	return find_pivot(call) == NULL && first_after(call->book, 0) == NULL;
}
