/*
 * A file from a web server, as a descriptor that can be read like a pipe, by libcurl, which is
 * loaded for the first one. Redirects are followed, but not from https to http; a transfer that
 * breaks off goes on where it ended, as long as the server says that the file is still the same.
 * The proxies of the environment are used.
 *
 *	r = download_open(&d, url, size_max, &err);
 *	while (r == 0 && fd_read(download_fd(d), ...) > 0)
 *		...
 *	r = download_close(d, &err);      // only now it is known that this was all of it
 */
#ifndef NET_HTTP_DOWNLOAD_H
#define NET_HTTP_DOWNLOAD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"

struct download;

/* More than any file has: a transfer without an end comes to one. */
#define LIMIT_DOWNLOAD_BYTES ((uint64_t)1 << 40)

/* Whether the text is an address for this module: http:// or https://. */
bool download_is_url(const char *text);

/*
 * The address of a file by its name below that of a folder, with all bytes escaped that may not
 * stand in one; mem_free it.
 */
char *download_url(const char *directory, struct span name);

/* A file that is larger than size_max ends with an error. */
int download_open(struct download **out, const char *url, uint64_t size_max, struct err *err)
	__attribute__((warn_unused_result));

/* Its end may also be that of a transfer that failed. */
int download_fd(const struct download *d);

/*
 * Ends the transfer, also where it was not read to its end. 0 where all of it came; -ENOENT where
 * the server has no such file, or another error. NULL is fine.
 */
int download_close(struct download *d, struct err *err) __attribute__((warn_unused_result));

#endif
