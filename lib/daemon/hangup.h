/*
 * Defers SIGHUP while a daemon cannot handle it. A signal that arrives during start-up stays
 * pending, and causes a reload once the daemon runs.
 *
 * daemon_settings_load blocks the signal and daemon_run unblocks it, so most daemons do not need
 * this header. Commands started through lib/process do not inherit the signal mask.
 */
#ifndef DAEMON_HANGUP_H
#define DAEMON_HANGUP_H

/* Block SIGHUP. Call this before starting any thread. */
void hangup_block(void);

/* Unblock SIGHUP. A verb that has loaded its settings but will not run as a daemon calls this. */
void hangup_unblock(void);

#endif
