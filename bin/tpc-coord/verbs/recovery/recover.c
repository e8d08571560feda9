/*
 * tpc-coord recover: commits or rolls back the transactions that a crash left in doubt, either once
 * or, with --every, periodically.
 */
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "client/open/store_open.h"
#include "daemon/hangup.h"
#include "daemon/run.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/verbs/daemon_common.h"
#include "bin/tpc-coord/verbs/recovery/loss_repair.h"
#include "bin/tpc-coord/verbs/recovery/recover_pass.h"
#include "bin/tpc-coord/verbs/recovery/recover_service.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

static struct recover_config config = { .timeout_ms = 30000 };

static const struct opt options[] = {
	OPT_SECONDS("every", 0, recover_config, every_ms, "TIME", 1, (uint64_t)1 << 40,
		    "keep running, and wait this long between recovery passes",
		    .is_reloadable = true),
	OPT_SECONDS("timeout", 't', recover_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "timeout for each call to a participant (default: 30s)", .is_reloadable = true),
	LOG_OPTION(recover_config),
	STORE_OPTION(recover_config, true),
	TLS_OPTIONS(recover_config, tls),
	OPT_JSON(recover_config),
	DAEMON_OPTIONS(recover_config, daemon),
	{ .name = NULL },
};

/*
 * With --store, a host needs no log of its own. A configured store does not count: transactions
 * without --store are only in the log, so a new directory would hide one that is not mounted.
 */
static bool may_create_log(const struct recover_config *c)
{
	return c->log == NULL || c->store != NULL;
}

static void warn_not_due(const struct resolve_in_doubt_state *state, const char *store)
{
	uint64_t now_ms = clock_wall_ms();
	uint64_t left_ms = state->last_due_ms > now_ms ? state->last_due_ms - now_ms : 0;

	if (state->not_due > 0)
		log_warning_hint(LOG_TEXT("transactions of other coordinators that are not due for "
					  "takeover yet: %zu; the last is due in %" PRIu64 "s",
					  state->not_due, (left_ms + 999) / 1000),
				 "run tpc-coord list%s", REPORT_SOURCE(NULL, store));
}

/* Open the log directory, and run a single pass or, with --every, the daemon. */
static enum exit_code recover(struct daemon_settings *settings, struct tls_expiry expiry,
			      struct out *out)
{
	const struct recover_config *c = daemon_settings_values(settings);
	struct log_directory directory;
	enum exit_code code;
	struct err err;
	int r;

	/* A --log that does not exist is an error, unless it may be created. */
	if (!may_create_log(c) && access(c->log, F_OK) < 0)
		r = log_directory_init_existing(&directory, c->log, &err); /* fails, and sets err */
	else
		r = log_directory_init(&directory, c->log, &err);
	if (r == -ENOENT && !may_create_log(c))
		(void)err_hint(
			&err, r,
			"mount the log, or correct its path; only if this host has never had "
			"a log, run: mkdir -m 700 %s",
			HINT_PATH(c->log));
	if (r < 0) {
		code = log_directory_fail(r, &err);
	} else if (c->every_ms == 0) { /* without --every: a single pass */
		struct recover_pass pass = {
			.config = c, .directory = &directory, .stop_fd = -1, .out = out
		};

		hangup_unblock(); /* this is no daemon, so SIGHUP is not a request to reload */
		code = recover_run_pass(&pass);
		if (!pass.state.is_interrupted)
			code = exit_worse(code, loss_repair_run(&pass));
		warn_not_due(&pass.state, pass.store);
		/* Some transactions of other hosts are not overdue yet, and need a later pass. */
		if (code == EXIT_YES && pass.state.not_due > 0)
			code = EXIT_RETRY;
		if (pass.state.taken_over.mixed > 0)
			log_warning_hint(LOG_TEXT("the store has heuristic outcomes: %" PRIu64,
						  pass.state.taken_over.mixed),
					 "run tpc-coord list%s", REPORT_SOURCE(NULL, pass.store));
		mem_free(pass.store);
	} else {
		code = recover_service_run(
			&(struct recover_service_config){ .settings = settings,
							  .directory = &directory,
							  .expiry = expiry,
							  .out = out });
	}
	log_directory_release(&directory);
	return code;
}

static int check_options(const struct recover_config *c, struct tls_expiry *expiry_out,
			 struct err *err)
{
	/* A service manager would restart a single pass forever, without a sign of the cause. */
	if (c->every_ms == 0 && c->daemon.config != NULL && daemon_is_supervised())
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("%s: a service requires the key \"every\"", c->daemon.config),
			"add the line: every = 10s");
	if (c->every_ms == 0 && (c->daemon.metrics != NULL || c->daemon.ready_fd != 0 ||
				 c->daemon.log_format != DAEMON_LOG_TEXT))
		return err_set(err, -EINVAL,
			       "--metrics, --ready-fd and --log-format require --every");
	return common_check_store(c->store, c->tls, expiry_out, err);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct recover_config *c = given;
	/*
	 * Without --every, ignore the default configuration file, because its "every" would turn a
	 * single pass into a second service. --check-config still reads it.
	 */
	const struct daemon_settings_spec spec = { .verb = &recover_verb,
						   .size = sizeof(*c),
						   .operands = operands,
						   .options = &c->daemon,
						   .ignores_default_file = c->every_ms == 0 &&
									   !c->daemon.is_check };
	struct daemon_settings *settings;
	struct tls_expiry expiry;
	enum exit_code code;
	struct err err;
	int r = common_load_settings(&settings, spec, &err);

	if (r < 0)
		return daemon_fail(r, &err);
	c = daemon_settings_values(settings); /* now merged with the configuration file */
	r = check_options(c, &expiry, &err);
	if (r < 0) {
		code = store_open_exit(daemon_settings_locate(settings, r, &err));
		log_failure(&err);
	} else if (c->daemon.is_check) {
		code = common_check_rest(settings, c->log, may_create_log(c), c->daemon.metrics);
	} else {
		code = recover(settings, expiry, out);
	}
	daemon_settings_free(settings);
	return code;
}

const struct opt_verb recover_verb = {
	.name = "recover",
	.summary = "Resolve the transactions that a crash left in doubt.",
	.page = "tpc-coord-recover",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
	.example = "tpc-coord recover\n",
};
