/*
 * The event loop of a batch. It hands items to free jobs, shares each flush of the file systems
 * among all commands that have exited before it began, sends the requests of the jobs together, and
 * reacts to signals.
 *
 * Nothing in the loop waits for a reader or for the store to come back, because the loop also
 * renews the lease. The places supervise the commands, so a request that hangs does not affect
 * them.
 */
#include "bin/once/batch/batch.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "cli/wait_notice.h"
#include "client/store_loss.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/flush/flush.h"
#include "bin/once/batch/job.h"
#include "bin/once/batch/rollout.h"
#include "bin/once/call/claim.h"

#include "base/banned.h"

enum {
	FIRST_PROGRESS_MS = 1000,
	PROGRESS_MS = 200,
	SHORT_COMMAND_MS = 5,
	ROUND_PAUSE_MS = 20, /* between reads of the items that run elsewhere; it doubles */
	ROUND_PAUSE_MS_MAX = 1000,
	ITEMS_AFTER_WITHDRAWAL = 32, /* that are not claimed as successors */
	FDS_PER_JOB = 3, /* the socket of its place, and the two files of its spool */
	FDS_OF_BATCH = 24 /* for the standard streams, the store, the signals and the flush */
};

/* The rounds through the list. The last one is repeated. */
enum round {
	ROUND_NEW,
	ROUND_FAILED,
	ROUND_ELSEWHERE
};

/* The entries of loop.events, which are followed by one for each job. */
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
	struct flusher flusher;
	struct flush flush;
	struct rollout rollout;
	int signals; /* a signalfd */
	int termination; /* another, for the termination signals, which interrupt a request */
	uint64_t give_up_ms; /* after a termination signal: the end of the wait for a flush */
	uint64_t due_ms, progress_ms;
	uint64_t failure_streak;
	enum round round;
	size_t position; /* of the next item to consider in this round */
	size_t successor_position; /* no earlier item becomes a successor */
	uint64_t next_round_ms, round_pause_ms, wait_start_ms;
	struct wait_notice notice;
};

