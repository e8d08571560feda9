/*
 * Changes to users and roles, and questions about them. Each change works out the hash of the
 * whole anew, which is small and changes rarely.
 */
#include "core/kv/auth.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "core/kv/limit.h"
#include "core/kv/state.h"

#include "base/banned.h"

static const struct span root = { "root", 4 }; /* the user and the role that may do everything */

const struct kv_auth *kv_auth(const struct kv *kv)
{
	return &kv->auth;
}

static void *find(const struct tree *tree, struct span name)
{
	struct tree_node *node = tree_find(tree, name);

	return node == NULL ? NULL : node->value;
}

const struct kv_user *kv_auth_user(const struct kv *kv, struct span name)
{
	return find(&kv->auth.users, name);
}

const struct kv_role *kv_auth_role(const struct kv *kv, struct span name)
{
	return find(&kv->auth.roles, name);
}

static struct span copy(struct span bytes)
{
	return span_of(mem_copy(bytes.data, bytes.len), bytes.len);
}

static void release(struct span copied)
{
	mem_free((char *)(uintptr_t)copied.data);
}

static void free_user(struct kv_user *user)
{
	release(user->password);
	tree_release(&user->roles);
	mem_free(user);
}

static void free_role(struct kv_role *role)
{
	for (uint32_t i = 0; i < role->count; i++) {
		release(role->permissions[i].keys.key);
		release(role->permissions[i].keys.end);
	}
	mem_free(role->permissions);
	mem_free(role);
}

void kv_auth_release(struct kv_auth *auth)
{
	for (struct tree_node *n = tree_first(&auth->users); n != NULL; n = tree_next(n))
		free_user(n->value);
	for (struct tree_node *n = tree_first(&auth->roles); n != NULL; n = tree_next(n))
		free_role(n->value);
	tree_release(&auth->users);
	tree_release(&auth->roles);
	release(auth->secret);
	*auth = (struct kv_auth){ 0 };
}

/* --- Users. */

static enum kv_error add_user(struct kv_auth *auth, const struct kv_auth_change *change)
{
	struct kv_user *user;

	if (change->user.len == 0)
		return KV_ERR_USER_EMPTY;
	if (find(&auth->users, change->user) != NULL)
		return KV_ERR_USER_EXISTS;
	user = mem_zalloc(1, sizeof(*user));
	user->password = copy(change->secret);
	user->since = auth->revision;
	tree_add(&auth->users, change->user)->value = user;
	return KV_OK;
}

static enum kv_error delete_user(struct kv_auth *auth, struct span name)
{
	struct tree_node *node = tree_find(&auth->users, name);

	if (auth->is_enabled && span_equal(name, root))
		return KV_ERR_AUTH_MANAGEMENT;
	if (node == NULL)
		return KV_ERR_USER_NOT_FOUND;
	free_user(node->value);
	tree_remove(&auth->users, node);
	return KV_OK;
}

static enum kv_error change_user(struct kv_auth *auth, const struct kv_auth_change *change)
{
	struct kv_user *user = find(&auth->users, change->user);
	struct tree_node *granted;

	if (change->op == KV_AUTH_USER_REVOKE && auth->is_enabled &&
	    span_equal(change->user, root) && span_equal(change->role, root))
		return KV_ERR_AUTH_MANAGEMENT;
	if (user == NULL)
		return KV_ERR_USER_NOT_FOUND;
	if (change->op == KV_AUTH_USER_PASSWORD) {
		release(user->password);
		user->password = copy(change->secret);
		user->since = auth->revision;
		return KV_OK;
	}
	granted = tree_find(&user->roles, change->role);
	if (change->op == KV_AUTH_USER_REVOKE && granted == NULL)
		return KV_ERR_ROLE_NOT_GRANTED;
	if (change->op == KV_AUTH_USER_REVOKE) {
		tree_remove(&user->roles, granted);
		return KV_OK;
	}
	/* The role root needs no permissions, so it can be granted without having been added. */
	if (find(&auth->roles, change->role) == NULL && !span_equal(change->role, root))
		return KV_ERR_ROLE_NOT_FOUND;
	(void)tree_add(&user->roles, change->role); /* a name without a value */
	return KV_OK;
}

/* --- Roles. */

static enum kv_error add_role(struct kv_auth *auth, struct span name)
{
	if (name.len == 0)
		return KV_ERR_ROLE_EMPTY;
	if (find(&auth->roles, name) != NULL)
		return KV_ERR_ROLE_EXISTS;
	tree_add(&auth->roles, name)->value = mem_zalloc(1, sizeof(struct kv_role));
	return KV_OK;
}

static enum kv_error delete_role(struct kv_auth *auth, struct span name)
{
	struct tree_node *node = tree_find(&auth->roles, name);

