/*
 * The event loop of a batch. It hands items to free jobs, shares each flush of the file systems
 * among all commands that have exited before it began, sends the requests of the jobs together, and
 * reacts to signals.
 *
 * Nothing in the loop waits for a reader or for the store to come back, because the loop also
 * renews the lease and enforces the time limits.
 */
#include "engine/once/batch/batch.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/wait_notice.h"
#include "engine/once/batch/job.h"
#include "engine/once/claim.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/flush.h"

#include "base/banned.h"

enum {
	FIRST_PROGRESS_MS = 1000,
	PROGRESS_MS = 200,
	SHORT_COMMAND_MS = 5,
	ROUND_PAUSE_MS = 20, /* between reads of the items that run elsewhere; it doubles */
	ROUND_PAUSE_MS_MAX = 1000,
	JOBS_WITHIN_FD_LIMIT = 100
};

/* The rounds through the list. The last one is repeated. */
enum round {
	ROUND_NEW,
	ROUND_FAILED,
	ROUND_ELSEWHERE
};

/* The entries of loop.events, which are followed by two for each job. */
enum {
	EVENT_SIGNALS,
	EVENT_FLUSH,
	EVENT_READER,
	EVENT_FIRST_JOB
};

struct batch_loop {
	struct once_batch *batch;
	const struct once_call *call; /* the template */
	struct job_pool pool;
	struct item_job *jobs;
	struct pollfd *events;
	struct flush flush;
	int signals; /* a signalfd */
	uint64_t give_up_ms; /* after a termination signal: the end of the wait for a flush */
	uint64_t due_ms, progress_ms;
	uint64_t failure_streak;
	enum round round;
	size_t position; /* of the next item to consider in this round */
	uint64_t next_round_ms, round_pause_ms, wait_start_ms;
	struct wait_notice notice;
};

static void wake_at(struct batch_loop *l, uint64_t time_ms)
{
	l->due_ms = num_min(l->due_ms, time_ms);
}

/* --- Requests. */

/* Let jobs make their requests together, and go on. Return false if none had a request. */
static bool send_group(struct batch_loop *l)
{
	struct item_job *const end = l->jobs + l->batch->job_count;
	struct request_group group;
	size_t count = 0;

	for (struct item_job *job = l->jobs; job < end; job++)
		count += job_has_request(job) ? 1 : 0;
	if (count == 0)
		return false;
	request_group_init(&group, l->call->run.store);
	for (struct item_job *job = l->jobs; job < end && !request_group_is_full(&group); job++)
		if (job_has_request(job))
			job_offer_request(job, count > 1 ? &group : NULL);
	request_group_send(&group);
	/* Results come first: a store that is recovering accepts them, but refuses new claims. */
	for (struct item_job *job = l->jobs; job < end; job++)
		if (job->state == JOB_STORING)
			job_advance(job);
	for (struct item_job *job = l->jobs; job < end; job++)
		if (job->state == JOB_READING || job->state == JOB_CLAIMING)
			job_advance(job);
	return true;
}

static void send_requests(struct batch_loop *l)
{
	while (send_group(l))
		continue;
}

/* --- Choosing items. */

static bool has_wait_expired(const struct batch_loop *l)
{
	return !l->call->has_default_wait && clock_now_ms() - l->wait_start_ms >= l->call->wait_ms;
}

/* Begin the next round if one is due, and return whether it is. */
static bool begin_round(struct batch_loop *l)
{
	const uint64_t now_ms = clock_now_ms();

	if (l->round == ROUND_ELSEWHERE && l->next_round_ms == 0) {
		l->next_round_ms = now_ms + l->round_pause_ms;
		l->round_pause_ms = num_min(2 * l->round_pause_ms, ROUND_PAUSE_MS_MAX);
	}
	if (now_ms < l->next_round_ms) {
		wake_at(l, l->next_round_ms);
		return false;
	}
	if (l->round == ROUND_FAILED) {
		l->wait_start_ms = now_ms;
		wait_notice_init(&l->notice, now_ms);
	}
	l->round = l->round == ROUND_NEW ? ROUND_FAILED : ROUND_ELSEWHERE;
	l->next_round_ms = l->position = 0;
	return true;
}

static bool is_in_round(const struct batch_item *item, enum round round)
{
	if (round == ROUND_NEW)
		return item->state == ITEM_NEW;
	return round == ROUND_ELSEWHERE || item->state != ITEM_RUNNING;
}

/* Return the next item for a free job, or NULL if there is none now. */
static struct batch_item *next_item(struct batch_loop *l)
{
	struct item_list *list = l->batch->survey.list;

	while (l->batch->due_count > 0 && (l->position < list->count || begin_round(l))) {
		struct batch_item *item = &list->items[l->position++];

		if (item->is_due && is_in_round(item, l->round)) {
			item->is_due = false;
			l->batch->due_count--;
			return item;
		}
	}
	return NULL;
}

