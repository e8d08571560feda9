/*
 * Authenticates manifests. The last line of an authenticated manifest is a comment that holds the
 * HMAC-SHA256 (RFC 2104) of all preceding bytes. Other tools ignore the comment. The HMAC does not
 * prevent replay: an older authentic manifest remains valid.
 *
 * To compute it independently: head -n -1 SUMS | openssl dgst -sha256 -hmac "$(cat KEY)"
 */
#ifndef CKCHECK_MANIFEST_MAC_H
#define CKCHECK_MANIFEST_MAC_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "base/span.h"
#include "os/fs/key_file.h"

/* The prefix of the HMAC line. */
#define MAC_LINE "# HMAC-SHA256 "

/* The option table row for --hmac. */
#define MAC_OPTION(config, member, text) \
	OPT_TEXT("hmac", 0, config, member, "KEYFILE", text, .hint = OPT_HINT_FILE)

/*
 * Append the key from the file at `path` to `key`, or do nothing if `path` is NULL. Return
 * EXIT_YES. On failure, log the error and return its exit status.
 */
enum exit_code mac_read_key(const char *path, struct buf *key);

/* Like mac_read_key, but only warn of a key that is too long, so that it can be replaced. */
enum exit_code mac_read_old_key(const char *path, struct buf *key);

/*
 * Return whether `algs`, a set of bits (1 << id), includes a collision-resistant digest, without
 * which an HMAC would not protect the files. If not, log an error.
 */
bool mac_accepts(uint32_t algs);

/* Warn that the manifest's HMAC was not verified. */
void mac_log_unchecked(const char *manifest);

/*
 * Append the HMAC line to the manifest in fd, which must be open for reading and writing. The line
 * ends with NUL if is_zero is set. Return 0 or a negative errno.
 */
[[nodiscard]] int mac_append(int fd, struct span key, bool is_zero, struct err *err);

/*
 * Verify the HMAC line of the manifest in fd. Return 0 if it is valid, -EKEYREJECTED if it is
 * missing or wrong, or another negative errno if the file cannot be read.
 */
[[nodiscard]] int mac_verify(int fd, struct span key, struct err *err);

#endif
