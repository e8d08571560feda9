/*
 * rpc serve: the daemon that offers local commands as methods that clients can call.
 *
 * This file connects the server's modules. It handles start-up, reloads and shutdown, writes the
 * metrics, and implements the built-in methods.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "daemon/listen_check.h"
#include "daemon/run.h"
#include "os/fd.h"
#include "os/fs/user_path.h"
#include "bin/rpc/link/refusal.h"
#include "bin/rpc/server/acceptor.h"
#include "bin/rpc/server/http_routes.h"
#include "bin/rpc/verbs/serve_config.h"
#include "bin/rpc/verbs/verbs.h"
#include "bin/rpc/webhook/hook_listener.h"

#include "base/banned.h"

enum {
	FLUSH_MS = 200, /* time for the last results to reach their clients */
	FLUSH_MS_MAX = 60000 /* if a client is still reading the output of its command */
};

static struct serve_config config = {
	.limits = { .running_max = 8, .waiting_max = 32, .source_max = 32 },
	.jobs = { .output_max = 16 << 20,
		  .queued_max = 1000,
		  .total_max = 1 << 30,
		  .retention_ms = UINT64_C(30) * 86400000 },
};

struct serve_context {
	struct rpc_server server;
	struct daemon_settings *settings;
	struct daemon_log log;
	struct opt_texts origins; /* a copy of the current setting, which the HTTP server reads */
	struct tls_credentials *tls; /* NULL: plain text */
	struct watchdog *watchdog;
	struct http_server *http;
	struct acceptor *acceptor;
	struct hook_listener *hooks; /* NULL without --hook-listen */
	struct metrics_server *metrics;
	struct loop_timer *timer; /* stops the loop after FLUSH_MS */
	uint64_t stop_at_ms; /* the end of FLUSH_MS_MAX; 0 until the server is idle */
	bool is_draining, are_calls_idle, are_jobs_idle;
	bool has_had_signal; /* SIGTERM or SIGINT; rpc drain does not count as one */
};

static_assert(offsetof(struct serve_context, server) == 0, "call_builtin casts it back");

/* --- Built-in methods: rpc.list, rpc.stat, rpc.ping and rpc.drain. See admin.c for the client. */

static void list_method(const struct method *m, struct buf *out)
{
	buf_addf(out, "%s\t%s\t%llu\t", m->name, m->is_idempotent ? "idem" : "once",
		 (unsigned long long)m->timeout_ms);
	conditions_write_usage(m->arguments, out);
	buf_add_char(out, '\n');
}

static void list_methods(const struct rpc_server *s, const struct caller *caller, struct buf *out)
{
	for (const struct method *m = s->methods.first; m != NULL; m = m->next)
		if (method_allows(m, caller))
			list_method(m, out);
}

static void write_counts(const struct rpc_server *s, struct buf *out)
{
	struct executor_counts n = executor_count(s->executor);
	const struct {
		const char *name;
		uint64_t value;
	} all[] = {
		{ "running", n.running },
		{ "waiting", n.waiting },
		{ "started", n.started },
		{ "failed", n.failed },
		{ "replayed", n.replayed },
		{ "refused", n.refused },
		{ "connections", s->connection_count },
		{ "draining", executor_is_draining(s->executor) },
	};

	for (size_t i = 0; i < ARRAY_COUNT(all); i++)
		buf_addf(out, "%s\t%llu\n", all[i].name, (unsigned long long)all[i].value);
}

static void drain(struct serve_context *s, const char *requester);

/*
 * Run the built-in method rpc.NAME, and append its output. Return false and set *why to refuse it.
 */