/* Count the outcome of a job that is over, and free the job. */
static void collect(struct batch_loop *l, struct item_job *job)
{
	struct once_batch *b = l->batch;
	struct batch_item *item = job->item;
	const bool is_done = item->state == ITEM_DONE;

	item->is_due = !job->has_run && job->is_item_open;
	if (item->state == ITEM_RUNNING && l->round == ROUND_ELSEWHERE && has_wait_expired(l))
		item->is_due = false;
	b->due_count += item->is_due ? 1 : 0;
	if (job->has_run && is_done) {
		b->done_count++;
		l->failure_streak = 0;
	} else if (job->has_run) {
		b->failed_count++;
		/* If old failures counted, a call could stop before it has reached a new item. */
		l->failure_streak += job->is_new ? 1 : 0;
	}
	if (b->failures_max != 0 && l->failure_streak >= b->failures_max && !l->pool.is_stopping) {
		b->stop = BATCH_TOO_MANY_FAILURES;
		l->pool.is_stopping = true;
	}
	job_end(job);
}

/* Give an item to each free job, unless the batch is waiting for a reader or for the store. */
static void fill_jobs(struct batch_loop *l)
{
	struct job_pool *pool = &l->pool;

	for (struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		struct batch_item *item;

		if (job->state != JOB_FREE)
			continue;
		if (pool->is_stopping || pool->printer != NULL || cancel_pending_signal() != 0)
			return;
		if (clock_now_ms() < pool->session.retry_ms) {
			wake_at(l, pool->session.retry_ms);
			return;
		}
		item = next_item(l);
		if (item == NULL)
			return;
		job_begin(job, item, /* takes_only_new */ l->round == ROUND_NEW);
		job_advance(job);
	}
}

/* --- The flush. */

static size_t count_jobs(const struct batch_loop *l, enum item_job_state state)
{
	size_t count = 0;

	for (size_t i = 0; i < l->batch->job_count; i++)
		count += l->jobs[i].state == state ? 1 : 0;
	return count;
}

static void check_flush(struct batch_loop *l)
{
	enum flush_state state;

	if (count_jobs(l, JOB_FLUSHING) == 0)
		return;
	state = flush_check(&l->flush);
	if (state == FLUSH_RUNNING && clock_now_ms() < l->give_up_ms)
		return;
	flush_release(&l->flush);
	for (struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		if (job->state == JOB_FLUSHING)
			job_note_flush(job, state == FLUSH_DONE);
		else if (state != FLUSH_DONE) /* a lost write may be that of any running command */
			job->has_lost_write = true;
	}
}

/* A command that has only just started may be a short one, and can then share the next flush. */
static bool awaits_short_commands(struct batch_loop *l)
{
	const uint64_t now_ms = clock_now_ms();

	for (const struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		if (job->state == JOB_RUNNING && now_ms < job->start_ms + SHORT_COMMAND_MS) {
			wake_at(l, job->start_ms + SHORT_COMMAND_MS);
			return true;
		}
	}
	return false;
}

static void start_flush(struct batch_loop *l)
{
	if (count_jobs(l, JOB_FLUSHING) == 0 && count_jobs(l, JOB_EXITED) > 0 &&
	    !awaits_short_commands(l)) {
		flush_start(&l->flush, "--no-sync");
		for (size_t i = 0; i < l->batch->job_count; i++)
			if (l->jobs[i].state == JOB_EXITED)
				l->jobs[i].state = JOB_FLUSHING;
	}
	if (count_jobs(l, JOB_FLUSHING) == 0)
		return;
	wake_at(l, l->flush.fd < 0 ? 0 : l->give_up_ms); /* without a child, it is already done */
	if (flush_due_ms(&l->flush) != UINT64_MAX)
		wake_at(l, clock_now_ms() + flush_due_ms(&l->flush));
}

/* --- Events. */

/* The first Ctrl-C only stops the batch. Any other termination signal also ends its commands. */
static void note_signal(struct batch_loop *l, int number)
{
	struct job_pool *pool = &l->pool;
	const bool is_first = l->batch->stop != BATCH_SIGNALED;
	const uint64_t grace_ms = claim_grace_ms(&pool->session.lease);

	cancel_note(number);
	l->batch->stop = BATCH_SIGNALED;
	pool->is_stopping = true;
	if (number == SIGINT && is_first) {
		if (l->batch->running_count > 0 && spool_is_writable(STDERR_FILENO))
			log_error("interrupted; letting the running items finish (Ctrl-C again "
				  "terminates them)");
	} else if (pool->end_signal == 0) {
		pool->end_signal = number;
		pool->session.patience_ms = num_min(pool->session.patience_ms, grace_ms);
		l->give_up_ms = clock_now_ms() + grace_ms;
	}
}

