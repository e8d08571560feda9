/*
 * Sends the HTTP requests of a `kubernetes:` store to the API server, and classifies the responses.
 *
 * A GET never has the resourceVersion parameter, because that parameter would let the server
 * respond from a stale cache. The bearer token is read from its file for each request, because the
 * kubelet rotates it. net/http/http_client follows no redirect and uses no proxy, so the token
 * reaches only the chosen server.
 */
#include "client/kubernetes/kube_api.h"

#include <errno.h>
#include <poll.h>

#include "base/mem.h"
#include "base/url.h"
#include "cli/trace.h"
#include "client/kubernetes/kube_json.h"
#include "client/kubernetes/kube_pod.h"
#include "net/http/http_client.h"
#include "os/clock.h"
#include "os/fs/key_file.h"
#include "os/random.h"

#include "base/banned.h"

#define LEASE_RULE "apiGroups: [coordination.k8s.io], resources: [leases]"
#define MANAGER "?fieldManager=holdfast"

enum kube_method {
	METHOD_GET,
	METHOD_POST,
	METHOD_PATCH,
	METHOD_COUNT
};

static const char *const method_names[METHOD_COUNT] = { "GET", "POST", "PATCH" };

struct kube_api {
	struct kube_transport transport;
	struct arena arena; /* owns the strings, except those of tls */
	struct kube_url url;
	const char *targets[METHOD_COUNT];
	struct tls_options tls;
	struct buf authorization;
	struct http_client *client; /* NULL while disconnected */
};

struct exchange {
	const struct kube_api *api;
	enum kube_method method;
	struct kube_object *out;
	struct err *err;
	bool is_done;
	enum kube_result result;
};

static struct kube_api *as_api(struct kube_transport *t)
{
	return (struct kube_api *)t;
}

/* --- Responses. */

/* Return the result of a request that the server may have executed. */
static enum kube_result unanswered(const struct exchange *exchange)
{
	return exchange->method == METHOD_GET ? KUBE_UNAVAILABLE : KUBE_UNKNOWN;
}

/* Return whether the client sends neither a token nor a certificate to an https:// server. */
static bool lacks_credentials(const struct kube_api *api)
{
	return api->url.token_file == NULL && api->tls.cert == NULL &&
	       url_scheme(api->url.server) == URL_HTTPS;
}

/* Convert the HTTP status of a failure to a result, and add a hint if access was denied. */
static enum kube_result classify_failure(const struct exchange *exchange, unsigned status)
{
	const struct kube_url *url = &exchange->api->url;

	if ((status == 401 || status == 403) && lacks_credentials(exchange->api))
		err_hint(exchange->err, 0, "add token_file=PATH to the URL, or use --tls-cert");
	else if (status == 401)
		err_hint(exchange->err, 0,
			 "check that the credentials are for this cluster, and have not expired");
	else if (status == 403)
		err_hint(exchange->err, 0,
			 "bind the account to a Role in namespace %s with rules: "
			 "[{" LEASE_RULE ", resourceNames: [%s], verbs: [get, patch]}, "
			 "{" LEASE_RULE ", verbs: [create]}]",
			 url->kube_namespace, url->name);
	switch (status) {
	case 401:
	case 403:
		return KUBE_DENIED;
	case 404: /* for a patch: the Lease was deleted after it was read */
	case 422: /* a test of the patch failed */
		return exchange->method == METHOD_PATCH ? KUBE_CONFLICT : KUBE_UNUSABLE;
	case 409: /* another write has created or changed the Lease first */
		return exchange->method == METHOD_GET ? KUBE_UNUSABLE : KUBE_CONFLICT;
	case 429:
		return KUBE_THROTTLED;
	default:
		/* After a server error or a timeout, the request may have been executed. */
		return status >= 500 || status == 408 ? unanswered(exchange) : KUBE_UNUSABLE;
	}
}

/*
 * Classify a response. It is KUBE_DONE if it has a valid date, and either holds the store's Lease
 * or shows that the Lease does not exist.
 */
