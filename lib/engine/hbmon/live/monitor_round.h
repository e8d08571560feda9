/*
 * Gives each name a verdict from the status of a monitor on this host.
 *
 * A name is live if all its senders, jobs and probes are up, and is dropped if one is down or has
 * left. Anything else is no verdict, and an earlier verdict does not stand in for it. Maintenance
 * is ignored, because dropping the name would trigger a recovery.
 */
#ifndef ENGINE_HBMON_LIVE_MONITOR_ROUND_H
#define ENGINE_HBMON_LIVE_MONITOR_ROUND_H

#include "engine/hbmon/control.h"
#include "engine/hbmon/live/name_list.h"

/*
 * Ask the monitor once, and set the verdict or the cause of each name. Return 0 or:
 *
 *	-EINPROGRESS	a name has no verdict, as when the monitor is absent, stalled or without
 *			a quorum; err describes the first, and may have a hint
 *	any other	an error of control_ask that asking again will not resolve
 */
int monitor_round_ask(const struct control_target *monitor, struct live_names *names,
		      struct err *err) __attribute__((warn_unused_result));

#endif
