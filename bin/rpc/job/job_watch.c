/*
 * Notifies the subscribers of a job, such as a client that follows its output, when the job is
 * accepted, produces output, or ends.
 *
 * Releasing a subscription only marks it, and the event loop frees it later. A callback can
 * therefore safely release any subscription.
 *
 * A subscription is a struct job_watch. That of a job's submitter first learns whether the job was
 * accepted. Its member `job` is NULL once the job has ended, and `info` then holds the final state.
 */
#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "collections/list.h"
#include "os/fd.h"
#include "bin/rpc/job/job_private.h"
#include "bin/rpc/job/job_spool.h"

#include "base/banned.h"

enum {
	PASS_PIECES_MAX = 256, /* limits on the work for one subscription in one pass */
	PASS_BYTES_MAX = 4 << 20
};

struct job_watch {
	struct job_watch *next, **prev_next;
	struct job_table *table;
	struct live_job *job; /* NULL once info is final */
	struct job_info info;
	struct job_callbacks calls;
	int fd; /* the output file, or -1 */
	struct job_cursor at;
	uint64_t start_offset; /* output before this offset is not delivered */
	bool awaits_acceptance, is_duplicate, is_rejected, is_paused, is_released;
	bool is_stale; /* the output that it was following has been discarded */
	bool was_direct_submitter; /* it has received the output of a direct job */
};

/* Subscribe to the job j, or to one that has left memory if j is NULL, and `ended` describes it. */
static struct job_watch *new_watch(struct job_table *t, struct live_job *j,
				   const struct job_info *ended, const struct job_callbacks *calls)
{
	struct job_watch *w = mem_alloc(sizeof(*w));

	*w = (struct job_watch){ .table = t, .calls = *calls, .fd = -1 };
	if (j != NULL)
		job_describe(j, &w->info);
	else
		w->info = *ended;
	if (j != NULL && !j->is_end_visible) /* otherwise w->info is final already */
		w->job = j;
	LIST_PUSH(&t->watches, w);
	job_table_wake(t, JOB_WAKE_NOW);
	return w;
}

struct job_watch *job_watch_submission(struct job_table *t, struct live_job *j,
				       const struct job_info *ended, bool is_duplicate,
				       const struct job_callbacks *calls)
{
	struct job_watch *w = new_watch(t, j, ended, calls);

	w->awaits_acceptance = true;
	w->is_duplicate = is_duplicate;
	return w;
}

struct job_watch *job_table_follow(struct job_table *t, const struct job_info *job, uint64_t offset,
				   const struct job_callbacks *calls)
{
	struct job_watch *w = new_watch(t, job_find_live(t, job->id), job, calls);

	w->start_offset = offset;
	return w;
}

const char *job_watch_new_id(const struct job_watch *w)
{
	return w->is_duplicate ? "" : w->info.id;
}

bool job_watch_pass(struct job_watch *w, int stream, struct span piece)
{
	return w->calls.on_output == NULL || w->calls.on_output(w->calls.arg, stream, piece) ||
	       w->is_released;
}

/*
 * Return whether w is a background submission that has found its key held by a connected client's
 * call. Until that call starts, its client can withdraw it, so it must not be acknowledged.
 */
static bool relies_on_call(const struct job_watch *w)
{
	return w->awaits_acceptance && w->calls.on_end == NULL && w->job->record.is_keyed_call;
}

void job_watch_settle_all(struct live_job *j)
{
	for (struct job_watch *w = j->table->watches; w != NULL; w = w->next) {
		if (w->job != j)
			continue;
		job_describe(j, &w->info);
		w->is_rejected = j->record.info.state == CALL_JOB_REFUSED &&
				 (j->awaits_acceptance || relies_on_call(w));
		w->was_direct_submitter = j->submitter == w;
		w->job = NULL;
	}
	j->submitter = NULL;
}

void job_watch_restart_all(struct live_job *j)
{
	for (struct job_watch *w = j->table->watches; w != NULL; w = w->next) {
		if (w->job != j || w->at.bytes == 0)
			continue;
		w->at = (struct job_cursor){ 0, 0 };
		w->is_stale = w->calls.on_restart != NULL;
	}
}

void job_watch_resume(struct job_watch *w)
{
	if (w->job != NULL && w->job->submitter == w && w->job->command != NULL) {
		command_resume(w->job->command, STDOUT_FILENO);
		command_resume(w->job->command, STDERR_FILENO);
	}
	if (w->is_paused)
		job_table_wake(w->table, JOB_WAKE_NOW);
	w->is_paused = false;
}

void job_watch_release(struct job_watch *w)
{
	if (w == NULL)
		return;
	job_watch_resume(w);
	if (w->job != NULL && w->job->submitter == w)
		w->job->submitter = NULL;
	w->job = NULL;
	w->is_released = true;
	job_table_wake(w->table, JOB_WAKE_NOW);
}

