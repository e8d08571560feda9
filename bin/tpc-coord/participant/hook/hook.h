/*
 * The code that is shared by all participants that are external programs (hooks); see
 * tpc-coord-hook(7).
 *
 * To define such a participant type, call hook_create from the type's `create` function, and put
 * the other functions of this header directly into its struct participant_type.
 */
#ifndef TPC_COORD_PARTICIPANT_HOOK_HOOK_H
#define TPC_COORD_PARTICIPANT_HOOK_HOOK_H

#include "bin/tpc-coord/participant/participant.h"

/* With prints_reasons, a line that follows the reason and starts with this marker is its hint. */
#define HOOK_HINT_MARKER "tpc-hint: "

struct hook_config {
	const char *command; /* the program and its arguments; see core/txn/command_words.h */
	bool takes_parameters; /* the program receives the parameters of the transaction */
	bool prints_reasons; /* standard output is the reason for an answer other than yes */
};

/* Create a hook; config is copied. If the command is invalid, set err and return NULL. */
void *hook_create(const struct participant_host *host, const struct hook_config *config,
		  struct err *err);

/* The members `call`, `list` and `release` of struct participant_type. */
void hook_call(void *participant, const struct participant_call *call);
void hook_list(void *participant, const struct participant_list *list);
void hook_release(void *participant);

#endif
