/*
 * Runs one transaction on the event loop, from its start, or its restoration after a crash, to its
 * end.
 *
 * The two-phase commit state machine, core/txn, decides what happens next, and advance() carries
 * out each action that it requests. An action is either a call to a participant, which branch.c
 * makes, or a record for the decision log, which recorder.c writes. A "branch" is one participant's
 * part of the transaction.
 */
#include "bin/tpc-coord/transaction/transaction.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/log/pending_note.h"
#include "bin/tpc-coord/participant/file/file_sources.h"
#include "bin/tpc-coord/transaction/branch.h"
#include "bin/tpc-coord/transaction/recorder.h"

#include "base/banned.h"

enum {
	ADDRESS_CHECK_MS = 1000, /* total time for checking the addresses in a plan */
	PROGRESS_MS = 200, /* how long a confirmed commit may stay unlogged; see record_progress */
	UNANSWERED_BYTES = 512, /* room for names in an abort reason; further names are counted */
	CLOCK_SKEW_MS = 10000 /* other hosts wait this long after the timeout before taking over */
};

struct transaction {
	struct coordinator coordinator;
	struct transaction_options options;
	struct txn txn; /* valid once has_begun is set */
	uint32_t count, jobs;
	uint32_t next_to_probe; /* index into branches */
	char *gid;
	uint64_t deadline_ms;
	struct branch *branches;
	struct file_sources *own_sources; /* NULL if the caller has supplied options.sources */
	size_t call_count; /* unanswered calls of all branches */
	struct recorder recorder;
	struct loop_timer *deadline, *change, *progress;
	bool is_progress_due; /* the timer `progress` is set */
	unsigned probing_count; /* participants whose first listing is unanswered; see on_probed */
	bool has_begun; /* the state machine runs, after the probes or a recovery from the store */
	bool wants_commit, wants_abort; /* requests that begin() applies if they came earlier */
	bool is_advancing; /* advance() is running */
	bool is_presumed_aborted; /* it was restored with txn_entry_is_presumed_aborted */
	bool has_listed; /* transaction_note_listed was called */
	/* this process has recorded why the transaction is pending; see write_note */
	bool has_note;
	char *why;
	struct span hint; /* advice on the abort reason, `why`; allocated in failure_texts */
	struct txn_failure failure; /* the first failure that a participant has reported */
	bool is_failure_retryable;
	bool has_lasting_changes; /* a participant has reported changes that no rollback undoes */
	struct arena failure_texts;
};

const char *const transaction_outcome_names[] = { "open",  "committed", "aborted",
						  "mixed", "unknown",   NULL };

static void advance(struct transaction *t);
static void probe_more(struct transaction *t);

/*
 * Return whether the deadline has been reached. The test allows 1 ms of slack, because a
 * participant may notice the deadline a moment before this process. A restored transaction is never
 * at its deadline.
 */
static bool is_at_deadline(const struct transaction *t)
{
	return !t->recorder.is_restored && loop_now_ms(t->coordinator.loop) + 1 >= t->deadline_ms;
}

/* Return whether the transaction is being aborted only because the log has no commit. */
static bool is_presuming_abort(const struct transaction *t)
{
	return t->is_presumed_aborted && t->txn.state == TXN_ABORTING && !t->txn.is_resolved;
}

static bool awaits_listing(const struct transaction *t)
{
	return is_presuming_abort(t) && !t->has_listed;
}

bool transaction_may_lack_commit(const struct transaction *t)
{
	return is_presuming_abort(t) && decision_log_is_stale(t->coordinator.log);
}

/* Append to an abort reason the names of the participants that have not answered yet. */
static void add_unanswered(const struct transaction *t, struct buf *reason)
{
	size_t start = reason->size;
	unsigned omitted = 0;

	for (uint32_t i = 0; i < t->count; i++) {
		const struct branch *b = &t->branches[i];

		if (!b->is_probing && !branch_is_busy(b))
			continue;
		if (reason->size - start + strlen(b->name) > UNANSWERED_BYTES)
			omitted++;
		else
			buf_addf(reason, "%s%s", reason->size == start ? "; no answer from " : ", ",
				 b->name);
	}
	if (omitted > 0)
		buf_addf(reason, " and %u more", omitted);
}

