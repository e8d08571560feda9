/*
 * Runs recovery once: commits or rolls back the transactions that crashed coordinators left in
 * doubt.
 *
 * All decision logs that no other process is using are recovered concurrently on one event loop, so
 * a participant that hangs delays only its own transactions.
 */
#include "bin/tpc-coord/recovery/resolve_in_doubt.h"

#include <poll.h>
#include <signal.h>

#include "bin/tpc-coord/recovery/host_takeover.h"
#include "bin/tpc-coord/recovery/inspect.h"
#include "bin/tpc-coord/recovery/orphan_sweep.h"
#include "bin/tpc-coord/recovery/store_orphan_sweep.h"
#include "bin/tpc-coord/transaction/session.h"

#include "base/banned.h"

enum {
	INSPECT_TIMEOUT_MS = 5000 /* limits how long an unreachable participant delays a pass */
};

struct pass {
	const struct resolve_in_doubt_options *options;
	struct participant_host host;
	struct tree sql_pools;
	struct loop_timer *check_done;
	struct session *sessions[LOG_DIRECTORY_LOGS_MAX];
	struct orphan_sweep *sweeps[LOG_DIRECTORY_LOGS_MAX];
	struct host_takeover *takeover; /* transactions of other hosts, or NULL */
	size_t count, running_sweeps;
	bool has_unrecorded_end; /* a store may still list a transaction that has ended */
	struct resolve_in_doubt_state *state;
	enum exit_code code;
};

/* End the pass once every participant has been tried. Those that failed are left for the next. */
static void check_done(void *arg)
{
	struct pass *p = arg;
	size_t waiting; /* taken-over transactions that have failed, and wait for a retry */

	for (size_t i = 0; i < p->count; i++)
		if (session_is_busy(p->sessions[i]))
			return;
	/* The takeover is done when each of its unfinished transactions only waits for a retry. */
	if (p->running_sweeps == 0 &&
	    host_takeover_unfinished_count(p->takeover, &waiting) == waiting)
		loop_stop(p->host.loop);
}

/* Schedule a single check for all changes in this iteration of the loop. */
static void schedule_check(struct pass *p)
{
	loop_timer_set(p->check_done, loop_now_ms(p->host.loop));
}

static void on_change(void *arg, struct transaction *t)
{
	(void)t;
	schedule_check(arg);
}

static void on_swept(void *arg)
{
	struct pass *p = arg;

	p->running_sweeps--;
	schedule_check(p);
}

static void on_signal(void *arg)
{
	struct pass *p = arg;

	p->state->is_interrupted = true;
	loop_stop(p->host.loop);
}

static void on_stop_fd(void *arg, unsigned events)
{
	(void)events;
	on_signal(arg);
}

static bool is_stop_requested(const struct pass *p)
{
	return poll(&(struct pollfd){ .fd = p->options->stop_fd, .events = POLLIN }, 1, 0) > 0;
}

/* Return the poll of stop_fd, or NULL if signals interrupt the pass. */
static struct loop_poll *watch_for_stop(struct pass *p)
{
	struct loop_poll *stop = NULL;

	if (p->options->stop_fd >= 0)
		stop = loop_poll_new(p->host.loop, p->options->stop_fd, on_stop_fd, p);
	if (stop != NULL) {
		loop_poll_set(stop, LOOP_READABLE);
	} else {
		loop_cancel_signal(p->host.loop, SIGTERM, on_signal, p);
		loop_cancel_signal(p->host.loop, SIGINT, on_signal, p);
	}
	return stop;
}

static uint64_t inspect_timeout_ms(const struct pass *p)
{
	return p->options->timeout_ms < INSPECT_TIMEOUT_MS ? p->options->timeout_ms
							   : INSPECT_TIMEOUT_MS;
}

/*
 * Return whether recovery must open this log: it has an unfinished transaction, needs an audit, is
 * stale, has lost records, or has created a branch that is still prepared.
 */
