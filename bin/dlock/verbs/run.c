/*
 * Implements dlock run, which runs a command under a lock and reports the outcome.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/err.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "cli/row.h"
#include "cli/trace.h"
#include "client/recipes/lock_queue.h"
#include "client/recipes/locked_run.h"
#include "os/cancel.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "process/child_run.h"
#include "process/relay/log_relay.h"
#include "process/shell.h"
#include "bin/dlock/lock/inheritance.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

struct run_config {
	struct store_options store;
	struct opt_texts also;
	int is_try, is_quiet, mode, is_reentrant, stops_on_failure, keeps_running, leftovers;
	uint64_t wait_ms, grace_ms, delay_ms, slots, busy_code;
	uint64_t ttl_ms; /* 0: the default */
	const char *on_lost, *command;
	int status_fd; /* 0: none */
};

static_assert(offsetof(struct run_config, store) == 0, "shared options use its offsets");

static struct run_config config = { .store = LOCK_STORE_OPTIONS_DEFAULTS,
				    .wait_ms = UINT64_MAX,
				    .grace_ms = 3000,
				    .leftovers = -1,
				    .busy_code = EXIT_RETRY };

static const struct opt options[] = {
	ALSO_OPTION(run_config),
	NO_WAIT_OPTIONS(run_config),
	OPT_FLAG_VALUE("shared", 0, run_config, mode, LOCK_SHARED, "take a shared lock"),
	OPT_FLAG_VALUE("exclusive", 'x', run_config, mode, LOCK_EXCLUSIVE,
		       "take an exclusive lock (default)"),
	OPT_TEXT("command", 'c', run_config, command, "TEXT", "run TEXT with /bin/sh -c",
		 .is_command = true),
	OPT_NUMBER("slots", 'N', run_config, slots, "N", 1, 65536,
		   "allow up to N concurrent holders", .conflicts = "shared exclusive also"),
	OPT_FLAG("stop-on-failure", 0, run_config, stops_on_failure,
		 "if the command fails or this host dies, grant no slot until 'dlock break'",
		 .conflicts = "delay reentrant"),
	OPT_SECONDS("wait", 'w', run_config, wait_ms, "TIME", 0, (uint64_t)1 << 40,
		    "maximum wait for the lock and for an unavailable store"),
	OPT_FLAG("quiet", 'q', run_config, is_quiet,
		 "do not announce a wait for the lock's holder"),
	OPT_SECONDS("ttl", 'T', run_config, ttl_ms, "TIME", 1000, 86400000,
		    "time until the lock expires if this host fails (default: 15s)"),
	OPT_NUMBER("conflict-exit-code", 'E', run_config, busy_code, "N", 0, 255,
		   "exit status if the lock is held (default: 75)"),
	OPT_SECONDS("grace", 0, run_config, grace_ms, "TIME", 0, 86400000,
		    "time between SIGTERM and SIGKILL (default: 3s, less with a short --ttl)"),
	OPT_CHOICE("leftovers", 0, run_config, leftovers, "WHAT", locked_run_leftovers,
		   "wait, leave or kill: how to treat processes that outlive the command "
		   "(default: leave daemons, wait for others)"),
	OPT_DURATION("delay", 0, run_config, delay_ms, "TIME", 0, 86400000,
		     "extra time to keep the lock if this host fails to release it"),
	OPT_FLAG("keep-running", 0, run_config, keeps_running,
		 "let the command continue while the store is unreachable, even if another "
		 "host may then take the lock",
		 .conflicts = "slots delay"),
	OPT_TEXT("on-lost", 0, run_config, on_lost, "COMMAND",
		 "shell command to run if the lock is lost"),
	OPT_FLAG("reentrant", 0, run_config, is_reentrant,
		 "do not acquire the lock if an enclosing dlock already holds it"),
	OPT_FD("status-fd", 0, run_config, status_fd, "N",
	       "write the outcome to this descriptor as JSON"),
	STORE_PASS_CREDENTIALS_OPTION,
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

static const char *const end_names[] = {
	[LOCKED_RUN_RAN] = "ran",         [LOCKED_RUN_BUSY] = "busy",
	[LOCKED_RUN_STOPPED] = "stopped", [LOCKED_RUN_FAILED] = "failed",
	[LOCKED_RUN_NOT_RUN] = "not run", [LOCKED_RUN_LOST] = "lost",
	[LOCKED_RUN_HALTED] = "halted",
};

/*
 * Write the --status-fd object: {"name":"deploy","result":"ran","code":0,"token":17}. Log a failure
 * and return false.
 */
static bool write_status(const struct run_config *c, const char *name, const char *what,
			 const struct locked_run_result *result, enum exit_code code)
{
	struct row row;
	struct out out;

	if (c->status_fd == 0)
		return true;
	out_open(&out, c->status_fd);
	row_open(&row, &out, ROW_JSON);
	row_text(&row, "name", span_str(name));
	row_text(&row, "result", span_str(what));
	row_number(&row, "code", (uint64_t)code);
	row_nonzero(&row, "token", result->token);
	row_close(&row);
	if (out_finish(&out) == 0)
		return true;
	log_error("cannot write to --status-fd");
	return false;
}

/*
 * Run the command in place of this process, for --reentrant, when an enclosing dlock holds at least
 * one of the locks. Refuse if it lacks another one, or holds one in a weaker mode. This returns
 * only after a failure.
 *
 * in->held names a lock that the enclosing dlock holds. in->missing and in->weaker name a lock with
 * either problem, or are NULL.
 */
static enum exit_code run_inherited(const struct run_config *c,
				    const struct locked_run_options *hold,
				    const struct inheritance *in)
{
	struct locked_run_result result = { .end = LOCKED_RUN_NOT_RUN,
					    .token = in->token,
					    .is_released = true };

	if (in->missing != NULL) {
		log_error_hint(
			LOG_TEXT(
				"cannot add %s to the locks of the enclosing dlock, which holds %s",
				in->missing, in->held),
			"add --also %s to the enclosing call", HINT_WORD(in->missing));
		return EXIT_USAGE;
	}
	if (in->weaker != NULL) {
		log_error_hint(LOG_TEXT("cannot re-enter %s: the enclosing dlock shares it with "
					"holders that this call excludes",
					in->weaker),
			       "remove --shared or --slots from the enclosing call");
		return EXIT_USAGE;
	}
	if (!write_status(c, hold->lock.name, "held", &result, EXIT_YES))
		return EXIT_IO;
	store_options_export(&c->store);
	store_options_hide_credentials(&c->store);
	trace_program("exec", hold->argv[0]);
	(void)execvp(hold->argv[0], hold->argv);
	result.error = -errno;
	return locked_run_report(hold, &result);
}

/* Consume the pending termination signals, which child_run would forward to a hook at once. */
static void note_pending_signals(void)
{
	sigset_t signals = child_termination_signals();
	int number;

	while ((number = sigtimedwait(&signals, NULL, &(struct timespec){ 0 })) > 0)
		cancel_note(number);
}

static void add_drop_notice(struct buf *line, uint64_t dropped)
{
	buf_addf(line, "dlock: warning: standard error was full; lines dropped: %" PRIu64 "\n",
		 dropped);
}

/* Run the --on-lost hook. Its output goes to stderr, because stdout was the main command's. */
static void run_on_lost(const char *command, const char *name, uint64_t token)
{
	char number[NUM_TEXT_BYTES + 1];
	const struct child_variable variables[] = { { "DLOCK_NAME", name },
						    { "DLOCK_TOKEN", number },
						    { .name = NULL } };
	struct child_run run = { .command = { .shell = command,
					      .variables = variables,
					      .streams = { [STDOUT_FILENO] = STDERR_FILENO } } };
	int *streams = run.command.streams;
	struct pollfd errors = { .fd = STDERR_FILENO }; /* reports only POLLERR and POLLHUP */
	struct child_result result;
	struct err err;
	struct log_relay relay;
	int r;

	number[num_put(token, number)] = '\0';
	if (log_relay_start(&relay))
		streams[STDOUT_FILENO] = streams[STDERR_FILENO] = relay.fd;
	else if (poll(&errors, 1, 0) > 0) /* writing would fail, as on a closed terminal */
		streams[STDOUT_FILENO] = streams[STDERR_FILENO] = CHILD_DEV_NULL;
	note_pending_signals();
	r = child_run(&run, &result);
	log_relay_finish(&relay);
	if (r < 0) {
		child_explain(NULL, r, &err);
		log_warning_cause(&err, "--on-lost: cannot run the command");
		return;
	}
	cancel_note(result.end_signal);
	if (result.code != 0)
		log_warning("--on-lost: the command exited with status %u", result.code);
}

/*
 * Run the command under the lock, or under that of an enclosing dlock with --reentrant. Then report
 * the outcome, run any --on-lost hook, and return the exit status.
 */
static enum exit_code run_locked(const struct run_config *c, const struct locked_run_options *hold)
{
	const char *name = hold->lock.name;
	struct inheritance inheritance = { 0 };
	struct locked_run_result result;
	enum exit_code code;

	if (c->is_reentrant)
		inheritance_find(hold, &inheritance);
	/*
	 * If the store could not say which locks are inherited, fail. This call might otherwise
	 * queue behind the dlock that encloses it.
	 */
	if (inheritance.result != STORE_DONE)
		result = (struct locked_run_result){ .end = LOCKED_RUN_FAILED,
						     .store = inheritance.result,
						     .err = inheritance.err,
						     .is_released = true };
	else if (inheritance.held != NULL) /* an enclosing dlock holds one of the locks */
		return run_inherited(c, hold, &inheritance);
	else
		locked_run(hold, &result);
	store_options_hide_credentials(&c->store);
	/* A stalled reader must not delay the hook. A terminal keeps its order of messages. */
	if (result.end == LOCKED_RUN_LOST && !isatty(STDERR_FILENO))
		log_queue_open(add_drop_notice);
	code = locked_run_report(hold, &result);
	if (result.end == LOCKED_RUN_BUSY)
		code = (enum exit_code)c->busy_code;
	if (!write_status(c, name, end_names[result.end], &result, code) && code == EXIT_YES)
		code = EXIT_IO;
	/* A token of 0 means that the lock was lost before the command started. */
	if (result.end == LOCKED_RUN_LOST && result.token != 0 && c->on_lost != NULL)
		run_on_lost(c->on_lost, name, result.token);
	return code;
}

static bool check_texts(const struct run_config *c)
{
	struct err err;

	if (shell_check(SHELL_POSIX, c->command, &err) < 0)
		log_error_cause(&err, "--command");
	else if (shell_check(SHELL_POSIX, c->on_lost, &err) < 0)
		log_error_cause(&err, "--on-lost");
	else
		return true;
	return false;
}

/* Check that exactly one command is specified, either as operands or with --command. */
static bool has_command(const struct run_config *c, struct opt_operands operands)
{
	const char *name = operands.items[0];
	bool has_option = c->command != NULL, has_operands = operands.count > 1;
	/* A number without a command is how flock(1) is told to lock a descriptor. */
	bool is_number = name[0] != '\0' && name[strspn(name, "0123456789")] == '\0';

	if (has_option != has_operands)
		return true;
	if (has_option)
		log_error("%s: cannot run both --command and %s", name,
			  shell_redact_program(operands.items[1]).text);
	else if (is_number)
		log_error_hint(
			LOG_TEXT("cannot lock descriptor %s: a lock needs a name and a command",
				 name),
			"to lock a whole executable script, keep your options and "
			"follow its #! line with: "
			"[ \"${LOCKED-}\" = job ] || exec env LOCKED=job "
			"dlock %sjob -- \"$(dirname \"$0\")/${0##*/}\" \"$@\"; unset LOCKED",
			c->is_try ? "-n " : "");
	else
		log_error_hint(LOG_TEXT("%s: missing command", name),
			       "use dlock NAME -- COMMAND, or dlock acquire NAME in a script");
	return false;
}

/* Run `dlock run`: check the arguments, and run the command under the lock that they describe. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct run_config *c = given;
	uint64_t ttl_s = c->ttl_ms == 0 ? LOCK_DEFAULT_TTL_S : (c->ttl_ms + 999) / 1000;
	enum exit_code code;
	struct shell_command text = { .kind = SHELL_POSIX, .text = c->command };
	struct arena words = ARENA_INIT;

	(void)out; /* the command owns the output */
	if (!common_check_names(operands.items[0], &c->also) || !check_texts(c) ||
	    !has_command(c, operands))
		return EXIT_USAGE;
	if (c->stops_on_failure && c->slots == 0) {
		log_error_hint("--stop-on-failure requires --slots",
			       "add --slots 1 to run one command at a time");
		return EXIT_USAGE;
	}
	code = run_locked(
		c, &(struct locked_run_options){
			   .store = &c->store,
			   .lock = { .name = operands.items[0],
				     .is_quiet = c->is_quiet,
				     .also = c->also.items,
				     .also_count = c->also.count,
				     .mode = c->slots > 0 ? LOCK_SLOTS : (enum lock_mode)c->mode,
				     .slots = c->slots,
				     .stops_on_failure = c->stops_on_failure,
				     .delay_s = (c->delay_ms + 999) / 1000,
				     .ttl_s = ttl_s,
				     .is_ttl_default = c->ttl_ms == 0,
				     .is_try = c->is_try || c->wait_ms == 0 },
			   .wait_ms = c->is_try ? 0 : c->wait_ms,
			   .grace_ms = c->grace_ms,
			   .keeps_running = c->keeps_running,
			   .leftovers = c->leftovers,
			   .text = c->command,
			   .argv = c->command == NULL ? operands.items + 1
						      : shell_argv(&words, text) });
	arena_release(&words);
	return exit_as_command(code);
}

static const struct opt_group option_groups[] = {
	{ .title = "Lock and command", .first = "also" },
	{ .title = "Supervision", .first = "grace" },
	{ .title = NULL },
};

const struct opt_verb run_verb = {
	.name = "run",
	.summary = "Run a command while holding a lock.",
	.operands = "NAME -- COMMAND [ARG...]",
	.hint = OPT_HINT_NAME,
	.operands_min = 1, /* with --command */
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "dlock --wait 10m deploy -- echo one at a time\n",
};
