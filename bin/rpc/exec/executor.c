/*
 * Runs the commands that clients call on `rpc serve`, and queues the calls that must wait.
 *
 * To start, a command needs both a "slot", under the server's limit on running commands, and a
 * "turn", under the concurrency limit of its method (turn.h). Running and queued commands share one
 * list, in order of arrival.
 *
 * A call with an idempotency key is recorded by the "keeper" (key_keeper.h). Its command runs under
 * a "runner", a separate process that stores the result even if the server dies.
 */
#include "bin/rpc/exec/executor.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/err.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child_loop.h"
#include "process/tool_path.h"
#include "bin/rpc/exec/key_keeper.h"
#include "bin/rpc/exec/launch.h"
#include "bin/rpc/link/refusal.h"
#include "bin/rpc/method/admit.h"

#include "base/banned.h"

enum {
	RETRY_MS = 200, /* suggested retry delay when busy, per queued call */
	REVIVE_MS = 200, /* between attempts to replace a killed watchdog */
	EXCESS_CALLS_MAX = 64, /* with is_excess set, from one caller and source */
	/* A window and a frame of unwritten input, and as much that was written but not dropped. */
	INPUT_QUEUE_BYTES_MAX = 2 * (CALL_WINDOW_BYTES + CALL_DATA_BYTES_MAX)
};

struct command {
	struct command *next, **prev_next;
	struct executor *owner;
	struct command_callbacks calls;
	const struct method *method; /* copied into `texts`, because a reload frees the original */
	struct arena texts;
	char **argv; /* the method's words, then the call's arguments */
	struct keyed_call *key; /* NULL unless the keeper records the call */
	struct call_end end; /* the result, once it is known, unless there is a refusal */
	struct call_refused refusal;
	bool has_started;
	bool is_settled; /* the keeper has supplied the result or a refusal */
	bool was_runner_killed; /* perhaps after it stored the result, so output may be lost */
	bool began_after_shutdown; /* the server has outlived it, so it was a stray signal */
	bool is_output_cut; /* as in struct child_result */
	const char *key_text, *event; /* for the environment variables RPC_KEY and RPC_EVENT */
	struct caller caller;
	uint64_t began_us, due_ms; /* due_ms is UINT64_MAX without a deadline */
	uint64_t input_max; /* the limit on input that applied when the call was accepted */
	struct turn *turn; /* NULL if the call awaits an earlier result, or its command has ended */
	struct child_task *task; /* NULL unless its process is running */
	struct watchdog_entry *watched; /* NULL until the command is started */
	struct buf input; /* queued for the command */
	size_t written; /* bytes of `input` already written */
	uint64_t total_written; /* of all input so far */
	bool is_input_complete;
	bool is_flooded; /* it was stopped because its input exceeded input_max */
	bool is_stopped; /* command_stop was called */
	bool is_detached; /* the client has gone, so no callback may run */
	bool is_excess; /* a duplicate that was accepted although the limits left no room */
	bool has_reserved_slot; /* it is still queued, until may_start allows the start */
};

struct executor {
	struct executor_config config;
	struct child_loop *children;
	struct turns *turns;
	struct loop_timer *timer, *revive_timer;
	struct command *first, **last;
	struct executor_counts counts;
	uint64_t reserved_slots; /* number of commands with has_reserved_slot set */
	char *rpc; /* the path of this program */
	const struct key_keeper *keeper;
	void *keeper_arg;
	struct err denial; /* storage for the latest refusal text */
	loop_fn *on_idle;
	void *arg;
	bool is_draining;
	bool lacks_resources; /* a resource shortage has been logged and persists */
};

static void free_command(struct command *c)
{
	turn_free(c->turn);
	watchdog_remove(c->watched);
	if (c->key != NULL)
		c->owner->keeper->release(c->key);
	buf_release(&c->input);
	arena_release(&c->texts);
	mem_free(c);
}

/* Unlink and free a queued or running command, and let the next one start. */
static void remove_command(struct command *c)
{
	struct executor *executor = c->owner;

	if (c->next != NULL)
		c->next->prev_next = c->prev_next;
	else
		executor->last = c->prev_next;
	*c->prev_next = c->next;
	if (c->has_reserved_slot)
		executor->reserved_slots--;
	if (!c->has_started)
		executor->counts.waiting--;
	else
		executor->counts.running--;
	free_command(c);
	loop_timer_set(executor->timer, loop_now_ms(executor->config.loop)); /* a slot is free */
}

