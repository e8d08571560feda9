/*
 * Handles signals, progress messages and timeouts while a verb waits for its transaction.
 */
#include "bin/tpc-coord/verbs/wait.h"

#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "cli/wait_notice.h"
#include "os/log.h"
#include "process/child_run.h"

#include "base/banned.h"

enum {
	PROGRESS_MS = 250,
	COUNTED_MIN = 5 /* with this many participants, their names no longer fit in a line */
};

static void start_grace_period(struct wait_context *w)
{
	w->is_finishing = true;
	loop_timer_set(w->end, loop_now_ms(w->loop) + TRANSACTION_ROLLBACK_MS);
}

/*
 * End the wait when the timeout or the grace period expires. At the timeout, an undecided
 * transaction is being aborted, so it first gets the grace period for its rollbacks.
 */
static void on_timeout(void *arg)
{
	struct wait_context *w = arg;
	enum transaction_outcome outcome = transaction_outcome(w->transaction);

	if (w->is_finishing || (outcome != TRANSACTION_OPEN && outcome != TRANSACTION_ABORTED))
		loop_stop(w->loop);
	else
		start_grace_period(w);
}

/* Return whether a restored transaction cannot get its decision from the store or the log. */
static bool needs_operator(const struct transaction *t)
{
	return transaction_has_expired(t) || transaction_may_lack_commit(t) ||
	       (transaction_is_stopped_by_loss(t) && transaction_protocol(t) == NULL);
}

void wait_notify(struct wait_context *w)
{
	const struct transaction *t = w->transaction;

	if (w->end == NULL)
		return; /* wait_for_transaction is not running */
	if (!transaction_is_ended(t) && !needs_operator(t))
		return;
	/* The transaction can get no further. Busy restored transactions get a grace period. */
	if (!session_is_busy(w->session))
		loop_stop(w->loop);
	else if (!w->is_finishing && !session_is_listing(w->session))
		start_grace_period(w);
}

/*
 * Handle a signal during the wait: abort the transaction if that is allowed, and continue only for
 * a short grace period (is_finishing), in which the rollbacks or the commits can finish.
 */
static void on_signal(void *arg)
{
	struct wait_context *w = arg;

	if (w->end == NULL)
		return; /* the wait is over, and the session is being closed */
	if (w->is_interrupted) {
		loop_stop(w->loop); /* a second signal ends even the grace period */
		return;
	}
	w->is_interrupted = true;
	if (w->may_abort)
		w->has_aborted = transaction_abort(w->transaction, "interrupted", "");
	if (!w->is_finishing) /* do not extend a grace period that has already begun */
		start_grace_period(w);
}

void wait_catch_signals(struct wait_context *w)
{
	sigset_t signals = child_termination_signals();

	if (w->is_catching_signals)
		return;
	w->is_catching_signals = true;
	for (int number = 1; number < NSIG; number++)
		if (sigismember(&signals, number) == 1)
			loop_cancel_signal(w->loop, number, on_signal, w);
}

static void add_counts(const struct txn *txn, struct buf *text)
{
	struct txn_progress p = txn_count_progress(txn);

	if (txn->state < TXN_COMMITTING)
		buf_addf(text, "%" PRIu32 "/%" PRIu32 " worked, %" PRIu32 " prepared; ", p.worked,
			 txn->count, p.voted);
	else
		buf_addf(text, "%" PRIu32 "/%" PRIu32 " %s; ", p.finished, txn->count,
			 txn->is_committed ? "committed" : "rolled back");
}

/*
 * Show which participants the transaction is waiting for. On a terminal, keep that line up to date.
 * Elsewhere, write it only once.
 */
static void show_progress(void *arg)
{
	const struct wait_context *w = arg;
	const struct txn *txn = transaction_protocol(w->transaction);
	struct buf counts = BUF_INIT(LIMIT_ERR_BYTES), busy = BUF_INIT(LIMIT_ERR_BYTES);
	bool is_terminal = isatty(STDERR_FILENO);

	if (txn == NULL) /* the participants are still being probed */
		buf_add_str(&busy, "connections");
	else if (txn->count >= COUNTED_MIN) /* too many for their names to fit in a line */
		add_counts(txn, &counts);
	transaction_list_busy(w->transaction, &busy);
	if (busy.size > 0 && is_terminal)
		log_progress("%s: %swaiting for %s", transaction_gid(w->transaction),
			     counts.size > 0 ? counts.data : "", busy.data);
	else if (busy.size > 0)
		log_warning("%s: %swaiting for %s", transaction_gid(w->transaction),
			    counts.size > 0 ? counts.data : "", busy.data);
	if (is_terminal || busy.size == 0) /* refresh the line, or try again to write it */
		loop_timer_set(w->progress, loop_now_ms(w->loop) + PROGRESS_MS);
	buf_release(&counts);
	buf_release(&busy);
}

void wait_for_transaction(struct wait_context *w)
{
	uint64_t now_ms = loop_now_ms(w->loop);
	struct wait_notice notice;

	w->end = loop_timer_new(w->loop, on_timeout, w);
	w->progress = loop_timer_new(w->loop, show_progress, w);
	loop_timer_set(w->end, now_ms + w->timeout_ms);
	wait_notice_init(&notice, now_ms);
	loop_timer_set(w->progress, now_ms + wait_notice_left_ms(&notice, now_ms));
	wait_catch_signals(w);
	wait_notify(w);
	loop_run(w->loop);
	log_progress_end();
	loop_timer_free(w->end);
	loop_timer_free(w->progress);
	w->end = NULL;
}
