/*
 * hbmon guard: runs a recovery command once per incident, even if several monitors request it.
 */
#include "engine/hbmon/action/guard.h"
#include "verbs.h"

#include "base/banned.h"

static struct guard_config config = { .store = STORE_OPTIONS_DEFAULTS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "epoch", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = UINT64_MAX,
	  .offset = offsetof(struct guard_config, epoch),
	  .help = "number that identifies the incident (default: $HBMON_INCARNATION)" },
	{ .name = "locked", .kind = OPT_FLAG, .value = 1, .is_hidden = true,
	  .offset = offsetof(struct guard_config, is_locked), .help = "the lock is already held" },
	STORE_PASS_CREDENTIALS_OPTION,
	STORE_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	(void)out; /* the command writes to standard output itself */
	return guard_recover(given, operands);
}

const struct opt_verb guard_verb = {
	.name = "guard",
	.summary = "Run a recovery command under a lock, once per incident.",
	.page = "hbmon-watch",
	.operands = "NAME -- COMMAND [ARG...]",
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.command_at = 2,
	.needs_dashes = true,
	.options = options,
	.config = &config,
	.run = run,
};
