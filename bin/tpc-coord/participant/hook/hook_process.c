/*
 * Starts and stops the process for one call of a hook participant. The process holds a lock file
 * (hook_lock.h), so that calls for the same participant and transaction do not overlap.
 *
 * On a full disk, the lock file cannot be created, but prepared transactions must still be
 * finished. A second-phase call, such as a commit or a rollback, then runs without the lock. Only a
 * call that starts new work is refused.
 */
#include "bin/tpc-coord/participant/hook/hook_process.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "client/open/options.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/trust.h"
#include "process/shell.h"
#include "bin/tpc-coord/participant/hook/hook_data.h"
#include "bin/tpc-coord/participant/hook/hook_lock.h"

#include "base/banned.h"

enum {
	POLL_MS = 20,
	STUCK_MS = 2000 /* how long an earlier call is waited for after SIGKILL */
};

struct hook_process {
	struct hook_process_config config;
	uint64_t timeout_ms; /* 0: none */
	char *directory; /* of locks; NULL if the host has no log directory */
	struct hook_lock lock; /* valid if there is a directory */
	struct loop_timer *poll;
	struct child_task *task;
	bool has_ended;
	bool has_lock_write_failed; /* set by the child if it cannot write to the lock */
};

static bool is_prepare(const struct hook_process *p)
{
	return p->config.call != NULL && p->config.call->verb == TXN_PREPARE;
}

static bool on_output(void *arg, int stream, struct span piece)
{
	const struct hook_process *p = arg;

	return p->config.callbacks.on_output(p->config.callbacks.arg, stream, piece);
}

static void on_end(void *arg, const struct child_result *result)
{
	struct hook_process *p = arg;

	p->has_ended = true;
	p->config.callbacks.on_end(p->config.callbacks.arg, result);
}

/*
 * In the child, record the process in the lock file. Only a prepare fails if that is impossible,
 * because a prepared branch must be finished even on a full disk.
 */
static int before_exec(void *arg)
{
	struct hook_process *p = arg;
	uint64_t deadline_ms = p->timeout_ms == 0 ? UINT64_MAX : clock_now_ms() + p->timeout_ms;
	int r = p->directory == NULL ? 0 : hook_lock_inherit(&p->lock, deadline_ms);

	p->has_lock_write_failed = r < 0 && is_prepare(p);
	return p->has_lock_write_failed ? r : 0;
}

static void on_signaled(void *arg, const struct descendant_tree *tree)
{
	const struct hook_process *p = arg;

	if (p->directory != NULL)
		hook_lock_record_survivors(&p->lock, tree);
}

static char *number_text(uint64_t number, struct arena *arena)
{
	char text[NUM_TEXT_BYTES];

	return arena_copy(arena, span_of(text, num_put(number, text)));
}

/*
 * Return the changes to the program's environment. An entry whose value is NULL removes the
 * variable. A list or a batch has no single call.
 */
static struct child_variable *make_variables(const struct hook_process *p, struct arena *arena)
{
	const struct participant_call *call = p->config.call;
	struct txn_parameters parameters = { .count = 0 };
	const struct child_variable given[] = {
		{ "TPC_DEADLINE_MS", number_text(p->timeout_ms, arena) },
		{ "TPC_GID", call == NULL ? NULL : call->gid },
		{ "TPC_BRANCH", call == NULL ? NULL : call->name },
		{ "TPC_ATTEMPT", call == NULL ? NULL : number_text(call->attempt, arena) },
		{ STORE_USER_VARIABLE, NULL }, /* hides the credentials */
	};
	size_t count = ARRAY_COUNT(given);

	if (!p->config.host->hides_credentials)
		count--; /* omit the last entry */

	if (call != NULL && p->config.has_parameters)
		parameters = call->parameters;
	return hook_data_variables(given, count, parameters, arena);
}

static char **make_arguments(const struct hook_process *p, struct arena *arena)
{
	const struct command_words *command = p->config.command;
	char **argv = arena_zalloc(arena, command->count + 3, sizeof(argv[0]));

	memcpy(argv, command->items, command->count * sizeof(argv[0]));
	argv[command->count] = arena_copy(arena, span_str(p->config.verb));
	if (p->config.call != NULL)
		argv[command->count + 1] = arena_copy(arena, span_str(p->config.call->id));
	return argv;
}

/*
 * Start the hook's program with its arguments, variables and input. Return 0 or a negative errno.
 */