/* Set the abort reason unless there already is one. `who` names a participant, or is NULL. */
static void set_abort_reason(struct transaction *t, const char *who, const char *why,
			     const char *hint)
{
	struct buf reason = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	struct err err; /* truncates a long reason */

	if (t->why != NULL)
		return;
	(void)err_set(&err, 0, "%s%s%s", who == NULL ? "" : who, who == NULL ? "" : ": ", why);
	buf_add_str(&reason, err.text);
	if (is_at_deadline(t))
		add_unanswered(t, &reason);
	t->why = mem_copy(reason.data, reason.size);
	buf_release(&reason);
	t->hint = txn_failure_copy_text(&t->failure_texts, hint);
}

/* Keep a participant's failure, unless the transaction has already failed for another reason. */
static void keep_failure(struct transaction *t, const struct branch *b,
			 const struct participant_report *report)
{
	if (t->why != NULL || t->failure.participant.len > 0)
		return;
	t->failure = participant_report_copy(report, b->name, &t->failure_texts);
	t->is_failure_retryable = report->is_retryable;
	if (t->txn.is_checking)
		t->failure.line = 0; /* the dry run's check is not a line of the plan */
}

/* Return whether the abort that is about to be recorded is retryable. */
static bool is_abort_retryable(const struct transaction *t)
{
	if (t->recorder.is_late)
		return false; /* a timeout is reported as such */
	if (t->has_lasting_changes || t->txn.is_resolved)
		return false; /* some of the work may have taken effect */
	/*
	 * If another transaction in the store has the name, a retry gets its outcome from the
	 * store. That transaction may also still release the name.
	 */
	if (t->recorder.is_name_taken)
		return true;
	if (t->recorder.is_stopped_by_loss)
		return true; /* the name may be that of a lost commit, and must not stay aborted */
	if (!t->is_failure_retryable)
		return false;
	/* The name may become free only if the client learns of the abort. */
	return t->options.is_awaited == NULL || t->options.is_awaited(t->options.arg);
}

/*
 * Before the abort is recorded, note in the transaction's description whether it may be retried. If
 * any of its work may have taken effect, the transaction keeps its name, so that the work cannot be
 * repeated under that name.
 */
static void describe_abort(struct transaction *t)
{
	struct txn_description *d = &t->recorder.description;
	/* Recovery presumes this abort, but an old copy of the log may merely lack the commit. */
	bool may_lack_commit = t->recorder.is_restored && t->recorder.store == NULL &&
			       decision_log_is_stale(t->coordinator.log);

	d->is_retryable = is_abort_retryable(t);
	if (t->has_lasting_changes || t->txn.is_resolved || may_lack_commit)
		d->is_repeatable = false;
}

static void on_recorder_answer(void *arg, const char *why, const char *hint)
{
	struct transaction *t = arg;

	if (why != NULL)
		set_abort_reason(t, NULL, why, hint);
	t->has_begun |= t->recorder.is_recovered;
	loop_timer_set(t->change, loop_now_ms(t->coordinator.loop));
	advance(t);
}

/* --- Calls to participants. */

/* Record for other processes why participants are pending, or delete that note if none is. */
static void write_note(struct transaction *t)
{
	const struct pending_note note = { .dir = t->coordinator.log_dir,
					   .coordinator = t->coordinator.id,
					   .number = t->recorder.number };
	struct buf text = BUF_INIT(PENDING_NOTE_BYTES);

	if (t->txn.state != TXN_ENDED)
		transaction_list_failures(t, &text);
	if (note.dir != NULL)
		pending_note_write(&note, buf_span(&text));
	t->has_note = text.size > 0;
	buf_release(&text);
}

static void on_progress_due(void *arg)
{
	struct transaction *t = arg;

	t->is_progress_due = false;
	recorder_write_progress(&t->recorder);
}

/*
 * Log which directories and hooks have confirmed an unfinished commit. Each such record lists all
 * participants, so wait briefly for the calls in progress, which usually end the transaction. If
 * there are none, do not wait, because the process may be about to exit.
 */
static void record_progress(struct transaction *t)
{
	if (t->call_count == 0) {
		recorder_write_progress(&t->recorder);
	} else if (!t->is_progress_due && recorder_has_unlogged_progress(&t->recorder)) {
		t->is_progress_due = true;
		loop_timer_set(t->progress, loop_now_ms(t->coordinator.loop) + PROGRESS_MS);
	}
}