static struct call_record record_of(const struct command *c)
{
	return (struct call_record){ .caller = &c->caller,
				     .method = span_str(c->method->name),
				     .is_known = true,
				     .has_started = c->has_started,
				     .is_canceled = c->is_stopped,
				     .began_us = c->began_us };
}

static void send_refusal(struct command *c, struct call_refused refused)
{
	struct call_record record = record_of(c);

	call_log_refusal(c->owner->config.log, &record, &refused);
	c->owner->counts.refused++;
	if (!c->is_detached)
		c->calls.on_refused(c->calls.arg, &refused);
	remove_command(c);
}

static void refuse(struct command *c, enum call_refusal why, const char *text)
{
	send_refusal(c, (struct call_refused){ .why = why, .text = span_str(text) });
}

/* --- Command exit. */

static void warn_of_held_output(const struct command *c)
{
	log_warning_hint(LOG_TEXT("method %s: " CHILD_HELD_WARNING, c->method->name),
			 CHILD_HELD_HINT);
	if (!c->is_detached) /* the command has ended, so there is nothing to pause */
		(void)c->calls.on_output(c->calls.arg, STDERR_FILENO,
					 SPAN_LITERAL("rpc: warning: " CHILD_HELD_WARNING
						      "\nhint: " CHILD_HELD_HINT "\n"));
}

/*
 * Log the result or the refusal of a call, send it to the client unless that has disconnected
 * (is_detached), and free the command.
 *
 * c->refusal is set if the keeper has refused a call with a key, or the outcome is unknown.
 * is_flooded means that the server has stopped the command because its input exceeded the limit.
 */
static void finish(struct command *c)
{
	struct call_record record = record_of(c);
	bool is_refused = c->refusal.why != 0;

	/* A killed runner may have stored the result without passing on all of the output. */
	if (!is_refused && c->was_runner_killed) {
		refuse(c, CALL_KEY_CRASHED, "");
		return;
	}
	/*
	 * Excess input made the server stop the runner before that could start the command. The
	 * keeper reports only that the command did not run, so name the real cause.
	 */
	if (c->is_flooded && (c->refusal.why == CALL_BUSY || c->refusal.why == CALL_KEY_FAILED)) {
		refuse(c, CALL_BAD, "the input exceeds the server's max-in");
		return;
	}
	if (is_refused) {
		send_refusal(c, c->refusal);
		return;
	}
	c->end.is_flooded = c->is_flooded;
	if (c->is_output_cut)
		c->end.is_cut = true;
	call_log_end(c->owner->config.log, &record, &c->end);
	if (c->end.code != 0)
		c->owner->counts.failed++;
	if (c->end.is_replayed)
		c->owner->counts.replayed++;
	if (!c->is_detached)
		c->calls.on_end(c->calls.arg, &c->end);
	remove_command(c);
}

/*
 * Return whether a call without a key has exited with 0 during a shutdown. That signals the command
 * too, which may have stopped halfway through its work. Runners and direct jobs check this as well.
 */
static bool is_success_in_doubt(const struct command *c)
{
	if (c->key != NULL || c->calls.keeps_key)
		return false;
	if (c->end.code != 0 || c->end.is_late || c->is_stopped)
		return false;
	return !c->began_after_shutdown && executor_saw_shutdown(c->owner);
}

/*
 * Handle the exit of the command's process. A call without an idempotency key ends now.
 *
 * For a call with a key, that process is the runner, and the call ends only when the keeper has
 * also supplied the stored result (is_settled). Until then, the watchdog keeps an incomplete input
 * open, so that a command whose runner was killed does not see a false end of its input.
 */
static void on_end(void *arg, const struct child_result *result)
{
	struct command *c = arg;

	c->task = NULL;
	c->watched->pid = 0;
	if (result->is_output_held) /* by a process that the command has left behind */
		warn_of_held_output(c);
	/* A runner reports truncated output through its own exit status. */
	c->is_output_cut =
		c->key == NULL ? result->is_output_cut : result->code == KEY_KEEPER_EXIT_CUT;
	/* A command that the server had already stopped does not count as timed out. */
	if (c->key == NULL)
		c->end = (struct call_end){ .code = (uint8_t)result->code,
					    .is_late = result->is_late && !c->is_stopped };
	else if (result->killed_by != 0)
		c->was_runner_killed = true;
	if (is_success_in_doubt(c)) /* report the outcome as unknown */
		c->refusal =
			(struct call_refused){ .why = CALL_KEY_CRASHED,
					       .text = SPAN_LITERAL("a shutdown interrupted it") };
	if (c->key == NULL || c->is_settled)
		finish(c);
}

