/*
 * Signals, progress and patience around one transaction.
 */
#include "wait.h"

#include <signal.h>
#include <unistd.h>

#include "os/log.h"
#include "report.h"

#include "base/banned.h"

enum {
	FINISH_MS = 2000, /* for participants to be told of an abort, behind the deadline too */
	PROGRESS_MS = 1000
};

/* What is not decided is being aborted now, and an abort gets some time. */
static void on_end(void *arg)
{
	struct follow *f = arg;
	enum transaction_outcome outcome = transaction_outcome(f->transaction);

	if (f->is_finishing || (outcome != TRANSACTION_OPEN && outcome != TRANSACTION_ABORTED)) {
		loop_stop(f->loop);
		return;
	}
	f->is_finishing = true;
	loop_timer_set(f->end, loop_now_ms(f->loop) + FINISH_MS);
}

void follow_change(struct follow *f)
{
	const struct transaction *t = f->transaction;

	if (f->end == NULL)
		return;
	if (transaction_is_ended(t) && !session_is_busy(f->session)) {
		loop_stop(f->loop);
	} else if (!f->is_finishing &&
		   (transaction_is_ended(t) || transaction_outcome(t) == TRANSACTION_ABORTED)) {
		f->is_finishing = true;
		loop_timer_set(f->end, loop_now_ms(f->loop) + FINISH_MS);
	}
}

static void on_signal(void *arg)
{
	struct follow *f = arg;

	if (!f->may_abort || !transaction_abort(f->transaction, "interrupted"))
		loop_timer_set(f->end, loop_now_ms(f->loop)); /* recovery goes on with it */
}

static void show_progress(void *arg)
{
	const struct follow *f = arg;
	struct buf busy = BUF_INIT(LIMIT_ERR_BYTES);

	transaction_list_busy(f->transaction, &busy);
	if (busy.size > 0)
		log_progress("%s: waiting for %s", transaction_gid(f->transaction), busy.data);
	buf_release(&busy);
	loop_timer_set(f->progress, loop_now_ms(f->loop) + PROGRESS_MS);
}

void follow_wait(struct follow *f)
{
	uint64_t now_ms = loop_now_ms(f->loop);

	f->end = loop_timer_new(f->loop, on_end, f);
	f->progress = loop_timer_new(f->loop, show_progress, f);
	loop_timer_set(f->end, now_ms + f->timeout_ms);
	if (isatty(STDERR_FILENO))
		loop_timer_set(f->progress, now_ms + PROGRESS_MS);
	loop_signal(f->loop, SIGINT, on_signal, f);
	loop_signal(f->loop, SIGTERM, on_signal, f);
	loop_signal(f->loop, SIGHUP, on_signal, f);
	follow_change(f);
	loop_run(f->loop);
	log_progress_end();
	loop_timer_free(f->end);
	loop_timer_free(f->progress);
	f->end = NULL;
}

enum exit_code follow_run(struct follow *f, struct out *out)
{
	follow_wait(f);
	return report_transaction(f->transaction, f->is_json, out);
}