static bool call_builtin(struct rpc_server *server, const struct caller *caller, struct span name,
			 struct buf *out, struct call_refused *why)
{
	if (span_equal(name, SPAN_LITERAL("list"))) {
		list_methods(server, caller, out);
		if (buf_error(out) < 0) {
			buf_release(out);
			return refusal_set(why, CALL_DENIED, "the list of methods is too long");
		}
	} else if (span_equal(name, SPAN_LITERAL("stat"))) {
		if (!caller->is_trusted)
			return refusal_set(why, CALL_DENIED, "this caller may not read statistics");
		write_counts(server, out);
	} else if (span_equal(name, SPAN_LITERAL("drain"))) {
		if (!caller->is_admin)
			return refusal_set(why, CALL_DENIED,
					   "only root and the server's user may drain the "
					   "server, through a Unix socket");
		drain((struct serve_context *)server, caller->name);
	} else if (!span_equal(name, SPAN_LITERAL("ping"))) { /* ping has nothing to do */
		return refusal_set(why, CALL_NO_METHOD, "");
	}
	return true;
}

/* --- Shutdown: accepted calls run to completion, unless a second signal arrives. */

static void stop_if_flushed(void *arg)
{
	struct serve_context *s = arg;
	uint64_t now_ms = loop_now_ms(s->server.loop);
	bool has_reader = rpc_connection_has_reader(&s->server) ||
			  (s->hooks != NULL && hook_listener_is_responding(s->hooks));

	if (has_reader && now_ms < s->stop_at_ms)
		loop_timer_set(s->timer, now_ms + FLUSH_MS);
	else
		loop_stop(s->server.loop);
}

/* Once no call or job needs the server any more, send the remaining output, and then stop. */
static void stop_if_idle(struct serve_context *s)
{
	if (!s->are_calls_idle || !s->are_jobs_idle)
		return;
	if (s->stop_at_ms != 0)
		return; /* the executor may report more than once that it is idle */
	s->stop_at_ms = loop_now_ms(s->server.loop) + FLUSH_MS_MAX;
	rpc_connection_finish_all(&s->server);
	loop_timer_set(s->timer, loop_now_ms(s->server.loop) + FLUSH_MS);
}

static void on_calls_idle(void *arg)
{
	struct serve_context *s = arg;

	s->are_calls_idle = true;
	stop_if_idle(s);
}

static void on_jobs_idle(void *arg)
{
	struct serve_context *s = arg;

	s->are_jobs_idle = true;
	stop_if_idle(s);
}

/* Begin a graceful shutdown. requester, for the audit log, is a caller's name or "signal". */
static void drain(struct serve_context *s, const char *requester)
{
	if (s->is_draining)
		return;
	s->is_draining = true;
	audit_admin(s->server.audit,
		    &(struct audit_event){ .what = "drain", .identity = span_str(requester) });
	acceptor_close(s->acceptor);
	http_server_drain(s->http);
	if (s->hooks != NULL)
		hook_listener_drain(s->hooks);
	job_table_drain(s->server.jobs, on_jobs_idle, s);
	executor_drain(s->server.executor, on_calls_idle, s);
}

static void on_signal(void *arg)
{
	struct serve_context *s = arg;

	if (s->has_had_signal)
		loop_stop(s->server.loop);
	else
		drain(s, "signal");
	s->has_had_signal = true;
}

/* --- Metrics. */

static void write_connections(const struct serve_context *s, struct metrics_writer *w)
{
	metrics_begin(w, "connections", METRICS_GAUGE, "Open connections.");
	metrics_sample(w, &(struct metrics_label){ "protocol", "rpc" }, 1,
		       s->server.connection_count);
	metrics_sample(w, &(struct metrics_label){ "protocol", "http" }, 1,
		       http_server_connections(s->http));
	metrics_sample(w, &(struct metrics_label){ "protocol", "pending" }, 1,
		       acceptor_pending_count(s->acceptor));
	if (s->hooks != NULL)
		metrics_sample(w, &(struct metrics_label){ "protocol", "webhook" }, 1,
			       hook_listener_connections(s->hooks));
}

