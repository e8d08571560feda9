/*
 * Serves the API methods that change users and roles, or enable and disable authentication. The
 * methods that set a password are in bin/paxosd/api/password.c.
 *
 * Like all writes, these changes are authorized a second time when their log entry is applied.
 * Their responses contain only a header.
 */
#include "base/array.h"
#include "base/limit.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

enum {
	KEY_TEXT_BYTES = 200
};

/* Write bytes for the audit log, where a NUL would end the text. Long keys are truncated. */
static const char *key_text(struct span key, char text[static KEY_TEXT_BYTES])
{
	size_t used = 0;

	for (size_t i = 0; i < key.len && used + 2 < KEY_TEXT_BYTES; i++) {
		if (key.data[i] == '\0')
			text[used++] = '\\';
		text[used++] = key.data[i] == '\0' ? '0' : key.data[i];
	}
	text[used] = '\0';
	return text;
}

/* Describe a change for the audit log: the action, and those operands that are not empty. */
static void log_change(struct api_call *call, const struct kv_auth_change *change)
{
	static const char *const actions[] = { [KV_AUTH_ENABLE] = "auth enable",
					       [KV_AUTH_DISABLE] = "auth disable",
					       [KV_AUTH_ROTATE_KEY] = "auth rotate-key",
					       [KV_AUTH_USER_ADD] = "user add",
					       [KV_AUTH_USER_DELETE] = "user delete",
					       [KV_AUTH_USER_PASSWORD] = "user passwd",
					       [KV_AUTH_USER_GRANT] = "user grant-role",
					       [KV_AUTH_USER_REVOKE] = "user revoke-role",
					       [KV_AUTH_ROLE_ADD] = "role add",
					       [KV_AUTH_ROLE_DELETE] = "role delete",
					       [KV_AUTH_ROLE_GRANT] = "role grant-permission",
					       [KV_AUTH_ROLE_REVOKE] = "role revoke-permission" };
	static const char *const accesses[] = { "read", "write", "readwrite" };
	char key[KEY_TEXT_BYTES], end[KEY_TEXT_BYTES];
	const struct span words[] = {
		change->user, change->role,
		span_str(change->op == KV_AUTH_ROLE_GRANT ? accesses[change->access] : ""),
		span_str(key_text(change->keys.key, key)), span_str(key_text(change->keys.end, end))
	};
	struct buf text = BUF_INIT(2 * (LIMIT_NAME_BYTES + KEY_TEXT_BYTES) + 32);

	for (size_t i = 0; i < ARRAY_COUNT(words); i++)
		if (words[i].len > 0)
			buf_addf(&text, "%s%.*s", text.size == 0 ? "" : " ", (int)words[i].len,
				 words[i].data);
	api_log_action(call, actions[change->op], "%s", text.size == 0 ? "" : text.data);
	buf_release(&text);
}

static bool revokes_tokens(enum kv_auth_op op)
{
	return op == KV_AUTH_USER_PASSWORD || op == KV_AUTH_USER_DELETE ||
	       op == KV_AUTH_ROTATE_KEY || op == KV_AUTH_ENABLE || op == KV_AUTH_DISABLE;
}

static void answer_revocation(void *arg)
{
	struct api_call *call = arg;

	api_answer_header(call, call->answer, api_revision(call->api));
}

static void free_delay(struct api_call *call)
{
	loop_timer_free(call->delay);
}

/* Respond to a revocation once no other member can accept the revoked tokens; see auth.h. */
static void on_revoked(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct api_call *call = arg;
	struct replica_status status;

	if (api_has_failed(call, result, reply))
		return;
	replica_status(call->api->replica, &status);
	if (status.members->count == 1) {
		answer_revocation(call);
		return;
	}
	api_log_outcome(call, "done"); /* even if the client disconnects during the delay */
	call->delay = loop_timer_new(call->api->loop, answer_revocation, call);
	call->on_end = free_delay;
	/* The loop's time may date from before the commit. */
	loop_timer_set(call->delay, clock_now_ms() + API_REVOCATION_MS);
}

