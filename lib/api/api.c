/*
 * Routes requests to their handlers. The path prefixes /v3, /v3beta and /v3alpha are equivalent;
 * the last two exist for older clients.
 */
#include "api/api.h"

#include <errno.h>
#include <string.h>

#include "api/auth.h"
#include "api/login.h"
#include "api/observe.h"
#include "api/password.h"
#include "api/queue.h"
#include "api/range.h"
#include "api/slots.h"
#include "api/task.h"
#include "api/watch.h"
#include "base/assert.h"
#include "base/limit.h"
#include "base/mem.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	MESSAGE_BYTES_MAX = LIMIT_REQUEST_BYTES + (512 << 10) /* etcd's gRPC limit */
};

/* The most frequent routes come first, because the search is linear. */
static const struct api_route routes[] = {
	{ "/kv/put", &api__put_request__descriptor, API_CHECKED_PER_REQUEST, api_put, false },
	{ "/kv/range", &api__range_request__descriptor, API_CHECKED_PER_REQUEST, api_range, false },
	{ "/kv/txn", &api__txn_request__descriptor, API_CHECKED_PER_REQUEST, api_txn, false },
	{ "/lease/keepalive", &api__lease_keep_alive_request__descriptor, API_FOR_USERS,
	  api_lease_keepalive, true },
	{ "/watch", &api__watch_request__descriptor, API_CHECKED_PER_REQUEST, api_watch, true },
	{ "/kv/deleterange", &api__delete_range_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_delete_range, false },
	{ "/kv/compaction", &api__compaction_request__descriptor, API_FOR_ROOT, api_compact,
	  false },
	{ "/lease/grant", &api__lease_grant_request__descriptor, API_FOR_USERS, api_lease_grant,
	  false },
	{ "/lease/revoke", &api__lease_revoke_request__descriptor, API_FOR_USERS, api_lease_revoke,
	  false },
	{ "/kv/lease/revoke", &api__lease_revoke_request__descriptor, API_FOR_USERS,
	  api_lease_revoke, false },
	{ "/lease/timetolive", &api__lease_time_to_live_request__descriptor, API_FOR_USERS,
	  api_lease_timetolive, false },
	{ "/kv/lease/timetolive", &api__lease_time_to_live_request__descriptor, API_FOR_USERS,
	  api_lease_timetolive, false },
	{ "/lease/leases", &api__lease_leases_request__descriptor, API_FOR_USERS, api_lease_leases,
	  false },
	{ "/kv/lease/leases", &api__lease_leases_request__descriptor, API_FOR_USERS,
	  api_lease_leases, false },
	{ "/lock/lock", &api__lock_request__descriptor, API_CHECKED_PER_REQUEST, api_lock, false },
	{ "/lock/unlock", &api__unlock_request__descriptor, API_CHECKED_PER_REQUEST, api_unlock,
	  false },
	{ "/election/campaign", &api__campaign_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_campaign, false },
	{ "/election/proclaim", &api__proclaim_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_proclaim, false },
	{ "/election/leader", &api__leader_request__descriptor, API_CHECKED_PER_REQUEST, api_leader,
	  false },
	{ "/election/observe", &api__leader_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_observe, false },
	{ "/election/resign", &api__resign_request__descriptor, API_CHECKED_PER_REQUEST, api_resign,
	  false },
	{ "/auth/authenticate", &api__authenticate_request__descriptor, API_FOR_ALL,
	  api_authenticate, false },
	{ "/auth/enable", &api__auth_enable_request__descriptor, API_FOR_ROOT, api_auth_enable,
	  false },
	{ "/auth/disable", &api__auth_disable_request__descriptor, API_FOR_ROOT, api_auth_disable,
	  false },
	{ "/auth/status", &api__auth_status_request__descriptor, API_FOR_ALL, api_auth_status,
	  false },
	{ "/auth/user/add", &api__auth_user_add_request__descriptor, API_FOR_ROOT, api_user_add,
	  false },
	{ "/auth/user/get", &api__auth_user_get_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_user_get, false },
	{ "/auth/user/list", &api__auth_user_list_request__descriptor, API_FOR_ROOT, api_user_list,
	  false },
	{ "/auth/user/delete", &api__auth_user_delete_request__descriptor, API_FOR_ROOT,
	  api_user_delete, false },
	{ "/auth/user/changepw", &api__auth_user_change_password_request__descriptor, API_FOR_ROOT,
	  api_user_change_password, false },
	{ "/auth/user/grant", &api__auth_user_grant_role_request__descriptor, API_FOR_ROOT,
	  api_user_grant, false },
	{ "/auth/user/revoke", &api__auth_user_revoke_role_request__descriptor, API_FOR_ROOT,
	  api_user_revoke, false },
	{ "/auth/role/add", &api__auth_role_add_request__descriptor, API_FOR_ROOT, api_role_add,
	  false },
	{ "/auth/role/get", &api__auth_role_get_request__descriptor, API_CHECKED_PER_REQUEST,
	  api_role_get, false },
	{ "/auth/role/list", &api__auth_role_list_request__descriptor, API_FOR_ROOT, api_role_list,
	  false },
	{ "/auth/role/delete", &api__auth_role_delete_request__descriptor, API_FOR_ROOT,
	  api_role_delete, false },
	{ "/auth/role/grant", &api__auth_role_grant_permission_request__descriptor, API_FOR_ROOT,
	  api_role_grant, false },
	{ "/auth/role/revoke", &api__auth_role_revoke_permission_request__descriptor, API_FOR_ROOT,
	  api_role_revoke, false },
	{ "/cluster/member/list", &api__member_list_request__descriptor, API_FOR_ALL,
	  api_member_list, false },
	{ "/cluster/member/add", &api__member_add_request__descriptor, API_FOR_ROOT, api_member_add,
	  false },
	{ "/cluster/member/remove", &api__member_remove_request__descriptor, API_FOR_ROOT,
	  api_member_remove, false },
	{ "/cluster/member/update", &api__member_update_request__descriptor, API_FOR_ROOT,
	  api_member_update, false },
	{ "/cluster/member/promote", &api__member_promote_request__descriptor, API_FOR_ROOT,
	  api_member_promote, false },
	{ "/maintenance/status", &api__status_request__descriptor, API_FOR_ALL, api_status, false },
	{ "/maintenance/snapshot", &api__snapshot_request__descriptor, API_FOR_ROOT_LOCAL,
	  api_snapshot, false },
	{ "/maintenance/transfer-leadership", &api__move_leader_request__descriptor, API_FOR_ROOT,
	  api_move_leader, false },
	{ "/maintenance/alarm", &api__alarm_request__descriptor, API_CHECKED_PER_REQUEST, api_alarm,
	  false },
	{ "/maintenance/hash", &api__hash_request__descriptor, API_FOR_ROOT_LOCAL, api_hash,
	  false },
	{ "/maintenance/hashkv", &api__hash_kvrequest__descriptor, API_FOR_ROOT_LOCAL, api_hash_kv,
	  false },
	{ "/maintenance/raise-revision", &api__raise_revision_request__descriptor, API_FOR_ROOT,
	  api_raise_revision, false },
	{ "/maintenance/defragment", &api__defragment_request__descriptor, API_FOR_ROOT,
	  api_defragment, false },
	{ "/maintenance/downgrade", &api__downgrade_request__descriptor, API_FOR_ROOT,
	  api_downgrade, false },
};

