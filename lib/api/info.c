/*
 * The GET routes for monitoring: the API version, the member's health, and Prometheus metrics.
 */
#include "api/call.h"
#include "base/assert.h"
#include "core/kv/kv.h"
#include "daemon/metrics.h"

#include "base/banned.h"

/* The response to /version; see API_VERSION. */
static const char version[] = "{\"etcdserver\":\"" API_VERSION "\",\"etcdcluster\":\"3.4.0\"}";

static const char plain_text[] = "text/plain; charset=utf-8";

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

static void reply_metrics(struct api *api, struct http_request *request)
{
	struct buf *out = &api->body;
	struct metrics_writer w = { .out = out, .tool = "paxosd" };
	struct replica_status r;
	struct kv_status kv;

	replica_status(api->replica, &r);
	kv_status(replica_kv(api->replica), &kv);
	buf_reset(out);
	metrics_gauge(&w, "has_leader", "Whether a leader is known.", r.leader != 0);
	metrics_gauge(&w, "is_leader", "Whether this member is the leader.", r.is_leader);
	metrics_gauge(&w, "epoch", "Epoch of the latest leader.", r.epoch);
	metrics_gauge(&w, "log_commit_index", "Last committed entry of the log.", r.commit);
	metrics_gauge(&w, "log_applied_index", "Last applied entry of the log.", r.applied);
	metrics_gauge(&w, "log_bytes", "Size of the log on disk.", r.log_bytes);
	metrics_gauge(&w, "snapshot_index", "Last entry of the latest snapshot.", r.snapshot_index);
	metrics_gauge(&w, "members", "Members of the cluster.", r.members->count);
	metrics_gauge(&w, "waiting", "Reads and writes in progress.", r.waiting);
	metrics_gauge(&w, "quota_bytes", "Maximum size of the store.", r.quota_bytes);
	metrics_gauge(&w, "store_bytes", "Size of the store in memory.", kv.bytes);
	metrics_gauge(&w, "store_revision", "Revision of the store.", kv.revision);
	metrics_gauge(&w, "store_compact_revision", "Oldest readable revision.",
		      kv.compact_revision);
	metrics_gauge(&w, "store_keys", "Number of keys.", kv.key_count);
	metrics_gauge(&w, "store_versions", "Versions of all keys.", kv.version_count);
	metrics_gauge(&w, "store_leases", "Number of active leases.", kv.lease_count);
	metrics_gauge(&w, "watches", "Number of open watches.", api->watch_count);
	http_reply(request, 200, METRICS_CONTENT_TYPE, buf_span(out));
}

bool api_info(struct api *api, struct http_request *request)
{
	bool is_version = span_equal(request->path, SPAN_LITERAL("/version"));
	bool is_health = span_equal(request->path, SPAN_LITERAL("/health"));
	struct api_call *call;

	if (!is_version && !is_health && !span_equal(request->path, SPAN_LITERAL("/metrics")))
		return false;
	if (!span_equal(request->method, SPAN_LITERAL("GET"))) {
		http_reply(request, 405, plain_text, SPAN_LITERAL("Method Not Allowed\n"));
	} else if (is_version) {
		http_reply(request, 200, "application/json", span_of(version, sizeof(version) - 1));
	} else if (is_health) {
		call = api_start(api, request, NULL);
		replica_read(api->replica, api_timeout(call), on_health, call);
	} else {
		reply_metrics(api, request);
	}
	return true;
}