	if (auth->is_enabled && span_equal(name, root))
		return KV_ERR_AUTH_MANAGEMENT;
	if (node == NULL)
		return KV_ERR_ROLE_NOT_FOUND;
	for (struct tree_node *n = tree_first(&auth->users); n != NULL; n = tree_next(n)) {
		struct kv_user *user = n->value;
		struct tree_node *granted = tree_find(&user->roles, name);

		if (granted != NULL)
			tree_remove(&user->roles, granted);
	}
	free_role(node->value);
	tree_remove(&auth->roles, node);
	return KV_OK;
}

/* Where a range stands, or would: by key, then by end. */
static uint32_t place_of(const struct kv_role *role, const struct kv_keys *keys, bool *is_there_out)
{
	uint32_t i = 0;
	int order = 1;

	for (; i < role->count; i++) {
		order = span_compare(role->permissions[i].keys.key, keys->key);
		if (order == 0)
			order = span_compare(role->permissions[i].keys.end, keys->end);
		if (order >= 0)
			break;
	}
	*is_there_out = i < role->count && order == 0;
	return i;
}

static enum kv_error grant_keys(struct kv_role *role, const struct kv_auth_change *change)
{
	bool is_there;
	uint32_t place = place_of(role, &change->keys, &is_there);

	if (!is_there) {
		role->permissions = mem_room(role->permissions, role->count, &role->cap,
					     sizeof(role->permissions[0]));
		memmove(role->permissions + place + 1, role->permissions + place,
			(role->count - place) * sizeof(role->permissions[0]));
		role->count++;
		role->permissions[place].keys = (struct kv_keys){ .key = copy(change->keys.key),
								  .end = copy(change->keys.end) };
	}
	role->permissions[place].access = change->access;
	return KV_OK;
}

static enum kv_error revoke_keys(struct kv_role *role, const struct kv_auth_change *change)
{
	bool is_there;
	uint32_t place = place_of(role, &change->keys, &is_there);

	if (!is_there)
		return KV_ERR_PERMISSION_NOT_GRANTED;
	release(role->permissions[place].keys.key);
	release(role->permissions[place].keys.end);
	role->count--;
	memmove(role->permissions + place, role->permissions + place + 1,
		(role->count - place) * sizeof(role->permissions[0]));
	return KV_OK;
}

/* --- All changes. */

static enum kv_error enable(struct kv_auth *auth, struct span secret)
{
	const struct kv_user *user = find(&auth->users, root);

	if (auth->is_enabled)
		return KV_OK;
	if (user == NULL)
		return KV_ERR_ROOT_USER_MISSING;
	if (tree_find(&user->roles, root) == NULL)
		return KV_ERR_ROOT_ROLE_MISSING;
	auth->is_enabled = true;
	release(auth->secret);
	auth->secret = copy(secret);
	return KV_OK;
}

enum kv_error kv_auth_change_apply(struct kv_auth *auth, const struct kv_auth_change *change)
{
	struct kv_role *role = find(&auth->roles, change->role);

	switch (change->op) {
	case KV_AUTH_ENABLE:
		return enable(auth, change->secret);
	case KV_AUTH_DISABLE:
		auth->is_enabled = false;
		return KV_OK;
	case KV_AUTH_USER_ADD:
		return add_user(auth, change);
	case KV_AUTH_USER_DELETE:
		return delete_user(auth, change->user);
	case KV_AUTH_USER_PASSWORD:
	case KV_AUTH_USER_GRANT:
	case KV_AUTH_USER_REVOKE:
		return change_user(auth, change);
	case KV_AUTH_ROLE_ADD:
		return add_role(auth, change->role);
	case KV_AUTH_ROLE_DELETE:
		return delete_role(auth, change->role);
	case KV_AUTH_ROLE_GRANT:
		return role == NULL ? KV_ERR_ROLE_NOT_FOUND : grant_keys(role, change);
	case KV_AUTH_ROLE_REVOKE:
		return role == NULL ? KV_ERR_ROLE_NOT_FOUND : revoke_keys(role, change);
	}
	return KV_ERR_MALFORMED;
}

enum kv_error kv_auth_apply(struct kv *kv, const struct kv_auth_change *change)
{
	struct kv_auth *auth = &kv->auth;
	size_t size = change->user.len + change->role.len + change->secret.len +
		      change->keys.key.len + change->keys.end.len;
	uint64_t before = kv_auth_hash(auth, NULL);
	enum kv_error error;

	/* Together they go into one part of a snapshot; the 64 are for sizes and numbers. */
	if (size + 64 > LIMIT_KV_AUTH_BYTES - auth->bytes)
		return KV_ERR_REQUEST_TOO_LARGE;
	auth->revision++;
	error = kv_auth_change_apply(auth, change);
	if (error != KV_OK)
		auth->revision--;
	else
		kv->items_hash += kv_auth_hash(auth, &auth->bytes) - before;
	return error;
}