static void write_metrics(void *arg, struct metrics_writer *w)
{
	const struct serve_context *s = arg;
	const struct serve_config *c = daemon_settings_values(s->settings);
	struct executor_counts n = executor_count(s->server.executor);

	call_log_write_metrics(s->server.call_log, w);
	metrics_gauge(w, "running_calls", "Calls whose command is running.", n.running);
	metrics_gauge(w, "running_calls_limit", "The value of --slots.", c->limits.running_max);
	metrics_gauge(w, "queued_calls", "Calls that are waiting for a slot.", n.waiting);
	metrics_gauge(w, "queued_calls_limit", "The value of --queue.", c->limits.waiting_max);
	metrics_gauge(w, "draining", "1 if the server is shutting down.", s->is_draining);
	job_table_write_metrics(s->server.jobs, w);
	write_connections(s, w);
	metrics_tls_expiry(w, tls_credentials_expiry(s->tls));
	metrics_tls_issuers(w, s->tls);
	if (s->hooks != NULL)
		hook_listener_write_metrics(s->hooks, w);
	audit_write_metrics(s->server.audit, w);
	daemon_settings_write_metrics(s->settings, w);
}

static const char *why_not_ready(void *arg)
{
	const struct serve_context *s = arg;
	const char *no_jobs = job_table_why_not_ready(s->server.jobs);

	if (s->is_draining)
		return "draining";
	if (no_jobs != NULL)
		return no_jobs;
	if (s->hooks != NULL && hook_listener_why_not_ready(s->hooks) != NULL)
		return hook_listener_why_not_ready(s->hooks);
	return s->tls == NULL ? NULL : tls_credentials_why_expired(tls_credentials_expiry(s->tls));
}

/* --- Reloading. */

static struct job_limits job_limits_of(const struct serve_config *c)
{
	struct job_limits limits = c->jobs;

	limits.running_max = c->limits.running_max;
	limits.input_max = c->limits.input_max;
	return limits;
}

/*
 * Apply the methods and all reloadable settings except the credentials, at start-up or on a reload.
 * Nothing changes if this fails.
 */
static int apply_settings(struct serve_context *s, const struct serve_config *c,
			  struct methods *fresh, struct err *err)
{
	/* Open the Unix sockets to all local users only if a method allows one of them. */
	int r = acceptor_set_public(s->acceptor, methods_have_grant(fresh, CALLER_USER), err);

	if (r < 0)
		return r;
	methods_replace(&s->server.methods, fresh);
	for (const struct method *m = s->server.methods.first; m != NULL; m = m->next) {
		call_log_add_method(s->server.call_log, m->name);
		turns_set_limit(executor_turns(s->server.executor), m);
	}
	acceptor_set_insecure(s->acceptor, c->is_insecure);
	executor_set_limits(s->server.executor, &c->limits);
	if (s->server.jobs != NULL) { /* it does not exist yet at start-up */
		const struct job_limits limits = job_limits_of(c);

		job_table_reload(s->server.jobs, &limits);
	}
	s->origins = c->origins;
	return 0;
}

static const char *transport_name(const struct tls_credentials *tls)
{
	if (tls == NULL)
		return "plain text";
	return tls_credentials_are_keys(tls) ? "shared keys" : "certificates";
}

/*
 * Apply a new configuration. Each call is authorized against the current methods, so new
 * permissions also apply to open connections. A reload cannot switch between plain text, shared
 * keys and certificates, because the open connections were authenticated with the old kind.
 */
static int reload(void *arg, const void *values, struct err *err)
{
	struct serve_context *s = arg;
	struct serve_resources fresh;
	int r = serve_resources_load(&fresh, values, daemon_settings_sections(s->settings, values),
				     s->tls != NULL && tls_credentials_are_keys(s->tls), err);

	if (r == 0 && strcmp(transport_name(fresh.tls), transport_name(s->tls)) != 0)
		r = err_set(err, -EINVAL, "changing from %s to %s requires a restart",
			    transport_name(s->tls), transport_name(fresh.tls));
	if (r == 0)
		r = apply_settings(s, values, &fresh.methods, err);
	if (r == 0 && s->hooks != NULL)
		hook_listener_adopt(s->hooks, &fresh.hook_routes, &fresh.hook_tls);
	if (r == 0 && fresh.tls != NULL) {
		tls_credentials_replace(s->tls, fresh.tls);
		fresh.tls = NULL; /* s->tls has taken it over */
		http_server_close_revoked(s->http);
	}
	if (r == 0)
		rpc_connection_close_revoked(&s->server);
	serve_resources_release(&fresh);
	return r;
}

