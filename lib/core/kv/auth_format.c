/*
 * Users and roles as bytes, for entries and snapshots.
 */
#include <string.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "core/kv/auth.h"
#include "core/kv/limit.h"
#include "core/kv/state.h"

#include "base/banned.h"

enum {
	HASH_SEED = 9 /* beside those of core/kv/hash.c */
};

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

	if (op < KV_AUTH_ENABLE || op > KV_AUTH_ROLE_REVOKE)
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
 * Takes a change that the bytes amount to: what the state cannot become by changes, it does not
 * become by bytes.
 */
static void replay(struct kv_auth *auth, struct wire *w, struct kv_auth_change change)
{
	if (wire_error(w) == 0 && kv_auth_change_apply(auth, &change) != KV_OK)
		wire_fail(w);
}

/* Names ascend: what was added last has to be the last. */
static void check_last(const struct tree *tree, struct span name, struct wire *w)
{
	if (wire_error(w) == 0 && !span_equal(tree_key(tree_last(tree)), name))
		wire_fail(w);
}

/* Of the permissions that were taken so far, the last has to be the one that came last. */
static void check_permission(const struct kv_auth *auth, const struct kv_auth_change *change,
			     uint32_t count, struct wire *w)
{
	const struct kv_role *role;

	if (wire_error(w) < 0)
		return;
	role = tree_find(&auth->roles, change->role)->value;
	if (role->count != count ||
	    !span_equal(role->permissions[count - 1].keys.key, change->keys.key) ||
	    !span_equal(role->permissions[count - 1].keys.end, change->keys.end))
		wire_fail(w);
}

static void get_roles(struct kv_auth *auth, struct wire *w)
{
	uint32_t roles = wire_u32(w);

	for (uint32_t i = 0; i < roles && wire_error(w) == 0; i++) {
		struct kv_auth_change change = { .op = KV_AUTH_ROLE_ADD };
		uint32_t count;

		change.role = wire_bytes(w, LIMIT_NAME_BYTES);
		replay(auth, w, change);
		check_last(&auth->roles, change.role, w);
		count = wire_u32(w);
		change.op = KV_AUTH_ROLE_GRANT;
		for (uint32_t j = 0; j < count && wire_error(w) == 0; j++) {
			change.access = get_access(w);
			change.keys.key = wire_bytes(w, LIMIT_KV_KEY_BYTES);
			change.keys.end = wire_bytes(w, LIMIT_KV_KEY_BYTES);
			replay(auth, w, change);
			check_permission(auth, &change, j + 1, w);
		}
	}
}

static void get_users(struct kv_auth *auth, struct wire *w)
{
	uint32_t users = wire_u32(w);

	for (uint32_t i = 0; i < users && wire_error(w) == 0; i++) {
		struct kv_auth_change change = { .op = KV_AUTH_USER_ADD };
		struct kv_user *user;
		uint64_t since;
		uint32_t count;

		change.user = wire_bytes(w, LIMIT_NAME_BYTES);
		change.secret = wire_bytes(w, LIMIT_NAME_BYTES);
		since = wire_u64(w);
		replay(auth, w, change);
		check_last(&auth->users, change.user, w);
		if (wire_error(w) < 0)
			return;
		user = tree_find(&auth->users, change.user)->value;
		user->since = since;
		count = wire_u32(w);
		change.op = KV_AUTH_USER_GRANT;
		for (uint32_t j = 0; j < count && wire_error(w) == 0; j++) {
			change.role = wire_bytes(w, LIMIT_NAME_BYTES);
			replay(auth, w, change);
			check_last(&user->roles, change.role, w);
			if (user->roles.count != j + 1)
				wire_fail(w);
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
	if (wire_error(w) < 0 || revision == 0)
		return false;
	mem_free((char *)(uintptr_t)auth->secret.data);
	auth->secret = span_of(mem_copy(secret.data, secret.len), secret.len);
	auth->is_enabled = is_enabled;
	auth->revision = revision;
	kv->items_hash += kv_auth_hash(auth, &auth->bytes);
	return true;
}
