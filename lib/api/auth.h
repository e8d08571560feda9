/*
 * Which user sends a request, and whether that user may. Private to api/api.
 *
 * A token holds the user's name and the time at which the password was set, signed with a secret
 * that the cluster shares since auth was enabled. So every member can check a token, and none
 * stores it. A token ends after a day, or when the password changes, the user is deleted, or auth
 * is enabled anew.
 */
#ifndef API_AUTH_H
#define API_AUTH_H

#include "api/call.h"

/*
 * Identifies the user, and checks by what this member has applied whether the user may use the
 * route. On false the member may only be behind: call api_admit when it has caught up; it answers.
 */
bool api_is_admitted(struct api_call *call) __attribute__((warn_unused_result));
bool api_admit(struct api_call *call) __attribute__((warn_unused_result));

/* KV_OK, or why the user may not read the keys. */
enum kv_error api_check_read(const struct api_call *call, const struct kv_keys *keys);

/* The same for what only root may do. */
enum kv_error api_check_root(const struct api_call *call);

/* Refuses a call that its user may not make. */
void api_refuse(struct api_call *call, enum kv_error error);

/* A new token for an existing user, in the arena. */
char *api_token(struct api *api, struct span user);

/* Secure random bytes. */
void api_random(struct api_call *call, uint8_t bytes[static 32]);

/* Proposes a change, and answers with a message of that type, which has a header alone. */
void api_change_users(struct api_call *call, const ProtobufCMessageDescriptor *answer,
		      struct kv_auth_change change);
#define API_CHANGE_USERS(call, answer, ...) \
	api_change_users(call, &api__##answer##__descriptor, (struct kv_auth_change){ __VA_ARGS__ })

#endif
