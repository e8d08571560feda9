/*
 * Routes the requests of the etcd v3 API to their handlers. A route is one method of the API, such
 * as /kv/put, and a call is one request to a route. Before a call's message is decoded, the call
 * must be admitted: the client is authenticated, and its right to use the route is checked.
 *
 * The path prefixes /v3, /v3beta and /v3alpha are equivalent; the last two exist for older clients.
 */
#include "bin/paxosd/api/api.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/limit.h"
#include "base/mem.h"
#include "core/kv/request/limit.h"
#include "net/http/http_server.h"
#include "net/limit.h"
#include "bin/paxosd/api/auth.h"
#include "bin/paxosd/api/lease.h"
#include "bin/paxosd/api/login.h"
#include "bin/paxosd/api/observe.h"
#include "bin/paxosd/api/password.h"
#include "bin/paxosd/api/queue.h"
#include "bin/paxosd/api/range.h"
#include "bin/paxosd/api/slots.h"
#include "bin/paxosd/api/task.h"
#include "bin/paxosd/api/watch.h"
#include "bin/paxosd/transport/json.h"

#include "base/banned.h"

enum {
	GRPC_OVERHEAD_BYTES = 512 << 10 /* by which etcd's gRPC limit exceeds its request limit */
};

/* The most frequent routes come first, because the search is linear. */
static const struct api_route routes[] = {
	{ "/kv/put", "etcdserverpb.KV", "Put", &api__put_request__descriptor, API_FOR_USERS,
	  api_put, API_UNARY },
	{ "/kv/range", "etcdserverpb.KV", "Range", &api__range_request__descriptor, API_FOR_USERS,
	  api_range, API_UNARY },
	{ "/kv/txn", "etcdserverpb.KV", "Txn", &api__txn_request__descriptor, API_FOR_USERS,
	  api_txn, API_UNARY },
	{ "/lease/keepalive", "etcdserverpb.Lease", "LeaseKeepAlive",
	  &api__lease_keep_alive_request__descriptor, API_FOR_USERS, api_lease_keepalive,
	  API_BIDI_STREAM },
	{ "/watch", "etcdserverpb.Watch", "Watch", &api__watch_request__descriptor,
	  API_CHECKED_PER_REQUEST, api_watch, API_BIDI_STREAM },
	{ "/kv/deleterange", "etcdserverpb.KV", "DeleteRange",
	  &api__delete_range_request__descriptor, API_FOR_USERS, api_delete_range, API_UNARY },
	{ "/kv/compaction", "etcdserverpb.KV", "Compact", &api__compaction_request__descriptor,
	  API_FOR_ROOT, api_compact, API_UNARY },
	{ "/lease/grant", "etcdserverpb.Lease", "LeaseGrant", &api__lease_grant_request__descriptor,
	  API_FOR_USERS, api_lease_grant, API_UNARY },
	{ "/lease/revoke", "etcdserverpb.Lease", "LeaseRevoke",
	  &api__lease_revoke_request__descriptor, API_FOR_USERS, api_lease_revoke, API_UNARY },
	{ "/lease/timetolive", "etcdserverpb.Lease", "LeaseTimeToLive",
	  &api__lease_time_to_live_request__descriptor, API_FOR_USERS, api_lease_timetolive,
	  API_UNARY },
	{ "/lease/leases", "etcdserverpb.Lease", "LeaseLeases",
	  &api__lease_leases_request__descriptor, API_FOR_USERS, api_lease_leases, API_UNARY },
	{ "/lock/lock", "v3lockpb.Lock", "Lock", &api__lock_request__descriptor, API_FOR_USERS,
	  api_lock, API_UNARY },
	{ "/lock/unlock", "v3lockpb.Lock", "Unlock", &api__unlock_request__descriptor,
	  API_FOR_USERS, api_unlock, API_UNARY },
	{ "/election/campaign", "v3electionpb.Election", "Campaign",
	  &api__campaign_request__descriptor, API_FOR_USERS, api_campaign, API_UNARY },
	{ "/election/proclaim", "v3electionpb.Election", "Proclaim",
	  &api__proclaim_request__descriptor, API_FOR_USERS, api_proclaim, API_UNARY },
	{ "/election/leader", "v3electionpb.Election", "Leader", &api__leader_request__descriptor,
	  API_FOR_USERS, api_leader, API_UNARY },
	{ "/election/observe", "v3electionpb.Election", "Observe", &api__leader_request__descriptor,
	  API_FOR_USERS, api_observe, API_SERVER_STREAM },
	{ "/election/resign", "v3electionpb.Election", "Resign", &api__resign_request__descriptor,
	  API_FOR_USERS, api_resign, API_UNARY },
	{ "/auth/authenticate", "etcdserverpb.Auth", "Authenticate",
	  &api__authenticate_request__descriptor, API_FOR_ALL, api_authenticate, API_UNARY },
	{ "/auth/enable", "etcdserverpb.Auth", "AuthEnable", &api__auth_enable_request__descriptor,
	  API_FOR_ROOT, api_auth_enable, API_UNARY },
	{ "/auth/disable", "etcdserverpb.Auth", "AuthDisable",
	  &api__auth_disable_request__descriptor, API_FOR_ROOT, api_auth_disable, API_UNARY },
	{ "/auth/rotate-key", "etcdserverpb.Auth", "RotateKey",
	  &api__auth_enable_request__descriptor, API_FOR_ROOT, api_auth_rotate_key, API_UNARY },
	{ "/auth/status", "etcdserverpb.Auth", "AuthStatus", &api__auth_status_request__descriptor,
	  API_FOR_ALL, api_auth_status, API_UNARY },
	{ "/auth/user/add", "etcdserverpb.Auth", "UserAdd", &api__auth_user_add_request__descriptor,
	  API_FOR_ROOT, api_user_add, API_UNARY },
	{ "/auth/user/get", "etcdserverpb.Auth", "UserGet", &api__auth_user_get_request__descriptor,
	  API_FOR_USERS, api_user_get, API_UNARY },
	{ "/auth/user/list", "etcdserverpb.Auth", "UserList",
	  &api__auth_user_list_request__descriptor, API_FOR_ROOT, api_user_list, API_UNARY },
	{ "/auth/user/delete", "etcdserverpb.Auth", "UserDelete",
	  &api__auth_user_delete_request__descriptor, API_FOR_ROOT, api_user_delete, API_UNARY },
	{ "/auth/user/changepw", "etcdserverpb.Auth", "UserChangePassword",
	  &api__auth_user_change_password_request__descriptor, API_FOR_ROOT,
	  api_user_change_password, API_UNARY },
	{ "/auth/user/grant", "etcdserverpb.Auth", "UserGrantRole",
	  &api__auth_user_grant_role_request__descriptor, API_FOR_ROOT, api_user_grant, API_UNARY },
	{ "/auth/user/revoke", "etcdserverpb.Auth", "UserRevokeRole",
	  &api__auth_user_revoke_role_request__descriptor, API_FOR_ROOT, api_user_revoke,
	  API_UNARY },
	{ "/auth/role/add", "etcdserverpb.Auth", "RoleAdd", &api__auth_role_add_request__descriptor,
	  API_FOR_ROOT, api_role_add, API_UNARY },
	{ "/auth/role/get", "etcdserverpb.Auth", "RoleGet", &api__auth_role_get_request__descriptor,
	  API_FOR_USERS, api_role_get, API_UNARY },
	{ "/auth/role/list", "etcdserverpb.Auth", "RoleList",
	  &api__auth_role_list_request__descriptor, API_FOR_ROOT, api_role_list, API_UNARY },
	{ "/auth/role/delete", "etcdserverpb.Auth", "RoleDelete",
	  &api__auth_role_delete_request__descriptor, API_FOR_ROOT, api_role_delete, API_UNARY },
	{ "/auth/role/grant", "etcdserverpb.Auth", "RoleGrantPermission",
	  &api__auth_role_grant_permission_request__descriptor, API_FOR_ROOT, api_role_grant,
	  API_UNARY },
	{ "/auth/role/revoke", "etcdserverpb.Auth", "RoleRevokePermission",
	  &api__auth_role_revoke_permission_request__descriptor, API_FOR_ROOT, api_role_revoke,
	  API_UNARY },
	{ "/cluster/member/list", "etcdserverpb.Cluster", "MemberList",
	  &api__member_list_request__descriptor, API_FOR_ALL, api_member_list, API_UNARY },
	{ "/cluster/member/add", "etcdserverpb.Cluster", "MemberAdd",
	  &api__member_add_request__descriptor, API_FOR_ROOT, api_member_add, API_UNARY },
	{ "/cluster/member/remove", "etcdserverpb.Cluster", "MemberRemove",
	  &api__member_remove_request__descriptor, API_FOR_ROOT, api_member_remove, API_UNARY },
	{ "/cluster/member/update", "etcdserverpb.Cluster", "MemberUpdate",
	  &api__member_update_request__descriptor, API_FOR_ROOT, api_member_update, API_UNARY },
	{ "/cluster/member/promote", "etcdserverpb.Cluster", "MemberPromote",
	  &api__member_promote_request__descriptor, API_FOR_ROOT, api_member_promote, API_UNARY },
	{ "/maintenance/status", "etcdserverpb.Maintenance", "Status",
	  &api__status_request__descriptor, API_FOR_ALL, api_status, API_UNARY },
	{ "/maintenance/snapshot", "etcdserverpb.Maintenance", "Snapshot",
	  &api__snapshot_request__descriptor, API_FOR_ROOT, api_snapshot, API_SERVER_STREAM },
	{ "/maintenance/transfer-leadership", "etcdserverpb.Maintenance", "MoveLeader",
	  &api__move_leader_request__descriptor, API_FOR_ROOT, api_move_leader, API_UNARY },
	{ "/maintenance/alarm", "etcdserverpb.Maintenance", "Alarm",
	  &api__alarm_request__descriptor, API_CHECKED_PER_REQUEST, api_alarm, API_UNARY },
	{ "/maintenance/hash", "etcdserverpb.Maintenance", "Hash", &api__hash_request__descriptor,
	  API_FOR_ROOT_LOCAL, api_hash, API_UNARY },
	{ "/maintenance/hashkv", "etcdserverpb.Maintenance", "HashKV",
	  &api__hash_kvrequest__descriptor, API_FOR_ROOT_LOCAL, api_hash_kv, API_UNARY },
	{ "/maintenance/raise-revision", "etcdserverpb.Maintenance", "RaiseRevision",
	  &api__raise_revision_request__descriptor, API_FOR_ROOT, api_raise_revision, API_UNARY },
	{ "/maintenance/defragment", "etcdserverpb.Maintenance", "Defragment",
	  &api__defragment_request__descriptor, API_FOR_ROOT, api_defragment, API_UNARY },
	{ "/maintenance/downgrade", "etcdserverpb.Maintenance", "Downgrade",
	  &api__downgrade_request__descriptor, API_FOR_ROOT, api_downgrade, API_UNARY },
};