/* --- Startup. */

/*
 * Choose the Unix socket to use without --listen. Its directory must not be writable by other
 * users, who could otherwise take the socket's name.
 */
static int find_default_address(char address[static LIMIT_ERR_BYTES], struct err *err)
{
	const char *dir = geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");

	if (dir == NULL || dir[0] != '/')
		return err_set_hinted(
			err, -EINVAL,
			"cannot choose a default socket, because XDG_RUNTIME_DIR "
			"is not set",
			"use --listen unix:PATH, or \"listen = unix:PATH\" in rpc.conf; a "
			"server for webhooks also needs it, for rpc jobs");
	(void)snprintf(address, LIMIT_ERR_BYTES, "unix:%s/holdfast-rpc.sock", dir);
	return 0;
}

/* Listen on each --listen address, or else on the default socket, and list them in `bound`. */
static int listen_everywhere(struct serve_context *s, const struct serve_config *c,
			     struct buf *bound, struct err *err)
{
	char address[LIMIT_ERR_BYTES];
	int r = 0;

	if (c->listen.count == 0) {
		r = find_default_address(address, err);
		return r < 0 ? r : acceptor_listen(s->acceptor, address, bound, err);
	}
	for (size_t i = 0; r == 0 && i < c->listen.count; i++) {
		if (i > 0)
			buf_add_char(bound, ' ');
		r = acceptor_listen(s->acceptor, c->listen.items[i], bound, err);
		if (r < 0)
			(void)err_wrap(err, r, "--listen %s", c->listen.items[i]);
	}
	return r;
}

/*
 * Return the address that identifies this server: normally its first --listen address. If there is
 * none, or its port is 0, return `bound`, the addresses that were actually bound.
 */
static const char *own_address(const struct serve_config *c, const char *bound)
{
	if (c->listen.count == 0 || span_ends(span_str(c->listen.items[0]), SPAN_LITERAL(":0")))
		return bound;
	return c->listen.items[0];
}

/*
 * Return whether the credential with which a job was submitted is valid under the current settings.
 */
static bool accepts_caller(void *arg, const struct caller *caller, const char *method)
{
	const struct serve_context *s = arg;
	const struct serve_config *c = daemon_settings_values(s->settings);

	if (caller->kind == CALLER_ANONYMOUS)
		return c->is_insecure;
	if (caller->kind == CALLER_KEY || caller->kind == CALLER_CERTIFICATE)
		/* The name is passed without its prefix, "key:" or "cert:". */
		return s->tls != NULL &&
		       tls_credentials_accept_peer(s->tls, caller->credential,
						   caller->name + strcspn(caller->name, ":") + 1);
	if (caller->kind == CALLER_WEBHOOK)
		return s->hooks != NULL &&
		       hook_listener_has_secret(s->hooks, method, caller->credential);
	return true; /* a local user has no credential that could be withdrawn */
}

/*
 * Return the path of the directory in which jobs are stored; the caller frees it. That is
 * --state-dir, or else the first directory in systemd's STATE_DIRECTORY, or else a default.
 *
 * The default directory is named after the configuration file. It therefore stays the same when the
 * settings change, and differs from the directories of the user's other servers, whose jobs this
 * server must not take over. Without a configuration file, it is named after the server's address.
 */
