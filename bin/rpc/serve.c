/*
 * rpc serve: offer local commands as methods that clients can call.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "daemon/run.h"
#include "os/log.h"
#include "rpc/run_tool.h"
#include "rpc/server/acceptor.h"
#include "rpc/server/jsonrpc.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	GROUP_BYTES_MAX = 200,
	TOOL_MS = 30000, /* timeout for a tool that is run at startup */
	FLUSH_MS = 200 /* time for the last results to reach their clients */
};

struct serve_config {
	struct opt_texts listen, methods, origins;
	const char *dir, *key_file, *certificate, *certificate_key, *authority, *store, *group;
	uint64_t slots, queue, per_peer, input_max;
	int is_insecure, ready_fd;
};

static struct serve_config config = { .slots = 8, .queue = 32, .per_peer = 32 };

static const char *group_validate(const char *name)
{
	return name[0] == '\0' || strlen(name) > GROUP_BYTES_MAX ? "must be 1 to 200 bytes long"
								 : NULL;
}

/* clang-format off */
#define FILE_OPTION(long_name, field, text) \
	{ .name = long_name, .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = offsetof(struct serve_config, field), .help = text }
#define COUNT(long_name, short_name, field, text) \
	{ .name = long_name, .letter = short_name, .kind = OPT_NUMBER, .argument = "N", \
	  .min = 1, .max = 10000, .offset = offsetof(struct serve_config, field), .help = text }

static const struct opt options[] = {
	{ .name = "listen", .letter = 'l', .kind = OPT_TEXTS, .argument = "ADDRESS",
	  .offset = offsetof(struct serve_config, listen),
	  .help = "listen on unix:PATH or HOST:PORT; repeatable (default: a Unix socket)" },
	{ .name = "method", .letter = 'm', .kind = OPT_TEXTS, .argument = "NAME=COMMAND",
	  .offset = offsetof(struct serve_config, methods),
	  .help = "offer COMMAND as a method; attributes may follow NAME: see rpc-serve(1)" },
	{ .name = "dir", .kind = OPT_TEXT, .argument = "DIR", .hint = OPT_HINT_DIR,
	  .offset = offsetof(struct serve_config, dir),
	  .help = "offer each executable in DIR; attributes may follow: see rpc-serve(1)" },
	{ .name = "key-file", .letter = 'k', .kind = OPT_TEXT, .argument = "FILE",
	  .hint = OPT_HINT_FILE, .offset = offsetof(struct serve_config, key_file),
	  .help = "authenticate clients with the shared key in FILE" },
	FILE_OPTION("certificate", certificate, "server certificate, in PEM format"),
	FILE_OPTION("certificate-key", certificate_key, "private key for --certificate"),
	FILE_OPTION("authority", authority, "CA certificates for verifying clients"),
	{ .name = "insecure", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct serve_config, is_insecure),
	  .help = "accept TCP clients without authentication" },
	{ .name = "allow-origin", .kind = OPT_TEXTS, .argument = "ORIGIN",
	  .offset = offsetof(struct serve_config, origins),
	  .help = "allow browser requests from this origin, such as http://localhost:3000" },
	COUNT("slots", 'N', slots, "maximum number of concurrent commands (default: 8)"),
	COUNT("queue", '\0', queue,
	      "maximum number of queued calls (default: 32)"),
	COUNT("per-peer", 0, per_peer, "maximum running and queued calls per host or local "
	                               "user (default: 32)"),
	{ .name = "max-in", .kind = OPT_SIZE, .argument = "SIZE", .min = 1,
	  .max = (uint64_t)1 << 60, .offset = offsetof(struct serve_config, input_max),
	  .help = "terminate a command whose input exceeds SIZE (default: no limit)" },
	{ .name = "store", .letter = 's', .kind = OPT_TEXT, .argument = "URL",
	  .offset = offsetof(struct serve_config, store),
	  .help = "store for the results of calls with a key (default: see once(1))" },
	{ .name = "group", .kind = OPT_TEXT, .argument = "NAME", .validate = group_validate,
	  .offset = offsetof(struct serve_config, group),
	  .help = "share idempotency keys with the servers of this group in the same store" },
	{ .name = "ready-fd", .kind = OPT_FD, .argument = "FD",
	  .offset = offsetof(struct serve_config, ready_fd),
	  .help = "write a newline to FD and close it when clients can connect" },
	{ .name = NULL },
};
/* clang-format on */

struct serve_context {
	struct rpc_server server; /* must be first: call_builtin casts it back */
	const struct serve_config *config;
	struct tls *tls;
	struct watchdog *watchdog;
	struct http_server *http;
	struct acceptor *acceptor;
	struct loop_timer *timer; /* stops the loop after FLUSH_MS */
	bool is_draining;
};

/* --- Built-in methods: rpc.list, rpc.stat, rpc.ping and rpc.drain. See admin.c for the client. */

