/*
 * tpc-coord serve: a coordinator for scripts that run their transactions step by step.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <signal.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "daemon/readiness.h"
#include "process/child_loop.h"
#include "log_folder.h"
#include "service.h"
#include "undo.h"
#include "verbs.h"

#include "base/banned.h"

struct serve_config {
	uint64_t timeout_ms;
	const char *log, *store;
	int ready_fd;
};

static struct serve_config config = { .timeout_ms = 30000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct serve_config, timeout_ms),
	  .help = "how long a participant may take to answer after a crash (default: 30s)" },
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD",
	  .offset = offsetof(struct serve_config, ready_fd),
	  .help = "write a newline to this descriptor when scripts can connect, and close it" },
	LOG_OPTION(serve_config),
	STORE_OPTION(serve_config),
	{ .name = NULL },
};
/* clang-format on */

struct serving {
	struct loop *loop;
	struct service *service;
	const struct coordinator *coordinator;
	struct undo_options undo_options;
	struct undo *undo; /* of what a power cut has left */
};

/* The cut may have taken a whole epoch, which would be ours. Once we use it, its branches stay. */
static void on_undone(void *arg)
{
	struct serving *s = arg;

	undo_report(s->undo);
	if (!undo_has_spared(s->undo) || decision_log_is_old(s->coordinator->log) ||
	    !decision_log_skip_epoch(s->coordinator->log))
		return;
	undo_free(s->undo);
	s->undo = undo_start(s->coordinator, &s->undo_options);
}

static void stop(void *arg)
{
	loop_stop(arg);
}

static void on_signal(void *arg)
{
	const struct serving *s = arg;

	service_stop(s->service, stop, s->loop);
}

static void on_change(void *arg, struct transaction *t)
{
	const struct serving *s = arg;

	if (s->service != NULL)
		service_look(s->service, t);
}

static enum exit_code serve(const void *given, struct opt_operands operands, struct out *out)
{
	const struct serve_config *c = given;
	struct serving s = { .undo_options = { .timeout_ms = c->timeout_ms,
					       .is_in_use = true,
					       .on_end = on_undone,
					       .arg = &s } };
	const struct session_options options_of_session = { .log = c->log,
							    .store = c->store,
							    .timeout_ms = c->timeout_ms,
							    .on_change = on_change,
							    .arg = &s };
	struct session *session;
	char *path;
	struct err err;
	enum exit_code code = session_open(&session, &options_of_session);

	(void)operands; /* there are none */
	(void)out; /* answers go to scripts */
	if (code != EXIT_YES)
		return code;
	child_loop_keep_files();
	path = log_folder_socket(c->log);
	s.coordinator = session_coordinator(session);
	s.loop = s.coordinator->loop;
	s.service = service_new(session, path, &err);
	if (s.service == NULL) {
		log_error("%s", err.text);
		code = EXIT_IO;
	} else {
		loop_signal(s.loop, SIGTERM, on_signal, &s);
		loop_signal(s.loop, SIGINT, on_signal, &s);
		s.undo = undo_start(s.coordinator, &s.undo_options);
		readiness_announce(c->ready_fd, getenv("NOTIFY_SOCKET"));
		loop_run(s.loop);
	}
	mem_free(path);
	session_stop(session);
	undo_free(s.undo);
	service_free(s.service);
	session_close(session);
	return code;
}

const struct opt_verb serve_verb = {
	.name = "serve",
	.summary = "Coordinates transactions that scripts run step by step.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = serve,
};