/* Feed a participant's answer to the state machine, record any failure, and take the next steps. */
static void on_branch_answer(void *arg, struct branch *branch, const struct branch_answer *answer)
{
	struct transaction *t = arg;
	bool was_undecided = t->txn.state < TXN_COMMITTING;

	t->call_count--;
	txn_answer(&t->txn, branch->number, answer->verb, answer->answer);
	/* A branch has failed before the decision. Only the first reason is kept. */
	if (was_undecided && (t->txn.state == TXN_ABORTING || t->txn.has_failed)) {
		const struct participant_report failure = {
			.message = answer->why[0] == '\0' ? txn_answer_names[answer->answer]
							  : answer->why,
			.hint = answer->hint
		};

		keep_failure(t, branch, &failure);
		set_abort_reason(t, branch->name, failure.message, answer->hint);
		t->recorder.is_late |= is_at_deadline(t);
	}
	if (answer->has_failure_changed && branch->failure != NULL && t->coordinator.logs_failures)
		log_warning("%s: %s: %s", t->gid, branch->name, branch->failure);
	/*
	 * Update the note, a file that tells other processes why the transaction is pending. Do so
	 * if the branch's failure has changed, or if it has succeeded and an existing note may
	 * still list it as unanswered.
	 */
	if (answer->has_failure_changed || (t->has_note && answer->answer == TXN_DONE))
		write_note(t);
	if (t->txn.branches[branch->number].is_paused) /* the effect of the call is unknown */
		branch_schedule_retry(branch);
	advance(t);
}

static void retry_branch(struct branch *b)
{
	struct transaction *t = b->config.arg;

	txn_retry(&t->txn, b->number);
	advance(t);
}

static void on_listed_for_retry(void *arg, enum txn_answer answer, const char *why)
{
	(void)answer, (void)why; /* the pool records whether the log is stale */
	retry_branch(arg);
}

/* A participant that has returned may show that the log is an old copy, so list it first. */
static void on_branch_retry(void *arg, struct branch *b)
{
	struct transaction *t = arg;
	uint64_t deadline_ms = loop_now_ms(t->coordinator.loop) +
			       num_min(t->options.timeout_ms, TRANSACTION_LISTING_MS);

	if (is_presuming_abort(t))
		pooled_participant_verify(b->participant, NULL, deadline_ms, on_listed_for_retry,
					  b);
	else
		retry_branch(b);
}

/*
 * Make the call that the state machine requests. Before the decision, all calls share the deadline
 * of the transaction. From the decision on, each call has a timeout of its own.
 */
static void call_participant(struct transaction *t, const struct txn_effect *e)
{
	uint64_t timeout_ms = t->options.timeout_ms, deadline_ms = t->deadline_ms;

	if (e->verb == TXN_ROLLBACK)
		timeout_ms = num_max(timeout_ms, TRANSACTION_ROLLBACK_MS);
	if (t->txn.state >= TXN_DECIDING)
		deadline_ms = loop_now_ms(t->coordinator.loop) + timeout_ms;
	t->call_count++;
	if (e->verb == TXN_WORK && t->txn.is_checking) /* the last agent of a dry run */
		branch_check(&t->branches[e->branch], deadline_ms);
	else
		branch_call(&t->branches[e->branch], e->verb, deadline_ms);
}

static bool may_advance(const struct transaction *t)
{
	if (t->recorder.is_unknown)
		return false; /* the log has failed, so no further step is safe */
	return !awaits_listing(t) && !transaction_may_lack_commit(t);
}

/*
 * Make all the calls and write all the records that the state machine requests now. If a
 * participant answers synchronously, the nested call of advance returns at once, and the outer loop
 * continues.
 */
static void advance(struct transaction *t)
{
	struct txn_effect e;

	if (t->is_advancing || !t->has_begun)
		return;
	t->is_advancing = true;
	while (may_advance(t) && txn_next(&t->txn, &e)) {
		if (e.is_record && e.record == TXN_RECORD_ABORT)
			describe_abort(t);
		if (e.is_record)
			recorder_write(&t->recorder, &e);
		else
			call_participant(t, &e);
	}
	t->is_advancing = false;
	record_progress(t);
	if (t->txn.state == TXN_ENDED && (t->has_note || t->recorder.is_restored))
		write_note(t); /* deletes the note, even one that an earlier process wrote */
	loop_timer_set(t->change, loop_now_ms(t->coordinator.loop));
}

/* --- Creation, and restoration after a crash. */

