/*
 * Files that must not outlive the process: their names are removed when a signal ends the process
 * before they are given back.
 */
#ifndef OS_CLEANUP_H
#define OS_CLEANUP_H

/*
 * From here on SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE and SIGXFSZ first remove path and then end
 * the process as they always do. A signal that the parent ignores stays ignored. Longer than
 * PATH_MAX is not remembered, nor more than 32 at a time. Not for several threads at once.
 */
void cleanup_set(const char *path);

/* The file stays, or is gone already. One that was not set is ignored. */
void cleanup_clear(const char *path);

#endif
