/*
 * Runs a hook, an external program that acts as a participant: queues and batches the calls to it,
 * starts the program for each call, and turns its exit status and output into an answer.
 *
 * Exit status 0 means success, such as a vote to commit. Any other status means that the call
 * failed with an unknown effect. To give another answer, the program prints a specially marked line
 * on standard output (core/txn/hook_output.h).
 *
 * This module keeps no state about a transaction between calls. If a rollback arrives while the
 * prepare is still running, the process group of the prepare is terminated first.
 */
#include "bin/tpc-coord/participant/hook/hook.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/exit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "collections/tree.h"
#include "core/txn/hook_output.h"
#include "os/fd.h"
#include "os/fs/trust.h"
#include "os/log_queue.h"
#include "process/shell.h"
#include "bin/tpc-coord/participant/hook/hook_data.h"
#include "bin/tpc-coord/participant/hook/hook_process.h"

#include "base/banned.h"

enum {
	BATCH_MIN = 4,
	BATCH_MAX = 500,
	HOOK_RUNNING_MAX = 32, /* concurrent calls per hook; further calls are queued */
	HOOK_LIST_BYTES = 16 << 20
};

/* One run of the hook's program, or a queued call that waits for its run. */
struct invocation {
	struct hook *owner;
	struct invocation *next, **prev_next; /* prev_next: only among the running calls */
	const struct participant_call *call; /* exactly one of call, list and batch is set */
	const struct participant_list *list;
	struct invocation *batch; /* the calls that this one process answers */
	const struct participant_call *pending_rollback; /* it waits for this call to stop */
	struct hook_process *process;
	uint64_t timeout_ms; /* the time that the call had left when it was queued or launched */
	bool asks_status; /* this is the status query that precedes a retry */
	bool must_run_alone; /* a batch has not confirmed this call */
	struct buf input; /* of a batch */
	struct hook_output parser;
	struct buf output; /* standard output, without the answer */
};

struct hook {
	const struct participant_host *host;
	struct hook_config config;
	struct command_words command;
	struct arena arena; /* owns the command */
	bool has_no_status, has_no_batch; /* the hook lacks these optional verbs */
	struct invocation *calls; /* running calls */
	size_t running_count; /* number of running calls, excluding lists */
	struct invocation *waiting, **last_waiting; /* the queue of calls, and its final link */
	size_t waiting_prepares; /* if 0, a rollback need not search the queue for its prepare */
	struct loop_timer *start_timer; /* starts queued calls */
};

static void start_call(struct hook *h, const struct participant_call *call, uint64_t deadline_ms);
static void start_waiting(struct hook *h);

/* The answer of a hook that does not implement an optional verb. */
#define UNSUPPORTED SPAN_LITERAL("unsupported")

static bool is_second_phase(const struct participant_call *call)
{
	return call->verb == TXN_COMMIT || call->verb == TXN_ROLLBACK;
}

static const char *batch_verb_name(enum txn_verb verb)
{
	return verb == TXN_COMMIT ? "commit-many" : "rollback-many";
}

static void on_start_timer(void *arg)
{
	start_waiting(arg);
}

void *hook_create(const struct participant_host *host, const struct hook_config *config,
		  struct err *err)
{
	struct hook *h = mem_zalloc(1, sizeof(*h));
	int r;

	*h = (struct hook){ .host = host, .config = *config, .arena = ARENA_INIT };
	h->config.command = NULL; /* it belongs to the caller */
	h->last_waiting = &h->waiting;
	h->start_timer = loop_timer_new(host->loop, on_start_timer, h);
	r = command_words_split(config->command, &h->arena, &h->command, err);
	/* Check a program that is given as a path. A bare name is searched in PATH later. */
	if (r == 0 && strchr(h->command.items[0], '/') != NULL &&
	    access(h->command.items[0], X_OK) < 0) {
		r = err_set_errno(err, -errno);
		err_wrap(err, r, "cannot run %s", shell_redact_program(h->command.items[0]).text);
	}
	if (r == 0)
		r = trust_check_program(h->command.items[0], err);
	if (r == 0)
		return h;
	hook_release(h);
	return NULL;
}

