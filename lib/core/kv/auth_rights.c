/*
 * Checks whether a user of the store may access a range of keys, use a lease, or make the request
 * in a log entry.
 *
 * Access to a range is allowed if the permissions of the user's roles together cover the range
 * without a gap. A permission for a single key allows only requests for that key, and never counts
 * toward covering a range.
 */
#include "base/assert.h"
#include "core/kv/auth.h"
#include "core/kv/entry.h"
#include "core/kv/state.h"

#include "base/banned.h"

static const struct span no_upper_bound = { "",
					    1 }; /* a single NUL: the end of an unbounded range */

bool kv_auth_is_root(const struct kv *kv, const struct kv_caller *caller)
{
	const struct kv_user *user;

	if (!kv->auth.is_enabled && !caller->is_restricted)
		return true;
	user = kv_auth_user(kv, caller->user);
	return user != NULL && tree_find(&user->roles, span_of("root", 4)) != NULL;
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

			if (!allows(p, access))
				continue;
			if (p->keys.end.len == 0)
				continue; /* a permission for a single key */
			if (!kv_keys_contain(&p->keys, key))
				continue;
			if (span_equal(p->keys.end, no_upper_bound))
				return no_upper_bound;
			if (span_compare(p->keys.end, furthest) > 0)
				furthest = p->keys.end;
		}
	}
	return furthest;
}

/* Return whether any permission of the user's roles allows this access to a single key. */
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

/* Check the range against the permissions of all the user's roles together. */
bool kv_auth_may(const struct kv *kv, const struct kv_caller *caller, enum kv_access access,
		 const struct kv_keys *keys)
{
	const struct kv_user *user = kv_auth_user(kv, caller->user);
	struct span key = keys->key, end;

	if (kv_auth_is_root(kv, caller))
		return true;
	if (user == NULL)
		return false;
	if (keys->end.len == 0)
		return may_key(kv, user, access, keys->key); /* a single key */
	/* Walk from the end of one permission to the next, until the range is covered. */
	do {
		end = permitted_end(kv, user, access, key);
		if (end.len == 0)
			return false; /* a gap: no permission contains key */
		if (span_equal(end, no_upper_bound))
			return true;
		assert(span_compare(end, key) > 0);
		key = end;
	} while (span_equal(keys->end, no_upper_bound) || span_compare(key, keys->end) < 0);
	return true;
}

/*
 * Return the last key of a lease that has keys. kv->attached is sorted by lease ID and key, so that
 * key's entry precedes the first entry of any higher ID.
 */
static struct span last_attached(const struct kv *kv, uint64_t lease)
{
	struct kv_number_key id = kv_number_key(lease), next_id = kv_number_key(lease + 1);
	struct tree_node *next = lease == UINT64_MAX
					 ? NULL
					 : tree_first_from(&kv->attached, kv_number_span(&next_id));
	struct tree_node *last = next == NULL ? tree_last(&kv->attached) : tree_prev(next);

	assert(last != NULL && span_starts(tree_key(last), kv_number_span(&id)));
	return span_from(tree_key(last), sizeof(id));
}

/*
 * Check the caller's write access to the keys that are attached to the lease. Once a permission has
 * allowed one key, the following keys within that permission need no check.
 */
bool kv_auth_may_lease(const struct kv *kv, const struct kv_caller *caller, uint64_t lease)
{
	const struct kv_user *user = kv_auth_user(kv, caller->user);
	struct kv_number_key id = kv_number_key(lease);
	struct tree_node *n = tree_first_from(&kv->attached, kv_number_span(&id));
	struct span allowed_to = { "", 0 }; /* keys before this are known to be allowed */

	if (kv_auth_is_root(kv, caller))
		return true;
	/* Visit the lease's keys in order. Each entry of kv->attached is a lease ID and a key. */
	for (; n != NULL && span_starts(tree_key(n), kv_number_span(&id)); n = tree_next(n)) {
		struct kv_keys keys = { .key = span_from(tree_key(n), sizeof(id)) };

		if (span_compare(keys.key, allowed_to) < 0)
			continue;
		if (!kv_auth_may(kv, caller, KV_ACCESS_WRITE, &keys))
			return false;
		allowed_to = permitted_end(kv, user, KV_ACCESS_WRITE, keys.key);
		/* One permission usually covers all the keys, which saves visiting them. */
		if (span_equal(allowed_to, no_upper_bound) ||
		    span_compare(last_attached(kv, lease), allowed_to) < 0)
			return true;
	}
	return true;
}

