/*
 * Moves one item of a batch through the states of enum item_job_state. The decisions are those of
 * `once KEY`, from bin/once/call/call, claim and command; only the waiting differs.
 *
 * An item is claimed just before its command starts, and its job stays occupied until the result is
 * stored. A host that dies therefore leaves at most one item in doubt for each job.
 */
#include "bin/once/batch/job.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "process/relay/held_output.h"
#include "bin/once/batch/placeholders.h"
#include "bin/once/call/claim.h"

#include "base/banned.h"

/* A successful item's standard error is only a log, and many of those could fill a shared store. */
constexpr size_t SUCCESS_LOG_BYTES = 4096;

void job_init(struct item_job *job, struct job_pool *pool)
{
	*job = (struct item_job){ .pool = pool, .due_ms = UINT64_MAX };
	item_place_init(&job->place, &pool->places);
	spool_init(&job->spool);
}

void job_release(struct item_job *job)
{
	item_place_release(&job->place);
	spool_reset(&job->spool);
}

void job_pool_fail(struct job_pool *pool, enum exit_code code)
{
	if (pool->error == EXIT_YES)
		pool->error = code;
	pool->is_stopping = true;
}

/* Reset a job, and move an item's call into it. */
static void assign_item(struct item_job *job, struct batch_item *item, const struct once_call *call)
{
	struct once_command *c = &job->command;

	*job = (struct item_job){
		.state = JOB_READING,
		.item = item,
		.call = *call,
		.pool = job->pool,
		.spool = job->spool,
		.place = job->place,
	};
	command_init_without_input(c, job->call.options, job->call.run.key);
	c->key = job->call.run.key;
	c->id = job->call.run.record.id;
}

void job_begin(struct item_job *job, struct batch_item *item, bool takes_only_new)
{
	struct once_call call;

	item_open_call(job->pool->survey->template, item, &call);
	assign_item(job, item, &call);
	job->takes_only_new = takes_only_new;
}

void job_begin_successor(struct item_job *job)
{
	const struct item_successor successor = job->successor;

	assign_item(job, successor.item, &successor.call);
	job->state = JOB_CLAIMING;
	job->lease = successor.lease;
	job->is_new = job->is_item_open = job->is_answered = true;
}

void job_end(struct item_job *job)
{
	command_release(&job->command);
	once_run_release(&job->call.run);
	job->state = JOB_FREE;
	job->has_turn = false;
	job->due_ms = UINT64_MAX;
}

static void set_item_state(struct item_job *job, enum item_state state)
{
	items_set_state(job->pool->survey->list, job->item, state);
	job->item->code = (uint8_t)job->command.result.code;
}

/* Handle a failed request. Return true if it is to be repeated, and otherwise stop the batch. */
static bool awaits_store(struct item_job *job, enum store_result result)
{
	const enum exit_code code = batch_session_fail(&job->pool->session, &job->failing_since_ms,
						       result, &job->call.run.record.why);

	if (code != EXIT_YES)
		job_pool_fail(job->pool, code);
	return code == EXIT_YES;
}

/* --- After the command. */

static enum request_state outcome_of(const struct item_job *job)
{
	const struct recorded_result *r = &job->command.result;

	if (r->end != RECORDED_EXITED)
		return REQUEST_CRASHED;
	return r->code == 0 ? REQUEST_DONE : REQUEST_FAILED;
}

static enum item_job_state conclude_probe(struct item_job *job)
{
	struct once_command *c = &job->command;
	const enum exit_code answer = command_probe_answer(&c->result, c->err.total > 0);

	job->call.is_confirmed = answer == EXIT_YES;
	job->will_retry = answer == EXIT_NO;
	job->outcome = REQUEST_DONE;
	return answer == EXIT_YES ? JOB_STORING : JOB_PRINTING;
}

/* Decide what follows an attempt that has ended, and whose work is durable if it has exited. */
static enum item_job_state conclude_attempt(struct item_job *job)
{
	struct buf *log = &job->command.err.kept;
	enum attempt_verdict verdict;