static int spawn(struct hook_process *p, struct err *err)
{
	const struct child_callbacks calls = { .on_output = on_output, .on_end = on_end, .arg = p };
	struct child_config config = { .streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_INHERIT },
				       .has_only_streams = true,
				       .has_group = true,
				       .before_exec = before_exec,
				       .on_signaled = on_signaled,
				       .arg = p,
				       .timeout_ms = p->timeout_ms,
				       .grace_ms = HOOK_GRACE_MS };
	struct arena arena = ARENA_INIT;
	int r = trust_check_program(p->config.command->items[0], err);

	if (r < 0)
		return r;
	/*
	 * A single call or a batch waits even for processes that it may not signal, so that they
	 * cannot overlap the next call for the branch. A listing has no branch.
	 */
	config.awaits_survivors = p->config.call != NULL || p->config.batch_count > 0;
	if (p->config.input.len > 0) {
		int input_fd = hook_data_open_input(p->config.input);

		if (input_fd < 0)
			return err_wrap(err, err_set_errno(err, input_fd), "cannot pass the input");
		config.streams[STDIN_FILENO] = input_fd;
	}
	config.argv = make_arguments(p, &arena);
	config.variables = make_variables(p, &arena);
	r = child_loop_start(p->config.host->children, &config, &calls, &p->task);
	fd_release(config.streams[STDIN_FILENO]); /* the child has its own copy */
	if (p->directory != NULL) /* the call uses a lock, which the child has inherited */
		hook_lock_close(&p->lock);
	arena_release(&arena);
	if (r == 0)
		return 0;
	if (p->has_lock_write_failed)
		return err_wrap(err, err_set_errno(err, r), "cannot write a lock in %s",
				p->directory);
	child_explain(p->config.command->items[0], r, err);
	return err_wrap(err, r, "cannot run %s",
			shell_redact_program(p->config.command->items[0]).text);
}

/* Lock the branch of the call, or all branches of the batch. Return as hook_lock_acquire does. */
static int acquire_lock(struct hook_process *p, struct err *err)
{
	int r = 0;

	for (size_t i = 0; i < p->config.batch_count; i++)
		if (!hook_lock_add(&p->lock, p->config.batch_ids[i]))
			return err_set(err, -ENOLCK, "cannot lock all branches of the batch");
	if (p->config.call != NULL)
		r = hook_lock_acquire(&p->lock, p->config.call->id, err);
	if (r == -ENOLCK && !is_prepare(p))
		return 0; /* run without the lock, so that a full disk does not block the branch */
	return r;
}

static void on_poll(void *arg);

/* Start the program if the branch is free. Otherwise try again later, while there is time. */
static int try_start(struct hook_process *p, struct err *err)
{
	struct loop *loop = p->config.host->loop;
	int r = p->directory == NULL ? 0 : acquire_lock(p, err);
	/*
	 * If an earlier call is being terminated (kill_at_ms), wait for that even beyond the
	 * deadline, because its remaining processes could not be found again.
	 */
	uint64_t until_ms =
		p->lock.kill_at_ms != 0 ? p->lock.kill_at_ms + STUCK_MS : p->config.deadline_ms;

	if (r == 0)
		return spawn(p, err);
	if (r != -EBUSY)
		return r; /* only an earlier call that is still running is worth waiting for */
	if (is_prepare(p))
		return r; /* a prepare fails instead of waiting */
	if (loop_now_ms(loop) >= until_ms)
		return r;
	if (p->poll == NULL)
		p->poll = loop_timer_new(loop, on_poll, p);
	loop_timer_set(p->poll, loop_now_ms(loop) + POLL_MS);
	return 0;
}

static void on_poll(void *arg)
{
	struct hook_process *p = arg;
	struct err err;

	if (try_start(p, &err) < 0)
		p->config.on_failure(p->config.callbacks.arg, err.text);
}

struct hook_process *hook_process_start(const struct hook_process_config *config, struct err *err)
{
	struct hook_process *p = mem_zalloc(1, sizeof(*p));
	uint64_t now_ms = loop_now_ms(config->host->loop);

	p->config = *config;
	/* A timeout of 0 means no limit, so a deadline that has passed gives 1 ms. */
	if (config->deadline_ms != UINT64_MAX)
		p->timeout_ms = config->deadline_ms > now_ms ? config->deadline_ms - now_ms : 1;
	/* A single call or a batch locks its branches. A listing has none to lock. */
	if (config->host->log_dir != NULL && (config->call != NULL || config->batch_count > 0)) {
		p->directory = path_join(span_str(config->host->log_dir), SPAN_LITERAL("calls"));
		hook_lock_init(&p->lock, p->directory);
	}
	if (try_start(p, err) == 0)
		return p;
	hook_process_free(p);
	return NULL;
}

void hook_process_stop(struct hook_process *p)
{
	child_task_stop(p->task);
}

void hook_process_free(struct hook_process *p)
{
	if (p == NULL)
		return;
	if (p->directory != NULL)
		hook_lock_release(&p->lock, p->has_ended);
	loop_timer_free(p->poll);
	mem_free(p->directory);
	mem_free(p);
}
