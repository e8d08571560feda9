/*
 * tpc-coord recover: resolves in-doubt transactions, once or periodically.
 */
#include <errno.h>
#include <unistd.h>

#include "coordinator/log/log_directory.h"
#include "coordinator/recovery/resolve_in_doubt.h"
#include "os/clock.h"
#include "os/log.h"
#include "report.h"
#include "verbs.h"

#include "base/banned.h"

struct recover_config {
	uint64_t timeout_ms, every_ms;
	const char *log, *store;
	int is_json;
	int passes_credentials;
};

static struct recover_config config = { .timeout_ms = 30000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "every", .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct recover_config, every_ms),
	  .help = "keep running, and wait this long between recovery passes" },
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct recover_config, timeout_ms),
	  .help = "timeout for each call to a participant (default: 30s)" },
	LOG_OPTION(recover_config),
	STORE_OPTION(recover_config),
	PASS_CREDENTIALS_OPTION(recover_config),
	OPT_JSON(recover_config),
	{ .name = NULL },
};
/* clang-format on */

struct report_context {
	struct out *out;
	bool is_json;
};

/* An abort is a successful recovery, so only mixed and unknown outcomes affect the status. */
static enum exit_code report(void *arg, const struct transaction *t)
{
	const struct report_context *ctx = arg;
	enum exit_code code = report_transaction(t, ctx->is_json, ctx->out);

	return code == EXIT_MIXED || code == EXIT_UNKNOWN ? code : EXIT_YES;
}

static enum exit_code recover(const void *given, struct opt_operands operands, struct out *out)
{
	const struct recover_config *c = given;
	struct report_context ctx = { .out = out, .is_json = c->is_json };
	struct log_directory directory;
	const struct resolve_in_doubt_options pass = { .directory = &directory,
						       .store = c->store,
						       .passes_credentials = c->passes_credentials,
						       .timeout_ms = c->timeout_ms,
						       .report = report,
						       .arg = &ctx };
	struct resolve_in_doubt_state state = { false, false };
	enum exit_code code;
	struct err err;
	int r;

	(void)operands;
	/* A host without a log of its own can still recover the transactions in a store. */
	if (c->log != NULL && c->store == NULL && access(c->log, F_OK) < 0)
		r = log_directory_init_existing(&directory, c->log, &err); /* fails, and sets err */
	else
		r = log_directory_init(&directory, c->log, &err);
	if (r < 0) {
		log_error("%s", err.text);
		log_directory_release(&directory);
		return log_directory_exit_code(r);
	}
	while (true) {
		code = resolve_in_doubt(&pass, &state);
		if (c->every_ms == 0 || state.is_interrupted || out_flush(out) < 0)
			break;
		log_directory_set_next_recovery(&directory, clock_wall_ms() + c->every_ms);
		clock_pause(c->every_ms);
	}
	log_directory_release(&directory);
	return code;
}

const struct opt_verb recover_verb = {
	.name = "recover",
	.summary = "Resolve the transactions that a crash left in doubt.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = recover,
};
