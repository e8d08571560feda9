/*
 * Terminates the commands of a daemon after the daemon has been killed.
 *
 * One watchdog process serves all commands. It shares a table of them with the daemon, and waits
 * until the daemon has exited. It then sends SIGTERM to each command in the table and to the
 * command's descendants, and SIGKILL after a grace period.
 *
 *	entry = watchdog_add(w, 0);
 *	r = child_start(&child, &(struct child_config){ ..., .pid_out = &entry->pid });
 *	...when the command has ended, or could not be started...
 *	watchdog_remove(entry);
 */
#ifndef PROCESS_WATCHDOG_H
#define PROCESS_WATCHDOG_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct watchdog;

struct watchdog_entry {
	volatile pid_t pid; /* of the command; 0 until it has been started */
	volatile uint64_t until_ms; /* private */
	/*
	 * Set by the daemon while the command's input is incomplete. If the daemon dies meanwhile,
	 * the command is terminated at once, provided that until_ms is finite or
	 * watchdog_hold_input was called.
	 */
	volatile bool has_partial_input;
	bool is_used, holds_input; /* private */
	int input_fd; /* private: the daemon's duplicate, for a replacement watchdog, or -1 */
	struct watchdog *owner; /* private */
};

/*
 * Start a watchdog for at most `capacity` commands at a time. grace_ms is the time from SIGTERM to
 * SIGKILL. Call it early, because the watchdog keeps a copy of the caller's memory.
 * Return 0 or a negative errno.
 */
[[nodiscard]] int watchdog_open(struct watchdog **out, size_t capacity, uint64_t grace_ms);

/*
 * If the watchdog has been killed, reap it, and start another for the same entries and inputs. Call
 * this on SIGCHLD. Return 0 if a watchdog is running, or a negative errno; if so, retry later.
 */
[[nodiscard]] int watchdog_revive(struct watchdog *w);

/*
 * Release the watchdog, which is a child of the caller, and reap it. If entries remain, it keeps
 * running instead, and treats them as orphaned. Accepts NULL.
 */
void watchdog_free(struct watchdog *w);

/*
 * Return whether the watchdog has ever been sent SIGTERM. A shutdown that signals the daemon and
 * its commands does that, unlike a signal to the daemon alone. Without /proc, return false.
 */
bool watchdog_was_signaled(const struct watchdog *w);

/*
 * Reserve an entry; one must be free. The command may outlive the daemon until until_ms, a value of
 * clock_now_ms: 0 means not at all, and UINT64_MAX means without a limit.
 */
struct watchdog_entry *watchdog_add(struct watchdog *w, uint64_t until_ms);

/*
 * Keep a duplicate of fd, the write end of the command's input, open in the watchdog. The daemon's
 * death then does not look like the end of input to the command. fd stays the caller's.
 */
void watchdog_hold_input(struct watchdog_entry *entry, int fd);

/* Close that duplicate, if there is one, and clear has_partial_input: the input is complete. */
void watchdog_release_input(struct watchdog_entry *entry);

/* Release an entry. Accepts NULL. */
void watchdog_remove(struct watchdog_entry *entry);

#endif