void api_change_users(struct api_call *call, const ProtobufCMessageDescriptor *answer,
		      struct kv_auth_change change)
{
	struct kv_entry *entry = api_entry(call, KV_ENTRY_AUTH);

	if (change.user.len > LIMIT_NAME_BYTES || change.role.len > LIMIT_NAME_BYTES ||
	    change.keys.key.len > LIMIT_KV_KEY_BYTES || change.keys.end.len > LIMIT_KV_KEY_BYTES) {
		api_fail_kv(call, KV_ERR_REQUEST_TOO_LARGE);
		return;
	}
	log_change(call, &change);
	entry->auth = change;
	call->answer = answer;
	if (revokes_tokens(change.op))
		api_write(call, on_revoked, call);
	else
		api_write_and_answer(call, answer);
}

/* Propose a change that carries a new key for signing tokens. */
static void change_key(struct api_call *call, enum kv_auth_op op)
{
	uint8_t secret[32];

	api_random(call, secret);
	API_CHANGE_USERS(call, auth_enable_response, .op = op,
			 .secret = span_of(secret, sizeof(secret)));
}

void api_auth_enable(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	change_key(call, KV_AUTH_ENABLE);
}

/*
 * Enabling again is no substitute. In etcd it has no effect, so provisioning scripts repeat it, and
 * would then log out every client.
 */
void api_auth_rotate_key(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	change_key(call, KV_AUTH_ROTATE_KEY);
}

void api_auth_disable(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	API_CHANGE_USERS(call, auth_disable_response, .op = KV_AUTH_DISABLE);
}

void api_user_delete(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserDeleteRequest *request = (const Api__AuthUserDeleteRequest *)message;

	API_CHANGE_USERS(call, auth_user_delete_response, .op = KV_AUTH_USER_DELETE,
			 .user = span_str(request->name));
}

void api_user_grant(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserGrantRoleRequest *request =
		(const Api__AuthUserGrantRoleRequest *)message;

	API_CHANGE_USERS(call, auth_user_grant_role_response, .op = KV_AUTH_USER_GRANT,
			 .user = span_str(request->user), .role = span_str(request->role));
}

void api_user_revoke(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthUserRevokeRoleRequest *request =
		(const Api__AuthUserRevokeRoleRequest *)message;

	API_CHANGE_USERS(call, auth_user_revoke_role_response, .op = KV_AUTH_USER_REVOKE,
			 .user = span_str(request->name), .role = span_str(request->role));
}

void api_role_add(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthRoleAddRequest *request = (const Api__AuthRoleAddRequest *)message;

	API_CHANGE_USERS(call, auth_role_add_response, .op = KV_AUTH_ROLE_ADD,
			 .role = span_str(request->name));
}

void api_role_delete(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthRoleDeleteRequest *request = (const Api__AuthRoleDeleteRequest *)message;

	API_CHANGE_USERS(call, auth_role_delete_response, .op = KV_AUTH_ROLE_DELETE,
			 .role = span_str(request->role));
}

static_assert((int)KV_ACCESS_BOTH == (int)API__PERMISSION__TYPE__READWRITE, "kinds of access");

void api_role_grant(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthRoleGrantPermissionRequest *request =
		(const Api__AuthRoleGrantPermissionRequest *)message;

	if (request->perm == NULL)
		api_fail(call, API_INVALID_ARGUMENT, "etcdserver: permission not given");
	else
		API_CHANGE_USERS(call, auth_role_grant_permission_response,
				 .op = KV_AUTH_ROLE_GRANT, .role = span_str(request->name),
				 .access = (enum kv_access)request->perm->permtype,
				 .keys = { .key = message_span(request->perm->key),
					   .end = message_span(request->perm->range_end) });
}

void api_role_revoke(struct api_call *call, const ProtobufCMessage *message)
{
	const Api__AuthRoleRevokePermissionRequest *request =
		(const Api__AuthRoleRevokePermissionRequest *)message;

	API_CHANGE_USERS(call, auth_role_revoke_permission_response, .op = KV_AUTH_ROLE_REVOKE,
			 .role = span_str(request->role),
			 .keys = { .key = message_span(request->key),
				   .end = message_span(request->range_end) });
}
