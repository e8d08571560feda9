/*
 * Explains denied requests in the audit log. Private to lib/api.
 *
 * The store denies a write when it applies it, and the request's keys are gone by then. A handler
 * therefore notes in advance which permission is missing in this member's current state.
 */
#ifndef API_DENIAL_H
#define API_DENIAL_H

#include "api/call.h"
#include "core/kv/auth.h"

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
