/*
 * Asks a monitor on this host which of the user's names are live, for `hbmon live` and
 * `hbmon wait`.
 *
 * A name is live if all senders, jobs and probes with that name are up. The name is dropped from
 * the live list if one of them is down or has left. In any other case, the name is undecided (it
 * has no verdict), and the result of an earlier query is not used instead. Maintenance is ignored,
 * because dropping a name for maintenance would make the user's command start a recovery.
 */
#ifndef HBMON_LIVE_MONITOR_ROUND_H
#define HBMON_LIVE_MONITOR_ROUND_H

#include "bin/hbmon/control/control.h"
#include "bin/hbmon/live/name_list.h"

/*
 * Ask the monitor once, and set the verdict or the cause of each name. Return 0 or:
 *
 *	-EINPROGRESS	a name has no verdict, as when the monitor is absent, stalled or without
 *			a quorum; err describes the first, and may have a hint
 *	any other	an error of control_ask that asking again will not resolve
 */
[[nodiscard]] int monitor_round_ask(const struct control_target *monitor, struct live_names *names,
				    struct err *err);

/*
 * Return -EINVAL if a name that was expanded from HOST:PORT is ambiguous, because the default
 * monitor has a sender, job or probe named HOST:PORT. Return 0 otherwise, also if that monitor
 * cannot be asked or does not respond within a second.
 */
[[nodiscard]] int monitor_round_check_addresses(const struct live_names *names, struct err *err);

#endif
