/*
 * Receives the start and end reports of periodic jobs over HTTP, and passes them to the job
 * tracker.
 *
 * The server responds to a request only when its report is durable. The limit on connections also
 * bounds the number of requests that wait for this. No part of a URL is ever logged: the URL
 * contains the job's secret ID, and even a mistyped ID would reveal most of that secret.
 */
#include "bin/hbmon/ping/ping_server.h"

#include <errno.h>

#include "base/mem.h"
#include "base/printable.h"
#include "collections/list.h"
#include "net/http/http_server.h"
#include "net/tls/tls_credentials.h"
#include "os/log.h"
#include "process/relay/credentials.h"
#include "bin/hbmon/job/job_section.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/notify/wording.h"
#include "bin/hbmon/ping/ping_ids.h"
#include "bin/hbmon/ping/ping_url.h"

#include "base/banned.h"

enum {
	CONNECTIONS_MAX = 1024,
	IDLE_MS = 60000,
	DISK_WAIT_MS = 4000, /* well below the timeout of a typical client */
	LOG_TEXT_BYTES = 200 /* of the body of a /log request */
};

/* What a reload replaces. */
struct ping_access {
	struct ping_ids *ids;
	struct tls_credentials *tls; /* NULL for plain text */
	bool allows_plaintext;
};

struct waiter {
	struct waiter *next, **prev_next;
	struct ping_server *owner;
	struct http_request *request;
	uint64_t position;
	struct loop_timer *timer;
};

struct ping_server {
	struct ping_server_config config;
	struct http_server *http;
	struct ping_access access, prepared;
	struct waiter *waiters;
	bool is_stopped;
};

static void reply(struct http_request *request, unsigned status, const char *text)
{
	request->headers = status == 429 ? "Retry-After: 1\r\n" : "Cache-Control: no-store\r\n";
	http_reply(request, status, "text/plain; charset=utf-8", span_str(text));
}

/* Answer with status 405 unless the method is allowed. HEAD never is: link previews send it. */
static bool admit_method(struct http_request *request, bool needs_post)
{
	if (span_equal(request->method, SPAN_LITERAL("POST")) ||
	    (!needs_post && span_equal(request->method, SPAN_LITERAL("GET"))))
		return true;
	request->headers = needs_post ? "Allow: POST\r\n" : "Allow: GET, POST\r\n";
	http_reply(request, 405, "text/plain; charset=utf-8", SPAN_LITERAL("method not allowed\n"));
	return false;
}

static void remove_waiter(struct http_request *request)
{
	struct waiter *w = request->user;

	LIST_UNLINK(w);
	loop_timer_free(w->timer);
	mem_free(w);
}

static void answer_waiter(void *arg)
{
	struct waiter *w = arg;
	struct http_request *request = w->request;
	bool is_durable = job_tracker_is_durable(w->owner->config.jobs, w->position);

	remove_waiter(request);
	if (is_durable)
		reply(request, 200, "OK");
	else
		reply(request, 503, "the monitor cannot write to its state directory\n");
}

/* The responses are left to the timers, because sending one can close other connections. */
static void on_durable(void *arg)
{
	const struct ping_server *s = arg;

	for (struct waiter *w = s->waiters; w != NULL; w = w->next)
		if (job_tracker_is_durable(s->config.jobs, w->position))
			loop_timer_set(w->timer, loop_now_ms(s->config.loop));
}

/* Answer the request once the report at this position is durable, or fail it after DISK_WAIT_MS. */
static void reply_when_durable(struct ping_server *s, struct http_request *request,
			       uint64_t position)
{
	struct waiter *w;

	if (job_tracker_is_durable(s->config.jobs, position)) {
		reply(request, 200, "OK");
		return;
	}
	w = mem_alloc(sizeof(*w));
	*w = (struct waiter){ .owner = s, .request = request, .position = position };
	w->timer = loop_timer_new(s->config.loop, answer_waiter, w);
	loop_timer_set(w->timer, loop_now_ms(s->config.loop) + DISK_WAIT_MS);
	LIST_PUSH(&s->waiters, w);
	request->user = w;
	request->on_gone = remove_waiter;
}

static void refuse_unknown(const struct ping_server *s, struct http_request *request)
{
	audit_auth_failure(s->config.audit,
			   &(struct audit_event){ .what = "unknown ping URL",
						  .address = http_peer_address(request) });
	reply(request, 404, "not found\n");
}

