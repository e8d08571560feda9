/*
 * paxosctl verify: reads a stopped member's data directory and reports any damage.
 */
#include <errno.h>

#include "os/log.h"
#include "bin/paxosctl/offline/damage.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct verify_context {
	const struct paxosctl_options *config;
	struct out *out;
	uint64_t faults;
};

static void print_damage(void *arg, const char *where, const char *what, uint64_t number,
			 const char *fault)
{
	struct verify_context *verify = arg;
	struct row row;

	verify->faults++;
	common_row(&row, verify->config, verify->out);
	row_text(&row, "path", span_str(where));
	row_text(&row, "record", span_str(what));
	row_number(&row, "number", number);
	row_text(&row, "error", span_str(fault));
	row_close(&row);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct verify_context verify = { .config = given, .out = out };
	const char *dir = operands.items[0];
	struct err err;
	int r = damage_find(dir, print_damage, &verify, &err);

	if (r < 0) {
		log_failure(&err);
		return r == -EBUSY ? EXIT_RETRY : exit_from_errno(r);
	}
	return verify.faults > 0 ? EXIT_NO : EXIT_YES;
}

const struct opt_verb verify_verb = {
	.name = "verify",
	.summary = "Check the data directory of a stopped member for damage.",
	.page = "paxosctl-debug",
	.operands = "DIR",
	.hint = OPT_HINT_DIR,
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl verify restored\n",
};