static void read_signals(struct batch_loop *l)
{
	struct signalfd_siginfo info;

	while (fd_read(l->signals, &info, sizeof(info)) == sizeof(info))
		if (info.ssi_signo != SIGCHLD)
			note_signal(l, (int)info.ssi_signo);
	(void)watchdog_revive(l->pool.watchdog); /* the next signal tries again */
}

/* Sleep until l->due_ms or an event, and read the signals and the output that have arrived. */
static void wait_for_events(struct batch_loop *l)
{
	const size_t job_count = l->batch->job_count;
	const uint64_t wait_ms = l->due_ms - num_min(l->due_ms, clock_now_ms());
	struct pollfd *streams = l->events + EVENT_FIRST_JOB;

	l->events[EVENT_SIGNALS] = (struct pollfd){ .fd = l->signals, .events = POLLIN };
	l->events[EVENT_FLUSH] = (struct pollfd){ .fd = l->flush.fd, .events = POLLIN };
	l->events[EVENT_READER] =
		(struct pollfd){ .fd = l->pool.printer == NULL ? -1 : l->pool.awaited_fd,
				 .events = POLLOUT };
	for (size_t i = 0; i < 2 * job_count; i++) {
		const struct item_job *job = &l->jobs[i / 2];

		streams[i] =
			job->state == JOB_RUNNING
				? item_process_event(&job->process, STDOUT_FILENO + (int)(i % 2))
				: (struct pollfd){ .fd = -1 };
	}
	(void)poll(l->events, EVENT_FIRST_JOB + 2 * job_count, (int)num_min(wait_ms, INT_MAX));
	for (size_t i = 0; i < 2 * job_count; i++)
		if (streams[i].revents != 0)
			item_process_read(&l->jobs[i / 2].process, STDOUT_FILENO + (int)(i % 2));
	if (l->events[EVENT_SIGNALS].revents != 0)
		read_signals(l);
}

/* Show the progress, or else say once that the call is only waiting for other calls. */
static void show_activity(struct batch_loop *l)
{
	struct once_batch *b = l->batch;
	const size_t awaited_count = b->survey.list->state_counts[ITEM_RUNNING];
	const uint64_t now_ms = clock_now_ms();

	if (b->on_progress != NULL) {
		if (now_ms >= l->progress_ms) {
			if (l->pool.printer == NULL && spool_is_writable(STDERR_FILENO))
				b->on_progress(b);
			l->progress_ms = now_ms + PROGRESS_MS;
		}
		wake_at(l, l->progress_ms);
	} else if (l->round == ROUND_ELSEWHERE && awaited_count > 0 && !l->call->is_quiet &&
		   wait_notice_is_due(&l->notice, now_ms)) {
		log_error("waiting for %zu %s elsewhere", awaited_count,
			  awaited_count == 1 ? "item that is running" : "items that are running");
	}
}

/* --- The loop. */

static void advance_jobs(struct batch_loop *l)
{
	struct item_job *const end = l->jobs + l->batch->job_count;

	/* As in send_group, results come first. */
	for (struct item_job *job = l->jobs; job < end; job++)
		if (job->state == JOB_STORING)
			job_advance(job);
	for (struct item_job *job = l->jobs; job < end; job++)
		job_advance(job);
	send_requests(l);
	for (struct item_job *job = l->jobs; job < end; job++)
		if (job->state == JOB_OVER)
			collect(l, job);
}

static void wake_for_jobs(struct batch_loop *l)
{
	for (const struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++)
		wake_at(l, job->state == JOB_OVER ? 0 : job->due_ms);
	if (l->pool.printer == NULL && count_jobs(l, JOB_PRINTING) > 0)
		wake_at(l, 0); /* its turn has come */
}

static void run_loop(struct batch_loop *l)
{
	struct once_batch *b = l->batch;

	for (;;) {
		const bool was_stopping = l->pool.is_stopping;

		l->due_ms = batch_session_renew(&l->pool.session);
		check_flush(l);
		advance_jobs(l);
		start_flush(l);
		fill_jobs(l);
		send_requests(l);
		wake_for_jobs(l);
		if (l->pool.is_stopping != was_stopping)
			wake_at(l, 0); /* a job that waits for a retry must learn of that */
		b->running_count = b->job_count - count_jobs(l, JOB_FREE);
		if (b->running_count == 0 && (b->due_count == 0 || l->pool.is_stopping))
			return;
		show_activity(l);
		wait_for_events(l);
	}
}

/* Run the jobs while signals are blocked. Return the status of an error, which has been logged. */
static enum exit_code run_jobs(struct batch_loop *l)
{
	const size_t job_count = l->batch->job_count;
	sigset_t signals = child_termination_signals(), old_mask;