/* Check one permission, and store it in *last. */
static bool may_access(const struct kv *kv, const struct kv_caller *caller, enum kv_access access,
		       struct kv_keys keys, struct kv_denial *last)
{
	*last = (struct kv_denial){ .need = KV_NEEDS_KEYS, .access = access, .keys = keys };
	return kv_auth_may(kv, caller, access, &keys);
}

/*
 * Return true if the caller may run one operation. A write that returns the previous values also
 * needs read access. *last receives the last permission that was checked.
 */
static bool may_op(const struct kv *kv, const struct kv_caller *caller, const struct kv_op *op,
		   struct kv_denial *last)
{
	struct kv_keys key;

	switch (op->type) {
	case KV_OP_RANGE:
		return may_access(kv, caller, KV_ACCESS_READ, op->range.keys, last);
	case KV_OP_PUT:
		key = (struct kv_keys){ .key = op->put.key };
		if (!may_access(kv, caller, KV_ACCESS_WRITE, key, last))
			return false;
		return !op->put.wants_prev || may_access(kv, caller, KV_ACCESS_READ, key, last);
	case KV_OP_DELETE:
		if (!may_access(kv, caller, KV_ACCESS_WRITE, op->del.keys, last))
			return false;
		return !op->del.wants_prev ||
		       may_access(kv, caller, KV_ACCESS_READ, op->del.keys, last);
	case KV_OP_NONE:
	case KV_OP_TXN:
		return true; /* a transaction's contents are checked separately */
	}
	return false;
}

/* Check one lease, and store it in *last. */
static bool may_use_lease(const struct kv *kv, const struct kv_caller *caller, uint64_t lease,
			  struct kv_denial *last)
{
	*last = (struct kv_denial){ .need = KV_NEEDS_LEASE, .lease = lease };
	return kv_auth_may_lease(kv, caller, lease);
}

/*
 * Return whether an operation is a put with a lease that no earlier put names. Each lease is
 * checked only once, because the check may visit every attached key.
 */
static bool has_new_lease(const struct kv_program *program, size_t op)
{
	uint64_t lease = program->ops[op].put.lease;

	if (program->ops[op].type != KV_OP_PUT || lease == 0)
		return false;
	for (size_t i = 0; i < op; i++)
		if (program->ops[i].type == KV_OP_PUT && program->ops[i].put.lease == lease)
			return false;
	return true;
}

/*
 * Return true if the caller may run a program: all its comparisons, the operations of both
 * branches, and the leases of its puts. *last receives the last permission that was checked.
 */
static bool may_program(const struct kv *kv, const struct kv_caller *caller,
			const struct kv_program *program, struct kv_denial *last)
{
	for (size_t i = 0; i < program->compare_count; i++)
		if (!may_access(kv, caller, KV_ACCESS_READ, program->compares[i].keys, last))
			return false;
	for (size_t i = 0; i < program->op_count; i++)
		if (!may_op(kv, caller, &program->ops[i], last))
			return false;
	for (size_t i = 0; i < program->op_count; i++)
		if (has_new_lease(program, i) &&
		    !may_use_lease(kv, caller, program->ops[i].put.lease, last))
			return false;
	return true;
}

bool kv_auth_may_entry(const struct kv *kv, const struct kv_entry *entry,
		       struct kv_denial *denial_out)
{
	*denial_out = (struct kv_denial){ .need = KV_NEEDS_ROOT };
	if (kv_auth_is_root(kv, &entry->caller))
		return true;
	if (entry->type == KV_ENTRY_WRITE)
		return may_program(kv, &entry->caller, &entry->program, denial_out);
	if (entry->type == KV_ENTRY_LEASE_REVOKE)
		return may_use_lease(kv, &entry->caller, entry->lease, denial_out);
	/* The other types are open to all users, or are also proposed by the cluster itself. */
	return entry->type != KV_ENTRY_AUTH && entry->type != KV_ENTRY_RAISE;
}