	if (job->is_probing)
		return conclude_probe(job);
	verdict = command_judge(&job->command, ATTEMPT_OF_KEY);
	job->outcome = outcome_of(job);
	job->follows_doubt = job->outcome == REQUEST_CRASHED;
	if (job->outcome == REQUEST_DONE && log->size > SUCCESS_LOG_BYTES)
		buf_remove_front(log, log->size - SUCCESS_LOG_BYTES);
	/* Without its claim, another call may be running the item. */
	job->will_retry = verdict == ATTEMPT_RETRY && !job->pool->is_stopping && job->lease.id != 0;
	if (!job->will_retry)
		return JOB_STORING;
	if (job->follows_doubt)
		return JOB_PRINTING; /* the claim stays, and turns into a crash if this host dies */
	job->outcome = REQUEST_RETRYING;
	return JOB_STORING;
}

void job_note_flush(struct item_job *job, bool is_confirmed)
{
	if (!is_confirmed || job->has_lost_write) /* a failure would let the work be repeated */
		job->command.result =
			(struct recorded_result){ .end = RECORDED_KILLED, .code = EXIT_UNKNOWN };
	job->state = conclude_attempt(job);
}

/* Record that the command has not started, which leaves the outcome of an earlier crash unknown. */
static enum item_job_state conclude_unstarted(struct item_job *job)
{
	job->will_retry = false;
	job->outcome = job->follows_doubt ? REQUEST_CRASHED : REQUEST_FAILED;
	return job->is_probing ? JOB_PRINTING : JOB_STORING;
}

/* --- The states. Each function returns the next state, or its own to wait. */

static enum item_job_state start(struct item_job *job, char *const *argv)
{
	struct once_command *c = &job->command;
	int r;

	job->has_run = true;
	job->has_ended = job->has_lost_write = false;
	if (!job->call.skips_flush && !job->pool->has_baseline) {
		flush_prepare(&job->pool->baseline);
		job->pool->has_baseline = true;
	}
	job->start_ms = clock_now_ms();
	c->run.argv = argv;
	c->attempt = job->call.run.record.attempt;
	c->result = (struct recorded_result){};
	if (job->pool->end_signal != 0) {
		c->result.code = 128U + (unsigned)job->pool->end_signal;
		return conclude_unstarted(job);
	}
	r = item_place_start(&job->place, c, job->item->text, job->is_probing);
	if (r == 0)
		return JOB_RUNNING;
	c->result.code = exit_not_run(r);
	(void)command_report_errno(c->name, "cannot start a process", r);
	job_pool_fail(job->pool, EXIT_NO);
	return conclude_unstarted(job);
}

static size_t count_words(char *const *words)
{
	size_t count = 0;

	while (words[count] != nullptr)
		count++;
	return count;
}

/* Return the words of the probe. Its $1 is the item, which any operands of -c follow. */
static char **probe_words(struct item_job *job)
{
	const struct item_template *t = job->pool->survey->template;
	struct arena *arena = &job->call.run.texts;
	char *const *shell =
		command_probe_words(job->call.options, arena, /* discards_output */ false);
	const size_t shell_count = count_words(shell);
	const size_t operand_count = t->text == nullptr ? 0 : count_words(t->call->argv);
	char *const *operands = job->call.argv + count_words(job->call.argv) - operand_count;
	char **words = arena_zalloc(arena, shell_count + operand_count + 3, sizeof(words[0]));

	memcpy(words, shell, shell_count * sizeof(words[0]));
	words[shell_count] = shell[0]; /* $0 */
	words[shell_count + 1] = arena_copy(arena, span_str(job->item->text));
	memcpy(words + shell_count + 2, operands, operand_count * sizeof(words[0]));
	return words;
}

/* The delay comes before the claim, so that a kill during it leaves no item in doubt. */
static enum item_job_state prepare_start(struct item_job *job)
{
	if (job->pool->delay_ms == 0 || job->has_turn)
		return JOB_CLAIMING;
	job->ticket = job->pool->ticket_count++;
	return JOB_DELAYED;
}

static enum item_job_state read_record(struct item_job *job)
{
	struct once_call *call = &job->call;
	struct request_record *record = &call->run.record;
	bool may_run = false, is_clear = false;
	enum store_result result;
	enum exit_code code;

