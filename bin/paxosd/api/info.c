/*
 * Serves the HTTP GET endpoints for monitoring paxosd: the API version, the member's health, and
 * Prometheus metrics.
 *
 * The metrics count each request, even a JSON request, under the name of the corresponding gRPC
 * method, as etcd does.
 */
#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/json/json_write.h"
#include "daemon/metrics.h"
#include "daemon/metrics_routes.h"
#include "net/http/http_server.h"
#include "os/clock.h"
#include "bin/paxosd/api/call.h"
#include "bin/paxosd/api/queue.h"
#include "bin/paxosd/transport/json.h"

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
	CODE_COUNT = ARRAY_COUNT(code_names)
};

struct api_method_stats {
	uint64_t started, handled[CODE_COUNT];
	struct metrics_histogram durations; /* empty for streams */
};

/* --- The checks, from which every report of this member's health is derived */

/* The routes that include a check. */
enum {
	IN_LIVEZ = 1 << 0,
	IN_READYZ = 1 << 1,
	IN_HEALTH = 1 << 2, /* /health, and through api_problem also paxosctl health */
	IN_LOCAL_HEALTH = 1 << 3 /* /health?serializable=true, which liveness probes use */
};

enum {
	CHECK_COUNT = 9
};

struct check {
	const char *name; /* as in etcd, if etcd has the check */
	unsigned routes;
	bool has_failed;
	const char *reason; /* of a failure */
};

static bool is_named_corrupt(const struct replica_status *s)
{
	for (size_t i = 0; i < CORE_MEMBERS_MAX; i++)
		if (s->corrupt[i] == s->self)
			return true;
	return false;
}

/* Return why the process cannot serve clients, for example during shutdown, or NULL. */
static const char *why_not_serving(const struct api *api)
{
	const struct metrics_source *process = api->config.metrics;

	if (process == NULL || process->why_not_ready == NULL)
		return NULL;
	return process->why_not_ready(process->arg);
}

/*
 * Run all health checks. Each row of the table has a name, the endpoints that include the check,
 * whether it has failed, and the reason for a failure.
 *
 * A full store or disk does not affect readiness, because clients must be able to delete keys. A
 * known leader implies a quorum, because a leader without one steps down; /health confirms that
 * with a read.
 */
static void list_checks(const struct api *api, const struct replica_status *status,
			struct check out[static CHECK_COUNT])
{
	const char *not_serving = why_not_serving(api);
	const struct cluster_member *self = cluster_members_find(status->members, status->self);
	const struct check checks[] = {
		/* no_space and corrupt list the members with that alarm, padded with 0. */
		{ "NOSPACE", IN_HEALTH | IN_LOCAL_HEALTH, status->no_space[0] != 0,
		  "ALARM NOSPACE" },
		{ "CORRUPT", IN_HEALTH | IN_LOCAL_HEALTH, status->corrupt[0] != 0,
		  "ALARM CORRUPT" },
		{ "serving", IN_READYZ | IN_HEALTH, not_serving != NULL, not_serving },
		{ "disk_sync", IN_READYZ | IN_HEALTH, status->is_disk_stalled,
		  "the disk is stalled" },
		{ "disk_space", IN_HEALTH, status->is_disk_nearly_full, "the disk is nearly full" },
		/* This never fails, because a local read needs only memory. */
		{ "serializable_read", IN_LIVEZ | IN_READYZ, false, NULL },
		{ "linearizable_read", IN_READYZ,
		  status->leader == 0 || replica_is_cut_off(api->replica),
		  status->leader == 0 ? "no leader" : "catching up with the leader" },
		{ "non_learner", IN_READYZ | IN_HEALTH, self != NULL && self->role == CORE_LEARNER,
		  "the member is a learner" },
		{ "data_corruption", IN_READYZ, is_named_corrupt(status),
		  "the store may be corrupt" },
	};

	static_assert(sizeof(checks) == CHECK_COUNT * sizeof(checks[0]), "CHECK_COUNT is wrong");
	memcpy(out, checks, sizeof(checks));
}