static void free_waiting(struct invocation *invocation)
{
	while (invocation != NULL) {
		struct invocation *next = invocation->next;

		mem_free(invocation);
		invocation = next;
	}
}

static void free_invocation(struct invocation *invocation)
{
	LIST_UNLINK(invocation);
	hook_process_free(invocation->process);
	free_waiting(invocation->batch);
	buf_release(&invocation->output);
	buf_release(&invocation->input);
	mem_free(invocation);
}

/*
 * Return whether the program's output must be kept for evaluation. That applies to list, status and
 * the batch verbs, and to every call of a hook that prints its reasons.
 */
static bool returns_data(const struct invocation *invocation)
{
	return invocation->call == NULL || invocation->asks_status ||
	       invocation->owner->config.prints_reasons;
}

/* Copy output that is not data to standard error. */
static void forward_output(struct invocation *invocation)
{
	if (!log_queue_write(buf_span(&invocation->output), false))
		(void)fd_write(STDERR_FILENO,
			       buf_span(&invocation->output)); /* nowhere to report it */
	buf_reset(&invocation->output);
}

/*
 * Evaluate a hook that has exited. Return 0 if it succeeded, with its answer word in *word_out
 * (empty if it gave none, and valid until invocation is freed). Otherwise return a negative errno.
 */
static int evaluate_exit(struct invocation *invocation, const struct child_result *result,
			 struct span *word_out, struct err *err)
{
	int r = hook_output_end(&invocation->parser, &invocation->output, word_out, err);

	if (!returns_data(invocation))
		forward_output(invocation);
	if (buf_error(&invocation->output) < 0)
		return err_set(err, -EMSGSIZE, "output exceeds %d bytes", HOOK_LIST_BYTES);
	if (result->is_late)
		return err_set(err, -ETIMEDOUT, "timed out and %s terminated",
			       result->has_survivors ? "could not be" : "was");
	if (result->killed_by != 0)
		return err_set(err, -EIO, "killed by signal %d", result->killed_by);
	if (result->code != 0)
		return err_set(err, -EIO, "exit status %u", result->code);
	return r;
}

static enum txn_answer reject_answer(struct span word, const char *verb, struct err *why)
{
	(void)err_set(why, 0, "'%.*s' is not a valid answer to %s", (int)word.len, word.data, verb);
	return TXN_UNKNOWN;
}

/* Interpret the answer word of a call that exited with status 0. */
static enum txn_answer parse_answer(const struct invocation *invocation, struct span word,
				    struct err *why)
{
	enum txn_verb verb = invocation->call->verb;
	/* The valid words are a range of answers: votes for a prepare, else heuristic outcomes. */
	int first = verb == TXN_PREPARE ? TXN_READ_ONLY : TXN_HEURISTIC_COMMIT;
	int last = verb == TXN_PREPARE ? TXN_REFUSED : TXN_HEURISTIC_HAZARD;

	if (word.len == 0)
		return TXN_DONE; /* the exit status alone means success */
	if (verb == TXN_FORGET && span_equal(word, UNSUPPORTED))
		return TXN_DONE; /* forget is an optional verb */
	for (int answer = first; answer <= last; answer++)
		if (span_equal(word, span_str(txn_answer_names[answer])))
			return (enum txn_answer)answer;
	return reject_answer(word, txn_verb_names[verb], why);
}

/* Split the output of a hook into the reason and, after HOOK_HINT_MARKER, the hint. */
static void read_reason(struct span output, struct err *why)
{
	const struct span marker = SPAN_LITERAL("\n" HOOK_HINT_MARKER);
	const char *at = memmem(output.data, output.len, marker.data, marker.len);
	size_t size = at == NULL ? output.len : (size_t)(at - output.data);

	(void)err_set(why, 0, "%.*s", (int)size, output.data);
	if (at != NULL)
		(void)err_hint(why, 0, "%.*s", (int)(output.len - size - marker.len),
			       at + marker.len);
}