static void list_methods(struct rpc_server *s, const struct caller *caller, struct buf *out)
{
	methods_refresh(&s->methods);
	for (const struct method *m = s->methods.first; m != NULL; m = m->next)
		if (method_allows(m, caller) && methods_is_offered(&s->methods, m))
			buf_addf(out, "%s\t%s\t%llu\n", m->name, m->is_idempotent ? "idem" : "once",
				 (unsigned long long)m->timeout_ms);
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

	for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
		buf_addf(out, "%s\t%llu\n", all[i].name, (unsigned long long)all[i].value);
}

static void drain(struct serve_context *s);

static bool deny(struct call_refused *why, const char *text)
{
	*why = (struct call_refused){ .why = CALL_DENIED, .text = span_str(text) };
	return false;
}

static bool call_builtin(struct rpc_server *server, const struct caller *caller, struct span name,
			 struct buf *out, struct call_refused *why)
{
	if (span_equal(name, SPAN_LITERAL("list"))) {
		list_methods(server, caller, out);
	} else if (span_equal(name, SPAN_LITERAL("stat"))) {
		if (!caller->is_trusted)
			return deny(why, "this user may not read statistics");
		write_counts(server, out);
	} else if (span_equal(name, SPAN_LITERAL("drain"))) {
		if (!caller->is_admin)
			return deny(why, "only root and the server's user may drain the "
					 "server, through a Unix socket");
		drain((struct serve_context *)server);
	} else if (!span_equal(name, SPAN_LITERAL("ping"))) {
		*why = (struct call_refused){ .why = CALL_NO_METHOD };
		return false;
	}
	return true;
}

/* --- Shutdown: accepted calls run to completion, unless a second signal arrives. */

static void stop(void *arg)
{
	struct serve_context *s = arg;

	loop_stop(s->server.loop);
}

/* The last command has finished. Flush the connections, and then stop. */
static void on_idle(void *arg)
{
	struct serve_context *s = arg;

	for (struct rpc_connection *c = s->server.connections; c != NULL;
	     c = rpc_connection_next(c))
		rpc_connection_finish(c);
	loop_timer_set(s->timer, loop_now_ms(s->server.loop) + FLUSH_MS);
}

static void drain(struct serve_context *s)
{
	if (s->is_draining)
		return;
	s->is_draining = true;
	acceptor_close(s->acceptor);
	http_server_drain(s->http);
	rpc_connection_drain_all(&s->server);
	executor_drain(s->server.executor, on_idle, s);
}

static void on_signal(void *arg)
{
	struct serve_context *s = arg;

	if (s->is_draining)
		loop_stop(s->server.loop);
	else
		drain(s);
}

/* --- Startup. */

static int open_tls(struct serve_context *s, struct err *err)
{
	const struct serve_config *c = s->config;
	const struct tls_config tls = { .loop = s->server.loop,
					.key_file = c->key_file,
					.certificate = c->certificate,
					.certificate_key = c->certificate_key,
					.authority = c->authority };

	if (c->key_file != NULL && c->certificate != NULL)
		return err_set(err, -EINVAL, "--key-file cannot be combined with certificates");
	if (c->key_file == NULL && c->certificate == NULL)
		return 0;
	if (c->key_file == NULL && (c->certificate_key == NULL || c->authority == NULL))
		return err_set(
			err, -EINVAL,
			"--certificate requires --certificate-key, and --authority to verify "
			"clients");
	return tls_open(&s->tls, &tls, err);
}

/*
 * Return the store URL to pass to once(1), or NULL to let once use its configured store. If no
 * store is configured, name the local one and warn here, because once would otherwise warn every
 * client.
 */
static const char *choose_store(const char *named)
{
	const char *const words[] = { "once", "run", "--show-store", NULL };
	struct buf answer = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	struct span rest, store;
	const char *chosen = named;

	if (named == NULL && run_tool(words, TOOL_MS, &answer)) {
		rest = buf_span(&answer);
		(void)span_cut(&rest, '\t', &store);
		if (span_equal(rest, SPAN_LITERAL("nobody\n"))) {
			chosen = "local:";
			log_warning("no store is configured: results of calls with a key are "
				    "kept in %.*s, on this host only",
				    (int)store.len, store.data);
		}
	}
	buf_release(&answer);
	return chosen;
}

/* Reject security options that contradict each other or would have no effect. */
static int check_security(const struct serve_context *s, struct err *err)
{
	const struct serve_config *c = s->config;
	bool has_tcp = false;

	for (size_t i = 0; i < c->listen.count; i++)
		has_tcp = has_tcp || strncmp(c->listen.items[i], "unix:", 5) != 0;
	if (c->is_insecure && s->tls != NULL)
		return err_set(err, -EINVAL,
			       "--insecure cannot be combined with --key-file or --certificate");
	if (c->certificate == NULL && (c->authority != NULL || c->certificate_key != NULL))
		return err_set(err, -EINVAL,
			       "--authority and --certificate-key require --certificate");
	if (c->certificate == NULL && methods_have_grant(&s->server.methods, CALLER_CERTIFICATE))
		return err_set(err, -EINVAL, "allow=cert:NAME requires --certificate");
	if (!has_tcp && (c->is_insecure || s->tls != NULL))
		return err_set(err, -EINVAL,
			       "--key-file, --certificate and --insecure apply only to TCP, "
			       "and require --listen HOST:PORT");
	return 0;
}