/* Let the method's next call start: the command has ended, although its client is still reading. */
static void release_turn(void *arg)
{
	struct command *c = arg;

	turn_free(c->turn);
	c->turn = NULL;
}

void command_settle(struct command *c, const struct call_end *end, const struct call_refused *why)
{
	c->is_settled = true;
	if (c->has_started)
		release_turn(c);
	if (end != NULL)
		c->end = *end;
	else
		c->refusal =
			(struct call_refused){ .why = why->why,
					       .text = span_str(arena_copy(&c->texts, why->text)),
					       .hint = span_str(arena_copy(&c->texts, why->hint)) };
	if (c->task == NULL)
		finish(c);
}

/* --- Starting commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct command *c = arg;

	return c->is_detached || c->calls.on_output(c->calls.arg, stream, piece);
}

/*
 * Write as much queued input as the command's pipe accepts, and report that amount to the client.
 * Stop the command instead if its input exceeds the limit.
 */
static void write_input(void *arg)
{
	struct command *c = arg;
	struct span rest = span_from(buf_span(&c->input), c->written);
	size_t accepted;

	/* An input_max of 0 means no limit. */
	if (c->input_max > 0 && rest.len > c->input_max - c->total_written) {
		c->is_flooded = true;
		command_stop(c);
		return;
	}
	accepted = rest.len == 0 ? 0 : child_task_write(c->task, rest);
	c->total_written += accepted;
	c->written += accepted;
	if (c->written == c->input.size) { /* the queue is empty */
		buf_release(&c->input);
		c->written = 0;
		if (c->is_input_complete) {
			if (c->key != NULL)
				c->owner->keeper->on_input_complete(c->key);
			watchdog_release_input(c->watched);
			child_task_end_input(c->task);
		}
	} else if (c->written >= CALL_WINDOW_BYTES) {
		/* Drop the written part, so that the queue stays within its limit. */
		c->input.size -= c->written;
		memmove(c->input.data, c->input.data + c->written, c->input.size);
		c->written = 0;
	}
	if (accepted > 0 && !c->is_detached)
		c->calls.on_input_consumed(c->calls.arg, accepted);
}

/* Return the time to the call's deadline or the method's timeout, or 0 if there is neither. */
static uint64_t time_left(const struct command *c, uint64_t now_ms)
{
	uint64_t left = c->due_ms == UINT64_MAX ? 0 : c->due_ms - now_ms;

	if (c->method->timeout_ms > 0 && (left == 0 || c->method->timeout_ms < left))
		left = c->method->timeout_ms;
	return left;
}

static void hold_input(void *arg, int fd)
{
	struct watchdog_entry *watched = arg;

	/* The input is incomplete even before its first byte, until watchdog_release_input. */
	watched->has_partial_input = true;
	watchdog_hold_input(watched, fd);
}

/*
 * Restrict the user, directory and environment of the command, and register it with the watchdog,
 * which terminates commands if the server is killed. Only a command with an idempotency key may
 * outlive the server. Any other command also gets a parent-death signal, in case the watchdog is
 * killed together with the server.
 */
static int confine(struct command *c, struct child_config *config)
{
	const struct method *m = c->method;
	uint64_t outlive_until_ms;

	/* `rpc --launch` applies the method's settings. A runner always uses it. */
	if (c->key != NULL || launch_is_needed(m)) {
		if (!method_has_program(m))
			return -ENOENT;
		config->argv = launch_argv(c->owner->rpc, m, c->argv, &c->texts);
		config->is_own_program = true;
		config->variables = launch_variables(m, config->variables, &c->texts);
	}
	/* Without a key, the process that is started gets only the allowed variables. */
	if (c->key == NULL) {
		config->variables = launch_environment(config->variables, m->variables, &c->texts);
		config->has_only_variables = true;
		config->parent_death_signal = SIGTERM;
	}
	outlive_until_ms = c->key == NULL ? 0 : UINT64_MAX;
	c->watched = watchdog_add(c->owner->config.watchdog, outlive_until_ms);
	config->pid_out = &c->watched->pid;
	config->on_input_pipe = hold_input;
	config->arg = c->watched;
	return 0;
}