static bool has_work(const struct inspection *inspection, const struct inspected_log *log)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(log->log));
	char prefix[BRANCH_PREFIX_BYTES + 1];
	const struct tree_node *branch;

	for (; t != NULL; t = txn_table_next(t))
		if (!t->is_ended)
			return true;
	if (inspection_needs_audit(inspection, log) || decision_log_is_stale(log->log) ||
	    decision_log_check_complete(log->log, NULL) < 0)
		return true;
	/* The IDs of its branches share a prefix, and the tree is sorted. */
	branch_id_prefix(log->coordinator, prefix);
	branch = tree_first_from(&inspection->branches, span_str(prefix));
	return branch != NULL && span_starts(tree_key(branch), span_str(prefix));
}

/*
 * Mark the logs that have no unfinished transaction, no prepared branch and no audit due. They are
 * not opened, because a process that finds all logs locked creates another one.
 */
static void find_idle_logs(const struct pass *p, bool is_idle[static LOG_DIRECTORY_LOGS_MAX])
{
	struct inspection s;

	if (inspect_logs(&s, p->options->directory->dir, NULL, inspect_timeout_ms(p), NULL) < 0)
		return;
	for (size_t i = 0; i < s.count; i++)
		is_idle[s.logs[i].number] = !has_work(&s, &s.logs[i]);
	inspection_warn_unreachable(&s);
	inspection_release(&s);
}

/*
 * Open a session on each log that exists and is not idle, which starts to recover its transactions.
 */
static void open_logs(struct pass *p, const bool is_idle[static LOG_DIRECTORY_LOGS_MAX])
{
	const struct session_options session = { .tls = p->options->tls,
						 .timeout_ms = p->options->timeout_ms,
						 .on_change = on_change,
						 .arg = p };

	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX; i++) {
		enum exit_code code;
		struct err err;
		int exists;

		if (is_idle[i])
			continue;
		exists = log_directory_has_log(p->options->directory, i, &err);
		if (exists < 0)
			p->code = exit_worse(p->code, log_directory_fail(exists, &err));
		if (exists <= 0)
			continue;
		code = session_open_log(&p->sessions[p->count], &session, &p->host,
					p->options->directory, i);
		if (code == EXIT_YES)
			p->count++;
		else if (code != EXIT_RETRY) /* EXIT_RETRY: a live process is using this log */
			p->code = exit_worse(p->code, code);
	}
}

static void start_sweeps(struct pass *p)
{
	const struct orphan_sweep_options sweep = { .timeout_ms = p->options->timeout_ms,
						    .is_unattended = p->options->is_unattended,
						    .excluded = host_takeover_ids(p->takeover),
						    .on_end = on_swept,
						    .arg = p };

	p->running_sweeps = p->count;
	for (size_t i = 0; i < p->count; i++)
		p->sweeps[i] = orphan_sweep_start(session_coordinator(p->sessions[i]), &sweep);
}

/* With a store, start finishing the overdue transactions of other hosts. */
static void start_takeover(struct pass *p)
{
	struct decision_log *own[LOG_DIRECTORY_LOGS_MAX];
	const struct host_takeover_options takeover = { .host = p->host,
							.store = p->options->store,
							.only_id = p->options->only_id,
							.tls = p->options->tls,
							.own = own,
							.own_count = p->count,
							.timeout_ms = p->options->timeout_ms,
							.on_change = on_change,
							.arg = p };

	for (size_t i = 0; i < p->count; i++)
		own[i] = session_coordinator(p->sessions[i])->log;
	if (p->options->store != NULL)
		p->takeover = host_takeover_start(&takeover);
}

static void report(void *arg, const struct transaction *t)
{
	struct pass *p = arg;

	p->code = exit_worse(p->code, p->options->report(p->options->arg, t));
	p->has_unrecorded_end |= transaction_is_end_unrecorded(t);
}

static void report_lost(void *arg, const struct txn_entry *t)
{
	struct pass *p = arg;

	p->code = exit_worse(p->code, p->options->report_lost(p->options->arg, t));
}

static void report_taken_over(void *arg, const struct transaction *t)
{
	struct pass *p = arg;

	backlog_add_transaction(&p->state->taken_over, t);
	report(p, t);
}

