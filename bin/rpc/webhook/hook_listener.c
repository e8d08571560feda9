/*
 * Receives webhook requests on the --hook-listen address, finds the method that each request
 * addresses, and authenticates the request.
 *
 * If the body arrives later than the headers, the method is looked up and the request is
 * authenticated twice: after the headers, and again after the body. Only the second check can
 * accept the request, so a reload of the configuration in between takes effect.
 */
#include "bin/rpc/webhook/hook_listener.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "daemon/metrics_routes.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/rpc/webhook/delivery.h"

#include "base/banned.h"

#define ROUTE_PREFIX SPAN_LITERAL("/hooks/")

static_assert((int)HOOK_BODY_BYTES_MAX <= (int)JOB_INPUT_BYTES_MAX, "a job can hold any body");
static_assert((int)SIGNATURE_ID_BYTES_MAX <= (int)CALL_KEY_BYTES_MAX, "an ID fits in a key");
static_assert((int)SIGNATURE_ID_BYTES_MAX <= (int)JOB_EVENT_BYTES_MAX, "a job can hold any event");

struct hook_listener {
	struct hook_listener_config config;
	struct delivery_context context;
	struct http_server *http;
	struct hook_routes routes;
	struct tls_credentials *tls; /* NULL: plain HTTP */
	bool is_loopback; /* only this host can connect, as with a reverse proxy */
};

/* What authenticate has established. */
struct hook_sender {
	enum signature_scheme scheme;
	const char *secret_id;
	struct signature_delivery delivery;
};

/* --- Routing and authentication. Each step responds to a request that it refuses. */

/* Return the route of a webhook request. For any other request, respond and return NULL. */
static const struct hook_route *find_route(struct hook_listener *l, struct http_request *request)
{
	bool is_post = span_equal(request->method, SPAN_LITERAL("POST"));
	const struct hook_route *route = NULL;
	struct err detail;

	if (!is_post && span_equal(request->path, SPAN_LITERAL("/livez"))) {
		(void)metrics_respond(&(struct metrics_source){ .tool = "rpc" }, request);
		return NULL;
	}
	if (span_starts(request->path, ROUTE_PREFIX))
		route = hook_routes_find(&l->routes, span_from(request->path, ROUTE_PREFIX.len));
	if (route != NULL && is_post)
		return route;
	(void)err_set(&detail, 0, "%.*s %.*s", (int)request->method.len, request->method.data,
		      (int)request->path.len, request->path.data);
	delivery_log_reject(&l->context.log, http_peer_address(request), DELIVERY_NO_ROUTE,
			    detail.text);
	if (route == NULL) {
		delivery_reply_line(request, 404, "no such webhook; the path is /hooks/METHOD");
	} else {
		request->headers = "Allow: POST\r\n";
		delivery_reply_line(request, 405, "a webhook requires POST");
	}
	return NULL;
}

static struct span find_header(const void *request, const char *name)
{
	return http_header(request, name);
}

/*
 * Return whether one of the route's secrets authenticates the request, and respond if none does.
 *
 * sender_out is NULL for the early check, before the body has arrived. That check judges only the
 * headers, and passes a request whose signature may still turn out to be valid.
 */
static bool authenticate(struct hook_listener *l, struct http_request *request,
			 const struct hook_route *route, struct hook_sender *sender_out)
{
	const struct signature_request received = { .header = find_header,
						    .arg = request,
						    .body = request->body,
						    .now_s = clock_wall_ms() / 1000 };
	const bool is_early_check = sender_out == NULL;
	enum signature_verdict best_refusal = SIGNATURE_ABSENT;
	struct err reason = { .text = "" }, err, detail;

	for (size_t i = 0; i < route->secret_count; i++) {
		const struct signature_secret *secret = &route->secrets[i];
		enum signature_verdict verdict;

		if (is_early_check) {
			verdict = signature_check_headers(secret, &received, &err);
		} else {
			sender_out->scheme = secret->scheme;
			sender_out->secret_id = secret->id;
			verdict = signature_verify(secret, &received, &sender_out->delivery, &err);
		}
		if (verdict == SIGNATURE_VALID) {
			request->is_anonymous = false; /* anonymous requests may be evicted */
			return true;
		}
		if (verdict == SIGNATURE_NEEDS_BODY && is_early_check)
			return true;
		/* Remember the most informative refusal, which is the greatest verdict. */
		if (i == 0 || verdict > best_refusal) {
			best_refusal = verdict;
			reason = err;
		}
	}
	(void)err_set(&detail, 0, "%s: %s", route->method, reason.text);
	delivery_log_reject(&l->context.log, http_peer_address(request), DELIVERY_UNAUTHENTICATED,
			    detail.text);
	delivery_reply_line(request, best_refusal == SIGNATURE_BAD_HEADER ? 400 : 401, reason.text);
	return false;
}