	if (job->pool->is_stopping)
		return JOB_OVER;
	result = job->is_answered ? STORE_DONE
				  : request_record_read(record, /* wants_output */ false);
	job->is_answered = false; /* the record may have to be read again */
	if (result != STORE_DONE)
		return awaits_store(job, result) ? JOB_READING : JOB_OVER;
	code = survey_judge(job->pool->survey, job->item, call, &may_run);
	job->is_item_open = may_run || job->item->state == ITEM_RUNNING;
	job->is_new = record->state == REQUEST_NONE;
	if (code == EXIT_YES && (!may_run || (job->takes_only_new && !job->is_new)))
		return JOB_OVER;
	if (code == EXIT_YES)
		code = once_call_clear_key(call, &is_clear);
	if (code != EXIT_YES) {
		job_pool_fail(job->pool, code);
		return JOB_OVER;
	}
	if (!is_clear)
		return JOB_READING;
	if (item_is_assumed_done(job->pool->survey->template, job->item)) {
		once_call_assume_done(call);
		job->has_run = job->is_probing = true; /* it ends as if a probe had found it done */
		job->outcome = REQUEST_DONE;
		return JOB_STORING;
	}
	job->follows_doubt = record->state == REQUEST_CRASHED;
	job->is_probing = job->follows_doubt && !once_call_may_rerun(call);
	if (!job->is_probing)
		return prepare_start(job);
	return start(job, probe_words(job));
}

/* Send the claim. A repetition must not count as another attempt, and may find the first copy. */
static enum store_result send_claim(struct item_job *job, bool *is_ours)
{
	struct request_record *record = &job->call.run.record;
	struct batch_session *session = &job->pool->session;
	enum store_result result;

	*is_ours = job->is_answered;
	if (job->is_answered)
		return STORE_DONE;
	result = batch_session_ensure_lease(session, &record->why);
	if (result != STORE_DONE)
		return result;
	if (job->is_claim_pending)
		return request_record_restore(record, &session->lease, is_ours);
	if (job->command.retry == 0)
		once_call_bind(&job->call);
	job->is_claim_pending = true;
	return request_record_start(record, record->print, &session->lease, is_ours);
}

/* Give up the claim before an attempt. An earlier attempt of this job then has the last word. */
static enum item_job_state give_up_claim(struct item_job *job)
{
	if (job->command.retry == 0) {
		job->lease.id = 0;
		return JOB_OVER;
	}
	job->will_retry = false;
	job->outcome = outcome_of(job);
	return JOB_STORING;
}

static bool may_claim(const struct item_job *job)
{
	const bool is_held = job->pool->holds_new_items && job->is_new && !job->has_run;

	return !job->pool->is_stopping && !is_held;
}

static enum item_job_state claim(struct item_job *job)
{
	struct batch_session *session = &job->pool->session;
	enum store_result result;
	bool is_ours = false;

	/* A claim that may have been applied must get a result, or it would count as a crash. */
	if (!may_claim(job) && !job->is_answered && !job->call.run.record.has_lost_response)
		return give_up_claim(job);
	result = send_claim(job, &is_ours);
	if (result == STORE_REFUSED && batch_session_has_lost_lease(session))
		result = send_claim(job, &is_ours);
	if (result != STORE_DONE)
		return awaits_store(job, result) ? JOB_CLAIMING : give_up_claim(job);
	job->is_claim_pending = false;
	if (!job->is_answered)
		job->lease = session->lease;
	if (is_ours)
		return start(job, job->call.argv);
	/* Another call was first, or has taken over. The item stays due if it has not run here. */
	job->lease.id = 0;
	job->has_run = job->command.retry > 0;
	set_item_state(job, ITEM_RUNNING);
	return JOB_OVER;
}

/* Unless the item itself is the cause, every other item would fail to start in the same way. */
static void note_start_error(struct item_job *job, int error)
{
	const char *program = job->pool->survey->template->call->argv[0];

	if (error == -ENOSYS)
		job_pool_fail(job->pool, EXIT_UNAVAILABLE);
	else if (error != -E2BIG && (program == nullptr || !placeholders_occur(program)))
		job_pool_fail(job->pool, EXIT_NO);
}

/*
 * Add a status to the claim of a command that has failed but has left processes, so that other
 * calls hold back their rollouts too. If this request fails, the result tells them later.
 */
static void publish_failure(struct item_job *job)
{
	const struct job_pool *pool = job->pool;
	struct request_record *record = &job->call.run.record;
	bool is_ours;

	if (job->lease.id == 0 || record->code != 0)
		return; /* there is no claim, or it has its status */
	if (pool->end_signal != 0 || clock_now_ms() < pool->session.retry_ms)
		return; /* do not wait for the store */
	record->code = EXIT_NO;
	(void)request_record_restore(record, &job->lease, &is_ours);
}

