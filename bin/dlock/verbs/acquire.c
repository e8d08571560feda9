/*
 * Implements `dlock acquire`, `dlock renew` and `dlock release`, with which a script holds a lock
 * across several commands.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/num.h"
#include "os/cancel.h"
#include "os/fd.h"
#include "os/log.h"
#include "process/child_run.h"
#include "bin/dlock/lock/detached.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

enum {
	DEFAULT_TTL_S = 60,
	WAITER_TTL_S = 10 /* how long a dead waiter can block the queue */
};

struct acquire_config {
	struct store_options store;
	struct opt_texts also;
	int is_try, is_quiet;
	uint64_t wait_ms;
	uint64_t ttl_ms; /* 0: the default */
};

static_assert(offsetof(struct acquire_config, store) == 0, "shared options use its offsets");

static struct acquire_config config = { .store = LOCK_STORE_OPTIONS_DEFAULTS,
					.wait_ms = UINT64_MAX };

static const struct opt acquire_options[] = {
	ALSO_OPTION(acquire_config),
	NO_WAIT_OPTIONS(acquire_config),
	OPT_SECONDS("wait", 'w', acquire_config, wait_ms, "TIME", 0, (uint64_t)1 << 40,
		    "maximum wait for the lock and for an unavailable store"),
	OPT_FLAG("quiet", 'q', acquire_config, is_quiet,
		 "do not announce a wait for the lock's holder"),
	OPT_SECONDS("ttl", 'T', acquire_config, ttl_ms, "TIME", 1000, 86400000,
		    "time until the lock expires unless it is renewed (default: 60s)"),
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

static const struct opt plain_options[] = {
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

/* Print the token, and return false if that fails, or if a termination signal arrives first. */
static bool print_token(uint64_t token, int signal_fd, struct out *out)
{
	struct pollfd fds[] = { { .fd = STDOUT_FILENO, .events = POLLOUT },
				{ .fd = signal_fd, .events = POLLIN } };
	char text[NUM_TEXT_BYTES];

	/* A write to a full pipe could not be canceled. A read-only descriptor fails at once. */
	if ((fcntl(STDOUT_FILENO, F_GETFL) & O_ACCMODE) != O_RDONLY)
		(void)poll(fds, ARRAY_COUNT(fds), -1);
	if (cancel_signal() != 0)
		return false;
	/* A closed pipe must cause a write error, and not kill this process. */
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	(void)snprintf(text, sizeof(text), "%" PRIu64 "\n", token);
	out_add(out, span_str(text));
	return out_flush(out) == 0;
}

/*
 * Acquire the lock and print its token. The caller cannot release a lock without its token, so
 * release the lock here if the token is not printed. Termination signals stay blocked and pending.
 */
static enum exit_code acquire_and_print(struct lock_attempt *attempt, struct out *out)
{
	sigset_t signals = child_termination_signals();
	int signal_fd = signalfd(-1, &signals, SFD_CLOEXEC);
	const char *name = attempt->options.name;
	uint64_t token = 0;
	enum exit_code code;
	struct err err;

	if (signal_fd < 0) {
		err_set_errno(&err, -errno);
		log_error_cause(&err, "cannot acquire %s", name);
		return EXIT_UNAVAILABLE;
	}
	child_block_signals();
	store_wake_on(attempt->store, signal_fd);
	code = detached_acquire(attempt, &token);
	if (code == EXIT_YES && !print_token(token, signal_fd, out)) {
		if (!detached_abandon(attempt->store, name, token)) {
			log_error("cannot release %s, which may stay held until it expires", name);
			code = EXIT_UNKNOWN;
		} else if (cancel_signal() != 0) {
			code = (enum exit_code)(128 + cancel_signal());
		} /* otherwise, opt_main reports the write error */
	}
	fd_release(signal_fd);
	return code;
}

/*
 * Run `dlock acquire`: take a lock that stays held after this process exits, and print its token.
 */
static enum exit_code acquire(const void *given, struct opt_operands operands, struct out *out)
{
	const struct acquire_config *c = given;
	struct lock_options options = { .name = operands.items[0],
					.also = c->also.items,
					.also_count = c->also.count,
					.command = "acquire",
					.ttl_s = WAITER_TTL_S,
					.is_ttl_default = true,
					.is_quiet = c->is_quiet,
					.is_try = c->is_try };
	/* WAITER_TTL_S applies while this process waits, and kept_s (--ttl) after it has exited. */
	struct lock_attempt attempt = { .options = options,
					.wait_ms = c->is_try ? 0 : c->wait_ms,
					.kept_s = c->ttl_ms == 0 ? DEFAULT_TTL_S
								 : (c->ttl_ms + 999) / 1000,
					.is_kept_default = c->ttl_ms == 0 };
	struct store *s = NULL;
	enum exit_code code;

	if (!common_check_names(options.name, &c->also))
		return EXIT_USAGE;
	code = store_open_or_log(&s, &c->store);
	attempt.store = s;
	if (code == EXIT_YES)
		code = acquire_and_print(&attempt, out);
	store_free(s);
	return code;
}

static enum exit_code renew_or_release(const struct acquire_config *c, struct opt_operands operands,
				       bool is_release)
{
	uint64_t token;
	struct store *s = NULL;
	enum exit_code code;

	if (!common_check_name(operands.items[0]) || !common_parse_token(operands.items[1], &token))
		return EXIT_USAGE;
	code = store_open_or_log(&s, &c->store);
	if (code == EXIT_YES)
		code = is_release ? detached_release(s, operands.items[0], token)
				  : detached_renew(s, operands.items[0], token);
	store_free(s);
	return code;
}

static enum exit_code renew(const void *given, struct opt_operands operands, struct out *out)
{
	(void)out; /* the exit status is the only result */
	return renew_or_release(given, operands, false);
}

static enum exit_code release(const void *given, struct opt_operands operands, struct out *out)
{
	(void)out; /* the exit status is the only result */
	return renew_or_release(given, operands, true);
}

const struct opt_verb acquire_verb = {
	.name = "acquire",
	.summary = "Acquire a lock and print its fencing token.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = acquire_options,
	.config = &config,
	.run = acquire,
	.example = "token=$(dlock acquire --ttl 10m deploy)\n",
};

const struct opt_verb renew_verb = {
	.name = "renew",
	.summary = "Renew an acquired lock for another TTL.",
	.operands = "NAME TOKEN",
	.hint = OPT_HINT_NAME,
	.operands_min = 2,
	.operands_max = 2,
	.options = plain_options,
	.config = &config,
	.run = renew,
	.example = "dlock renew deploy \"$token\"\n",
};

const struct opt_verb release_verb = {
	.name = "release",
	.summary = "Release an acquired lock.",
	.operands = "NAME TOKEN",
	.hint = OPT_HINT_NAME,
	.operands_min = 2,
	.operands_max = 2,
	.options = plain_options,
	.config = &config,
	.run = release,
	.example = "dlock release deploy \"$token\"\n",
};