const struct api_route *api_routes(size_t *count_out)
{
	*count_out = ARRAY_COUNT(routes);
	return routes;
}

/*
 * Return the route for a path such as /v3/kv/put, or NULL. *is_versioned_out says whether the path
 * has a version prefix, even if no route matches.
 */
static const struct api_route *find_route(struct span path, bool *is_versioned_out)
{
	static const struct span versions[] = { { "/v3/", 4 },
						{ "/v3beta/", 8 },
						{ "/v3alpha/", 9 } };
	size_t version = 0;

	while (version < ARRAY_COUNT(versions) && !span_starts(path, versions[version]))
		version++;
	*is_versioned_out = version < ARRAY_COUNT(versions);
	if (version == ARRAY_COUNT(versions))
		return NULL;
	path = span_from(path, versions[version].len - 1); /* keep the slash */
	/* All lease routes except grant and keepalive also have an alias under /kv. */
	if (span_starts(path, SPAN_LITERAL("/kv/lease/")) &&
	    !span_equal(path, SPAN_LITERAL("/kv/lease/grant")) &&
	    !span_equal(path, SPAN_LITERAL("/kv/lease/keepalive")))
		path = span_from(path, strlen("/kv"));
	for (size_t i = 0; i < ARRAY_COUNT(routes); i++)
		if (span_equal(path, span_str(routes[i].path)))
			return &routes[i];
	return NULL;
}