/*
 * Start the process of a call: its command, or a runner for it if the call has an idempotency key.
 * Return 0 or a negative errno.
 */
static int start_process(struct command *c, uint64_t now_ms)
{
	uint64_t left_ms = time_left(c, now_ms); /* 0: no limit */
	const struct launch_call call = { .method = c->method->name,
					  .caller = c->caller.name,
					  .key = c->key_text,
					  .event = c->event,
					  .due_ms = left_ms == 0 ? 0 : now_ms + left_ms };
	struct child_config config = { .argv = c->argv,
				       .variables = launch_call_variables(&call, &c->texts),
				       .streams = { CHILD_PIPE, CHILD_PIPE, CHILD_PIPE },
				       .has_session = true,
				       .awaits_survivors = true,
				       .awaits_output = true,
				       .ends_leftovers = c->key == NULL, /* else the runner does */
				       .timeout_ms = left_ms,
				       .grace_ms = EXECUTOR_GRACE_MS };
	struct child_callbacks calls = {
		.on_output = on_output, .on_room = write_input, .on_end = on_end, .arg = c
	};
	int r;

	if (c->is_input_complete && c->input.size == 0)
		config.streams[STDIN_FILENO] = CHILD_DEV_NULL; /* cheaper than a pipe */
	/* With a key, command_settle releases the turn, as a command can outlive its runner. */
	if (c->key == NULL)
		calls.on_end_delayed = release_turn;
	r = confine(c, &config);
	if (r < 0)
		return r;
	/* The keeper changes config so that it starts the runner. */
	if (c->key != NULL)
		r = c->owner->keeper->prepare(c->key, &config, &c->texts);
	if (r == 0)
		r = child_loop_start(c->owner->children, &config, &calls, &c->task);
	if (c->key != NULL)
		c->owner->keeper->on_spawn(c->key, r);
	return r;
}

/* Return whether the error is a temporary shortage, so the call may succeed later or elsewhere. */
static bool is_shortage(int error)
{
	return error == -EMFILE || error == -ENFILE || error == -EAGAIN || error == -ENOMEM ||
	       error == -ENOSPC;
}

static void refuse_for(struct command *c, int error)
{
	struct executor *executor = c->owner;
	struct err err;

	(void)err_set_errno(&err, error);
	if (!is_shortage(error)) {
		refuse(c, CALL_NOT_RUNNABLE, err.text);
		return;
	}
	if (!executor->lacks_resources)
		log_warning_cause(&err, "cannot start commands for now");
	executor->lacks_resources = true;
	refuse(c, CALL_BUSY, "the server is out of file descriptors, memory or processes");
}

static void start_one(struct command *c, uint64_t now_ms)
{
	int r = start_process(c, now_ms);

	if (r < 0) {
		refuse_for(c, r);
		return;
	}
	c->has_started = true;
	c->began_after_shutdown = c->key == NULL && executor_saw_shutdown(c->owner);
	c->owner->lacks_resources = false;
	c->owner->counts.waiting--;
	c->owner->counts.running++;
	c->owner->counts.started++;
	write_input(c);
}

static bool has_turn(const struct command *c)
{
	return c->turn != NULL && turn_is_granted(c->turn);
}

static bool has_free_slot(const struct executor *executor, uint64_t slots)
{
	return executor->counts.running + executor->reserved_slots < slots;
}

/*
 * Start a queued command if its method has granted it a turn, fewer than `slots` slots are in use,
 * and the may_start callbacks agree. If only a callback objects, reserve a slot for the command.
 */
static void try_start(struct command *c, uint64_t now_ms, uint64_t slots)
{
	struct executor *executor = c->owner;
	bool has_slot = c->has_reserved_slot || (has_turn(c) && has_free_slot(executor, slots));
	bool may_start = c->calls.may_start == NULL || c->calls.may_start(c->calls.arg, has_slot);

	if (has_slot && c->key != NULL)
		may_start = may_start && executor->keeper->may_start(c->key);
	/* Give up any earlier reservation, and make a new one if the command must wait. */
	if (c->has_reserved_slot)
		executor->reserved_slots--;
	c->has_reserved_slot = has_slot && !may_start;
	if (c->has_reserved_slot)
		executor->reserved_slots++;
	if (has_slot && may_start)
		start_one(c, now_ms);
}