static void wake_at(struct batch_loop *l, uint64_t time_ms)
{
	l->due_ms = num_min(l->due_ms, time_ms);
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

static struct batch_item *next_in_round(struct batch_loop *l, bool may_end_round)
{
	struct item_list *list = l->batch->survey.list;

	while (l->batch->due_count > 0 &&
	       (l->position < list->count || (may_end_round && begin_round(l)))) {
		struct batch_item *item = &list->items[l->position++];

		if (item->is_due && is_in_round(item, l->round))
			return item;
	}
	return NULL;
}

/* Return the next item for a free job, or NULL if there is none now. */
static struct batch_item *next_item(struct batch_loop *l)
{
	struct batch_item *item;

	if (!l->pool.holds_new_items)
		return next_in_round(l, /* may_end_round */ true);
	item = rollout_next(&l->rollout, clock_now_ms());
	if (l->rollout.next_pass_ms != 0)
		wake_at(l, l->rollout.next_pass_ms);
	return item;
}

/* A rollout starts no new item while it has an obstacle, or while a failure is pending. */
static void update_hold(struct batch_loop *l)
{
	l->pool.holds_new_items = l->rollout.obstacle_count > 0;
	for (size_t i = 0; i < l->batch->job_count && l->pool.is_rollout; i++)
		l->pool.holds_new_items |= job_is_failing(&l->jobs[i]);
}

static void stop_for_failures(struct batch_loop *l)
{
	if (!l->pool.is_stopping)
		l->batch->stop = BATCH_TOO_MANY_FAILURES;
	l->pool.is_stopping = true;
}

/* Give up the new items. If the obstacles are only running elsewhere, --wait has ended. */
static void stop_rollout(struct batch_loop *l)
{
	if (l->batch->survey.list->state_counts[ITEM_RUNNING] < l->rollout.obstacle_count)
		stop_for_failures(l);
	l->pool.is_stopping = true;
}

/* Take an item from the list, or return it. A new item then keeps its position. */
static void set_due(struct batch_loop *l, struct batch_item *item, bool is_due)
{
	l->batch->due_count -= item->is_due ? 1 : 0;
	l->batch->due_count += is_due ? 1 : 0;
	item->is_due = is_due;
	if (is_due && item->state == ITEM_NEW && l->round == ROUND_NEW)
		l->position = num_min(l->position, (size_t)(item - l->batch->survey.list->items));
}

/* Count the outcome of a job that is over, and free the job. */
static void collect(struct batch_loop *l, struct item_job *job)
{
	struct once_batch *b = l->batch;
	struct batch_item *item = job->item;
	const bool is_done = item->state == ITEM_DONE;
	bool is_awaited;

	set_due(l, item, !job->has_run && job->is_item_open);
	rollout_note(&l->rollout, item, &job->call.run.record, clock_now_ms());
	is_awaited = l->round == ROUND_ELSEWHERE || rollout_awaits(&l->rollout, item);
	if (item->state == ITEM_RUNNING && is_awaited && has_wait_expired(l))
		set_due(l, item, false);
	if (job->has_run && is_done) {
		b->done_count++;
		l->failure_streak = 0;
	} else if (job->has_run) {
		b->failed_count++;
		/* If old failures counted, a call could stop before it has reached a new item. */
		l->failure_streak += job->is_new ? 1 : 0;
	}
	if (b->failures_max != 0 && l->failure_streak >= b->failures_max)
		stop_for_failures(l);
	if (job->has_run)
		rollout_recheck(&l->rollout);
	job_end(job);
}

static bool may_start_items(const struct batch_loop *l)
{
	return !l->pool.is_stopping && l->pool.printer == NULL && cancel_pending_signal() == 0;
}

/* Give an item to each free job, unless the batch is waiting for a reader or for the store. */
static void fill_jobs(struct batch_loop *l)
{
	struct job_pool *pool = &l->pool;

	for (struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		struct batch_item *item;

		if (job->state != JOB_FREE || job->successor.item != nullptr)
			continue;
		if (!may_start_items(l))
			return;
		if (clock_now_ms() < pool->session.retry_ms) {
			wake_at(l, pool->session.retry_ms);
			return;
		}
		item = next_item(l);
		if (item == NULL)
			return;
		set_due(l, item, false);
		job_begin(job, item,
			  /* takes_only_new */ l->round == ROUND_NEW && !pool->holds_new_items);
		job_advance(job);
	}
}

/* After each --delay, let the job that has waited longest start its command. */
static void pass_turn(struct batch_loop *l)
{
	struct item_job *next = nullptr;

	for (struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		if (job->has_turn)
			return;
		if (job->state == JOB_DELAYED && (next == nullptr || job->ticket < next->ticket))
			next = job;
	}
	if (next == nullptr)
		return;
	wake_at(l, l->pool.next_start_ms);
	if (clock_now_ms() < l->pool.next_start_ms)
		return;
	if (l->pool.next_start_ms != 0) /* an item may have failed elsewhere during the delay */
		rollout_recheck(&l->rollout);
	l->pool.next_start_ms = 0;
	next->has_turn = true;
}

/* --- Successors. */

/* Return whether the request of a job should claim its successor, if a new item is left. */
static bool wants_successor(const struct batch_loop *l, const struct item_job *job)
{
	const struct item_list *list = l->batch->survey.list;

	if (!job_has_success(job) || l->round != ROUND_NEW || l->batch->due_count == 0)
		return false;
	if (l->pool.delay_ms > 0)
		return false; /* the delay comes before the claim */
	if (l->pool.is_rollout && list->state_counts[ITEM_RUNNING] > 0)
		return false; /* those items must be read again first */
	if (l->pool.session.lease.id == 0 || store_loss_is_pending(l->call->run.store))
		return false;
	return l->position >= l->successor_position && !l->pool.holds_new_items &&
	       may_start_items(l);
}

static void offer_successor(struct batch_loop *l, struct item_job *job, struct request_group *group)
{
	if (request_group_is_full(group))
		return;
	job->successor.item = next_in_round(l, /* may_end_round */ false);
	if (job->successor.item == nullptr)
		return;
	set_due(l, job->successor.item, false);
	successor_offer(&job->successor, l->batch->survey.template, &job->call,
			&l->pool.session.lease, group);
}

/* Start the successor of a job whose result is settled, or else return it to the list. */
static void settle_successor(struct batch_loop *l, struct item_job *job)
{
	struct item_successor *next = &job->successor;
	enum exit_code code = EXIT_YES;

	/* As in send_requests, many starts or withdrawals can take longer than the lease. */
	wake_at(l, batch_session_renew(&l->pool.session));
	if (job->state == JOB_FREE && !l->pool.holds_new_items && may_start_items(l) &&
	    successor_may_start(next, &l->pool.session)) {
		job_begin_successor(job);
		job_advance(job);
		return;
	}
	if (next->is_claimed) /* the cause may persist, as a slow reader does */
		l->successor_position = l->position + ITEMS_AFTER_WITHDRAWAL;
	if (!successor_withdraw(next, &l->pool.session, &code))
		return;
	if (code != EXIT_YES)
		job_pool_fail(&l->pool, code);
	set_due(l, next->item, true);
	once_run_release(&next->call.run);
	next->item = nullptr;
}

static bool has_successor(const struct batch_loop *l)
{
	for (size_t i = 0; i < l->batch->job_count; i++)
		if (l->jobs[i].successor.item != nullptr)
			return true;
	return false;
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
	for (struct item_job *job = l->jobs; job < end && !request_group_is_full(&group); job++) {
		bool carries_claim;

		if (!job_has_request(job))
			continue;
		carries_claim = wants_successor(l, job);
		job_offer_request(job, count > 1 || carries_claim ? &group : NULL);
		if (carries_claim)
			offer_successor(l, job, &group);
	}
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

/* On a crowded host, starting the commands of several groups can take longer than the lease. */
static void send_requests(struct batch_loop *l)
{
	while (send_group(l))
		wake_at(l, batch_session_renew(&l->pool.session));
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
	if (count_jobs(l, JOB_RUNNING) + count_jobs(l, JOB_EXITED) == 0)
		l->pool.has_baseline = false;
	else if (state != FLUSH_DONE) /* so that the error does not crash later commands too */
		flush_prepare(&l->pool.baseline);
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
		flusher_start(&l->flusher, &l->flush, &l->pool.baseline, "--no-sync");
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

static void signal_jobs(const struct batch_loop *l, int number)
{
	for (size_t i = 0; i < l->batch->job_count; i++)
		job_signal(&l->jobs[i], number);
}

/* The first Ctrl-C only stops the batch. Any other termination signal also ends its commands. */
static void note_signal(struct batch_loop *l, int number)
{
	struct job_pool *pool = &l->pool;
	const bool is_first = l->batch->stop != BATCH_SIGNALED;

	cancel_note(number);
	l->batch->stop = BATCH_SIGNALED;
	pool->is_stopping = true;
	if (number == SIGINT && is_first) {
		if (l->batch->running_count > 0 && spool_is_writable(STDERR_FILENO))
			log_error("interrupted; letting the running items finish (Ctrl-C again "
				  "terminates them)");
	} else if (pool->end_signal == 0) {
		pool->end_signal = number;
		l->give_up_ms = pool->session.end_ms = clock_now_ms() + pool->places.grace_ms;
		signal_jobs(l, SIGTERM);
	}
}

static void read_signals(struct batch_loop *l)
{
	struct signalfd_siginfo info;

	while (fd_read(l->signals, &info, sizeof(info)) == sizeof(info))
		if (child_signal_kind((int)info.ssi_signo) == CHILD_SIGNAL_TERMINATION)
			note_signal(l, (int)info.ssi_signo);
		else
			signal_jobs(l, (int)info.ssi_signo);
}

/* Sleep until l->due_ms or an event, and read the reports and the signals that have arrived. */
static void wait_for_events(struct batch_loop *l)
{
	const size_t job_count = l->batch->job_count;
	const uint64_t wait_ms = l->due_ms - num_min(l->due_ms, clock_now_ms());
	struct pollfd *places = l->events + EVENT_FIRST_JOB;
	bool has_read = false;

	l->events[EVENT_SIGNALS] = (struct pollfd){ .fd = l->signals, .events = POLLIN };
	l->events[EVENT_FLUSH] = (struct pollfd){ .fd = l->flush.fd, .events = POLLIN };
	l->events[EVENT_READER] =
		(struct pollfd){ .fd = l->pool.printer == NULL ? -1 : l->pool.awaited_fd,
				 .events = POLLOUT };
	for (size_t i = 0; i < job_count; i++) {
		const struct item_job *job = &l->jobs[i];

		places[i] =
			(struct pollfd){ .fd = job->state == JOB_RUNNING ? job->place.socket : -1,
					 .events = POLLIN };
	}
	(void)poll(l->events, EVENT_FIRST_JOB + job_count, (int)num_min(wait_ms, INT_MAX));
	for (size_t i = 0; i < job_count; i++) {
		if (places[i].revents != 0) {
			job_read_place(&l->jobs[i]);
			has_read = true;
		}
	}
	/* A signal that has come before a report may be the reason for the command's exit. */
	if (has_read || l->events[EVENT_SIGNALS].revents != 0)
		read_signals(l);
}

/* Show the progress, or else say once that the call is only waiting for other calls. */
static void show_activity(struct batch_loop *l)
{
	struct once_batch *b = l->batch;
	const size_t awaited_count = b->survey.list->state_counts[ITEM_RUNNING];
	const bool is_only_waiting = l->round == ROUND_ELSEWHERE || l->rollout.next_pass_ms != 0;
	const uint64_t now_ms = clock_now_ms();

	if (b->on_progress != NULL) {
		if (now_ms >= l->progress_ms && l->pool.printer == NULL &&
		    spool_is_writable(STDERR_FILENO) &&
		    item_place_setup_admits_progress(&l->pool.places)) {
			b->on_progress(b);
			l->progress_ms = now_ms + PROGRESS_MS;
		}
		wake_at(l, now_ms < l->progress_ms ? l->progress_ms : now_ms + PROGRESS_MS);
	} else if (is_only_waiting && awaited_count > 0 && !l->call->is_quiet &&
		   wait_notice_is_due(&l->notice, now_ms)) {
		log_error("waiting for %zu %s elsewhere", awaited_count,
			  awaited_count == 1 ? "item that is running" : "items that are running");
	}
}

/* --- The loop. */

static void advance_jobs(struct batch_loop *l)
{
	struct item_job *const end = l->jobs + l->batch->job_count;

	update_hold(l);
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
	update_hold(l);
	for (struct item_job *job = l->jobs; job < end; job++)
		if (job->successor.item != nullptr && job->state != JOB_STORING)
			settle_successor(l, job);
}

static void wake_for_jobs(struct batch_loop *l)
{
	for (const struct item_job *job = l->jobs; job < l->jobs + l->batch->job_count; job++) {
		wake_at(l, job->state == JOB_OVER ? 0 : job->due_ms);
		if (job->successor.item != nullptr)
			wake_at(l, l->pool.session.retry_ms);
	}
	if (l->pool.printer == NULL && count_jobs(l, JOB_PRINTING) > 0)
		wake_at(l, 0); /* its turn has come */
}

static void run_loop(struct batch_loop *l)
{
	struct once_batch *b = l->batch;

	for (;;) {
		const bool was_stopping = l->pool.is_stopping;
		const bool was_holding = l->pool.holds_new_items;
		size_t busy_count;
		bool is_idle;

		l->due_ms = batch_session_renew(&l->pool.session);
		check_flush(l);
		advance_jobs(l);
		start_flush(l);
		fill_jobs(l);
		send_requests(l);
		pass_turn(l);
		wake_for_jobs(l);
		/* A job that waits for a retry or its turn must learn of such a change. */
		if (l->pool.is_stopping != was_stopping || l->pool.holds_new_items != was_holding)
			wake_at(l, 0);
		busy_count = b->job_count - count_jobs(l, JOB_FREE);
		b->delayed_count = count_jobs(l, JOB_DELAYED);
		b->running_count = busy_count - b->delayed_count;
		is_idle = busy_count == 0 && !has_successor(l);
		if (is_idle && b->due_count > 0 && rollout_is_stuck(&l->rollout))
			stop_rollout(l);
		if (is_idle && (b->due_count == 0 || l->pool.is_stopping))
			return;
		show_activity(l);
		wait_for_events(l);
	}
}

/* Raise the limit of open files, and reduce the number of jobs to what that limit serves. */
static void fit_jobs(struct once_batch *b, struct item_place_setup *places)
{
	const uint64_t used_count = FDS_OF_BATCH + places->kept_count;
	struct rlimit files;
	uint64_t count_max;

	(void)getrlimit(RLIMIT_NOFILE, &places->open_files); /* cannot fail */
	fd_raise_limit();
	(void)getrlimit(RLIMIT_NOFILE, &files);
	count_max = (num_max(files.rlim_cur, used_count + FDS_PER_JOB) - used_count) / FDS_PER_JOB;
	if (num_min(b->job_count, b->due_count) > count_max)
		log_warning_hint(
			LOG_TEXT("the limit on open files allows only %zu item%s at a time",
				 (size_t)count_max, num_plural(count_max)),
			"raise the hard limit (ulimit -Hn), or lower -j");
	b->job_count = num_min(b->job_count, count_max);
}

/* Create the jobs, run the loop, and wait for the exit of the places. */
static void run_jobs(struct batch_loop *l)
{
	const size_t job_count = l->batch->job_count;

	l->jobs = mem_zalloc(job_count, sizeof(l->jobs[0]));
	l->events = mem_zalloc(EVENT_FIRST_JOB + job_count, sizeof(l->events[0]));
	for (size_t i = 0; i < job_count; i++)
		job_init(&l->jobs[i], &l->pool);
	if (l->pool.is_rollout)
		rollout_init(&l->rollout, l->batch->survey.list);
	l->wait_start_ms = clock_now_ms();
	wait_notice_init(&l->notice, l->wait_start_ms);
	run_loop(l);
	log_progress_end();
	read_signals(l);
	for (size_t i = 0; i < job_count; i++)
		item_place_dismiss(&l->jobs[i].place);
	for (size_t i = 0; i < job_count; i++)
		job_release(&l->jobs[i]);
	flusher_close(&l->flusher);
	rollout_release(&l->rollout);
	mem_free(l->jobs);
	mem_free(l->events);
}

/* Run the jobs while signals are blocked. Return the status of an error, which has been logged. */
static enum exit_code run_with_signals(struct batch_loop *l)
{
	const sigset_t forwarded = child_forwarded_signals();
	const sigset_t termination = child_termination_signals();

	l->signals = signalfd(-1, &forwarded, SFD_CLOEXEC | SFD_NONBLOCK);
	l->termination = signalfd(-1, &termination, SFD_CLOEXEC | SFD_NONBLOCK);
	if (l->signals < 0 || l->termination < 0) {
		l->pool.error =
			command_report_errno(l->call->run.key, "cannot wait for signals", -errno);
	} else {
		child_restore_sigchld();
		command_block_signals(NULL);
		store_wake_on(l->call->run.store, l->termination);
		run_jobs(l);
		store_wake_on(l->call->run.store, -1);
		/* timeout(1) sends its signal twice, and the copy must not suppress the summary. */
		if (l->batch->stop != BATCH_SIGNALED)
			(void)sigprocmask(SIG_UNBLOCK, &termination, NULL);
	}
	fd_release(l->signals);
	fd_release(l->termination);
	return l->pool.error;
}

/* Held output stays together, and that of a failure is no result. Here, neither can matter. */
static bool is_live(const struct once_batch *b)
{
	return b->job_count == 1 && output_relay_is_same_file(STDOUT_FILENO, STDERR_FILENO);
}

/* Obtain the lease, and run the items that are due. */
static enum exit_code run_due_items(struct once_batch *b)
{
	const struct once_call *call = b->survey.template->call;
	const struct store_options *options = call->run.options;
	const int liveness_fd = store_options_liveness(options);
	struct batch_loop l = { .batch = b,
				.call = call,
				.pool = { .survey = &b->survey,
					  .is_rollout = b->failures_max == 1,
					  .delay_ms = b->delay_ms,
					  .places = { .options = call->options,
						      .output = &b->output,
						      .liveness_fd = liveness_fd,
						      .hides_user = !options->passes_credentials,
						      .reports_starts = b->delay_ms > 0,
						      .is_live = is_live(b) } },
				.flush = { .fd = -1 },
				.give_up_ms = UINT64_MAX,
				.progress_ms = b->start_ms + FIRST_PROGRESS_MS,
				.round_pause_ms = ROUND_PAUSE_MS };
	enum exit_code code = once_call_bind_store(call, &(struct key_binding){ 0 });
	int r = 0;

	store_set_liveness(call->run.store, liveness_fd);
	if (code == EXIT_YES)
		code = batch_session_open(&l.pool.session, call);
	l.pool.places.grace_ms = claim_grace_ms(&l.pool.session.lease);
	if (code == EXIT_YES)
		r = item_place_setup_open(&l.pool.places);
	if (r < 0)
		code = command_report_errno(call->run.key, "cannot start a process", r);
	if (code == EXIT_YES) {
		fit_jobs(b, &l.pool.places);
		code = run_with_signals(&l);
	}
	item_place_setup_close(&l.pool.places);
	flush_baseline_release(&l.pool.baseline);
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
	if (items_find_unnamed(b->survey.template, list) != NULL)
		return EXIT_UNAVAILABLE;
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