/* Answer a single call whose program has exited, and start a pending rollback or queued calls. */
static void on_end(void *arg, const struct child_result *result)
{
	struct invocation *invocation = arg;
	const struct participant_call *call = invocation->call;
	const struct participant_call *pending_rollback = invocation->pending_rollback;
	struct hook *hook = invocation->owner;
	enum txn_answer answer = TXN_UNKNOWN;
	struct err why = { .text = "" };
	struct span word;

	if (evaluate_exit(invocation, result, &word, &why) == 0)
		answer = parse_answer(invocation, word, &why);
	if (hook->config.prints_reasons && answer != TXN_DONE && invocation->output.size > 1) {
		/* The output, without its final newline, is the reason for the answer. */
		read_reason(span_of(invocation->output.data, invocation->output.size - 1), &why);
	} else if (buf_error(&invocation->output) == 0) {
		forward_output(invocation); /* it may explain the failure */
	}
	free_invocation(invocation);
	hook->running_count--;
	/* A rollback that has interrupted this prepare runs before the queued calls. */
	if (pending_rollback != NULL)
		start_call(hook, pending_rollback, pending_rollback->deadline_ms);
	else
		start_waiting(hook);
	participant_send_hint(call, why.hint);
	call->on_answer(call->arg, answer, why.text);
}

static struct invocation *add_invocation(struct hook *h)
{
	struct invocation *invocation = mem_zalloc(1, sizeof(*invocation));

	invocation->owner = h;
	buf_init(&invocation->output, HOOK_LIST_BYTES);
	buf_init(&invocation->input, HOOK_LIST_BYTES);
	LIST_PUSH(&h->calls, invocation);
	return invocation;
}

static bool on_output(void *arg, int stream, struct span piece)
{
	struct invocation *invocation = arg;

	(void)stream; /* only standard output is a pipe */
	hook_output_feed(&invocation->parser, piece, &invocation->output);
	if (!returns_data(invocation))
		forward_output(invocation);
	if (buf_error(&invocation->output) < 0)
		hook_process_stop(invocation->process);
	return true;
}

/* Answer a call whose program was not started. */
static void on_failure(void *arg, const char *why)
{
	struct invocation *invocation = arg;
	const struct participant_call *call = invocation->call;
	struct hook *h = invocation->owner;

	free_invocation(invocation);
	h->running_count--;
	loop_timer_set(h->start_timer, loop_now_ms(h->host->loop));
	call->on_answer(call->arg, call->verb == TXN_PREPARE ? TXN_REFUSED : TXN_UNKNOWN, why);
}

/* Complete the configuration, and start the program. On failure, set err and return false. */
static bool spawn(struct invocation *invocation, struct hook_process_config *config,
		  struct err *err)
{
	config->host = invocation->owner->host;
	config->command = &invocation->owner->command;
	config->callbacks.on_output = on_output;
	config->callbacks.arg = invocation;
	config->on_failure = on_failure;
	invocation->process = hook_process_start(config, err);
	return invocation->process != NULL;
}

static void run_program(struct hook *h, const struct participant_call *call, uint64_t deadline_ms,
			bool asks_status);

/*
 * Handle the result of `status`. Repeat the commit or rollback only if the branch has not already
 * finished. That call has a timeout of its own, because `status` may have waited for a lock.
 */
static void on_status(void *arg, const struct child_result *result)
{
	struct invocation *invocation = arg;
	const struct participant_call *call = invocation->call;
	struct span word = SPAN_LITERAL("");
	bool has_succeeded = evaluate_exit(invocation, result, &word, NULL) == 0;
	struct span state = span_trim(buf_span(&invocation->output));
	bool wants_commit = call->verb == TXN_COMMIT;
	bool is_committed = has_succeeded && span_starts(state, SPAN_LITERAL("committed"));
	bool is_aborted = has_succeeded && span_starts(state, SPAN_LITERAL("aborted"));
	struct hook *hook = invocation->owner;
	uint64_t deadline_ms = loop_now_ms(hook->host->loop) + invocation->timeout_ms;
	enum txn_answer answer;

	/* Remember that the hook lacks the optional verb, so that it is not asked again. */
	hook->has_no_status =
		hook->has_no_status || (has_succeeded && span_equal(word, UNSUPPORTED));
	free_invocation(invocation);
	hook->running_count--;
	if (!is_committed && !is_aborted) {
		run_program(hook, call, deadline_ms, /* asks_status */ false);
		return;
	}
	start_waiting(hook);
	if (is_committed == wants_commit)
		answer = TXN_DONE; /* the branch has ended as was decided */
	else
		answer = is_committed ? TXN_HEURISTIC_COMMIT : TXN_HEURISTIC_ROLLBACK;
	call->on_answer(call->arg, answer, "reported by the hook's status verb");
}

