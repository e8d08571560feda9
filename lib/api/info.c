/*
 * What operators and their monitors ask with GET: the version of the API, whether this member can
 * serve, and metrics in the text format of Prometheus.
 */
#include "api/call.h"
#include "base/assert.h"
#include "core/kv/kv.h"

#include "base/banned.h"

/*
 * The etcd whose API this is. Clients choose paths and features by it and take every part for a
 * number.
 */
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

static void add_gauge(struct buf *out, const char *name, const char *help, uint64_t value)
{
	buf_addf(out, "# HELP paxosd_%s %s\n# TYPE paxosd_%s gauge\npaxosd_%s %llu\n", name, help,
		 name, name, (unsigned long long)value);
}

static void reply_metrics(struct api *api, struct http_request *request)
{
	struct buf *out = &api->body;
	struct replica_status r;
	struct kv_status kv;

	replica_status(api->replica, &r);
	kv_status(replica_kv(api->replica), &kv);
	buf_reset(out);
	add_gauge(out, "has_leader", "Whether a leader is known.", r.leader != 0);
	add_gauge(out, "is_leader", "Whether this member leads.", r.is_leader);
	add_gauge(out, "epoch", "Epoch of the latest leader.", r.epoch);
	add_gauge(out, "log_commit_index", "Last committed entry of the log.", r.commit);
	add_gauge(out, "log_applied_index", "Last applied entry of the log.", r.applied);
	add_gauge(out, "log_bytes", "Size of the log on disk.", r.log_bytes);
	add_gauge(out, "snapshot_index", "Last entry of the latest snapshot.", r.snapshot_index);
	add_gauge(out, "members", "Members of the cluster.", r.members->count);
	add_gauge(out, "waiting", "Writes and reads under way.", r.waiting);
	add_gauge(out, "quota_bytes", "Size that the store may reach.", r.quota_bytes);
	add_gauge(out, "store_bytes", "Size of the store in memory.", kv.bytes);
	add_gauge(out, "store_revision", "Revision of the store.", kv.revision);
	add_gauge(out, "store_compact_revision", "Oldest revision to read.", kv.compact_revision);
	add_gauge(out, "store_keys", "Keys that are there.", kv.key_count);
	add_gauge(out, "store_versions", "Versions of all keys.", kv.version_count);
	add_gauge(out, "store_leases", "Leases that have not ended.", kv.lease_count);
	add_gauge(out, "watches", "Watches that are open.", api->watch_count);
	http_reply(request, 200, "text/plain; version=0.0.4; charset=utf-8", buf_span(out));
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
