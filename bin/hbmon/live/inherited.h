/*
 * Saves and restores the process attributes that survive exec, such as the signal mask and the
 * limit on open files. hbmon may change them before it replaces itself with the user's command.
 * Restoring them lets the command start as if hbmon's caller had run it directly.
 */
#ifndef HBMON_LIVE_INHERITED_H
#define HBMON_LIVE_INHERITED_H

#include <signal.h>
#include <sys/resource.h>

/* All members are private. */
struct inherited {
	sigset_t blocked, ignored;
	struct rlimit open_files;
	int is_subreaper;
};

/* Save the signal mask, the ignored signals, the limit on open files and the subreaper role. */
void inherited_save(struct inherited *state);

/*
 * Restore the state, and call execvp(3). A pending signal takes effect before the command starts.
 * Return only on failure, with a negative errno.
 */
[[nodiscard]] int inherited_exec(const struct inherited *state, char *const *argv);

#endif