static enum kube_result classify(const struct exchange *exchange, const struct http_answer *answer,
				 const struct kube_json *body)
{
	/*
	 * Only the API server's own Status about this name shows that the Lease is missing. The 404
	 * of a proxy or of a wrong path must not make every lock look free.
	 */
	bool is_missing = exchange->method == METHOD_GET && answer->status == 404 &&
			  body->kind == KUBE_JSON_STATUS && body->object.uid.len == 0 &&
			  span_equal(body->subject, span_str(exchange->api->url.name));

	if (answer->status / 100 != 2 && !is_missing) {
		err_set(exchange->err, 0, "HTTP status %u%s%.*s", answer->status,
			body->message.len > 0 ? ": " : "", (int)body->message.len,
			body->message.data);
		return classify_failure(exchange, answer->status);
	}
	if (body->kind == KUBE_JSON_FOREIGN_LEASE)
		err_set_hinted(exchange->err, 0, "the Lease belongs to another program",
			       "choose an unused name with --store kubernetes:NAME");
	else if (body->kind != KUBE_JSON_LEASE && !is_missing)
		err_set(exchange->err, 0, "the response of %s is not a Lease",
			exchange->api->url.server);
	else if (answer->date_s == 0)
		err_set(exchange->err, 0, "the response of %s has no valid Date header",
			exchange->api->url.server);
	else
		return KUBE_DONE;
	/* The server reported success, so a write may have been applied. */
	return exchange->method == METHOD_GET ? KUBE_UNUSABLE : KUBE_UNKNOWN;
}

/* Set exchange->result from the HTTP outcome, and after a success replace *exchange->out. */
static void on_done(void *arg, const struct http_answer *answer)
{
	struct exchange *exchange = arg;
	struct kube_json body;

	TRACE("kubernetes-response method=%s status=%u", method_names[exchange->method],
	      answer->status);
	exchange->is_done = true;
	if (answer->outcome != HTTP_ANSWERED) {
		http_answer_explain(answer, exchange->err);
		err_wrap(exchange->err, 0, "%s", exchange->api->url.server);
		/* A write that was sent but not answered is in doubt. */
		if (answer->outcome == HTTP_UNKNOWN && exchange->method != METHOD_GET)
			exchange->result = KUBE_UNKNOWN;
		else
			exchange->result = answer->is_denied ? KUBE_DENIED : KUBE_UNAVAILABLE;
		return;
	}
	kube_json_parse(&body, answer->body);
	exchange->result = classify(exchange, answer, &body);
	if (exchange->result != KUBE_DONE) {
		arena_release(&body.object.arena);
		return;
	}
	arena_release(&exchange->out->arena);
	*exchange->out = body.object;
	exchange->out->date_s = answer->date_s;
}

/* --- Requests. */

static void disconnect(struct kube_transport *t, bool is_inherited)
{
	struct kube_api *api = as_api(t);

	if (is_inherited)
		http_client_free_inherited(api->client);
	else
		http_client_free(api->client);
	api->client = NULL;
}

/* Read the current token, and create the client if there is none. */
static int prepare(struct kube_api *api, struct err *err)
{
	int r = 0;

	buf_reset(&api->authorization);
	if (api->url.token_file != NULL)
		r = kube_pod_authorization(api->url.token_file, &api->authorization, err);
	if (r < 0 || api->client != NULL)
		return r;
	r = http_client_open(&api->client, err);
	if (r == 0)
		r = http_client_set_tls(api->client, &api->tls, err);
	if (r < 0)
		disconnect(&api->transport, false);
	return r;
}

/* Send the HTTP request, and wait until on_done has set its result or wake_fd is readable. */
static enum kube_result perform(struct exchange *exchange, const struct http_call *call,
				int wake_fd)
{
	struct http_client *client = exchange->api->client;
	struct http_exchange *pending = http_client_start(client, call);
	int r = 0;

	http_client_wake_on(client, wake_fd);
	while (!exchange->is_done && r == 0)
		r = http_client_run(client, UINT64_MAX);
	http_client_wake_on(client, -1);
	if (exchange->is_done)
		return exchange->result;
	http_client_cancel(client, pending);
	if (r < 0)
		err_set_errno(exchange->err, r);
	else
		err_set(exchange->err, 0, "interrupted");
	return unanswered(exchange);
}

/*
 * Read the Lease if change is NULL. Otherwise create it (POST) or change it (PATCH). After a
 * success, *out is the current object.
 */
