/*
 * Finds out which names are live by running health checks against them, for `hbmon live` and
 * `hbmon wait`. One round checks all names, with a limit on the number of concurrent checks.
 *
 *	probe_round_start(round);
 *	loop_run(loop);			the round stops the loop when it ends
 *	r = probe_round_result(round, &err);
 */
#ifndef HBMON_LIVE_PROBE_ROUND_H
#define HBMON_LIVE_PROBE_ROUND_H

#include "bin/hbmon/live/name_list.h"
#include "bin/hbmon/probe/probe.h"

enum {
	PROBE_ROUND_COMMANDS_MAX = 32 /* exec: checks at a time; terminating each scans /proc */
};

struct probe_round;

/* Everything is borrowed for the life of the round. */
struct probe_round_config {
	struct loop *loop;
	struct live_names *names;
	/* The target is a template, in which each {} stands for a name; or NULL for LIVE_BY_URL. */
	const struct probe_settings *settings;
	struct watchdog *watchdog; /* for exec:, with PROBE_ROUND_COMMANDS_MAX entries */
};

/* Validate the targets of all names, and check none. Return 0, or an error of probe_spec_open. */
[[nodiscard]] int probe_round_open(struct probe_round **out,
				   const struct probe_round_config *config, struct err *err);

/* Start a round. Any previous round must have ended with the result 0. */
void probe_round_start(struct probe_round *r);

/*
 * Return 0 if every name has a verdict, -EINPROGRESS if the round has not ended, or -ENOEXEC if
 * this host cannot make a check.
 */
[[nodiscard]] int probe_round_result(const struct probe_round *r, struct err *err);

/* Kill the running checks, and free the round. The loop must have stopped. Accepts NULL. */
void probe_round_free(struct probe_round *r);

#endif
