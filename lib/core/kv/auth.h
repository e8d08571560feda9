/*
 * Role-based access control for the key-value store. Users have passwords and roles, and roles have
 * permissions on key ranges. They are part of the replicated state, and change through log entries
 * of type KV_ENTRY_AUTH.
 *
 * Every log entry is authorized when it is applied, against the users and roles that the preceding
 * entries have left. Reads do not go through the log, so the member that serves a read authorizes
 * it with kv_auth_may.
 *
 * The server hashes and verifies passwords. This module only stores the hashes.
 */
#ifndef CORE_KV_AUTH_H
#define CORE_KV_AUTH_H

#include <stdint.h>

#include "base/span.h"
#include "codec/wire.h"
#include "collections/tree.h"
#include "core/kv/request/error.h"
#include "core/kv/request/program.h"

struct kv;
struct kv_entry;

enum kv_auth_op {
	KV_AUTH_ENABLE = 1, /* secret: the key for signing tokens */
	KV_AUTH_DISABLE = 2,
	KV_AUTH_USER_ADD = 3, /* user; secret: the password hash, or empty for no password */
	KV_AUTH_USER_DELETE = 4, /* user */
	KV_AUTH_USER_PASSWORD = 5, /* user, secret */
	KV_AUTH_USER_GRANT = 6, /* user, role */
	KV_AUTH_USER_REVOKE = 7, /* user, role */
	KV_AUTH_ROLE_ADD = 8, /* role */
	KV_AUTH_ROLE_DELETE = 9, /* role */
	KV_AUTH_ROLE_GRANT = 10, /* role, access, keys */
	KV_AUTH_ROLE_REVOKE = 11, /* role, keys */
	KV_AUTH_ROTATE_KEY = 12 /* secret: the new key for signing tokens */
};

enum kv_access {
	KV_ACCESS_READ = 0,
	KV_ACCESS_WRITE = 1,
	KV_ACCESS_BOTH = 2
};

struct kv_auth_change {
	enum kv_auth_op op;
	struct span user, role, secret;
	enum kv_access access;
	struct kv_keys keys;
};

struct kv_permission {
	enum kv_access access;
	struct kv_keys keys;
};

/* This struct and the following ones are read-only, and valid until the next kv_apply. */
struct kv_role {
	struct kv_permission *permissions; /* sorted by key, then by end */
	uint32_t count;
	size_t cap;
};

struct kv_user {
	struct span password; /* password hash; empty: no password */
	uint64_t since; /* auth revision at which the password was set; older tokens are invalid */
	struct tree roles; /* a set of role names */
};

struct kv_auth {
	bool is_enabled;
	uint64_t revision; /* number of changes so far */
	struct span secret; /* the key for signing tokens; empty in a backup */
	struct tree users, roles; /* by name; values are kv_user and kv_role */
	size_t bytes; /* private: encoded size */
};

const struct kv_auth *kv_auth(const struct kv *kv);
const struct kv_user *kv_auth_user(const struct kv *kv, struct span name); /* NULL if not found */
const struct kv_role *kv_auth_role(const struct kv *kv, struct span name); /* NULL if not found */

/*
 * Whose rights a request carries. A caller has the permissions of its user's roles. It has full
 * access while authentication is disabled, but only if it was also admitted in that state, so
 * disabling authentication gives nothing to a request that is already under way.
 */
struct kv_caller {
	struct span user; /* empty: anonymous */
	bool is_restricted; /* admitted while authentication was enabled */
};

/* Return true if the caller has the root role or full access. */
bool kv_auth_is_root(const struct kv *kv, const struct kv_caller *caller);

/* Return true if the caller has this access to the whole range. */
bool kv_auth_may(const struct kv *kv, const struct kv_caller *caller, enum kv_access access,
		 const struct kv_keys *keys);

/*
 * Return true if the caller may use the lease. Revoking or renewing a lease affects all of its
 * keys, so this requires write access to each of them.
 */
bool kv_auth_may_lease(const struct kv *kv, const struct kv_caller *caller, uint64_t lease);

/* A permission that a caller lacks. */
struct kv_denial {
	enum kv_need {
		KV_NEEDS_ROOT,
		KV_NEEDS_KEYS, /* access, keys */
		KV_NEEDS_LEASE /* lease */
	} need;
	enum kv_access access; /* KV_ACCESS_READ or KV_ACCESS_WRITE */
	struct kv_keys keys;
	uint64_t lease;
};

/* Return the error for a caller who lacks a permission. */
static inline enum kv_error kv_auth_denial_error(const struct kv_caller *caller)
{
	return caller->user.len == 0 ? KV_ERR_USER_EMPTY : KV_ERR_PERMISSION_DENIED;
}

/*
 * Return true if an entry's caller has the permissions that kv_apply requires. Otherwise store the
 * first missing one, which points into the entry. *denial_out is overwritten in either case.
 */
bool kv_auth_may_entry(const struct kv *kv, const struct kv_entry *entry,
		       struct kv_denial *denial_out);

/*
 * Apply a change to users or roles. On error, the state is unchanged. A change that adds data fails
 * with KV_ERR_REQUEST_TOO_LARGE near LIMIT_KV_AUTH_BYTES. The caller authorizes the change first.
 */
enum kv_error kv_auth_apply(struct kv *kv, const struct kv_auth_change *change);

/*
 * Replace the key for signing tokens with a copy of secret, outside the log. This is for a store
 * that is backed up or restored. It has no effect before the first change to users or roles.
 */
void kv_auth_set_secret(struct kv *kv, struct span secret);

/* Encode or decode a change within a log entry. Decoding errors are recorded in w. */
void kv_auth_change_encode(const struct kv_auth_change *change, struct wire_writer *w);
struct kv_auth_change kv_auth_change_decode(struct wire *w);

/* Encode all users and roles for a snapshot. */
void kv_auth_encode(const struct kv_auth *auth, struct wire_writer *w);

/* Decode users and roles into a new store. Return false if the data is malformed. */
bool kv_auth_decode(struct kv *kv, struct wire *w);

/*
 * Return this module's contribution to the state hash, which is 0 before the first change. Store
 * the encoded size in *encoded_size_out unless that is NULL.
 */
uint64_t kv_auth_hash(const struct kv_auth *auth, size_t *encoded_size_out);

/* Free all users and roles. */
void kv_auth_release(struct kv_auth *auth);

#endif
