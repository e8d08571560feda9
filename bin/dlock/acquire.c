/*
 * Implements dlock acquire, renew and release, for scripts whose work is not a single command.
 *
 * No supervisor is involved: the lock expires after its TTL even if the script is still running, so
 * the protected resource must check the fencing token.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/recipes/lock_attempt.h"
#include "os/log.h"
#include "common.h"

#include "base/banned.h"

enum {
	DEFAULT_TTL_S = 60,
	WAITER_TTL_S = 10 /* how long a dead waiter can block the queue */
};

struct acquire_config {
	struct store_options store;
	struct opt_texts also;
	int is_try;
	uint64_t wait_ms;
	uint64_t ttl_ms; /* 0: the default */
};

static struct acquire_config config = { .store = STORE_OPTIONS_DEFAULTS, .wait_ms = UINT64_MAX };

/* clang-format off */
static const struct opt acquire_options[] = {
	ALSO_OPTION(acquire_config),
	NO_WAIT_OPTIONS(acquire_config),
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME",
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct acquire_config, wait_ms),
	  .help = "maximum wait for the lock and for an unavailable store" },
	{ .name = "ttl", .letter = 'T', .kind = OPT_SECONDS,
	  .argument = "TIME", .min = 1000, .max = 86400000,
	  .offset = offsetof(struct acquire_config, ttl_ms),
	  .help = "time until the lock expires unless it is renewed (default: 60s)" },
	STORE_OPTIONS,
	{ .name = NULL },
};

/* clang-format off */
static const struct opt plain_options[] = {
	STORE_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */
/* clang-format on */

/* Wait until the lock is held. After any other result, l has been released. */
static enum exit_code wait_for_lock(struct lock_attempt *attempt, struct lock *l)
{
	enum lock_attempt_outcome outcome;
	struct err err;

	do
		outcome = lock_attempt_step(attempt, l, &err);
	while (outcome == LOCK_ATTEMPT_PENDING);
	if (outcome == LOCK_ATTEMPT_HELD)
		return EXIT_YES;
	(void)lock_leave(l, NULL); /* on failure, the lease expires */
	if (outcome == LOCK_ATTEMPT_FAILED)
		return store_report(attempt->result, &err);
	if (outcome != LOCK_ATTEMPT_TTL_TOO_LONG)
		return EXIT_RETRY;
	log_error_cause(&err, "cannot acquire %s", attempt->options.name);
	return EXIT_USAGE;
}

/* Find the lease of the holder with this token. Return EXIT_NO if there is no such holder. */
static enum exit_code find_lease(struct store *s, const char *name, uint64_t token, uint64_t *out)
{
	struct lock_entry *entries = NULL;
	enum exit_code code;
	struct kv_reply reply;
	size_t count = 0;
	struct err err;

	kv_reply_init(&reply);
	code = store_report(lock_queue_read(s, name, &reply, &entries, &count, &err), &err);
	if (code == EXIT_YES)
		code = EXIT_NO;
	for (size_t i = 0; i < count; i++)
		if (entries[i].token == token && entries[i].is_holder) {
			*out = entries[i].lease;
			code = EXIT_YES;
		}
	mem_free(entries);
	kv_reply_release(&reply);
	return code;
}

static enum exit_code acquire(const void *given, struct opt_operands operands, struct out *out)
{
	const struct acquire_config *c = given;
	struct lock_options options = { .name = operands.items[0],
					.also = c->also.items,
					.also_count = c->also.count,
					.command = "acquire",
					.ttl_s = WAITER_TTL_S,
					.is_ttl_default = true,
					.is_renewed_by_token = true,
					.is_try = c->is_try };
	struct lock_attempt attempt = {
		.options = options,
		.wait_ms = c->is_try ? 0 : c->wait_ms,
		.warn_ms = common_given_timeout_ms(&acquire_verb, operands, &c->store),
		.kept_s = c->ttl_ms == 0 ? DEFAULT_TTL_S : (c->ttl_ms + 999) / 1000,
		.is_kept_default = c->ttl_ms == 0
	};
	char token[NUM_TEXT_BYTES];
	struct store *s = NULL;
	uint64_t lease;
	enum exit_code code;
	struct err err;
	struct lock l;

	if (!common_check_names(options.name, &c->also))
		return EXIT_USAGE;
	code = store_open_or_log(&s, &c->store, STORE_DEFAULT_LOCAL);
	attempt.store = s;
	if (code == EXIT_YES)
		code = wait_for_lock(&attempt, &l);
	if (code == EXIT_YES) {
		/* A caller that is willing to wait does so for as long as the lock is held. */
		if (attempt.wait_ms > 0)
			store_set_wait(s, lease_left_ms(&l.lease));
		(void)snprintf(token, sizeof(token), "%" PRIu64 "\n", l.token);
		code = store_report(lock_detach(&l, attempt.kept_s, &err), &err);
	}
	if (code == EXIT_YES) {
		out_add(out, span_str(token));
		/*
		 * If the token cannot be printed, the caller cannot release the lock, so release it
		 * here.
		 */
		if (out_flush(out) < 0 && find_lease(s, options.name, l.token, &lease) == EXIT_YES)
			(void)store_lease_revoke(s, lease, NULL); /* or it expires */
	}
	store_free(s);
	return code;
}

static enum exit_code renew_or_release(const struct acquire_config *c, struct opt_operands operands,
				       bool is_release)
{
	uint64_t token, lease = 0;
	struct store *s = NULL;
	enum store_result result;
	enum exit_code code;
	struct err err;

	if (!common_check_name(operands.items[0]) || !common_parse_token(operands.items[1], &token))
		return EXIT_USAGE;
	code = store_open_or_log(&s, &c->store, STORE_DEFAULT_LOCAL);
	if (code == EXIT_YES)
		code = find_lease(s, operands.items[0], token, &lease);
	if (code == EXIT_YES && !is_release) {
		code = common_confirm_lease(s, lease, true);
	} else if (code == EXIT_YES) {
		result = store_lease_revoke(s, lease, &err);
		/* The lease may have expired since it was looked up. */
		code = result == STORE_REFUSED ? EXIT_NO : store_report(result, &err);
	}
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
};