/* Reject a message that is too large, with the error that etcd's gRPC layer would return. */
static void fail_large(struct api_call *call, size_t size)
{
	char text[100];

	(void)snprintf(text, sizeof(text), "grpc: received message larger than max (%zu vs. %u)",
		       size, api_message_bytes_max(call->api));
	api_fail(call, API_RESOURCE_EXHAUSTED, text);
}

uint32_t api_message_bytes_max(const struct api *api)
{
	return api->config.request_bytes_max + GRPC_OVERHEAD_BYTES;
}

uint32_t api_body_bytes_max(const struct api *api)
{
	return 2 * api->config.request_bytes_max; /* JSON encodes bytes in base64; allow a margin */
}

void node_api_too_large(void *arg, struct http_request *request)
{
	struct api *api = arg;

	fail_large(api_start(api, api_json_request(request, &api->body), NULL),
		   api_body_bytes_max(api));
}

/*
 * Continue a call whose message has arrived after its headers. The client may have delayed the
 * message on purpose, and lost its rights in the meantime, so admit the call again.
 */
static void on_late_message(struct api_request *request)
{
	struct api_call *call = request->user;

	request->on_input = NULL;
	call->is_provisional = false;
	arena_reset(&call->api->arena);
	api_dispatch(call);
}

/*
 * Parse one message and call the handler. An empty body yields the default message.
 *
 * As in etcd, there are two size limits, with different errors: request_bytes_max, and the slightly
 * higher api_message_bytes_max of the gRPC layer.
 */
