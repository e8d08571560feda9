/*
 * Authenticates and authorizes the API requests (calls) of paxosd, and writes the audit log.
 * Private to bin/paxosd.
 *
 * Every call must pass api_admit before its message is decoded, whatever its route and transport.
 * api_admit identifies the user by the login token or, without a token, by the common name of a
 * verified client certificate. A call is admitted again if its message arrives later than its
 * headers, or if it was denied on the basis of local state that may be stale.
 *
 * The last admission determines the caller (struct kv_caller) for all later permission checks.
 * Those are made by the handler, by api_write before it proposes a log entry, and by the store when
 * it applies the entry.
 *
 * A token contains the user's name and the version of the password, and is signed with a secret
 * that the cluster creates when authentication is enabled. Any member can therefore verify a token
 * without storing it. A token expires after a day, or when the password changes, the user is
 * deleted, or the secret is replaced. The day is measured by the wall clock of the member that
 * receives the token.
 *
 * A log entry names its user but not the token, so the store cannot refuse a revoked token when it
 * applies a write. Two rules ensure that no member accepts a write with a token whose revocation
 * has been acknowledged, however far that member lags:
 *
 * 1. A member checks the token of a write only against state that a linearizable read has
 *    confirmed. It may rely on that read for API_TRUST_MS after the read started.
 * 2. A revocation is acknowledged only API_REVOCATION_MS after it was committed. By then, no member
 *    relies on a read that started before the commit.
 *
 * This requires clocks that run at about the same rate, but not clocks that agree.
 */
#ifndef PAXOSD_API_AUTH_H
#define PAXOSD_API_AUTH_H

#include "core/kv/auth.h"
#include "bin/paxosd/api/call.h"

/* Members of different versions run together, so a release must never raise API_TRUST_MS. */
enum {
	API_TRUST_MS = 500,
	API_REVOCATION_MS = 600
};

/*
 * Set call->caller, and check its access to the route against this member's state. Return KV_OK or
 * the reason for refusal, which is final only after a linearizable read:
 *
 *	KV_ERR_AUTH_DISABLED		a remote client while authentication is disabled
 *	KV_ERR_AUTH_TOKEN		an invalid or expired token
 *	KV_ERR_USER_NOT_FOUND		a certificate that names no user
 *	KV_ERR_USER_EMPTY		no credentials
 *	KV_ERR_PERMISSION_DENIED	the route is for root
 */
enum kv_error api_admit(struct api_call *call);

/* Check that an admitted call, whose token may be invalid by now, would still be admitted. */
enum kv_error api_check_again(struct api_call *call);

/* Log a result of the two functions above, or a denial. api_refuse also fails the call with it. */
void api_log_refused(const struct api_call *call, enum kv_error error);
void api_refuse(struct api_call *call, enum kv_error error);

/*
 * Return whether the call was admitted with a token that a new signing key, a new password or the
 * deletion of its user has revoked since. A token that has only expired is not revoked.
 */
bool api_is_revoked(const struct api_call *call);

/*
 * Return whether this member is known to have applied every acknowledged revocation of tokens. If
 * not, the caller must do a linearizable read first. This also starts a read of its own when half
 * of API_TRUST_MS has passed, so that a steady flow of requests never waits.
 */
bool api_may_trust_tokens(struct api *api);

/*
 * Check one of the caller's permissions. Return KV_OK, or else note the missing permission for the
 * audit log and return a denial: KV_ERR_PERMISSION_DENIED or KV_ERR_USER_EMPTY. For a revoked
 * token, api_check_keys returns KV_ERR_AUTH_TOKEN instead of KV_OK, and for a remote client that
 * --insecure no longer admits, KV_ERR_AUTH_DISABLED.
 */
enum kv_error api_check_keys(struct api_call *call, enum kv_access access,
			     const struct kv_keys *keys);
enum kv_error api_check_lease(struct api_call *call, uint64_t lease);
enum kv_error api_check_root(struct api_call *call);
enum kv_error api_check_entry(struct api_call *call, const struct kv_entry *entry);

/* Return a new token for an existing user, allocated in the arena. */
char *api_token(struct api *api, struct span user);

/* Fill bytes with cryptographically secure random data. */
void api_random(struct api_call *call, uint8_t bytes[static 32]);

/* Propose a change to users or roles, and respond with a header-only message of type answer. */
void api_change_users(struct api_call *call, const ProtobufCMessageDescriptor *answer,
		      struct kv_auth_change change);
#define API_CHANGE_USERS(call, answer, ...) \
	api_change_users(call, &api__##answer##__descriptor, (struct kv_auth_change){ __VA_ARGS__ })

/* Log a failed authentication or a refusal. what is a string literal, and user may be empty. */
void api_log_auth_failure(const struct api_call *call, const char *what, struct span user);
void api_log_refusal(const struct api_call *call, const char *what, struct span user);

/*
 * Mark the call as an administrative action, which is logged with its outcome when the call ends.
 * action is a string literal. The formatted text says what the action applies to, and may be empty.
 */
void api_log_action(struct api_call *call, const char *action, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Log the call's administrative action, if it has one that is not logged yet. */
void api_log_outcome(struct api_call *call, const char *outcome);

/* --- Denials. */

/* Called by api_new and api_free. api_denial_close logs the denials that are still deferred. */
void api_denial_open(struct api *api);
void api_denial_close(struct api *api);

/*
 * Log error with the call's note, if it is KV_ERR_PERMISSION_DENIED or KV_ERR_USER_EMPTY. The
 * latter is how clients learn that they must log in, so it is logged only if no login follows.
 */
void api_log_denial(const struct api_call *call, enum kv_error error);

/* Discard one deferred denial of the host that sent this login. */
void api_denial_on_login(const struct api_call *call);

#endif
