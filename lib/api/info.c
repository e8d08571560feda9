/*
 * The GET routes for monitoring: the API version, the member's health, and Prometheus metrics.
 *
 * Requests are counted under the names of etcd's gRPC methods, as etcd does for its JSON gateway.
 */
#include "api/call.h"
#include "api/queue.h"
#include "base/assert.h"
#include "base/mem.h"
#include "daemon/metrics.h"
#include "daemon/metrics_routes.h"
#include "os/clock.h"

#include "base/banned.h"

/* The response to /version; see API_VERSION. */
static const char version[] = "{\"etcdserver\":\"" API_VERSION "\",\"etcdcluster\":\"3.4.0\"}";

static const char plain_text[] = "text/plain; charset=utf-8";

/* One row for each route handler. The most frequent come first, because the search is linear. */
static const struct grpc_method {
	api_handler *handler;
	const char *service, *name;
	const char *stream_type; /* NULL: unary */
} methods[] = {
	{ api_put, "etcdserverpb.KV", "Put", NULL },
	{ api_range, "etcdserverpb.KV", "Range", NULL },
	{ api_txn, "etcdserverpb.KV", "Txn", NULL },
	{ api_lease_keepalive, "etcdserverpb.Lease", "LeaseKeepAlive", "bidi_stream" },
	{ api_watch, "etcdserverpb.Watch", "Watch", "bidi_stream" },
	{ api_delete_range, "etcdserverpb.KV", "DeleteRange", NULL },
	{ api_compact, "etcdserverpb.KV", "Compact", NULL },
	{ api_lease_grant, "etcdserverpb.Lease", "LeaseGrant", NULL },
	{ api_lease_revoke, "etcdserverpb.Lease", "LeaseRevoke", NULL },
	{ api_lease_timetolive, "etcdserverpb.Lease", "LeaseTimeToLive", NULL },
	{ api_lease_leases, "etcdserverpb.Lease", "LeaseLeases", NULL },
	{ api_lock, "v3lockpb.Lock", "Lock", NULL },
	{ api_unlock, "v3lockpb.Lock", "Unlock", NULL },
	{ api_campaign, "v3electionpb.Election", "Campaign", NULL },
	{ api_proclaim, "v3electionpb.Election", "Proclaim", NULL },
	{ api_leader, "v3electionpb.Election", "Leader", NULL },
	{ api_observe, "v3electionpb.Election", "Observe", "server_stream" },
	{ api_resign, "v3electionpb.Election", "Resign", NULL },
	{ api_authenticate, "etcdserverpb.Auth", "Authenticate", NULL },
	{ api_auth_enable, "etcdserverpb.Auth", "AuthEnable", NULL },
	{ api_auth_disable, "etcdserverpb.Auth", "AuthDisable", NULL },
	{ api_auth_status, "etcdserverpb.Auth", "AuthStatus", NULL },
	{ api_user_add, "etcdserverpb.Auth", "UserAdd", NULL },
	{ api_user_get, "etcdserverpb.Auth", "UserGet", NULL },
	{ api_user_list, "etcdserverpb.Auth", "UserList", NULL },
	{ api_user_delete, "etcdserverpb.Auth", "UserDelete", NULL },
	{ api_user_change_password, "etcdserverpb.Auth", "UserChangePassword", NULL },
	{ api_user_grant, "etcdserverpb.Auth", "UserGrantRole", NULL },
	{ api_user_revoke, "etcdserverpb.Auth", "UserRevokeRole", NULL },
	{ api_role_add, "etcdserverpb.Auth", "RoleAdd", NULL },
	{ api_role_get, "etcdserverpb.Auth", "RoleGet", NULL },
	{ api_role_list, "etcdserverpb.Auth", "RoleList", NULL },
	{ api_role_delete, "etcdserverpb.Auth", "RoleDelete", NULL },
	{ api_role_grant, "etcdserverpb.Auth", "RoleGrantPermission", NULL },
	{ api_role_revoke, "etcdserverpb.Auth", "RoleRevokePermission", NULL },
	{ api_member_list, "etcdserverpb.Cluster", "MemberList", NULL },
	{ api_member_add, "etcdserverpb.Cluster", "MemberAdd", NULL },
	{ api_member_remove, "etcdserverpb.Cluster", "MemberRemove", NULL },
	{ api_member_update, "etcdserverpb.Cluster", "MemberUpdate", NULL },
	{ api_member_promote, "etcdserverpb.Cluster", "MemberPromote", NULL },
	{ api_status, "etcdserverpb.Maintenance", "Status", NULL },
	{ api_snapshot, "etcdserverpb.Maintenance", "Snapshot", "server_stream" },
	{ api_move_leader, "etcdserverpb.Maintenance", "MoveLeader", NULL },
	{ api_alarm, "etcdserverpb.Maintenance", "Alarm", NULL },
	{ api_hash, "etcdserverpb.Maintenance", "Hash", NULL },
	{ api_hash_kv, "etcdserverpb.Maintenance", "HashKV", NULL },
	{ api_raise_revision, "etcdserverpb.Maintenance", "RaiseRevision", NULL },
	{ api_defragment, "etcdserverpb.Maintenance", "Defragment", NULL },
	{ api_downgrade, "etcdserverpb.Maintenance", "Downgrade", NULL },
};

