/*
 * The records of a manifest, whatever it comes in: a file or standard input, packed by gzip, in
 * UTF-16 from Windows, or with an HMAC that must be right before anything of it is used.
 *
 *	fd = manifest_file_open(path, key, &err);
 *	r = manifest_file_read(fd, &reading, &err);
 *	manifest_file_close(fd);
 */
#ifndef INTEGRITY_MANIFEST_MANIFEST_FILE_H
#define INTEGRITY_MANIFEST_MANIFEST_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"

struct manifest_file_handler {
	void *context;
	/* A record without its end, and its number from 1 on. False: it was the last one. */
	bool (*record)(void *context, struct span record, uint64_t number);
	void (*pause)(void *context); /* no more is there at this moment; may be NULL */
	/* Records end with NUL. Where they do though this is false, it becomes true. */
	bool *is_zero;
};

/*
 * "-" is standard input. With a key that is not empty the manifest must end with its HMAC:
 * -EKEYREJECTED where it does not.
 */
int manifest_file_open(const char *path, struct span key, struct err *err)
	__attribute__((warn_unused_result));

/* 0 at the end. A regular file is read from its start, each time. */
int manifest_file_read(int fd, const struct manifest_file_handler *handler, struct err *err)
	__attribute__((warn_unused_result));

void manifest_file_close(int fd);

/* What to do before lines can be written into this file, in words; NULL: it is plain text. */
const char *manifest_file_conversion_hint(const char *path);

#endif
