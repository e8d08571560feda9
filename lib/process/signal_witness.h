/*
 * Tells a wrapper whether a termination signal has reached its command too.
 *
 * timeout(1) and systemd signal the wrapper first, and then its process group or all processes. A
 * forwarded copy would kill a script in the middle of its EXIT trap. So a helper process in the
 * command's process group, the *witness*, notes the signals that it gets, in shared memory.
 *
 * A witness can get a signal that the command does not, as from `killall /usr/bin/dlock`. It
 * therefore vouches for each signal only for one second after it has first got that signal.
 */
#ifndef PROCESS_SIGNAL_WITNESS_H
#define PROCESS_SIGNAL_WITNESS_H

#include <signal.h>
#include <stdint.h>

/* The arrays are indexed by termination signal, and hold values of clock_now_ms, or 0 for never. */
struct signal_witness {
	_Atomic uint64_t first_seen_ms[SIGTERM + 1];
	_Atomic uint64_t last_awaited_ms[SIGTERM + 1];
	pid_t pid; /* of the process that signal_witness_start has started */
};

/* Add the termination signals to a set. */
void signal_witness_add_signals(sigset_t *set);

/* In the witness, note a signal that it has got. Other than termination signals are ignored. */
void signal_witness_note(struct signal_witness *w, int number);

/* Forget all signals, because the command has only just started. */
void signal_witness_reset(struct signal_witness *w);

/* Return whether the witness vouches for a signal now. w may be NULL. */
bool signal_witness_has_seen(const struct signal_witness *w, int number);

/*
 * Like signal_witness_has_seen, but give a termination signal 0.1 seconds to reach the witness. A
 * caller that is the witness itself passes a function that notes its signals, and others pass NULL.
 * This is async-signal-safe.
 */
bool signal_witness_await(struct signal_witness *w, int number, void (*read_signals)(void *arg),
			  void *arg);

/*
 * Start a child in this process group that does nothing but be a witness, and dies with this
 * thread. Return NULL on failure; the wrapper then forwards every signal.
 */
struct signal_witness *signal_witness_start(void);

/* Kill and reap that child, and free w. Accepts NULL. */
void signal_witness_free(struct signal_witness *w);

#endif