static void serve_message(struct api_call *call)
{
	const struct api_route *route = call->route;
	struct api *api = call->api;
	ProtobufCMessage *message;
	size_t protobuf_size = 0; /* measured only if the message may be too large */
	struct err err;
	int error = api_receive(call, &message, &err);

	if (error == -EAGAIN) { /* the message has not arrived yet */
		call->request->on_input = on_late_message;
		return;
	}
	if (error == -ENODATA) /* an empty body */
		message = message_empty(route->type, &api->arena);
	/* The limits apply to the protobuf encoding, even if the message arrived as JSON. */
	if (error == 0 && call->request->message_bytes > api->config.request_bytes_max)
		protobuf_size = protobuf_c_message_get_packed_size(message);
	if (protobuf_size > api_message_bytes_max(api))
		fail_large(call, protobuf_size); /* etcd's gRPC layer would refuse it */
	else if (error == -EMSGSIZE || protobuf_size > api->config.request_bytes_max)
		api_fail_kv(call, KV_ERR_REQUEST_TOO_LARGE);
	else if (error == -EBADMSG) /* it cannot be parsed */
		api_fail(call, call->request->transport->malformed_code, err.text);
	else if (error < 0 && error != -ENODATA) /* such as an undefined enum value */
		api_fail(call, API_INVALID_ARGUMENT, err.text);
	else /* a valid or empty message */
		route->handler(call, message);
}

static void serve(struct api_call *call)
{
	if (call->route->shape == API_BIDI_STREAM)
		call->route->handler(call, NULL);
	else
		serve_message(call);
}

/* Admit and serve a call after a linearizable read has brought this member up to date. */
static void serve_late(struct api_call *call)
{
	enum kv_error error = api_admit(call);

	arena_reset(&call->api->arena);
	call->refusal = KV_OK;
	if (error == KV_OK)
		serve(call);
	else
		api_refuse(call, error);
}

bool api_retry_denied(struct api_call *call, enum kv_error denial)
{
	if (!call->is_provisional)
		return false;
	call->refusal = denial;
	call->request->transport->unread(call->request);
	call->request->transport->hold(call->request);
	api_read_then(call, serve_late);
	return true;
}

/*
 * Return whether a route relies on its admission to refuse a revoked token. Ranges and watches
 * check the token again after their own read, and a serializable range must work without a quorum.
 */
static bool checks_token_only_at_admission(const struct api_route *route)
{
	if (route->right == API_FOR_USERS)
		return route->handler != api_range;
	return route->handler == api_alarm;
}