static char *choose_state_dir(const struct daemon_settings *settings, const char *bound)
{
	const struct serve_config *c = daemon_settings_values(settings);
	const char *file = daemon_settings_file(settings);
	const char *identity = own_address(c, bound);
	const char *dir = c->state_dir != NULL ? c->state_dir : getenv("STATE_DIRECTORY");
	char name[NAME_MAX + 1], cwd[PATH_MAX] = "";
	bool is_path = true;

	/* STATE_DIRECTORY is a list that is separated by colons, but --state-dir is one path. */
	if (dir != NULL && dir[0] != '\0')
		return mem_copy(dir, c->state_dir != NULL ? strlen(dir) : strcspn(dir, ":"));
	/* No directory is configured, so choose what the default is named after. */
	if (file != NULL)
		identity = file;
	else if (span_starts(span_str(identity), SPAN_LITERAL("unix:")))
		identity += strlen("unix:");
	else
		is_path = false; /* HOST:PORT */
	/* Make a path absolute, and then turn it into one file name, such as rpc-etc_rpc.conf. */
	while (span_starts(span_str(identity), SPAN_LITERAL("./")))
		identity += strlen("./");
	if (is_path && identity[0] != '/' && getcwd(cwd, sizeof(cwd)) == NULL)
		cwd[0] = '\0';
	(void)snprintf(name, sizeof(name), "rpc-%.120s%s%.120s", cwd, cwd[0] == '\0' ? "" : "/",
		       identity[0] == '/' ? identity + 1 : identity);
	for (char *at = name; (at = strpbrk(at, "/* ")) != NULL; at++)
		*at = '_';
	return user_path_state(name);
}

/*
 * Check that the state directory is usable. A problem is an error only if the server has webhooks,
 * which need the directory from the start, or if the directory is on an SMB share (-EREMOTE), where
 * it can never be used.
 */
static int check_state_dir(const struct daemon_settings *settings, struct err *err)
{
	const struct serve_config *c = daemon_settings_values(settings);
	char *dir = choose_state_dir(settings, "ADDRESS");
	struct err cause;
	int r = job_table_check_dir(dir, &cause);

	mem_free(dir);
	if (r < 0 && (c->hook_listen != NULL || r == -EREMOTE))
		return err_copy(err, r, &cause);
	return 0;
}

/*
 * Open the job table. Its state directory is created at once if webhooks are enabled
 * (--hook-listen), and otherwise for the first job.
 *
 * Without --state-dir, another server may be using the same default directory. That is no error:
 * the table then waits for the lock.
 */
static int open_jobs(struct serve_context *s, const char *bound, struct err *err)
{
	const struct serve_config *c = daemon_settings_values(s->settings);
	char *dir = choose_state_dir(s->settings, bound);
	const struct job_table_config jobs = { .loop = s->server.loop,
					       .executor = s->server.executor,
					       .methods = &s->server.methods,
					       .call_log = s->server.call_log,
					       .log = &s->log,
					       .dir = dir,
					       .is_required = c->hook_listen != NULL,
					       .waits_for_lock = c->state_dir == NULL,
					       .limits = job_limits_of(c),
					       .accepts_caller = accepts_caller,
					       .arg = s };
	/* Check a configured directory now, unless job_table_open is about to create it anyway. */
	int r = c->state_dir != NULL && !jobs.is_required ? check_state_dir(s->settings, err) : 0;

	if (r == 0)
		r = job_table_open(&s->server.jobs, &jobs, err);
	mem_free(dir);
	return r;
}

/*
 * Write to the audit log that TLS has failed for an HTTP client that was already authenticated.
 * Either the client has sent corrupt data, or its credential has been withdrawn.
 */
static void on_tls_failure(void *arg, const struct address *address, const char *peer_name,
			   const char *reason, bool is_certificate_refused)
{
	const struct serve_context *s = arg;
	char name[CALLER_NAME_BYTES] = "";

	if (peer_name[0] != '\0')
		(void)snprintf(name, sizeof(name), "%s:%s",
			       tls_credentials_are_keys(s->tls) ? "key" : "cert", peer_name);
	audit_tls_failure(s->server.audit, address, name, reason, is_certificate_refused);
}

