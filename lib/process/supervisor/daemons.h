/*
 * Tells the daemons that a command has started from its workers. Both have sessions of their own,
 * but a daemon has detached: its parent has exited, so that this process, a subreaper, has adopted
 * it. A worker had not detached when a termination signal came. That signal makes orphans of the
 * workers too, so both kinds must be noted in time.
 */
#ifndef PROCESS_SUPERVISOR_DAEMONS_H
#define PROCESS_SUPERVISOR_DAEMONS_H

#include <stddef.h>
#include <sys/types.h>

#include "process/descendants.h"

/* A set of session IDs. Initialize it to zero, and free ids with mem_free. */
struct sessions {
	uint64_t *ids;
	size_t count, cap;
};

/* Return the sessions of this process's children, except for its own and that of the command. */
struct sessions daemons_find(pid_t command);

/*
 * Add the sessions of the descendants that exist now and belong to none of these daemons, except
 * for the session of this process.
 */
void daemons_add_workers(struct sessions *workers, const struct sessions *daemons,
			 enum descendants_scope scope);

/* Return whether a process, or an ancestor of it among `all`, is in one of these sessions. */
bool sessions_include(const struct sessions *sessions, const struct descendant *process,
		      const struct descendant *all, size_t count);

#endif