/* Start a call. Before repeating a commit or rollback, ask the hook whether it has finished. */
static void start_call(struct hook *h, const struct participant_call *call, uint64_t deadline_ms)
{
	bool asks_status = call->attempt > 1 && is_second_phase(call) && !h->has_no_status;

	run_program(h, call, deadline_ms, asks_status);
}

/* Run the program for a call, or with asks_status run `status` for the call's branch instead. */
static void run_program(struct hook *h, const struct participant_call *call, uint64_t deadline_ms,
			bool asks_status)
{
	struct invocation *invocation = add_invocation(h);
	uint64_t now_ms = loop_now_ms(h->host->loop);
	bool is_prepare = call->verb == TXN_PREPARE;
	struct hook_process_config config = {
		.verb = asks_status ? "status" : txn_verb_names[call->verb],
		.call = call,
		.has_parameters = is_prepare && h->config.takes_parameters,
		.deadline_ms = deadline_ms,
		.callbacks.on_end = asks_status ? on_status : on_end
	};
	struct err err;

	invocation->call = call;
	invocation->asks_status = asks_status;
	invocation->timeout_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 0;
	h->running_count++;
	if (is_prepare)
		config.input = call->work;
	if (!spawn(invocation, &config, &err))
		on_failure(invocation, err.text);
}

/*
 * --- The queue.
 *
 * After a crash thousands of calls may be waiting, and starting the hook takes longer than most of
 * its work. Queued commits and rollbacks are therefore batched (commit-many, rollback-many) if the
 * hook supports it. Branches that a batch does not confirm are retried individually.
 */

static void append_waiting(struct hook *h, struct invocation *invocation)
{
	invocation->next = NULL;
	*h->last_waiting = invocation;
	h->last_waiting = &invocation->next;
	h->waiting_prepares += invocation->call->verb == TXN_PREPARE ? 1 : 0;
}

static void enqueue(struct hook *h, const struct participant_call *call)
{
	uint64_t now_ms = loop_now_ms(h->host->loop);
	struct invocation *invocation = mem_zalloc(1, sizeof(*invocation));

	invocation->owner = h;
	invocation->call = call;
	invocation->timeout_ms = call->deadline_ms > now_ms ? call->deadline_ms - now_ms : 0;
	append_waiting(h, invocation);
}

static void dequeue(struct hook *h, struct invocation **at)
{
	struct invocation *invocation = *at;

	*at = invocation->next;
	if (invocation->next == NULL)
		h->last_waiting = at;
	h->waiting_prepares -= invocation->call->verb == TXN_PREPARE ? 1 : 0;
	invocation->next = NULL;
}

/* Cancel the queued prepare that this rollback overtakes. Return false if there is none. */
static bool cancel_waiting(struct hook *h, const struct participant_call *rollback)
{
	struct invocation **at = &h->waiting, *invocation;
	const struct participant_call *prepare;

	if (h->waiting_prepares == 0)
		return false;
	while (*at != NULL && strcmp((*at)->call->id, rollback->id) != 0)
		at = &(*at)->next;
	invocation = *at;
	if (invocation == NULL)
		return false;
	prepare = invocation->call;
	dequeue(h, at);
	mem_free(invocation);
	prepare->on_answer(prepare->arg, TXN_REFUSED, ""); /* the program never ran */
	rollback->on_answer(rollback->arg, TXN_DONE, "");
	return true;
}

/* Collect the IDs in the output. Ignore an unterminated line, which may be truncated. */
static void read_ids(struct span output, struct tree *ids)
{
	struct span line;

	while (span_find(output, '\n') < output.len && span_cut(&output, '\n', &line))
		if (line.len > 0)
			(void)tree_add(ids, line);
}