static void log_message(const struct ping_server *s, const char *name, struct span body)
{
	char text[4 * LOG_TEXT_BYTES + 1];

	if (span_ends(body, SPAN_LITERAL("\n")))
		body.len--;
	body = wording_tail(body, LOG_TEXT_BYTES);
	text[printable_copy(text, sizeof(text) - 1, &body, true)] = '\0';
	DAEMON_LOG(s->config.log, INFO, "ping", "job message", "job", name, "message", text);
}

/* Return the client's address without the port, or an empty span. */
static struct span client_host(const struct http_request *request,
			       char text[static ADDRESS_TEXT_BYTES])
{
	const struct address *address = http_peer_address(request);
	const char *colon = address == NULL ? NULL : strrchr(address_text(address, text), ':');

	return span_of(text, colon == NULL ? 0 : (size_t)(colon - text));
}

/* Find the job that the URL's secret ID belongs to, record its report, and answer the request. */
static void record(struct ping_server *s, struct http_request *request, const struct ping_url *url,
		   struct span output)
{
	bool needs_post = false;
	const char *name = ping_ids_find(s->access.ids, url->id, &needs_post);
	char host[ADDRESS_TEXT_BYTES] = "";
	struct job_ping ping = { .kind = url->action == PING_START ? JOB_PING_START : JOB_PING_END,
				 .status = url->status,
				 .host = client_host(request, host),
				 .run_id = url->run_id,
				 .output = output };
	uint64_t position = 0;

	if (!admit_method(request, needs_post))
		return; /* admit_method has answered */
	if (name == NULL) {
		refuse_unknown(s, request);
		return;
	}
	request->is_anonymous = false; /* the secret ID has authenticated the client */
	ping.name = span_str(name);
	if (!job_tracker_admit_ping(s->config.jobs, ping.name)) {
		reply(request, 429, "too many reports for this job\n");
	} else if (url->action == PING_LOG) {
		log_message(s, name, output);
		reply(request, 200, "OK");
	} else if (job_tracker_add_ping(s->config.jobs, &ping, &position)) {
		reply_when_durable(s, request, position);
	} else {
		refuse_unknown(s, request); /* the job is not declared */
	}
}

/* The body of a report is the output of a job, which a client such as curl has not masked. */
static void record_masked(struct ping_server *s, struct http_request *request,
			  const struct ping_url *url)
{
	struct output_capture body = { .kept = BUF_INIT(request->body.len), .keeps_end = true };

	output_capture_add(&body, request->body);
	if (request->body.len > HEARTBEAT_OUTPUT_BYTES)
		output_capture_mark_cut(&body);
	credentials_mask_log(&body);
	record(s, request, url, buf_span(&body.kept));
	buf_release(&body.kept);
}

static void on_request(void *arg, struct http_request *request)
{
	struct ping_server *s = arg;
	struct ping_url url;
	int r = ping_url_parse(request->path, request->query, &url);

	request->is_anonymous = true; /* until its ID has been recognized */
	if (s->is_stopped)
		reply(request, 503, "the monitor is shutting down\n");
	else if (r == -EINVAL)
		reply(request, 400, "rid must have 1 to 64 letters, digits, - and _\n");
	else if (r == -ENOTSUP)
		reply(request, 400,
		      "unknown query parameter; report a success with /ping/ID, "
		      "and a failure with /ping/ID/fail\n");
	else if (r < 0) /* the path is not that of a ping */
		refuse_unknown(s, request);
	else
		record_masked(s, request, &url);
}

static void release_access(struct ping_access *a)
{
	ping_ids_free(a->ids);
	tls_credentials_free(a->tls);
	*a = (struct ping_access){ .ids = NULL };
}

/*
 * Return an error if a job's own section has a ping setting, which has no effect without
 * --ping-listen. Settings that are inherited from a pattern are accepted.
 */
static int refuse_ping_keys(const struct config_sections *sections, struct err *err)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(sections, &job_section, s)) != NULL) {
		const struct job_settings *job = s->values;
		const char *key = NULL;

		if (job->ping_id != NULL && config_section_has_key(s, "ping-id"))
			key = "ping-id";
		else if (job->ping_needs_post && config_section_has_key(s, "ping-post-only"))
			key = "ping-post-only";
		if (key != NULL && !s->is_pattern)
			return config_section_error(s, key, err, "%s requires ping-listen", key);
	}
	return 0;
}

/*
 * Validate the settings, and load the ping IDs and TLS credentials into *a. The caller releases *a,
 * also after a failure.
 */