const struct api_route *api_routes(size_t *count_out)
{
	*count_out = sizeof(routes) / sizeof(routes[0]);
	return routes;
}

static const struct api_route *find_route(struct span path, bool *is_versioned_out)
{
	static const struct span versions[] = { { "/v3/", 4 },
						{ "/v3beta/", 8 },
						{ "/v3alpha/", 9 } };
	size_t version = 0;

	while (version < 3 && !span_starts(path, versions[version]))
		version++;
	*is_versioned_out = version < 3;
	if (version == 3)
		return NULL;
	path = span_from(path, versions[version].len - 1);
	for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++)
		if (span_equal(path, span_str(routes[i].path)))
			return &routes[i];
	return NULL;
}

/* Reject a message with the error that etcd's gRPC layer would return. */
static void fail_large(struct api_call *call, size_t size)
{
	char text[100];

	(void)snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %d)",
		       size, MESSAGE_BYTES_MAX);
	api_fail(call, API_RESOURCE_EXHAUSTED, text);
}

void node_api_too_large(void *arg, struct http_request *request)
{
	fail_large(api_start(arg, request, NULL), LIMIT_HTTP_BODY_BYTES);
}

/* Parse one message and call the handler. An empty body yields the default message. */
static void serve_message(struct api_call *call)
{
	const struct api_route *route = call->route;
	struct span rest = call->request->body, body = rest;
	struct api *api = call->api;
	ProtobufCMessage *message;
	size_t size = 0;
	struct err err;
	int error = message_read(route->type, &rest, &api->arena, &message, &err);

	if (error == -ENODATA)
		message = message_empty(route->type, &api->arena);
	if ((error == 0 || error == -ENODATA) && body.len > LIMIT_REQUEST_BYTES)
		size = protobuf_c_message_get_packed_size(message);
	if (size > MESSAGE_BYTES_MAX)
		fail_large(call, size);
	else if (error == -EMSGSIZE || size > LIMIT_REQUEST_BYTES)
		api_fail_kv(call, KV_ERR_REQUEST_TOO_LARGE);
	else if (error < 0 && error != -ENODATA)
		api_fail(call, API_INVALID_ARGUMENT, err.text);
	else
		route->handler(call, message);
}