static enum item_job_state run(struct item_job *job)
{
	struct job_pool *pool = job->pool;
	struct recorded_result *r = &job->command.result;

	if (item_place_has_messages(&job->place) && pool->printer == NULL &&
	    spool_is_writable(STDERR_FILENO))
		item_place_log_messages(&job->place);
	if (!job->has_ended && job->place.has_failed && pool->is_rollout)
		publish_failure(job);
	if (!job->has_ended)
		return JOB_RUNNING;
	if (job->place.start_error < 0) {
		note_start_error(job, job->place.start_error);
		return conclude_unstarted(job);
	}
	/* A shutdown signals the command too, which may exit with 0 before its place has heard. */
	if (pool->end_signal != 0 && r->end == RECORDED_EXITED)
		*r = (struct recorded_result){ .end = RECORDED_KILLED,
					       .code = child_cut_short_code(r->code,
									    pool->end_signal),
					       .end_signal = pool->end_signal };
	if (job->command.result.end == RECORDED_EXITED && !job->call.skips_flush)
		return JOB_EXITED;
	return conclude_attempt(job);
}

static enum item_job_state conclude_storing(struct item_job *job, bool is_stored)
{
	job->is_stored = is_stored;
	job->will_retry = job->will_retry && is_stored;
	if (!job->will_retry)
		job->lease.id = 0;
	return JOB_PRINTING;
}

static enum item_job_state store(struct item_job *job)
{
	struct once_call *call = &job->call;
	enum store_result result = STORE_DONE;
	bool is_ours = job->is_answered;

	if (!job->is_answered)
		result = claim_store(call, &job->command, job->outcome, &is_ours);
	/* A full store may still delete the record, which also lets the item run again. */
	if (result == STORE_FULL && job->outcome == REQUEST_FAILED && claim_may_forget(call))
		result = request_record_forget(&call->run.record, &is_ours);
	if (result != STORE_DONE && awaits_store(job, result))
		return JOB_STORING;
	return conclude_storing(job, result == STORE_DONE && is_ours);
}

static bool has_succeeded(const struct item_job *job)
{
	return !job->is_probing && outcome_of(job) == REQUEST_DONE;
}

bool job_has_success(const struct item_job *job)
{
	return job->state == JOB_STORING && job->outcome == REQUEST_DONE && !job->is_probing &&
	       !claim_result_needs_lease(&job->call, job->outcome);
}

/* Update the item after the last attempt, and say how it has ended unless it is done. */
static void report_end(struct item_job *job)
{
	const struct recorded_result *r = &job->command.result;
	const struct batch_output *output = job->pool->places.output;
	const char *key = job->call.run.key;
	enum item_state state = ITEM_CRASHED;

	if (job->is_probing && !job->call.is_confirmed) {
		command_report_inconclusive(key, r);
	} else if (job->outcome == REQUEST_CRASHED && r->end == RECORDED_TIMED_OUT) {
		log_error("%s: terminated at its time limit; its outcome is unknown", key);
	} else if (job->outcome == REQUEST_CRASHED) {
		log_error("%s: cut short with status %u; its outcome is unknown", key, r->code);
	} else if (!job->is_stored) {
		claim_report_unstored(&job->call, r->code,
				      /* is_lost */ job->pool->error == EXIT_YES);
	} else if (job->outcome == REQUEST_DONE) {
		state = ITEM_DONE;
		job->item->revision = job->call.run.record.revision;
		job->item->is_cut |= job->call.is_confirmed;
		if (output->sink == SINK_DIRECTORY)
			output_dir_unmark(&output->directory, job->item->text);
	} else {
		state = ITEM_FAILED;
		log_error("%s: failed with status %u", key, r->code);
	}
	set_item_state(job, state);
}

/* Return whether standard output gets the items' output as data, or is a file that ">" empties. */
static bool may_collect_results(enum batch_sink sink)
{
	return sink == SINK_NEW_OUTPUT ? !output_is_log() : sink != SINK_DIRECTORY;
}

static bool is_stored_whole(const struct item_job *job)
{
	return (job->call.run.record.cut & REQUEST_OUT_CUT) == 0;
}