/* Return the number of extra slots, beyond running_max, for callers that have nothing running. */
static uint64_t extra_slots_of(const struct executor_limits *limits)
{
	uint64_t reserve = limits->running_max / 4;
	uint64_t room = EXECUTOR_RUNNING_MAX - limits->running_max;

	return reserve < room ? reserve : room;
}

static bool is_running_for(const struct executor *executor, const struct caller *caller)
{
	for (const struct command *c = executor->first; c != NULL; c = c->next)
		if ((c->has_started || c->has_reserved_slot) && caller_is_same(&c->caller, caller))
			return true;
	return false;
}

/*
 * Start one command of each caller that has none running, ahead of the queue and in an extra slot
 * if necessary. A busy caller thus cannot shut out the others.
 */
static void start_newcomers(struct executor *executor, uint64_t now_ms)
{
	uint64_t slots =
		executor->config.limits.running_max + extra_slots_of(&executor->config.limits);
	struct command *next;

	for (struct command *c = executor->first; c != NULL && has_free_slot(executor, slots);
	     c = next) {
		next = c->next;
		if (!c->has_started && c->due_ms > now_ms && has_turn(c) &&
		    !is_running_for(executor, &c->caller))
			try_start(c, now_ms, slots);
	}
}

/* Start queued commands while slots are free, and refuse those whose deadline has passed. */
static void start_next(void *arg)
{
	struct executor *executor = arg;
	uint64_t now_ms = loop_now_ms(executor->config.loop), due_ms = UINT64_MAX;
	struct command *next;

	for (const struct command *c = executor->first; c != NULL; c = c->next)
		if (!c->has_started && c->due_ms < due_ms)
			due_ms = c->due_ms;
	/* Wake at the earliest deadline, unless the steps below set an earlier time. */
	loop_timer_set(executor->timer, due_ms);
	start_newcomers(executor, now_ms); /* callers with nothing running go first */
	for (struct command *c = executor->first; c != NULL; c = next) {
		next = c->next;
		if (c->has_started)
			continue;
		if (c->due_ms <= now_ms) {
			/* A call that only awaits the result of an earlier one takes no turn. */
			bool is_duplicate = c->turn == NULL;

			refuse(c, is_duplicate ? CALL_KEY_WAITING : CALL_LATE, "");
		} else {
			try_start(c, now_ms, executor->config.limits.running_max);
		}
	}
	if (executor->first == NULL && executor->is_draining && executor->on_idle != NULL)
		executor->on_idle(executor->arg);
}

/* Replace the watchdog if it has been killed. This runs on SIGCHLD, and again after a failure. */
static void revive_watchdog(void *arg)
{
	struct executor *executor = arg;

	if (watchdog_revive(executor->config.watchdog) < 0)
		loop_timer_set(executor->revive_timer,
			       loop_now_ms(executor->config.loop) + REVIVE_MS);
}

/* --- Public interface. */

static void on_turn(void *arg)
{
	struct executor *executor = arg;

	loop_timer_set(executor->timer, loop_now_ms(executor->config.loop));
}

/*
 * Return whether the limits allow one more call to be accepted. Calls that wait because their
 * method is at its concurrency limit are counted separately for each method, so that they cannot
 * crowd out the calls of other methods.
 *
 * A caller that has no other call may also use the extra slots beyond running_max.
 */
static bool has_room(const struct executor *executor, const struct method *method,
		     const struct caller *caller)
{
	const struct executor_limits *limits = &executor->config.limits;
	uint64_t same_source = 0; /* calls of this caller from the same network or user */
	uint64_t unblocked_calls = 0; /* not waiting for their method's concurrency limit */
	uint64_t blocked_on_method = 0; /* calls that wait for the limit of this method */
	uint64_t extra_slots = extra_slots_of(limits);

	for (const struct command *c = executor->first; c != NULL; c = c->next) {
		if (c->is_excess)
			continue; /* it has a separate limit */
		if (caller_is_same(&c->caller, caller)) {
			if (c->caller.source == caller->source)
				same_source++;
			extra_slots = 0; /* this caller already has a call */
		}
		/* A duplicate, which only awaits an earlier call's result, needs no turn. */
		if (c->turn == NULL || has_turn(c))
			unblocked_calls++;
		else if (strcmp(c->method->name, method->name) == 0)
			blocked_on_method++;
	}
	if (same_source >= limits->source_max)
		return false;
	if (!turns_have_room(executor->turns, method))
		return blocked_on_method < limits->waiting_max;
	return unblocked_calls < limits->waiting_max + limits->running_max + extra_slots;
}

