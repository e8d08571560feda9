/*
 * Stores an operator's decision to mark a step as done (`once mark`), or to have it run again
 * (`once forget`).
 *
 * A run may count as crashed although its process is alive, and has only lost contact with the
 * store. That process would not see the change to the step. The run's own record is therefore
 * rewritten first, which keeps the old process from continuing the run.
 */
#include "bin/once/record/repair.h"

#include <stdio.h>
#include <unistd.h>

#include "os/log.h"
#include "bin/once/record/run_store.h"

#include "base/banned.h"

static enum exit_code rewrite_record(struct once_run *run, enum request_state state)
{
	bool is_ours = false;

	return run_store_report_change(run, request_record_finish(&run->record, state, 0, &is_ours),
				       &is_ours);
}

static enum exit_code write_step(struct once_run *run, uint32_t step, struct step_change change)
{
	enum write_outcome outcome = WRITE_DONE;
	enum store_result result = run_store_write(run, step, change, &outcome);

	return run_store_report_change(run, result, &(bool){ outcome == WRITE_DONE });
}

enum exit_code run_repair_mark(struct once_run *run, uint32_t step, const char *note,
			       const char *value)
{
	struct span bytes = span_str(value == NULL ? "" : value);
	struct once_step *stored_step = run->steps[step];
	/*
	 * The process of a crashed run may still be alive, and would notice only the mark of a
	 * waiting step. For any other step, rewrite the run's record to stop that process.
	 */
	bool must_fence = !stored_step->is_stored_waiting && run->record.state == REQUEST_CRASHED;
	enum exit_code code = EXIT_YES;
	struct step_event *event;

	/* The mark completes the event of a waiting step. Any other step gets a new event. */
	if (!stored_step->is_stored_waiting)
		once_run_begin_event(run, step, STEP_EVENT_MARK, getpid());
	if (must_fence)
		code = rewrite_record(run, REQUEST_CRASHED);
	event = once_run_end_event(run, step, STEP_DONE, 0);
	request_format_where(event->where, getpid());
	(void)snprintf(event->remark, sizeof(event->remark), "%s", note);
	stored_step->details.has_value = stored_step->details.wants_value = value != NULL;
	if (code != EXIT_YES)
		return code;
	code = write_step(run, step,
			  (struct step_change){ .value = &bytes, .condition = STEP_IF_SAME_BOTH });
	if (code != EXIT_UNAVAILABLE || !must_fence)
		return code;
	/* Only the first of the two writes has been made. */
	log_error_hint(LOG_TEXT("%s: the crashed call can no longer continue the run, but step %s "
				"was not marked",
				run->key, stored_step->path),
		       "repeat this command");
	return EXIT_UNKNOWN;
}

/* Store the next steps that runbook_forget has changed for `step`. */
static enum exit_code write_forgotten(struct once_run *run, uint32_t step,
				      enum step_condition condition)
{
	const struct span nothing = { 0 };
	struct step_write writes[STEP_WRITES_MAX];
	enum write_outcome outcome = WRITE_DONE;
	enum store_result result;
	size_t count = 0;
	uint32_t next;

	for (; count < STEP_WRITES_MAX && runbook_next_write(&run->rules, &next);
	     runbook_written(&run->rules)) {
		struct step_change change = { .value = &nothing, .condition = condition };
		bool is_enclosing;

		if (next == RUNBOOK_SCRIPT)
			continue; /* the run's own record has been written */
		run->steps[next]->details.has_value = false;
		/* The steps that only enclose a forgotten one keep their logs. */
		is_enclosing = (next != step && runbook_is_within(&run->rules, step, next)) ||
			       once_run_record(run, next)->state != STEP_PENDING;
		change.log = is_enclosing ? NULL : &nothing;
		writes[count++] = (struct step_write){ next, change };
	}
	if (count == 0)
		return EXIT_YES;
	result = run_store_write_all(run, writes, count, &outcome);
	return run_store_report_change(run, result, &(bool){ outcome == WRITE_DONE });
}

enum exit_code run_repair_forget(struct once_run *run, uint32_t step)
{
	enum step_condition condition = STEP_IF_SAME_BOTH;
	enum exit_code code = EXIT_YES;
	bool is_ours = false;
	uint32_t next;

	/*
	 * A finished run expires with a lease, from which its steps must be detached. That changes
	 * their revisions, so the later writes can compare only the run's record.
	 */
	if (request_record_lease(&run->record) != 0) {
		code = run_store_report_change(run, run_store_set_lease(run, 0, &is_ours),
					       &is_ours);
		condition = STEP_IF_SAME_RUN;
	}
	/* Reopen the run, and then store each step that runbook_forget has changed. */
	run->record.code = 0;
	if (code == EXIT_YES)
		code = rewrite_record(run, REQUEST_PENDING);
	if (code != EXIT_YES)
		return code;
	while (code == EXIT_YES && runbook_next_write(&run->rules, &next))
		code = write_forgotten(run, step, condition);
	if (code != EXIT_UNAVAILABLE)
		return code;
	log_error_hint(LOG_TEXT("%s: the run was reopened, but step %s is not completely forgotten",
				run->key, run->steps[step]->path),
		       "repeat this command before you resume the run");
	return EXIT_UNKNOWN;
}
