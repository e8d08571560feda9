/*
 * Removes temporary files if a signal terminates the process.
 */
#ifndef OS_FS_CLEANUP_H
#define OS_FS_CLEANUP_H

/*
 * Register path for removal. SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE and SIGXFSZ then unlink it
 * before they terminate the process as usual. A signal that is ignored or has a handler is left
 * alone, so that a daemon still reloads and drains. path is copied.
 *
 * The call has no effect if path does not fit in PATH_MAX bytes or 48 paths are already registered.
 * It is not thread-safe.
 */
void cleanup_set(const char *path);

/* Unregister path without removing the file. An unregistered path is ignored. */
void cleanup_clear(const char *path);

#endif
