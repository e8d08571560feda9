/*
 * Who may do what: users with passwords and roles, roles with permissions on ranges of keys. A
 * part of the replicated state. As long as it is not enabled, everybody may do everything.
 *
 * A change is an entry of the log (KV_ENTRY_AUTH), and so is all that it is about: whether an
 * entry is allowed is judged when it is applied, by the state that the entries before it have
 * left. Reads are judged by who serves them, with kv_auth_may.
 *
 * Passwords are hashed before they come here, and whether one is right is the host's question too.
 */
#ifndef CORE_KV_AUTH_H
#define CORE_KV_AUTH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/wire.h"
#include "collections/tree.h"
#include "core/kv/error.h"
#include "core/kv/program.h"

struct kv;
struct kv_entry;

enum kv_auth_op {
	KV_AUTH_ENABLE = 1, /* secret: to sign tokens with */
	KV_AUTH_DISABLE = 2,
	KV_AUTH_USER_ADD = 3, /* user; secret: the hash of the password, empty for none */
	KV_AUTH_USER_DELETE = 4, /* user */
	KV_AUTH_USER_PASSWORD = 5, /* user, secret */
	KV_AUTH_USER_GRANT = 6, /* user, role */
	KV_AUTH_USER_REVOKE = 7, /* user, role */
	KV_AUTH_ROLE_ADD = 8, /* role */
	KV_AUTH_ROLE_DELETE = 9, /* role */
	KV_AUTH_ROLE_GRANT = 10, /* role, access, keys */
	KV_AUTH_ROLE_REVOKE = 11 /* role, keys */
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

/* Read only, as all that follows; valid until the next entry. */
struct kv_role {
	struct kv_permission *permissions; /* by key, then by end */
	uint32_t count;
	size_t cap;
};

struct kv_user {
	struct span password; /* its hash; empty: there is none */
	uint64_t since; /* auth revision of the password: tokens from before are void */
	struct tree roles; /* names without values */
};

struct kv_auth {
	bool is_enabled;
	uint64_t revision; /* changes so far */
	struct span secret;
	struct tree users, roles; /* by name; values are kv_user and kv_role */
	size_t bytes; /* private: size of the whole when it is encoded */
};

const struct kv_auth *kv_auth(const struct kv *kv);
const struct kv_user *kv_auth_user(const struct kv *kv, struct span name); /* NULL: none */
const struct kv_role *kv_auth_role(const struct kv *kv, struct span name); /* likewise */

/* Whether the user has the role that may do everything. True while auth is not enabled. */
bool kv_auth_is_root(const struct kv *kv, struct span user);

/* Whether a user may read or write a range. True while auth is not enabled. */
bool kv_auth_may(const struct kv *kv, struct span user, enum kv_access access,
		 const struct kv_keys *keys);

/*
 * Whether a user may do something with a lease: all its keys go when it ends, and stay when it is
 * renewed, so it takes the right to write them all.
 */
bool kv_auth_may_lease(const struct kv *kv, struct span user, uint64_t lease);

/* For kv_apply: whether the entry is allowed, and the change that it is. */
enum kv_error kv_auth_authorize(const struct kv *kv, const struct kv_entry *entry);
enum kv_error kv_auth_apply(struct kv *kv, const struct kv_auth_change *change);

/* For entries. */
void kv_auth_change_encode(const struct kv_auth_change *change, struct wire_writer *w);
struct kv_auth_change kv_auth_change_decode(struct wire *w);

/* For snapshots: the whole of it, and back into a new store; false where it is none. */
void kv_auth_encode(const struct kv_auth *auth, struct wire_writer *w);
bool kv_auth_decode(struct kv *kv, struct wire *w);

/* Its part of the hash of the state, 0 before the first change; the size may be NULL. */
uint64_t kv_auth_hash(const struct kv_auth *auth, size_t *encoded_size_out);

/* For kv_free. */
void kv_auth_release(struct kv_auth *auth);

#endif
