/*
 * Reaps helper processes and orphans, whose exit status is not needed, before a tool exits.
 *
 * Otherwise, process 1 would inherit them. In a container, process 1 is often an application that
 * never reaps, so each inherited process would remain a zombie, and count against the container's
 * process limit.
 */
#ifndef PROCESS_REAP_H
#define PROCESS_REAP_H

#include <sys/types.h>

/*
 * Wait for a child that is about to exit, and reap it. Resume it if it is stopped. Return at once
 * if it has been reaped already.
 */
void reap_helper(pid_t pid);

/*
 * Inherit the orphans among this process's descendants, such as the children of a shell that was
 * terminated at its timeout. The caller must then call reap_exited regularly, and before it exits.
 */
void reap_adopt_orphans(void);

/* Reap all children that have exited. No command may be running, as its status would be lost. */
void reap_exited(void);

#endif