/*
 * Answer the calls of a batch whose branch IDs the hook has printed as confirmation. Branches that
 * the hook did not confirm are retried individually, unless it timed out. The output of a failed
 * batch confirms nothing.
 */
static void on_batch_end(void *arg, const struct child_result *result)
{
	struct invocation *invocation = arg, *batch = invocation->batch, *next;
	size_t confirmed_count = 0;
	bool has_ended_in_time = !result->is_late;
	struct tree confirmed = TREE_INIT;
	struct err why = { .text = "" };
	struct hook *hook = invocation->owner;
	struct span word;

	/* An answer word, such as "unsupported", means that the output is no list of IDs. */
	if (evaluate_exit(invocation, result, &word, &why) == 0 && word.len == 0)
		read_ids(buf_span(&invocation->output), &confirmed);
	for (const struct invocation *member = batch; member != NULL; member = member->next)
		if (tree_find(&confirmed, span_str(member->call->id)) != NULL)
			confirmed_count++;
	/* A hook that succeeds but confirms nothing is taken to lack the batch verbs. */
	hook->has_no_batch = hook->has_no_batch || (result->code == 0 && confirmed_count == 0);
	invocation->batch = NULL; /* keep the calls for the loop below */
	free_invocation(invocation);
	hook->running_count--;
	for (; batch != NULL; batch = next) {
		const struct participant_call *call = batch->call;
		bool is_confirmed = tree_find(&confirmed, span_str(call->id)) != NULL;

		next = batch->next;
		if (!is_confirmed && has_ended_in_time) {
			batch->must_run_alone = true;
			append_waiting(hook, batch); /* queue the call again */
			continue;
		}
		mem_free(batch);
		call->on_answer(call->arg, is_confirmed ? TXN_DONE : TXN_UNKNOWN, why.text);
	}
	tree_release(&confirmed);
	start_waiting(hook);
}

/* Count the calls at the head of the queue that can form one batch. */
static size_t count_batchable(const struct hook *h)
{
	enum txn_verb verb = h->waiting->call->verb;
	size_t count = 0;

	for (const struct invocation *invocation = h->waiting;
	     invocation != NULL && count < BATCH_MAX && invocation->call->verb == verb &&
	     !invocation->must_run_alone;
	     invocation = invocation->next)
		count++;
	return count;
}

/*
 * Move the first `count` queued calls into a batch, and run commit-many or rollback-many for it.
 * The program receives one line of input for each call.
 */
static void start_batch(struct hook *hook, size_t count)
{
	struct invocation *invocation = add_invocation(hook), **batch_end = &invocation->batch;
	const char *ids[BATCH_MAX];
	struct hook_process_config config = { .verb = batch_verb_name(hook->waiting->call->verb),
					      .batch_ids = ids,
					      .deadline_ms = loop_now_ms(hook->host->loop) +
							     hook->waiting->timeout_ms,
					      .callbacks.on_end = on_batch_end };
	const struct child_result failure = { .code = EXIT_RETRY };

	for (; count > 0; count--) {
		struct invocation *queued = hook->waiting;

		dequeue(hook, &hook->waiting);
		buf_addf(&invocation->input, "%s\t%s\t%s\n", queued->call->id, queued->call->gid,
			 queued->call->name);
		ids[config.batch_count++] = queued->call->id;
		*batch_end = queued;
		batch_end = &queued->next;
	}
	hook->running_count++;
	config.input = buf_span(&invocation->input);
	if (!spawn(invocation, &config, NULL))
		on_batch_end(invocation, &failure); /* queues the calls to run individually */
}

/*
 * Start the first queued call. The timeout of a commit or rollback excludes its time in the queue.
 */
static void start_first_waiting(struct hook *h)
{
	struct invocation *invocation = h->waiting;
	const struct participant_call *call = invocation->call;
	uint64_t deadline_ms = is_second_phase(call)
				       ? loop_now_ms(h->host->loop) + invocation->timeout_ms
				       : call->deadline_ms;

	dequeue(h, &h->waiting);
	mem_free(invocation);
	start_call(h, call, deadline_ms);
}