static int open_access(struct ping_access *a, const struct ping_server_settings *settings,
		       struct err *err)
{
	const char *const no_keys[2] = { NULL, NULL };
	const struct tls_credentials_config tls = { .files = settings->tls,
						    .is_server = true,
						    .client_auth = TLS_CLIENT_AUTH_NONE,
						    .protocols = "http/1.1" };
	/* Without a listener, derive no IDs, and only validate the configured ones. */
	int r = ping_ids_open(&a->ids, settings->sections,
			      settings->listen == NULL ? no_keys : settings->key_files, err);

	if (r < 0)
		return r;
	if (settings->listen == NULL)
		return refuse_ping_keys(settings->sections, err);
	if (settings->key_files[0] == NULL && ping_ids_count(a->ids) == 0)
		return err_set_hinted(err, -EINVAL,
				      "--ping-listen requires --key-file or a job with a ping-id",
				      KEY_FILES_CREATE_HINT);
	a->allows_plaintext = settings->allows_plaintext;
	return settings->tls.cert == NULL ? 0 : tls_credentials_open(&a->tls, &tls, err);
}

struct ping_server *ping_server_new(const struct ping_server_config *config)
{
	struct ping_server *s = mem_zalloc(1, sizeof(*s));

	s->config = *config;
	job_tracker_subscribe(config->jobs, on_durable, s);
	return s;
}

int ping_server_check(const struct ping_server_settings *settings, struct err *err)
{
	struct ping_access access = { .ids = NULL };
	int r = open_access(&access, settings, err);

	release_access(&access);
	return r;
}

int ping_server_prepare(struct ping_server *s, const struct ping_server_settings *settings,
			struct err *err)
{
	release_access(&s->prepared);
	return open_access(&s->prepared, settings, err);
}

void ping_server_adopt(struct ping_server *s)
{
	struct ping_access old = s->access;

	s->access = s->prepared;
	s->prepared = (struct ping_access){ .ids = NULL };
	if (old.tls != NULL && s->access.tls == NULL)
		log_warning("--ping-listen now uses plain text, because --tls-cert was removed");
	if (s->http != NULL)
		http_server_set_tls(s->http, s->access.tls, s->access.allows_plaintext);
	release_access(&old);
}

static int listen_on(struct ping_server *s, const char *address, struct err *err)
{
	struct address_list list = { .count = 0 }, bound;
	struct audit *audit = s->config.audit;
	uint32_t connections_max = http_default_connections_max() / 2;
	int r;

	if (connections_max > CONNECTIONS_MAX)
		connections_max = CONNECTIONS_MAX;
	s->http = http_server_new(
		&(struct http_server_config){ .loop = s->config.loop,
					      .handler = on_request,
					      .arg = s,
					      .on_full = audit_connection_limit,
					      .full_arg = audit,
					      .on_tls_failure = audit_tls_failure,
					      .on_plaintext = audit_plaintext,
					      .tls_failure_arg = audit,
					      .on_refused_origin = audit_refused_origin,
					      .origin_arg = audit,
					      .accepts_any_host = true,
					      .connections_max = connections_max,
					      /* One byte more shows that the body was cut. */
					      .body_tail_bytes = HEARTBEAT_OUTPUT_BYTES + 1,
					      .idle_ms = IDLE_MS });
	http_server_set_tls(s->http, s->access.tls, s->access.allows_plaintext);
	r = address_resolve(span_str(address), &list, err);
	if (r == 0)
		r = http_server_listen(s->http, &list, &bound, err);
	return r < 0 ? err_wrap(err, r, "--ping-listen %s", address) : 0;
}

int ping_server_start(struct ping_server *s, const struct ping_server_settings *settings,
		      struct err *err)
{
	int r = ping_server_prepare(s, settings, err);

	if (r < 0)
		return r;
	ping_server_adopt(s);
	return settings->listen == NULL ? 0 : listen_on(s, settings->listen, err);
}

bool ping_server_has_tls(const struct ping_server *s)
{
	return s->access.tls != NULL;
}

void ping_server_stop(struct ping_server *s)
{
	s->is_stopped = true;
	if (s->http != NULL)
		http_server_drain(s->http);
}

void ping_server_free(struct ping_server *s)
{
	if (s == NULL)
		return;
	http_server_free(s->http);
	release_access(&s->access);
	release_access(&s->prepared);
	mem_free(s);
}
