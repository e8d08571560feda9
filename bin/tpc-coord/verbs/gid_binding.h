/*
 * Protects a named transaction that runs inside a step of `once` from being repeated when the
 * script is resumed.
 *
 * A transaction name prevents a second run only in the log directory or store that remembers the
 * name. These functions tell the `once` run which directory or store that is ("bind" the name), so
 * that the run can refuse the same name with a different one. See client/step/binding.h.
 */
#ifndef TPC_COORD_VERBS_GID_BINDING_H
#define TPC_COORD_VERBS_GID_BINDING_H

#include "client/step/binding.h"
#include "bin/tpc-coord/transaction/session.h"

/* Initialize *b, and bind options->gid, which may be NULL. Return as key_binding_bind does. */
enum exit_code gid_binding_bind(struct key_binding *b, const struct session_options *options);

/*
 * Likewise, for the server of a log directory. Nothing is bound if the directory is missing, or
 * belongs to another user.
 */
enum exit_code gid_binding_bind_served(struct key_binding *b, const char *gid, const char *log);

#endif
