/*
 * Implements the server side of `rpc resolve`, with which an operator declares that a job with an
 * unknown outcome has succeeded or failed.
 *
 * The finished job is loaded back into the list of jobs in memory, so that its new result is stored
 * and synced like any other result before a caller can see it.
 */
#include <errno.h>
#include <string.h>

#include "os/clock.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

/* Replace the unknown outcome of a job with the operator's answer, and have it stored. */
static void set_outcome(struct live_job *j, bool has_succeeded)
{
	struct job_info *info = &j->record.info;

	info->state = CALL_JOB_EXITED;
	info->end = (struct call_end){ .code = has_succeeded ? EXIT_YES : EXIT_NO };
	info->reason[0] = '\0';
	info->ended_ms = clock_wall_ms();
	if (info->started_ms == 0) /* otherwise the key would count as unused */
		info->started_ms = info->submitted_ms;
	if (has_succeeded) { /* partial output must not be replayed as that of a success */
		job_store_discard_files(j->table, info->id);
		info->output_bytes = info->dropped_bytes = 0;
	}
	j->phase = JOB_PHASE_ENDING;
	j->is_dirty = true;
	job_table_wake(j->table, JOB_WAKE_NOW);
}

/* Refuse a job that no longer determines what a call with its key does. */
static bool check_is_latest_of_key(struct job_table *t, const struct job_info *job,
				   struct call_refused *why)
{
	struct stored_job latest;
	int r = job_find_key(t, job, &latest);

	if (r < 0 && r != -ENOENT)
		return refusal_set(why, CALL_NO_STORE, "the server cannot read its database");
	if (r == -ENOENT || strcmp(latest.info.id, job->id) == 0)
		return true;
	(void)err_set(&t->refusal, 0, "the job is superseded: the latest job with its key is %s",
		      latest.info.id);
	return refusal_set(why, CALL_DENIED, t->refusal.text);
}

bool job_table_resolve(struct job_table *t, const struct caller *caller, const char *id,
		       bool has_succeeded, struct call_refused *why)
{
	struct live_job *j = job_find_live(t, id);
	struct job_row row = { 0 };
	struct stored_job record;
	int r;

	if (j != NULL && j->phase == JOB_PHASE_ENDING)
		return refusal_set(why, CALL_BUSY, "the result of the job is being stored");
	if (j != NULL)
		return refusal_set(why, CALL_DENIED, "the job has not ended");
	r = job_store_read(t, id, &row, &record);
	if (r == 0 && !check_is_latest_of_key(t, &record.info, why)) {
		buf_release(&row.bytes);
		return false;
	}
	/* A job whose outcome is known is left alone, which is no error. */
	if (r == 0 && job_is_in_doubt(&record)) {
		j = job_new(t, &record);
		j->stored_bytes = row.bytes.size;
		set_outcome(j, has_succeeded);
		DAEMON_LOG(t->config.log, INFO, "job", "resolved", "id", id, "caller", caller->name,
			   "outcome", has_succeeded ? "ok" : "failed");
	}
	buf_release(&row.bytes);
	if (r != 0)
		return refusal_set(why, CALL_NO_STORE, "the server cannot read its database");
	return true;
}