/* Note what has become of the standard output of a success. A signal may have cut it off. */
static void note_delivery(const struct item_job *job, bool is_cut_off)
{
	const enum batch_sink sink = job->pool->places.output->sink;
	struct batch_item *item = job->item;

	item->is_cut = !is_stored_whole(job);
	if (job->spool.write_error == -EEXIST)
		item->delivery = DELIVERY_BLOCKED;
	else if (job->spool.hold_error < 0 || job->spool.write_error < 0 ||
		 (is_cut_off && sink == SINK_DATA))
		item->delivery = DELIVERY_FAILED;
	else if (item->is_cut && may_collect_results(sink))
		item->delivery = DELIVERY_ONLY_COPY;
	else
		item->delivery = DELIVERY_OVER;
}

static enum exit_code report_undelivered(const char *name, const struct spool *spool)
{
	if (spool->hold_error < 0)
		return command_report_errno(name, HELD_OUTPUT_FAILURE, spool->hold_error);
	if (spool->write_error == -EEXIST)
		log_error("%s: no file written: another file is in the way", name);
	else if (spool->write_error == SPOOL_UNFINISHED)
		log_error("%s: no file written: the output may be incomplete", name);
	else
		return command_report_errno(name, "cannot write output", spool->write_error);
	return EXIT_IO;
}

/* Write the output, and return false if its reader, or another job, is not ready. */
static bool deliver(struct item_job *job)
{
	struct job_pool *pool = job->pool;
	struct spool *spool = &job->spool;
	const bool has_message = !has_succeeded(job) || item_place_has_messages(&job->place);
	int fd;

	if (pool->printer != NULL && pool->printer != job)
		return false;
	/* Only the output of a success is a result. */
	fd = spool_deliver(spool, has_succeeded(job) ? STDOUT_FILENO : STDERR_FILENO);
	if (fd < 0 && has_message && !spool_is_writable(STDERR_FILENO))
		fd = STDERR_FILENO;
	/* After a termination signal, a reader that has stalled must not delay the exit. */
	if (fd >= 0 && (pool->end_signal == 0 || spool_is_writable(fd))) {
		pool->printer = job;
		pool->awaited_fd = fd;
		return false;
	}
	pool->printer = NULL;
	item_place_log_messages(&job->place);
	/* A reader may leave early, as head(1) does, but no result may be lost because of that. */
	if (spool->has_lost_reader && pool->places.output->sink == SINK_DATA &&
	    !is_stored_whole(job))
		spool->write_error = -EPIPE;
	if (spool->hold_error < 0 || spool->write_error < 0)
		job_pool_fail(pool, report_undelivered(job->command.name, spool));
	if (has_succeeded(job))
		note_delivery(job, /* is_cut_off */ fd == STDOUT_FILENO);
	spool_reset(spool);
	return true;
}

static enum item_job_state print(struct item_job *job)
{
	if (!deliver(job))
		return JOB_PRINTING;
	if (!job->will_retry) {
		report_end(job);
		return JOB_OVER;
	}
	if (job->is_probing) { /* it has answered that the work was not done */
		job->is_probing = false;
		return prepare_start(job);
	}
	job->resume_ms = clock_now_ms() + command_announce_retry(&job->command);
	return JOB_PAUSED;
}

static enum item_job_state await_retry(struct item_job *job)
{
	if (job->pool->is_stopping || job->lease.id == 0)
		return give_up_claim(job);
	job->due_ms = job->resume_ms;
	return clock_now_ms() < job->resume_ms ? JOB_PAUSED : prepare_start(job);
}

static enum item_job_state await_turn(struct item_job *job)
{
	const bool has_lost_claim = job->command.retry > 0 && job->lease.id == 0;

	if (!may_claim(job) || has_lost_claim)
		return give_up_claim(job);
	if (!job->has_turn)
		return JOB_DELAYED;
	/* The record that was read before the delay may be out of date. */
	return job->has_run ? JOB_CLAIMING : JOB_READING;
}

static bool needs_store(const struct item_job *job)
{
	return job->state == JOB_READING || job->state == JOB_CLAIMING || job->state == JOB_STORING;
}

bool job_has_request(const struct item_job *job)
{
	const struct batch_session *session = &job->pool->session;

	return needs_store(job) && !job->is_offered && !batch_session_is_down(session) &&
	       clock_now_ms() >= session->retry_ms;
}

