/*
 * Permission checks. A range is allowed if the permissions of the user's roles together cover it
 * without a gap. A single-key permission covers only that key and never counts toward a range.
 */
#include "base/assert.h"
#include "core/kv/auth.h"
#include "core/kv/entry.h"
#include "core/kv/lease.h"
#include "core/kv/state.h"

#include "base/banned.h"

static const struct span endless = { "", 1 }; /* a single NUL: the end of an unbounded range */

bool kv_auth_is_root(const struct kv *kv, struct span name)
{
	const struct kv_user *user = kv_auth_user(kv, name);

	return !kv->auth.is_enabled ||
	       (user != NULL && tree_find(&user->roles, span_of("root", 4)) != NULL);
}

static bool allows(const struct kv_permission *permission, enum kv_access access)
{
	return permission->access == KV_ACCESS_BOTH || permission->access == access;
}

/*
 * Return the furthest end of the user's range permissions that contain key, or an empty span if no
 * such permission exists.
 */
static struct span permitted_end(const struct kv *kv, const struct kv_user *user,
				 enum kv_access access, struct span key)
{
	struct span furthest = { "", 0 };

	for (struct tree_node *n = tree_first(&user->roles); n != NULL; n = tree_next(n)) {
		const struct kv_role *role = kv_auth_role(kv, tree_key(n));

		assert(role != NULL);
		for (uint32_t i = 0; i < role->count; i++) {
			const struct kv_permission *p = &role->permissions[i];

			if (!allows(p, access) || p->keys.end.len == 0 ||
			    !kv_keys_contain(&p->keys, key))
				continue;
			if (span_equal(p->keys.end, endless))
				return endless;
			if (span_compare(p->keys.end, furthest) > 0)
				furthest = p->keys.end;
		}
	}
	return furthest;
}

static bool may_key(const struct kv *kv, const struct kv_user *user, enum kv_access access,
		    struct span key)
{
	for (struct tree_node *n = tree_first(&user->roles); n != NULL; n = tree_next(n)) {
		const struct kv_role *role = kv_auth_role(kv, tree_key(n));

		assert(role != NULL);
		for (uint32_t i = 0; i < role->count; i++)
			if (allows(&role->permissions[i], access) &&
			    kv_keys_contain(&role->permissions[i].keys, key))
				return true;
	}
	return false;
}

bool kv_auth_may(const struct kv *kv, struct span name, enum kv_access access,
		 const struct kv_keys *keys)
{
	const struct kv_user *user = kv_auth_user(kv, name);
	struct span key = keys->key, end;

	if (kv_auth_is_root(kv, name))
		return true;
	if (user == NULL)
		return false;
	if (keys->end.len == 0)
		return may_key(kv, user, access, keys->key);
	do {
		end = permitted_end(kv, user, access, key);
		if (end.len == 0 || span_equal(end, endless))
			return end.len > 0;
		assert(span_compare(end, key) > 0);
		key = end;
	} while (span_equal(keys->end, endless) || span_compare(key, keys->end) < 0);
	return true;
}

bool kv_auth_may_lease(const struct kv *kv, struct span name, uint64_t lease)
{
	const struct kv_user *user = kv_auth_user(kv, name);
	struct kv_number_key id = kv_number_key(lease);
	struct tree_node *n = tree_first_from(&kv->attached, kv_number_span(&id));
	struct span allowed_to = { "", 0 }; /* keys before this are known to be allowed */

	if (kv_auth_is_root(kv, name))
		return true;
	for (; n != NULL && span_starts(tree_key(n), kv_number_span(&id)); n = tree_next(n)) {
		struct kv_keys keys = { .key = span_from(tree_key(n), sizeof(id)) };

		if (span_compare(keys.key, allowed_to) < 0)
			continue;
		if (!kv_auth_may(kv, name, KV_ACCESS_WRITE, &keys))
			return false;
		allowed_to = permitted_end(kv, user, KV_ACCESS_WRITE, keys.key);
		if (span_equal(allowed_to, endless))
			return true;
	}
	return true;
}

/* Check one permission, and store it in *last. */
static bool may_access(const struct kv *kv, struct span user, enum kv_access access,
		       struct kv_keys keys, struct kv_denial *last)
{
	*last = (struct kv_denial){ .access = access, .keys = keys };
	return kv_auth_may(kv, user, access, &keys);
}

static bool may_op(const struct kv *kv, struct span user, const struct kv_op *op,
		   struct kv_denial *last)
{
	struct kv_keys key;

	switch (op->type) {
	case KV_OP_RANGE:
		return may_access(kv, user, KV_ACCESS_READ, op->range.keys, last);
	case KV_OP_PUT:
		key = (struct kv_keys){ .key = op->put.key };
		return may_access(kv, user, KV_ACCESS_WRITE, key, last) &&
		       (!op->put.wants_prev || may_access(kv, user, KV_ACCESS_READ, key, last));
	case KV_OP_DELETE:
		return may_access(kv, user, KV_ACCESS_WRITE, op->del.keys, last) &&
		       (!op->del.wants_prev ||
			may_access(kv, user, KV_ACCESS_READ, op->del.keys, last));
	case KV_OP_NONE:
	case KV_OP_TXN:
		return true;
	}
	return false;
}

bool kv_auth_may_keys(const struct kv *kv, struct span user, const struct kv_program *program,
		      struct kv_denial *denial_out)
{
	for (size_t i = 0; i < program->compare_count; i++)
		if (!may_access(kv, user, KV_ACCESS_READ, program->compares[i].keys, denial_out))
			return false;
	for (size_t i = 0; i < program->op_count; i++)
		if (!may_op(kv, user, &program->ops[i], denial_out))
			return false;
	return true;
}

/*
 * Check the lease of a put, unless an earlier put names the same lease. The check is expensive,
 * because it visits every attached key.
 */
static bool may_lease_of(const struct kv *kv, struct span user, const struct kv_program *program,
			 size_t op)
{
	uint64_t lease = program->ops[op].put.lease;

	if (program->ops[op].type != KV_OP_PUT || lease == 0)
		return true;
	for (size_t i = 0; i < op; i++)
		if (program->ops[i].type == KV_OP_PUT && program->ops[i].put.lease == lease)
			return true;
	return kv_auth_may_lease(kv, user, lease);
}

static bool may_program(const struct kv *kv, struct span user, const struct kv_program *program)
{
	struct kv_denial denial;

	if (!kv_auth_may_keys(kv, user, program, &denial))
		return false;
	for (size_t i = 0; i < program->op_count; i++)
		if (!may_lease_of(kv, user, program, i))
			return false;
	return true;
}

enum kv_error kv_auth_authorize(const struct kv *kv, const struct kv_entry *entry)
{
	bool is_allowed = true;

	if (!kv->auth.is_enabled)
		return KV_OK;
	if (entry->type == KV_ENTRY_WRITE)
		is_allowed = may_program(kv, entry->user, &entry->program);
	else if (entry->type == KV_ENTRY_LEASE_REVOKE)
		is_allowed = kv_auth_may_lease(kv, entry->user, entry->lease);
	else if (entry->type == KV_ENTRY_AUTH || entry->type == KV_ENTRY_RAISE)
		is_allowed = kv_auth_is_root(kv, entry->user);
	else
		return KV_OK; /* open to all, or proposed by the cluster itself */
	if (is_allowed)
		return KV_OK;
	return entry->user.len == 0 ? KV_ERR_USER_EMPTY : KV_ERR_PERMISSION_DENIED;
}
