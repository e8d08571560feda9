/*
 * Applies changes to the store's users and roles, and encodes them for log entries and snapshots.
 *
 * Users and roles are part of the state hash that members compare. Each change recomputes their
 * whole hash, because they are small and rarely change.
 */
#include "core/kv/auth.h"

#include <string.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "core/kv/request/limit.h"
#include "core/kv/state.h"

#include "base/banned.h"

enum {
	HASH_SEED = 9 /* part of the state hash, so it must not change */
};

static const struct span root = { "root", 4 }; /* the name of the superuser and of its role */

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

/* Change a user's password, or grant or revoke one of the user's roles. */
static enum kv_error change_user(struct kv_auth *auth, const struct kv_auth_change *change)
{
	struct kv_user *user = find(&auth->users, change->user);
	struct tree_node *granted;

	/* Revoking the role root from the user root would lock the administrator out. */
	if (change->op == KV_AUTH_USER_REVOKE && auth->is_enabled &&
	    span_equal(change->user, root) && span_equal(change->role, root))
		return KV_ERR_AUTH_MANAGEMENT;
	if (user == NULL)
		return KV_ERR_USER_NOT_FOUND;
	if (change->op == KV_AUTH_USER_PASSWORD) {
		release(user->password);
		user->password = copy(change->secret);
		user->since = auth->revision; /* invalidates the user's older tokens */
		return KV_OK;
	}
	granted = tree_find(&user->roles, change->role);
	if (change->op == KV_AUTH_USER_REVOKE && granted == NULL)
		return KV_ERR_ROLE_NOT_GRANTED;
	if (change->op == KV_AUTH_USER_REVOKE) {
		tree_remove(&user->roles, granted);
		return KV_OK;
	}
	/* Grant the role. The role root needs no permissions, so it need not have been added. */
	if (find(&auth->roles, change->role) == NULL && !span_equal(change->role, root))
		return KV_ERR_ROLE_NOT_FOUND;
	(void)tree_add(&user->roles, change->role); /* a set: no value */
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

/* Delete a role, and revoke it from every user. */
static enum kv_error delete_role(struct kv_auth *auth, struct span name)
{
	struct tree_node *node = tree_find(&auth->roles, name);

	if (auth->is_enabled && span_equal(name, root))
		return KV_ERR_AUTH_MANAGEMENT; /* that would lock the administrator out */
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

/* Return the position of a range in the role's sorted permissions, or its insertion point. */
static uint32_t find_permission(const struct kv_role *role, const struct kv_keys *keys,
				bool *is_there_out)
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

/* Set the role's access to a key range, and insert the permission if the range is new. */
static enum kv_error grant_keys(struct kv_role *role, const struct kv_auth_change *change)
{
	bool is_there;
	uint32_t position = find_permission(role, &change->keys, &is_there);

	if (!is_there) {
		role->permissions = mem_room(role->permissions, role->count, &role->cap,
					     sizeof(role->permissions[0]));
		memmove(role->permissions + position + 1, role->permissions + position,
			(role->count - position) * sizeof(role->permissions[0]));
		role->count++;
		role->permissions[position].keys =
			(struct kv_keys){ .key = copy(change->keys.key),
					  .end = copy(change->keys.end) };
	}
	role->permissions[position].access = change->access;
	return KV_OK;
}

static enum kv_error revoke_keys(struct kv_role *role, const struct kv_auth_change *change)
{
	bool is_there;
	uint32_t position = find_permission(role, &change->keys, &is_there);

	if (!is_there)
		return KV_ERR_PERMISSION_NOT_GRANTED;
	release(role->permissions[position].keys.key);
	release(role->permissions[position].keys.end);
	role->count--;
	memmove(role->permissions + position, role->permissions + position + 1,
		(role->count - position) * sizeof(role->permissions[0]));
	return KV_OK;
}

/* --- All changes. */

static void set_secret(struct kv_auth *auth, struct span secret)
{
	release(auth->secret);
	auth->secret = copy(secret);
}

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
	set_secret(auth, secret);
	return KV_OK;
}

static enum kv_error apply_change(struct kv_auth *auth, const struct kv_auth_change *change)
{
	struct kv_role *role = find(&auth->roles, change->role);

