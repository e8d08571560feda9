/*
 * Describes the reasons for which an rpc server can refuse a call (codec/protocol/call). The server
 * uses this module to fill in a refusal. The client and the server's log use it to look up the exit
 * status for a refusal, and whether a retry might succeed.
 */
#ifndef RPC_LINK_REFUSAL_H
#define RPC_LINK_REFUSAL_H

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