static void on_deadline(void *arg)
{
	struct transaction *t = arg;

	if (t->has_begun && t->txn.state >= TXN_DECIDING)
		return; /* the decision is being made, or has been made */
	t->recorder.is_late = true; /* set first, because the abort may write the end record */
	(void)transaction_abort(t, "the deadline has passed", ""); /* succeeds while undecided */
}

static void on_change(void *arg)
{
	struct transaction *t = arg;

	t->options.on_change(t->options.arg, t);
}

static void on_branch_report(void *arg, struct branch *b, const struct participant_report *report)
{
	struct transaction *t = arg;

	t->has_lasting_changes = t->has_lasting_changes || report->has_lasting_changes;
	if (report->kind == PARTICIPANT_FAILURE && t->txn.state < TXN_COMMITTING)
		keep_failure(t, b, report);
	if (t->options.on_report != NULL)
		t->options.on_report(t->options.arg, t, b->name, report);
}

static struct branch *add_branch(struct transaction *t, const char *name,
				 struct pooled_participant *participant)
{
	const struct branch_id id =
		txn_description_branch(&t->recorder.description, t->coordinator.id, t->count);
	const struct branch_config config = { .loop = t->coordinator.loop,
					      .gid = t->gid,
					      .is_restored = t->recorder.is_restored,
					      .sources = t->options.sources,
					      .lock_timeout_ms = t->options.lock_timeout_ms,
					      .on_report = on_branch_report,
					      .on_answer = on_branch_answer,
					      .on_retry = on_branch_retry,
					      .arg = t };
	struct branch *b = &t->branches[t->count++];

	branch_init(b, &config, &id, name, participant);
	return b;
}

/* Allocate a transaction without branches; the common part of starting and restoring one. */
static struct transaction *new_transaction(const struct coordinator *c,
					   const struct transaction_options *options,
					   const struct txn_description *d)
{
	struct transaction *t = mem_zalloc(1, sizeof(*t));

	t->coordinator = *c;
	t->options = *options;
	t->options.gid = t->gid = mem_copy(d->gid.data, d->gid.len);
	if (options->sources == NULL)
		t->options.sources = t->own_sources = file_sources_new();
	t->branches = mem_zalloc(d->count, sizeof(t->branches[0]));
	t->recorder = (struct recorder){ .coordinator = &t->coordinator,
					 .txn = &t->txn,
					 .branches = t->branches,
					 .on_answer = on_recorder_answer,
					 .arg = t };
	txn_description_copy(&t->recorder.description, d);
	t->recorder.description.gid = span_str(t->gid);
	t->recorder.description.store = span_str(""); /* until open_store */
	t->deadline = loop_timer_new(c->loop, on_deadline, t);
	t->change = loop_timer_new(c->loop, on_change, t);
	t->progress = loop_timer_new(c->loop, on_progress_due, t);
	t->deadline_ms = loop_now_ms(c->loop) + options->timeout_ms;
	return t;
}

static bool open_store(struct transaction *t, struct span url, struct err *err)
{
	char *text = mem_copy(url.data, url.len);

	t->recorder.store = decision_stores_open(t->coordinator.stores, text, err);
	mem_free(text);
	if (t->recorder.store != NULL)
		t->recorder.description.store = span_str(decision_store_url(t->recorder.store));
	return t->recorder.store != NULL;
}

/* Tell the state machine which participants cannot lose a commit: all but database servers. */
static void set_keeps_commits(struct transaction *t)
{
	for (uint32_t i = 0; i < t->count; i++) {
		const char *address = pooled_participant_address(t->branches[i].participant);

		t->txn.branches[i].keeps_commits = !participant_is_shared(span_str(address));
	}
}