/* Return whether the query has a parameter that consists of prefix and value. */
static bool has_parameter(struct span query, const char *prefix, const char *value)
{
	struct span parameter;

	while (query.len > 0 && span_cut(&query, '&', &parameter))
		if (span_starts(parameter, span_str(prefix)) &&
		    span_equal(span_from(parameter, strlen(prefix)), span_str(value)))
			return true;
	return false;
}

/* Run the checks of the routes, except those that the query excludes. Return their number. */
static size_t run_checks(const struct api *api, unsigned routes, struct span query,
			 struct check checks[static CHECK_COUNT])
{
	struct replica_status status;
	size_t count = 0;

	replica_status(api->replica, &status);
	list_checks(api, &status, checks);
	for (size_t i = 0; i < CHECK_COUNT; i++)
		if ((checks[i].routes & routes) != 0 &&
		    !has_parameter(query, "exclude=", checks[i].name))
			checks[count++] = checks[i];
	return count;
}

/* Return the reason for the first failure, or "". */
static const char *first_failure(const struct check *checks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (checks[i].has_failed)
			return checks[i].reason;
	return "";
}

const char *api_problem(const struct api *api)
{
	struct check checks[CHECK_COUNT];
	size_t count = run_checks(api, IN_HEALTH, SPAN_LITERAL(""), checks);

	return first_failure(checks, count);
}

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

/*
 * Write the count of completed requests for each method and gRPC status code. There are more than
 * 700 combinations, so write only OK and the codes that have occurred.
 */
