/*
 * What each refusal of codec/protocol/call means for the client and for the server's log.
 */
#ifndef ENGINE_RPC_REFUSAL_H
#define ENGINE_RPC_REFUSAL_H

#include <stdbool.h>

#include "base/exit.h"
#include "codec/protocol/call.h"

struct refusal_meaning {
	enum exit_code code; /* the exit status of rpc call */
	bool may_retry; /* a later attempt, or another server, might accept the call */
};

/* Return the meaning of a refusal. An unknown one from a newer server is EXIT_UNAVAILABLE. */
struct refusal_meaning refusal_meaning_of(enum call_refusal why);

/* Fill in *why, which borrows text. Return false, so that a check can end with this call. */
bool refusal_set(struct call_refused *why, enum call_refusal kind, const char *text);

/* Like refusal_set, with the text and the hint of an error. */
bool refusal_set_error(struct call_refused *why, enum call_refusal kind, const struct err *err);

#endif