/* Start the state machine, once the capabilities of all participants are known. */
static void begin(struct transaction *t)
{
	/*
	 * Recovery queries every logged participant forever. If the transaction has already
	 * aborted, it creates no branch, and an address may be mistyped, so log none. With a stale
	 * log, however, the participants have branches that recovery must report.
	 */
	bool may_have_branches =
		!t->wants_abort || participant_pool_log_is_stale(t->coordinator.participants);
	unsigned capabilities[TXN_BRANCHES_MAX];

	for (uint32_t i = 0; i < t->count; i++) {
		struct branch *b = &t->branches[i];

		branch_warn_if_not_durable(b);
		capabilities[i] = pooled_participant_capabilities(b->participant);
		if (b->is_new && may_have_branches)
			pooled_participant_log(b->participant, t->coordinator.log);
		/*
		 * If the participant is new to the log, or a store is used, recovery learns of the
		 * participant only from a durable begin record. Claim that the participant cannot
		 * list its branches, because the state machine then syncs that record.
		 */
		if (b->is_new || t->recorder.store != NULL)
			capabilities[i] &= ~(unsigned)TXN_CAN_LIST;
		if (t->recorder.store != NULL)
			capabilities[i] &= ~(unsigned)TXN_CAN_COMMIT_ALONE; /* the store decides */
	}
	txn_init(&t->txn, capabilities, t->count, t->options.is_named);
	set_keeps_commits(t);
	t->txn.is_dry_run = t->options.is_dry_run;
	t->has_begun = true;
	for (uint32_t i = 0; i < t->count; i++) {
		if (t->branches[i].joins_previous) /* members of a list work concurrently */
			txn_join(&t->txn, i, t->jobs);
		/* In an interactive transaction, a branch takes part only once it has work. */
		if (t->branches[i].work.size > 0 || !t->options.is_interactive)
			(void)txn_work(&t->txn, i); /* cannot fail while the transaction is open */
	}
	/* Apply an abort or a commit that was requested while the participants were probed. */
	if (t->wants_abort)
		(void)txn_abort(&t->txn); /* cannot fail while the transaction is open */
	else if (t->wants_commit)
		txn_commit(&t->txn);
	advance(t);
}

/*
 * Handle the answer to a probe. A probe asks a participant to list its prepared branches, and each
 * process sends one before it prepares anything there. The answer shows whether the participant can
 * list at all, and whether it has transactions that the log has lost.
 */
static void on_probed(void *arg, enum txn_answer answer, const char *why)
{
	struct branch *b = arg;
	struct transaction *t = b->config.arg;

	/* If the probe has timed out just before the transaction, report the deadline anyway. */
	if (answer != TXN_DONE && is_at_deadline(t))
		on_deadline(t);
	b->is_probing = false;
	if (answer != TXN_DONE) {
		const struct participant_report failure = {
			.kind = PARTICIPANT_FAILURE,
			.message = why,
			.is_retryable = pooled_participant_has_outage(b->participant)
		};

		/*
		 * If the deadline has aborted the transaction (is_late), its result names no
		 * participant. Report an outage of this one as a warning too.
		 */
		if (t->recorder.is_late && failure.is_retryable)
			on_branch_report(t, b,
					 &(struct participant_report){ .kind = PARTICIPANT_WARNING,
								       .message = why });
		on_branch_report(t, b, &failure);
		set_abort_reason(t, b->name, why, "");
		t->wants_abort = true;
	}
	t->probing_count--;
	probe_more(t);
}

/*
 * Probe the remaining participants, and begin the transaction when all have answered. A probe asks
 * a participant to list its prepared branches. At most `jobs` probes run at a time, because a
 * server may refuse a larger burst of connections.
 */
static void probe_more(struct transaction *t)
{
	/* Count one extra probe, so that a synchronous answer does not begin the transaction. */
	t->probing_count++;
	while (t->next_to_probe < t->count && t->probing_count <= t->jobs) {
		struct branch *b = &t->branches[t->next_to_probe++];

		b->is_new = !pooled_participant_is_logged(b->participant, t->coordinator.log);
		/* Without a store, one successful probe is enough for the whole process. */
		if (t->recorder.store != NULL || !pooled_participant_is_checked(b->participant)) {
			t->probing_count++;
			b->is_probing = true;
			pooled_participant_verify(b->participant, NULL, t->deadline_ms, on_probed,
						  b);
		}
	}
	if (--t->probing_count == 0)
		begin(t);
}