static void write_handled(const struct api *api, struct metrics_writer *w)
{
	struct metrics_label labels[4]; /* the code, and three labels for the method */
	size_t count;
	const struct api_route *routes = api_routes(&count);

	metrics_begin(w, "grpc_server_handled_total", METRICS_COUNTER, "Completed requests.");
	for (size_t i = 0; i < count; i++) {
		set_method_labels(&routes[i], labels + 1);
		for (size_t code = 0; code < CODE_COUNT; code++) {
			labels[0] = (struct metrics_label){ "grpc_code", code_names[code] };
			if (code == API_OK || api->stats[i].handled[code] > 0)
				metrics_sample(w, labels, ARRAY_COUNT(labels),
					       api->stats[i].handled[code]);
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

static void write_checks(const struct api *api, struct metrics_writer *w)
{
	struct check checks[CHECK_COUNT];
	size_t count = run_checks(api, IN_READYZ | IN_HEALTH, SPAN_LITERAL(""), checks);

	metrics_begin(w, "check_failed", METRICS_GAUGE, "Whether this health check fails.");
	for (size_t i = 0; i < count; i++)
		metrics_sample(w, &(struct metrics_label){ "check", checks[i].name }, 1,
			       checks[i].has_failed);
}

void api_write_metrics(const struct api *api, struct metrics_writer *w)
{
	uint64_t waiter_count = 0;

	for (const struct api_waiter *at = api->waiters; at != NULL; at = at->next)
		waiter_count++;
	write_started(api, w);
	write_handled(api, w);
	write_durations(api, w);
	write_checks(api, w);
	metrics_gauge(w, "watches", "Number of open watches.", api->watch_count);
	metrics_gauge(w, "lock_waiters", "Lock and campaign requests that wait for their turn.",
		      waiter_count);
}

/* --- Routes */

/*
 * Return the reason why the member is unhealthy, in the words of etcd, or "" if it is healthy.
 * result is that of the linearizable read with which /health tests the quorum.
 */
static const char *health_reason(const struct api *api, struct span query,
				 enum replica_result result)
{
	unsigned route =
		has_parameter(query, "serializable=", "true") ? IN_LOCAL_HEALTH : IN_HEALTH;
	struct check checks[CHECK_COUNT];
	size_t count = run_checks(api, route, query, checks);
	const char *reason = first_failure(checks, count);
	struct replica_status status;

	if (reason[0] != '\0' || result == REPLICA_DONE)
		return reason;
	/* The local checks have passed, but the read has failed. */
	replica_status(api->replica, &status);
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
	struct buf body = BUF_INIT(LIMIT_ERR_BYTES);
	struct json_write j = json_writer(&body, JSON_STYLE_GO);

	(void)reply;
	json_begin_object(&j, NULL);
	json_text(&j, "health", span_str(is_healthy ? "true" : "false"));
	json_text(&j, "reason", span_str(reason));
	json_end_object(&j);
	api_json_reply_text(call->request, is_healthy ? 200 : 503, buf_span(&body));
	buf_release(&body);
	api_end(call);
}

static void check_health(struct api *api, struct http_request *request)
{
	struct api_call *call = api_start(api, api_json_request(request, &api->body), NULL);

	if (has_parameter(api_keep(call, request->query), "serializable=", "true"))
		on_health(call, REPLICA_DONE, NULL);
	else
		replica_read(api->replica, api_timeout(call), on_health, call);
}

/* Respond to /livez or /readyz. With the parameter "verbose", list the checks as etcd does. */
static void reply_checks(struct http_request *request, const struct check *checks, size_t count)
{
	const char *reason = first_failure(checks, count);
	bool is_verbose = has_parameter(request->query, "verbose", "") ||
			  has_parameter(request->query, "verbose=", "true");
	struct buf body = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	for (size_t i = 0; is_verbose && i < count; i++)
		if (checks[i].has_failed)
			buf_addf(&body, "[-]%s failed: %s\n", checks[i].name, checks[i].reason);
		else
			buf_addf(&body, "[+]%s ok\n", checks[i].name);
	if (reason[0] == '\0')
		buf_add_str(&body, "ok\n");
	else
		buf_addf(&body, "not ready: %s\n", reason);
	http_reply(request, reason[0] == '\0' ? 200 : 503, plain_text, buf_span(&body));
	buf_release(&body);
}

/* Respond with status 405 and return false, unless the method is GET or HEAD. */
static bool accept_method(struct http_request *request)
{
	if (span_equal(request->method, SPAN_LITERAL("GET")) ||
	    span_equal(request->method, SPAN_LITERAL("HEAD")))
		return true;
	request->headers = "Allow: GET, HEAD\r\n";
	http_reply(request, 405, plain_text, SPAN_LITERAL("Method Not Allowed\n"));
	return false;
}

/*
 * Serve base_path, such as /readyz, which reports all its checks, or base_path/CHECK, which reports
 * only the named one. route is the IN_* flag that selects the checks of base_path. Return false,
 * without responding, for any other path.
 */
static bool serve_route(const struct api *api, struct http_request *request, struct span base_path,
			unsigned route)
{
	struct check checks[CHECK_COUNT];
	size_t first = 0, count;
	struct span suffix;

	if (!span_starts(request->path, base_path))
		return false;
	suffix = span_from(request->path, base_path.len);
	count = run_checks(api, route, request->query, checks);
	if (suffix.len > 0) {
		/* Select the check whose name follows the slash. */
		while (first < count &&
		       !span_equal(span_from(suffix, 1), span_str(checks[first].name)))
			first++;
		if (suffix.data[0] != '/' || first == count)
			return false;
		count = 1;
	}
	if (accept_method(request))
		reply_checks(request, checks + first, count);
	return true;
}

bool api_serve_checks(struct api *api, struct http_request *request)
{
	if (span_equal(request->path, SPAN_LITERAL("/health"))) {
		if (accept_method(request))
			check_health(api, request);
		return true;
	}
	return serve_route(api, request, SPAN_LITERAL("/livez"), IN_LIVEZ) ||
	       serve_route(api, request, SPAN_LITERAL("/readyz"), IN_READYZ);
}

bool api_info(struct api *api, struct http_request *request)
{
	if (span_equal(request->path, SPAN_LITERAL("/version"))) {
		if (accept_method(request))
			http_reply(request, 200, "application/json",
				   span_of(version, sizeof(version) - 1));
		return true;
	}
	if (api_serve_checks(api, request))
		return true;
	return api->config.metrics != NULL && metrics_respond(api->config.metrics, request);
}
