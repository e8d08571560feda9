/*
 * Splits a manifest into records. The source may be a file, standard input or a URL, and may be
 * gzip-compressed or encoded in UTF-16. If a key is given, the HMAC is verified before any record
 * is delivered.
 *
 *	fd = manifest_file_open(&subtree_anywhere, path, key, &tls, &err);
 *	r = manifest_file_read(fd, &reading, &err);
 *	manifest_file_close(fd);
 */
#ifndef CKCHECK_MANIFEST_MANIFEST_FILE_H
#define CKCHECK_MANIFEST_MANIFEST_FILE_H

#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "bin/ckcheck/scan/subtree.h"

struct download_tls;

enum {
	MANIFEST_FOUND_BYTES_MAX = 64 << 20 /* see is_found */
};

struct manifest_file_handler {
	void *context;
	/*
	 * Called for each record, without its terminator. Numbers start at 1. The record is valid
	 * only during the call. Return false to stop.
	 */
	bool (*record)(void *context, struct span record, uint64_t number);
	void (*pause)(void *context); /* called before a read that would block; may be NULL */
	/*
	 * In: whether NUL terminators are expected; this is only a hint. Out: whether the manifest
	 * uses them, as detected from its first block. Must not be NULL.
	 */
	bool *is_zero;
	/*
	 * The handler's count of the malformed records since the last entry, or NULL. The reading
	 * fails with -EBADMSG if that exceeds a million, because the input may be endless.
	 */
	const uint64_t *junk_count;
	/*
	 * The user did not choose this manifest. If it is compressed or in UTF-16, its text is
	 * limited to MANIFEST_FOUND_BYTES_MAX.
	 */
	bool is_found;
	/* Fail with -EBADMSG at a signature, even one inside a comment or a file name. */
	bool refuses_signed;
	bool is_name_list; /* the records are file names instead of checksum lines */
	bool joins_lines; /* deliver a multi-line entry as one record; see manifest_join.h */
};

/*
 * Open a manifest; "-" means standard input, and a URL is downloaded completely, using tls. Return
 * a descriptor or a negative errno. If `key` is not empty, return -EKEYREJECTED unless the manifest
 * ends with a valid HMAC.
 */
[[nodiscard]] int manifest_file_open(const struct subtree *tree, const char *path, struct span key,
				     const struct download_tls *tls, struct err *err);

/*
 * Pass each record to the handler. A seekable file other than standard input is read from its start
 * on every call. Return 0 at the end or if the handler stops, or else a negative errno, such as
 * -EMSGSIZE for a record longer than LIMIT_RECORD_BYTES or -EBADMSG for corrupt data. Records may
 * have been delivered before an error.
 */
[[nodiscard]] int manifest_file_read(int fd, const struct manifest_file_handler *handler,
				     struct err *err);

/* Close a descriptor from manifest_file_open. Standard input stays open. */
void manifest_file_close(int fd);

/*
 * Return -EINVAL for a compressed or UTF-16 manifest, with a hint on how to convert it. Return 0
 * if it is plain text or cannot be read.
 */
int manifest_file_check_plain(const char *path, struct err *err);

#endif