struct transaction *transaction_new(const struct coordinator *c, const struct txn_plan *plan,
				    const struct transaction_options *options, struct err *err)
{
	struct pooled_participant *participants[TXN_BRANCHES_MAX];
	unsigned capabilities[TXN_BRANCHES_MAX];
	uint64_t now_ms = clock_wall_ms();
	uint64_t check_deadline_ms = clock_now_ms() + ADDRESS_CHECK_MS;
	const struct txn_description d = { .gid = span_str(options->gid),
					   .is_named = options->is_named,
					   .is_repeatable =
						   options->is_named && !options->is_interactive,
					   .is_dry_run = options->is_dry_run,
					   .epoch = decision_log_epoch(c->log),
					   .begun_ms = now_ms,
					   .retain_ms = c->retain_ms,
					   .takeover_ms =
						   now_ms + options->timeout_ms + CLOCK_SKEW_MS,
					   .plan_hash = options->plan_hash,
					   .count = plan->count };
	struct transaction *t;

	if (decision_log_is_stale(c->log)) {
		err_set_hinted(err, 0, "the log is a copy that may lack commits",
			       DECISION_LOG_DAMAGE_HINT);
		return NULL;
	}
	for (uint32_t i = 0; i < plan->count; i++) {
		participants[i] =
			participant_pool_open(c->participants, plan->parts[i].address, err);
		if (participants[i] == NULL ||
		    pooled_participant_is_missing(participants[i], check_deadline_ms, err)) {
			err_wrap(err, 0, "%s", plan->parts[i].name);
			return NULL;
		}
		capabilities[i] = pooled_participant_capabilities(participants[i]);
	}
	if (!txn_can_combine(capabilities, plan->count)) {
		err_set(err, 0, "at most one participant may lack support for prepare");
		return NULL;
	}
	t = new_transaction(c, options, &d);
	if (c->store != NULL && !open_store(t, span_str(c->store), err)) {
		transaction_free(t);
		return NULL;
	}
	t->jobs = plan->jobs;
	t->recorder.number = decision_log_number(c->log);
	loop_timer_set(t->deadline, t->deadline_ms);
	for (uint32_t i = 0; i < plan->count; i++) {
		(void)add_branch(t, plan->parts[i].name, participants[i]);
		buf_add(&t->branches[i].work, plan->parts[i].work);
		t->branches[i].joins_previous = plan->parts[i].joins_previous;
		t->branches[i].is_verbatim = plan->parts[i].work_file != NULL;
		/* The contents of a work file follow the plan's own (inline) lines. */
		if (t->branches[i].is_verbatim)
			t->branches[i].inline_size = txn_plan_inline_work(&plan->parts[i]).len;
		t->branches[i].parameters = options->parameters;
	}
	probe_more(t);
	return t;
}

static void restore_branch(struct transaction *t, const struct txn_participant *part)
{
	char *address = mem_copy(part->address.data, part->address.len);
	char *name = mem_copy(part->name.data, part->name.len);
	struct branch *b =
		add_branch(t, name, participant_pool_reopen(t->coordinator.participants, address));

	branch_set_evidence(b, part);
	mem_free(name);
	mem_free(address);
}

struct transaction *transaction_restore(const struct coordinator *c, const struct txn_entry *known,
					const struct transaction_options *options, struct err *err)
{
	const struct txn_description *d = &known->description;
	struct transaction *t = new_transaction(c, options, d);

	t->recorder.number = known->number;
	t->recorder.is_restored = true;
	t->is_presumed_aborted = txn_entry_is_presumed_aborted(known);
	if (d->store.len > 0 && !open_store(t, d->store, err)) {
		transaction_free(t);
		return NULL;
	}
	for (uint32_t i = 0; i < d->count; i++)
		restore_branch(t, &d->parts[i]);
	if (!txn_entry_restore(known, &t->txn)) {
		err_set(err, 0, "its records are damaged");
		transaction_free(t);
		return NULL;
	}
	set_keeps_commits(t);
	/* The log has no decision, but the store may. The transaction begins when it answers. */
	if (t->recorder.store != NULL && known->last != TXN_RECORD_COMMIT &&
	    known->last != TXN_RECORD_ABORT) {
		recorder_recover(&t->recorder);
		return t;
	}
	t->has_begun = true;
	advance(t);
	return t;
}

void transaction_note_listed(struct transaction *t)
{
	t->has_listed = true;
	advance(t);
}

/* --- Commands and queries. */

void transaction_free(struct transaction *t)
{
	if (t == NULL)
		return;
	recorder_release(&t->recorder);
	for (uint32_t i = 0; i < t->count; i++)
		branch_release(&t->branches[i]);
	loop_timer_free(t->deadline);
	loop_timer_free(t->change);
	loop_timer_free(t->progress);
	file_sources_free(t->own_sources);
	mem_free(t->branches);
	mem_free(t->gid);
	mem_free(t->why);
	arena_release(&t->failure_texts);
	mem_free(t);
}

void transaction_commit(struct transaction *t)
{
	t->wants_commit = true;
	if (t->has_begun)
		txn_commit(&t->txn);
	advance(t);
}

int transaction_work(struct transaction *t, struct span name, const struct branch_work *work,
		     struct err *err)
{
	struct branch *b = t->branches, *end = b + t->count;
	int r;