static void serve(struct api_call *call)
{
	if (call->route->is_stream)
		call->route->handler(call, NULL);
	else
		serve_message(call);
}

/* Authorize and serve a call once this member has applied all acknowledged changes. */
static void serve_late(struct api_call *call)
{
	char *kept = call->kept;

	call->kept = NULL;
	arena_reset(&call->api->arena);
	if (api_admit(call))
		serve(call);
	mem_free(kept);
}

/*
 * Authorize a call. Most calls are admitted from local state. That state may be stale, so denials
 * and API_FOR_ROOT routes are decided after a linearizable read.
 */
static void admit(struct api_call *call)
{
	struct http_request *request = call->request;
	size_t token_bytes = request->authorization.len, body_bytes = request->body.len;
	char *kept;

	if (call->route->right != API_FOR_ROOT && api_is_admitted(call)) {
		serve(call);
		return;
	}
	kept = mem_alloc(token_bytes + body_bytes + 1);
	if (token_bytes > 0)
		memcpy(kept, request->authorization.data, token_bytes);
	if (body_bytes > 0)
		memcpy(kept + token_bytes, request->body.data, body_bytes);
	request->authorization = span_of(kept, token_bytes);
	request->body = span_of(kept + token_bytes, body_bytes);
	call->kept = kept;
	api_read_then(call, serve_late);
}

void api_serve(void *arg, struct http_request *request)
{
	struct api *api = arg;
	bool is_versioned;
	const struct api_route *route = find_route(request->path, &is_versioned);

	arena_reset(&api->arena);
	request->headers = API_CORS_HEADERS;
	request->is_anonymous = true; /* until it is admitted or logs in */
	if (span_equal(request->method, SPAN_LITERAL("OPTIONS"))) {
		http_reply(request, 200, NULL, SPAN_LITERAL(""));
	} else if (route == NULL) {
		if (!api_info(api, request))
			http_reply(request, 404, "text/plain; charset=utf-8",
				   is_versioned ? SPAN_LITERAL("Not Found\n")
						: SPAN_LITERAL("404 page not found\n"));
	} else if (!span_equal(request->method, SPAN_LITERAL("POST"))) {
		http_reply(request, 405, "text/plain; charset=utf-8",
			   SPAN_LITERAL("Method Not Allowed\n"));
	} else {
		admit(api_start(api, request, route));
	}
}

struct api *api_new(const struct api_config *config)
{
	struct api *api = mem_zalloc(1, sizeof(*api));

	api->config = *config;
	api->loop = config->loop;
	api->replica = config->replica;
	buf_init(&api->body, LIMIT_HTTP_REPLY_BYTES);
	kv_reply_init(&api->reply);
	kv_events_init(&api->events);
	api_info_open(api);
	api_slots_open(api);
	api_watch_open(api);
	api_queue_open(api);
	api_observe_open(api);
	api_task_open(api);
	api_range_open(api);
	api_login_open(api);
	api_denial_open(api);
	return api;
}

void api_set_needs_passwords(struct api *api, bool needs_passwords)
{
	api->config.needs_passwords = needs_passwords;
}

void api_stop(struct api *api)
{
	api->is_stopping = true;
}

void api_free(struct api *api)
{
	if (api == NULL)
		return;
	api_password_close(api);
	api_login_close(api);
	api_range_close(api);
	api_observe_close(api);
	api_queue_close(api);
	api_watch_close(api);
	api_slots_close(api);
	api_denial_close(api);
	while (api->free_calls != NULL) {
		struct api_call *call = api->free_calls;

		api->free_calls = call->next;
		mem_free(call);
	}
	mem_free(api->stats);
	arena_release(&api->arena);
	buf_release(&api->body);
	kv_entry_release(&api->entry);
	kv_reply_release(&api->reply);
	kv_events_release(&api->events);
	mem_free(api);
}