/* Create the logs, the executor, the HTTP server and the acceptor. None of this can fail. */
static void create_modules(struct serve_context *s, const struct serve_config *c)
{
	struct rpc_server *server = &s->server;

	server->audit = audit_new(&s->log, server->loop);
	server->call_log = call_log_new(&s->log, server->audit, server->loop);
	server->metrics = (struct metrics_source){ .tool = "rpc",
						   .write_metrics = write_metrics,
						   .why_not_ready = why_not_ready,
						   .arg = s };
	server->executor = executor_new(&(struct executor_config){ .loop = server->loop,
								   .watchdog = s->watchdog,
								   .log = server->call_log,
								   .limits = c->limits });
	s->http = http_server_new(&(struct http_server_config){
		.loop = server->loop,
		/* Use at most about a quarter of the file descriptors; the default is half. */
		.connections_max = http_default_connections_max() / 2 + 1,
		.handler = http_routes_serve,
		.arg = server,
		.on_full = audit_connection_limit,
		.full_arg = server->audit,
		.on_tls_failure = on_tls_failure,
		.tls_failure_arg = s,
		.on_refused_origin = audit_refused_origin,
		.origin_arg = server->audit,
		.forget_peer = mem_free,
		.origins = &s->origins });
	s->acceptor = acceptor_new(
		&(struct acceptor_config){ .server = server, .http = s->http, .tls = s->tls });
}

static int open_hooks(struct serve_context *s, const char *address, struct serve_resources *loaded,
		      struct err *err)
{
	const struct hook_listener_config hooks = { .loop = s->server.loop,
						    .methods = &s->server.methods,
						    .jobs = s->server.jobs,
						    .origins = &s->origins,
						    .log = &s->log,
						    .audit = s->server.audit };
	int r = hook_listener_open(&s->hooks, address, &hooks, err);

	if (r < 0)
		return err_wrap(err, r, "--hook-listen %s", address);
	hook_listener_adopt(s->hooks, &loaded->hook_routes, &loaded->hook_tls);
	return 0;
}

/*
 * Create all parts of the server, taking over the loaded methods and credentials, and begin to
 * listen. Call close_server even after a failure.
 */
static int open_server(struct serve_context *s, struct serve_resources *loaded, struct err *err)
{
	const struct serve_config *c = daemon_settings_values(s->settings);
	struct buf bound = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	int r;

	fd_raise_limit();
	/*
	 * Size the watchdog, which terminates commands if the server is killed, for the maximum,
	 * because a reload may raise --slots. Its entries use no memory until needed.
	 */
	r = watchdog_open(&s->watchdog, EXECUTOR_RUNNING_MAX, EXECUTOR_GRACE_MS);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "cannot start the watchdog");
	s->tls = loaded->tls;
	loaded->tls = NULL;
	create_modules(s, c);
	r = apply_settings(s, c, &loaded->methods, err);
	if (r == 0)
		r = listen_everywhere(s, c, &bound, err);
	if (r == 0)
		s->server.id = key_scope_of_server(own_address(c, bound.data));
	if (r == 0)
		r = open_jobs(s, bound.data, err);
	if (r == 0 && c->hook_listen != NULL)
		r = open_hooks(s, c->hook_listen, loaded, err);
	if (r == 0)
		r = metrics_server_open(&s->metrics, s->server.loop, c->daemon.metrics,
					&s->server.metrics, &s->log, err);
	if (r == 0)
		DAEMON_LOG(&s->log, INFO, "server", "listening", "address", bound.data);
	buf_release(&bound);
	return r;
}

static void close_server(struct serve_context *s)
{
	metrics_server_free(s->metrics);
	hook_listener_free(s->hooks);
	acceptor_free(s->acceptor);
	http_server_free(s->http);
	while (s->server.connections != NULL)
		rpc_connection_free(s->server.connections);
	executor_free(s->server.executor);
	job_table_free(s->server.jobs);
	call_log_free(s->server.call_log);
	audit_free(s->server.audit);
	tls_credentials_free(s->tls);
	watchdog_free(s->watchdog);
	methods_release(&s->server.methods);
	loop_timer_free(s->timer);
	loop_free(s->server.loop);
}