/* Only the first claim of an item joins a group, and only if it replaces no result with a lease. */
static void offer_claim(struct item_job *job, struct request_group *group)
{
	struct request_record *record = &job->call.run.record;
	const struct lease *lease = &job->pool->session.lease;

	if (!may_claim(job) || lease->id == 0)
		return;
	if (job->command.retry > 0 || request_record_lease(record) != 0)
		return;
	once_call_bind(&job->call);
	job->is_claim_pending = true;
	job->lease = *lease;
	request_group_add_claim(group, record, lease, &job->is_answered);
}

void job_offer_request(struct item_job *job, struct request_group *group)
{
	job->is_offered = true;
	if (group == NULL)
		return;
	if (job->state == JOB_READING)
		request_group_add_read(group, &job->call.run.record, &job->is_answered);
	else if (job->state == JOB_CLAIMING)
		offer_claim(job, group);
	else
		claim_add_result(&job->call, &job->command, job->outcome, group, &job->is_answered);
}

/* Let the job's request fail without sending it. */
static enum item_job_state drop_request(struct item_job *job)
{
	if (job->state == JOB_STORING)
		return conclude_storing(job, /* is_stored */ false);
	return job->state == JOB_CLAIMING ? give_up_claim(job) : JOB_OVER;
}

static enum item_job_state next_state(struct item_job *job)
{
	const bool may_send = job->is_offered && clock_now_ms() >= job->pool->session.retry_ms;
	const bool has_request = needs_store(job) && !job->is_answered;

	if (has_request && batch_session_is_down(&job->pool->session))
		return drop_request(job);
	if (has_request && !may_send)
		return job->state;
	switch (job->state) {
	case JOB_READING:
		return read_record(job);
	case JOB_DELAYED:
		return await_turn(job);
	case JOB_CLAIMING:
		return claim(job);
	case JOB_RUNNING:
		return run(job);
	case JOB_STORING:
		return store(job);
	case JOB_PRINTING:
		return print(job);
	case JOB_PAUSED:
		return await_retry(job);
	case JOB_FREE:
	case JOB_EXITED:
	case JOB_FLUSHING:
	case JOB_OVER:
		break;
	}
	return job->state;
}

/*
 * If the store has dropped the batch's lease, restore the claim under a lease of its own, and keep
 * that alive. While a request is being repeated, the record already holds what it will write.
 */
static void keep_claim(struct item_job *job)
{
	const uint64_t now_ms = clock_now_ms();
	uint64_t delay_ms;

	if (job->lease.id == 0 || job->lease.id == job->pool->session.lease.id)
		return;
	if (needs_store(job))
		return;
	if (job->pool->end_signal != 0)
		return; /* a store that hangs would delay the exit for each job */
	if (now_ms >= job->renewal_ms) {
		delay_ms = claim_renew(&job->call, &job->lease);
		if (delay_ms == UINT64_MAX) {
			job->lease.id = 0; /* the command continues; storing detects a takeover */
			return;
		}
		job->renewal_ms = clock_now_ms() + delay_ms;
	}
	job->due_ms = num_min(job->due_ms, job->renewal_ms);
}

void job_read_place(struct item_job *job)
{
	job->has_ended = item_place_read(&job->place, &job->command, &job->spool);
	/* The delay counts from here, because the first start of a place takes longer. */
	if (job->has_turn && (job->place.has_started || job->has_ended)) {
		job->has_turn = false;
		job->pool->next_start_ms =
			clock_now_ms() + 1 + job->pool->delay_ms; /* rounded up */
	}
}

void job_signal(const struct item_job *job, int number)
{
	if (job->state == JOB_RUNNING && !job->has_ended)
		item_place_signal(&job->place, number);
}

bool job_is_failing(const struct item_job *job)
{
	const struct once_command *c = &job->command;

	if (job->state == JOB_FREE || !job->has_run)
		return false;
	if (job->state != JOB_RUNNING || job->has_ended)
		return c->result.code != 0;
	/* A command that has passed its limit may be slow to end. */
	if (c->options->limit_ms != 0 && clock_now_ms() >= job->start_ms + c->options->limit_ms)
		return true;
	return c->retry > 0 || job->place.has_failed;
}

void job_advance(struct item_job *job)
{
	for (;;) {
		enum item_job_state next;

		job->due_ms = UINT64_MAX;
		next = next_state(job);
		if (next == job->state)
			break;
		job->state = next;
		job->failing_since_ms = 0;
		job->is_offered = job->is_answered = false;
	}
	if (needs_store(job)) /* a time in the past repeats the request at once */
		job->due_ms = job->pool->session.retry_ms;
	keep_claim(job);
}