	while (b < end && !span_equal(span_str(b->name), name))
		b++;
	if (b == end)
		return err_set(err, -ENOENT, "the transaction has no such participant");
	if (branch_is_busy(b))
		return -EBUSY; /* a call in progress points into the work buffer */
	if (!t->has_begun)
		return -EBUSY; /* the participants are still being probed */
	/* Earlier work that awaits its turn would run with the parameters of this work. */
	if (t->txn.branches[b->number].has_work)
		return -EBUSY;
	r = branch_check_work(b, work, t->options.parameters, err);
	if (r == 0 && !txn_work(&t->txn, b->number))
		r = err_set(err, -EINVAL, "it came after commit");
	if (r < 0)
		return err_wrap(err, r, "the work was rejected");
	branch_add_work(b, work, t->options.parameters);
	advance(t);
	return 0;
}

bool transaction_abort(struct transaction *t, const char *why, const char *hint)
{
	/* Before the state machine runs, an abort always succeeds, and begin() applies it. */
	bool is_aborted = !t->has_begun || txn_abort(&t->txn);

	t->wants_abort = is_aborted;
	if (is_aborted)
		set_abort_reason(t, NULL, why, hint);
	advance(t);
	return is_aborted;
}

bool transaction_is_agent_in_doubt(const struct transaction *t)
{
	return t->has_begun && txn_is_agent_in_doubt(&t->txn);
}

void transaction_ask_agent(struct transaction *t)
{
	txn_retry(&t->txn, t->txn.agent);
	advance(t);
}

bool transaction_resolve(struct transaction *t, bool is_commit, struct span reason)
{
	const struct txn_log_record record = { .kind = TXN_LOG_RESOLVED,
					       .number = t->recorder.number,
					       .body = reason };

	if (t->recorder.store != NULL || !t->has_begun)
		return false;
	if (transaction_may_lack_commit(t) && t->call_count == 0 &&
	    !recorder_is_busy(&t->recorder)) {
		txn_resolve_presumed(&t->txn, is_commit);
		t->recorder.description.is_retryable = false;
	} else if (!txn_resolve(&t->txn, is_commit)) {
		return false;
	}
	/* advance writes the decision */
	decision_log_write(t->coordinator.log, &record, NULL, NULL);
	advance(t);
	return true;
}

void transaction_abandon(struct transaction *t)
{
	bool is_in_store = t->recorder.store != NULL && t->txn.state != TXN_ENDED;

	t->has_begun = t->recorder.is_abandoned = true;
	txn_abandon(&t->txn);
	if (is_in_store)
		recorder_leave_store(&t->recorder);
	advance(t);
}

void transaction_set_call_timeout(struct transaction *t, uint64_t timeout_ms)
{
	t->options.timeout_ms = timeout_ms;
}

const char *transaction_gid(const struct transaction *t)
{
	return t->gid;
}

const char *transaction_id(const struct transaction *t)
{
	return t->branches[0].id;
}

const char *transaction_address(const struct transaction *t, struct span name)
{
	for (uint32_t i = 0; i < t->count; i++)
		if (span_equal(span_str(t->branches[i].name), name))
			return pooled_participant_address(t->branches[i].participant);
	return "";
}

enum transaction_outcome transaction_outcome(const struct transaction *t)
{
	if (t->recorder.is_unknown)
		return TRANSACTION_UNKNOWN;
	if (!t->has_begun || !txn_is_decided(&t->txn) || transaction_may_lack_commit(t))
		return TRANSACTION_OPEN;
	if (txn_is_mixed(&t->txn))
		return TRANSACTION_MIXED;
	return t->txn.is_committed ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED;
}

bool transaction_is_ended(const struct transaction *t)
{
	if (t->call_count > 0)
		return false; /* its answer will refer to the transaction */
	if (t->recorder.is_unknown)
		return true; /* only a later process can continue */
	return t->has_begun && t->txn.state == TXN_ENDED &&
	       (t->recorder.store == NULL || !recorder_is_busy(&t->recorder));
}

bool transaction_work_is_done(const struct transaction *t)
{
	return t->has_begun && t->call_count == 0 && !transaction_is_aborting(t) &&
	       (t->recorder.store == NULL || !recorder_is_busy(&t->recorder));
}