/* Fill in the caller, the ID and the event of an authenticated delivery. */
static void describe_delivery(const struct http_request *request, const struct hook_sender *sender,
			      struct hook_delivery *d)
{
	const struct address *address = http_peer_address(request);
	const struct span id = sender->delivery.id, event = sender->delivery.event;

	assert(address != NULL); /* the server has accepted the connection itself */
	d->caller = (struct caller){
		.kind = CALLER_WEBHOOK,
		.source = address_is_loopback(address) ? 0 : address_network(address),
		.address = *address,
	};
	(void)snprintf(d->caller.name, sizeof(d->caller.name), "webhook:%s",
		       signature_scheme_name(sender->scheme));
	(void)snprintf(d->caller.credential, sizeof(d->caller.credential), "%s", sender->secret_id);
	/* If other deliveries may have the same ID, add a hash of the event and the body. */
	if (sender->delivery.is_id_shared)
		(void)snprintf(d->id, sizeof(d->id), "%016" PRIx64 "-%.*s",
			       xxh3(request->body, xxh3(event, 0)), (int)id.len, id.data);
	else
		(void)snprintf(d->id, sizeof(d->id), "%.*s", (int)id.len,
			       id.len == 0 ? "" : id.data);
	(void)snprintf(d->event, sizeof(d->event), "%.*s", (int)event.len,
		       event.len == 0 ? "" : event.data);
}

/* --- Callbacks of the HTTP server. */

static bool screen(void *arg, struct http_request *request)
{
	const struct hook_route *route = find_route(arg, request);

	return route != NULL && authenticate(arg, request, route, NULL);
}

static void on_request(void *arg, struct http_request *request)
{
	struct hook_listener *l = arg;
	const struct hook_route *route;
	const struct method *m;
	struct hook_sender sender;
	struct hook_delivery d;

	request->is_anonymous = true; /* until authenticate accepts it */
	route = find_route(l, request);
	if (route == NULL || !authenticate(l, request, route, &sender))
		return;
	describe_delivery(request, &sender, &d);
	(void)snprintf(d.method, sizeof(d.method), "%s", route->method);
	m = methods_find(l->config.methods, span_str(route->method));
	assert(m != NULL); /* routes and methods are replaced together */
	delivery_serve(&l->context, request, &d, sender.scheme, m);
}

static void on_too_large(void *arg, struct http_request *request)
{
	static const char reason[] = "the body is larger than 25 MiB";
	struct hook_listener *l = arg;

	delivery_log_reject(&l->context.log, http_peer_address(request), DELIVERY_TOO_LARGE,
			    reason);
	delivery_reply_line(request, 413, reason);
}

static void on_accept_failure(void *arg, int error)
{
	struct err err;

	(void)arg; /* the log is global */
	(void)err_set_errno(&err, error);
	log_warning_cause(&err, "cannot accept webhook connections for now");
}

/* --- Public interface. */

static struct http_server *new_http_server(struct hook_listener *l)
{
	/* Webhooks get a quarter of the default limit, so at most an eighth of the descriptors. */
	uint32_t share = http_default_connections_max() / 4 + 1;