	sigaddset(&signals, SIGCHLD);
	l->signals = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (l->signals < 0)
		return command_report_errno(l->call->run.key, "cannot wait for signals", -errno);
	command_block_signals(&old_mask);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL); /* cannot fail with these arguments */
	if (job_count > JOBS_WITHIN_FD_LIMIT)
		fd_raise_limit();
	l->jobs = mem_zalloc(job_count, sizeof(l->jobs[0]));
	l->events = mem_zalloc(EVENT_FIRST_JOB + 2 * job_count, sizeof(l->events[0]));
	for (size_t i = 0; i < job_count; i++)
		job_init(&l->jobs[i], &l->pool);
	run_loop(l);
	log_progress_end();
	read_signals(l);
	for (size_t i = 0; i < job_count; i++)
		job_release(&l->jobs[i]);
	mem_free(l->jobs);
	mem_free(l->events);
	fd_release(l->signals);
	/* timeout(1) sends its signal twice, and the copy must not suppress the summary. */
	if (l->batch->stop != BATCH_SIGNALED)
		(void)sigprocmask(SIG_SETMASK, &old_mask, NULL);
	return l->pool.error;
}

/* Obtain the lease and the watchdog, and run the items that are due. */
static enum exit_code run_due_items(struct once_batch *b)
{
	const struct once_call *call = b->survey.template->call;
	const int liveness_fd = store_options_liveness(call->run.options, STORE_DEFAULT_LOCAL);
	struct batch_loop l = { .batch = b,
				.call = call,
				.pool = { .survey = &b->survey },
				.flush = { .fd = -1 },
				.give_up_ms = UINT64_MAX,
				.progress_ms = b->start_ms + FIRST_PROGRESS_MS,
				.round_pause_ms = ROUND_PAUSE_MS };
	enum exit_code code = once_call_bind_store(call, &(struct key_binding){ 0 });
	int r = 0;

	store_set_liveness(call->run.store, liveness_fd);
	if (code == EXIT_YES)
		code = batch_session_open(&l.pool.session, call);
	/* The watchdog keeps a local store from declaring a crash while a command still lives. */
	if (code == EXIT_YES)
		r = watchdog_open_keeping(&l.pool.watchdog, b->job_count,
					  claim_grace_ms(&l.pool.session.lease), liveness_fd);
	if (r < 0)
		code = command_report_errno(call->run.key, "cannot start the watchdog", r);
	if (code == EXIT_YES)
		code = run_jobs(&l);
	watchdog_free(l.pool.watchdog);
	batch_session_close(&l.pool.session);
	fd_release(liveness_fd);
	return code;
}

/* Return the exit status of a call whose own error, if any, has this status. */
static enum exit_code status_of(const struct once_batch *b, enum exit_code error)
{
	const struct item_list *list = b->survey.list;

	if (b->stop == BATCH_SIGNALED)
		return (enum exit_code)(128 + cancel_signal());
	if (list->state_counts[ITEM_CRASHED] > 0)
		return EXIT_UNKNOWN;
	if (error != EXIT_YES)
		return error;
	if (items_count_deliveries(list, DELIVERY_LOST) > 0)
		return EXIT_IO;
	if (list->state_counts[ITEM_DONE] == list->count)
		return EXIT_YES;
	/* Without --wait, an item is still running only if this call has failed at it before. */
	if (b->stop != BATCH_NOT_STOPPED || b->survey.template->call->has_default_wait)
		return EXIT_NO;
	return list->state_counts[ITEM_RUNNING] > 0 ? EXIT_RETRY : EXIT_NO;
}

enum exit_code batch_run(struct once_batch *b)
{
	const struct once_call *call = b->survey.template->call;
	const struct item_list *list = b->survey.list;
	enum exit_code code;

	b->start_ms = clock_now_ms();
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	store_set_wait(call->run.store, call->wait_ms);
	code = survey_items(&b->survey, /* marks_due */ true);
	if (code == EXIT_YES)
		code = replay_items(&b->survey, &b->output);
	if (code != EXIT_YES) {
		b->stop = BATCH_REFUSED;
		return code;
	}
	for (size_t i = 0; i < list->count; i++)
		b->due_count += list->items[i].is_due ? 1 : 0;
	b->first_due_count = b->due_count;
	if (b->due_count == 0)
		return status_of(b, EXIT_YES);
	code = run_due_items(b);
	/* Other calls may have finished some of the remaining items meanwhile. */
	if (code == EXIT_YES && b->stop != BATCH_SIGNALED) {
		store_set_wait(call->run.store, call->wait_ms);
		code = survey_items(&b->survey, /* marks_due */ false);
		if (code == EXIT_YES)
			code = replay_items(&b->survey, &b->output);
	}
	if (code != EXIT_YES && b->stop != BATCH_SIGNALED)
		b->stop = BATCH_ERROR;
	return status_of(b, code);
}
