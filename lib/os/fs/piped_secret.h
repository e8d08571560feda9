/*
 * Caches secrets that come from standard input or from a pipe, such as the <(...) of a shell. Such
 * input can be read only once, but a process may need the secret again, as when a daemon reloads
 * its configuration. The secrets stay in memory until the process exits. All functions are
 * thread-safe.
 *
 * Never read a certificate revocation list, a CA certificate or a configuration through this
 * module: a reload would get the cached old version, and still report success.
 */
#ifndef OS_FS_PIPED_SECRET_H
#define OS_FS_PIPED_SECRET_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

/* Return whether path is a pipe or "-", and so can be read only once. */
bool piped_secret_is_piped(const char *path);

/*
 * Append the rest of fd, which was opened from path, to out. A later call for the same pipe, under
 * any name, gets the same contents or error. path "-" is kept whatever its type, and any other file
 * is simply read. Return 0, or an error of fstat(2) or file_read_fd.
 */
[[nodiscard]] int piped_secret_read(int fd, const char *path, struct buf *out, struct err *err);

/* Return how often kept contents have been reused. */
uint64_t piped_secret_reuse_count(void);

/* Append the paths that were reused since the count was `since`, separated by commas. */
void piped_secret_list_reused(uint64_t since, struct buf *out);

#endif
