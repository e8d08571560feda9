/*
 * Lets a tool that is started as process 1, as in a container, behave as it does elsewhere.
 *
 * The kernel discards every signal that process 1 neither catches nor blocks, including those that
 * it sends to itself, and makes it the parent of all orphans; see pid_namespaces(7). A tool
 * therefore never does its work in process 1.
 */
#ifndef CLI_INIT_PROCESS_H
#define CLI_INIT_PROCESS_H

/*
 * If this is process 1, fork and return only in the child. Process 1 then forwards signals to the
 * child, reaps orphans, and exits with the child's status, or 128 plus the signal that killed it.
 *
 * Call it before any threads exist, while SIGCHLD is not ignored. Return 0, or the negative errno
 * of fork.
 */
int init_process_split(void) __attribute__((warn_unused_result));

#endif
