/*
 * The processes below this one, however deep: its children, theirs, and so on. A process that left
 * its session or whose parent has died still counts where this process is a subreaper
 * (PR_SET_CHILD_SUBREAPER), which catches orphans. Needs /proc.
 */
#ifndef PROCESS_DESCENDANTS_H
#define PROCESS_DESCENDANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum {
	DESCENDANT_NAME_BYTES = 16 /* as the kernel keeps it */
};

struct descendant {
	uint64_t pid, parent, group, session;
	uint64_t started; /* tells it from a later process with the same number */
	bool can_run; /* it is not stopped */
	char name[DESCENDANT_NAME_BYTES]; /* of printable characters */
};

/* Those that live, to be given to mem_free. */
struct descendant *descendants_find(size_t *count_out);

/* Sends a signal to each that lives, and returns how many there were. */
size_t descendants_signal(int number);

/* The processes of one command, as far as they were found. Starts zeroed. */
struct descendant_tree {
	struct descendant *items; /* to be given to mem_free */
	size_t count;
};

/*
 * Sends a signal (0: none) to a child of ours, to the process group or session that it leads, and
 * to all below them; also to those that an earlier call has found and whose parent has ended since.
 * Returns how many of them live. The caller must know that the process ID has not been reused.
 */
size_t descendants_signal_tree(struct descendant_tree *tree, pid_t pid, int number);

/* Kills them all and takes their exit statuses; returns when none is left. */
void descendants_kill_all(void);

#endif