/* Open the server, run it until it has shut down, and close it. */
static int serve(struct serve_context *s, struct serve_resources *loaded, struct err *err)
{
	const struct serve_config *c = daemon_settings_values(s->settings);
	int r;

	s->server.loop = loop_new();
	s->timer = loop_timer_new(s->server.loop, stop_if_flushed, s);
	r = open_server(s, loaded, err);
	if (r == 0)
		daemon_run(&(struct daemon_config){ .loop = s->server.loop,
						    .on_shutdown = on_signal,
						    .arg = s,
						    .ready_fd = c->daemon.ready_fd,
						    .settings = s->settings,
						    .apply = reload,
						    .log = &s->log });
	close_server(s);
	return r;
}

static int check_address(struct listen_check *ports, const char *address, struct err *err)
{
	if (span_starts(span_str(address), SPAN_LITERAL("unix:")))
		return listen_check_socket("--listen", address, address + strlen("unix:"), err);
	return listen_check_add(ports, "--listen", address, err);
}

/* For --check-config, make the remaining checks of start-up, without binding an address. */
static int check(const struct daemon_settings *settings, struct err *err)
{
	const struct serve_config *c = daemon_settings_values(settings);
	struct listen_check ports = { .count = 0 };
	char address[LIMIT_ERR_BYTES];
	int r = c->listen.count == 0 ? find_default_address(address, err) : 0;

	if (r == 0 && c->listen.count == 0)
		r = check_address(&ports, address, err);
	for (size_t i = 0; r == 0 && i < c->listen.count; i++)
		r = check_address(&ports, c->listen.items[i], err);
	if (r == 0)
		r = listen_check_add(&ports, "--hook-listen", c->hook_listen, err);
	if (r == 0)
		r = listen_check_add(&ports, "--metrics", c->daemon.metrics, err);
	/* Start-up needs the state directory only for webhooks, or if it was specified. */
	if (r == 0 && (c->hook_listen != NULL || c->state_dir != NULL))
		r = check_state_dir(settings, err);
	return r;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct serve_config *c = given;
	const struct daemon_settings_spec spec = { .tool = "rpc",
						   .verb = &serve_verb,
						   .section_types = serve_section_types,
						   .size = sizeof(*c),
						   .operands = operands,
						   .options = &c->daemon };
	struct serve_context s = { .server = { .call_builtin = call_builtin } };
	struct serve_resources loaded;
	struct err err;
	int r = daemon_settings_load(&s.settings, &spec, &err);

	(void)out; /* the server writes only to its log */
	if (r < 0)
		return daemon_fail(r, &err);
	c = daemon_settings_values(s.settings); /* now including the configuration file */
	/* systemd sets MAINPID for the check before a reload, which must not block a revocation. */
	r = serve_resources_load(&loaded, c, daemon_settings_sections(s.settings, c),
				 /* had_keys */ c->daemon.is_check && getenv("MAINPID") != NULL,
				 &err);
	if (r == 0 && c->daemon.is_check) {
		r = check(s.settings, &err);
	} else if (r == 0) {
		daemon_log_open(&s.log, (enum daemon_log_format)c->daemon.log_format);
		r = serve(&s, &loaded, &err);
	}
	if (r < 0)
		r = daemon_settings_locate(s.settings, r, &err); /* adds FILE:LINE */
	serve_resources_release(&loaded);
	daemon_settings_free(s.settings);
	return r < 0 ? daemon_fail(r, &err) : EXIT_YES;
}

static const struct opt_group option_groups[] = {
	{ .title = "Service", .first = "listen" },
	{ .title = "Access control", .first = "key-file" },
	{ .title = "Webhooks", .first = "hook-listen" },
	{ .title = "Limits", .first = "slots" },
	{ .title = "Jobs", .first = "state-dir" },
	{ .title = "Daemon", .first = "config" },
	{ .title = NULL },
};

const struct opt_verb serve_verb = {
	.name = "serve",
	.summary = "Offer local commands as methods that clients can call.",
	.page = "rpc-serve",
	.operands = "",
	.options = serve_options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "rpc serve --listen unix:rpc.sock --state-dir state -m 'count=wc -l'\n",
};
