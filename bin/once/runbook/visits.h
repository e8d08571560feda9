/*
 * Serves all steps of a call: accepts their connections, and passes their messages to their visits.
 */
#ifndef ONCE_RUNBOOK_VISITS_H
#define ONCE_RUNBOOK_VISITS_H

#include "call.h"

/*
 * Do all that can be done now. Call this again when call->server.event_fd is readable, and after
 * the returned number of milliseconds.
 */
uint64_t visits_serve(struct call *call);

/* After the script has exited, return whether steps remain. With must_stop, they get SIGTERM. */
bool visits_finish(struct call *call, bool must_stop);

/* Stop listening, and disconnect any remaining steps, which then terminate their commands. */
void visits_close(struct call *call);

#endif