static bool has_excess_room(const struct executor *executor, const struct caller *caller)
{
	uint64_t count = 0;

	for (const struct command *c = executor->first; c != NULL; c = c->next)
		if (c->is_excess && caller_is_same(&c->caller, caller) &&
		    c->caller.source == caller->source)
			count++;
	return count < EXCESS_CALLS_MAX;
}

/*
 * Decide whether to accept a call. If it has a key for the keeper, claim the key, and set *key_out.
 * Return false and set *why to refuse the call.
 *
 * A client takes CALL_BUSY to mean that it may run the command on another server. A duplicate of an
 * earlier call therefore never gets that refusal for lack of room.
 */
static bool accept_call(struct executor *executor, struct key_claim *claim, bool needs_keeper,
			struct keyed_call **key_out, struct call_refused *why)
{
	*why = (struct call_refused){ .why = CALL_BUSY };
	if (executor->is_draining)
		return refusal_set(why, CALL_LEAVING, "");
	if (!admit_call(claim->method, claim->start, claim->caller, why, &executor->denial))
		return false;
	claim->lacks_room = !has_room(executor, claim->method, claim->caller);
	if (needs_keeper)
		*key_out = executor->keeper->claim(executor->keeper_arg, claim, why);
	if (!claim->lacks_room) /* then only the keeper can have refused the call */
		return !needs_keeper || *key_out != NULL;
	/* The limits leave no room, so the keeper has returned a key only for a duplicate. */
	if (*key_out == NULL) {
		if (why->why == CALL_BUSY)
			why->retry_ms = (uint32_t)(RETRY_MS * (1 + executor->counts.waiting));
		return false;
	}
	if (has_excess_room(executor, claim->caller)) /* duplicates have a separate limit */
		return true;
	executor->keeper->release(*key_out);
	return refusal_set(why, CALL_KEY_WAITING, "");
}

void executor_set_limits(struct executor *executor, const struct executor_limits *limits)
{
	assert(limits->running_max <= EXECUTOR_RUNNING_MAX);
	executor->config.limits = *limits;
	/* More slots may be free now. */
	loop_timer_set(executor->timer, loop_now_ms(executor->config.loop));
}

void executor_set_keeper(struct executor *executor, const struct key_keeper *keeper, void *arg)
{
	executor->keeper = keeper;
	executor->keeper_arg = arg;
}

bool executor_add(struct executor *executor, const struct method *method,
		  const struct call_start *start, const struct caller *caller,
		  const struct command_callbacks *calls, struct command **out,
		  struct call_refused *why)
{
	const struct call_record record = { .caller = caller,
					    .method = start->method,
					    .is_known = method != NULL,
					    .began_us = clock_now_us() };
	uint64_t now_ms = loop_now_ms(executor->config.loop);
	struct command *c = mem_alloc(sizeof(*c));
	struct key_claim claim = {
		.command = c, .method = method, .start = start, .caller = caller
	};
	struct keyed_call *key = NULL;
	/* The keeper records the key, unless the submitter itself prevents duplicates. */
	bool needs_keeper = start->key.len > 0 && !calls->keeps_key;

	if (!accept_call(executor, &claim, needs_keeper, &key, why)) {
		/* These only answer a lookup of a key, so they are not counted as refusals. */
		bool is_lookup_answer = why->why == CALL_KEY_UNUSED || why->why == CALL_KEY_FAILED;

		if (!is_lookup_answer) {
			call_log_refusal(executor->config.log, &record, why);
			executor->counts.refused++;
		}
		mem_free(c);
		return false;
	}
	*c = (struct command){ .owner = executor,
			       .calls = *calls,
			       .caller = *caller,
			       .began_us = record.began_us,
			       .input_max = executor->config.limits.input_max,
			       .due_ms = start->timeout_ms == 0 ? UINT64_MAX
								: now_ms + start->timeout_ms,
			       .is_excess = claim.lacks_room,
			       .key = key };
	buf_init(&c->input, INPUT_QUEUE_BYTES_MAX);
	c->method = method_copy(method, &c->texts);
	c->argv = method_argv(c->method, start->arguments, start->count, &c->texts);
	/* If an earlier call has taken the key, this one runs nothing and needs no turn. */
	c->turn = claim.is_taken ? NULL : turn_new(executor->turns, method, on_turn, executor);
	c->event = calls->event == NULL ? "" : arena_copy(&c->texts, span_str(calls->event));
	c->key_text = start->key.len == 0 ? "" : arena_copy(&c->texts, start->key);
	c->prev_next = executor->last;
	*executor->last = c;
	executor->last = &c->next;
	executor->counts.waiting++;
	loop_timer_set(executor->timer, now_ms);
	*out = c;
	return true;
}

