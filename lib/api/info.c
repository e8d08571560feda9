/*
 * The GET routes for monitoring: the API version, the member's health, and Prometheus metrics.
 *
 * Requests are counted under the names of etcd's gRPC methods, as etcd does for its JSON gateway.
 */
#include "api/call.h"
#include "api/queue.h"
#include "api/transport/json.h"
#include "base/assert.h"
#include "base/mem.h"
#include "daemon/metrics.h"
#include "daemon/metrics_routes.h"
#include "net/http/http_server.h"
#include "os/clock.h"

#include "base/banned.h"

/* The response to /version; see API_VERSION. */
static const char version[] = "{\"etcdserver\":\"" API_VERSION "\",\"etcdcluster\":\"" API_SERIES
			      "\",\"storage\":\"" API_SERIES "\"}";

static const char plain_text[] = "text/plain; charset=utf-8";

static const char *const shape_names[] = {
	[API_UNARY] = "unary",
	[API_SERVER_STREAM] = "server_stream",
	[API_BIDI_STREAM] = "bidi_stream",
};

/* The gRPC status codes, by number. */
static const char *const code_names[] = {
	"OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
	"NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
	"Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
	"DataLoss", "Unauthenticated"
};

enum {
	CODE_COUNT = sizeof(code_names) / sizeof(code_names[0])
};

struct api_method_stats {
	uint64_t started, handled[CODE_COUNT];
	struct metrics_histogram durations; /* empty for streams */
};

/* --- Metrics */

void api_info_open(struct api *api)
{
	size_t count;

	(void)api_routes(&count);
	api->stats = mem_zalloc(count, sizeof(*api->stats));
}

static struct api_method_stats *stats_of(const struct api_call *call)
{
	size_t count;

	return &call->api->stats[call->route - api_routes(&count)];
}

void api_count_start(const struct api_call *call)
{
	stats_of(call)->started++;
}

void api_count_end(const struct api_call *call)
{
	struct api_method_stats *stats = stats_of(call);
	size_t code = call->code;

	assert(code < CODE_COUNT);
	stats->handled[code]++;
	if (call->route->shape == API_UNARY)
		metrics_observe(&stats->durations, clock_now_us() - call->start_us);
}

static void set_method_labels(const struct api_route *route, struct metrics_label labels[static 3])
{
	labels[0] = (struct metrics_label){ "grpc_method", route->method };
	labels[1] = (struct metrics_label){ "grpc_service", route->service };
	labels[2] = (struct metrics_label){ "grpc_type", shape_names[route->shape] };
}

static void write_started(const struct api *api, struct metrics_writer *w)
{
	struct metrics_label labels[3];
	size_t count;
	const struct api_route *routes = api_routes(&count);

	metrics_begin(w, "grpc_server_started_total", METRICS_COUNTER, "Received requests.");
	for (size_t i = 0; i < count; i++) {
		set_method_labels(&routes[i], labels);
		metrics_sample(w, labels, 3, api->stats[i].started);
	}
}

/* Of the more than 700 combinations of method and code, write OK and those that have occurred. */
static void write_handled(const struct api *api, struct metrics_writer *w)
{
	struct metrics_label labels[4];
	size_t count;
	const struct api_route *routes = api_routes(&count);

	metrics_begin(w, "grpc_server_handled_total", METRICS_COUNTER, "Completed requests.");
	for (size_t i = 0; i < count; i++) {
		set_method_labels(&routes[i], labels + 1);
		for (size_t code = 0; code < CODE_COUNT; code++) {
			labels[0] = (struct metrics_label){ "grpc_code", code_names[code] };
			if (code == API_OK || api->stats[i].handled[code] > 0)
				metrics_sample(w, labels, 4, api->stats[i].handled[code]);
		}
	}
}

static void write_durations(const struct api *api, struct metrics_writer *w)
{
	struct metrics_label labels[3];
	size_t count;
	const struct api_route *routes = api_routes(&count);

	metrics_begin(w, "grpc_server_handling_seconds", METRICS_HISTOGRAM,
		      "Time from receiving a request until responding to it.");
	for (size_t i = 0; i < count; i++) {
		set_method_labels(&routes[i], labels);
		if (metrics_histogram_count(&api->stats[i].durations) > 0)
			metrics_histogram_sample(w, labels, 3, &api->stats[i].durations);
	}
}

void api_write_metrics(const struct api *api, struct metrics_writer *w)
{
	uint64_t waiter_count = 0;

	for (const struct api_waiter *at = api->waiters; at != NULL; at = at->next)
		waiter_count++;
	write_started(api, w);
	write_handled(api, w);
	write_durations(api, w);
	metrics_gauge(w, "watches", "Number of open watches.", api->watch_count);
	metrics_gauge(w, "lock_waiters", "Lock and campaign requests that wait for their turn.",
		      waiter_count);
}

/* --- Routes */

static bool has_parameter(struct span query, const char *wanted)
{
	struct span parameter;

	while (query.len > 0 && span_cut(&query, '&', &parameter))
		if (span_equal(parameter, span_str(wanted)))
			return true;
	return false;
}

/* Return the reason why the member is unhealthy, in the words of etcd, or "" if it is healthy. */
static const char *health_reason(const struct api *api, struct span query,
				 enum replica_result result)
{
	struct replica_status status;

	replica_status(api->replica, &status);
	if (status.no_space[0] != 0 && !has_parameter(query, "exclude=NOSPACE"))
		return "ALARM NOSPACE";
	if (status.corrupt[0] != 0 && !has_parameter(query, "exclude=CORRUPT"))
		return "ALARM CORRUPT";
	if (result == REPLICA_DONE)
		return "";
	if (result == REPLICA_NO_LEADER || status.leader == 0)
		return "RAFT NO LEADER";
	return result == REPLICA_BUSY ? "RANGE ERROR:etcdserver: too many requests"
				      : "RANGE ERROR:etcdserver: request timed out";
}

/* Respond to /health. call->kept is the query string. */
static void on_health(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	const char *reason = health_reason(call->api, span_str(call->kept), result);
	bool is_healthy = reason[0] == '\0';
	char text[100];

	(void)reply;
	(void)snprintf(text, sizeof(text), "{\"health\":\"%s\",\"reason\":\"%s\"}",
		       is_healthy ? "true" : "false", reason);
	api_json_reply_text(call->request, is_healthy ? 200 : 503, span_str(text));
	api_end(call);
}

static void check_health(struct api *api, struct http_request *request)
{
	struct api_call *call = api_start(api, api_json_request(request, &api->body), NULL);

	if (has_parameter(api_keep(call, request->query), "serializable=true"))
		on_health(call, REPLICA_DONE, NULL);
	else
		replica_read(api->replica, api_timeout(call), on_health, call);
}

bool api_info(struct api *api, struct http_request *request)
{
	bool is_version = span_equal(request->path, SPAN_LITERAL("/version"));

	if (!is_version && !span_equal(request->path, SPAN_LITERAL("/health")))
		return api->config.metrics != NULL && metrics_respond(api->config.metrics, request);
	if (!span_equal(request->method, SPAN_LITERAL("GET"))) {
		http_reply(request, 405, plain_text, SPAN_LITERAL("Method Not Allowed\n"));
	} else if (is_version) {
		http_reply(request, 200, "application/json", span_of(version, sizeof(version) - 1));
	} else {
		check_health(api, request);
	}
	return true;
}
