/*
 * Serves the API methods that query users and roles.
 *
 * A user may query its own account and its own roles. All other queries about users and roles
 * require the role root.
 */
#include "base/assert.h"
#include "bin/paxosd/api/auth.h"

#include "base/banned.h"

/* Return KV_OK for root, or for an authenticated user if is_own is set. */
static enum kv_error check_root_or_own(struct api_call *call, bool is_own)
{
	enum kv_error error = api_check_root(call);

	return error == KV_ERR_PERMISSION_DENIED && is_own ? KV_OK : error;
}

/* Copy the keys of a tree to an array of strings in the arena. */
static char **names_of(struct api *api, const struct tree *tree, size_t *count_out)
{
	char **names = arena_alloc(&api->arena, tree->count, sizeof(*names));
	size_t count = 0;

	for (struct tree_node *n = tree_first(tree); n != NULL; n = tree_next(n))
		names[count++] = arena_copy(&api->arena, tree_key(n));
	assert(count == tree->count);
	*count_out = count;
	return names;
}

/* Respond with the roles of a user, whose name the handler has kept in call->range. */
static void answer_user(struct api_call *call)
{
	struct api *api = call->api;
	struct span name = call->range.keys.key;
	const struct kv_user *user = kv_auth_user(replica_kv(api->replica), name);
	enum kv_error error = check_root_or_own(call, span_equal(call->caller.user, name));
	Api__AuthUserGetResponse *response;

	if (error == KV_OK && user == NULL)
		error = KV_ERR_USER_NOT_FOUND;
	if (error != KV_OK) {
		api_fail_kv(call, error);
		return;
	}
	response = api_response(api, &api__auth_user_get_response__descriptor, api_revision(api));
	response->roles = names_of(api, &user->roles, &response->n_roles);
	api_answer(call, &response->base);
}

void api_user_get(struct api_call *call, const ProtobufCMessage *message)
{
	const char *name = ((const Api__AuthUserGetRequest *)message)->name;

	call->range.keys.key = api_keep(call, span_str(name));
	api_read_then(call, answer_user);
}

void api_user_list(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	Api__AuthUserListResponse *response =
		api_response(api, &api__auth_user_list_response__descriptor, api_revision(api));

	(void)message;
	response->users =
		names_of(api, &kv_auth(replica_kv(api->replica))->users, &response->n_users);
	api_answer(call, &response->base);
}

static Api__Permission **permissions_of(struct api *api, const struct kv_role *role)
{
	Api__Permission **list = arena_alloc(&api->arena, role->count, sizeof(*list));

	for (uint32_t i = 0; i < role->count; i++) {
		const struct kv_permission *permission = &role->permissions[i];

		list[i] = arena_alloc(&api->arena, 1, sizeof(*list[i]));
		api__permission__init(list[i]);
		list[i]->permtype = (Api__Permission__Type)permission->access;
		list[i]->key = message_bytes(permission->keys.key);
		list[i]->range_end = message_bytes(permission->keys.end);
	}
	return list;
}

/* Return the permission that etcd reports for the role root, whatever that role was granted. */
static Api__Permission **root_permissions(struct api *api)
{
	struct kv_permission everything = { .access = KV_ACCESS_BOTH,
					    .keys = { .end = { "", 1 } } };

	return permissions_of(api, &(struct kv_role){ .permissions = &everything, .count = 1 });
}

/* Respond with the permissions of a role, whose name the handler has kept in call->range. */
static void answer_role(struct api_call *call)
{
	struct api *api = call->api;
	const struct kv *kv = replica_kv(api->replica);
	struct span name = call->range.keys.key;
	const struct kv_role *role = kv_auth_role(kv, name);
	const struct kv_user *user = kv_auth_user(kv, call->caller.user);
	bool caller_has_role = user != NULL && tree_find(&user->roles, name) != NULL;
	enum kv_error error = check_root_or_own(call, caller_has_role);
	bool is_root_role = span_equal(name, SPAN_LITERAL("root"));
	Api__AuthRoleGetResponse *response;

	if (error == KV_OK && role == NULL)
		error = KV_ERR_ROLE_NOT_FOUND;
	if (error != KV_OK) {
		api_fail_kv(call, error);
		return;
	}
	response = api_response(api, &api__auth_role_get_response__descriptor, api_revision(api));
	response->n_perm = is_root_role ? 1 : role->count;
	response->perm = is_root_role ? root_permissions(api) : permissions_of(api, role);
	api_answer(call, &response->base);
}

void api_role_get(struct api_call *call, const ProtobufCMessage *message)
{
	const char *name = ((const Api__AuthRoleGetRequest *)message)->role;

	call->range.keys.key = api_keep(call, span_str(name));
	api_read_then(call, answer_role);
}

void api_role_list(struct api_call *call, const ProtobufCMessage *message)
{
	struct api *api = call->api;
	Api__AuthRoleListResponse *response =
		api_response(api, &api__auth_role_list_response__descriptor, api_revision(api));

	(void)message;
	response->roles =
		names_of(api, &kv_auth(replica_kv(api->replica))->roles, &response->n_roles);
	api_answer(call, &response->base);
}

static void answer_status(struct api_call *call)
{
	struct api *api = call->api;
	const struct kv_auth *auth = kv_auth(replica_kv(api->replica));
	Api__AuthStatusResponse *response =
		api_response(api, &api__auth_status_response__descriptor, api_revision(api));

	response->enabled = auth->is_enabled;
	response->authrevision = auth->revision;
	api_answer(call, &response->base);
}

void api_auth_status(struct api_call *call, const ProtobufCMessage *message)
{
	(void)message;
	api_read_then(call, answer_status);
}