/* Return whether the call may be admitted and served without a linearizable read first. */
static bool may_use_local_state(const struct api_call *call)
{
	api_handler *handler = call->route->handler;

	if (handler == api_status || handler == api_member_list)
		return true; /* needed to diagnose a member that cannot catch up */
	if (call->request->token.len > 0 && call->route->right != API_FOR_ALL &&
	    !kv_auth(replica_kv(call->api->replica))->is_enabled)
		return false; /* this member may not know yet that authentication is enabled */
	return call->route->right != API_FOR_ROOT && replica_has_caught_up(call->api->replica);
}

/*
 * Return whether an admitted call is anonymous on a route that leaves the permission check to its
 * handler. That handler will deny the call.
 */
static bool is_without_rights(const struct api_call *call)
{
	return call->route->right == API_CHECKED_PER_REQUEST && call->caller.is_restricted &&
	       call->caller.user.len == 0;
}

/*
 * Most calls are admitted at once, according to this member's copy of the users and roles. That
 * copy may be stale, so some calls are decided only after a linearizable read: calls that would be
 * denied, calls to API_FOR_ROOT routes, and calls with a token if no read has confirmed the copy
 * recently. Just after a restart, nearly every call waits for such a read, because the copy may
 * even date from before authentication was enabled.
 */
void api_dispatch(struct api_call *call)
{
	bool must_confirm_token;

	if (may_use_local_state(call)) {
		call->refusal = api_admit(call);
		call->is_provisional = call->refusal == KV_OK && !is_without_rights(call);
	}
	must_confirm_token = call->is_provisional && call->has_verified_token &&
			     checks_token_only_at_admission(call->route) &&
			     !api_may_trust_tokens(call->api);
	if (must_confirm_token)
		call->is_provisional = false;
	/* The input must be kept if the call waits for a read, or is a stream of requests. */
	if (!call->is_provisional || call->route->shape == API_BIDI_STREAM)
		call->request->transport->hold(call->request);
	if (call->is_provisional)
		serve(call);
	else if (must_confirm_token && call->route->handler != api_lease_keepalive)
		api_read_before_write_then(call, serve_late);
	else /* like a read, a renewal must move to another member early if the disk is slow */
		api_read_then(call, serve_late);
}

/* Return whether a call of this route waits for other clients, without a time limit. */
static bool is_open_ended(const struct api_route *route)
{
	return route->handler == api_watch || route->handler == api_observe ||
	       route->handler == api_lock || route->handler == api_campaign;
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
		http_reply(request, 200, NULL, SPAN_LITERAL("")); /* a CORS preflight request */
	} else if (route == NULL) {
		/* Try the monitoring endpoints. The two error texts are those of etcd 3.4. */
		if (!api_info(api, request))
			http_reply(request, 404, "text/plain; charset=utf-8",
				   is_versioned ? SPAN_LITERAL("Not Found\n")
						: SPAN_LITERAL("404 page not found\n"));
	} else if (!span_equal(request->method, SPAN_LITERAL("POST"))) {
		http_reply(request, 405, "text/plain; charset=utf-8",
			   SPAN_LITERAL("Method Not Allowed\n"));
	} else {
		request->is_open_ended = is_open_ended(route);
		api_dispatch(api_start(api, api_json_request(request, &api->body), route));
	}
}

struct api *api_new(const struct api_config *config)
{
	struct api *api = mem_zalloc(1, sizeof(*api));

	api->config = *config;
	if (config->txn_ops_max == 0)
		api->config.txn_ops_max = LIMIT_KV_TXN_OPS;
	if (config->request_bytes_max == 0)
		api->config.request_bytes_max = LIMIT_REQUEST_BYTES;
	api->loop = config->loop;
	api->replica = config->replica;
	buf_init(&api->body, LIMIT_HTTP_REPLY_BYTES);
	kv_reply_init(&api->reply);
	kv_events_init(&api->events);
	api_info_open(api);
	api_slots_open(api);
	api_lease_open(api);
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
	replica_cancel(api->replica, api); /* the read of api_may_trust_tokens */
	api_password_close(api);
	api_login_close(api);
	api_range_close(api);
	api_observe_close(api);
	api_queue_close(api);
	api_watch_close(api);
	api_lease_close(api);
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