	return http_server_new(&(struct http_server_config){
		.loop = l->config.loop,
		.handler = on_request,
		.on_too_large = on_too_large,
		.screen = screen, /* checks the headers before the body is read */
		.arg = l,
		.on_warning = on_accept_failure,
		.on_full = audit_connection_limit,
		.full_arg = l->config.audit,
		.on_tls_failure = audit_tls_failure,
		.tls_failure_arg = l->config.audit,
		.on_refused_origin = audit_refused_origin,
		.origin_arg = l->config.audit,
		.origins = l->config.origins,
		.accepts_any_host = true,
		.connections_max = share < HOOK_CONNECTIONS_MAX ? share : HOOK_CONNECTIONS_MAX,
		.body_bytes_max = HOOK_BODY_BYTES_MAX,
		.idle_ms = HOOK_REQUEST_MS,
		.stall_ms = HOOK_STALL_MS,
		.request_ms = HOOK_REQUEST_MS,
	});
}

int hook_listener_open(struct hook_listener **out, const char *address,
		       const struct hook_listener_config *config, struct err *err)
{
	struct address_list list = { .count = 0 }, bound = { .count = 0 };
	char text[ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES];
	struct hook_listener *l = mem_zalloc(1, sizeof(*l));
	int r = address_resolve(span_str(address), &list, err);

	l->config = *config;
	l->context =
		(struct delivery_context){ .loop = config->loop,
					   .jobs = config->jobs,
					   .log = { .log = config->log, .audit = config->audit } };
	l->http = new_http_server(l);
	if (r == 0)
		r = http_server_listen(l->http, &list, &bound, err);
	if (r < 0) {
		hook_listener_free(l);
		return r;
	}
	l->is_loopback = true;
	for (size_t i = 0; i < bound.count; i++)
		l->is_loopback = l->is_loopback && address_is_loopback(&bound.all[i]);
	DAEMON_LOG(config->log, INFO, "webhook", "listening", "address",
		   address_list_text(&bound, text));
	*out = l;
	return 0;
}

void hook_listener_free(struct hook_listener *l)
{
	if (l == NULL)
		return;
	http_server_free(l->http);
	hook_routes_release(&l->routes);
	tls_credentials_free(l->tls);
	mem_free(l);
}

void hook_listener_adopt(struct hook_listener *l, struct hook_routes *routes,
			 struct tls_credentials **tls)
{
	const bool allows_plaintext = false;

	hook_routes_release(&l->routes);
	l->routes = *routes;
	*routes = (struct hook_routes){ .first = NULL };
	http_server_set_tls(l->http, *tls, allows_plaintext);
	tls_credentials_free(l->tls);
	l->tls = *tls;
	*tls = NULL;
	if (l->routes.first == NULL)
		log_warning("--hook-listen has no effect, because no method has a webhook");
	/* Unlike a signature, a token is the secret itself, so it needs TLS on a network. */
	for (const struct hook_route *route = l->routes.first; route != NULL; route = route->next)
		if (route->has_token && l->tls == NULL && !l->is_loopback)
			log_warning_hint(
				LOG_TEXT(
					"method %s: the token of its webhook is sent in plain text",
					route->method),
				"set hook-tls-cert");
}

bool hook_listener_has_secret(const struct hook_listener *l, const char *method, const char *id)
{
	const struct hook_route *route = hook_routes_find(&l->routes, span_str(method));

	for (size_t i = 0; route != NULL && i < route->secret_count; i++)
		if (strcmp(route->secrets[i].id, id) == 0)
			return true;
	return false;
}

void hook_listener_drain(struct hook_listener *l)
{
	http_server_drain(l->http);
}

size_t hook_listener_connections(const struct hook_listener *l)
{
	return http_server_connections(l->http);
}

bool hook_listener_is_responding(const struct hook_listener *l)
{
	return http_server_waiting(l->http) > 0;
}

const char *hook_listener_why_not_ready(const struct hook_listener *l)
{
	if (l->tls == NULL || tls_credentials_why_expired(tls_credentials_expiry(l->tls)) == NULL)
		return NULL;
	return "the certificate of the webhook listener has expired";
}

void hook_listener_write_metrics(const struct hook_listener *l, struct metrics_writer *w)
{
	delivery_log_write_metrics(&l->context.log, w);
	metrics_begin(w, "webhook_tls_expiry_timestamp_seconds", METRICS_GAUGE,
		      "When the certificate of the webhook listener expires.");
	if (l->tls != NULL)
		metrics_sample(w, NULL, 0, tls_credentials_expiry(l->tls).cert_s);
}