/* Answer the submitter, if the job has become durable or has been rejected. */
static void answer_submitter(struct job_watch *w)
{
	if (w->job != NULL && w->job->phase <= JOB_PHASE_ACCEPTING)
		return; /* its first record is not durable yet */
	if (w->job != NULL && w->job->phase == JOB_PHASE_WAITING && relies_on_call(w))
		return; /* the call that holds its key may yet be withdrawn */
	w->awaits_acceptance = false;
	/* This is the last callback, unless the submitter goes on to follow the job. */
	w->is_released = w->is_rejected || w->calls.on_end == NULL;
	if (w->is_rejected) {
		w->calls.on_refused(w->calls.arg,
				    &(struct call_refused){ .why = w->info.refusal,
							    .text = span_str(w->info.reason) });
		return;
	}
	if (w->job != NULL)
		job_describe(w->job, &w->info);
	w->calls.on_accepted(w->calls.arg, &w->info, w->is_duplicate);
}

/*
 * Pass a subscriber the output that it has not seen yet, until it pauses or this pass has done
 * enough work. Return whether all output so far has been delivered.
 */
static bool deliver_output(struct job_watch *watch)
{
	const struct job_cursor pass_start = watch->at;
	char *piece;
	size_t size = 1; /* of the latest piece; 0 at the end of the file */
	int stream;

	if (watch->job == NULL && watch->info.output_bytes == 0)
		return true; /* the job has ended without saved output */
	if (watch->job != NULL && watch->job->record.is_direct)
		return true; /* a direct job has no output file */
	if (watch->fd < 0)
		watch->fd = job_spool_open(watch->table->spool_fd, watch->info.id, JOB_FILE_OUTPUT,
					   O_RDONLY);
	if (watch->fd < 0)
		return true; /* the file does not exist yet, has been deleted, or is unreadable */
	piece = mem_alloc(JOB_OUTPUT_PIECE_BYTES);
	while (size > 0 && !watch->is_paused && !watch->is_released) {
		uint64_t offset = watch->at.bytes;
		size_t skip;

		if (watch->at.pieces - pass_start.pieces >= PASS_PIECES_MAX ||
		    offset - pass_start.bytes >= PASS_BYTES_MAX) {
			job_table_wake(watch->table, JOB_WAKE_NOW); /* continue in the next pass */
			break;
		}
		size = job_spool_read_piece(watch->fd, &watch->at, &stream, piece);
		/* The subscriber wants only the output from start_offset on. */
		if (size == 0 || watch->at.bytes <= watch->start_offset)
			continue;
		skip = offset < watch->start_offset ? (size_t)(watch->start_offset - offset) : 0;
		watch->is_paused = !watch->calls.on_output(watch->calls.arg, stream,
							   span_of(piece + skip, size - skip));
	}
	mem_free(piece);
	return size == 0;
}

/* Tell a subscriber that the job has ended, and how much of the output it has not received. */
static void report_end(struct job_watch *w)
{
	struct job_info *info = &w->info;

	if (w->calls.on_output != NULL && w->at.bytes < info->output_bytes) {
		info->dropped_bytes += info->output_bytes - w->at.bytes; /* deleted or unreadable */
		info->output_bytes = w->at.bytes;
	}
	/* The output of a direct job is not saved, but its submitter has received all of it. */
	if (w->was_direct_submitter)
		info->dropped_bytes = 0;
	info->end.is_cut = info->end.is_cut || info->dropped_bytes > 0;
	w->is_released = true;
	w->calls.on_end(w->calls.arg, info);
}

static void free_watch(struct job_watch *w)
{
	LIST_UNLINK(w);
	fd_release(w->fd);
	mem_free(w);
}

/* Return whether a submitter waits for the end of a job that only the next server will start. */
static bool is_stranded(const struct job_watch *w)
{
	const struct live_job *j = w->job;

	if (!w->table->is_draining || j == NULL || j->phase != JOB_PHASE_WAITING)
		return false;
	if (w->calls.on_refused == NULL)
		return false; /* a follower does not delay the exit, and reconnects */
	return !j->record.is_keyed_call && !j->record.is_direct;
}

/* Deliver new output to a subscriber, and then the end of the job if that is known. */
static void advance_follower(struct job_watch *w)
{
	bool has_all_output = w->calls.on_output == NULL || deliver_output(w);

	/* on_output may have released the subscription. */
	if (has_all_output && w->job == NULL && !w->is_released)
		report_end(w);
}

/* Any callback may release its subscription, so each step tests is_released again. */
bool job_watch_advance_all(struct job_table *t)
{
	bool has_unanswered_submitter = false;

	for (struct job_watch *next, *w = t->watches; w != NULL; w = next) {
		if (!w->is_released && w->awaits_acceptance)
			answer_submitter(w);
		/* During a drain, a submitter cannot wait for a job that is still queued. */
		if (!w->is_released && is_stranded(w)) {
			w->is_released = true;
			w->calls.on_refused(w->calls.arg,
					    &(struct call_refused){ .why = CALL_LEAVING });
		}
		if (!w->is_released && w->is_stale) { /* the job runs again, with new output */
			w->is_released = true;
			w->calls.on_restart(w->calls.arg);
		}
		if (!w->is_released && !w->awaits_acceptance && !w->is_paused)
			advance_follower(w);
		next = w->next;
		if (w->is_released)
			free_watch(w);
		else
			has_unanswered_submitter = has_unanswered_submitter || w->awaits_acceptance;
	}
	return has_unanswered_submitter;
}

void job_watch_free_all(struct job_table *t)
{
	for (struct job_watch *next, *w = t->watches; w != NULL; w = next) {
		next = w->next;
		free_watch(w);
	}
}
