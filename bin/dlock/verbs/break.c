/*
 * Implements dlock break, which terminates the command that holds a lock, and clears the failures
 * that --stop-on-failure has recorded.
 */
#include <stddef.h>

#include "base/assert.h"
#include "bin/dlock/lock/lock_break.h"
#include "bin/dlock/verbs/common.h"

#include "base/banned.h"

struct break_config {
	struct store_options store;
	const char *token;
};

static_assert(offsetof(struct break_config, store) == 0, "shared options use its offsets");

static struct break_config config = { .store = LOCK_STORE_OPTIONS_DEFAULTS };

static const struct opt options[] = {
	OPT_TEXT("if-token", 0, break_config, token, "TOKEN",
		 "break only the holder with this token (default: all holders)"),
	LOCK_STORE_OPTIONS,
	{ .name = NULL },
};

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct store *s = NULL;
	const struct break_config *c = given;
	enum exit_code code;
	uint64_t token = 0;

	(void)out; /* the exit status is the only result */
	if (!common_check_name(operands.items[0]) ||
	    (c->token != NULL && !common_parse_token(c->token, &token)))
		return EXIT_USAGE;
	code = store_open_or_log(&s, &c->store);
	if (code != EXIT_YES)
		return code;
	code = lock_break(s, operands.items[0], token, c->store.timeout_ms);
	store_free(s);
	return code;
}

const struct opt_verb break_verb = {
	.name = "break",
	.summary = "Terminate the command that holds a lock, or clear its failure.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "token=$(dlock acquire stuck) && dlock break --if-token \"$token\" stuck\n",
};
