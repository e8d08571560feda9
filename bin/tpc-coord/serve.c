/*
 * tpc-coord serve: the coordinator for interactive transactions.
 */
#include "base/mem.h"
#include "coordinator/log/log_directory.h"
#include "coordinator/recovery/orphan_sweep.h"
#include "daemon/run.h"
#include "os/log.h"
#include "process/child_loop.h"
#include "service.h"
#include "verbs.h"

#include "base/banned.h"

struct serve_config {
	uint64_t timeout_ms, retain_ms, every_ms;
	const char *log, *store;
	int ready_fd;
	int passes_credentials;
};

static struct serve_config config = { .timeout_ms = 30000,
				      .retain_ms = TXN_RETAIN_MS,
				      .every_ms = 10000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct serve_config, timeout_ms),
	  .help = "timeout for each call to a participant during recovery (default: 30s)" },
	{ .name = "every", .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct serve_config, every_ms),
	  .help = "look for reappeared branches at this interval (default: 10s)" },
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD",
	  .offset = offsetof(struct serve_config, ready_fd),
	  .help = "write a newline to this descriptor and close it when clients can connect" },
	LOG_OPTION(serve_config),
	STORE_OPTION(serve_config),
	PASS_CREDENTIALS_OPTION(serve_config),
	RETAIN_OPTION(serve_config),
	{ .name = NULL },
};
/* clang-format on */

struct serve_context {
	struct loop *loop;
	struct service *service;
	const struct coordinator *coordinator;
	struct orphan_sweep_options sweep_options;
	struct orphan_sweep *sweep;
	struct loop_timer *next_sweep;
	uint64_t every_ms;
};

/* recover cannot open the log while it is in use here, and a failover can happen at any time. */
static void start_sweep(void *arg)
{
	struct serve_context *s = arg;

	orphan_sweep_free(s->sweep);
	s->sweep = orphan_sweep_start(s->coordinator, &s->sweep_options);
}

static void on_swept(void *arg)
{
	struct serve_context *s = arg;

	orphan_sweep_report(s->sweep);
	loop_timer_set(s->next_sweep, loop_now_ms(s->loop) + s->every_ms);
}

static void stop(void *arg)
{
	loop_stop(arg);
}

static void on_signal(void *arg)
{
	const struct serve_context *s = arg;

	service_stop(s->service, stop, s->loop);
}

static void on_change(void *arg, struct transaction *t)
{
	const struct serve_context *s = arg;

	if (s->service != NULL)
		service_notify(s->service, t);
}

static enum exit_code serve(const void *given, struct opt_operands operands, struct out *out)
{
	const struct serve_config *c = given;
	struct serve_context s = {
		.every_ms = c->every_ms,
		.sweep_options = { .timeout_ms = c->timeout_ms, .on_end = on_swept, .arg = &s }
	};
	const struct session_options session_config = { .log = c->log,
							.store = c->store,
							.passes_credentials = c->passes_credentials,
							.retain_ms = c->retain_ms,
							.timeout_ms = c->timeout_ms,
							.logs_failures = true,
							.on_change = on_change,
							.arg = &s };
	struct session *session;
	char *path;
	struct err err;
	enum exit_code code = session_open(&session, &session_config);

	(void)operands;
	(void)out; /* replies go to the socket */
	if (code != EXIT_YES)
		return code;
	child_loop_hide_inherited_fds();
	path = log_directory_socket_path(c->log);
	s.coordinator = session_coordinator(session);
	s.loop = s.coordinator->loop;
	s.service = service_new(session, path, &err);
	if (s.service == NULL) {
		log_error("%s", err.text);
		code = EXIT_IO;
	} else {
		s.next_sweep = loop_timer_new(s.loop, start_sweep, &s);
		start_sweep(&s);
		daemon_run(&(struct daemon_config){ .loop = s.loop,
						    .on_shutdown = on_signal,
						    .arg = &s,
						    .ready_fd = c->ready_fd });
	}
	mem_free(path);
	session_stop(session);
	orphan_sweep_free(s.sweep);
	loop_timer_free(s.next_sweep);
	service_free(s.service);
	session_close(session);
	return code;
}

const struct opt_verb serve_verb = {
	.name = "serve",
	.summary = "Run the coordinator for interactive transactions.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = serve,
};
