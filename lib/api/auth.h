/*
 * Authenticates and authorizes requests, and writes the audit log. Private to lib/api.
 *
 * The user of a request is named by its token or, if it has none, by the common name of the
 * connection's verified client certificate.
 *
 * A token contains the user's name and the version of the password, and is signed with a secret
 * that the cluster creates when authentication is enabled. Any member can therefore verify a token
 * without storing it. A token expires after a day, or when the password changes, the user is
 * deleted, or authentication is enabled again. The day is measured on the log's clock, which
 * advances only with writes.
 */
#ifndef API_AUTH_H
#define API_AUTH_H

#include "api/call.h"
#include "core/kv/auth.h"

/*
 * Identify the user, and return whether this member's local state allows the route. False is not
 * final, because the member may be behind: catch up with api_read_then and then call api_admit.
 */
bool api_is_admitted(struct api_call *call) __attribute__((warn_unused_result));

/* Identify the user and check access to the route. On denial, fail the call and return false. */
bool api_admit(struct api_call *call) __attribute__((warn_unused_result));

/*
 * Repeat the admission of an open stream, whose token may have become invalid since. Return KV_OK
 * or the reason for denial.
 */
enum kv_error api_check_again(struct api_call *call);

/*
 * Return KV_OK if the user may read the range `keys` or authentication is disabled, or else the
 * reason for denial.
 */
enum kv_error api_check_read(struct api_call *call, const struct kv_keys *keys);

/*
 * Return KV_OK if the user has root access or authentication is disabled, or else the reason for
 * denial.
 */
enum kv_error api_check_root(struct api_call *call);

/* Log an authorization error, fail the call with it, and end the call. */
void api_refuse(struct api_call *call, enum kv_error error);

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

/*
 * --- Denials.
 *
 * The store denies a write when it applies it, and the request's keys are gone by then. A handler
 * therefore notes in advance which permission is missing in this member's current state.
 */

/* Called by api_new and api_free. api_denial_close logs the denials that are still deferred. */
void api_denial_open(struct api *api);
void api_denial_close(struct api *api);

/* Note that the call's user lacks this access to keys. The keys are copied. */
void api_note_keys(struct api_call *call, enum kv_access access, const struct kv_keys *keys);

/* Note that the call's user lacks the role root. */
void api_note_root(struct api_call *call);

/* Note the first permission that the user lacks for a write, and the lease that it uses. */
void api_note_program(struct api_call *call, const struct kv_program *program);

/*
 * Log error with the call's note, if it is KV_ERR_PERMISSION_DENIED or KV_ERR_USER_EMPTY. The
 * latter is how clients learn that they must log in, so it is logged only if no login follows.
 */
void api_log_denial(const struct api_call *call, enum kv_error error);

/* Discard one deferred denial of the host that sent this login. */
void api_denial_on_login(const struct api_call *call);

#endif