	switch (change->op) {
	case KV_AUTH_ENABLE:
		return enable(auth, change->secret);
	case KV_AUTH_DISABLE:
		auth->is_enabled = false;
		return KV_OK;
	case KV_AUTH_ROTATE_KEY:
		if (!auth->is_enabled)
			return KV_ERR_AUTH_DISABLED;
		set_secret(auth, change->secret);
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

static bool adds_nothing(enum kv_auth_op op)
{
	return op == KV_AUTH_DISABLE || op == KV_AUTH_USER_DELETE || op == KV_AUTH_USER_REVOKE ||
	       op == KV_AUTH_ROLE_DELETE || op == KV_AUTH_ROLE_REVOKE || op == KV_AUTH_ROTATE_KEY;
}

enum kv_error kv_auth_apply(struct kv *kv, const struct kv_auth_change *change)
{
	struct kv_auth *auth = &kv->auth;
	size_t added_size = change->user.len + change->role.len + change->secret.len +
			    change->keys.key.len + change->keys.end.len;
	uint64_t old_hash = kv_auth_hash(auth, NULL);
	enum kv_error error;

	/* All auth data must fit in one snapshot frame. 64 bytes cover the fixed-size fields. */
	if (!adds_nothing(change->op) && added_size + 64 > LIMIT_KV_AUTH_BYTES - auth->bytes)
		return KV_ERR_REQUEST_TOO_LARGE;
	/* Advance the revision first, because a new password records it. */
	auth->revision++;
	error = apply_change(auth, change);
	if (error != KV_OK)
		auth->revision--;
	else /* replace the old hash in the store's sum, and update auth->bytes */
		kv->items_hash += kv_auth_hash(auth, &auth->bytes) - old_hash;
	return error;
}

void kv_auth_set_secret(struct kv *kv, struct span secret)
{
	if (kv->auth.revision == 0)
		return;
	kv->items_hash -= kv_auth_hash(&kv->auth, NULL);
	set_secret(&kv->auth, secret);
	kv->items_hash += kv_auth_hash(&kv->auth, &kv->auth.bytes);
}

/* --- Encoding for log entries and snapshots. */

void kv_auth_change_encode(const struct kv_auth_change *change, struct wire_writer *w)
{
	wire_put_u8(w, (uint8_t)change->op);
	wire_put_bytes(w, change->user);
	wire_put_bytes(w, change->role);
	wire_put_bytes(w, change->secret);
	wire_put_u8(w, (uint8_t)change->access);
	wire_put_bytes(w, change->keys.key);
	wire_put_bytes(w, change->keys.end);
}

static enum kv_access get_access(struct wire *w)
{
	uint8_t access = wire_u8(w);

	if (access > KV_ACCESS_BOTH)
		wire_fail(w);
	return access > KV_ACCESS_BOTH ? KV_ACCESS_READ : (enum kv_access)access;
}

struct kv_auth_change kv_auth_change_decode(struct wire *w)
{
	struct kv_auth_change change = { 0 };
	uint8_t op = wire_u8(w);

	if (op < KV_AUTH_ENABLE || op > KV_AUTH_ROTATE_KEY)
		wire_fail(w);
	change.op = (enum kv_auth_op)op;
	change.user = wire_bytes(w, LIMIT_NAME_BYTES);
	change.role = wire_bytes(w, LIMIT_NAME_BYTES);
	change.secret = wire_bytes(w, LIMIT_NAME_BYTES);
	change.access = get_access(w);
	change.keys.key = wire_bytes(w, LIMIT_KV_KEY_BYTES);
	change.keys.end = wire_bytes(w, LIMIT_KV_KEY_BYTES);
	return change;
}

static void put_user(struct wire_writer *w, struct span name, const struct kv_user *user)
{
	wire_put_bytes(w, name);
	wire_put_bytes(w, user->password);
	wire_put_u64(w, user->since);
	wire_put_u32(w, (uint32_t)user->roles.count);
	for (struct tree_node *n = tree_first(&user->roles); n != NULL; n = tree_next(n))
		wire_put_bytes(w, tree_key(n));
}

static void put_role(struct wire_writer *w, struct span name, const struct kv_role *role)
{
	wire_put_bytes(w, name);
	wire_put_u32(w, role->count);
	for (uint32_t i = 0; i < role->count; i++) {
		wire_put_u8(w, (uint8_t)role->permissions[i].access);
		wire_put_bytes(w, role->permissions[i].keys.key);
		wire_put_bytes(w, role->permissions[i].keys.end);
	}
}

/* Roles come first, because every granted role other than root must exist. */
void kv_auth_encode(const struct kv_auth *auth, struct wire_writer *w)
{
	wire_put_bool(w, auth->is_enabled);
	wire_put_u64(w, auth->revision);
	wire_put_bytes(w, auth->secret);
	wire_put_u32(w, (uint32_t)auth->roles.count);
	for (struct tree_node *n = tree_first(&auth->roles); n != NULL; n = tree_next(n))
		put_role(w, tree_key(n), n->value);
	wire_put_u32(w, (uint32_t)auth->users.count);
	for (struct tree_node *n = tree_first(&auth->users); n != NULL; n = tree_next(n))
		put_user(w, tree_key(n), n->value);
}

uint64_t kv_auth_hash(const struct kv_auth *auth, size_t *encoded_size_out)
{
	struct buf bytes = BUF_INIT(LIMIT_KV_ENTRY_BYTES);
	struct wire_writer w = wire_buf(&bytes);
	uint64_t hash = 0;
	int error;

	kv_auth_encode(auth, &w);
	error = wire_end(&w);
	assert(error == 0);
	if (auth->revision > 0)
		hash = xxh3(buf_span(&bytes), HASH_SEED);
	if (encoded_size_out != NULL)
		*encoded_size_out = bytes.size;
	buf_release(&bytes);
	return hash;
}

/*
 * Apply a decoded change. Restoring through apply_change rejects any state that log entries could
 * not have produced.
 */
static void replay(struct kv_auth *auth, struct wire *w, struct kv_auth_change change)
{
	if (wire_error(w) == 0 && apply_change(auth, &change) != KV_OK)
		wire_fail(w);
}

/* Fail unless name, which was just added, sorts last. Names must be in ascending order. */
static void require_sorts_last(const struct tree *tree, struct span name, struct wire *w)
{
	if (wire_error(w) == 0 && !span_equal(tree_key(tree_last(tree)), name))
		wire_fail(w);
}

/* Fail unless the permission just added is new and sorts last. */
static void require_last_permission(const struct kv_auth *auth, const struct kv_auth_change *change,
				    uint32_t count, struct wire *w)
{
	const struct kv_role *role = tree_find(&auth->roles, change->role)->value;

	if (role->count != count ||
	    !span_equal(role->permissions[count - 1].keys.key, change->keys.key) ||
	    !span_equal(role->permissions[count - 1].keys.end, change->keys.end))
		wire_fail(w);
}

/*
 * Decode the roles of a snapshot, and replay the changes that add them and their permissions. Fail
 * w if roles or permissions are duplicated or out of order.
 */
static void get_roles(struct kv_auth *auth, struct wire *w)
{
	uint32_t role_count = wire_u32(w);

	for (uint32_t i = 0; i < role_count && wire_error(w) == 0; i++) {
		struct kv_auth_change change = { .op = KV_AUTH_ROLE_ADD };
		uint32_t permission_count;

		change.role = wire_bytes(w, LIMIT_NAME_BYTES);
		replay(auth, w, change);
		require_sorts_last(&auth->roles, change.role, w);
		permission_count = wire_u32(w);
		change.op = KV_AUTH_ROLE_GRANT;
		for (uint32_t j = 0; j < permission_count && wire_error(w) == 0; j++) {
			change.access = get_access(w);
			change.keys.key = wire_bytes(w, LIMIT_KV_KEY_BYTES);
			change.keys.end = wire_bytes(w, LIMIT_KV_KEY_BYTES);
			replay(auth, w, change);
			require_last_permission(auth, &change, /* count */ j + 1, w);
		}
	}
}

/*
 * Decode the users of a snapshot, and replay the changes that add them and grant their roles. Fail
 * w if users or their roles are duplicated or out of order.
 */
static void get_users(struct kv_auth *auth, struct wire *w)
{
	uint32_t user_count = wire_u32(w);

	for (uint32_t i = 0; i < user_count && wire_error(w) == 0; i++) {
		struct kv_auth_change change = { .op = KV_AUTH_USER_ADD };
		struct kv_user *user;
		uint64_t since; /* the auth revision at which the password was set */
		uint32_t role_count;

		change.user = wire_bytes(w, LIMIT_NAME_BYTES);
		change.secret = wire_bytes(w, LIMIT_NAME_BYTES);
		since = wire_u64(w);
		replay(auth, w, change);
		require_sorts_last(&auth->users, change.user, w);
		if (wire_error(w) < 0)
			return;
		user = tree_find(&auth->users, change.user)->value;
		user->since = since;
		role_count = wire_u32(w);
		change.op = KV_AUTH_USER_GRANT;
		for (uint32_t j = 0; j < role_count && wire_error(w) == 0; j++) {
			change.role = wire_bytes(w, LIMIT_NAME_BYTES);
			replay(auth, w, change);
			require_sorts_last(&user->roles, change.role, w);
			if (user->roles.count != j + 1)
				wire_fail(w); /* the role is listed twice */
		}
	}
}

bool kv_auth_decode(struct kv *kv, struct wire *w)
{
	bool is_enabled = wire_bool(w);
	uint64_t revision = wire_u64(w);
	struct span secret = wire_bytes(w, LIMIT_NAME_BYTES);
	struct kv_auth *auth = &kv->auth;

	assert(auth->revision == 0);
	get_roles(auth, w);
	get_users(auth, w);
	if (wire_error(w) < 0)
		return false;
	if (revision == 0)
		return false; /* a snapshot has this data only after a first change */
	set_secret(auth, secret);
	auth->is_enabled = is_enabled;
	auth->revision = revision;
	kv->items_hash += kv_auth_hash(auth, &auth->bytes);
	return true;
}