/* The gRPC status codes, by number. */
static const char *const code_names[] = {
	"OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
	"NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
	"Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
	"DataLoss", "Unauthenticated"
};

enum {
	METHOD_COUNT = sizeof(methods) / sizeof(methods[0]),
	CODE_COUNT = sizeof(code_names) / sizeof(code_names[0])
};

struct api_method_stats {
	uint64_t handled[CODE_COUNT];
	struct metrics_histogram durations; /* empty for streams */
};

/* --- Metrics */

static size_t method_index(const struct api_route *route)
{
	size_t i = 0;

	while (methods[i].handler != route->handler) {
		i++;
		assert(i < METHOD_COUNT);
	}
	return i;
}

void api_info_open(struct api *api)
{
	api->stats = mem_zalloc(METHOD_COUNT, sizeof(*api->stats));
}

void api_count_call(const struct api_call *call)
{
	size_t i = method_index(call->route), code = call->code;
	struct api_method_stats *stats = &call->api->stats[i];

	assert(code < CODE_COUNT);
	stats->handled[code]++;
	if (methods[i].stream_type == NULL)
		metrics_observe(&stats->durations, clock_now_us() - call->start_us);
}

static void set_method_labels(const struct grpc_method *m, struct metrics_label labels[static 3])
{
	labels[0] = (struct metrics_label){ "grpc_method", m->name };
	labels[1] = (struct metrics_label){ "grpc_service", m->service };
	labels[2] = (struct metrics_label){ "grpc_type",
					    m->stream_type == NULL ? "unary" : m->stream_type };
}

/* Of the more than 700 combinations of method and code, write OK and those that have occurred. */
static void write_handled(const struct api *api, struct metrics_writer *w)
{
	struct metrics_label labels[4];

	metrics_begin(w, "grpc_server_handled_total", METRICS_COUNTER, "Completed requests.");
	for (size_t i = 0; i < METHOD_COUNT; i++) {
		set_method_labels(&methods[i], labels + 1);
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

	metrics_begin(w, "grpc_server_handling_seconds", METRICS_HISTOGRAM,
		      "Time from receiving a request until responding to it.");
	for (size_t i = 0; i < METHOD_COUNT; i++) {
		set_method_labels(&methods[i], labels);
		if (metrics_histogram_count(&api->stats[i].durations) > 0)
			metrics_histogram_sample(w, labels, 3, &api->stats[i].durations);
	}
}

void api_write_metrics(const struct api *api, struct metrics_writer *w)
{
	uint64_t waiter_count = 0;

	for (const struct api_waiter *at = api->waiters; at != NULL; at = at->next)
		waiter_count++;
	write_handled(api, w);
	write_durations(api, w);
	metrics_gauge(w, "watches", "Number of open watches.", api->watch_count);
	metrics_gauge(w, "lock_waiters", "Lock and campaign requests that wait for their turn.",
		      waiter_count);
}

/* --- Routes */

static void on_health(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct replica_status status;
	bool is_healthy;

	(void)reply;
	replica_status(call->api->replica, &status);
	is_healthy = result == REPLICA_DONE && status.no_space[0] == 0 && status.corrupt[0] == 0;
	http_reply(call->request, is_healthy ? 200 : 503, plain_text,
		   is_healthy ? SPAN_LITERAL("{\"health\":\"true\"}")
			      : SPAN_LITERAL("{\"health\":\"false\"}"));
	api_end(call);
}

bool api_info(struct api *api, struct http_request *request)
{
	bool is_version = span_equal(request->path, SPAN_LITERAL("/version"));
	struct api_call *call;

	if (!is_version && !span_equal(request->path, SPAN_LITERAL("/health")))
		return api->config.metrics != NULL && metrics_respond(api->config.metrics, request);
	if (!span_equal(request->method, SPAN_LITERAL("GET"))) {
		http_reply(request, 405, plain_text, SPAN_LITERAL("Method Not Allowed\n"));
	} else if (is_version) {
		http_reply(request, 200, "application/json", span_of(version, sizeof(version) - 1));
	} else {
		call = api_start(api, request, NULL);
		replica_read(api->replica, api_timeout(call), on_health, call);
	}
	return true;
}