void command_write(struct command *c, struct span bytes)
{
	buf_add(&c->input, bytes);
	/* If earlier input is still queued, the pipe is full, and on_room continues. */
	if (c->task != NULL && c->input.size == bytes.len)
		write_input(c);
}

void command_end_input(struct command *c)
{
	c->is_input_complete = true;
	if (c->task != NULL && c->input.size == 0)
		write_input(c);
}

bool command_replay(struct command *c, int stream, struct span piece)
{
	return on_output(c, stream, piece);
}

void command_resume(struct command *c, int stream)
{
	if (c->task != NULL)
		child_task_resume(c->task, stream);
	else if (c->key != NULL)
		c->owner->keeper->resume(c->key);
}

void command_retry(struct command *c)
{
	on_turn(c->owner);
}

void command_stop(struct command *c)
{
	c->is_stopped = true;
	if (c->task != NULL && c->key != NULL)
		child_task_signal(c->task, KEY_KEEPER_STOP_SIGNAL);
	else if (c->task != NULL)
		child_task_stop(c->task);
	if (c->has_started)
		return;
	c->due_ms = 0; /* start_next will refuse it */
	loop_timer_set(c->owner->timer, loop_now_ms(c->owner->config.loop));
}

void command_detach(struct command *c)
{
	c->is_detached = true;
	if (c->key == NULL || !c->has_started || !c->is_input_complete)
		command_stop(c);
	command_resume(c, STDOUT_FILENO);
	command_resume(c, STDERR_FILENO);
}

void executor_drain(struct executor *e, loop_fn *on_idle, void *arg)
{
	e->is_draining = true;
	e->on_idle = on_idle;
	e->arg = arg;
	loop_timer_set(e->timer, loop_now_ms(e->config.loop));
}

bool executor_is_draining(const struct executor *e)
{
	return e->is_draining;
}

bool executor_saw_shutdown(const struct executor *e)
{
	return watchdog_was_signaled(e->config.watchdog);
}

struct turns *executor_turns(const struct executor *e)
{
	return e->turns;
}

struct executor_counts executor_count(const struct executor *e)
{
	return e->counts;
}

struct executor *executor_new(const struct executor_config *config)
{
	struct executor *e = mem_zalloc(1, sizeof(*e));

	e->config = *config;
	e->last = &e->first;
	e->children = child_loop_new(config->loop);
	e->turns = turns_new(config->loop);
	fd_keep_all_private();
	e->timer = loop_timer_new(config->loop, start_next, e);
	e->revive_timer = loop_timer_new(config->loop, revive_watchdog, e);
	loop_signal(config->loop, SIGCHLD, revive_watchdog, e);
	e->rpc = tool_path("rpc");
	return e;
}

void executor_free(struct executor *e)
{
	const struct call_refused why = { .why = CALL_LEAVING };
	const struct call_end killed = { .code = 128 + SIGKILL };

	if (e == NULL)
		return;
	child_loop_free(e->children);
	/* Log a queued call as refused, and a running one as killed. Each client gets a refusal. */
	for (struct command *next, *command = e->first; command != NULL; command = next) {
		struct call_record record = record_of(command);

		next = command->next;
		if (!command->has_started)
			call_log_refusal(e->config.log, &record, &why);
		else
			call_log_end(e->config.log, &record, &killed);
		if (!command->is_detached)
			command->calls.on_refused(command->calls.arg, &why);
		free_command(command);
	}
	turns_free(e->turns);
	loop_signal_discard(e->config.loop, e);
	loop_timer_free(e->revive_timer);
	loop_timer_free(e->timer);
	mem_free(e->rpc);
	mem_free(e);
}