/* Start queued calls while there is room, in batches where that is possible. */
static void start_waiting(struct hook *h)
{
	while (h->waiting != NULL && h->running_count < HOOK_RUNNING_MAX) {
		bool may_batch = is_second_phase(h->waiting->call) && !h->has_no_batch;
		size_t count = may_batch ? count_batchable(h) : 0;

		if (count < BATCH_MIN)
			start_first_waiting(h);
		else
			start_batch(h, count);
	}
}

/* --- Calls. */

void hook_call(void *participant, const struct participant_call *call)
{
	struct hook *hook = participant;

	/* The program receives all of the work with the prepare, so only check the parameters. */
	if (call->verb == TXN_WORK) {
		struct err why = { .text = "" };
		bool is_valid = !hook->config.takes_parameters ||
				hook_data_check_parameters(call->parameters, &why) == 0;

		participant_send_hint(call, why.hint);
		call->on_answer(call->arg, is_valid ? TXN_DONE : TXN_REFUSED, why.text);
		return;
	}
	/* If the branch is still preparing, stop that program; on_end then starts the rollback. */
	for (struct invocation *invocation = hook->calls;
	     invocation != NULL && call->verb == TXN_ROLLBACK; invocation = invocation->next)
		if (invocation->call != NULL && invocation->call->verb == TXN_PREPARE &&
		    strcmp(invocation->call->id, call->id) == 0) {
			invocation->pending_rollback = call;
			hook_process_stop(invocation->process);
			return;
		}
	/* If the prepare is still queued, both calls are answered without running the program. */
	if (call->verb == TXN_ROLLBACK && cancel_waiting(hook, call))
		return;
	/*
	 * A first attempt starts at once if there is room. A repeated call, as in recovery, is
	 * queued until start_timer fires, so that it can be batched with others.
	 */
	if (call->attempt > 1)
		loop_timer_set(hook->start_timer, loop_now_ms(hook->host->loop));
	if (hook->running_count < HOOK_RUNNING_MAX && call->attempt == 1)
		start_call(hook, call, call->deadline_ms); /* may answer, which frees the call */
	else
		enqueue(hook, call);
}

/* --- Lists. */

/* Interpret the result of `list`. Only "unsupported" shows that the hook cannot list at all. */
static enum txn_answer list_answer(struct invocation *invocation, const struct child_result *result,
				   struct err *why)
{
	struct span word;

	if (evaluate_exit(invocation, result, &word, why) < 0) {
		(void)err_wrap(why, 0, "list failed");
		return TXN_UNKNOWN;
	}
	if (word.len == 0)
		return TXN_DONE;
	return span_equal(word, UNSUPPORTED) ? TXN_REFUSED : reject_answer(word, "list", why);
}

/* Report the branch IDs that `list` has printed, one per line, and then end the listing. */
static void on_list_end(void *arg, const struct child_result *result)
{
	struct invocation *invocation = arg;
	const struct participant_list *list = invocation->list;
	struct err why = { .text = "" };
	enum txn_answer answer = list_answer(invocation, result, &why);
	struct span rest = buf_span(&invocation->output), line;

	while (answer == TXN_DONE && rest.len > 0 && span_cut(&rest, '\n', &line))
		if (span_starts(line, list->prefix))
			list->on_branch(list->arg, line);
	/* These two exit statuses mean that the participant is unavailable for now. */
	if ((result->code == EXIT_UNAVAILABLE || result->code == EXIT_RETRY) &&
	    list->on_outage != NULL)
		list->on_outage(list->arg);
	free_invocation(invocation);
	list->on_end(list->arg, answer, why.text);
}

void hook_list(void *participant, const struct participant_list *list)
{
	struct invocation *invocation = add_invocation(participant);
	struct hook_process_config config = { .verb = "list",
					      .deadline_ms = list->deadline_ms,
					      .callbacks.on_end = on_list_end };
	struct err err;

	invocation->list = list;
	if (!spawn(invocation, &config, &err)) {
		free_invocation(invocation);
		list->on_end(list->arg, TXN_UNKNOWN, err.text);
	}
}

void hook_release(void *participant)
{
	struct hook *h = participant;

	while (h->calls != NULL)
		free_invocation(h->calls);
	free_waiting(h->waiting);
	loop_timer_free(h->start_timer);
	arena_release(&h->arena);
	mem_free(h);
}
