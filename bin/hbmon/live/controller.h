/*
 * Implements `hbmon live NAME... -- COMMAND`. This loop, called the controller, alternately checks
 * which of the names are live, and runs the command with the live names on its standard input.
 */
#ifndef HBMON_LIVE_CONTROLLER_H
#define HBMON_LIVE_CONTROLLER_H

#include "bin/hbmon/live/session.h"

/*
 * Alternate rounds and runs of argv, and log each change and failure. Return the exit status:
 *
 * - that of a failed round;
 * - 126 or 127 if the command cannot be started;
 * - the command's, if no retry is left or a termination signal was forwarded to it;
 * - 0 after a termination signal between runs.
 */
enum exit_code live_controller_run(struct live_session *session, char *const *argv,
				   struct live_schedule schedule);

#endif
