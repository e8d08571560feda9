/*
 * Runs the rounds of `hbmon live` and `hbmon wait`. A round finds out which of the user's names are
 * live, either by running health checks or by asking a monitor.
 *
 * The functions block until they have a result, and log their own failures. A termination signal
 * makes them return early.
 */
#ifndef HBMON_LIVE_SESSION_H
#define HBMON_LIVE_SESSION_H

#include "bin/hbmon/control/control.h"
#include "bin/hbmon/live/give_up.h"
#include "bin/hbmon/live/probe_round.h"

enum {
	LIVE_GRACE_MS = 5000 /* from SIGTERM to SIGKILL, for processes that would be left behind */
};

/* Zero it, and set the first five members. The pointers are borrowed. */
struct live_session {
	struct live_names *names;
	const struct probe_settings *settings; /* a monitor uses only the interval and timeout */
	const struct control_target *monitor;
	bool has_command; /* a controller will use the session */
	struct give_up_options give_up_options; /* for live_session_wait */

	struct loop *loop;
	struct watchdog *watchdog; /* NULL if no process will be started */
	int stop_signal; /* the latest termination signal, which has stopped the loop; or 0 */
	bool is_from_terminal; /* that signal has reached the whole process group */
	/* private */
	struct probe_round *probes; /* NULL with a monitor */
	struct loop_timer *alarm;
	struct loop_poll *signals;
	int signal_fd;
	uint64_t next_round_ms;
	struct give_up give_up;
	struct loop_poll *process_exit; /* NULL unless the process of --pid is watched */
	struct check_runner runner; /* open only for --unless */
	bool has_runner;
};

/*
 * Validate the settings, and block the termination signals. Return EXIT_YES or the status of the
 * failure. Release the session in either case.
 */
enum exit_code live_session_open(struct live_session *s);

/*
 * Give every name a verdict, at least one interval after the start of the previous round. Return
 * EXIT_YES, EXIT_UNAVAILABLE if a name has none, EXIT_DENIED, or 128 + the number of a signal.
 */
enum exit_code live_session_round(struct live_session *s);

/*
 * Repeat rounds until all names are live together. Return as above, or EXIT_NO after wait_ms
 * unless that is 0, or a status of give_up.h.
 */
enum exit_code live_session_wait(struct live_session *s, uint64_t wait_ms);

/* Kill the running checks, and free the session's resources. The signals stay blocked, except
 * with --unless. */
void live_session_release(struct live_session *s);

#endif