static enum kube_result request(struct kube_transport *t, const struct database_call *call,
				const struct kube_write *change, struct kube_object *out,
				struct err *err)
{
	struct kube_api *api = as_api(t);
	struct exchange exchange = { .api = api, .method = METHOD_GET, .out = out, .err = err };
	struct http_call http = { .is_repeatable = change == NULL,
				  .response_max = KUBE_JSON_BYTES,
				  .on_done = on_done,
				  .arg = &exchange };
	struct buf body = BUF_INIT(SIZE_MAX / 2);
	enum kube_result result;
	uint64_t start_ms;

	/* This worked when the store was opened, so a token or TLS file is being replaced. */
	if (prepare(api, err) < 0)
		return KUBE_UNAVAILABLE;
	start_ms = clock_now_ms();
	if (start_ms >= call->deadline_ms) {
		err_set(err, 0, "timed out");
		return KUBE_UNAVAILABLE;
	}
	if (change != NULL) {
		/* An object without a uid does not exist yet. */
		exchange.method = change->base->uid.len == 0 ? METHOD_POST : METHOD_PATCH;
		kube_json_write(change, api->url.name, &body);
		http.body = buf_span(&body);
	}
	http.url = api->targets[exchange.method];
	http.is_patch = exchange.method == METHOD_PATCH;
	http.authorization = api->url.token_file != NULL ? api->authorization.data : NULL;
	http.timeout_ms = call->deadline_ms - start_ms;
	result = perform(&exchange, &http, call->wake_fd);
	buf_release(&body);
	return result;
}

/* --- Clocks and random numbers. */

static uint64_t now_ms(struct kube_transport *t)
{
	(void)t;
	return clock_now_ms();
}

static uint64_t wall_ms(struct kube_transport *t)
{
	(void)t;
	return clock_wall_ms();
}

static uint64_t random_bits(struct kube_transport *t)
{
	uint64_t bits;

	(void)t;
	random_fill(&bits, sizeof(bits));
	return bits;
}

static bool pause_until(struct kube_transport *t, const struct database_call *call,
			uint64_t until_ms)
{
	struct pollfd wake = { .fd = call->wake_fd, .events = POLLIN };

	for (uint64_t at_ms = now_ms(t); at_ms < until_ms; at_ms = now_ms(t))
		if (poll(&wake, 1, until_ms - at_ms > 1000 ? 1000 : (int)(until_ms - at_ms)) > 0)
			return false;
	return poll(&wake, 1, 0) <= 0;
}

/* --- Setup and cleanup. */

static void end(struct kube_transport *t)
{
	struct kube_api *api = as_api(t);

	http_client_free(api->client);
	tls_options_release(&api->tls);
	buf_release(&api->authorization);
	arena_release(&api->arena);
	mem_free(api);
}

static const struct kube_transport_ops ops = {
	.request = request,
	.now_ms = now_ms,
	.wall_ms = wall_ms,
	.random_bits = random_bits,
	.pause = pause_until,
	.disconnect = disconnect,
	.end = end,
};

static void set_names(struct kube_api *api)
{
	const struct kube_url *url = &api->url;
	struct arena *a = &api->arena;
	const char *base = arena_join(a, url->server, "/apis/coordination.k8s.io/v1/namespaces/",
				      url->kube_namespace);

	api->targets[METHOD_GET] = arena_join(a, base, "/leases/", url->name);
	api->targets[METHOD_POST] = arena_join(a, base, "/leases", MANAGER);
	api->targets[METHOD_PATCH] = arena_join(a, api->targets[METHOD_GET], MANAGER, "");
	api->transport.name = arena_join(a, KUBE_URL_SCHEME, url->name, "");
}

int kube_api_open(struct kube_transport **out, const char *url, struct tls_options tls,
		  struct err *err)
{
	struct kube_api *api = mem_zalloc(1, sizeof(*api));
	int r = kube_url_parse(&api->url, span_str(url), &api->arena, err);

	api->transport.ops = &ops;
	buf_init(&api->authorization, LIMIT_KEY_FILE_BYTES);
	if (r == 0)
		r = kube_pod_complete(&api->url, &tls, &api->arena, err);
	if (r == 0 && url_scheme(api->url.server) == URL_HTTP && tls_options_is_specified(tls))
		r = err_set(err, -EINVAL, "TLS options require an https:// server, not http://");
	api->tls = tls_options_copy(tls);
	if (r == 0)
		r = prepare(api, err);
	if (r < 0) {
		end(&api->transport);
		return r;
	}
	set_names(api);
	*out = &api->transport;
	return 0;
}
