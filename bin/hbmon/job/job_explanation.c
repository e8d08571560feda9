/*
 * Writes a one-line explanation of a job failure that comes with no output from the job, such as a
 * missed run.
 *
 * The text depends only on the job's configuration and on the records that the monitors share, so
 * all monitors write the same text.
 */
#include "bin/hbmon/job/job_explanation.h"

#include "base/num.h"
#include "os/clock.h"

#include "base/banned.h"

/* Append a time such as "2026-12-28 02:30:00 +0100". */
static void add_time(const struct job_rule *rule, uint64_t time_ms, struct buf *out)
{
	int offset_s = rule->schedule == NULL ? 0 : schedule_offset_s(rule->schedule, time_ms);
	int64_t local_ms = (int64_t)time_ms + (int64_t)offset_s * 1000;
	int minutes = abs(offset_s) / 60;
	char text[CLOCK_TEXT_BYTES];

	(void)clock_text(local_ms < 0 ? 0 : (uint64_t)local_ms, text);
	buf_addf(out, "%.10s %.8s %c%02d%02d", text, text + sizeof("YYYY-MM-DD"),
		 offset_s < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

static void explain_missed(const struct job_explanation *explanation, struct buf *out)
{
	char number[NUM_TEXT_BYTES];

	buf_add_str(out, "due: ");
	add_time(explanation->rule, explanation->result->id, out);
	buf_addf(out, "; schedule: %.200s", explanation->schedule);
	buf_addf(out, "; %s: %s; last success: ",
		 explanation->rule->needs_success ? "deadline" : "grace",
		 num_duration_text(explanation->rule->grace_ms, number));
	if (explanation->record->success_ms == 0)
		buf_add_str(out, "none");
	else
		add_time(explanation->rule, explanation->record->success_ms, out);
}

static void explain_run(const struct job_explanation *explanation, const struct job_run *run,
			struct buf *out)
{
	uint64_t limit_ms = job_run_limit_ms(explanation->rule, run);
	char number[NUM_TEXT_BYTES];

	buf_add_str(out, "started: ");
	add_time(explanation->rule, run->start_ms, out);
	buf_addf(out, "; limit: %s", limit_ms == 0 ? "none" : num_duration_text(limit_ms, number));
	if (explanation->host.len > 0)
		buf_addf(out, "; host: %.*s", (int)explanation->host.len, explanation->host.data);
}

void job_explanation_write(const struct job_explanation *explanation, struct buf *out)
{
	const struct job_run *run =
		job_history_find(&explanation->record->history, explanation->result->id);

	if (explanation->result->cause == PEER_MISSED)
		explain_missed(explanation, out);
	else if (run != NULL && (explanation->result->cause == PEER_HUNG ||
				 explanation->result->cause == PEER_GONE))
		explain_run(explanation, run, out);
}