/* The directory must not be writable by other users, who could take the socket's name. */
static int listen_by_default(struct serve_context *s, struct buf *bound, struct err *err)
{
	const char *dir = geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");
	char address[LIMIT_ERR_BYTES];

	if (dir == NULL || dir[0] != '/')
		return err_set(err, -EINVAL,
			       "cannot choose a default socket; hint: set XDG_RUNTIME_DIR or "
			       "use --listen");
	(void)snprintf(address, sizeof(address), "unix:%s/holdfast-rpc.sock", dir);
	return acceptor_listen(s->acceptor, address, bound, err);
}

static int listen_everywhere(struct serve_context *s, struct buf *bound, struct err *err)
{
	const struct serve_config *c = s->config;
	int r = c->listen.count == 0 ? listen_by_default(s, bound, err) : 0;

	for (size_t i = 0; r == 0 && i < c->listen.count; i++) {
		if (i > 0)
			buf_add_char(bound, ' ');
		r = acceptor_listen(s->acceptor, c->listen.items[i], bound, err);
		if (r < 0)
			(void)err_wrap(err, r, "--listen %s", c->listen.items[i]);
	}
	return r;
}

/* A server without a group is identified by its first address; port 0 means the bound ones. */
static int find_key_scope(struct serve_context *s, const char *store, const char *bound,
			  struct err *err)
{
	const struct serve_config *c = s->config;
	const char *address = c->listen.count == 0 ? bound : c->listen.items[0];

	if (c->group != NULL && store != c->store) /* choose_store found none */
		return err_set(err, -EINVAL, "--group requires a store that its servers share");
	if (c->group != NULL)
		return key_scope_of_group(c->group, store, &s->server.key_scope, err);
	if (span_ends(span_str(address), SPAN_LITERAL(":0")))
		address = bound;
	s->server.key_scope = key_scope_of_server(address);
	return 0;
}

static int open_server(struct serve_context *s, struct buf *bound, struct err *err)
{
	const struct serve_config *c = s->config;
	const char *store;
	int r = methods_open(&s->server.methods, &c->methods, c->dir, err);

	if (r == 0 && c->methods.count == 0 && c->dir == NULL)
		r = err_set(err, -EINVAL,
			    "no methods to serve; hint: specify --method "
			    "NAME=COMMAND or --dir DIR");
	if (r == 0)
		r = open_tls(s, err);
	if (r == 0)
		r = check_security(s, err);
	if (r < 0)
		return r;
	daemon_raise_fd_limit();
	r = watchdog_open(&s->watchdog, c->slots, EXECUTOR_GRACE_MS);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "cannot start the watchdog");
	store = choose_store(c->store);
	s->server.executor = executor_new(&(struct executor_config){ .loop = s->server.loop,
								     .watchdog = s->watchdog,
								     .running_max = c->slots,
								     .waiting_max = c->queue,
								     .source_max = c->per_peer,
								     .input_max = c->input_max,
								     .store = store });
	s->http = http_server_new(&(struct http_server_config){ .loop = s->server.loop,
								.handler = jsonrpc_serve,
								.arg = &s->server,
								.forget_peer = mem_free,
								.origins = &c->origins });
	s->acceptor = acceptor_new(&(struct acceptor_config){ .server = &s->server,
							      .http = s->http,
							      .tls = s->tls,
							      .has_key = c->key_file != NULL,
							      .is_insecure = c->is_insecure });
	r = listen_everywhere(s, bound, err);
	return r < 0 ? r : find_key_scope(s, store, bound->data, err);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct serve_context s = { .config = given, .server = { .call_builtin = call_builtin } };
	struct buf bound = BUF_INIT(LIMIT_LOG_LINE_BYTES);
	enum exit_code code = EXIT_YES;
	struct err err;
	int r;

	(void)operands;
	(void)out; /* the server writes only to its log */
	s.server.loop = loop_new();
	s.timer = loop_timer_new(s.server.loop, stop, &s);
	r = open_server(&s, &bound, &err);
	if (r < 0) {
		code = daemon_fail(r, &err);
	} else {
		log_warning("listening at %s", bound.data);
		daemon_run(&(struct daemon_config){ .loop = s.server.loop,
						    .on_shutdown = on_signal,
						    .arg = &s,
						    .ready_fd = s.config->ready_fd });
	}
	buf_release(&bound);
	acceptor_free(s.acceptor);
	tls_free(s.tls);
	http_server_free(s.http);
	while (s.server.connections != NULL)
		rpc_connection_free(s.server.connections);
	executor_free(s.server.executor);
	watchdog_free(s.watchdog);
	methods_release(&s.server.methods);
	loop_timer_free(s.timer);
	loop_free(s.server.loop);
	return code;
}

const struct opt_verb serve_verb = {
	.name = "serve",
	.summary = "Offer local commands as methods that clients can call.",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
};