bool transaction_is_in_doubt(const struct transaction *t)
{
	if (t->recorder.is_unknown)
		return true; /* its branches stay prepared until a later process reads the log */
	if (transaction_is_ended(t))
		return false;
	if (t->recorder.is_restored)
		return true; /* the dead process may have prepared any branch */
	return t->has_begun && t->txn.state >= TXN_DECIDING;
}

uint64_t transaction_begun_ms(const struct transaction *t)
{
	return t->recorder.description.begun_ms;
}

bool transaction_has_log(const struct transaction *t)
{
	return t->coordinator.log != NULL;
}

bool transaction_has_expired(const struct transaction *t)
{
	return t->recorder.has_expired;
}

bool transaction_is_end_unrecorded(const struct transaction *t)
{
	return t->recorder.is_end_unrecorded;
}

bool transaction_may_have_lost_name(const struct transaction *t)
{
	const struct recorder *r = &t->recorder;

	/* Another host can take over a stalled transaction, and free a repeatable one's name. */
	return txn_description_has_chosen_name(&r->description) && r->store != NULL &&
	       (!r->has_name || r->is_abandoned || r->description.is_repeatable);
}

const struct txn_description *transaction_description(const struct transaction *t)
{
	return &t->recorder.description;
}

bool transaction_is_name_taken(const struct transaction *t)
{
	return t->recorder.is_name_taken;
}

bool transaction_is_stopped_by_loss(const struct transaction *t)
{
	return t->recorder.is_stopped_by_loss;
}

bool transaction_is_aborting(const struct transaction *t)
{
	return t->has_begun && t->txn.state == TXN_ABORTING;
}

bool transaction_is_waiting(const struct transaction *t)
{
	return t->call_count == 0 && !recorder_is_busy(&t->recorder) && t->probing_count == 0 &&
	       !awaits_listing(t);
}

uint64_t transaction_deadline_ms(const struct transaction *t)
{
	return t->deadline_ms;
}

bool transaction_timed_out(const struct transaction *t)
{
	return t->recorder.is_late;
}

bool transaction_is_retryable(const struct transaction *t)
{
	return t->recorder.description.is_retryable &&
	       transaction_outcome(t) == TRANSACTION_ABORTED;
}

bool transaction_releases_name(const struct transaction *t)
{
	return transaction_outcome(t) == TRANSACTION_ABORTED &&
	       recorder_releases_name(&t->recorder);
}

bool transaction_name_may_be_reused(const struct transaction *t)
{
	const struct recorder *r = &t->recorder;
	bool keeps_name = r->has_name && !r->is_abandoned && !transaction_releases_name(t);

	return txn_description_has_chosen_name(&r->description) && r->store != NULL && !keeps_name;
}

bool transaction_has_passed(const struct transaction *t)
{
	return t->txn.has_passed && transaction_outcome(t) == TRANSACTION_ABORTED;
}

const char *transaction_abort_reason(const struct transaction *t)
{
	return t->why == NULL || t->txn.is_committed ? "" : t->why;
}

struct txn_failure transaction_failure(const struct transaction *t)
{
	if (t->txn.is_committed)
		return (struct txn_failure){ .line = 0 };
	/* If the deadline caused the abort, no participant is blamed. */
	if (t->recorder.is_late || t->failure.participant.len == 0)
		return (struct txn_failure){ .hint = t->hint };
	return t->failure;
}

const struct txn *transaction_protocol(const struct transaction *t)
{
	return t->has_begun ? &t->txn : NULL;
}

void transaction_list_busy(const struct transaction *t, struct buf *text)
{
	for (uint32_t i = 0; i < t->count; i++)
		branch_list_calls(&t->branches[i], text);
}

void transaction_list_failures(const struct transaction *t, struct buf *text)
{
	branch_list_failures(&t->txn, t->branches, text);
}

void transaction_list_pending(const struct transaction *t, struct buf *names)
{
	for (uint32_t i = 0; i < t->txn.count; i++) {
		enum txn_branch_state state = t->txn.branches[i].state;

		if (state == TXN_ACTIVE || state == TXN_PREPARED || state == TXN_MAYBE)
			buf_addf(names, "%s%s", names->size == 0 ? "" : ",", t->branches[i].name);
	}
}

void transaction_list_mixed(const struct transaction *t, struct buf *names)
{
	for (uint32_t i = 0; i < t->txn.count; i++)
		if (t->txn.branches[i].state == TXN_HEURISTIC)
			buf_addf(names, "%s%s", names->size == 0 ? "" : ",", t->branches[i].name);
}