/* Report the results of the pass, fold them into its code and state, and close the logs. */
static void finish_pass(struct pass *pass)
{
	const struct transaction *t;
	size_t waiting; /* unused */
	bool is_done = pass->running_sweeps == 0 &&
		       host_takeover_unfinished_count(pass->takeover, &waiting) == 0;

	host_takeover_each(pass->takeover, report_taken_over, pass);
	pass->state->taken_over.mixed = host_takeover_mixed_count(pass->takeover);
	pass->state->not_due =
		host_takeover_not_due_count(pass->takeover, &pass->state->last_due_ms);
	pass->state->is_swept = true; /* until a sweep turns out to have failed */
	/* Each open log has a session, which recovers its transactions, and an orphan sweep. */
	for (size_t i = 0; i < pass->count; i++) {
		orphan_sweep_report(pass->sweeps[i]);
		pass->state->is_swept =
			pass->state->is_swept && orphan_sweep_failure_count(pass->sweeps[i]) == 0;
		/* The log lacks the decisions of some branches, so an operator is needed. */
		if (orphan_sweep_undecided_count(pass->sweeps[i]) > 0 ||
		    participant_pool_log_is_stale(
			    session_coordinator(pass->sessions[i])->participants))
			pass->code = exit_worse(pass->code, EXIT_MALFORMED);
		is_done = is_done && orphan_sweep_failure_count(pass->sweeps[i]) == 0 &&
			  session_unfinished_count(pass->sessions[i]) == 0;
		for (size_t j = 0; (t = session_restored_at(pass->sessions[i], j)) != NULL; j++)
			report(pass, t);
		orphan_sweep_each_lost(pass->sweeps[i], report_lost, pass);
		pass->code = exit_worse(pass->code, orphan_sweep_audit_status(pass->sweeps[i]));
	}
	child_loop_free(pass->host.children);
	host_takeover_free(pass->takeover);
	for (size_t i = 0; i < pass->count; i++) {
		session_stop(pass->sessions[i]);
		orphan_sweep_free(pass->sweeps[i]);
		session_close(pass->sessions[i]);
	}
	is_done = is_done && !pass->has_unrecorded_end;
	/* Work remains for another pass, unless it needs a repair or a privilege instead. */
	if (!is_done && pass->code != EXIT_MALFORMED && pass->code != EXIT_DENIED)
		pass->code = exit_worse(pass->code, EXIT_RETRY);
}

/*
 * Recover the logs and the store once, and return the exit status. With only_id, finish only that
 * transaction of the store.
 */
static enum exit_code run_pass(struct pass *p)
{
	bool is_idle[LOG_DIRECTORY_LOGS_MAX] = { false };
	struct loop_poll *stop;

	/*
	 * These steps block, so they precede the loop. With a store, resolve the branches that have
	 * reappeared. Without one, find the idle logs, which have nothing to recover and are
	 * skipped, but only if no sweep has failed in the previous pass (is_swept).
	 */
	if (p->options->store != NULL && p->options->only_id == NULL)
		p->code = store_orphan_sweep(p->options->store, p->options->tls,
					     inspect_timeout_ms(p));
	else if (p->state->is_swept)
		find_idle_logs(p, is_idle);
	p->state->is_interrupted = is_stop_requested(p);
	if (p->state->is_interrupted)
		return EXIT_RETRY;
	p->host.loop = loop_new();
	p->host.children = child_loop_new(p->host.loop);
	p->host.log_dir = p->options->directory == NULL ? NULL : p->options->directory->dir;
	p->host.sql_pools = &p->sql_pools;
	p->host.hides_credentials = p->options->store != NULL;
	stop = watch_for_stop(p);
	p->check_done = loop_timer_new(p->host.loop, check_done, p);
	if (p->options->only_id == NULL)
		open_logs(p, is_idle);
	start_takeover(p);
	start_sweeps(p);
	schedule_check(p);
	loop_run(p->host.loop);
	finish_pass(p);
	tree_release(&p->sql_pools);
	loop_poll_free(stop);
	loop_timer_free(p->check_done);
	loop_free(p->host.loop);
	return p->code;
}

enum exit_code resolve_in_doubt(const struct resolve_in_doubt_options *options,
				struct resolve_in_doubt_state *state)
{
	struct pass p = { .options = options, .state = state };

	*state = (struct resolve_in_doubt_state){ .is_swept = state->is_swept };
	return run_pass(&p);
}
